//! `events`: what happened in the cluster.

use std::collections::HashSet;
use std::pin::pin;

use chronik_admin_types::v1::{Event, EventPage, LIST_EVENTS};
use chronik_common::admin::command::{CommandError, INTERRUPTED, Output, Report, stdout};
use chronik_common::admin::{AdminClient, EventItem, StreamEvent};
use chronik_util::screen::visible;
use clap::Args;

use crate::support::call::{Call, help_end};
use crate::support::period::{Period, PeriodArgs};
use crate::support::table::{Column, prose, render, text, word};
use crate::support::{time, truncation};

/// An id that no node knows: the stream then begins with everything that the node remembers.
const FROM_THE_START: &str = "0-0";

/// The arguments of `events`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["events --since 10m", "events --since 02:50 --until 03:10", "events --kind finding", "events --follow --object orders-3", "events --follow -o json"]))]
pub struct EventsArgs {
    /// The period.
    #[command(flatten)]
    pub period: PeriodArgs,

    /// Only events of this kind, as shown in the KIND column
    #[arg(long)]
    pub kind: Option<String>,

    /// Only objects whose name contains this text, such as orders-3 or "node 2"
    #[arg(long)]
    pub object: Option<String>,

    /// Show at most this many of the newest events
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub limit: u32,

    /// Stream new events, one per line; with -o json or -o yaml, one JSON object per line
    #[arg(short, long, conflicts_with = "until")]
    pub follow: bool,
}

impl EventsArgs {
    fn query(&self, period: Period) -> Vec<(&'static str, String)> {
        [
            ("kind", self.kind.clone()),
            ("object", self.object.clone()),
            ("limit", Some(self.limit.to_string())),
        ]
        .into_iter()
        .filter_map(|(name, value)| Some((name, value?)))
        .chain(period.query())
        .collect()
    }

    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let period = self.period.resolve()?;
        let client = call.client()?;
        let events = client.fetch(&LIST_EVENTS, [], &self.query(period)).await?;
        if events.unavailable || events.position.is_none() {
            call.note(truncation::HISTORY_UNAVAILABLE);
        }
        let note =
            truncation::older_entries(events.truncation, period, events.events.len(), Some(self.limit));
        if self.follow {
            if note.is_some() {
                call.note("Older events are omitted; list them without --follow.");
            }
            return self.follow(events, period, &client, call).await;
        }
        let names = || events.events.iter().map(|event| event.id.clone()).collect();
        let table = |width| match &*events.events {
            [] => call.next("No matching events. To see who changed what", "audit"),
            _ => table(&events, width),
        };
        let report = call.report("Events", &events, table, names)?;
        Ok(truncation::with_note(report, note, call))
    }

    /// Whether the event matches the filters of the command line.
    fn wants(&self, period: Period, event: &Event) -> bool {
        period.since_ms.is_none_or(|since| event.at_ms >= since)
            && self.kind.as_ref().is_none_or(|kind| *kind == word(event.kind) || *kind == kind_of(event))
            && self.object.as_ref().is_none_or(|part| event.concerns(part))
    }

    /// Prints the journal, and then new events as they happen, until a signal or the end of the reader. While no node
    /// responds, this waits for one that does.
    async fn follow(
        &self,
        journal: EventPage,
        period: Period,
        client: &AdminClient,
        call: &Call<'_>,
    ) -> Result<Report, CommandError> {
        let console = call.session.console;
        let mut interrupted = console.interrupted();
        let mut shown = Shown::default();
        let print_event = |event: &Event| {
            let mut text = line(event, call.common.output)?;
            if call.common.output.is_for_people() {
                call.address(&mut text);
            }
            stdout::write(format!("{}\n", visible(&text)).as_bytes())
        };
        let EventPage { events, position, .. } = journal;
        let last = position.unwrap_or_else(|| FROM_THE_START.to_owned());
        for event in events.into_iter().filter(|event| shown.is_new(event)) {
            if !print_event(&event)? {
                return Ok(Report::empty(0));
            }
        }
        let mut closed = pin!(stdout::closed());
        let mut stream = client.events(Some(last));
        // The end of a connection is no outage if the next one succeeds.
        let mut failures = 0_u32;
        loop {
            let item = tokio::select! {
                item = stream.next() => item,
                () = &mut interrupted => return Ok(Report::empty(INTERRUPTED)),
                () = &mut closed => return Ok(Report::empty(0)),
            };
            match item {
                Some(StreamEvent::Item(EventItem::Event(event)))
                    if self.wants(period, &event) && shown.is_new(&event) =>
                {
                    if !print_event(&event)? {
                        return Ok(Report::empty(0));
                    }
                }
                Some(StreamEvent::Item(EventItem::Resync)) => {
                    if !shown.0.is_empty() {
                        console.note("Events may be missing here.");
                    }
                }
                Some(StreamEvent::Item(EventItem::Event(_))) => {}
                Some(StreamEvent::Connected { .. }) => failures = 0,
                Some(StreamEvent::Lost { error, .. }) if error.is_passing() => {
                    failures = failures.saturating_add(1);
                    if failures == 2 {
                        console.note(&format!("No update: {error}"));
                    }
                }
                Some(StreamEvent::Lost { error, .. }) => return Err(error.into()),
                None => return Err(CommandError::Usage("there is no node to connect to".into())),
            }
        }
    }
}

