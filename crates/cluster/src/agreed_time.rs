//! Computes the time that a majority of the nodes supports.
//!
//! Every majority has a correct clock if only a minority is wrong. So the true time is not before the latest time
//! that a majority of the clocks has reached, and not after the earliest time that a majority has not passed. With
//! three readings of three, both are the median. With two, they are the two readings.
//!
//! The agreed time stays where it is unless it is outside these bounds. All times here are offsets from this node's
//! monotonic clock, so without a majority the agreed time advances with that clock.
//!
//! Must never: read a clock, or move the agreed time to where only a minority of the clocks is.

use chronik_util::clock::Bounds;

/// A node's response, as offsets from this node's monotonic clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reading {
    /// Its machine's clock.
    pub clock: Bounds,
    /// Its agreed time, if it has one.
    pub agreed: Option<Bounds>,
}

impl Reading {
    /// Converts the times of a response, which were read at some moment of the `call` by the monotonic clock.
    pub fn new(clock_ms: i64, agreed: Option<Bounds>, call: Bounds) -> Self {
        let offsets = |times: Bounds| Bounds {
            earliest: times.earliest.saturating_sub(call.latest),
            latest: times.latest.saturating_sub(call.earliest),
        };
        Self { clock: offsets(Bounds { earliest: clock_ms, latest: clock_ms }), agreed: agreed.map(offsets) }
    }
}

/// Returns the agreed time after these readings, which are from different ones of the cluster's `nodes` and
/// include this node's own.
pub fn agree(before: Option<Bounds>, readings: &[Reading], nodes: usize) -> Option<Bounds> {
    // After a restart, the agreed time of another node decides between clocks that disagree.
    let reported = readings.iter().filter_map(|reading| reading.agreed);
    let known = before.into_iter().chain(reported).reduce(|known, other| clamp(other, known));
    match (known, supported(readings, nodes)) {
        (Some(known), Some(supported)) => Some(clamp(known, supported)),
        (known, supported) => known.or(supported),
    }
}

/// The bounds that the clocks of a majority set; `None` if no majority has responded.
fn supported(readings: &[Reading], nodes: usize) -> Option<Bounds> {
    let last_of_majority = nodes.max(readings.len()) / 2;
    let (mut reached, mut not_passed): (Vec<i64>, Vec<i64>) =
        readings.iter().map(|reading| (reading.clock.earliest, reading.clock.latest)).unzip();
    reached.sort_unstable_by(|a, b| b.cmp(a));
    not_passed.sort_unstable();
    Some(Bounds { earliest: *reached.get(last_of_majority)?, latest: *not_passed.get(last_of_majority)? })
}

/// The part of `bounds` within `limits`, or the nearer limit if they do not overlap.
fn clamp(bounds: Bounds, limits: Bounds) -> Bounds {
    let limited = |time: i64| time.max(limits.earliest).min(limits.latest);
    Bounds { earliest: limited(bounds.earliest), latest: limited(bounds.latest) }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEN_YEARS: i64 = 3653 * 86_400_000;

    fn at(time: i64) -> Bounds {
        Bounds { earliest: time, latest: time }
    }

    fn clocks(times: &[i64]) -> Vec<Reading> {
        times.iter().map(|time| Reading { clock: at(*time), agreed: None }).collect()
    }

    #[test]
    fn no_minority_moves_the_agreed_time_whichever_nodes_respond() {
        for nodes in 2..=7_usize {
            // Each node is silent, correct, behind or ahead.
            for case in 0..4_usize.pow(nodes as u32) {
                let state =
                    |node| [None, Some(0), Some(-TEN_YEARS), Some(TEN_YEARS)][(case >> (2 * node)) & 3];
                let times: Vec<i64> = (0..nodes).filter_map(state).collect();
                if 2 * times.iter().filter(|time| **time != 0).count() > nodes {
                    continue;
                }
                assert_eq!(agree(Some(at(0)), &clocks(&times), nodes), Some(at(0)), "{times:?} of {nodes}");
                let first = agree(None, &clocks(&times), nodes);
                assert_eq!(first.is_some(), 2 * times.len() > nodes);
                assert!(first.is_none_or(|it| it.earliest <= 0 && 0 <= it.latest), "{times:?} of {nodes}");
            }
        }
    }

    #[test]
    fn a_majority_corrects_the_date_in_both_directions() {
        for date in [-TEN_YEARS, TEN_YEARS] {
            assert_eq!(agree(Some(at(0)), &clocks(&[0, date, date]), 3), Some(at(date)));
            assert_eq!(agree(Some(at(0)), &clocks(&[date, date]), 2), Some(at(date)));
            assert_eq!(agree(Some(at(0)), &clocks(&[date]), 1), Some(at(date)));
        }
    }

    #[test]
    fn two_clocks_that_disagree_at_a_start_leave_the_time_open_until_a_third_decides() {
        let open = agree(None, &clocks(&[0, TEN_YEARS]), 3);
        assert_eq!(open, Some(Bounds { earliest: 0, latest: TEN_YEARS }));
        assert_eq!(agree(open, &clocks(&[0, TEN_YEARS, 0]), 3), Some(at(0)));
    }

    #[test]
    fn a_node_that_starts_with_a_wrong_clock_takes_the_agreed_time_of_another() {
        let readings = [clocks(&[-TEN_YEARS])[0], Reading { clock: at(0), agreed: Some(at(0)) }];
        for nodes in [2, 3, 12] {
            assert_eq!(agree(None, &readings, nodes), Some(at(0)));
        }
    }

    #[test]
    fn the_agreed_time_of_another_node_does_not_replace_this_nodes() {
        let other = Reading { clock: at(TEN_YEARS), agreed: Some(at(TEN_YEARS)) };
        assert_eq!(agree(Some(at(0)), &[clocks(&[0])[0], other], 3), Some(at(0)));
    }

    #[test]
    fn slow_responses_do_not_move_the_agreed_time() {
        let slow = Reading::new(1_100, None, Bounds { earliest: 100, latest: 4_100 });
        assert_eq!(slow.clock, Bounds { earliest: -3_000, latest: 1_000 });
        assert_eq!(agree(Some(at(1_000)), &[slow, slow], 3), Some(at(1_000)));
    }
}
