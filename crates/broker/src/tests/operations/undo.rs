//! Previews, changes and undos on a node that runs alone, compared with what a consumer can read.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chronik_admin_types::ErrorCode::UnknownGroup;
use chronik_admin_types::v1::{
    AlterTopicRequest, Hazard, Hazards, Object, ResetOffsetsRequest, ResetTo, TrimTopicRequest, UndoOutcome,
    UndoResult,
};
use chronik_cluster::now_ms;
use chronik_history::{Consequences, ExactChange};
use chronik_log::{BatchBuilder, Limits, RecordSet, batches, validate_produce};
use chronik_metadata::Command;
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::ServiceError;
use chronik_partition::{Isolation, NewBatch};
use rand::prelude::*;
use tokio::time::Instant;
use uuid::Uuid;

use crate::tests::test_node::{TEST_TIMEOUT, TestNode};

const HOUR_MS: i64 = 3_600_000;
/// Retention times that are hours away from the age of any record.
const RETENTIONS: [&str; 4] = ["-1", "108000000", "72000000", "36000000"];

/// Offsets and values.
type Records = BTreeSet<(i64, Vec<u8>)>;

/// A topic and a group of the same name, on a node that deletes and compacts only when the test says so.
struct Fixture {
    alone: TestNode,
    name: String,
    id: Uuid,
}

impl Fixture {
    async fn start() -> Self {
        let alone =
            TestNode::start(|config| config.upkeep.retention_check_interval = Duration::from_hours(1));
        let (alone, name) = (alone.await, "orders".to_owned());
        let id = alone.topic_with(&name, &[("segment.ms", "1"), ("min.cleanable.dirty.ratio", "0")]).await;
        let fixture = Self { alone, name, id };
        for age_hours in [35, 35, 25, 25, 15, 15, 5, 5] {
            fixture.append(age_hours).await;
        }
        fixture
    }

    async fn restart(self) -> Self {
        let alone = self.alone.restart().await;
        let context = &alone.node().context;
        let is_led = |group| {
            context.leadership(group).is_some()
                && context.partitions.get(group).is_some_and(|it| it.ready_term().is_some())
        };
        until(async || context.group_of(&self.id, 0).is_some_and(is_led).then_some(())).await;
        Self { alone, ..self }
    }

    async fn append(&self, age_hours: i64) {
        let (partition, mut builder) = (self.alone.partition(self.id), BatchBuilder::new());
        let number = partition.bounds().1 as u8;
        builder.push(now_ms() - age_hours * HOUR_MS, Some(&[number % 3]), Some(&[number; 8]));
        let bytes = builder.finish().unwrap();
        let summary = validate_produce(&bytes, &Limits::default()).unwrap();
        partition
            .append(NewBatch { bytes, summary, only_in_term: None, insists: false })
            .await
            .unwrap()
            .unwrap();
    }

    fn log_start(&self) -> i64 {
        self.alone.partition(self.id).bounds().0
    }

    async fn read(&self) -> Records {
        let partition = self.alone.partition(self.id);
        let (mut all, (mut next, end)) = (Records::new(), partition.bounds());
        while next < end {
            let slice =
                partition.read_records(next, 1 << 20, true, Isolation::ReadUncommitted).await.unwrap();
            let bytes = slice.pieces.concat();
            for (header, range) in batches(&bytes).map(Result::unwrap) {
                for record in RecordSet::open(&bytes[range], 0).unwrap().iter().map(Result::unwrap) {
                    all.insert((
                        header.base_offset + i64::from(record.offset_delta),
                        record.value.unwrap().to_vec(),
                    ));
                }
            }
            next = slice.offsets.end;
        }
        all
    }

    async fn committed(&self) -> Option<i64> {
        until(async || {
            match self.alone.node().consumer_groups.describe_group(&self.name, &Caller::node()).await {
                Ok(group) => Some(group.partitions.first().map(|it| it.committed)),
                Err(error) => (error.code == UnknownGroup).then_some(None),
            }
        })
        .await
    }

    /// Runs a retention check. Returns how far the log start offset has moved since it was at `start`.
    async fn expire(&self, start: i64) -> i64 {
        self.alone.node().maintenance.enforce_retention().await.unwrap();
        self.log_start() - start
    }

    async fn compact(&self) {
        self.alone.node().maintenance.request_compactions().await;
        self.alone.node().maintenance.clean_all().await.unwrap();
    }

