//! Standard output as a stream whose reader may leave, as `head` does.

use std::io::ErrorKind;

use super::CommandError;
use crate::admin::client::AdminError;
use crate::process::signals;
use crate::process::streams::Stream;

/// Writes at once. Returns false if the reader has closed the pipe.
///
/// # Errors
/// If the write fails for another reason. After a signal, every failure is [`AdminError::Interrupted`].
pub fn write(bytes: &[u8]) -> Result<bool, CommandError> {
    match Stream::Output.write(bytes) {
        Ok(()) => Ok(true),
        Err(_) if signals::received().is_some() => Err(AdminError::Interrupted.into()),
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(CommandError::Internal(format!("cannot write the output: {error}"))),
    }
}

/// Resolves when the reader has left; see [`Stream::closed`].
pub async fn closed() {
    Stream::Output.closed().await;
}
