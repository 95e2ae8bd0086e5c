//! Ends the connections whose password or API key is no longer valid.
//!
//! A task checks each secret in use after a change of the metadata, and every second for those that expire.
//! Requests check nothing.
//!
//! Must never: end a connection whose secret would still log in.

use std::{
    collections::HashMap,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use chronik_sasl::ScramMechanism;
use chronik_util::{now_ms, retry::Backoff};
use parking_lot::Mutex;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::{LoginSecret, backend::Users};

const EXPIRY_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Lets a burst of changes share one check.
const MIN_CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// Ends one connection because its secret is no longer valid.
#[derive(Debug)]
pub(crate) struct Revocation {
    is_revoked: AtomicBool,
    shutdown: CancellationToken,
}

impl Revocation {
    /// The connection already watches `shutdown`, so it needs to watch nothing else.
    pub(crate) fn new(shutdown: CancellationToken) -> Arc<Self> {
        Arc::new(Self { is_revoked: AtomicBool::new(false), shutdown })
    }

    pub(crate) fn is_revoked(&self) -> bool {
        self.is_revoked.load(Ordering::Acquire)
    }

    fn revoke(&self) {
        self.is_revoked.store(true, Ordering::Release);
        self.shutdown.cancel();
    }
}

/// The connections of a node that have logged in with a password or a key.
#[derive(Debug, Default)]
pub(crate) struct ActiveLogins {
    by_secret: Mutex<HashMap<LoginSecret, HashMap<u64, Arc<Revocation>>>>,
    next_id: AtomicU64,
}

/// Keeps a connection among the [`ActiveLogins`] until it is dropped.
#[derive(Debug)]
pub(crate) struct ActiveLogin {
    all: Arc<ActiveLogins>,
    secret: LoginSecret,
    id: u64,
}

impl ActiveLogins {
    /// Adds a connection. Returns `None` if its secret has become invalid during the login, which a client can
    /// prolong for minutes.
    pub(crate) fn add(
        self: &Arc<Self>,
        users: &impl Users,
        secret: &LoginSecret,
        revocation: &Arc<Revocation>,
    ) -> Option<ActiveLogin> {
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        self.by_secret.lock().entry(secret.clone()).or_default().insert(id, Arc::clone(revocation));
        let login = ActiveLogin { all: Arc::clone(self), secret: secret.clone(), id };
        // Checked after the insertion, so that no change falls between this check and the task's.
        is_valid(users, secret).then_some(login)
    }

    /// Ends the connections of invalid secrets until the future is dropped.
    pub(crate) async fn watch(&self, users: &impl Users) {
        let (mut changes, mut checks) = (users.credential_changes(), Backoff::fixed(MIN_CHECK_INTERVAL));
        loop {
            self.revoke_invalid(users);
            checks.pause().await;
            if let Ok(Err(_node_has_stopped)) = timeout(EXPIRY_CHECK_INTERVAL, changes.changed()).await {
                return;
            }
        }
    }

    fn revoke_invalid(&self, users: &impl Users) {
        let secrets: Vec<_> = self.by_secret.lock().keys().cloned().collect();
        for secret in secrets.iter().filter(|secret| !is_valid(users, secret)) {
            let connections = self.by_secret.lock().remove(secret);
            for revocation in connections.iter().flat_map(HashMap::values) {
                revocation.revoke();
            }
        }
    }
}

impl Drop for ActiveLogin {
    fn drop(&mut self) {
        let mut by_secret = self.all.by_secret.lock();
        if let Some(connections) = by_secret.get_mut(&self.secret) {
            connections.remove(&self.id);
            if connections.is_empty() {
                by_secret.remove(&self.secret);
            }
        }
    }
}

fn is_valid(users: &impl Users, secret: &LoginSecret) -> bool {
    match secret {
        LoginSecret::Key(id) => users.is_key_valid(id),
        LoginSecret::Password(user, password) => ScramMechanism::ALL
            .into_iter()
            .filter_map(|mechanism| users.credential(user, mechanism))
            .any(|credential| credential.accepts(*password, now_ms())),
    }
}
