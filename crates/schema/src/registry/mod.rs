//! The client of a Confluent-compatible schema registry, or of the [`cluster`]'s own. It only reads. `sources` decides what to request for a schema.
//!
//! Must never: follow a redirect, which would carry the credentials elsewhere; quote a response, which may echo them.

mod cluster;
mod sources;

use std::collections::HashMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, bail};
use chronik_common::admin::AdminClient;
use chronik_http::{ReadError, Route, root_cause};
use parking_lot::Mutex;
use reqwest::header::ACCEPT;
use reqwest::{Client, StatusCode, Url};
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};

pub(crate) use self::sources::Registered;
use crate::{Inconclusive, SchemaId};

/// The largest response, and the largest schema including its references, in bytes.
const MAX_BYTES: usize = 4 << 20;
/// How long no request is sent after all addresses have failed. Otherwise each schema id would wait for its own timeout.
const PAUSE: Duration = Duration::from_secs(30);
/// How long it is remembered that a subject is missing or unknown.
const ABSENCE_LIFETIME: Duration = Duration::from_secs(30);

/// Records outlive the soft deletion of their schemas.
const DELETED: (&str, &str) = ("deleted", "true");

/// The registry that has the schemas.
#[derive(Clone)]
pub enum RegistrySource {
    /// One with Confluent's API.
    Outside(RegistryConfig),
    /// The cluster's own, through its admin API. A cluster without one counts as having no schemas.
    Cluster {
        /// The client of the admin API.
        client: AdminClient,
        /// See [`RegistryConfig::trusts_ids`].
        trusts_ids: bool,
    },
}

impl From<RegistryConfig> for RegistrySource {
    fn from(config: RegistryConfig) -> Self {
        Self::Outside(config)
    }
}

/// How to reach a registry with Confluent's API.
#[derive(Clone)]
pub struct RegistryConfig {
    /// The addresses of its instances, separated by commas and tried in order.
    pub urls: String,
    /// For HTTP basic authentication.
    pub credentials: Option<Credentials>,
    /// The CAs that sign its certificate; no other is trusted. `None`: the system's CAs.
    pub ca_file: Option<PathBuf>,
    /// How long one request may take.
    pub timeout: Duration,
    /// Whether all bytes that start like a schema id have one, whatever the subjects suggest.
    pub trusts_ids: bool,
}

/// A user name and a password, or an API key and its secret.
#[derive(Clone)]
pub struct Credentials {
    /// The user name.
    pub user: String,
    /// The password.
    pub password: String,
}

struct Http {
    proxied: Client,
    /// For the addresses that must not pass through a proxy, if there are any.
    direct: Option<Client>,
    urls: Vec<Url>,
    credentials: Option<Credentials>,
}

enum Transport {
    Http(Http),
    Cluster(AdminClient),
}

pub(crate) struct Registry {
    transport: Transport,
    /// The last failure of all addresses, and its time.
    outage: Mutex<Option<(String, Instant)>>,
    /// The results of [`Self::has_subject`], and their times.
    subjects: Mutex<HashMap<String, (Option<bool>, Instant)>>,
    /// See [`RegistryConfig::trusts_ids`].
    pub trusts_ids: bool,
    /// Whether the sources of JSON schemas are fetched. Only encoding needs them.
    includes_json: bool,
}

/// Checks the value of [`RegistryConfig::urls`]. The error does not quote it, because it may contain a password.
pub fn check_url(urls: &str) -> Result<()> {
    parse_urls(urls).map(drop)
}

fn parse_urls(urls: &str) -> Result<Vec<Url>> {
    if urls.contains('@') {
        bail!(
            "the schema registry URL contains credentials; remove them, and use --schema-registry-user and \
                    --schema-registry-password-file"
        );
    }
    let is_usable = |url: &Url| matches!(url.scheme(), "http" | "https") && url.query().is_none();
    let parsed = urls.split(',').map(|url| Url::parse(url.trim()).ok().filter(is_usable));
    parsed
        .collect::<Option<_>>()
        .context("the schema registry URL is not valid; write it like https://registry:8081")
}

/// Returns `eu` for `.eu` and `:.eu:`. The default context has the empty name.
fn context_name(context: &str) -> &str {
    context.trim_matches(':').trim_start_matches('.')
}

fn client(config: &RegistryConfig, urls: &[Url], route: Route) -> Result<Client> {
    let trusted = match &config.ca_file {
        Some(path) => Some(chronik_tls::pem::certificates(path)?),
        // A machine without CAs can still use plain HTTP.
        None => urls.iter().all(|url| url.scheme() == "http").then(Vec::new),
    };
    let failed = |cause: String| anyhow!("cannot set up TLS: {cause}; check --schema-registry-ca-file");
    chronik_http::client(chronik_tls::https_config(trusted, None).map_err(failed)?, route)
        .timeout(config.timeout)
        .build()
        .map_err(|error| failed(root_cause(&error)))
}

