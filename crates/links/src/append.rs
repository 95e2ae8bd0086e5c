//! Appends what one fetch brought to a partition, and lets the log begin where the source's does.
//!
//! Must never: append across missing records before the metadata has the fault that says so.

use std::sync::Arc;

use anyhow::ensure;
use chronik_cluster::now_ms;
use chronik_link::entries::Entries;
use chronik_link::settings::Cleanup;
use chronik_link::views::EXPOSED;
use chronik_metadata::link::{Fault, FaultKind, LinkChange};
use chronik_partition::{DeleteError, LivePartition};
use tracing::warn;

use super::copier::{Copier, Led};

/// Chronik's producer ids begin here, far beyond Kafka's.
const CHRONIK_PRODUCER_IDS: i64 = 1 << 40;

/// The part of a response that concerns one partition.
pub(super) struct Append {
    pub(super) led: Arc<Led>,
    pub(super) entries: Entries,
    /// Whether the source has deleted the records that follow the log here.
    pub(super) skips: bool,
    /// The source's offsets in the response.
    pub(super) log_start: i64,
    pub(super) high_watermark: i64,
    pub(super) last_stable_offset: i64,
    pub(super) cleanup: Cleanup,
}

impl Copier {
    pub(super) async fn append(&self, mut append: Append) {
        let led = append.led.clone();
        led.partition.reset_source_silence();
        if let Err(error) = self.append_entries(&mut append).await {
            return self.fail(&led, error);
        }
        if let Err(error) = self.follow_log_start(&append).await {
            return self.fail(&led, error);
        }
        let end = led.partition.bounds().1;
        self.links.track(led.partition.id(), led.term, |progress| {
            progress.note_timestamp(append.entries.last.map_or(-1, |last| last.max_timestamp), now_ms());
            progress.reach(end);
            progress.succeed();
        });
        // The source has ended the oldest transaction, and everything is copied, but its marker is not here.
        if end >= append.high_watermark
            && append.last_stable_offset > append.log_start
            && let Some(open) = led.partition.open_transactions().first()
            && open.first < append.last_stable_offset
        {
            self.stop_if_certain(&led, FaultKind::MarkerLost, open.first);
        }
    }

    /// Deletes the records that the source has deleted. Those that the backup still needs are set aside until
    /// they are in a remote segment, so consumers lose them at once.
    async fn follow_log_start(&self, append: &Append) -> Result<(), DeleteError> {
        let partition = &append.led.partition;
        let (start, end) = partition.bounds();
        let (group, wanted) = (partition.id(), append.log_start.min(end));
        let is_archived = || self.links.archive.may_delete(group, wanted) == wanted;
        if wanted > start {
            // A plain deletion adds to the records that are set aside already.
            let is_plain = append.skips || partition.deleted().is_some() || is_archived();
            if is_plain || !self.links.context.keeps_deleted_records(group) {
                partition.propose_log_start(wanted).await?;
            } else {
                partition.set_aside(wanted, now_ms()).await?;
            }
        }
        if (0..start).contains(&wanted) {
            self.undelete_expired(partition, wanted).await?;
        }
        if wanted >= start && partition.deleted().is_some_and(|it| !it.by_retention) && is_archived() {
            partition.forget_deleted().await?;
        }
        Ok(())
    }

    /// Brings back the records from `offset` on that the copy's own retention has set aside, as during a pause.
    async fn undelete_expired(&self, partition: &LivePartition, offset: i64) -> Result<(), DeleteError> {
        let context = &self.links.context;
        let follows = |topic: &Arc<_>| context.follows_source(partition, topic, &context.topic_defaults());
        if partition.deleted().is_some_and(|it| it.by_retention)
            && context.metadata.image().topic_by_id(&partition.topic()).is_some_and(follows)
        {
            partition.undelete_from(offset).await?;
        }
        Ok(())
    }

    async fn append_entries(&self, append: &mut Append) -> anyhow::Result<()> {
        let (led, first) = (&*append.led, append.entries.first);
        if append.entries.list.is_empty() {
            return Ok(());
        }
        // The fetch may have been sent before the topic was stopped.
        let image = self.links.context.metadata.image();
        ensure!(!image.linked(&led.partition.topic()).is_some_and(|linked| linked.is_exposed), EXPOSED);
        drop(image);
        self.links.context.check_disk_space(led.partition.id()).map_err(anyhow::Error::msg)?;
        if append.skips && first > 0 {
            self.note(led, FaultKind::Overtaken, first, first).await?;
            led.partition.discard_copied(led.term).await?;
        } else if let Some(compacted) = append.entries.compacted.filter(|_| self.may_have_missed(append)) {
            self.note(led, FaultKind::Unverified, compacted + 1, append.high_watermark).await?;
        }
        let entries = std::mem::take(&mut append.entries.list);
        Ok(led.partition.copy(led.term, first, entries).await?)
    }

    /// Whether compacted offsets may have held a tombstone or a marker for records that are here. Kafka keeps both for
    /// `delete.retention.ms` after it has removed their records. Chronik keeps only tombstones that long.
    fn may_have_missed(&self, Append { led, cleanup, .. }: &Append) -> bool {
        let (start, end) = led.partition.bounds();
        if start == end {
            return false;
        }
        let complete_ms = self.links.track(led.partition.id(), led.term, |progress| progress.complete_ms());
        now_ms().saturating_sub(complete_ms.unwrap_or(0).max(led.since_ms)) > cleanup.tombstones_ms
            || led.partition.open_transactions().iter().any(|open| open.producer.id >= CHRONIK_PRODUCER_IDS)
    }

    /// Records a fault with this offset, unless the metadata has one of the kind that reaches `at_least`.
    async fn note(&self, led: &Led, kind: FaultKind, at_least: i64, offset: i64) -> anyhow::Result<()> {
        let (topic, partition) = (led.partition.topic(), led.partition.index());
        let known = self.links.context.metadata.image().linked(&topic).cloned();
        if known.is_some_and(|it| it.faults_of(partition).any(|it| it.kind == kind && it.offset >= at_least))
        {
            return Ok(());
        }
        let fault = Fault { partition, kind, offset: offset.max(at_least) };
        self.links.propose(LinkChange::AddFaults(vec![(topic, fault)])).await?;
        warn!(link = self.link.name, topic = led.topic, partition, "{fault}");
        Ok(())
    }
}
