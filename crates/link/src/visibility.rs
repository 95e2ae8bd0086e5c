//! Finds the names that show whether a source hides selected topics or groups from the link's user.
//!
//! Kafka leaves out of its lists what a user may not describe. A request that names such a resource is denied, whether
//! it exists or not. Permissions differ only where an ACL names a resource or a prefix, so a few names stand for all.
//!
//! Must never: leave out a name or prefix that the link selects and an ACL mentions.

use std::collections::BTreeMap;

use chronik_acl::{Pattern, PatternType, WILDCARD};

use crate::selection::matches;

/// They extend a prefix to names that nothing has. They begin differently, so that no longer prefix covers both.
const SUFFIXES: [&str; 2] = ["0chronik-link-probe", "zchronik-link-probe"];

/// Whether one of the patterns stands for more than one name.
pub fn has_wildcard(patterns: &[String]) -> bool {
    patterns.iter().any(|pattern| pattern.contains('*'))
}

/// Returns the names to request, each with the name or the pattern that it stands for. `is_wanted` selects among
/// whole names.
pub fn probes<'a>(
    patterns: &[String],
    exclude: &[String],
    acls: impl Iterator<Item = &'a Pattern>,
    is_wanted: impl Fn(&str) -> bool,
) -> BTreeMap<String, String> {
    let selected: Vec<&str> = patterns.iter().filter_map(|it| Some(it.split_once('*')?.0)).collect();
    let mut names: Vec<&str> = patterns.iter().map(String::as_str).filter(|it| !it.contains('*')).collect();
    let mut prefixes = selected.clone();
    for acl in acls {
        match acl.pattern {
            PatternType::Literal if acl.name != WILDCARD => names.push(&acl.name),
            PatternType::Prefixed if selected.iter().any(|it| acl.name.starts_with(it)) => {
                prefixes.push(&acl.name);
            }
            _ => {}
        }
    }
    // Only a pattern that ends with a star can match this star.
    let prefixes = prefixes.into_iter().filter(|prefix| !matches(exclude, &format!("{prefix}*")));
    let extended =
        prefixes.flat_map(|prefix| SUFFIXES.map(|it| (format!("{prefix}{it}"), format!("{prefix}*"))));
    let names = names.into_iter().filter(|name| is_wanted(name));
    names.map(|name| (name.to_owned(), name.to_owned())).chain(extended).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use chronik_acl::ResourceType;

    use super::*;

    #[test]
    fn every_selected_name_and_prefix_of_an_acl_is_probed() {
        let acl = |name: &str, pattern| Pattern { kind: ResourceType::Topic, name: name.into(), pattern };
        let literal = ["*", "orders.secret", "other"].map(|name| acl(name, PatternType::Literal));
        let prefixed =
            ["or", "orders.eu", "orders.tmp.", "other"].map(|name| acl(name, PatternType::Prefixed));
        let (patterns, exclude) =
            (["orders*", "sales"].map(String::from), ["*.tmp*", "orders.eu"].map(String::from));
        let probes =
            probes(&patterns, &exclude, literal.iter().chain(&prefixed), |name| matches(&patterns, name));
        let covered: BTreeSet<_> = probes.values().map(String::as_str).collect();
        assert_eq!(covered, ["orders*", "orders.eu*", "orders.secret", "sales"].into());
        assert!(probes.keys().all(|name| matches(&patterns, name)));
    }
}
