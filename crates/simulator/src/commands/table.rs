//! The commands and the queries that clients can use. Each has the name and the arguments of the admin API's method.

use std::collections::BTreeMap;

use chronik_admin::ResponseFuture;
#[allow(clippy::wildcard_imports, reason = "the tables name most requests and responses")]
use chronik_admin_types::v1::*;
use chronik_admin_types::{OperationView, RebalanceRequest, RemoveNodeRequest};
use chronik_broker::Node;
use chronik_node::base::caller::Caller;

use super::{Subject, catch_up, checks, run};

/// Declares the commands. `succeeds` tells whether `chronikctl` exits with 0 after a change, and `is_complete` is the
/// [verdict](super::Verdict) on that change.
macro_rules! commands {
    (|$node:ident, $response:ident| $(
        $admin:ident::$name:ident($($argument:ident: $type:ty),*) -> $output:ty {
            subject: $subject:expr,
            succeeds: $succeeds:expr,
            is_complete: $is_complete:expr,
        }
    )*) => {
        /// The operations that change a cluster.
        pub trait Commands {
            $(fn $name(&self, $($argument: $type),*) -> ResponseFuture<$output>;)*
        }

        #[allow(unused_variables, clippy::clone_on_copy, reason = "the commands differ in their types and checks")]
        impl Commands for Node {$(
            fn $name(&self, $($argument: $type),*) -> ResponseFuture<$output> {
                let $node = self.clone();
                Box::pin(async move {
                    let command = chronik_admin::$admin::$name(&$node, $($argument.clone()),*);
                    let named = (stringify!($name), $subject);
                    let ($node, $($argument),*) = (&$node, $(&$argument),*);
                    let is_complete = |$response: $output| async move { $is_complete };
                    run(named, command, |$response| $succeeds, is_complete, || catch_up($node)).await
                })
            }
        )*}
    };
}

macro_rules! queries {
    ($($admin:ident::$name:ident($($argument:ident: $type:ty),*) -> $output:ty;)*) => {
        /// The operations that change nothing. Their callers compare the responses with their models.
        pub trait Queries {
            $(fn $name(&self, $($argument: $type),*) -> $output;)*
        }

        impl Queries for Node {$(
            fn $name(&self, $($argument: $type),*) -> $output {
                chronik_admin::$admin::$name(self, $($argument),*)
            }
        )*}
    };
}

queries! {
    AdminBackend::status() -> chronik_admin_types::Status;
    AdminBackend::metrics() -> futures::future::BoxFuture<'static, chronik_node::base::metrics::MetricsSnapshot>;
    TopicAdmin::deleted_topics() -> ResponseFuture<DeletedTopics>;
    TopicAdmin::topic_erasures(topic: String) -> ResponseFuture<TopicErasures>;
    RecordStore::read_records(topic: String, request: ReadRecordsRequest) -> ResponseFuture<RecordPage>;
    GroupAdmin::describe_group(group: String) -> ResponseFuture<GroupInfo>;
    Steering::discarded_records(group: String, filter: DiscardFilter, limit: usize) -> ResponseFuture<DiscardedRecords>;
    BackupAdmin::archived_clusters() -> ResponseFuture<ArchivedClusters>;
    BackupAdmin::verify_backup(topic: String, partition: i32, from: i64) -> ResponseFuture<LogVerification>;
    Linking::link(name: String) -> ResponseFuture<LinkInfo>;
    Linking::verify_link(topic: String, request: VerifyLinkRequest) -> ResponseFuture<LinkVerification>;
    Linking::compare_link(name: String, request: CompareLinkRequest) -> ResponseFuture<LinkComparison>;
}

