//! Ranges of versions, by which two sides that were built at different times find out what both know.

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The remedy for a node whose version is too old for a rolling upgrade.
pub const UPGRADE_REMEDY: &str =
    "upgrade all nodes to 2.6 first, or stop all nodes and start them with the new version";

/// The versions of something that one side knows: all from the oldest to the newest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct VersionRange {
    /// The oldest.
    pub oldest: u32,
    /// The newest.
    pub newest: u32,
}

impl VersionRange {
    /// One version.
    pub const fn only(version: u32) -> Self {
        Self { oldest: version, newest: version }
    }

    /// Whether the range contains the version.
    pub fn contains(self, version: u32) -> bool {
        (self.oldest..=self.newest).contains(&version)
    }

    /// Returns the versions that both sides know; `None` if there are none.
    pub fn common(self, other: Self) -> Option<Self> {
        let common = Self { oldest: self.oldest.max(other.oldest), newest: self.newest.min(other.newest) };
        (common.oldest <= common.newest).then_some(common)
    }
}

impl fmt::Display for VersionRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self { oldest, newest } if oldest == newest => write!(f, "{newest}"),
            Self { oldest, newest } => write!(f, "{oldest} to {newest}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_sides_have_in_common_what_both_know() {
        let range = |oldest, newest| VersionRange { oldest, newest };
        for (one, other, common) in [
            (range(1, 3), range(2, 5), Some(range(2, 3))),
            (range(1, 9), range(4, 4), Some(range(4, 4))),
            (range(2, 2), range(2, 2), Some(range(2, 2))),
            (range(1, 2), range(3, 4), None),
        ] {
            assert_eq!((one.common(other), other.common(one)), (common, common), "{one} and {other}");
        }
        assert!(range(1, 3).contains(3) && !range(1, 3).contains(4));
        assert_eq!((range(1, 3).to_string(), range(2, 2).to_string()), ("1 to 3".into(), "2".into()));
    }
}
