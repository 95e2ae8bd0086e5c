//! Metadata and callers for tests.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chronik_util::HostPort;
use uuid::Uuid;

use chronik_acl::{Authorizer, Binding, Operation, Pattern, PatternType, Permission, ResourceType, Settings};
use chronik_admin_types::v1::Role;
use chronik_metadata::{Assignment, Command, Endpoints, LEVELS, MetadataImage, Standing};
use chronik_node::base::acl_view::AclView;
use chronik_node::base::caller::Caller;

/// Three nodes and the topic `orders`, one partition for each list of replicas. The first has group 1.
pub(crate) fn cluster(replicas: &[&[i32]]) -> MetadataImage {
    cluster_of(3, replicas)
}

/// The same with so many nodes.
pub(crate) fn cluster_of(nodes: i32, replicas: &[&[i32]]) -> MetadataImage {
    let mut image = MetadataImage::new();
    for id in 1..=nodes {
        let at = |port| HostPort::new(format!("host{id}"), port);
        let endpoints = Endpoints { kafka: at(9092), wal: at(9291), raft: at(5001), admin: at(10_000) };
        let directory_id = Uuid::from_u128(id as u128);
        let (rack, version, levels, standing) = (None, "3".into(), LEVELS, Standing::InitialVoter);
        image
            .apply(Command::RegisterBroker { id, directory_id, endpoints, rack, version, levels, standing })
            .unwrap();
    }
    let create = Command::CreateTopic {
        name: "orders".into(),
        id: Uuid::from_u128(9),
        assignment: Assignment::Explicit(replicas.iter().map(|r| r.to_vec()).collect()),
        config: BTreeMap::new(),
        unavailable: BTreeSet::new(),
    };
    image.apply(create).unwrap();
    image
}

/// A caller that is bound to a principal which may describe only the topics and groups with these names.
pub(crate) fn caller_seeing(names: &[&str]) -> Caller {
    let allow = |kind, name: &str| Binding {
        resource: Pattern { kind, name: name.into(), pattern: PatternType::Literal },
        principal: "User:viewer".into(),
        host: "*".into(),
        operation: Operation::Describe,
        permission: Permission::Allow,
    };
    let kinds = [ResourceType::Topic, ResourceType::Group];
    let bindings: Vec<_> = names.iter().flat_map(|name| kinds.map(|kind| allow(kind, name))).collect();
    let authorizer = Arc::new(Authorizer::new(Settings::default(), &bindings));
    let view = AclView::new(authorizer, "User:viewer", "k1", [127, 0, 0, 1].into());
    Caller { view: Some(view), ..Caller::unbound(Role::Operator) }
}
