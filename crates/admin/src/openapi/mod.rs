//! The description of this API: as an `OpenAPI` document for programs, as a page for people.
//!
//! Both are made from the declarations of the routes and the schemas of the types on the wire. Must never: describe
//! a route that is not served, or hold a secret: the page needs no key.

mod document;
mod page;
#[cfg(test)]
mod tests;

use axum::Json;
use axum::http::header::{CONTENT_SECURITY_POLICY, HeaderName, X_CONTENT_TYPE_OPTIONS};
use axum::response::{Html, IntoResponse};
use chronik_admin_types::v1::{API_REFERENCE, OPENAPI};
use serde_json::Value;

pub(super) use self::document::{Content, SchemaType, document};
use self::page::page;
use crate::route::Route;

/// The page loads no resources and runs no script: it is text with an inline style.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'; \
                      frame-ancestors 'none'";

/// `document` returns the description of all routes, including these.
pub(super) fn routes(document: fn() -> Value) -> Vec<Route> {
    vec![
        Route::text(&OPENAPI, "application/json")
            .raw(move |_, (), _| async move { Ok(Json(document()).into_response()) }),
        Route::text(&API_REFERENCE, "text/html")
            .open(move |_| async move { docs(&document()).into_response() }),
    ]
}

fn docs(document: &Value) -> ([(HeaderName, &'static str); 2], Html<String>) {
    ([(CONTENT_SECURITY_POLICY, POLICY), (X_CONTENT_TYPE_OPTIONS, "nosniff")], Html(page(document)))
}
