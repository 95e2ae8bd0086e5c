//! The write rate of each partition, and how far its followers were behind, every ten seconds of the last hour
//! and every five minutes of the last day.
//!
//! A sample takes three bytes for each partition. Its logarithmic scales are exact enough for a shade and a curve.

use std::collections::VecDeque;
use std::sync::Arc;

use chronik_admin_types::v1::PartitionView;

use super::series::{DAY_MS, DAY_STEP_MS, HOUR_MS, STEP_MS};
use super::steps::Name;

/// How many bytes all samples may take.
const LARGEST: usize = 16 << 20;

#[derive(Debug, Clone)]
struct Sample {
    at_ms: i64,
    /// The partitions, in their order. Many samples share one list.
    names: Arc<[Name]>,
    /// Bytes written per second, on a logarithmic scale.
    load: Box<[u8]>,
    /// The highest follower lag in bytes, on a logarithmic scale.
    behind: Box<[u16]>,
}

/// The samples, oldest first.
#[derive(Debug, Clone, Default)]
pub(super) struct Samples(VecDeque<Sample>);

impl Samples {
    /// Takes a sample, unless the last one is too recent.
    pub(super) fn learn(&mut self, at_ms: i64, partitions: &[Arc<PartitionView>]) {
        let last = self.0.back();
        if last.is_some_and(|last| (0..STEP_MS).contains(&(at_ms - last.at_ms))) {
            return;
        }
        let names = match last {
            Some(last) if fits(&last.names, partitions) => last.names.clone(),
            _ => name_all(partitions),
        };
        let load = partitions.iter().map(|view| shrink(view.bytes_per_second.unwrap_or(0.0), 4.0) as u8);
        let behind = partitions.iter().map(|view| shrink(view.max_lag_bytes.unwrap_or(0) as f64, 1000.0));
        self.0.push_back(Sample { at_ms, names, load: load.collect(), behind: behind.collect() });
        let mut last_step = None;
        self.0.retain(|sample| {
            let step = sample.at_ms / DAY_STEP_MS;
            last_step.replace(step) != Some(step) || sample.at_ms >= at_ms - HOUR_MS
        });
        let mut bytes: usize = self.0.iter().map(|sample| sample.load.len() * 3).sum();
        while bytes > LARGEST || self.0.front().is_some_and(|oldest| oldest.at_ms < at_ms - DAY_MS) {
            let Some(oldest) = self.0.pop_front() else { break };
            bytes -= oldest.load.len() * 3;
        }
    }

    /// Returns the write rate of a partition at a moment, in bytes per second, and by how many bytes its worst follower
    /// was behind.
    pub(super) fn at(&self, moment: i64, topic: &str, partition: i32) -> Option<(f64, u64)> {
        let next = self.0.partition_point(|sample| sample.at_ms <= moment);
        let is_thinned = moment < self.0.back()?.at_ms - HOUR_MS + STEP_MS;
        let max_age = 3 * STEP_MS + if is_thinned { DAY_STEP_MS } else { 0 };
        let sample = self.0.get(next.checked_sub(1)?).filter(|sample| moment - sample.at_ms < max_age)?;
        let at = place(&sample.names, topic, partition)?;
        Some((grow(sample.load[at].into(), 4.0), grow(sample.behind[at], 1000.0).round() as u64))
    }

    /// Returns by how many bytes the worst follower of a partition was behind during a window, and when.
    pub(super) fn behind<'a>(
        &'a self,
        (from, to): (i64, i64),
        topic: &'a str,
        partition: i32,
    ) -> impl Iterator<Item = (i64, f64)> + 'a {
        let first = self.0.partition_point(|sample| sample.at_ms < from);
        let within = self.0.iter().skip(first).take_while(move |sample| sample.at_ms <= to);
        within.filter_map(move |sample| {
            let at = place(&sample.names, topic, partition)?;
            Some((sample.at_ms, grow(sample.behind[at], 1000.0)))
        })
    }
}

fn fits(names: &[Name], partitions: &[Arc<PartitionView>]) -> bool {
    let same = |((topic, index), view): (&Name, &Arc<PartitionView>)| {
        **topic == view.topic && *index == view.partition
    };
    names.len() == partitions.len() && names.iter().zip(partitions).all(same)
}

/// Returns the names of all partitions. Those of one topic share its name in memory.
fn name_all(partitions: &[Arc<PartitionView>]) -> Arc<[Name]> {
    let mut names: Vec<Name> = Vec::with_capacity(partitions.len());
    for view in partitions {
        let topic = match names.last() {
            Some((topic, _)) if **topic == view.topic => topic.clone(),
            _ => view.topic.as_str().into(),
        };
        names.push((topic, view.partition));
    }
    names.into()
}

fn place(names: &[Name], topic: &str, partition: i32) -> Option<usize> {
    names.binary_search_by(|(name, index)| (&**name, *index).cmp(&(topic, partition))).ok()
}

/// Converts a value to a logarithmic scale with `steps` steps for each doubling.
fn shrink(value: f64, steps: f64) -> u16 {
    ((value.max(0.0) + 1.0).log2() * steps).round() as u16
}

fn grow(steps_up: u16, steps: f64) -> f64 {
    (f64::from(steps_up) / steps).exp2() - 1.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_comes_back_nearly_as_it_was() {
        for value in [0.0, 1.0, 4_000.0, 5e6, 9e12] {
            let (load, behind) = (grow(shrink(value, 4.0), 4.0), grow(shrink(value, 1000.0), 1000.0));
            assert!((load - value).abs() <= value * 0.1, "{value}: {load}");
            assert!((behind - value).abs() <= value * 0.001, "{value}: {behind}");
        }
        assert!(shrink(1e18, 4.0) <= 255 && shrink(1e18, 1000.0) < u16::MAX);
    }
}
