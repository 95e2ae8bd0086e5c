//! Proposes changes of the metadata so that the audit log gets the exact values that they replace, and knows
//! whether they are destructive.
//!
//! The values come from the state machine, because this node's image may lag and other changes may be concurrent.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_admin_types::v1::Hazards;
use chronik_cluster::ProposalError;
use chronik_history::{Consequences, ExactChange, destructive, redundancy};
use chronik_metadata::{Command, Outcome, Revision};
use uuid::Uuid;

use crate::base::context::Context;

impl Context {
    /// Adds the hazards of a command or of its dry run to its consequences. Returns the topics whose records are at
    /// risk.
    pub fn classify(&self, command: &Command, consequences: &Consequences) -> BTreeMap<Uuid, Hazards> {
        let (image, defaults) = (self.metadata.image(), self.topic_defaults());
        consequences.add_hazards(redundancy::of_settings(&image, command, &defaults));
        let at_risk = destructive::of_settings(&image, command, &defaults);
        consequences.add_hazards(at_risk.values().flatten().copied());
        at_risk
    }

    /// Proposes a command. If it can be tracked, its consequences get a revision for each of its subjects.
    pub async fn propose_tracked(
        &self,
        command: Command,
        timeout: Duration,
        consequences: &Consequences,
    ) -> Result<Outcome, ProposalError> {
        let at_risk = self.classify(&command, consequences);
        let Some(subjects) = command.subjects() else {
            return self.metadata.propose(command, timeout).await;
        };
        let mut logs = if at_risk.is_empty() { None } else { Some(Box::pin(self.log_marks(at_risk)).await) };
        match self.metadata.propose(Command::Tracked { command: Box::new(command) }, timeout).await? {
            Outcome::Tracked { outcome, revisions } => {
                let mut changed: BTreeMap<_, _> =
                    revisions.into_iter().map(|r| (r.subject, r.values)).collect();
                for subject in subjects.into_keys() {
                    let values = changed.remove(&subject).unwrap_or_default();
                    let revision = Revision { subject, values };
                    consequences.add_exact(match logs.take().filter(|_| !revision.values.is_empty()) {
                        Some(logs) => ExactChange::Destructive { revision, logs },
                        None => ExactChange::Metadata(revision),
                    });
                }
                Ok(*outcome)
            }
            outcome => Ok(outcome),
        }
    }
}
