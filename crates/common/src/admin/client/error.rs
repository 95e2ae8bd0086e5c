//! The errors of the admin client.

use crate::admin::Problem;

/// A failed attempt to reach one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Attempt {
    /// The node.
    pub url: String,
    /// Why it failed.
    pub cause: String,
}

/// Why a request got no usable response.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AdminError {
    /// No node could be reached.
    #[error("no node responds: {}; check that a node is running and that --admin or --config points to it", list(.0))]
    Unreachable(Vec<Attempt>),
    /// The key is missing or wrong.
    #[error("{url} does not accept the admin API key: {}; {}", .problem.detail, .problem.hint)]
    Unauthorized {
        /// The node.
        url: String,
        /// The problem that it returned.
        problem: Box<Problem>,
    },
    /// A node returned an error.
    #[error("{url} rejected the request: {}; {}", .problem.detail, .problem.hint)]
    Refused {
        /// The node.
        url: String,
        /// The problem that it returned.
        problem: Box<Problem>,
    },
    /// The response did not come from a Chronik admin API, or from one of another version.
    #[error(
        "{url} returned an invalid response: {reason}; check that it is the admin port of a Chronik node"
    )]
    BadAnswer {
        /// The node.
        url: String,
        /// What is wrong with the response.
        reason: String,
    },
    /// A change was sent and its response was lost, so it may or may not have been applied.
    #[error(
        "the response from {} was lost ({}){}; the change may have been applied: check with \"status\" and \"operation list\", or repeat the command, which is idempotent",
        .lost.url, .lost.cause, retried(.retry.as_deref())
    )]
    AnswerLost {
        /// The node, and how its response was lost.
        lost: Attempt,
        /// The error of the next node that was asked, if there was one.
        retry: Option<Box<AdminError>>,
    },
}

fn list(attempts: &[Attempt]) -> String {
    let told: Vec<_> = attempts.iter().map(|a| format!("{} ({})", a.url, a.cause)).collect();
    told.join(", ")
}

fn retried(error: Option<&AdminError>) -> String {
    error.map(|error| format!(", and then {error}")).unwrap_or_default()
}

impl AdminError {
    /// Returns the exit code of a command that ends because of this error.
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::Unreachable(_) => 3,
            Self::Unauthorized { .. } => 4,
            Self::Refused { .. } | Self::BadAnswer { .. } | Self::AnswerLost { .. } => 1,
        }
    }

    /// Whether a retry may succeed: no node was reachable, or none was ready to respond.
    pub fn is_passing(&self) -> bool {
        match self {
            Self::Unreachable(_) => true,
            Self::Refused { problem, .. } => problem.status >= 500,
            Self::Unauthorized { .. } | Self::BadAnswer { .. } | Self::AnswerLost { .. } => false,
        }
    }
}
