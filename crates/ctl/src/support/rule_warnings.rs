//! Warnings about ACL entries and quotas that match nothing, or not what their spelling suggests. Kafka accepts such
//! rules, so they are stored all the same.
//!
//! Must never: warn because a topic or a user does not exist yet.

use std::collections::BTreeSet;
use std::net::IpAddr;

use chronik_acl::{
    Binding, EVERY_PRINCIPAL, Operation, Pattern, PatternType, ResourceType, WILDCARD, host_text,
    operations_on,
};
use chronik_admin_types::v1::{HIDDEN_NAME, QuotaEntity};
use chronik_config::validate_topic_name;
use chronik_util::CommandLine;
use chronik_util::screen::visible;

use super::call::Call;

/// The most warnings that a command prints.
const MAX_PRINTED: usize = 20;

/// Prints each warning once. Call it after the last request: scripts parse standard error after a failure.
pub fn print(call: &Call<'_>, warnings: impl IntoIterator<Item = String>) {
    let warnings = BTreeSet::from_iter(warnings);
    for warning in warnings.iter().take(MAX_PRINTED) {
        call.note(&format!("Warning: {}", visible(warning)));
    }
    if warnings.len() > MAX_PRINTED {
        call.note(&format!("{} more warnings are omitted.", warnings.len() - MAX_PRINTED));
    }
}

/// Returns the warnings about an entry that is to be created.
pub fn of_new_acl(binding: Binding) -> Vec<String> {
    of_acl(&normalized(binding))
}

/// Spells an entry as the admin API stores it: the node corrects the spelling of `User` and of addresses.
pub fn normalized(mut binding: Binding) -> Binding {
    if let Some(name) = without_user_type(&binding.principal) {
        binding.principal = format!("User:{name}");
    }
    if let Some(address) = address(&binding.host) {
        binding.host = host_text(address);
    }
    binding
}

/// Returns the warnings about a stored entry.
pub fn of_acl(binding: &Binding) -> Vec<String> {
    let warnings =
        [resource(&binding.resource), principal(&binding.principal), host(&binding.host), operation(binding)];
    warnings.into_iter().flatten().collect()
}

/// Returns the warnings about the entity of a quota.
pub fn of_quota(entity: &QuotaEntity) -> Vec<String> {
    let kinds = [("user", "--user", "--user-defaults"), ("client-id", "--client-id", "--client-defaults")];
    let check = |(kind, flag, defaults): (&str, &'static str, &str)| {
        let name = entity.get(kind)?.as_deref()?;
        let bare = without_user_type(name).filter(|_| kind == "user").unwrap_or(name).trim();
        let remedy = if bare.contains('*') || ["<default>", "(default)", ""].contains(&bare) {
            format!("quotas have no patterns, so set one for each name, or use {defaults}")
        } else if let Some(names) = list(bare) {
            format!("set one quota for each name, such as {}", options(flag, names.first()))
        } else if bare != name {
            format!("use {}", options(flag, [bare]))
        } else {
            return None;
        };
        Some(format!("the quota applies only to a {kind} with the exact name {name:?}; {remedy}"))
    };
    kinds.into_iter().filter_map(check).collect()
}

fn resource(Pattern { kind, name, pattern }: &Pattern) -> Option<String> {
    let (noun, flag) = match kind {
        ResourceType::Topic => ("topic", "--topic"),
        ResourceType::Group => ("group", "--group"),
        ResourceType::TransactionalId => ("transactional id", "--transactional-id"),
        _ => return None,
    };
    if matches!(
        (pattern, name.as_str()),
        (PatternType::Prefixed, "." | "..") | (PatternType::Literal, WILDCARD) | (_, HIDDEN_NAME)
    ) {
        return None;
    }
    let invalid = validate_topic_name(name).err().filter(|_| *kind == ResourceType::Topic);
    let effect = if invalid.is_some() { "matches nothing" } else { "is compared literally" };
    let stem = name.trim().trim_start_matches('^').trim_end_matches('$').trim_end_matches('*');
    let remedy = if let Some(names) = list(name) {
        format!("a comma separates no names, so use {}", options(flag, names))
    } else if name.contains('*') && ["", "."].contains(&stem) {
        format!("for all, use {} --pattern-type literal", options(flag, [WILDCARD]))
    } else if stem.contains('*') {
        "an ACL has no patterns, so name each one, or use a prefix with --pattern-type prefixed".to_owned()
    } else if name.contains('*') {
        // In a regular expression such as `app-.*`, the dot belongs to the star.
        let prefix = stem.strip_suffix('.').filter(|rest| rest.ends_with(['-', '_', '.'])).unwrap_or(stem);
        format!("for a prefix, use {} --pattern-type prefixed", options(flag, [prefix.replace("\\.", ".")]))
    } else if name.trim() != name && !name.trim().is_empty() {
        format!("use {}", options(flag, [name.trim()]))
    } else {
        format!("correct the name, because {}", invalid?)
    };
    Some(format!("the {noun} {name:?} {effect}; {remedy}"))
}

fn principal(text: &str) -> Option<String> {
    let (kind, name) = text.split_once(':').filter(|_| text != EVERY_PRINCIPAL)?;
    let spell = |name: &str| format!("User:{}", without_user_type(name).unwrap_or(name).trim());
    if kind != "User" {
        let remedy = options("--principal", [spell(name)]);
        return Some(format!(
            "the principal {text:?} matches nothing; every client has the type User, as in {remedy}"
        ));
    }
    let remedy = if let Some(names) = list(name) {
        format!("use {}", options("--principal", names.into_iter().map(spell)))
    } else if name.trim().is_empty() || (name.contains('*') && !name.contains('=')) {
        format!("name each user, or use {} for all", options("--principal", [EVERY_PRINCIPAL]))
    } else if spell(name) != text {
        format!("use {}", options("--principal", [spell(name)]))
    } else {
        return None;
    };
    Some(format!("the principal {text:?} matches only a user with the exact name {name:?}; {remedy}"))
}

