//! Finds out whether a node would accept a change, and whether the change is destructive.

use std::sync::{Arc, PoisonError};

use reqwest::Method;
use serde_json::json;

use super::v1::{escaped, named};
use super::{AdminClient, AdminError, Query};
use crate::admin::v1::{
    AlterQuotaRequest, AuditLogWithHazards, CreateAclsRequest, CreateKeyWithExpiryRequest,
    CreateKeyWithRightsRequest, CreateUserRequest, DeleteQuotaRequest, DeleteUserRequest, Hazard, Hazards,
    PromoteRequest, RevokeKeyRequest, SetPasswordRequest,
};
use crate::admin::{AddNodeRequest, CancelRequest};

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
    CreateKey(&'r CreateKeyWithRightsRequest),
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
    /// See [`CREATE_KEY`](crate::admin::v1::CREATE_KEY).
    CreateKeyWithExpiry(&'r CreateKeyWithExpiryRequest),
}

impl AdminClient {
    /// Returns the error that a change would get, without making it.
    pub async fn dry_run(&self, proposal: Proposal<'_>) -> Result<(), AdminError> {
        let user = |name, rest| named("admin/v1/users", name, rest);
        let (method, path, mut body) = match proposal {
            Proposal::AddNode(body) => (Method::POST, "admin/add-node".into(), json!(body)),
            Proposal::CancelOperation(id, body) => {
                (Method::POST, format!("admin/v1/operations/{id}/cancel"), json!(body))
            }
            Proposal::Promote(body) => (Method::POST, "admin/v1/promote".into(), json!(body)),
            Proposal::CreateKey(body) => (Method::POST, "admin/v1/keys".into(), json!(body)),
            Proposal::CreateKeyWithExpiry(body) => (Method::POST, "admin/v1/keys".into(), json!(body)),
            Proposal::RevokeKey(id, body) => {
                (Method::DELETE, format!("admin/v1/keys/{}", escaped(id)), json!(body))
            }
            Proposal::CreateUser(body) => (Method::POST, "admin/v1/users".into(), json!(body)),
            Proposal::SetPassword(name, body) => (Method::PUT, user(name, "/password"), json!(body)),
            Proposal::DeleteUser(name, body) => (Method::DELETE, user(name, ""), json!(body)),
            Proposal::AlterQuota(body) => (Method::PATCH, "admin/v1/quotas".into(), json!(body)),
            Proposal::DeleteQuota(body) => (Method::DELETE, "admin/v1/quotas".into(), json!(body)),
            Proposal::CreateAcls(body) => (Method::POST, "admin/v1/acls".into(), json!(body)),
        };
        // An older node rejects an unknown field. It would ignore a query parameter or a header, and make the change.
        body["dry_run"] = true.into();
        let mut result = self.change_by(method, &path, &body).await;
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

    /// Like [`AdminClient::audit`], with the hazards of each change.
    pub async fn audit_with_hazards(&self, query: &Query<'_>) -> Result<AuditLogWithHazards, AdminError> {
        self.fresh("admin/v1/audit", query).await
    }

    pub(super) fn note_hazards(&self, header: &str) {
        self.hazards.lock().unwrap_or_else(PoisonError::into_inner).extend(Hazard::parse_list(header));
    }
}
