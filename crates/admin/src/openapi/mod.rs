//! The description of this API: as an `OpenAPI` document for programs, as a page for people.
//!
//! Both are made from the declarations of the routes and the schemas of the types on the wire. Must never: describe
//! a route that is not served, or hold a secret: the page needs no key.

mod document;
mod page;
#[cfg(test)]
mod tests;

use axum::http::header::{CONTENT_SECURITY_POLICY, HeaderName, X_CONTENT_TYPE_OPTIONS};
use axum::response::Html;
use axum::{Extension, Json};
use chronik_admin_types::v1::{API_REFERENCE, OPENAPI};
use serde_json::Value;

pub(super) use self::document::document;
use self::page::page;
use crate::route::Route;

/// The page loads no resources and runs no script: it is text with an inline style.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'; \
                      frame-ancestors 'none'";

/// Returns all routes of the API. The router passes this to the handlers.
#[derive(Clone, Copy)]
pub(super) struct AllRoutes(pub fn() -> Vec<Route>);

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::text("description", &OPENAPI, "application/json")
            .summary("The OpenAPI description of this API.")
            .handler(openapi),
        Route::text("description", &API_REFERENCE, "text/html")
            .summary("The HTML reference of this API.")
            .handler(docs),
    ]
}

/// `GET /admin/v1/openapi.json`.
async fn openapi(Extension(AllRoutes(routes)): Extension<AllRoutes>) -> Json<Value> {
    Json(document(&routes()))
}

/// `GET /admin/docs`.
async fn docs(
    Extension(AllRoutes(routes)): Extension<AllRoutes>,
) -> ([(HeaderName, &'static str); 2], Html<String>) {
    let headers = [(CONTENT_SECURITY_POLICY, POLICY), (X_CONTENT_TYPE_OPTIONS, "nosniff")];
    (headers, Html(page(&document(&routes()))))
}
