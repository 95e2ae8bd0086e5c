//! An admin API client that tries one node after another until one responds. Any node can respond for the
//! whole cluster, and forwards a change to the node that must apply it.
//!
//! It must never send the API key or token to any address but the configured nodes: an address in a response, or the
//! target of a redirect, is untrusted. If only another node has the data, the contacted node fetches it.
//!
//! It must never apply a change twice. A read may be retried on the next node for any reason; a change only
//! under the rules of [`AdminClient::submit`].

mod changes;
mod credential;
mod dry_run;
mod endpoint;
mod error;
mod exchange;
mod records;
mod rounds;
mod schemas;
mod sse;
mod stream;
mod tls;
mod transport;
mod undo;
mod url;

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use chronik_admin_types::ErrorCode::{self, KeyUnknown, NoLeader, Starting, TokenKeysUnknown};
use chronik_admin_types::Problem;
use chronik_admin_types::v1::{BOUND_HEADER, DESTRUCTIVE_HEADER, Hazards, UNDO_HEADER};
use chronik_config::ApiKey;
use reqwest::RequestBuilder;
use serde::Serialize;
use serde::de::DeserializeOwned;

use self::changes::Change;
use self::credential::NO_TOKEN;
use self::endpoint::Target;
use self::exchange::{Decode, REQUEST_TIMEOUT, Reply, exchange, json};
use self::rounds::Rounds;
use self::transport::Transport;
use crate::process::signals;

pub(super) use changes::Changes;
pub(super) use credential::{Credential, Refresh, Token};
pub use endpoint::Query;
pub use error::{AdminError, Attempt};
pub use stream::{EventItem, StreamEvent, Subscription, WatchItem};
pub use tls::ClientTls;
pub use url::AdminUrl;

/// Problem codes with which a node says that it has changed nothing, so that the change may be sent again: to another
/// node, or to the same one later.
const NOTHING_DONE: [ErrorCode; 4] = [NoLeader, Starting, KeyUnknown, TokenKeysUnknown];

/// Asks the nodes of one cluster.
#[derive(Debug, Clone)]
pub struct AdminClient {
    transport: Transport,
    urls: Vec<AdminUrl>,
    credential: Option<Credential>,
    /// Index of the node that responded last. It is asked first, so that a node that is down costs its
    /// timeout once and not with every request.
    first: Arc<AtomicUsize>,
    /// Whether any response came from a node without a quorum.
    stale: Arc<AtomicBool>,
    /// See [`AdminClient::undoable`].
    undoable: Arc<Mutex<Vec<String>>>,
    /// See [`AdminClient::with_hazards`].
    hazards: Arc<Mutex<Hazards>>,
    /// See [`AdminClient::is_bound`].
    bound: Arc<AtomicBool>,
    /// See [`AdminClient::in_context`].
    context: Option<String>,
}

impl AdminClient {
    /// Creates a client that asks these nodes in this order. Without a key the nodes respond only to
    /// probes.
    ///
    /// # Errors
    /// If the HTTP client cannot be built; the text says why.
    pub fn new(urls: Vec<AdminUrl>, key: Option<ApiKey>) -> Result<Self, String> {
        Self::with_tls(urls, key, &ClientTls::default())
    }

    /// Creates a client for nodes that use TLS, with these certificate files.
    ///
    /// # Errors If a file cannot be used, or if neither the file nor the system names a CA; the
    /// text says which.
    pub fn with_tls(urls: Vec<AdminUrl>, key: Option<ApiKey>, tls: &ClientTls) -> Result<Self, String> {
        let tls = tls.read(urls.iter().any(AdminUrl::is_tls))?;
        Ok(Self {
            transport: Transport::new(&urls, &tls).map_err(|error| chronik_http::describe(&error))?,
            urls,
            credential: key.map(Credential::Key),
            first: Arc::default(),
            stale: Arc::default(),
            undoable: Arc::default(),
            hazards: Arc::default(),
            bound: Arc::default(),
            context: None,
        })
    }

    pub(super) fn with_credential(self, credential: Credential) -> Self {
        Self { credential: Some(credential), ..self }
    }

