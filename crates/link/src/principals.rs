//! Replaces the source's principals by those that the same applications have here.
//!
//! Must never: map to or from the wildcard, which would widen an allowance or narrow a denial.

use std::collections::{BTreeMap, BTreeSet};

use chronik_acl::{Binding, EVERY_PRINCIPAL};
use chronik_metadata::link::Link;
use chronik_quota::{Entity, EntityType, QuotaChange, Quotas};

const USER: &str = "User:";
const MAX_PRINCIPAL_BYTES: usize = 255;

/// Checks a mapping.
///
/// # Errors
/// Names the first pair that is invalid.
pub fn check(mapping: &BTreeMap<String, String>) -> Result<(), String> {
    let is_one = |principal: &str| {
        principal.split_once(':').is_some_and(|(kind, name)| !kind.is_empty() && !name.is_empty())
            && principal != EVERY_PRINCIPAL
            && !principal.contains(char::is_control)
    };
    let is_user = |to: &str| is_one(to) && to.starts_with(USER) && to.len() <= MAX_PRINCIPAL_BYTES;
    match mapping.iter().find(|(from, to)| !(is_one(from) && is_user(to))) {
        Some((from, to)) => Err(crate::shown(format_args!(
            "cannot map '{from}' to '{to}': each must be one principal, such as User:billing"
        ))),
        None => Ok(()),
    }
}

/// Returns the name that a user of the source has here.
pub fn user<'a>(link: &'a Link, name: &'a str) -> &'a str {
    link.options.principals.get(&format!("{USER}{name}")).and_then(|to| to.strip_prefix(USER)).unwrap_or(name)
}

/// Returns the source's bindings for the principals here.
pub(crate) fn bindings<'b>(link: &Link, source: impl IntoIterator<Item = &'b Binding>) -> BTreeSet<Binding> {
    let mapped = |binding: &Binding| {
        let principal = link.options.principals.get(&binding.principal).unwrap_or(&binding.principal).clone();
        Binding { principal, ..binding.clone() }
    };
    source.into_iter().map(mapped).collect()
}

/// Returns the source's quotas for the users here. Of several users that become one, the highest limit is kept.
pub(crate) fn quotas(link: &Link, source: &Quotas) -> Quotas {
    let mut mapped = Quotas::default();
    for (entity, limits) in source.iter() {
        let parts = entity.parts().map(|(kind, name)| {
            let name =
                name.map(|name| if kind == EntityType::User { user(link, name) } else { name }.to_owned());
            (kind.name().to_owned(), name)
        });
        let entity = Entity::new(parts).unwrap_or_else(|_| entity.clone());
        for (key, limit) in limits {
            if mapped.limit(&entity, *key).is_none_or(|other| other.a_second() < limit.a_second()) {
                mapped.make(QuotaChange { entity: entity.clone(), key: *key, limit: Some(*limit) });
            }
        }
    }
    mapped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_single_principals_are_mapped() {
        let is_valid = |from: &str, to: &str| check(&[(from.to_owned(), to.to_owned())].into()).is_ok();
        assert!(is_valid("User:CN=a,O=b", "User:a"));
        for (from, to) in [("User:*", "User:a"), ("User:a", "User:*"), ("a", "User:b"), ("User:a", "Group:b")]
        {
            assert!(!is_valid(from, to), "{from} {to}");
        }
    }
}
