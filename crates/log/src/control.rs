//! Control entries: changes of the partition other than records, which its leader sends to all replicas through the
//! log.
//!
//! A Raft entry without records but with a body is a control entry. It takes up no offset, so consumers never see it.
//! Its body is a tag of one byte and the value that belongs to the tag. The meaning of a tag never changes; a new
//! meaning gets a new tag. Tag 30 belongs to the entries of [share groups](super::share).
//!
//! Must never: guess. A replica that does not understand a control entry would go on in a state that the
//! others are not in, so it has to stop serving.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use thiserror::Error;

use super::prefix::{CHUNK, Chunk};
use super::retention::Retention;
use super::write_times::Stamp;

const LOG_START: u8 = 1;
const FORGET_PRODUCERS: u8 = 2;
const LOCAL_LOG_START: u8 = 3;
const SET_ASIDE: u8 = 4;
const UNDELETE: u8 = 5;
const FORGET_DELETED: u8 = 6;
const CLEAN: u8 = 7;
const VALIDATED: u8 = 8;
const FORGET_COPIED: u8 = 10;
const STAMP: u8 = 11;
const RETAIN: u8 = 12;
const UNDELETE_FROM: u8 = 13;
const SEAL: u8 = 14;
const EXPIRE_PRODUCERS: u8 = 20;
const STOP_PRODUCER_CLOCK: u8 = 21;

/// The content of a control entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Control {
    /// The records below this offset are deleted (retention, `DeleteRecords`).
    LogStart(i64),
    /// Clears the state of idempotent producers: the records so far are from another log. Only stored logs have it.
    ForgetProducers,
    /// The records below this offset are in the archive, and the replicas need not keep them on their disks (KIP-405).
    LocalLogStart(i64),
    /// The records below this offset are deleted, and can be undeleted for a while.
    SetAside {
        /// The offset.
        below: i64,
        /// When, in ms since the epoch, by the leader's clock.
        at_ms: i64,
    },
    /// The records that were set aside are restored.
    Undelete,
    /// The records that were set aside are deleted permanently.
    ForgetDeleted,
    /// The replicas clean a part of the log, each when it has time. See [`Cleaning`](super::cleaning::Cleaning).
    Clean {
        /// Where the part ends.
        below: i64,
        /// Tombstones before this offset are removed, too.
        tombstones: i64,
        /// When this was requested, in ms since the epoch, by the leader's clock.
        at_ms: i64,
    },
    /// Every later batch has the greatest timestamp of its records in its header, because all brokers correct that field.
    Validated,
    /// A part of the [compacted prefix](super::prefix). Its batches follow this header in the entry.
    Chunk(Chunk),
    /// Like [`Control::ForgetProducers`], and also forgets the open transactions whose records are all deleted. It has no
    /// effect unless the log ends at this offset, so a late one cannot forget a producer of this cluster.
    ForgetCopied(i64),
    /// Expires the producers that have no open transaction, and no batch from this offset on.
    ExpireProducers(i64),
    /// The timestamps of later batches expire no producer. Only [`Control::ExpireProducers`] does.
    StopProducerClock,
    /// Dates records without a timestamp.
    Stamp(Stamp),
    /// Stores the partition's [baseline](super::state::PartitionState::baseline), and deletes expired records.
    Retain {
        /// The new baseline.
        baseline: Retention,
        /// The records below this offset are deleted.
        below: i64,
        /// If they can be undeleted for a while: the leader's time, in ms since the epoch.
        set_aside_ms: Option<i64>,
    },
    /// The records that were set aside are restored from this offset on. The others stay set aside.
    UndeleteFrom(i64),
    /// Like [`Control::ForgetCopied`], and also stores that the records below this offset were copied from a
    /// cluster with other leader epochs.
    Seal(i64),
}

/// Why a body is not a control entry that this version understands.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ControlError {
    /// A newer version wrote it.
    #[error("control entries of kind {0} are not known to this version: upgrade this node")]
    Unknown(u8),
    /// The body does not have the length of its kind, or has an impossible value.
    #[error("malformed control entry of kind {kind} ({length} bytes)")]
    Malformed {
        /// Its tag; 0 if there is none.
        kind: u8,
        /// Bytes of the body.
        length: usize,
    },
}

