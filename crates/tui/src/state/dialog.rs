//! The confirmation dialog. It shows what the change would do, and the equivalent command. Cancel has the
//! initial focus.

use chronik_admin_types::v1::PartitionView;

use super::{Input, Prompt, State};
use crate::act::Act;
use crate::cmd::Wish;
use crate::event::Key;
use crate::views::View;

/// A dialog that asks to confirm a change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Dialog {
    /// The change.
    pub act: Act,
    /// What the change would do, according to the server; absent while the server is being asked.
    pub plan: Option<Result<Vec<String>, String>>,
    /// Whether the focus is on the change rather than on Cancel.
    pub on_confirm: bool,
    /// By how many lines the plan is scrolled.
    pub scrolled: usize,
}

/// The effect of a key on the dialog.
pub(super) enum DialogOutcome {
    /// The dialog is still open.
    Open,
    /// The user said no.
    Cancelled,
    /// The user said yes to this change.
    Confirmed(Act),
}

impl Dialog {
    pub(super) fn about(act: Act) -> Self {
        Self { act, plan: None, on_confirm: false, scrolled: 0 }
    }

    /// Takes a key. Enter confirms only if the user has moved the focus to the change, and only if the plan
    /// is on the screen.
    pub(super) fn key(&mut self, key: Key) -> DialogOutcome {
        match key {
            Key::Tab | Key::BackTab | Key::Left | Key::Right | Key::Char('h' | 'l') => {
                self.on_confirm = !self.on_confirm;
                DialogOutcome::Open
            }
            Key::Down | Key::Char('j') => {
                let lines = self.plan.as_ref().and_then(|plan| plan.as_ref().ok()).map_or(0, Vec::len);
                self.scrolled = (self.scrolled + 1).min(lines);
                DialogOutcome::Open
            }
            Key::Up | Key::Char('k') => {
                self.scrolled = self.scrolled.saturating_sub(1);
                DialogOutcome::Open
            }
            Key::Enter if !self.on_confirm => DialogOutcome::Cancelled,
            Key::Enter if matches!(self.plan, Some(Ok(_))) => DialogOutcome::Confirmed(self.act.clone()),
            Key::Esc | Key::Char('q' | 'n') => DialogOutcome::Cancelled,
            _ => DialogOutcome::Open,
        }
    }
}

/// Returns the partition under the cursor, or why there is none.
fn selected_partition(state: &State) -> Result<&PartitionView, &'static str> {
    let index = state.selected_index().filter(|_| state.view == View::Partitions);
    let partition = index.and_then(|index| state.data().model.partitions().get(index));
    partition.map(|partition| &**partition).ok_or("select a partition in view 3")
}

/// What follows from a key that asks for a change.
pub(super) enum Wished {
    /// The change can be asked for.
    Act(Act),
    /// The change is a move, and the user has to name the nodes first.
    Nodes(Prompt),
    /// The user has to type a value first.
    Value(Input),
}

/// Returns the change that a key asks for, applied to the selection; or why there is none.
pub(super) fn wished(wish: Wish, state: &State) -> Result<Wished, String> {
    let data = state.data();
    let act = match (wish, state.view, state.selected_index()) {
        (
            Wish::ResetOffsets
            | Wish::Skip
            | Wish::Pause
            | Wish::Retention
            | Wish::Partitions
            | Wish::Quota
            | Wish::Undo,
            ..,
        ) => {
            return state.command_for(wish);
        }
        (Wish::Move, ..) => return Ok(Wished::Nodes(Prompt::about(selected_partition(state)?))),
        (Wish::Transfer, ..) => transfer(selected_partition(state)?),
        (Wish::Drain, View::Nodes, Some(index)) => {
            let node = &data.nodes()[index];
            Ok(if node.drained { Act::Undrain(node.node_id) } else { Act::Drain(node.node_id) })
        }
        (Wish::Remove, View::Nodes, Some(index)) => Ok(Act::RemoveNode(data.nodes()[index].node_id)),
        (Wish::Cancel, View::Operations, Some(index)) => {
            let operation = &data.operations()[index];
            match operation.operation_id {
                Some(id) if !operation.state.is_finished() => Ok(Act::CancelOperation(id)),
                _ => Err("the operation has ended".into()),
            }
        }
        (Wish::Drain | Wish::Remove, ..) => Err("select a node in view 2".into()),
        (Wish::Cancel, ..) => Err("select a running operation in view 8".into()),
    };
    act.map(Wished::Act)
}

/// Transfers the leadership to the first replica that could take over.
fn transfer(partition: &PartitionView) -> Result<Act, String> {
    if partition.leader.is_none() {
        return Err(format!("{}-{} has no leader to transfer from", partition.topic, partition.partition));
    }
    let takes_over = |id: &&i32| partition.isr.contains(id) && Some(**id) != partition.leader;
    let to = *partition.replicas.iter().find(takes_over).ok_or("no other replica is in sync")?;
    Ok(Act::TransferLeader { topic: partition.topic.clone(), partition: partition.partition, to })
}
