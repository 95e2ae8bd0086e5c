//! The request handlers, one file per API. A handler takes the [`Call`] and its decoded request, calls the
//! [`Backend`], and returns the response.
//!
//! Whatever must happen in the order of the requests (decoding, and calling the backend) happens before the
//! handler returns. The rest happens in the future that it returns.

mod alter_configs;
mod alter_partition_reassignments;
mod api_versions;
mod budgeted;
mod call;
mod client_quotas;
mod config_resource;
mod consumer_groups;
mod create_acls;
mod create_partitions;
mod create_topics;
mod delegation_tokens;
mod delete_acls;
mod delete_records;
mod delete_topics;
mod describe_acls;
mod describe_cluster;
mod describe_configs;
mod describe_quorum;
mod describe_topic_partitions;
mod elect_leaders;
mod fetch;
mod find_coordinator;
mod group_administration;
mod group_offsets;
mod groups;
mod init_producer_id;
mod list_config_resources;
mod list_offsets;
mod list_partition_reassignments;
mod log_dirs;
mod metadata;
mod mutations;
mod offset_for_leader_epoch;
mod operations;
mod produce;
mod query;
mod raft_voters;
mod sasl;
mod share;
mod streams_groups;
mod telemetry;
mod topic_ids;
mod topic_lookup;
mod transaction_administration;
mod transactions;
mod unauthorized;
mod unknown_topics;
mod unregister_broker;
mod update_features;
mod user_credentials;
mod writer;

use std::{
    collections::{HashMap, HashSet},
    hash::Hash,
    sync::Arc,
    time::Duration,
};

use chronik_quota::Key;
use futures::{FutureExt, future::BoxFuture};
use kafka_protocol::{
    error::ResponseError,
    messages::{ApiKey, CreateTopicsRequest},
    protocol::StrBytes,
};

use super::{
    Unsupported,
    backend::{Backend, Failure},
    budget::Held,
    clients::RecordedTopics,
    cpu_time::charged,
    request::{Incoming, Request},
    response::Response,
    rights::Rights,
    schema::Malformed,
    session::Session,
    versions::Access,
};
use call::Call;
pub(crate) use fetch::FetchSession;

/// From this [weight](Request::weight) on, the response to any request may be too large to stay outside the
/// budget.
const MANY_ELEMENTS: u32 = 64;

/// How many elements of a request may wait for a confirmation of leadership at a time, where their number is not
/// limited by the partitions that exist.
const CONCURRENT_CONFIRMATIONS: usize = 1024;

/// A response that is not ready yet.
pub(crate) type Pending = BoxFuture<'static, Response>;

/// Starts a request. When this returns, everything that must happen in the order of the connection's requests
/// has happened. `held` is what the request holds of the budget until it completes; a handler may give some
/// of it back earlier. `noted` is what the connection has recorded recently of the topics that it uses.
///
/// # Errors
/// If the body is not valid for its message. The connection cannot be trusted any further then.
pub(crate) fn start<B: Backend>(
    session: &Arc<Session<B>>,
    incoming: Incoming,
    held: &mut Held,
    noted: &mut RecordedTopics,
) -> Result<Pending, Malformed> {
    let request = match incoming {
        Incoming::Request(request) => request,
        Incoming::ApiVersionsTooNew { correlation } => return Ok(now(api_versions::too_new(correlation))),
    };
    let quota = session.quota(Key::RequestPercentage, &request);
    let may_be_large = request.weight() >= MANY_ELEMENTS
        && !matches!(request.envelope.api(), ApiKey::Fetch | ApiKey::ShareFetch);
    let response = charged(quota, request.envelope, || begin(session, request, held, noted))?;
    Ok(if may_be_large { budgeted::after_encoding(session, response) } else { response })
}

