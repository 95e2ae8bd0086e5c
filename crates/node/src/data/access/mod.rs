//! Authentication and authorization: users and their passwords, tokens, access control lists, quotas, and the
//! keys of the admin API.
//!
//! Each file handles one of these; the adapters are in [`crate::api`]. All but the tokens are in the
//! metadata.

pub mod acls;
mod keys;
mod quotas;
mod tokens;
pub mod users;

use std::sync::Arc;

use chronik_config::OidcConfig;
use chronik_quota::Meters;

use crate::base::audit::Audit;
use crate::base::context::Context;
use acls::Acls;
pub use tokens::Tokens;

/// The service that authenticates and authorizes clients, and stores changes to their access.
pub struct Access {
    pub context: Arc<Context>,
    pub audit: Audit,
    /// Decides what Kafka clients may do.
    acls: Acls,
    /// What clients and their dead letters have used of their quotas.
    pub meters: Arc<Meters>,
    /// Checks the tokens of Kafka clients; `None` if no tokens are accepted.
    pub tokens: Option<Arc<Tokens>>,
    /// The same for the admin API.
    pub admin_tokens: Option<Arc<Tokens>>,
}

impl Access {
    pub fn new(context: Arc<Context>, audit: Audit) -> Self {
        let acls = Acls::new(&context.live_config.get().acl, &context.metadata.image());
        let tokens = context.config.oauthbearer.clone().map(|config| Arc::new(Tokens::new(config)));
        let admin_tokens =
            OidcConfig::of(&context.config).map(|oidc| Arc::new(Tokens::new(oidc.tokens.clone())));
        Self { context, audit, acls, meters: Arc::default(), tokens, admin_tokens }
    }
}
