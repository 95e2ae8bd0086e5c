//! A login from its beginning to its end, and the decision to refresh its token.
//!
//! Must never: spend one refresh token twice. A provider that rotates them takes that for theft, and ends the login.

use std::path::{Path, PathBuf};

use chronik_util::now_ms;

use crate::file::{self, Lock, Stored};
use crate::provider::Tokens;
use crate::{LoginError, Prompt, Provider};

/// The login in one file, which any number of processes may use at a time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Login(PathBuf);

/// The result of a logout.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Logout {
    /// There was no login.
    NotLoggedIn,
    /// The file is deleted, and no refresh token of it is valid.
    Complete,
    /// The file is deleted, but its refresh token may still be valid, for this reason.
    NotRevoked(LoginError),
}

fn has_passed(at_ms: Option<i64>) -> bool {
    at_ms.is_some_and(|at_ms| at_ms <= now_ms())
}

impl Login {
    /// Refers to a file, which need not exist.
    pub fn at(path: impl Into<PathBuf>) -> Self {
        Self(path.into())
    }

    /// The path of the file.
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Whether the file exists. Its tokens may have expired.
    pub fn exists(&self) -> bool {
        self.0.exists()
    }

    /// Whether [`Self::token`] would contact the provider now.
    pub fn is_refresh_due(&self) -> bool {
        file::read(&self.0).is_ok_and(|stored| has_passed(stored.tokens.refresh_at_ms))
    }

    /// Logs in for these nodes, and replaces any earlier login. `show` instructs the user.
    pub async fn log_in(
        &self,
        provider: Provider,
        nodes: Vec<String>,
        show: &(dyn Fn(Prompt) + Sync),
    ) -> Result<(), LoginError> {
        let endpoints = provider.discover().await?;
        let tokens = provider.authorize(&endpoints, show).await?;
        let lock = Lock::take(&self.0).await?;
        lock.replace(lock.prepare()?, &Stored { provider, endpoints, nodes, tokens })
    }

    /// Deletes the file, and has the provider revoke its refresh token.
    pub async fn log_out(&self) -> Result<Logout, LoginError> {
        if !self.exists() {
            return Ok(Logout::NotLoggedIn);
        }
        let lock = Lock::take(&self.0).await?;
        let stored = file::read(&self.0);
        lock.remove()?;
        drop(lock);
        let revoked = match stored {
            Ok(Stored { provider, endpoints, tokens: Tokens { refresh: Some(token), .. }, .. }) => {
                provider.revoke(&endpoints, &token).await
            }
            other => other.map(drop),
        };
        Ok(revoked.map_or_else(Logout::NotRevoked, |()| Logout::Complete))
    }

    /// Returns the access token for a node. It is refreshed first if it expires soon, or if it is the `rejected` one.
    pub async fn token(&self, node: &str, rejected: Option<&str>) -> Result<String, LoginError> {
        let tokens = self.read_for(node)?.tokens;
        let is_rejected = rejected == Some(&tokens.access);
        if !is_rejected && !has_passed(tokens.refresh_at_ms) {
            return Ok(tokens.access);
        }
        // A task of its own stores the new refresh token even if the caller's request is cancelled.
        let refresh = tokio::spawn(self.clone().refresh(node.to_owned(), tokens.clone()));
        match refresh.await.unwrap_or(Err(LoginError::Busy)) {
            Err(error) if is_rejected || has_passed(tokens.expires_at_ms) => Err(error),
            refreshed => Ok(refreshed.unwrap_or(tokens.access)),
        }
    }

    fn read_for(&self, node: &str) -> Result<Stored, LoginError> {
        let stored = file::read(&self.0)?;
        if stored.nodes.iter().any(|it| it == node) {
            Ok(stored)
        } else {
            Err(LoginError::OtherNode(node.into()))
        }
    }

    /// Replaces the `old` tokens, unless another command has done so in the meantime.
    async fn refresh(self, node: String, old: Tokens) -> Result<String, LoginError> {
        let lock = Lock::take(&self.0).await?;
        let mut stored = self.read_for(&node)?;
        if (&stored.tokens.access, stored.tokens.refresh_at_ms) != (&old.access, old.refresh_at_ms) {
            return Ok(stored.tokens.access);
        }
        let Some(token) = &stored.tokens.refresh else {
            return Err(LoginError::Ended("the provider has issued no refresh token".into()));
        };
        let successor = lock.prepare()?;
        stored.tokens = stored.provider.refresh(&stored.endpoints, token).await?;
        lock.replace(successor, &stored)?;
        Ok(stored.tokens.access)
    }
}
