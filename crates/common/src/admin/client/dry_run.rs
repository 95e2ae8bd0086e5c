//! Finds out whether a node would accept a change, and whether the change is destructive.

#![expect(deprecated, reason = "released variants have the superseded requests")]

use std::sync::{Arc, PoisonError};

use chronik_admin_types::v1::{
    ADD_NODE, ALTER_QUOTA, AlterQuotaRequest, CANCEL_OPERATION, CREATE_ACLS, CREATE_KEY, CREATE_USER,
    CreateAclsRequest, CreateUserRequest, DELETE_QUOTA, DELETE_USER, DeleteQuotaRequest, DeleteUserRequest,
    Endpoint, Hazard, Hazards, NewKeyRequest, PROMOTE, PromoteRequest, REVOKE_KEY, RevokeKeyRequest,
    SET_PASSWORD, SetPasswordRequest,
};
use serde::Serialize;
use serde_json::{Value, json};

use super::endpoint::Target;
use super::{AdminClient, AdminError};
use crate::admin::{AddNodeRequest, CancelRequest, compat};

/// A change whose request type has no field `dry_run`.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub enum Proposal<'r> {
    /// See [`AdminClient::add_node`].
    AddNode(&'r AddNodeRequest),
    /// See [`AdminClient::cancel_operation`].
    CancelOperation(u64, &'r CancelRequest),
    /// See [`AdminClient::promote`].
    Promote(&'r PromoteRequest),
    /// See [`AdminClient::create_key_with_rights`].
    #[deprecated(note = "use `NewKey`")]
    CreateKey(&'r compat::CreateKeyWithRightsRequest),
    /// See [`AdminClient::revoke_key`].
    RevokeKey(&'r str, &'r RevokeKeyRequest),
    /// See [`AdminClient::create_user`].
    CreateUser(&'r CreateUserRequest),
    /// See [`AdminClient::set_password`].
    SetPassword(&'r str, &'r SetPasswordRequest),
    /// See [`AdminClient::delete_user`].
    DeleteUser(&'r str, &'r DeleteUserRequest),
    /// See [`AdminClient::alter_quota`].
    AlterQuota(&'r AlterQuotaRequest),
    /// See [`AdminClient::delete_quota`].
    DeleteQuota(&'r DeleteQuotaRequest),
    /// See [`AdminClient::create_acls`].
    CreateAcls(&'r CreateAclsRequest),
    /// See [`CREATE_KEY`](chronik_admin_types::v1::CREATE_KEY).
    #[deprecated(note = "use `NewKey`")]
    CreateKeyWithExpiry(&'r compat::CreateKeyWithExpiryRequest),
    /// Creates an API key.
    NewKey(&'r NewKeyRequest),
}

impl AdminClient {
    /// Returns the error that a change would get, without making it.
    pub async fn dry_run(&self, proposal: Proposal<'_>) -> Result<(), AdminError> {
        let (target, mut body) = match proposal {
            Proposal::AddNode(body) => prepare(&ADD_NODE, [], body),
            Proposal::CancelOperation(id, body) => prepare(&CANCEL_OPERATION, [&id.to_string()], body),
            Proposal::Promote(body) => prepare(&PROMOTE, [], body),
            Proposal::CreateKey(body) => prepare(&CREATE_KEY.with_types::<_, ()>(), [], body),
            Proposal::CreateKeyWithExpiry(body) => prepare(&CREATE_KEY.with_types::<_, ()>(), [], body),
            Proposal::NewKey(body) => prepare(&CREATE_KEY, [], body),
            Proposal::RevokeKey(id, body) => prepare(&REVOKE_KEY, [id], body),
            Proposal::CreateUser(body) => prepare(&CREATE_USER, [], body),
            Proposal::SetPassword(name, body) => prepare(&SET_PASSWORD, [name], body),
            Proposal::DeleteUser(name, body) => prepare(&DELETE_USER, [name], body),
            Proposal::AlterQuota(body) => prepare(&ALTER_QUOTA, [], body),
            Proposal::DeleteQuota(body) => prepare(&DELETE_QUOTA, [], body),
            Proposal::CreateAcls(body) => prepare(&CREATE_ACLS, [], body),
        };
        // An older node rejects an unknown field. It would ignore a query parameter or a header, and make the change.
        body["dry_run"] = true.into();
        let mut result = self.change(&target, &body).await;
        if let Err(AdminError::Refused { problem, .. }) = &mut result
            && problem.detail.contains("unknown field `dry_run`")
        {
            problem.detail =
                "this node's version has no dry run for this change, and nothing was changed".into();
            problem.hint = "send the request to an upgraded node".into();
        }
        result
    }

    /// Sends changes or dry runs, and also returns the hazards that the nodes reported for them. Older nodes report
    /// none.
    pub async fn with_hazards<T>(
        &self,
        send: impl AsyncFnOnce(&Self) -> Result<T, AdminError>,
    ) -> Result<(T, Hazards), AdminError> {
        let client = Self { hazards: Arc::default(), ..self.clone() };
        let response = send(&client).await?;
        Ok((response, client.hazards()))
    }

    /// The hazards that the nodes have reported so far, except inside [`AdminClient::with_hazards`].
    pub fn hazards(&self) -> Hazards {
        self.hazards.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(super) fn note_hazards(&self, header: &str) {
        self.hazards.lock().unwrap_or_else(PoisonError::into_inner).extend(Hazard::parse_list(header));
    }
}

fn prepare<Q: Serialize, R, const N: usize>(
    endpoint: &Endpoint<Q, R, N>,
    names: [&str; N],
    body: &Q,
) -> (Target, Value) {
    (Target::new(endpoint, names, &[]), json!(body))
}
