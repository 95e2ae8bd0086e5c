//! The topics, each with its partitions as cells.

use chronik_util::CommandLine;
use std::borrow::Cow;

use ratatui::text::{Line, Span};

use super::{
    Column, Order, Rows, bytes, column, count, graphic, ink, names, number, rate, state_badness, state_line,
    styled,
};
use crate::draw::cells::sign;
use crate::draw::theme::{DIM, WARNING};
use crate::state::Data;
use crate::state::model::is_internal;

pub(super) struct Topics;

const COLUMNS: [Column; 7] = [
    names("topic", 18, 0),
    column("state", 18, 1),
    number("partitions", 10, 3),
    number("unhealthy", 9, 2),
    graphic("by partition", CELLS as u16, 4),
    number("in", 12, 5),
    number("size", 11, 6),
];
/// The most cells in a row.
const CELLS: usize = 24;

/// Renders the partitions of a topic as cells. If there are too many, one cell stands for several.
fn cells(data: Data<'_>, topic: usize) -> Line<'static> {
    let partitions = data.model.partitions_of(&data.model.topics[topic].name);
    let indexes: Vec<u32> = partitions.map(|index| index as u32).collect();
    let several = indexes.len().div_ceil(CELLS).max(1);
    let marks = indexes.chunks(several).filter_map(|some| data.model.map.joined(some));
    let span = |mark| {
        let (sign, style) = sign(mark);
        Span::styled(sign.to_string(), style)
    };
    marks.map(span).collect::<Vec<_>>().into()
}

impl Rows for Topics {
    fn columns(&self) -> &'static [Column] {
        &COLUMNS
    }

    fn rate_column(&self) -> Option<usize> {
        Some(5)
    }

    fn len(&self, data: Data<'_>) -> usize {
        data.model.topics.len()
    }

    fn name<'a>(&self, data: Data<'a>, index: usize) -> Cow<'a, str> {
        data.model.topics[index].name.as_str().into()
    }

    /// Among topics in the same state, internal ones come last.
    fn badness(&self, data: Data<'_>, index: usize) -> f64 {
        let topic = &data.model.topics[index];
        state_badness(topic.state) - if is_internal(&topic.name) { 0.5 } else { 0.0 }
    }

    fn order(&self, data: Data<'_>, index: usize, column: usize) -> Order {
        let topic = &data.model.topics[index];
        match column {
            1 => Order::Number(state_badness(topic.state)),
            2 | 4 => Order::count(Some(topic.partitions)),
            3 => Order::count(Some(topic.unhealthy)),
            5 => Order::known(topic.bytes_per_second),
            6 => Order::count(topic.bytes),
            _ => Order::Number(index as f64),
        }
    }

    fn cell(&self, data: Data<'_>, index: usize, column: usize) -> Line<'static> {
        let topic = &data.model.topics[index];
        match column {
            1 => state_line(topic.state),
            2 => count(Some(topic.partitions)),
            3 if topic.unhealthy > 0 => styled(topic.unhealthy.to_string(), WARNING),
            3 => ink("0"),
            4 => cells(data, index),
            5 => rate(topic.bytes_per_second),
            6 => bytes(topic.bytes),
            _ if is_internal(&topic.name) => styled(&topic.name, DIM),
            _ => ink(&topic.name),
        }
    }

    fn command(&self, data: Data<'_>, index: usize) -> Option<String> {
        data.model
            .topics
            .get(index)
            .map(|topic| CommandLine::new("chronikctl topic describe").operand(&topic.name).to_string())
    }
}
