use std::net::TcpListener;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use chronik_config::Seed;
use chronik_util::{HostPort, VersionRange};
use tempfile::TempDir;
use tokio::task::JoinHandle;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::*;
use crate::admission::JoinAdmission;
use crate::admission::tests::{FakeRegistry, configure, endpoints, use_seed_form};
use chronik_metadata::LEVELS;
use chronik_raft::transport::Admission;
use chronik_raft::transport::server::{Service, serve};
use chronik_wal::disk::{Disk, LocalDisk};

const TIMEOUT: Duration = Duration::from_secs(30);

/// The ports and disks of nodes. While a node is down, its port keeps the connections that are made to it.
struct Machines {
    disks: TempDir,
    ports: BTreeMap<i32, TcpListener>,
    /// The feature levels that nodes of other builds know.
    levels: BTreeMap<i32, VersionRange>,
}

impl Machines {
    fn new(ids: impl IntoIterator<Item = i32>) -> Self {
        let listen = |id| {
            let listener = TcpListener::bind("127.0.0.1:0").unwrap();
            listener.set_nonblocking(true).unwrap();
            (id, listener)
        };
        let ports = ids.into_iter().map(listen).collect();
        Self { disks: tempfile::tempdir().unwrap(), ports, levels: BTreeMap::new() }
    }

    fn address(&self, id: i32) -> HostPort {
        HostPort::new("127.0.0.1", self.ports[&id].local_addr().unwrap().port())
    }

    fn path(&self, id: i32) -> PathBuf {
        self.disks.path().join(id.to_string())
    }

    fn data_dir(&self, id: i32) -> DataDir {
        let (disk, path) = (LocalDisk, self.path(id));
        disk.create_dir(&path).unwrap();
        DataDir::new(Arc::new(disk), &path)
    }

    fn directory(&self, id: i32) -> InitialVoter {
        InitialVoter { id, directory_id: self.data_dir(id).id(None, Uuid::new_v4).unwrap() }
    }

    fn wipe(&self, id: i32) {
        std::fs::remove_dir_all(self.path(id)).unwrap();
    }

    fn peers<const N: usize>(&self, ids: [i32; N]) -> Formation {
        let address = |id| self.address(id);
        let peer = |id| Peer { id, kafka: address(id), wal: address(id), raft: address(id) };
        Formation::Peers(ids.map(peer).into())
    }

    fn seeds<const N: usize>(&self, ids: [i32; N]) -> Formation {
        Formation::Seeds(ids.map(|id| Seed { id, address: self.address(id) }).into())
    }

    /// Starts the node from what is on its disk.
    fn start(&self, id: i32, formation: &Formation) -> Node {
        let data_dir = self.data_dir(id);
        let known = data_dir.identity(id).unwrap();
        let directory_id = data_dir.id(known.as_ref(), Uuid::new_v4).unwrap();
        let levels = *self.levels.get(&id).unwrap_or(&LEVELS);
        let newcomer = JoiningNode {
            id,
            directory_id,
            new_cluster: Uuid::new_v4(),
            endpoints: endpoints(id),
            rack: None,
            version: "v".into(),
            levels,
            dialer: Dialer::default(),
            discovery: None,
            auto_join: false,
            secret: JoinSecret::default(),
            wait_reasons: WaitReasons::default(),
        };
        let announced = Announced::new(introduction(&newcomer, formation, known.as_ref()));
        let admission =
            Arc::new(JoinAdmission::new(id, announced.clone(), JoinSecret::default(), Dialer::default()));
        let stop = CancellationToken::new();
        let service = Service {
            me: id,
            announced: announced.clone(),
            admission: admission.clone(),
            stop: stop.clone(),
            parts: Arc::new(OnceLock::new()),
        };
        let listener = tokio::net::TcpListener::from_std(self.ports[&id].try_clone().unwrap()).unwrap();
        tokio::spawn(serve(listener, None, service, stop.clone().cancelled_owned()));
        let (formation, says, contacts) =
            (formation.clone(), announced.clone(), admission.contacts().clone());
        let entering = tokio::spawn(async move {
            match known {
                Some(identity) => Ok(Entry { identity, members: BTreeMap::new() }),
                None => enter(&data_dir, &newcomer, &formation, &says, &contacts).await,
            }
        });
        Node { announced, admission, entering, _stop: stop.drop_guard() }
    }

