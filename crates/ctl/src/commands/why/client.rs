//! `why client`: the vital signs of a client, its diagnoses and their remedies.
//!
//! Must never: clear the cluster, which does not see the requests that miss it.

use chronik_admin_types::v1::{Application, ClientActivity, ClientVitals, LIST_CLIENTS, ProduceLatency};
use chronik_common::admin::command::{CommandError, Report};
use chronik_common::admin::ids;
use chronik_util::now_ms;
use chronik_util::screen::{hanging, line};
use chronik_util::units::{bytes, count, duration, seconds_between};

use crate::support::call::Call;
use crate::support::vitals::{self, gaps, period, rate};

const DEFAULT_WINDOW_SECS: u64 = 300;
const MAX_CLIENTS: usize = 50;

pub(super) async fn run(call: &Call<'_>, name: &str, since: Option<i64>) -> Result<Report, CommandError> {
    let client = call.client()?;
    let fetch = async |window_secs: u64| {
        let query = [
            ("name", name.to_owned()),
            ("window_secs", window_secs.to_string()),
            ("limit", MAX_CLIENTS.to_string()),
        ];
        client.fetch(&LIST_CLIENTS, [], &query).await
    };
    let mut list = fetch(since.map_or(DEFAULT_WINDOW_SECS, |since| seconds_between(since, now_ms()))).await?;
    // An application may have exited because of its problem.
    if list.clients.is_empty() && since.is_none() {
        list = fetch(u64::MAX).await?;
    }
    let table = |width| {
        let command = |words: &str| call.suggestion(words);
        call.target.suggestions.text(&render(&list.clone().by_application(), name, &command, width))
    };
    let names = || list.clients.iter().map(|it| it.name().to_owned()).collect();
    call.report("ClientList", &list, table, names)
}

fn render(list: &ClientActivity, name: &str, command: &dyn Fn(&str) -> String, width: Option<u16>) -> String {
    let mut out = String::new();
    for (index, client) in list.clients.iter().enumerate() {
        let application = list.applications.get(index);
        let principal = client.principal.as_deref().unwrap_or("not authenticated");
        hanging(
            &mut out,
            "",
            &format!("Client {} ({principal}), in {}:", client.name(), period(list)),
            width,
        );
        for (label, text) in application.and_then(client_ids).into_iter().chain(signs(client)) {
            hanging(&mut out, &format!("  {label:<10}"), &text, width);
        }
        let observations = application.map_or(&[][..], |it| &it.observations);
        out += &vitals::advice(&client.diagnoses, observations, command, width);
        out.push('\n');
    }
    let gaps = gaps(list, width);
    out += &gaps;
    if list.clients.is_empty() {
        let advice = "The name may be wrong, the client may not reach the nodes' advertised addresses, or a limit may reject its connections. To list the clients, and the limits that are reached:";
        let absent =
            format!("No request of a client id, user, group or address {name} is known in {}.", period(list));
        hanging(&mut out, "", &format!("{absent} {advice}"), width);
        for words in ["client list", "health"] {
            line(&mut out, format_args!("  {}", command(words)));
        }
    } else {
        hanging(&mut out, "", verdict(list, gaps.is_empty()), width);
    }
    out
}

fn verdict(list: &ClientActivity, is_complete: bool) -> &'static str {
    let clients = &list.clients;
    let diagnoses = || clients.iter().flat_map(|client| &client.diagnoses);
    let has_records = |it: &ClientVitals| it.produced_bytes_per_sec + it.fetched_bytes_per_sec > 0.0;
    if diagnoses().any(|diagnosis| diagnosis.is_cluster_fault) {
        "The cluster is a cause."
    } else if !is_complete || diagnoses().any(|diagnosis| diagnosis.code == "requests_failing") {
        "Whether the cluster is a cause is unknown."
    } else if diagnoses().next().is_some() {
        "The cause is an application or a setting, not a fault of the cluster."
    } else if list.applications.iter().any(|it| !it.observations.is_empty()) {
        "No fault was found in its requests. Only the application shows whether the behaviour in the note is intended."
    } else if clients.iter().any(|client| client.error_count > 0) {
        "No lasting problem was found. The errors above may have delayed the client."
    } else if clients.iter().any(has_records) {
        "No fault was found: the requests that reached the nodes above succeeded. Others are not seen here, so check the application's log, and the advertised addresses with chronikctl doctor."
    } else {
        "Its requests succeeded, but none carried records. If some should, check that the client can reach the advertised addresses of all nodes."
    }
}