impl Control {
    /// Returns the body of the entry.
    pub fn encode(self) -> Bytes {
        let mut out = BytesMut::with_capacity(25);
        match self {
            Self::LogStart(offset) => {
                out.put_u8(LOG_START);
                out.put_i64(offset);
            }
            Self::LocalLogStart(offset) => {
                out.put_u8(LOCAL_LOG_START);
                out.put_i64(offset);
            }
            Self::ForgetCopied(end) => {
                out.put_u8(FORGET_COPIED);
                out.put_i64(end);
            }
            Self::ExpireProducers(offset) => {
                out.put_u8(EXPIRE_PRODUCERS);
                out.put_i64(offset);
            }
            Self::Seal(end) => {
                out.put_u8(SEAL);
                out.put_i64(end);
            }
            Self::SetAside { below, at_ms } => {
                out.put_u8(SET_ASIDE);
                out.put_i64(below);
                out.put_i64(at_ms);
            }
            Self::UndeleteFrom(offset) => {
                out.put_u8(UNDELETE_FROM);
                out.put_i64(offset);
            }
            Self::Stamp(Stamp { from, end, at_ms }) => {
                out.put_u8(STAMP);
                for value in [from, end, at_ms] {
                    out.put_i64(value);
                }
            }
            Self::Retain { baseline, below, set_aside_ms } => {
                out.put_u8(RETAIN);
                for value in baseline.to_stored().into_iter().chain([below]).chain(set_aside_ms) {
                    out.put_i64(value);
                }
            }
            Self::ForgetProducers => out.put_u8(FORGET_PRODUCERS),
            Self::StopProducerClock => out.put_u8(STOP_PRODUCER_CLOCK),
            Self::Validated => out.put_u8(VALIDATED),
            Self::Chunk(chunk) => chunk.encode(&mut out),
            Self::Undelete => out.put_u8(UNDELETE),
            Self::ForgetDeleted => out.put_u8(FORGET_DELETED),
            Self::Clean { below, tombstones, at_ms } => {
                out.put_u8(CLEAN);
                for value in [below, tombstones, at_ms] {
                    out.put_i64(value);
                }
            }
        }
        out.freeze()
    }

