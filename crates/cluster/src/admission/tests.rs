use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};

use chronik_tls::testing::Authority;
use chronik_util::HostPort;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::*;
use crate::address_book::peer_address;
use chronik_config::{Environment, Flags};
use chronik_metadata::{Assignment, Broker, LEVELS, OperationKind};
use chronik_raft::transport::hello::{Cluster, InitialVoter, Introduction};
use chronik_raft::transport::{PeerAddress, PeerNetwork, PeerStream};

const CLUSTER: &str = "c";

/// A metadata log that all nodes of a test share.
pub(crate) struct FakeRegistry {
    pub image: Mutex<MetadataImage>,
    pub alive: Mutex<BTreeSet<BrokerId>>,
    pub has_leader: AtomicBool,
    /// The in-sync replicas of every partition.
    pub isr: Mutex<Vec<BrokerId>>,
    /// The directories that do not respond at any address that the cluster knows.
    pub elsewhere: Mutex<BTreeSet<Uuid>>,
    /// The commands that the image lacks until it catches up.
    pub unapplied: Mutex<Vec<Command>>,
    /// Counts the proposals.
    pub proposed: watch::Sender<usize>,
    /// Counts how often the image was read.
    pub looked: watch::Sender<usize>,
}

impl FakeRegistry {
    /// The registry of a cluster that these directories have bootstrapped. None of its brokers is alive.
    pub fn founded_by(founders: &[InitialVoter]) -> Arc<Self> {
        let registry = Self {
            image: Mutex::new(MetadataImage::new()),
            alive: Mutex::default(),
            has_leader: AtomicBool::new(true),
            isr: Mutex::default(),
            elsewhere: Mutex::default(),
            unapplied: Mutex::default(),
            proposed: watch::Sender::new(0),
            looked: watch::Sender::new(0),
        };
        for founder in founders {
            registry.apply(registration(
                founder.id,
                founder.directory_id,
                chronik_metadata::Standing::InitialVoter,
            ));
        }
        Arc::new(registry)
    }

    pub fn apply(&self, command: Command) -> Outcome {
        self.image.lock().apply(command).unwrap()
    }

    pub fn broker(&self, id: BrokerId) -> Option<Broker> {
        self.image.lock().broker(id).cloned()
    }

    pub fn invite(&self, id: BrokerId) {
        self.apply(Command::InviteBroker { id, endpoints: endpoints(id) });
    }

    pub fn remove(&self, node: BrokerId) {
        self.apply(Command::StartOperation {
            kind: OperationKind::RemoveNode { node, force: true },
            now_ms: 0,
            partitions: 0,
            by_operator: true,
        });
    }
}

impl Registry for Arc<FakeRegistry> {
    fn image(&self) -> Arc<MetadataImage> {
        self.looked.send_modify(|n| *n += 1);
        Arc::new(self.image.lock().clone())
    }

    fn is_alive(&self, broker: BrokerId) -> bool {
        self.alive.lock().contains(&broker)
    }

    fn has_leader(&self) -> bool {
        self.has_leader.load(Ordering::Relaxed)
    }

    fn isr(&self, _: GroupId) -> Vec<BrokerId> {
        self.isr.lock().clone()
    }

    fn propose(&self, command: Command) -> BoxFuture<Result<Outcome, ProposalError>> {
        self.proposed.send_modify(|n| *n += 1);
        let response = if self.has_leader.load(Ordering::Relaxed) {
            self.image.lock().apply(command).map_err(Into::into)
        } else {
            Err(ProposalError::NoLeader(REGISTRATION_TIMEOUT))
        };
        Box::pin(std::future::ready(response))
    }

    fn catch_up(&self) -> BoxFuture<Result<(), ProposalError>> {
        for command in std::mem::take(&mut *self.unapplied.lock()) {
            self.apply(command);
        }
        Box::pin(std::future::ready(Ok(())))
    }

    fn responds_at(&self, node: InitialVoter, _: String) -> BoxFuture<Result<(), String>> {
        let is_elsewhere = self.elsewhere.lock().contains(&node.directory_id);
        Box::pin(std::future::ready(if is_elsewhere { Err("Connection refused".into()) } else { Ok(()) }))
    }
}

/// Gives a member the configuration of this file.
pub(crate) fn configure(admission: &JoinAdmission, file: &str) {
    let environment = Environment::default().or("CHRONIK_CONFIG_TOML", format!("threads = 1\n{file}"));
    let config = Arc::new(chronik_config::load(&Flags::default(), &environment).unwrap());
    admission.configure(move || config.clone());
}