    /// Notes the name of the context that the addresses come from.
    #[must_use]
    pub fn in_context(self, name: &str) -> Self {
        Self { context: Some(name.to_owned()), ..self }
    }

    /// Names the cluster for a user: by its context, if any, and by the node that the next request goes to.
    pub fn cluster(&self) -> String {
        let url = self.in_order().next().map_or_default(|(_, url)| url.to_string());
        match &self.context {
            Some(name) => format!("context \"{}\" at {url}", chronik_util::screen::visible(name)),
            None => url,
        }
    }

    /// Tries one node after another until one responds. If none succeeds, an error that a node returned is
    /// preferred to the list of unreachable nodes.
    async fn question<T: DeserializeOwned>(&self, Target { path, .. }: &Target) -> Result<T, AdminError> {
        let mut rounds = Rounds::new();
        loop {
            let mut unreachable = Vec::new();
            let mut refused = None;
            for (index, url) in self.in_order() {
                match self.request(url, path, reqwest::Client::get, json, &mut rounds, false).await {
                    Reply::Received(response) => return Ok(self.note_response(index, response)),
                    Reply::NotSent(attempt) | Reply::Lost(attempt) | Reply::GatewayError(attempt) => {
                        unreachable.push(attempt);
                    }
                    Reply::Problem { url, problem } if problem.status >= 500 && problem.title != NO_TOKEN => {
                        refused = Some(AdminError::Refused { url, problem }.or_earlier(refused));
                    }
                    Reply::Problem { url, problem } => return Err(refusal(url, problem)),
                    Reply::Strange(error) => refused = Some(error.or_earlier(refused)),
                }
            }
            if !rounds.pause_before_next().await {
                return Err(refused.unwrap_or(AdminError::Unreachable(unreachable)));
            }
        }
    }

    /// Sends a change or its dry run. A change is recorded in [`Changes`].
    async fn change<B: Serialize + Sync, T: DeserializeOwned>(
        &self,
        target: &Target,
        body: &B,
    ) -> Result<T, AdminError> {
        let is_dry_run = || serde_json::to_value(body).is_ok_and(|body| body["dry_run"] == true);
        let change = target.change.clone().filter(|_| !is_dry_run()).map(Change::begin).transpose()?;
        let result = self.submit(target, body, change.is_some()).await;
        if let Some(change) = change {
            change.end(result.as_ref().err());
        }
        result
    }

    /// Sends a change to one node after the other. The next node is tried if this one cannot have made the
    /// change: the connection failed, or the node says that it did nothing.
    ///
    /// If the response was lost, the change may or may not have been applied. Changes are idempotent (to
    /// invite the same node again, or to ask for the same operation again, returns what exists), so one more
    /// node is tried. If that fails too, its error may be a consequence of the first try ("no such node",
    /// because it has been removed), so the error reports both.
    ///
    /// The error of a load balancer leaves the outcome unknown too. Only a change that is known to be idempotent
    /// is then repeated, for several [`Rounds`].
    ///
    /// After a signal, a change that no node can have applied is not sent to another.
    async fn submit<B: Serialize + Sync, T: DeserializeOwned>(
        &self,
        Target { method, path, timeout, is_idempotent, .. }: &Target,
        body: &B,
        is_change: bool,
    ) -> Result<T, AdminError> {
        let request =
            |http: &reqwest::Client, url| http.request(method.clone(), url).timeout(*timeout).json(body);
        let mut rounds = Rounds::new();
        let mut lost: Option<Attempt> = None;
        loop {
            let mut unreachable = Vec::new();
            let mut refused = None;
            for (index, url) in self.in_order() {
                let is_new_change = is_change && lost.is_none();
                let error = match self.request(url, path, request, json, &mut rounds, is_new_change).await {
                    Reply::Received(response) => return Ok(self.note_response(index, response)),
                    Reply::NotSent(attempt) => {
                        unreachable.push(attempt);
                        continue;
                    }
                    Reply::Problem { url, problem } if did_nothing(&problem) => {
                        refused = Some(AdminError::Refused { url, problem }.or_earlier(refused));
                        continue;
                    }
                    Reply::GatewayError(attempt) if *is_idempotent => {
                        lost = lost.or(Some(attempt));
                        continue;
                    }
                    Reply::GatewayError(attempt) if lost.is_none() => return Err(after(Some(attempt), None)),
                    Reply::Lost(attempt) if lost.is_none() => {
                        lost = Some(attempt);
                        continue;
                    }
                    Reply::Lost(attempt) | Reply::GatewayError(attempt) => {
                        AdminError::Unreachable(vec![attempt])
                    }
                    Reply::Problem { url, problem } => refusal(url, problem),
                    Reply::Strange(error) => error,
                };
                return Err(after(lost, Some(error)));
            }
            let may_repeat = *is_idempotent || lost.is_none();
            if !(may_repeat && rounds.pause_before_next().await) {
                let unreachable = (!unreachable.is_empty()).then_some(AdminError::Unreachable(unreachable));
                return Err(after(lost, refused.or(unreachable)));
            }
        }
    }

