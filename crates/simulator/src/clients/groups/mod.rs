//! Groups of the consumer protocol whose members behave like real clients, and an operator who steers them.
//!
//! A member has two threads: [`heartbeats`] and [`application`]. [`model`] has the rules.

mod application;
mod heartbeats;
mod model;
mod offsets;
pub mod operator;
pub mod streams;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use chronik_checker::history::Name;
use kafka_protocol::protocol::StrBytes;
use parking_lot::Mutex;
use rand::RngExt;
use rand::seq::IndexedRandom;
use tokio::time::sleep;
use uuid::Uuid;

pub use self::model::Phase;
use self::model::{Model, Reader};
use super::offsets::text;
use super::session::Session;

const TOPIC: &str = "events";
const PARTITIONS: i32 = 6;
/// The number of records in each partition, and the step by which members advance. They fetch no records.
const STRIDE: i64 = 10_000;
const BACKOFF: Duration = Duration::from_millis(200);

/// The client that a member imitates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Library {
    /// Java 4.0 without a rebalance listener. It changes its partitions in the background, even during a batch, and sends all
    /// fields after any failed heartbeat.
    Java,
    /// It changes its partitions between batches. A heartbeat times out after one interval, and is repeated as it was.
    Librdkafka,
}

pub struct Group {
    pub id: &'static str,
    pub libraries: &'static [Library],
    /// Whether the members commit their offsets in transactions.
    pub is_transactional: bool,
    pub model: Mutex<Model>,
}

/// One process of a consumer.
struct Member {
    group: Arc<Group>,
    name: Name,
    id: StrBytes,
    library: Library,
    state: Mutex<Membership>,
}

#[derive(Default)]
struct Membership {
    epoch: i32,
    /// The last assignment that was received.
    target: BTreeSet<i32>,
    owned: BTreeSet<i32>,
    /// Whether `owned` has changed since the last successful report.
    must_acknowledge: bool,
    /// The positions after the records that the application is processing.
    batch: Vec<(i32, i64)>,
}

/// Runs one consumer after the other until the run ends.
pub async fn consume(mut session: Session, group: Arc<Group>, topic_id: Uuid) {
    loop {
        let member = Member {
            group: group.clone(),
            name: session.name.clone(),
            id: text(&format!("{:x}", session.random.random::<u64>())),
            library: *group.libraries.choose(&mut session.random).expect("a group has a library"),
            state: Mutex::default(),
        };
        session.trace(format_args!("starts as {:?}", member.library));
        let (background, foreground) = (session.fork(), session.fork());
        let ends = async {
            while !(group.phase().has_changes && session.random.random_ratio(1, 40)) {
                sleep(Duration::from_secs(1)).await;
            }
        };
        tokio::select! {
            biased;
            () = heartbeats::run(background, &member, topic_id) => {}
            () = application::run(foreground, &member) => {}
            () = ends => {}
        }
        member.lose_partitions(&session);
        if !(group.phase().has_failures && session.random.random_ratio(1, 4)) {
            heartbeats::leave(&mut session, &member).await;
        }
        sleep(Duration::from_millis(session.random.random_range(0..8_000))).await;
    }
}

impl Group {
    fn phase(&self) -> Phase {
        self.model.lock().phase
    }
}

impl Member {
    /// Takes the partitions of the target, and drops the positions of all others.
    fn reconcile(&self, session: &Session) {
        let (mut state, mut model) = (self.state.lock(), self.group.model.lock());
        if state.owned == state.target {
            return;
        }
        for revoked in state.owned.difference(&state.target) {
            model.partition(*revoked).readers.remove(&self.name);
        }
        for added in state.target.difference(&state.owned) {
            let reader = Reader { since: session.now(), ..Reader::default() };
            model.partition(*added).readers.insert(self.name.clone(), reader);
        }
        (state.owned, state.must_acknowledge) = (state.target.clone(), true);
        session.trace(format_args!("owns {:?}", state.owned));
    }

    fn lose_partitions(&self, session: &Session) {
        self.state.lock().target.clear();
        self.reconcile(session);
        *self.state.lock() = Membership::default();
    }
}
