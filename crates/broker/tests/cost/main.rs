//! What a request costs stays in proportion to its size: for every API and admin route, with every array repeated and
//! every string lengthened, against a node with much state.
//!
//! The test counts allocated bytes. Under `tests/cost.sh` it also counts instructions, which finds quadratic loops that
//! allocate nothing. `COST_SEED` chooses other random combinations, `COST_ONLY` the requests whose description contains
//! that text (`|` separates alternatives), `COST_HALF` (1 or 2) half of the work, and `COST_WORST` a directory for the most
//! costly Kafka requests in their largest size.

#![allow(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking, in its helpers too")]

mod meter;
mod routes;
mod subject;

use std::env::var;
use std::path::Path;

use chronik_kafka::testing::inflation::{Fixture, Inflation, charged_bytes, inflations};
use chronik_log::BatchBuilder;
use kafka_protocol::messages::ApiKey;

use subject::{Cost, Subject};

/// A limit: so much for each byte of the request as the budget charges it and of the response, so much for each entry
/// that the request appends to the WAL, and so much for looking at the node's state once.
struct Bound {
    per_byte: usize,
    per_entry: usize,
    once: usize,
}

const ALLOCATED_BYTES: Bound = Bound { per_byte: 32, per_entry: 250_000, once: 16_000_000 };
const INSTRUCTIONS: Bound = Bound { per_byte: 60, per_entry: 500_000, once: 60_000_000 };
/// A request whose work is to read and write JSON may take this many times the instructions.
const JSON_INSTRUCTIONS: usize = 4;
/// A response may be as large as its request is charged, plus this much for describing all of the node's state.
const STATE_BYTES: usize = 1_500_000;
/// The admin API reads JSON, and its budget does not count elements: each byte of a request is charged this many times.
const JSON_WEIGHT: usize = 32;
/// One filter may delete many ACLs. Each of them counts as an array element, as it did in the request that created it.
const DELETED_ACL_BYTES: usize = 320;
/// Under callgrind, how often an array is repeated if each element is a proposal to the metadata log. The node's
/// periodic tasks go through all topics meanwhile, so the time grows with the square of this number.
const PROPOSALS: usize = 512;

/// How much of its bounds a request has used; 1.0 is all.
struct Usage {
    what: String,
    response: f64,
    allocated: f64,
    instructions: f64,
}

impl Usage {
    #[allow(clippy::cast_precision_loss, reason = "the result is shown with two digits")]
    fn of(
        what: String,
        charged: usize,
        is_json: bool,
        Cost { counts, response_bytes, entries, deleted_acls }: Cost,
    ) -> Self {
        let size = charged + response_bytes + deleted_acls * DELETED_ACL_BYTES;
        let part = |used: usize, Bound { per_byte, per_entry, once }| {
            used as f64 / (per_byte * size + per_entry * entries + once) as f64
        };
        if var("COST_ONLY").is_ok() {
            let meter::Counts { allocated, instructions } = counts;
            println!(
                "{what}: charged {charged} response {response_bytes} entries {entries} allocated {allocated} {instructions:?}"
            );
        }
        Self {
            what,
            response: response_bytes as f64 / (charged + STATE_BYTES) as f64,
            allocated: part(counts.allocated, ALLOCATED_BYTES),
            instructions: part(
                counts.instructions.unwrap_or(0) / if is_json { JSON_INSTRUCTIONS } else { 1 },
                INSTRUCTIONS,
            ),
        }
    }

    fn greatest(&self) -> f64 {
        self.response.max(self.allocated).max(self.instructions)
    }
}

fn is_chosen(what: &str) -> bool {
    var("COST_ONLY").map_or(true, |only| only.split('|').any(|text| what.contains(text)))
}

/// Whether this process does that half of the work. The halves take about the same time.
fn does_half(half: u8) -> bool {
    var("COST_HALF").map_or(true, |chosen| chosen == half.to_string())
}

/// Whether the request, if it is allowed, makes a proposal to the metadata log for each element.
fn proposes_each_element(inflation: &Inflation) -> bool {
    let repeats = |how| inflation.to_string().contains(&format!(", topics {how}"));
    match inflation.api() {
        ApiKey::CreateTopics => repeats("Numbered") || repeats("SameId"),
        ApiKey::AlterPartitionReassignments => repeats("Identical"),
        _ => false,
    }
}

