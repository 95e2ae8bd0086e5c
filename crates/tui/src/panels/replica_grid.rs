//! Draws a few partitions, with one column for each partition and one row for each node. If the pattern is uneven, so
//! is the cluster.

use std::collections::HashMap;

use chronik_admin_types::v1::{PartitionState, PartitionView};
use chronik_common::admin::names::shorten;
use chronik_util::screen::visible;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::draw::cells::Replica;
use crate::draw::text::{width, write};
use crate::draw::theme::{ACCENT, BAD_CHIP, BOLD, DIM, INK};
use crate::state::Data;
use crate::state::marks::{Map, behind, is_hidden};
use crate::state::model::is_internal;

/// The width of a node's name, in columns.
pub(crate) const LABEL: u16 = 10;
/// With more nodes than this, the map has lanes.
const MOST_NODES: usize = 8;
/// The name above the unhealthy partitions of all internal topics.
const INTERNAL: &str = "internal";
/// The layouts that are tried in turn: the width of a partition, the columns that a topic's name may claim, and the
/// free columns between topics.
const LAYOUTS: [(usize, usize, usize); 7] =
    [(3, 24, 2), (2, 24, 2), (2, 16, 1), (1, 24, 2), (1, 16, 1), (1, 10, 1), (1, 6, 1)];

/// Partitions that stand together below one name.
struct Block<'a> {
    name: &'a str,
    /// The indexes of the partitions.
    partitions: Vec<usize>,
    /// The first column, counted from the first one of the grid.
    x: usize,
    /// The width of the block, which its name may use.
    width: usize,
    /// The width of a cell.
    cell_width: usize,
    /// How many partitions a cell stands for.
    per_cell: usize,
}

impl Block<'_> {
    /// Returns the column and the partitions of each cell.
    fn cells(&self) -> impl Iterator<Item = (usize, &[usize])> {
        (self.x..).step_by(self.cell_width).zip(self.partitions.chunks(self.per_cell))
    }
}

/// The topics that stand beside each other.
pub(crate) struct ReplicaGrid<'a> {
    blocks: Vec<Block<'a>>,
    /// Whether the names of the topics are drawn.
    has_names: bool,
}

impl<'a> ReplicaGrid<'a> {
    /// Returns the grid of the overview, if each partition of the users' topics gets a column. The unhealthy
    /// partitions of internal topics come last, folded into a few columns.
    pub(crate) fn of_all(data: Data<'a>, columns: u16) -> Option<Self> {
        let model = data.model;
        let topics = || model.topics.iter().filter(|topic| !is_internal(&topic.name));
        let available = usize::from(columns.saturating_sub(LABEL));
        let partitions: u64 = topics().map(|topic| topic.partitions).sum();
        if data.nodes().len() > MOST_NODES || partitions > available as u64 {
            return None;
        }
        // The columns for internal topics are always reserved, so that nothing moves when a node fails.
        let has_internal = topics().count() < model.topics.len();
        let reserved = if has_internal { INTERNAL.len() + 1 } else { 0 };
        let (mut blocks, end) = LAYOUTS.into_iter().find_map(|(cell_width, name_width, gap)| {
            let (mut blocks, mut x) = (Vec::new(), 0);
            for topic in topics() {
                let partitions: Vec<usize> = model.partitions_of(&topic.name).collect();
                let width = (partitions.len() * cell_width).max(width(&topic.name).min(name_width));
                blocks.push(Block { name: &topic.name, partitions, x, width, cell_width, per_cell: 1 });
                x += width + gap;
            }
            (x + reserved <= available + 1).then_some((blocks, x))
        })?;
        let internal = model.topics.iter().filter(|topic| is_internal(&topic.name));
        let unhealthy: Vec<usize> = internal
            .flat_map(|topic| model.partitions_of(&topic.name))
            .filter(|index| !is_hidden(&model.partitions()[*index]))
            .collect();
        if !unhealthy.is_empty() {
            let width = (available - end).min(2 * INTERNAL.len());
            let per_cell = unhealthy.len().div_ceil(width);
            blocks.push(Block {
                name: INTERNAL,
                partitions: unhealthy,
                x: end,
                width,
                cell_width: 1,
                per_cell,
            });
        }
        (!blocks.is_empty()).then_some(Self { blocks, has_names: true })
    }