impl Http {
    fn new(config: RegistryConfig) -> Result<Self> {
        let urls = parse_urls(&config.urls)?;
        if config.ca_file.is_some() && urls.iter().all(|url| url.scheme() == "http") {
            bail!(
                "the schema registry has a CA file, but its URL does not use TLS; write https://, or remove \
                        --schema-registry-ca-file"
            );
        }
        let proxied = client(&config, &urls, Route::Proxied)?;
        let direct = urls
            .iter()
            .any(|url| Route::to(url) == Route::Direct)
            .then(|| client(&config, &urls, Route::Direct));
        Ok(Self { proxied, direct: direct.transpose()?, urls, credentials: config.credentials })
    }

    async fn request<T: DeserializeOwned>(&self, url: Url, absence: Absence) -> Result<Option<T>, Failure> {
        let http = self.direct.as_ref().filter(|_| Route::to(&url) == Route::Direct).unwrap_or(&self.proxied);
        let mut request =
            http.get(url).header(ACCEPT, "application/vnd.schemaregistry.v1+json, application/json");
        if let Some(Credentials { user, password }) = &self.credentials {
            request = request.basic_auth(user, Some(password));
        }
        let response = request.send().await?;
        match response.status() {
            StatusCode::OK => {}
            StatusCode::NOT_FOUND => {
                if absence == Absence::Status || reports_absence(response).await {
                    return Ok(None);
                }
                return Err(Failure::Registry(
                    "does not have the routes of a registry; check the URL".into(),
                ));
            }
            StatusCode::UNAUTHORIZED => {
                let problem = if self.credentials.is_some() {
                    "rejected the credentials; check"
                } else {
                    "needs credentials; set"
                };
                return Err(Failure::Registry(format!(
                    "{problem} --schema-registry-user and --schema-registry-password-file"
                )));
            }
            StatusCode::FORBIDDEN => {
                return Err(Failure::Schema("denied access to the schema; check the user's rights".into()));
            }
            status if status.is_redirection() => {
                return Err(Failure::Registry(
                    "redirects the request; use the URL that it redirects to".into(),
                ));
            }
            status => {
                let why = format!("returned HTTP status {status}");
                return Err(if status.is_server_error() {
                    Failure::Registry(why)
                } else {
                    Failure::Schema(why)
                });
            }
        }
        let body = chronik_http::read_body(response, MAX_BYTES).await.map_err(|error| match error {
            ReadError::Connection(error) => error.into(),
            ReadError::TooLarge(max) => Failure::Schema(format!("sent more than {} MiB", max >> 20)),
        })?;
        serde_json::from_slice(&body)
            .map(Some)
            .map_err(|_| Failure::Schema("sent something other than a schema; check the URL".into()))
    }
}

impl Registry {
    pub fn new(source: RegistrySource) -> Result<Self> {
        let (trusts_ids, transport) = match source {
            RegistrySource::Outside(config) => (config.trusts_ids, Transport::Http(Http::new(config)?)),
            RegistrySource::Cluster { client, trusts_ids } => (trusts_ids, Transport::Cluster(client)),
        };
        Ok(Self {
            transport,
            outage: Mutex::default(),
            subjects: Mutex::default(),
            trusts_ids,
            includes_json: false,
        })
    }

    /// Whether it is the cluster's own, which the user has not asked for.
    pub fn is_implicit(&self) -> bool {
        matches!(self.transport, Transport::Cluster(_))
    }

    pub fn include_json_schemas(&mut self) {
        self.includes_json = true;
    }

    /// Returns the id of a version, by default the latest. `None`: the registry reports that it has no such version.
    pub async fn id_of_version(&self, subject: &str, version: Option<u32>) -> Result<Option<SchemaId>> {
        #[derive(Deserialize)]
        struct Version {
            id: i32,
        }
        let version = version.map_or_else(|| "latest".to_owned(), |number| number.to_string());
        if let Transport::Cluster(client) = &self.transport {
            let found = self.list(client, &[("subject", subject.to_owned()), ("version", version)]).await?;
            return Ok(found.first().map(|version| SchemaId::Number(version.id)));
        }
        let path = ["subjects", subject, "versions", &version];
        let found = self.try_addresses::<Version>(&path, &[], Absence::Reported).await;
        Ok(found.map_err(Failure::into_error)?.map(|version| SchemaId::Number(version.id)))
    }

