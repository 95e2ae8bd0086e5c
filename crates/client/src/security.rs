//! Connects to a Kafka port that is secured by TLS or SASL.
//!
//! Must never: send the password to anything but that Kafka cluster, or put a secret into an error.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use chronik_sasl::ScramMechanism;
use chronik_sasl::scram::client::ClientLogin;
use chronik_util::blocking;
use futures::future::BoxFuture;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{
    ApiKey, ApiVersionsRequest, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest,
};
use kafka_protocol::protocol::StrBytes;
use ring::rand::{SecureRandom, SystemRandom};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsConnector;

use crate::connection::connect;
use crate::{Caller, Connection, Dialer, Failure};

/// The percentage of a SASL session after which the client authenticates again.
const SESSION_USED: u32 = 80;
/// Ends each part of an OAUTHBEARER message (RFC 7628).
const SEPARATOR: &str = "\x01";
const MECHANISMS: [(&str, Option<ScramMechanism>); 3] = [
    ("SCRAM-SHA-512", Some(ScramMechanism::Sha512)),
    ("SCRAM-SHA-256", Some(ScramMechanism::Sha256)),
    ("PLAIN", None),
];

/// How connections are opened.
#[derive(Clone, Default)]
pub struct Security {
    /// `None`: without encryption.
    pub tls: Option<Tls>,
    /// `None`: without SASL.
    pub login: Option<Login>,
    /// `None`: over TCP.
    pub dialer: Option<Dialer>,
    /// Replaces `tls` and `login`.
    pub provider: Option<Arc<dyn SecurityProvider>>,
}

/// The TLS settings and the credentials for one connection.
pub type Credentials = (Option<Tls>, Option<Login>);

/// Supplies credentials that change over time, or that only some brokers may receive.
pub trait SecurityProvider: Send + Sync {
    /// Returns the credentials for a broker. After an error, the broker is not contacted.
    fn provide<'a>(&'a self, address: &'a str) -> BoxFuture<'a, Result<Credentials>>;
    /// Notes that a broker has rejected them.
    fn rejected(&self);
}

/// The client's side of TLS.
#[derive(Clone)]
pub struct Tls(TlsConnector);

/// SASL credentials.
#[derive(Clone)]
pub struct Login {
    name: &'static str,
    exchange: Exchange,
}

#[derive(Clone)]
enum Exchange {
    Plain { message: String },
    Scram { mechanism: ScramMechanism, user: String, password: String },
    Bearer { message: String },
}

impl Tls {
    /// Trusts these CAs, or else the system's, and presents the client certificate if there is one.
    ///
    /// # Errors
    /// What is wrong with the certificates or the key.
    pub fn new(
        authorities: Option<Vec<CertificateDer<'static>>>,
        identity: Option<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>)>,
    ) -> Result<Self> {
        let config = chronik_tls::broker_config(authorities, identity).map_err(anyhow::Error::msg)?;
        Ok(Self(Arc::new(config).into()))
    }

    /// Like [`Tls::new`], from PEM text. `identity` is a certificate and its private key.
    ///
    /// # Errors
    /// What is wrong with the certificates or the key.
    pub fn from_pem(authorities: Option<&str>, identity: Option<(&str, &str)>) -> Result<Self> {
        let roots = |pem| certificates(pem, "CA certificate");
        let pair = |(certificate, key): (&str, &str)| {
            let key = PrivateKeyDer::from_pem_slice(key.as_bytes());
            let key = key.map_err(|_| anyhow!("the private key is not in PEM format"))?;
            anyhow::Ok((certificates(certificate, "client certificate")?, key))
        };
        Self::new(authorities.map(roots).transpose()?, identity.map(pair).transpose()?)
    }
}

fn certificates(pem: &str, what: &str) -> Result<Vec<CertificateDer<'static>>> {
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.as_bytes()).collect();
    found.ok().filter(|found| !found.is_empty()).with_context(|| format!("the {what} is not in PEM format"))
}

impl Security {
    /// Opens a connection, and logs in if a user was named.
    pub async fn open(&self, address: &str, caller: Caller) -> Result<Connection, Failure> {
        Ok(self.open_session(address, caller).await?.0)
    }

