//! `ApiVersions` (KIP-35, KIP-511, KIP-1242): which APIs and versions are served.
//!
//! The feature `metadata.version` is listed because user interfaces infer from it which requests are
//! available: without it they replace whole configurations instead of changing one setting. Its level is that
//! of Kafka 4.0, whose requests are served. `transaction.version` 2 lets producers speak the protocol of
//! KIP-890, and `group.version` 1 stands for the consumer protocol of KIP-848.
//! `share.version` 2 stands for share groups with dead letters, and `streams.version` 1 for Streams groups. Each is finalized
//! once every node supports it.
//!
//! Must never: send a finalized epoch of -1. librdkafka before 2.2 misreads the rest of the response after it.

use chronik_config::DEFAULT_LISTENER;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        ApiKey, ApiVersionsRequest, ApiVersionsResponse,
        api_versions_response::{ApiVersion, FinalizedFeatureKey, SupportedFeatureKey},
    },
    protocol::StrBytes,
};

use super::super::{
    backend::Backend,
    request::{Envelope, Request},
    response::Response,
    schema::{Malformed, data},
    versions::{Access, SERVED, Served, serve},
};

/// The features and their levels. 25 is what Kafka 4.0 calls 4.0-IV3.
pub(super) const FEATURES: [(&str, i16); 5] = [
    ("group.version", 1),
    ("metadata.version", 25),
    ("share.version", 2),
    ("streams.version", 1),
    ("transaction.version", 2),
];
/// It must grow whenever [`FEATURES`] changes.
const FEATURES_EPOCH: i64 = 2;

pub(super) fn handle(node: &impl Backend, request: &Request) -> Result<Response, Malformed> {
    let error = match software_error(request.envelope.version, &request.decode()?) {
        None => destination_error(node, request)?,
        error => error,
    };
    let response =
        error.map_or_else(success, |error| ApiVersionsResponse::default().with_error_code(error.code()));
    Ok(Response::encode(request.envelope, &response))
}

/// From version 5 on, a client can name the cluster and the node that it expects at this address.
fn destination_error(node: &impl Backend, request: &Request) -> Result<Option<ResponseError>, Malformed> {
    if request.envelope.version < 5 {
        return Ok(None);
    }
    let mut reader = request.reader();
    let mut string =
        |field| reader.compact_length(field)?.map(|length| reader.bytes(field, length)).transpose();
    string("client_software_name")?;
    string("client_software_version")?;
    let cluster_id = string("cluster_id")?;
    Ok(match (cluster_id, reader.i32("node_id")?) {
        (None, -1) => None,
        (None, _) | (_, -1) => Some(ResponseError::InvalidRequest),
        (Some(cluster_id), node_id) => {
            let is_this_cluster = cluster_id == node.cluster(DEFAULT_LISTENER).cluster_id.as_bytes();
            (!is_this_cluster || node_id != node.broker_id()).then_some(ResponseError::RebootstrapRequired)
        }
    })
}

fn software_error(version: i16, request: &ApiVersionsRequest) -> Option<ResponseError> {
    let named = |name: &str| {
        let inner = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.');
        let mut bytes = name.bytes();
        bytes.next().is_some_and(|first| first.is_ascii_alphanumeric())
            && name.bytes().last().is_some_and(|last| last.is_ascii_alphanumeric())
            && bytes.all(inner)
    };
    // From version 3 on, a client sends the name and version of its software (KIP-511).
    let is_named = named(&request.client_software_name) && named(&request.client_software_version);
    (version >= 3 && !is_named).then_some(ResponseError::InvalidRequest)
}

fn success() -> ApiVersionsResponse {
    let supported = |(name, level)| {
        SupportedFeatureKey::default()
            .with_name(StrBytes::from_static_str(name))
            .with_min_version(level)
            .with_max_version(level)
    };
    let finalized = |(name, level)| {
        FinalizedFeatureKey::default()
            .with_name(StrBytes::from_static_str(name))
            .with_min_version_level(level)
            .with_max_version_level(level)
    };
    ApiVersionsResponse::default()
        .with_api_keys(served())
        .with_supported_features(FEATURES.map(supported).into())
        .with_finalized_features_epoch(FEATURES_EPOCH)
        .with_finalized_features(FEATURES.map(finalized).into())
}

/// Responds to a request in a version that is too new. The response has version 0, which every client can
/// read, and lists all served versions, so that the client can retry.
pub(super) fn too_new(correlation: i32) -> Response {
    const API_VERSIONS: Served = serve(ApiKey::ApiVersions, 0, 0, &data::API_VERSIONS, Access::Everybody);
    let envelope = Envelope { served: &API_VERSIONS, version: 0, correlation };
    let response = ApiVersionsResponse::default()
        .with_error_code(ResponseError::UnsupportedVersion.code())
        .with_api_keys(served());
    Response::encode(envelope, &response)
}

fn served() -> Vec<ApiVersion> {
    let line = |served: &Served| {
        ApiVersion::default()
            .with_api_key(served.api as i16)
            .with_min_version(served.min)
            .with_max_version(served.max)
    };
    SERVED.iter().map(line).collect()
}
