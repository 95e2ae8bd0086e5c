//! Whether the clients have done their work. A history without operations of some kind breaks no rule about
//! them, and proves nothing.

use chronik_checker::history::{Action, Outcome};
use chronik_checker::transactions::Event;

use super::transactions::is_version_2;
use super::{Clients, table};
use crate::parts::Part::{ClassicGroups, Records, Table, Transactions};
use crate::parts::Parts;

impl Clients {
    /// The kinds of operation of these parts of which no client has completed any.
    pub fn missing_operations(&self, parts: &Parts) -> Vec<&'static str> {
        let (history, notes) = (self.history.lock(), self.transactions.lock());
        let has = |is_kind: fn(&Action) -> bool| {
            history.iter().any(|operation| operation.outcome == Outcome::Done && is_kind(&operation.action))
        };
        let has_committed = |version_2| {
            notes
                .commits
                .iter()
                .enumerate()
                .any(|(producer, count)| is_version_2(producer) == version_2 && *count > 0)
        };
        let has_read = |event: &Event| matches!(event, Event::Read { records, .. } if !records.is_empty());
        let kinds = [
            (Records, "topic creation", has(|it| matches!(it, Action::CreateTopic { .. }))),
            (Records, "plain write", has(|it| matches!(it, Action::Produce { producer: None, .. }))),
            (Records, "idempotent write", has(|it| matches!(it, Action::Produce { producer: Some(_), .. }))),
            (Records, "fetch", has(|it| matches!(it, Action::Fetch { records, .. } if !records.is_empty()))),
            (Records, "offset look-up", has(|it| matches!(it, Action::ListOffsets { .. }))),
            (Records, "offset commit", has(|it| matches!(it, Action::CommitOffset { generation: None, .. }))),
            (Records, "offset fetch", has(|it| matches!(it, Action::FetchOffset { .. }))),
            (
                ClassicGroups,
                "commit in a group",
                has(|it| matches!(it, Action::CommitOffset { generation: Some(_), .. })),
            ),
            (ClassicGroups, "commit in the mixed group", self.mixed_group.lock().has_commits()),
            (Table, "write to the compacted topic", table::has_values(&self.table)),
            (Transactions, "transaction of version 1", has_committed(false)),
            (Transactions, "transaction of version 2", has_committed(true)),
            (Transactions, "read of a transaction", notes.history.iter().any(has_read)),
        ];
        kinds
            .into_iter()
            .filter(|(part, _, is_covered)| parts.has(*part) && !is_covered)
            .map(|(_, kind, _)| kind)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use chronik_checker::history::Operation;

    use super::*;

    #[test]
    fn each_transaction_protocol_needs_a_commit() {
        let clients = Clients::new();
        clients.transactions.lock().commits = vec![7, 0];
        let missing = clients.missing_operations(&Parts::of([Records, Transactions]));
        assert!(
            missing.contains(&"transaction of version 1") && !missing.contains(&"transaction of version 2")
        );
    }

    #[test]
    fn only_a_successful_operation_counts() {
        let clients = Clients::new();
        for outcome in [Outcome::Unknown, Outcome::Refused, Outcome::Done] {
            let action = Action::CreateTopic { topic: "t".into(), id: None };
            clients.history.lock().push(Operation {
                client: "c".into(),
                began: 0,
                ended: Some(1),
                outcome,
                action,
            });
            assert_eq!(
                clients.missing_operations(&Parts::of([Records, Transactions])).contains(&"topic creation"),
                outcome != Outcome::Done
            );
        }
    }
}
