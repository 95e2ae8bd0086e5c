//! Several proposals are in flight at once, and each is judged as if those before it were committed.

use std::sync::mpsc::{Sender, channel};

use chronik_log::{Marker, NewMarker, Outcome, ProducerEpoch};

use super::*;

impl Node {
    /// Starts a node whose group stays awake. After an election timeout, a group can change its phase, and new proposals
    /// then wait for the disk.
    async fn start_awake() -> Self {
        let options = Options { queue_bytes: 1 << 20, ..Options::with_file_size(LARGE_FILES) };
        let timing = Timing { election: Duration::from_mins(10), ..TIMING };
        Self::open_with_timing(tempfile::tempdir().unwrap(), options, timing).await
    }

    /// Keeps the WAL's writer busy until the result is dropped, so that no proposal ends.
    async fn hold_disk(&self) -> Sender<()> {
        let ((release, released), (holds, is_held)) = (channel(), tokio::sync::oneshot::channel());
        let hold = move |_| {
            holds.send(()).unwrap();
            assert!(released.recv().is_err());
        };
        self.wal.group(GROUP).settle(Box::new(hold)).unwrap();
        is_held.await.unwrap();
        release
    }

    /// Waits until all that is queued has been judged, and the log has that many records.
    async fn until_in_flight(&self, records: u64) {
        let is_taken = || self.partition.node.queued.load(Ordering::Relaxed) == 0;
        until("it is in flight", || is_taken() && self.wal.group(GROUP).state().end == records).await;
    }
}

#[tokio::test]
async fn a_proposal_does_not_wait_for_the_one_before_it_and_its_response_does() {
    let node = Node::start_awake().await;
    // The first idempotent batch of a partition waits for a control entry.
    assert_eq!(node.append(&sequenced(1, 0, 0, 1)).await, Ok(0));
    let disk = node.hold_disk().await;
    let mut queued = Vec::new();
    for round in 0..3 {
        queued.push(node.queue(&sequenced(9, 0, 2 * round, 2)));
        node.until_in_flight(2 * round as u64 + 3).await;
    }
    assert!(queued.iter_mut().all(|queued| queued.try_recv().is_err()), "nothing is on the disk");
    drop(disk);
    assert_eq!(futures::future::join_all(queued.into_iter().map(append_result)).await, [Ok(1), Ok(3), Ok(5)]);
    assert_eq!(node.entries().len(), 4);
}

#[tokio::test]
async fn a_batch_that_is_in_flight_already_gets_its_offset_once_it_is_committed() {
    let node = Node::start_awake().await;
    assert_eq!(node.append(&sequenced(1, 0, 0, 5)).await, Ok(0));
    let disk = node.hold_disk().await;
    let first = node.queue(&sequenced(9, 0, 0, 2));
    node.until_in_flight(7).await;
    let (mut with_another, second) = (node.queue(&sequenced(9, 0, 0, 2)), node.queue(&sequenced(9, 0, 2, 1)));
    node.until_in_flight(8).await;
    let mut alone = node.queue(&sequenced(9, 0, 0, 2));
    assert_eq!(
        node.append(&sequenced(9, 0, 4, 1)).await,
        Err(AppendError::OutOfOrderSequence { expected: 3 })
    );
    assert!(with_another.try_recv().is_err() && alone.try_recv().is_err());
    drop(disk);
    let responses = futures::future::join_all([first, with_another, second, alone].map(append_result)).await;
    assert_eq!(responses, [Ok(5), Ok(5), Ok(7), Ok(5)]);
    assert_eq!(node.partition.bounds().1, 8);
}

#[tokio::test]
async fn a_marker_that_is_in_flight_counts_for_later_rounds() {
    let node = Node::start_awake().await;
    let marker = Marker {
        producer: ProducerEpoch { id: 9, epoch: 0 },
        outcome: Outcome::Abort,
        coordinator_epoch: 0,
        serial: 1,
    };
    let end = || node.partition.append_marker(NewMarker::Decided { marker, epoch: 0 }, None);
    let write =
        |sequence| node.partition.append_registered(new_batch(&transactional(9, 0, sequence), None), Some(1));
    assert_eq!(append_result(write(0)).await, Ok(0));
    let disk = node.hold_disk().await;
    let ended = end();
    node.until_in_flight(2).await;
    let mut again = end();
    assert_eq!(append_result(write(1)).await, Err(AppendError::NotRegistered));
    assert!(again.try_recv().is_err(), "no client learns that it has ended before that is committed");
    drop(disk);
    assert_eq!([append_result(ended).await, append_result(again).await], [Ok(1), Err(AppendError::Ended)]);
}
