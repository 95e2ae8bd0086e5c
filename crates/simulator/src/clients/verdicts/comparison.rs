//! Compares what consumers get from the cluster with the model's state. It shares no code with the link.

use std::time::Duration;

use chronik_broker::Node;
use chronik_kafka::Backend;
use chronik_kafka::backend::{OffsetQuery, OffsetSpec};
use chronik_log::batch::PREFIX_LEN;
use chronik_log::batches;
use tokio::time::Instant;

use super::super::consumer::read_request;
use super::super::offsets::{call_coordinator, fetch_request};
use super::Operator;
use crate::kafka_model::TopicPartition;

/// Before the promotion, a round of the link that began before the last commit may store an older offset once more.
const OFFSETS_SETTLE_WITHIN: Duration = Duration::from_mins(2);

/// A partition's log start, and its batches without their offsets and leader epochs.
type Log = (usize, Vec<Vec<u8>>);

impl Operator {
    /// Describes the first difference.
    pub(super) async fn difference(&mut self, is_promoted: bool) -> Result<Option<String>, String> {
        let mut logs: Vec<(TopicPartition, Log)> = Vec::new();
        for (name, topic) in self.kafka.lock().topics() {
            for (index, partition) in topic.partitions.iter().enumerate() {
                let batches = partition.log[partition.log_start..]
                    .iter()
                    .map(|(batch, _)| batch[PREFIX_LEN..].to_vec());
                logs.push(((name.clone(), index), (partition.log_start, batches.collect())));
            }
        }
        for (at, theirs) in logs {
            let own = loop {
                match self.read_log(&at).await {
                    Some(own) => break own,
                    None => self.retry("a partition is read", &at).await?,
                }
            };
            if own != theirs {
                let [own, theirs] = [own, theirs].map(|(start, batches)| start..start + batches.len());
                return Ok(Some(format!("the records {own:?} of {at:?} are not the source's {theirs:?}")));
            }
        }
        let (groups, began) = (self.kafka.lock().groups.clone(), Instant::now());
        for (group, offsets) in groups {
            for (at, theirs) in offsets {
                loop {
                    match self.read_offset(&group, &at).await {
                        Some(own) if own == theirs as i64 => break,
                        Some(own) if is_promoted || began.elapsed() > OFFSETS_SETTLE_WITHIN => {
                            return Ok(Some(format!(
                                "{group} has {own} in {at:?}, and {theirs} at the source"
                            )));
                        }
                        _ => self.retry("an offset is read", &group).await?,
                    }
                }
            }
        }
        Ok(None)
    }

    /// A partition that does not exist is empty, which none of the model's is at offset 0.
    async fn read_log(&mut self, (name, index): &TopicPartition) -> Option<Log> {
        let (name, partition) = (name.clone(), *index as i32);
        let current = async move |node: Node| node.confirm_metadata().await.then(|| node.topic(&name));
        let Some(topic) = self.session.call_any(current).await??.filter(|it| *index < it.partitions.len())
        else {
            return Some(Log::default());
        };
        let (_, endpoint, connection) = self.session.connect(Some(topic.partitions[*index].leader?))?;
        let read = async move |node: Node| {
            let offset = |spec| {
                let query =
                    OffsetQuery { partition, spec, current_leader_epoch: None, read_committed: false };
                node.list_offset(&connection, topic.clone(), query)
            };
            let end = offset(OffsetSpec::Latest).await.ok()?.offset;
            let start = offset(OffsetSpec::Earliest).await.ok()?.offset;
            let (mut next, mut found) = (start, Vec::new());
            while next < end {
                let bytes =
                    node.read(topic.clone(), read_request(partition, next, 1 << 20)).await.records.concat();
                let (last, _) = batches(&bytes).flatten().last()?;
                next = last.base_offset + i64::from(last.last_offset_delta) + 1;
                found.extend(batches(&bytes).flatten().map(|(_, at)| bytes[at][PREFIX_LEN..].to_vec()));
            }
            Some((start as usize, found))
        };
        self.session.call(&endpoint, read).await?
    }

    async fn read_offset(&mut self, group: &str, (topic, index): &TopicPartition) -> Option<i64> {
        let response =
            call_coordinator(&mut self.session, group, 7, fetch_request(group, topic, *index as i32)).await?;
        let found = response.topics.first()?.partitions.first()?;
        (response.error_code == 0 && found.error_code == 0).then_some(found.committed_offset)
    }
}
