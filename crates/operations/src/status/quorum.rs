//! The Raft group of the metadata, for Kafka's `DescribeQuorum`.

use std::sync::Arc;

use super::StatusService;
use chronik_cluster::now_ms;
use chronik_kafka::backend::{Quorum, QuorumMember};
use chronik_log::epochs::leader_epoch;
use chronik_raft::METADATA_GROUP;
use chronik_status::snapshot::LedGroup;

impl StatusService {
    /// Returns `None` if the group has no leader, or its leader does not respond.
    pub async fn quorum(self: &Arc<Self>) -> Option<Quorum> {
        // A snapshot of the whole cluster would take time for every partition.
        let reports = self.with_reports(|collected| collected.reports.clone()).await;
        let image = self.context.metadata.image();
        let led =
            LedGroup::find(&reports, METADATA_GROUP).filter(|_| self.context.metadata.leader().is_some())?;
        let (leader, group, now_ms) = (led.by.node.node, led.group, now_ms());
        let end = |last: Option<u64>| last.map_or(-1, |last| last as i64 + 1);
        let time =
            |uptime_ms: Option<u64>| uptime_ms.map(|at| now_ms.saturating_sub_unsigned(led.by.ago(at)));
        let member = |id, votes, last, last_contact_ms, last_caught_up_ms| {
            let broker = image.broker(id)?;
            let (host, port) = (broker.endpoints.raft.host.clone(), broker.endpoints.raft.port);
            let (directory_id, log_end_offset) = (broker.directory_id, end(last));
            Some(QuorumMember {
                id,
                directory_id,
                host,
                port,
                votes,
                log_end_offset,
                last_contact_ms,
                last_caught_up_ms,
            })
        };
        let followers = group.followers.iter().filter_map(|follower| {
            let contact = time(follower.acked_at_ms);
            let is_caught_up = follower.matched == Some(group.last);
            let caught_up = if is_caught_up { contact } else { time(follower.caught_up_at_ms) };
            member(follower.node, follower.votes, follower.matched, contact, caught_up)
        });
        let own = member(leader, true, Some(group.last), Some(now_ms), Some(now_ms));
        let mut members: Vec<_> = followers.chain(own).collect();
        members.sort_by_key(|member| member.id);
        Some(Quorum {
            leader,
            epoch: leader_epoch(group.term),
            high_watermark: end(group.committed),
            members,
        })
    }
}
