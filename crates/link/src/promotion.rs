//! What prevents the promotion of a partition.
//!
//! Must never: report a partition as ready unless the source has been seen to have nothing that the copy lacks.

use chronik_admin_types::units::count;
use chronik_metadata::link::LinkedTopic;

use crate::epochs;
use crate::inventory::log_start_difference;
use crate::progress::PartitionReport;
use crate::source::Bounds;
use crate::views::EXPOSED;

/// The source's offsets before and after the copy was looked at, or why they are unknown.
pub type Watched = Result<[Bounds; 2], String>;

/// Why a partition is not ready.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Blocker {
    /// The cause and the remedy.
    pub text: String,
    /// Whether it may pass within a moment.
    pub may_pass: bool,
}

/// Returns what prevents the promotion. `here` is the leader's report, with the log start.
pub fn blocker(
    linked: &LinkedTopic,
    partition: i32,
    here: Option<(&PartitionReport, i64)>,
    source: &Watched,
) -> Option<Blocker> {
    let lasting = |text: String| Some(Blocker { text, may_pass: false });
    let passing = |text: String| Some(Blocker { text, may_pass: true });
    if let Some(fault) = linked.faults_of(partition).find(|fault| fault.kind.stops()) {
        return lasting(format!("{fault}; delete the topic here to copy it again"));
    }
    if linked.is_exposed {
        return lasting(format!("{EXPOSED}; secure this cluster, or run link alter --accept-exposure"));
    }
    if let Some(fault) = linked.faults_of(partition).find(|fault| fault.kind.needs_verification()) {
        return lasting(format!("{fault}; run link verify"));
    }
    let Some((here, log_start)) = here else { return passing("it has no leader here".into()) };
    let open = || "a transaction is open; let its producer finish, or wait for its timeout".to_owned();
    let [first, source] = match source {
        Ok(watched) => watched,
        Err(error) => {
            let behind = here.lag_records().filter(|lag| *lag > 0);
            let behind =
                behind.map(|lag| format!(", {} behind when it was last seen", count(lag as u64, "record")));
            let (end, behind) = (here.end, behind.unwrap_or_default());
            let open = if here.has_open_transaction {
                "; a promotion aborts its open transactions, which may be committed in other partitions"
            } else {
                ""
            };
            return lasting(format!("records from offset {end} on may be missing{behind}: {error}{open}"));
        }
    };
    if source.log_end > first.log_end {
        lasting("the source is still written to; stop its producers".into())
    } else if source.high_watermark < source.log_end {
        let (from, records) =
            (source.high_watermark, count(source.log_end.abs_diff(source.high_watermark), "record"));
        passing(format!(
            "the source has {records} above its high watermark {from}, and the copy ends at {}; \
             bring the source's replicas in sync, or lower its min.insync.replicas",
            here.end
        ))
    } else if source.last_stable_offset < source.high_watermark {
        lasting(open())
    } else if here.end < source.high_watermark {
        let lag = count(source.high_watermark.abs_diff(here.end), "record");
        passing(format!("the copy is {lag} behind; wait for the link to catch up"))
    } else if here.end > source.high_watermark {
        lasting(format!("the source ends at offset {}, before the copy", source.high_watermark))
    } else if here.has_open_transaction {
        lasting(open())
    } else if let Some((error, _)) = &here.error {
        passing(error.clone())
    } else if !here.is_checked || here.checked_epoch.is_some_and(|epoch| epoch < source.leader_epoch) {
        passing("its leader has not fetched from the source yet".into())
    } else if here.checked_epoch.is_some_and(|epoch| epochs::is_stale(here.term, epoch)) {
        passing("its leader epoch is below the source's; bring all its replicas here in sync".into())
    } else {
        let difference = log_start_difference(log_start, first.log_start..=source.log_start)?;
        if log_start > source.log_start {
            lasting(format!("{difference}; delete the topic here to copy it again"))
        } else {
            passing(format!("{difference}; wait for the link to catch up"))
        }
    }
}

#[cfg(test)]
mod tests {
    use chronik_metadata::link::{Fault, FaultKind};

    use super::*;

    #[test]
    fn only_a_checked_complete_copy_of_an_idle_source_is_ready() {
        let linked = LinkedTopic::default();
        let here = PartitionReport {
            term: 104,
            end: 9,
            is_checked: true,
            checked_epoch: Some(3),
            ..PartitionReport::default()
        };
        let ending = |end| Bounds {
            log_start: 2,
            last_stable_offset: end,
            high_watermark: end,
            log_end: end,
            leader_epoch: 3,
        };
        let (end, idle) = (ending(9), |bounds| Ok([bounds; 2]));
        assert_eq!(blocker(&linked, 0, Some((&here, 2)), &idle(end)), None);
        for (source, expected) in [
            (Ok([ending(8), end]), "still written to"),
            (idle(Bounds { log_end: 110, ..end }), "101 records above its high watermark 9"),
            (idle(Bounds { last_stable_offset: 8, ..end }), "a transaction is open"),
            (idle(Bounds { leader_epoch: 4, ..end }), "has not fetched"),
            (idle(Bounds { log_start: 0, ..end }), "offsets 0 to 1 are deleted here"),
            (idle(Bounds { log_start: 5, ..end }), "at 5 at the source"),
            (idle(ending(11)), "2 records behind"),
            (idle(ending(8)), "before the copy"),
            (Err("unreachable".into()), "from offset 9 on may be missing"),
        ] {
            assert!(
                blocker(&linked, 0, Some((&here, 2)), &source).unwrap().text.contains(expected),
                "{expected}"
            );
        }
        for here in [
            None,
            Some(PartitionReport { term: 2, ..here.clone() }),
            Some(PartitionReport { is_checked: false, ..here.clone() }),
            Some(PartitionReport { has_open_transaction: true, ..here.clone() }),
        ] {
            assert!(blocker(&linked, 0, here.as_ref().zip(Some(2)), &idle(end)).is_some());
        }
        let open = PartitionReport { has_open_transaction: true, ..here.clone() };
        let forced = blocker(&linked, 0, Some((&open, 2)), &Err("unreachable".into())).unwrap();
        assert!(forced.text.contains("aborts its open transactions"));
        let with =
            |kind| LinkedTopic { faults: vec![Fault { partition: 0, kind, offset: 1 }], ..linked.clone() };
        let blocks = |kind| blocker(&with(kind), 0, Some((&here, 2)), &idle(end)).is_some();
        assert!(
            blocks(FaultKind::Truncated) && blocks(FaultKind::Unverified) && !blocks(FaultKind::Overtaken)
        );
        let exposed = LinkedTopic { is_exposed: true, ..linked.clone() };
        assert!(blocker(&exposed, 0, Some((&here, 2)), &idle(end)).unwrap().text.starts_with(EXPOSED));
    }
}
