//! A consumer with `read_committed`. It reads from any replica, and passes over aborted records the way that Kafka's consumers do.

use std::collections::BTreeSet;
use std::time::Duration;

use chronik_checker::transactions::Event;
use chronik_kafka::Backend;
use chronik_kafka::backend::{GroupApi, ReadOutcome, ReadRequest};
use chronik_log::{Marker, Outcome, RecordSet, batches};
use rand::RngExt;
use tokio::time::{sleep, timeout};

use super::super::consumer::read_request;
use super::super::offsets::{client, coordinator, fetch_request};
use super::super::session::Session;
use super::{PARTITIONS, SharedNotes, TOPIC, id_of, name_of};
use crate::network::MachineId;

/// Reads records and committed offsets until the run ends.
pub async fn run(mut session: Session, notes: SharedNotes) {
    let (mut positions, producers) = ([0; PARTITIONS as usize], notes.lock().commits.len());
    loop {
        session.rest().await;
        for (partition, next) in (0..).zip(&mut positions) {
            let max_bytes = 1 << session.random.random_range(6..20);
            let Some(read) = read(&mut session, None, partition, *next, max_bytes).await else { continue };
            let (position, records) = (*next, committed(&read, next));
            let mut notes = notes.lock();
            notes.last_read = records.last().map(|(_, value)| *value).or(notes.last_read);
            notes.history.push(Event::Read {
                reader: session.name.clone(),
                partition: name_of(partition),
                position,
                records,
            });
        }
        let group = id_of(session.random.random_range(0..producers));
        if let Some(offset @ 0..) = offset_of(&mut session, &group, TOPIC, false).await {
            notes.lock().history.push(Event::Offset { cursor: group.into(), offset });
        }
    }
}

/// Reads everything after the last fault, once what the producers have left open has ended by itself. Says so if it does not.
pub async fn audit(mut session: Session, notes: SharedNotes, patience: Duration) -> Vec<String> {
    let producers = notes.lock().commits.len();
    let read_all = async {
        for partition in 0..PARTITIONS {
            let (mut next, mut records) = (0, Vec::new());
            loop {
                let leader = session.topic(TOPIC).await.and_then(|topic| topic.partition(partition)?.leader);
                match read(&mut session, leader, partition, next, 1 << 20).await.filter(|_| leader.is_some())
                {
                    Some(read) if read.high_watermark == next => break,
                    Some(read) if read.size() > 0 => records.extend(committed(&read, &mut next)),
                    _ => sleep(Duration::from_secs(1)).await,
                }
            }
            notes.lock().history.push(Event::FinalLog { partition: name_of(partition), records });
        }
        for group in (0..producers).map(id_of) {
            let offset = loop {
                match offset_of(&mut session, &group, TOPIC, true).await {
                    Some(offset) => break Some(offset).filter(|offset| *offset >= 0),
                    None => sleep(Duration::from_secs(1)).await,
                }
            };
            notes.lock().history.push(Event::FinalOffset { cursor: group.into(), offset });
        }
    };
    let hangs = |_| format!("A transaction is still open after {} s.", patience.as_secs());
    timeout(patience, read_all).await.err().map(hangs).into_iter().collect()
}

async fn read(
    session: &mut Session,
    node: Option<MachineId>,
    partition: i32,
    offset: i64,
    max_bytes: usize,
) -> Option<ReadOutcome> {
    let (_, endpoint, _) = session.connect(node)?;
    let request = ReadRequest { read_committed: true, ..read_request(partition, offset, max_bytes) };
    let read =
        session.call(&endpoint, async move |node| Some(node.read(node.topic(TOPIC)?, request).await)).await?;
    read.filter(|read| read.error.is_none())
}

/// The offset and value of each record that counts. Moves `next` after all that was read.
fn committed(read: &ReadOutcome, next: &mut i64) -> Vec<(i64, u64)> {
    let (bytes, mut aborted) = (read.records.concat(), read.aborted.iter().peekable());
    let (mut aborting, mut records) = (BTreeSet::new(), Vec::new());
    for (header, range) in batches(&bytes).flatten() {
        *next = header.base_offset + i64::from(header.last_offset_delta) + 1;
        while let Some((producer_id, _)) = aborted.next_if(|(_, first)| first < next) {
            aborting.insert(*producer_id);
        }
        let batch = &bytes[range];
        if Marker::decode(batch).is_some_and(|marker| marker.outcome == Outcome::Abort) {
            aborting.remove(&header.producer_id);
        } else if !header.is_control() && !aborting.contains(&header.producer_id) {
            for record in RecordSet::open(batch, 0).expect("a batch as it was written").iter().flatten() {
                let value = record.value.and_then(<[u8]>::first_chunk).expect("a value as it was written");
                records
                    .push((header.base_offset + i64::from(record.offset_delta), u64::from_be_bytes(*value)));
            }
        }
    }
    records
}

/// The offset that a group has committed; -1 if there is none.
pub async fn offset_of(session: &mut Session, group: &str, topic: &str, stable: bool) -> Option<i64> {
    let node = coordinator(session, group).await;
    let (_, endpoint, _) = session.connect(node)?;
    let (client, request) = (client(session, 7), fetch_request(group, topic, 0).with_require_stable(stable));
    let response =
        session.call(&endpoint, async move |node| node.call_coordinator(client, request).await).await?;
    let found = response.topics.first()?.partitions.first()?;
    (found.error_code == 0).then_some(found.committed_offset)
}
