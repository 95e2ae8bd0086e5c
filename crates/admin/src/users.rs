//! The users of Kafka's SASL authentication: their names and new passwords.
//!
//! Must never: log a password, or keep one for a repeated request.

use chronik_admin_types::v1::{
    CREATE_USER, DELETE_USER, LIST_USERS, NewPassword, Object, SET_PASSWORD, Users,
};
use chronik_admin_types::{ErrorCode, Problem};
use chronik_util::CommandLine;

use crate::audit::Audited;
use crate::parameters::Name;
use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read(&LIST_USERS, async |call, ()| Ok(Users { users: call.access.list_users() })),
        Route::change(&CREATE_USER, async |call, (), request| {
            let audit = call.audit(Object::User(request.name.clone()));
            audit.record(call.access.create_user(request)).await.map(shown_once)
        }),
        Route::change(&SET_PASSWORD, async |call, Name(user), request| {
            let audit = call.audit(Object::User(user.clone()));
            audit.record(call.access.change_password(user, request)).await.map(shown_once)
        }),
        Route::change(&DELETE_USER, async |call, Name(user), _| {
            call.audit(Object::User(user.clone())).record(call.access.delete_user(&user, call.dry_run)).await
        }),
    ]
}

/// Sets the response to a repeated request: a generated password is not kept for that.
fn shown_once(mut set: Audited<NewPassword>) -> Audited<NewPassword> {
    let name = &set.result.name;
    let detail = format!(
        "this request already set a password for user {name}; a generated password was in the first response"
    );
    let command = CommandLine::new("chronikctl user password").operand(name);
    let hint =
        format!("if that response was lost, set another password with a new Idempotency-Key: {command}");
    set.trace.when_repeated = Some(Problem::new(409, ErrorCode::SecretShownOnce, "Conflict", detail, hint));
    set
}
