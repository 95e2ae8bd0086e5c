//! The users of Kafka's SASL authentication: their names and new passwords.
//!
//! Must never: log a password, or keep one for a repeated request.

use chronik_admin_types::v1::{
    CREATE_ACLS, CREATE_USER, DELETE_ACLS, DELETE_USER, DeleteUserRequest, DeletedUser, LIST_USERS,
    NewPassword, OWN_ACCESS, Object, REVOKE_KEY, SET_PASSWORD, USER_DELETION, Users,
};
use chronik_admin_types::{ErrorCode, Problem};
use chronik_kafka::MAX_CHANGES;
use chronik_util::CommandLine;

use crate::acls::record_each;
use crate::api_error::ApiError;
use crate::audit::{Audited, ChangeCall, Trace};
use crate::bound::users::require_password_change;
use crate::parameters::Name;
use crate::route::Route;
use crate::v1::Query;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read(&LIST_USERS, async |call, ()| Ok(Users { users: call.access.list_users() })),
        Route::change(&CREATE_USER, async |call, (), request| {
            let audit = call.audit(Object::User(request.name.clone()));
            audit.record(call.access.create_user(request)).await.map(shown_once)
        }),
        Route::change(&SET_PASSWORD, async |call, Name(user), request| {
            require_password_change(&call, &user)?;
            let audit = call.audit(Object::User(user.clone()));
            audit.record(call.access.change_password(user, request)).await.map(shown_once)
        }),
        Route::change(&DELETE_USER, delete),
        Route::read(&USER_DELETION, async |call, Name(user)| {
            Query::declared(&call)?;
            Ok(call.access.user_deletion(&user).await?)
        }),
        Route::read(&OWN_ACCESS, async |call, ()| {
            Ok(call.caller.view.as_ref().map_or_default(|view| call.access.own_access(view)))
        }),
    ]
}

/// No step widens an access, and a repeated request completes an interrupted one.
async fn delete(
    call: ChangeCall,
    Name(name): Name,
    _: DeleteUserRequest,
) -> Result<Audited<DeletedUser>, ApiError> {
    let (audit, access, mut further) =
        (call.audit(Object::User(name.clone())), &call.access, Trace::default());
    let change = async {
        let effects = access.user_deletion(&name).await?;
        if !call.dry_run {
            for key in &effects.revoked_keys {
                let audit = call.audit_as(REVOKE_KEY.action(), Object::Key(key.id.clone()));
                audit.record(access.revoke_key(&key.id, false)).await?;
            }
            for acls in effects.created_acls.chunks(MAX_CHANGES) {
                let change = access.create_acl_entries(acls, false, &call.consequences);
                further.extend(record_each(&call, CREATE_ACLS.action(), acls, change).await?.trace);
            }
            for acls in effects.deleted_acls.chunks(MAX_CHANGES) {
                let change = access.delete_acl_entries(acls, false, &call.consequences);
                further.extend(record_each(&call, DELETE_ACLS.action(), acls, change).await?.trace);
            }
        }
        Ok::<_, ApiError>(access.delete_user(&name, effects, call.dry_run).await?)
    };
    let mut deleted = audit.record(change).await?;
    deleted.trace.extend(further);
    Ok(deleted)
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
