//! Lists and changes client quotas.

use std::time::Duration;

use chronik_admin_types::ErrorCode;
use chronik_admin_types::v1::{AlterQuotaRequest, DeleteQuotaRequest, QuotaView, quota_entity_text};
use chronik_quota::{Entity, Limits, QuotaChange};

use super::{Access, unknown};
use crate::base::errors::{ServiceError, invalid};
use chronik_cluster::ProposalError;
use chronik_history::Consequences;
use chronik_metadata::{Command, MetadataImage};

/// How long a change may wait for the metadata's leader, and then for this node to know it.
const TIMEOUT: Duration = Duration::from_secs(10);

impl Access {
    /// Makes the changes and waits until this node applies them. With `validate_only`, only checks whether they can be made.
    pub async fn change_quotas(
        &self,
        changes: Vec<QuotaChange>,
        validate_only: bool,
        consequences: &Consequences,
    ) -> Result<(), ProposalError> {
        let command = Command::AlterQuotas { changes: changes.clone() };
        if validate_only {
            return Ok(self.context.validate(command)?);
        }
        if changes.is_empty() {
            return Ok(());
        }
        self.context.propose_tracked(command, TIMEOUT, consequences).await?;
        let is_known = |image: &MetadataImage| changes.iter().all(|change| image.quotas().has(change));
        self.context.wait_until_applied(TIMEOUT, is_known).await;
        Ok(())
    }

    /// All quotas, sorted by entity.
    pub fn list_quotas(&self) -> Vec<QuotaView> {
        self.context.metadata.image().quotas().iter().map(|(entity, limits)| view(entity, limits)).collect()
    }

    /// Sets limits, and removes those that are `None`. Returns the quota that is then in force.
    pub async fn alter_quota(
        &self,
        request: AlterQuotaRequest,
        consequences: &Consequences,
    ) -> Result<QuotaView, ServiceError> {
        let entity = Entity::new(request.entity).map_err(invalid_quota)?;
        let changes =
            request.limits.iter().map(|(name, limit)| QuotaChange::new(entity.clone(), name, *limit));
        let changes = changes.collect::<Result<_, _>>().map_err(invalid_quota)?;
        self.change_quotas(changes, request.dry_run, consequences).await?;
        Ok(self.quota(&entity))
    }

    /// Removes all limits of a quota, and returns the deleted quota.
    pub async fn delete_quota(
        &self,
        request: DeleteQuotaRequest,
        consequences: &Consequences,
    ) -> Result<QuotaView, ServiceError> {
        let DeleteQuotaRequest { entity, dry_run, reason } = request;
        let quota = self.quota(&Entity::new(entity.clone()).map_err(invalid_quota)?);
        if quota.limits.is_empty() {
            let message = format!("there is no quota for {}", quota_entity_text(&entity));
            return Err(unknown(ErrorCode::UnknownQuota, message, "see chronikctl quota list"));
        }
        if !dry_run {
            let limits = quota.limits.keys().map(|name| (name.clone(), None)).collect();
            self.alter_quota(AlterQuotaRequest { entity, limits, dry_run, reason }, consequences).await?;
        }
        Ok(quota)
    }

    fn quota(&self, entity: &Entity) -> QuotaView {
        let image = self.context.metadata.image();
        let known = image.quotas().iter().find(|(known, _)| *known == entity);
        known.map_or_else(|| view(entity, &Limits::new()), |(entity, limits)| view(entity, limits))
    }
}

fn view(entity: &Entity, limits: &Limits) -> QuotaView {
    QuotaView {
        entity: entity
            .parts()
            .map(|(kind, name)| (kind.name().to_owned(), name.map(str::to_owned)))
            .collect(),
        limits: limits.iter().map(|(key, limit)| (key.name().to_owned(), limit.a_second())).collect(),
    }
}

fn invalid_quota(error: impl std::error::Error) -> ServiceError {
    invalid(ErrorCode::InvalidRequest, error.to_string(), "see chronikctl quota set --help")
}
