//! Access control lists: the permissions of Kafka clients.
//!
//! Must never: create only some of the requested entries.

use chronik_admin_types::v1::{
    AclEntry, AuditAction, CHECK_ACLS, CREATE_ACLS, ChangedAcls, DELETE_ACLS, LIST_ACLS, Object,
};
use chronik_history::Subject;
use chronik_history::exact::BySubject;
use chronik_node::base::errors::ServiceError;

use crate::api_error::ApiError;
use crate::audit::{Audited, ChangeCall, OK, Trace};
use crate::route::Route;
use crate::{acl_check, filter};

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read(&LIST_ACLS, async |call, ()| {
            let (filter, cursor) = filter::read_with_cursor(&call)?;
            let after = cursor.map(|cursor| {
                AclEntry::from_cursor(&cursor).ok_or_else(|| {
                    ApiError::bad_request(
                        "the cursor is invalid",
                        "pass the next_cursor of an earlier response",
                    )
                })
            });
            Ok(call.access.list_acls(filter, after.transpose()?))
        }),
        Route::read(&CHECK_ACLS, async |call, ()| acl_check::check(&call)),
        Route::change(&CREATE_ACLS, async |call, (), mut request| {
            for entry in &mut request.acls {
                normalize(&mut entry.principal, &mut entry.host);
            }
            let change = call.access.create_acl_entries(&request.acls, call.dry_run, &call.consequences);
            record_each(&call, CREATE_ACLS.action(), &request.acls, change).await
        }),
        Route::change(&DELETE_ACLS, async |call, (), request| {
            let acls = call.access.select_acl_entries(request.filters).await?;
            let change = call.access.delete_acl_entries(&acls, call.dry_run, &call.consequences);
            record_each(&call, DELETE_ACLS.action(), &acls, change).await
        }),
    ]
}

/// Spells the principal's type and the address as clients have them: both are compared as text.
pub(super) fn normalize(principal: &mut String, host: &mut String) {
    if let Some((kind, name)) = principal.split_once(':')
        && kind.eq_ignore_ascii_case("User")
    {
        *principal = format!("User:{name}");
    }
    if let Ok(address) = host.trim_matches(['[', ']']).parse() {
        *host = chronik_acl::host_text(address);
    }
}

/// Every entry has its own audit entry, as when Kafka clients change the lists.
pub(super) async fn record_each(
    call: &ChangeCall,
    action: AuditAction,
    acls: &[AclEntry],
    change: impl Future<Output = Result<(), ServiceError>>,
) -> Result<Audited<ChangedAcls>, ApiError> {
    let audits: Vec<_> =
        acls.iter().map(|entry| call.audit_as(action, Object::Other(entry.to_string()))).collect();
    let result = change.await;
    let outcome = result.as_ref().err().map_or(OK, |error| error.code.as_str());
    let (mut exact, mut trace) = (BySubject::new(call.consequences.take_exact()), Trace::default());
    for (audit, entry) in audits.into_iter().zip(acls) {
        trace.extend(audit.end_exact(outcome, exact.take(Subject::Acl { binding: entry.clone().into() })));
    }
    result?;
    Ok(Audited { result: ChangedAcls { acls: acls.to_vec() }, trace })
}
