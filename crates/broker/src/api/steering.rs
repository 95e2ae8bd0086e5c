//! The admin API's changes to running groups.

use chronik_admin::{ResponseFuture, Steering};
use chronik_admin_types::ErrorCode::Forbidden;
use chronik_admin_types::v1::{
    AlterGroupRequest, AlteredGroup, DiscardFilter, DiscardedRecords, GroupPause, LettersRedelivered,
    OffsetsRedelivered, OffsetsReport, PauseGroupRequest, RedeliverLettersRequest, RedeliverOffsetsRequest,
    RedeliverRequest, RedeliveryResult, ResetOffsetsRequest, SkipRecordsRequest,
};
use chronik_node::base::caller::Requester;

use super::problem::{problem, respond};
use crate::Node;
use chronik_node::base::errors::{ErrorKind, ServiceError};

/// Rejects a key that may not read dead letters or, if it `writes`, republish them.
fn check_record_rights(by: &Requester, writes: bool) -> Result<(), ServiceError> {
    let (has_rights, rights) = if writes {
        (by.has_record_rights(), "the rights records:read and records:write")
    } else {
        (by.may_read_records(), "the right records:read")
    };
    if has_rights {
        return Ok(());
    }
    let message = format!("sending these dead letters back requires {rights}");
    let remedy = "use such a key; an admin can create one with chronikctl key create";
    Err(ServiceError::new(ErrorKind::Forbidden, Forbidden, message, remedy))
}

impl Steering for Node {
    fn group_pause(&self, group: String) -> ResponseFuture<GroupPause> {
        respond(&self.consumer_groups, async move |groups| groups.paused(&group).await)
    }

    fn pause_group(
        &self,
        group: String,
        request: PauseGroupRequest,
        pauses: bool,
    ) -> ResponseFuture<GroupPause> {
        respond(&self.consumer_groups, async move |groups| groups.pause(&group, request, pauses).await)
    }

    fn skip_records(&self, group: String, request: SkipRecordsRequest) -> ResponseFuture<OffsetsReport> {
        let (groups, records) = (self.consumer_groups.clone(), self.record_access.clone());
        Box::pin(async move { groups.skip(&records, group, request).await.map_err(problem) })
    }

    fn discarded_records(
        &self,
        group: String,
        filter: DiscardFilter,
        limit: usize,
    ) -> ResponseFuture<DiscardedRecords> {
        respond(&self.consumer_groups, async move |groups| {
            groups.discarded_records(group, filter, limit).await
        })
    }

    fn redeliver(&self, group: String, request: RedeliverRequest) -> ResponseFuture<RedeliveryResult> {
        respond(&self.consumer_groups, async move |groups| groups.redeliver(group, request).await)
    }

    fn redeliver_offsets(
        &self,
        group: String,
        request: RedeliverOffsetsRequest,
    ) -> ResponseFuture<OffsetsRedelivered> {
        respond(&self.consumer_groups, async move |groups| groups.redeliver_offsets(group, request).await)
    }

    fn redeliver_letters(
        &self,
        group: String,
        request: RedeliverLettersRequest,
        by: Requester,
    ) -> ResponseFuture<LettersRedelivered> {
        let (groups, records) = (self.consumer_groups.clone(), self.record_access.clone());
        Box::pin(async move {
            check_record_rights(&by, request.republish && !request.dry_run).map_err(problem)?;
            groups.redeliver_letters(&records, &group, &request).await.map_err(problem)
        })
    }

    fn alter_group(
        &self,
        group: String,
        request: AlterGroupRequest,
        by: Requester,
    ) -> ResponseFuture<AlteredGroup> {
        respond(&self.consumer_groups, async move |groups| {
            groups.alter_group(group, request, by.has_record_rights()).await
        })
    }

    fn reset_live_offsets(
        &self,
        group: String,
        request: ResetOffsetsRequest,
    ) -> ResponseFuture<OffsetsReport> {
        respond(&self.consumer_groups, async move |groups| groups.reset_live_offsets(group, request).await)
    }
}