    /// Like [`Security::open`]. Also returns when the connection should be replaced, if its session expires.
    pub(crate) async fn open_session(
        &self,
        address: &str,
        caller: Caller,
    ) -> Result<(Connection, Option<Instant>), Failure> {
        let Some(provider) = &self.provider else { return self.establish(address, caller).await };
        let (tls, login) =
            provider.provide(address).await.map_err(|error| Failure::Credentials(error.to_string()))?;
        let provided = Self { tls, login, dialer: self.dialer.clone(), provider: None };
        provided.establish(address, caller).await.map_err(|failure| match failure {
            Failure::AuthenticationFailed(_) => {
                provider.rejected();
                Failure::Credentials(failure.to_string())
            }
            Failure::Tls | Failure::Untrusted(_) => Failure::Credentials(failure.to_string()),
            other => other,
        })
    }

    fn establish<'a>(
        &'a self,
        address: &'a str,
        caller: Caller,
    ) -> BoxFuture<'a, Result<(Connection, Option<Instant>), Failure>> {
        Box::pin(async move {
            let stream = connect(address, self.dialer.as_ref(), caller).await?;
            let mut connection = match &self.tls {
                Some(Tls(tls)) => {
                    let host =
                        address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']']);
                    let name = ServerName::try_from(host.to_owned())
                        .map_err(|error| Failure::Untrusted(error.to_string()))?;
                    let shaken = timeout(caller.patience, tls.connect(name, stream)).await;
                    let stream = shaken.map_err(|_| Failure::Late(caller.patience))?;
                    let stream = stream.map_err(|error| {
                        let cause = error.get_ref().and_then(|cause| cause.downcast_ref());
                        Failure::Untrusted(cause.map_or_else(|| error.to_string(), chronik_tls::explain))
                    })?;
                    Connection::over(Box::new(stream), caller)
                }
                None => Connection::over(stream, caller),
            };
            let Some(login) = &self.login else { return Ok((connection, None)) };
            let start = Instant::now();
            let lifetime = login.log_in(&mut connection).await?;
            Ok((connection, lifetime.and_then(|lifetime| start.checked_add(lifetime / 100 * SESSION_USED))))
        })
    }
}

impl Login {
    /// Creates a login. `mechanism` is Kafka's name for it.
    ///
    /// # Errors
    /// The mechanism is not supported.
    pub fn new(mechanism: &str, user: String, password: String) -> Result<Self> {
        let known = MECHANISMS.into_iter().find(|(name, _)| name.eq_ignore_ascii_case(mechanism));
        let (name, scram) =
            known.context("the SASL mechanism must be SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN")?;
        let exchange = match scram {
            Some(mechanism) => Exchange::Scram { mechanism, user, password },
            None => Exchange::Plain { message: format!("\0{user}\0{password}") },
        };
        Ok(Self { name, exchange })
    }

    /// Creates an OAUTHBEARER login, with SASL extensions (KIP-342).
    ///
    /// # Errors
    /// The token or an extension cannot be sent.
    pub fn bearer(token: &str, extensions: &[(String, String)]) -> Result<Self> {
        let consists_of =
            |text: &str, class: fn(&u8) -> bool| !text.is_empty() && text.as_bytes().iter().all(class);
        if !consists_of(token, u8::is_ascii_graphic) {
            bail!("the token is empty, or has invalid characters");
        }
        let mut parts = vec!["n,,".to_owned(), format!("auth=Bearer {token}")];
        for (name, value) in extensions {
            if name == "auth"
                || !consists_of(name, u8::is_ascii_alphabetic)
                || value.contains(char::is_control)
            {
                bail!("the extension {name} needs a name of letters other than auth, and a printable value");
            }
            parts.push(format!("{name}={value}"));
        }
        let message = parts.join(SEPARATOR) + SEPARATOR + SEPARATOR;
        Ok(Self { name: "OAUTHBEARER", exchange: Exchange::Bearer { message } })
    }

