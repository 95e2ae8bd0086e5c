//! The users of Kafka's SASL authentication: their names and new passwords.
//!
//! Must never: log a password, or return one that a client has chosen.

use std::time::Duration;

use axum::body::Body;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use axum::{Extension, Json};
use chronik_admin_types::ErrorCode::{SecretShownOnce, UnknownUser, UserExists};
use chronik_admin_types::Problem;
use chronik_admin_types::v1::{
    CREATE_USER, CreateUserRequest, DELETE_USER, DeleteUserRequest, LIST_USERS, NewPassword, SET_PASSWORD,
    SetPasswordRequest, UserView, Users,
};

use super::api_error::ApiError;
use super::audit::Audit;
use super::dry_run::{self, Proposal};
use super::idempotency::Repeated;
use super::keys::draw_secret;
use super::name::Name;
use super::route::{Backend, NAME, Route};
use super::{AdminBackend, ResponseFuture};

/// Where the users are stored.
pub trait UserStore: Send + Sync + 'static {
    /// All users by name.
    fn known_users(&self) -> Vec<UserView>;
    /// Sets the password of a new or existing user. The old password stays valid for `keep_old`; the result is the
    /// time when that ends, in milliseconds since 1970, or `None` if the old password is not valid any more.
    /// Problems: `invalid_request` (422), `limit_reached`, `stale_password`, `feature_level_too_low` (409),
    /// `no_leader` (503).
    fn set_password(&self, name: String, password: String, keep_old: Duration)
    -> ResponseFuture<Option<i64>>;
    /// Deletes a user. No effect if there is none of that name. Problem: `no_leader` (503).
    fn delete_user(&self, name: String) -> ResponseFuture<()>;
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read("users", &LIST_USERS)
            .summary("List the users that can authenticate on the Kafka port.")
            .handler(list_users),
        Route::change("users", &CREATE_USER)
            .summary("Create a user; a generated password is shown only once.")
            .reads_dry_run()
            .statuses(&[201])
            .handler(create_user),
        Route::change("users", &SET_PASSWORD)
            .summary(
                "Change a user's password. Connections end as soon as their password is no longer valid.",
            )
            .query(&[NAME])
            .reads_dry_run()
            .handler(change_password),
        Route::change("users", &DELETE_USER)
            .summary("Delete a user, and end its connections.")
            .query(&[NAME])
            .reads_dry_run()
            .handler(delete_user),
    ]
}

async fn list_users(State(backend): Backend) -> Json<Users> {
    Json(Users { users: backend.known_users() })
}

async fn create_user(State(backend): Backend, body: Body) -> Result<Response, ApiError> {
    let (CreateUserRequest { name, password, reason, .. }, dry_run) = dry_run::read(body).await?;
    let audit = Audit::new("user.create", format!("user {name}"), dry_run, reason.as_ref());
    let response = async move {
        if is_known(&*backend, &name) {
            let hint = "choose another name, or change the password: chronikctl user password";
            return Err(Problem::new(
                409,
                UserExists,
                "Conflict",
                format!("user {name} already exists"),
                hint,
            ));
        }
        set_password(&*backend, name, password, Duration::ZERO, dry_run).await
    };
    let new = audit.record(Box::pin(response)).await?;
    Ok(dry_run::respond(dry_run, (StatusCode::CREATED, Extension(shown_once(&new.name)), Json(new))))
}

async fn change_password(
    State(backend): Backend,
    Name(name): Name,
    body: Body,
) -> Result<Response, ApiError> {
    let (SetPasswordRequest { password, keep_old_ms, reason, .. }, dry_run) = dry_run::read(body).await?;
    let audit = Audit::new("user.password", format!("user {name}"), dry_run, reason.as_ref());
    let response = async move {
        if !is_known(&*backend, &name) {
            return Err(unknown(&name));
        }
        let keep_old = Duration::from_millis(keep_old_ms.unwrap_or_default());
        set_password(&*backend, name, password, keep_old, dry_run).await
    };
    let new = audit.record(Box::pin(response)).await?;
    Ok(dry_run::respond(dry_run, (Extension(shown_once(&new.name)), Json(new))))
}

async fn delete_user(State(backend): Backend, Name(name): Name, body: Body) -> Result<Response, ApiError> {
    let (request, dry_run) = dry_run::read::<DeleteUserRequest>(body).await?;
    let audit = Audit::new("user.delete", format!("user {name}"), dry_run, request.reason.as_ref());
    let response = async move {
        let known = backend.known_users().into_iter().find(|user| user.name == name);
        let user = known.ok_or_else(|| unknown(&name))?;
        if !dry_run {
            backend.delete_user(name).await?;
        }
        Ok(user)
    };
    Ok(dry_run::respond(dry_run, Json(audit.record(Box::pin(response)).await?)))
}

/// The response to a repeated request: a password that was drawn is not kept for that.
fn shown_once(name: &str) -> Repeated {
    let detail = format!(
        "this request already set a password for user {name}; a generated password was in the first response"
    );
    let command = chronik_util::CommandLine::new("chronikctl user password").operand(name);
    let hint =
        format!("if that response was lost, set another password with a new Idempotency-Key: {command}");
    Repeated(Problem::new(409, SecretShownOnce, "Conflict", detail, hint))
}

fn is_known(store: &(impl UserStore + ?Sized), name: &str) -> bool {
    store.known_users().iter().any(|user| user.name == name)
}

fn unknown(name: &str) -> Problem {
    let hint = "see chronikctl user list";
    Problem::new(404, UnknownUser, "Not Found", format!("there is no user {name}"), hint)
}

async fn set_password(
    store: &dyn AdminBackend,
    name: String,
    password: Option<String>,
    keep_old: Duration,
    dry_run: bool,
) -> Result<NewPassword, Problem> {
    let drawn = password.is_none().then(draw_secret);
    let password = password.or_else(|| drawn.clone()).unwrap_or_default();
    let old_password_until_ms = if dry_run {
        store.validate(Proposal::SetPassword { name: name.clone(), password }).await?;
        None
    } else {
        store.set_password(name.clone(), password, keep_old).await?
    };
    Ok(NewPassword { name, password: drawn, old_password_until_ms })
}