    /// Puts an initial voter's identity on a disk, as if the node had died right after that.
    fn store_founder(&self, id: i32, founders: &[i32], registered: bool) {
        let founders: Vec<_> = founders.iter().map(|id| self.directory(*id)).collect();
        let identity = Identity {
            cluster_id: "c".into(),
            node_id: id,
            incarnation: FIRST_INCARNATION,
            metadata_incarnation: None,
            snapshot_mark: None,
            directory_id: self.directory(id).directory_id,
            registered,
            founders,
            founding_level: 1,
        };
        self.data_dir(id).store(&identity).unwrap();
    }

    /// Nodes 1, 2 and 3 of a cluster that has long been formed, and its metadata.
    fn formed_cluster(&self) -> (Arc<FakeRegistry>, Vec<Node>) {
        let founders = [1, 2, 3];
        let registry = FakeRegistry::founded_by(&founders.map(|id| self.directory(id)));
        for id in founders {
            self.store_founder(id, &founders, true);
        }
        let start = |id| {
            let node = self.start(id, &self.peers(founders));
            node.admission.open(registry.clone());
            node
        };
        let nodes = founders.into_iter().map(start).collect();
        (registry, nodes)
    }
}

/// A node that runs until it is dropped.
struct Node {
    announced: Announced,
    admission: Arc<JoinAdmission>,
    entering: JoinHandle<Result<Entry, JoinError>>,
    _stop: DropGuard,
}

impl Node {
    async fn ends(&mut self) -> Result<Entry, JoinError> {
        tokio::time::timeout(TIMEOUT, &mut self.entering).await.expect("an end of its waiting").unwrap()
    }

    async fn enters(&mut self) -> Entry {
        self.ends().await.unwrap()
    }

    fn waits(&self) -> bool {
        !self.entering.is_finished()
    }

    fn die(self) {
        self.entering.abort();
    }
}

/// Waits until a node has checked the metadata once more.
async fn next_check(registry: &FakeRegistry) {
    let mut looked = registry.looked.subscribe();
    looked.borrow_and_update();
    tokio::time::timeout(TIMEOUT, looked.changed()).await.expect("a look at the metadata").unwrap();
}

#[tokio::test]
async fn three_fresh_nodes_bootstrap_one_cluster_in_whatever_order_they_start() {
    for order in [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]] {
        let machines = Machines::new([1, 2, 3]);
        let peers = machines.peers([1, 2, 3]);
        let mut nodes = order.map(|id| (id, machines.start(id, &peers)));
        let mut clusters = Vec::new();
        for (id, node) in &mut nodes {
            let Entry { identity, members } = node.enters().await;
            assert!(identity.is_initial_voter());
            assert_eq!(identity.founders, [1, 2, 3].map(|id| machines.directory(id)));
            assert_eq!(members.len(), 2);
            assert_eq!(machines.data_dir(*id).identity(*id).unwrap().as_ref(), Some(&identity));
            assert_eq!(node.announced.get().cluster, Some(identity.cluster()));
            clusters.push(identity.cluster_id);
        }
        assert!(clusters.iter().all(|c| *c == clusters[0]), "{clusters:?}");
    }
}

#[tokio::test]
async fn a_cluster_is_bootstrapped_at_the_newest_level_that_all_initial_voters_know() {
    let mut machines = Machines::new([1, 2, 3]);
    machines.levels =
        [(1, 5), (2, 3), (3, 4)].map(|(id, newest)| (id, VersionRange { oldest: 1, newest })).into();
    let peers = machines.peers([1, 2, 3]);
    let mut nodes = [1, 2, 3].map(|id| machines.start(id, &peers));
    for node in &mut nodes {
        assert_eq!(node.enters().await.identity.founding_level, 3);
    }
}