/// Replaces values of the samples so that the requests get past the first checks.
async fn fixture(subject: &Subject, api: ApiKey) -> Fixture {
    subject.permit("allow").await;
    let mut values: Vec<(&str, Vec<u8>)> = Vec::new();
    match api {
        ApiKey::Produce => {
            let mut batch = BatchBuilder::new();
            batch.push(chronik_util::now_ms(), None, Some(b"value"));
            values.push(("records", batch.finish().unwrap().to_vec()));
        }
        ApiKey::OffsetCommit => values.push(("generation_id_or_member_epoch", vec![0xFF; 4])),
        ApiKey::OffsetFetch => subject.commit("group", 2, &"m".repeat(4_096)).await,
        ApiKey::JoinGroup => values.extend([("group_id", "with-members".into()), ("member_id", Vec::new())]),
        ApiKey::ListGroups => values.push(("states_filter", "Emptx".into())),
        ApiKey::CreateTopics => values.push(("num_partitions", 1_i32.to_be_bytes().into())),
        ApiKey::AddPartitionsToTxn | ApiKey::TxnOffsetCommit => {
            let (id, epoch) = subject.transactional_producer().await;
            values.extend(
                ["producer_id", "v3_and_below_producer_id"].map(|name| (name, id.to_be_bytes().into())),
            );
            values.extend(
                ["producer_epoch", "v3_and_below_producer_epoch"]
                    .map(|name| (name, epoch.to_be_bytes().into())),
            );
        }
        _ => {}
    }
    Fixture { topic_ids: subject.topic_ids.clone(), values: values.into_iter().collect() }
}

/// Requests that destroy the state or add much to it come last.
fn stage(api: ApiKey) -> u8 {
    match api {
        ApiKey::OffsetDelete => 1,
        ApiKey::DeleteGroups => 2,
        ApiKey::DeleteTopics => 3,
        ApiKey::CreateTopics => 4,
        _ => 0,
    }
}

struct Run {
    subject: Subject,
    /// How often an array is repeated.
    count: usize,
    /// The same if each element is a proposal.
    proposals: usize,
    usages: Vec<(Usage, Option<Inflation>)>,
}

impl Run {
    async fn send(&mut self, inflation: &Inflation, count: usize, fixture: &Fixture, note: &str) {
        let what = format!("{inflation}{note}");
        if is_chosen(&what) {
            let frame = inflation.frame(count, fixture);
            let cost = self.subject.cost_of_kafka_request(&frame).await;
            // The metadata log stores each element of these requests as JSON.
            let is_json = matches!(
                inflation.api(),
                ApiKey::AlterUserScramCredentials
                    | ApiKey::CreateAcls
                    | ApiKey::DeleteAcls
                    | ApiKey::AlterClientQuotas
                    | ApiKey::CreateTopics
            );
            let usage = Usage::of(what, charged_bytes(&frame).unwrap(), is_json, cost);
            self.usages.push((usage, Some(inflation.clone())));
        }
    }

    async fn admin_routes(&mut self) {
        let (_, document) =
            self.subject.http(&Subject::http_request("GET", "/admin/v1/openapi.json", "")).await;
        for (what, request) in routes::inflations(&serde_json::from_str(&document).unwrap()) {
            if is_chosen(&what) {
                let cost = self.subject.cost_of_http_request(&request).await;
                self.usages.push((Usage::of(what, JSON_WEIGHT * request.len(), true, cost), None));
            }
        }
    }

