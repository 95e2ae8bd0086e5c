//! Checks the tokens of Kafka clients or of the admin API, using the issuers' public keys. The keys are read or
//! fetched again while the node runs, because issuers change them.
//!
//! Must never: drop the known keys because new ones cannot be had.

use std::collections::VecDeque;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;
use std::time::Duration;

use anyhow::anyhow;
use chronik_config::OAuthBearerConfig;
use chronik_http::download;
use chronik_sasl::SaslError;
use chronik_sasl::oauthbearer::{Claims, Holder, KeySet};
use chronik_status::TokenKeysReport;
use chronik_util::now_ms;
use parking_lot::Mutex;
use tokio::io::AsyncReadExt;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{error, info};

use crate::base::tasks::{Task, Tasks};

/// The largest set of keys that is read or fetched, in bytes.
const LARGEST: usize = 1 << 20;
/// How long fetching the keys from an address may take.
const TIMEOUT: Duration = Duration::from_secs(10);
/// How often the keys are read from a file.
const FILE_INTERVAL: Duration = Duration::from_secs(1);
/// How often the keys are fetched from an address (`sasl.oauthbearer.jwks.endpoint.refresh.ms`).
const ADDRESS_INTERVAL: Duration = Duration::from_hours(1);
/// The least time between two attempts, however many tokens with unknown keys clients send.
const PAUSE: Duration = Duration::from_secs(10);
/// How long a token with an unknown key waits for new keys. Under pressure, a login may take only ten seconds.
const REFRESH_WAIT: Duration = Duration::from_secs(5);
/// The most tokens with unknown keys whose arrival is remembered.
const MAX_ARRIVALS: usize = 256;

/// Checks tokens.
pub struct Tokens {
    config: OAuthBearerConfig,
    /// `None` until the keys have been read for the first time.
    keys: Mutex<Option<Arc<KeySet>>>,
    /// Notified when a client shows a token whose key is not known: the issuer may have new keys.
    unknown: Notify,
    /// The hashes of the last such tokens, and when each first arrived.
    arrivals: Mutex<VecDeque<(u64, Instant)>>,
    /// When the last successful attempt to read the keys began.
    refreshed: watch::Sender<Option<Instant>>,
    /// Why the last attempt failed; `None` if it succeeded.
    error: Mutex<Option<String>>,
}

impl Tokens {
    /// Knows no keys until it [runs](Self::run).
    pub fn new(config: OAuthBearerConfig) -> Self {
        Self {
            config,
            keys: Mutex::default(),
            unknown: Notify::new(),
            arrivals: Mutex::default(),
            refreshed: watch::Sender::new(None),
            error: Mutex::default(),
        }
    }

    /// Reports the last attempt to read the keys, if it failed.
    pub fn failure(&self) -> Option<TokenKeysReport> {
        let error = self.error.lock().clone()?;
        Some(TokenKeysReport { error, has_keys: self.keys.lock().is_some() })
    }

    /// Checks the token of a Kafka client, and returns whose it is.
    pub async fn holder(&self, token: &str) -> Result<Holder, SaslError> {
        self.verify(token, REFRESH_WAIT).await.map(|(holder, _)| holder)
    }

    /// Checks a token. The issuer may have rotated its keys, so a token with an unknown key is rejected only by keys
    /// that were read after it first arrived. It waits at most `wait` for them.
    pub async fn verify(&self, token: &str, wait: Duration) -> Result<(Holder, Claims), SaslError> {
        let arrived = Instant::now();
        match self.check(token) {
            Err(SaslError::UnknownKey) => self.unknown.notify_one(),
            checked => return checked,
        }
        let first_arrived = self.first_arrival(token, arrived);
        let mut refreshed = self.refreshed.subscribe();
        let _ = timeout(wait, refreshed.wait_for(|began| *began >= Some(arrived))).await;
        let is_fresh = *refreshed.borrow() >= Some(first_arrived);
        match self.check(token) {
            Err(SaslError::UnknownKey) if !is_fresh => Err(SaslError::KeysNotRefreshed),
            checked => checked,
        }
    }

