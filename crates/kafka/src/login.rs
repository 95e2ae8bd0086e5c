//! SASL authentication, before a connection is served (KIP-43, KIP-152).
//!
//! A client that has not logged in may send only `ApiVersions`, `SaslHandshake` and `SaslAuthenticate`: one
//! after the other, in small frames and within [a limited time](pending). After a handshake of version 0,
//! which old clients send, the messages of the mechanism come without a request around them.
//!
//! A SASL session may expire, and the response then says when. Before that the client re-authenticates on the
//! same connection (KIP-368), with the same mechanism and as the same user. Its earlier requests are
//! completed first.
//!
//! Must never: serve anything else to a client that has not authenticated, or reveal which users exist.

mod exchange;
pub(crate) mod pending;
pub(crate) mod revocation;

use std::{fmt, io, slice, sync::Arc, time::Duration};

use bytes::Bytes;
use chronik_sasl::{MAX_TOKEN_MESSAGE_BYTES, Mechanism, SaslError};
use chronik_util::login_queue::Ticket;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        ApiKey, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest,
        SaslHandshakeResponse,
    },
    protocol::StrBytes,
};
use tokio::{
    io::{AsyncRead, AsyncWrite, AsyncWriteExt},
    time::{Instant, sleep},
};

use super::{
    KeyRights, api,
    backend::Backend,
    connection::Closed,
    connection_stats::ConnectionStats,
    frame::FrameReader,
    recent_uses::{ClientLogin, OpenLogin},
    request::{Envelope, Incoming, Request},
    response::Response,
};
use exchange::{Exchange, Step};
use revocation::{ActiveLogin, ActiveLogins, Revocation};

/// The largest frame of a client that has not logged in, in bytes. A token comes on top of that.
pub(crate) const MAX_FRAME: usize = 64 * 1024;
/// The most `ApiVersions` requests before a login. A client sends one, or two if its version is too new.
pub(crate) const MAX_VERSION_REQUESTS: usize = 16;
/// How long an authentication failure is delayed (`connection.failed.authentication.delay.ms`), so that
/// guessing passwords takes long.
const DELAY: Duration = Duration::from_millis(100);

/// Why authentication failed.
#[derive(Debug)]
pub(crate) struct AuthenticationFailed {
    /// The user name that the client gave, if it got that far.
    pub(crate) user: Option<String>,
    pub(crate) why: String,
    /// Whether a later attempt may succeed. The connection is then closed without a response, so that the
    /// client retries: an authentication error would make it give up.
    is_passing: bool,
}

impl AuthenticationFailed {
    fn new(user: Option<String>, why: String) -> Self {
        Self { user, why, is_passing: false }
    }

    fn without_user(why: String) -> Closed {
        Closed::LogIn(Self::new(None, why))
    }
}

impl fmt::Display for AuthenticationFailed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.user {
            Some(user) => write!(f, "authentication failed for user {user:?}: {}", self.why),
            None => write!(f, "authentication failed: {}", self.why),
        }
    }
}

/// How clients log in on a listener.
#[derive(Debug)]
pub(crate) struct Authenticator<'a, U> {
    pub(crate) users: &'a U,
    pub(crate) mechanisms: &'a [Mechanism],
    /// The login's position in the queue for password checks.
    pub(crate) ticket: &'a Ticket,
    /// How long a SASL session lasts; `None`: as long as the connection.
    pub(crate) lifetime: Option<Duration>,
    /// Counts the requests of the connection.
    pub(crate) stats: &'a ConnectionStats,
    pub(crate) active: &'a Arc<ActiveLogins>,
    pub(crate) revocation: &'a Arc<Revocation>,
}

/// A client that has logged in.
#[derive(Debug)]
pub(crate) struct LoggedIn {
    pub(crate) user: String,
    mechanism: Mechanism,
    /// When the SASL session expires; `None`: it lasts as long as the connection.
    pub(crate) until: Option<Instant>,
    /// The limits of its API key, if it has logged in with one.
    pub(crate) key: Option<KeyRights>,
    _in_use: Option<OpenLogin>,
    _active: Option<ActiveLogin>,
}

