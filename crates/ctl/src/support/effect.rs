//! Shows what a change of a topic does, in a dry run and before a user confirms the change: which groups lose
//! records, and who uses the topic.

use chronik_admin_types::v1::{ChangedValue, Effect, TopicAnswer, TopicClient, TopicClients};
use chronik_util::CommandLine;
use chronik_util::units::{bytes, count, duration};

use super::table::{Column, known, missing, number, prose, quantity, render, text};

/// How many groups and clients are shown: as many as a user reads before deciding.
const SHOWN: usize = 10;
/// The warning before a change that starts compaction.
pub(crate) const COMPACTION: &str =
    "\nCompaction permanently deletes all but the latest record of each key.\n";

/// The note below counts of unread records that may be too high.
pub(crate) const UPPER_BOUND: &str =
    "These counts may include markers, aborted records and compacted offsets.\n";

/// Returns the note below counts of unread records that omit these aborted ones.
pub(crate) fn aborted_note(aborted: impl IntoIterator<Item = Option<i64>>) -> String {
    let note = |aborted: i64| {
        let aborted = count(aborted.unsigned_abs(), "aborted record");
        format!(
            "A group's isolation level is unknown. With read_uncommitted, it also has {aborted} unread.\n"
        )
    };
    aborted.into_iter().flatten().reduce(i64::saturating_add).map_or_default(note)
}

/// Renders the response to a change of a topic, with everything that a dry run reports.
pub(crate) fn render_effect(response: &TopicAnswer, width: Option<u16>) -> String {
    let mut out = format!("{}\n", chronik_util::screen::visible(&response.message));
    if let Some(effect) = &response.effect {
        if starts_compaction(&response.changes) {
            out += COMPACTION;
        }
        out += &details(Some(&response.topic), effect, width);
    }
    out
}

/// Renders the groups that lose records and, if the effect concerns a single topic, its clients.
pub(crate) fn details(topic: Option<&str>, effect: &Effect, width: Option<u16>) -> String {
    let (users, unknown) = match topic {
        Some(topic) => (users(topic, &effect.clients, width), "their groups and clients may be missing"),
        None => (String::new(), "their partitions and groups may be missing"),
    };
    losses(effect, width)
        + &aborted_note([effect.aborted])
        + &users
        + &missing(&effect.missing_nodes, unknown, width)
}

/// Says how many records retention deletes, and how many partitions that number lacks.
pub(crate) fn next_retention_check(effect: &Effect) -> String {
    let unknown = match effect.unknown_partitions.len() {
        0 => String::new(),
        silent => format!(", not counting {} that did not respond", count(silent as u64, "partition")),
    };
    let records = count(effect.records.unsigned_abs(), "record");
    format!("The next retention check deletes {records} ({}){unknown}.", bytes(effect.bytes))
}

/// Whether a change deletes records, or may delete some.
pub(crate) fn deletes(response: &TopicAnswer) -> bool {
    response.effect.as_ref().is_some_and(|effect| {
        effect.records > 0 || !effect.unknown_partitions.is_empty() || starts_compaction(&response.changes)
    })
}

/// A dry run does not count the records that compaction deletes, because it would have to read all keys.
pub(crate) fn starts_compaction(changes: &[ChangedValue]) -> bool {
    let compacts = |policies: Option<&str>| {
        policies.is_some_and(|all| all.split(',').any(|policy| policy.trim().eq_ignore_ascii_case("compact")))
    };
    changes.iter().any(|change| {
        matches!(&*change.name, "cleanup.policy" | "log.cleanup.policy")
            && compacts(change.new.as_deref())
            && !compacts(change.old.as_deref())
    })
}

fn losses(effect: &Effect, width: Option<u16>) -> String {
    if effect.groups.is_empty() {
        let is_known = effect.unknown_partitions.is_empty() && effect.missing_nodes.is_empty();
        let said = if effect.aborted.is_some() {
            "\nNo consumer group loses committed records that it has not read.\n"
        } else {
            "\nNo consumer group loses unread records.\n"
        };
        return if effect.records > 0 && is_known { said.to_owned() } else { String::new() };
    }
    let rows =
        effect.groups.iter().take(SHOWN).map(|loss| vec![loss.group.clone(), loss.records.to_string()]);
    let table = render(&[text("GROUP", 0), quantity("UNREAD", 0)], rows, width);
    let others = others(effect.groups.len(), "");
    let bound = if effect.groups.iter().any(|loss| loss.is_upper_bound) { UPPER_BOUND } else { "" };
    format!("\nConsumer groups that lose unread records:\n{table}{others}{bound}")
}

fn users(topic: &str, clients: &[TopicClient], width: Option<u16>) -> String {
    if clients.is_empty() {
        return format!("\n{}", no_clients(topic));
    }
    let shown = clients.get(..SHOWN).unwrap_or(clients);
    let all = CommandLine::new("chronikctl topic clients").operand(topic);
    let others = others(clients.len(), &format!("; see {all}"));
    format!("\nClients of the last five minutes:\n{}{others}", client_table(shown, width))
}

