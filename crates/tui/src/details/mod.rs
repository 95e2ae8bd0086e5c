//! The details of the selected row, below its table. Each view has a file of its own; what they share is in `changes`
//! and `ranking`.
//!
//! Must name the culprit where there is one, so that the operator does not have to compare numbers.

mod changes;
mod client;
mod event;
mod group;
mod measured;
mod node;
mod operation;
mod partition;
mod raft;
mod ranking;
mod topic;
mod topic_use;
mod user;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::draw::layout::{Band, renamed};
use crate::panels::Look;
use crate::views::View;

/// A panel of the details.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Detail {
    Node(node::Part),
    Partition(partition::Part),
    Topic(topic::Part),
    Group(group::Part),
    Raft(raft::Part),
    Client(client::Part),
    User(user::Part),
    Principal(measured::Part),
    Event,
    Operation,
}

/// Returns the panels with the details of the selected row, for this many columns. There are none if no row is
/// selected.
pub(crate) fn bands(look: Look<'_>, width: u16) -> Vec<Band<Detail>> {
    let Some(index) = look.state.selected_index() else { return Vec::new() };
    match look.state.view {
        View::Overview => Vec::new(),
        View::Nodes => renamed(node::bands(look, index, width), Detail::Node),
        View::Partitions => renamed(partition::bands(look, index, width), Detail::Partition),
        View::Topics => renamed(topic::bands(look, index, width), Detail::Topic),
        View::Groups => renamed(group::bands(look, index, width), Detail::Group),
        View::Raft => renamed(raft::bands(look, index, width), Detail::Raft),
        View::Clients => renamed(client::bands(look, index, width), Detail::Client),
        View::Users => renamed(user::bands(look, index, width), Detail::User),
        View::Traffic => renamed(
            [measured::charts(look, width), Vec::from_iter(measured::usage(look))].concat(),
            Detail::Principal,
        ),
        View::Events => event::bands(look, index, width),
        View::Operations => operation::bands(look, index, width),
    }
}

/// Draws one of the panels.
pub(crate) fn draw(look: Look<'_>, detail: Detail, buffer: &mut Buffer, area: Rect) {
    let Some(index) = look.state.selected_index() else { return };
    match detail {
        Detail::Node(part) => node::draw(look, index, part, buffer, area),
        Detail::Partition(part) => partition::draw(look, index, part, buffer, area),
        Detail::Topic(part) => topic::draw(look, index, part, buffer, area),
        Detail::Group(part) => group::draw(look, index, part, buffer, area),
        Detail::Raft(part) => raft::draw(look, index, part, buffer, area),
        Detail::Client(part) => client::draw(look, index, part, buffer, area),
        Detail::User(part) => user::draw(look, index, part, buffer, area),
        Detail::Principal(part) => measured::draw(look, part, buffer, area),
        Detail::Event => event::draw(look, index, buffer, area),
        Detail::Operation => operation::draw(look, index, buffer, area),
    }
}
