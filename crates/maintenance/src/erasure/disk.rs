//! Erases permanently deleted topics from this node's disk.

use std::collections::BTreeSet;
use std::sync::Arc;

use chronik_util::blocking;
use uuid::Uuid;

use super::{POLL, RETRY_PAUSE, confirm};
use crate::Maintenance;
use chronik_node::base::context::Context;
use chronik_node::base::tasks::Task;

pub(super) async fn run(maintenance: Arc<Maintenance>, task: Task) {
    let Maintenance { context, archive, .. } = &*maintenance;
    let (me, mut changes) = (context.id(), context.metadata.changes());
    loop {
        let topics = pending(context);
        if topics.is_empty() {
            task.succeed();
            if changes.changed().await.is_err() {
                return;
            }
            continue;
        }
        erase_wal(context).await;
        archive.drop_cache();
        let uploads_have_ended = archive.upload_barrier();
        // A store that hangs must not keep the disk space of a topic that is erased later.
        until(|| uploads_have_ended() || pending(context) != topics).await;
        if uploads_have_ended() {
            let wal = context.groups.wal().clone();
            let has_others = blocking::run(move || wal.has_files_set_aside()).await.unwrap_or(true);
            let unverified = has_others.then(|| {
                format!("node {me} keeps corrupt files in aside/ or unreadable/ of its WAL directory")
            });
            confirm(context, topics, Some(me), unverified).await;
        }
    }
}

/// The topics whose erasure this node has not confirmed.
fn pending(context: &Context) -> BTreeSet<Uuid> {
    let image = context.metadata.image();
    let own = image.unfinished_erasures().filter(|(_, erasure)| erasure.brokers.contains(&context.id()));
    own.map(|(topic, _)| topic).collect()
}

/// Returns once no WAL file has a byte of the topics that are permanently deleted now.
pub(super) async fn erase_wal(context: &Context) {
    let (wal, image) = (context.groups.wal(), context.metadata.image());
    until(|| {
        !wal.groups().into_iter().any(|group| image.was_deleted(group)) && !context.partitions.is_removing()
    })
    .await;
    let erasure = wal.erasure(wal.tail_file());
    until(|| wal.erase(erasure)).await;
}

/// The pauses grow, because each check of an erasure that has no disk space makes the WAL try again.
async fn until(condition: impl Fn() -> bool) {
    let mut pause = POLL;
    while !condition() {
        tokio::time::sleep(pause).await;
        pause = RETRY_PAUSE.min(pause + pause / 4);
    }
}