fn others(all: usize, hint: &str) -> String {
    match all.saturating_sub(SHOWN) {
        0 => String::new(),
        more => format!("and {}{hint}\n", count(more as u64, "other")),
    }
}

fn no_clients(topic: &str) -> String {
    format!("No client wrote to topic {topic} or read it in the last five minutes.\n")
}

/// Renders the response to `topic clients`.
pub(crate) fn clients(response: &TopicClients, width: Option<u16>) -> String {
    let shown = if response.clients.is_empty() {
        no_clients(&response.topic)
    } else {
        client_table(&response.clients, width)
    };
    shown + &missing(&response.missing_nodes, "clients that they serve may be missing", width)
}

const CLIENTS: [Column; 6] = [
    text("CLIENT", 0),
    text("USER", 2),
    text("ADDRESS", 1),
    prose("GROUPS", 1),
    number("WROTE", 0),
    number("READ", 0),
];

fn client_table(clients: &[TopicClient], width: Option<u16>) -> String {
    let row = |client: &TopicClient| {
        let groups = Some(client.groups.join(", ")).filter(|groups| !groups.is_empty());
        vec![
            known(Some(&client.client_id).filter(|id| !id.is_empty()), Clone::clone),
            client.principal.clone(),
            client.host.clone(),
            known(groups, |groups| groups),
            known(client.write_age_ms, ago),
            known(client.read_age_ms, ago),
        ]
    };
    render(&CLIENTS, clients.iter().map(row), width)
}

/// Renders an age in whole minutes, because what the nodes report is some seconds old.
fn ago(ms: u64) -> String {
    match ms / 60_000 {
        0 => "<1 min ago".to_owned(),
        minutes => format!("{} ago", duration(minutes * 60)),
    }
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::GroupLoss;

    use super::*;
    use crate::support::table::at_each_width;

    fn client(client_id: &str, groups: &[&str], wrote: Option<u64>, read: Option<u64>) -> TopicClient {
        TopicClient {
            client_id: client_id.into(),
            principal: "User:shop".into(),
            host: "10.0.0.9".into(),
            groups: groups.iter().map(|group| (*group).to_owned()).collect(),
            write_age_ms: wrote,
            read_age_ms: read,
            stands_for_group: None,
        }
    }

    fn response_with(effect: Effect) -> TopicAnswer {
        TopicAnswer {
            topic: "orders".into(),
            partitions: 12,
            message: "topic orders would be deleted: 606,005 records (1.1 GiB) in 12 partitions".into(),
            changes: vec![],
            effect: Some(effect),
        }
    }

    #[test]
    fn a_dry_run_shows_who_loses_records_and_who_uses_the_topic() {
        let loss = |group: &str, records| GroupLoss { group: group.into(), records, is_upper_bound: false };
        let effect = Effect {
            records: 606_005,
            groups: vec![loss("billing", 600_000), loss("statistics", 7)],
            clients: vec![
                client("billing-app", &["billing"], None, Some(130_000)),
                client("shop", &[], Some(4_000), None),
            ],
            missing_nodes: vec![3],
            ..Effect::default()
        };
        let response = response_with(effect);
        insta::assert_snapshot!("effect", at_each_width(|width| render_effect(&response, width)));
    }

    #[test]
    fn an_unused_topic_is_reported_as_such_and_a_long_list_is_cut() {
        let quiet = Effect { records: 606_005, ..Effect::default() };
        insta::assert_snapshot!("effect_quiet", render_effect(&response_with(quiet), Some(80)));
        let clients = (0..13).map(|number| client(&format!("app-{number}"), &[], Some(1), None)).collect();
        insta::assert_snapshot!(
            "effect_crowd",
            render_effect(&response_with(Effect { clients, ..Effect::default() }), Some(80))
        );
    }

    #[test]
    fn the_clients_of_a_topic_are_a_table() {
        let all = vec![client("", &[], Some(70_000), Some(0)), client("app", &["a", "b"], None, Some(1))];
        let response = TopicClients { topic: "orders".into(), clients: all, missing_nodes: vec![] };
        insta::assert_snapshot!("topic_clients", at_each_width(|width| clients(&response, width)));
        let no_clients = TopicClients { topic: "orders".into(), clients: vec![], missing_nodes: vec![2] };
        insta::assert_snapshot!("topic_clients_none", clients(&no_clients, None));
    }

    #[test]
    fn partitions_without_a_report_may_be_deleted_too() {
        let unknown = Effect { unknown_partitions: vec![1], ..Effect::default() };
        for (effect, expected) in
            [(Effect::default(), false), (Effect { records: 1, ..Effect::default() }, true), (unknown, true)]
        {
            assert_eq!(deletes(&response_with(effect)), expected);
        }
    }
}