    async fn kafka_apis(&mut self, seed: u64) {
        let mut all = inflations(seed);
        // These versions always create the topics that they name, which would multiply the state.
        all.retain(|inflation| inflation.api() != ApiKey::Metadata || inflation.version() >= 4);
        all.sort_by_key(|inflation| stage(inflation.api()));
        let mut fixture = Fixture { topic_ids: self.subject.topic_ids.clone(), ..Fixture::default() };
        self.subject.permit("deny").await;
        for inflation in all.iter().filter(|_| does_half(1)) {
            self.send(inflation, self.count, &fixture, ", denied").await;
        }
        for of_api in all.chunk_by(|one, next| one.api() == next.api()) {
            if !does_half(if stage(of_api[0].api()) == 0 { 2 } else { 1 }) {
                continue;
            }
            fixture = self::fixture(&self.subject, of_api[0].api()).await;
            for inflation in of_api {
                if inflation.api() == ApiKey::Produce && inflation.to_string().contains("Numbered") {
                    // Waking a quiesced partition allocates its Raft group, which is not a cost of the request's size.
                    self.subject.cost_of_kafka_request(&inflation.frame(self.count, &fixture)).await;
                }
                if inflation.api() == ApiKey::ConsumerGroupHeartbeat {
                    let epoch = self.subject.consumer_member().await;
                    fixture.values.extend([
                        ("group_id", "consumers".into()),
                        ("member_epoch", epoch.to_be_bytes().into()),
                    ]);
                }
                let count = if proposes_each_element(inflation) { self.proposals } else { self.count };
                self.send(inflation, count, &fixture, "").await;
            }
        }
        if does_half(1) {
            self.deleted_topics(&all, fixture).await;
        }
    }

    /// Sends Metadata requests for many topics that cannot be created, because they were just deleted.
    async fn deleted_topics(&mut self, all: &[Inflation], mut fixture: Fixture) {
        let values =
            [("name", "new".into()), ("topic_names", "new".into()), ("allow_auto_topic_creation", vec![1])];
        fixture.values = values.into();
        for api in [ApiKey::DeleteTopics, ApiKey::Metadata] {
            let is_wanted = |one: &&Inflation| one.api() == api && one.to_string().ends_with("Numbered");
            for inflation in all.iter().filter(is_wanted) {
                self.send(inflation, self.proposals, &fixture, ", of created topics").await;
            }
        }
    }

    /// Writes the most costly request of each of the ten most costly APIs, with nearly as many elements as a node accepts.
    /// The name of each file begins with the part of its bounds that the request has used.
    fn write_worst(&self, directory: &Path) {
        let mut apis = Vec::new();
        for (usage, inflation) in &self.usages {
            if let Some(inflation) = inflation
                && apis.len() < 10
                && !apis.contains(&inflation.api())
            {
                apis.push(inflation.api());
                let mut frames = [250_000, 80_000, 30_000]
                    .into_iter()
                    .map(|count| inflation.frame(count, &Fixture::default()));
                let largest = frames.find(|frame| frame.len() < 100 << 20 && charged_bytes(frame).is_some());
                let name = format!("{:.3} {inflation}", usage.greatest());
                std::fs::write(directory.join(name), largest.unwrap()).unwrap();
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn no_request_costs_out_of_proportion() {
    let seed = var("COST_SEED").map_or(1, |seed| seed.parse().unwrap());
    let counts_instructions = meter::callgrind_output().is_some();
    let (count, proposals) = if counts_instructions { (4_096, PROPOSALS) } else { (1_024, 1_024) };
    let mut run = Run { subject: Subject::start(seed).await, count, proposals, usages: Vec::new() };
    if does_half(1) {
        run.admin_routes().await;
    }
    run.kafka_apis(seed).await;

    run.usages.sort_by(|(one, _), (other, _)| other.greatest().total_cmp(&one.greatest()));
    let excessive = run.usages.iter().filter(|(usage, _)| usage.greatest() > 1.0).count();
    println!(
        "{} requests with seed {seed}. Parts of their bounds:\nresponse allocated instructions",
        run.usages.len()
    );
    for (Usage { what, response, allocated, instructions }, _) in run.usages.iter().take(excessive + 20) {
        let instructions =
            if counts_instructions { format!("{instructions:.2}") } else { "not counted".into() };
        println!("{response:8.2} {allocated:9.2} {instructions:>12}  {what}");
    }
    if let Ok(directory) = var("COST_WORST") {
        run.write_worst(Path::new(&directory));
    }
    assert!(!run.usages.is_empty());
    assert_eq!(excessive, 0, "requests cost more than their bounds");
}
