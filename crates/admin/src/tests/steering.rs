//! A backend without groups that can be steered. `tests/cluster/test_steering.py` tests the routes.

use chronik_admin_types::v1::{
    AlterGroupRequest, AlteredGroup, DiscardFilter, DiscardedRecords, GroupPause, LettersRedelivered,
    OffsetsRedelivered, OffsetsReport, PauseGroupRequest, RedeliverLettersRequest, RedeliverOffsetsRequest,
    RedeliverRequest, RedeliveryResult, ResetOffsetsRequest, SkipRecordsRequest,
};
use futures::future::ready;

use super::FakeNode;
use crate::{Caller, ResponseFuture, Steering};

impl Steering for FakeNode {
    fn group_pause(&self, group: String) -> ResponseFuture<GroupPause> {
        Box::pin(ready(Ok(GroupPause { group, ..GroupPause::default() })))
    }

    fn pause_group(&self, group: String, _: PauseGroupRequest, all: bool) -> ResponseFuture<GroupPause> {
        Box::pin(ready(Ok(GroupPause { group, all, ..GroupPause::default() })))
    }

    fn skip_records(&self, group: String, _: SkipRecordsRequest) -> ResponseFuture<OffsetsReport> {
        Box::pin(ready(Ok(OffsetsReport { group, ..OffsetsReport::default() })))
    }

    fn discarded_records(
        &self,
        group: String,
        _: DiscardFilter,
        _: usize,
    ) -> ResponseFuture<DiscardedRecords> {
        Box::pin(ready(Ok(DiscardedRecords { group, ..DiscardedRecords::default() })))
    }

    fn redeliver(&self, group: String, _: RedeliverRequest) -> ResponseFuture<RedeliveryResult> {
        Box::pin(ready(Ok(RedeliveryResult { group, ..RedeliveryResult::default() })))
    }

    fn redeliver_offsets(&self, _: String, _: RedeliverOffsetsRequest) -> ResponseFuture<OffsetsRedelivered> {
        Box::pin(ready(Ok(OffsetsRedelivered::default())))
    }

    fn redeliver_letters(
        &self,
        _: String,
        _: RedeliverLettersRequest,
        _: Caller,
    ) -> ResponseFuture<LettersRedelivered> {
        Box::pin(ready(Ok(LettersRedelivered::default())))
    }

    fn alter_group(&self, group: String, _: AlterGroupRequest, _: Caller) -> ResponseFuture<AlteredGroup> {
        Box::pin(ready(Ok(AlteredGroup { group, ..AlteredGroup::default() })))
    }

    fn reset_live_offsets(&self, group: String, _: ResetOffsetsRequest) -> ResponseFuture<OffsetsReport> {
        Box::pin(ready(Ok(OffsetsReport { group, ..OffsetsReport::default() })))
    }
}
