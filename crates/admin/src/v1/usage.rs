//! The routes that report when topics, users and API keys were last used.

use axum::Json;
use axum::extract::State;
use axum::http::Uri;
use chronik_admin_types::v1::{KEY_USAGE, TOPIC_USAGE, USER_USAGE, UsageList};
use chronik_history::usage::UsageKind;

use super::observe::query::Query;
use crate::ResponseFuture;
use crate::api_error::ApiError;
use crate::bound;
use crate::route::{Backend, Route};

/// Where uses are recorded.
pub trait UsageStore {
    /// Records that a caller at this address has authenticated with a key.
    fn note_key_use(&self, id: &str, host: &str);
    /// Reports the last uses of all objects of a kind, or of the one with this name.
    fn usage(&self, kind: UsageKind, name: Option<String>) -> ResponseFuture<UsageList>;
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read("topics", &TOPIC_USAGE)
            .summary("Show the last write and the last read of topics.")
            .query(&[("name", "only this topic")])
            .handler(|backend: Backend, uri: Uri| report(backend, uri, UsageKind::Topic)),
        Route::read("users", &USER_USAGE)
            .summary("Show the last use of users, and of their old passwords.")
            .query(&[("name", "only this user, with its clients")])
            .handler(|backend: Backend, uri: Uri| report(backend, uri, UsageKind::User)),
        Route::read("keys", &KEY_USAGE)
            .summary("Show the last use of API keys.")
            .query(&[("name", "only the key of this id, with its clients")])
            .handler(|backend: Backend, uri: Uri| report(backend, uri, UsageKind::Key)),
    ]
}

async fn report(State(backend): Backend, uri: Uri, kind: UsageKind) -> Result<Json<UsageList>, ApiError> {
    let name = Query::of(&uri, &["name"])?.get("name").map(str::to_owned);
    // Bound callers reach only the route for topics.
    bound::require_visible(name.as_deref())?;
    let mut list = backend.usage(kind, name).await?;
    list.objects.retain(|topic, _| bound::sees_topic(topic));
    Ok(Json(list))
}
