//! Reads the topic in which a schema registry keeps its schemas, and judges whether Chronik's registry can take it over.

use chronik_client::{Broker, Failure, checked};
use chronik_log::{RecordSet, batches};
use chronik_metadata::SCHEMAS;
use chronik_registry::{Skipped, State, Survey};
use chronik_util::units::count;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::{BrokerId, FetchRequest, TopicName};
use kafka_protocol::protocol::StrBytes;

use super::finding::{Finding, Verdict};

const FETCH_BYTES: i32 = 8 << 20;
/// The last version of Fetch that names topics.
const FETCH_VERSION: i16 = 12;
/// The most bytes of a batch after decompression, and of all schemas.
const MAX_EXPANDED: usize = 65 << 20;
const MAX_STATE_BYTES: usize = 2 << 30;

/// The content of `_schemas`.
#[derive(Debug, Clone, Default)]
pub struct Registry {
    pub partitions: usize,
    pub survey: Survey,
    pub skipped: Skipped,
}

/// Reads the first partition from its leader.
pub async fn read(leader: &mut Broker, partitions: usize) -> Result<Registry, Failure> {
    let version = leader.version::<FetchRequest>()?.min(FETCH_VERSION);
    let (mut state, mut next) = (State::default(), 0);
    loop {
        let wanted = FetchPartition::default().with_fetch_offset(next).with_partition_max_bytes(FETCH_BYTES);
        let topic = FetchTopic::default().with_topic(TopicName(StrBytes::from_static_str(SCHEMAS)));
        let request = FetchRequest::default()
            .with_replica_id(BrokerId(-1))
            .with_max_bytes(FETCH_BYTES)
            .with_topics(vec![topic.with_partitions(vec![wanted])]);
        let response = leader.call(version, &request).await?;
        checked(response.error_code)?;
        let data = response.responses.into_iter().flat_map(|topic| topic.partitions).next();
        let data = data.ok_or_else(|| Failure::Refused("the broker returned no partition".into()))?;
        if next < data.log_start_offset {
            next = data.log_start_offset;
            continue;
        }
        checked(data.error_code)?;
        let (bytes, before) = (data.records.unwrap_or_default(), next);
        let unreadable = |cause: &dyn std::fmt::Display| {
            Failure::Refused(format!("offset {before} of {SCHEMAS}: {cause}"))
        };
        // A response may end within a batch.
        for (header, range) in batches(&bytes).map_while(Result::ok) {
            if !header.is_control() {
                for record in
                    &RecordSet::open(&bytes[range], MAX_EXPANDED).map_err(|error| unreadable(&error))?
                {
                    let record = record.map_err(|error| unreadable(&error))?;
                    state.apply(
                        header.base_offset + i64::from(record.offset_delta),
                        record.key,
                        record.value,
                    );
                }
            }
            next = next.max(header.base_offset + i64::from(header.last_offset_delta) + 1);
        }
        if next >= data.high_watermark {
            return Ok(Registry { partitions, survey: state.survey(&|_, _| true), skipped: state.skipped() });
        }
        if next == before || state.bytes() > MAX_STATE_BYTES {
            return Err(unreadable(&"there is no batch, or the schemas are too large"));
        }
    }
}

/// Lists what the cluster's own registry would lack, or do differently.
pub fn judge(registry: &Registry) -> Vec<Finding> {
    let Registry { partitions, survey, skipped } = registry;
    let versions = count(survey.versions as u64, "schema version");
    let mut findings = vec![
        Finding::new(
            Verdict::Note,
            format!("{SCHEMAS} has {versions}, which Chronik's registry can serve with their ids"),
        )
        .instead("enable [schema_registry], and let the link copy that topic"),
    ];
    let mut add = |is_found: bool, finding| findings.extend(is_found.then_some(finding));
    let change = |message: String| Finding::new(Verdict::Change, message);
    add(
        *partitions != 1,
        change(format!("{SCHEMAS} has {partitions} partitions, and a registry needs exactly one")),
    );
    let omitted: Vec<_> = survey.omitted.iter().collect();
    for uses in omitted.chunk_by(|one, next| one.0 == next.0) {
        let subjects = uses.iter().map(|(_, subject)| subject.as_deref().unwrap_or("(all)").to_owned());
        let finding = change(format!("Chronik's schema registry does not support {}", uses[0].0));
        add(
            true,
            finding
                .about("subjects", subjects.collect())
                .instead("remove them, or keep the present registry"),
        );
    }
    let contexts = change(format!(
        "Chronik would not serve the subjects in contexts: {} of {SCHEMAS}",
        count(skipped.in_context, "record")
    ));
    add(
        skipped.in_context > 0,
        contexts.instead("move those subjects to the default context, or keep the present registry"),
    );
    let ids = survey.ambiguous_ids.iter().map(ToString::to_string).collect();
    let ambiguous = change("ids stand for different schemas, so a lookup must name the subject".to_owned());
    add(!survey.ambiguous_ids.is_empty(), ambiguous.about("ids", ids));
    let dangling = survey.dangling.iter().map(|it| format!("{} v{}", it.subject, it.version)).collect();
    let missing = change("schemas refer to versions that do not exist".to_owned());
    add(!survey.dangling.is_empty(), missing.about("versions", dangling));
    let ignored = skipped.unknown_type + skipped.malformed;
    let message = format!(
        "Chronik would ignore what is malformed or has an unknown type: {} of {SCHEMAS}",
        count(ignored, "record")
    );
    add(ignored > 0, Finding::new(Verdict::Note, message));
    findings
}
