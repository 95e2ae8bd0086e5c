//! The result of a call to many nodes or partitions.

use std::collections::{BTreeMap, btree_map};

use super::CallError;

/// For each node or partition, its response or the reason why it gave none. Every way to the responses also
/// yields the missing ones, so that they cannot be taken for a zero or an empty list by accident.
#[derive(Debug)]
#[must_use = "some responses may be missing"]
pub struct Responses<K, T>(pub(super) BTreeMap<K, Result<T, CallError>>);

impl<K: Ord, T> Responses<K, T> {
    /// Returns all responses, or the first key without one and the reason.
    pub fn complete(self) -> Result<BTreeMap<K, T>, (K, CallError)> {
        let require = |(key, result)| match result {
            Ok(response) => Ok((key, response)),
            Err(error) => Err((key, error)),
        };
        self.0.into_iter().map(require).collect()
    }

    /// Returns the responses, and the sorted keys without one.
    #[must_use = "some responses may be missing"]
    pub fn split(self) -> (BTreeMap<K, T>, Vec<K>) {
        let (mut received, mut missing) = (BTreeMap::new(), Vec::new());
        for (key, result) in self.0 {
            match result {
                Ok(response) => drop(received.insert(key, response)),
                Err(_) => missing.push(key),
            }
        }
        (received, missing)
    }
}

impl<K, T> IntoIterator for Responses<K, T> {
    type Item = (K, Result<T, CallError>);
    type IntoIter = btree_map::IntoIter<K, Result<T, CallError>>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}
