//! The cluster that a command addresses. A destructive change names it, and suggested commands address it too.
//!
//! Must never: write to standard error before an error that a script parses.

use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use chronik_common::admin::AdminClient;
use chronik_common::admin::command::{Console, Suggestions, cluster_line};

/// The cluster of one command, and whether the user has seen its name.
#[derive(Default)]
pub struct Target {
    client: OnceLock<AdminClient>,
    /// Whether the caller of the command has supplied the client.
    is_given: bool,
    /// How another command addresses it.
    pub suggestions: Suggestions,
    is_changed: AtomicBool,
    is_destructive: AtomicBool,
    is_named: AtomicBool,
}

impl Target {
    /// A cluster that has not been called yet.
    pub fn new(suggestions: Suggestions) -> Self {
        Self { suggestions, ..Self::default() }
    }

    /// The cluster of a client that exists already.
    pub fn of_client(client: AdminClient, suggestions: Suggestions) -> Self {
        Self { client: client.into(), is_given: true, ..Self::new(suggestions) }
    }

    /// The client of [`Self::of_client`].
    pub fn given_client(&self) -> Option<&AdminClient> {
        self.client.get().filter(|_| self.is_given)
    }

    /// Whether a suggested command changes ACLs, and the user's key is bound to a team.
    pub fn needs_administrator(&self, words: &str) -> bool {
        ["acl create", "acl delete"].iter().any(|command| words.starts_with(command))
            && self.client.get().is_some_and(AdminClient::is_bound)
    }

    /// Notes the client that the command uses.
    pub fn note_client(&self, client: &AdminClient) {
        self.client.get_or_init(|| client.clone());
    }

    /// Notes a change that is not a dry run. The node may report hazards of one that is not `destructive` in itself.
    pub fn note_change(&self, destructive: bool) {
        self.is_changed.store(true, Relaxed);
        self.is_destructive.fetch_or(destructive, Relaxed);
    }

    /// Returns the client for a question or a warning that names the cluster. [`Target::announce`] then prints nothing.
    pub fn for_naming(&self) -> Option<&AdminClient> {
        let client = self.client.get()?;
        self.is_named.store(true, Relaxed);
        Some(client)
    }

    /// Names the cluster if it has accepted a destructive change, unless the user has seen the name already.
    pub fn announce(&self, console: &dyn Console) {
        let Some(client) = self.client.get() else { return };
        let is_destructive = self.is_destructive.load(Relaxed) || !client.hazards().is_empty();
        if self.is_changed.load(Relaxed) && is_destructive && !self.is_named.swap(true, Relaxed) {
            console.note(&cluster_line(client));
        }
    }
}
