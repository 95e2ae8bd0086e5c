//! How many failures a Raft group survives.

/// How many racks, or how many nodes, can fail in the worst case. Racks come first in the order.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Tolerance {
    /// The number of racks.
    pub racks: usize,
    /// The number of nodes.
    pub nodes: usize,
}

impl Tolerance {
    /// Takes the rack of each working voter, and the number of voters that must remain.
    pub fn of<R: Ord>(racks: impl IntoIterator<Item = R>, required: usize) -> Self {
        let mut racks: Vec<R> = racks.into_iter().collect();
        racks.sort_unstable();
        let mut sizes: Vec<usize> = racks.chunk_by(R::eq).map(<[R]>::len).collect();
        sizes.sort_unstable();
        let nodes = racks.len().saturating_sub(required);
        let losses = sizes.iter().rev().scan(nodes, |spare, size| {
            *spare = spare.checked_sub(*size)?;
            Some(())
        });
        Self { racks: losses.count(), nodes }
    }

    /// The tolerance of the best placement of this many voters in racks of these sizes.
    pub fn best(rack_sizes: &[usize], voters: usize, required: usize) -> Self {
        let round = |taken| (0..rack_sizes.len()).filter(move |rack| rack_sizes[*rack] > taken);
        Self::of((0..voters).flat_map(round).take(voters), required)
    }
}

#[cfg(test)]
mod tests {
    use chronik_util::majority;

    use super::*;

    #[test]
    fn the_largest_racks_fail_first() {
        let cases =
            [("a", 0, 0), ("ab", 0, 0), ("abc", 1, 1), ("abca", 0, 1), ("abcab", 1, 2), ("abcde", 2, 2)];
        for (layout, racks, nodes) in cases {
            assert_eq!(Tolerance::of(layout.chars(), majority(layout.len())), Tolerance { racks, nodes });
        }
        assert_eq!(Tolerance::of("a".chars(), 2), Tolerance::default());
    }

    #[test]
    fn small_racks_limit_the_best_placement() {
        assert_eq!(Tolerance::best(&[9, 1, 1], 3, 2), Tolerance { racks: 1, nodes: 1 });
        assert_eq!(Tolerance::best(&[9, 1, 1], 5, 3), Tolerance { racks: 0, nodes: 2 });
        assert_eq!(Tolerance::best(&[9, 2, 1], 5, 3), Tolerance { racks: 1, nodes: 2 });
    }
}
