//! The client of a Confluent-compatible schema registry. It only reads.
//!
//! Must never: follow a redirect, which would carry the credentials elsewhere; quote a response, which may echo them.

use std::collections::HashSet;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, bail};
use chronik_http::{ReadError, Route, root_cause};
use parking_lot::Mutex;
use reqwest::header::ACCEPT;
use reqwest::{Client, StatusCode, Url};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::schema::{Format, Source};
use crate::{SchemaId, protobuf};

/// The largest response, and the largest schema including its references, in bytes.
const MAX_BYTES: usize = 4 << 20;
/// How many other schemas one may refer to, directly or indirectly.
const MAX_REFERENCES: usize = 256;
/// How long no request is sent after all addresses have failed. Otherwise each schema id would wait for its own timeout.
const PAUSE: Duration = Duration::from_secs(30);

/// Records outlive the soft deletion of their schemas.
const DELETED: (&str, &str) = ("deleted", "true");

/// How to reach a registry.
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
}

/// A user name and a password, or an API key and its secret.
#[derive(Clone)]
pub struct Credentials {
    /// The user name.
    pub user: String,
    /// The password.
    pub password: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Response {
    schema: String,
    /// Begins with `:.CONTEXT:` outside the default context.
    subject: Option<String>,
    schema_type: Option<String>,
    references: Option<Vec<Reference>>,
}

#[derive(Deserialize)]
struct SubjectVersion {
    subject: String,
}

#[derive(Deserialize)]
struct Reference {
    name: String,
    subject: String,
    version: i32,
}

pub(crate) struct Registry {
    http: Client,
    /// For the addresses that must not pass through a proxy, if there are any.
    direct: Option<Client>,
    urls: Vec<Url>,
    credentials: Option<Credentials>,
    /// The last failure of all addresses, and its time.
    outage: Mutex<Option<(String, Instant)>>,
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

impl Registry {
    pub fn new(config: RegistryConfig) -> Result<Self> {
        let urls = parse_urls(&config.urls)?;
        if config.ca_file.is_some() && urls.iter().all(|url| url.scheme() == "http") {
            bail!(
                "the schema registry has a CA file, but its URL does not use TLS; write https://, or remove \
                        --schema-registry-ca-file"
            );
        }
        let http = client(&config, &urls, Route::Proxied)?;
        let direct = urls
            .iter()
            .any(|url| Route::to(url) == Route::Direct)
            .then(|| client(&config, &urls, Route::Direct));
        let direct = direct.transpose()?;
        Ok(Self { http, direct, urls, credentials: config.credentials, outage: Mutex::default() })
    }

    /// Fetches a schema and those that it refers to. Each source follows its references, so the schema itself is the last.
    pub async fn fetch(&self, id: SchemaId, subject: &str) -> Result<(Format, Vec<Source>)> {
        let root = match id {
            SchemaId::Guid(guid) => self.get(&["schemas", "guids", &guid.to_string()], &[]).await?,
            SchemaId::Number(number) => self.get_by_id(&number.to_string(), subject).await?,
        };
        let root: Response = root.with_context(|| format!("the schema registry has no schema {id}"))?;
        let format = match root.schema_type.as_deref() {
            None | Some("AVRO") => Format::Avro,
            Some("PROTOBUF") => Format::Protobuf,
            Some("JSON") => return Ok((Format::Json, Vec::new())),
            Some(_) => bail!("the schema is not Avro, Protobuf or JSON Schema"),
        };

        let (mut sources, mut seen, mut bytes) = (Vec::new(), HashSet::new(), root.size());
        let mut pending = vec![root.into_pending(String::new())];
        while let Some((_, references)) = pending.last_mut() {
            let Some(Reference { name, subject, version }) = references.next() else {
                sources.extend(pending.pop().map(|(source, _)| source));
                continue;
            };
            if (format == Format::Protobuf && protobuf::is_built_in(&name)) || !seen.insert(name.clone()) {
                continue;
            }
            if seen.len() > MAX_REFERENCES {
                bail!("the schema has more than {MAX_REFERENCES} references");
            }
            let version = if version == -1 { "latest".to_owned() } else { version.to_string() };
            let found: Option<Response> =
                self.get(&["subjects", &subject, "versions", &version], &[DELETED]).await?;
            let found = found.with_context(|| format!("the schema refers to version {version} of subject {subject}, which the registry does not have"))?;
            bytes += found.size();
            if bytes > MAX_BYTES {
                bail!("the schema and its references exceed {} MiB", MAX_BYTES >> 20);
            }
            pending.push(found.into_pending(name));
        }
        Ok((format, sources))
    }

