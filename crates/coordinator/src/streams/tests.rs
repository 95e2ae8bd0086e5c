//! Cases that depend on time, limits or topics, and random histories with lost responses and new coordinators.

use kafka_protocol::ResponseError;
use kafka_protocol::messages::streams_group_heartbeat_request::{
    self as request, CopartitionGroup, Endpoint, Subtopology, TaskIds, TopicInfo,
};
use kafka_protocol::messages::{StreamsGroupHeartbeatRequest, TopicName};
use parking_lot::Mutex;
use proptest::prelude::*;

use super::*;
use crate::consumer::tests::{Topics, text};
use crate::consumer::{Committer, StoredRecords};
use crate::{CoordinatorConfig, StreamsSettings};

fn name(topic: &str) -> TopicName {
    TopicName(text(topic))
}

fn internal(topic: &str) -> TopicInfo {
    TopicInfo::default().with_name(name(topic))
}

/// Subtopology 0 repartitions topic `a` into `b`. Subtopology 1 aggregates that, with the changelog `c`.
fn word_count() -> Vec<Subtopology> {
    let first = Subtopology::default().with_source_topics(vec![name("a")]);
    let second = Subtopology::default().with_repartition_source_topics(vec![internal("b")]);
    vec![
        first.with_subtopology_id(text("0")).with_repartition_sink_topics(vec![name("b")]),
        second.with_subtopology_id(text("1")).with_state_changelog_topics(vec![internal("c")]),
    ]
}

fn topology(subtopologies: Vec<Subtopology>) -> Result<Topology, ResponseError> {
    Topology::new(request::Topology::default().with_subtopologies(subtopologies)).map_err(|it| it.error)
}

/// What a member knows.
#[derive(Debug, Clone, Default)]
struct Client {
    id: String,
    process: usize,
    epoch: i32,
    /// The active and the standby tasks that it was last sent, and those that it has.
    received: [Vec<TaskIds>; 2],
    owned: [Vec<TaskIds>; 2],
    must_report: bool,
}

impl Client {
    fn new(id: usize, process: usize) -> Self {
        Self { id: format!("m{id}"), process, ..Self::default() }
    }

    fn request(&self) -> StreamsGroupHeartbeatRequest {
        let mut request = StreamsGroupHeartbeatRequest::default()
            .with_member_id(text(&self.id))
            .with_member_epoch(self.epoch);
        if self.epoch == 0 {
            (request.rebalance_timeout_ms, request.process_id) =
                (300_000, Some(text(&self.process.to_string())));
        }
        if self.epoch == 0 || self.must_report {
            [request.active_tasks, request.standby_tasks] = self.owned.clone().map(Some);
        }
        request
    }

    fn reconcile(&mut self) {
        self.must_report |= self.owned != self.received;
        self.owned = self.received.clone();
    }

    fn tasks(&self, role: Role) -> Vec<String> {
        let all = self.owned[role as usize].iter();
        all.flat_map(|it| it.partitions.iter().map(|at| format!("{}_{at}", it.subtopology_id))).collect()
    }
}

struct Script {
    group: StreamsGroup,
    stored: StoredRecords,
    topics: Topics,
    settings: StreamsSettings,
    now_ms: u64,
}

impl Script {
    fn new(subtopologies: Vec<Subtopology>, sizes: &[i32]) -> Self {
        let topology = Arc::new(topology(subtopologies).unwrap());
        let mut settings = StreamsSettings { standby_replicas: 1, ..StreamsSettings::default() };
        settings.timing.assignment_interval_ms = 0;
        let group = StreamsGroup::new(text("g"), CoordinatorConfig::default().limits(), topology);
        Self {
            group,
            stored: StoredRecords::new(),
            topics: Topics(Mutex::new(sizes.into())),
            settings,
            now_ms: 0,
        }
    }

    fn now(&self) -> Now {
        Now { monotonic_ms: self.now_ms, unix_ms: self.now_ms as i64 }
    }

