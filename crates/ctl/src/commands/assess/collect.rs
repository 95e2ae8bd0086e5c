//! Collects the facts from a Kafka cluster.
//!
//! Must never: change anything there. Even a read can: a metadata request that names a topic may create that
//! topic, so no such request names one.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_client::{Broker, Caller, Failure, Security, checked};
use chronik_metadata::SCHEMAS;
use chronik_util::HostPort;
use futures::{StreamExt, stream};
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::describe_configs_response::DescribeConfigsResult;
use kafka_protocol::messages::list_groups_response::ListedGroup;
use kafka_protocol::messages::metadata_response::{MetadataResponseBroker, MetadataResponseTopic};
use kafka_protocol::messages::{
    ApiKey, DescribeAclsRequest, DescribeClientQuotasRequest, DescribeConfigsRequest, DescribeLogDirsRequest,
    ListGroupsRequest, ListTransactionsRequest, MetadataRequest, MetadataResponse,
};
use kafka_protocol::protocol::StrBytes;

use super::facts::{Fact, Facts, Group, Listener, Protocol, Settings, Topic};
use super::listeners;
use super::registry::{self, Registry};

const CALLER: Caller = Caller {
    client_id: "chronikctl assess",
    patience: Duration::from_secs(15),
    // The metadata of a hundred thousand partitions takes a quarter of this.
    max_response_bytes: 64 << 20,
};

/// How many topics are described in one request.
const BATCH: usize = 200;
/// How many brokers are asked at once, so that one that is down does not hold up the others.
const BROKERS_AT_ONCE: usize = 8;
/// The resource types of topics and brokers in `DescribeConfigs`.
const TOPIC: i8 = 2;
const BROKER: i8 = 4;
/// The source that `DescribeConfigs` reports for a setting that was made on the topic itself.
const SET_ON_TOPIC: i8 = 1;
/// The source of a setting that has its default.
const DEFAULT: i8 = 5;
/// Matches everything, in filters for ACLs.
const ANY: i8 = 1;
const TRANSACTION_LOG: &str = "__transaction_state";

/// Collects everything that a Kafka cluster reports about itself. `address` is that of any of its brokers.
pub async fn collect(address: &str, security: &Security) -> Result<Facts, Failure> {
    let mut first = Broker::greet(address, security, CALLER).await?;
    let everything = MetadataRequest::default().with_topics(None).with_allow_auto_topic_creation(false);
    let metadata = first.request(&everything).await.map_err(|failure| match failure {
        // A broker that requires authentication serves `ApiVersions` to any client, and disconnects at the next
        // request.
        Failure::Closed => Failure::Login,
        failure => failure,
    })?;
    let (internal, topics): (Vec<_>, Vec<_>) = metadata.topics.iter().partition(|topic| topic.is_internal);
    let mut facts = Facts {
        bootstrap: address.to_owned(),
        cluster_id: metadata.cluster_id.as_ref().map(ToString::to_string),
        brokers: metadata.brokers.len(),
        silent: Vec::new(),
        oldest_fetch: first.oldest(ApiKey::Fetch),
        requests: None,
        topics: topics.into_iter().map(topic).collect(),
        defaults: Settings::new(),
        bytes: Ok(0),
        groups: Ok(Vec::new()),
        transactional_ids: Ok(Vec::new()),
        transaction_log: internal.iter().any(|topic| name(topic) == TRANSACTION_LOG),
        acls: acls(&mut first).await.map_err(String::from),
        quotas: quotas(&mut first).await.map_err(String::from),
        listeners: Ok(Vec::new()),
        broker_settings: Vec::new(),
        registry: schemas(&metadata, security).await,
    };
    facts.topics.sort_by(|a, b| a.name.cmp(&b.name));
    settings(&mut first, &mut facts).await?;
    let queries = metadata.brokers.iter().map(|broker| {
        let (address, topics) = (address_of(broker), &facts.topics);
        async move {
            let reported = one_broker(&address, broker.node_id.0, topics, security).await;
            reported.map_err(|error| format!("broker {} at {address}: {error}", broker.node_id.0))
        }
    });
    let queries: Vec<_> = stream::iter(queries).buffered(BROKERS_AT_ONCE).collect().await;
    for reported in queries {
        match reported {
            Ok(share) => share.add_to(&mut facts),
            Err(why) => facts.silent.push(why),
        }
    }
    if !facts.silent.is_empty() {
        facts.bytes = Err("not all brokers reported theirs".into());
    }
    facts.groups.iter_mut().for_each(|groups| groups.sort_by(|a, b| a.id.cmp(&b.id)));
    if let Ok(names) = &mut facts.transactional_ids {
        names.sort();
        names.dedup();
    }
    Ok(facts)
}

