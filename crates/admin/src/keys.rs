//! API keys besides the cluster's first one, in the form `id.secret`.
//!
//! The secret is 256 bits from a cryptographic generator that the operating system seeds. It cannot be
//! guessed, so a plain SHA-256 suffices: slow hashes and salts protect secrets that people choose. Only the
//! hash is stored, in the replicated metadata; every node rejects a revoked key as soon as it has applied the
//! revocation.
//!
//! Must never: show a secret again, log it, or store it.

use std::collections::BTreeSet;

use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use chronik_admin_types::ErrorCode::{
    BootstrapKey, InvalidRequest, LastAdminKey, SecretShownOnce, UnknownKey,
};
use chronik_admin_types::Problem;
use chronik_admin_types::v1::{
    CREATE_KEY, ChangedValue, CreatedKey, KeyInfo, KeyList, KeyView, LIST_KEYS, NewKeyRequest, REVOKE_KEY,
    RevokeKeyRequest, Right, Role,
};
use chronik_config::ApiKey;
use chronik_util::now_ms;
use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq;
use uuid::Uuid;

use super::api_error::ApiError;
use super::audit::Audit;
use super::binding::{self, BindingObstacle};
use super::caller::{self, BOOTSTRAP};
use super::dry_run::{self, Proposal};
use super::idempotency::Repeated;
use super::route::{Backend, Route};
use super::{AdminBackend, ResponseFuture};

/// The lifetimes that a key can have: from a second to 3,650 days.
const LIFETIMES_MS: std::ops::RangeInclusive<u64> = 1_000..=3_650 * 86_400_000;

/// An API key as the cluster stores it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredKey {
    /// The part of the key that may be shown.
    pub view: KeyView,
    /// The rights that were granted in addition to its role.
    pub allow: BTreeSet<Right>,
    /// The SHA-256 of the secret in hexadecimal, lower case.
    pub hash: String,
    /// When it expires, in milliseconds since 1970.
    pub expires_at_ms: Option<i64>,
    /// The Kafka principal whose ACLs limit it.
    pub principal: Option<String>,
}

impl StoredKey {
    /// Whether it has expired. If the cluster's time is in doubt, the later one counts.
    pub fn has_expired(&self) -> bool {
        self.expires_at_ms.is_some_and(|at_ms| at_ms <= now_ms())
    }
}

/// The cluster's first key, which may do everything.
#[derive(Debug, Clone)]
pub enum FirstKey {
    /// This node does not know it yet.
    Unknown,
    /// It is this node's `CHRONIK_ADMIN_API_KEY`.
    Configured(ApiKey),
    /// The cluster has drawn it.
    Drawn(ApiKey),
    /// The cluster drew it, and it has been revoked.
    Revoked,
}

impl FirstKey {
    /// Returns the key unless it is unknown or revoked.
    pub(super) fn valid(&self) -> Option<&ApiKey> {
        match self {
            Self::Configured(key) | Self::Drawn(key) => Some(key),
            Self::Unknown | Self::Revoked => None,
        }
    }
}

/// Where the API keys are stored.
pub trait KeyStore: Send + Sync + 'static {
    /// One key, unless it is unknown or revoked. It may have expired.
    fn key(&self, id: &str) -> Option<StoredKey>;
    /// All keys by id, except the first one.
    fn keys(&self) -> Vec<KeyView>;
    /// Stores a key. Problems: `key_exists`, `limit_reached` (409), `no_leader` (503).
    fn create_key(&self, key: StoredKey) -> ResponseFuture<()>;
    /// Revokes a key; `bootstrap` is the id of the one that the cluster has drawn. No effect if there is none of that
    /// id. Problem: `no_leader` (503).
    fn revoke_key(&self, id: String) -> ResponseFuture<()>;
    /// Why no caller can be bound to a Kafka principal on this node now, if there is a reason.
    fn binding_obstacle(&self) -> Option<BindingObstacle>;
    /// Whether `/metrics` needs a key. It does not change while the node runs.
    fn metrics_require_key(&self) -> bool;
}

