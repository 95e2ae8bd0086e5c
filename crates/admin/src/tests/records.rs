//! The rights to read and write records.

use chronik_admin_types::v1::{
    CreatedKey, KeyList, ProducerInfo, ProducerRequest, ReadRecordsRequest, RecordOffsets,
    RecordOffsetsRequest, RecordPage, WriteRecordsRequest, WrittenRecords,
};

use super::*;

impl RecordStore for FakeNode {
    fn is_internal_topic(&self, topic: &str) -> bool {
        topic.starts_with("__")
    }

    fn record_offsets(&self, _: String, request: RecordOffsetsRequest) -> ResponseFuture<RecordOffsets> {
        self.changes(request, true, RecordOffsets::default())
    }

    fn read_records(&self, _: String, request: ReadRecordsRequest) -> ResponseFuture<RecordPage> {
        self.changes(request, true, RecordPage::default())
    }

    fn new_producer(&self, _: String, request: ProducerRequest) -> ResponseFuture<ProducerInfo> {
        self.changes(request, true, ProducerInfo::default())
    }

    fn write_records(&self, _: String, request: WriteRecordsRequest) -> ResponseFuture<WrittenRecords> {
        self.changes(request, true, WrittenRecords::default())
    }

    fn note_client(&self, _: &str, _: crate::RecordClient) {}
}

const READ: &str = r#"{"partition": 0, "offset": 0}"#;
const WRITE: &str = r#"{"partition": 0, "records": [{"value": "v"}]}"#;

async fn status(served: &Served, key: &str, path: &str, body: &str) -> u16 {
    let length = body.len().to_string();
    let headers = [("x-api-key", key), ("content-length", &length), ("idempotency-key", path)];
    served.request_with("POST", &format!("/admin/v1/topics/{path}"), &headers, body).await.status
}

#[test]
fn exactly_the_routes_for_records_need_a_right() {
    for route in crate::router::routes() {
        let is_declared_here = crate::records::routes().iter().any(|own| own.path == route.path);
        assert_eq!(route.access.right().is_some(), is_declared_here, "{}", route.path);
    }
}

#[tokio::test]
async fn records_need_a_right_and_internal_topics_the_role_admin() {
    let served = served().await;
    for (role, allow, reads, writes, reads_internal) in [
        ("read", "", 403, 403, 403),
        ("operator", "", 403, 403, 403),
        ("read", r#""records:read""#, 200, 403, 403),
        ("read", r#""records:write""#, 403, 200, 403),
        ("operator", r#""records:read", "records:write""#, 200, 200, 403),
        ("admin", "", 200, 200, 200),
    ] {
        let request = format!(r#"{{"name": "n", "role": "{role}", "allow": [{allow}]}}"#);
        let key = served.post("/admin/v1/keys", &request).await.json::<CreatedKey>().secret;
        for (path, body, expected) in [
            ("orders/records/offsets", "", reads),
            ("orders/records/read", READ, reads),
            ("orders/records/producer", "", writes),
            ("orders/records/write", WRITE, writes),
            ("__history/records/offsets", "", reads_internal),
            ("%5F_history/records/read", READ, reads_internal),
        ] {
            assert_eq!(status(&served, &key, path, body).await, expected, "{request} {path}");
        }
    }
    let keys: KeyList = served.get("/admin/v1/keys").await.json();
    let mut rights: Vec<_> = keys.keys.iter().map(|key| key.allow.len()).collect();
    rights.sort_unstable();
    assert_eq!(rights, [0, 0, 1, 1, 2, 2, 2]);
}

#[tokio::test]
async fn an_idempotency_key_applies_to_writes_and_keeps_no_page() {
    let served = served().await;
    for (path, body, executions) in [("orders/records/read", READ, 2), ("orders/records/write", WRITE, 1)] {
        for _ in 0..2 {
            assert_eq!(status(&served, KEY, path, body).await, 200);
        }
        assert_eq!(served.node.calls.lock().unwrap().drain(..).count(), executions, "{path}");
    }
}
