//! The state machine of the metadata group: the newest metadata image, as the log made it.
//!
//! An image is immutable and shared; each applied command publishes a new one. A committed command that this build
//! does not know ends the state machine: whatever came after it would be applied to other metadata than on the nodes
//! that know the command. The node then has to stop, see [`MetadataState::lost`].
//!
//! Must never: leave out a command and continue.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::anyhow;
use arc_swap::ArcSwap;
use bytes::Bytes;
use chronik_util::VersionRange;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::error;

use super::deleted::RecentlyDeleted;
use super::metadata_log::encode;
use chronik_metadata::{Command, Level, MetadataError, MetadataImage, Outcome, level_of_snapshot};
use chronik_raft::{Applied, Payload, Reply, StateMachine};

/// The version of this node's software.
const VERSION: &str = env!("CARGO_PKG_VERSION");
const REMEDY: &str = "start this node with the version that the other nodes run";

/// The newest metadata image on this node, and a notification of each change.
pub struct MetadataState {
    image: ArcSwap<MetadataImage>,
    /// The names of topics that were deleted a short while ago.
    deleted: RecentlyDeleted,
    /// The term and index of the last applied entry. Held while a new image is made: images are made one at a time.
    applying: Mutex<(u64, u64)>,
    version: watch::Sender<u64>,
    /// The feature levels that this node knows.
    levels: VersionRange,
    /// The newest term of which an entry has been applied.
    term: AtomicU64,
    /// Why no more entries can be applied, once that is so.
    lost: watch::Sender<Option<String>>,
}

impl MetadataState {
    /// Returns the state before the first entry, on a node that knows these feature levels.
    pub fn new(levels: VersionRange) -> Self {
        Self {
            image: ArcSwap::from_pointee(MetadataImage::new()),
            deleted: RecentlyDeleted::default(),
            applying: Mutex::default(),
            version: watch::Sender::new(0),
            levels,
            term: AtomicU64::new(0),
            lost: watch::Sender::new(None),
        }
    }

    /// Returns the newest image.
    pub fn image(&self) -> Arc<MetadataImage> {
        self.image.load_full()
    }

    /// Returns the newest image, with the term and index of the last entry that was applied.
    pub fn image_with_position(&self) -> (Arc<MetadataImage>, (u64, u64)) {
        let applied = self.applying.lock();
        (self.image(), *applied)
    }

    /// Forgets which topics were deleted recently.
    pub(super) fn forget_deletions(&self) {
        self.deleted.forget();
    }

    /// Whether a topic of this name was deleted in the last ten minutes, as far as this node knows. Only meaningful
    /// for a topic that is missing in the image.
    pub fn was_deleted_lately(&self, topic: &str) -> bool {
        self.deleted.has(topic, Instant::now())
    }

