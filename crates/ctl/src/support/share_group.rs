//! Renders the delivery state of a share group.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use chronik_admin_types::v1::{GroupInfo, GroupPartition, ShareDetail, SharePartition};
use chronik_common::admin::{explain_share, holder, in_flight, stuck_partition};
use chronik_util::CommandLine;
use chronik_util::screen::{hanging, line};
use chronik_util::units::{count, duration, grouped, offset_range, seconds_between};

use super::call::Call;
use super::table::{Column, facts, known, listed, number, prose, quantity, render, text};

/// The most ranges in flight that a terminal shows.
const MAX_ROWS: usize = 20;

const PARTITIONS: [Column; 8] = [
    text("PARTITION", 0),
    number("START", 0),
    number("END", 4),
    quantity("BACKLOG", 0),
    number("OLDEST", 1),
    quantity("ACQUIRED", 2),
    quantity("DISCARDED", 3),
    text("WINDOW", 1),
];
const IN_FLIGHT: [Column; 7] = [
    text("IN FLIGHT", 0),
    number("OFFSETS", 0),
    text("STATE", 2),
    number("DELIVERIES", 0),
    number("LOCK", 1),
    prose("HOLDER", 0),
    text("MEMBER", 3),
];

/// Renders the group's totals and settings, and what holds it up.
pub(crate) fn head(group: &GroupInfo, share: &ShareDetail, now_ms: i64, width: Option<u16>) -> String {
    let summary = &group.summary;
    let limits = format!(
        "{} deliveries, locks of {}, windows of {}",
        share.delivery_count_limit,
        duration(share.lock_duration_ms / 1000),
        count(share.max_record_locks.into(), "record")
    );
    let mut out = facts(&[
        ("Share group", summary.group.clone()),
        ("State", summary.state.clone()),
        ("Coordinator", format!("node {}", summary.coordinator)),
        ("Backlog", known(summary.lag, |lag| count(lag.unsigned_abs(), "record"))),
        ("Oldest", age(summary.first_unread_ms, now_ms)),
        ("Acquired", total(share, |p| p.acquired)),
        ("Discarded", total(share, |p| p.discarded)),
        ("Dead letters", known(share.dead_letter_topic.as_ref(), |topic| format!("topic {topic}"))),
        ("Limits", limits),
    ]);
    for sentence in explain_share(group, share, now_ms) {
        hanging(&mut out, "", &sentence, width);
    }
    if !share.unavailable.is_empty() {
        hanging(
            &mut out,
            "",
            &format!("No response from the leader of {}.", listed(&share.unavailable)),
            width,
        );
    }
    out
}

/// Renders a sum of records over all partitions.
pub(crate) fn total(share: &ShareDetail, field: fn(&SharePartition) -> u64) -> String {
    let bound = if share.unavailable.is_empty() { "" } else { "at least " };
    format!("{bound}{}", count(share.partitions.iter().map(field).sum(), "record"))
}

fn age(timestamp_ms: Option<i64>, now_ms: i64) -> String {
    known(timestamp_ms, |at| duration(seconds_between(at, now_ms)))
}

/// Renders the partitions and their records in flight.
pub(crate) fn tables(group: &GroupInfo, share: &ShareDetail, now_ms: i64, width: Option<u16>) -> String {
    if group.partitions.is_empty() {
        return "The group has not fetched from any partition yet.\n".to_owned();
    }
    let states: BTreeMap<_, _> = share.partitions.iter().map(|p| ((&*p.topic, p.partition), p)).collect();
    let row = |p: &GroupPartition| {
        let state = states.get(&(&*p.topic, p.partition));
        vec![
            format!("{}-{}", p.topic, p.partition),
            known(state, |_| p.committed.to_string()),
            known(p.high_watermark, |offset| offset.to_string()),
            known(p.lag, |lag| lag.to_string()),
            age(p.first_unread_ms, now_ms),
            known(state, |state| state.acquired.to_string()),
            known(state, |state| state.discarded.to_string()),
            known(state, |state| window(state).to_owned()),
        ]
    };
    let mut worst_first: Vec<_> = group.partitions.iter().collect();
    worst_first.sort_by_key(|partition| Reverse(partition.lag));
    let rows = worst_first.into_iter().map(row);
    render(&PARTITIONS, rows, width) + &in_flight_table(group, share, width)
}

fn window(partition: &SharePartition) -> &'static str {
    match (partition.paused, partition.window_full) {
        (true, _) => "paused",
        (false, true) => "full",
        (false, false) => "open",
    }
}

