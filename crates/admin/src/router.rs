//! Builds the router from the routes that the modules declare.

use std::future::ready;
use std::sync::Arc;

use axum::extract::Request;
use axum::http::Uri;
use axum::routing::{MethodFilter, MethodRouter};
use axum::{Router, middleware};
use chronik_admin_types::ErrorCode::NotFound;
use chronik_admin_types::v1::{Access, Declaration, HttpMethod, METRICS};
use chronik_util::nearest;
use serde_json::Value;

use crate::access::DeclaredAccess;
use crate::api_error::ApiError;
use crate::auth::{Authenticator, accept_key, require_key};
use crate::call::Server;
use crate::idempotency::once;
use crate::route::Route;
use crate::{
    acls, audit_log, bundle, changes, clients, connections, keys, openapi, probes, quotas, records, settings,
    status, users, v1,
};

/// All routes.
fn routes() -> Vec<Route> {
    let modules = [
        status::routes,
        probes::routes,
        changes::routes,
        v1::routes,
        records::routes,
        connections::routes,
        clients::routes,
        settings::routes,
        keys::routes,
        users::routes,
        quotas::routes,
        acls::routes,
        audit_log::routes,
        bundle::routes,
        || openapi::routes(openapi_document),
    ];
    modules.into_iter().flat_map(|routes| routes()).collect()
}

/// The declarations of all operations that a node serves.
pub fn declarations() -> Vec<Declaration> {
    routes().iter().map(|route| route.declaration).collect()
}

/// The `OpenAPI` document of these operations.
pub fn openapi_document() -> Value {
    openapi::document(&routes())
}

/// Builds the router. A route requires a key unless it is declared open.
pub(super) fn router(server: &Arc<Server>) -> Router {
    let authenticator = Authenticator::new(server.clone());
    let mut keyed = routes();
    let metrics = keyed.extract_if(.., |route| route.declaration.path == METRICS.path).collect();
    let open = keyed.extract_if(.., |route| route.declaration.access == Access::Open).collect();
    let for_metrics = Arc::new(DeclaredAccess::new([Declaration { access: Access::Read, ..*METRICS }]));
    let for_metrics = middleware::from_fn_with_state((authenticator.clone(), for_metrics), accept_key);
    let declared = Arc::new(DeclaredAccess::new(keyed.iter().map(|route| route.declaration)));
    serving(server, keyed)
        .route_layer(middleware::from_fn_with_state((Arc::default(), server.clone()), once))
        .route_layer(middleware::from_fn_with_state((authenticator, declared), require_key))
        .merge(serving(server, metrics).route_layer(for_metrics))
        .merge(serving(server, open))
        .fallback(not_found)
}

/// Returns a router that serves these routes, and responds with 405 to other methods on their paths.
fn serving(server: &Arc<Server>, mut routes: Vec<Route>) -> Router {
    let mut router = Router::new();
    for path in paths(&routes) {
        let (mut handlers, mut methods) = (MethodRouter::new(), Vec::new());
        for route in routes.extract_if(.., |route| route.declaration.path == path) {
            let (filter, names) = match route.declaration.method {
                HttpMethod::Get => (MethodFilter::GET, "GET, HEAD"),
                HttpMethod::Post => (MethodFilter::POST, "POST"),
                HttpMethod::Put => (MethodFilter::PUT, "PUT"),
                HttpMethod::Patch => (MethodFilter::PATCH, "PATCH"),
                HttpMethod::Delete => (MethodFilter::DELETE, "DELETE"),
            };
            methods.push(names);
            let (route, server) = (Arc::new(route), server.clone());
            handlers = handlers.on(filter, move |request: Request| route.serve(server, request));
        }
        let allow = methods.join(", ");
        router = router.route(path, handlers.fallback(move || ready(ApiError::method_not_allowed(allow))));
    }
    router
}

/// Returns each path once, in the order of declaration.
fn paths(routes: &[Route]) -> Vec<&'static str> {
    let mut paths = Vec::new();
    for route in routes {
        if !paths.contains(&route.declaration.path) {
            paths.push(route.declaration.path);
        }
    }
    paths
}

async fn not_found(uri: Uri) -> ApiError {
    let path: String = uri.path().chars().take(200).collect();
    let paths = paths(&routes());
    let suggestion = nearest(&path, &paths).map_or_default(|path| format!("did you mean {path}? "));
    let hint = format!("{suggestion}the routes are {}", paths.join(", "));
    ApiError::new(404, NotFound, format!("there is nothing at {path}"), hint)
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::audit_action;

    use super::*;

    /// The history finds an action by its name. Without it, a change would lose its hazard.
    #[test]
    fn the_action_of_every_change_is_listed() {
        for action in declarations().iter().filter_map(|declaration| declaration.action) {
            assert_eq!(
                audit_action(action.name).map(|listed| listed.hazard),
                Some(action.hazard),
                "{}",
                action.name
            );
        }
    }

    #[test]
    fn every_operation_is_described() {
        for Declaration { path, tag, summary, .. } in declarations() {
            assert!(!tag.is_empty() && !summary.is_empty(), "{path}");
        }
    }
}
