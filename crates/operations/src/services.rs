//! The services of one node, and how they are connected.

use std::sync::Arc;

use chronik_cluster::loads::Loads;
use chronik_history::{Recorder, values_of};
use chronik_kafka::Clients;

use crate::benchmark::Benchmarks;
use crate::changes::dependants::Dependants;
use crate::changes::topic_changes::TopicChanges;
use crate::changes::undo::Undo;
use crate::placement::Placement;
use crate::status::{LastLook, Measurements, Memory, StatusService};
use chronik_backup::Archive;
use chronik_links::Links;
use chronik_maintenance::{Maintenance, ScrubStates};
use chronik_node::base::audit::Audit;
use chronik_node::base::context::Context;
use chronik_node::base::last_lines::LastLines;
use chronik_node::base::ports::Ports;
use chronik_node::coordinators::groups::ConsumerGroups;
use chronik_node::coordinators::transactions::Transactions;
use chronik_node::data::access::Access;
use chronik_node::data::history::History;
use chronik_node::data::record_access::RecordAccess;
use chronik_node::data::records::Records;
use chronik_node::data::topics::Topics;
use chronik_node::data::transaction_registrar::Registrar;
use chronik_node::data::usage::Usage;
use chronik_registry_service::Registry;

/// The services of a node. Cheap to clone.
#[derive(Clone)]
pub struct Services {
    /// The state that all services share.
    pub context: Arc<Context>,
    /// Appends, reads and deletes records.
    pub records: Arc<Records>,
    /// Gives operators access to records.
    pub record_access: Arc<RecordAccess>,
    /// Creates, configures and deletes topics.
    pub topics: Arc<Topics>,
    /// Previews and makes operators' changes of topics.
    pub topic_changes: Arc<TopicChanges>,
    /// Reverses recorded changes.
    pub undo: Arc<Undo>,
    /// Finds the dependants that a change would affect.
    pub dependants: Arc<Dependants>,
    /// Coordinates groups, and serves operators' requests about them.
    pub consumer_groups: Arc<ConsumerGroups>,
    /// Coordinates transactions.
    pub transactions: Arc<Transactions>,
    /// Authenticates and authorizes clients.
    pub access: Arc<Access>,
    /// Records when topics, users and API keys were last used.
    pub usage: Arc<Usage>,
    /// Moves replicas and leaderships.
    pub placement: Arc<Placement>,
    /// Writes and reads the cluster's events.
    pub history: Arc<History>,
    /// Records who has changed what.
    pub audit: Audit,
    /// Reports on this node and on the whole cluster.
    pub status: Arc<StatusService>,
    /// Measures the disk and the network.
    pub benchmarks: Arc<Benchmarks>,
    /// Copies records to the object store, and restores them.
    pub archive: Arc<Archive>,
    /// Copies topics from other clusters.
    pub links: Arc<Links>,
    /// Serves and changes the schemas of the registry.
    pub registry: Arc<Registry>,
    /// Looks after this node's own replicas.
    pub maintenance: Arc<Maintenance>,
    /// The counters and certificates of this node's ports.
    pub ports: Arc<Ports>,
    /// Which Kafka clients lately used which topic.
    pub clients: Arc<Clients>,
    /// The last lines of this process' log.
    pub last_lines: LastLines,
}

impl Services {
    /// Creates the services and gives each of them the ones that it needs. No service does anything before it is called.
    pub fn new(
        context: Context,
        ports: Ports,
        last_lines: LastLines,
        keeps_state_files: bool,
        store: Option<chronik_archive::Store>,
        dialer: Option<chronik_client::Dialer>,
    ) -> Self {
        let (context, ports, clients, loads) =
            (Arc::new(context), Arc::new(ports), Arc::new(Clients::default()), Loads::default());
        let (known, config) = (context.metadata.clone(), context.live_config.clone());
        let (_, life) = (context.new_id)().as_u64_pair();
        let kept_in = keeps_state_files.then(|| context.config.data_dir.clone());
        let scrub_states = ScrubStates::open(context.groups.wal().disk(), &context.config.data_dir);
        let recorder = Recorder::open(context.id(), life as u32, kept_in.as_deref(), move |object| {
            let image = known.image();
            values_of(&image, &config.topic_defaults().at(&image, None), object)
        });
        let recorder = Arc::new(recorder);
        let audit = Audit::new(recorder.clone());
        let registrar = Arc::new(Registrar::new(context.clone()));
        let records = Arc::new(Records::new(context.clone(), registrar.clone()));
        let history = Arc::new(History::new(context.clone(), records.clone(), recorder.clone()));
        let access = Arc::new(Access::new(context.clone(), audit.clone()));
        let topics = Arc::new(Topics::new(context.clone(), audit.clone(), access.clone()));
        let consumer_groups = Arc::new(ConsumerGroups::new(
            context.clone(),
            audit.clone(),
            topics.clone(),
            records.clone(),
            ports.traffic.clone(),
        ));
        let transactions = Transactions::new(consumer_groups.clone(), registrar);
        let archive = Arc::new(Archive::new(recorder, consumer_groups.clone(), store, kept_in.clone()));
        let links = Arc::new(Links::new(consumer_groups.clone(), archive.clone(), dialer));
        let registry = Arc::new(Registry::new(topics.clone(), consumer_groups.clone()));
        let placement =
            Arc::new(Placement::new(context.clone(), audit.clone(), loads.clone(), archive.clone()));
        let usage = Arc::new(Usage::open(context.clone(), clients.uses().clone(), kept_in.as_deref()));
        let dependants = Arc::new(Dependants {
            context: context.clone(),
            consumer_groups: consumer_groups.clone(),
            access: access.clone(),
            usage: usage.clone(),
            clients: clients.clone(),
            traffic: ports.traffic.clone(),
        });
        let topic_changes = Arc::new(TopicChanges {
            context: context.clone(),
            topics: topics.clone(),
            consumer_groups: consumer_groups.clone(),
            records: records.clone(),
            dependants: dependants.clone(),
        });
        let services = Self {
            record_access: Arc::new(RecordAccess::new(
                context.clone(),
                records.clone(),
                topics.clone(),
                clients.uses().clone(),
            )),
            usage,
            undo: Arc::new(Undo {
                context: context.clone(),
                topic_changes: topic_changes.clone(),
                consumer_groups: consumer_groups.clone(),
                dependants: dependants.clone(),
                registry: registry.clone(),
            }),
            dependants,
            topic_changes,
            access: access.clone(),
            status: Arc::new(StatusService {
                context: context.clone(),
                records: records.clone(),
                consumer_groups: consumer_groups.clone(),
                transactions: transactions.clone(),
                placement: placement.clone(),
                ports: ports.clone(),
                scrub_states: scrub_states.clone(),
                archive: archive.clone(),
                links: links.clone(),
                registry: registry.clone(),
                tokens: access.tokens.clone(),
                last_look: LastLook::new(life),
                past: Memory::default(),
                measurements: Measurements::new(&context, life, kept_in.as_deref()),
            }),
            benchmarks: Arc::new(Benchmarks::new(context.clone())),
            maintenance: Arc::new(Maintenance::new(
                context.clone(),
                history.clone(),
                loads,
                scrub_states,
                archive.clone(),
            )),
            archive,
            links,
            registry,
            context,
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
        };
        services.status.share_snapshots();
        services
    }
}
