//! A node: its services, and the doors through which clients, operators and other nodes reach them.
//!
//! - [`start`]: starts and stops a node, step by step. [`registration`]: registers the node with the cluster.
//! - [`kafka`], [`admin`], [`calls`]: the doors for Kafka clients, for operators and for other nodes. [`refusals`]: how each door
//!   reports a refused request.
//! - [`core`]: what all services build on. [`partitions`]: the replicas on this node, started and stopped as the metadata says.
//!   [`failures`]: when failed replicas are started again. [`ports`]: traffic and certificates of the node's ports.
//!   [`state_topic`]: where coordinators keep their state.
//! - The services: [`records`], [`topics`], [`consumer_groups`], [`transactions`], [`access`], [`placement`], [`history`] with [`audit`],
//!   [`archive`], [`observatory`] and [`upkeep`]. Each owns a few fields and is given the services that it needs.
//! - [`metadata_recovery`]: continues with a single copy of the metadata, while the node is stopped.
//!
//! Must never: hold protocol details; those stay in `kafka` and `admin`.

#![allow(clippy::result_large_err, reason = "a problem is what the API answers with, once")]

mod access;
mod admin;
#[cfg(test)]
mod alone;
mod archive;
mod audit;
mod calls;
mod consumer_groups;
mod core;
mod failures;
mod history;
mod kafka;
mod machine;
mod metadata_recovery;
mod observatory;
mod partitions;
mod placement;
mod ports;
mod records;
mod refusals;
mod registration;
mod resources;
mod start;
mod state_topic;
mod topics;
mod transactions;
mod upkeep;

use std::sync::Arc;

use chronik_cluster::loads::Loads;
use chronik_history::{Recorder, values_of};
use chronik_kafka::Clients;

use crate::last_lines::LastLines;
use access::Access;
use archive::Archive;
use audit::Audit;
use consumer_groups::ConsumerGroups;
use core::{Core, topic_defaults};
use history::History;
use observatory::Observatory;
use placement::Placement;
use ports::Ports;
use records::Records;
use topics::{TopicChanges, Topics};
use transactions::{Registrar, Transactions};
use upkeep::{Courses, Upkeep};

pub use metadata_recovery::{RecoveryError, recover_metadata};
pub use partitions::Partitions;
pub use resources::Resources;
pub use start::{NewId, Running, StartError, World, start};

/// A running node. Cheap to clone.
#[derive(Clone)]
pub struct Node {
    core: Arc<Core>,
    records: Arc<Records>,
    topics: Arc<Topics>,
    topic_changes: Arc<TopicChanges>,
    consumer_groups: Arc<ConsumerGroups>,
    transactions: Arc<Transactions>,
    access: Arc<Access>,
    placement: Arc<Placement>,
    history: Arc<History>,
    audit: Audit,
    observatory: Arc<Observatory>,
    archive: Arc<Archive>,
    upkeep: Arc<Upkeep>,
    ports: Arc<Ports>,
    /// Which Kafka clients lately used which topic.
    clients: Arc<Clients>,
    /// The last lines of this process' log.
    last_lines: LastLines,
}

impl Node {
    /// Creates the services and gives each of them the ones that it needs. No service does anything before it is called.
    fn new(
        core: Core,
        ports: Ports,
        last_lines: LastLines,
        keeps_notes: bool,
        store: Option<chronik_archive::Store>,
    ) -> Self {
        let (core, ports, clients, loads) =
            (Arc::new(core), Arc::new(ports), Arc::new(Clients::default()), Loads::default());
        let (known, defaults) = (core.metadata.clone(), topic_defaults(&core.config));
        let (_, life) = (core.new_id)().as_u64_pair();
        let kept_in = keeps_notes.then(|| core.config.data_dir.clone());
        let courses = Courses::open(kept_in.as_deref());
        let recorder = Recorder::open(core.id(), life as u32, kept_in.as_deref(), move |object| {
            let image = known.image();
            values_of(&image, &defaults.at(&image, None), object)
        });
        let recorder = Arc::new(recorder);
        let audit = Audit::new(recorder.clone());
        let registrar = Arc::new(Registrar::new(core.clone()));
        let records = Arc::new(Records::new(core.clone(), registrar.clone()));
        let history = Arc::new(History::new(core.clone(), records.clone(), recorder));
        let topics = Arc::new(Topics::new(core.clone(), audit.clone()));
        let consumer_groups =
            Arc::new(ConsumerGroups::new(core.clone(), audit.clone(), topics.clone(), records.clone()));
        let transactions =
            Transactions::new(core.clone(), topics.clone(), consumer_groups.clone(), registrar);
        let archive = Arc::new(Archive::new(
            core.clone(),
            audit.clone(),
            consumer_groups.clone(),
            store,
            kept_in.clone(),
        ));
        let placement = Arc::new(Placement::new(core.clone(), audit.clone(), loads.clone(), archive.clone()));
        let (groups, moves) = (consumer_groups.clone(), placement.clone());
        Self {
            topic_changes: Arc::new(TopicChanges::new(
                core.clone(),
                topics.clone(),
                consumer_groups.clone(),
                records.clone(),
                clients.clone(),
            )),
            access: Arc::new(Access::new(core.clone(), audit.clone())),
            observatory: Arc::new(Observatory::new(
                core.clone(),
                groups,
                transactions.clone(),
                moves,
                ports.clone(),
                courses.clone(),
                archive.clone(),
                life,
            )),
            upkeep: Arc::new(Upkeep::new(
                core.clone(),
                history.clone(),
                loads,
                courses,
                archive.clone(),
                kept_in.as_deref(),
            )),
            archive,
            core,
            records,
            topics,
            consumer_groups,
            transactions,
            placement,
            history,
            audit,
            ports,
            clients,
            last_lines,
        }
    }

    /// This node's broker id.
    pub fn id(&self) -> i32 {
        self.core.id()
    }
}
