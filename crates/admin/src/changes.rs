//! Routes that add and remove nodes, start rebalances and follow these operations. Every requested change is recorded by its [`Audit`].

use axum::Json;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use chronik_admin_types::v1::{
    ADD_NODE, CANCEL_OPERATION, DESCRIBE_OPERATION, LIST_OPERATIONS, REBALANCE, REMOVE_NODE,
};
use chronik_admin_types::{
    AddNodeRequest, CancelRequest, OperationView, Operations, RebalanceRequest, RemoveNodeRequest,
};

use super::api_error::ApiError;
use super::audit::Audit;
use super::body::read;
use super::dry_run::{self, Proposal};
use super::route::{ACCEPTED_OR_DRY_RUN, Backend, Route};

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::change("nodes", &ADD_NODE)
            .summary("Invite a node that has not started yet to join.")
            .reads_dry_run()
            .handler(add_node),
        Route::change("nodes", &REMOVE_NODE)
            .summary("Decommission a node: move all its replicas away and remove it. 200 for a dry run.")
            .statuses(ACCEPTED_OR_DRY_RUN)
            .handler(remove_node),
        Route::read("operations", &LIST_OPERATIONS)
            .summary("List operations: the running one, then finished ones.")
            .handler(operations),
        Route::read("operations", &DESCRIBE_OPERATION).summary("Describe an operation.").handler(operation),
        Route::change("operations", &CANCEL_OPERATION)
            .summary("Cancel an operation; completed steps are not undone.")
            .reads_dry_run()
            .handler(cancel_operation),
        Route::change("operations", &REBALANCE)
            .summary("Spread replicas and leaders evenly. 200 for a dry run.")
            .statuses(ACCEPTED_OR_DRY_RUN)
            .handler(rebalance),
    ]
}

async fn add_node(State(backend): Backend, body: Body) -> Result<Response, ApiError> {
    let (request, dry_run) = dry_run::read::<AddNodeRequest>(body).await?;
    let audit = Audit::new("add-node", format!("node {}", request.node_id), dry_run, request.reason.as_ref());
    if dry_run {
        return audit.record(backend.validate(Proposal::AddNode(request))).await.map(|()| dry_run::passed());
    }
    Ok(Json(audit.record(backend.add_node(request)).await?).into_response())
}

async fn remove_node(State(backend): Backend, body: Body) -> Result<Response, ApiError> {
    let request: RemoveNodeRequest = read(body).await?;
    let dry_run = request.dry_run;
    let how = if request.force { " by force" } else { "" };
    let object = format!("node {}{how}", request.node_id);
    let audit = Audit::new("remove-node", object, dry_run, request.reason.as_ref());
    started(dry_run, audit.record_operation(backend.remove_node(request)).await)
}

async fn rebalance(State(backend): Backend, body: Body) -> Result<Response, ApiError> {
    let request: RebalanceRequest = read(body).await?;
    let dry_run = request.dry_run;
    let object = match &request.topics {
        Some(topics) => format!("topics {}", topics.join(", ")),
        None => "all topics".to_owned(),
    };
    let audit = Audit::new("rebalance", object, dry_run, request.reason.as_ref());
    started(dry_run, audit.record_operation(backend.rebalance(request)).await)
}

async fn cancel_operation(
    State(backend): Backend,
    Path(id): Path<String>,
    body: Body,
) -> Result<Response, ApiError> {
    let id = operation_id(&id)?;
    let (request, dry_run) = dry_run::read::<CancelRequest>(body).await?;
    let audit = Audit::new("cancel", format!("operation {id}"), dry_run, request.reason.as_ref());
    let operation = if dry_run { backend.operation(id) } else { backend.cancel_operation(id) };
    Ok(dry_run::respond(dry_run, Json(audit.record(operation).await?)))
}

/// Returns 202 for an operation that continues after the response, 200 for a dry run.
fn started(dry_run: bool, response: Result<OperationView, ApiError>) -> Result<Response, ApiError> {
    let status = if dry_run { StatusCode::OK } else { StatusCode::ACCEPTED };
    Ok((status, Json(response?)).into_response())
}

async fn operations(State(backend): Backend) -> Result<Json<Operations>, ApiError> {
    Ok(Json(backend.operations().await?))
}

async fn operation(State(backend): Backend, Path(id): Path<String>) -> Result<Json<OperationView>, ApiError> {
    Ok(Json(backend.operation(operation_id(&id)?).await?))
}

/// Parses the id of an operation in a path.
fn operation_id(text: &str) -> Result<u64, ApiError> {
    text.parse().map_err(|_| {
        let detail = "an operation id must be an integer";
        ApiError::invalid_request(StatusCode::BAD_REQUEST, detail, "see chronikctl operation list")
    })
}