fn begin<B: Backend>(
    session: &Arc<Session<B>>,
    request: Request,
    held: &mut Held,
    noted: &mut RecordedTopics,
) -> Result<Pending, Malformed> {
    let envelope = request.envelope;
    let rights = Rights::of(session, envelope.api());
    if let Access::Cluster(operation) = envelope.served.access
        && !rights.may_cluster(operation)
    {
        return unauthorized::handle(&Call { session: Arc::clone(session), rights, request }, operation);
    }
    if matches!(envelope.api(), ApiKey::Metadata | ApiKey::FindCoordinator | ApiKey::InitProducerId) {
        session.note_lookup();
    }
    Ok(match envelope.api() {
        ApiKey::Produce => {
            let quota = session.quota(Key::ProducerByteRate, &request);
            quota.charge(request.bytes);
            produce::start(
                session,
                &rights,
                envelope,
                quota,
                session.noting(&request, noted),
                request.decode()?,
            )
        }
        ApiKey::Fetch => {
            let quota = session.quota(Key::ConsumerByteRate, &request);
            fetch::start(
                session,
                &rights,
                envelope,
                quota,
                session.noting(&request, noted),
                request.decode()?,
                held,
            )
        }
        ApiKey::ShareFetch => share::records::fetch(session, rights, &request, held, noted)?,
        _ => dispatch(Call { session: Arc::clone(session), rights, request })?,
    })
}

