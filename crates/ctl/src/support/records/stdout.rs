//! Standard output as a stream whose reader may leave, as `head` does.

use std::io::{self, Write};
use std::os::fd::AsFd;

use chronik_common::admin::command::CommandError;
use tokio::io::Interest;
use tokio::net::unix::pipe::Sender;

/// Writes at once. Returns false if the reader has closed the pipe.
pub(super) fn write(bytes: &[u8]) -> Result<bool, CommandError> {
    let mut stdout = io::stdout().lock();
    match stdout.write_all(bytes).and_then(|()| stdout.flush()) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(CommandError::Internal(format!("cannot write the output: {error}"))),
    }
}

/// Resolves when the reader closes the pipe, even if nothing is being written. Never resolves for a file.
pub(super) async fn closed() {
    // The unchecked conversion leaves standard output in blocking mode.
    if let Ok(pipe) = io::stdout().as_fd().try_clone_to_owned().and_then(Sender::from_owned_fd_unchecked)
        && pipe.ready(Interest::ERROR).await.is_ok()
    {
        return;
    }
    std::future::pending::<()>().await;
}
