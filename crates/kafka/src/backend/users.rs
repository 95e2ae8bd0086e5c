//! The users of the cluster, as protocol handlers see and change them.

use chronik_sasl::{
    SaslError, ScramCredential, ScramMechanism, UnknownUsers, UserChange, oauthbearer::Holder,
};
use tokio::sync::watch;

use super::{Failure, Identity};
use crate::KeyRights;

/// An API key that may log in.
#[derive(Debug, Clone, Copy)]
pub struct KeyLogin {
    /// What it may do.
    pub rights: KeyRights,
    /// When it expires, in milliseconds since 1970; `None` if it never does.
    pub expires_at_ms: Option<i64>,
}

/// The users of the cluster.
pub trait Users {
    /// Returns the credential that the cluster stores for a user's password and this mechanism.
    fn credential(&self, user: &str, mechanism: ScramMechanism) -> Option<ScramCredential>;

    /// Returns the substitute for the credentials of users who do not exist.
    fn unknown_users(&self) -> UnknownUsers;

    /// Returns the API key `id` if `secret` is its secret. API keys log in by PLAIN.
    fn key_login(&self, id: &str, secret: &str) -> Option<KeyLogin>;

    /// Whether an API key exists and has not expired.
    fn is_key_valid(&self, id: &str) -> bool;

    /// Signals that passwords or keys may have changed.
    fn credential_changes(&self) -> watch::Receiver<u64>;

    /// Returns the user that a bearer token belongs to. May wait a few seconds for the issuer's new keys.
    ///
    /// # Errors
    /// If the token is not accepted.
    fn holder(&self, token: &str) -> impl Future<Output = Result<Holder, SaslError>> + Send;

    /// All users by name, each with the mechanisms and iteration counts of the stored credentials.
    fn users(&self) -> Vec<(String, Vec<(ScramMechanism, u32)>)>;

    /// Makes all of the changes, or none.
    fn alter_users(
        &self,
        by: Identity,
        changes: Vec<UserChange>,
    ) -> impl Future<Output = Result<(), Failure>> + Send + 'static;
}