/// Starts a request that carries no records.
fn dispatch<B: Backend>(call: Call<B>) -> Result<Pending, Malformed> {
    Ok(match call.envelope().api() {
        ApiKey::ListOffsets => list_offsets::start(&call, call.decode()?),
        ApiKey::OffsetForLeaderEpoch => offset_for_leader_epoch::start(&call, call.decode()?),
        ApiKey::ApiVersions => now(api_versions::handle(call.node(), &call.request)?),
        ApiKey::InitProducerId => init_producer_id::start(&call, &call.decode()?),
        ApiKey::CreateTopics => {
            let request: CreateTopicsRequest = call.decode()?;
            if request.validate_only {
                query::run_decoded(request, call, create_topics::start)
            } else {
                create_topics::start(&call, request)
            }
        }
        ApiKey::DeleteTopics => delete_topics::start(&call, call.decode()?),
        ApiKey::CreatePartitions => create_partitions::start(&call, call.decode()?),
        ApiKey::DeleteRecords => delete_records::start(&call, call.decode()?),
        ApiKey::AlterPartitionReassignments => alter_partition_reassignments::start(&call, call.decode()?),
        ApiKey::ElectLeaders => elect_leaders::start(&call, call.decode()?),
        ApiKey::IncrementalAlterConfigs => alter_configs::incremental(&call, call.decode()?),
        ApiKey::AlterConfigs => alter_configs::replacing(&call, call.decode()?),
        ApiKey::AlterReplicaLogDirs => log_dirs::alter(&call, call.decode()?),
        ApiKey::DescribeCluster => describe_cluster::handle(&call, &call.decode()?),
        ApiKey::FindCoordinator => find_coordinator::start(&call, call.decode()?),
        ApiKey::Metadata => query::run(call, metadata::start)?,
        ApiKey::DescribeLogDirs => query::run(call, log_dirs::describe)?,
        ApiKey::DescribeConfigs => query::run(call, describe_configs::start)?,
        ApiKey::DescribeTopicPartitions => query::run(call, describe_topic_partitions::start)?,
        ApiKey::ListPartitionReassignments => query::run(call, list_partition_reassignments::handle)?,
        ApiKey::SaslHandshake => sasl::handshake(&call),
        ApiKey::SaslAuthenticate => sasl::authenticate(&call),
        ApiKey::DescribeClientQuotas => query::run(call, client_quotas::describe)?,
        ApiKey::AlterClientQuotas => client_quotas::alter(&call, call.decode()?),
        ApiKey::DescribeUserScramCredentials => query::run(call, user_credentials::describe)?,
        ApiKey::AlterUserScramCredentials => user_credentials::alter(&call, call.decode()?),
        ApiKey::DescribeAcls => query::run(call, describe_acls::handle)?,
        ApiKey::CreateAcls => create_acls::start(&call, call.decode()?),
        ApiKey::DeleteAcls => delete_acls::start(&call, call.decode()?),
        ApiKey::AddRaftVoter => raft_voters::add(&call, &call.decode()?),
        ApiKey::RemoveRaftVoter => raft_voters::remove(&call, &call.decode()?),
        ApiKey::DescribeQuorum => describe_quorum::start(&call, call.decode()?),
        ApiKey::UpdateFeatures => update_features::handle(&call, call.decode()?),
        ApiKey::UnregisterBroker => unregister_broker::handle(&call, &call.decode()?),
        ApiKey::GetTelemetrySubscriptions => telemetry::subscriptions(&call, &call.decode()?),
        ApiKey::PushTelemetry => telemetry::push(&call, &call.decode()?),
        ApiKey::ListConfigResources => query::run(call, list_config_resources::handle)?,
        ApiKey::CreateDelegationToken
        | ApiKey::RenewDelegationToken
        | ApiKey::ExpireDelegationToken
        | ApiKey::DescribeDelegationToken => delegation_tokens::handle(&call)?,
        ApiKey::AddPartitionsToTxn => transactions::add_partitions(&call, call.decode()?),
        ApiKey::AddOffsetsToTxn => transactions::add_offsets(&call, &call.decode()?),
        ApiKey::TxnOffsetCommit => transactions::commit_offsets(&call, call.decode()?),
        ApiKey::EndTxn => transactions::end(&call, &call.decode()?),
        ApiKey::WriteTxnMarkers => transaction_administration::write_markers(&call, call.decode()?),
        ApiKey::DescribeProducers => query::run(call, transaction_administration::describe_producers)?,
        ApiKey::DescribeTransactions => query::run(call, transaction_administration::describe)?,
        ApiKey::ListTransactions => query::run(call, transaction_administration::list)?,
        ApiKey::JoinGroup => groups::join(&call, call.decode()?),
        ApiKey::SyncGroup => groups::sync(&call, call.decode()?),
        ApiKey::Heartbeat => groups::heartbeat(&call, call.decode()?),
        ApiKey::LeaveGroup => groups::leave(&call, call.decode()?),
        ApiKey::ConsumerGroupHeartbeat => consumer_groups::heartbeat(&call, call.decode()?),
        ApiKey::ConsumerGroupDescribe => query::run(call, consumer_groups::describe)?,
        ApiKey::StreamsGroupHeartbeat => streams_groups::heartbeat(&call, call.decode()?),
        ApiKey::StreamsGroupDescribe => query::run(call, streams_groups::describe)?,
        ApiKey::OffsetCommit => group_offsets::commit(&call, call.decode()?),
        ApiKey::OffsetFetch => query::run(call, group_offsets::fetch)?,
        ApiKey::OffsetDelete => group_offsets::delete(&call, call.decode()?),
        ApiKey::DescribeGroups => query::run(call, group_administration::describe)?,
        ApiKey::ListGroups => query::run(call, group_administration::list)?,
        ApiKey::DeleteGroups => group_administration::delete(&call, call.decode()?),
        ApiKey::ShareAcknowledge => share::records::acknowledge(&call, call.request.decode_as_sent()?),
        ApiKey::ShareGroupHeartbeat => share::groups::heartbeat(&call, call.decode()?),
        ApiKey::ShareGroupDescribe => query::run(call, share::groups::describe)?,
        ApiKey::DescribeShareGroupOffsets => {
            // Transcoding would drop a link's tagged field.
            query::run_decoded(call.request.decode_as_sent()?, call, share::positions::describe)
        }
        ApiKey::AlterShareGroupOffsets => share::offsets::alter(&call, call.decode()?),
        ApiKey::DeleteShareGroupOffsets => share::offsets::delete(&call, call.decode()?),
        _ => return Err(not_served(&call.request)),
    })
}

/// Returns the response to an `ApiVersions` request, or `None` for a request of another API.
///
/// # Errors
/// If the body is not valid for its message.
pub(crate) fn versions(node: &impl Backend, incoming: &Incoming) -> Result<Option<Response>, Malformed> {
    match incoming {
        Incoming::Request(request) if request.envelope.api() == ApiKey::ApiVersions => {
            api_versions::handle(node, request).map(Some)
        }
        Incoming::Request(_) => Ok(None),
        Incoming::ApiVersionsTooNew { correlation } => Ok(Some(api_versions::too_new(*correlation))),
    }
}

