//! Credentials that stay on the nodes. A link names an entry of a file that the node's operator has written.
//!
//! The entry alone decides which secrets are read, which brokers and token endpoint receive them, and how these are
//! verified. A caller of the admin API chooses only its name.
//!
//! - `file`: reads an entry; `oauth`: tokens from an identity provider; `msk`: tokens for Amazon MSK.
//!
//! Must never: connect to a broker that the entry does not list, or put a secret into an error.

mod file;
mod msk;
mod oauth;

use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context, Result};
use chronik_client::{Credentials, Login, SecurityProvider, Tls};
use chronik_util::blocking;
use futures::future::BoxFuture;
use parking_lot::Mutex;

pub use file::check_permissions;
use file::{Entry, Sasl};
use oauth::TokenCache;

/// One entry of this node's credentials file. It is read for each connection, so secrets can be rotated.
pub struct NodeCredentials {
    file: PathBuf,
    name: String,
    loaded: Mutex<Option<Arc<LoadedEntry>>>,
}

/// An entry, and what is reused until it changes.
struct LoadedEntry {
    entry: Entry,
    tls: Option<Tls>,
    tokens: TokenCache,
}

impl NodeCredentials {
    /// Refers to an entry without reading it.
    pub fn new(file: PathBuf, name: String) -> Self {
        Self { file, name, loaded: Mutex::default() }
    }

    /// Returns whether the entry uses TLS, and whether it uses SASL.
    ///
    /// # Errors
    /// The entry is invalid, or does not list one of these brokers.
    pub async fn check(&self, brokers: &[String]) -> Result<(bool, bool)> {
        let loaded = self.load().await?;
        brokers.iter().try_for_each(|address| loaded.entry.check_broker(address))?;
        Ok((loaded.tls.is_some(), loaded.entry.sasl.is_some()))
    }

    /// Returns whether the entry has a login or a client certificate.
    ///
    /// # Errors
    /// The entry is invalid.
    pub async fn authenticates(&self) -> Result<bool> {
        let loaded = self.load().await?;
        Ok(loaded.entry.sasl.is_some() || loaded.entry.certificate.is_some())
    }

    async fn load(&self) -> Result<Arc<LoadedEntry>> {
        let (path, name) = (self.file.clone(), self.name.clone());
        let entry =
            blocking::run(move || file::read(&path, &name)).await.context("the node is stopping")??;
        let mut loaded = self.loaded.lock();
        if let Some(known) = loaded.as_ref().filter(|known| known.entry == entry) {
            return Ok(known.clone());
        }
        let identity = entry.certificate.as_deref().zip(entry.key.as_deref());
        let tls = entry.tls.then(|| Tls::from_pem(entry.ca.as_deref(), identity)).transpose()?;
        Ok(loaded.insert(Arc::new(LoadedEntry { entry, tls, tokens: TokenCache::default() })).clone())
    }
}

impl SecurityProvider for NodeCredentials {
    fn provide<'a>(&'a self, address: &'a str) -> BoxFuture<'a, Result<Credentials>> {
        Box::pin(async move {
            let loaded = self.load().await?;
            loaded.entry.check_broker(address)?;
            let login = match &loaded.entry.sasl {
                None => None,
                Some(Sasl::Password { mechanism, user, password }) => {
                    Some(Login::new(mechanism, user.clone(), password.clone())?)
                }
                Some(Sasl::OAuth(client)) => {
                    let token = loaded.tokens.token(|| client.request()).await.map_err(anyhow::Error::msg)?;
                    Some(Login::bearer(&token, &client.extensions)?)
                }
                Some(Sasl::MskIam(key)) => Some(Login::bearer(&key.token(jiff::Timestamp::now()), &[])?),
            };
            Ok((loaded.tls.clone(), login))
        })
    }

    fn rejected(&self) {
        if let Some(loaded) = &*self.loaded.lock() {
            loaded.tokens.reject();
        }
    }
}
