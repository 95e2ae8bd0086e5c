use std::collections::BTreeMap;

use chronik_admin_types::v1::{
    Finding, FindingCode, MeasurementFilter, Severity, TrafficUsage, TrafficUsageFilter, UsageGrouping,
    Verdict,
};
use chronik_metadata::MetadataImage;

use super::block::MAX_SERIES;
use super::*;
use crate::samples;

const START: i64 = 1_800_000_000_000;
const DAY_MS: i64 = 24 * HOUR_MS;
const ORDERS: Uuid = Uuid::from_u128(100);

/// The blocks of a cluster.
struct Store {
    catalog: Catalog,
    blocks: BTreeMap<BlockId, EncodedBlock>,
    image: MetadataImage,
    silent_nodes: Vec<i32>,
    now_ms: i64,
}

impl Store {
    fn new() -> Self {
        let (catalog, blocks, silent_nodes) = Default::default();
        Self { catalog, blocks, image: samples::image(), silent_nodes, now_ms: START }
    }

    /// Runs a node during a period, and takes one sample at the end of each step.
    fn run(&mut self, node: i32, period: std::ops::Range<i64>, sample: impl Fn(i64) -> Sample) {
        let mut recorder = Recorder::new(node, period.start as u64, START + period.start);
        for at_ms in period.step_by(STEP_MS as usize) {
            let now_ms = START + at_ms + STEP_MS;
            recorder.record(now_ms, sample(at_ms));
            recorder.next_step(now_ms).unwrap().into_iter().for_each(|block| self.insert(block));
            self.now_ms = self.now_ms.max(now_ms);
        }
        self.catalog.prune(self.now_ms, u64::MAX);
    }

    fn insert(&mut self, block: EncodedBlock) {
        assert_eq!(EncodedBlock::verify(block.bytes.clone()).as_ref(), Ok(&block));
        if self.catalog.insert(Version(block.id, block.revision), block.bytes.len() as u64) {
            self.blocks.insert(block.id, block);
        }
    }

    fn query<T>(&self, audience: Option<Audience<'_>>, query: impl FnOnce(&Reader<'_>) -> T) -> T {
        let Self { catalog, image, silent_nodes, now_ms, .. } = self;
        let read = |id| self.blocks.get(&id).cloned();
        query(&Reader { catalog, read: &read, image, audience, me: 1, silent_nodes, now_ms: *now_ms })
    }

    fn usage(&self, by: UsageGrouping, since_ms: i64) -> TrafficUsage {
        let filter = TrafficUsageFilter { by, since_ms: Some(START + since_ms), ..Default::default() };
        self.query(None, |reader| reader.usage(&filter))
    }

    fn orders(&self) -> chronik_admin_types::v1::Measurements {
        let filter =
            MeasurementFilter { since_ms: Some(START), topic: Some("orders".into()), ..Default::default() };
        self.query(None, |reader| reader.measurements(&filter))
    }
}

fn orders(owner: &str) -> SeriesKey {
    SeriesKey::new(owner, "orders", ORDERS)
}

fn sample(values: impl IntoIterator<Item = (Measure, SeriesKey, u64)>) -> Sample {
    Sample { values: values.into_iter().collect(), has_sizes: true, health: Vec::new() }
}

fn led(bytes: u64, share: u64) -> [(Measure, SeriesKey, u64); 2] {
    [(Measure::LedBytes, orders(""), bytes), (Measure::LedShare, orders(""), WHOLE_TOPIC / share)]
}

fn alive(node: i32) -> (Measure, SeriesKey, u64) {
    (Measure::PeerUptime, SeriesKey { owner: node.to_string(), ..SeriesKey::default() }, STEP_MS as u64)
}

fn rows(usage: &TrafficUsage) -> Vec<(&str, u64, u64, Option<u64>)> {
    usage.rows.iter().map(|it| (&*it.name, it.bytes_in, it.bytes_out, it.stored_bytes)).collect()
}

#[test]
fn every_byte_counts_once_through_restarts_and_both_resolutions() {
    let mut store = Store::new();
    // The runs end inside blocks, so their last steps are in no coarse block.
    for period in [0..470_000, 470_000..5 * HOUR_MS + 20_000, 5 * HOUR_MS + 20_000..9 * HOUR_MS] {
        store.run(1, period, |_| sample([(Measure::BytesIn, orders("User:a"), 1000)]));
    }
    for hours in [0, 3, 8] {
        let usage = store.usage(UsageGrouping::Topic, hours * HOUR_MS);
        assert_eq!(usage.rows[0].bytes_in, (9 - hours as u64) * 360_000);
        assert_eq!(
            (usage.recorded_ms as i64, usage.rate(usage.rows[0].bytes_in)),
            ((9 - hours) * HOUR_MS, 100)
        );
    }
    assert!(store.orders().bytes_in_per_second.iter().all(|rate| *rate == Some(100)));
    assert!(store.catalog.versions().len() < 35, "older fine blocks are removed");
}