    /// A client that repeats its request must get a verdict, even if the keys are only ever read between its attempts.
    fn first_arrival(&self, token: &str, now: Instant) -> Instant {
        let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one(token);
        let mut arrivals = self.arrivals.lock();
        if let Some((_, first)) = arrivals.iter().find(|(known, _)| *known == hash) {
            return *first;
        }
        arrivals.truncate(MAX_ARRIVALS - 1);
        arrivals.push_front((hash, now));
        now
    }

    fn check(&self, token: &str) -> Result<(Holder, Claims), SaslError> {
        let keys = self.keys.lock().clone().ok_or(SaslError::NoKeys)?;
        self.config.rules.check_with_claims(token, &keys, Duration::from_millis(now_ms().unsigned_abs()))
    }

    /// Keeps the keys up to date with the file or the address. Returns after the first attempt to get them, even if that
    /// has failed.
    pub async fn start(self: &Arc<Self>, tasks: &Tasks) {
        let attempted = CancellationToken::new();
        let service = (self.clone(), attempted.clone());
        tasks.spawn("token keys", &service, |(tokens, attempted), task| {
            let mut first_attempt = Some(attempted.drop_guard());
            let url = tokens.config.keys.clone();
            tokens.run(task, move |task, renewed| {
                drop(first_attempt.take());
                task.record_reported(renewed);
                if let Err(cause) = renewed {
                    error!(%url, cause, "cannot read the keys for tokens; the ones already known stay in use");
                }
            })
        });
        attempted.cancelled().await;
    }

    /// Like [`Self::start`], for the admin API. It returns at once, because API keys must work without the issuer.
    /// Failures are reported as those of any other task.
    pub fn start_for_admins(self: &Arc<Self>, issuer: Option<&str>, tasks: &Tasks) {
        let name = format!("admin token keys{}", issuer.map_or_default(|name| format!(" of {name}")));
        tasks.spawn(&name, self, |tokens, task| {
            let url = tokens.config.keys.clone();
            tokens.run(task, move |task, renewed| {
                task.record(
                    renewed.map_err(|cause| format!("cannot read oidc.jwks_endpoint_url {url}: {cause}")),
                );
            })
        });
    }

    /// `report` gets the result of each attempt.
    async fn run(self: Arc<Self>, task: Task, mut report: impl FnMut(&Task, Result<(), &str>)) {
        let is_file = self.config.keys.scheme() == "file";
        let mut known = Vec::new();
        loop {
            let renewed = self.renew(&mut known).await;
            report(&task, renewed.as_ref().copied().map_err(String::as_str));
            let interval = match renewed {
                Ok(()) if is_file => FILE_INTERVAL,
                Ok(()) => ADDRESS_INTERVAL,
                Err(_) => PAUSE,
            };
            let on_demand = async {
                sleep(PAUSE).await;
                self.unknown.notified().await;
            };
            tokio::select! {
                () = sleep(interval) => {}
                () = on_demand => {}
            }
        }
    }

    /// Reads the keys again. `known` is the text that the current keys were parsed from.
    async fn renew(&self, known: &mut Vec<u8>) -> Result<(), String> {
        let loaded = self.load(known).await.map_err(|error| error.to_string());
        *self.error.lock() = loaded.clone().err();
        loaded
    }

    async fn load(&self, known: &mut Vec<u8>) -> anyhow::Result<()> {
        let began = Instant::now();
        let text = read(&self.config).await?;
        if known.is_empty() || text != *known {
            let keys = KeySet::parse(&text)?;
            *self.keys.lock() = Some(Arc::new(keys));
            info!(url = %self.config.keys, "the keys for tokens have been read");
            *known = text;
        }
        self.refreshed.send_replace(Some(began));
        Ok(())
    }
}

async fn read(OAuthBearerConfig { keys: url, ca_file, .. }: &OAuthBearerConfig) -> anyhow::Result<Vec<u8>> {
    if url.scheme() != "file" {
        return Ok(download(url, ca_file.as_deref(), TIMEOUT, LARGEST).await?);
    }
    let path = url.to_file_path().map_err(|()| anyhow!("the URL is not a local file path"))?;
    let file = tokio::fs::File::open(&path).await?;
    let mut text = Vec::new();
    let read = file.take(LARGEST as u64 + 1).read_to_end(&mut text).await;
    match read? {
        size if size > LARGEST => Err(anyhow!("it is larger than {LARGEST} bytes")),
        _ => Ok(text),
    }
}

