//! Prints the records that a share group has discarded, by partition and offset.

use std::io::IsTerminal;

use chronik_admin_types::v1::{DiscardedRange, IsolationLevel, ReadRecordsRequest};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::units::count;

use super::decode::{self, Failures, Parts};
use super::print::{PrintArgs, Printer};
use super::{notify, stdout};
use crate::support::INCOMPLETE;
use crate::support::call::Call;

pub(crate) async fn print_discarded(
    call: &Call<'_>,
    print: &PrintArgs,
    ranges: &[DiscardedRange],
) -> Result<Report, CommandError> {
    let client = call.client()?;
    let note = |message: &str| notify(call.session.console, !call.common.output.is_for_people(), message);
    let mut missing: u64 =
        ranges.iter().map(|range| range.last_offset.abs_diff(range.first_offset) + 1).sum();
    let mut ranges: Vec<_> = ranges.iter().filter(|range| !range.deleted).collect();
    ranges.sort_by_key(|range| (&range.topic, range.partition, range.first_offset));
    for of_topic in ranges.chunk_by(|a, b| a.topic == b.topic) {
        let topic = &of_topic[0].topic;
        if of_topic.len() < ranges.len() && call.common.output.is_for_people() {
            note(&format!("Topic {topic}:"));
        }
        let printer = Printer::new(print, call.common.output, topic, std::io::stdout().is_terminal())?;
        let decoder = if printer.decodes() && !print.no_decode {
            call.decoder(&print.registry, &print.proto).await?
        } else {
            None
        };
        let mut failures = Failures::default();
        for range in of_topic {
            let mut offset = range.first_offset;
            while offset <= range.last_offset {
                let page = client.read_records(topic, &request(range, offset)).await?;
                let mut decoded = decode::page(decoder.as_ref(), topic, &page.records);
                for (index, record) in page.records.iter().enumerate() {
                    let (parts, mut out) = (Parts::decode(&mut decoded, index).await, Vec::new());
                    if !printer.shows_reasons() {
                        for message in failures.new_messages(record, &parts) {
                            note(&message);
                        }
                    }
                    printer.print(record, &parts, &mut out)?;
                    if !stdout::write(&out)? {
                        return Ok(Report::empty(0));
                    }
                }
                missing = missing.saturating_sub(page.records.len() as u64);
                if page.next_offset <= offset {
                    break;
                }
                offset = page.next_offset;
            }
        }
    }
    if missing > 0 {
        note(&format!(
            "The log has no readable record at {}: deleted, compacted, undecodable, or a transaction marker.",
            count(missing, "discarded offset")
        ));
    }
    Ok(Report::empty(if missing > 0 { INCOMPLETE } else { 0 }))
}

fn request(range: &DiscardedRange, offset: i64) -> ReadRecordsRequest {
    let end = range.last_offset.saturating_add(1);
    ReadRecordsRequest {
        partition: range.partition,
        offset,
        end_offset: Some(end),
        max_records: u32::try_from(end - offset).ok(),
        // A group with `read_uncommitted` also receives, and discards, aborted records.
        isolation: IsolationLevel::ReadUncommitted,
        ..ReadRecordsRequest::default()
    }
}
