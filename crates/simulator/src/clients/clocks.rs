//! Clients that check the expiry of deleted topics, committed offsets and producers under
//! [wrong clocks](crate::clocks).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chronik_kafka::Backend;
use chronik_kafka::backend::{ProducerIdentity, TopicRef};
use chronik_util::clock::TOLERANCE_MS;
use parking_lot::Mutex;
use tokio::time::{sleep, timeout};

use super::expiry::SharedModel;
use super::offsets::{call_coordinator, commit_request, fetch_request};
use super::producer::{SendOutcome, batch, send};
use super::session::Session;
use super::table::create;
use crate::clocks::OFFSETS_RETENTION;
use crate::commands::Queries;
use crate::store::KEEP_DELETED;
use crate::system::date_ms;

/// The topic of the idempotent producers and of the committed offsets.
const PAYMENTS: &str = "payments";
const WRITE_INTERVAL: Duration = Duration::from_secs(10);
const TIMEOUT: Duration = Duration::from_mins(1);
/// A check interval of the group coordinator, and the time to store the result.
const EXPIRY_DELAY_MS: i64 = OFFSETS_RETENTION.as_millis() as i64 / 2 + 10_000;
/// More batches than a log's clock needs to pass a day.
const BATCHES_BEFORE_RETRY: i32 = 160;

/// When something that expires was requested, and when that was confirmed.
#[derive(Debug, Clone, Copy)]
struct ChangeTimes {
    requested_ms: i64,
    confirmed_ms: i64,
}

/// The confirmed changes that have not been seen to expire.
#[derive(Debug, Default)]
pub struct Notes {
    deleted_topics: BTreeMap<String, ChangeTimes>,
    /// The groups that have committed one offset each.
    groups: BTreeMap<String, ChangeTimes>,
    /// How many topics and groups have expired.
    pub expired: [usize; 2],
}

pub type SharedNotes = Arc<Mutex<Notes>>;

/// Deletes a new topic and commits the offset of a new group, again and again.
pub async fn write(mut session: Session, model: SharedModel, notes: SharedNotes) {
    for number in 0..=u32::MAX {
        sleep(WRITE_INTERVAL).await;
        if model.lock().is_idle {
            continue;
        }
        if session.topic(PAYMENTS).await.is_none() {
            create(&mut session, PAYMENTS, 1, &[("retention.ms", "-1")]).await;
        }
        let (name, requested_ms) = (format!("expiring-{number}"), date_ms());
        let written = || ChangeTimes { requested_ms, confirmed_ms: date_ms() };
        let request = commit_request(&name, PAYMENTS, 0, 1).with_generation_id_or_member_epoch(-1);
        let response = call_coordinator(&mut session, &name, 8, request).await;
        if response.is_some_and(|response| response.topics[0].partitions[0].error_code == 0) {
            notes.lock().groups.insert(name.clone(), written());
        }
        create(&mut session, &name, 1, &[]).await;
        let Some((_, endpoint, _)) = session.connect(None) else { continue };
        let (by, topics) = (session.identity(), vec![TopicRef::Name(name.as_str().into())]);
        let deleted =
            session.call(&endpoint, async move |node| node.delete_topics(by, topics, TIMEOUT).await);
        if deleted.await.is_some_and(|results| results.iter().all(Result::is_ok)) {
            notes.lock().deleted_topics.insert(name, written());
        }
    }
}

