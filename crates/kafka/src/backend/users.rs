//! The users of the cluster, as protocol handlers see and change them.

use chronik_sasl::{
    SaslError, ScramCredential, ScramMechanism, UnknownUsers, UserChange, oauthbearer::Holder,
};

use super::{Failure, Identity};

/// The users of the cluster.
pub trait Users {
    /// Returns the credential that the cluster stores for a user's password and this mechanism.
    fn credential(&self, user: &str, mechanism: ScramMechanism) -> Option<ScramCredential>;

    /// Returns the substitute for the credentials of users who do not exist.
    fn unknown_users(&self) -> UnknownUsers;

    /// Whether `id` is an API key and `secret` is its secret. API keys log in by PLAIN.
    fn is_key(&self, id: &str, secret: &str) -> bool;

    /// When an API key expires, in milliseconds since 1970; `None` if it never does.
    fn key_expiry_ms(&self, id: &str) -> Option<i64>;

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
