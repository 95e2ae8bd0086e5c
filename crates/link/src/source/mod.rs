//! The requests to a source cluster, over a pool of connections.
//!
//! - [`topology`]: its brokers, topics and leaders; [`records`]: fetches and offsets;
//! - [`configuration`]: topic settings, ACLs, quotas and users; [`groups`]: committed offsets;
//! - [`share_groups`]: start offsets and group settings;
//! - [`fetch_size`]: how much one fetch asks for.
//!
//! Must never: change anything there. Even a read can: a metadata request may create the topics that it names, and a
//! search for a coordinator creates the offsets topic.

mod configuration;
mod fetch_size;
mod groups;
mod records;
mod share_groups;
#[cfg(test)]
mod tests;
mod topology;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use chronik_client::{Broker, Caller, Dialer, Failure, Login, Security, Tls};
use chronik_metadata::link::Connection;
use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::TopicName;
use kafka_protocol::protocol::{Request, StrBytes};
use parking_lot::Mutex;
use tokio::time::{sleep, timeout};

pub use configuration::Setting;
pub use groups::{Offset, SourceGroup};
pub use records::{Bounds, FetchOptions, Fetched, Position, Which};
pub use topology::{Leader, Place, SourceTopic, Topology, Unplaced};

use crate::credentials::NodeCredentials;
use crate::shown;

/// The result of a request. It is boxed because the body of an `async fn` is compiled in the crate that awaits it.
pub type SourceFuture<'a, T> = BoxFuture<'a, Result<T, SourceError>>;

const CALLER: Caller =
    Caller { client_id: "chronik-link", patience: Duration::from_secs(10), max_response_bytes: 100 << 20 };
/// The most idle connections to one broker.
const MAX_IDLE: usize = 16;
/// The longest pause that a quota of the source causes.
const MAX_THROTTLE: Duration = Duration::from_secs(30);
/// How long a connection attempt runs before the next address is tried as well.
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// Why the source did not answer. The message is safe to show.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct SourceError {
    /// What happened.
    pub message: String,
    /// What to do about it.
    pub remedy: &'static str,
    /// Whether the source lacks the API, or denies it to the link's user.
    pub is_refusal: bool,
    /// Whether the link's user lacks a permission.
    pub is_denied: bool,
}

impl SourceError {
    fn new(message: impl Display) -> Self {
        Self { message: shown(message), remedy: "see the source's log", is_refusal: false, is_denied: false }
    }

    fn failed(address: &str, failure: &Failure) -> Self {
        let remedy = match failure {
            Failure::Unreachable(_) | Failure::Late(_) => {
                "check that every node can reach the source's brokers"
            }
            Failure::Tls => "give --tls",
            Failure::Credentials(_) => "check the link's entry in the link_credentials_file of every node",
            Failure::Untrusted(_) => {
                "check the port, that the brokers' certificates name their hosts, and that --source-ca-file has their CA"
            }
            Failure::Login | Failure::AuthenticationFailed(_) => "check --user, --sasl and the password",
            Failure::Closed | Failure::Strange(_) => {
                "check that this is a Kafka client port, and whether it requires --tls or --user"
            }
            Failure::Refused(_) => "the source must speak the protocol of Kafka 0.11 or later",
        };
        let is_refusal = matches!(failure, Failure::Refused(_));
        Self { message: shown(format_args!("{address}: {failure}")), remedy, is_refusal, is_denied: false }
    }

    /// Turns the error code of a response into an error; `Ok` if it is 0.
    fn check(code: i16) -> Result<(), Self> {
        use ResponseError::{
            ClusterAuthorizationFailed, GroupAuthorizationFailed, TopicAuthorizationFailed,
            UnsupportedVersion,
        };
        let Some(error) = ResponseError::try_from_code(code) else { return Ok(()) };
        let is_denied =
            matches!(error, ClusterAuthorizationFailed | GroupAuthorizationFailed | TopicAuthorizationFailed);
        let is_refusal = is_denied || error == UnsupportedVersion;
        Err(Self { is_refusal, is_denied, ..Self::new(format_args!("the source responds with {error:?}")) })
    }
}

/// A source cluster.
pub struct Source {
    security: Security,
    bootstrap: Vec<String>,
    /// The id that the cluster must have.
    cluster: Option<String>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The addresses of the brokers, as the latest metadata has them.
    brokers: BTreeMap<i32, String>,
    idle: BTreeMap<String, Vec<Broker>>,
    /// Which of all known addresses is asked first.
    first: usize,
    fetch_sizes: BTreeMap<i32, fetch_size::FetchSize>,
}

impl Source {
    /// Prepares connections without opening any.
    ///
    /// # Errors
    /// What is wrong with the certificates or the SASL mechanism.
    pub fn new(
        connection: &Connection,
        cluster: Option<String>,
        dialer: Option<Dialer>,
    ) -> anyhow::Result<Self> {
        let identity =
            connection.identity.as_ref().map(|(certificate, key)| (certificate.as_str(), key.as_str()));
        let uses_tls = connection.tls && connection.credentials.is_none();
        let tls = uses_tls.then(|| Tls::from_pem(connection.ca.as_deref(), identity)).transpose()?;
        let login = connection
            .login
            .clone()
            .map(|(mechanism, user, password)| Login::new(&mechanism, user, password));
        let security = Security { tls, login: login.transpose()?, dialer, provider: None };
        let bootstrap = connection.bootstrap.iter().map(ToString::to_string).collect();
        Ok(Self { security, bootstrap, cluster, state: Mutex::default() })
    }

    /// Secures all connections as an entry of the node's credentials file says.
    #[must_use]
    pub fn with_credentials(mut self, credentials: NodeCredentials) -> Self {
        self.security.provider = Some(Arc::new(credentials));
        self
    }