#[test]
fn a_week_is_kept_within_the_space() {
    let mut store = Store::new();
    for day in 0..9 {
        store.run(1, day * DAY_MS..day * DAY_MS + 600_000, |_| {
            sample([(Measure::BytesIn, orders("User:a"), 1)])
        });
    }
    assert_eq!(store.usage(UsageGrouping::Topic, -DAY_MS).rows[0].bytes_in, 7 * 60);
    let (all, bytes) = (store.catalog.versions(), store.catalog.bytes());
    assert_eq!(store.catalog.prune(store.now_ms, bytes - 1), [all[0].0]);
    assert!(!store.catalog.insert(all[0], 1), "it is not fetched again");
    assert_eq!(store.catalog.newer_than(&all[2..], 0), [all[1].0]);
}

#[test]
fn a_time_without_measurements_is_unknown_unless_the_node_was_down() {
    let mut store = Store::new();
    let written = |bytes| (Measure::BytesIn, orders("User:a"), bytes);
    // Node 2 is down in the second step. Its blocks lack the third, and no node runs in the fourth.
    store.run(1, 0..30_000, |at_ms| {
        sample([written(1000)].into_iter().chain((at_ms != 10_000).then(|| alive(2))))
    });
    store.run(2, 0..10_000, |_| sample([written(500)]));
    store.run(1, 40_000..50_000, |_| sample([]));
    assert_eq!(store.orders().bytes_in_per_second, [Some(150), Some(100), None, None, Some(0)]);
    assert_eq!(store.usage(UsageGrouping::Topic, 0).missing_nodes, [2]);
    assert_eq!(store.usage(UsageGrouping::Topic, 40_000).missing_nodes, [0; 0]);
    store.silent_nodes = vec![2];
    assert_eq!(store.usage(UsageGrouping::Topic, 40_000).missing_nodes, [2]);
    assert_eq!(store.query(None, |reader| reader.state(Some(START - DAY_MS))).topics, []);
}

#[test]
fn a_size_is_known_only_if_each_partition_had_one_leader() {
    let mut store = Store::new();
    store.run(1, 0..40_000, |at_ms| sample(if at_ms < 20_000 { led(100, 2) } else { led(300, 1) }));
    store.run(2, 0..30_000, |at_ms| sample(led(200, 2).into_iter().filter(|_| at_ms != 10_000)));
    assert_eq!(store.orders().stored_bytes, [Some(300), None, None, Some(300)]);
}

#[test]
fn stored_bytes_belong_to_the_latest_producers() {
    let mut store = Store::new();
    let run = |size| {
        move |at_ms| {
            let principal = if at_ms < 300_000 { "User:old" } else { "User:new" };
            sample(led(size, 1).into_iter().chain([(Measure::BytesIn, orders(principal), 100)]))
        }
    };
    store.run(1, 0..600_000, run(4000));
    let usage = store.usage(UsageGrouping::Principal, 300_000);
    assert_eq!(rows(&usage), [("User:new", 3000, 0, Some(3000)), ("User:old", 0, 0, Some(1000))]);
    store.run(1, 600_000..610_000, run(9100));
    assert!(rows(&store.usage(UsageGrouping::Principal, 0)).contains(&("(unknown)", 0, 0, Some(3000))));
}

#[test]
fn prefixes_sum_topics_and_a_full_table_loses_no_bytes() {
    let mut store = Store::new();
    let key = |name: String| SeriesKey::new("User:a", &name, Uuid::nil());
    store.run(1, 0..10_000, |_| {
        sample((0..MAX_SERIES + 5).map(|n| (Measure::BytesIn, key(format!("a.{n}")), 1)))
    });
    let sums = |usage: TrafficUsage| Vec::from_iter(usage.rows.into_iter().map(|it| (it.name, it.bytes_in)));
    let expected =
        [("a.", 20_000), ("(other)", 5), ("orders", 0)].map(|(name, bytes)| (name.to_owned(), bytes));
    assert_eq!(sums(store.usage(UsageGrouping::Prefix, 0)), expected);
    let filter = TrafficUsageFilter {
        by: UsageGrouping::Prefix,
        prefixes: Some("a.1999,a,b".into()),
        ..Default::default()
    };
    let named = sums(store.query(None, |reader| reader.usage(&filter)));
    assert_eq!(
        named.iter().map(|it| (&*it.0, it.1)).collect::<Vec<_>>(),
        [("a", 19_989), ("a.1999", 11), ("(other)", 5), ("b", 0)]
    );
}

