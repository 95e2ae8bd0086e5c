//! The settings of a topic, the schemas in its records, and the clients and groups that use it.

use chronik_admin_types::v1::{ClientActivity, TopicConfigEntry};
use chronik_util::units::grouped;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::draw::paragraphs::{Paragraph, height, paragraphs};
use crate::draw::rule::rule;
use crate::draw::table::Table;
use crate::draw::theme::DIM;
use crate::event::TopicReport;
use crate::panels::{Look, Want};
use crate::state::Data;
use crate::state::listing::{Choice, Within, list};
use crate::texts;
use crate::views::{View, clients};

/// The settings that are shown even if they have their default values.
const MAIN_SETTINGS: [&str; 5] =
    ["cleanup.policy", "retention.ms", "retention.bytes", "min.insync.replicas", "max.message.bytes"];
/// The most clients or groups that are shown.
const MAX_ROWS: usize = 5;

/// Its panels.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    Settings,
    Schemas,
    Clients,
    Groups,
}

enum Content<'a> {
    Text(Vec<Paragraph>),
    /// Some rows of another view, and how many there are in all.
    Rows {
        view: View,
        data: Data<'a>,
        listed: Vec<usize>,
        total: u64,
    },
}

impl<'a> Content<'a> {
    fn of(look: Look<'a>, topic: &str, part: Part) -> Self {
        let content = match part {
            Part::Settings => report(look, topic).and_then(settings).map(Self::Text),
            Part::Schemas => report(look, topic).and_then(schemas).map(Self::Text),
            Part::Clients => client_list(look, topic).and_then(|all| {
                let (view, data) = (View::Clients, Data { clients: &all.clients, ..look.data });
                let listed = list(view.rows(), data, &Choice::default());
                let has_rows = !listed.is_empty();
                has_rows
                    .then_some(Self::Rows { view, data, listed, total: all.total })
                    .ok_or("None reported.")
            }),
            Part::Groups => {
                let (view, data) = (View::Groups, look.data);
                let choice = Choice { within: Some(Within::Topic(topic.to_owned())), ..Choice::default() };
                let listed = list(view.rows(), data, &choice);
                let total = listed.len() as u64;
                (total > 0).then_some(Self::Rows { view, data, listed, total }).ok_or("None reported.")
            }
        };
        content.unwrap_or_else(|reason| Self::Text(vec![Paragraph::new("", DIM, reason)]))
    }
}

fn report<'a>(look: Look<'a>, topic: &str) -> Result<&'a TopicReport, &'a str> {
    if !look.state.is_present() {
        return Err("Not available for past times.");
    }
    look.data.queries.topic(topic).ok_or("Querying the cluster.")
}

fn client_list<'a>(look: Look<'a>, topic: &str) -> Result<&'a ClientActivity, &'a str> {
    report(look, topic)?.clients.as_ref().map_err(String::as_str)
}

fn settings(report: &TopicReport) -> Result<Vec<Paragraph>, &str> {
    let entries = report.settings.as_ref().map_err(String::as_str)?;
    let (own, mut defaults): (Vec<_>, Vec<_>) = entries.iter().partition(|entry| entry.origin == "topic");
    defaults.retain(|entry| MAIN_SETTINGS.contains(&entry.name.as_str()));
    let paragraph = |(title, entries): (&str, Vec<&TopicConfigEntry>)| {
        let pairs: Vec<String> =
            entries.iter().map(|entry| format!("{}={}", entry.name, entry.value)).collect();
        (!pairs.is_empty()).then(|| Paragraph::new("", DIM, &format!("{title}: {}", pairs.join("  "))))
    };
    Ok([("Settings", own), ("Defaults", defaults)].into_iter().filter_map(paragraph).collect())
}

/// Whether the panel applies to the topic.
pub(super) fn is_shown(look: Look<'_>, topic: &str, part: Part) -> bool {
    part != Part::Schemas || report(look, topic).is_ok_and(|report| report.schemas.is_some())
}

fn schemas(report: &TopicReport) -> Result<Vec<Paragraph>, &str> {
    let report = report.schemas.as_ref().ok_or("None.")?.as_ref().map_err(String::as_str)?;
    let uses = report.schemas.iter().map(|it| {
        let unread = if it.unread_by.is_empty() {
            String::new()
        } else {
            format!(": unread by {}", it.unread_by.join(", "))
        };
        format!("{}s with {}{unread}", it.schema.field, texts::record_schema(&it.schema))
    });
    let lines: Vec<_> = texts::missing_schemas(report).into_iter().chain(uses).collect();
    if lines.is_empty() {
        return Err("There are no records.");
    }
    Ok(lines.iter().map(|line| Paragraph::new("", DIM, line)).collect())
}

pub(super) fn want(look: Look<'_>, topic: &str, part: Part, width: u16) -> Want {
    let rows = match Content::of(look, topic, part) {
        Content::Text(text) => height(&text, width).saturating_add(1),
        Content::Rows { listed, .. } => 2 + listed.len().min(MAX_ROWS) as u16,
    };
    (rows.min(4), rows)
}

pub(super) fn draw(look: Look<'_>, topic: &str, part: Part, buffer: &mut Buffer, area: Rect) {
    let inner = Rect { y: area.y + 1, height: area.height - 1, ..area };
    let mut notes = Vec::new();
    let title = match part {
        Part::Settings => topic,
        Part::Schemas => "schemas in the records",
        Part::Clients => {
            if let Ok(all) = client_list(look, topic) {
                notes.push(clients::period(all));
                if !all.missing_nodes.is_empty() || !all.overflowed_nodes.is_empty() {
                    notes.push("incomplete".into());
                }
            }
            "clients"
        }
        Part::Groups => {
            notes.push("lag in all their topics".into());
            // The history does not record which topics a deleted group has read.
            if look.state.frozen() { "present groups" } else { "groups" }
        }
    };
    match Content::of(look, topic, part) {
        Content::Text(text) => {
            if height(&text, area.width) > inner.height {
                notes.push("incomplete".into());
            }
            paragraphs(buffer, inner, &text);
        }
        Content::Rows { view, data, listed, total } => {
            let shown = inner.height.saturating_sub(1);
            if u64::from(shown) < total {
                notes.push(format!("{shown} of {}", grouped(total)));
            }
            Table { rows: view.rows(), data, listed: &listed, selected: None, sorted: None }
                .draw(buffer, inner);
        }
    }
    rule(buffer, area, title, &notes.join(" · "), false);
}
