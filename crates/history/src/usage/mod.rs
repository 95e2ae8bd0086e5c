//! The last uses of topics, users and API keys, and the time from which they are complete.
//!
//! Each node records the uses that it serves in a [`UsageLedger`]. Ledgers can be merged in any order, and
//! repeatedly. Times are in milliseconds since 1970.
//!
//! Must never: claim complete records for a time in which a node recorded nothing, or whose records are lost.

#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use chronik_admin_types::v1::{ObjectUsage, SecretClient};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// Only the first use of an object in each such period makes the ledger worth saving.
const SAVE_PERIOD_MS: i64 = 600_000;
/// The most clients that are recorded for one secret.
const MAX_CLIENTS: usize = 20;
/// The most secrets that are recorded for one user: three passwords with two SCRAM mechanisms.
const MAX_SECRETS: usize = 6;

/// The kinds of objects whose use is recorded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UsageKind {
    /// Topics, by id, so that a new topic inherits nothing from a deleted one.
    Topic,
    /// Users, by name.
    User,
    /// API keys, by id.
    Key,
}

/// The objects and nodes that the metadata lists.
#[derive(Debug, Clone, Default)]
pub struct Inventory {
    /// The ids of the objects.
    pub objects: BTreeMap<UsageKind, BTreeSet<String>>,
    /// The data directories of the nodes.
    pub directories: BTreeSet<Uuid>,
    /// Whether the metadata is at least as new as the ledger. After a restart it may be older.
    pub is_current: bool,
}

/// The uses that one node has served, or copied from others.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UsageLedger {
    objects: BTreeMap<UsageKind, BTreeMap<String, Uses>>,
    /// When the ledger in each node's data directory began, if that is known.
    directories: BTreeMap<Uuid, Option<i64>>,
    /// Uses before this time may be missing.
    gap_end_ms: i64,
    /// Whether an earlier version saved the ledger while its cluster admitted nodes that record nothing.
    is_in_gap: bool,
    /// Whether the node was running when it saved the ledger.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_open: bool,
    /// When a node last started with a ledger that it had not closed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    unclean_restart_ms: Option<i64>,
    #[serde(skip)]
    is_complete: bool,
    #[serde(skip)]
    revision: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Uses {
    since_ms: i64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    write_ms: Option<i64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    read_ms: Option<i64>,
    /// By the id of the secret, newest first. One client beyond the maximum shows that there were more.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    clients: BTreeMap<u32, Vec<ClientUse>>,
}

/// A client's last use of a secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientUse {
    /// Its client id.
    pub client_id: String,
    /// Its address.
    pub host: String,
    /// When it was last connected.
    pub at_ms: i64,
}

impl UsageLedger {
    /// Begins the ledger of a data directory.
    pub fn new(directory: Uuid, now_ms: i64) -> Self {
        Self { directories: [(directory, Some(now_ms))].into(), revision: 1, ..Self::default() }
    }

    /// Records that the node starts. Unless it had closed the ledger, its last uses may be missing.
    pub fn open(&mut self, now_ms: i64) {
        self.note_unclean_restart(self.is_open.then_some(now_ms));
        self.is_open = true;
        self.revision += 1;
    }

    /// Records that the node stops, and has added all its uses.
    pub fn close(&mut self) {
        self.is_open = false;
        self.revision += 1;
    }

    /// When a node last started without the uses from just before its stop.
    pub fn unclean_restart_ms(&self) -> Option<i64> {
        self.unclean_restart_ms
    }

    fn note_unclean_restart(&mut self, at_ms: Option<i64>) {
        self.revision += u64::from(at_ms > self.unclean_restart_ms);
        self.unclean_restart_ms = self.unclean_restart_ms.max(at_ms);
    }

    /// A number that grows whenever the ledger is worth saving.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// Whether a ledger of this data directory has been merged.
    pub fn has_merged(&self, directory: &Uuid) -> bool {
        self.directories.get(directory).is_some_and(Option::is_some)
    }

    /// Records that uses before this time may be missing.
    pub fn note_gap(&mut self, end_ms: i64) {
        self.revision += u64::from(end_ms > self.gap_end_ms);
        self.gap_end_ms = self.gap_end_ms.max(end_ms);
    }

    /// Records a write to a topic.
    pub fn note_write(&mut self, topic: Uuid, at_ms: i64) {
        self.note(UsageKind::Topic, topic.to_string(), Uses { write_ms: Some(at_ms), ..Uses::since(at_ms) });
    }

    /// Records a read of a topic.
    pub fn note_read(&mut self, topic: Uuid, at_ms: i64) {
        self.note(UsageKind::Topic, topic.to_string(), Uses { read_ms: Some(at_ms), ..Uses::since(at_ms) });
    }

    /// Records the use of a user's or key's secret.
    pub fn note_login(&mut self, kind: UsageKind, id: String, secret: u32, client: ClientUse) {
        let none = Uses::since(client.at_ms);
        self.note(kind, id, Uses { clients: [(secret, vec![client])].into(), ..none });
    }

    fn note(&mut self, kind: UsageKind, id: String, uses: Uses) {
        let own = self.objects.entry(kind).or_default().entry(id).or_insert(Uses::since(uses.since_ms));
        self.revision += u64::from(own.merge(uses));
    }

