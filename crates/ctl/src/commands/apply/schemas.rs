//! Orders the schemas of a file by their references, and divides them into requests. Pure.

use std::collections::{BTreeMap, BTreeSet};

use chronik_admin_types::v1::{INHERITED_SETTING, MAX_SCHEMAS_BODY, SchemaProposal};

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
    fn large_schemas_share_a_request_only_if_they_depend_on_each_other() {
        let large = |it| SchemaProposal { schema: " ".repeat(MAX_SCHEMAS_BODY / 10), ..it };
        let all = [schema("a", 1, &[]), schema("b", 1, &[]), schema("c", 1, &[("a", None)])].map(large);
        assert_eq!(requests(&all), [vec![0, 2], vec![1]]);
    }
}