    /// Reads a body.
    ///
    /// # Errors
    /// [`ControlError`] for a body that [`Control::encode`] does not produce.
    pub fn decode(body: &[u8]) -> Result<Self, ControlError> {
        let length = body.len();
        match body.split_first() {
            Some((
                &kind @ (LOG_START | LOCAL_LOG_START | FORGET_COPIED | UNDELETE_FROM | SEAL
                | EXPIRE_PRODUCERS),
                mut rest,
            )) => {
                let offset = (rest.len() == 8).then(|| rest.get_i64()).filter(|offset| *offset >= 0);
                let control = match kind {
                    LOG_START => Self::LogStart,
                    LOCAL_LOG_START => Self::LocalLogStart,
                    UNDELETE_FROM => Self::UndeleteFrom,
                    EXPIRE_PRODUCERS => Self::ExpireProducers,
                    SEAL => Self::Seal,
                    _ => Self::ForgetCopied,
                };
                offset.map(control).ok_or(ControlError::Malformed { kind, length })
            }
            Some((&kind @ SET_ASIDE, mut rest)) => {
                let values = (rest.len() == 16).then(|| (rest.get_i64(), rest.get_i64()));
                let values = values.filter(|(below, _)| *below >= 0);
                let control = |(below, at_ms)| Self::SetAside { below, at_ms };
                values.map(control).ok_or(ControlError::Malformed { kind, length })
            }
            Some((&kind @ CLEAN, mut rest)) => {
                let values = (rest.len() == 24).then(|| (rest.get_i64(), rest.get_i64(), rest.get_i64()));
                let values = values.filter(|(below, tombstones, _)| 0 <= *tombstones && tombstones <= below);
                let control = |(below, tombstones, at_ms)| Self::Clean { below, tombstones, at_ms };
                values.map(control).ok_or(ControlError::Malformed { kind, length })
            }
            Some((&kind @ STAMP, mut rest)) => {
                let values = (rest.len() == 24).then(|| (rest.get_i64(), rest.get_i64(), rest.get_i64()));
                let values = values.filter(|(from, end, _)| 0 <= *from && from <= end);
                let control = |(from, end, at_ms)| Self::Stamp(Stamp { from, end, at_ms });
                values.map(control).ok_or(ControlError::Malformed { kind, length })
            }
            Some((&kind @ RETAIN, mut rest)) => {
                let values =
                    matches!(rest.len(), 24 | 32).then(|| (rest.get_i64(), rest.get_i64(), rest.get_i64()));
                let values = values.filter(|(ms, bytes, below)| *ms >= -1 && *bytes >= -1 && *below >= 0);
                let (ms, bytes, below) = values.ok_or(ControlError::Malformed { kind, length })?;
                let set_aside_ms = rest.has_remaining().then(|| rest.get_i64());
                Ok(Self::Retain { baseline: Retention::from_stored(ms, bytes), below, set_aside_ms })
            }
            Some((&kind @ CHUNK, _)) => {
                Chunk::decode(body).map(Self::Chunk).ok_or(ControlError::Malformed { kind, length })
            }
            Some((&FORGET_PRODUCERS, [])) => Ok(Self::ForgetProducers),
            Some((&UNDELETE, [])) => Ok(Self::Undelete),
            Some((&FORGET_DELETED, [])) => Ok(Self::ForgetDeleted),
            Some((&STOP_PRODUCER_CLOCK, [])) => Ok(Self::StopProducerClock),
            Some((&VALIDATED, [])) => Ok(Self::Validated),
            Some((
                &kind @ (FORGET_PRODUCERS | UNDELETE | FORGET_DELETED | VALIDATED | STOP_PRODUCER_CLOCK),
                _,
            )) => Err(ControlError::Malformed { kind, length }),
            Some((&kind, _)) => Err(ControlError::Unknown(kind)),
            None => Err(ControlError::Malformed { kind: 0, length }),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_encoding_is_a_tag_and_its_value() {
        assert_eq!(&Control::LogStart(258).encode()[..], [1, 0, 0, 0, 0, 0, 0, 1, 2]);
        let others = [
            Control::ForgetProducers,
            Control::LocalLogStart(7),
            Control::ForgetCopied(7),
            Control::ExpireProducers(7),
            Control::StopProducerClock,
            Control::Seal(7),
            Control::SetAside { below: 7, at_ms: -1 },
            Control::Undelete,
            Control::UndeleteFrom(7),
            Control::Stamp(Stamp { from: 1, end: 2, at_ms: 3 }),
            Control::Retain {
                baseline: Retention { ms: Some(0), bytes: None },
                below: 7,
                set_aside_ms: None,
            },
            Control::Retain {
                baseline: Retention { ms: None, bytes: Some(5) },
                below: 0,
                set_aside_ms: Some(1),
            },
            Control::ForgetDeleted,
            Control::Clean { below: 9, tombstones: 5, at_ms: 1 },
        ];
        for control in others {
            assert_eq!(Control::decode(&control.encode()), Ok(control));
        }
    }

    #[test]
    fn what_a_newer_version_wrote_is_named_and_not_guessed_at() {
        assert_eq!(Control::decode(&[99, 0]), Err(ControlError::Unknown(99)));
        assert_eq!(Control::decode(&[]), Err(ControlError::Malformed { kind: 0, length: 0 }));
        let negative = Control::LogStart(-1).encode();
        assert_eq!(Control::decode(&negative), Err(ControlError::Malformed { kind: 1, length: 9 }));
    }

    proptest! {
        #[test]
        fn only_what_was_encoded_is_decoded(
            offset in 0..=i64::MAX,
            other in proptest::collection::vec(any::<u8>(), 0..20),
        ) {
            let body = Control::LogStart(offset).encode();
            prop_assert_eq!(Control::decode(&body), Ok(Control::LogStart(offset)));
            prop_assert!(Control::decode(&body[..8]).is_err());
            prop_assert!(Control::decode(&[&body[..], &[0]].concat()).is_err());
            if let Ok(control) = Control::decode(&other) {
                prop_assert_eq!(&control.encode()[..], &other[..]);
            }
        }
    }
}
