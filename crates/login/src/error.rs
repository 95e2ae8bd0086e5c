//! Why there is no token.

use std::path::PathBuf;

/// Why there is no token. The text is the cause, and may quote the provider.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LoginError {
    /// The login file does not exist.
    #[error("you are not logged in")]
    NotLoggedIn,
    /// The token has expired, and cannot be refreshed.
    #[error("your login has ended: {0}")]
    Ended(String),
    /// The login was made for other nodes than this one.
    #[error("the login was not made for {0}, so its token is not sent there")]
    OtherNode(String),
    /// The settings of the provider cannot be used.
    #[error("{0}")]
    Settings(String),
    /// The provider did not respond, or not as the standard requires.
    #[error("no valid response from the provider at {url}: {cause}")]
    Unavailable {
        /// The address that was requested.
        url: String,
        /// What went wrong.
        cause: String,
    },
    /// The file of the client secret cannot be used.
    #[error("cannot use the client secret in {}: {cause}", .path.display())]
    SecretFile {
        /// Its path.
        path: PathBuf,
        /// What went wrong.
        cause: String,
    },
    /// The provider has rejected the client, or what it has requested.
    #[error("the provider has rejected the client: {0}")]
    ClientRejected(String),
    /// The user has not approved the login.
    #[error("the provider has rejected the login: {0}")]
    Rejected(String),
    /// Another command holds the lock of the login file.
    #[error("another command is refreshing the token, and has not finished")]
    Busy,
    /// The login file cannot be used.
    #[error("cannot use the login file {}: {cause}", .path.display())]
    File {
        /// Its path.
        path: PathBuf,
        /// What went wrong.
        cause: String,
    },
}

impl LoginError {
    /// Returns the remedy.
    pub fn remedy(&self) -> &'static str {
        match self {
            Self::NotLoggedIn | Self::Ended(_) => "run chronikctl context login",
            Self::OtherNode(_) => "use the context's own addresses, or pass --api-key-file",
            Self::Settings(_) => "correct --issuer or --issuer-ca-file",
            Self::Unavailable { .. } => "check the issuer's address and try again, or use an API key",
            Self::SecretFile { .. } => "put the secret into that file, with mode 0600",
            Self::ClientRejected(_) => {
                "check --client-id and --scope; the client must allow the device flow, and needs \
                 --client-secret-file unless it is public"
            }
            Self::Rejected(_) => "try again and approve the code in time",
            Self::Busy => "try again, or end that command if it is suspended",
            Self::File { .. } => "check the permissions of its directory, and run chronikctl context login",
        }
    }

    /// Whether a later attempt may succeed without the user's help.
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Unavailable { .. } | Self::Busy)
    }
}
