//! Copies the progress and the settings of the source's share groups. Where the source reports only a start offset, the
//! later records that were finished there are delivered again here.
//!
//! Must never: change a group in a partition in which it has begun here.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use anyhow::anyhow;
use chronik_link::shown;
use chronik_link::source::{Offset, Source, SourceError, SourceGroup};
use chronik_metadata::Command;
use chronik_util::units::count;
use kafka_protocol::error::ResponseError;
use uuid::Uuid;

use super::Links;
use super::offsets::{Committed, Ends};
use super::survey::SourceBounds;
use chronik_node::coordinators::share_partitions::{Progress, ShareOffsets, SharePartitions};
use chronik_node::data::group_config;

const METADATA_TIMEOUT: Duration = Duration::from_secs(10);
const WINDOW_SETTING: &str = "share.partition.max.record.locks";
/// Kafka's default of that setting.
const DEFAULT_WINDOW: u64 = 2_000;

/// Reads a group's start offsets in these topics and, if it has any, its settings.
pub(super) async fn read(
    source: &Source,
    mut group: SourceGroup,
    topics: &BTreeSet<String>,
    is_promotion: bool,
) -> Result<(SourceGroup, Vec<Offset>), SourceError> {
    let mut offsets = source.start_offsets(&mut group, topics).await?;
    if !offsets.is_empty() {
        group.settings = source.group_settings(&group).await?;
    }
    // Such a group gets the end of the copy, or it would skip what is written here before its first fetch.
    if is_promotion && group.settings.get("share.auto.offset.reset").is_none_or(|reset| reset == "latest") {
        for (_, _, offset, _) in offsets.iter_mut().filter(|(_, _, offset, _)| *offset < 0) {
            *offset = i64::MAX;
        }
    }
    Ok((group, offsets))
}

fn all<T>(results: Vec<Result<T, ResponseError>>) -> anyhow::Result<Vec<T>> {
    let results: Result<_, _> = results.into_iter().collect();
    results.map_err(|error| anyhow!("a partition here responds with {error:?}"))
}

/// The records after a share group's start offsets that it has finished at the source, and that it gets again here.
pub(super) struct Repetition {
    pub(super) text: String,
    /// Whether a partition with a backlog has more of them than its window.
    pub(super) exceeds_window: bool,
}

/// Evaluates the offsets after a group's start offset in each partition, with the backlog among them.
fn repetition(group: &SourceGroup, partitions: &[(Range<i64>, Option<i64>)]) -> Option<Repetition> {
    let finished = partitions.iter().filter_map(|(offsets, backlog)| {
        let backlog = (*backlog)?;
        Some((offsets.end.abs_diff(offsets.start).saturating_sub(backlog.unsigned_abs()), backlog))
    });
    let finished: Vec<_> = finished.collect();
    let total = finished.iter().map(|(records, _)| *records).fold(0, u64::saturating_add);
    let problem = if total > 0 {
        format!(
            "it gets {} again that it has finished at the source, because only its start offsets are copied; \
             let it finish its oldest records there first",
            count(total, "record"),
        )
    } else if finished.len() < partitions.len() {
        "it may get finished records again, because the source does not report its backlog; \
         let it finish all records there, and reset its offsets there to the latest"
            .to_owned()
    } else {
        return None;
    };
    let window = group.settings.get(WINDOW_SETTING).and_then(|value| value.parse().ok());
    let window = window.unwrap_or(DEFAULT_WINDOW);
    Some(Repetition {
        text: format!("group {}: {problem}", shown(&group.name)),
        exceeds_window: finished.iter().any(|(records, backlog)| *records > window && *backlog > 0),
    })
}

impl Links {
    /// Returns the source's offsets from a share group's start offset on, and the backlog among them if it is known. `None`
    /// if the group has not begun, or its whole state is copied.
    fn after_start(
        &self,
        group: &SourceGroup,
        offset: &Offset,
        bounds: &SourceBounds,
    ) -> Option<(Range<i64>, Option<i64>)> {
        let (topic, index, start, _) = offset;
        let at = (topic.clone(), *index);
        (group.is_share_group && *start >= 0 && !group.states.contains_key(&at)).then_some(())?;
        let log = bounds.get(&self.context.group_of(&self.topic_id(offset)?, *index)?)?.as_ref().ok()?;
        let offsets = log.log_start.max(*start)..log.high_watermark;
        (!offsets.is_empty()).then(|| (offsets, group.backlogs.get(&at).copied()))
    }

    /// Moves the start offsets of drained partitions to the end: Kafka's stay behind the last acknowledgement. `bounds` must
    /// be older than `committed`.
    pub(super) fn pass_finished(&self, committed: &mut Committed, bounds: &SourceBounds) {
        for (group, offsets) in committed {
            for offset in offsets {
                if let Some((finished, Some(0))) = self.after_start(group, offset, bounds) {
                    offset.2 = finished.end;
                }
            }
        }
    }

