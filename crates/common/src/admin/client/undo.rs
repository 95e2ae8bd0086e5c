//! The ids with which changes can be undone.

use std::sync::{Arc, PoisonError};

use super::AdminClient;

impl AdminClient {
    /// Returns a client that shares the connections, and has made no change yet.
    #[must_use]
    pub fn for_next_command(&self) -> Self {
        Self { undoable: Arc::default(), hazards: Arc::default(), ..self.clone() }
    }

    /// The audit ids of this client's last change that can be undone. Empty if there was none, or if that change
    /// has too many entries to list.
    pub fn undoable(&self) -> Vec<String> {
        self.undoable.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Remembers the ids in the undo header of a response. They are shown as part of a command line, so only the
    /// characters of an id are accepted.
    pub(super) fn note_undoable(&self, header: &str) {
        if header.bytes().all(|byte| byte.is_ascii_hexdigit() || b"-,".contains(&byte)) {
            *self.undoable.lock().unwrap_or_else(PoisonError::into_inner) =
                header.split(',').map(str::to_owned).collect();
        }
    }
}