/// Registers an initial voter again, with the single port of the `[cluster]` form.
pub(crate) fn use_seed_form(registry: &FakeRegistry, node: InitialVoter) {
    let mut command = registration(node.id, node.directory_id, chronik_metadata::Standing::InitialVoter);
    let Command::RegisterBroker { endpoints, .. } = &mut command else { unreachable!() };
    endpoints.wal = endpoints.raft.clone();
    registry.apply(command);
}

pub(crate) fn endpoints(id: BrokerId) -> Endpoints {
    let address = |port: u16| HostPort::new(format!("host{id}"), port);
    Endpoints { kafka: address(1), wal: address(2), raft: address(3), admin: address(4) }
}

pub(crate) fn registration(
    id: BrokerId,
    directory_id: Uuid,
    standing: chronik_metadata::Standing,
) -> Command {
    let (endpoints, rack, version, levels) = (endpoints(id), None, "v".into(), LEVELS);
    Command::RegisterBroker { id, directory_id, endpoints, rack, version, levels, standing }
}

/// The directory that the node had when the cluster was bootstrapped.
fn founder(id: BrokerId) -> InitialVoter {
    InitialVoter { id, directory_id: Uuid::from_u128(id as u128) }
}

const OTHER_DIRECTORY: Uuid = Uuid::from_u128(1000);

/// A network on which no process listens.
struct NoNetwork;

impl PeerNetwork for NoNetwork {
    fn connect(&self, _: &str) -> BoxFuture<io::Result<PeerStream>> {
        Box::pin(std::future::ready(Err(io::ErrorKind::ConnectionRefused.into())))
    }

    fn listen(
        &self,
        _: &HostPort,
    ) -> io::Result<futures::stream::BoxStream<'static, io::Result<PeerStream>>> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

/// Node 1 of a cluster of three.
struct Fixture {
    registry: Arc<FakeRegistry>,
    admission: JoinAdmission,
}

impl Fixture {
    fn new() -> Self {
        Self::with(JoinSecret::default())
    }

    fn with(secret: JoinSecret) -> Self {
        Self::configured(secret, &[1, 2, 3], "")
    }

    fn configured(secret: JoinSecret, founders: &[BrokerId], file: &str) -> Self {
        let founders: Vec<_> = founders.iter().copied().map(founder).collect();
        let cluster =
            Cluster { id: CLUSTER.into(), founders: founders.clone(), formed: true, founding_level: 1 };
        let (directory_id, peers) = (founder(1).directory_id, vec![2, 3]);
        let announced = Announced::new(Introduction {
            directory_id,
            peers,
            levels: LEVELS,
            address: peer_address(&endpoints(1)),
            cluster: Some(cluster),
            outdated_metadata: None,
            is_marked: false,
        });
        let registry = FakeRegistry::founded_by(&founders);
        let admission = JoinAdmission::new(1, announced, secret, Dialer::over(Arc::new(NoNetwork)));
        admission.open(registry.clone());
        configure(&admission, file);
        Self { registry, admission }
    }

    async fn verdict(&self, command: &Command) -> Verdict {
        self.admission
            .join(serde_json::to_vec(command).unwrap().into(), CLUSTER.into(), Credentials::default())
            .await
    }

    async fn member_verdict(&self, id: BrokerId, directory_id: Uuid) -> Verdict {
        self.verdict(&registration(id, directory_id, chronik_metadata::Standing::Member)).await
    }

    async fn receives(&self, announcement: &Announcement, credentials: &Credentials) -> AnnounceOutcome {
        self.admission.decide_address(&self.registry.image(), announcement.clone(), credentials).await
    }

    /// The Raft address at which this node contacts node 2.
    fn address_of_2(&self) -> Option<String> {
        self.admission.addresses().address(&self.registry.image(), 2).map(|address| address.raft)
    }

    /// Creates the topic `orders`, whose only partition is group 1.
    fn create(&self, replicas: &[BrokerId]) {
        let (id, config, unavailable) = (Uuid::from_u128(9), BTreeMap::new(), BTreeSet::new());
        let assignment = Assignment::Explicit(vec![replicas.to_vec()]);
        self.registry.apply(Command::CreateTopic {
            name: "orders".into(),
            id,
            assignment,
            config,
            unavailable,
        });
    }

