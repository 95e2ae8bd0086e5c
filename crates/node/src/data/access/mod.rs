//! Authentication and authorization: users and their passwords, tokens, access control lists, quotas, and the
//! keys of the admin API.
//!
//! All but the tokens are in the metadata.

mod acl_entries;
pub mod acls;
pub mod keys;
mod principals;
mod quotas;
mod tokens;
mod users;

use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_admin_types::ErrorCode;
use chronik_config::OidcConfig;
use chronik_quota::Meters;

use crate::base::audit::Audit;
use crate::base::context::Context;
use crate::base::errors::{ErrorKind, ServiceError};
use acls::Acls;
pub use tokens::Tokens;

/// The service that authenticates and authorizes clients, and stores changes to their access.
pub struct Access {
    /// The node whose metadata holds the users, keys and ACLs.
    pub context: Arc<Context>,
    /// Records the changes of access.
    pub audit: Audit,
    /// Decides what Kafka clients may do.
    acls: Acls,
    /// What clients and their dead letters have used of their quotas.
    pub meters: Arc<Meters>,
    /// Checks the tokens of Kafka clients; `None` if no tokens are accepted.
    pub tokens: Option<Arc<Tokens>>,
    /// The same for the admin API, by the name of the issuer.
    pub admin_tokens: BTreeMap<Option<String>, Arc<Tokens>>,
}

impl Access {
    /// Creates the service from the node's settings for ACLs and tokens.
    pub fn new(context: Arc<Context>, audit: Audit) -> Self {
        let acls = Acls::new(&context.live_config.get().acl, &context.metadata.image());
        let tokens = context.config.oauthbearer.clone().map(|config| Arc::new(Tokens::new(config)));
        let issuers = OidcConfig::of(&context.config).into_iter().flat_map(|oidc| &oidc.issuers);
        let admin_tokens =
            issuers.map(|it| (it.name.clone(), Arc::new(Tokens::new(it.tokens.clone())))).collect();
        Self { context, audit, acls, meters: Arc::default(), tokens, admin_tokens }
    }
}

/// The error about a user, a key or a quota that does not exist.
fn unknown(code: ErrorCode, message: String, remedy: &str) -> ServiceError {
    ServiceError::new(ErrorKind::NotFound, code, message, remedy).with_title("Not Found")
}
