//! The details of a topic: its settings, charts and users, its partitions on their nodes, the busiest of them, and what
//! happened to it.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::ranking::{self, By};
use super::{changes, measured, partition, topic_use};
use crate::draw::layout::{Band, column, pair, renamed, whole};
use crate::panels::Look;
use crate::panels::replica_grid::ReplicaGrid;

/// Its panels.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    Use(topic_use::Part),
    Measured(measured::Part),
    ReplicaGrid,
    Ranking(By),
    Changed,
}

pub(super) fn bands(look: Look<'_>, index: usize, width: u16) -> Vec<Band<Part>> {
    let Some(topic) = look.data.model.topics.get(index) else { return Vec::new() };
    let mut bands = Vec::new();
    let parts = [
        topic_use::Part::Settings,
        topic_use::Part::Schemas,
        topic_use::Part::Clients,
        topic_use::Part::Groups,
    ];
    for part in parts.into_iter().filter(|part| topic_use::is_shown(look, &topic.name, *part)) {
        let (least, best) = topic_use::want(look, &topic.name, part, width);
        bands.push(whole(Part::Use(part), least, best));
        if part == topic_use::Part::Settings {
            bands.extend(renamed(measured::charts(look, width), Part::Measured));
        }
    }
    bands.extend(renamed(
        measured::usage(look).into_iter().chain(measured::size(look, width)).collect(),
        Part::Measured,
    ));
    if ReplicaGrid::of_topic(look.data, &topic.name, width).is_some() {
        let rows = 2 + look.data.nodes().len() as u16;
        bands.push(whole(Part::ReplicaGrid, rows, rows));
    }
    let rows = 1 + (topic.partitions as u16).clamp(1, ranking::MOST);
    let ranking = |by| column(Part::Ranking(by), rows.min(3), rows);
    bands.extend(pair(width, ranking(By::Load), ranking(By::Size)));
    bands.push(changes::band(Part::Changed, &changes::of_topic(look, &topic.name)));
    bands
}

pub(super) fn draw(look: Look<'_>, index: usize, part: Part, buffer: &mut Buffer, area: Rect) {
    let Some(topic) = look.data.model.topics.get(index) else { return };
    match part {
        Part::Use(part) => topic_use::draw(look, &topic.name, part, buffer, area),
        Part::Measured(part) => measured::draw(look, part, buffer, area),
        Part::ReplicaGrid => partition::topic(look.data, &topic.name, None, buffer, area),
        Part::Ranking(by) => {
            let name = if by == By::Load { "busiest partitions" } else { "largest partitions" };
            let views = &look.data.model.partitions()[look.data.model.partitions_of(&topic.name)];
            ranking::draw((name, ""), by, views.iter(), |_| "", buffer, area);
        }
        Part::Changed => {
            changes::draw(look, &changes::of_topic(look, &topic.name), &topic.name, buffer, area);
        }
    }
}
