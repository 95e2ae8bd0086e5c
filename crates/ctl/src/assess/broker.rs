//! A connection to a broker of any version, which is asked only what it offers.

use std::collections::HashMap;
use std::time::Duration;

use bytes::Buf;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{ApiKey, ApiVersionsRequest, ApiVersionsResponse};
use kafka_protocol::protocol::{Decodable, Request, StrBytes, VersionRange};

use crate::kafka::security::Security;
use crate::kafka::{Caller, Connection, Failure, checked};

const CALLER: Caller = Caller {
    client_id: "chronikctl assess",
    patience: Duration::from_secs(15),
    // The metadata of a hundred thousand partitions takes a quarter of this.
    longest_answer: 64 << 20,
};

/// A connection to a broker, with the versions of the APIs that the broker offers.
pub struct Broker {
    connection: Connection,
    offers: HashMap<i16, VersionRange>,
}

impl Broker {
    /// Connects, and asks which APIs the broker offers. Brokers before Kafka 2.4 know only older versions of that
    /// request.
    pub async fn greet(address: &str, security: &Security) -> Result<Self, Failure> {
        let mut connection = security.open(address, CALLER).await?;
        let request = ApiVersionsRequest::default()
            .with_client_software_name(StrBytes::from_static_str("chronikctl"))
            .with_client_software_version(StrBytes::from_static_str(env!("CARGO_PKG_VERSION")));
        let mut answer = connection.ask(3, &request).await?;
        let unsupported =
            answer.get(..2).map(|mut code| code.get_i16()) == Some(ResponseError::UnsupportedVersion.code());
        let answer = if unsupported {
            connection.call(0, &ApiVersionsRequest::default()).await?
        } else {
            ApiVersionsResponse::decode(&mut answer, 3)
                .map_err(|error| Failure::Strange(error.to_string()))?
        };
        checked(answer.error_code)?;
        let offer = |api: &kafka_protocol::messages::api_versions_response::ApiVersion| {
            (api.api_key, VersionRange { min: api.min_version, max: api.max_version })
        };
        Ok(Self { connection, offers: answer.api_keys.iter().map(offer).collect() })
    }

    /// Returns the oldest version of an API that the broker offers.
    pub fn oldest(&self, api: ApiKey) -> i16 {
        self.offers.get(&(api as i16)).map_or(0, |offered| offered.min)
    }

    /// Sends a request in the newest version that both sides know.
    pub async fn ask<R: Request>(&mut self, request: &R) -> Result<R::Response, Failure> {
        let common = self.offers.get(&R::KEY).map(|offered| offered.intersect(&R::VERSIONS));
        let Some(common) = common.filter(|common| !common.is_empty()) else {
            let api = ApiKey::try_from(R::KEY).map_or_else(|()| R::KEY.to_string(), |api| format!("{api:?}"));
            return Err(Failure::Refused(format!("the broker does not support {api}")));
        };
        self.connection.call(common.max, request).await
    }
}
