//! See [`crate::groups`].

use chronik_admin_types::v1::{AuditEntry, ChangedValue, Event, EventKind};
use chronik_coordinator::records::{CommittedOffset, GroupMetadata, Key, MemberMetadata};
use chronik_history::{Entry, entry};
use kafka_protocol::protocol::StrBytes;
use serde_json::{Value, to_value};
use uuid::Uuid;

use crate::groups::GROUP;
use crate::input::piece;
use crate::simulation::BEGIN_MS;

fn text(text: &'static str) -> StrBytes {
    StrBytes::from_static_str(text)
}

/// An assignment, which begins like a subscription: version, and topics with partitions.
const ASSIGNMENT: &[u8] = b"\0\0\0\0\0\x01\0\x01t\0\0\0\x02\0\0\0\0\0\0\0\x01\0\0\0\0";
const SUBSCRIPTION: &[u8] = b"\0\x01\0\0\0\x01\0\x01t\0\0\0\0";

fn offset(expire_timestamp_ms: Option<i64>) -> CommittedOffset {
    let topic_id = if expire_timestamp_ms.is_some() { Uuid::nil() } else { Uuid::from_u128(1) };
    CommittedOffset {
        offset: 42,
        leader_epoch: if expire_timestamp_ms.is_some() { -1 } else { 3 },
        metadata: text("m"),
        commit_timestamp_ms: BEGIN_MS,
        expire_timestamp_ms,
        topic_id,
    }
}

/// Keys and values of records.
fn stored() -> Vec<(Vec<u8>, Vec<u8>)> {
    let member = |id, instance: Option<&'static str>| MemberMetadata {
        member_id: text(id),
        instance_id: instance.map(text),
        client_id: text("client"),
        client_host: text("/10.0.0.1"),
        rebalance_timeout_ms: 60_000,
        session_timeout_ms: 10_000,
        subscription: SUBSCRIPTION.into(),
        assignment: ASSIGNMENT.into(),
    };
    let group = GroupMetadata {
        protocol_type: text("consumer"),
        generation: 5,
        protocol: Some(text("range")),
        leader: Some(text("member")),
        state_timestamp_ms: BEGIN_MS,
        members: vec![member("member", None), member("other", Some("static"))],
    };
    let key = |partition| Key::Offset { group: text(GROUP), topic: text("t"), partition };
    let records = [
        (Key::Group { group: text(GROUP) }.encode(), group.encode()),
        (key(0).encode(), offset(None).encode()),
        (key(1).encode(), offset(Some(BEGIN_MS + 1000)).encode()),
        (key(2).encode(), Ok(bytes::Bytes::new())),
    ];
    records
        .into_iter()
        .map(|(key, value)| (key.expect("short").to_vec(), value.expect("short").to_vec()))
        .collect()
}

/// Entries of the cluster's history.
pub fn entries() -> Vec<Value> {
    let down = Event {
        id: "1-a-1".into(),
        at_ms: BEGIN_MS,
        kind: EventKind::NodeDown,
        object: "node 2".into(),
        message: "node 2 is down".into(),
        ..Event::default()
    };
    let lost = Event {
        id: "1-a-2".into(),
        object: "topic orders".into(),
        partitions: [("orders".to_owned(), "0-4,7".to_owned())].into(),
        cause: Some("1-a-1".into()),
        ..down.clone()
    };
    let value = ChangedValue { name: "partitions".into(), old: Some("12".into()), new: Some("24".into()) };
    let change = AuditEntry {
        id: "1-a-3".into(),
        at_ms: BEGIN_MS,
        action: "topic.alter".into(),
        object: "topic orders".into(),
        principal: "User:alice".into(),
        result: "ok".into(),
        values: vec![value],
        ..AuditEntry::default()
    };
    let entries = [Entry::Event(down), Entry::Event(lost), Entry::Change(change.into())];
    entries.iter().map(|entry| to_value(entry).expect("text and numbers")).collect()
}

pub fn groups() -> Vec<Vec<u8>> {
    let records = stored();
    let mut samples: Vec<_> =
        records.iter().map(|(key, value)| [&[0], &*piece(key), value].concat()).collect();
    samples.push([&[0], &*piece(&[]), ASSIGNMENT].concat());
    let log: Vec<u8> = records.iter().flat_map(|(key, value)| [piece(key), piece(value)].concat()).collect();
    let log = [&[3, records.len() as u8], &*log].concat();
    let step = |what: u8, number: u8, bytes: &[u8]| [&[what, number], &*piece(bytes)].concat();
    let requests = [
        step(0, 100, SUBSCRIPTION),
        step(2, 5, ASSIGNMENT),
        step(3, 5, b"member"),
        step(4, 0, b"other"),
        step(5, 0, &[]),
        step(6, 0, &[]),
        step(7, 200, &[]),
    ];
    samples.extend(requests.iter().map(|request| [&*log, request].concat()));
    samples.push([log, requests.concat()].concat());
    samples.push([&[3, 0], &*requests.concat()].concat());
    let entries = entries();
    let texts = entries.iter().map(|entry| serde_json::from_value(entry.clone()).expect("an entry"));
    let (batch, _) =
        entry::batch(&texts.map(|entry: Entry| entry.into()).collect::<Vec<_>>(), BEGIN_MS).expect("entries");
    samples.push([&[6], &*batch].concat());
    samples.push([&[7], &*piece(&[0]), &piece(&[1]), &piece(&[2])].concat());
    samples.push([&[7], &*piece(entries[1].to_string().as_bytes())].concat());
    samples
}
