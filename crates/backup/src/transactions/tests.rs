//! Plans for archives that are written object by object.

use std::collections::BTreeMap;

use bytes::Bytes;
use chronik_archive::search::Search;
use chronik_archive::settings::{Settings, TopicSettings};
use chronik_archive::transactions::Dependencies;
use chronik_archive::{History, Moment, ObjectBuilder, Run, Start, Store, names};
use chronik_cluster::now_ms;
use chronik_coordinator::transactions::{Protocol, Transaction};
use chronik_log::{BatchBuilder, Marker, Outcome, ProducerEpoch};
use chronik_metadata::{MetadataImage, ProducerIdRange, RecoverRequest, Replica, TRANSACTION_STATE};
use uuid::Uuid;

use super::Plan;

const CLUSTER: &str = "c";
const MINUTE_MS: i64 = 60_000;
/// The ids of the topics.
const COORDINATOR: u128 = 1;
const OUTPUT: u128 = 2;
const OTHER: u128 = 3;
const RECREATED: u128 = 4;

/// An archive with one transaction, which writes to the topics `output` and `other`.
struct Archived {
    store: Store,
    /// When the transaction is committed.
    ms: i64,
    objects: u32,
}

impl Archived {
    /// The archive has the marker in `output`, and nothing else of the transaction.
    async fn new() -> Self {
        let mut archived = Self { store: Store::in_memory(), ms: now_ms(), objects: 0 };
        archived.settings(OTHER, -30).await;
        archived.append(OUTPUT, 0, 0, archived.marker()).await;
        archived
    }

    fn producer() -> ProducerEpoch {
        ProducerEpoch { id: ProducerIdRange::of(CLUSTER).lowest(), epoch: 0 }
    }

    fn marker(&self) -> Bytes {
        Marker { producer: Self::producer(), outcome: Outcome::Commit, coordinator_epoch: 0, serial: self.ms }
            .encode(self.ms)
    }

    /// Archives the commit without the ids of its topics, as version 2.6 does.
    async fn decide(&mut self) {
        self.decide_with(None).await;
    }

    async fn decide_with(&mut self, other: Option<u128>) {
        let mut state = Transaction::new(Self::producer().id, None, 1000);
        let partitions = ["output", "other"].map(|name| (name.to_owned(), 0)).into();
        state.add(state.producer, &partitions, self.ms).unwrap();
        state.end(state.producer, Outcome::Commit, Protocol::Older, None).unwrap();
        state.updated_ms = self.ms;
        state.ending.as_mut().unwrap().topic_ids =
            other.map(|id| [("other".to_owned(), Uuid::from_u128(id))].into());
        let mut batch = BatchBuilder::new();
        batch.push(self.ms, Some(b"\0\0\0\x03app"), Some(&state.encode().unwrap()));
        self.append(COORDINATOR, 0, 0, batch.finish().unwrap()).await;
    }

    /// Archives settings in which `other` has this id, at a time in `minutes` after the commit.
    async fn settings(&self, other: u128, minutes: i64) {
        let topic = |(name, id): (&str, u128)| TopicSettings {
            name: name.to_owned(),
            id: Uuid::from_u128(id),
            internal: id == COORDINATOR,
            partitions: 1,
            replication_factor: 1,
            config: BTreeMap::new(),
            origin: None,
            inherits_from: None,
        };
        let topics =
            [(TRANSACTION_STATE, COORDINATOR), ("output", OUTPUT), ("other", other)].map(topic).into();
        let object = Settings { topics, ..Settings::default() }.encode().unwrap();
        let name = names::settings(CLUSTER, self.ms + minutes * MINUTE_MS, None);
        self.store.write(&name, vec![object.into()]).await.unwrap();
    }

    async fn append(&mut self, topic: u128, first: i64, minutes: i64, batch: Bytes) {
        let (topic, end, mut tail) = (Uuid::from_u128(topic), first + 1, ObjectBuilder::default());
        let moments = vec![Moment(self.ms + minutes * MINUTE_MS, end)];
        let run =
            Run { topic, partition: 0, term: 1, first, end, log_start: 0, moments, at: 0, bytes: 0, crc: 0 };
        tail.push(run, vec![[&first.to_be_bytes()[..], &batch[8..]].concat().into()]);
        self.write(tail).await;
    }

    async fn trim(&mut self, topic: u128, offset: i64, minutes: i64) {
        let (ms, mut tail) = (self.ms + minutes * MINUTE_MS, ObjectBuilder::default());
        let starts = vec![Start { term: 1, index: 9, ms, offset, kept: offset, end: offset }];
        tail.push_history(History { starts, ..History::new((Uuid::from_u128(topic), 0)) });
        self.write(tail).await;
    }

