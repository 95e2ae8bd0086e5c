//! Tests of the users view.

use serde_json::{Value, from_value, json};

use super::fixture::{NOW, dashboard, types};
use super::screens::screen;
use crate::event::{Event, Key, QueryResult, Question, Unlisted, UserReport};
use crate::plain;
use crate::state::{Action, State};
use crate::views::View;

const DAY_MS: i64 = 86_400_000;

pub(super) fn response(report: UserReport) -> Event {
    Event::QueryFinished(QueryResult::Users(Box::new(report)))
}

/// Reads `USER PERMISSION OPERATION TYPE NAME HOST`. A name that ends in a dot is a prefix.
fn acl(text: &str) -> Value {
    let words: Vec<_> = text.split(' ').collect();
    json!({
        "principal": format!("User:{}", words[0]), "permission": words[1], "operation": words[2], "resource_type": words[3],
        "name": words[4], "host": words[5], "pattern_type": if words[4].ends_with('.') { "prefixed" } else { "literal" },
    })
}

pub(super) fn report() -> UserReport {
    let user = |name, until: Option<i64>| json!({"name": name, "mechanisms": ["SCRAM-SHA-512"], "old_password_until_ms": until});
    let acls = [
        "* allow describe topic public. *",
        "billing allow read topic orders. *",
        "billing allow describe topic orders. *",
        "billing allow read group billing *",
        "billing deny read topic orders.cards 10.0.0.7",
        "CN=gateway allow write topic orders.web *",
    ];
    let quotas = json!([
        {"entity": {"user": "billing"}, "limits": {"consumer_byte_rate": 10_485_760.0}},
        {"entity": {"user": "reports", "client-id": "nightly"}, "limits": {"request_percentage": 50.0}},
        {"entity": {"user": null}, "limits": {"producer_byte_rate": 1_048_576.0}},
        {"entity": {"ip": null}, "limits": {"connection_creation_rate": 10.0}},
    ]);
    let used = |last: Option<i64>| json!({"recorded_since_ms": NOW - 30 * DAY_MS, "last_use_ms": last});
    let uses = json!({"admin": used(Some(NOW - 3 * DAY_MS)), "billing": used(Some(NOW - 4_000)), "reports": used(None)});
    let users = [user("admin", None), user("billing", Some(NOW + DAY_MS)), user("reports", None)];
    UserReport {
        users: Ok(from_value(json!({"users": users})).unwrap()),
        acls: Ok(from_value(
            json!({"applied": true, "super_users": ["User:admin"], "acls": acls.map(acl), "count": 6}),
        )
        .unwrap()),
        quotas: Ok(from_value(json!({"quotas": quotas})).unwrap()),
        usage: Ok(from_value(json!({"now_ms": NOW, "objects": uses})).unwrap()),
    }
}

/// The lists of a key with the role `read`.
pub(super) fn denied() -> UserReport {
    UserReport {
        users: Err(Unlisted::Denied),
        acls: Err(Unlisted::Denied),
        usage: Err(Unlisted::Denied),
        ..report()
    }
}

fn showing(report: UserReport) -> State {
    let mut state = dashboard(View::Overview, false);
    types(&mut state, "u");
    state.on(response(report));
    state
}

#[test]
fn a_user_is_shown_with_its_acls_quotas_and_last_use() {
    let mut state = showing(report());
    types(&mut state, "jjj");
    insta::assert_snapshot!("users_120x36", screen(&state, 120, 36));
    insta::assert_snapshot!("users_40x12", screen(&state, 40, 12));
    insta::assert_snapshot!("users_once", plain::render(&state));
    assert_eq!(types(&mut state, "y"), [Action::Copy("chronikctl user describe billing".into())]);
    state.on(Event::Resize(80, 24));
    state.on(Event::Key(Key::Enter));
    insta::assert_snapshot!("users_details_80x24", screen(&state, 80, 24));
}

#[test]
fn lists_that_are_denied_failed_or_cut_are_not_shown_as_empty() {
    insta::assert_snapshot!("users_denied_80x24", screen(&showing(denied()), 80, 24));
    let nothing =
        showing(UserReport { quotas: Err(Unlisted::Failed("no node responds".into())), ..denied() });
    let text = screen(&nothing, 80, 24).to_string();
    assert!(
        text.contains("Cannot list quotas: no node responds") && text.contains("not available"),
        "{text}"
    );

    let mut cut = report();
    let acls = cut.acls.as_mut().unwrap();
    (acls.count, acls.applied) = (12_000, false);
    let text = plain::render(&showing(cut));
    assert!(
        ["6 of 12,000 ACLs", "1 allow or more", "not applied"].iter().all(|gap| text.contains(gap)),
        "{text}"
    );
    assert!(text.lines().any(|line| line.starts_with("reports") && line.contains(" ? ")), "{text}");
}

#[test]
fn users_are_polled_while_they_are_shown_and_rarely_after_a_denial() {
    for (report, keys, polls) in [(report(), "", 4), (denied(), "", 1), (report(), "1", 0)] {
        let mut state = showing(report);
        types(&mut state, keys);
        let sent: Vec<_> = (1..=20).flat_map(|second| state.on(Event::Tick(NOW + second * 1000))).collect();
        assert_eq!(sent, vec![Action::Query(Question::Users); polls]);
    }
}

#[test]
fn the_names_of_users_and_resources_stay_text() {
    let mut report = report();
    let entry = &mut report.acls.as_mut().unwrap().acls[5];
    (entry.principal, entry.name) = ("User:A\x1b[2J".into(), "a\x1b[2J".into());
    let mut state = showing(report);
    types(&mut state, "j");
    let text = screen(&state, 120, 36).to_string();
    assert_eq!(text.matches(r"\u001b[2J").count(), 3, "{text}");
    assert!(!plain::render(&state).contains('\x1b'));
}
