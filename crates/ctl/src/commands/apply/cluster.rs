//! Reads the state of a cluster through the admin API.
//!
//! Must never: change anything; return a part of a section as if it were all of it.

use std::collections::{BTreeMap, BTreeSet};

use chronik_acl::{Binding, Operation, PatternType, Permission, ResourceType};
use chronik_admin_types::ErrorCode::{self, AclDenied};
use chronik_admin_types::Problem;
use chronik_admin_types::v1::{
    Acls, CHECK_ACLS, CHECK_SCHEMAS, CheckSchemasRequest, DESCRIBE_TOPIC, Dependant, DependantKind,
    DependantsRequest, GROUP_CONFIGS, LIST_QUOTAS, LIST_USERS, SchemaProposal, SchemaVerdict, SchemaVersion,
    TOPIC_CONFIGS, TopicConfigs, TopicDefinition, UserDeletion,
};
use chronik_common::admin::command::CommandError;
use chronik_common::admin::{AdminClient, AdminError};
use chronik_util::units::grouped;
use futures::{StreamExt, stream};
use strum::VariantArray;

use super::state::{Object, Section, State, Topic};
use crate::support::table::word;
use crate::support::{acl_pages, dependants, schemas as registry, user_rules};

/// How many requests are in flight at once. A node accepts 128 admin connections.
pub(super) const IN_FLIGHT: usize = 32;

/// Reads these sections.
pub(super) async fn read(client: &AdminClient, sections: &[Section]) -> Result<State, CommandError> {
    let (state, forbidden) = read_permitted(client, sections).await?;
    if forbidden.is_empty() { Ok(state) } else { Err(forbidden_error(&state, &forbidden)) }
}

/// Reads every section. A key that is bound to a principal exports its own part of the cluster, so the sections that
/// it may not read are left out, and their names are returned.
pub(super) async fn read_all(client: &AdminClient) -> Result<(State, Vec<&'static str>), CommandError> {
    let has_registry = client.has_registry().await?;
    let sections: Vec<_> =
        Section::VARIANTS.iter().copied().filter(|it| *it != Section::Schemas || has_registry).collect();
    let (state, forbidden) = read_permitted(client, &sections).await?;
    if !forbidden.is_empty() && forbidden.iter().all(|(_, problem)| problem.code != AclDenied) {
        return Err(forbidden_error(&state, &forbidden));
    }
    Ok((state, forbidden.into_iter().map(|(section, _)| section).collect()))
}

