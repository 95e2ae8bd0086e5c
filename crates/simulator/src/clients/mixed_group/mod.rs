//! A consumer group whose members switch between the consumer protocol and the classic one, so that the group converts
//! in both directions, while an operator pauses it and sets its offsets.
//!
//! A member *holds* a partition from when it is assigned until its last successful commit for it. A commit needs a quorum,
//! so a deposed coordinator cannot extend that time. No two members may hold a partition at once, and each must begin at or
//! after every offset that was acknowledged before.

mod member;
mod steering;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use chronik_checker::history::Name;
use futures::future::join_all;
use parking_lot::Mutex;
use tokio::time::Instant;

pub use self::member::run;
pub use self::steering::steer;
use super::operator::PARTITIONS;
use super::session::Session;

const GROUP: &str = "mixed";
const TOPIC: &str = "topic-0";
/// The number of members.
pub const MEMBERS: usize = 3;

/// The time for which a member held a partition, in microseconds of the run.
#[derive(Debug, Clone)]
struct Tenure {
    member: Name,
    partition: i32,
    from: u64,
    /// When the last successful commit was sent; `None` before the first.
    until: Option<u64>,
    /// The offset that the member fetched, and the highest one that was acknowledged before it asked.
    fetched: i64,
    acknowledged: i64,
}

/// What the members and the operator have seen.
#[derive(Debug, Default)]
pub struct Notes {
    tenures: Vec<Tenure>,
    /// The highest acknowledged offset of each partition.
    acknowledged: [i64; PARTITIONS as usize],
    /// How often the operator has begun or ended setting the offset of each partition.
    resets: [u64; PARTITIONS as usize],
}

/// The notes of a run.
pub type SharedNotes = Arc<Mutex<Notes>>;

/// After the last fault, starts new members of both protocols and waits until each holds one partition. Returns, in whole
/// sentences, what was wrong during the run.
pub async fn audit(
    mut operator: Session,
    members: Vec<Session>,
    notes: SharedNotes,
    patience: Duration,
) -> Vec<String> {
    let (since, deadline) = (operator.now(), Instant::now() + patience);
    for index in 0..PARTITIONS as usize {
        // The run may have ended during a reset.
        let mut notes = notes.lock();
        if notes.resets[index] % 2 == 1 {
            notes.end_reset(index, None);
        }
    }
    let converges = async {
        while !steering::resume(&mut operator).await {
            operator.rest().await;
        }
        loop {
            let begun = operator.now();
            tokio::time::sleep(Duration::from_secs(5)).await;
            let notes = notes.lock();
            let current = notes
                .tenures
                .iter()
                .filter(|t| t.from >= since && t.until.is_some_and(|until| until > begun));
            let (members, partitions): (BTreeSet<_>, BTreeSet<_>) =
                current.map(|t| (&t.member, t.partition)).unzip();
            if (members.len(), partitions.len()) == (MEMBERS, PARTITIONS as usize) {
                break;
            }
        }
    };
    let members = join_all(
        members.into_iter().enumerate().map(|(n, session)| member::stay(session, notes.clone(), n == 0)),
    );
    let has_converged = tokio::select! {
        biased;
        result = tokio::time::timeout_at(deadline, converges) => result.is_ok(),
        _ = members => false,
    };
    let mut findings = notes.lock().findings();
    findings
        .extend((!has_converged).then(|| format!("Group {GROUP} does not give each member a partition.")));
    findings
}

impl Notes {
    /// Whether any member has committed an offset.
    pub fn has_commits(&self) -> bool {
        self.tenures.iter().any(|tenure| tenure.until.is_some())
    }

    /// Notes that the operator has set an offset; `None` if the outcome is unknown.
    fn end_reset(&mut self, index: usize, offset: Option<i64>) {
        self.resets[index] += 1;
        self.acknowledged[index] = offset.unwrap_or(0);
    }

    fn findings(&self) -> Vec<String> {
        let mut tenures: Vec<_> = self.tenures.iter().filter(|tenure| tenure.until.is_some()).collect();
        tenures.sort_by_key(|tenure| (tenure.partition, tenure.from));
        let overlaps = tenures
            .windows(2)
            .filter(|pair| pair[0].partition == pair[1].partition && pair[0].until > Some(pair[1].from));
        let overlaps =
            overlaps.map(|pair| format!("Two members of group {GROUP} held one partition: {pair:?}."));
        let lost = tenures.iter().filter(|tenure| tenure.fetched < tenure.acknowledged);
        overlaps
            .chain(lost.map(|tenure| format!("Group {GROUP} lost an acknowledged offset: {tenure:?}.")))
            .collect()
    }
}