#[test]
fn a_team_sees_its_own_figures_and_not_those_of_an_earlier_topic() {
    let mut store = Store::new();
    let [earlier, hidden] = ["orders", "secret"].map(|name| SeriesKey::new("User:b", name, Uuid::nil()));
    store.run(1, 0..30_000, |_| {
        let traffic = [orders("User:a"), orders("User:b"), earlier.clone(), hidden.clone()];
        let lags = [orders("own"), orders("other"), SeriesKey { owner: "own".into(), ..hidden.clone() }];
        let traffic = traffic.into_iter().map(|key| (Measure::BytesOut, key, 10));
        sample(traffic.chain(lags.into_iter().map(|key| (Measure::Lag, key, 7))).chain(led(0, 1)))
    });
    let team =
        Audience { principal: "User:a", sees_topic: &|it| it == "orders", sees_group: &|it| it == "own" };
    let usage =
        |by| store.query(Some(team), |reader| reader.usage(&TrafficUsageFilter { by, ..Default::default() }));
    assert_eq!(rows(&usage(UsageGrouping::Topic)), [("orders", 0, 60, Some(0))]);
    assert_eq!(
        rows(&usage(UsageGrouping::Principal)),
        [("(hidden)", 0, 30, Some(0)), ("User:a", 0, 30, Some(0))]
    );
    let state = store.query(Some(team), |reader| reader.state(Some(START)));
    assert_eq!(Vec::from_iter(state.groups.iter().map(|it| (&*it.group, it.lag))), [("own", 7)]);
    assert_eq!(state.topics.len(), 1);
}

#[test]
fn the_verdict_is_that_of_a_node_that_knew_the_cluster() {
    let state = |at_ms, verdict, code: Option<FindingCode>| {
        let finding = |code| Finding {
            code,
            severity: Severity::Warning,
            message: "about a group".into(),
            objects: Vec::new(),
            count: 1,
            since_ms: None,
            next: None,
        };
        let (at_ms, findings) = (START + at_ms, code.map(finding).into_iter().collect());
        Sample {
            health: vec![HealthState { at_ms, verdict, since_ms: at_ms, findings }],
            ..Sample::default()
        }
    };
    let mut store = Store::new();
    store.run(2, 0..900_000, |at_ms| match at_ms {
        ..400_000 => state(at_ms, Verdict::Healthy, None),
        _ => state(at_ms, Verdict::Degraded, Some(FindingCode::StuckGroups)),
    });
    store.run(1, 500_000..600_000, |at_ms| {
        state(at_ms, Verdict::Critical, Some(FindingCode::NoMetadataLeader))
    });
    store.run(1, DAY_MS..DAY_MS + 10_000, |at_ms| state(at_ms, Verdict::Healthy, None));
    let verdicts = store.query(None, |reader| reader.verdicts(START));
    let verdicts = verdicts.iter().map(|it| (it.at_ms - START, it.verdict, it.until_ms.map(|ms| ms - START)));
    assert_eq!(
        Vec::from_iter(verdicts),
        [
            (0, Verdict::Healthy, None),
            (400_000, Verdict::Degraded, Some(900_000)),
            (DAY_MS, Verdict::Healthy, None)
        ]
    );
    let mut paused = Store::new();
    paused.run(2, 0..100_000, |at_ms| state(at_ms, Verdict::Critical, Some(FindingCode::NoMetadataLeader)));
    let mut recorder = Recorder::new(1, 0, START);
    for (at_ms, verdict) in [(0, Verdict::Healthy), (50_000, Verdict::Degraded), (60_000, Verdict::Degraded)]
    {
        let now_ms = START + at_ms + STEP_MS;
        recorder.record(now_ms, state(at_ms, verdict, None));
        recorder.next_step(now_ms).unwrap().into_iter().for_each(|block| paused.insert(block));
    }
    let in_pause = paused.query(None, |reader| reader.state(Some(START + 30_000))).health;
    assert_eq!(in_pause.map(|it| it.verdict), Some(Verdict::Critical));
    let message = |audience, at_ms| {
        store
            .query(audience, |reader| reader.state(Some(START + at_ms)))
            .health
            .map(|it| it.findings[0].message.clone())
    };
    assert_eq!((message(None, 550_000), message(None, HOUR_MS)), (Some("about a group".into()), None));
    let team = Audience { principal: "User:a", sees_topic: &|_| true, sees_group: &|_| false };
    assert!(message(Some(team), 550_000).unwrap().contains("only to keys without a principal"));
}

#[test]
fn a_clock_that_goes_back_overwrites_no_block() {
    let mut recorder = Recorder::new(1, 7, START + HOUR_MS);
    recorder.record(START, Sample::default());
    let before = recorder.next_step(START).unwrap().remove(0).id;
    assert_eq!(recorder.step_end_ms(), START + STEP_MS);
    assert_ne!(recorder.open_block().unwrap().id.run, before.run);
    assert_eq!(BlockId::parse(&before.to_string()), Some(before));
}

#[test]
fn any_damage_is_detected() {
    let mut recorder = Recorder::new(1, 7, START);
    recorder.record(START + 1, sample(led(u64::MAX, 1)));
    let bytes = recorder.open_block().unwrap().bytes;
    for at in 0..bytes.len() {
        let mut flipped = bytes.to_vec();
        flipped[at] ^= 1;
        assert!(
            EncodedBlock::verify(flipped.into()).is_err() && EncodedBlock::verify(bytes.slice(..at)).is_err()
        );
    }
}