/// The sections that a key may not read, with the reasons.
type Forbidden = Vec<(&'static str, Box<Problem>)>;

async fn read_permitted(
    client: &AdminClient,
    sections: &[Section],
) -> Result<(State, Forbidden), CommandError> {
    let mut state = State::default();
    let mut forbidden = Vec::new();
    for &section in sections {
        let result = async {
            match section {
                Section::Topics => state.topics = Some(topics(client).await?),
                Section::Schemas => state.schemas = Some(schemas(client).await?),
                Section::Users => {
                    let users = client.fetch(&LIST_USERS, [], &[]).await?.users;
                    state.users = Some(users.into_iter().map(|user| user.name).collect());
                }
                Section::Acls => {
                    state.acls = Some(all_acls(async |query| acl_pages::read(client, query).await).await?);
                }
                Section::Quotas => {
                    let quotas = client.fetch(&LIST_QUOTAS, [], &[]).await?.quotas;
                    state.quotas =
                        Some(quotas.into_iter().map(|quota| (quota.entity, quota.limits)).collect());
                }
                Section::Groups => state.groups = Some(client.fetch(&GROUP_CONFIGS, [], &[]).await?.groups),
            }
            Ok(())
        };
        match result.await {
            Err(CommandError::Admin(AdminError::Unauthorized { problem, .. })) if problem.status == 403 => {
                forbidden.push((section.key(), problem));
            }
            result => result?,
        }
    }
    Ok((state, forbidden))
}

fn forbidden_error(state: &State, forbidden: &Forbidden) -> CommandError {
    let readable: Vec<_> = state.sections().into_iter().map(Section::key).collect();
    let only =
        if readable.is_empty() { String::new() } else { format!(", or pass --only {}", readable.join(",")) };
    let names = forbidden.iter().map(|(section, _)| *section).collect::<Vec<_>>().join(", ");
    let text = match forbidden.iter().find(|(_, problem)| problem.code == ErrorCode::AclDenied) {
        Some((_, it)) => format!("this API key may not read {names}: {}; {}{only}", it.detail, it.hint),
        None => format!("this API key may not read {names}; use a key with the role admin{only}"),
    };
    CommandError::Foreign { text, code: ErrorCode::Forbidden, exit_code: 4 }
}

/// Returns the Streams applications that use these topics, or `None` if some may be missing.
pub(super) async fn streams_applications(
    client: &AdminClient,
    delete_topics: Vec<String>,
) -> Option<BTreeSet<String>> {
    let list =
        dependants::find(client, &DependantsRequest { delete_topics, ..DependantsRequest::default() }).await;
    let is_application = |it: &Dependant| it.kind == DependantKind::StreamsApplication;
    // The applications come first, so a truncated list has them all if it ends with another kind.
    let has_all = list.omitted == 0 || !list.affected.last().is_some_and(is_application);
    let is_complete = has_all && list.hidden == 0 && list.unknown_because.is_empty();
    is_complete.then(|| list.affected.into_iter().filter(is_application).map(|it| it.name).collect())
}

/// Returns the further effects of deleting each user, or why they are unknown.
pub(super) async fn user_deletions(
    client: &AdminClient,
    names: Vec<String>,
) -> BTreeMap<String, Result<UserDeletion, String>> {
    let preview = async |name: String| {
        let effects = user_rules::effects_of_deletion(client, &name).await.map_err(|error| error.to_string());
        (name, effects)
    };
    stream::iter(names).map(preview).buffer_unordered(IN_FLIGHT).collect().await
}

/// A bound caller gets only the topics whose settings it may see. Returns those of the other names that it cannot take
/// for missing topics, each with the reason.
pub(super) async fn hidden_topics(
    client: &AdminClient,
    names: Vec<String>,
) -> Result<BTreeMap<Object, String>, AdminError> {
    let describe = async |name: String| (client.fetch(&DESCRIBE_TOPIC, [&name], &[]).await, name);
    let mut responses = stream::iter(names).map(describe).buffer_unordered(IN_FLIGHT);
    let mut hidden = BTreeMap::new();
    while let Some((response, name)) = responses.next().await {
        let reason = match response {
            Ok(_) => "exists, but its settings are hidden; ask for describe_configs on it, or remove it from the file"
                .to_owned(),
            Err(AdminError::Unauthorized { problem, .. }) if problem.code == ErrorCode::AclDenied => {
                format!("cannot be compared, because {}; {}", problem.detail, problem.hint)
            }
            Err(AdminError::Refused { problem, .. }) if problem.code == ErrorCode::UnknownTopic => continue,
            Err(error) => return Err(error),
        };
        hidden.insert(Object::Topic(name), reason);
    }
    Ok(hidden)
}

/// Like [`hidden_topics`], for the settings of groups. `None` if the node cannot tell, as in version 2.6.
pub(super) async fn hidden_groups(
    client: &AdminClient,
    names: Vec<String>,
) -> Result<Option<BTreeMap<Object, String>>, AdminError> {
    let check = async |name: String| {
        let query = [
            ("operation", word(Operation::DescribeConfigs)),
            ("resource_type", word(ResourceType::Group)),
            ("name", name.clone()),
        ];
        (client.fetch(&CHECK_ACLS, [], &query).await, name)
    };
    let mut responses = stream::iter(names).map(check).buffer_unordered(IN_FLIGHT);
    let mut hidden = BTreeMap::new();
    while let Some((response, name)) = responses.next().await {
        match response {
            Ok(decision) if decision.allowed => {}
            Ok(_) => {
                let reason = "cannot be compared, because its settings are hidden; ask for describe_configs on it, or \
                              remove it from the file";
                hidden.insert(Object::Group(name), reason.to_owned());
            }
            Err(AdminError::Refused { problem, .. }) if problem.code == ErrorCode::InvalidCheck => {
                return Ok(None);
            }
            Err(error) => return Err(error),
        }
    }
    Ok(Some(hidden))
}

async fn topics(client: &AdminClient) -> Result<BTreeMap<String, Topic>, AdminError> {
    let TopicConfigs { topics: all, is_development } = client.fetch(&TOPIC_CONFIGS, [], &[]).await?;
    let topic = |TopicDefinition { partitions, replication_factor, config }| Topic {
        partitions: partitions.try_into().ok(),
        // An export must not carry a development node's single replica to production.
        replication_factor: replication_factor.try_into().ok().filter(|_| !is_development),
        config,
    };
    Ok(all.into_iter().map(|(name, definition)| (name, topic(definition))).collect())
}

async fn schemas(client: &AdminClient) -> Result<Vec<SchemaProposal>, AdminError> {
    let (subjects, versions) =
        (registry::subjects(client, false).await?, registry::versions(client, &[]).await?);
    let own = subjects.subjects.into_iter().filter(|it| it.has_own_compatibility);
    let levels: BTreeMap<_, _> = own.map(|it| (it.subject, it.compatibility)).collect();
    let proposal = |it: SchemaVersion| SchemaProposal {
        compatibility: levels.get(&it.subject).cloned(),
        schema: registry::readable(it.format, &it.schema),
        subject: it.subject,
        version: Some(it.version),
        format: it.format,
        references: it.references,
        metadata: it.metadata,
    };
    Ok(super::schemas::with_portable_metadata(versions.into_iter().map(proposal).collect()))
}

/// Has a node check ordered schemas. Returns their verdicts in that order.
pub(super) async fn check_schemas(
    client: &AdminClient,
    all: &[SchemaProposal],
    check_rights: bool,
) -> Result<Vec<SchemaVerdict>, AdminError> {
    let mut verdicts = vec![SchemaVerdict::default(); all.len()];
    for indexes in super::schemas::requests(all) {
        let request = CheckSchemasRequest {
            schemas: indexes.iter().map(|it| all[*it].clone()).collect(),
            check_rights,
        };
        for (index, verdict) in
            indexes.into_iter().zip(client.send(&CHECK_SCHEMAS, [], &request).await?.verdicts)
        {
            verdicts[index] = verdict;
        }
    }
    Ok(verdicts)
}

/// Reads all ACL entries. A node of version 2.6 truncates the list, which is then read again in parts, by one more
/// filter each time.
pub(super) async fn all_acls(
    list: impl AsyncFn(&[(&'static str, String)]) -> Result<Acls, AdminError>,
) -> Result<BTreeSet<Binding>, CommandError> {
    let filters: [(_, Vec<_>); 4] = [
        ("operation", Operation::VALUES.iter().map(word).collect()),
        ("resource_type", ResourceType::VALUES.iter().map(word).collect()),
        ("pattern_type", PatternType::VALUES.iter().map(word).collect()),
        ("permission", Permission::VALUES.iter().map(word).collect()),
    ];
    let (mut acls, mut queries) = (BTreeSet::new(), vec![Vec::new()]);
    while let Some(query) = queries.pop() {
        let listed = list(&query).await?;
        if listed.acls.len() as u64 >= listed.count {
            acls.extend(listed.acls.into_iter().map(Binding::from));
            continue;
        }
        let Some((name, values)) = filters.get(query.len()) else {
            let text = format!(
                "{} ACL entries have the same operation, resource type, pattern type and permission, but this node lists \
                 only {}; upgrade the nodes, or leave acls out with --only",
                grouped(listed.count),
                grouped(listed.acls.len() as u64),
            );
            return Err(CommandError::Foreign { text, code: ErrorCode::TooManyAcls, exit_code: 1 });
        };
        queries.extend(values.iter().map(|value| [&query[..], &[(*name, value.clone())]].concat()));
    }
    Ok(acls)
}