    fn proposals(&self) -> usize {
        *self.registry.proposed.borrow()
    }
}

fn is_refused(verdict: &Verdict, why: &str) {
    assert!(matches!(verdict, Verdict::Refused(reason) if reason.contains(why)), "{verdict:?}");
}

fn is_put_off(verdict: &Verdict, why: &str) {
    assert!(matches!(verdict, Verdict::Later(reason) if reason.contains(why)), "{verdict:?}");
}

fn joined(verdict: Verdict) -> Joined {
    match verdict {
        Verdict::Joined(joined) => joined,
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn an_invited_node_learns_its_incarnation_and_where_the_others_are() {
    let fixture = Fixture::new();
    fixture.registry.invite(4);
    let joined = joined(fixture.member_verdict(4, OTHER_DIRECTORY).await);
    assert_eq!((joined.cluster_id.as_str(), joined.incarnation), (CLUSTER, 2));
    assert_eq!(joined.founders, [1, 2, 3].map(founder));
    assert_eq!(joined.members.keys().copied().collect::<Vec<_>>(), [1, 2, 3]);
    assert_eq!(joined.members[&3], PeerAddress { raft: "host3:3".into(), wal: "host3:2".into() });
}

#[tokio::test]
async fn a_node_that_lost_the_response_gets_it_again() {
    let fixture = Fixture::new();
    fixture.registry.invite(4);
    let first = joined(fixture.member_verdict(4, OTHER_DIRECTORY).await);
    assert_eq!(joined(fixture.member_verdict(4, OTHER_DIRECTORY).await), first);
}

#[tokio::test]
async fn an_uninvited_node_gets_the_command_that_invites_it_and_leaves_nothing_in_the_log() {
    let fixture = Fixture::new();
    let verdict = fixture.member_verdict(4, OTHER_DIRECTORY).await;
    let command = "`chronikctl add-node 4 --kafka host4:1 --wal host4:2 --raft host4:3` on any node";
    is_put_off(&verdict, &format!("node 4 is not a member of cluster c: run {command}"));
    assert_eq!(fixture.proposals(), 0);
}

#[tokio::test]
async fn the_members_decide_on_an_uninvited_node_whatever_it_claims() {
    const LOGIN: &str = "[[listeners]]\nname = 'default'\nsasl = ['SCRAM-SHA-512']\n";
    const NO_AUTO_JOIN: Option<&str> = Some("because its members do not set auto_join");
    const SECURED: Option<&str> = Some("because it has logins or ACLs");
    let open_with_login = format!("auto_join = true\n{LOGIN}");
    for (founders, has_seed_form, file, rejection) in [
        (&[1, 2, 3][..], false, "", NO_AUTO_JOIN),
        (&[1, 2, 3], true, "", NO_AUTO_JOIN),
        (&[1, 2, 3], false, "auto_join = true", None),
        (&[1], false, "", NO_AUTO_JOIN),
        (&[1], true, "", None),
        (&[1], true, "auto_join = false", NO_AUTO_JOIN),
        (&[1], true, LOGIN, SECURED),
        (&[1], true, "[acl]\nenabled = true\nsuper_users = ['User:admin']", SECURED),
        (&[1], true, open_with_login.as_str(), None),
    ] {
        for claim in [chronik_metadata::Standing::SelfInvited, chronik_metadata::Standing::Member] {
            let fixture = Fixture::configured(JoinSecret::default(), founders, file);
            if has_seed_form {
                use_seed_form(&fixture.registry, founder(1));
            }
            let verdict = fixture.verdict(&registration(4, OTHER_DIRECTORY, claim)).await;
            if let Some(reason) = rejection {
                is_put_off(&verdict, reason);
            }
            assert_eq!(fixture.registry.broker(4).is_some(), rejection.is_none(), "{file}: {verdict:?}");
        }
    }
}

#[tokio::test]
async fn a_login_on_another_member_closes_a_cluster_formed_from_seeds() {
    let fixture = Fixture::configured(JoinSecret::default(), &[1], "");
    use_seed_form(&fixture.registry, founder(1));
    fixture.registry.apply(Command::RaiseLevel { level: LEVELS.newest });
    joined(fixture.member_verdict(2, founder(2).directory_id).await);
    let report = chronik_config::policy::Report { has_login: true, ..Default::default() };
    fixture.registry.apply(Command::ReportPolicy { id: 2, report, unmet: BTreeSet::new() });
    is_put_off(&fixture.member_verdict(4, OTHER_DIRECTORY).await, "because it has logins or ACLs");
}

#[tokio::test]
async fn a_rejected_node_is_reported_until_it_joins() {
    let fixture = Fixture::new();
    let rejected = || fixture.admission.contacts().rejected(&fixture.registry.image());
    fixture.member_verdict(4, OTHER_DIRECTORY).await;
    assert!(matches!(&*rejected(), [(4, text)] if text.starts_with("at host4:3: node 4 is not a member")));
    fixture.registry.invite(4);
    joined(fixture.member_verdict(4, OTHER_DIRECTORY).await);
    assert_eq!(rejected(), []);
}

#[tokio::test]
async fn an_empty_directory_takes_a_known_id_only_at_its_address_even_with_auto_join() {
    let fixture = Fixture::configured(JoinSecret::default(), &[1, 2, 3], "auto_join = true");
    fixture.registry.invite(4);
    // Its request states the right addresses, as that of a copied configuration does.
    fixture.registry.elsewhere.lock().insert(OTHER_DIRECTORY);
    let as_member = fixture.member_verdict(3, OTHER_DIRECTORY).await;
    is_put_off(&as_member, "node 3 is a member at host3:3");
    is_put_off(&as_member, "`chronikctl node replace 3 --with 5 --kafka host3:1");
    is_put_off(&fixture.member_verdict(4, OTHER_DIRECTORY).await, "node 4 is invited at host4:3");
    assert_eq!(fixture.proposals(), 0);
}

#[tokio::test]
async fn the_secret_lets_an_empty_directory_take_a_members_id_elsewhere_but_is_no_invitation() {
    let fixture = Fixture::with(JoinSecret::new(SECRET));
    fixture.registry.elsewhere.lock().insert(OTHER_DIRECTORY);
    let join = |id| {
        let request =
            serde_json::to_vec(&registration(id, OTHER_DIRECTORY, chronik_metadata::Standing::SelfInvited));
        let registration = Bytes::from(request.unwrap());
        let credentials = proof(SECRET, Request::Join { registration: &registration });
        fixture.admission.join(registration, CLUSTER.into(), credentials)
    };
    is_put_off(&join(4).await, "chronikctl add-node 4");
    joined(join(3).await);
}

#[tokio::test]
async fn a_member_with_outdated_metadata_does_not_give_away_the_id_of_a_new_member() {
    let fixture = Fixture::configured(JoinSecret::default(), &[1, 2, 3], "auto_join = true");
    let genuine = registration(4, founder(4).directory_id, chronik_metadata::Standing::SelfInvited);
    fixture.registry.unapplied.lock().push(genuine);
    fixture.registry.elsewhere.lock().insert(OTHER_DIRECTORY);
    is_put_off(&fixture.member_verdict(4, OTHER_DIRECTORY).await, "node 4 is a member at host4:3");
}

#[tokio::test]
async fn a_wiped_node_comes_back_under_a_new_incarnation_once_the_old_one_is_dead() {
    let fixture = Fixture::new();
    fixture.registry.alive.lock().insert(2);
    is_refused(&fixture.member_verdict(2, OTHER_DIRECTORY).await, "with another data directory");
    is_refused(&fixture.member_verdict(1, OTHER_DIRECTORY).await, "node 1 is running");
    assert_eq!(fixture.proposals(), 0);

    fixture.registry.alive.lock().remove(&2);
    assert_eq!(joined(fixture.member_verdict(2, OTHER_DIRECTORY).await).incarnation, 2);
}

#[tokio::test]
async fn an_empty_directory_waits_until_the_loss_of_the_only_majority_is_accepted() {
    for replicas in [&[3][..], &[2, 3]] {
        let fixture = Fixture::new();
        fixture.registry.alive.lock().extend([1, 2]);
        fixture.create(replicas);
        let verdict = fixture.member_verdict(3, OTHER_DIRECTORY).await;
        for part in ["mount it", "partition orders-0 has no majority", "`chronikctl recover --lost 3`"] {
            is_put_off(&verdict, part);
        }
        assert!(fixture.admission.contacts().rejected(&fixture.registry.image())[0].1.contains("mount it"));
        assert_eq!(fixture.proposals(), 0);

        let lost = [founder(3).directory_id].into();
        fixture.registry.apply(Command::Recover { lost, partitions: vec![], metadata_from: None, now_ms: 0 });
        fixture.registry.invite(3);
        joined(fixture.member_verdict(3, OTHER_DIRECTORY).await);
    }
}

#[tokio::test]
async fn an_empty_directory_waits_until_the_other_replicas_work() {
    let fixture = Fixture::new();
    let registry = &fixture.registry;
    fixture.create(&[1, 2, 3]);
    registry.alive.lock().insert(1);
    *registry.isr.lock() = vec![1, 2, 3];
    is_put_off(&fixture.member_verdict(3, OTHER_DIRECTORY).await, "start the nodes that are down (2)");
    registry.alive.lock().insert(2);
    for isr in [vec![], vec![1], vec![1, 3]] {
        *registry.isr.lock() = isr;
        is_put_off(&fixture.member_verdict(3, OTHER_DIRECTORY).await, "orders-0 has no majority in sync");
    }
    *registry.isr.lock() = vec![1, 2];
    registry.has_leader.store(false, Ordering::Relaxed);
    is_put_off(&fixture.member_verdict(3, OTHER_DIRECTORY).await, "no metadata leader without it");
    assert_eq!(fixture.proposals(), 0);
    registry.has_leader.store(true, Ordering::Relaxed);
    joined(fixture.member_verdict(3, OTHER_DIRECTORY).await);
}

#[tokio::test]
async fn a_directory_that_was_replaced_or_removed_may_neither_join_nor_talk() {
    let fixture = Fixture::new();
    let stands = |id| fixture.admission.standing(id, &founder(id).directory_id.to_string());
    assert_eq!([stands(2), stands(3), stands(9)], [Standing::Good, Standing::Good, Standing::Good]);

    joined(fixture.member_verdict(2, OTHER_DIRECTORY).await);
    fixture.registry.remove(3);
    let says = |id, what: &str| matches!(stands(id), Standing::Retired(reason) if reason.contains(what));
    assert!(says(2, "node 2 was replaced: it runs with another data directory now"));
    assert!(says(
        3,
        "node 3 was removed from the cluster; to join again start it with an empty data directory"
    ));
    assert_eq!(fixture.admission.standing(2, &OTHER_DIRECTORY.to_string()), Standing::Good);
    is_refused(&fixture.member_verdict(3, founder(3).directory_id).await, "was removed");
}

#[tokio::test]
async fn a_member_is_known_by_the_certificate_of_its_host_and_a_newcomer_may_have_any() {
    let (fixture, authority) = (Fixture::new(), Authority::default());
    let (second, third) = (authority.certificate(&["host2", "10.0.0.2"]), authority.certificate(&["host3"]));
    let recognises = |id, shown| fixture.admission.recognise(id, shown);
    assert_eq!(
        [recognises(2, &second), recognises(3, &third), recognises(4, &second)],
        [Ok(()), Ok(()), Ok(())]
    );
    let mismatch = "its certificate is for host2, 10.0.0.2, and not for host3, where node 3 is registered";
    assert_eq!(recognises(3, &second), Err(mismatch.into()));

    let joins = async |id, shown: &Certificate| {
        let command = registration(id, OTHER_DIRECTORY, chronik_metadata::Standing::Member);
        let command = serde_json::to_vec(&command).unwrap();
        fixture
            .admission
            .join(
                command.into(),
                CLUSTER.into(),
                Credentials { certificate: Some(shown.clone()), ..Credentials::default() },
            )
            .await
    };
    is_refused(&joins(3, &second).await, mismatch);
    joined(joins(3, &third).await);
    fixture.registry.invite(4);
    joined(joins(4, &second).await);
}

#[tokio::test]
async fn what_the_log_refuses_is_rejected() {
    let fixture = Fixture::new();
    fixture.registry.invite(4);
    let mut command = registration(4, OTHER_DIRECTORY, chronik_metadata::Standing::Member);
    let Command::RegisterBroker { endpoints: ours, .. } = &mut command else { unreachable!() };
    *ours = endpoints(2);
    is_refused(&fixture.verdict(&command).await, "host2");
}

#[tokio::test]
async fn without_a_metadata_leader_a_node_must_retry() {
    let fixture = Fixture::new();
    fixture.registry.invite(4);
    fixture.registry.has_leader.store(false, Ordering::Relaxed);
    is_put_off(&fixture.member_verdict(4, OTHER_DIRECTORY).await, "no metadata leader");
    fixture.registry.has_leader.store(true, Ordering::Relaxed);
    joined(fixture.member_verdict(4, OTHER_DIRECTORY).await);
}

#[tokio::test]
async fn a_starting_node_defers_every_request_and_rejects_none() {
    let fixture = Fixture::new();
    let starting =
        JoinAdmission::new(1, fixture.admission.announced.clone(), JoinSecret::default(), Dialer::default());
    is_put_off(&starting.join(Bytes::new(), String::new(), Credentials::default()).await, "still starting");
    assert_eq!(starting.standing(2, &OTHER_DIRECTORY.to_string()), Standing::Good);
}

#[tokio::test]
async fn what_is_not_a_registration_for_this_cluster_is_rejected() {
    let fixture = Fixture::new();
    let member =
        serde_json::to_vec(&registration(4, OTHER_DIRECTORY, chronik_metadata::Standing::Member)).unwrap();
    is_refused(
        &fixture.admission.join(member.into(), "other".into(), Credentials::default()).await,
        "it expects cluster other",
    );
    is_refused(
        &fixture.admission.join(Bytes::from_static(b"{"), CLUSTER.into(), Credentials::default()).await,
        "cannot be read",
    );
    is_refused(&fixture.verdict(&Command::CancelInvitation { id: 4 }).await, "not a registration");
    let founds = registration(4, OTHER_DIRECTORY, chronik_metadata::Standing::InitialVoter);
    is_refused(&fixture.verdict(&founds).await, "an initial voter cannot send a join request");
    assert_eq!(fixture.proposals(), 0);
}

const SECRET: &str = "the secret of the cluster";

/// The announcement of node 2 that it is at this host.
fn moved_to(host: &str) -> Announcement {
    let address = PeerAddress { raft: format!("{host}:3"), wal: format!("{host}:2") };
    Announcement { cluster_id: CLUSTER.into(), node_id: 2, directory_id: founder(2).directory_id, address }
}

fn proof(secret: &str, request: Request<'_>) -> Credentials {
    Credentials { proof: JoinSecret::new(secret).prove(request), ..Credentials::default() }
}

#[tokio::test]
async fn streams_are_accepted_only_from_the_address_that_was_accepted_last() {
    let (fixture, old, new) = (Fixture::new(), moved_to("host2"), moved_to("new"));
    let accepts = |from: &Announcement| fixture.admission.check_address(2, &from.address.to_string()).is_ok();
    assert!(accepts(&old) && !accepts(&new));
    let known = ["host1:3", "new:3", "host3:3"].map(String::from).into();
    assert_eq!(fixture.receives(&new, &Credentials::default()).await, AnnounceOutcome::Accepted(known));
    assert!(accepts(&new) && !accepts(&old));

    fixture.registry.remove(2);
    assert_eq!(fixture.address_of_2(), None);
    assert!(matches!(fixture.receives(&new, &Credentials::default()).await, AnnounceOutcome::Retired(_)));
}

#[tokio::test]
async fn a_new_address_needs_a_proof_for_that_address_and_an_unchanged_one_needs_none() {
    let (fixture, new) = (Fixture::with(JoinSecret::new(SECRET)), moved_to("new"));
    for wrong in [
        Credentials::default(),
        proof("another secret", Request::Announce(&new)),
        proof(SECRET, Request::Announce(&moved_to("other"))),
    ] {
        assert!(matches!(fixture.receives(&new, &wrong).await, AnnounceOutcome::Rejected(_)));
        assert!(matches!(fixture.receives(&moved_to("host2"), &wrong).await, AnnounceOutcome::Accepted(_)));
    }
    assert_eq!(fixture.address_of_2().unwrap(), "host2:3");
    fixture.receives(&new, &proof(SECRET, Request::Announce(&new))).await;
    assert_eq!(fixture.address_of_2().unwrap(), "new:3");
}

#[tokio::test]
async fn with_a_secret_a_join_needs_its_proof() {
    let fixture = Fixture::with(JoinSecret::new(SECRET));
    fixture.registry.invite(4);
    let command = registration(4, OTHER_DIRECTORY, chronik_metadata::Standing::SelfInvited);
    let registration = Bytes::from(serde_json::to_vec(&command).unwrap());
    let request = Request::Join { registration: &registration };
    let join = |credentials| fixture.admission.join(registration.clone(), CLUSTER.into(), credentials);
    is_refused(&join(Credentials::default()).await, "the join secret is missing or wrong");
    is_refused(&join(proof("another secret", request)).await, "the join secret is missing or wrong");
    assert_eq!(fixture.proposals(), 0);
    joined(join(proof(SECRET, request)).await);
}

#[tokio::test]
async fn a_node_cannot_move_another_one_with_its_own_certificate() {
    let (fixture, authority, new) = (Fixture::new(), Authority::default(), moved_to("new"));
    let showing =
        |hosts| Credentials { certificate: Some(authority.certificate(hosts)), ..Credentials::default() };
    assert!(matches!(fixture.receives(&new, &showing(&["new"])).await, AnnounceOutcome::Rejected(_)));
    assert!(fixture.admission.recognise(2, &authority.certificate(&["new"])).is_err());
    assert!(matches!(
        fixture.receives(&new, &showing(&["host2", "new"])).await,
        AnnounceOutcome::Accepted(_)
    ));
    assert!(fixture.admission.recognise(2, &authority.certificate(&["new"])).is_ok());
}

#[tokio::test]
async fn a_renewal_from_another_address_than_the_registered_one_is_deferred() {
    let fixture = Fixture::new();
    fixture.registry.apply(Command::RaiseLevel { level: chronik_metadata::MIN_SERVING_LEVEL });
    let (directory_id, renewal) = (founder(2).directory_id, chronik_metadata::Renewal::All);
    let request =
        serde_json::to_vec(&Command::RenewBroker { id: 2, directory_id, replaces: 1, renewal }).unwrap();
    let from = |raft: &str| {
        let credentials = Credentials { raft: Some(raft.into()), ..Credentials::default() };
        fixture.admission.join(request.clone().into(), CLUSTER.into(), credentials)
    };
    // A copy's address is accepted before its streams show that it is outdated.
    fixture.receives(&moved_to("copy"), &Credentials::default()).await;
    is_put_off(&from("copy:3").await, "registered at host2:3");
    assert_eq!(fixture.proposals(), 0);
    assert!(joined(from("host2:3").await).incarnation > 1);
}

#[tokio::test]
async fn a_node_with_weaker_security_is_rejected_before_it_is_registered() {
    let fixture = Fixture::new();
    let environment = Environment::default()
        .or("CHRONIK_CONFIG_TOML", "listeners = [{ name = 'default', sasl = ['SCRAM-SHA-512'] }]");
    let report = chronik_config::load(&Flags::default(), &environment).unwrap().policy_report();
    fixture.registry.apply(Command::RaiseLevel { level: LEVELS.newest });
    for id in 1..=3 {
        fixture.registry.apply(Command::ReportPolicy { id, report: report.clone(), unmet: BTreeSet::new() });
    }
    fixture.registry.invite(4);
    is_refused(&fixture.member_verdict(4, OTHER_DIRECTORY).await, "requires a login");
    assert_eq!(fixture.proposals(), 0);

    let request = serde_json::to_vec(&registration(4, OTHER_DIRECTORY, chronik_metadata::Standing::Member));
    let credentials = Credentials { policy: report.encode().into(), ..Credentials::default() };
    joined(fixture.admission.join(request.unwrap().into(), CLUSTER.into(), credentials).await);
}

#[tokio::test]
async fn a_node_with_an_open_admin_port_is_rejected_if_all_members_have_tls() {
    use chronik_config::policy::{AdminPort, Report};

    let (fixture, with) = (Fixture::new(), |admin_port| Report { admin_port, ..Report::default() });
    fixture.registry.apply(Command::RaiseLevel { level: LEVELS.newest });
    for id in 1..=3 {
        fixture.registry.apply(Command::ReportPolicy {
            id,
            report: with(AdminPort::Tls),
            unmet: BTreeSet::new(),
        });
    }
    fixture.registry.invite(4);
    let join = |admin_port| {
        let request =
            serde_json::to_vec(&registration(4, OTHER_DIRECTORY, chronik_metadata::Standing::Member));
        let credentials = Credentials { policy: with(admin_port).encode().into(), ..Credentials::default() };
        fixture.admission.join(request.unwrap().into(), CLUSTER.into(), credentials)
    };
    is_refused(&join(AdminPort::Open).await, "add [admin_tls]");
    joined(join(AdminPort::Private).await);
}
