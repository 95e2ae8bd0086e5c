//! Takes the bytes that connections and replicas have counted, finds their racks and topics, and reports them.
//!
//! Must never: add work to a request, or keep a rack that only a client has named.

use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_admin_types::ErrorCode::UnknownNode;
use chronik_admin_types::v1::{
    OTHER_NAME, RackTraffic, TrafficFilter, TrafficFlow, TrafficKind, TrafficPath,
};
use chronik_cluster::calls::{CALL_TIMEOUT, Method, PeerError, json_call};
use chronik_config::settings;
use chronik_kafka::{ClientBytes, RecordApi, Use};
use chronik_metadata::{BrokerId, MetadataImage};
use chronik_raft::GroupId;
use chronik_status::measurements::{Measure, SeriesKey, topic_tag};
use chronik_status::traffic::{Meters, report};
use chronik_util::blocking;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::StatusService;
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{ServiceError, stopping, topic_named, unknown};

/// Requests the flows that a node has counted.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct TrafficRequest {
    topic: Option<String>,
}

json_call!(Method::Traffic, TrafficRequest => Vec<TrafficFlow>);

/// This node's meters, and when they were last updated.
#[derive(Default)]
pub(super) struct TrafficState {
    meters: Meters,
    updated: Option<Instant>,
    /// The metadata of the last update, whose topics the meters have.
    image: Arc<MetadataImage>,
    /// The bytes by direction, principal and topic that the history has not taken yet.
    unrecorded: BTreeMap<(Measure, SeriesKey), u64>,
}

impl TrafficState {
    /// Forgets the meters of the topics that have been deleted or replaced.
    fn follow(&mut self, image: &Arc<MetadataImage>) {
        let earlier = std::mem::replace(&mut self.image, image.clone());
        if !Arc::ptr_eq(&earlier, image) {
            let id = |image: &MetadataImage, name: &str| image.topic(name).map(|topic| topic.id);
            self.meters.retain_topics(|name| id(&earlier, name) == id(image, name));
        }
    }

    fn count(&mut self, measure: Measure, key: SeriesKey, bytes: u64) {
        // The next owner of a deleted topic's name must not see its bytes.
        let is_present = self.image.topic(&key.topic).is_some_and(|it| topic_tag(it.id) == key.topic_tag);
        let topic = if is_present { &key.topic } else { OTHER_NAME };
        self.meters.record_usage(measure, topic, &key.owner, bytes);
        *self.unrecorded.entry((measure, key)).or_default() += bytes;
    }
}

impl StatusService {
    /// Returns the metadata, after checking that it has the topic and the node of a filter.
    pub(super) async fn image_with(
        &self,
        topic: Option<&str>,
        node: Option<BrokerId>,
        caller: &Caller,
    ) -> Result<Arc<MetadataImage>, ServiceError> {
        let mut image = self.context.metadata.image();
        if let Some(topic) = topic.filter(|topic| image.topic(topic).is_none()) {
            image = self.context.current_image().await?;
            topic_named(&image, topic, caller)?;
        }
        if let Some(node) = node.filter(|node| !image.registered(*node)) {
            let message = format!("no member of the cluster has the id {node}");
            return Err(unknown(UnknownNode, message, None, "chronikctl node list"));
        }
        Ok(image)
    }

    /// The traffic of the nodes that respond in time.
    pub async fn traffic(
        self: Arc<Self>,
        filter: TrafficFilter,
        caller: &Caller,
    ) -> Result<RackTraffic, ServiceError> {
        let image = self.image_with(filter.topic.as_deref(), filter.node, caller).await?;
        let nodes = image
            .brokers()
            .values()
            .filter(|it| it.rack.is_some() && filter.node.is_none_or(|id| id == it.id));
        let nodes: Vec<BrokerId> = nodes.map(|node| node.id).collect();
        let request = TrafficRequest { topic: filter.topic.clone() };
        let (flows, missing_nodes) =
            self.context.caller.call_nodes(nodes, request, CALL_TIMEOUT).await.split();
        let view = caller.view.clone();
        let combine = move || {
            let mut flows = flows.into_values().flatten().collect();
            if let Some(view) = &view {
                super::visible_clients::flows(view, &mut flows);
            }
            report(&image, flows, &filter)
        };
        let (traffic, _) = blocking::compute(combine).await.ok_or_else(stopping)?;
        Ok(RackTraffic { missing_nodes, ..traffic })
    }

    /// The flows that this node has counted.
    pub async fn report_traffic(
        self: Arc<Self>,
        request: TrafficRequest,
    ) -> Result<Vec<TrafficFlow>, PeerError> {
        let read = move || {
            self.update_traffic();
            self.past.traffic.lock().meters.flows(request.topic.as_deref())
        };
        blocking::compute(read).await.map(|(flows, _)| flows).ok_or_else(|| "this node is stopping".into())
    }

    pub(super) fn traffic_counters(&self) -> chronik_status::traffic::Counters {
        self.update_traffic();
        self.past.traffic.lock().meters.counters()
    }

