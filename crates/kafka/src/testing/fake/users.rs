//! The users of the fake.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use chronik_sasl::{
    MIN_ITERATIONS, SaslError, ScramCredential, ScramMechanism, UnknownUsers, UserChange, oauthbearer::Holder,
};
use futures::future::ready;
use tokio::sync::watch;

use super::{Fake, node::Node};
use crate::{
    KeyRights,
    backend::{Failure, Identity, KeyLogin, Users},
};

/// What is kept of each user's passwords.
pub(crate) type Credentials = BTreeMap<(String, ScramMechanism), ScramCredential>;

impl Fake {
    /// Gives a user a password.
    pub(crate) fn add_user(&self, user: &str, mechanism: ScramMechanism, password: &str) {
        let salt = b"1omfro7zwmumr3umxudzyj6scf".to_vec();
        let credential = ScramCredential::from_password(mechanism, password, salt, MIN_ITERATIONS).unwrap();
        self.users.lock().insert((user.to_owned(), mechanism), credential);
        self.credential_changes.send_replace(0);
    }

    /// Replaces or removes a credential.
    pub(crate) fn change_credential(
        &self,
        user: &str,
        mechanism: ScramMechanism,
        change: impl FnOnce(ScramCredential) -> Option<ScramCredential>,
    ) {
        let (mut users, id) = (self.users.lock(), (user.to_owned(), mechanism));
        let changed = users.remove(&id).and_then(change);
        users.extend(changed.map(|credential| (id, credential)));
        self.credential_changes.send_replace(0);
    }

    /// Gives the API key `k1` other rights, or revokes it.
    pub(crate) fn set_key(&self, rights: Option<KeyRights>) {
        *self.key.lock() = rights;
        self.credential_changes.send_replace(0);
    }
}

impl Users for Node {
    fn credential(&self, user: &str, mechanism: ScramMechanism) -> Option<ScramCredential> {
        self.0.users.lock().get(&(user.to_owned(), mechanism)).cloned()
    }

    fn unknown_users(&self) -> UnknownUsers {
        UnknownUsers::new(&[7; 32])
    }

    fn key_login(&self, id: &str, secret: &str) -> Option<KeyLogin> {
        let rights = self.0.key.lock().filter(|_| (id, secret) == ("k1", "secret"))?;
        Some(KeyLogin { rights, expires_at_ms: None })
    }

    fn is_key_valid(&self, id: &str) -> bool {
        id == "k1" && self.0.key.lock().is_some()
    }

    fn credential_changes(&self) -> watch::Receiver<u64> {
        self.0.credential_changes.subscribe()
    }

    async fn holder(&self, token: &str) -> Result<Holder, SaslError> {
        let name = token.strip_prefix("token-of-").ok_or(SaslError::UnknownKey)?.to_owned();
        Ok(Holder { name, left: Duration::from_mins(1) })
    }

    fn users(&self) -> Vec<(String, Vec<(ScramMechanism, u32)>)> {
        let mut users = BTreeMap::<String, Vec<_>>::new();
        for ((user, mechanism), credential) in &*self.0.users.lock() {
            users.entry(user.clone()).or_default().push((*mechanism, credential.iterations()));
        }
        users.into_iter().collect()
    }

    fn alter_users(
        &self,
        _by: Identity,
        changes: Vec<UserChange>,
    ) -> impl Future<Output = Result<(), Failure>> + Send + 'static {
        let users = Arc::clone(&self.0);
        for change in changes {
            match change {
                UserChange::Set { user, credential } => {
                    users.users.lock().insert((user, credential.mechanism()), credential);
                }
                UserChange::Remove { user, mechanism } => drop(users.users.lock().remove(&(user, mechanism))),
            }
        }
        ready(Ok(()))
    }
}
