//! Connects to a Kafka port that is secured by TLS or SASL.
//!
//! Must never: send the password to anything but that Kafka cluster, or put a secret into an error.

use std::sync::Arc;

use chronik_sasl::ScramMechanism;
use chronik_sasl::scram::client::ClientLogin;
use chronik_util::blocking;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{SaslAuthenticateRequest, SaslHandshakeRequest};
use kafka_protocol::protocol::StrBytes;
use ring::rand::{SecureRandom, SystemRandom};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use rustls_platform_verifier::BuilderVerifierExt;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use crate::connection::connect;
use crate::{Caller, Connection, Dialer, Failure};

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
}

/// The client's side of TLS.
#[derive(Clone)]
pub struct Tls(TlsConnector);

/// SASL credentials.
#[derive(Clone)]
pub struct Login {
    name: &'static str,
    scram: Option<ScramMechanism>,
    user: String,
    password: String,
}

impl Tls {
    /// Trusts these CAs, or else the system's, and presents the client certificate if there is one.
    ///
    /// # Errors
    /// What is wrong with the certificates or the key.
    pub fn new(
        authorities: Option<RootCertStore>,
        identity: Option<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>)>,
    ) -> Result<Self, String> {
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let builder = builder.map_err(|error| error.to_string())?;
        let builder = match authorities {
            Some(roots) => builder.with_root_certificates(roots),
            None => builder
                .with_platform_verifier()
                .map_err(|error| format!("the system's CA certificates: {error}"))?,
        };
        let config = match identity {
            Some((chain, key)) => {
                builder.with_client_auth_cert(chain, key).map_err(|error| error.to_string())?
            }
            None => builder.with_no_client_auth(),
        };
        Ok(Self(Arc::new(config).into()))
    }

    /// Like [`Tls::new`], from PEM text. `identity` is a certificate and its private key.
    ///
    /// # Errors
    /// What is wrong with the certificates or the key.
    pub fn from_pem(authorities: Option<&str>, identity: Option<(&str, &str)>) -> Result<Self, String> {
        let roots = |pem| {
            let mut roots = RootCertStore::empty();
            for certificate in certificates(pem, "CA certificate")? {
                roots.add(certificate).map_err(|error| format!("the CA certificate is invalid: {error}"))?;
            }
            Ok::<_, String>(roots)
        };
        let pair = |(certificate, key): (&str, &str)| {
            let key = PrivateKeyDer::from_pem_slice(key.as_bytes());
            let key = key.map_err(|_| "the private key is not in PEM format".to_owned())?;
            Ok::<_, String>((certificates(certificate, "client certificate")?, key))
        };
        Self::new(authorities.map(roots).transpose()?, identity.map(pair).transpose()?)
    }
}

fn certificates(pem: &str, what: &str) -> Result<Vec<CertificateDer<'static>>, String> {
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.as_bytes()).collect();
    found.ok().filter(|found| !found.is_empty()).ok_or_else(|| format!("the {what} is not in PEM format"))
}

impl Security {
    /// Opens a connection, and logs in if a user was named.
    pub async fn open(&self, address: &str, caller: Caller) -> Result<Connection, Failure> {
        let stream = connect(address, self.dialer.as_ref(), caller).await?;
        let mut connection = match &self.tls {
            Some(Tls(tls)) => {
                let host =
                    address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']']);
                let name = ServerName::try_from(host.to_owned())
                    .map_err(|error| Failure::Untrusted(error.to_string()))?;
                let shaken = timeout(caller.patience, tls.connect(name, stream)).await;
                let stream = shaken.map_err(|_| Failure::Late(caller.patience))?;
                let stream = stream.map_err(|error| Failure::Untrusted(error.to_string()))?;
                Connection::over(Box::new(stream), caller)
            }
            None => Connection::over(stream, caller),
        };
        if let Some(login) = &self.login {
            login.log_in(&mut connection).await?;
        }
        Ok(connection)
    }
}

impl Login {
    /// Creates a login. `mechanism` is Kafka's name for it.
    ///
    /// # Errors
    /// The mechanism is not supported.
    pub fn new(mechanism: &str, user: String, password: String) -> Result<Self, String> {
        let known = MECHANISMS.into_iter().find(|(name, _)| name.eq_ignore_ascii_case(mechanism));
        let (name, scram) =
            known.ok_or("the SASL mechanism must be SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN")?;
        Ok(Self { name, scram, user, password })
    }

    async fn log_in(&self, connection: &mut Connection) -> Result<(), Failure> {
        let name = self.name;
        let request = SaslHandshakeRequest::default().with_mechanism(StrBytes::from_static_str(name));
        let answer = connection.call(1, &request).await?;
        match ResponseError::try_from_code(answer.error_code) {
            None => {}
            Some(ResponseError::UnsupportedSaslMechanism) => {
                let offered: Vec<_> = answer.mechanisms.iter().map(StrBytes::as_str).collect();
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
        match self.scram {
            None => sasl_exchange(connection, format!("\0{}\0{}", self.user, self.password)).await.map(drop),
            Some(mechanism) => self.prove(connection, mechanism).await,
        }
    }

    async fn prove(&self, connection: &mut Connection, mechanism: ScramMechanism) -> Result<(), Failure> {
        let login_failed = |why: &str| Failure::AuthenticationFailed(why.to_owned());
        let mut nonce = [0; 16];
        SystemRandom::new()
            .fill(&mut nonce)
            .map_err(|_| login_failed("cannot generate random numbers on this machine"))?;
        let first = ClientLogin::new(mechanism, &self.user, format!("{:032x}", u128::from_be_bytes(nonce)));
        let challenge = sasl_exchange(connection, first.message()).await?;
        let password = self.password.clone();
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
    let request = SaslAuthenticateRequest::default().with_auth_bytes(text.into());
    let answer = connection.call(0, &request).await?;
    if answer.error_code != 0 {
        let why = answer.error_message.map_or_else(String::new, |message| message.to_string());
        return Err(Failure::AuthenticationFailed(why));
    }
    Ok(String::from_utf8_lossy(&answer.auth_bytes).into_owned())
}