#[tokio::test]
async fn a_node_that_does_not_know_the_clusters_level_gets_a_remedy() {
    let mut machines = Machines::new([1, 2, 3, 4]);
    let (registry, _nodes) = machines.formed_cluster();
    registry.apply(Command::RaiseLevel { level: LEVELS.newest });
    registry.invite(4);
    machines.levels.insert(4, VersionRange::only(1));
    let refused = machines.start(4, &machines.peers([1, 2, 3, 4])).ends().await.unwrap_err().to_string();
    assert!(refused.ends_with("start it with the version that the other nodes run"), "{refused}");
}

#[tokio::test]
async fn a_lone_node_bootstraps_its_own_cluster() {
    let machines = Machines::new([1]);
    for formation in [Formation::Standalone, Formation::Seeds(Vec::new()), machines.peers([1])] {
        let identity = machines.start(1, &formation).enters().await.identity;
        assert!(identity.is_initial_voter());
        assert_eq!(identity.founders, [machines.directory(1)]);
        machines.wipe(1);
    }
}

#[tokio::test]
async fn the_others_take_the_cluster_from_an_initial_voter_that_died_before_it_could_respond() {
    let machines = Machines::new([1, 2, 3]);
    machines.store_founder(1, &[1, 2, 3], false);
    let peers = machines.peers([1, 2, 3]);
    let mut nodes = [3, 2, 1].map(|id| machines.start(id, &peers));
    for node in &mut nodes {
        let identity = node.enters().await.identity;
        assert!(identity.is_initial_voter());
        assert_eq!(identity.cluster_id, "c");
    }
}

#[tokio::test]
async fn a_node_that_dies_before_the_bootstrap_is_the_same_node_when_it_is_back() {
    let machines = Machines::new([1, 2, 3]);
    let peers = machines.peers([1, 2, 3]);
    let mut second = machines.start(2, &peers);
    machines.start(1, &peers).die();
    let drawn = machines.directory(1);
    let _third = machines.start(3, &peers);
    let _first = machines.start(1, &peers);
    let founders = second.enters().await.identity.founders;
    assert_eq!(founders, [drawn, machines.directory(2), machines.directory(3)]);
}

#[tokio::test]
async fn a_fourth_node_waits_for_its_invitation_and_joins() {
    let machines = Machines::new([1, 2, 3, 4]);
    let (registry, _nodes) = machines.formed_cluster();
    let mut fourth = machines.start(4, &machines.peers([1, 2, 3, 4]));
    next_check(&registry).await;
    assert!(fourth.waits());

    registry.invite(4);
    let Entry { identity, members } = fourth.enters().await;
    assert!(!identity.is_initial_voter());
    let registered = registry.broker(4).unwrap();
    assert_eq!(identity.incarnation, registered.incarnation);
    assert_eq!(identity.directory_id, registered.directory_id);
    assert_eq!(members.keys().copied().collect::<Vec<_>>(), [1, 2, 3]);
    assert!(fourth.announced.get().cluster.as_ref().unwrap().formed);
}

#[tokio::test]
async fn a_wiped_initial_voter_with_the_lowest_id_joins_its_old_cluster_while_the_others_live() {
    let machines = Machines::new([1, 2, 3]);
    let (registry, mut nodes) = machines.formed_cluster();
    let old = machines.directory(1);
    nodes.remove(0).die();
    machines.wipe(1);
    let identity = machines.start(1, &machines.peers([1, 2, 3])).enters().await.identity;
    assert_eq!(identity.cluster_id, "c");
    assert!(!identity.is_initial_voter() && identity.incarnation > FIRST_INCARNATION);
    assert!(registry.image.lock().is_retired(&old.directory_id));
}

#[tokio::test]
async fn a_wiped_node_is_turned_away_while_its_old_directory_serves() {
    let machines = Machines::new([1, 2, 3]);
    let (registry, mut nodes) = machines.formed_cluster();
    nodes.remove(0).die();
    machines.wipe(1);
    registry.alive.lock().insert(1);
    let refused = machines.start(1, &machines.peers([1, 2, 3])).ends().await.unwrap_err();
    assert!(
        matches!(&refused, JoinError::Refused { node: 1, reason, .. } if reason.contains("another data directory")),
        "{refused}"
    );
    assert_eq!(machines.data_dir(1).identity(1).unwrap(), None);
}

