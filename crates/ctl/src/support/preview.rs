//! Shows what a change would do before it is made. The node decides whether the change is destructive.
//!
//! Must never: stop a script that needed no `--yes` in an earlier release, or write to standard error before an error
//! that a script parses.

use chronik_admin_types::v1::{DependantList, Hazard, Hazards};
use chronik_common::admin::command::{CommandError, CommonArgs, Report, unconfirmed_warning};
use chronik_common::admin::{AdminClient, AdminError, Proposal};
use chronik_common::screen::{hanging, width};
use serde::Serialize;

use super::call::{Call, render_response};
use super::confirm::{ChangeArgs, Risk};
use super::dependants::WithDependants;

/// The end of the output of a dry run.
pub(crate) const DRY_RUN: &str = "\nNothing was changed: this was a dry run.\n";

/// The rendered dry run of a change.
pub(crate) struct Preview {
    pub text: String,
    /// Whether it found records that would be deleted.
    pub deletes_records: bool,
}

/// The preview of a destructive change that no user has confirmed.
#[must_use = "print it once the change is made"]
#[derive(Default)]
pub(crate) struct Warning(pub Option<String>);

impl Warning {
    pub(crate) fn print(self, call: &Call<'_>) {
        if let Some(preview) = self.0
            && let Some(client) = call.target.for_naming()
        {
            call.session.console.note(&unconfirmed_warning(client, &preview));
        }
    }
}

/// Lets a change of settings pass, or returns why not. If the change is destructive, a user sees its preview and has to
/// confirm, and a script gets a warning.
pub(crate) async fn review(
    call: &Call<'_>,
    client: &AdminClient,
    change: &ChangeArgs,
    what: &str,
    dry_run: impl AsyncFnOnce(&AdminClient) -> Result<Preview, AdminError>,
) -> Result<Warning, CommandError> {
    if call.decides(change) {
        let (preview, hazards) = client.with_hazards(dry_run).await?;
        return confirm(call, change, what, preview, &hazards, Risk::Harmless);
    }
    call.pass(change, what, Risk::Harmless)?;
    if change.dry_run || change.intent.yes {
        return Ok(Warning::default());
    }
    match client.with_hazards(dry_run).await {
        Ok((preview, hazards)) => confirm(call, change, what, preview, &hazards, Risk::Harmless),
        Err(error) if error.is_unavailable() => Err(error.into()),
        // The change itself decides the exit code, and leaves an entry in the audit log if it is rejected.
        Err(error) => Ok(Warning(Some(format!("The dry run failed: {error}")))),
    }
}

/// Like [`review`], after the dry run. `risk` applies to scripts, and to a change that is not destructive.
pub(crate) fn confirm(
    call: &Call<'_>,
    change: &ChangeArgs,
    what: &str,
    Preview { text, deletes_records }: Preview,
    hazards: &Hazards,
    risk: Risk<'_>,
) -> Result<Warning, CommandError> {
    let is_destructive = deletes_records || !hazards.is_empty();
    let (what, text) = if deletes_records {
        (format!("{what} and delete records"), text)
    } else {
        (what.to_owned(), text + &later_losses(hazards))
    };
    if !call.decides(change) {
        call.pass(change, &what, risk)?;
        return Ok(Warning(is_destructive.then_some(text)));
    }
    let risk = if is_destructive { Risk::Destructive } else { risk };
    if risk != Risk::Harmless || call.is_protected() {
        call.session.console.note(&text);
    }
    call.pass(change, &what, risk).map(|()| Warning::default())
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
        _ => None,
    };
    hazards.iter().filter_map(explain).collect()
}

/// The result of a dry run that has no plan.
#[derive(Serialize)]
struct Validated<'a> {
    change: &'a str,
    dry_run: bool,
}

/// Dry-runs a change that has no plan to show.
pub(crate) async fn validate(
    client: &AdminClient,
    common: &CommonArgs,
    what: &str,
    proposal: Proposal<'_>,
) -> Result<Report, CommandError> {
    validate_with(client, common, what, proposal, None).await
}

/// Like [`validate`]. JSON and YAML get the dependants.
pub(crate) async fn validate_with(
    client: &AdminClient,
    common: &CommonArgs,
    what: &str,
    proposal: Proposal<'_>,
    dependants: Option<&DependantList>,
) -> Result<Report, CommandError> {
    client.dry_run(proposal).await?;
    let mut text = String::new();
    hanging(&mut text, "", &format!("This would {what}."), width());
    render_response(
        common,
        "DryRun",
        &WithDependants { result: &Validated { change: what, dry_run: true }, dependants },
        |_| text + DRY_RUN,
        Vec::new,
    )
}
