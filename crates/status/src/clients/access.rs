//! Diagnoses the operations that ACLs or the role of an API key have denied, and still deny.

use chronik_acl::{Operation, ResourceType, Who, host_text};
use chronik_admin_types::v1::{Diagnosis, HIDDEN_NAME, streams_application_ids};
use chronik_vitals::{Denial, MAX_TEXT, stem};
use kafka_protocol::messages::ApiKey;

use super::topics::Topics;
use super::{Client, Evidence, applications};
use crate::advice::{Granted, Suggestion, diagnosis};

pub(super) fn diagnose(client: &Client, evidence: &Evidence<'_>, topics: &mut Topics<'_>) -> Vec<Diagnosis> {
    let Some(principal) = &client.key.principal else { return Vec::new() };
    let mut diagnoses = Vec::new();
    for denial @ Denial { operation, kind, name, host, .. } in &client.activity.denials {
        let denied = format!("{principal} is denied {} on {} {name}", lowercase(operation), lowercase(kind));
        if (evidence.role_denies)(principal, denial) && !is_auto_creation(client, denial) {
            let remedy = "No ACL can allow it. Records need records:read or records:write; groups and changes need the role operator. Give the client a user, or another key.";
            diagnoses.push(diagnosis(
                "denied_by_role",
                format!("{denied} by the role of its API key."),
                remedy,
                None,
            ));
            continue;
        }
        // The caller may not even describe this topic, so the denial still holds.
        if *kind == ResourceType::Topic && name == HIDDEN_NAME {
            let remedy =
                "Ask an administrator, who can see the topic's name. The client may know only its id.";
            diagnoses.push(diagnosis("missing_acl", format!("{denied}."), remedy, None));
            continue;
        }
        let Some(authorizer) = evidence.authorizer else { continue };
        let who = Who { principal, host: &host_text(*host) };
        let is_idempotence = *operation == Operation::IdempotentWrite;
        // The right to write to any topic implies the right to write idempotently.
        let is_implied = is_idempotence
            && (authorizer.may_on_any(&who, Operation::Write, ResourceType::Topic)
                || client.activity.denials.iter().any(|other| other.kind == ResourceType::Topic));
        if is_implied || is_auto_creation(client, denial) || authorizer.may(&who, *operation, *kind, name) {
            continue;
        }
        let list = Some(Suggestion::ListAcls);
        diagnoses.push(if authorizer.denies(&who, *operation, *kind, name) {
            let remedy = "No grant overrides a deny rule. Delete the rule, or use another principal.";
            diagnosis("denied_by_rule", format!("{denied} by a deny rule."), remedy, list)
        } else if is_idempotence {
            let cause =
                format!("{principal} may not write to any topic, so its producer gets no producer id.");
            diagnosis("missing_acl", cause, "Grant write on the producer's topics.", list)
        } else if let Some(found) =
            (*kind == ResourceType::Topic).then(|| topics.denied_misspelling(client, name)).flatten()
        {
            found
        } else {
            // A grant for all hosts would undo a restriction to some.
            let (cause, host) = match authorizer.allowed_host(&who, *operation, *kind, name) {
                Some(other) => (
                    format!("{denied} from {host}: its ACLs name other addresses, such as {other}."),
                    Some(*host),
                ),
                None => (format!("{denied}: no ACL allows it."), None),
            };
            let prefix = streams_prefix(client, denial);
            let (needed, remedy) = needed_operation(client, denial, prefix.is_some());
            let resource = prefix.as_deref().map(Granted::TopicPrefix).or_else(|| resource(denial));
            // A name may have been cut, or be one that an ACL would take for a wildcard.
            let is_exact = name != "*" && principal != "User:*" && name.len().max(principal.len()) < MAX_TEXT;
            let grant =
                resource.filter(|_| is_exact).map(|it| Suggestion::Grant(principal, needed, it, host));
            diagnosis("missing_acl", cause, remedy, grant)
        });
    }
    applications::distinct(&diagnoses)
}

fn lowercase(name: &impl ToString) -> String {
    name.to_string().to_lowercase()
}

/// Whether the client has only named a topic that does not exist.
pub(super) fn is_auto_creation(client: &Client, denial: &Denial) -> bool {
    denial.operation == Operation::Create
        && streams_prefix(client, denial).is_none()
        && client.errors().iter().all(|error| error.api_key() != Some(ApiKey::CreateTopics))
}

/// The prefix of the internal topics of the client's own Streams application, if the denial concerns one of them.
fn streams_prefix(client: &Client, Denial { kind, name, .. }: &Denial) -> Option<String> {
    let is_own = |id: &&str| client.activity.groups.contains_key(*id) || stem(&client.key.client_id) == *id;
    let id = streams_application_ids(name).find(is_own);
    id.filter(|_| *kind == ResourceType::Topic).map(|id| format!("{id}-"))
}

/// Whether the client consumes, and whether it produces.
fn roles(client: &Client) -> (bool, bool) {
    let (activity, counters) = (&client.activity, &client.activity.counters);
    let consumes = !activity.groups.is_empty() || counters.fetched_bytes + counters.group_lookups > 0;
    let produces = counters.produces + counters.producer_starts > 0
        || activity.denials.iter().any(|it| it.kind == ResourceType::TransactionalId);
    if consumes || produces {
        return (consumes, produces);
    }
    // Generated ids name the role. A consumer of librdkafka always has a group, and looks it up at once.
    let is_named = |role| client.key.client_id.split(['-', '_', '.']).any(|word| word == role);
    let is_librdkafka = activity.software.as_deref().is_some_and(|it| it.contains("rdkafka"));
    (is_named("consumer"), is_named("producer") || is_librdkafka)
}

/// A client describes a resource before it uses it, so a denial often hides the operation that it needs.
fn needed_operation(client: &Client, denial: &Denial, is_own_topic: bool) -> (Operation, String) {
    if is_own_topic {
        let remedy = "Kafka Streams creates, reads, writes and trims its internal topics. Grant all operations on their prefix.";
        return (Operation::All, remedy.to_owned());
    }
    let needed = match (denial.operation, denial.kind, roles(client)) {
        (Operation::Describe, ResourceType::Group, _)
        | (Operation::Describe, ResourceType::Topic, (true, false)) => Operation::Read,
        (Operation::Describe, ResourceType::TransactionalId, _)
        | (Operation::Describe, ResourceType::Topic, (false, true)) => Operation::Write,
        (Operation::Describe, ResourceType::Topic, _) => {
            let remedy = "A producer needs write, and a consumer read. Its requests do not yet show which it is: grant the right one, or grant describe and repeat this diagnosis.";
            return (Operation::Describe, remedy.to_owned());
        }
        (operation, ..) => operation,
    };
    (
        needed,
        format!(
            "Grant {} if the client should have this access. A client that has given up then needs a restart.",
            lowercase(&needed)
        ),
    )
}

fn resource(Denial { kind, name, .. }: &Denial) -> Option<Granted<'_>> {
    match kind {
        ResourceType::Topic => Some(Granted::Topic(name)),
        ResourceType::Group => Some(Granted::Group(name)),
        ResourceType::TransactionalId => Some(Granted::TransactionalId(name)),
        ResourceType::Cluster => Some(Granted::Cluster),
        ResourceType::DelegationToken | ResourceType::User => None,
    }
}
