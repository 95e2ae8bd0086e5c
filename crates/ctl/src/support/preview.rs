//! Shows what a change would do before it is made. The node decides whether the change is destructive.
//!
//! Must never: let an unconfirmed change pass if it has a hazard or its dry run has failed, or write to standard error
//! before an error that a script parses.

use chronik_admin_types::v1::{DependantList, Hazard, Hazards};
use chronik_common::admin::command::{CommandError, Report};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_util::screen::width;
use serde::Serialize;

use super::call::Call;
use super::confirm::{ChangeArgs, Risk};
use super::dependants::WithDependants;
use super::time;
use crate::support::table::wrapped;

/// The end of the output of a dry run.
pub(crate) const DRY_RUN: &str = "\nNothing was changed: this was a dry run.\n";

/// The rendered dry run of a change.
pub(crate) struct Preview {
    pub text: String,
    /// Whether it found records that would be deleted.
    pub deletes_records: bool,
    /// Whether the change needs a confirmation even without a hazard, such as for its dependants.
    pub needs_consent: bool,
}

/// Lets a change pass, or returns why not. If the change is destructive, a user sees its preview and has to confirm,
/// and a script needs `--yes`.
pub(crate) async fn review(
    call: &Call<'_>,
    client: &AdminClient,
    change: &ChangeArgs,
    what: &str,
    dry_run: impl AsyncFnOnce(&AdminClient) -> Result<Preview, AdminError>,
) -> Result<(), CommandError> {
    if !call.decides(change) {
        call.pass(change, what, Risk::Harmless)?;
        if change.dry_run || change.yes {
            return Ok(());
        }
    }
    let (Preview { text, deletes_records, needs_consent }, hazards) = client.with_hazards(dry_run).await?;
    let is_destructive = deletes_records || needs_consent || !hazards.is_empty();
    if !is_destructive && !call.is_protected() {
        return call.pass(change, what, Risk::Harmless);
    }
    let (what, text) = if deletes_records {
        (format!("{what} and delete records"), text)
    } else {
        (what.to_owned(), text + &later_losses(&hazards))
    };
    call.pass_previewed(change, &what, if is_destructive { Risk::Destructive } else { Risk::Harmless }, &text)
}

/// Begins the output of a dry run with the instant that the flag for a time stands for.
pub(crate) fn with_instant(
    mut report: Report,
    ms: Option<i64>,
    change: &ChangeArgs,
    call: &Call<'_>,
) -> Report {
    if let Some(ms) = ms.filter(|_| change.dry_run && call.common.output.is_for_people()) {
        report.text.insert_str(0, &format!("Time: {} UTC\n\n", time::moment(ms)));
    }
    report
}

/// Explains why a change of settings is destructive although its dry run counts no records.
pub(crate) fn later_losses(hazards: &Hazards) -> String {
    let explain = |hazard: &Hazard| match hazard {
        Hazard::ShorterRetention => Some("\nRetention will delete records earlier than before.\n"),
        Hazard::Compaction => Some(crate::support::effect::COMPACTION),
        Hazard::EarlierCompaction => {
            Some("\nCompaction will delete superseded records or tombstones earlier than before.\n")
        }
        Hazard::LowerMinIsr => Some("\nWrites will be accepted with fewer replicas in sync than before.\n"),
        Hazard::WeakerSecurity => Some("\nClients will get access that they do not have now.\n"),
        Hazard::NoArchive => {
            Some("\nAfter their next restart, the nodes will neither archive nor read tiered records.\n")
        }
        Hazard::SchemaDeletion => Some("\nRecords with the removed schema ids can no longer be decoded.\n"),
        _ => None,
    };
    hazards.iter().filter_map(explain).collect()
}

/// The result of a dry run that has no plan.
#[derive(Serialize)]
struct Validated<'a, T> {
    change: &'a str,
    dry_run: bool,
    #[serde(flatten)]
    details: &'a T,
}

/// Reports a dry run that has passed, and has no plan to show. JSON and YAML get the dependants.
pub(crate) fn validated(
    call: &Call<'_>,
    what: &str,
    dependants: Option<&DependantList>,
) -> Result<Report, CommandError> {
    validated_with(call, what, dependants, &())
}

/// Like [`validated`], with further fields for JSON and YAML.
pub(crate) fn validated_with(
    call: &Call<'_>,
    what: &str,
    dependants: Option<&DependantList>,
    details: &impl Serialize,
) -> Result<Report, CommandError> {
    let table = |_| wrapped(&format!("This would {what}."), width()) + DRY_RUN;
    let body = WithDependants { result: &Validated { change: what, dry_run: true, details }, dependants };
    call.report("DryRun", &body, table, Vec::new)
}
