//! The first records and the counts of logs with transactions.

use chronik_log::{Marker, NewMarker, Outcome, ProducerEpoch};

use super::*;

fn deadline() -> tokio::time::Instant {
    tokio::time::Instant::now() + Duration::from_mins(1)
}

impl Node {
    async fn begin_transaction(&self, id: i64) {
        let batch = new_batch(&transactional(id, 0, 0), None);
        append_result(self.partition.append_registered(batch, Some(1))).await.unwrap();
    }

    async fn end_transaction(&self, id: i64, outcome: Outcome) {
        let marker =
            Marker { producer: ProducerEpoch { id, epoch: 0 }, outcome, coordinator_epoch: 0, serial: 1 };
        append_result(self.partition.append_marker(NewMarker::Decided { marker, epoch: 0 }, None))
            .await
            .unwrap();
    }

    /// The first record from an offset on and the number of records, with `read_uncommitted` and with `read_committed`.
    async fn backlogs(&self, from: i64) -> [(Option<i64>, i64); 2] {
        let end = self.partition.bounds().1;
        let mut search = self.partition.first_records(end, deadline());
        let first = [search.find(from, false).await, search.find(from, true).await];
        self.partition.scan_for_lags(from..end, deadline()).await;
        let counter = self.partition.record_counter(from..end);
        assert_eq!(counter.unscanned(from..end), 0);
        [false, true]
            .map(|level| (first[usize::from(level)].map(|it| it.offset), counter.records(from..end, level)))
    }

    fn bytes_read(&self) -> u64 {
        self.wal
            .disk_costs()
            .find(|(activity, _)| *activity == chronik_wal::Activity::Internal)
            .unwrap()
            .1
            .traffic
            .bytes
    }
}

#[tokio::test]
async fn an_abort_turns_records_that_were_already_counted_into_gaps() {
    let node = Node::without_cache().await;
    node.begin_transaction(1).await;
    node.begin_transaction(2).await;
    node.end_transaction(2, Outcome::Commit).await;
    node.until_cold().await;
    assert_eq!(node.backlogs(0).await, [(Some(0), 2), (Some(0), 2)]);
    node.end_transaction(1, Outcome::Abort).await;
    assert_eq!(node.backlogs(0).await, [(Some(0), 2), (Some(1), 1)]);
    assert_eq!(node.backlogs(2).await, [(None, 0), (None, 0)]);
}

#[tokio::test]
async fn the_last_record_precedes_markers_and_aborted_records() {
    let node = Node::start().await;
    node.append(&batch(3)).await.unwrap();
    for id in 1..=20 {
        node.begin_transaction(id).await;
        node.end_transaction(id, Outcome::Abort).await;
    }
    let end =
        async |offsets, read_committed| node.partition.records_end(offsets, read_committed, deadline()).await;
    assert_eq!([end(0..43, false).await, end(0..43, true).await, end(5..43, true).await], [42, 3, 5]);
}

#[tokio::test]
async fn the_first_records_of_many_offsets_read_each_entry_once_and_then_nothing() {
    const RECORDS: i64 = 12_000;
    let (node, batch) = (Node::without_cache().await, batch(1_000));
    node.append_copies(&batch, 12).await;
    node.until_cold().await;
    let search_all = async || {
        let (before, mut search) = (node.bytes_read(), node.partition.first_records(RECORDS, deadline()));
        for offset in 0..RECORDS {
            assert_eq!(search.find(offset, true).await.map(|first| first.offset), Some(offset));
        }
        node.bytes_read() - before
    };
    let (log_bytes, first) = (12 * batch.len() as u64, search_all().await);
    assert!((log_bytes..3 * log_bytes).contains(&first), "{first} bytes of {log_bytes}");
    assert_eq!(search_all().await, 0);
}