#[cfg(test)]
mod tests {
    use chronik_sasl::oauthbearer::TokenRules;

    use super::*;

    /// The example of RFC 7515, appendix A.3, and its key. "Expired" is never reported for a token whose key
    /// is unknown.
    const TOKEN: &str = "eyJhbGciOiJFUzI1NiJ9.eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ.DtEhU3ljbEg8L38VWAfUAqOyKAM6-Xx-F4GawxaepmXFCgfTjDxw5djxLa8ISlSApmWQxfKTUJqPP3-Kg6NU1Q";
    const KEYS: &str = r#"{"keys": [{"kty": "EC", "crv": "P-256", "x": "f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU", "y": "x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0"}]}"#;
    const KNOWN: SaslError = SaslError::Token("it has expired");

    fn with_keys_in(path: &std::path::Path) -> Tokens {
        let rules = TokenRules { issuer: None, audiences: Vec::new(), name_claim: "sub".into() };
        let keys = reqwest::Url::from_file_path(path).unwrap();
        Tokens::new(OAuthBearerConfig { keys, ca_file: None, rules })
    }

    #[tokio::test]
    async fn keys_are_read_again_and_kept_while_there_are_no_new_ones() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("jwks.json");
        let tokens = with_keys_in(&path);
        let mut known = Vec::new();
        assert!(tokens.renew(&mut known).await.unwrap_err().starts_with("No such file"));
        assert_eq!(tokens.check(TOKEN), Err(SaslError::NoKeys));
        std::fs::write(&path, "").unwrap();
        let error = tokens.renew(&mut known).await.unwrap_err();
        assert_eq!(tokens.failure(), Some(TokenKeysReport { error, has_keys: false }));

        std::fs::write(&path, KEYS).unwrap();
        assert_eq!(tokens.renew(&mut known).await, Ok(()));
        assert_eq!(tokens.check(TOKEN), Err(KNOWN));
        for (text, why) in [("half of it", "it is not a JWK set"), (&"x".repeat(LARGEST + 1), "it is larger")]
        {
            std::fs::write(&path, text).unwrap();
            assert!(tokens.renew(&mut known).await.unwrap_err().starts_with(why));
            assert!(tokens.failure().unwrap().has_keys);
            assert_eq!(tokens.check(TOKEN), Err(KNOWN));
        }

        std::fs::write(&path, KEYS.replace("f83OJ3D2", "f83OJ3D3")).unwrap();
        assert_eq!(tokens.renew(&mut known).await, Ok(()));
        assert_eq!(tokens.check(TOKEN), Err(SaslError::UnknownKey));
        assert_eq!(tokens.failure(), None);
    }

    #[tokio::test]
    async fn a_token_with_a_new_key_waits_for_the_refresh() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("jwks.json");
        let tokens = with_keys_in(&path);
        let (old_keys, mut known) = (KEYS.replace("f83OJ3D2", "f83OJ3D3"), Vec::new());
        std::fs::write(&path, &old_keys).unwrap();
        tokens.renew(&mut known).await.unwrap();

        for (published, expected) in [(&*old_keys, SaslError::UnknownKey), (KEYS, KNOWN)] {
            std::fs::write(&path, published).unwrap();
            let refresh = async {
                tokens.unknown.notified().await;
                tokens.renew(&mut known).await.unwrap();
            };
            assert_eq!(tokio::join!(tokens.holder(TOKEN), refresh).0, Err(expected));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_token_is_rejected_by_keys_that_were_read_between_two_of_its_attempts() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("jwks.json");
        std::fs::write(&path, KEYS.replace("f83OJ3D2", "f83OJ3D3")).unwrap();
        let tokens = with_keys_in(&path);
        for expected in [SaslError::KeysNotRefreshed, SaslError::UnknownKey] {
            tokens.renew(&mut Vec::new()).await.unwrap();
            sleep(FILE_INTERVAL).await;
            assert_eq!(tokens.holder(TOKEN).await, Err(expected));
        }
        let other = TOKEN.replace("DtEh", "DtEi");
        assert_eq!(tokens.holder(&other).await, Err(SaslError::KeysNotRefreshed));
    }
}
