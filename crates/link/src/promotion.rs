//! What prevents the promotion of a partition.
//!
//! Must never: report a partition as ready unless the source has been seen to have nothing that the copy lacks.

use chronik_admin_types::units::count;
use chronik_metadata::link::LinkedTopic;

use crate::progress::PartitionReport;

/// The end of a partition at the source.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SourceEnd {
    /// The high watermark.
    pub high_watermark: i64,
    /// The last stable offset.
    pub last_stable_offset: i64,
    /// Whether the high watermark moved while it was watched.
    pub has_grown: bool,
}

/// Why a partition is not ready.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Blocker {
    /// The cause and the remedy.
    pub text: String,
    /// Whether it may pass within a moment.
    pub may_pass: bool,
}

/// Returns what prevents the promotion. `source` is `None` if the link has been deleted.
pub fn blocker(
    linked: &LinkedTopic,
    partition: i32,
    here: Option<&PartitionReport>,
    source: Option<&Result<SourceEnd, String>>,
) -> Option<Blocker> {
    let lasting = |text: String| Some(Blocker { text, may_pass: false });
    let passing = |text: String| Some(Blocker { text, may_pass: true });
    if let Some(fault) = linked.faults_of(partition).find(|fault| fault.kind.stops()) {
        return lasting(format!("{fault}; delete the topic here to copy it again"));
    }
    if let Some(fault) = linked.faults_of(partition).find(|fault| fault.kind.needs_verification()) {
        return lasting(format!("{fault}; run link verify"));
    }
    let Some(here) = here else { return passing("it has no leader here".into()) };
    let open = || "a transaction is open; let its producer finish, or wait for its timeout".to_owned();
    let source = match source {
        None => {
            return if here.has_open_transaction {
                lasting("a copied transaction is open".into())
            } else {
                None
            };
        }
        Some(Ok(source)) => source,
        Some(Err(error)) => {
            let behind = here.lag_records().filter(|lag| *lag > 0);
            let behind =
                behind.map(|lag| format!(", {} behind when it was last seen", count(lag as u64, "record")));
            let (end, behind) = (here.end, behind.unwrap_or_default());
            return lasting(format!("records from offset {end} on may be missing{behind}: {error}"));
        }
    };
    if source.has_grown {
        lasting("the source is still written to; stop its producers".into())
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
    } else if here.is_checked {
        None
    } else {
        passing("its leader has not fetched from the source yet".into())
    }
}

#[cfg(test)]
mod tests {
    use chronik_metadata::link::{Fault, FaultKind};

    use super::*;

    #[test]
    fn only_a_checked_complete_copy_of_an_idle_source_is_ready() {
        let (linked, here) = (
            LinkedTopic::default(),
            PartitionReport { end: 9, is_checked: true, ..PartitionReport::default() },
        );
        let end = SourceEnd { high_watermark: 9, last_stable_offset: 9, has_grown: false };
        assert_eq!(blocker(&linked, 0, Some(&here), Some(&Ok(end))), None);
        for (source, expected) in [
            (Ok(SourceEnd { has_grown: true, ..end }), "still written to"),
            (Ok(SourceEnd { last_stable_offset: 8, ..end }), "a transaction is open"),
            (Ok(SourceEnd { high_watermark: 11, last_stable_offset: 11, ..end }), "2 records behind"),
            (Ok(SourceEnd { high_watermark: 8, ..end }), "before the copy"),
            (Err("unreachable".into()), "from offset 9 on may be missing"),
        ] {
            assert!(
                blocker(&linked, 0, Some(&here), Some(&source)).unwrap().text.contains(expected),
                "{expected}"
            );
        }
        for here in [
            None,
            Some(PartitionReport { is_checked: false, ..here.clone() }),
            Some(PartitionReport { has_open_transaction: true, ..here.clone() }),
        ] {
            assert!(blocker(&linked, 0, here.as_ref(), Some(&Ok(end))).is_some());
        }
        let with =
            |kind| LinkedTopic { faults: vec![Fault { partition: 0, kind, offset: 1 }], ..linked.clone() };
        let blocks = |kind| blocker(&with(kind), 0, Some(&here), Some(&Ok(end))).is_some();
        assert!(
            blocks(FaultKind::Truncated) && blocks(FaultKind::Unverified) && !blocks(FaultKind::Overtaken)
        );
    }
}
