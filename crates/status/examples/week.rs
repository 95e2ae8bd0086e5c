//! Writes the measurements of a busy week into a directory, for `bench/history`.
//!
//! Usage: `week DIRECTORY NODES TOPICS PARTITIONS_PER_TOPIC GROUPS`
//!
//! Each topic has its own producer. Group `n` reads topic `n`, or begins again at the first. Every value is random, so
//! the blocks compress worse than real ones.

use std::collections::BTreeMap;
use std::error::Error;
use std::path::Path;

use chronik_status::measurements::{
    COARSE_STEP_MS, Catalog, FINE_RETENTION_MS, Measure, RETENTION_MS, Recorder, Sample, SeriesKey, Version,
    WHOLE_TOPIC,
};
use uuid::Uuid;

struct Cluster {
    nodes: u64,
    topics: u64,
    partitions: u64,
    groups: u64,
}

fn random(limit: u64) -> u64 {
    Uuid::new_v4().as_u64_pair().1 % limit
}

impl Cluster {
    /// What a node measures in one step. Partitions and groups are assigned to the nodes in turn.
    fn sample(&self, node: u64) -> Sample {
        let key = |owner: &str, topic: u64| {
            SeriesKey::new(owner, &format!("topic-{topic}"), Uuid::from_u64_pair(0, topic))
        };
        let led =
            |topic: u64| (0..self.partitions).filter(|it| (topic + it) % self.nodes == node).count() as u64;
        let mut values = Vec::new();
        for topic in (0..self.topics).filter(|topic| led(*topic) > 0) {
            values.extend([
                (Measure::BytesIn, key(&format!("User:producer-{topic}"), topic), random(1 << 24)),
                (Measure::LedBytes, key("", topic), (1 << 32) + random(1 << 28)),
                (Measure::LedShare, key("", topic), WHOLE_TOPIC * led(topic) / self.partitions),
            ]);
        }
        for (group, topic) in (0..self.groups).map(|group| (group, group % self.topics)) {
            if led(topic) > 0 {
                values.push((
                    Measure::BytesOut,
                    key(&format!("User:consumer-{group}"), topic),
                    random(1 << 24),
                ));
            }
            if group % self.nodes == node {
                values.push((Measure::Lag, key(&format!("group-{group}"), topic), random(1 << 20)));
            }
        }
        let load =
            [Measure::CpuPercent, Measure::Memory, Measure::DiskFree, Measure::RateIn, Measure::RateOut];
        values.extend(load.map(|measure| (measure, SeriesKey::default(), random(1 << 30))));
        Sample { values, has_sizes: true, health: Vec::new() }
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [directory, nodes, topics, partitions, groups] = &arguments[..] else {
        return Err("usage: week DIRECTORY NODES TOPICS PARTITIONS_PER_TOPIC GROUPS".into());
    };
    let cluster = Cluster {
        nodes: nodes.parse()?,
        topics: topics.parse()?,
        partitions: partitions.parse()?,
        groups: groups.parse()?,
    };
    let (now_ms, mut catalog, mut blocks) = (chronik_util::now_ms(), Catalog::default(), BTreeMap::new());
    for node in 0..cluster.nodes {
        let mut recorder = Recorder::new(i32::try_from(node + 1)?, 1, now_ms - RETENTION_MS);
        while recorder.step_end_ms() < now_ms {
            let end_ms = recorder.step_end_ms();
            // One sample of each long step gives a block of the same size as thirty do.
            let is_sampled =
                end_ms % COARSE_STEP_MS == 0 || end_ms >= now_ms - FINE_RETENTION_MS - COARSE_STEP_MS;
            recorder.record(end_ms, if is_sampled { cluster.sample(node) } else { Sample::default() });
            for block in recorder.next_step(end_ms)? {
                catalog.insert(Version(block.id, block.revision), block.bytes.len() as u64);
                blocks.insert(block.id, block.bytes);
            }
            if is_sampled {
                for id in catalog.prune(end_ms, u64::MAX) {
                    blocks.remove(&id);
                }
            }
        }
    }
    std::fs::create_dir_all(directory)?;
    for (id, bytes) in blocks {
        std::fs::write(Path::new(directory).join(id.to_string()), bytes)?;
    }
    Ok(())
}
