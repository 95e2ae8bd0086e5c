//! The signs and colours for the marks of partitions. All signs differ in shape too, for terminals without colours.

use ratatui::style::Style;

use super::theme::{ACCENT, BAD_CHIP, DIM, GOOD, WARNING};
use crate::state::marks::Mark;

const SHADES: [char; 4] = ['░', '▒', '▓', '█'];
const BEHIND: [char; 6] = ['▁', '▂', '▃', '▄', '▅', '▆'];

/// The sign of a mark.
pub fn sign(mark: Mark) -> (char, Style) {
    match mark {
        Mark::Load(shade) => (SHADES[usize::from(shade.min(3))], GOOD),
        Mark::Moving => ('>', ACCENT),
        Mark::Behind(step) => (BEHIND[usize::from(step.clamp(1, 6)) - 1], WARNING),
        Mark::UnderReplicated => ('▞', WARNING),
        Mark::UnderMinIsr => ('!', BAD_CHIP),
        Mark::Leaderless => ('X', BAD_CHIP),
    }
}

/// What a node has of a partition, in a replica grid. If a cell stands for several partitions, it shows the last of
/// their variants.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Replica {
    /// There is no replica on the node.
    None,
    /// A read replica that keeps up.
    ReadOnly,
    /// A follower that is in sync.
    InSync,
    /// The leader, with the shade of [`Mark::Load`].
    Leader(u8),
    /// A replica that is being added.
    Adding,
    /// A follower that lags, in the steps of [`Mark::Behind`].
    Behind(u8),
    /// The node of the replica is down.
    Offline,
    /// The preferred leader of a partition that has no leader.
    Leaderless,
}

impl Replica {
    /// Returns the sign in a replica grid.
    pub fn sign(self) -> (char, Style) {
        match self {
            Self::None => (' ', DIM),
            Self::ReadOnly => ('r', DIM),
            Self::InSync => ('·', DIM),
            Self::Leader(shade) => sign(Mark::Load(shade)),
            Self::Adding => sign(Mark::Moving),
            Self::Behind(step) => sign(Mark::Behind(step)),
            Self::Offline => ('x', WARNING),
            Self::Leaderless => sign(Mark::Leaderless),
        }
    }
}