    async fn get_by_id(&self, id: &str, subject: &str) -> Result<Option<Response>> {
        let (path, query) = (["schemas", "ids", id], ("subject", subject));
        let Some(mut schema): Option<Response> = self.get(&path, &[query]).await? else {
            // The producer may name its subjects after records instead of topics.
            return self.get(&path, &[]).await;
        };
        // Before version 8.0, Confluent's registry does not say in which context it has found the schema.
        if schema.subject.is_none()
            && schema.references.iter().flatten().any(|it| !it.subject.starts_with(":."))
        {
            match self
                .get::<Vec<SubjectVersion>>(&["schemas", "ids", id, "versions"], &[query, DELETED])
                .await
            {
                Ok(versions) => schema.subject = versions.into_iter().flatten().next().map(|it| it.subject),
                // The route may be missing or forbidden. That matters only if there are contexts.
                Err(error) => {
                    let contexts = self.get::<Vec<String>>(&["contexts"], &[]).await;
                    if self.is_down()
                        || contexts.is_ok_and(|all| all.into_iter().flatten().any(|name| name != "."))
                    {
                        bail!("the context of its references is unknown: {error}");
                    }
                }
            }
        }
        Ok(Some(schema))
    }

    fn is_down(&self) -> bool {
        self.outage.lock().as_ref().is_some_and(|(_, since)| since.elapsed() < PAUSE)
    }

    /// Returns `None` for status 404.
    async fn get<T: DeserializeOwned>(&self, path: &[&str], query: &[(&str, &str)]) -> Result<Option<T>> {
        if let Some((error, since)) = &*self.outage.lock()
            && since.elapsed() < PAUSE
        {
            bail!("{error}");
        }
        let mut error = String::new();
        for base in &self.urls {
            let mut url = base.clone();
            if let Ok(mut segments) = url.path_segments_mut() {
                segments.pop_if_empty().extend(path);
            }
            for (name, value) in query {
                url.query_pairs_mut().append_pair(name, value);
            }
            let failure = |why: &str| format!("the schema registry at {base} {why}");
            match self.request(url).await {
                Ok(response) => return Ok(response),
                Err(Failure::Schema(why)) => bail!(failure(&why)),
                Err(Failure::Registry(why)) => error = failure(&why),
            }
        }
        *self.outage.lock() = Some((error.clone(), Instant::now()));
        Err(anyhow!(error))
    }

    async fn request<T: DeserializeOwned>(&self, url: Url) -> Result<Option<T>, Failure> {
        let http = self.direct.as_ref().filter(|_| Route::to(&url) == Route::Direct).unwrap_or(&self.http);
        let mut request =
            http.get(url).header(ACCEPT, "application/vnd.schemaregistry.v1+json, application/json");
        if let Some(Credentials { user, password }) = &self.credentials {
            request = request.basic_auth(user, Some(password));
        }
        let response = request.send().await?;
        match response.status() {
            StatusCode::OK => {}
            StatusCode::NOT_FOUND => return Ok(None),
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

impl Response {
    /// The prefix of the subjects in the schema's context.
    fn context(&self) -> &str {
        let subject = self.subject.as_deref().unwrap_or_default();
        let end = subject.strip_prefix(":.").and_then(|rest| rest.find(':'));
        end.map_or("", |end| &subject[..end + ":.:".len()])
    }

    fn size(&self) -> usize {
        let references = self.references.iter().flatten();
        self.schema.len()
            + self.context().len()
            + references.map(|one| size_of::<Reference>() + one.name.len() + one.subject.len()).sum::<usize>()
    }

    /// A reference without a context is in that of the schema.
    fn into_pending(self, name: String) -> (Source, impl Iterator<Item = Reference>) {
        let context = self.context().to_owned();
        let qualify = move |mut reference: Reference| {
            if !reference.subject.starts_with(":.") {
                reference.subject.insert_str(0, &context);
            }
            reference
        };
        (Source { name, text: self.schema }, self.references.into_iter().flatten().map(qualify))
    }
}

/// Why a request failed, as the end of a sentence about the registry.
enum Failure {
    /// Other schemas may still be available.
    Schema(String),
    /// Any request to this address would fail.
    Registry(String),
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
