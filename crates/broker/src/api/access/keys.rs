//! The keys of the admin API.

use chronik_admin_types::v1::KeyView;
use chronik_config::ApiKey;
use chronik_config::settings::METRICS_REQUIRE_KEY;
use uuid::{Uuid, Version};

use crate::Node;
use crate::api::problem::problem;
use chronik_admin::{BindingObstacle, FirstKey, KeyStore, ResponseFuture, StoredKey, is_issued};
use chronik_metadata::{AccessKey, AdminKey, Command, FIRST_KEY, MetadataImage};

impl KeyStore for Node {
    fn key(&self, id: &str) -> Option<StoredKey> {
        stored_key(&self.context.metadata.image(), id)
    }

    fn keys(&self) -> Vec<KeyView> {
        self.context.metadata.image().keys().values().map(view).collect()
    }

    fn create_key(&self, key: StoredKey) -> ResponseFuture<()> {
        let key = access_key(key);
        let (access, id) = (self.access.clone(), key.id.clone());
        let valid = move |image: &MetadataImage| image.keys().contains_key(&id);
        Box::pin(async move { access.change_keys(Command::CreateKey { key }, valid).await.map_err(problem) })
    }

    fn revoke_key(&self, id: String) -> ResponseFuture<()> {
        let (access, gone) = (self.access.clone(), id.clone());
        let revoked = move |image: &MetadataImage| match gone.as_str() {
            FIRST_KEY => image.admin_key().is_some_and(AdminKey::is_revoked),
            gone => !image.keys().contains_key(gone),
        };
        Box::pin(async move { access.change_keys(Command::RevokeKey { id }, revoked).await.map_err(problem) })
    }

    fn binding_obstacle(&self) -> Option<BindingObstacle> {
        self.access.acl_settings().is_none().then_some(BindingObstacle::NoAcls)
    }

    fn metrics_require_key(&self) -> bool {
        self.context.config.get(&METRICS_REQUIRE_KEY)
    }
}

pub(crate) fn stored_key(image: &MetadataImage, id: &str) -> Option<StoredKey> {
    let key = image.keys().get(id)?;
    Some(StoredKey {
        view: view(key),
        allow: key.allow.clone(),
        hash: key.hash.clone(),
        expires_at_ms: key.expires_at_ms,
        principal: key.principal.clone(),
    })
}

/// Whether a key has the form of a generated first key: the digits of a random UUID.
pub(crate) fn has_generated_form(key: &ApiKey) -> bool {
    Uuid::try_parse(key.reveal())
        .is_ok_and(|id| id.get_version() == Some(Version::Random) && id.simple().to_string() == key.reveal())
}

/// Returns the configured key, or else the one that the cluster has generated.
///
/// A node inherits `CHRONIK_ADMIN_API_KEY` from an operator's shell, where it may hold any of the cluster's keys. Such a
/// key must keep its role and stay revocable. The cluster forgets revoked keys, so they are recognised by their form.
pub(crate) fn first_key(configured: Option<&ApiKey>, generated: Option<&AdminKey>) -> FirstKey {
    let is_generated = |key: &ApiKey| {
        generated.is_some_and(|it| {
            if it.is_revoked() { has_generated_form(key) } else { it.reveal() == key.reveal() }
        })
    };
    match (configured.filter(|key| !is_issued(key) && !is_generated(key)), generated) {
        (Some(key), _) => FirstKey::Configured(key.clone()),
        (None, Some(key)) if key.is_revoked() => FirstKey::Revoked,
        (None, Some(key)) => key.reveal().parse().map_or(FirstKey::Unknown, FirstKey::Drawn),
        (None, None) => FirstKey::Unknown,
    }
}

fn view(key: &AccessKey) -> KeyView {
    KeyView {
        id: key.id.clone(),
        name: key.name.clone(),
        role: key.role,
        created_at_ms: Some(key.created_at_ms),
        created_by: Some(key.created_by.clone()),
    }
}

pub(in crate::api) fn access_key(key: StoredKey) -> AccessKey {
    let StoredKey { view, allow, hash, expires_at_ms, principal } = key;
    let KeyView { id, name, role, created_at_ms, created_by } = view;
    let (created_at_ms, created_by) = (created_at_ms.unwrap_or_default(), created_by.unwrap_or_default());
    AccessKey { id, name, role, allow, hash, created_at_ms, created_by, expires_at_ms, principal }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_of_the_cluster_does_not_become_a_configured_one() {
        let (generated, issued) = (Uuid::new_v4().simple().to_string(), format!("k{:016}.{:064}", 1, 2));
        let first = |configured: &str, generated: &str| {
            first_key(Some(&configured.parse().unwrap()), Some(&AdminKey::new(generated)))
        };
        for key in [&generated, &issued] {
            assert!(matches!(first(key, &generated), FirstKey::Drawn(key) if key.reveal() == generated));
            assert!(matches!(first(key, ""), FirstKey::Revoked));
        }
        assert!(matches!(first_key(Some(&issued.parse().unwrap()), None), FirstKey::Unknown));
        assert!(matches!(first(&Uuid::new_v4().simple().to_string(), &generated), FirstKey::Configured(_)));
        assert!(matches!(first("correct-horse", ""), FirstKey::Configured(_)), "it restores access");
    }
}