/// Returns a response that is ready.
fn now(response: Response) -> Pending {
    futures::future::ready(response).boxed()
}

fn not_served(request: &Request) -> Malformed {
    let envelope = request.envelope;
    let client_id = request.client_id.as_deref().unwrap_or_default();
    Malformed::NotServed(Unsupported::new(envelope.api() as i16, envelope.version, client_id))
}

/// Keeps the first item of each key. A request that names the same thing a thousand times gets one response
/// for it, so that no response is out of proportion to its request.
fn each_once<T, K: Eq + Hash>(items: Vec<T>, key: impl Fn(&T) -> K) -> Vec<T> {
    let mut seen = HashSet::with_capacity(items.len());
    items.into_iter().filter(|item| seen.insert(key(item))).collect()
}

/// Collects the partitions that a request names, by topic. Each name is hashed once per occurrence, not once per
/// partition: it may be 32 KiB long.
fn partitions_by_topic<'a>(
    topics: impl Iterator<Item = (&'a str, &'a [i32])>,
) -> HashMap<&'a str, HashSet<i32>> {
    let mut all: HashMap<_, HashSet<_>> = HashMap::new();
    for (name, partitions) in topics {
        all.entry(name).or_default().extend(partitions);
    }
    all
}

/// Returns the keys that occur more than once.
fn repeated<K: Eq + Hash + Clone>(keys: impl Iterator<Item = K>) -> HashSet<K> {
    let mut seen = HashSet::new();
    keys.filter(|key| !seen.insert(key.clone())).collect()
}

/// Returns the next of the results that a backend gives in the order of a request. If there are too few, the
/// backend has a bug.
fn next_result<T>(results: &mut impl Iterator<Item = Result<T, Failure>>) -> Result<T, Failure> {
    results.next().unwrap_or_else(|| Err(ResponseError::UnknownServerError.into()))
}

/// The error for a partition that does not exist. Its message is short, because a request may name hundreds
/// of thousands of them.
fn unknown_partition() -> Failure {
    Failure::new(ResponseError::UnknownTopicOrPartition, "there is no such partition")
}

fn invalid(message: &str) -> Failure {
    Failure::new(ResponseError::InvalidRequest, message)
}

/// Returns the code of an error, or 0 for no error.
fn code(error: Option<ResponseError>) -> i16 {
    error.map_or(0, |error| error.code())
}

fn text(text: impl Into<String>) -> StrBytes {
    StrBytes::from_string(text.into())
}

/// The most topics, users or ACLs that one request may create or change.
pub const MAX_CHANGES: usize = 10_000;

/// Rejects a request with more than [`MAX_CHANGES`] elements, before any work is done for them.
fn check_count(count: usize, elements: &str) -> Result<(), Failure> {
    if count <= MAX_CHANGES {
        return Ok(());
    }
    let message = format!("A request may contain at most {MAX_CHANGES} {elements}: split it");
    Err(Failure::new(kafka_protocol::error::ResponseError::PolicyViolation, message))
}

/// Returns the code and message of a failure. A long message, which may quote a long name, is cut: strings of
/// the inflexible versions have at most 32,767 bytes.
fn failed(failure: Failure) -> (i16, Option<StrBytes>) {
    const MAX_MESSAGE_BYTES: usize = 1_000;
    let message = failure.message.map(|mut message| {
        message.truncate(message.floor_char_boundary(MAX_MESSAGE_BYTES));
        StrBytes::from_string(message)
    });
    (failure.error.code(), message)
}

/// Converts a timeout from the wire. A negative one becomes 0.
fn millis(timeout_ms: i32) -> Duration {
    Duration::from_millis(u64::try_from(timeout_ms).unwrap_or(0))
}

/// Converts the timeout of a write. Some clients send 0 when none was chosen. Every write waits for a quorum, so it
/// could never succeed within that time.
fn write_timeout(timeout_ms: i32) -> Duration {
    if timeout_ms > 0 { millis(timeout_ms) } else { Duration::from_secs(30) }
}

/// Converts a leader epoch from the wire, which is negative if the client does not know it.
fn epoch(epoch: i32) -> Option<i32> {
    (epoch >= 0).then_some(epoch)
}