fn address_of(broker: &MetadataResponseBroker) -> String {
    HostPort::new(broker.host.as_str(), u16::try_from(broker.port).unwrap_or_default()).to_string()
}

async fn schemas(metadata: &MetadataResponse, security: &Security) -> Option<Fact<Registry>> {
    let topic = metadata.topics.iter().find(|topic| name(topic) == SCHEMAS)?;
    let first = topic.partitions.iter().find(|partition| partition.partition_index == 0)?;
    let Some(leader) = metadata.brokers.iter().find(|broker| broker.node_id == first.leader_id) else {
        return Some(Err(format!("{SCHEMAS} has no leader")));
    };
    let read = async {
        let mut leader = Broker::greet(&address_of(leader), security, CALLER).await?;
        registry::read(&mut leader, topic.partitions.len()).await
    };
    Some(read.await.map_err(String::from))
}

fn name(topic: &MetadataResponseTopic) -> &str {
    topic.name.as_ref().map_or("", |name| name.as_str())
}

fn topic(topic: &MetadataResponseTopic) -> Topic {
    let replicas = topic.partitions.iter().map(|partition| partition.replica_nodes.len()).sum();
    Topic { name: name(topic).to_owned(), partitions: topic.partitions.len(), replicas, settings: None }
}

/// Reads the settings of the topics, and the brokers' settings for topics that have none of their own.
async fn settings(broker: &mut Broker, facts: &mut Facts) -> Result<(), Failure> {
    for topics in facts.topics.chunks_mut(BATCH) {
        let resources = topics.iter().map(|topic| resource(TOPIC, &topic.name)).collect();
        let response = broker.request(&DescribeConfigsRequest::default().with_resources(resources)).await?;
        let reported = response.results.into_iter().filter(|result| result.error_code == 0);
        let mut reported: BTreeMap<_, _> =
            reported.map(|result| (result.resource_name.to_string(), result)).collect();
        for topic in topics {
            let Some(reported) = reported.remove(&topic.name) else { continue };
            facts.defaults.extend(set(&reported, |source| source != SET_ON_TOPIC));
            topic.settings = Some(set(&reported, |source| source == SET_ON_TOPIC));
        }
    }
    Ok(())
}

fn resource(kind: i8, name: &str) -> DescribeConfigsResource {
    let name = StrBytes::from_string(name.to_owned());
    DescribeConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(name)
        .with_configuration_keys(None)
}

fn set(reported: &DescribeConfigsResult, wanted: impl Fn(i8) -> bool) -> Settings {
    let wanted = reported.configs.iter().filter(|config| wanted(config.config_source));
    let text = |text: &Option<StrBytes>| text.as_ref().map_or_else(String::new, ToString::to_string);
    wanted.map(|config| (config.name.to_string(), text(&config.value))).collect()
}

async fn acls(broker: &mut Broker) -> Result<usize, Failure> {
    let all = DescribeAclsRequest::default()
        .with_resource_type_filter(ANY)
        .with_resource_name_filter(None)
        .with_pattern_type_filter(ANY)
        .with_principal_filter(None)
        .with_host_filter(None)
        .with_operation(ANY)
        .with_permission_type(ANY);
    let response = broker.request(&all).await?;
    if response.error_code == ResponseError::SecurityDisabled.code() {
        return Ok(0);
    }
    checked(response.error_code)?;
    Ok(response.resources.iter().map(|resource| resource.acls.len()).sum())
}

async fn quotas(broker: &mut Broker) -> Result<usize, Failure> {
    let response = broker.request(&DescribeClientQuotasRequest::default()).await?;
    checked(response.error_code)?;
    Ok(response.entries.map_or(0, |entries| entries.len()))
}

