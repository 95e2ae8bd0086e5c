//! The route that previews whom changes of topics, users and ACLs would affect.

use axum::body::Body;
use axum::extract::State;
use axum::{Extension, Json};
use chronik_acl::{CLUSTER_NAME, Operation, ResourceType};
use chronik_admin_types::v1::{DependantList, DependantsRequest, FIND_DEPENDANTS, Role};

use crate::ResponseFuture;
use crate::acls::normalize;
use crate::api_error::ApiError;
use crate::auth::allow;
use crate::body::{RequestBody, parse, receive_at_most};
use crate::bound;
use crate::caller::Principal;
use crate::route::{Backend, Route};

/// The largest request, in bytes. It has all changes of a file, because one ACL entry can replace another.
const MAX_BODY: usize = 4 << 20;

/// The lookup of dependants.
pub trait DependantLookup {
    /// Returns the dependants that the changes would affect.
    fn dependants(&self, request: DependantsRequest) -> ResponseFuture<DependantList>;
}

impl RequestBody for DependantsRequest {
    const EXAMPLE: &str = r#"{"alter_topics": {"orders": {"partitions": 24}}, "delete_topics": ["carts"]}"#;
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::change("cluster", &FIND_DEPENDANTS)
            .summary(
                "List the clients, groups, Streams applications and links that changes would affect, without making them. \
                 Changes of users and ACLs need the role admin.",
            )
            .handler(find),
    ]
}

async fn find(
    State(backend): Backend,
    Extension(principal): Extension<Principal>,
    body: Body,
) -> Result<Json<DependantList>, ApiError> {
    let mut request: DependantsRequest = parse(&receive_at_most::<DependantsRequest>(body, MAX_BODY).await?)?;
    if request.changes_access() {
        allow(&principal, Role::Admin)?;
        bound::require(Operation::Alter, ResourceType::Cluster, CLUSTER_NAME)?;
    }
    let mut topics = request.alter_topics.keys().chain(&request.delete_topics);
    topics.try_for_each(|topic| bound::require_visible(Some(topic)))?;
    for entry in &mut request.create_acls {
        normalize(&mut entry.principal, &mut entry.host);
    }
    Ok(Json(backend.dependants(request).await?))
}
