//! The admin API's changes to running groups.

use chronik_admin::ambient::{caller, consequences};
use chronik_admin::{ResponseFuture, Steering};
use chronik_admin_types::v1::{
    AlterGroupRequest, AlteredGroup, DiscardFilter, DiscardedRecords, GroupPause, LettersRedelivered,
    OffsetsRedelivered, OffsetsReport, PauseGroupRequest, RedeliverLettersRequest, RedeliverOffsetsRequest,
    RedeliverRequest, RedeliveryResult, ResetOffsetsRequest, SkipRecordsRequest,
};
use chronik_node::base::caller::Caller;

use super::problem::{problem, respond};
use crate::Node;

impl Steering for Node {
    fn group_pause(&self, group: String) -> ResponseFuture<GroupPause> {
        respond(&self.consumer_groups, async move |groups| groups.paused(&group, &caller()).await)
    }

    fn pause_group(
        &self,
        group: String,
        request: PauseGroupRequest,
        pauses: bool,
    ) -> ResponseFuture<GroupPause> {
        respond(&self.consumer_groups, async move |groups| {
            groups.pause(&group, request, pauses, &caller()).await
        })
    }

    fn skip_records(&self, group: String, request: SkipRecordsRequest) -> ResponseFuture<OffsetsReport> {
        let (groups, records) = (self.consumer_groups.clone(), self.record_access.clone());
        Box::pin(async move {
            groups.skip(&records, group, request, &caller(), &consequences()).await.map_err(problem)
        })
    }

    fn discarded_records(
        &self,
        group: String,
        filter: DiscardFilter,
        limit: usize,
    ) -> ResponseFuture<DiscardedRecords> {
        respond(&self.consumer_groups, async move |groups| {
            groups.discarded_records(group, filter, limit, &caller()).await
        })
    }

    fn redeliver(&self, group: String, request: RedeliverRequest) -> ResponseFuture<RedeliveryResult> {
        respond(&self.consumer_groups, async move |groups| groups.redeliver(group, request, &caller()).await)
    }

    fn redeliver_offsets(
        &self,
        group: String,
        request: RedeliverOffsetsRequest,
    ) -> ResponseFuture<OffsetsRedelivered> {
        respond(&self.consumer_groups, async move |groups| {
            groups.redeliver_offsets(group, request, &caller()).await
        })
    }

    fn redeliver_letters(
        &self,
        group: String,
        request: RedeliverLettersRequest,
        by: Caller,
    ) -> ResponseFuture<LettersRedelivered> {
        let (groups, records) = (self.consumer_groups.clone(), self.record_access.clone());
        Box::pin(
            async move { groups.redeliver_letters(&records, &group, &request, &by).await.map_err(problem) },
        )
    }

    fn alter_group(
        &self,
        group: String,
        request: AlterGroupRequest,
        by: Caller,
    ) -> ResponseFuture<AlteredGroup> {
        respond(&self.consumer_groups, async move |groups| groups.alter_group(group, request, &by).await)
    }

    fn reset_live_offsets(
        &self,
        group: String,
        request: ResetOffsetsRequest,
    ) -> ResponseFuture<OffsetsReport> {
        respond(&self.consumer_groups, async move |groups| {
            groups.reset_live_offsets(group, request, &caller(), &consequences()).await
        })
    }
}
