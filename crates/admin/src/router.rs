//! Builds the router from the routes that the modules declare.

use std::future::ready;
use std::sync::Arc;

use axum::http::Uri;
use axum::routing::MethodRouter;
use axum::{Extension, Router, middleware};
use chronik_admin_types::ErrorCode::NotFound;
use chronik_admin_types::Problem;
use chronik_admin_types::v1::{Access, METRICS};
use chronik_util::nearest;

use super::access::DeclaredAccess;
use super::api_error::ApiError;
use super::auth::{Authenticator, accept_key, require_key};
use super::idempotency::once;
use super::openapi::AllRoutes;
use super::records::{self, RecordRequests};
use super::route::Route;
use super::v1::Dashboards;
use super::{
    AdminBackend, acls, audit, bundle, changes, clients, config, connections, keys, openapi, probes, quotas,
    settings, stale_metadata, status, traffic, users, v1,
};

/// All routes.
pub(super) fn routes() -> Vec<Route> {
    let modules = [
        status::routes,
        probes::routes,
        changes::routes,
        v1::routes,
        records::routes,
        connections::routes,
        traffic::routes,
        clients::routes,
        config::routes,
        settings::routes,
        keys::routes,
        users::routes,
        quotas::routes,
        acls::routes,
        audit::routes,
        bundle::routes,
        openapi::routes,
    ];
    modules.into_iter().flat_map(|routes| routes()).collect()
}

/// Builds the router. A route requires a key unless it is declared open.
pub(super) fn router(backend: Arc<dyn AdminBackend>, authenticator: Authenticator) -> Router {
    let rejected = authenticator.refused();
    let record_requests = Arc::new(RecordRequests::new(authenticator.access_log()));
    let mut all = routes();
    let metrics = all.extract_if(.., |route| route.path == METRICS.path);
    let metrics: Vec<_> = metrics.map(|route| Route { access: Access::Read, ..route }).collect();
    let for_metrics = (authenticator.clone(), Arc::new(DeclaredAccess::new(&metrics)));
    let (open, keyed): (_, Vec<_>) = all.into_iter().partition(|route| route.access == Access::Open);
    let declared = Arc::new(DeclaredAccess::new(&keyed));
    let (confirmed, others) = keyed.into_iter().partition(stale_metadata::applies_to);
    serving(confirmed)
        .route_layer(middleware::from_fn_with_state(backend.clone(), stale_metadata::confirm))
        .merge(serving(others))
        .route_layer(middleware::from_fn(super::change_headers::set))
        .route_layer(middleware::from_fn_with_state((Arc::default(), backend.clone()), once))
        .route_layer(middleware::from_fn_with_state((authenticator, declared), require_key))
        .merge(serving(metrics).route_layer(middleware::from_fn_with_state(for_metrics, accept_key)))
        .merge(serving(open))
        .layer(Extension(rejected))
        .layer(Extension(record_requests))
        .layer(Extension(Arc::new(Dashboards::default())))
        .layer(Extension(AllRoutes(routes)))
        .fallback(not_found)
        .with_state(backend)
}

/// Returns a router that serves these routes, and responds with 405 to other methods on their paths.
fn serving(mut routes: Vec<Route>) -> Router<Arc<dyn AdminBackend>> {
    let mut router = Router::new();
    for path in paths(&routes) {
        let (mut handlers, mut methods) = (MethodRouter::new(), Vec::new());
        for route in routes.extract_if(.., |route| route.path == path) {
            methods.push(if route.method == "get" {
                "GET, HEAD".into()
            } else {
                route.method.to_uppercase()
            });
            handlers = handlers.merge(route.handler);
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
        if !paths.contains(&route.path) {
            paths.push(route.path);
        }
    }
    paths
}

async fn not_found(uri: Uri) -> ApiError {
    let path: String = uri.path().chars().take(200).collect();
    let paths = paths(&routes());
    let suggestion = nearest(&path, &paths).map(|path| format!("did you mean {path}? ")).unwrap_or_default();
    let hint = format!("{suggestion}the routes are {}", paths.join(", "));
    ApiError::from(Problem::new(404, NotFound, "Not Found", format!("there is nothing at {path}"), hint))
}