/// Returns the key that a text of the form `id.secret` proves, even if it has expired.
pub(super) fn by_secret(lookup: impl FnOnce(&str) -> Option<StoredKey>, offered: &[u8]) -> Option<StoredKey> {
    let (id, secret) = std::str::from_utf8(offered).ok()?.split_once('.')?;
    proven_key(lookup(id)?, secret)
}

/// Returns the key of this id if it may log in at the Kafka port: `secret` is its secret, and it has not expired. A
/// bound key may not, because it would be another principal there, to which other ACLs apply.
pub fn key_with_secret<K: KeyStore + ?Sized>(keys: &K, id: &str, secret: &str) -> Option<StoredKey> {
    proven_key(keys.key(id)?, secret).filter(|key| !key.has_expired() && key.principal.is_none())
}

fn proven_key(key: StoredKey, secret: &str) -> Option<StoredKey> {
    // Compares in constant time, so that the duration does not reveal how much of the hash is right.
    let is_right = bool::from(hash(secret).as_bytes().ct_eq(key.hash.as_bytes()));
    is_right.then_some(key)
}

/// Returns the id in a key that a client sent, valid or not, if it has the form of the ids that are drawn here. Any
/// other text could be a secret and must not be logged.
pub(super) fn id_of(offered: &[u8]) -> Option<&str> {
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

fn hash(secret: &str) -> String {
    hexadecimal(&Sha256::digest(secret.as_bytes()))
}

fn hexadecimal(bytes: &[u8]) -> String {
    use std::fmt::Write;
    bytes.iter().fold(String::with_capacity(2 * bytes.len()), |mut text, byte| {
        // Writing to a string cannot fail.
        let _ = write!(text, "{byte:02x}");
        text
    })
}

/// Draws 256 random bits, in hexadecimal.
pub(super) fn draw_secret() -> String {
    hexadecimal(&rand::random::<[u8; 32]>())
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read("keys", &LIST_KEYS).summary("List API keys, without their secrets.").handler(list_keys),
        Route::change("keys", &CREATE_KEY)
            .summary("Create an API key; its secret is shown only once.")
            .reads_dry_run()
            .statuses(&[201])
            .handler(create_key),
        Route::change("keys", &REVOKE_KEY).summary("Revoke an API key.").reads_dry_run().handler(revoke_key),
    ]
}

async fn list_keys(State(backend): Backend) -> Json<KeyList> {
    let mut keys = backend.keys();
    if backend.first_key().valid().is_some() {
        keys.insert(0, first_view());
    }
    let with_rights = |key: KeyView| {
        let stored =
            backend.key(&key.id).map(|stored| (stored.allow, stored.expires_at_ms, stored.principal));
        let (granted, expires_at_ms, principal) = stored.unwrap_or_default();
        let allow = Right::in_effect(key.role, &granted);
        KeyInfo { principal, ..KeyInfo::new(key, allow, expires_at_ms) }
    };
    Json(KeyList { keys: keys.into_iter().map(with_rights).collect() })
}