    fn send(&mut self, request: StreamsGroupHeartbeatRequest) -> Result<StreamsReply, ResponseError> {
        let heartbeat = StreamsHeartbeat {
            topology: (request.member_epoch == 0).then(|| self.group.topology.clone()),
            request,
            client_id: text("client"),
            client_host: text("/10.0.0.1"),
            api_version: 1,
            has_current_topics: true,
        };
        let env = Environment { now: self.now(), catalog: &self.topics, settings: self.settings.timing };
        let reply = self.group.heartbeat(&heartbeat, &env, &self.settings, &|_| true);
        for (key, value) in self.group.take_changes(&self.stored).unwrap() {
            match value {
                Some(value) => self.stored.insert(key, value),
                None => self.stored.remove(&key),
            };
        }
        reply.map_err(|rejection| rejection.error)
    }

    /// Returns the status codes.
    fn heartbeat(&mut self, client: &mut Client) -> Result<Vec<i8>, ResponseError> {
        let response = self.send(client.request()).inspect_err(|_| client.must_report = true)?.response;
        (client.epoch, client.must_report) = (response.member_epoch, false);
        if let (Some(active), Some(standby)) = (response.active_tasks, response.standby_tasks) {
            client.received = [active, standby].map(|all| {
                let all = all.into_iter();
                all.map(|it| {
                    TaskIds::default().with_subtopology_id(it.subtopology_id).with_partitions(it.partitions)
                })
                .collect()
            });
        }
        Ok(response.status.unwrap().iter().map(|status| status.status_code).collect())
    }

    fn settle(&mut self, clients: &mut [Client]) {
        for _ in 0..8 {
            self.now_ms += 5_000;
            for client in &mut *clients {
                assert!(matches!(
                    self.heartbeat(client),
                    Ok(_) | Err(ResponseError::CoordinatorNotAvailable)
                ));
                client.reconcile();
            }
        }
    }

    fn fail_over(&mut self) {
        let env = Environment { now: self.now(), catalog: &self.topics, settings: self.settings.timing };
        let restored = StreamsGroup::restore(text("g"), self.group.limits, &self.stored, &env).unwrap();
        assert_eq!(restored.describe(), self.group.describe());
        self.group = restored;
    }

    fn missing(&mut self) -> Vec<(String, i32)> {
        let reply = self.send(Client::new(0, 0).request()).unwrap();
        reply.missing_topics.iter().map(|topic| (topic.name.to_string(), topic.num_partitions)).collect()
    }
}

#[test]
fn tasks_wait_for_their_topics() {
    let (mut script, mut client) = (Script::new(word_count(), &[]), Client::new(0, 0));
    assert_eq!((script.heartbeat(&mut client), script.group.state()), (Ok(vec![1]), "NotReady"));
    *script.topics.0.lock() = vec![2];
    assert_eq!(script.missing(), [("b".into(), 2), ("c".into(), 2)]);
    *script.topics.0.lock() = vec![2, 2, 3];
    assert_eq!(script.heartbeat(&mut Client::new(0, 0)), Ok(vec![2]));
    *script.topics.0.lock() = vec![2, 2, 2];
    let mut clients = [Client::new(0, 0)];
    script.settle(&mut clients);
    assert_eq!(clients[0].tasks(Role::Active), ["0_0", "0_1", "1_0", "1_1"]);
    assert_eq!(script.group.state(), "Stable");
}

#[test]
fn a_repartition_topic_gets_the_size_of_the_topic_that_it_is_joined_with() {
    let join = |fixed| {
        let mut all = word_count();
        all[0].repartition_sink_topics = vec![name("x")];
        all[1].source_topics = vec![name("b")];
        all[1].repartition_source_topics = vec![internal("x").with_partitions(fixed)];
        all[1].copartition_groups = vec![
            CopartitionGroup::default().with_source_topics(vec![0]).with_repartition_source_topics(vec![0]),
        ];
        Script::new(all, &[2, 5])
    };
    assert_eq!(join(0).missing(), [("c".into(), 5), ("x".into(), 5)]);
    assert_eq!(join(3).heartbeat(&mut Client::new(0, 0)), Ok(vec![2]));
}

