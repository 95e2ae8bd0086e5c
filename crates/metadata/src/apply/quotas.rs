//! Quotas: what clients may use.

use std::sync::Arc;

use chronik_quota::QuotaChange;

use super::Applied;
use crate::command::Outcome;
use crate::error::MetadataError;
use crate::image::MetadataImage;

/// Most entities with quotas at one time. They travel with every snapshot.
pub const MAX_QUOTAS: usize = 10_000;

impl MetadataImage {
    pub(super) fn alter_quotas(&mut self, changes: Vec<QuotaChange>) -> Applied {
        if let Err(invalid) = changes.iter().try_for_each(QuotaChange::check) {
            return Err(MetadataError::InvalidRequest { reason: invalid.to_string() });
        }
        if changes.iter().all(|change| self.quotas.has(change)) {
            return Ok(Outcome::QuotasAltered);
        }
        let mut quotas = self.quotas.clone();
        let altered = Arc::make_mut(&mut quotas);
        for change in changes {
            altered.make(change);
        }
        if altered.len() > MAX_QUOTAS {
            let reason = format!(
                "there would be quotas for more than {MAX_QUOTAS} users, clients and addresses; delete unused \
                 quotas or use the defaults"
            );
            return Err(MetadataError::LimitReached { reason });
        }
        self.quotas = quotas;
        Ok(Outcome::QuotasAltered)
    }
}
