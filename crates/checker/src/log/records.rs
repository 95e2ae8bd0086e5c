//! Checks the fate of each record: it appears once if it was acknowledged, at most once if the outcome is
//! unknown, and never if it was rejected.

use std::iter;

use super::Log;
use super::places::Place;
use crate::history::{Action, Name, Operation, Outcome};
use crate::{Kind, Report};

/// A value that was sent by an operation.
struct Sent<'a> {
    value: u64,
    by: usize,
    operation: &'a Operation,
    producer: Option<&'a Name>,
}

/// All that is known of one record.
struct Record<'r, 'a> {
    value: u64,
    sent: &'r [Sent<'a>],
    places: &'r [Place],
}

/// A record that was sent once, and where it is.
pub(super) struct Appended {
    pub offset: u64,
    pub value: u64,
    pub by: usize,
}

/// Judges each record by itself. Returns those by which the order of the log can be judged, ordered by offset.
pub(super) fn judge(log: &Log, places: &[Place], report: &mut Report) -> Vec<Appended> {
    replaced(log, places, report);
    let mut places = places.to_vec();
    places.sort_by_key(|place| place.value);
    let sent = sent(log);

    let mut appended = Vec::new();
    let mut nowhere = Vec::new();
    // When the first acknowledgement came of a record that is there in the end. What was sent later follows it.
    let mut kept_since = u64::MAX;
    for record in records(&sent, &places) {
        let allowed = copies(record.sent);
        if record.places.len() > allowed {
            too_many(log, &record, allowed, report);
        } else if let ([place], [sent]) = (record.places, record.sent) {
            appended.push(Appended { offset: place.offset, value: record.value, by: sent.by });
            if place.last {
                kept_since = kept_since.min(sent.operation.settled());
            }
        }
        let Some(last) = &log.last else { continue };
        let acknowledged = record.sent.iter().find(|sent| sent.operation.outcome == Outcome::Done);
        let there = record.places.iter().any(|place| place.last);
        match acknowledged {
            Some(sent) if record.places.is_empty() => nowhere.push(sent),
            Some(sent) if !there && record.places.iter().any(|place| place.offset >= last.start) => {
                lost(log, sent, record.places, report);
            }
            _ => rolled_back(log, record.places, last.start, report),
        }
    }
    for sent in nowhere {
        if log.last.as_ref().is_some_and(|last| last.start == 0) || sent.operation.began > kept_since {
            lost(log, sent, &[], report);
        }
    }
    appended.sort_by_key(|record| record.offset);
    appended
}

fn sent<'a>(log: &Log<'a>) -> Vec<Sent<'a>> {
    let mut sent = Vec::new();
    for &by in &log.operations {
        let operation = &log.history[by];
        if let Action::Produce { values, producer, .. } = &operation.action {
            let producer = producer.as_ref();
            sent.extend(values.iter().map(|&value| Sent { value, by, operation, producer }));
        }
    }
    sent.sort_by_key(|sent| sent.value);
    sent
}

/// Joins both lists, which are ordered by value.
fn records<'r, 'a>(
    mut sent: &'r [Sent<'a>],
    mut places: &'r [Place],
) -> impl Iterator<Item = Record<'r, 'a>> {
    iter::from_fn(move || {
        let value = sent.first().map(|s| s.value).into_iter().chain(places.first().map(|p| p.value)).min()?;
        let (of_value, later) = sent.split_at(sent.iter().take_while(|s| s.value == value).count());
        sent = later;
        let (at, elsewhere) = places.split_at(places.iter().take_while(|p| p.value == value).count());
        places = elsewhere;
        Some(Record { value, sent: of_value, places: at })
    })
}

/// At how many offsets a record may be: one for each idempotent producer that sent it, and for each time that another sent it.
fn copies(sent: &[Sent]) -> usize {
    let possible = |sent: &&Sent| sent.operation.outcome != Outcome::Refused;
    let first_of_its_producer = |(index, one): &(usize, &Sent)| {
        let mut earlier = sent[..*index].iter().filter(possible);
        one.producer.is_none() || !earlier.any(|earlier| earlier.producer == one.producer)
    };
    sent.iter().enumerate().filter(|(_, one)| possible(one)).filter(first_of_its_producer).count()
}

fn too_many(log: &Log, record: &Record, allowed: usize, report: &mut Report) {
    let Record { value, sent, places } = record;
    let seen = places.iter().flat_map(Place::witnesses);
    let operations = sent.iter().map(|sent| sent.by).chain(seen);
    let offsets = || places.iter().map(|p| p.offset.to_string()).collect::<Vec<_>>().join(" and ");
    match (places.iter().find(|p| p.read.is_none()), places.iter().find(|p| p.read.is_some())) {
        _ if sent.is_empty() => report.add(Kind::NeverSent, operations, || {
            format!("{log} has record {value} at {}, but no client sent it there.", offsets())
        }),
        _ if allowed == 0 => report.add(Kind::RefusedButThere, operations, || {
            format!("{log} has record {value} at {}, though it was rejected.", offsets())
        }),
        (Some(acked), Some(read)) if places.len() == 2 => report.add(Kind::Misplaced, operations, || {
            format!(
                "Record {value} of {log} was acknowledged at {}, and it is at {}.",
                acked.offset, read.offset
            )
        }),
        _ => report.add(Kind::Duplicated, operations, || {
            format!("Record {value} of {log} is at {}; it may be there {allowed} times.", offsets())
        }),
    }
}

/// Finds two records at one offset.
fn replaced(log: &Log, places: &[Place], report: &mut Report) {
    for pair in places.windows(2) {
        let [one, other] = pair else { continue };
        if one.offset == other.offset {
            report.add(Kind::Replaced, one.witnesses().chain(other.witnesses()), || {
                format!(
                    "Records {} and {} were both at offset {} of {log}.",
                    one.value, other.value, one.offset
                )
            });
        }
    }
}

fn lost(log: &Log, sent: &Sent, places: &[Place], report: &mut Report) {
    let operations = iter::once(sent.by).chain(places.iter().flat_map(Place::witnesses));
    report.add(Kind::Lost, operations, || {
        let offset = places.first().map_or_default(|place| format!(" at offset {}", place.offset));
        format!("Record {} of {log} was acknowledged{offset}, and it is lost.", sent.value)
    });
}

fn rolled_back(log: &Log, places: &[Place], start: u64, report: &mut Report) {
    for place in places.iter().filter(|place| !place.last && place.read.is_some() && place.offset >= start) {
        report.add(Kind::RolledBack, place.witnesses(), || {
            format!(
                "Record {} was read at offset {} of {log}, where it is no longer.",
                place.value, place.offset
            )
        });
    }
}