fn host(text: &str) -> Option<String> {
    let remedy = match (address(text.trim()).map(host_text), list(text)) {
        _ if text == WILDCARD => return None,
        (Some(canonical), _) if canonical == text => return None,
        (Some(canonical), _) => format!("use --ip {canonical}"),
        (None, Some(hosts)) => format!("use {}", options("--ip", hosts)),
        (None, None) => {
            "host names, ports and ranges do not work, so repeat --ip for each address".to_owned()
        }
    };
    Some(format!("the host {text:?} matches nothing; {remedy}"))
}

fn operation(Binding { resource, operation, permission, .. }: &Binding) -> Option<String> {
    if (resource.kind, *operation) == (ResourceType::Cluster, Operation::Delete) {
        let warning = "delete on the cluster allows deleting any topic, whatever the topic's ACLs say";
        return (*permission == chronik_acl::Permission::Allow).then(|| warning.to_owned());
    }
    let valid = operations_on(resource.kind);
    // Allowing one of these also allows describing.
    let implies_describe = *permission == chronik_acl::Permission::Allow
        && [Operation::Read, Operation::Write, Operation::Delete, Operation::Alter].contains(operation);
    let effect = if implies_describe { "only allows describe" } else { "matches nothing" };
    (*operation != Operation::All && !valid.contains(operation)).then(|| {
        let valid: Vec<_> = valid.iter().map(|operation| operation.name()).collect();
        format!("the operation {operation} {effect} on a {}; use one of {}", resource.kind, valid.join(", "))
            .to_lowercase()
    })
}

fn address(host: &str) -> Option<IpAddr> {
    host.trim_matches(['[', ']']).parse().ok()
}

fn without_user_type(text: &str) -> Option<&str> {
    text.split_once(':').filter(|(kind, _)| kind.eq_ignore_ascii_case("User")).map(|(_, name)| name)
}

/// Splits names at commas. The subject of a certificate, such as `CN=a,OU=b`, is one name.
fn list(text: &str) -> Option<Vec<&str>> {
    let names: Vec<_> = text.split(',').map(str::trim).filter(|name| !name.is_empty()).collect();
    (text.contains(',') && !text.contains('=') && !names.is_empty()).then_some(names)
}

fn options(flag: &'static str, values: impl IntoIterator<Item: std::fmt::Display>) -> CommandLine {
    values.into_iter().fold(CommandLine::default(), |line, value| line.option(flag, value))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn acl(field: &str, value: &str) -> String {
        let mut binding = Binding {
            resource: Pattern { kind: ResourceType::Topic, name: "t".into(), pattern: PatternType::Literal },
            principal: "User:a".into(),
            host: WILDCARD.into(),
            operation: Operation::Read,
            permission: chronik_acl::Permission::Deny,
        };
        let Pattern { kind, name, pattern } = &mut binding.resource;
        match field {
            "topic" => *name = value.into(),
            "prefix" => (*name, *pattern) = (value.into(), PatternType::Prefixed),
            "group" => (*name, *kind) = (value.into(), ResourceType::Group),
            "principal" => binding.principal = value.into(),
            "host" => binding.host = value.into(),
            _ => binding.operation = value.parse().unwrap(),
        }
        of_new_acl(binding).concat()
    }

    #[test]
    fn a_misspelt_acl_gets_the_right_spelling() {
        for (field, value, expected) in [
            ("topic", "payroll.*", "--topic payroll. --pattern-type prefixed"),
            ("topic", r"^payroll\..*$", "--topic payroll. --pattern-type prefixed"),
            ("topic", "a, b", "--topic a --topic b"),
            ("topic", "*-log", "no patterns"),
            ("topic", "a/b", "matches nothing"),
            ("prefix", "*", "--topic '*' --pattern-type literal"),
            ("group", "app-.*", "--group app- --pattern-type prefixed"),
            ("principal", "User:a,User:b", "--principal User:a --principal User:b"),
            ("principal", "User:User:a", "--principal User:a"),
            ("principal", "User: a", "--principal User:a"),
            ("principal", "User:app-*", "name each user"),
            ("principal", "Group:ops", "the type User"),
            ("host", "10.0.0.0/8", "repeat --ip"),
            ("operation", "idempotent_write", "matches nothing on a topic"),
        ] {
            assert!(acl(field, value).contains(expected), "{value}: {}", acl(field, value));
        }
    }

    #[test]
    fn a_valid_acl_gets_no_warning() {
        for (field, value) in [
            ("topic", "*"),
            ("prefix", "."),
            ("group", "my group/1"),
            ("principal", "User:*"),
            ("principal", "user:a"),
            ("principal", "User:CN=*.example.com,OU=b"),
            ("host", "::1"),
            ("operation", "all"),
        ] {
            assert_eq!(acl(field, value), "");
        }
    }

    #[test]
    fn a_misspelt_quota_gets_the_right_spelling() {
        let quota = |kind: &str, name: &str| of_quota(&[(kind.into(), Some(name.into()))].into()).concat();
        assert!(quota("user", "User:intern").ends_with("use --user intern"));
        assert!(quota("user", "a,b").ends_with("--user a"));
        assert!(quota("client-id", "app-*").ends_with("--client-defaults"));
        assert_eq!(quota("user", "CN=a,OU=b") + &quota("client-id", "user:7"), "");
    }
}
