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
        Mark::InSync(count) => (digit(count.0), WARNING),
        Mark::UnderMinIsr(count) => (digit(count.0), BAD_CHIP),
        Mark::Leaderless => ('X', BAD_CHIP),
    }
}

/// The condition of a replica that does not lead.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Follower {
    /// There is no replica on the node.
    None,
    /// The replica has everything.
    InSync,
    /// The replica lags, in the steps of [`Mark::Behind`].
    Behind(u8),
    /// The node of the replica is down.
    Lost,
}

/// The sign of a follower in a replica grid.
pub fn follower(follower: Follower) -> (char, Style) {
    match follower {
        Follower::None => (' ', DIM),
        Follower::InSync => ('·', DIM),
        Follower::Behind(step) => (BEHIND[usize::from(step.clamp(1, 6)) - 1], WARNING),
        Follower::Lost => ('x', WARNING),
    }
}

fn digit(count: u8) -> char {
    char::from_digit(u32::from(count), 10).unwrap_or('+')
}
