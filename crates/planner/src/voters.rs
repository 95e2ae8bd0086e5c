//! Chooses the brokers that vote in the metadata group.
//!
//! The voters are those that survive the loss of most racks, and then of most nodes. Of four brokers in three racks,
//! only three vote. Among equally good sets the largest wins, and then the one with the fewest changes.
//!
//! Must never: make a broker vote that is down, or leave fewer spare voters during an outage.

use crate::Tolerance;
use chronik_util::majority;

use super::Broker;

/// The most voters that the metadata group has. More would make every commit wait for more nodes.
pub const MAX_METADATA_VOTERS: usize = 7;

/// Returns the brokers that should be voters, in ascending order of id.
///
/// `current` are the present voters. One that is down is expected back, unless it is among the `failed` brokers.
pub fn metadata_voters(brokers: &[Broker], current: &[i32], failed: &[i32]) -> Vec<i32> {
    let is_current = |b: &Broker| current.contains(&b.id);
    let has_failed = |b: &Broker| !b.alive && failed.contains(&b.id);
    let eligible: Vec<&Broker> =
        brokers.iter().filter(|b| !b.draining && (b.alive || is_current(b))).collect();
    let kept: Vec<&Broker> = eligible.iter().copied().filter(|b| is_current(b)).collect();
    // A failed voter comes last in its rack, or last of all.
    let orders = [false, true].map(|is_last| {
        ranked(&eligible, |b, rack_use| {
            (is_last && has_failed(b), rack_use, has_failed(b), !is_current(b), !b.alive, b.id)
        })
    });
    let unchanged = (kept.len() <= MAX_METADATA_VOTERS).then_some(&kept[..]);
    let spare = |set: &[&Broker]| set.iter().filter(|b| b.alive).count().checked_sub(majority(set.len()));
    let is_safe =
        |set: &&[&Broker]| set.iter().all(|b| b.alive) || spare(set) >= unchanged.map_or(Some(0), spare);
    let score = |set: &&[&Broker]| {
        let all = Tolerance::of(set.iter().map(|b| &b.rack), majority(set.len()));
        let working =
            Tolerance::of(set.iter().filter(|b| !has_failed(b)).map(|b| &b.rack), majority(set.len()));
        // A rack that has failed as a whole keeps a voter, so that it counts from the moment of its return.
        (all.racks > 0, working, all, set.len(), set.iter().filter(|b| is_current(b)).count())
    };
    let sets = orders.iter().flat_map(|order| (1..=order.len()).map(|size| &order[..size]));
    let best = sets.chain(unchanged).filter(is_safe).max_by_key(score).unwrap_or_default();
    let mut voters: Vec<i32> = best.iter().map(|b| b.id).collect();
    voters.sort_unstable();
    voters
}

/// Takes the broker with the lowest key, up to [`MAX_METADATA_VOTERS`] times. `key` also gets the number of brokers
/// that have been taken from the same rack.
fn ranked<'b, K: Ord>(brokers: &[&'b Broker], key: impl Fn(&Broker, usize) -> K) -> Vec<&'b Broker> {
    let (mut left, mut taken) = (brokers.to_vec(), Vec::<&Broker>::new());
    while taken.len() < MAX_METADATA_VOTERS
        && let Some(best) = (0..left.len())
            .min_by_key(|i| key(left[*i], taken.iter().filter(|b| b.rack == left[*i].rack).count()))
    {
        taken.push(left.swap_remove(best));
    }
    taken
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// One letter for the rack of each broker. A capital one is down.
    fn brokers(layout: &str) -> Vec<Broker> {
        let broker = |(id, rack): (i32, char)| Broker {
            alive: rack.is_lowercase(),
            ..Broker::new(id, Some(rack.to_ascii_lowercase().into()))
        };
        (1..).zip(layout.chars()).map(broker).collect()
    }

    /// The first `count` brokers vote now.
    fn voters(layout: &str, count: i32, failed: &[i32]) -> Vec<i32> {
        metadata_voters(&brokers(layout), &(1..=count).collect::<Vec<_>>(), failed)
    }

    #[test]
    fn in_one_rack_up_to_seven_brokers_vote_and_further_ones_change_nothing() {
        assert_eq!(voters("aa", 1, &[]), [1, 2]);
        assert_eq!(voters("aaaa", 3, &[]), [1, 2, 3, 4]);
        assert_eq!(voters("aaaaaaaaa", 0, &[]), [1, 2, 3, 4, 5, 6, 7]);
        let current = [2, 4, 5, 6, 8, 9, 10];
        assert_eq!(metadata_voters(&brokers("aaaaaaaaaa"), &current, &[]), current);
    }

    #[test]
    fn no_rack_keeps_half_of_the_voters() {
        assert_eq!(voters("abca", 4, &[]), [1, 2, 3]);
        assert_eq!(voters("abcaaabbbccc", 7, &[]), [1, 2, 3, 4, 5, 7, 10]);
        assert_eq!(voters("aaaaaabbb", 9, &[]), [1, 2, 3, 4, 7, 8, 9]);
    }

    #[test]
    fn a_voter_that_is_being_removed_is_replaced_in_the_rack_used_least() {
        let mut all = brokers("aaaaaaaab");
        all[1].draining = true;
        assert_eq!(metadata_voters(&all, &[1, 2, 3, 4, 5, 6, 7], &[]), [1, 3, 4, 5, 6, 7, 9]);
    }

    #[test]
    fn a_voter_that_is_down_stays_until_it_has_failed() {
        assert_eq!(voters("aaAa", 3, &[]), [1, 2, 3, 4]);
        assert_eq!(voters("aaAa", 2, &[]), [1, 2, 4]);
        assert_eq!(voters("Abca", 3, &[]), [1, 2, 3]);
        assert_eq!(voters("Abca", 3, &[1]), [2, 3, 4]);
        assert_eq!(voters("aaaAA", 5, &[4, 5]), [1, 2, 3]);
    }

    #[test]
    fn an_outage_costs_no_spare_voter_and_no_rack() {
        assert_eq!(voters("abC", 3, &[3]), [1, 2, 3]);
        assert_eq!(voters("aaabC", 5, &[]), [1, 2, 3, 4, 5]);
        assert!(voters("abCabCabCabC", 7, &[3, 6, 9, 12]).contains(&3));
    }

    proptest! {
        #[test]
        fn no_set_of_voters_tolerates_more(layout in "[a-e]{1,9}", count in 0..9) {
            let tolerance = |ids: Vec<i32>| {
                Tolerance::of(ids.iter().map(|id| layout.as_bytes()[*id as usize - 1]), majority(ids.len()))
            };
            let sets = (1u32..1 << layout.len()).filter(|set| set.count_ones() <= 7);
            let best = sets.map(|set| tolerance((1..=9).filter(|id| set >> (id - 1) & 1 == 1).collect())).max();
            prop_assert_eq!(Some(tolerance(voters(&layout, count, &[]))), best);
        }

        #[test]
        fn the_voters_settle(layout in "a[a-dA-C]{0,12}", count in 1..9, failed in prop::collection::vec(1..13, 0..6)) {
            let next = |current: &Vec<i32>| Some(metadata_voters(&brokers(&layout), current, &failed));
            let settled = std::iter::successors(Some((1..=count).collect::<Vec<_>>()), next).nth(5).unwrap();
            prop_assert_eq!(next(&settled), Some(settled));
        }
    }
}
