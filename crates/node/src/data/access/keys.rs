//! The keys of the admin API. Except for the cluster's first key, they have the form `id.secret`.
//!
//! The secret is 256 bits from a cryptographic generator that the operating system seeds. It cannot be
//! guessed, so a plain SHA-256 suffices: slow hashes and salts protect secrets that people choose. Only the
//! hash is stored, in the replicated metadata; every node rejects a revoked key as soon as it has applied the
//! revocation.
//!
//! Must never: log a secret, or store it.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::ops::RangeInclusive;

use chronik_admin_types::ErrorCode;
use chronik_admin_types::v1::{KeyInfo, KeyView, NewKeyRequest, Right, Role};
use chronik_config::{ApiKey, check_bindable};
use chronik_kafka::KeyRights;
use chronik_kafka::backend::KeyLogin;
use chronik_metadata::{AccessKey, AdminKey, Command, FIRST_KEY, MetadataImage};
use chronik_util::now_ms;
use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq;
use uuid::{Uuid, Version};

use super::{Access, unknown};
use crate::base::caller::Caller;
use crate::base::errors::{ServiceError, TIMEOUT, conflict, invalid};

/// The lifetimes that a key can have: from a second to 3,650 days.
const LIFETIMES_MS: RangeInclusive<u64> = 1_000..=3_650 * 86_400_000;
/// The remedy if a caller is to be bound to a Kafka principal on a node that applies no ACLs.
pub const ENABLE_ACLS: &str = "an admin must set acl.enabled = true in the nodes' files";

/// The cluster's first key, which may do everything.
#[derive(Debug, Clone)]
pub enum FirstKey {
    /// This node does not know it yet.
    Unknown,
    /// It is this node's `CHRONIK_ADMIN_API_KEY`.
    Configured(ApiKey),
    /// The cluster has generated it.
    Drawn(ApiKey),
    /// The cluster generated it, and it has been revoked.
    Revoked,
}

impl FirstKey {
    /// Returns the configured key, or else the one that the cluster has generated.
    ///
    /// A node inherits `CHRONIK_ADMIN_API_KEY` from an operator's shell, where it may hold any of the cluster's keys. Such
    /// a key must keep its role and stay revocable. The cluster forgets revoked keys, so they are recognised by their form.
    pub fn new(configured: Option<&ApiKey>, generated: Option<&AdminKey>) -> Self {
        let is_generated = |key: &ApiKey| {
            generated.is_some_and(|it| {
                if it.is_revoked() { has_generated_form(key) } else { it.reveal() == key.reveal() }
            })
        };
        match (configured.filter(|key| !is_issued(key) && !is_generated(key)), generated) {
            (Some(key), _) => Self::Configured(key.clone()),
            (None, Some(key)) if key.is_revoked() => Self::Revoked,
            (None, Some(key)) => key.reveal().parse().map_or(Self::Unknown, Self::Drawn),
            (None, None) => Self::Unknown,
        }
    }

    /// Returns the key unless it is unknown or revoked.
    pub fn valid(&self) -> Option<&ApiKey> {
        match self {
            Self::Configured(key) | Self::Drawn(key) => Some(key),
            Self::Unknown | Self::Revoked => None,
        }
    }
}

impl Access {
    /// The cluster's first key, as this node knows it.
    pub fn first_key(&self) -> FirstKey {
        FirstKey::new(self.context.config.admin_api_key.as_ref(), self.context.metadata.image().admin_key())
    }

    /// Returns the limits of a key that a Kafka client or a client of the schema registry logs in with.
    pub fn key_login(&self, id: &str, secret: &str) -> Option<KeyLogin> {
        let image = self.context.metadata.image();
        // A bound key would be another principal there, to which other ACLs apply.
        let key =
            proven_key(&image, id, secret).filter(|key| !has_expired(key) && key.principal.is_none())?;
        Some(KeyLogin { rights: KeyRights::new(key.role, &key.allow), expires_at_ms: key.expires_at_ms })
    }

    /// Whether the key of this id exists and has not expired. The first key does not count.
    pub fn is_key_valid(&self, id: &str) -> bool {
        self.context.metadata.image().keys().get(id).is_some_and(|key| !has_expired(key))
    }

