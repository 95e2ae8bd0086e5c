//! Looks up and shows whom a change of topics, users or ACLs affects.
//!
//! Must never: stop a confirmed change because of the lookup, or take a failed lookup for one that found nothing.

use chronik_admin_types::v1::{DependantList, DependantsRequest, FIND_DEPENDANTS};
use chronik_common::admin::AdminClient;
use chronik_common::admin::command::CommandError;
use chronik_util::screen::{hanging, width};
use chronik_util::units::count;
use serde::Serialize;

use super::call::Call;
use super::confirm::{ChangeArgs, Risk};
use crate::support::table::wrapped;

/// How many dependants are shown.
const SHOWN: usize = 20;

/// A result in JSON and YAML, with the dependants if they were looked up.
#[derive(Serialize)]
pub(crate) struct WithDependants<'a, T> {
    #[serde(flatten)]
    pub result: &'a T,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dependants: Option<&'a DependantList>,
}

/// Returns the dependants that the changes affect. After a failure, the list has its reason.
pub(crate) async fn find(client: &AdminClient, request: &DependantsRequest) -> DependantList {
    client.send(&FIND_DEPENDANTS, [], request).await.unwrap_or_else(|error| {
        let reason = format!("the lookup failed: {error}");
        DependantList { unknown_because: vec![reason], ..DependantList::default() }
    })
}

/// Lets a change pass, or returns why not. The change needs a confirmation unless it is known to affect no dependant.
/// `risk` applies otherwise.
pub(crate) fn confirm(
    call: &Call<'_>,
    change: &ChangeArgs,
    what: &str,
    risk: Risk<'_>,
    dependants: &DependantList,
) -> Result<(), CommandError> {
    let risk = if risk == Risk::Harmless && !dependants.affects_none() { Risk::Destructive } else { risk };
    call.pass_previewed(change, what, risk, render(dependants, width()).trim())
}

/// Prints the dependants that [`confirm`] has not shown. Call it after the last request: scripts parse standard error
/// after a failure.
pub(crate) fn warn(call: &Call<'_>, change: &ChangeArgs, dependants: &DependantList) {
    if !call.decides(change) && !dependants.affects_none() {
        call.note(render(dependants, width()).trim());
    }
}

/// Renders a paragraph; empty if nothing is affected.
pub(crate) fn render(dependants: &DependantList, width: Option<u16>) -> String {
    let mut out = String::new();
    if dependants.affects_any() {
        out += "\nWarning: the change affects these dependants:\n";
    }
    for line in lines(dependants) {
        hanging(&mut out, "  - ", &line, width);
    }
    if let Some(text) = unknown(dependants) {
        out += if dependants.affects_any() { "" } else { "\n" };
        hanging(&mut out, "Warning: ", &text, width);
    }
    out
}

/// Like [`render`], for a dry run, which also states that nothing is affected.
pub(crate) fn render_verdict(dependants: &DependantList, width: Option<u16>) -> String {
    if !dependants.affects_none() {
        return render(dependants, width);
    }
    let verdict = "No connected or recent client, and no running group, is known to be affected.";
    format!("\n{}", wrapped(verdict, width))
}

/// Renders the dependants as sentences, for a summary in one paragraph.
pub(crate) fn sentences(dependants: &DependantList) -> impl Iterator<Item = String> {
    let known = dependants.affects_any().then(|| format!("Warning: {}.", lines(dependants).join("; ")));
    known.into_iter().chain(unknown(dependants).map(|text| format!("Warning: {text}")))
}

fn lines(DependantList { affected, omitted, hidden, .. }: &DependantList) -> Vec<String> {
    let others = omitted + affected.len().saturating_sub(SHOWN) as u64;
    let others = (others > 0).then(|| format!("and {}", count(others, "other")));
    let hidden = (*hidden > 0).then(|| {
        if affected.is_empty() {
            format!("{} that you may not see", count(*hidden, "dependant"))
        } else {
            format!("and {} that you may not see", count(*hidden, "other"))
        }
    });
    affected.iter().take(SHOWN).map(ToString::to_string).chain(others).chain(hidden).collect()
}

fn unknown(dependants: &DependantList) -> Option<String> {
    let whom = if dependants.affects_any() { "further dependants" } else { "any client or group" };
    let reasons = dependants.unknown_because.join(", and ");
    (!reasons.is_empty()).then(|| format!("whether the change affects {whom} is unknown, because {reasons}."))
}

#[cfg(test)]
mod tests {
    use chronik_acl::ResourceType;
    use chronik_admin_types::v1::{Dependant, DependantKind};

    use super::*;

    #[test]
    fn names_are_escaped_and_hidden_or_unknown_dependants_are_stated() {
        let client = Dependant::new(DependantKind::Client, "shop\n\u{1b}[2J", ResourceType::Topic, "orders");
        let client = Dependant { consequence: "would fail".into(), ..client };
        let text = render(
            &DependantList { affected: vec![client; 22], omitted: 5, hidden: 3, ..DependantList::default() },
            None,
        );
        assert!(text.ends_with("  - and 7 others\n  - and 3 others that you may not see\n"), "{text}");
        assert!(!text.contains('\u{1b}') && text.lines().count() == 24, "{text}");
        let unknown = DependantList {
            unknown_because: vec!["node 2 did not respond".into()],
            ..DependantList::default()
        };
        assert_eq!(
            render_verdict(&unknown, None),
            "\nWarning: whether the change affects any client or group is unknown, because node 2 did not respond.\n"
        );
        assert_eq!(render(&DependantList::default(), None), "");
    }
}
