//! Which of the source's ACLs a link creates here, and which it revokes.
//!
//! Must never: delete a denial or an ACL that was created here, create one that covers a topic or a group of this cluster's
//! own, create one again that an operator has deleted, or copy a denial that fences the source's producers.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use chronik_acl::{
    Binding, EVERY_PRINCIPAL, Operation, Pattern, PatternType, Permission, ResourceType, WILDCARD,
};
use chronik_metadata::link::Link;
use chronik_metadata::{MetadataImage, Topic, check_acl};

use crate::omission::{Omission, Resource};
use crate::principals;
use crate::selection::matches;

/// The reason that is given for a fence.
const FENCE: &str = "it is taken to fence the source's producers; create it here if it is meant to last";

/// Whether a binding denies writes and nothing else.
pub fn denies_writes(binding: &Binding) -> bool {
    (binding.permission, binding.operation) == (Permission::Deny, Operation::Write)
}

/// Whether a binding is there to stop the source's producers: it stops all of them, or it is newer than the link.
fn is_fence(older_denials: &BTreeSet<Binding>, binding: &Binding) -> bool {
    denies_writes(binding) && (binding.principal == EVERY_PRINCIPAL || !older_denials.contains(binding))
}

fn is_wildcard(pattern: &Pattern) -> bool {
    pattern.pattern == PatternType::Literal && pattern.name == WILDCARD
}

/// Whether a pattern names exactly one resource.
fn is_single(pattern: &Pattern) -> bool {
    pattern.pattern == PatternType::Literal && !is_wildcard(pattern)
}

fn overlap(one: &Pattern, other: &Pattern) -> bool {
    one.kind == other.kind && (one.covers(&other.name) || other.covers(&one.name))
}

fn covered<'n>(pattern: &'n Pattern, names: &'n BTreeSet<&'n str>) -> impl Iterator<Item = &'n str> {
    let first = if is_wildcard(pattern) { "" } else { pattern.name.as_str() };
    let from = names.range::<str, _>((Bound::Included(first), Bound::Unbounded));
    from.copied().take_while(|name| pattern.covers(name))
}

/// Returns the bindings to create, and what is left out. `own_groups` are the groups that are not the link's.
pub fn plan(
    image: &MetadataImage,
    link: &Link,
    source: &BTreeSet<Binding>,
    own_groups: &BTreeSet<&str>,
) -> (Vec<Binding>, Vec<Omission>) {
    let older_denials = principals::bindings(link, &link.write_denials);
    let source = &principals::bindings(link, source);
    let linked: BTreeSet<&str> = image.copied_by(link.id).map(|(topic, _)| topic.name.as_str()).collect();
    let is_own = |topic: &Topic| {
        let is_promoted = link.promoted.get(&topic.name).is_some_and(|promoted| promoted.id == topic.id);
        !(topic.internal || is_promoted || linked.contains(topic.name.as_str()))
    };
    let own_topics = image.topics().filter(|topic| is_own(topic)).map(|topic| topic.name.as_str()).collect();
    let own_bindings = image.acls().iter().filter(|it| !source.contains(it) && !link.acls.contains(it));
    let own_patterns: BTreeSet<&Pattern> = own_bindings
        .map(|binding| &binding.resource)
        .filter(|pattern| pattern.kind != ResourceType::Topic && !is_wildcard(pattern))
        .collect();
    let is_new = |binding: &Binding| !link.acls.contains(binding) && !image.acls().contains(binding);

    let (mut wanted, mut left_out, mut withheld) = (Vec::new(), Vec::new(), Vec::new());
    let mut note = |kind, binding: &Binding, reason: &str| {
        left_out.push(Omission::new(kind, format_args!("ACL {binding}"), reason));
    };
    for binding in source.iter().filter(|binding| is_new(binding)) {
        let pattern = &binding.resource;
        let is_one = is_single(pattern);
        let is_denial = binding.permission == Permission::Deny;
        match pattern.kind {
            ResourceType::Topic if covered(pattern, &linked).next().is_none() => {
                if !is_one {
                    note(Resource::Acl, binding, "it covers no topic that is being copied");
                }
            }
            ResourceType::Topic | ResourceType::TransactionalId if is_fence(&older_denials, binding) => {
                note(Resource::FencingAcl, binding, FENCE);
            }
            ResourceType::Topic if covered(pattern, &own_topics).next().is_some() => {
                note(
                    Resource::Acl,
                    binding,
                    "it covers topics of this cluster's own, so each linked topic gets a literal ACL instead",
                );
                wanted.extend(covered(pattern, &linked).map(|name| {
                    let resource =
                        Pattern { name: name.to_owned(), pattern: PatternType::Literal, ..*pattern };
                    Binding { resource, ..binding.clone() }
                }));
            }
            ResourceType::Topic => wanted.push(binding.clone()),
            ResourceType::Group if is_one && !is_denial && !matches(&link.options.groups, &pattern.name) => {}
            ResourceType::Group | ResourceType::TransactionalId => {
                let covers_own =
                    pattern.kind == ResourceType::Group && covered(pattern, own_groups).next().is_some();
                if covers_own || own_patterns.iter().any(|own| overlap(own, pattern)) {
                    note(
                        Resource::Acl,
                        binding,
                        "it covers groups or transactional ids of this cluster's own",
                    );
                    withheld.extend(is_denial.then_some(pattern));
                } else {
                    wanted.push(binding.clone());
                }
            }
            ResourceType::Cluster | ResourceType::DelegationToken | ResourceType::User => {
                note(Resource::Acl, binding, "it would apply to this whole cluster");
            }
        }
    }
    wanted.retain(|binding| {
        if let Err(invalid) = check_acl(binding) {
            note(Resource::Acl, binding, &invalid.to_string());
            return false;
        }
        let lacks_denial = binding.permission == Permission::Allow
            && withheld.iter().any(|denied| overlap(denied, &binding.resource));
        if lacks_denial {
            note(Resource::Acl, binding, "a denial that restricts it is not copied");
        }
        !lacks_denial && is_new(binding)
    });
    let revocable = revocable(image, link);
    for binding in
        deleted_at_source(link, source).filter(|it| image.acls().contains(it) && !revocable.contains(it))
    {
        note(
            Resource::Acl,
            binding,
            "it was deleted at the source, but a link deletes no denial, and no ACL for promoted topics",
        );
    }
    (wanted, left_out)
}