    /// Returns a receiver that sees a new value after each change of the image.
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.version.subscribe()
    }

    /// Returns a counter that changes with each change of the image.
    pub fn generation(&self) -> u64 {
        *self.version.borrow()
    }

    /// Waits until the log has an entry that this node does not know. Returns what it is, and what the
    /// operator has to do. The node must then be stopped, because its image is out of date permanently.
    pub async fn lost(&self) -> String {
        let mut lost = self.lost.subscribe();
        let why = lost.wait_for(Option::is_some).await.ok().and_then(|why| why.clone());
        why.unwrap_or_default()
    }

    /// Rejects a command that some node of the cluster, or this one, could not read. Such a command must not
    /// get into the log.
    pub(super) fn check(&self, command: &[u8]) -> Result<(), MetadataError> {
        let command = serde_json::from_slice(command).map_err(|e| MetadataError::InvalidRequest {
            reason: format!("the metadata leader (version {VERSION}) does not support this command: {e}"),
        })?;
        self.image().check_level(&command)
    }

    /// Whether this node has applied an entry of this term, and so everything that was committed before the term.
    pub(super) fn has_reached(&self, term: u64) -> bool {
        self.term.load(Ordering::Acquire) >= term
    }

    fn publish(&self, image: MetadataImage) {
        self.image.store(Arc::new(image));
        self.version.send_modify(|v| *v += 1);
    }

    /// Applies a command. Returns the response for the proposer, or the reason why this node cannot apply
    /// this entry and any later one.
    fn advance(&self, index: u64, command: &[u8]) -> anyhow::Result<Result<Outcome, MetadataError>> {
        let command: Command = serde_json::from_slice(command).map_err(|e| {
            anyhow!(
                "entry {index} of the metadata log is not known to this version, {VERSION} ({e}): {REMEDY}"
            )
        })?;
        let before = self.image();
        let deleted = match &command {
            Command::DeleteTopic { id } | Command::SetTopicAside { id, .. } => before.topic_by_id(id),
            _ => None,
        };
        let mut image = (*before).clone();
        let result = image.apply(command);
        if matches!(result, Ok(Outcome::ArchiveClaimed { .. })) {
            // Each node makes a claim every few seconds, and no watcher of the image reads them.
            self.image.store(Arc::new(image));
        } else if result.is_ok() {
            self.check_knows(image.level())?;
            if let Some(topic) = deleted {
                self.deleted.note(&topic.name, Instant::now());
            }
            self.publish(image);
        }
        Ok(result)
    }

    fn check_knows(&self, level: Level) -> anyhow::Result<()> {
        if level <= self.levels.newest {
            return Ok(());
        }
        Err(anyhow!(
            "the cluster is at feature level {level}, and this version, {VERSION}, supports {}: {REMEDY}",
            self.levels
        ))
    }
}

impl StateMachine for MetadataState {
    fn apply(&self, entry: &Applied<'_>) -> Option<Reply> {
        let mut applied = self.applying.lock();
        if self.lost.borrow().is_some() {
            return None;
        }
        let reply = match entry.payload {
            Payload::Blank | Payload::Membership => Reply::None,
            Payload::Data(command) => match self.advance(entry.index, &command.body.to_bytes()) {
                Ok(result) => Reply::Bytes(encode(&result)),
                Err(why) => {
                    error!("this node cannot apply further metadata: {why}");
                    self.lost.send_replace(Some(why.to_string()));
                    return None;
                }
            },
        };
        *applied = (entry.term, entry.index);
        self.term.store(entry.term, Ordering::Release);
        Some(reply)
    }

    /// The metadata group has no records.
    fn end_offset(&self) -> u64 {
        0
    }

    fn reset(&self) {
        self.publish(MetadataImage::new());
    }

    fn encode(&self) -> Bytes {
        encode(&*self.image())
    }