/// Serves a client until it has authenticated. On re-authentication, `again` has its `SaslHandshake` and its
/// previous session.
pub(crate) async fn log_in<U: Backend, R: AsyncRead + Unpin, W: AsyncWrite + Unpin>(
    reader: &mut FrameReader<R>,
    writer: &mut W,
    authenticator: &Authenticator<'_, U>,
    again: Option<(Incoming, LoggedIn)>,
) -> Result<LoggedIn, Closed> {
    let (handshake, before) = match again {
        Some((handshake, before)) => (served(handshake)?, Some(before)),
        None => (after_versions(reader, writer, authenticator.users, authenticator.stats).await?, None),
    };
    let mechanisms =
        before.as_ref().map_or(authenticator.mechanisms, |before| slice::from_ref(&before.mechanism));
    let (mechanism, is_bare) = shake_hands(writer, handshake, mechanisms).await?;
    if mechanism == Mechanism::OAuthBearer {
        reader.allow(MAX_FRAME + MAX_TOKEN_MESSAGE_BYTES);
    }
    let mut exchange = Exchange::Begun(mechanism);
    loop {
        let frame = next_frame(reader).await?;
        authenticator.stats.count_request(Instant::now());
        let (message, envelope) = if is_bare {
            (frame, None)
        } else {
            let request = served(Incoming::parse(frame)?)?;
            if request.envelope.api() != ApiKey::SaslAuthenticate {
                let requested = request.envelope.api();
                return Err(AuthenticationFailed::without_user(format!(
                    "the client requested {requested:?} instead"
                )));
            }
            (request.decode::<SaslAuthenticateRequest>()?.auth_bytes, Some(request.envelope))
        };
        match exchange.step(authenticator.users, &message, authenticator.ticket).await {
            Ok(Step::Next(next, message)) => {
                exchange = next;
                reply(writer, envelope, message, Duration::ZERO).await?;
            }
            Ok(Step::Done { user, message, lifetime, secret, key }) => {
                if let Some(LoggedIn { user: was, key: was_key, .. }) = &before
                    && (was, was_key) != (&user, &key)
                {
                    let why = format!("this connection belongs to the user {was:?}");
                    return Err(reject(writer, envelope, AuthenticationFailed::new(Some(user), why)).await);
                }
                let Authenticator { active, users, revocation, .. } = *authenticator;
                let active = secret.as_ref().and_then(|secret| active.add(users, secret, revocation));
                if secret.is_some() && active.is_none() {
                    let why = SaslError::InvalidCredentials(mechanism).to_string();
                    return Err(reject(writer, envelope, AuthenticationFailed::new(Some(user), why)).await);
                }
                let lifetime = [authenticator.lifetime, lifetime].into_iter().flatten().min();
                let until = lifetime.and_then(|lifetime| Instant::now().checked_add(lifetime));
                let in_use = secret.map(|secret| {
                    let client_id = authenticator.stats.client_id().unwrap_or_default().to_owned();
                    let host = authenticator.stats.peer().ip().to_string();
                    authenticator.users.clients().uses().open(ClientLogin { secret, client_id, host })
                });
                reply(writer, envelope, message, lifetime.unwrap_or_default()).await?;
                return Ok(LoggedIn { user, mechanism, until, key, _in_use: in_use, _active: active });
            }
            Err(rejected) => return Err(reject(writer, envelope, rejected).await),
        }
    }
}

/// Serves `ApiVersions` requests, and returns the first request of another API.
async fn after_versions<R: AsyncRead + Unpin, W: AsyncWrite + Unpin>(
    reader: &mut FrameReader<R>,
    writer: &mut W,
    node: &impl Backend,
    stats: &ConnectionStats,
) -> Result<Request, Closed> {
    let mut count = 0;
    loop {
        let incoming = Incoming::parse(next_frame(reader).await?)?;
        stats.record(&incoming, Instant::now());
        let Some(response) = api::versions(node, &incoming)? else { return served(incoming) };
        count += 1;
        if count > MAX_VERSION_REQUESTS {
            return Err(AuthenticationFailed::without_user(format!(
                "the client sent more than {MAX_VERSION_REQUESTS} ApiVersions requests before authenticating"
            )));
        }
        write(writer, response).await?;
    }
}

