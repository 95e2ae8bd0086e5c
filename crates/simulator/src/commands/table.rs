//! The commands and the queries that clients can use. Each calls a service as the admin API does, and for an admin
//! unless it has its own caller.

use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_admin::problem;
#[allow(clippy::wildcard_imports, reason = "the tables name most requests and responses")]
use chronik_admin_types::v1::*;
use chronik_admin_types::{OperationView, Problem, RebalanceRequest, RemoveNodeRequest};
use chronik_broker::Node;
use chronik_history::Consequences;
use chronik_maintenance::erasure::request as erasure;
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::ServiceError;
use chronik_node::base::metrics::MetricsSnapshot;
use chronik_operations::changes::node_settings::alter_with_effect;
use chronik_operations::timelines::abandon_timeline;
use chronik_status::ClusterSnapshot;
use futures::future::BoxFuture;

use super::{Subject, catch_up, checks, run};

type ResponseFuture<T> = BoxFuture<'static, Result<T, Problem>>;

/// Declares the commands. `runs` makes the change.
/// `succeeds` tells whether `chronikctl` exits with 0 after a change, and `is_complete` is the
/// [verdict](super::Verdict) on that change.
macro_rules! commands {
    (|$node:ident, $caller:ident, $consequences:ident, $response:ident| $(
        $name:ident($($argument:ident: $type:ty),*) -> $output:ty {
            runs: $runs:expr,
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
                    let ($caller, $consequences) = (&Caller::unbound(Role::Admin), &Consequences::default());
                    let command = {
                        let ($node, $($argument),*) = (&$node, $($argument.clone()),*);
                        async move { $runs.await.map_err(problem) }
                    };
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
    (|$node:ident, $caller:ident| $($name:ident($($argument:ident: $type:ty),*) -> $output:ty = $result:expr;)*) => {
        /// The operations that change nothing. Their callers compare the responses with their models.
        pub trait Queries {
            fn status(&self) -> chronik_admin_types::Status;
            fn metrics(&self) -> BoxFuture<'static, MetricsSnapshot>;
            $(fn $name(&self, $($argument: $type),*) -> ResponseFuture<$output>;)*
        }

        #[allow(unused_variables, reason = "not every query needs a caller")]
        impl Queries for Node {
            fn status(&self) -> chronik_admin_types::Status {
                self.status.status()
            }

            fn metrics(&self) -> BoxFuture<'static, MetricsSnapshot> {
                let status = self.status.clone();
                Box::pin(async move { status.metrics().await })
            }

            $(fn $name(&self, $($argument: $type),*) -> ResponseFuture<$output> {
                let $node = self.clone();
                Box::pin(async move {
                    let $caller = &Caller::unbound(Role::Admin);
                    $result.map_err(problem)
                })
            })*
        }
    };
}

queries! { |node, caller|
    cluster_snapshot() -> Arc<ClusterSnapshot> = node.status.snapshot_for_operator().await;
    deleted_topics() -> DeletedTopics = Ok::<_, ServiceError>(node.topic_changes.deleted_topics(caller));
    topic_erasures(topic: String) -> TopicErasures = erasure::progress(&node.context, &topic).await;
    read_records(topic: String, request: ReadRecordsRequest) -> RecordPage =
        node.record_access.read(&topic, request, caller).await;
    describe_group(group: String) -> GroupInfo = node.consumer_groups.describe_group(&group, caller).await;
    discarded_records(group: String, filter: DiscardFilter, limit: usize) -> DiscardedRecords =
        node.consumer_groups.discarded_records(group, filter, limit, caller).await;
    archived_clusters() -> ArchivedClusters = node.archive.clusters().await;
    verify_backup(topic: String, partition: i32, from: i64) -> LogVerification =
        node.archive.clone().verify_step(topic, partition..partition + 1, from, caller).await;
    link(name: String) -> LinkInfo = node.links.describe(&name, caller).await;
    verify_link(topic: String, request: VerifyLinkRequest) -> LinkVerification =
        node.links.clone().verify(&topic, request, caller).await;
    compare_link(name: String, request: CompareLinkRequest) -> LinkComparison =
        node.links.clone().compare(name, request, caller).await;
}

commands! { |node, caller, consequences, response|
    create_topic(request: CreateTopicRequest) -> TopicAnswer {
        runs: node.topic_changes.create_topic(request, caller),
        subject: Subject::Topic(request.topic.clone()),
        succeeds: !request.dry_run,
        is_complete: Some(node.image().topic(&request.topic).is_some()),
    }
    alter_topic(topic: String, request: AlterTopicRequest) -> TopicAnswer {
        runs: node.topic_changes.alter_topic(topic, request, caller, consequences),
        subject: Subject::Topic(topic.clone()),
        succeeds: !request.dry_run,
        is_complete: node.image().topic(topic).map(|it| {
            checks::has_settings(&it.config, &request.config)
                && request.partitions.is_none_or(|count| it.partitions.len() >= count as usize)
        }),
    }
    delete_topic(topic: String, request: DeleteTopicRequest) -> TopicAnswer {
        runs: node.topic_changes.delete_topic(topic, request, caller),
        subject: Subject::Topic(topic.clone()),
        succeeds: !request.dry_run,
        is_complete: Some(node.image().topic(topic).is_none()),
    }
    undelete_topic(topic: String, request: UndeleteTopicRequest) -> TopicAnswer {
        runs: node.topic_changes.undelete_topic(topic, request, caller),
        subject: Subject::Topic(topic.clone()),
        succeeds: !request.dry_run,
        is_complete: if request.records {
            checks::has_all_records(node, topic).await
        } else {
            Some(node.image().topic(&response.topic).is_some())
        },
    }
    erase_topic(topic: String, request: EraseTopicRequest) -> TopicErasures {
        runs: erasure::erase(&node.context, &node.archive, &topic, request.dry_run),
        subject: Subject::Topic(topic.clone()),
        succeeds: !response.dry_run
            && response.warning.is_none()
            && response.topics.iter().all(|it| it.unverified.is_empty()),
        is_complete: Some(checks::erases(&node.image(), &response)),
    }

    transfer_leader(topic: String, partition: i32, request: TransferLeaderRequest) -> TransferLeaderAnswer {
        runs: node.placement.transfer_leader(topic, partition, request, caller),
        subject: Subject::Topic(topic.clone()),
        succeeds: !request.dry_run,
        is_complete: checks::leads(node, &response.change),
    }
    drain(id: i32, drained: bool, request: DrainRequest) -> DrainAnswer {
        runs: node.placement.drain(id, drained, request.dry_run),
        subject: Subject::Node(id),
        succeeds: !request.dry_run && response.blocked_on.is_empty(),
        is_complete: node.image().broker(*id).map(|it| it.drained == *drained),
    }
    rebalance(request: RebalanceRequest) -> OperationView {
        runs: node.placement.rebalance(request, consequences),
        subject: Subject::Cluster,
        succeeds: !request.dry_run,
        is_complete: Some(checks::is_recorded(&node.image(), &response).unwrap_or(response.plan.is_empty())),
    }
    remove_node(request: RemoveNodeRequest) -> OperationView {
        runs: node.placement.remove_node(request),
        subject: Subject::Node(request.node_id),
        succeeds: !request.dry_run,
        is_complete: Some(
            checks::is_recorded(&node.image(), &response).unwrap_or(node.image().broker(request.node_id).is_none())
        ),
    }
    alter_settings(request: AlterSettingsRequest) -> SettingsReport {
        runs: alter_with_effect(&node.context, &node.topic_changes, request, consequences),
        subject: Subject::Cluster,
        succeeds: !request.dry_run,
        is_complete: Some(checks::has_settings(node.image().node_settings().of(request.node_id), &request.settings)),
    }
    alter_quota(entity: QuotaEntity, limits: BTreeMap<String, Option<f64>>) -> QuotaView {
        runs: node.access.alter_quota(AlterQuotaRequest { entity, limits, dry_run: false, reason: None }, consequences),
        subject: Subject::Cluster,
        succeeds: true,
        is_complete: Some(checks::has_quota(node, entity, limits)),
    }

    reset_offsets(group: String, request: ResetOffsetsRequest) -> OffsetsReport {
        runs: node.consumer_groups.reset_offsets(group, request, caller, consequences),
        subject: Subject::Group(group.clone()),
        succeeds: !request.dry_run,
        is_complete: Some(checks::resets_all(request, &response)),
    }
    reset_live_offsets(group: String, request: ResetOffsetsRequest) -> OffsetsReport {
        runs: node.consumer_groups.reset_live_offsets(group, request, caller, consequences),
        subject: Subject::Group(group.clone()),
        succeeds: !request.dry_run,
        is_complete: Some(checks::resets_all(request, &response)),
    }
    pause_group(group: String, request: PauseGroupRequest, pauses: bool) -> GroupPause {
        runs: node.consumer_groups.pause(&group, request, pauses, caller),
        subject: Subject::Group(group.clone()),
        succeeds: !request.dry_run,
        is_complete: checks::has_pause(node, &response).await,
    }
    alter_group(group: String, request: AlterGroupRequest, by: Caller) -> AlteredGroup {
        runs: node.consumer_groups.alter_group(group, request, &by),
        subject: Subject::Group(group.clone()),
        succeeds: !request.dry_run,
        is_complete: Some(checks::has_settings(
            node.image().group_configs().get(group).unwrap_or(&BTreeMap::new()),
            &request.config,
        )),
    }
    skip_records(group: String, request: SkipRecordsRequest) -> OffsetsReport {
        runs: node.consumer_groups.skip(&node.record_access, group, request, caller, consequences),
        subject: Subject::Group(group.clone()),
        succeeds: !request.dry_run,
        is_complete: checks::lists_skipped(node, &response).await,
    }
    redeliver(group: String, request: RedeliverRequest) -> RedeliveryResult {
        runs: node.consumer_groups.redeliver(group, request, caller),
        subject: Subject::Group(group.clone()),
        succeeds: !request.dry_run
            && response.unlisted == 0
            && response.unconfirmed.is_empty()
            && response.partitions.iter().all(|it| it.deferred == 0),
        is_complete: checks::has_redelivered(node, group, request).await,
    }
    redeliver_offsets(group: String, request: RedeliverOffsetsRequest) -> OffsetsRedelivered {
        runs: node.consumer_groups.redeliver_offsets(group, request, caller),
        subject: Subject::Group(group.clone()),
        succeeds: !request.dry_run && response.unlisted + response.deferred == 0,
        is_complete: checks::has_redelivered_offsets(node, group, request).await,
    }
    redeliver_letters(group: String, request: RedeliverLettersRequest, by: Caller) -> LettersRedelivered {
        runs: node.consumer_groups.redeliver_letters(&node.record_access, &group, &request, &by),
        subject: Subject::Group(group.clone()),
        succeeds: !request.dry_run
            && response.letters.left_out() == 0
            && !response.has_unreadable
            && response.errors.is_empty(),
        is_complete: checks::has_redelivered_letters(node, group, request, by, response.next_offset).await,
    }
    acknowledge_transactions(request: AcknowledgeTransactionsRequest) -> AcknowledgedTransactions {
        runs: node.transactions.acknowledge(request),
        subject: Subject::Cluster,
        succeeds: !request.dry_run,
        is_complete: Some(!response.released.iter().any(|id| node.image().holds_transactional_id(id))),
    }

    register_schema(request: RegisterSchemaRequest) -> SchemaChange {
        runs: node.registry.register(request, caller, consequences),
        subject: Subject::Schemas(request.subject.clone()),
        succeeds: !request.dry_run,
        is_complete: checks::subject(node, &request.subject).await.ok().map(|found| {
            found.is_some_and(|it| !it.deleted && Some(it.version) >= response.version)
        }),
    }
    delete_schema(request: DeleteSchemaRequest) -> SchemaChange {
        runs: node.registry.delete(request, caller, consequences),
        subject: Subject::Schemas(request.subject.clone()),
        succeeds: !request.dry_run,
        is_complete: checks::subject(node, &request.subject).await.ok().and_then(|found| {
            request.version.is_none().then(|| found.is_none_or(|it| it.deleted && !request.permanent))
        }),
    }
    alter_subject(request: AlterSubjectRequest) -> SchemaChange {
        runs: node.registry.alter(request, caller, consequences),
        subject: request.subject.clone().map_or(Subject::Cluster, Subject::Schemas),
        succeeds: !request.dry_run,
        is_complete: checks::has_subject_settings(node, request).await,
    }

    restore(request: RestoreRequest, by: Caller) -> RestoreResult {
        runs: node.archive.clone().restore(request, &by, consequences),
        subject: Subject::Cluster,
        succeeds: !request.dry_run && !response.needs_acceptance && response.is_complete(),
        is_complete: Some(if request.follow {
            node.image().following().is_some()
        } else {
            response.topics.iter().all(|it| node.image().topic(&it.topic).is_some())
        }),
    }
    promote(request: PromoteRequest) -> Promoted {
        runs: node.archive.clone().promote(request),
        subject: Subject::Cluster,
        succeeds: !response.primary_was_active && response.obstacles.is_empty() && response.waiting == 0,
        is_complete: Some(node.image().following().is_none()),
    }
    resume_archiving(request: TimelineRequest) -> ChangedTimeline {
        runs: node.archive.resume(request),
        subject: Subject::Cluster,
        succeeds: !request.dry_run,
        is_complete: Some(
            node.image().timeline() == Some(&response.timeline) && node.image().timelines().fork().is_none()
        ),
    }
    abandon_timeline(name: String, request: TimelineRequest) -> ChangedTimeline {
        runs: abandon_timeline(node, &name, request),
        subject: Subject::Cluster,
        succeeds: !request.dry_run,
        is_complete: Some(node.image().abandoned_timelines().any(|it| it.name == response.timeline)),
    }

    create_link(request: NewLinkRequest) -> LinkAnswer {
        runs: node.links.create(request, consequences),
        subject: Subject::Link(request.name.clone()),
        succeeds: !request.dry_run,
        is_complete: Some(node.image().link_named(&request.name).is_some()),
    }
    alter_link(name: String, request: UpdateLinkRequest) -> LinkAnswer {
        runs: node.links.alter(&name, request, consequences),
        subject: Subject::Link(name.clone()),
        succeeds: !request.dry_run,
        is_complete: node.image().link_named(name).map(|link| checks::has_bootstrap(link, request)),
    }
    pause_link(name: String, request: ChangeLinkRequest, pauses: bool) -> LinkAnswer {
        runs: node.links.pause(&name, pauses, request.dry_run),
        subject: Subject::Link(name.clone()),
        succeeds: !request.dry_run,
        is_complete: node.image().link_named(name).map(|link| link.is_paused == *pauses),
    }
    delete_link(name: String, request: ChangeLinkRequest) -> LinkAnswer {
        runs: node.links.delete(&name, request.dry_run),
        subject: Subject::Link(name.clone()),
        succeeds: !request.dry_run,
        is_complete: Some(node.image().link_named(name).is_none()),
    }
    promote_linked(request: PromoteLinkedRequest) -> PromotionReport {
        runs: node.links.clone().promote(request, None, caller),
        subject: Subject::Cluster,
        succeeds: checks::is_ready(request, response),
        is_complete: Some(checks::are_promoted(&node.image(), &response)),
    }
    continue_promotion(request: PromoteLinkedRequest, run_id: String) -> PromotionReport {
        runs: node.links.clone().promote(request, Some(run_id), caller),
        subject: Subject::Cluster,
        succeeds: checks::is_ready(request, response),
        is_complete: Some(checks::are_promoted(&node.image(), &response)),
    }
}
