//! Starts the background tasks of a node's services.

use std::sync::Arc;

use chronik_cluster::controller::{self, Controller};
use chronik_cluster::demotion::Demotion;
use chronik_cluster::leaders::Leaders;
use chronik_cluster::mover::{self, Mover};
use futures::FutureExt;
use tokio::runtime::Handle;
use tokio::time::{Instant, sleep, sleep_until};

use super::watchers::{follow_leadership, follow_metadata};
use crate::node::Node;
use chronik_node::base::audit::COUNTING_INTERVAL;
use chronik_node::base::context::Context;
use chronik_node::base::tasks::Task;
use chronik_node::coordinators::groups::{ConsumerGroups, GroupWatcher, UNATTENDED_POLL_INTERVAL};
use chronik_node::coordinators::share_partitions::SharePartitions;
use chronik_node::coordinators::{dead_letters, transactions};
use chronik_node::data::group_config::{share_policy, share_settings};
use chronik_node::data::history;
use chronik_node::data::topics::producer_ids;
use chronik_operations::Services;
use chronik_operations::placement::Placement;

/// `serving` is the runtime that serves clients.
pub(super) fn start_tasks(node: &Node, serving: &Handle) {
    let Context { live_config, metadata, read_index, groups, liveness, tasks, .. } = &*node.context;
    let context = Arc::downgrade(&node.context);
    node.context.partitions.shared.set_share_policies(Box::new(move |group| {
        let context = context.upgrade()?;
        Some(share_policy(&share_settings(&context.config, &context.metadata.image(), group)))
    }));
    SharePartitions::new(node.context.clone()).enable_lock_transfers();
    tasks.spawn("live settings", &node.context, follow_settings);
    tasks.spawn("policy report", node, super::policy::keep_reported);
    let (config, voters) = (live_config.clone(), node.context.voter_selector.clone());
    let mover =
        Mover::new(metadata.clone(), read_index.clone(), groups.clone(), liveness.clone(), config, voters);
    tasks.every("replica moves", mover::TICK_INTERVAL, &mover, async |mover| mover.tick());
    tasks.spawn("controller", node, run_controller);
    tasks.spawn("leadership transfers", &node.context, transfer_leaderships);
    tasks.spawn("snapshot recovery", &node.placement, Placement::recover_snapshots);
    tasks.spawn("demotion", &node.context, run_demotion);
    tasks.essential("replicas", &Handle::current(), |task, stop| follow_metadata(node.clone(), task, stop));
    // It starts the tasks of the coordinators, which belong where their clients are served.
    tasks.essential("coordinators", serving, |task, stop| follow_leadership(node.clone(), task, stop));
    tasks.spawn(
        "dead letters",
        &node.0,
        |Services { context, topics, record_access, consumer_groups, .. }, task| {
            let errors = consumer_groups.dead_letter_errors.clone();
            let share_topics = Box::new(move |group: String| {
                let groups = consumer_groups.clone();
                async move { groups.share_topics(&group).await }.boxed()
            });
            let writer = dead_letters::Writer { context, topics, records: record_access, share_topics };
            dead_letters::run(writer, errors, task)
        },
    );
    tasks.every(
        "unattended share partitions",
        UNATTENDED_POLL_INTERVAL,
        &node.consumer_groups,
        ConsumerGroups::poll_share_partitions,
    );
    tasks.every("audit", COUNTING_INTERVAL, &node.audit, async |audit| audit.note_counted());
    tasks.spawn("producer ids", &node.topics, producer_ids::refill);
    history::start_tasks(&node.history);
    GroupWatcher::start(&node.consumer_groups, node.clients.clone(), node.history.recorder.clone());
    transactions::start_tasks(&node.transactions);
    node.status.start_tasks(&node.history);
    node.archive.start_tasks();
    node.usage.start_tasks();
    node.links.start_tasks();
    node.registry.start_tasks();
    node.maintenance.start_tasks();
}

async fn follow_settings(context: Arc<Context>, task: Task) {
    let refresh = || {
        context.live_config.refresh();
        task.succeed();
    };
    context.follow_metadata(refresh).await;
}

async fn run_controller(node: Node, task: Task) {
    let Context { live_config, metadata, groups, liveness, caller, automation, .. } = &*node.context;
    let mut controller = Controller::new(
        metadata.clone(),
        groups.clone(),
        liveness.clone(),
        caller.clone(),
        node.maintenance.loads.clone(),
        live_config.clone(),
        automation.clone(),
        node.context.voter_selector.clone(),
    );
    loop {
        task.record(task.pass(controller.tick()).await);
        sleep(controller::TICK_INTERVAL).await;
    }
}

async fn transfer_leaderships(context: Arc<Context>, task: Task) {
    let Context { live_config, metadata, groups, liveness, .. } = &*context;
    let mut leaders = Leaders::new(metadata.clone(), groups.clone(), liveness.clone(), live_config.clone());
    loop {
        let began = Instant::now();
        let interval = task.pass(leaders.tick()).await;
        task.succeed();
        sleep_until(began + interval).await;
    }
}

async fn run_demotion(context: Arc<Context>, task: Task) {
    let demotion = Demotion {
        metadata: context.metadata.clone(),
        liveness: context.liveness.clone(),
        caller: context.caller.clone(),
        config: context.live_config.clone(),
        automation: context.automation.clone(),
    };
    let commits = || (context.partitions.shared.commits.snapshot(), context.partitions.appended_bytes());
    demotion.run(commits, || task.succeed()).await;
}
