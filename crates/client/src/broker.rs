//! A connection to a broker of any version, which is asked only what it offers.

use std::collections::HashMap;

use bytes::Buf;
use futures::future::BoxFuture;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{ApiKey, ApiVersionsRequest};
use kafka_protocol::protocol::{Request, StrBytes, VersionRange};
use tokio::time::Instant;

use crate::connection::decode;
use crate::{Caller, Connection, Failure, Security, checked};

/// A connection to a broker, with the versions of the APIs that the broker offers.
pub struct Broker {
    connection: Connection,
    offers: HashMap<i16, VersionRange>,
    renewal: Option<Box<Renewal>>,
}

/// When and how a connection is replaced before its SASL session expires. Authenticating again on the same
/// connection would fail if rotated credentials belong to another principal.
struct Renewal {
    at: Instant,
    address: String,
    security: Security,
    caller: Caller,
}

impl Broker {
    /// Connects, and asks which APIs the broker offers. Brokers before Kafka 2.4 know only older versions of that
    /// request.
    pub fn greet<'a>(
        address: &'a str,
        security: &'a Security,
        caller: Caller,
    ) -> BoxFuture<'a, Result<Self, Failure>> {
        Box::pin(async move {
            let (mut connection, renew_at) = security.open_session(address, caller).await?;
            let renewal = renew_at.map(|at| {
                Box::new(Renewal { at, address: address.to_owned(), security: security.clone(), caller })
            });
            let software = caller.client_id.split(' ').next().unwrap_or_default();
            let request = ApiVersionsRequest::default()
                .with_client_software_name(StrBytes::from_static_str(software))
                .with_client_software_version(StrBytes::from_static_str(env!("CARGO_PKG_VERSION")));
            let response = connection.call_raw(3, &request).await?;
            let unsupported = response.get(..2).map(|mut code| code.get_i16())
                == Some(ResponseError::UnsupportedVersion.code());
            let response = if unsupported {
                connection.call(0, &ApiVersionsRequest::default()).await?
            } else {
                decode::<ApiVersionsRequest>(3, response)?
            };
            checked(response.error_code)?;
            let offer = |api: &kafka_protocol::messages::api_versions_response::ApiVersion| {
                (api.api_key, VersionRange { min: api.min_version, max: api.max_version })
            };
            Ok(Self { connection, offers: response.api_keys.iter().map(offer).collect(), renewal })
        })
    }

    /// Returns the oldest version of an API that the broker offers.
    pub fn oldest(&self, api: ApiKey) -> i16 {
        self.offers.get(&(api as i16)).map_or(0, |offered| offered.min)
    }

    /// Returns the newest version of an API that both sides know.
    pub fn version<R: Request>(&self) -> Result<i16, Failure> {
        let known = VersionRange {
            max: R::VERSIONS.max.min(chronik_kafka::newest_sent_version(R::KEY)),
            ..R::VERSIONS
        };
        let common = self.offers.get(&R::KEY).map(|offered| offered.intersect(&known));
        common.filter(|common| !common.is_empty()).map(|common| common.max).ok_or_else(|| {
            let api = ApiKey::try_from(R::KEY).map_or_else(|()| R::KEY.to_string(), |api| format!("{api:?}"));
            Failure::Refused(format!("the broker does not support {api}"))
        })
    }

    /// Sends a request in the newest version that both sides know.
    pub async fn request<R: Request>(&mut self, request: &R) -> Result<R::Response, Failure> {
        self.call(self.version::<R>()?, request).await
    }

    /// Sends a request in this version.
    pub async fn call<R: Request>(&mut self, version: i16, request: &R) -> Result<R::Response, Failure> {
        if let Some(due) = self.renewal.as_ref().filter(|renewal| renewal.at <= Instant::now()) {
            *self = Self::greet(&due.address, &due.security, due.caller).await?;
        }
        self.connection.call(version, request).await
    }
}