    /// Sends a request to a broker. `build` gets the newest version that both sides know, and may choose an older one.
    async fn call<R: Request>(
        &self,
        broker: i32,
        build: impl Fn(i16) -> (i16, R),
    ) -> Result<R::Response, SourceError> {
        self.call_throttled(broker, build, |_| 0).await
    }

    /// Like [`Source::call`], and waits for the throttle time of the response. The broker reads nothing from the
    /// connection in that time, so no other request may get it.
    async fn call_throttled<R: Request>(
        &self,
        broker: i32,
        build: impl Fn(i16) -> (i16, R),
        throttle_ms: fn(&R::Response) -> i32,
    ) -> Result<R::Response, SourceError> {
        let address = self.state.lock().brokers.get(&broker).cloned();
        let address =
            address.ok_or_else(|| SourceError::new(format_args!("the source's broker {broker} is down")))?;
        let response = self.call_at(&address, self.take_idle(&address), &build, throttle_ms).await;
        response.map_err(|failure| SourceError::failed(&address, &failure))
    }

    /// Like [`Source::call`], for the first broker that responds.
    async fn call_any<R: Request>(
        &self,
        build: impl Fn(i16) -> (i16, R),
    ) -> Result<R::Response, SourceError> {
        let (mut addresses, first) = (self.bootstrap.clone(), self.state.lock().first);
        addresses
            .extend(self.state.lock().brokers.values().filter(|it| !self.bootstrap.contains(it)).cloned());
        let mut untried: Vec<usize> = (0..addresses.len()).map(|n| (first + n) % addresses.len()).collect();
        // Only the first attempt uses an idle connection: if its broker is gone, it takes the whole timeout to fail.
        let mut idle = untried.first().and_then(|&at| Some((at, self.take_idle(&addresses[at])?)));
        let mut errors = Vec::new();
        loop {
            let connected = match idle.take() {
                None => self.connect_any(&addresses, &mut untried, &mut errors).await,
                idle => idle,
            };
            let Some((at, broker)) = connected else { break };
            untried.retain(|other| *other != at);
            // If the caller gives up on a silent broker, the next call begins with another.
            self.state.lock().first = at + 1;
            match self.call_at(&addresses[at], Some(broker), &build, |_| 0).await {
                Err(failure) if !matches!(failure, Failure::Refused(_)) => {
                    errors.push(SourceError::failed(&addresses[at], &failure));
                }
                response => {
                    self.state.lock().first = at;
                    return response.map_err(|failure| SourceError::failed(&addresses[at], &failure));
                }
            }
        }
        Err(errors.into_iter().next().unwrap_or_else(|| SourceError::new("the link has no address")))
    }

    /// Connects to the addresses whose indexes are `untried`, and returns the first connection with its index. The
    /// attempts overlap, so the timeouts of silent addresses do not add up. Those that fail move to `errors`.
    async fn connect_any(
        &self,
        addresses: &[String],
        untried: &mut Vec<usize>,
        errors: &mut Vec<SourceError>,
    ) -> Option<(usize, Broker)> {
        let connect =
            |at: usize| async move { (at, Broker::greet(&addresses[at], &self.security, CALLER).await) };
        let (mut waiting, mut attempts) = (untried.clone().into_iter(), FuturesUnordered::new());
        loop {
            attempts.extend(waiting.next().map(connect));
            let Ok(ended) = timeout(ATTEMPT_DELAY, attempts.next()).await else { continue };
            match ended? {
                (at, Ok(broker)) => return Some((at, broker)),
                (at, Err(failure)) => {
                    untried.retain(|other| *other != at);
                    errors.push(SourceError::failed(&addresses[at], &failure));
                }
            }
        }
    }

    /// Sends the next request for any broker to another address.
    pub fn rotate(&self) {
        self.state.lock().first += 1;
    }

    fn take_idle(&self, address: &str) -> Option<Broker> {
        self.state.lock().idle.get_mut(address)?.pop()
    }

    /// Sends a request over the `idle` connection, or over a new one.
    async fn call_at<R: Request>(
        &self,
        address: &str,
        mut idle: Option<Broker>,
        build: &impl Fn(i16) -> (i16, R),
        throttle_ms: fn(&R::Response) -> i32,
    ) -> Result<R::Response, Failure> {
        loop {
            let was_idle = idle.is_some();
            let mut broker = match idle.take() {
                Some(broker) => broker,
                None => Broker::greet(address, &self.security, CALLER).await?,
            };
            let response = match broker.version::<R>().map(build) {
                Ok((version, request)) => broker.call(version, &request).await,
                Err(failure) => Err(failure),
            };
            let throttle = Duration::from_millis(response.as_ref().map_or(0, throttle_ms).max(0) as u64);
            if !throttle.is_zero() {
                sleep(throttle.min(MAX_THROTTLE)).await;
            }
            match response {
                Ok(_) if throttle > MAX_THROTTLE => {}
                // Brokers close connections that are idle, or whose SASL session has expired.
                Err(Failure::Closed) if was_idle => continue,
                Ok(_) | Err(Failure::Refused(_)) => {
                    let mut state = self.state.lock();
                    let idle = state.idle.entry(address.to_owned()).or_default();
                    if idle.len() < MAX_IDLE {
                        idle.push(broker);
                    }
                }
                Err(_) => drop(self.state.lock().idle.remove(address)),
            }
            return response;
        }
    }
}

fn text(text: &str) -> StrBytes {
    StrBytes::from_string(text.to_owned())
}

fn topic_name(name: &str) -> TopicName {
    TopicName(text(name))
}
