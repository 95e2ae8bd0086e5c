//! After the faults: every partition takes another record, and all of it is read once more.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use chronik_checker::history::{Action, Outcome, Which};
use chronik_kafka::Backend;
use chronik_kafka::backend::{OffsetQuery, OffsetSpec, TopicInfo};

use super::consumer::{read_request, values};
use super::producer::prove_writable;
use super::session::{Session, name_of};

/// How long a follower may take to learn that the last record is committed.
const REPLICATION_TIME: Duration = Duration::from_secs(1);

/// Writes to every partition and reads all logs whole. Returns, in whole sentences, where that has not succeeded yet when the time is
/// over.
pub async fn run(mut session: Session, topics: usize, patience: Duration) -> Vec<String> {
    let until = tokio::time::Instant::now() + patience;
    let mut left: Vec<(String, i32)> = Vec::new();
    for n in 0..topics {
        left.extend((0..super::operator::PARTITIONS).map(|partition| (format!("topic-{n}"), partition)));
    }
    while !left.is_empty() && tokio::time::Instant::now() < until {
        let mut waiting = Vec::new();
        for (topic, partition) in left {
            if !write_and_read(&mut session, &topic, partition).await {
                waiting.push((topic, partition));
            }
        }
        left = waiting;
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    let describe = |(topic, partition)| {
        format!(
            "{topic}-{partition} cannot be written or read {} virtual seconds after the last fault.",
            patience.as_secs()
        )
    };
    left.into_iter().map(describe).collect()
}

async fn write_and_read(session: &mut Session, topic: &str, partition: i32) -> bool {
    prove_writable(session, topic, partition).await && read_whole(session, topic, partition).await.is_some()
}

async fn read_whole(session: &mut Session, topic: &str, partition: i32) -> Option<()> {
    let topic = session.topic(topic).await?;
    let leader = topic.partitions[partition as usize].leader?;
    let (_, endpoint, connection) = session.connect(Some(leader))?;
    let began = session.now();
    let mut ends = [0; 2];
    for (end, spec) in ends.iter_mut().zip([OffsetSpec::Earliest, OffsetSpec::Latest]) {
        let query = OffsetQuery { partition, spec, current_leader_epoch: None, read_committed: false };
        let (topic, connection) = (topic.clone(), connection.clone());
        let found =
            session.call(&endpoint, async move |node| node.list_offset(&connection, topic, query).await);
        *end = found.await?.ok()?.offset;
    }
    let [from, to] = ends;
    let records = read_at(session, leader, &topic, partition, from..to).await?;
    // The last replica is a read replica, if the partition has one.
    tokio::time::sleep(REPLICATION_TIME).await;
    let last = *topic.partitions[partition as usize].replicas.last()?;
    if read_at(session, last, &topic, partition, from..to).await? != records {
        return None;
    }
    let (name, partition, from, to) = (name_of(&topic), partition as u32, from as u64, to as u64);
    let which = Which::Latest;
    session.note(
        began,
        Outcome::Done,
        Action::ListOffsets { topic: name.clone(), partition, which, offset: to },
    );
    session.note(began, Outcome::Done, Action::ReadLog { topic: name, partition, from, to, records });
    Some(())
}

/// Reads these offsets from the replica on one node.
async fn read_at(
    session: &mut Session,
    node: i32,
    topic: &Arc<TopicInfo>,
    partition: i32,
    offsets: Range<i64>,
) -> Option<Vec<(u64, u64)>> {
    let (_, endpoint, _) = session.connect(Some(node)).filter(|(id, ..)| *id == node)?;
    let (mut next, mut records) = (offsets.start, Vec::new());
    while next < offsets.end {
        let (topic, request) = (topic.clone(), read_request(partition, next, 1 << 20));
        let read = session.call(&endpoint, async move |node| node.read(topic, request).await).await?;
        let found = values(&read.records, next);
        next = found.last()?.0 as i64 + 1;
        records.extend(found);
    }
    records.retain(|(offset, _)| *offset < offsets.end as u64);
    Some(records)
}