/// Returns the allowances that the link has created, and that end when the source revokes them. Those of promoted topics and
/// of their clients do not, so that cleaning up the source locks nobody out here.
pub fn revocable<'l>(image: &MetadataImage, link: &'l Link) -> BTreeSet<&'l Binding> {
    let linked: BTreeSet<&str> = image.attached_to(link.id).map(|(topic, _)| topic.name.as_str()).collect();
    let promoted: BTreeSet<&str> = link.promoted.keys().map(String::as_str).collect();
    let is_for = |binding: &Binding, topics: &BTreeSet<&str>| {
        binding.resource.kind == ResourceType::Topic && covered(&binding.resource, topics).next().is_some()
    };
    let allowances = || link.acls.iter().filter(|binding| binding.permission == Permission::Allow);
    let has_moved = |binding: &Binding| is_for(binding, &promoted) && !is_for(binding, &linked);
    let moved: BTreeSet<_> = allowances().filter(|it| has_moved(it)).map(|it| &it.principal).collect();
    let is_finished = linked.is_empty() && !promoted.is_empty();
    let stays = |binding: &Binding| match binding.resource.kind {
        ResourceType::Topic => has_moved(binding),
        _ => is_finished || moved.contains(&binding.principal),
    };
    allowances().filter(|binding| !stays(binding)).collect()
}

/// Returns the [`revocable`] allowances that the source no longer has, or whose principal is mapped differently now.
pub fn revoked(image: &MetadataImage, link: &Link, source: &BTreeSet<Binding>) -> Vec<Binding> {
    let (source, revocable) = (principals::bindings(link, source), revocable(image, link));
    deleted_at_source(link, &source).filter(|binding| revocable.contains(binding)).cloned().collect()
}

/// The bindings that the link has created, and that no binding of the source accounts for any more.
fn deleted_at_source<'l>(link: &'l Link, source: &'l BTreeSet<Binding>) -> impl Iterator<Item = &'l Binding> {
    let rule =
        |binding: &'l Binding| (&binding.principal, &binding.host, binding.operation, binding.permission);
    let mut patterns: BTreeMap<_, Vec<&Pattern>> = BTreeMap::new();
    for binding in source.iter().filter(|binding| binding.resource.kind == ResourceType::Topic) {
        patterns.entry(rule(binding)).or_default().push(&binding.resource);
    }
    link.acls.iter().filter(move |binding| {
        let mut wider = patterns.get(&rule(binding)).into_iter().flatten();
        let own = &binding.resource;
        let is_narrowed =
            is_single(own) && wider.any(|wider| wider.kind == own.kind && wider.covers(&own.name));
        !source.contains(binding) && !is_narrowed
    })
}

#[cfg(test)]
mod tests {
    use chronik_metadata::link::PromotedTopic;

    use super::*;
    use crate::samples::{LINK, image};