    /// The first key unless it is revoked, and then the others by id.
    pub fn list_keys(&self) -> Vec<KeyInfo> {
        let first = self
            .first_key()
            .valid()
            .map(|_| KeyInfo::new(first_view(), Right::in_effect(Role::Admin, &BTreeSet::new()), None));
        first.into_iter().chain(self.context.metadata.image().keys().values().map(info)).collect()
    }

    /// Generates a key without storing it. Returns it with the text that its holder sends.
    pub fn generate_key(
        &self,
        request: NewKeyRequest,
        caller: &Caller,
    ) -> Result<(AccessKey, String), ServiceError> {
        let NewKeyRequest { name, role, allow, expires_in_ms, principal, .. } = request;
        let unprocessable = |message: String, remedy| {
            invalid(ErrorCode::InvalidRequest, message, remedy).with_title("Unprocessable Content")
        };
        if expires_in_ms.is_some_and(|ms| !LIFETIMES_MS.contains(&ms)) {
            let message = "the lifetime of a key must be between a second and 3,650 days";
            return Err(unprocessable(message.into(), "omit it for a key that never expires"));
        }
        if let Some(principal) = &principal {
            check_bindable(principal)
                .map_err(|why| unprocessable(why.to_string(), "name one user, as in User:team-a"))?;
            if self.acl_settings().is_none() {
                let message = "a key cannot be bound to a principal: this node does not apply ACLs";
                return Err(conflict(ErrorCode::AclsNotApplied, message, ENABLE_ACLS));
            }
        }
        let (id, secret) = (format!("k{:016x}", Uuid::new_v4().as_u64_pair().1), generate_secret());
        let text = format!("{id}.{secret}");
        let key = AccessKey {
            id,
            name,
            role,
            // The role admin includes every right.
            allow: if role == Role::Admin { BTreeSet::new() } else { allow },
            hash: hash(&secret),
            created_at_ms: now_ms(),
            created_by: caller.key_id.clone(),
            expires_at_ms: expires_in_ms.map(|ms| now_ms().saturating_add_unsigned(ms)),
            principal,
        };
        Ok((key, text))
    }

    /// Stores a key.
    pub async fn create_key(&self, key: AccessKey, dry_run: bool) -> Result<KeyInfo, ServiceError> {
        let (created, id) = (info(&key), key.id.clone());
        let command = Command::CreateKey { key };
        if dry_run {
            self.context.validate(command)?;
        } else {
            self.context.metadata.propose(command, TIMEOUT).await?;
            self.context.wait_until_applied(TIMEOUT, |image| image.keys().contains_key(&id)).await;
        }
        Ok(created)
    }

    /// Revokes a key, and returns it.
    pub async fn revoke_key(&self, id: &str, dry_run: bool) -> Result<KeyView, ServiceError> {
        let (first, image) = (self.first_key(), self.context.metadata.image());
        let key = if id == FIRST_KEY {
            first.valid().map(|_| first_view())
        } else {
            image.keys().get(id).map(view)
        };
        let key = key.ok_or_else(|| {
            unknown(ErrorCode::UnknownKey, format!("there is no key {id}"), "see chronikctl key list")
        })?;
        check_revocable(&first, &image, id)?;
        if !dry_run {
            let is_revoked = |image: &MetadataImage| match id {
                FIRST_KEY => image.admin_key().is_some_and(AdminKey::is_revoked),
                id => !image.keys().contains_key(id),
            };
            self.context.metadata.propose(Command::RevokeKey { id: id.to_owned() }, TIMEOUT).await?;
            self.context.wait_until_applied(TIMEOUT, is_revoked).await;
        }
        Ok(key)
    }
}

fn check_revocable(first: &FirstKey, image: &MetadataImage, id: &str) -> Result<(), ServiceError> {
    if id == FIRST_KEY && matches!(first, FirstKey::Configured(_)) {
        return Err(conflict(
            ErrorCode::BootstrapKey,
            "the cluster's first key is in the configuration of its nodes",
            "set another one as CHRONIK_ADMIN_API_KEY on every node, and restart them one by one",
        ));
    }
    // If only expiring admin keys were left, their expiry would lock all admins out. A bound key manages no keys.
    let is_lasting_admin =
        |key: &&AccessKey| key.role == Role::Admin && key.expires_at_ms.is_none() && key.principal.is_none();
    let issued = image.keys().values().filter(is_lasting_admin).map(|key| key.id.as_str());
    if first.valid().map(|_| FIRST_KEY).into_iter().chain(issued).eq([id]) {
        return Err(conflict(
            ErrorCode::LastAdminKey,
            "this is the last key with the role admin that is not bound and never expires, and one is required to \
             manage keys",
            "create another key with the role admin and no expiry first: chronikctl key create",
        ));
    }
    Ok(())
}