/// The ids of the events that were printed. An event that waited for a quorum is sent again once it is recorded.
#[derive(Debug, Default)]
struct Shown(HashSet<String>);

impl Shown {
    fn is_new(&mut self, event: &Event) -> bool {
        self.0.insert(event.id.clone())
    }
}

/// Renders an event in one line, so that the reader of a pipe can follow. The JSON is not indented and has no envelope.
fn line(event: &Event, output: Output) -> Result<String, CommandError> {
    match output {
        Output::Json | Output::Yaml => {
            serde_json::to_string(event).map_err(|error| CommandError::Internal(error.to_string()))
        }
        Output::Name => Ok(event.id.clone()),
        Output::Table | Output::Wide => {
            let by = event.by.as_ref().map_or_default(|by| format!(" (by {by})"));
            Ok(format!("{}  {}  {}{by}", time::moment(event.at_ms), kind_of(event), event.message))
        }
    }
}

fn kind_of(event: &Event) -> String {
    event.subkind().map_or_else(|| word(event.kind), str::to_owned)
}

const TABLE: [Column; 6] = [
    text("TIME (UTC)", 0),
    text("KIND", 2),
    prose("MESSAGE", 0),
    text("BY", 1),
    text("OBJECT", 3),
    text("ID", 4),
];

fn table(events: &EventPage, width: Option<u16>) -> String {
    let rows = events.events.iter().map(|event| {
        let Event { id, at_ms, object, message, by, .. } = event;
        let by = by.clone().unwrap_or_default();
        vec![time::moment(*at_ms), kind_of(event), message.clone(), by, object.to_string(), id.clone()]
    });
    render(&TABLE, rows, width)
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::EventKind;

    use super::*;
    use crate::support::table::at_each_width;

    fn event(number: i64) -> Event {
        Event {
            id: format!("b-{number}"),
            at_ms: number * 10_000,
            kind: EventKind::LeaderChanged,
            object: "orders-3".into(),
            message: "orders-3: leader node 1 → node 2".into(),
            ..Event::default()
        }
    }

    #[test]
    fn the_table_shows_when_what_and_where() {
        let events = EventPage { events: vec![event(1), event(2)], position: None, ..EventPage::default() };
        insta::assert_snapshot!("events", at_each_width(|width| table(&events, width)));
        insta::assert_snapshot!("event_line", line(&event(1), Output::Table).unwrap());
        insta::assert_snapshot!("event_json", line(&event(1), Output::Json).unwrap());
    }

    #[test]
    fn an_event_that_arrives_twice_is_shown_once() {
        let mut shown = Shown::default();
        assert_eq!([1, 2, 1].map(|number| shown.is_new(&event(number))), [true, true, false]);
    }

    #[test]
    fn what_was_not_requested_is_left_out() {
        #[derive(Debug, clap::Parser)]
        struct Line {
            #[command(flatten)]
            args: EventsArgs,
        }
        let wants = |words: &[&str]| {
            let line = <Line as clap::Parser>::try_parse_from([&["events"], words].concat()).unwrap();
            line.args.wants(line.args.period.resolve().unwrap(), &event(1))
        };
        assert!(wants(&[]));
        assert!(wants(&["--kind", "leader_changed", "--object", "orders"]));
        assert!(!wants(&["--kind", "node_down"]));
        assert!(!wants(&["--object", "orders-4"]));
        assert!(!wants(&["--since", "2026-11-28T08:00:00Z"]));
    }
}
