//! Decides whether an audit entry can be undone, and otherwise says why not and what helps instead.
//!
//! Must never: derive an earlier value from the text that an entry has for people.

use std::sync::Arc;

use chronik_admin_types::ErrorCode::{NoEarlierValues, NotApplied, NotUndoable, NothingChanged};
use chronik_admin_types::Problem;
use chronik_admin_types::v1::{ALTER_BROKER, ALTER_TOPIC, AuditAction, UNSET_SETTINGS, audit_action};
use chronik_history::entry::{Outcome, outcome};
use chronik_history::{Change, ExactChange};

const SET_DIRECTLY: &str =
    "set the values that you want directly; an admin sees the entry in chronikctl audit";
const NOTHING_TO_UNDO: &str = "there is nothing to undo";

/// Returns the exact values of the change, and the action that undoes it.
pub(super) fn check(change: &Change) -> Result<(Arc<ExactChange>, AuditAction), Box<Problem>> {
    let reject = |code, why: &str, hint: &str| {
        Err(Box::new(Problem::new(409, code, "Conflict", format!("audit entry {} {why}", change.id), hint)))
    };
    if change.dry_run {
        return reject(NotApplied, "was a dry run", NOTHING_TO_UNDO);
    }
    match outcome(&change.result) {
        Outcome::Made => {}
        Outcome::Rejected => {
            return reject(NotApplied, &format!("failed with {}", change.result), NOTHING_TO_UNDO);
        }
        Outcome::Unknown => {
            let why = format!("has an unknown outcome ({})", change.result);
            return reject(NoEarlierValues, &why, SET_DIRECTLY);
        }
    }
    let Some(exact) = &change.exact else {
        return match alternative(change) {
            Some(hint) => {
                reject(NotUndoable, &format!("is a {} request, which cannot be undone", change.action), hint)
            }
            None if change.values.is_empty() && change.has_action(&[ALTER_TOPIC.action(), ALTER_BROKER]) => {
                reject(NothingChanged, "changed no value", NOTHING_TO_UNDO)
            }
            None => {
                let why = "has no exact earlier values: the change was made before the cluster reached feature level \
                           12, by a restore or standby, or to a share group";
                reject(NoEarlierValues, why, SET_DIRECTLY)
            }
        };
    };
    match (exact.undo_action(), &**exact) {
        (Some(action), _) => Ok((exact.clone(), action)),
        (None, ExactChange::TooLarge) => reject(
            NoEarlierValues,
            "was truncated: its earlier values were too large to record",
            SET_DIRECTLY,
        ),
        (None, ExactChange::Unknown) => {
            reject(NoEarlierValues, "was written by a newer version", "send the request to an upgraded node")
        }
        (None, _) if adds_partitions(change) => reject(NotUndoable, "only added partitions", PARTITIONS),
        (None, _) if change.has_action(&[UNSET_SETTINGS]) && !change.values.is_empty() => reject(
            NotUndoable,
            "confirmed a change of the nodes' configuration",
            "put the earlier value back into their files, and restart them; chronikctl topic undelete may restore \
             deleted records",
        ),
        (None, _) => reject(NothingChanged, "changed no value", NOTHING_TO_UNDO),
    }
}

/// Whether the change added partitions to a topic.
pub(super) fn adds_partitions(change: &Change) -> bool {
    change.has_action(&[ALTER_TOPIC.action()]) && change.values.iter().any(|value| value.name == "partitions")
}

const PARTITIONS: &str = "partitions cannot be removed; create another topic with fewer";

/// What helps instead of an undo; `None` if changes of this kind can be undone.
fn alternative(change: &Change) -> Option<&'static str> {
    if adds_partitions(change) && change.values.len() == 1 {
        return Some(PARTITIONS);
    }
    audit_action(&change.action).map_or(Some(AuditAction::NOT_UNDOABLE), |action| action.undo_alternative)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn an_entry_that_cannot_be_undone_is_rejected_with_the_reason() {
        let retention = json!([{ "name": "retention.ms", "old": "5", "new": "6" }]);
        let partitions = json!([{ "name": "partitions", "old": "5", "new": "6" }]);
        let unchanged = json!({ "offsets": { "group": "g", "topics": [] } });
        for (fields, code, text) in [
            (json!({ "dry_run": true }), "not_applied", "was a dry run"),
            (json!({ "result": "denied" }), "not_applied", "failed with denied"),
            (json!({ "result": "abandoned", "values": retention }), "no_earlier_values", "unknown outcome"),
            (json!({ "values": retention }), "no_earlier_values", "feature level 12"),
            (json!({ "action": "acl.create" }), "no_earlier_values", "feature level 12"),
            (json!({ "exact": "too_large" }), "no_earlier_values", "was truncated"),
            (json!({ "exact": { "later": 1 } }), "no_earlier_values", "newer version"),
            (json!({ "exact": unchanged }), "nothing_changed", "changed no value"),
            (
                json!({ "action": "config.unset", "exact": unchanged, "values": retention }),
                "not_undoable",
                "put the earlier value back",
            ),
            (json!({ "values": partitions }), "not_undoable", "partitions cannot be removed"),
            (json!({ "action": "topic.delete" }), "not_undoable", "chronikctl topic undelete"),
        ] {
            let mut entry = json!({
                "id": "1-0-0", "at_ms": 0, "node_id": 1, "key_id": "", "action": "topic.alter", "object": "", "result": "ok"
            });
            let Value::Object(fields) = fields else { panic!() };
            entry.as_object_mut().unwrap().extend(fields);
            let problem = check(&serde_json::from_value(entry).unwrap()).unwrap_err();
            assert_eq!(problem.code.as_str(), code, "{problem:?}");
            assert!(format!("{}; {}", problem.detail, problem.hint).contains(text), "{problem:?}");
        }
    }
}
