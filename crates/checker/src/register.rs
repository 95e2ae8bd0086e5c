//! Whether a register was linearizable: at each moment it has one value, that of the newest write.
//!
//! For values that were written once, the check is exact and costs no more than sorting. Each such value was
//! held at least from the earliest end of an access to it until the latest start of one. Two values cannot be
//! held at once, and no access to another value fits in between (Gibbons and Korach, "Testing Shared
//! Memories"). If a value was written more than once, a read cannot be matched to a write. Only necessary
//! conditions are then checked: there are no false positives, but a violation may be missed.

use crate::marks::{Mark, Marks};

/// How many values are tried as the initial value. A correct history has no more candidates than writes in
/// flight at its start.
const POSSIBLE_INITIALS: usize = 100;

/// A write, or a read with its response.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Access<V> {
    pub value: V,
    pub is_write: bool,
    pub began: u64,
    /// `u64::MAX` for a write that may happen at any time, or never.
    pub ended: u64,
    /// The operation. `None` for the write that stands for what was there before the run.
    pub by: Option<usize>,
}

/// What no register could have answered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Contradiction<V> {
    /// A value was read before any client had written it.
    Unwritten(V),
    /// A value was still there after another had replaced it.
    Outdated(V, V),
}

/// A contradiction, with the operations that show it.
pub(crate) type Counterexample<V> = (Contradiction<V>, Vec<usize>);

/// The accesses that show for how long a value was held.
struct Held<V> {
    value: V,
    /// The access that ended first.
    since: Access<V>,
    /// The access that began last.
    until: Access<V>,
}

/// Judges all accesses to one register. `initial`: its value before the run, if that is known. If not, the value counts with which the
/// least is wrong.
pub(crate) fn judge<V: Copy + Ord>(accesses: Vec<Access<V>>, initial: Option<V>) -> Vec<Counterexample<V>> {
    if initial.is_some() {
        return contradictions(accesses, initial);
    }
    let mut found = contradictions(accesses.clone(), None);
    for value in possible_initials(&accesses) {
        if found.is_empty() {
            break;
        }
        let others = contradictions(accesses.clone(), Some(value));
        if others.len() < found.len() {
            found = others;
        }
    }
    found
}

/// Returns the values that were read before any write had certainly replaced what was there before the run.
fn possible_initials<V: Copy + Ord>(accesses: &[Access<V>]) -> Vec<V> {
    let writes = accesses.iter().filter(|access| access.is_write);
    let replaced = writes.map(|write| write.ended).min().unwrap_or(u64::MAX);
    let mut reads: Vec<_> =
        accesses.iter().filter(|access| !access.is_write && access.began <= replaced).collect();
    reads.sort_by_key(|read| (read.value, read.ended));
    reads.dedup_by_key(|read| read.value);
    reads.sort_by_key(|read| read.ended);
    reads.iter().map(|read| read.value).take(POSSIBLE_INITIALS).collect()
}

fn contradictions<V: Copy + Ord>(mut accesses: Vec<Access<V>>, initial: Option<V>) -> Vec<Counterexample<V>> {
    // The moment 0 is before the run.
    for access in &mut accesses {
        access.began += 1;
        access.ended = access.ended.saturating_add(1);
    }
    accesses.extend(initial.map(|value| Access { value, is_write: true, began: 0, ended: 0, by: None }));
    accesses.sort_by_key(|access| (access.value, access.began));
    let writes = newest_writes(&accesses);
    let mut found = Vec::new();
    let (mut held, mut others) = (Vec::new(), Vec::new());
    for cluster in accesses.chunk_by(|one, other| one.value == other.value) {
        found.extend(too_early(cluster));
        match cluster.iter().filter(|access| access.is_write).count() {
            0 => (),
            1 => {
                let Some(zone) = zone(cluster) else { continue };
                if zone.since.ended < zone.until.began { held.push(zone) } else { others.push(zone) }
            }
            _ => {
                found.extend(
                    cluster.iter().filter_map(|access| outdated(access, cluster, &writes, &accesses)),
                );
                others.extend(cluster.iter().map(|&a| Held { value: a.value, since: a, until: a }));
            }
        }
    }
    found.extend(overlaps(held, &others));
    found
}

/// The reads of a value that ended before any write of it began. `cluster` is ordered by the beginning.
fn unwritten<V>(cluster: &[Access<V>]) -> impl Iterator<Item = &Access<V>> {
    let written = cluster.iter().find(|access| access.is_write).map(|write| write.began);
    cluster.iter().filter(move |read| !read.is_write && written.is_none_or(|began| read.ended < began))
}

fn too_early<V: Copy>(cluster: &[Access<V>]) -> Option<Counterexample<V>> {
    unwritten(cluster)
        .next()
        .map(|read| (Contradiction::Unwritten(read.value), read.by.into_iter().collect()))
}

