//! A login from its beginning to its end, and the decision to refresh its token.
//!
//! Must never: spend one refresh token twice. A provider that rotates them takes that for theft, and ends the login.

use std::path::{Path, PathBuf};

use chronik_util::now_ms;

use crate::file::{self, Lock, Stored};
use crate::provider::{DeviceCode, Endpoints, Tokens};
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

/// A login that awaits the user's approval.
pub struct PendingLogin {
    provider: Provider,
    endpoints: Endpoints,
    code: DeviceCode,
}

impl PendingLogin {
    /// Obtains a code from the provider.
    pub async fn begin(provider: Provider) -> Result<Self, LoginError> {
        let endpoints = provider.discover().await?;
        let code = provider.request_code(&endpoints).await?;
        Ok(Self { provider, endpoints, code })
    }

    /// What the user must do.
    pub fn prompt(&self) -> Prompt {
        self.code.prompt()
    }

    /// Waits for the approval of a login for these nodes.
    pub async fn approval(self, nodes: Vec<String>) -> Result<Approval, LoginError> {
        let Self { provider, endpoints, code } = self;
        let tokens = provider.await_approval(&endpoints, &code).await?;
        Ok(Approval(Stored { provider, endpoints, nodes, tokens }))
    }
}

/// The tokens of an approved login, which are not stored yet.
pub struct Approval(Stored);

impl Approval {
    /// The access token, for a trial at the nodes.
    pub fn access_token(&self) -> &str {
        &self.0.tokens.access
    }

    /// Has the provider revoke the refresh token.
    pub async fn revoke(&self) -> Result<(), LoginError> {
        revoke(&self.0).await
    }
}

async fn revoke(Stored { provider, endpoints, tokens, .. }: &Stored) -> Result<(), LoginError> {
    let Some(token) = &tokens.refresh else { return Ok(()) };
    provider.revoke(endpoints, token).await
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

    /// Writes the file. Call [`Self::log_out`] before the approval of a new login: a provider may keep both logins in one
    /// session, which a later revocation would end.
    pub async fn store(&self, approval: &Approval) -> Result<(), LoginError> {
        let lock = Lock::take(&self.0).await?;
        lock.replace(lock.prepare()?, &approval.0)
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
            Ok(stored) => revoke(&stored).await,
            Err(error) => Err(error),
        };
        Ok(revoked.map_or_else(Logout::NotRevoked, |()| Logout::Complete))
    }

    /// Returns the access token for a node. It is refreshed first if it expires soon, or if it is the `rejected` one.
    /// The result of `guard` lives from the request to the provider until the new tokens are stored. If the process ends in
    /// that time, the login may be lost.
    pub async fn token<G: Send + 'static>(
        &self,
        node: &str,
        rejected: Option<&str>,
        guard: fn() -> G,
    ) -> Result<String, LoginError> {
        let tokens = self.read_for(node)?.tokens;
        let is_rejected = rejected == Some(&tokens.access);
        if !is_rejected && !has_passed(tokens.refresh_at_ms) {
            return Ok(tokens.access);
        }
        // A task of its own stores the new refresh token even if the caller's request is cancelled.
        let refresh = tokio::spawn(self.clone().refresh(node.to_owned(), tokens.clone(), guard));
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
    async fn refresh<G>(self, node: String, old: Tokens, guard: fn() -> G) -> Result<String, LoginError> {
        let lock = Lock::take(&self.0).await?;
        let mut stored = self.read_for(&node)?;
        if (&stored.tokens.access, stored.tokens.refresh_at_ms) != (&old.access, old.refresh_at_ms) {
            return Ok(stored.tokens.access);
        }
        let Some(token) = &stored.tokens.refresh else {
            return Err(LoginError::Ended("the provider has issued no refresh token".into()));
        };
        let _guard = guard();
        let successor = lock.prepare()?;
        stored.tokens = stored.provider.refresh(&stored.endpoints, token).await?;
        lock.replace(successor, &stored)?;
        Ok(stored.tokens.access)
    }
}
