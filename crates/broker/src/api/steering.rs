//! The admin API's changes to running groups.

use chronik_admin::{ResponseFuture, Steering};
use chronik_common::admin::v1::{
    DiscardFilter, DiscardedRecords, GroupPause, OffsetsAnswer, PauseGroupRequest, RedeliverRequest,
    Redelivery, ResetOffsetsRequest, SkipRequest,
};

use super::problem::problem;
use crate::Node;

impl Steering for Node {
    fn group_pause(&self, group: String) -> ResponseFuture<GroupPause> {
        let groups = self.consumer_groups.clone();
        Box::pin(async move { groups.paused(&group).await.map_err(problem) })
    }

    fn pause_group(
        &self,
        group: String,
        request: PauseGroupRequest,
        pauses: bool,
    ) -> ResponseFuture<GroupPause> {
        let groups = self.consumer_groups.clone();
        Box::pin(async move { groups.pause(&group, request, pauses).await.map_err(problem) })
    }

    fn skip_records(&self, group: String, request: SkipRequest) -> ResponseFuture<OffsetsAnswer> {
        let (groups, records) = (self.consumer_groups.clone(), self.record_access.clone());
        Box::pin(async move { groups.skip(&records, group, request).await.map_err(problem) })
    }

    fn discarded_records(
        &self,
        group: String,
        filter: DiscardFilter,
        limit: usize,
    ) -> ResponseFuture<DiscardedRecords> {
        let groups = self.consumer_groups.clone();
        Box::pin(async move { groups.discarded_records(group, filter, limit).await.map_err(problem) })
    }

    fn redeliver(&self, group: String, request: RedeliverRequest) -> ResponseFuture<Redelivery> {
        let groups = self.consumer_groups.clone();
        Box::pin(async move { groups.redeliver(group, request).await.map_err(problem) })
    }

    fn reset_live_offsets(
        &self,
        group: String,
        request: ResetOffsetsRequest,
    ) -> ResponseFuture<OffsetsAnswer> {
        let groups = self.consumer_groups.clone();
        Box::pin(async move { groups.reset_live_offsets(group, request).await.map_err(problem) })
    }
}
