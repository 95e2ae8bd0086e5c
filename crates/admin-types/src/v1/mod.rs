//! The admin API under `/admin/v1`: its requests and responses.
//!
//! The server, the client, the dashboard and the `OpenAPI` document share these definitions. Fields are only
//! ever added. Versions before 2.3 wrote integers that may exceed 2^53 as strings, which are still read.
//! Requests reject unknown fields: a misspelt `dry_run` must not become a real run.
//!
//! A subject's module also declares its operations, each as an [`Endpoint`]. Its `ACTIONS` lists the audit actions of
//! these, and of the changes that only Kafka clients make.
//!
//! Must never: hold anything but data.

mod acl;
mod acl_check;
mod action;
mod audit;
mod backup;
mod benchmark;
mod client;
mod cluster;
mod connection;
mod consumer;
mod debug;
mod dependant;
mod effect;
mod encoding;
mod endpoint;
mod erasure;
mod event;
mod event_detail;
mod excerpt;
mod finding_code;
mod group_config;
mod hazard;
mod health;
mod key;
mod letters;
mod link;
mod link_check;
mod measurements;
mod names;
mod node;
mod object;
mod offset_deletion;
mod offsets;
mod partition;
mod past;
mod permission;
mod probe;
mod quota;
mod reattach;
mod record;
mod recovery;
mod replacement;
mod schema;
mod schema_usage;
mod scrub;
mod settings;
mod share;
mod steering;
mod stopping;
mod streams;
mod tolerance;
mod topic;
mod traffic;
mod transaction;
mod trim;
mod undo;
mod usage;
mod user;
mod watch;

pub use acl::*;
pub use acl_check::*;
pub use action::*;
pub use audit::*;
pub use backup::*;
pub use benchmark::*;
pub use chronik_acl::{Right, Role};
pub use chronik_config::{ChangedValue, ConfigEntry, ConfigView, ListenerView};
pub use chronik_log::{FieldOperator, JsonField, RecordBytes, RecordHeader, SearchFilter};
pub use chronik_partitioner::Partitioning;
pub use client::*;
pub use cluster::*;
pub use connection::*;
pub use consumer::*;
pub use debug::*;
pub use dependant::*;
pub use effect::*;
pub use encoding::*;
pub use endpoint::*;
pub use erasure::*;
pub use event::*;
pub use event_detail::*;
pub use excerpt::*;
pub use finding_code::*;
pub use group_config::*;
pub use hazard::*;
pub use health::*;
pub use key::*;
pub use letters::*;
pub use link::*;
pub use link_check::*;
pub use measurements::*;
pub use names::*;
pub use node::*;
pub use object::*;
pub use offset_deletion::*;
pub use offsets::*;
pub use partition::*;
pub use past::*;
pub use permission::*;
pub use probe::*;
pub use quota::*;
pub use reattach::*;
pub use record::*;
pub use recovery::*;
pub use replacement::*;
pub use schema::*;
pub use schema_usage::*;
pub use scrub::*;
pub use settings::*;
pub use share::*;
pub use steering::*;
pub use stopping::*;
pub use streams::*;
pub use tolerance::*;
pub use topic::*;
pub use traffic::*;
pub use transaction::*;
pub use trim::*;
pub use undo::*;
pub use usage::*;
pub use user::*;
pub use watch::*;

const ACTIONS_BY_SUBJECT: &[&[AuditAction]] = &[
    acl::ACTIONS,
    backup::ACTIONS,
    benchmark::ACTIONS,
    cluster::ACTIONS,
    connection::ACTIONS,
    consumer::ACTIONS,
    erasure::ACTIONS,
    group_config::ACTIONS,
    key::ACTIONS,
    link::ACTIONS,
    link_check::ACTIONS,
    node::ACTIONS,
    offset_deletion::ACTIONS,
    offsets::ACTIONS,
    partition::ACTIONS,
    quota::ACTIONS,
    reattach::ACTIONS,
    record::ACTIONS,
    recovery::ACTIONS,
    replacement::ACTIONS,
    schema::ACTIONS,
    settings::ACTIONS,
    share::ACTIONS,
    steering::ACTIONS,
    topic::ACTIONS,
    transaction::ACTIONS,
    trim::ACTIONS,
    undo::ACTIONS,
    user::ACTIONS,
];

/// Returns the declaration of an action of the audit log.
pub fn audit_action(name: &str) -> Option<&'static AuditAction> {
    ACTIONS_BY_SUBJECT.iter().copied().flatten().find(|action| action.name == name)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::ACTIONS_BY_SUBJECT;

    #[test]
    fn no_audit_action_is_declared_twice() {
        let mut names = BTreeSet::new();
        for action in ACTIONS_BY_SUBJECT.concat() {
            assert!(names.insert(action.name), "{}", action.name);
        }
    }
}
