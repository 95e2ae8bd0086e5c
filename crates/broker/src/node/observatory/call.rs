//! The call by which a node asks another for its survey.

use bytes::Bytes;
use prost::Message;

use chronik_cluster::calls::{self, Call, Method};
use chronik_survey::SurveyRequest;

/// Asks a node for its survey. Request and reply are protobuf, because a survey of thousands of groups is asked for every second.
pub(crate) struct SurveyCall(pub(super) SurveyRequest);

impl Call for SurveyCall {
    const METHOD: Method = Method::Survey;
    /// An encoded [`chronik_survey::NodeSurvey`]. It is encoded and decoded where the processor time for that is counted.
    type Reply = Bytes;

    fn encode(self) -> Result<calls::Message, String> {
        Ok(calls::Message { header: self.0.encode_to_vec().into(), body: Vec::new() })
    }

    /// A request that cannot be decoded counts as a request for everything.
    fn decode(message: calls::Message) -> Result<Self, String> {
        Ok(Self(SurveyRequest::decode(message.header).unwrap_or_default()))
    }

    fn encode_reply(reply: Bytes) -> Result<Bytes, String> {
        Ok(reply)
    }

    fn decode_reply(reply: Bytes) -> Result<Bytes, String> {
        Ok(reply)
    }
}
