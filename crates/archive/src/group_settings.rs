//! Computes the changes that make the settings of groups match those of an archived cluster.

use std::collections::{BTreeMap, BTreeSet};

use chronik_metadata::Command;

use crate::access::Way;

/// By group and name.
pub type GroupSettings = BTreeMap<String, BTreeMap<String, String>>;

/// One command for each group that differs.
pub fn changes(own: &GroupSettings, theirs: &GroupSettings, way: Way) -> Vec<Command> {
    let none = BTreeMap::new();
    let command = |group: &String| {
        let [own, theirs] = [own, theirs].map(|all| all.get(group).unwrap_or(&none));
        let differing = own.keys().chain(theirs.keys()).filter(|name| {
            own.get(*name) != theirs.get(*name) && (way == Way::Mirror || !own.contains_key(*name))
        });
        let changes: BTreeMap<_, _> =
            differing.map(|name| (name.clone(), theirs.get(name).cloned())).collect();
        (!changes.is_empty()).then(|| Command::AlterGroupConfig { group: group.clone(), changes })
    };
    own.keys().chain(theirs.keys()).collect::<BTreeSet<_>>().into_iter().filter_map(command).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restore_adds_settings_and_a_standby_mirrors_them() {
        let of = |pairs: [(&str, &str); 2]| {
            GroupSettings::from([(
                "jobs".into(),
                pairs.map(|(name, value)| (name.into(), value.into())).into(),
            )])
        };
        let (own, theirs) = (of([("a", "1"), ("b", "1")]), of([("b", "2"), ("c", "2")]));
        let shown = |way| match &*changes(&own, &theirs, way) {
            [Command::AlterGroupConfig { changes, .. }] => format!("{changes:?}"),
            other => format!("{other:?}"),
        };
        assert_eq!(shown(Way::Add), r#"{"c": Some("2")}"#);
        assert_eq!(shown(Way::Mirror), r#"{"a": None, "b": Some("2"), "c": Some("2")}"#);
        assert!(changes(&own, &own, Way::Mirror).is_empty());
    }
}
