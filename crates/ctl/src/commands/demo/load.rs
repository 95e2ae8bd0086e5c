//! Writers that number their records, one for each partition, and a reader that reads everything back.
//!
//! A writer sends its next batch when the one before has been acknowledged, and the same batch again until then: by its
//! producer id and sequence number, the nodes recognise a batch that they have already.
//!
//! Must never: give a batch up. What is not acknowledged in the end may or may not be there.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use chronik_util::now_ms;
use kafka_protocol::indexmap::IndexMap;
use kafka_protocol::records::{
    Compression, Record, RecordBatchDecoder, RecordBatchEncoder, RecordEncodeOptions, TimestampType,
};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};

use super::kafka::{Connection, Failure};
use super::ledger::{Checked, Ledger, Reading};

/// Two partitions for each node to lead.
const PARTITIONS: i32 = 6;
/// Records in a batch, and how often a writer sends one: 30,000 records a second in all.
const BATCH: u64 = 50;
const EVERY: Duration = Duration::from_millis(10);
/// The pause before a batch is sent again.
const PAUSE: Duration = Duration::from_millis(5);
/// The timeout after which a response is no longer expected.
const LIMIT: Duration = Duration::from_secs(30);
/// How long to wait for the last records: a leader that has just been elected may not know yet that they are committed.
const SETTLED: Duration = Duration::from_secs(5);

/// The writers at work.
pub struct Load {
    nodes: Arc<[String]>,
    ledger: Arc<Mutex<Ledger>>,
    stop: watch::Sender<bool>,
    /// Each task returns its partition, and how many of the partition's records were acknowledged.
    writers: JoinSet<(i32, u64)>,
}

/// Locks the ledger, even if a thread panicked while holding the lock.
pub fn open(ledger: &Mutex<Ledger>) -> std::sync::MutexGuard<'_, Ledger> {
    ledger.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Load {
    /// Creates the topic on these nodes, and starts the writers.
    pub async fn start(nodes: Vec<String>) -> Result<Self, Failure> {
        let nodes: Arc<[String]> = nodes.into();
        let producer = begin(&nodes).await?;
        let ledger = Arc::new(Mutex::new(Ledger::new(PARTITIONS as usize)));
        let (stop, stopped) = watch::channel(false);
        let mut writers = JoinSet::new();
        for partition in 0..PARTITIONS {
            let writer = Writer { partition, producer, nodes: nodes.clone(), leader: None };
            writers.spawn(writer.run(ledger.clone(), stopped.clone()));
        }
        Ok(Self { nodes, ledger, stop, writers })
    }

    pub fn ledger(&self) -> Arc<Mutex<Ledger>> {
        self.ledger.clone()
    }

    /// Stops the writers, and reads back what they have written.
    pub async fn check(mut self) -> Result<Checked, Failure> {
        self.stop.send_replace(true);
        let mut checked = Checked::default();
        while let Some(ended) = self.writers.join_next().await {
            let (partition, acknowledged) = ended.map_err(|error| error.to_string())?;
            checked = checked + read_back(&self.nodes, partition, acknowledged).await?;
        }
        Ok(checked)
    }
}

/// Creates the topic, waits until every partition has a leader, and returns an id for the producers.
async fn begin(nodes: &[String]) -> Result<i64, Failure> {
    let mut failure = "no node responds".to_owned();
    let attempts = async {
        loop {
            for node in nodes {
                match begin_at(node).await {
                    Ok(producer) => return producer,
                    Err(error) => failure = error,
                }
            }
            sleep(PAUSE).await;
        }
    };
    timeout(LIMIT, attempts).await.map_err(|_| format!("the topic cannot be created: {failure}"))
}

async fn begin_at(node: &str) -> Result<i64, Failure> {
    let mut connection = Connection::open(node).await?;
    connection.create_topic(PARTITIONS).await?;
    if connection.leaders().await?.len() < PARTITIONS as usize {
        return Err("not all partitions have a leader yet".into());
    }
    connection.producer_id().await
}

/// Connects to the leader of a partition, whichever node knows the leader.
async fn find_leader(nodes: &[String], partition: i32) -> Result<Connection, Failure> {
    let mut failure = "no node responds".to_owned();
    for node in nodes {
        let found = async {
            let leaders = Connection::open(node).await?.leaders().await?;
            let leader = leaders.into_iter().find(|(led, _)| *led == partition);
            Connection::open(&leader.ok_or("it has no leader")?.1).await
        };
        match found.await {
            Ok(connection) => return Ok(connection),
            Err(error) => failure = error,
        }
    }
    Err(failure)
}

struct Writer {
    partition: i32,
    producer: i64,
    nodes: Arc<[String]>,
    leader: Option<Connection>,
}

