//! Lists and changes users and their credentials.
//!
//! Must never: log a password, or return one that a client has chosen.

use std::time::Duration;

use chronik_admin_types::ErrorCode;
use chronik_admin_types::v1::{
    CreateUserRequest, DeletedUser, NewPassword, SetPasswordRequest, UserDeletion, UserView,
};
use chronik_util::blocking::compute;
use chronik_util::now_ms;

use super::keys::generate_secret;
use super::{Access, unknown};
use crate::base::errors::{ServiceError, conflict, invalid};
use chronik_cluster::ProposalError;
use chronik_metadata::{Command, HidingKey, MetadataImage};
use chronik_sasl::{
    CredentialError, Credentials, MIN_ITERATIONS, ScramCredential, ScramMechanism, UnknownUsers, UserChange,
    random_text,
};

/// How long a change may wait for the metadata's leader, and then for this node to know it.
const TIMEOUT: Duration = Duration::from_secs(10);

impl Access {
    /// Commits the changes, and waits a limited time for this node's metadata to show them.
    pub async fn change_users(&self, changes: Vec<UserChange>) -> Result<(), ProposalError> {
        let hiding_key = HidingKey::new(rand::random());
        let command = Command::AlterUsers { changes: changes.clone(), hiding_key };
        self.context.metadata.propose(command, TIMEOUT).await?;
        // Once the caller has the answer, the new password is valid on this node.
        let is_known = |image: &MetadataImage| changes.iter().all(|change| change.is_made(image.users()));
        self.context.wait_until_applied(TIMEOUT, is_known).await;
        Ok(())
    }

    /// The credentials with which the logins of unknown users fail.
    pub fn unknown_users(&self) -> UnknownUsers {
        // The hiding key is created with the first user. Before that there is nothing to hide.
        UnknownUsers::new(self.context.metadata.image().hiding_key().map_or(&[0; 32], HidingKey::reveal))
    }

    /// All users by name.
    pub fn list_users(&self) -> Vec<UserView> {
        self.context
            .metadata
            .image()
            .users()
            .iter()
            .map(|(name, credentials)| view(name, credentials))
            .collect()
    }

    /// Creates a user. Without a password in the request, it gets a generated one.
    pub async fn create_user(&self, request: CreateUserRequest) -> Result<NewPassword, ServiceError> {
        let CreateUserRequest { name, password, dry_run, .. } = request;
        if self.user(&name).is_ok() {
            let remedy = "choose another name, or change the password: chronikctl user password";
            return Err(conflict(ErrorCode::UserExists, format!("user {name} already exists"), remedy));
        }
        self.set_password(name, password, 0, dry_run).await
    }

    /// Replaces the password of a user, with a generated one if the request has none.
    pub async fn change_password(
        &self,
        name: String,
        request: SetPasswordRequest,
    ) -> Result<NewPassword, ServiceError> {
        self.user(&name)?;
        self.set_password(name, request.password, request.keep_old_ms.unwrap_or_default(), request.dry_run)
            .await
    }

    /// Deletes the credentials of a user, after the `effects` of its deletion. It needs none if it has had any effect.
    pub async fn delete_user(
        &self,
        name: &str,
        effects: UserDeletion,
        dry_run: bool,
    ) -> Result<DeletedUser, ServiceError> {
        let user = match self.user(name) {
            Err(_) if !(effects.revoked_keys.is_empty() && effects.deleted_acls.is_empty()) => {
                return Ok(DeletedUser { user: view(name, &Credentials::new()), effects });
            }
            user => user?,
        };
        if !dry_run {
            let remove = |mechanism| UserChange::Remove { user: name.to_owned(), mechanism };
            self.change_users(ScramMechanism::ALL.map(remove).to_vec()).await?;
        }
        Ok(DeletedUser { user, effects })
    }

    pub(super) fn user(&self, name: &str) -> Result<UserView, ServiceError> {
        self.context.metadata.image().users().get(name).map(|credentials| view(name, credentials)).ok_or_else(
            || {
                unknown(
                    ErrorCode::UnknownUser,
                    format!("there is no user {name}"),
                    "see chronikctl user list",
                )
            },
        )
    }

    /// Sets the password of a new or existing user. The old password stays valid for `keep_old_ms`.
    async fn set_password(
        &self,
        name: String,
        chosen: Option<String>,
        keep_old_ms: u64,
        dry_run: bool,
    ) -> Result<NewPassword, ServiceError> {
        let generated = chosen.is_none().then(generate_secret);
        let password = chosen.or_else(|| generated.clone()).unwrap_or_default();
        let mut known = None;
        if keep_old_ms > 0 && !dry_run {
            // The password to keep is the newest one, even if another node has set it.
            self.context.metadata.catch_up(TIMEOUT).await?;
            known = self.context.metadata.image().users().get(&name).cloned();
        }
        let now_ms = now_ms();
        let until_ms = now_ms.saturating_add_unsigned(keep_old_ms);
        let credentials = hashed(move || match known {
            // A user to whom Kafka clients have given a single credential keeps a single one: PLAIN checks only one of
            // them, and would not find the old password in another.
            Some(known) => known.values().map(|old| old.replaced(&password, now_ms, until_ms)).collect(),
            None => new_credentials(&password),
        });
        let credentials = credentials.await?;
        let old_password_until_ms = old_password_until_ms(&credentials, now_ms);
        let set = |credential| UserChange::Set { user: name.clone(), credential };
        let changes = credentials.into_iter().map(set).collect();
        if dry_run {
            self.context
                .validate(Command::AlterUsers { changes, hiding_key: HidingKey::new(rand::random()) })?;
        } else {
            self.change_users(changes).await?;
        }
        Ok(NewPassword { name, password: generated, old_password_until_ms })
    }
}

fn view(name: &str, credentials: &Credentials) -> UserView {
    UserView {
        name: name.to_owned(),
        mechanisms: credentials.keys().map(ToString::to_string).collect(),
        old_password_until_ms: old_password_until_ms(credentials.values(), now_ms()),
    }
}

/// Derives credentials on a thread that serves no requests.
async fn hashed(
    derive: impl FnOnce() -> Result<Vec<ScramCredential>, CredentialError> + Send + 'static,
) -> Result<Vec<ScramCredential>, ServiceError> {
    let rejection = |why: String| invalid(ErrorCode::InvalidRequest, why, "choose another name or password");
    let (derived, _) = compute(derive).await.ok_or_else(|| rejection("the node is stopping".to_owned()))?;
    derived.map_err(|error| rejection(error.to_string()))
}

/// The stored credentials for a new password, one for each SCRAM mechanism.
fn new_credentials(password: &str) -> Result<Vec<ScramCredential>, CredentialError> {
    let credential = |mechanism| {
        let salt = random_text(rand::random()).into_bytes();
        ScramCredential::from_password(mechanism, password, salt, MIN_ITERATIONS)
    };
    ScramMechanism::ALL.into_iter().map(credential).collect()
}

fn old_password_until_ms<'c>(
    credentials: impl IntoIterator<Item = &'c ScramCredential>,
    now_ms: i64,
) -> Option<i64> {
    credentials.into_iter().filter_map(|credential| credential.previous_until_ms(now_ms)).max()
}
