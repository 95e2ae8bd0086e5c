//! Access control lists: the permissions of Kafka clients.
//!
//! Must never: create only some of the requested entries.

use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::response::Response;
use chronik_acl::{Authorizer, Operation, ResourceType, Who};
use chronik_admin_types::v1::{
    AclDecision, AclEntry, AclFilter, Acls, CREATE_ACLS, ChangedAcls, CreateAclsRequest, DELETE_ACLS,
    DeleteAclsRequest, LIST_ACLS,
};
use chronik_history::Subject;
use chronik_history::exact::BySubject;

use super::ResponseFuture;
use super::api_error::ApiError;
use super::audit::Audit;
use super::body::read;
use super::dry_run::{self, Proposal};
use super::route::{Backend, Route};

/// Where the access control lists are stored.
pub trait AclStore: Send + Sync + 'static {
    /// The entries that the filter selects, and whether the lists are enforced.
    fn known_acls(&self, filter: AclFilter) -> Acls;
    /// Decides about an operation as the Kafka port does. The host `*` stands for an address that no entry names.
    fn check_acls(&self, who: &Who<'_>, operation: Operation, kind: ResourceType, name: &str) -> AclDecision;
    /// The ACLs in force on this node; `None` if it does not enforce any.
    fn acl_authorizer(&self) -> Option<Arc<Authorizer>>;
    /// Creates all entries or none. Problems: `invalid_request` (422), `limit_reached`, `feature_level_too_low` (409),
    /// `no_leader` (503).
    fn create_acls(&self, acls: Vec<AclEntry>) -> ResponseFuture<()>;
    /// Returns the entries that any of the filters selects, each once. Problems: `limit_reached` (409), `no_leader`
    /// (503).
    fn select_acls(&self, filters: Vec<AclFilter>) -> ResponseFuture<Vec<AclEntry>>;
    /// Deletes these entries. Entries that do not exist are skipped. Problem: `no_leader` (503).
    fn delete_acls(&self, acls: Vec<AclEntry>) -> ResponseFuture<()>;
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read("acls", &LIST_ACLS)
            .summary("List ACLs, and whether they are enforced.")
            .query(&[
                ("principal", "filter by principal, such as User:alice"),
                ("host", "filter by host"),
                ("permission", "allow or deny"),
                ("operation", "filter by operation, such as read"),
                ("resource_type", "topic, group, cluster, transactional_id, delegation_token or user"),
                ("name", "a resource name, matched according to pattern_type"),
                ("pattern_type", "any, literal, prefixed, or match (all entries that apply to the resource)"),
            ])
            .handler(list_acls),
        super::acl_check::route(),
        Route::change("acls", &CREATE_ACLS)
            .summary("Create ACL entries.")
            .reads_dry_run()
            .statuses(&[201])
            .handler(create_acls),
        Route::change("acls", &DELETE_ACLS)
            .summary("Delete ACL entries, or list those that would be deleted.")
            .handler(delete_acls),
    ]
}

/// `GET /admin/v1/acls?principal=&resource_type=…`, with the names of [`AclFilter`].
async fn list_acls(
    State(backend): Backend,
    filter: Result<Query<AclFilter>, QueryRejection>,
) -> Result<Json<Acls>, ApiError> {
    let Query(filter) = filter.map_err(|rejection| {
        let hint =
            "the parameters are principal, host, permission, operation, resource_type, name, pattern_type";
        ApiError::invalid_request(rejection.status(), rejection.body_text(), hint)
    })?;
    Ok(Json(backend.known_acls(filter)))
}

async fn create_acls(State(backend): Backend, body: Body) -> Result<Response, ApiError> {
    let (CreateAclsRequest { mut acls, reason, .. }, dry_run) = dry_run::read(body).await?;
    for entry in &mut acls {
        normalize(&mut entry.principal, &mut entry.host);
    }
    let audits = audits("acl.create", &acls, dry_run, reason.as_ref());
    let creation = if dry_run {
        backend.validate(Proposal::CreateAcls(acls.clone()))
    } else {
        backend.create_acls(acls.clone())
    };
    record_all(audits, &acls, creation).await?;
    Ok(dry_run::respond(dry_run, (StatusCode::CREATED, Json(ChangedAcls { acls }))))
}

/// Spells the principal's type and the address as clients have them: both are compared as text.
pub(super) fn normalize(principal: &mut String, host: &mut String) {
    if let Some((kind, name)) = principal.split_once(':')
        && kind.eq_ignore_ascii_case("User")
    {
        *principal = format!("User:{name}");
    }
    if let Ok(address) = host.trim_matches(['[', ']']).parse() {
        *host = chronik_acl::host_text(address);
    }
}

async fn delete_acls(State(backend): Backend, body: Body) -> Result<Json<ChangedAcls>, ApiError> {
    let DeleteAclsRequest { filters, dry_run, reason } = read(body).await?;
    let acls = backend.select_acls(filters).await?;
    let audits = audits("acl.delete", &acls, dry_run, reason.as_ref());
    let deletion: ResponseFuture<()> =
        if dry_run { Box::pin(async { Ok(()) }) } else { backend.delete_acls(acls.clone()) };
    record_all(audits, &acls, deletion).await?;
    Ok(Json(ChangedAcls { acls }))
}

/// Every entry has its own audit entry, as when Kafka clients change the lists.
fn audits(action: &str, acls: &[AclEntry], dry_run: bool, reason: Option<&String>) -> Vec<Audit> {
    acls.iter().map(|entry| Audit::new(action, entry.to_string(), dry_run, reason)).collect()
}

async fn record_all(
    audits: Vec<Audit>,
    acls: &[AclEntry],
    change: ResponseFuture<()>,
) -> Result<(), ApiError> {
    let (response, consequences) = crate::ambient::collect(change).await;
    let (response, mut exact) = (response.map_err(ApiError::from), BySubject::new(consequences.take_exact()));
    let result = response.as_ref().err().map_or("ok", |error| error.code().as_str());
    for (audit, entry) in audits.into_iter().zip(acls) {
        audit.end_exact(result, exact.take(Subject::Acl { binding: entry.clone().into() }));
    }
    response
}