commands! { |node, response|
    TopicAdmin::create_topic(request: CreateTopicRequest) -> TopicAnswer {
        subject: Subject::Topic(request.topic.clone()),
        succeeds: !request.dry_run,
        is_complete: Some(node.image().topic(&request.topic).is_some()),
    }
    TopicAdmin::alter_topic(topic: String, request: AlterTopicRequest) -> TopicAnswer {
        subject: Subject::Topic(topic.clone()),
        succeeds: !request.dry_run,
        is_complete: node.image().topic(topic).map(|it| {
            checks::has_settings(&it.config, &request.config)
                && request.partitions.is_none_or(|count| it.partitions.len() >= count as usize)
        }),
    }
    TopicAdmin::delete_topic(topic: String, request: DeleteTopicRequest) -> TopicAnswer {
        subject: Subject::Topic(topic.clone()),
        succeeds: !request.dry_run,
        is_complete: Some(node.image().topic(topic).is_none()),
    }
    TopicAdmin::undelete_topic(topic: String, request: UndeleteTopicRequest) -> TopicAnswer {
        subject: Subject::Topic(topic.clone()),
        succeeds: !request.dry_run,
        is_complete: if request.records {
            checks::has_all_records(node, topic).await
        } else {
            Some(node.image().topic(&response.topic).is_some())
        },
    }
    TopicAdmin::erase_topic(topic: String, request: EraseTopicRequest) -> TopicErasures {
        subject: Subject::Topic(topic.clone()),
        succeeds: !response.dry_run
            && response.warning.is_none()
            && response.topics.iter().all(|it| it.unverified.is_empty()),
        is_complete: Some(checks::erases(&node.image(), &response)),
    }

    PartitionAdmin::transfer_leader(topic: String, partition: i32, request: TransferLeaderRequest) -> TransferLeaderAnswer {
        subject: Subject::Topic(topic.clone()),
        succeeds: !request.dry_run,
        is_complete: checks::leads(node, &response.change),
    }
    NodeAdmin::drain(id: i32, drained: bool, request: DrainRequest) -> DrainAnswer {
        subject: Subject::Node(id),
        succeeds: !request.dry_run && response.blocked_on.is_empty(),
        is_complete: node.image().broker(*id).map(|it| it.drained == *drained),
    }
    AdminBackend::rebalance(request: RebalanceRequest) -> OperationView {
        subject: Subject::Cluster,
        succeeds: !request.dry_run,
        is_complete: Some(checks::is_recorded(&node.image(), &response).unwrap_or(response.plan.is_empty())),
    }
    AdminBackend::remove_node(request: RemoveNodeRequest) -> OperationView {
        subject: Subject::Node(request.node_id),
        succeeds: !request.dry_run,
        is_complete: Some(
            checks::is_recorded(&node.image(), &response).unwrap_or(node.image().broker(request.node_id).is_none())
        ),
    }
    SettingsStore::alter_settings(request: AlterSettingsRequest) -> SettingsReport {
        subject: Subject::Cluster,
        succeeds: !request.dry_run,
        is_complete: Some(checks::has_settings(node.image().node_settings().of(request.node_id), &request.settings)),
    }
    QuotaStore::alter_quota(entity: QuotaEntity, limits: BTreeMap<String, Option<f64>>) -> QuotaView {
        subject: Subject::Cluster,
        succeeds: true,
        is_complete: Some(checks::has_quota(node, entity, limits)),
    }

    GroupAdmin::reset_offsets(group: String, request: ResetOffsetsRequest) -> OffsetsReport {
        subject: Subject::Group(group.clone()),
        succeeds: !request.dry_run,
        is_complete: Some(checks::resets_all(request, &response)),
    }
    Steering::reset_live_offsets(group: String, request: ResetOffsetsRequest) -> OffsetsReport {
        subject: Subject::Group(group.clone()),
        succeeds: !request.dry_run,
        is_complete: Some(checks::resets_all(request, &response)),
    }
    Steering::pause_group(group: String, request: PauseGroupRequest, pauses: bool) -> GroupPause {
        subject: Subject::Group(group.clone()),
        succeeds: !request.dry_run,
        is_complete: checks::has_pause(node, &response).await,
    }
    Steering::alter_group(group: String, request: AlterGroupRequest, by: Caller) -> AlteredGroup {
        subject: Subject::Group(group.clone()),
        succeeds: !request.dry_run,
        is_complete: Some(checks::has_settings(
            node.image().group_configs().get(group).unwrap_or(&BTreeMap::new()),
            &request.config,
        )),
    }
    Steering::skip_records(group: String, request: SkipRecordsRequest) -> OffsetsReport {
        subject: Subject::Group(group.clone()),
        succeeds: !request.dry_run,
        is_complete: checks::lists_skipped(node, &response).await,
    }
    Steering::redeliver(group: String, request: RedeliverRequest) -> RedeliveryResult {
        subject: Subject::Group(group.clone()),
        succeeds: !request.dry_run
            && response.unlisted == 0
            && response.unconfirmed.is_empty()
            && response.partitions.iter().all(|it| it.deferred == 0),
        is_complete: checks::has_redelivered(node, group, request).await,
    }
    Steering::redeliver_offsets(group: String, request: RedeliverOffsetsRequest) -> OffsetsRedelivered {
        subject: Subject::Group(group.clone()),
        succeeds: !request.dry_run && response.unlisted + response.deferred == 0,
        is_complete: checks::has_redelivered_offsets(node, group, request).await,
    }
    Steering::redeliver_letters(group: String, request: RedeliverLettersRequest, by: Caller) -> LettersRedelivered {
        subject: Subject::Group(group.clone()),
        succeeds: !request.dry_run
            && response.letters.left_out() == 0
            && !response.has_unreadable
            && response.errors.is_empty(),
        is_complete: checks::has_redelivered_letters(node, group, request, by, response.next_offset).await,
    }
    TransactionAdmin::acknowledge_transactions(request: AcknowledgeTransactionsRequest) -> AcknowledgedTransactions {
        subject: Subject::Cluster,
        succeeds: !request.dry_run,
        is_complete: Some(!response.released.iter().any(|id| node.image().holds_transactional_id(id))),
    }

    BackupAdmin::restore(request: RestoreRequest, by: Caller) -> RestoreResult {
        subject: Subject::Cluster,
        succeeds: !request.dry_run && !response.needs_acceptance && response.is_complete(),
        is_complete: Some(if request.follow {
            node.image().following().is_some()
        } else {
            response.topics.iter().all(|it| node.image().topic(&it.topic).is_some())
        }),
    }
    BackupAdmin::promote(request: PromoteRequest) -> Promoted {
        subject: Subject::Cluster,
        succeeds: !response.primary_was_active && response.obstacles.is_empty() && response.waiting == 0,
        is_complete: Some(node.image().following().is_none()),
    }
    BackupAdmin::resume_archiving(request: TimelineRequest) -> ChangedTimeline {
        subject: Subject::Cluster,
        succeeds: !request.dry_run,
        is_complete: Some(
            node.image().timeline() == Some(&response.timeline) && node.image().timelines().fork().is_none()
        ),
    }
    BackupAdmin::abandon_timeline(name: String, request: TimelineRequest) -> ChangedTimeline {
        subject: Subject::Cluster,
        succeeds: !request.dry_run,
        is_complete: Some(node.image().abandoned_timelines().any(|it| it.name == response.timeline)),
    }

    Linking::create_link(request: NewLinkRequest) -> LinkAnswer {
        subject: Subject::Link(request.name.clone()),
        succeeds: !request.dry_run,
        is_complete: Some(node.image().link_named(&request.name).is_some()),
    }
    Linking::alter_link(name: String, request: UpdateLinkRequest) -> LinkAnswer {
        subject: Subject::Link(name.clone()),
        succeeds: !request.dry_run,
        is_complete: node.image().link_named(name).map(|link| checks::has_bootstrap(link, request)),
    }
    Linking::pause_link(name: String, request: ChangeLinkRequest, pauses: bool) -> LinkAnswer {
        subject: Subject::Link(name.clone()),
        succeeds: !request.dry_run,
        is_complete: node.image().link_named(name).map(|link| link.is_paused == *pauses),
    }
    Linking::delete_link(name: String, request: ChangeLinkRequest) -> LinkAnswer {
        subject: Subject::Link(name.clone()),
        succeeds: !request.dry_run,
        is_complete: Some(node.image().link_named(name).is_none()),
    }
    Linking::promote_linked(request: PromoteLinkedRequest) -> PromotionReport {
        subject: Subject::Cluster,
        succeeds: checks::is_ready(request, response),
        is_complete: Some(checks::are_promoted(&node.image(), &response)),
    }
    Linking::continue_promotion(request: PromoteLinkedRequest, run_id: String) -> PromotionReport {
        subject: Subject::Cluster,
        succeeds: checks::is_ready(request, response),
        is_complete: Some(checks::are_promoted(&node.image(), &response)),
    }
}
