//! The operations: what each does, how far it has come, and what it waits for.

use std::borrow::Cow;

use chronik_admin_types::{OperationKind, OperationState, OperationView};
use chronik_util::units;
use ratatui::text::{Line, Span};

use super::{Column, Order, Rows, column, ink, known, marked, number, styled, wide};
use crate::draw::meter::meter;
use crate::draw::theme::{ACCENT, BAD_CHIP, GOOD, WARNING};
use crate::state::Data;

pub(super) struct Operations;

const COLUMNS: [Column; 6] = [
    number("id", 5, 0),
    column("operation", 16, 1),
    column("state", 10, 2),
    column("done", 15, 3),
    number("left", 12, 4),
    wide("waits for", 24, 2),
];

fn what(operation: &OperationView) -> String {
    match (operation.kind, operation.node_id) {
        (OperationKind::RemoveNode, Some(node)) => format!("remove node {node}"),
        (OperationKind::RemoveNode, None) => "remove node".into(),
        (OperationKind::Rebalance, _) => "rebalance".into(),
        (OperationKind::MoveReplicas, _) => "move replicas".into(),
    }
}

/// Returns the title of an operation, such as `operation 7: remove node 3`.
pub(crate) fn title(operation: &OperationView) -> String {
    let id = operation.operation_id.map_or(String::new(), |id| format!("operation {id}: "));
    format!("{id}{}", what(operation))
}

/// Returns the title of an operation, and how far it has come.
pub(crate) fn sentence(operation: &OperationView) -> String {
    let left =
        operation.eta_seconds.map_or(String::new(), |left| format!(", {} left", units::duration(left)));
    let bytes = match operation.bytes_total {
        0 => String::new(),
        total => format!(", {} of {}", units::bytes(operation.bytes_done), units::bytes(total)),
    };
    format!("{}, {} %{bytes}{left}", title(operation), operation.percent)
}

/// Returns the command that follows the operation or, if it has ended, shows it.
pub(crate) fn command(operation: &OperationView) -> Option<String> {
    let verb = if operation.state.is_finished() { "show" } else { "watch" };
    operation.operation_id.map(|id| format!("chronikctl operation {verb} {id}"))
}

pub(crate) fn state(operation: &OperationView) -> Line<'static> {
    match operation.state {
        OperationState::Planning => ink("planning"),
        OperationState::Moving => ink("moving"),
        OperationState::Removing => ink("removing"),
        OperationState::Done => styled("done", GOOD),
        OperationState::Failed => marked("!", BAD_CHIP, "failed"),
        OperationState::Cancelled => ink("cancelled"),
    }
}

impl Rows for Operations {
    fn columns(&self) -> &'static [Column] {
        &COLUMNS
    }

    fn len(&self, data: Data<'_>) -> usize {
        data.operations().len()
    }

    fn name<'a>(&self, data: Data<'a>, index: usize) -> Cow<'a, str> {
        title(&data.operations()[index]).into()
    }

    /// The running operation comes first, as in the server's answer.
    fn badness(&self, data: Data<'_>, index: usize) -> f64 {
        let operation = &data.operations()[index];
        if operation.state.is_finished() { 0.0 } else { operation.blocked_on.len() as f64 + 1.0 }
    }

    fn faulty(&self, data: Data<'_>, index: usize) -> bool {
        let operation = &data.operations()[index];
        operation.state == OperationState::Failed || !operation.blocked_on.is_empty()
    }

    fn order(&self, data: Data<'_>, index: usize, column: usize) -> Order {
        let operation = &data.operations()[index];
        match column {
            1 => Order::Text(what(operation)),
            2 => Order::Text(state(operation).to_string()),
            3 => Order::known(Some(operation.percent)),
            4 => Order::count(operation.eta_seconds),
            5 => Order::Text(operation.message.clone()),
            _ => Order::count(operation.operation_id),
        }
    }

    fn cell(&self, data: Data<'_>, index: usize, column: usize) -> Line<'static> {
        let operation = &data.operations()[index];
        match (column, operation.blocked_on.first()) {
            (1, _) => ink(what(operation)),
            (2, _) => state(operation),
            (3, _) => {
                let [full, rest] = meter(f64::from(operation.percent) / 100.0, 9, ACCENT);
                vec![full, rest, Span::raw(format!(" {:>3} %", operation.percent))].into()
            }
            (4, _) => known(operation.eta_seconds.map(units::duration)),
            (5, Some(block)) => marked("!", WARNING, format!("{}: {}", block.object, block.reason)),
            (5, None) => ink(&operation.message),
            _ => known(operation.operation_id),
        }
    }

    fn command(&self, data: Data<'_>, index: usize) -> Option<String> {
        command(data.operations().get(index)?)
    }
}
