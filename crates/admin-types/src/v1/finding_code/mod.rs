//! The properties of a finding's code, and its text. The codes themselves are in `table`.

mod table;

use std::fmt;

use super::Severity;
pub use table::FindingCode;

/// The evidence for a finding. A check that has not read it cannot end the finding.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FindingSource {
    /// The metadata and gossip, which every node has without a poll.
    Local,
    /// The reports of the nodes, or the running operation, which is read with them.
    NodeReports,
    /// The lags of consumer groups and share groups. A report lacks them if their lookup was too slow.
    GroupLags,
    /// The reports of Raft groups, which the periodic poll usually omits.
    RaftReports,
    /// The check whether nodes can be stopped. Health never has such a finding.
    CanStop,
}

/// The part of a finding that a caller sees who is bound to a principal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FindingVisibility {
    /// All of it, because its text names only nodes.
    Whole,
    /// The finding that results from the visible partitions.
    OwnPartitions,
    /// The finding that results from the visible groups.
    OwnGroups,
    /// The code and the severity of a warning or a critical finding, which explain the verdict.
    CodeOnly,
}

impl FindingCode {
    /// Returns the code as JSON, metrics and events spell it.
    pub fn as_str(&self) -> &str {
        match self {
            Self::Unknown(name) => name,
            known => known.into(),
        }
    }

    /// Returns the usual severity. Some findings have another one in the cases that their comments name.
    pub fn severity(&self) -> Severity {
        self.row().0
    }

    /// Returns the evidence that the finding needs.
    pub fn source(&self) -> FindingSource {
        self.row().1
    }

    /// Returns the part of the finding that a bound caller sees.
    pub fn visibility(&self) -> FindingVisibility {
        self.row().2
    }

    /// Whether each cluster link can have a finding with this code.
    pub fn is_about_link(&self) -> bool {
        use FindingCode::{
            Link, LinkFailing, LinkOvertaken, LinkRestored, LinkSourceWritten, LinkStopped, LinkUnverified,
        };
        matches!(
            self,
            Link | LinkFailing
                | LinkOvertaken
                | LinkRestored
                | LinkSourceWritten
                | LinkStopped
                | LinkUnverified
        )
    }

    /// Whether the finding is about fault tolerance. Such findings do not change the verdict.
    pub fn is_about_tolerance(&self) -> bool {
        matches!(self, Self::RackToleranceReduced | Self::NoFaultTolerance | Self::TooFewRacks)
    }
}

impl fmt::Display for FindingCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl From<&str> for FindingCode {
    fn from(name: &str) -> Self {
        serde_json::from_value(name.into()).unwrap_or_else(|_| Self::Unknown(name.to_owned()))
    }
}

impl PartialEq<&str> for FindingCode {
    fn eq(&self, name: &&str) -> bool {
        self.as_str() == *name
    }
}

#[cfg(test)]
mod tests;
