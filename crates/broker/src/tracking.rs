//! Proposes changes of the metadata so that the audit log gets the exact values that they replace.
//!
//! The values come from the state machine, because this node's image may lag and other changes may be concurrent.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_cluster::ProposalError;
use chronik_history::{ExactChange, exact};
use chronik_metadata::{Command, Outcome, REVISION_LEVEL, Revision};

use crate::context::Context;

impl Context {
    /// Proposes a command. If it can be tracked, [reports](exact::report) a revision for each of its subjects.
    pub(crate) async fn propose_tracked(
        &self,
        command: Command,
        timeout: Duration,
    ) -> Result<Outcome, ProposalError> {
        let Some(subjects) = command.subjects().filter(|_| self.metadata.image().level() >= REVISION_LEVEL)
        else {
            return self.metadata.propose(command, timeout).await;
        };
        match self.metadata.propose(Command::Tracked { command: Box::new(command) }, timeout).await? {
            Outcome::Tracked { outcome, revisions } => {
                let mut changed: BTreeMap<_, _> =
                    revisions.into_iter().map(|r| (r.subject, r.values)).collect();
                for subject in subjects.into_keys() {
                    let values = changed.remove(&subject).unwrap_or_default();
                    exact::report(ExactChange::Metadata(Revision { subject, values }));
                }
                Ok(*outcome)
            }
            outcome => Ok(outcome),
        }
    }
}
