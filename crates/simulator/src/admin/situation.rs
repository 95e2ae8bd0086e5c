//! The faults of the admin run, each aimed at the leader in one role.
//!
//! Must never: let requests begin outside the moment that the situation names. Slow disks prolong each
//! election, and the nodes are polled until the role has lost its leader.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_broker::Node;
use chronik_metadata::{CLUSTER_HISTORY, CONSUMER_OFFSETS, TRANSACTION_STATE};
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};
use serde_json::json;
use tokio::task::JoinHandle;

use super::world::World;
use crate::clients::admin::{Request, Response, Route};
use crate::cluster::STEP;
use crate::commands::Queries;
use crate::network::MachineId;

/// How long each flush takes while leaders change.
const FLUSH_TIME: Duration = Duration::from_millis(80);
/// How long the nodes may take to reach a situation.
const ONSET_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the cluster may take to recover.
const RECOVERY_TIMEOUT: Duration = Duration::from_mins(2);
/// How long a node is down before [`Situation::LongDown`] begins.
const DOWN_TIME: Duration = Duration::from_secs(12);
/// The topic whose leader an operation moves. No situation transfers it.
const STEERED: &str = "steered";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Situation {
    /// An operator transfers one partition to another leader. All nodes are up.
    Transfer,
    /// The same for all partitions that the node leads.
    TransferAll,
    /// The node stops, and hands over its leaderships.
    Stop,
    /// The process was killed and restarts at once, while the others elect leaders.
    Restart,
    /// The machine has just lost its power, and no node has noticed.
    PowerCut,
    /// The machine has no power, and the serving node has just noticed that the leader is gone.
    Election,
    /// The machine has no power, and all groups have new leaders.
    LongDown,
}

impl Situation {
    pub fn is_transfer(self) -> bool {
        matches!(self, Self::Transfer | Self::TransferAll)
    }
}

pub const SITUATIONS: [Situation; 7] = {
    use Situation::{Election, LongDown, PowerCut, Restart, Stop, Transfer, TransferAll};
    [Transfer, Election, LongDown, TransferAll, Stop, Restart, PowerCut]
};