/// What only one broker knows: each broker coordinates some of the groups and transactions, and has its own disk.
struct Share {
    bytes: Result<u64, Failure>,
    groups: Result<Vec<Group>, Failure>,
    transactional_ids: Result<Vec<String>, Failure>,
    listeners: Result<Vec<Listener>, Failure>,
    settings: Option<Settings>,
}

async fn one_broker(address: &str, id: i32, topics: &[Topic], security: &Security) -> Result<Share, Failure> {
    let mut broker = Broker::greet(address, security, CALLER).await?;
    let bytes = sizes(&mut broker, topics).await;
    let groups = groups(&mut broker).await;
    let transactional_ids = transactional_ids(&mut broker).await;
    let reported = broker_settings(&mut broker, id).await;
    let settings = reported.as_ref().ok().map(|reported| set(reported, |_| true));
    let listeners = reported.map(|reported| {
        listeners::listeners(&set(&reported, |_| true), &set(&reported, |source| source != DEFAULT))
    });
    Ok(Share { bytes, groups, transactional_ids, listeners, settings })
}

impl Share {
    fn add_to(self, facts: &mut Facts) {
        gather(&mut facts.bytes, self.bytes, |all, more| *all += more);
        gather(&mut facts.groups, self.groups, Extend::extend);
        gather(&mut facts.transactional_ids, self.transactional_ids, Extend::extend);
        gather(&mut facts.listeners, self.listeners, Extend::extend);
        facts.broker_settings.extend(self.settings);
    }
}

/// Adds what one broker reported. If one broker does not report its share, the whole is not known.
fn gather<T>(all: &mut Fact<T>, reported: Result<T, Failure>, add: impl FnOnce(&mut T, T)) {
    let Ok(known) = all else { return };
    match reported {
        Ok(more) => add(known, more),
        Err(why) => *all = Err(why.into()),
    }
}

async fn sizes(broker: &mut Broker, topics: &[Topic]) -> Result<u64, Failure> {
    let response = broker.request(&DescribeLogDirsRequest::default().with_topics(None)).await?;
    checked(response.error_code)?;
    let mut sum = 0;
    for directory in &response.results {
        checked(directory.error_code)?;
        let counted = |name: &str| topics.binary_search_by(|topic| topic.name.as_str().cmp(name)).is_ok();
        let logs = directory.topics.iter().filter(|topic| counted(topic.name.as_str()));
        sum += logs
            .flat_map(|topic| &topic.partitions)
            .map(|log| u64::try_from(log.partition_size).unwrap_or(0))
            .sum::<u64>();
    }
    Ok(sum)
}

async fn groups(broker: &mut Broker) -> Result<Vec<Group>, Failure> {
    let response = broker.request(&ListGroupsRequest::default()).await?;
    checked(response.error_code)?;
    Ok(response.groups.iter().map(group).collect())
}

/// A Kafka that does not report the type of a group has only classic groups.
fn group(reported: &ListedGroup) -> Group {
    let protocol = match reported.group_type.to_ascii_lowercase().as_str() {
        "consumer" => Protocol::Consumer,
        "share" => Protocol::Share,
        "streams" => Protocol::Streams,
        _ => Protocol::Classic,
    };
    Group { id: reported.group_id.to_string(), protocol }
}

async fn transactional_ids(broker: &mut Broker) -> Result<Vec<String>, Failure> {
    let response = broker.request(&ListTransactionsRequest::default()).await?;
    checked(response.error_code)?;
    Ok(response.transaction_states.iter().map(|state| state.transactional_id.to_string()).collect())
}

async fn broker_settings(broker: &mut Broker, id: i32) -> Result<DescribeConfigsResult, Failure> {
    let resources = vec![resource(BROKER, &id.to_string())];
    let response = broker.request(&DescribeConfigsRequest::default().with_resources(resources)).await?;
    let reported = response.results.into_iter().next();
    let reported = reported.ok_or_else(|| Failure::Refused("the broker returned no settings".into()))?;
    checked(reported.error_code)?;
    Ok(reported)
}
