//! Holds the uses of topics, passwords and API keys until the node takes them for its durable records.
//!
//! Must never: drop a use. If there are too many clients, only their names are dropped.

use std::{collections::HashMap, sync::Arc};

use chronik_sasl::PasswordId;
use chronik_util::now_ms;
use parking_lot::Mutex;
use uuid::Uuid;

use super::clients::Use;

/// The most logins that are held with their client id and host.
const MAX_NAMED_LOGINS: usize = 10_000;
/// The longest part of a client id that is kept, in bytes.
const MAX_CLIENT_ID: usize = 120;

/// A secret that the cluster manages.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum LoginSecret {
    /// A password of this user.
    Password(String, PasswordId),
    /// The API key of this id.
    Key(String),
}

/// A client that has authenticated.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ClientLogin {
    /// The secret that it has proven.
    pub secret: LoginSecret,
    /// Its client id.
    pub client_id: String,
    /// Its address.
    pub host: String,
}

#[derive(Debug, Default)]
struct LoginState {
    connections: usize,
    /// The last login or disconnection that has not been taken.
    changed_ms: Option<i64>,
}

/// The uses that have not been taken yet, with their times in milliseconds since 1970. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct RecentUses {
    topics: Arc<Mutex<HashMap<(Uuid, Use), i64>>>,
    logins: Arc<Mutex<HashMap<ClientLogin, LoginState>>>,
}

impl RecentUses {
    /// Records the use of an existing topic.
    pub fn note_topic(&self, topic: Uuid, does: Use) {
        self.topics.lock().insert((topic, does), now_ms());
    }

    /// Records a login. Its secret is in use until the result is dropped.
    pub fn open(&self, mut login: ClientLogin) -> OpenLogin {
        login.client_id.truncate(login.client_id.floor_char_boundary(MAX_CLIENT_ID));
        let mut logins = self.logins.lock();
        if logins.len() >= MAX_NAMED_LOGINS && !logins.contains_key(&login) {
            (login.client_id, login.host) = Default::default();
        }
        let state = logins.entry(login.clone()).or_default();
        *state = LoginState { connections: state.connections + 1, changed_ms: Some(now_ms()) };
        OpenLogin { uses: self.clone(), login }
    }

    /// Takes the uses of topics.
    pub fn take_topics(&self) -> HashMap<(Uuid, Use), i64> {
        std::mem::take(&mut self.topics.lock())
    }

    /// Takes the logins and disconnections. `with_open` adds all clients that are still connected.
    pub fn take_logins(&self, with_open: bool) -> Vec<(ClientLogin, i64)> {
        let (mut taken, open_ms) = (Vec::new(), with_open.then(now_ms));
        self.logins.lock().retain(|login, state| {
            let is_open = state.connections > 0;
            let used_ms = state.changed_ms.take().max(open_ms.filter(|_| is_open));
            taken.extend(used_ms.map(|at_ms| (login.clone(), at_ms)));
            is_open
        });
        taken
    }
}

/// Keeps a secret in use.
#[derive(Debug)]
pub struct OpenLogin {
    uses: RecentUses,
    login: ClientLogin,
}

impl Drop for OpenLogin {
    fn drop(&mut self) {
        if let Some(state) = self.uses.logins.lock().get_mut(&self.login) {
            *state = LoginState { connections: state.connections - 1, changed_ms: Some(now_ms()) };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn login(key: &str, client: usize) -> ClientLogin {
        ClientLogin { secret: LoginSecret::Key(key.into()), client_id: client.to_string(), host: "h".into() }
    }

    #[test]
    fn a_secret_is_in_use_until_its_last_connection_ends() {
        let uses = RecentUses::default();
        let taken = |with_open| uses.take_logins(with_open).len();
        let open = uses.open(login("k1", 0));
        drop(uses.open(login("k1", 0)));
        assert_eq!([taken(false), taken(false), taken(true)], [1, 0, 1]);
        drop(open);
        assert_eq!([taken(true), taken(true)], [1, 0]);
    }

    #[test]
    fn invented_client_ids_hide_no_other_secret() {
        let uses = RecentUses::default();
        (0..2 * MAX_NAMED_LOGINS).for_each(|client| drop(uses.open(login("k1", client))));
        drop(uses.open(login("k2", 0)));
        let taken = uses.take_logins(false);
        assert_eq!(taken.len(), MAX_NAMED_LOGINS + 2);
        assert!(taken.iter().any(|(login, _)| login.secret == LoginSecret::Key("k2".into())));
    }
}