/// A Raft group: a topic and a partition, or the metadata.
pub type Role = (&'static str, i64);

pub const METADATA: Role = ("metadata", 0);
pub const ROLES: [Role; 8] = [
    ("orders", 0),
    (CONSUMER_OFFSETS, 0),
    METADATA,
    (CLUSTER_HISTORY, 0),
    (TRANSACTION_STATE, 0),
    (CONSUMER_OFFSETS, 1),
    ("jobs", 0),
    (TRANSACTION_STATE, 1),
];

/// The leader and the in-sync replicas of each group, as one node sees them.
type View = BTreeMap<(String, i64), (Option<MachineId>, Vec<MachineId>)>;

fn view(node: &Node) -> View {
    let status = node.status();
    let partitions =
        status.partitions.into_iter().map(|it| ((it.topic, it.partition.into()), (it.leader, it.isr)));
    partitions.chain([((METADATA.0.to_owned(), 0), (status.leader_id, Vec::new()))]).collect()
}

/// The views of all nodes that run.
fn views(world: &mut World) -> BTreeMap<MachineId, View> {
    let client = world.spawn(async |session| {
        let endpoints = session.endpoints.lock().clone();
        let calls = endpoints
            .iter()
            .map(async |(id, endpoint)| Some((*id, endpoint.call(async |node| view(&node)).await?)));
        futures::future::join_all(calls).await.into_iter().flatten().collect()
    });
    world.wait(client)
}

fn leader_in(view: &View, (topic, partition): Role) -> Option<MachineId> {
    view.get(&(topic.to_owned(), partition))?.0
}

/// The node that claims to lead in a role.
fn leader(views: &BTreeMap<MachineId, View>, role: Role) -> Option<MachineId> {
    views.iter().find(|(id, view)| leader_in(view, role) == Some(**id)).map(|(id, _)| *id)
}

/// A situation that is about to happen.
pub struct Fault {
    pub situation: Situation,
    role: Role,
    pub victim: MachineId,
}

impl Fault {
    /// Finds the leader in a role, and routes the operator's requests to nodes that stay up.
    pub fn aim(
        world: &mut World,
        situation: Situation,
        role: Role,
        random: &mut StdRng,
    ) -> Result<Self, String> {
        let victim = world.retry(RECOVERY_TIMEOUT, |world| {
            leader(&views(world), role).ok_or(format!("{role:?} has no leader."))
        })?;
        let mut nodes = world.cluster.members();
        nodes.retain(|id| *id != victim || situation.is_transfer());
        nodes.shuffle(random);
        world.route = Route { server: nodes[0], forwarder: nodes[1] };
        Ok(Self { situation, role, victim })
    }

    /// Causes the fault, and lets time pass until the situation has begun.
    pub fn begin(&self, world: &mut World, random: &mut StdRng) -> Result<(), String> {
        let Self { situation, role, victim } = *self;
        world.cluster.trace.line(world.cluster.now, format_args!("{self} begins"));
        if situation != Situation::LongDown {
            set_flush_time(world, FLUSH_TIME);
        }
        let machine = world.cluster.machines.get_mut(&victim).expect("the leader is a machine");
        let mut transfers = None;
        match situation {
            Situation::Transfer | Situation::TransferAll => transfers = Some(self.transfer(world, random)),
            Situation::Stop => machine.stop(),
            Situation::Restart => {
                machine.kill();
                machine.start();
            }
            Situation::PowerCut | Situation::Election | Situation::LongDown => machine.cut_power(),
        }
        if situation == Situation::LongDown {
            world.pass(DOWN_TIME);
            return Ok(());
        }
        let deadline = world.cluster.now + ONSET_TIMEOUT;
        while world.cluster.now < deadline {
            world.pass(STEP);
            let views = views(world);
            let is_noticed = leader_in(&views[&world.route.server], role) != Some(victim);
            let has_begun = match situation {
                Situation::Election => is_noticed,
                // Rarely, the successor claims the role before the former leader has given it up.
                Situation::Transfer | Situation::TransferAll | Situation::Stop => {
                    leader(&views, role) != Some(victim)
                }
                _ => leader(&views, role).is_none(),
            };
            if has_begun {
                return Ok(());
            }
        }
        let responses = transfers.map_or_default(|transfers| world.wait(transfers));
        let bodies: Vec<_> = responses.iter().map(|response| response.body.to_string()).collect();
        Err(format!("{self} has not begun. {}", bodies.join(" ")))
    }

    /// Whether the role still has no leader.
    pub fn is_in_gap(&self, world: &mut World) -> bool {
        leader(&views(world), self.role).is_none()
    }

    fn transfer(&self, world: &mut World, random: &mut StdRng) -> JoinHandle<Vec<Response>> {
        let led = views(world).remove(&self.victim).unwrap_or_default().into_iter();
        let led = led.filter(|((topic, _), (leader, _))| *leader == Some(self.victim) && topic != STEERED);
        let led = led.filter(|((topic, partition), _)| {
            self.situation == Situation::TransferAll || (topic.as_str(), *partition) == self.role
        });
        let requests = led.filter_map(|((topic, partition), (_, mut isr))| {
            isr.retain(|id| *id != self.victim);
            let body = json!({"to": isr.choose(random)?}).to_string();
            Some(Request {
                method: "POST",
                path: format!("/admin/v1/partitions/{topic}/{partition}/leader"),
                body,
            })
        });
        world.send_all(requests.collect(), false)
    }

    /// Ends the fault, and waits until all nodes agree on the leaders and all replicas are in sync.
    pub fn end(&self, world: &mut World) -> Result<(), String> {
        set_flush_time(world, Duration::ZERO);
        world.retry(RECOVERY_TIMEOUT, |world| {
            let machine = world.cluster.machines.get_mut(&self.victim).expect("the leader is a machine");
            machine.start();
            let views = views(world);
            let is_whole = |view: &View| {
                view.iter().all(|((topic, _), (leader, isr))| {
                    leader.is_some() && (isr.len() >= 3 || topic == METADATA.0)
                })
            };
            let is_agreed = views.values().all(|view| is_whole(view) && Some(view) == views.values().next());
            let is_healed = is_agreed && views.len() == world.cluster.members().len();
            is_healed.then_some(()).ok_or(format!("The cluster has not recovered from {self}."))
        })
    }
}

impl std::fmt::Display for Fault {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { situation, role: (topic, partition), victim } = self;
        write!(f, "{situation:?} of node {victim} (leader of {topic}-{partition})")
    }
}

fn set_flush_time(world: &World, time: Duration) {
    world.cluster.machines.values().for_each(|machine| machine.drive.set_flush_time(time));
}