    /// Counts the bytes that a caller of the admin API has written to a topic, or read from it.
    pub fn count_admin_records(&self, caller: &Caller, topic: &str, does: Use, bytes: u64) {
        let principal = caller
            .view
            .as_ref()
            .map_or_else(|| format!("Key:{}", caller.key_id), |it| it.who().principal.to_owned());
        let measure = if does == Use::Write { Measure::BytesIn } else { Measure::BytesOut };
        if let Some(topic) = self.context.metadata.image().topic(topic).filter(|_| bytes > 0) {
            self.count_usage(measure, SeriesKey::new(&principal, &topic.name, topic.id), bytes);
        }
    }

    pub(super) fn count_usage(&self, measure: Measure, key: SeriesKey, bytes: u64) {
        let mut state = self.past.traffic.lock();
        state.follow(&self.context.metadata.image());
        state.count(measure, key, bytes);
    }

    /// Returns the bytes in and out since the last call.
    pub(super) fn take_usage(&self) -> Vec<(Measure, SeriesKey, u64)> {
        self.update_traffic();
        let unrecorded = std::mem::take(&mut self.past.traffic.lock().unrecorded);
        unrecorded.into_iter().map(|((measure, key), bytes)| (measure, key, bytes)).collect()
    }

    /// Moves what has been counted into the meters. Visits every connection.
    pub(super) fn update_traffic(&self) {
        let mut state = self.past.traffic.lock();
        let clients = self.ports.traffic.take_record_bytes();
        let (replicated, forwarded) =
            (self.context.groups.take_sent_bytes(), self.records.take_forwarded_bytes());
        let (image, ranges) =
            (self.context.metadata.image(), self.context.live_config.get().get(&settings::CLIENT_RACKS));
        state.follow(&image);
        for client in &clients {
            for ((id, api), bytes) in &client.topics {
                let measure = match api {
                    RecordApi::Produce => continue,
                    RecordApi::Accepted => Measure::BytesIn,
                    RecordApi::Fetch | RecordApi::ShareFetch => Measure::BytesOut,
                };
                let deleted = || image.deleted_topics().get(id).map(|it| &*it.topic.name);
                let name = image.topic_by_id(id).map(|topic| &*topic.name).or_else(deleted);
                state.count(
                    measure,
                    SeriesKey::new(&client.principal, name.unwrap_or(OTHER_NAME), *id),
                    *bytes,
                );
            }
        }
        let paths = self.context.config.rack.as_deref().map(|rack| {
            let (image, ranges) = (&image, &ranges);
            (clients.iter())
                .flat_map(move |client| client_paths(image, rack, ranges.rack_of(client.address), client))
                .chain(node_paths(image, rack, TrafficKind::Replication, replicated))
                .chain(node_paths(image, rack, TrafficKind::Forward, forwarded))
        });
        let elapsed = state.updated.replace(Instant::now()).map_or_default(|at| at.elapsed());
        state.meters.record(elapsed, paths.into_iter().flatten());
    }
}

/// The rack of the client's address takes precedence over its `client.rack`, which may be wrong.
fn client_paths(
    image: &MetadataImage,
    own_rack: &str,
    rack_of_address: Option<&str>,
    client: &ClientBytes,
) -> impl Iterator<Item = (TrafficPath, u64)> {
    client.topics.iter().filter_map(move |((topic, api), bytes)| {
        let named = client.rack.as_deref().filter(|rack| image.brokers_in(rack).next().is_some());
        let (node, rack) = (Some(own_rack), rack_of_address.or(named));
        let (kind, from, to) = match api {
            RecordApi::Produce => (TrafficKind::Produce, rack, node),
            RecordApi::Accepted => return None,
            RecordApi::Fetch => (TrafficKind::Fetch, node, rack),
            RecordApi::ShareFetch => (TrafficKind::ShareFetch, node, rack),
        };
        let path = TrafficPath {
            kind,
            from_rack: from.map(str::to_owned),
            to_rack: to.map(str::to_owned),
            topic: image.topic_by_id(topic).map(|topic| topic.name.clone()),
            client_id: Some(client.client_id.clone()),
            has_client_rack: kind == TrafficKind::Fetch && rack.is_some() && client.rack.as_deref() == rack,
        };
        Some((path, *bytes))
    })
}

fn node_paths(
    image: &MetadataImage,
    own_rack: &str,
    kind: TrafficKind,
    sent: impl IntoIterator<Item = ((GroupId, BrokerId), u64)>,
) -> impl Iterator<Item = (TrafficPath, u64)> {
    let mut sums = BTreeMap::<_, u64>::new();
    for ((group, to), bytes) in sent {
        let topic = image.partition(group).map(|(topic, _, _)| &topic.name);
        *sums.entry((topic, image.broker(to).and_then(|broker| broker.rack.as_ref()))).or_default() += bytes;
    }
    sums.into_iter().map(move |((topic, to_rack), bytes)| {
        let (from_rack, to_rack, topic) = (Some(own_rack.to_owned()), to_rack.cloned(), topic.cloned());
        (TrafficPath { kind, from_rack, to_rack, topic, client_id: None, has_client_rack: false }, bytes)
    })
}
