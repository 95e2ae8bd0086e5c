//! The versions that are newer than the native ones.

use std::sync::Arc;

use bytes::{BufMut, Bytes, BytesMut};
use kafka_protocol::{
    messages::{ApiKey, ApiVersionsResponse, OffsetCommitResponse, OffsetFetchResponse},
    protocol::{Decodable, Request},
};
use uuid::Uuid;

use super::{acls::errors, samples::*};
use crate::{
    Backend,
    response::Response,
    schema::topic_id,
    testing::{
        Conversation,
        fake::{Fake, Node, TOPIC_ID},
    },
    versions::served,
};

/// Sends a body in the newest version, and returns what follows the correlation id of the response.
async fn send(node: &Arc<Fake>, key: i16, body: Bytes) -> Bytes {
    let served = served(key).unwrap();
    let sample = Sample { served, version: served.max, body };
    let response = Conversation::with(node.clone()).respond(sample.frame(&sample.body).freeze()).await;
    let Ok(Response::Frame { pieces, .. }) = response else { panic!("{response:?}") };
    Bytes::from(pieces.concat()).slice(8..)
}

/// The library can decode version 10 of both responses. Version 6 of `TxnOffsetCommit` has the same fields as that of
/// `OffsetCommit`.
async fn call<R: Request, M: Decodable>(node: &Arc<Fake>, request: R) -> M {
    let (served, mut body) = (served(R::KEY).unwrap(), BytesMut::new());
    request.encode(&mut body, served.max_native).unwrap();
    served.schema.transcode(&body.split(), served.max_native, served.max, &mut body).unwrap();
    M::decode(&mut send(node, R::KEY, body.freeze()).await.slice(1..), 10).unwrap()
}

#[tokio::test]
async fn offsets_by_topic_id_are_authorized_by_name_and_keep_their_id() {
    let cases =
        [(TOPIC_ID, "topic", None), (TOPIC_ID, "other", Some(29)), (Uuid::from_u128(7), "*", Some(100))];
    for (id, readable, error) in cases {
        let node = Fake::new();
        node.acls().allow(&format!("READ GROUP *, WRITE TRANSACTIONAL_ID *, READ TOPIC {readable}"));
        let (mut commit, mut pending, mut fetch) =
            (offset_commit(10), txn_offset_commit(6), offset_fetch(10));
        commit.topics[0].name = topic_id::to_name(id);
        pending.topics[0].name = topic_id::to_name(id);
        fetch.groups[0].topics.as_mut().unwrap()[0].name = topic_id::to_name(id);
        let responses: [OffsetCommitResponse; 2] = [call(&node, commit).await, call(&node, pending).await];
        for response in responses {
            assert_eq!((response.topics[0].topic_id, errors(&response).pop()), (id, error));
        }
        let response: OffsetFetchResponse = call(&node, fetch).await;
        assert_eq!((response.groups[0].topics[0].topic_id, errors(&response).pop()), (id, error));
    }
}

#[tokio::test]
async fn a_fetch_of_all_offsets_has_the_ids_of_the_topics_that_exist() {
    let mut fetch = offset_fetch(10);
    fetch.groups[0].topics = None;
    let response: OffsetFetchResponse = call(&Fake::new(), fetch).await;
    let ids: Vec<_> = response.groups[0].topics.iter().map(|topic| topic.topic_id).collect();
    assert_eq!(ids, [TOPIC_ID]);
}

#[tokio::test]
async fn a_client_that_expects_another_node_must_bootstrap_again() {
    let node = Fake::new();
    let id = Node(node.clone()).broker_id();
    for (cluster_id, node_id, error) in [
        (None, -1, 0),
        (Some("cluster"), id, 0),
        (Some("cluster"), id + 1, 129),
        (Some("other"), id, 129),
        (Some("cluster"), -1, 42),
        (None, id, 42),
    ] {
        let mut body = BytesMut::from(&b"\x02a\x021"[..]);
        body.put_u8(cluster_id.map_or(0, |id| id.len() as u8 + 1));
        body.put_slice(cluster_id.unwrap_or_default().as_bytes());
        body.put_i32(node_id);
        body.put_u8(0);
        let mut response = send(&node, ApiKey::ApiVersions as i16, body.freeze()).await;
        let response = ApiVersionsResponse::decode(&mut response, 4).unwrap();
        assert_eq!(response.error_code, error, "{cluster_id:?}, {node_id}");
    }
}
