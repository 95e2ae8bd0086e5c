//! The bytes that each principal has written, read and stored.

use std::borrow::Cow;

use chronik_admin_types::v1::UsageRow;
use chronik_util::CommandLine;
use ratatui::text::Line;

use super::{Column, Order, Rows, bytes, ink, names, number, short_rate};
use crate::state::Data;

/// The rows of a usage, with their columns.
pub(crate) struct Traffic(&'static [Column]);

pub(crate) const BY_PRINCIPAL: Traffic = Traffic(&columns("principal"));
pub(crate) const BY_TOPIC: Traffic = Traffic(&columns("topic"));

const fn columns(name: &'static str) -> [Column; 6] {
    [
        names(name, 18, 0),
        number("in", 10, 1),
        number("out", 10, 2),
        number("stored", 10, 3),
        number("rate in", 9, 4),
        number("rate out", 9, 5),
    ]
}

fn rows(data: Data<'_>) -> &[UsageRow] {
    data.usage.map_or(&[], |usage| &usage.rows)
}

impl Rows for Traffic {
    fn columns(&self) -> &'static [Column] {
        self.0
    }

    fn rate_column(&self) -> Option<usize> {
        Some(4)
    }

    fn len(&self, data: Data<'_>) -> usize {
        rows(data).len()
    }

    fn name<'a>(&self, data: Data<'a>, index: usize) -> Cow<'a, str> {
        rows(data)[index].name.as_str().into()
    }

    /// No row has a fault, so they stay in the nodes' order, by traffic.
    fn badness(&self, _: Data<'_>, _: usize) -> f64 {
        0.0
    }

    fn order(&self, data: Data<'_>, index: usize, column: usize) -> Order {
        let row = &rows(data)[index];
        match column {
            1 | 4 => Order::count(Some(row.bytes_in)),
            2 | 5 => Order::count(Some(row.bytes_out)),
            3 => Order::count(row.stored_bytes),
            _ => Order::Text(row.name.clone()),
        }
    }

    fn cell(&self, data: Data<'_>, index: usize, column: usize) -> Line<'static> {
        let row = &rows(data)[index];
        let rate = |bytes| short_rate(data.usage.map(|usage| usage.rate(bytes) as f64));
        match column {
            1 => bytes(Some(row.bytes_in)),
            2 => bytes(Some(row.bytes_out)),
            3 => bytes(row.stored_bytes),
            4 => rate(row.bytes_in),
            5 => rate(row.bytes_out),
            _ => ink(&row.name),
        }
    }

    fn command(&self, data: Data<'_>, index: usize) -> Option<String> {
        Some(
            CommandLine::new("chronikctl traffic")
                .option("--principal", &rows(data).get(index)?.name)
                .to_string(),
        )
    }
}
