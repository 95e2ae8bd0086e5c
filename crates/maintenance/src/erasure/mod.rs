//! Erases the bytes of deleted [`records`] in time, and those of deleted topics before their time:
//!
//! - [`request`]: records an operator's request in the metadata, and reports its progress;
//! - [`disk`]: each node erases its WAL, waits for its uploads, and confirms that in the metadata;
//! - [`store`]: then the metadata leader erases the archive;
//! - [`low_disk`]: a node whose disk is low gives up deleted topics unasked. They stay in the archive.
//!
//! Must never: report a topic as erased before every node and the archive have confirmed it.

mod disk;
mod low_disk;
pub(super) mod records;
pub mod request;
mod store;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use chronik_util::retry::Backoff;
use tracing::{info, warn};
use uuid::Uuid;

use super::Maintenance;
use chronik_metadata::{BrokerId, Command};
use chronik_node::base::context::Context;
use chronik_node::base::errors::TIMEOUT;

/// How often the progress of an erasure is checked.
const POLL: Duration = Duration::from_millis(100);
/// The pause after a step has failed.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

pub(super) fn start_tasks(maintenance: &Arc<Maintenance>) {
    let tasks = &maintenance.context.tasks;
    tasks.spawn("record erasure", maintenance, records::run);
    tasks.spawn("topic erasure", maintenance, disk::run);
    tasks.spawn("archive erasure", maintenance, store::run);
    tasks.spawn("low disk", &maintenance.context, low_disk::run);
}

/// Confirms the erasure from a broker's disk, or else from the archive, and waits until this node has applied that.
async fn confirm(
    context: &Context,
    topics: BTreeSet<Uuid>,
    broker: Option<BrokerId>,
    unverified: Option<String>,
) {
    info!(
        ?topics,
        unverified,
        "erased deleted topics from {}",
        broker.map_or("the archive", |_| "this node")
    );
    let command = Command::ConfirmErasure { topics, broker, unverified };
    let mut backoff = Backoff::fixed(RETRY_PAUSE);
    while let Err(error) = context.metadata.propose(command.clone(), TIMEOUT).await {
        warn!("cannot confirm an erasure; retrying: {error}");
        backoff.pause().await;
    }
    if !context.read_index.clone().confirm().await {
        backoff.pause().await;
    }
}