    /// Returns the grid of one topic, if one column per partition fits.
    pub(crate) fn of_topic(data: Data<'_>, name: &'a str, columns: u16) -> Option<Self> {
        let indexes = data.model.partitions_of(name);
        let available = usize::from(columns.saturating_sub(LABEL));
        let cell_width = [3, 2, 1].into_iter().find(|width| indexes.len() * width <= available)?;
        let block =
            Block { name, partitions: indexes.collect(), x: 0, width: available, cell_width, per_cell: 1 };
        Some(Self { blocks: vec![block], has_names: false })
    }

    /// Returns the indexes of the partitions, from left to right.
    pub(crate) fn partitions(&self) -> impl Iterator<Item = usize> {
        self.blocks.iter().flat_map(|block| block.partitions.iter().copied())
    }

    /// Returns how many internal partitions a cell stands for, if that is more than one.
    pub(crate) fn folded(&self) -> Option<usize> {
        self.blocks.iter().map(|block| block.per_cell).find(|per_cell| *per_cell > 1)
    }

    /// Returns the first partition in a column, counted from the first one.
    pub(crate) fn partition_at(&self, column: u16) -> Option<usize> {
        self.blocks.iter().find_map(|block| {
            let cell = usize::from(column).checked_sub(block.x)? / block.cell_width;
            block.partitions.get(cell * block.per_cell).copied()
        })
    }

    /// Draws a row with the names of the topics, and one row for each node.
    pub(crate) fn draw(&self, data: Data<'_>, selected: Option<usize>, buffer: &mut Buffer, area: Rect) {
        let left = |column: usize| area.x + LABEL + column as u16;
        let views = data.model.partitions();
        let names: Vec<_> = self.blocks.iter().map(|block| visible(block.name)).collect();
        let mut by_width = HashMap::new();
        for (index, block) in self.blocks.iter().enumerate().filter(|_| self.has_names) {
            let labels = by_width.entry(block.width).or_insert_with(|| shorten(&names, block.width));
            write(buffer, left(block.x), area.y, block.width as u16, &labels[index], INK);
        }
        for (y, node) in (area.y + 1..area.bottom()).zip(data.nodes()) {
            let label = format!("node {}", node.node_id);
            write(buffer, area.x + 1, y, LABEL - 1, &label, if node.alive { BOLD } else { BAD_CHIP });
            for block in &self.blocks {
                for (x, indexes) in block.cells() {
                    let replicas = indexes
                        .iter()
                        .map(|index| replica(&data.model.map, &views[*index], node.node_id, node.alive));
                    let (sign, style) = replicas.max().unwrap_or(Replica::None).sign();
                    // A free column separates cells that are wide enough for one.
                    let signs = (block.cell_width - 1).max(1);
                    write(buffer, left(x), y, signs as u16, &sign.to_string().repeat(signs), style);
                }
            }
        }
        let Some(index) = selected else { return };
        let mut cells = self.blocks.iter().flat_map(Block::cells);
        if let Some((x, _)) = cells.find(|(_, indexes)| indexes.contains(&index)) {
            let x = write(buffer, left(x), area.y, 1, "▼", ACCENT);
            if !self.has_names {
                let number = format!(" {}", views[index].partition);
                write(buffer, x, area.y, area.right().saturating_sub(x), &number, DIM);
            }
        }
    }
}

/// Returns what a node has of a partition.
fn replica(map: &Map, view: &PartitionView, node: i32, is_up: bool) -> Replica {
    if view.leader == Some(node) {
        return Replica::Leader(map.shade(view));
    }
    if view.state == PartitionState::Leaderless && view.replicas.first() == Some(&node) {
        return Replica::Leaderless;
    }
    let is_read_replica = view.read_replicas().any(|replica| replica.node_id == node);
    if !view.replicas.contains(&node) && !is_read_replica {
        return if view.adding.contains(&node) { Replica::Adding } else { Replica::None };
    }
    match behind(lacks(view, node)) {
        _ if !is_up => Replica::Offline,
        0 if is_read_replica => Replica::ReadOnly,
        0 if view.isr.contains(&node) => Replica::InSync,
        steps => Replica::Behind(steps.max(1)),
    }
}

/// Returns a follower's lag in bytes, as known to its leader.
pub(crate) fn lacks(view: &PartitionView, node: i32) -> u64 {
    let followers = view.raft.iter().flat_map(|group| &group.followers);
    let known = followers
        .filter(|other| other.node_id == node && other.is_known())
        .map(|other| other.trails_by_bytes);
    known.max().unwrap_or(if view.isr.contains(&node) { 0 } else { view.max_lag_bytes.unwrap_or(0) })
}