fn client_ids(application: &Application) -> Option<(&'static str, String)> {
    const SHOWN: usize = 3;
    let shown = application.client_ids.iter().take(SHOWN).map(String::as_str).collect::<Vec<_>>();
    let others = match application.client_count.saturating_sub(shown.len() as u64) {
        0 => String::new(),
        others => format!(" and {others} more"),
    };
    (application.client_count > 1).then(|| ("Ids", shown.join(", ") + &others))
}

fn signs(it: &ClientVitals) -> Vec<(&'static str, String)> {
    let software = it.software.as_ref().map_or_default(|software| format!(", with {software}"));
    let nodes = if it.nodes.len() == 1 { "node" } else { "nodes" };
    let connections = count(it.new_connections, "new connection");
    let mut signs = Vec::new();
    // Of the clients that have not logged in, a team sees only the errors.
    if !it.hosts.is_empty() || it.software.is_some() || it.requests_per_sec > 0.0 {
        let hosts = if it.hosts.is_empty() { "an unknown address".to_owned() } else { it.hosts.join(", ") };
        signs.extend([
            ("From", format!("{hosts}{software}")),
            (
                "Requests",
                format!("{:.1}/s to {nodes} {}; {connections}", it.requests_per_sec, ids(&it.nodes)),
            ),
        ]);
    }
    if let Some(batch) = it.batch_bytes {
        let (rate, records) = (rate(it.produced_bytes_per_sec), it.produced_records_per_sec);
        signs.push(("Produced", format!("{rate}, {records:.1} records/s, in batches of {}", bytes(batch))));
    }
    if let Some(ProduceLatency { total_ms, quota_ms, queue_ms, flush_ms, follower_ms, follower }) = it.latency
    {
        let follower =
            follower.map_or_default(|id| format!(", follower {follower_ms:.1} (mostly node {id})"));
        signs.push((
            "Latency",
            format!(
                "{total_ms:.1} ms: quota {quota_ms:.1}, queue {queue_ms:.1}, flush {flush_ms:.1}{follower}"
            ),
        ));
    }
    signs.extend((it.fetched_bytes_per_sec > 0.0).then(|| ("Fetched", rate(it.fetched_bytes_per_sec))));
    signs.extend((!it.groups.is_empty()).then(|| ("Groups", it.groups.join(", "))));
    signs.extend((it.throttled_ms > 0).then(|| ("Throttled", duration(it.throttled_ms.div_ceil(1000)))));
    signs.extend((it.denied_operations > 0).then(|| ("Denied", count(it.denied_operations, "operation"))));
    for error in &it.errors {
        let request = format!("{} {}", error.api, error.resource);
        let (times, age) = (count(error.count, "time"), duration(error.age_ms / 1000));
        let is_shown =
            |message: &str| message.is_empty() || it.diagnoses.iter().any(|it| it.cause.contains(message));
        let message = if is_shown(&error.message) { String::new() } else { format!(": {}", error.message) };
        signs.push((
            "Error",
            format!("{} ({}) {times}, last {age} ago{message}", error.name, request.trim_end()),
        ));
    }
    signs
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn shown(list: Value) -> String {
        render(&serde_json::from_value(list).unwrap(), "app", &str::to_owned, None)
    }

    #[test]
    fn the_absence_of_faults_is_reported_only_with_complete_evidence() {
        let working = json!({ "clients": [{ "fetched_bytes_per_sec": 1 }] });
        assert!(shown(working.clone()).contains("No fault was found"));
        for (gap, value) in [
            ("missing_nodes", json!([2])),
            ("overflowed_nodes", json!([2])),
            ("unchecked", json!(["x"])),
            ("total", json!(2)),
        ] {
            let mut list = working.clone();
            list[gap] = value;
            assert!(shown(list).ends_with("Whether the cluster is a cause is unknown.\n"), "{gap}");
        }
        for clients in [json!([]), json!([{}]), json!([{ "fetched_bytes_per_sec": 1, "error_count": 1 }])] {
            assert!(!shown(json!({ "clients": clients })).contains("No fault"));
        }
    }

    #[test]
    fn every_text_of_a_client_stays_text() {
        let text = "a\x1b[2J\r";
        let client = json!({
            "client_id": text, "principal": text, "software": text, "groups": [text],
            "errors": [{ "resource": text }], "diagnoses": [{ "cause": text, "remedy": text, "command": text }],
        });
        let shown = shown(json!({ "clients": [client] }));
        assert!(!shown.contains(['\x1b', '\r']) && shown.matches("[2J").count() == 8, "{shown}");
    }
}