    /// Authenticates. With a token, returns the lifetime of the session if the broker limits it (KIP-368).
    async fn log_in(&self, connection: &mut Connection) -> Result<Option<Duration>, Failure> {
        match &self.exchange {
            Exchange::Plain { message } => {
                self.handshake(connection).await?;
                sasl_exchange(connection, message.clone()).await.map(|_| None)
            }
            Exchange::Scram { mechanism, user, password } => {
                self.handshake(connection).await?;
                Self::prove(connection, *mechanism, user, password.clone()).await.map(|()| None)
            }
            Exchange::Bearer { message } => self.present_token(connection, message.clone()).await,
        }
    }

    async fn present_token(
        &self,
        connection: &mut Connection,
        message: String,
    ) -> Result<Option<Duration>, Failure> {
        let offers = connection.call(0, &ApiVersionsRequest::default()).await?.api_keys;
        let offer = offers.iter().find(|offer| offer.api_key == ApiKey::SaslAuthenticate as i16);
        let version = offer.map_or(0, |offer| offer.max_version.clamp(0, 1));
        self.handshake(connection).await?;
        let response = authenticate(connection, version, message).await?;
        if !response.auth_bytes.is_empty() {
            // The broker has sent an error, and fails the exchange once the client acknowledges it.
            authenticate(connection, version, SEPARATOR.to_owned()).await?;
            return Err(Failure::AuthenticationFailed("the broker rejected the token".into()));
        }
        Ok(u64::try_from(response.session_lifetime_ms).ok().filter(|ms| *ms > 0).map(Duration::from_millis))
    }

    async fn handshake(&self, connection: &mut Connection) -> Result<(), Failure> {
        let name = self.name;
        let request = SaslHandshakeRequest::default().with_mechanism(StrBytes::from_static_str(name));
        let response = connection.call(1, &request).await?;
        match ResponseError::try_from_code(response.error_code) {
            None => {}
            Some(ResponseError::UnsupportedSaslMechanism) => {
                let offered: Vec<_> = response.mechanisms.iter().map(StrBytes::as_str).collect();
                return Err(Failure::AuthenticationFailed(format!(
                    "{name} is not enabled; the broker offers {}",
                    offered.join(", ")
                )));
            }
            Some(ResponseError::IllegalSaslState) => {
                return Err(Failure::AuthenticationFailed("this port does not use authentication".into()));
            }
            Some(error) => return Err(Failure::AuthenticationFailed(format!("{error:?}"))),
        }
        Ok(())
    }

    async fn prove(
        connection: &mut Connection,
        mechanism: ScramMechanism,
        user: &str,
        password: String,
    ) -> Result<(), Failure> {
        let login_failed = |why: &str| Failure::AuthenticationFailed(why.to_owned());
        let mut nonce = [0; 16];
        SystemRandom::new()
            .fill(&mut nonce)
            .map_err(|_| login_failed("cannot generate random numbers on this machine"))?;
        let first = ClientLogin::new(mechanism, user, format!("{:032x}", u128::from_be_bytes(nonce)));
        let challenge = sasl_exchange(connection, first.message()).await?;
        let proof = blocking::run(move || first.prove(&password, &challenge)).await;
        let (last, signature) = proof.unwrap_or(Err("the process is ending")).map_err(login_failed)?;
        if signature.is_in(&sasl_exchange(connection, last).await?) {
            return Ok(());
        }
        Err(login_failed("the broker's SCRAM signature is invalid"))
    }
}

/// Sends one message of the authentication, and returns the broker's response.
async fn sasl_exchange(connection: &mut Connection, text: String) -> Result<String, Failure> {
    Ok(String::from_utf8_lossy(&authenticate(connection, 0, text).await?.auth_bytes).into_owned())
}

async fn authenticate(
    connection: &mut Connection,
    version: i16,
    text: String,
) -> Result<SaslAuthenticateResponse, Failure> {
    let request = SaslAuthenticateRequest::default().with_auth_bytes(text.into());
    let response = connection.call(version, &request).await?;
    if response.error_code != 0 {
        let why = response.error_message.map_or_else(String::new, |message| message.to_string());
        return Err(Failure::AuthenticationFailed(why));
    }
    Ok(response)
}