    fn restore(&self, state: &[u8]) -> io::Result<()> {
        self.check_knows(level_of_snapshot(state)?).map_err(io::Error::other)?;
        let image: MetadataImage = serde_json::from_slice(state)?;
        for topic in self.image().topics().filter(|topic| image.topic(&topic.name).is_none()) {
            self.deleted.note(&topic.name, Instant::now());
        }
        self.publish(image);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use chronik_metadata::{Assignment, Endpoints, FIRST_LEVEL, LEVELS, Standing};
    use chronik_raft::Command as Entry;
    use chronik_util::HostPort;
    use chronik_wal::Body;
    use uuid::Uuid;

    use super::*;

    fn state(newest: Level) -> MetadataState {
        MetadataState::new(VersionRange { oldest: FIRST_LEVEL, newest })
    }

    /// Applies a command as it is in the log, in this term.
    fn apply(state: &MetadataState, term: u64, command: &str) -> Option<Result<Outcome, MetadataError>> {
        let body = Body::One(Bytes::copy_from_slice(command.as_bytes()));
        let entry = Entry { count: 0, base: 0, body };
        match state.apply(&Applied { index: 7, term, payload: Payload::Data(&entry) })? {
            Reply::Bytes(response) => Some(serde_json::from_slice(&response).unwrap()),
            _ => panic!("no answer"),
        }
    }

    fn takes_ids(state: &MetadataState) -> bool {
        apply(state, 1, r#"{"type": "allocate_producer_ids", "count": 1}"#).is_some()
    }

    async fn why_lost(state: &MetadataState) -> String {
        tokio::time::timeout(std::time::Duration::from_secs(20), state.lost()).await.expect("it is lost")
    }

    #[tokio::test]
    async fn a_command_that_this_build_does_not_know_ends_it() {
        let state = state(1);
        assert!(takes_ids(&state));
        let (image, position) = (state.image(), state.encode());
        assert_eq!(apply(&state, 2, r#"{"type": "of_the_future"}"#), None);
        assert!(!takes_ids(&state), "nothing behind it is applied either");
        assert!(state.apply(&Applied { index: 9, term: 2, payload: Payload::Blank }).is_none());
        assert_eq!((state.image(), state.encode()), (image, position));
        let why = why_lost(&state).await;
        assert!(why.contains("entry 7") && why.contains("of_the_future") && why.ends_with(REMEDY), "{why}");
    }

    #[tokio::test]
    async fn a_level_that_this_build_does_not_know_ends_it() {
        let raise = r#"{"type": "raise_level", "level": 2}"#;
        let (older, newer) = (state(1), state(2));
        assert_eq!(apply(&newer, 1, raise), Some(Ok(Outcome::LevelRaised { level: 2 })));
        assert_eq!(apply(&older, 1, raise), None);
        assert_eq!(older.image().level(), 1);
        let why = why_lost(&older).await;
        assert!(why.starts_with("the cluster is at feature level 2, and this version, "), "{why}");

        let refused = state(1).restore(&newer.encode()).unwrap_err().to_string();
        assert_eq!(refused, why, "a snapshot says the same");
        state(3).restore(&newer.encode()).unwrap();
    }

    #[test]
    fn what_somebody_could_not_read_does_not_come_into_the_log() {
        let state = state(2);
        let code = |command: &str| state.check(command.as_bytes()).map_err(|e| e.code().to_string());
        assert_eq!(code(r#"{"type": "of_the_future"}"#), Err("invalid_request".into()));
        let new = r#"{"type": "alter_topic_config", "topic": "00000000-0000-0000-0000-000000000007",
            "changes": {"message.timestamp.after.max.ms": "1"}}"#;
        assert_eq!(code(new), Err("feature_level_too_low".into()));
        apply(&state, 3, r#"{"type": "raise_level", "level": 2}"#);
        assert_eq!(code(new), Ok(()));
        assert!(state.has_reached(3) && !state.has_reached(4));
    }

    #[test]
    fn a_deleted_topic_is_known_by_name_from_a_command_or_a_snapshot() {
        let at = |port| HostPort::new("host", port);
        let register = Command::RegisterBroker {
            id: 1,
            directory_id: Uuid::from_u128(1),
            endpoints: Endpoints { kafka: at(1), wal: at(2), raft: at(3), admin: at(4) },
            rack: None,
            version: "3".into(),
            levels: LEVELS,
            standing: Standing::InitialVoter,
        };
        let id = Uuid::from_u128(2);
        let create = Command::CreateTopic {
            name: "orders".into(),
            id,
            assignment: Assignment::Automatic { partitions: 1, replication_factor: 1 },
            config: BTreeMap::new(),
            unavailable: BTreeSet::new(),
        };
        let (current, behind) = (state(LEVELS.newest), state(LEVELS.newest));
        for command in [register, create] {
            let command = String::from_utf8(encode(&command).to_vec()).unwrap();
            for state in [&current, &behind] {
                assert!(matches!(apply(state, 1, &command), Some(Ok(_))));
            }
        }
        assert!(!current.was_deleted_lately("orders"));
        let delete = String::from_utf8(encode(&Command::DeleteTopic { id }).to_vec()).unwrap();
        assert!(matches!(apply(&current, 1, &delete), Some(Ok(_))));
        assert!(!behind.was_deleted_lately("orders"));
        behind.restore(&current.encode()).unwrap();
        for state in [&current, &behind] {
            assert!(state.was_deleted_lately("orders") && !state.was_deleted_lately("payments"));
        }
    }
}
