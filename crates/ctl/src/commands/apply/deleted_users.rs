//! Adds to a plan what ends with the users that it deletes: their keys and their rights, in any scope. Pure.

use std::collections::{BTreeMap, BTreeSet};

use chronik_acl::Binding;
use chronik_admin_types::v1::UserDeletion;

use super::change::Phase;
use super::desired::Desired;
use super::plan::{Plan, value};

/// The users that the plan deletes.
pub(super) fn names(plan: &Plan) -> Vec<String> {
    plan.changes.iter().filter(|it| it.phase() == Phase::DeleteUsers).map(|it| it.name.clone()).collect()
}

/// `previews` has the effects of each deletion, or why they are unknown. A deletion is blocked while the files allow the
/// user something, because the next run would create that entry again.
pub(super) fn add_effects(
    plan: &mut Plan,
    desired: &Desired,
    mut previews: BTreeMap<String, Result<UserDeletion, String>>,
) {
    let (planned, grants) = (plan.acl_changes().deleted, desired.grants());
    for change in plan.changes.iter_mut().filter(|it| it.phase() == Phase::DeleteUsers) {
        let name = &change.name;
        if let Some(place) = grants.get(&format!("User:{name}")) {
            plan.blockers.push(place.error(format!(
                "this entry allows user {name}, which --prune would delete with its rights; list the user, or remove its \
                 entries"
            )));
        }
        match previews.remove(name) {
            Some(Ok(effects)) => {
                plan.warnings.extend(effects.has_grant.then(|| {
                    format!(
                        "a rule under [[oidc.grants]] can still let people act as user {name}; remove the rule \
                         from the nodes' files, or the people at the provider"
                    )
                }));
                let keys = effects.revoked_keys.iter().map(|key| format!("{} ({})", key.id, key.name));
                change.values.extend(keys.map(|key| value("revokes key", Some(key), None)));
                let deleted = effects.deleted_acls.into_iter().map(Binding::from);
                let deleted: Vec<_> = deleted.filter(|it| !planned.contains(it)).collect();
                change.values.extend(deleted.iter().map(|acl| value("deletes acl", Some(acl), None)));
                // The planned deletions come first, so no denial replaces those entries.
                let resources: BTreeSet<_> = deleted.iter().map(|it| &it.resource).collect();
                let created = effects.created_acls.into_iter().map(Binding::from);
                let created = created.filter(|it| resources.contains(&it.resource));
                change.values.extend(created.map(|acl| value("creates acl", None, Some(acl))));
            }
            Some(Err(why)) => plan
                .warnings
                .push(format!("the keys and ACL entries that end with user {name} are unknown: {why}")),
            None => {}
        }
    }
}