/// Handles a `SaslHandshake`. Returns the mechanism, and whether its messages come without a request around
/// them.
async fn shake_hands<W: AsyncWrite + Unpin>(
    writer: &mut W,
    request: Request,
    mechanisms: &[Mechanism],
) -> Result<(Mechanism, bool), Closed> {
    if request.envelope.api() != ApiKey::SaslHandshake {
        return Err(AuthenticationFailed::without_user(format!(
            "the client sent {:?} before authenticating",
            request.envelope.api()
        )));
    }
    let requested = request.decode::<SaslHandshakeRequest>()?.mechanism;
    let found = mechanisms.iter().find(|mechanism| mechanism.name() == &*requested);
    let error = if found.is_some() { 0 } else { ResponseError::UnsupportedSaslMechanism.code() };
    if found.is_none() {
        sleep(DELAY).await;
    }
    let names = mechanisms.iter().map(|mechanism| StrBytes::from_static_str(mechanism.name()));
    let response = SaslHandshakeResponse::default().with_error_code(error).with_mechanisms(names.collect());
    write(writer, Response::encode(request.envelope, &response)).await?;
    let rejected =
        || AuthenticationFailed::without_user(format!("the mechanism {:?} is not enabled", &*requested));
    Ok((*found.ok_or_else(rejected)?, request.envelope.version == 0))
}

async fn next_frame<R: AsyncRead + Unpin>(reader: &mut FrameReader<R>) -> Result<Bytes, Closed> {
    Ok(reader.next().await?.ok_or(Closed::ByClient)?.bytes)
}

fn served(incoming: Incoming) -> Result<Request, Closed> {
    match incoming {
        Incoming::Request(request) => Ok(request),
        Incoming::ApiVersionsTooNew { .. } => {
            Err(AuthenticationFailed::without_user("unexpected ApiVersions after the SASL handshake".into()))
        }
    }
}

/// Sends a message of the mechanism, in a response if the client's message came in a request. `lifetime` is
/// how long the SASL session lasts: 0 if authentication is not complete yet, or the session lasts as long as
/// the connection.
async fn reply<W: AsyncWrite + Unpin>(
    writer: &mut W,
    envelope: Option<Envelope>,
    message: String,
    lifetime: Duration,
) -> Result<(), Closed> {
    let reply = if let Some(envelope) = envelope {
        let response = SaslAuthenticateResponse::default()
            .with_error_message(Some(StrBytes::default()))
            .with_auth_bytes(message.into())
            .with_session_lifetime_ms(i64::try_from(lifetime.as_millis()).unwrap_or(i64::MAX));
        Response::encode(envelope, &response)
    } else {
        let length = i32::try_from(message.len()).unwrap_or(i32::MAX).to_be_bytes();
        Response::of(vec![Bytes::copy_from_slice(&length), message.into()])
    };
    write(writer, reply).await
}

/// Reports the authentication failure to the client after a delay. Sends nothing if the client should retry.
async fn reject<W: AsyncWrite + Unpin>(
    writer: &mut W,
    envelope: Option<Envelope>,
    rejected: AuthenticationFailed,
) -> Closed {
    sleep(DELAY).await;
    if let Some(envelope) = envelope.filter(|_| !rejected.is_passing) {
        let response = SaslAuthenticateResponse::default()
            .with_error_code(ResponseError::SaslAuthenticationFailed.code())
            .with_error_message(Some(StrBytes::from_string(rejected.why.clone())));
        if let Err(closed) = write(writer, Response::encode(envelope, &response)).await {
            return closed;
        }
    }
    Closed::LogIn(rejected)
}

async fn write<W: AsyncWrite + Unpin>(writer: &mut W, response: Response) -> Result<(), Closed> {
    let Response::Frame { pieces, .. } = response else { return Err(Closed::ByRequest) };
    let written: io::Result<()> = async {
        writer.write_all(&pieces.concat()).await?;
        writer.flush().await
    }
    .await;
    written.map_err(Closed::Write)
}
