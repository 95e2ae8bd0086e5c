//! Keeps restores, standbys and links from turning protected topics into open ones.

use chronik_acl::{ANONYMOUS, Protection};
use chronik_admin_types::ErrorCode::Exposure;
use chronik_config::KafkaListener;
use chronik_metadata::SAFEGUARD_LEVEL;

use crate::base::context::Context;
use crate::base::errors::{ServiceError, conflict, listed};

/// The protection that is in force here.
pub fn protection(context: &Context) -> Protection {
    let config = context.live_config.get();
    Protection {
        requires_login: config.kafka_listeners().iter().all(KafkaListener::requires_login),
        enforces_acls: config.acl.enabled,
        allow_everyone_if_no_acl_found: config.acl.allow_everyone_if_no_acl_found,
        is_anonymous_super_user: config.acl.super_users.iter().any(|user| user == ANONYMOUS),
    }
}

/// Whether the metadata can store that a standby or a link accepts exposure. Until then, only their creation is checked.
pub fn can_store_acceptance(context: &Context) -> bool {
    context.metadata.image().level() >= SAFEGUARD_LEVEL
}

/// Fails if there are `exposed` topics. `acceptance` is the command or the flag that allows them.
pub fn reject(context: &Context, exposed: &[&str], acceptance: &str) -> Result<(), ServiceError> {
    let Some(topics) = listed(exposed.iter().map(ToString::to_string)) else { return Ok(()) };
    let message = format!("these topics are protected at their source, but open in this cluster: {topics}");
    Err(conflict(
        Exposure,
        message,
        format!("{}, or accept that with {acceptance}", remedy(protection(context))),
    ))
}

fn remedy(here: Protection) -> &'static str {
    if !here.enforces_acls {
        "enforce ACLs here with acl.enabled = true, as security.md describes"
    } else if here.is_anonymous_super_user && !here.requires_login {
        "remove User:ANONYMOUS from acl.super_users, or require a login on every listener"
    } else if here.allow_everyone_if_no_acl_found {
        "create ACLs for them here first, or turn off acl.allow_everyone_if_no_acl_found"
    } else {
        "require a login on every listener, and delete the ACLs here that let User:* read them"
    }
}
