//! Reports this node's part of the cluster's policy, and the settings in force that it cannot follow. Leaderships are
//! kept away from a node that reports any.
//!
//! Must never: let a node start its services with a policy that is older than its start.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::{MetadataLog, ProposalError};
use chronik_config::NodeConfig;
use chronik_config::policy::{Logins, Report, Setting};
use chronik_metadata::{Broker, BrokerId, Command, MetadataImage, SAFEGUARD_LEVEL};
use chronik_util::retry::Backoff;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use crate::node::Node;
use chronik_node::base::context::Context;
use chronik_node::base::tasks::Task;

const TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Returns once this node has the newest metadata, and its report is part of it. After a restart the node may see its
/// earlier registration, while the policy and the ACLs have changed since.
pub(super) async fn report_at_start(config: &NodeConfig, metadata: &MetadataLog) {
    let (id, report, mut backoff) = (config.node_id, config.policy_report(), Backoff::fixed(RETRY_PAUSE));
    loop {
        let reported = async {
            metadata.catch_up(TIMEOUT).await?;
            let unmet = metadata.image().broker(id).map_or_default(|me| me.unmet_policy.clone());
            send(metadata, id, &report, unmet).await
        };
        match reported.await {
            Ok(()) => return,
            Err(error) => warn!("waiting for the cluster's newest policy and ACLs: {error}"),
        }
        backoff.pause().await;
    }
}

/// Proposes the report unless the metadata has it or is too old for it, and waits until this node has applied it.
async fn send(
    metadata: &MetadataLog,
    id: BrokerId,
    report: &Report,
    unmet: BTreeSet<Setting>,
) -> Result<(), ProposalError> {
    let is_settled = |image: &MetadataImage| {
        let is_known = |me: &Broker| image.policy().report(id) == Some(report) && me.unmet_policy == unmet;
        image.level() < SAFEGUARD_LEVEL || image.broker(id).is_none_or(is_known)
    };
    if is_settled(&metadata.image()) {
        return Ok(());
    }
    metadata
        .propose(Command::ReportPolicy { id, report: report.clone(), unmet: unmet.clone() }, TIMEOUT)
        .await?;
    let is_applied = metadata.wait_for(Instant::now() + TIMEOUT, is_settled).await;
    if is_applied { Ok(()) } else { Err(ProposalError::TimedOut(TIMEOUT)) }
}

/// Keeps this node's report in the metadata up to date. That includes its first one after an upgrade.
pub(super) async fn keep_reported(node: Node, task: Task) {
    let Context { live_config, metadata, config, .. } = &*node.context;
    let has_inherited_store =
        config.object_store.is_some() && !live_config.report().values.contains_key(&Setting::ObjectStore);
    let (mut changes, mut is_store_unproven) = (metadata.changes(), has_inherited_store);
    let mut logged = BTreeSet::new();
    loop {
        if is_store_unproven {
            is_store_unproven = !node.archive.reaches_own_store().await;
        }
        changes.mark_unchanged();
        live_config.refresh();
        let lacks_store =
            node.context.policy_has_store() && (config.object_store.is_none() || is_store_unproven);
        let unmet = [
            (Setting::RequiredLogins, node.context.has_closed_listener()),
            (Setting::ObjectStore, lacks_store),
        ];
        let unmet: BTreeSet<_> =
            unmet.into_iter().filter_map(|(it, is_unmet)| is_unmet.then_some(it)).collect();
        if unmet != logged {
            match unmet.iter().map(|setting| setting.name()).collect::<Vec<_>>().join(" and ").as_str() {
                "" => info!("this node follows the cluster's policy again"),
                names => warn!("this node cannot follow the cluster's {names}: see chronikctl health"),
            }
            logged.clone_from(&unmet);
        }
        let is_sent = task.record(send(metadata, config.node_id, live_config.report(), unmet).await);
        if !is_sent || is_store_unproven {
            sleep(RETRY_PAUSE).await;
        } else if changes.changed().await.is_err() {
            return;
        }
    }
}

/// Closes every connection to a listener that `meets` less than the policy requires, and returns when it meets enough.
/// The requirement cannot rise above it again, because that needs the agreement of this node.
pub(super) async fn reject_until_allowed(
    socket: &TcpListener,
    meets: Logins,
    mut config: watch::Receiver<Arc<NodeConfig>>,
) {
    let mut backoff = Backoff::fixed(RETRY_PAUSE);
    while config.borrow_and_update().required_logins() > meets {
        tokio::select! {
            Ok(()) = config.changed() => {}
            accepted = socket.accept() => if accepted.is_err() {
                backoff.pause().await;
            },
        }
    }
}
