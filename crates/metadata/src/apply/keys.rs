//! API keys: which are valid.

use std::sync::Arc;

use super::Applied;
use crate::command::Outcome;
use crate::error::MetadataError;
use crate::image::{AdminKey, MetadataImage};
use crate::key::{AccessKey, FIRST_KEY, MAX_KEYS};

/// Longest id and name, in bytes.
const MAX_TEXT: usize = 200;

impl MetadataImage {
    pub(super) fn create_key(&mut self, key: AccessKey) -> Applied {
        check(&key)?;
        match self.keys.get(&key.id) {
            Some(known) if *known == key => return Ok(Outcome::KeyCreated),
            Some(_) => return Err(MetadataError::KeyExists { id: key.id }),
            None => {}
        }
        if self.keys.len() >= MAX_KEYS {
            let reason = format!("there are {MAX_KEYS} API keys; revoke unused keys first");
            return Err(MetadataError::LimitReached { reason });
        }
        Arc::make_mut(&mut self.keys).insert(key.id.clone(), key);
        Ok(Outcome::KeyCreated)
    }

    pub(super) fn revoke_key(&mut self, id: &str) -> Outcome {
        if id == FIRST_KEY {
            self.admin_key = Some(AdminKey::new(""));
        }
        if self.keys.contains_key(id) {
            Arc::make_mut(&mut self.keys).remove(id);
        }
        Outcome::KeyRevoked
    }
}

fn check(key: &AccessKey) -> Result<(), MetadataError> {
    let reject = |reason: String| Err(MetadataError::InvalidRequest { reason });
    if key.id == FIRST_KEY {
        return reject(format!("{FIRST_KEY} is the id of the cluster's first key"));
    }
    if key.id.is_empty() || key.id.len() > MAX_TEXT || !key.id.bytes().all(|b| b.is_ascii_alphanumeric()) {
        return reject("an API key id must consist of letters and digits".into());
    }
    if key.name.len() > MAX_TEXT {
        return reject(format!("the name of an API key is longer than {MAX_TEXT} bytes"));
    }
    let digits = |b: u8| b.is_ascii_digit() || (b'a'..=b'f').contains(&b);
    if key.hash.len() != 64 || !key.hash.bytes().all(digits) {
        return reject(format!("the stored hash of API key {} is not a SHA-256 digest", key.id));
    }
    Ok(())
}