#[test]
fn invalid_topologies_are_rejected() {
    let faults: [fn(&mut [Subtopology]); 5] = [
        |all| all[0].source_topics.clear(),
        |all| all[0].repartition_sink_topics.clear(),
        |all| all[1].subtopology_id = text("0"),
        |all| all[1].state_changelog_topics[0].partitions = 1,
        |all| all[0].copartition_groups.push(CopartitionGroup::default().with_source_topics(vec![1])),
    ];
    for fault in faults {
        let mut all = word_count();
        fault(&mut all);
        assert_eq!(topology(all).err(), Some(ResponseError::StreamsInvalidTopology));
    }
}

#[test]
fn a_topology_with_too_many_tasks_gets_none() {
    let reader = |id: usize| word_count().swap_remove(0).with_subtopology_id(text(&id.to_string()));
    let mut script = Script::new((0..100).map(reader).collect(), &[10_000]);
    assert_eq!(script.heartbeat(&mut Client::new(0, 0)), Ok(vec![2]));
    assert!(script.group.bytes() < 1 << 20);
}

#[test]
fn the_first_assignment_waits_for_more_members() {
    let (mut script, mut client) = (Script::new(word_count(), &[1; 3]), Client::new(0, 0));
    script.settings.initial_delay_ms = 3_000;
    assert_eq!((script.heartbeat(&mut client), client.received[0].len()), (Ok(vec![5]), 0));
    script.now_ms = 3_000;
    assert_eq!((script.heartbeat(&mut client), client.received[0].len()), (Ok(vec![]), 2));
}

#[test]
fn an_old_epoch_commits_only_for_the_tasks_that_it_still_holds() {
    let (mut script, mut clients) = (Script::new(word_count(), &[2; 3]), vec![Client::new(0, 0)]);
    script.settle(&mut clients);
    let old = clients[0].epoch;
    clients.push(Client::new(1, 1));
    script.settle(&mut clients);
    script.fail_over();
    let by = Committer { member_id: &text("m0"), epoch: old, in_transaction: true, knows_epochs: true };
    let commit = |partition| script.group.validate_commit(by, [(text("b"), partition)].iter());
    assert_eq!((commit(0), commit(1)), (Ok(()), Err(ResponseError::StaleMemberEpoch)));
}

#[test]
fn a_task_changes_its_role_within_one_assignment() {
    let (mut script, mut first, mut second) =
        (Script::new(word_count(), &[2; 3]), Client::new(0, 0), Client::new(1, 1));
    script.settle(std::slice::from_mut(&mut first));
    let roles = |client: &Client| [Role::Active, Role::Standby].map(|role| client.tasks(role).join(" "));
    script.heartbeat(&mut second).unwrap();
    script.heartbeat(&mut first).unwrap();
    first.reconcile();
    assert_eq!(roles(&first), ["0_0 1_0", "1_1"]);
    let mut clients = [first, second];
    script.settle(&mut clients);

    let [first, second] = &mut clients;
    script.send(first.request().with_member_epoch(-1)).unwrap();
    // The response with the promotion is lost, so the member reports its standby to the next coordinator.
    script.send(second.request()).unwrap();
    script.fail_over();
    second.must_report = true;
    script.heartbeat(second).unwrap();
    second.reconcile();
    assert_eq!(roles(second), ["0_0 0_1 1_0 1_1", ""]);
}

#[test]
fn a_shutdown_request_reaches_all_members_and_ends_with_them() {
    let (mut script, mut clients) =
        (Script::new(word_count(), &[2; 3]), [Client::new(0, 0), Client::new(1, 1)]);
    script.settle(&mut clients);
    script.send(clients[0].request().with_member_epoch(-1).with_shutdown_application(true)).unwrap();
    assert_eq!(script.heartbeat(&mut clients[1]), Ok(vec![4]));
    script.now_ms += 45_000;
    script.group.tick(script.now());
    assert_eq!(script.heartbeat(&mut Client::new(2, 0)), Ok(vec![]));
}

#[test]
fn a_static_member_returns_to_its_tasks_without_a_rebalance() {
    let mut script = Script::new(word_count(), &[2; 3]);
    let join = |id| Client::new(id, 0).request().with_instance_id(Some(text("static")));
    let first = script.send(join(0)).unwrap().response;
    assert_eq!(script.send(join(1)).err(), Some(ResponseError::UnreleasedInstanceId));
    script.send(join(0).with_member_epoch(-2)).unwrap();
    script.fail_over();
    let second = script.send(join(1)).unwrap().response;
    assert_eq!((second.member_epoch, second.active_tasks), (first.member_epoch, first.active_tasks));
}

