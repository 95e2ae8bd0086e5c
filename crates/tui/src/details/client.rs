//! The details of a client: its diagnoses with their remedies, its traffic and latency, and its errors.

use chronik_admin_types::v1::ClientVitals;
use chronik_common::admin::ids;
use chronik_util::screen::visible;
use chronik_util::units::{count, duration, grouped};
use chronik_util::{CommandLine, units};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::draw::layout::{Band, whole};
use crate::draw::lines::number;
use crate::draw::paragraphs::{Paragraph, height, paragraphs};
use crate::draw::rule::rule;
use crate::draw::theme::{ACCENT, DIM, WARNING};
use crate::draw::unit::Unit;
use crate::panels::Look;
use crate::views::clients::milliseconds;

/// Its panels.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    Diagnoses,
    Errors,
    Traffic,
}

pub(super) fn bands(look: Look<'_>, index: usize, width: u16) -> Vec<Band<Part>> {
    let Some(client) = look.data.clients.get(index) else { return Vec::new() };
    let band = |part| {
        let rows = height(&content(look, client, part), width).saturating_add(1);
        (rows > 1).then(|| whole(part, rows.min(4), rows))
    };
    [Part::Diagnoses, Part::Errors, Part::Traffic].into_iter().filter_map(band).collect()
}

pub(super) fn draw(look: Look<'_>, index: usize, part: Part, buffer: &mut Buffer, area: Rect) {
    let Some(client) = look.data.clients.get(index) else { return };
    let content = content(look, client, part);
    let (title, note) = match part {
        Part::Diagnoses => (client.name(), client.principal.as_deref().unwrap_or("not authenticated")),
        Part::Errors => ("errors", "most frequent first"),
        Part::Traffic => ("traffic", ""),
    };
    let inner = Rect { y: area.y + 1, height: area.height - 1, ..area };
    let note = if height(&content, area.width) > inner.height { "more: chronikctl why client" } else { note };
    rule(buffer, area, title, &visible(&look.state.suggestions.text(note)), false);
    paragraphs(buffer, inner, &content);
}

fn content(look: Look<'_>, client: &ClientVitals, part: Part) -> Vec<Paragraph> {
    match part {
        Part::Diagnoses => diagnoses(look, client),
        Part::Errors => errors(client),
        Part::Traffic => traffic(client).iter().map(|text| Paragraph::new("", DIM, text)).collect(),
    }
}

fn diagnoses(look: Look<'_>, client: &ClientVitals) -> Vec<Paragraph> {
    let mut all = Vec::new();
    for diagnosis in &client.diagnoses {
        all.push(Paragraph::new("!", WARNING, &diagnosis.cause));
        all.push(Paragraph::new("", DIM, &format!("Remedy: {}", diagnosis.remedy)));
        if let Some(arguments) = &diagnosis.command {
            let command = look.state.addressed(&format!("chronikctl {}", CommandLine::parse(arguments)));
            all.push(Paragraph { style: ACCENT, ..Paragraph::new(">", ACCENT, &command) });
        }
    }
    let applications = look.state.client_list().map_or(&[][..], |list| &list.applications);
    if let Some(application) = applications.iter().find(|it| it.vitals == *client) {
        let notes = application.observations.iter().map(|it| format!("{} {}", it.cause, it.remedy));
        all.extend(notes.map(|note| Paragraph::new("i", DIM, &note)));
    }
    if all.is_empty() {
        all.push(Paragraph::new("", DIM, "The nodes report no diagnosis."));
    }
    all
}

fn errors(client: &ClientVitals) -> Vec<Paragraph> {
    let mut all = Vec::new();
    for error in &client.errors {
        let request = format!("{} {}", error.api, error.resource);
        let (times, age) = (grouped(error.count), duration(error.age_ms / 1000));
        let text = format!("{times} x {}, last {age} ago: {}", error.name, request.trim_end());
        all.push(Paragraph::new("!", WARNING, &text));
        if !error.message.is_empty() {
            all.push(Paragraph::new("", DIM, &error.message));
        }
    }
    if client.failed_logins > 0 || client.denied_operations > 0 {
        let logins = count(client.failed_logins, "failed login");
        let denied = count(client.denied_operations, "denied operation");
        all.push(Paragraph::new("i", DIM, &format!("{logins}, {denied}")));
    }
    all
}

fn traffic(client: &ClientVitals) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(latency) = &client.latency {
        let [total, quota, queue, flush, wait] =
            [latency.total_ms, latency.quota_ms, latency.queue_ms, latency.flush_ms, latency.follower_ms]
                .map(milliseconds);
        let follower = latency.follower.map_or_default(|id| format!(" (node {id})"));
        lines.push(format!(
            "Produce latency {total}: quota {quota}, queue {queue}, flush {flush}, follower {wait}{follower}"
        ));
    }
    let batch = client.batch_bytes.map(|bytes| format!(" in batches of {}", units::bytes(bytes)));
    lines.push(format!(
        "Produces {} ({} records/s){}, fetches {}",
        Unit::BytesPerSecond.render(client.produced_bytes_per_sec),
        number(client.produced_records_per_sec),
        batch.unwrap_or_default(),
        Unit::BytesPerSecond.render(client.fetched_bytes_per_sec),
    ));
    lines.push(format!(
        "{} requests/s, {}, throttled for {}",
        number(client.requests_per_sec),
        count(client.new_connections, "new connection"),
        milliseconds(client.throttled_ms as f64),
    ));
    let software = client.software.as_deref().unwrap_or("Unknown software");
    lines.push(format!("{software} on {}; nodes {}", client.hosts.join(", "), ids(&client.nodes)));
    if !client.groups.is_empty() {
        lines.push(format!("Groups: {}", client.groups.join(", ")));
    }
    lines
}