    /// Returns the repetitions of the share groups. `bounds` must be older than `committed`, so that new records do
    /// not count as finished.
    pub(super) fn repetitions(&self, committed: &Committed, bounds: &SourceBounds) -> Vec<Repetition> {
        let of_group = |(group, offsets): &(SourceGroup, Vec<Offset>)| {
            let partitions: Vec<_> =
                offsets.iter().filter_map(|it| self.after_start(group, it, bounds)).collect();
            repetition(group, &partitions)
        };
        committed.iter().filter_map(of_group).collect()
    }

    /// Stores the `limited` start offsets, or the states up to the `ends`, and the settings. Returns false, and leaves the
    /// settings, if the group has begun here in a partition of its `offsets`.
    pub(super) async fn store_share_group(
        &self,
        group: &SourceGroup,
        offsets: &[Offset],
        limited: &[Offset],
        ends: &Ends,
    ) -> anyhow::Result<bool> {
        let has_begun =
            self.describe_shares(&group.name, offsets).await?.iter().any(|(_, here)| here.has_begun);
        let copies = limited.iter().filter_map(|offset| {
            let (id, (topic, index, start, _)) = (self.topic_id(offset)?, offset);
            let progress = match group.states.get(&(topic.clone(), *index)) {
                Some(state) => Progress::State(state, *ends.get(&self.context.group_of(&id, *index)?)?),
                None => Progress::StartOffset(*start),
            };
            Some(((id, *index), progress))
        });
        let copies: Vec<_> = copies.collect();
        let imported = all(SharePartitions::new(self.context.clone()).import(&group.name, &copies).await)?;
        if has_begun || imported.contains(&false) {
            return Ok(false);
        }
        self.store_group_settings(&group.name, &group.settings).await.map(|()| true)
    }

    /// Returns the group's start offsets here, in the partitions of these `offsets`.
    pub(super) async fn stored_start_offsets(
        &self,
        group: &str,
        offsets: &[Offset],
    ) -> anyhow::Result<Vec<Offset>> {
        let begun = self
            .describe_shares(group, offsets)
            .await?
            .into_iter()
            .filter(|(_, here)| here.start_offset >= 0);
        Ok(begun.map(|((topic, index, ..), here)| (topic, index, here.start_offset, String::new())).collect())
    }

    /// The id of the offset's topic, if its partition exists here.
    fn topic_id(&self, (topic, index, ..): &Offset) -> Option<Uuid> {
        let id = self.context.metadata.image().topic(topic)?.id;
        self.context.group_of(&id, *index).map(|_| id)
    }

    async fn describe_shares(
        &self,
        group: &str,
        offsets: &[Offset],
    ) -> anyhow::Result<Vec<(Offset, ShareOffsets)>> {
        let (offsets, partitions): (Vec<_>, Vec<_>) = offsets
            .iter()
            .filter_map(|offset| Some((offset.clone(), (self.topic_id(offset)?, offset.1))))
            .unzip();
        let described = all(SharePartitions::new(self.context.clone()).describe(group, &partitions).await)?;
        Ok(offsets.into_iter().zip(described).collect())
    }

    pub(super) async fn store_group_settings(
        &self,
        name: &str,
        settings: &BTreeMap<String, String>,
    ) -> anyhow::Result<()> {
        let image = self.context.metadata.image();
        let theirs: BTreeMap<_, _> =
            settings.iter().map(|(name, value)| (name.clone(), Some(value.clone()))).collect();
        let mut changes =
            group_config::validated(&self.context.config, &image, name, theirs).map_err(|failure| {
                anyhow!(
                    "its settings cannot be copied: {}; change them at the source",
                    failure.message.unwrap_or_default()
                )
            })?;
        let own = image.group_configs().get(name);
        changes.retain(|name, value| own.and_then(|own| own.get(name)) != value.as_ref());
        if changes.is_empty() {
            return Ok(());
        }
        let command = Command::AlterGroupConfig { group: name.to_owned(), changes };
        self.context.metadata.propose(command, METADATA_TIMEOUT).await?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_known_backlog_of_all_offsets_rules_out_a_repetition() {
        let group = SourceGroup { name: "workers".into(), ..SourceGroup::default() };
        let text = |backlog| repetition(&group, &[(0..3, Some(3)), (5..10, backlog)]).map(|it| it.text);
        assert_eq!(text(Some(5)), None);
        assert!(text(Some(4)).unwrap().contains("it gets 1 record again"));
        assert!(text(None).unwrap().contains("does not report its backlog"));
    }
}
