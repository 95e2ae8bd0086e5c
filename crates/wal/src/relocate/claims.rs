//! Lets compaction, reclaiming and sorting copy entries at the same time, without waiting for each other.
//!
//! A relocation *claims* its entries before it copies them. It skips those that work of at least its own rank has
//! claimed, and *revokes* the claims of lower ranks. The copy of a revoked claim is discarded.
//!
//! Must never: let two overlapping copies both become segments. Start-up prefers the higher number, which could then
//! have bodies that compaction has removed, or only a part of the other's entries.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{
    AtomicBool, AtomicU64,
    Ordering::{Relaxed, SeqCst},
};

use parking_lot::Mutex;

use super::Selection;
use crate::{GroupId, WalError};

/// Whose claim prevails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rank {
    /// Sorting and merging.
    Optional,
    /// Freeing space, offloading and erasure.
    Reclaim,
    /// Compaction, whose copy serves the purposes of the others too.
    Compaction,
}

/// The right to copy some entries to a segment.
pub struct Claim {
    /// The entries.
    pub selection: Selection,
    /// The number of the segment.
    pub number: u64,
    rank: Rank,
    is_revoked: AtomicBool,
}

impl Claim {
    /// Whether the copy must be discarded. Its source files may then be deleted at any time.
    pub fn is_revoked(&self) -> bool {
        self.is_revoked.load(SeqCst)
    }

    /// Ignores a failure of work for this claim, if the claim is revoked.
    pub fn excuse<T: Default>(&self, result: Result<T, WalError>) -> Result<T, WalError> {
        result.or_else(|error| if self.is_revoked() { Ok(T::default()) } else { Err(error) })
    }

    pub(super) fn revoke(&self) {
        self.is_revoked.store(true, SeqCst);
    }

    fn key(&self) -> (GroupId, u64) {
        (self.selection.group.id, self.number)
    }
}

/// The claims whose copies may exist under temporary names, by group and number.
#[derive(Default)]
pub struct Claims(Mutex<BTreeMap<(GroupId, u64), Arc<Claim>>>);

impl Claims {
    /// Claims the entries of a selection that are still live, for a segment with the next of the `numbers`. No segment
    /// may have been installed since the selection.
    pub fn add(&self, selection: Selection, rank: Rank, numbers: &AtomicU64) -> Option<Arc<Claim>> {
        let mut claims = self.0.lock();
        // The number comes first: an erasure that does not include it has seen no later purge than the copy.
        let number = numbers.fetch_add(1, Relaxed);
        let selection = selection.without_purged()?;
        let of_group = claims.range((selection.group.id, 0)..=(selection.group.id, u64::MAX));
        let rivals =
            of_group.map(|(_, it)| it).filter(|it| !it.is_revoked() && it.selection.overlaps(&selection));
        if rivals.clone().any(|rival| rival.rank >= rank) {
            return None;
        }
        rivals.for_each(|rival| rival.revoke());
        let claim = Arc::new(Claim { selection, number, rank, is_revoked: false.into() });
        claims.insert(claim.key(), claim.clone());
        Some(claim)
    }

    /// Ends a claim, whose copy is installed or deleted.
    pub fn remove(&self, claim: &Claim) {
        self.0.lock().remove(&claim.key());
    }

    /// Revokes the optional claims that read a dead file, which is a segment of `group` or else a WAL file. Returns
    /// whether the file may be deleted: other claims keep it until they end.
    pub fn release_file(&self, file: u64, group: Option<GroupId>) -> bool {
        let claims = self.0.lock();
        let candidates = claims.range((group.unwrap_or(0), 0)..=(group.unwrap_or(u64::MAX), u64::MAX));
        let mut readers =
            candidates.map(|(_, it)| it).filter(|it| it.selection.extents.iter().any(|it| it.file == file));
        readers.clone().filter(|it| it.rank == Rank::Optional).for_each(|it| it.revoke());
        readers.all(|it| it.is_revoked())
    }

    /// Revokes all optional claims, which ends their relocation at once.
    pub fn revoke_optional(&self) {
        self.0.lock().values().filter(|it| it.rank == Rank::Optional).for_each(|it| it.revoke());
    }

    /// The lowest rank of the copies up to this number that may have dead entries, if there are any.
    pub fn outdated_up_to(&self, number: u64) -> Option<Rank> {
        let claims = self.0.lock();
        let outdated = claims
            .values()
            .filter(|it| it.number <= number && (it.is_revoked() || it.selection.has_purged()));
        outdated.map(|it| it.rank).min()
    }
}
