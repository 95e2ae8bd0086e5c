//! Orders the schemas of a file by their references, divides them into requests, and finds those that it omits. Pure.

use std::collections::{BTreeMap, BTreeSet};

use chronik_admin_types::v1::{INHERITED_SETTING, MAX_SCHEMAS_BODY, SchemaProposal, SchemaVerdict};
use chronik_registry::Metadata;

/// For each schema, the indexes of those that must be registered before it.
fn predecessors(all: &[SchemaProposal]) -> Vec<Vec<usize>> {
    let (mut numbered, mut last, mut before) = (BTreeMap::new(), BTreeMap::new(), Vec::new());
    for (index, it) in all.iter().enumerate() {
        numbered.extend(it.version.map(|version| ((&it.subject, version), index)));
        before.push(Vec::from_iter(last.insert(&it.subject, index)));
    }
    for (it, before) in all.iter().zip(&mut before) {
        // Any version of another subject may be one that the file adds.
        let target = |subject, version: Option<i32>| {
            let listed = version.and_then(|version| numbered.get(&(subject, version)));
            listed.or_else(|| last.get(subject).filter(|_| *subject != it.subject)).copied()
        };
        before.extend(it.references.iter().filter_map(|used| target(&used.subject, used.version)));
    }
    before
}

/// Returns the indexes in an order in which the schemas can be registered, or the index of one that waits for a cycle.
pub(super) fn order(all: &[SchemaProposal]) -> Result<Vec<usize>, usize> {
    let (before, mut after) = (predecessors(all), vec![Vec::new(); all.len()]);
    for (index, earlier) in before.iter().enumerate() {
        for earlier in earlier {
            after[*earlier].push(index);
        }
    }
    let mut waiting: Vec<_> = before.iter().map(Vec::len).collect();
    let mut ready: BTreeSet<_> = (0..all.len()).filter(|index| waiting[*index] == 0).collect();
    let mut order = Vec::new();
    while let Some(index) = ready.pop_first() {
        order.push(index);
        for later in &after[index] {
            waiting[*later] -= 1;
            ready.extend((waiting[*later] == 0).then_some(*later));
        }
    }
    waiting.iter().position(|count| *count > 0).map_or(Ok(order), Err)
}

/// Divides ordered schemas into requests. Those that depend on each other stay in one, in their order.
pub(super) fn requests(all: &[SchemaProposal]) -> Vec<Vec<usize>> {
    fn root(parents: &mut [usize], mut index: usize) -> usize {
        while parents[index] != index {
            parents[index] = parents[parents[index]];
            index = parents[index];
        }
        index
    }
    let mut parents: Vec<_> = (0..all.len()).collect();
    for (index, earlier) in predecessors(all).into_iter().enumerate() {
        for earlier in earlier {
            let own = root(&mut parents, index);
            parents[own] = root(&mut parents, earlier);
        }
    }
    let mut related: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
    (0..all.len()).for_each(|index| related.entry(root(&mut parents, index)).or_default().push(index));
    let (mut requests, mut bytes) = (Vec::<Vec<usize>>::new(), 0);
    for indexes in related.into_values() {
        let size: usize =
            indexes.iter().map(|it| serde_json::to_vec(&all[*it]).map_or(0, |json| json.len() + 1)).sum();
        bytes += size;
        match requests.last_mut() {
            Some(request) if bytes <= MAX_SCHEMAS_BODY / 8 => request.extend(indexes),
            _ => {
                requests.push(indexes);
                bytes = size;
            }
        }
    }
    requests
}

/// Gives stored versions the metadata with which another registry stores the same ones. That registry chooses their
/// numbers, and a version that names no metadata would inherit its predecessor's.
pub(super) fn with_portable_metadata(mut all: Vec<SchemaProposal>) -> Vec<SchemaProposal> {
    for versions in all.chunk_by_mut(|one, next| one.subject == next.subject) {
        for version in versions.iter_mut().skip_while(|it| it.metadata.is_none()) {
            version.metadata.get_or_insert_default().properties.remove(Metadata::VERSION);
        }
    }
    all
}

/// The subjects that have a level of their own.
pub(super) fn levels(all: &[SchemaProposal]) -> BTreeMap<&String, &String> {
    all.iter().filter_map(|it| Some((&it.subject, it.compatibility.as_ref()?))).collect()
}

/// Returns the file's schemas with the levels that they will have: `prune` removes a level that the file omits.
pub(super) fn with_levels(
    wanted: &[SchemaProposal],
    found: &[SchemaProposal],
    prune: bool,
) -> Vec<SchemaProposal> {
    let (own, mut proposals) = (levels(found), wanted.to_vec());
    for proposal in proposals.iter_mut().filter(|it| prune && own.contains_key(&it.subject)) {
        proposal.compatibility.get_or_insert_with(|| INHERITED_SETTING.to_owned());
    }
    proposals
}

