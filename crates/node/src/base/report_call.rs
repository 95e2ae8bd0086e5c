//! The call by which a node asks another for its report.

use bytes::Bytes;
use prost::Message;

use chronik_cluster::calls::{self, Call, Caller, CodecError, Method, Raw};
use chronik_metadata::BrokerId;
use chronik_status::{NodeReport, NodeReportRequest};

/// Asks a node for its report. Request and reply are protobuf, because a report of thousands of groups is asked for every second.
pub struct NodeReportCall(pub NodeReportRequest);

impl Call for NodeReportCall {
    const METHOD: Method = Method::Survey;
    /// An encoded [`chronik_status::NodeReport`]. It is encoded and decoded where the CPU time for that is
    /// counted.
    type Reply = Bytes;
    type ReplyCodec = Raw;

    fn encode(self) -> Result<calls::Message, CodecError> {
        Ok(calls::Message { header: self.0.encode_to_vec().into(), body: Vec::new() })
    }

    /// A request that cannot be decoded counts as a request for everything.
    fn decode(message: calls::Message) -> Result<Self, CodecError> {
        Ok(Self(NodeReportRequest::decode(message.header).unwrap_or_default()))
    }
}

/// Returns the node's report without its groups; `None` if it does not respond.
pub async fn brief_report(caller: &Caller, node: BrokerId) -> Option<NodeReport> {
    let request = NodeReportRequest { without_groups: true, ..NodeReportRequest::default() };
    let report = caller.call(node, NodeReportCall(request)).await.ok()?;
    NodeReport::decode(report).ok()
}
