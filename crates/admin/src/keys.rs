//! The routes that manage API keys.
//!
//! Must never: show a secret again, log it, or keep it for a repeated request.

use chronik_admin_types::v1::{
    CREATE_KEY, CreatedKey, KeyList, LIST_KEYS, NewKeyRequest, Object, REVOKE_KEY,
};
use chronik_admin_types::{ErrorCode, Problem};

use crate::api_error::ApiError;
use crate::audit::{Audited, ChangeCall, new_value};
use crate::parameters::Name;
use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read(&LIST_KEYS, async |call, ()| Ok(KeyList { keys: call.access.list_keys() })),
        Route::change(&CREATE_KEY, create),
        Route::change(&REVOKE_KEY, async |call, Name(id), _| {
            call.audit(Object::Key(id.clone())).record(call.access.revoke_key(&id, call.dry_run)).await
        }),
    ]
}

async fn create(call: ChangeCall, (): (), request: NewKeyRequest) -> Result<Audited<CreatedKey>, ApiError> {
    let (key, secret) = call.access.generate_key(request, &call.caller)?;
    let id = key.id.clone();
    let mut audit = call.audit(Object::Key(id.clone()));
    if let Some(principal) = key.principal.clone() {
        audit = audit.with_value(new_value("principal", principal));
    }
    let Audited { result, mut trace } = audit.record(call.access.create_key(key, call.dry_run)).await?;
    let detail = format!(
        "this request already created the key {id}; its secret was in the first response and is not stored"
    );
    let hint = format!(
        "if that response was lost, revoke the key {id} and create another with a new Idempotency-Key"
    );
    trace.when_repeated = Some(Problem::new(409, ErrorCode::SecretShownOnce, "Conflict", detail, hint));
    Ok(Audited { result: CreatedKey::new(result, secret), trace })
}