/// The subjects that the files omit, and the versions after their last one of a subject. `None` stands for a whole subject.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Omitted<'a> {
    /// In an order in which they can be deleted.
    pub deletions: Vec<(&'a String, Option<i32>)>,
    /// Those that stay, because a kept version refers to them or to a later version of their subject.
    pub referenced: BTreeSet<(&'a String, Option<i32>)>,
}

/// Returns what the files omit of the subjects that they own. Earlier versions are history, which a file need not repeat.
pub(super) fn unlisted<'a>(
    wanted: &[SchemaProposal],
    verdicts: &[SchemaVerdict],
    found: &'a [SchemaProposal],
    owns: impl Fn(&str) -> bool,
) -> Omitted<'a> {
    let mut last_kept = BTreeMap::new();
    let keep = |last_kept: &mut BTreeMap<String, i32>, subject: &String, version: Option<i32>| {
        let last = last_kept.entry(subject.clone()).or_default();
        *last = version.unwrap_or(i32::MAX).max(*last);
    };
    for (proposal, verdict) in wanted.iter().zip(verdicts) {
        keep(&mut last_kept, &proposal.subject, verdict.version);
    }
    for foreign in found.iter().filter(|it| !owns(&it.subject)) {
        keep(&mut last_kept, &foreign.subject, None);
    }
    let last_wanted = last_kept.clone();
    let listed: BTreeSet<_> = wanted.iter().map(|it| &it.subject).collect();
    let numbered: BTreeSet<_> = wanted.iter().map(|it| (&it.subject, it.version)).collect();
    for used in wanted.iter().flat_map(|it| &it.references) {
        if !listed.contains(&used.subject) {
            keep(&mut last_kept, &used.subject, None);
        } else if used.version.is_some() && !numbered.contains(&(&used.subject, used.version)) {
            keep(&mut last_kept, &used.subject, used.version);
        }
    }
    let mut deletions = Vec::new();
    for index in order(found).unwrap_or_else(|_| (0..found.len()).collect()).into_iter().rev() {
        let SchemaProposal { subject, version, references, .. } = &found[index];
        if last_kept.get(subject).is_none_or(|last| *version > Some(*last)) {
            deletions.push((subject, *version));
            continue;
        }
        for used in references {
            keep(&mut last_kept, &used.subject, used.version.filter(|_| listed.contains(&used.subject)));
        }
    }
    // A whole subject is deleted in place of its first version, which all its referrers precede.
    let first: BTreeMap<_, _> = deletions.iter().copied().collect();
    let deletion = |(subject, version): (&'a String, _)| match last_kept.get(subject) {
        Some(last) => (version > Some(*last)).then_some((subject, version)),
        None => (first[subject] == version).then_some((subject, None)),
    };
    let is_in = |last: &BTreeMap<String, i32>, it: &SchemaProposal| {
        last.get(&it.subject).is_some_and(|last| it.version <= Some(*last))
    };
    let referenced = found.iter().filter(|it| is_in(&last_kept, it) && !is_in(&last_wanted, it));
    Omitted {
        deletions: deletions.into_iter().filter_map(deletion).collect(),
        referenced: referenced
            .map(|it| (&it.subject, it.version.filter(|_| listed.contains(&it.subject))))
            .collect(),
    }
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::SchemaReference;

    use super::*;

    fn schema(subject: &str, version: i32, uses: &[(&str, Option<i32>)]) -> SchemaProposal {
        let reference = |&(subject, version): &(&str, _)| SchemaReference {
            name: "n".into(),
            subject: subject.into(),
            version,
        };
        let references = uses.iter().map(reference).collect();
        SchemaProposal {
            subject: subject.into(),
            version: Some(version),
            references,
            ..SchemaProposal::default()
        }
    }

    #[test]
    fn a_schema_follows_its_references_and_its_earlier_versions() {
        let (first, second) = (schema("a", 1, &[("b", Some(1))]), schema("a", 2, &[("b", None)]));
        let all = [first, second, schema("b", 1, &[]), schema("b", 2, &[("a", Some(1))])];
        assert_eq!(order(&all), Ok(vec![2, 0, 3, 1]));
        assert_eq!(
            order(&[schema("c", 1, &[]), schema("a", 1, &[("b", None)]), schema("b", 1, &[("a", None)])]),
            Err(1)
        );
    }

    #[test]
    fn a_file_omits_other_subjects_and_later_versions_but_no_history_and_no_reference() {
        let found = [
            schema("listed", 1, &[("used", Some(1))]),
            schema("listed", 2, &[]),
            schema("listed", 3, &[("other", Some(2))]),
            schema("other", 1, &[]),
            schema("other", 2, &[]),
            schema("used", 1, &[]),
            schema("used", 2, &[]),
        ];
        let verdict = SchemaVerdict { version: Some(2), ..SchemaVerdict::default() };
        let omitted = unlisted(&found[1..2], &[verdict], &found, |_| true);
        assert_eq!(omitted.deletions, [(&"listed".to_owned(), Some(3)), (&"other".to_owned(), None)]);
        assert_eq!(Vec::from_iter(omitted.referenced), [(&"used".to_owned(), None)]);
    }

    #[test]
    fn a_foreign_or_new_schema_keeps_the_versions_up_to_its_reference() {
        let mut found = [1, 2, 3, 4].map(|version| schema("own", version, &[])).to_vec();
        let (own, user) = ("own".to_owned(), schema("user", 1, &[("own", Some(3))]));
        let expected = Omitted {
            deletions: vec![(&own, Some(4))],
            referenced: BTreeSet::from([(&own, Some(2)), (&own, Some(3))]),
        };
        let verdicts = vec![SchemaVerdict { version: Some(1), ..SchemaVerdict::default() }; 2];
        assert_eq!(unlisted(&[found[0].clone(), user.clone()], &verdicts, &found, |_| true), expected);
        found.extend([user, schema("unused", 1, &[])]);
        assert_eq!(unlisted(&found[..1], &verdicts, &found, |subject| subject == "own"), expected);
    }

    #[test]
    fn large_schemas_share_a_request_only_if_they_depend_on_each_other() {
        let large = |it| SchemaProposal { schema: " ".repeat(MAX_SCHEMAS_BODY / 10), ..it };
        let all = [schema("a", 1, &[]), schema("b", 1, &[]), schema("c", 1, &[("a", None)])].map(large);
        assert_eq!(requests(&all), [vec![0, 2], vec![1]]);
    }
}
