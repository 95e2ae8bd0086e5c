//! Why a command could not do what it was asked.

use chronik_admin_types::{ErrorCode, Problem};
use chronik_config::ConfigError;
use chronik_util::screen::{visible, visible_lines};
use serde::Serialize;

use super::present::structured;
use super::{Output, Suggestions};
use crate::admin::client::AdminError;

/// Why a command could not do what it was asked.
#[derive(Debug, thiserror::Error)]
pub enum CommandError {
    /// The configuration has a mistake.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// An argument or variable cannot be used.
    #[error("{0}")]
    Usage(String),
    /// No API key is configured.
    #[error("there is no admin API key; {0}")]
    NoKey(String),
    /// The user declined to confirm.
    #[error("{0}; nothing was changed")]
    NotConfirmed(String),
    /// The request failed on every node.
    #[error(transparent)]
    Admin(#[from] AdminError),
    /// Something other than a Chronik node did not respond as it should.
    #[error("{text}")]
    Foreign {
        /// What happened, and what to do.
        text: String,
        /// A stable code for programs.
        code: ErrorCode,
        /// The exit code.
        exit_code: u8,
    },
    /// Something failed that should never fail.
    #[error("{0}")]
    Internal(String),
}

impl CommandError {
    /// Reports an error as a mistake in the command line.
    pub fn usage(error: impl ToString) -> Self {
        Self::Usage(error.to_string())
    }

    /// Returns the exit code, from which scripts learn the kind of failure.
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::Config(error) => error.exit_code(),
            Self::Usage(_) => 2,
            Self::NoKey(_) => 4,
            Self::Admin(error) => error.exit_code(),
            Self::Foreign { exit_code, .. } => *exit_code,
            Self::NotConfirmed(_) | Self::Internal(_) => 1,
        }
    }

    /// Returns the text for standard error: a line for people or, with `-o json` and `-o yaml`, an envelope of kind
    /// `Problem`.
    pub(super) fn render(&self, program: &str, output: Output, suggestions: &Suggestions) -> String {
        let text = format!("{program}: {}", suggestions.text(&self.to_string()));
        // What nodes and other servers report may quote any name, and is always one line.
        let is_foreign = matches!(self, Self::Admin(_) | Self::Foreign { .. } | Self::NotConfirmed(_));
        let line = if is_foreign { visible(&text) } else { visible_lines(&text) }.into_owned() + "\n";
        match output {
            Output::Json | Output::Yaml => {
                let mut view = self.problem();
                for text in [&mut view.problem.detail, &mut view.problem.hint] {
                    *text = suggestions.text(text);
                }
                structured(output, "Problem", &view).unwrap_or(line)
            }
            Output::Table | Output::Wide | Output::Name => line,
        }
    }

    /// Returns the problem that a node reported. An error that did not come from a node gets the same form, with status
    /// 0.
    fn problem(&self) -> ProblemView {
        let own = |code| Problem::new(0, code, "The command failed", self.to_string(), "");
        let problem = match self {
            Self::Admin(AdminError::Refused { problem, .. } | AdminError::Unauthorized { problem, .. }) => {
                Problem::clone(problem)
            }
            Self::Admin(AdminError::Unreachable(_)) => own(ErrorCode::Unreachable),
            Self::Admin(AdminError::InvalidResponse { .. }) => own(ErrorCode::BadAnswer),
            Self::Admin(AdminError::ResponseLost { .. }) => own(ErrorCode::AnswerLost),
            Self::Admin(AdminError::Interrupted) => own(super::interruption::CODE.into()),
            Self::Config(_) => own(ErrorCode::BadConfiguration),
            Self::Usage(_) => own(ErrorCode::Usage),
            Self::NoKey(_) => own(ErrorCode::NoKey),
            Self::NotConfirmed(_) => own(ErrorCode::NotConfirmed),
            Self::Foreign { code, .. } => own(code.clone()),
            Self::Internal(_) => own(ErrorCode::Internal),
        };
        ProblemView { problem, exit_code: self.exit_code() }
    }
}

/// The problem has a name of its own in the envelope, next to the exit code.
#[derive(Debug, Serialize)]
struct ProblemView {
    problem: Problem,
    exit_code: u8,
}
