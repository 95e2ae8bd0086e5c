//! An operator's acknowledgement of incomplete transactions, which ends their findings and releases their ids.
//!
//! Must never: report that nothing needs an acknowledgement while a recovery is unchecked.

use std::collections::BTreeSet;

use chronik_admin_types::ErrorCode::TransactionsUnchecked;
use chronik_admin_types::v1::{AcknowledgeTransactionsRequest, AcknowledgedTransactions};
use chronik_cluster::now_ms;
use chronik_metadata::Command;
use chronik_status::views::rewind_command;

use crate::base::errors::{ServiceError, TIMEOUT, conflict};
use crate::coordinators::transactions::Transactions;

impl Transactions {
    /// Ends the reports of transactions that a recovery may have split, and releases their held ids.
    pub async fn acknowledge(
        &self,
        AcknowledgeTransactionsRequest { until_ms, dry_run, .. }: AcknowledgeTransactionsRequest,
    ) -> Result<AcknowledgedTransactions, ServiceError> {
        let (image, now_ms) = (self.context.current_image().await?, now_ms());
        let reported = image.transaction_checks().iter().filter(|it| it.is_reported(now_ms));
        let checks: Vec<_> = reported.filter(|it| until_ms.is_none_or(|ms| it.recovered_ms <= ms)).collect();
        let is_unchecked = image
            .partitions()
            .any(|it| image.awaits_snapshot_recovery(it) || image.unchecked_recovery(it, now_ms).is_some());
        if checks.is_empty() && is_unchecked {
            let message = "a recovery is not yet checked for incomplete transactions";
            return Err(conflict(TransactionsUnchecked, message, "see chronikctl health, and try again"));
        }
        let until_ms = checks.last().map_or(0, |check| check.recovered_ms);
        if !dry_run && !checks.is_empty() {
            self.context.metadata.propose(Command::AcknowledgeTransactions { until_ms }, TIMEOUT).await?;
        }
        let released: BTreeSet<_> = checks.iter().flat_map(|it| &it.held).cloned().collect();
        Ok(AcknowledgedTransactions {
            until_ms,
            producers: checks
                .iter()
                .flat_map(|it| it.producers.iter().chain(&it.unverified))
                .cloned()
                .collect(),
            rewinds: checks.iter().flat_map(|it| &it.rewinds).map(rewind_command).collect(),
            released: released.into_iter().collect(),
            dry_run,
        })
    }
}