#[tokio::test]
async fn a_node_that_the_others_do_not_name_bootstraps_nothing_with_them() {
    let machines = Machines::new([1, 2, 3, 4]);
    let others = machines.peers([2, 3, 4]);
    let mut stranger = machines.start(1, &machines.peers([1, 2, 3, 4]));
    let mut nodes = [2, 3, 4].map(|id| machines.start(id, &others));
    let mut founders = Vec::new();
    for node in &mut nodes {
        founders = node.enters().await.identity.founders;
    }
    assert_eq!(founders, [2, 3, 4].map(|id| machines.directory(id)));

    let registry = FakeRegistry::founded_by(&founders);
    registry.invite(1);
    for node in &nodes {
        node.admission.open(registry.clone());
    }
    let identity = stranger.enters().await.identity;
    assert!(!identity.is_initial_voter());
    assert_eq!(identity.founders, founders);
}

#[tokio::test]
async fn a_removed_node_must_empty_its_directory() {
    let machines = Machines::new([1, 2, 3, 4]);
    let (registry, _nodes) = machines.formed_cluster();
    let peers = machines.peers([1, 2, 3, 4]);
    registry.invite(4);
    machines.start(4, &peers).enters().await;
    registry.remove(4);
    // Its identity is lost, but not the directory's own id.
    std::fs::remove_file(machines.path(4).join("identity.json")).unwrap();
    let refused = machines.start(4, &peers).ends().await.unwrap_err();
    assert!(refused.to_string().contains("start it with an empty data directory"), "{refused}");

    machines.wipe(4);
    registry.invite(4);
    assert!(machines.start(4, &peers).enters().await.identity.incarnation > 2);
}

#[tokio::test]
async fn a_node_whose_peers_belong_to_different_clusters_ends() {
    let machines = Machines::new([1, 2, 3]);
    let peers = machines.peers([1, 2, 3]);
    let _nodes = [1, 2].map(|id| machines.start(id, &machines.peers([id])));
    let error = machines.start(3, &peers).ends().await.unwrap_err();
    assert!(matches!(error, JoinError::BootstrapError(BootstrapError::MixedClusters { .. })), "{error}");
}

#[tokio::test]
async fn nodes_with_seeds_join_one_after_the_other_without_an_invitation() {
    let machines = Machines::new([1, 2, 3]);
    let mut second = machines.start(2, &machines.seeds([1]));
    let mut third = machines.start(3, &machines.seeds([2]));
    let mut first = machines.start(1, &Formation::Seeds(Vec::new()));
    let founder = first.enters().await.identity;

    let registry = FakeRegistry::founded_by(&founder.founders);
    use_seed_form(&registry, founder.founders[0]);
    for node in [&first, &second, &third] {
        node.admission.open(registry.clone());
        configure(&node.admission, "");
    }
    assert!(second.waits() && third.waits(), "nothing is committed yet");
    first.announced.formed();
    for node in [&mut second, &mut third] {
        let identity = node.enters().await.identity;
        assert_eq!((&identity.cluster_id, &identity.founders), (&founder.cluster_id, &founder.founders));
        assert!(!identity.is_initial_voter());
    }
}

#[tokio::test]
async fn a_first_seed_node_with_a_new_disk_rejoins_the_cluster_that_calls_it() {
    let machines = Machines::new([1, 2, 3]);
    let (_registry, mut nodes) = machines.formed_cluster();
    nodes.remove(0).die();
    machines.wipe(1);
    let mut first = machines.start(1, &Formation::Seeds(Vec::new()));
    first.admission.record_foreign_caller(2, "c", &machines.address(2).to_string());
    let identity = first.enters().await.identity;
    assert_eq!(identity.cluster_id, "c");
    assert!(!identity.is_initial_voter());
    assert_eq!(first.announced.get().peers, [2], "node 2 can verify its address");
}

#[test]
fn a_reason_to_wait_is_logged_once_however_many_give_it() {
    let wait_reasons = WaitReasons::default();
    assert!(wait_reasons.record(1, "no leader"));
    assert!(!wait_reasons.record(1, "no leader"));
    assert!(!wait_reasons.record(2, "no leader"));
    assert!(wait_reasons.record(1, "not invited"));
    assert!(!wait_reasons.record(2, "not invited"));
    assert!(wait_reasons.record(1, "no leader"), "it had gone");
}
