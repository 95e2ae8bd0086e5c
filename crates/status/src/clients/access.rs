//! Diagnoses the operations that ACLs have denied, and still deny.

use chronik_acl::{Operation, ResourceType, Who, host_text};
use chronik_admin_types::v1::Diagnosis;
use chronik_util::CommandLine;
use chronik_vitals::{Denial, MAX_TEXT};
use kafka_protocol::messages::ApiKey;

use super::{Client, Evidence, diagnosis};

pub(super) fn diagnose(client: &Client, evidence: &Evidence<'_>) -> Vec<Diagnosis> {
    let (Some(authorizer), Some(principal)) = (evidence.authorizer, &client.key.principal) else {
        return Vec::new();
    };
    let mut diagnoses = Vec::<Diagnosis>::new();
    for denial @ Denial { operation, kind, name, host } in &client.activity.denials {
        let who = Who { principal, host: &host_text(*host) };
        let is_idempotence = *operation == Operation::IdempotentWrite;
        // The right to write to any topic implies the right to write idempotently.
        let is_implied = is_idempotence
            && (authorizer.may_on_any(&who, Operation::Write, ResourceType::Topic)
                || client.activity.denials.iter().any(|other| other.kind == ResourceType::Topic));
        if is_implied || is_auto_creation(client, denial) || authorizer.may(&who, *operation, *kind, name) {
            continue;
        }
        let denied = format!("{principal} is denied {} on {} {name}", lowercase(operation), lowercase(kind));
        let list = CommandLine::new("acl list");
        let found = if authorizer.denies(&who, *operation, *kind, name) {
            let remedy = "No grant overrides a deny rule. Delete the rule, or use another principal.";
            diagnosis("denied_by_rule", format!("{denied} by a deny rule."), remedy, Some(list))
        } else if is_idempotence {
            let cause =
                format!("{principal} may not write to any topic, so its producer gets no producer id.");
            diagnosis("missing_acl", cause, "Grant write on the producer's topics.", Some(list))
        } else {
            let needed = needed_operation(client, denial);
            let remedy = match (needed, kind) {
                (Operation::Describe, ResourceType::Topic) => {
                    "Grant describe. A producer needs write instead, and a consumer read.".to_owned()
                }
                _ => format!("Grant {} if the client should have this access.", lowercase(&needed)),
            };
            let grant = grant(principal, needed, denial);
            match authorizer.allowed_host(&who, *operation, *kind, name) {
                // A grant for all hosts would undo the restriction.
                Some(other) => {
                    let cause =
                        format!("{denied} from {host}: its ACLs name other addresses, such as {other}.");
                    diagnosis("missing_acl", cause, remedy, grant.map(|grant| grant.option("--ip", host)))
                }
                None => diagnosis("missing_acl", format!("{denied}: no ACL allows it."), remedy, grant),
            }
        };
        if !diagnoses.iter().any(|other| (&other.code, &other.command) == (&found.code, &found.command)) {
            diagnoses.push(found);
        }
    }
    diagnoses
}

fn lowercase(name: &impl ToString) -> String {
    name.to_string().to_lowercase()
}

/// Whether the client has only named a topic that does not exist.
pub(super) fn is_auto_creation(client: &Client, denial: &Denial) -> bool {
    denial.operation == Operation::Create
        && client.errors().iter().all(|error| error.api_key() != Some(ApiKey::CreateTopics))
}

/// A client describes a resource before it uses it, so a denial often hides the operation that it needs.
fn needed_operation(client: &Client, denial: &Denial) -> Operation {
    let (activity, mut denials) = (&client.activity, client.activity.denials.iter());
    let consumes = !activity.groups.is_empty()
        || activity.counters.fetched_bytes > 0
        || activity.counters.group_lookups > 0;
    let produces = activity.counters.produces > 0
        || denials
            .any(|it| it.operation == Operation::IdempotentWrite || it.kind == ResourceType::TransactionalId);
    match (denial.operation, denial.kind) {
        (Operation::Describe, ResourceType::Group) => Operation::Read,
        (Operation::Describe, ResourceType::TransactionalId) => Operation::Write,
        (Operation::Describe, ResourceType::Topic) if consumes && !produces => Operation::Read,
        (Operation::Describe, ResourceType::Topic) if produces && !consumes => Operation::Write,
        (operation, _) => operation,
    }
}

/// `None` if a name may have been cut, or is one that an ACL would take for a wildcard.
fn grant(principal: &str, operation: Operation, Denial { kind, name, .. }: &Denial) -> Option<CommandLine> {
    if name == "*" || principal == "User:*" || name.len().max(principal.len()) >= MAX_TEXT {
        return None;
    }
    let create = CommandLine::new("acl create").option("--principal", principal);
    let create = create.option("--operation", lowercase(&operation));
    match kind {
        ResourceType::Topic => Some(create.option("--topic", name)),
        ResourceType::Group => Some(create.option("--group", name)),
        ResourceType::TransactionalId => Some(create.option("--transactional-id", name)),
        ResourceType::Cluster => Some(create.words("--cluster")),
        ResourceType::DelegationToken | ResourceType::User => None,
    }
}