/// Whether a key has expired. If the cluster's time is in doubt, the later one counts.
pub fn has_expired(key: &AccessKey) -> bool {
    key.expires_at_ms.is_some_and(|at_ms| at_ms <= now_ms())
}

/// Returns the key of this id if `secret` is its secret, even if it has expired.
pub fn proven_key<'a>(image: &'a MetadataImage, id: &str, secret: &str) -> Option<&'a AccessKey> {
    // Compares in constant time, so that the duration does not reveal how much of the hash is right.
    image.keys().get(id).filter(|key| bool::from(hash(secret).as_bytes().ct_eq(key.hash.as_bytes())))
}

/// Returns the id in a key that a client sent, valid or not, if it has the form of the ids that are generated here. Any
/// other text could be a secret and must not be logged.
pub fn id_of(offered: &[u8]) -> Option<&str> {
    let (id, _) = std::str::from_utf8(offered).ok()?.split_once('.')?;
    let digits = id.strip_prefix('k')?;
    (digits.len() == 16 && digits.bytes().all(|digit| digit.is_ascii_hexdigit())).then_some(id)
}

/// Whether a key has the form of those that `key create` issues.
pub fn is_issued(key: &ApiKey) -> bool {
    let is_secret =
        |secret: &str| secret.len() == 64 && secret.bytes().all(|digit| digit.is_ascii_hexdigit());
    id_of(key.reveal().as_bytes()).is_some()
        && key.reveal().split_once('.').is_some_and(|(_, it)| is_secret(it))
}

/// Whether a key has the form of a generated first key: the digits of a random UUID.
pub fn has_generated_form(key: &ApiKey) -> bool {
    Uuid::try_parse(key.reveal())
        .is_ok_and(|id| id.get_version() == Some(Version::Random) && id.simple().to_string() == key.reveal())
}

/// Generates 256 random bits, in hexadecimal.
pub(super) fn generate_secret() -> String {
    hexadecimal(&rand::random::<[u8; 32]>())
}

fn hash(secret: &str) -> String {
    hexadecimal(&Sha256::digest(secret.as_bytes()))
}

fn hexadecimal(bytes: &[u8]) -> String {
    bytes.iter().fold(String::with_capacity(2 * bytes.len()), |mut text, byte| {
        // Writing to a string cannot fail.
        let _ = write!(text, "{byte:02x}");
        text
    })
}

fn info(key: &AccessKey) -> KeyInfo {
    let allow = Right::in_effect(key.role, &key.allow);
    KeyInfo { principal: key.principal.clone(), ..KeyInfo::new(view(key), allow, key.expires_at_ms) }
}

pub(super) fn view(key: &AccessKey) -> KeyView {
    KeyView {
        id: key.id.clone(),
        name: key.name.clone(),
        role: key.role,
        created_at_ms: Some(key.created_at_ms),
        created_by: Some(key.created_by.clone()),
    }
}

fn first_view() -> KeyView {
    let name = "the cluster's first key".to_owned();
    KeyView { id: FIRST_KEY.to_owned(), name, role: Role::Admin, created_at_ms: None, created_by: None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_of_the_cluster_does_not_become_a_configured_one() {
        let (generated, issued) = (Uuid::new_v4().simple().to_string(), format!("k{:016}.{:064}", 1, 2));
        let first = |configured: &str, generated: &str| {
            FirstKey::new(Some(&configured.parse().unwrap()), Some(&AdminKey::new(generated)))
        };
        for key in [&generated, &issued] {
            assert!(matches!(first(key, &generated), FirstKey::Drawn(key) if key.reveal() == generated));
            assert!(matches!(first(key, ""), FirstKey::Revoked));
        }
        assert!(matches!(FirstKey::new(Some(&issued.parse().unwrap()), None), FirstKey::Unknown));
        assert!(matches!(first(&Uuid::new_v4().simple().to_string(), &generated), FirstKey::Configured(_)));
        assert!(matches!(first("correct-horse", ""), FirstKey::Configured(_)), "it restores access");
    }
}