    /// Reads `allow User:a read topic orders`; a name that ends in `+` is a prefix.
    fn binding(text: &str) -> Binding {
        let [permission, principal, operation, kind, name] = text.split(' ').collect::<Vec<_>>()[..] else {
            panic!()
        };
        let pattern = if name.ends_with('+') { PatternType::Prefixed } else { PatternType::Literal };
        Binding {
            resource: Pattern {
                kind: kind.parse().unwrap(),
                name: name.trim_end_matches('+').into(),
                pattern,
            },
            principal: principal.into(),
            host: WILDCARD.into(),
            operation: operation.parse().unwrap(),
            permission: permission.parse().unwrap(),
        }
    }

    fn bindings(texts: &[&str]) -> BTreeSet<Binding> {
        texts.iter().copied().map(binding).collect()
    }

    fn copied(own: &[&str], change: impl FnOnce(&mut Link), source: &[&str]) -> (BTreeSet<Binding>, usize) {
        let image = image(&["orders", "sales"], own);
        let mut link = Link::clone(image.link(&LINK).unwrap());
        change(&mut link);
        let (wanted, left_out) = plan(&image, &link, &bindings(source), &["audit"].into());
        (wanted.into_iter().collect(), left_out.len())
    }

    #[test]
    fn a_pattern_that_covers_a_topic_of_this_cluster_is_narrowed() {
        let source =
            ["allow User:a read topic *", "allow User:b read topic or+", "allow User:c read topic own"];
        assert_eq!(copied(&[], |_| {}, &source), (bindings(&source[..2]), 0));
        let narrowed = ["allow User:a read topic orders", "allow User:a read topic sales", source[1]];
        assert_eq!(copied(&["own"], |_| {}, &source), (bindings(&narrowed), 1));
    }

    #[test]
    fn a_fence_is_not_copied_and_an_older_denial_is() {
        let source =
            ["deny User:a write topic orders", "deny User:* write topic orders", "deny User:b write topic *"];
        let older = |link: &mut Link| link.write_denials = bindings(&source[..2]);
        assert_eq!(copied(&[], older, &source), (bindings(&source[..1]), 2));
    }

    #[test]
    fn nothing_applies_to_the_cluster_or_its_own_groups_and_no_allowance_comes_without_its_denial() {
        let source = [
            "allow User:a read group billing",
            "allow User:a alter cluster kafka-cluster",
            "allow User:a read group audit",
            "deny User:b read group a+",
            "allow User:* read group accounts",
        ];
        assert_eq!(copied(&[], |_| {}, &source), (bindings(&source[..1]), 4));
    }

    #[test]
    fn allowances_and_lasting_denials_follow_a_mapped_principal() {
        let source =
            ["deny User:sa write topic orders", "allow User:sa all topic *", "allow User:b read topic sales"];
        let mapped = |link: &mut Link| {
            link.write_denials = bindings(&source[..1]);
            link.options.principals = [("User:sa".into(), "User:shop".into())].into();
        };
        let expected = ["deny User:shop write topic orders", "allow User:shop all topic *", source[2]];
        assert_eq!(copied(&[], mapped, &source), (bindings(&expected), 0));
    }

    fn revoked_of(copied: &[&str], promoted: &[&str], source: &[&str]) -> BTreeSet<Binding> {
        let linked: Vec<_> =
            ["orders", "sales"].into_iter().filter(|name| !promoted.contains(name)).collect();
        let image = image(&linked, promoted);
        let mut link = Link { acls: bindings(copied), ..Link::clone(image.link(&LINK).unwrap()) };
        for name in promoted {
            let id = image.topic(name).unwrap().id;
            link.promoted.insert((*name).into(), PromotedTopic { id, source_id: id, ends: vec![0] });
        }
        revoked(&image, &link, &bindings(source)).into_iter().collect()
    }

    #[test]
    fn an_allowance_ends_with_the_source_s_and_a_denial_stays() {
        let copied = [
            "allow User:a read topic orders",
            "allow User:a read group billing",
            "allow User:b read topic orders+",
            "allow User:c read topic sales",
            "allow User:d read topic sales",
            "deny User:e read topic sales",
        ];
        let source = ["allow User:b read topic orders", "allow User:c read topic *", copied[4]];
        assert_eq!(revoked_of(&copied, &[], &source), bindings(&copied[..3]));
    }

    #[test]
    fn cleaning_up_the_source_locks_no_client_of_a_promoted_topic_out() {
        let copied = [
            "allow User:a read topic orders",
            "allow User:a read group billing",
            "allow User:b read topic *",
            "allow User:b read group audit",
        ];
        assert_eq!(revoked_of(&copied, &["orders"], &[]), bindings(&copied[2..]));
        assert_eq!(revoked_of(&copied, &["orders", "sales"], &[]), BTreeSet::new());
    }

    #[test]
    fn what_an_operator_has_deleted_is_not_created_again() {
        let source = ["allow User:a read topic orders"];
        assert_eq!(copied(&[], |link| link.acls = bindings(&source), &source), (BTreeSet::new(), 0));
    }
}
