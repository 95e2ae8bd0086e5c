//! The admin API's access to records.

use chronik_admin_types::v1::{
    ProducerInfo, ProducerRequest, ReadRecordsRequest, RecordOffsets, RecordOffsetsRequest, RecordPage,
    WriteRecordsRequest, WrittenRecords,
};

use super::problem::respond;
use crate::Node;
use chronik_admin::ambient::caller;
use chronik_admin::{RecordClient, RecordStore, ResponseFuture};
use chronik_kafka::backend::Identity;
use tokio::time::Instant;

impl RecordStore for Node {
    fn is_internal_topic(&self, topic: &str) -> bool {
        self.record_access.is_internal(topic)
    }

    fn note_client(&self, topic: &str, RecordClient { key_id, host, does }: RecordClient) {
        if let Some(topic) = self.context.metadata.image().topic(topic) {
            let by = Identity { principal: format!("Key:{key_id}").into(), host: host.into() };
            self.clients.note_other(topic.id, "admin API".to_owned(), by, does, Instant::now());
        }
    }

    fn record_offsets(&self, topic: String, request: RecordOffsetsRequest) -> ResponseFuture<RecordOffsets> {
        respond(&self.record_access, async move |records| records.offsets(&topic, request, &caller()).await)
    }

    fn read_records(&self, topic: String, request: ReadRecordsRequest) -> ResponseFuture<RecordPage> {
        respond(&self.record_access, async move |records| records.read(&topic, request, &caller()).await)
    }

    fn new_producer(&self, topic: String, request: ProducerRequest) -> ResponseFuture<ProducerInfo> {
        respond(&self.record_access, async move |records| {
            records.new_producer(&topic, request, &caller()).await
        })
    }

    fn write_records(&self, topic: String, request: WriteRecordsRequest) -> ResponseFuture<WrittenRecords> {
        respond(&self.record_access, async move |records| records.write(&topic, request, &caller()).await)
    }
}