#[test]
fn a_new_coordinator_sends_the_endpoints_again() {
    let (mut script, mut client) = (Script::new(word_count(), &[1; 3]), Client::new(0, 0));
    let endpoint = Endpoint::default().with_host(text("host")).with_port(65_000);
    let joined = script.send(client.request().with_user_endpoint(Some(endpoint))).unwrap().response;
    assert_eq!(joined.partitions_by_user_endpoint.as_ref().unwrap()[0].active_partitions.len(), 2);
    client.epoch = joined.member_epoch;
    let request = client.request().with_endpoint_information_epoch(joined.endpoint_information_epoch);
    assert_eq!(script.send(request.clone()).unwrap().response.partitions_by_user_endpoint, None);
    script.now_ms = 1_000;
    script.fail_over();
    assert_eq!(
        script.send(request).unwrap().response.partitions_by_user_endpoint,
        joined.partitions_by_user_endpoint
    );
}

#[test]
fn an_endpoint_has_one_current_entry_for_all_threads_of_its_process() {
    let mut script = Script::new(word_count(), &[4; 3]);
    let mut clients: Vec<_> = (0..4).map(|id| Client::new(id, id / 2)).collect();
    for client in &mut clients {
        let endpoint = Endpoint::default().with_host(text("host")).with_port(client.process as u16);
        script
            .send(client.request().with_user_endpoint(Some(endpoint)))
            .map(|it| client.epoch = it.response.member_epoch)
            .unwrap();
        client.must_report = true;
    }
    let served = |script: &mut Script, clients: &mut [Client]| {
        script.settle(clients);
        let all = script.send(clients[0].request()).unwrap().response.partitions_by_user_endpoint.unwrap();
        let counts = all.iter().map(|it| it.active_partitions.iter().map(|it| it.partitions.len()).sum());
        counts.collect::<Vec<usize>>()
    };
    assert_eq!(served(&mut script, &mut clients), [4, 4]);
    for client in clients.drain(2..) {
        script.send(client.request().with_member_epoch(-1)).unwrap();
    }
    assert_eq!(served(&mut script, &mut clients), [8]);
}

proptest! {
    #[test]
    fn no_task_has_two_owners_and_the_group_converges(steps in prop::collection::vec((0..6usize, 0..12), 0..150)) {
        let mut script = Script::new(word_count(), &[4; 3]);
        let mut clients: Vec<_> = (0..6).map(|id| Client::new(id, id / 2)).collect();
        for (number, (at, action)) in steps.into_iter().enumerate() {
            let client = &mut clients[at];
            script.now_ms += 100;
            match action {
                0 => {
                    let _ = script.send(client.request().with_member_epoch(-1));
                    *client = Client::new(10 + number, client.process);
                }
                1 if !script.group.is_empty() => script.fail_over(),
                // The response is lost. As in Kafka, a member must not take a task after it has reported without it.
                2 => {
                    if client.must_report {
                        client.reconcile();
                    }
                    client.must_report |= script.send(client.request()).is_ok();
                }
                3..=6 => client.reconcile(),
                _ => prop_assert!(matches!(script.heartbeat(client), Ok(_) | Err(ResponseError::CoordinatorNotAvailable))),
            }
            let active: Vec<_> = clients.iter().flat_map(|it| it.tasks(Role::Active)).collect();
            prop_assert_eq!(BTreeSet::from_iter(&active).len(), active.len(), "{:?}", active);
            for process in clients.chunks(2) {
                let all: Vec<_> = process.iter().flat_map(|it| [it.tasks(Role::Active), it.tasks(Role::Standby)]).flatten().collect();
                prop_assert_eq!(BTreeSet::from_iter(&all).len(), all.len(), "{:?}", all);
            }
        }
        script.settle(&mut clients);
        let count = |role| clients.iter().map(|it| it.tasks(role).len()).sum::<usize>();
        prop_assert_eq!((script.group.state(), count(Role::Active), count(Role::Standby)), ("Stable", 8, 4));
    }
}