/// Checks which topics can be undeleted and which groups have their offset. The cluster must have been healthy for
/// [`EXPIRY_DELAY_MS`].
pub async fn audit(mut session: Session, notes: SharedNotes) -> Result<(), String> {
    let (topics, groups) = {
        let notes = notes.lock();
        (notes.deleted_topics.clone(), notes.groups.clone())
    };
    // Every node learns of the last deletion.
    sleep(Duration::from_secs(1)).await;
    let listed = until("list the deleted topics", async {
        loop {
            if let Some(listed) = deleted_topics(&mut session).await {
                return listed;
            }
            session.rest().await;
        }
    })
    .await?;
    for (name, written) in topics {
        if has_expired(&format!("The deleted topic {name}"), written, KEEP_DELETED, listed.contains(&name))? {
            let mut notes = notes.lock();
            notes.deleted_topics.remove(&name);
            notes.expired[0] += 1;
        }
    }
    for (name, written) in groups {
        let exists = until("fetch an offset", has_offset(&mut session, &name)).await?;
        if has_expired(&format!("The offset of the group {name}"), written, OFFSETS_RETENTION, exists)? {
            let mut notes = notes.lock();
            notes.groups.remove(&name);
            notes.expired[1] += 1;
        }
    }
    Ok(())
}

fn has_expired(
    subject: &str,
    written: ChangeTimes,
    retention: Duration,
    exists: bool,
) -> Result<bool, String> {
    let oldest_kept_ms = date_ms() - retention.as_millis() as i64;
    let (early_ms, late_ms) = (written.requested_ms - oldest_kept_ms, oldest_kept_ms - written.confirmed_ms);
    if !exists && early_ms > TOLERANCE_MS {
        Err(format!("{subject} is gone {early_ms} ms early."))
    } else if exists && late_ms > EXPIRY_DELAY_MS {
        Err(format!("{subject} exists {late_ms} ms after it was due."))
    } else {
        Ok(!exists)
    }
}

async fn until<T>(action: &str, attempts: impl Future<Output = T>) -> Result<T, String> {
    timeout(TIMEOUT, attempts).await.map_err(|_| format!("A client cannot {action} in a healthy cluster."))
}

async fn deleted_topics(session: &mut Session) -> Option<BTreeSet<String>> {
    let (_, endpoint, _) = session.connect(None)?;
    let deleted = session.call(&endpoint, async |node| node.deleted_topics().await).await?.ok()?;
    Some(deleted.topics.into_iter().map(|deleted| deleted.topic).collect())
}

async fn has_offset(session: &mut Session, group: &str) -> bool {
    loop {
        let response = call_coordinator(session, group, 7, fetch_request(group, PAYMENTS, 0)).await;
        let topics = response.filter(|response| response.error_code == 0).map(|response| response.topics);
        if let Some(found) =
            topics.iter().flatten().flat_map(|topic| &topic.partitions).find(|it| it.error_code == 0)
        {
            return found.committed_offset >= 0;
        }
        session.rest().await;
    }
}

/// Sends a batch, and sends it again after many batches of another producer. It must be stored once, however long
/// ago the last call wrote to the partition.
pub async fn check_retry(mut session: Session) -> Result<(), String> {
    let (first, second) = until("write idempotently", async {
        let (unlucky, busy) = (producer_id(&mut session).await, producer_id(&mut session).await);
        let payment = batch(&mut session, &[0], Some((unlucky, 0)));
        let first = append(&mut session, payment.clone()).await;
        for sequence in 0..BATCHES_BEFORE_RETRY {
            let other = batch(&mut session, &[1], Some((busy, sequence)));
            append(&mut session, other).await;
        }
        (first, append(&mut session, payment).await)
    })
    .await?;
    if first == second {
        Ok(())
    } else {
        Err(format!("A retry of offset {first} is stored again at offset {second}."))
    }
}

async fn producer_id(session: &mut Session) -> ProducerIdentity {
    loop {
        if let Some((_, endpoint, _)) = session.connect(None)
            && let Some(Ok(id)) = session.call(&endpoint, async |node| node.init_producer_id().await).await
        {
            return id;
        }
        session.rest().await;
    }
}

async fn append(session: &mut Session, batch: Bytes) -> i64 {
    loop {
        if let Some(topic) = session.topic(PAYMENTS).await
            && let SendOutcome::Appended(offset) = send(session, topic, 0, batch.clone()).await
        {
            return offset;
        }
        session.rest().await;
    }
}
