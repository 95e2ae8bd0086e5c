//! The messages of one SASL exchange, independent of how they are sent.

use std::time::Duration;

use chronik_sasl::{
    Mechanism, PasswordId, RANDOM_BYTES, SaslError, ScramMechanism,
    oauthbearer::{self, Holder},
    plain,
    scram::{Challenge, ClientFirst},
};
use chronik_util::{login_queue::Ticket, now_ms};

use super::{
    super::{
        KeyRights,
        backend::{KeyLogin, Users},
        recent_uses::LoginSecret,
    },
    AuthenticationFailed,
};

/// The state of a SASL exchange.
pub(super) enum Exchange {
    /// The client has not sent any message of the mechanism yet.
    Begun(Mechanism),
    /// The client has got a SCRAM challenge, and has to prove that it knows the password.
    Challenged(Box<Challenge>),
}

/// The result of a message from the client.
pub(super) enum Step {
    /// The next state, and the message to send. The client has to respond to it.
    Next(Exchange, String),
    /// The client has logged in.
    Done {
        /// The user's name.
        user: String,
        /// The last message to send; may be empty.
        message: String,
        /// The longest time that the SASL session may last; `None`: the mechanism sets no limit.
        lifetime: Option<Duration>,
        /// The secret that the client has proven, unless it is a token.
        secret: Option<LoginSecret>,
        /// The limits of the client's API key, if it has logged in with one.
        key: Option<KeyRights>,
    },
}

impl Exchange {
    /// Processes the client's next message.
    pub(super) async fn step<U: Users>(
        self,
        users: &U,
        message: &[u8],
        ticket: &Ticket,
    ) -> Result<Step, AuthenticationFailed> {
        match self {
            Self::Begun(Mechanism::Plain) => by_password(users, message, ticket).await,
            Self::Begun(Mechanism::OAuthBearer) => by_token(users, message).await,
            Self::Begun(Mechanism::Scram(mechanism)) => {
                let first = ClientFirst::parse(mechanism, message).map_err(|error| rejected(None, &error))?;
                let credential = users.credential(first.user(), mechanism);
                let random = rand::random::<[u8; RANDOM_BYTES]>();
                let challenge = first.challenge(random, credential.as_ref(), &users.unknown_users());
                let message = challenge.message().to_owned();
                Ok(Step::Next(Self::Challenged(Box::new(challenge)), message))
            }
            Self::Challenged(challenge) => {
                let user = challenge.user().to_owned();
                let finished = challenge.identify(message, now_ms());
                let (message, password) = finished.map_err(|error| rejected(Some(&user), &error))?;
                Ok(done(user, message, password))
            }
        }
    }
}

/// Checks a password. That takes thousands of rounds of hashing, so it runs in the login queue.
async fn by_password<U: Users>(
    users: &U,
    message: &[u8],
    ticket: &Ticket,
) -> Result<Step, AuthenticationFailed> {
    let login = plain::Login::parse(message).map_err(|error| rejected(None, &error))?;
    let user = login.user().to_owned();
    if let Some(KeyLogin { rights, expires_at_ms }) = users.key_login(&user, login.password()) {
        // Clients take a lifetime of 0 for an unlimited one.
        let left = |at_ms: i64| Duration::from_millis(at_ms.saturating_sub(now_ms()).max(1).unsigned_abs());
        let secret = Some(LoginSecret::Key(user.clone()));
        let lifetime = expires_at_ms.map(left);
        return Ok(Step::Done { user, message: String::new(), lifetime, secret, key: Some(rights) });
    }
    let credential = ScramMechanism::ALL.into_iter().find_map(|mechanism| users.credential(&user, mechanism));
    let unknown_users = users.unknown_users();
    let verified = ticket.run(move || login.verify(credential.as_ref(), &unknown_users, now_ms()));
    let verified = verified.await.unwrap_or(Err(SaslError::InvalidCredentials(Mechanism::Plain)));
    let password = verified.map_err(|error| rejected(Some(&user), &error))?;
    Ok(done(user, String::new(), password))
}

async fn by_token<U: Users>(users: &U, message: &[u8]) -> Result<Step, AuthenticationFailed> {
    let login = oauthbearer::Login::parse(message).map_err(|error| rejected(None, &error))?;
    let Holder { name, left } = users.holder(login.token()).await.map_err(|error| rejected(None, &error))?;
    login.acts_as(&name).map_err(|error| rejected(Some(&name), &error))?;
    Ok(Step::Done { user: name, message: String::new(), lifetime: Some(left), secret: None, key: None })
}

/// A successful authentication by password, which sets no time limit.
fn done(user: String, message: String, password: PasswordId) -> Step {
    let secret = Some(LoginSecret::Password(user.clone(), password));
    Step::Done { user, message, lifetime: None, secret, key: None }
}

fn rejected(user: Option<&str>, why: &SaslError) -> AuthenticationFailed {
    let rejected = AuthenticationFailed::new(user.map(str::to_owned), why.to_string());
    AuthenticationFailed {
        is_passing: matches!(why, SaslError::NoKeys | SaslError::KeysNotRefreshed),
        ..rejected
    }
}