    /// Changes a setting of the topic, or a default. Returns the records that the preview announced.
    async fn set(&self, name: &str, value: Option<&str>) -> (ExactChange, Hazards, i64) {
        let (node, config) =
            (self.alone.node(), BTreeMap::from([(name.to_owned(), value.map(str::to_owned))]));
        let consequences = Consequences::default();
        let send = async |dry_run| {
            if !name.starts_with("log.") {
                let request =
                    AlterTopicRequest { config: config.clone(), dry_run, ..AlterTopicRequest::default() };
                return node
                    .topic_changes
                    .alter_topic(self.name.clone(), request, &Caller::node(), &consequences)
                    .await
                    .unwrap()
                    .effect;
            }
            let command = Command::AlterBrokerConfig { broker: None, changes: config.clone() };
            if dry_run {
                node.context.classify(&command, &consequences);
                return node.topic_changes.effect_of_defaults(None, config.clone()).await;
            }
            node.context.propose_tracked(command, TEST_TIMEOUT, &consequences).await.unwrap();
            node.context.metadata.catch_up(TEST_TIMEOUT).await.unwrap();
            None
        };
        let effect = Box::pin(send(true)).await;
        let announced = consequences.take_hazards();
        Box::pin(send(false)).await;
        let (exact, hazards) = (consequences.take_exact(), consequences.take_hazards());
        assert_eq!(announced, hazards);
        let stored = serde_json::to_string(&exact[0]).unwrap();
        (serde_json::from_str(&stored).unwrap(), hazards, effect.map_or(0, |effect| effect.records))
    }

    async fn trim(&self, records: i64) {
        let (start, end) = self.alone.partition(self.id).bounds();
        let send = async |dry_run| {
            let request = TrimTopicRequest {
                before_offset: Some(end.min(start + records)),
                dry_run,
                ..TrimTopicRequest::default()
            };
            self.alone
                .node()
                .topic_changes
                .trim_topic(self.name.clone(), request, &Caller::node())
                .await
                .map_or(0, |it| it.records)
        };
        let announced = send(true).await;
        assert_eq!((send(false).await, self.log_start() - start), (announced, announced));
    }

    async fn reset(&self, offset: i64) -> ExactChange {
        let (caller, consequences) = (Caller::node(), Consequences::default());
        let send = |dry_run| {
            let (topics, to) = (Some(vec![self.name.clone()]), ResetTo::Offset(offset));
            let request = ResetOffsetsRequest { topics, partitions: None, to, dry_run, reason: None };
            self.alone.node().consumer_groups.reset_offsets(
                self.name.clone(),
                request,
                &caller,
                &consequences,
            )
        };
        let plan = send(true).await.unwrap();
        let done = Box::pin(send(false)).await;
        assert_eq!((self.committed().await, done.unwrap()), (Some(plan.changes[0].to), plan));
        consequences.take_exact().remove(0)
    }

    /// Undoes a change, and checks the result against the preview and against the log.
    async fn undo(&self, change: &ExactChange) -> Result<UndoResult, ServiceError> {
        let (undo, object, start) =
            (&self.alone.node().undo, Object::Topic(self.name.clone()), self.log_start());
        let plan =
            Box::pin(undo.undo(&object, change, true, &Caller::node(), &Consequences::default())).await?;
        assert_eq!(self.log_start(), start, "a dry run changes nothing");
        let done = Box::pin(undo.undo(&object, change, false, &Caller::node(), &Consequences::default()))
            .await
            .unwrap();
        assert_eq!((plan.outcome, &plan.records), (done.outcome, &done.records));
        let restored = done.records.first().map_or(0, |topic| topic.restored as i64);
        let deleted = plan.effect.as_ref().map_or(0, |effect| effect.records);
        assert_eq!(self.expire(start).await, deleted - restored, "{plan:?}");
        Ok(done)
    }
}

