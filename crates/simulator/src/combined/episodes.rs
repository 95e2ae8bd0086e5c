//! The episodes that follow the rounds, while the workloads continue: a start on an empty mount point, and the
//! snapshots for a rollback. They have the run's faults, except those that lose synced data.

use std::time::Duration;

use super::world::World;
use crate::activity;
use crate::clients::archive::deletions::{read_only_copy, write_only_copy};
use crate::clients::archive::histories::current_image;
use crate::clients::{Clients, Session};
use crate::cluster::Cluster;
use crate::histories::{Fork, Method, Original, SPARED};
use crate::mount_points::{UNMOUNTED_FOR, Volume};
use crate::nemesis::Fault;
use crate::parts::Part;

/// How long the faults of an episode last at most. Its commands need all nodes.
pub const FAULTY_FOR: Duration = Duration::from_secs(40);
/// The topic whose only replica is on the missing volume.
const ONLY_COPY: &str = "only-copy";

/// A world during an episode.
struct Episode<'w> {
    world: &'w mut World,
    faults_end: Duration,
}

impl<'w> Episode<'w> {
    /// Waits until the cluster is healthy, and has the newest feature level.
    fn begin(world: &'w mut World) -> Result<Self, String> {
        world.end_faults();
        world.wait_for_health()?;
        world.primary.nemesis.spared.extend(SPARED);
        let mut episode = Self { world, faults_end: Duration::MAX };
        episode.request(current_image)?;
        Ok(episode)
    }

    fn end(self) {
        self.world.end_faults();
        self.world.primary.nemesis.spared.clear();
    }
}

impl Original for Episode<'_> {
    fn cluster(&mut self) -> &mut Cluster {
        &mut self.world.primary.cluster
    }

    fn clients(&self) -> &Clients {
        &self.world.clients
    }

    fn session(&mut self) -> Session {
        self.world.session("episode")
    }

    fn start_work(&mut self) {
        self.faults_end = self.world.now() + FAULTY_FOR;
        self.world.start_faults();
    }

    fn step(&mut self) -> Result<(), String> {
        if self.world.has_faults() && self.world.now() >= self.faults_end {
            self.world.end_faults();
        }
        self.world.step();
        Ok(())
    }
}

/// Takes staggered snapshots, between which keys are compacted away and a topic is purged.
pub fn take_snapshots(world: &mut World) -> Result<Fork, String> {
    let pipeline = world.pipeline.clone();
    let mut episode = Episode::begin(world)?;
    let fork = Fork::take(&mut episode, &pipeline, Method::Staggered, 0)?;
    activity::note(Part::Rollbacks);
    episode.end();
    Ok(fork)
}

/// Starts the node with the only replica of a topic without its volume. It must serve the topic's record afterwards.
pub fn start_on_empty_mount_point(world: &mut World) -> Result<(), String> {
    // It could give the topic further replicas.
    world.stop_operator();
    let mut episode = Episode::begin(world)?;
    // The files of one directory would turn up in the other.
    episode.world.primary.nemesis.spared.push(Fault::LeftoverFiles);
    let node = episode.request(|session| write_only_copy(session, ONLY_COPY))?;
    let image = episode.request(current_image)?;
    let volume = Volume::unmount(episode.cluster(), &image, node);
    activity::note(Part::EmptyMounts);
    episode.start_work();
    episode.world.pass(UNMOUNTED_FOR);
    episode.world.end_faults();
    episode.world.pass(UNMOUNTED_FOR / 2);
    let image = episode.request(current_image)?;
    volume.mount(episode.cluster(), &image, ONLY_COPY).map_err(|wrong| format!("At a restart, {wrong}."))?;
    episode.request(|session| read_only_copy(session, ONLY_COPY))?;
    episode.end();
    world.start_operator();
    Ok(())
}