fn in_flight_table(group: &GroupInfo, share: &ShareDetail, width: Option<u16>) -> String {
    let ranges = in_flight(share);
    if ranges.is_empty() {
        return String::new();
    }
    let rows = ranges.iter().take(width.map_or(usize::MAX, |_| MAX_ROWS)).map(|(partition, records)| {
        vec![
            format!("{}-{}", partition.topic, partition.partition),
            offset_range(records.first_offset, records.last_offset),
            records.state_name().to_owned(),
            records.delivery_count.to_string(),
            known(records.lock_left_ms, |ms| duration(ms.div_ceil(1000))),
            known(holder(group, records), |holder| holder),
            known(records.member_id.as_ref(), Clone::clone),
        ]
    });
    let shown = rows.len();
    let mut out = format!("\n{}", render(&IN_FLIGHT, rows, width));
    let total = ranges.len() as u64 + share.partitions.iter().map(|p| p.in_flight_omitted).sum::<u64>();
    if total > shown as u64 {
        let hint = if ranges.len() > shown { "; -o wide shows more" } else { "" };
        line(&mut out, format_args!("These are the oldest of {} ranges{hint}.", grouped(total)));
    }
    out
}

/// Returns the command that discards only the record that a member holds, and that holds up the group.
fn skip_command(group: &GroupInfo, share: &ShareDetail) -> Option<CommandLine> {
    let GroupPartition { topic, partition, committed, member_id, .. } = stuck_partition(group)?;
    let skip =
        CommandLine::new("group skip").operand(&group.summary.group).operand(format!("{topic}-{partition}"));
    let Some(start) = group.window_start(topic, *partition) else {
        return member_id.as_ref().map(|_| skip.option("--through", committed));
    };
    let state = share.partitions.iter().find(|it| (&it.topic, it.partition) == (topic, *partition))?;
    let first = state.in_flight.iter().find(|it| (it.first_offset..=it.last_offset).contains(&start))?;
    first.member_id.as_ref().map(|_| skip.option("--offsets", start))
}

/// Suggests the commands for a record that holds up a window, and for discarded records.
pub(crate) fn next_steps(group: &GroupInfo, share: &ShareDetail, call: &Call<'_>) -> String {
    let (name, mut out) = (&group.summary.group, String::new());
    let mut suggest = |purpose, command: CommandLine| {
        out.push('\n');
        out += &call.next(purpose, &command.to_string());
    };
    if let Some(skip) = skip_command(group, share) {
        suggest("To discard the record that holds up the window", skip);
    }
    if share.partitions.iter().any(|partition| partition.discarded > 0) {
        suggest("To list the discarded records", CommandLine::new("group discarded").operand(name));
    }
    out
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::support::table::at_each_width;

    #[test]
    fn a_description_names_the_record_that_holds_up_a_window_and_its_holder() {
        let group: GroupInfo = serde_json::from_value(serde_json::json!({
            "group": "workers", "state": "Stable", "coordinator": 2, "members": 1, "first_unread_ms": 0,
            "stuck_on": "jobs-0", "protocol": "share",
            "members_detail": [{ "member_id": "m1", "client_id": "app\u{1b}", "host": "/10.0.0.9" }],
            "partitions": [
                { "topic": "jobs", "partition": 0, "committed": 17, "high_watermark": 9000, "lag": 6990,
                  "first_unread_ms": 0, "committed_since_ms": 5_000, "member_id": "m1" },
                { "topic": "jobs", "partition": 1, "committed": -1 },
            ],
            "share": {
                "delivery_count_limit": 5, "lock_duration_ms": 30_000, "max_record_locks": 2000,
                "dead_letter_topic": "dlq.jobs", "unavailable": ["jobs-1"],
                "partitions": [{
                    "topic": "jobs", "partition": 0, "window_full": true, "acquired": 5, "archiving": 1,
                    "discarded": 2, "in_flight_omitted": 1, "dead_letter_error": "topic dlq.jobs does not exist",
                    "in_flight": [
                        { "first_offset": 17, "last_offset": 17, "state": "acquired", "delivery_count": 3,
                          "member_id": "m1", "lock_left_ms": 14_200 },
                        { "first_offset": 30, "last_offset": 33, "state": "acquired", "delivery_count": 1,
                          "member_id": "m0", "lock_left_ms": 900 },
                        { "first_offset": 40, "last_offset": 40, "state": "archiving", "delivery_count": 5 },
                    ]
                }]
            }
        }))
        .unwrap();
        let share = group.share.as_ref().unwrap();
        let both = |width| head(&group, share, 80_000, width) + &tables(&group, share, 80_000, width);
        insta::assert_snapshot!("describe", at_each_width(both));

        let skip = |group: &GroupInfo| skip_command(group, share).unwrap().to_string();
        assert!(skip(&group).ends_with("group skip workers jobs-0 --through 17"));
        let mut passed = group.clone();
        passed.window_starts.insert("jobs-0".into(), 30);
        assert!(skip(&passed).ends_with("group skip workers jobs-0 --offsets 30"));
        assert!(head(&passed, share, 80_000, None).contains("Offset 30 has held up the full window"));
    }
}