    async fn write(&mut self, tail: ObjectBuilder) {
        self.objects += 1;
        self.store.write(&names::tail(CLUSTER, self.ms, 1, self.objects), tail.finish().0).await.unwrap();
    }

    /// The plan of a restore in which `other` has this id, and whether it calls the transaction doubtful.
    async fn plan(&self, other: u128) -> (Search, Plan, bool) {
        let topics = [COORDINATOR, OUTPUT, other].map(Uuid::from_u128);
        let search = Search::begin(self.store.clone(), CLUSTER, &topics.into(), None).await.unwrap();
        let (mut plan, restored) = (Plan::default(), [(topics[1], 0), (topics[2], 0)]);
        let rough = plan.survey.update(&search, &restored, Dependencies::All).await.unwrap();
        let cut = plan.survey.refine(&search, &rough, Dependencies::All).await.unwrap();
        plan.aborted = cut.aborted;
        (search, plan, !cut.doubtful.is_empty())
    }

    async fn outcome(&self, other: u128) -> &'static str {
        match self.plan(other).await {
            (_, plan, _) if !plan.aborted.is_empty() => "aborted",
            (.., true) => "doubtful",
            (.., false) => "whole",
        }
    }
}

fn record() -> Bytes {
    let mut batch = BatchBuilder::new();
    batch.push(0, None, None);
    batch.finish().unwrap()
}

#[tokio::test]
async fn a_topic_that_is_created_again_after_the_clocks_went_back_aborts_nothing() {
    let mut archived = Archived::new().await;
    archived.decide().await;
    assert_eq!(archived.outcome(OTHER).await, "aborted");
    archived.settings(RECREATED, -10).await;
    assert_eq!(archived.outcome(RECREATED).await, "doubtful");
    archived.append(OTHER, 0, 0, archived.marker()).await;
    assert_eq!(archived.outcome(RECREATED).await, "whole");
}

#[tokio::test]
async fn a_commit_in_a_replaced_topic_is_whole_unless_that_topic_may_be_the_newer_one() {
    const NEVER_ARCHIVED: u128 = 5;
    for (other, minutes, outcome) in
        [(OTHER, 0, "whole"), (NEVER_ARCHIVED, 0, "doubtful"), (NEVER_ARCHIVED, 5, "whole")]
    {
        let mut archived = Archived::new().await;
        archived.decide_with(Some(other)).await;
        archived.settings(RECREATED, minutes).await;
        assert_eq!(archived.outcome(RECREATED).await, outcome, "topic {other} after {minutes} minutes");
    }
}

#[tokio::test]
async fn a_topic_that_is_trimmed_after_the_clocks_went_back_aborts_nothing() {
    let mut archived = Archived::new().await;
    archived.decide().await;
    archived.trim(OTHER, 2, -10).await;
    assert_eq!(archived.outcome(OTHER).await, "doubtful");
    archived.append(OTHER, 2, -9, record()).await;
    assert_eq!(archived.outcome(OTHER).await, "doubtful");
}

#[tokio::test]
async fn a_marker_before_the_records_of_a_clock_that_went_back_is_found() {
    let mut archived = Archived::new().await;
    archived.decide().await;
    archived.append(OTHER, 0, 0, archived.marker()).await;
    archived.append(OTHER, 1, -20, record()).await;
    archived.append(OTHER, 2, -10, record()).await;
    assert_eq!(archived.outcome(OTHER).await, "whole");
}

#[tokio::test]
async fn a_recovery_aborts_nothing_if_a_surviving_log_may_have_a_marker_that_the_archive_lacks() {
    let archived = Archived::new().await;
    let (search, plan, _) = archived.plan(OTHER).await;
    let fits = async |end_of_other| {
        let request = |end_offset| RecoverRequest {
            group: 0,
            copy: Replica { broker: 1, incarnation: 1 },
            end_offset,
            replicas: Vec::new(),
            damaged: Vec::new(),
            reused: Vec::new(),
            restoring: None,
        };
        let mut output = request(0);
        output.restoring = serde_json::from_value(serde_json::json!({
            "cluster": CLUSTER, "topic": Uuid::from_u128(OUTPUT), "partition": 0, "start": 0, "end": 1
        }))
        .unwrap();
        let requests = [(COORDINATOR, request(0)), (OUTPUT, output), (OTHER, request(end_of_other))];
        let recovered = requests.iter().map(|(topic, it)| ((Uuid::from_u128(*topic), 0), it)).collect();
        plan.fits(&MetadataImage::default(), &search, &recovered).await.unwrap()
    };
    assert!(!plan.aborted.is_empty());
    assert_eq!([fits(0).await, fits(2).await], [true, false]);
}