async fn create_key(State(backend): Backend, body: Body) -> Result<Response, ApiError> {
    let (request, dry_run) = dry_run::read::<NewKeyRequest>(body).await?;
    if request.expires_in_ms.is_some_and(|ms| !LIFETIMES_MS.contains(&ms)) {
        let detail = "the lifetime of a key must be between a second and 3,650 days";
        let hint = "omit it for a key that never expires";
        return Err(Problem::new(422, InvalidRequest, "Unprocessable Content", detail, hint).into());
    }
    let principal = request.principal;
    if let Some(principal) = &principal {
        binding::allow_creation(&*backend, principal)?;
    }
    let expires_at_ms = request.expires_in_ms.map(|ms| now_ms().saturating_add_unsigned(ms));
    let (_, id) = Uuid::new_v4().as_u64_pair();
    let key = KeyView {
        id: format!("k{id:016x}"),
        name: request.name,
        role: request.role,
        created_at_ms: Some(now_ms()),
        created_by: caller::current().map(|caller| caller.principal.key_id),
    };
    let secret = draw_secret();
    let allow = Right::in_effect(key.role, &request.allow);
    // The role admin includes every right, so such a key needs no feature level.
    let granted = if key.role == Role::Admin { BTreeSet::new() } else { request.allow };
    let stored = StoredKey {
        view: key.clone(),
        allow: granted,
        hash: hash(&secret),
        expires_at_ms,
        principal: principal.clone(),
    };
    let audit = Audit::new("key.create", format!("key {}", key.id), dry_run, request.reason.as_ref());
    let audit = match principal.clone() {
        Some(new) => audit.with_value(ChangedValue { name: "principal".into(), old: None, new: Some(new) }),
        None => audit,
    };
    if dry_run {
        return audit.record(backend.validate(Proposal::CreateKey(stored))).await.map(|()| dry_run::passed());
    }
    audit.record(backend.create_key(stored)).await?;
    let secret = format!("{}.{secret}", key.id);
    let key = KeyInfo { principal, ..KeyInfo::new(key, allow, expires_at_ms) };
    Ok((StatusCode::CREATED, Extension(shown_once(&key.id)), Json(CreatedKey::new(key, secret)))
        .into_response())
}

fn shown_once(id: &str) -> Repeated {
    let detail = format!(
        "this request already created the key {id}; its secret was in the first response and is not stored"
    );
    let hint = format!(
        "if that response was lost, revoke the key {id} and create another with a new Idempotency-Key"
    );
    Repeated(Problem::new(409, SecretShownOnce, "Conflict", detail, hint))
}

async fn revoke_key(
    State(backend): Backend,
    Path(id): Path<String>,
    body: Body,
) -> Result<Response, ApiError> {
    let (request, dry_run) = dry_run::read::<RevokeKeyRequest>(body).await?;
    let audit = Audit::new("key.revoke", format!("key {id}"), dry_run, request.reason.as_ref());
    let response = async move {
        let first = || backend.first_key().valid().map(|_| first_view());
        let key = if id == BOOTSTRAP { first() } else { backend.key(&id).map(|key| key.view) };
        let Some(key) = key else {
            let detail = format!("there is no key {id}");
            return Err(Problem::new(404, UnknownKey, "Not Found", detail, "see chronikctl key list"));
        };
        if let Some(problem) = must_stay(&*backend, &key) {
            return Err(problem);
        }
        if !dry_run {
            backend.revoke_key(id).await?;
        }
        Ok(key)
    };
    Ok(dry_run::respond(dry_run, Json(audit.record(Box::pin(response)).await?)))
}

/// Returns the reason why a key cannot be revoked, if there is one.
fn must_stay(backend: &dyn AdminBackend, key: &KeyView) -> Option<Problem> {
    let refuse = |code, detail, hint| Some(Problem::new(409, code, "Conflict", detail, hint));
    let first = backend.first_key();
    if key.id == BOOTSTRAP && matches!(first, FirstKey::Configured(_)) {
        return refuse(
            BootstrapKey,
            "the cluster's first key is in the configuration of its nodes",
            "set another one as CHRONIK_ADMIN_API_KEY on every node, and restart them one by one",
        );
    }
    let others = first.valid().map(|_| first_view()).into_iter().chain(backend.keys());
    // If only expiring admin keys were left, their expiry would lock all admins out. A bound key manages no keys.
    let is_lasting_admin = |key: &KeyView| {
        key.role == Role::Admin
            && backend.key(&key.id).is_none_or(|key| key.expires_at_ms.is_none() && key.principal.is_none())
    };
    if !is_lasting_admin(key)
        || others.into_iter().any(|other| is_lasting_admin(&other) && other.id != key.id)
    {
        return None;
    }
    refuse(
        LastAdminKey,
        "this is the last key with the role admin that is not bound and never expires, and one is required to manage keys",
        "create another key with the role admin and no expiry first: chronikctl key create",
    )
}

fn first_view() -> KeyView {
    let name = "the cluster's first key".to_owned();
    KeyView { id: BOOTSTRAP.to_owned(), name, role: Role::Admin, created_at_ms: None, created_by: None }
}
