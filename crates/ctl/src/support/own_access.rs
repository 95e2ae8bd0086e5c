//! Gives a bound caller its own part of a list that it may not read.

use chronik_admin_types::v1::{OWN_ACCESS, OwnAccess};
use chronik_common::admin::{AdminClient, AdminError};

use super::call::Call;

/// Returns the caller's own access in place of a denial, unless the user has asked for another `principal`.
pub(crate) async fn instead(
    client: &AdminClient,
    error: AdminError,
    principal: Option<&str>,
) -> Result<OwnAccess, AdminError> {
    if !matches!(&error, AdminError::Unauthorized { problem, .. } if problem.status == 403) {
        return Err(error);
    }
    let own = client.fetch(&OWN_ACCESS, [], &[]).await.ok();
    let is_wanted = |own: &str| principal.is_none_or(|wanted| wanted == own);
    own.filter(|it| it.principal.as_deref().is_some_and(is_wanted)).ok_or(error)
}

/// Tells a person that a list has only the caller's part.
pub(crate) fn note(call: &Call<'_>, own: &OwnAccess, objects: &str) {
    if call.common.output.is_for_people() {
        let principal = chronik_util::screen::visible(own.principal.as_deref().unwrap_or_default());
        call.note(&format!("These are only the {objects} that apply to {principal}."));
    }
}
