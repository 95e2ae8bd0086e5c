//! Reads the cluster's own registry through the admin API, so that it needs no address and no further credentials.

use std::time::Instant;

use anyhow::Result;
use chronik_admin_types::v1::{LIST_SCHEMAS, SchemaVersion};
use chronik_common::admin::{AdminClient, AdminError};

use super::{Failure, Registry};
use crate::SchemaId;

/// The most subjects of an id that are requested. Each comes with the schema.
const MAX_SUBJECTS: usize = 50;

impl Registry {
    /// Returns the versions that match; none if the registry reports that it lacks them.
    pub(super) async fn list(
        &self,
        client: &AdminClient,
        query: &[(&str, String)],
    ) -> Result<Vec<SchemaVersion>> {
        self.check_not_paused().map_err(Failure::into_error)?;
        let error = match client.fetch_current(&LIST_SCHEMAS, [], query).await {
            Ok(list) => return Ok(list.schemas),
            Err(AdminError::Refused { problem, .. }) if problem.status == 404 => return Ok(Vec::new()),
            Err(AdminError::Unauthorized { problem, .. }) => {
                return Err(Failure::Schema(problem.detail).into_error());
            }
            Err(AdminError::Refused { problem, .. }) => format!("{}; {}", problem.detail, problem.hint),
            Err(error) => error.to_string(),
        };
        *self.outage.lock() = Some((error.clone(), Instant::now()));
        Err(Failure::Registry(error).into_error())
    }

    /// Returns a version even if it is soft-deleted.
    pub(super) async fn stored_version(
        &self,
        client: &AdminClient,
        subject: &str,
        version: String,
    ) -> Result<Option<SchemaVersion>> {
        let query = [("subject", subject.to_owned()), ("version", version), ("deleted", "true".to_owned())];
        Ok(self.list(client, &query).await?.pop())
    }

    /// Returns versions with an id. That of `subject` is among them, if it has the id.
    pub(super) async fn versions_of(
        &self,
        client: &AdminClient,
        id: SchemaId,
        subject: &str,
    ) -> Result<Vec<SchemaVersion>> {
        let own = self.list(client, &[("id", id.to_string()), ("subject", subject.to_owned())]).await?;
        if !own.is_empty() {
            return Ok(own);
        }
        self.list(client, &[("id", id.to_string()), ("limit", MAX_SUBJECTS.to_string())]).await
    }
}