    /// Whether a subject exists, or has existed; `None` if the registry does not report it.
    pub async fn has_subject(&self, subject: String) -> Option<bool> {
        let previous = self.subjects.lock().get(&subject).copied();
        if let Some((exists, since)) = previous
            && (exists == Some(true) || since.elapsed() < ABSENCE_LIFETIME)
        {
            return exists;
        }
        let exists = if let Transport::Cluster(client) = &self.transport {
            self.stored_version(client, &subject, "latest".to_owned()).await.map(|found| found.is_some())
        } else {
            let path = ["subjects", &subject, "versions"];
            self.get_optional::<Vec<IgnoredAny>>(&path, &[DELETED]).await.map(|versions| versions.is_some())
        };
        let exists = exists.ok().or_else(|| previous.and_then(|(exists, _)| exists));
        self.subjects.lock().insert(subject, (exists, Instant::now()));
        exists
    }

    /// Returns the context that the URL selects with `/contexts/.NAME`, without its dot.
    fn url_context(&self) -> Option<&str> {
        let Transport::Http(http) = &self.transport else { return None };
        let (_, name) = http.urls.first()?.path().trim_end_matches('/').rsplit_once("/contexts/")?;
        Some(context_name(name))
    }

    fn is_down(&self) -> bool {
        self.outage.lock().as_ref().is_some_and(|(_, since)| since.elapsed() < PAUSE)
    }

    /// Returns `None` for status 404. If all addresses fail, no request is sent for [`PAUSE`].
    async fn get<T: DeserializeOwned>(&self, path: &[&str], query: &[(&str, &str)]) -> Result<Option<T>> {
        self.try_addresses(path, query, Absence::Status).await.map_err(|failure| {
            if let Failure::Registry(error) = &failure {
                *self.outage.lock() = Some((error.clone(), Instant::now()));
            }
            failure.into_error()
        })
    }

    /// Like [`Self::get`], for a route that a registry may lack or restrict. Its failure does not delay other requests.
    async fn get_optional<T: DeserializeOwned>(
        &self,
        path: &[&str],
        query: &[(&str, &str)],
    ) -> Result<Option<T>> {
        self.try_addresses(path, query, Absence::Status).await.map_err(Failure::into_error)
    }

    fn check_not_paused(&self) -> Result<(), Failure> {
        match &*self.outage.lock() {
            // This is no new failure of the registry, so it does not extend the pause.
            Some((error, since)) if since.elapsed() < PAUSE => Err(Failure::Schema(error.clone())),
            _ => Ok(()),
        }
    }

    async fn try_addresses<T: DeserializeOwned>(
        &self,
        path: &[&str],
        query: &[(&str, &str)],
        absence: Absence,
    ) -> Result<Option<T>, Failure> {
        let Transport::Http(http) = &self.transport else { return Ok(None) };
        self.check_not_paused()?;
        let mut error = String::new();
        for base in &http.urls {
            let mut url = base.clone();
            if let Ok(mut segments) = url.path_segments_mut() {
                segments.pop_if_empty().extend(path);
            }
            for (name, value) in query {
                url.query_pairs_mut().append_pair(name, value);
            }
            let failure = |why: &str| format!("the schema registry at {base} {why}");
            match http.request(url, absence).await {
                Ok(response) => return Ok(response),
                Err(Failure::Schema(why)) => return Err(Failure::Schema(failure(&why))),
                Err(Failure::Registry(why)) => error = failure(&why),
            }
        }
        Err(Failure::Registry(error))
    }
}

/// What shows that the registry lacks something.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Absence {
    /// Status 404.
    Status,
    /// An error code of the registry. A wrong URL gets the status too.
    Reported,
}

async fn reports_absence(response: reqwest::Response) -> bool {
    #[derive(Deserialize)]
    struct Problem {
        error_code: u32,
    }
    let Ok(body) = chronik_http::read_body(response, MAX_BYTES).await else { return false };
    serde_json::from_slice(&body).is_ok_and(|problem: Problem| problem.error_code / 100 == 404)
}

/// Why a request failed. For one address, the text is the end of a sentence about the registry.
enum Failure {
    /// Other schemas may still be available.
    Schema(String),
    /// Any request to this address would fail.
    Registry(String),
}

impl Failure {
    fn into_error(self) -> anyhow::Error {
        let (Self::Schema(why) | Self::Registry(why)) = self;
        Inconclusive(why).into()
    }
}

impl From<reqwest::Error> for Failure {
    fn from(error: reqwest::Error) -> Self {
        let cause = root_cause(&error);
        Self::Registry(if error.is_timeout() {
            "did not respond in time; check the URL or --schema-registry-timeout".into()
        } else if cause.contains("certificate") {
            format!("is not trusted: {cause}; check --schema-registry-ca-file")
        } else {
            format!("cannot be reached: {cause}; check the URL")
        })
    }
}