    /// A new change is not sent after a signal, which may also arrive while the token is refreshed.
    async fn request<T>(
        &self,
        url: &AdminUrl,
        path: &str,
        request: impl Fn(&reqwest::Client, reqwest::Url) -> RequestBuilder,
        decode: Decode<T>,
        rounds: &mut Rounds,
        is_new_change: bool,
    ) -> Reply<T> {
        let name = url.to_string();
        let route = match url.route(path) {
            Ok(route) => route,
            Err(cause) => return Reply::NotSent(Attempt { url: name, cause }),
        };
        let mut secret = self.secret(&name).await;
        let (reply, headers) = loop {
            if is_new_change && signals::received().is_some() {
                return Reply::Strange(AdminError::Interrupted);
            }
            let sent = match secret {
                Ok(secret) => secret,
                Err(problem) => return Reply::Problem { url: name, problem },
            };
            let request = sent.add_to(request(self.transport.client(url), route.clone()));
            let (mut problem, headers) = match exchange(name.clone(), request, decode).await {
                (Reply::Problem { problem, .. }, headers) => (problem, headers),
                other => break other,
            };
            if rounds.may_replace_token()
                && let Some(successor) = self.successor(&name, &sent, &problem).await.transpose()
            {
                rounds.note_replaced_token();
                secret = successor;
                continue;
            }
            sent.label(&mut problem);
            break (Reply::Problem { url: name, problem }, headers);
        };
        rounds.note(&reply, &headers);
        let header = |name| headers.get(name)?.to_str().ok();
        if let Some(ids) = header(UNDO_HEADER) {
            self.note_undoable(ids);
        }
        if let Some(hazards) = header(DESTRUCTIVE_HEADER) {
            self.note_hazards(hazards);
        }
        self.bound.fetch_or(header(BOUND_HEADER).is_some(), Ordering::Relaxed);
        reply
    }

    /// Whether a response has shown that the key or token is bound to a Kafka principal. Its lists may then be partial.
    pub fn is_bound(&self) -> bool {
        self.bound.load(Ordering::Relaxed)
    }

    /// Returns the nodes with their indexes, beginning with the node that responded last.
    fn in_order(&self) -> impl Iterator<Item = (usize, &AdminUrl)> {
        let first = self.first.load(Ordering::Relaxed);
        self.urls.iter().enumerate().cycle().skip(first).take(self.urls.len())
    }

    fn note_response<T>(&self, index: usize, response: T) -> T {
        self.first.store(index, Ordering::Relaxed);
        response
    }
}

fn did_nothing(problem: &Problem) -> bool {
    problem.status == 503 && NOTHING_DONE.contains(&problem.code)
}

fn refusal(url: String, problem: Box<Problem>) -> AdminError {
    match problem.status {
        401 | 403 => AdminError::Unauthorized { url, problem },
        _ => AdminError::Refused { url, problem },
    }
}

/// Returns the error of a failed change: that of the last try and, if a response was lost before it, that
/// loss too.
fn after(lost: Option<Attempt>, error: Option<AdminError>) -> AdminError {
    match lost {
        Some(lost) => AdminError::ResponseLost { lost, retry: error.map(Box::new) },
        None => error.unwrap_or(AdminError::Unreachable(Vec::new())),
    }
}