    /// Adds new objects and nodes, and forgets those that are gone. A node takes its latest uses with it.
    pub fn reconcile(&mut self, inventory: Inventory, now_ms: i64) {
        let Inventory { objects, directories, is_current } = inventory;
        for (kind, ids) in objects {
            let own = self.objects.entry(kind).or_default();
            let before = own.len();
            own.retain(|id, _| !is_current || ids.contains(id));
            let retained = own.len();
            for id in ids {
                own.entry(id).or_insert(Uses::since(now_ms));
            }
            self.revision += u64::from(retained != before || retained != own.len());
        }
        let has_gap =
            self.is_in_gap || self.directories.keys().any(|directory| !directories.contains(directory));
        self.is_complete = is_current || !has_gap;
        if !is_current {
            return;
        }
        if has_gap {
            self.note_gap(now_ms);
        }
        self.revision += u64::from(self.is_in_gap || self.directories.len() != directories.len());
        self.is_in_gap = false;
        self.directories =
            directories.into_iter().map(|id| (id, self.directories.get(&id).copied().flatten())).collect();
    }

    /// Copies the part about one kind of objects, or about one object.
    #[must_use]
    pub fn excerpt(&self, kind: UsageKind, id: Option<&str>) -> Self {
        let all = self.objects.get(&kind).into_iter().flatten();
        let selected = all.filter(|(own, _)| id.is_none_or(|id| id == *own));
        let objects = [(kind, selected.map(|(id, uses)| (id.clone(), uses.clone())).collect())].into();
        Self { objects, directories: self.directories.clone(), ..*self }
    }

    /// Adds another node's records of the objects and nodes that this ledger has.
    pub fn merge(&mut self, other: Self) {
        self.note_gap(other.gap_end_ms);
        self.note_unclean_restart(other.unclean_restart_ms);
        for (directory, began_ms) in other.directories {
            let (Some(own), Some(began_ms)) = (self.directories.get_mut(&directory), began_ms) else {
                continue;
            };
            let known = *own;
            *own = known.max(Some(began_ms));
            match known {
                None => self.revision += 1,
                // That node has lost its ledger and begun another.
                Some(known_ms) if known_ms != began_ms => self.note_gap(known_ms.max(began_ms)),
                Some(_) => {}
            }
        }
        for (kind, objects) in other.objects {
            let own = self.objects.entry(kind).or_default();
            for (id, uses) in objects {
                self.revision += u64::from(own.get_mut(&id).is_some_and(|own| own.merge(uses)));
            }
        }
    }

    /// Reports an object's uses. `is_old` recognises replaced passwords. The result has a valid
    /// `recorded_since_ms` only if the ledgers of all nodes have just been merged.
    pub fn usage(&self, kind: UsageKind, id: &str, is_old: impl Fn(u32) -> bool) -> Option<ObjectUsage> {
        let uses = self.objects.get(&kind)?.get(id)?;
        let mut clients = Vec::new();
        for (secret, of_secret) in &uses.clients {
            let old_password = is_old(*secret);
            for ClientUse { client_id, host, at_ms } in of_secret.iter().take(MAX_CLIENTS).cloned() {
                clients.push(SecretClient { client_id, host, last_use_ms: at_ms, old_password });
            }
        }
        clients.sort_by_key(|client| Reverse((client.old_password, client.last_use_ms)));
        let last_login_ms = clients.iter().map(|client| client.last_use_ms).max();
        Some(ObjectUsage {
            recorded_since_ms: self.is_complete.then_some(uses.since_ms.max(self.gap_end_ms)),
            last_write_ms: uses.write_ms,
            last_read_ms: uses.read_ms,
            last_use_ms: uses.write_ms.max(uses.read_ms).max(last_login_ms),
            last_old_password_use_ms: clients.first().filter(|it| it.old_password).map(|it| it.last_use_ms),
            has_more_clients: uses.clients.values().any(|clients| clients.len() > MAX_CLIENTS),
            clients,
        })
    }
}

impl Uses {
    fn since(since_ms: i64) -> Self {
        Self { since_ms, ..Self::default() }
    }

    /// Returns whether the change is worth saving.
    fn merge(&mut self, other: Self) -> bool {
        let period = |at_ms: Option<i64>| at_ms.map(|at_ms| at_ms / SAVE_PERIOD_MS);
        let newest = |clients: &[ClientUse]| clients.first().map(|client| client.at_ms);
        let mut is_newer =
            period(other.write_ms) > period(self.write_ms) || period(other.read_ms) > period(self.read_ms);
        self.since_ms = self.since_ms.min(other.since_ms);
        self.write_ms = self.write_ms.max(other.write_ms);
        self.read_ms = self.read_ms.max(other.read_ms);
        for (secret, clients) in other.clients {
            let own = self.clients.entry(secret).or_default();
            is_newer |= period(newest(&clients)) > period(newest(own));
            for client in clients {
                match own.iter_mut().find(|own| own.client_id == client.client_id && own.host == client.host)
                {
                    Some(own) => own.at_ms = own.at_ms.max(client.at_ms),
                    None => own.push(client),
                }
            }
            own.sort_by_key(|client| Reverse(client.at_ms));
            own.truncate(MAX_CLIENTS + 1);
        }
        while self.clients.len() > MAX_SECRETS
            && let Some((&oldest, _)) = self.clients.iter().min_by_key(|(_, clients)| newest(clients))
        {
            self.clients.remove(&oldest);
        }
        is_newer
    }
}
