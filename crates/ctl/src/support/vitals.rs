//! Fetches and renders the vital signs of clients.

use chronik_admin_types::ErrorCode::UnknownTopic;
use chronik_admin_types::v1::{ClientActivity, ClientVitals, Diagnosis, LIST_CLIENTS};
use chronik_common::admin::{AdminClient, AdminError, Query, ids};
use chronik_util::screen::{hanging, line};
use chronik_util::units::{bytes, count, duration, grouped};

use super::call::Call;
use super::table::{Column, known, number, prose, render, text, whole};

/// Fetches the vital signs as an addition to another response. `None` if the node does not know the topic, and, after
/// a note, if the request fails.
pub async fn fetch_optional(
    call: &Call<'_>,
    client: &AdminClient,
    query: &Query<'_>,
) -> Option<ClientActivity> {
    match client.fetch(&LIST_CLIENTS, [], query).await {
        Ok(list) => return Some(list),
        Err(AdminError::Refused { problem, .. }) if problem.code == UnknownTopic => {}
        Err(error) => call.note(&format!("The activity of the clients is unknown: {error}")),
    }
    None
}

/// Renders a byte rate.
pub fn rate(bytes_per_sec: f64) -> String {
    format!("{}/s", bytes(whole(bytes_per_sec.ceil())))
}

/// The period that a list covers.
pub fn period(list: &ClientActivity) -> String {
    format!("the last {}", duration(list.window_ms.div_ceil(1000)))
}

const TABLE: [Column; 12] = [
    prose("CLIENT", 0),
    text("PRINCIPAL", 4),
    number("REQ/S", 5),
    number("PRODUCED", 0),
    number("FETCHED", 0),
    number("BATCH", 3),
    number("LATENCY", 1),
    number("THROTTLED", 2),
    number("ERRORS", 0),
    number("DENIED", 6),
    text("MAIN ERROR", 7),
    text("DIAGNOSIS", 0),
];

/// Renders one row for each entry of `clients`.
pub fn table(list: &ClientActivity, width: Option<u16>) -> String {
    let row = |(index, it): (usize, &ClientVitals)| {
        let application = list.applications.get(index).filter(|application| application.vitals == *it);
        let ids =
            application.filter(|it| it.client_count > 1).map(|it| format!(" ({} ids)", it.client_count));
        vec![
            it.name().to_owned() + &ids.unwrap_or_default(),
            known(it.principal.as_ref(), Clone::clone),
            format!("{:.1}", it.requests_per_sec),
            rate(it.produced_bytes_per_sec),
            rate(it.fetched_bytes_per_sec),
            known(it.batch_bytes, bytes),
            known(it.latency.as_ref(), |latency| format!("{:.1} ms", latency.total_ms)),
            duration(it.throttled_ms.div_ceil(1000)),
            grouped(it.error_count),
            grouped(it.denied_operations),
            known(it.errors.first(), |error| error.name.clone()),
            known(it.diagnoses.first(), |diagnosis| diagnosis.code.clone()),
        ]
    };
    render(&TABLE, list.clients.iter().enumerate().map(row), width) + &gaps(list, width)
}

/// Renders diagnoses with their commands, and then observations. `command` completes the arguments of a command.
pub fn advice(
    diagnoses: &[Diagnosis],
    observations: &[Diagnosis],
    command: &dyn Fn(&str) -> String,
    width: Option<u16>,
) -> String {
    let mut out = String::new();
    for diagnosis in diagnoses {
        out.push('\n');
        hanging(&mut out, "Cause:  ", &diagnosis.cause, width);
        hanging(&mut out, "Remedy: ", &diagnosis.remedy, width);
        if let Some(words) = &diagnosis.command {
            line(&mut out, format_args!("  {}", command(words)));
        }
    }
    for Diagnosis { cause, remedy, .. } in observations {
        out.push('\n');
        hanging(&mut out, "Note:   ", &format!("{cause} {remedy}"), width);
    }
    out
}

/// States everything that a list lacks; empty if it is complete.
pub fn gaps(list: &ClientActivity, width: Option<u16>) -> String {
    let omitted = list.total.saturating_sub(list.clients.len() as u64);
    let mut out = String::new();
    for (is_absent, sentence) in [
        (omitted == 0, format!("Not shown: {}.", count(omitted, "further client"))),
        (
            list.missing_nodes.is_empty(),
            format!("Nodes that are down or too old to report: {}.", ids(&list.missing_nodes)),
        ),
        (
            list.overflowed_nodes.is_empty(),
            format!("Nodes with too many clients to report all: {}.", ids(&list.overflowed_nodes)),
        ),
        (
            list.unchecked.is_empty(),
            format!(
                "Not checked, because a node did not respond or is too old, or the list is long: {}.",
                list.unchecked.join(", ")
            ),
        ),
    ] {
        if !is_absent {
            hanging(&mut out, "", &sentence, width);
        }
    }
    out
}
