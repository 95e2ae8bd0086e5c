//! Client quotas, as Kafka's port and the admin API change them.

use std::collections::BTreeMap;

use chronik_admin_types::ErrorCode::InvalidRequest;
use chronik_admin_types::v1::{QuotaEntity, QuotaView};
use chronik_quota::{Entity, Limits, QuotaChange};

use crate::Node;
use crate::api::problem::problem;
use chronik_admin::ambient::consequences;
use chronik_admin::{QuotaStore, ResponseFuture};
use chronik_node::base::errors::{ServiceError, invalid};

impl QuotaStore for Node {
    fn known_quotas(&self) -> Vec<QuotaView> {
        let image = self.context.metadata.image();
        image.quotas().iter().map(|(entity, limits)| view(entity, limits)).collect()
    }

    fn alter_quota(
        &self,
        entity: QuotaEntity,
        limits: BTreeMap<String, Option<f64>>,
    ) -> ResponseFuture<QuotaView> {
        let access = self.access.clone();
        Box::pin(async move {
            let (entity, changes) = quota_changes(entity, &limits).map_err(problem)?;
            access.change_quotas(changes, false, &consequences()).await.map_err(problem)?;
            let image = access.context.metadata.image();
            let left = image.quotas().iter().find(|(known, _)| **known == entity);
            Ok(left.map_or_else(|| view(&entity, &Limits::new()), |(entity, limits)| view(entity, limits)))
        })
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

pub(in crate::api) fn quota_changes(
    entity: QuotaEntity,
    limits: &BTreeMap<String, Option<f64>>,
) -> Result<(Entity, Vec<QuotaChange>), ServiceError> {
    let entity = Entity::new(entity).map_err(invalid_quota)?;
    let changes = limits.iter().map(|(name, limit)| QuotaChange::new(entity.clone(), name, *limit));
    let changes = changes.collect::<Result<_, _>>().map_err(invalid_quota)?;
    Ok((entity, changes))
}

fn invalid_quota(error: impl std::error::Error) -> ServiceError {
    invalid(InvalidRequest, error.to_string(), "see chronikctl quota set --help")
}
