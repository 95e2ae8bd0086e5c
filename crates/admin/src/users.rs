//! The users of Kafka's SASL authentication: their names and new passwords.
//!
//! Must never: log a password, or return one that a client has chosen.

use std::time::Duration;

use axum::body::Body;
use axum::extract::State;
use axum::http::StatusCode;
use axum::{Extension, Json};
use chronik_common::admin::Problem;
use chronik_common::admin::v1::{
    CreateUserRequest, DeleteUserRequest, NewPassword, SetPasswordRequest, UserView, Users,
};

use super::Answer;
use super::audit::Audit;
use super::body::read;
use super::idempotency::Repeated;
use super::keys::draw_secret;
use super::name::Name;
use super::refusal::Refusal;
use super::routes::Backend;

/// Where the users are stored.
pub trait UserStore: Send + Sync + 'static {
    /// All users by name.
    fn known_users(&self) -> Vec<UserView>;
    /// Sets the password of a new or existing user. The old password stays valid for `keep_old`; the result is the
    /// time when that ends, in milliseconds since 1970, or `None` if the old password is not valid any more.
    /// Problems: `invalid_request` (422), `limit_reached`, `stale_password`, `feature_level_too_low` (409),
    /// `no_leader` (503).
    fn set_password(&self, name: String, password: String, keep_old: Duration) -> Answer<Option<i64>>;
    /// Deletes a user. No effect if there is none of that name. Problem: `no_leader` (503).
    fn delete_user(&self, name: String) -> Answer<()>;
}

pub(super) async fn list_users(State(backend): Backend) -> Json<Users> {
    Json(Users { users: backend.known_users() })
}

pub(super) async fn create_user(
    State(backend): Backend,
    body: Body,
) -> Result<(StatusCode, Extension<Repeated>, Json<NewPassword>), Refusal> {
    let CreateUserRequest { name, password, reason } = read(body).await?;
    let audit = Audit::new("user.create", format!("user {name}"), false, reason.as_ref());
    let answer = async move {
        if is_known(&*backend, &name) {
            let hint = "choose another name, or change the password: chronikctl user password";
            return Err(Problem::new(
                409,
                "user_exists",
                "Conflict",
                format!("there is a user {name}"),
                hint,
            ));
        }
        set_password(&*backend, name, password, Duration::ZERO).await
    };
    let new = audit.record(Box::pin(answer)).await?;
    Ok((StatusCode::CREATED, Extension(shown_once(&new.name)), Json(new)))
}

pub(super) async fn change_password(
    State(backend): Backend,
    Name(name): Name,
    body: Body,
) -> Result<(Extension<Repeated>, Json<NewPassword>), Refusal> {
    let SetPasswordRequest { password, keep_old_ms, reason } = read(body).await?;
    let audit = Audit::new("user.password", format!("user {name}"), false, reason.as_ref());
    let answer = async move {
        if !is_known(&*backend, &name) {
            return Err(unknown(&name));
        }
        let keep_old = Duration::from_millis(keep_old_ms.unwrap_or_default());
        set_password(&*backend, name, password, keep_old).await
    };
    let new = audit.record(Box::pin(answer)).await?;
    Ok((Extension(shown_once(&new.name)), Json(new)))
}

pub(super) async fn delete_user(
    State(backend): Backend,
    Name(name): Name,
    body: Body,
) -> Result<Json<UserView>, Refusal> {
    let request: DeleteUserRequest = read(body).await?;
    let audit = Audit::new("user.delete", format!("user {name}"), false, request.reason.as_ref());
    let answer = async move {
        let known = backend.known_users().into_iter().find(|user| user.name == name);
        let user = known.ok_or_else(|| unknown(&name))?;
        backend.delete_user(name).await?;
        Ok(user)
    };
    audit.record(Box::pin(answer)).await.map(Json)
}

/// The answer to a repeated request: a password that was drawn is not kept for that.
fn shown_once(name: &str) -> Repeated {
    let detail = format!(
        "this request has given user {name} a password; if one was drawn, it was in the first answer"
    );
    let command = chronik_common::CommandLine::new("chronikctl user password").operand(name);
    let hint = format!("if that answer is lost, set another one under a new Idempotency-Key: {command}");
    Repeated(Problem::new(409, "secret_shown_once", "Conflict", detail, hint))
}

fn is_known(store: &(impl UserStore + ?Sized), name: &str) -> bool {
    store.known_users().iter().any(|user| user.name == name)
}

fn unknown(name: &str) -> Problem {
    let hint = "see chronikctl user list";
    Problem::new(404, "unknown_user", "Not Found", format!("there is no user {name}"), hint)
}

async fn set_password(
    store: &(impl UserStore + ?Sized),
    name: String,
    password: Option<String>,
    keep_old: Duration,
) -> Result<NewPassword, Problem> {
    let drawn = password.is_none().then(draw_secret);
    let password = password.or_else(|| drawn.clone()).unwrap_or_default();
    let old_password_until_ms = store.set_password(name.clone(), password, keep_old).await?;
    Ok(NewPassword { name, password: drawn, old_password_until_ms })
}