/// For each moment, the latest beginning among the writes that had ended by then. What was written before it is replaced. The mark's
/// `by` is the position of the access.
fn newest_writes<V>(accesses: &[Access<V>]) -> Marks {
    let writes = accesses.iter().enumerate().filter(|(_, access)| access.is_write && access.ended < u64::MAX);
    writes.map(|(by, write)| Mark { since: write.ended, level: write.began, by }).collect()
}

/// Returns how long a value was held that was written once. `None`: perhaps it never was.
fn zone<V: Copy>(cluster: &[Access<V>]) -> Option<Held<V>> {
    let since = *cluster.iter().min_by_key(|access| access.ended)?;
    let until = *cluster.iter().max_by_key(|access| access.began)?;
    (since.ended < u64::MAX).then_some(Held { value: since.value, since, until })
}

/// A read of a value whose every write was replaced before the read began.
fn outdated<V: Copy>(
    read: &Access<V>,
    cluster: &[Access<V>],
    writes: &Marks,
    accesses: &[Access<V>],
) -> Option<Counterexample<V>> {
    let newest = writes.before(read.began).filter(|_| !read.is_write)?;
    let mut written = cluster.iter().filter(|access| access.is_write && access.began <= read.ended);
    let replacing = accesses[newest.by];
    (!written.any(|write| write.ended >= newest.level)).then(|| {
        let operations = replacing.by.into_iter().chain(read.by).collect();
        (Contradiction::Outdated(read.value, replacing.value), operations)
    })
}

/// Finds the values that were held while another was.
fn overlaps<V: Copy + Ord>(mut held: Vec<Held<V>>, others: &[Held<V>]) -> Vec<Counterexample<V>> {
    held.sort_by_key(|zone| zone.since.ended);
    let mut found = Vec::new();
    let mut longest: Option<&Held<V>> = None;
    for zone in &held {
        match longest {
            Some(earlier) if earlier.until.began > zone.since.ended => found.push(back(earlier, zone)),
            _ => (),
        }
        if longest.is_none_or(|longest| zone.until.began > longest.until.began) {
            longest = Some(zone);
        }
    }
    for other in others {
        let (began, ended) = (other.until.began, other.since.ended);
        let before = held.partition_point(|zone| zone.since.ended < began);
        match held[..before].last() {
            Some(zone) if zone.until.began > ended && zone.value != other.value => {
                found.push(back(zone, other));
            }
            _ => (),
        }
    }
    found
}

fn back<V: Copy>(earlier: &Held<V>, later: &Held<V>) -> Counterexample<V> {
    let shown = [earlier.since, later.since, later.until, earlier.until];
    (
        Contradiction::Outdated(earlier.value, later.value),
        shown.iter().filter_map(|access| access.by).collect(),
    )
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    /// What the register had before the run.
    const INITIAL: u8 = 0;

    fn accesses() -> impl Strategy<Value = Vec<Access<u8>>> {
        let access = (any::<bool>(), 0u8..4, 0u64..12, 0u64..6, 0..4);
        let access = access.prop_map(|(is_write, value, began, lasted, completed)| {
            let ended = if is_write && completed == 0 { u64::MAX } else { began + lasted };
            Access { value, is_write, began, ended, by: Some(0) }
        });
        vec(access, 1..8)
    }

    /// Tries all orders.
    fn is_linearizable(value: u8, accesses: &[Access<u8>]) -> bool {
        let first_end = accesses.iter().map(|access| access.ended).min().unwrap_or(u64::MAX);
        // The remaining writes may never have happened.
        first_end == u64::MAX
            || accesses.iter().enumerate().any(|(index, next)| {
                let mut others = accesses.to_vec();
                others.remove(index);
                next.began <= first_end
                    && (next.is_write || next.value == value)
                    && is_linearizable(next.value, &others)
            })
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(5_000))]

        #[test]
        fn of_values_that_were_written_once_it_finds_exactly_what_is_not_linearizable(mut accesses in accesses()) {
            let mut written = vec![INITIAL];
            for access in accesses.iter_mut().filter(|access| access.is_write) {
                if written.contains(&access.value) {
                    access.is_write = false;
                    access.ended = access.ended.min(access.began + 3);
                }
                written.push(access.value);
            }
            prop_assert_eq!(judge(accesses.clone(), Some(INITIAL)).is_empty(), is_linearizable(INITIAL, &accesses));
        }

        #[test]
        fn it_reports_no_false_contradiction(accesses in accesses()) {
            let found = judge(accesses.clone(), Some(INITIAL));
            prop_assert!(found.is_empty() || !is_linearizable(INITIAL, &accesses), "{found:?}");
        }

        #[test]
        fn what_was_there_before_the_run_need_not_be_known(accesses in accesses(), initial in 0u8..5) {
            let found = judge(accesses.clone(), None);
            prop_assert!(found.is_empty() || !is_linearizable(initial, &accesses), "{found:?}");
        }
    }
}