async fn until<T>(find: impl AsyncFn() -> Option<T>) -> T {
    let deadline = Instant::now() + TEST_TIMEOUT * 3;
    loop {
        if let Some(found) = find().await {
            return found;
        }
        assert!(Instant::now() < deadline, "the condition did not come to hold");
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
}

#[tokio::test]
async fn a_change_of_settings_is_destructive_if_the_values_in_force_keep_less() {
    use Hazard::{Compaction, EarlierCompaction, ShorterRetention};
    let topic = Fixture::start().await;
    for (name, value, expected) in [
        ("retention.ms", Some("-1"), None),
        ("log.retention.ms", Some("500000000"), None),
        ("retention.ms", None, Some(ShorterRetention)),
        ("log.retention.ms", Some("400000000"), Some(ShorterRetention)),
        ("retention.bytes", Some("9000000"), Some(ShorterRetention)),
        ("max.message.bytes", Some("1000"), None),
        ("delete.retention.ms", Some("1000"), None),
        ("log.cleanup.policy", Some("compact"), Some(Compaction)),
        ("retention.ms", Some("300000000"), None),
        ("min.compaction.lag.ms", Some("1000"), None),
        ("min.compaction.lag.ms", None, Some(EarlierCompaction)),
        ("delete.retention.ms", Some("999"), Some(EarlierCompaction)),
        ("cleanup.policy", Some("compact,delete"), Some(ShorterRetention)),
        ("cleanup.policy", Some("delete"), None),
        ("cleanup.policy", None, Some(Compaction)),
    ] {
        assert_eq!(topic.set(name, value).await.1, Hazards::from_iter(expected), "{name} = {value:?}");
    }
    topic.alone.stop().await;
}

#[tokio::test]
async fn an_undo_restores_what_retention_deleted_and_names_what_it_cannot() {
    let mut topic = Fixture::start().await;
    let all = topic.read().await;
    let shorten = async |topic: &Fixture, name| {
        let (change, ..) = topic.set(name, Some(RETENTIONS[2])).await;
        assert_eq!(topic.expire(0).await, 4);
        change
    };
    for name in ["retention.ms", "log.retention.ms"] {
        let change = shorten(&topic, name).await;
        topic = topic.restart().await;
        let report = topic.undo(&change).await.unwrap();
        assert_eq!(report.warnings, ["Restored: 4 records of topic orders."]);
        assert_eq!((report.outcome, &topic.read().await), (UndoOutcome::Undone, &all));
        assert_eq!(topic.undo(&change).await.unwrap_err().code.as_str(), "already_undone");
    }

    // An entry of an older version has no marks. With them, an undo whose settings are in force still restores records.
    let change = shorten(&topic, "retention.ms").await;
    let ExactChange::Destructive { revision, .. } = change.clone() else { panic!("{change:?}") };
    assert_eq!(topic.undo(&ExactChange::Metadata(revision)).await.unwrap().outcome, UndoOutcome::Unknown);
    assert_eq!(topic.undo(&change).await.unwrap().records[0].restored, 4);

    let change = shorten(&topic, "retention.ms").await;
    topic.trim(1).await;
    let UndoResult { outcome, records, .. } = topic.undo(&change).await.unwrap();
    assert_eq!((outcome, records[0].lost, records[0].trimmed), (UndoOutcome::Partial, 4, 1));

    topic.append(5).await;
    let (change, ..) = topic.set("cleanup.policy", Some("compact")).await;
    topic.compact().await;
    let UndoResult { outcome, records, .. } = topic.undo(&change).await.unwrap();
    assert_eq!((outcome, &*records[0].compacted_partitions), (UndoOutcome::Unknown, &[0][..]));
    topic.alone.stop().await;
}

#[tokio::test]
async fn records_that_were_compacted_while_deleted_are_not_reported_as_undone() {
    let topic = Fixture::start().await;
    topic.set("cleanup.policy", Some("compact,delete")).await;
    let (change, ..) = topic.set("retention.ms", Some(RETENTIONS[2])).await;
    assert_eq!(topic.expire(0).await, 4);
    topic.compact().await;
    assert_eq!(topic.undo(&change).await.unwrap().outcome, UndoOutcome::Unknown);
    topic.alone.stop().await;
}

#[tokio::test]
async fn a_preview_says_that_trimmed_records_can_no_longer_be_undeleted() {
    let topic = Fixture::start().await;
    topic.expire(0).await;
    topic.trim(3).await;
    let config = [("retention.ms".to_owned(), Some(RETENTIONS[2].to_owned()))].into();
    let request = AlterTopicRequest { config, dry_run: true, ..AlterTopicRequest::default() };
    let plan = topic
        .alone
        .node()
        .topic_changes
        .alter_topic(topic.name.clone(), request, &Caller::node(), &Consequences::default())
        .await
        .unwrap();
    assert!(plan.message.ends_with("the earlier deletion of 3 records becomes permanent"), "{plan:?}");
    topic.set("retention.ms", Some(RETENTIONS[2])).await;
    assert_eq!((topic.expire(3).await, topic.alone.partition(topic.id).first_kept()), (1, 3));
    topic.alone.stop().await;
}

/// A change, and what its undo has to restore.
struct Made {
    change: ExactChange,
    hazards: Hazards,
    /// The records before the change, less those that were since removed for an unrelated reason.
    records: Records,
    log_start: i64,
    committed: Option<i64>,
}

fn random_setting(random: &mut StdRng) -> (&'static str, Option<&'static str>) {
    let (name, values): (_, &[_]) = match random.random_range(0..8) {
        0..4 => ("retention.ms", &RETENTIONS),
        4 => ("log.retention.ms", &RETENTIONS),
        5 => ("retention.bytes", &["0", "300"]),
        _ => ("cleanup.policy", &["compact", "compact,delete"]),
    };
    (name, values.get(random.random_range(0..=values.len())).copied())
}

async fn check_undo(topic: &Fixture, made: &Made) -> Option<UndoResult> {
    let start = topic.log_start();
    let is_expected =
        |error: &ServiceError| ["changed_since", "already_undone"].contains(&error.code.as_str());
    let report =
        topic.undo(&made.change).await.inspect_err(|error| assert!(is_expected(error), "{error:?}")).ok()?;
    let sum = report.records.first().cloned().unwrap_or_default();
    if matches!(made.change, ExactChange::Offsets(_)) {
        assert_eq!((report.outcome, topic.committed().await), (UndoOutcome::Undone, made.committed));
    }
    assert!(topic.log_start() >= start.min(made.log_start), "an earlier deletion was reverted");
    if made.hazards.contains(&Hazard::ShorterRetention) {
        let missing = (start - sum.restored as i64 - made.log_start).max(0);
        assert_eq!(sum.lost + sum.expired + sum.trimmed, missing as u64, "{report:?}");
    }
    if report.outcome == UndoOutcome::Undone {
        // The preview announced the deletions of the undo itself.
        let (announced, records) = (start..topic.log_start(), topic.read().await);
        let missing: Vec<_> =
            made.records.difference(&records).filter(|it| !announced.contains(&it.0)).collect();
        assert!(missing.is_empty(), "{missing:?} after {report:?}");
    }
    Some(report)
}

/// Runs one random sequence. Returns the reports of its undos.
async fn run_sequence(seed: u64) -> Vec<UndoResult> {
    let (mut topic, mut random) = (Fixture::start().await, StdRng::seed_from_u64(seed));
    let (mut history, mut reports) = (Vec::<Made>::new(), Vec::new());
    for step in 0..30 {
        let (records, log_start, committed) =
            (topic.read().await, topic.log_start(), topic.committed().await);
        let (choice, mut cause) = (random.random_range(0..24), Hazard::ShorterRetention);
        println!(
            "seed {seed}, step {step}: choice {choice}, log start {log_start}, {} records",
            records.len()
        );
        match choice {
            0..8 => {
                let (name, value) = random_setting(&mut random);
                println!("  {name} = {value:?}");
                let (change, hazards, announced) = topic.set(name, value).await;
                if choice == 0 {
                    topic = topic.restart().await;
                }
                assert_eq!(topic.expire(log_start).await, announced);
                assert!(announced == 0 || hazards.contains(&Hazard::ShorterRetention));
                history.push(Made { change, hazards, records: records.clone(), log_start, committed });
            }
            8..15 if !history.is_empty() => {
                let index =
                    if choice < 13 { history.len() - 1 } else { random.random_range(0..history.len()) };
                reports.extend(check_undo(&topic, &history.remove(index)).await);
            }
            15..17 => {
                let change = topic.reset(random.random_range(0..8)).await;
                history.push(Made {
                    change,
                    hazards: Hazards::new(),
                    records: records.clone(),
                    log_start,
                    committed,
                });
            }
            17 => topic.trim(1).await,
            18 => topic.alone.partition(topic.id).forget_deleted().await.unwrap(),
            19 => {
                topic = topic.restart().await;
                assert_eq!((&topic.read().await, topic.committed().await), (&records, committed));
            }
            20..22 => {
                cause = Hazard::Compaction;
                topic.compact().await;
            }
            _ => {
                topic.append(5).await;
                topic.expire(log_start).await;
            }
        }
        let left = topic.read().await;
        let reports_cause =
            |hazards: &Hazards| hazards.iter().any(|it| *it == cause || cause == Hazard::Compaction);
        for made in history.iter_mut().filter(|made| !reports_cause(&made.hazards)) {
            made.records.retain(|record| left.contains(record) || !records.contains(record));
        }
    }
    topic.alone.stop().await;
    reports
}

/// `UNDO_SEEDS` sets the number of sequences.
#[tokio::test]
async fn previews_and_undos_are_true_in_random_sequences_of_changes_and_restarts() {
    let mut reports = Vec::new();
    for seed in 0..std::env::var("UNDO_SEEDS").map_or(12, |seeds| seeds.parse().unwrap()) {
        reports.extend(Box::pin(run_sequence(seed)).await);
    }
    let with_records = reports.iter().filter(|report| !report.records.is_empty());
    let outcomes: BTreeSet<_> = with_records.map(|report| report.outcome).collect();
    assert_eq!(outcomes.len(), 3, "the sequences reach only {outcomes:?}");
}
