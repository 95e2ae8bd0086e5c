//! The calls that trim topics, set group offsets and undo changes.

use std::sync::PoisonError;

use super::{AdminClient, AdminError};
use crate::admin::v1::{
    COPY_OFFSETS, CopyOffsetsRequest, OffsetsAnswer, RESET_OFFSETS, ResetOffsetsRequest, TRIM_TOPIC,
    TrimTopicAnswer, TrimTopicRequest, UNDO, UndoAnswer, UndoReport, UndoRequest,
};

impl AdminClient {
    /// Deletes the oldest records of a topic.
    pub async fn trim_topic(
        &self,
        topic: &str,
        request: &TrimTopicRequest,
    ) -> Result<TrimTopicAnswer, AdminError> {
        self.send(&TRIM_TOPIC, [topic], request).await
    }

    /// Like [`AdminClient::reset_offsets`]; the response also says whether the group is created.
    pub async fn set_offsets(
        &self,
        group: &str,
        request: &ResetOffsetsRequest,
    ) -> Result<OffsetsAnswer, AdminError> {
        self.send(&RESET_OFFSETS, [group], request).await
    }

    /// Copies the committed offsets of another group to this one.
    pub async fn copy_offsets(
        &self,
        group: &str,
        request: &CopyOffsetsRequest,
    ) -> Result<OffsetsAnswer, AdminError> {
        self.send(&COPY_OFFSETS, [group], request).await
    }

    /// Undoes the change of an audit entry.
    pub async fn undo(&self, id: &str, request: &UndoRequest) -> Result<UndoAnswer, AdminError> {
        Ok(self.undo_with_report(id, request).await?.answer)
    }

    /// Like [`AdminClient::undo`]; the response also says which records are restored, and which are not.
    pub async fn undo_with_report(&self, id: &str, request: &UndoRequest) -> Result<UndoReport, AdminError> {
        self.send(&UNDO, [id], request).await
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