impl Writer {
    /// Writes until told to stop. The last batch then has some time to be acknowledged.
    async fn run(mut self, ledger: Arc<Mutex<Ledger>>, mut stopped: watch::Receiver<bool>) -> (i32, u64) {
        let mut clock = interval(EVERY);
        clock.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut acknowledged = 0;
        while !*stopped.borrow() {
            clock.tick().await;
            let Ok(batch) = encode(self.producer, acknowledged..acknowledged + BATCH) else { break };
            let sent = Instant::now();
            let stop_signal = async {
                let _ = stopped.wait_for(|stop| *stop).await;
                sleep(LIMIT).await;
            };
            tokio::select! {
                () = self.write(batch) => {}
                () = stop_signal => break,
            }
            acknowledged += BATCH;
            open(&ledger).acknowledge(self.partition as usize, BATCH, sent, Instant::now());
        }
        (self.partition, acknowledged)
    }

    async fn write(&mut self, batch: Bytes) {
        while self.try_write(batch.clone()).await.is_err() {
            self.leader = None;
            sleep(PAUSE).await;
        }
    }

    async fn try_write(&mut self, batch: Bytes) -> Result<(), Failure> {
        let leader = match &mut self.leader {
            Some(leader) => leader,
            none => none.insert(find_leader(&self.nodes, self.partition).await?),
        };
        leader.produce(self.partition, batch).await
    }
}

/// Reads a partition back, from its present leader, for as long as that makes progress.
async fn read_back(nodes: &[String], partition: i32, acknowledged: u64) -> Result<Checked, Failure> {
    let (mut reading, mut offset) = (Reading::default(), 0);
    let mut progressed = Instant::now();
    let mut leader = None;
    loop {
        let fetched = async {
            let leader = match &mut leader {
                Some(leader) => leader,
                none => none.insert(find_leader(nodes, partition).await?),
            };
            let (records, end) = leader.fetch(partition, offset).await?;
            decode(records).map(|numbers| (numbers, end))
        };
        let (numbers, end) = match fetched.await {
            Ok(fetched) => fetched,
            Err(error) if progressed.elapsed() > LIMIT => {
                return Err(format!("partition {partition} cannot be read back: {error}"));
            }
            Err(_) => {
                leader = None;
                sleep(PAUSE).await;
                continue;
            }
        };
        for (at, number) in numbers {
            // The first batch may begin before the offset that was asked for.
            if at >= offset {
                reading.read(number);
                offset = at + 1;
                progressed = Instant::now();
            }
        }
        if offset >= end {
            if reading.has_passed(acknowledged) || progressed.elapsed() > SETTLED {
                return Ok(reading.end(acknowledged));
            }
            leader = None;
            sleep(PAUSE).await;
        }
    }
}

/// Encodes a batch of records. The value of each record is its number.
fn encode(producer_id: i64, numbers: std::ops::Range<u64>) -> Result<Bytes, Failure> {
    let timestamp = now_ms();
    let first = numbers.start;
    let record = |number: u64| Record {
        transactional: false,
        control: false,
        delete_horizon: false,
        partition_leader_epoch: -1,
        producer_id,
        producer_epoch: 0,
        timestamp_type: TimestampType::Creation,
        offset: (number - first) as i64,
        // Sequence numbers wrap around.
        sequence: (number % (1 << 31)) as i32,
        timestamp,
        key: None,
        value: Some(number.to_string().into()),
        headers: IndexMap::new(),
    };
    let records: Vec<Record> = numbers.map(record).collect();
    let options = RecordEncodeOptions { version: 2, compression: Compression::None };
    let mut batch = BytesMut::new();
    RecordBatchEncoder::encode(&mut batch, &records, &options).map_err(|error| error.to_string())?;
    Ok(batch.freeze())
}

/// Returns the offsets and numbers of the records in whole batches. A response may end in the middle of a
/// batch.
fn decode(mut records: Bytes) -> Result<Vec<(i64, u64)>, Failure> {
    let mut numbers = Vec::new();
    while let Some(length) =
        records.get(8..12).and_then(|bytes| Some(u32::from_be_bytes(bytes.try_into().ok()?)))
        && records.len() >= length as usize + 12
    {
        let mut batch = records.split_to(length as usize + 12);
        let decoded = RecordBatchDecoder::decode(&mut batch).map_err(|error| error.to_string())?;
        for record in decoded.records {
            let text = record.value.as_deref().map(String::from_utf8_lossy);
            let number = text.and_then(|text| text.parse().ok());
            numbers.push((record.offset, number.ok_or("read a record that was never produced")?));
        }
    }
    Ok(numbers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_holds_its_numbers_and_half_a_one_after_it_is_left_for_later() {
        let batch = encode(7, 100..150).unwrap();
        let cut = [&batch[..], &batch[..70]].concat();
        let numbers = decode(cut.into()).unwrap();
        assert_eq!(numbers.len(), 50);
        assert_eq!(numbers[1], (1, 101));
        assert_eq!(decode(Bytes::new()).unwrap(), []);
    }
}
