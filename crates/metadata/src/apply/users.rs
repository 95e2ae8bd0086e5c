//! Users and their SCRAM credentials.

use std::sync::Arc;

use chronik_sasl::UserChange;

use super::Applied;
use crate::command::Outcome;
use crate::error::MetadataError;
use crate::image::MetadataImage;
use crate::user::{HidingKey, MAX_USERS};

impl MetadataImage {
    pub(super) fn alter_users(&mut self, changes: Vec<UserChange>, hiding_key: HidingKey) -> Applied {
        let mut users = self.users.clone();
        let altered = Arc::make_mut(&mut users);
        for change in changes {
            match change {
                UserChange::Set { user, credential } => {
                    if !chronik_sasl::is_user_name(&user) {
                        let reason = "a user name must be 1 to 1024 bytes long and contain no NUL".into();
                        return Err(MetadataError::InvalidRequest { reason });
                    }
                    let mechanism = credential.mechanism();
                    let known = altered.get(&user).and_then(|known| known.get(&mechanism));
                    if !credential.may_replace(known) {
                        return Err(MetadataError::StalePassword { user });
                    }
                    altered.entry(user).or_default().insert(mechanism, credential);
                }
                UserChange::Remove { user, mechanism } => {
                    let Some(credentials) = altered.get_mut(&user) else { continue };
                    credentials.remove(&mechanism);
                    if credentials.is_empty() {
                        altered.remove(&user);
                    }
                }
            }
        }
        if altered.len() > MAX_USERS {
            let reason = format!("a cluster has at most {MAX_USERS} users; delete unused users first");
            return Err(MetadataError::LimitReached { reason });
        }
        self.users = users;
        self.hiding_key.get_or_insert(hiding_key);
        Ok(Outcome::UsersAltered)
    }
}
