//! Finds the entries that `acl delete` leaves although they apply to the same requests: those with the other permission,
//! for an operation that implies the given one, for all hosts or principals, or for a wider set of names. Also finds
//! the resources that have none left.

use std::collections::{BTreeMap, HashSet};

use chronik_acl::{Authorizer, Binding, Operation, Settings, Who};
use chronik_admin_types::v1::{AclEntry, AclFilter, AclPattern};
use chronik_common::admin::AdminClient;
use chronik_common::admin::command::CommandError;
use chronik_metadata::CLUSTER_HISTORY;

use crate::support::acl_effects::{self, AclChanges};
use crate::support::acl_pages;
use crate::support::records::cause;
use crate::support::table::word;

/// Returns a warning for each such entry. `selected` are the entries that the filters match.
pub(super) async fn warnings(
    client: &AdminClient,
    filters: &[AclFilter],
    selected: &[AclEntry],
) -> Vec<String> {
    let mut by_query = BTreeMap::<_, Vec<_>>::new();
    for filter in filters {
        by_query.entry(query(filter)).or_default().push(filter);
    }
    let (selected, mut warnings): (HashSet<_>, _) =
        (selected.iter().map(ToString::to_string).collect(), Vec::new());
    for (query, filters) in by_query {
        let listed = match acl_pages::read(client, &query).await {
            Ok(listed) => listed.acls,
            Err(error) => {
                return vec![format!("it is unknown whether related entries stay: {}", cause(&error))];
            }
        };
        let related = listed.iter().filter(|entry| filters.iter().any(|filter| overlaps(filter, entry)));
        let remaining = related.map(ToString::to_string).filter(|entry| !selected.contains(entry));
        warnings.extend(
            remaining.map(|entry| format!("this entry does not match the arguments, and stays: {entry}")),
        );
    }
    warnings
}

/// Returns a warning for each resource that is open to all without the `selected` entries.
pub(super) async fn opened(client: &AdminClient, selected: &[AclEntry]) -> Vec<String> {
    let warnings = async {
        if !acl_effects::allows_everyone(client).await? {
            return Ok::<_, CommandError>(Vec::new());
        }
        let found = acl_pages::read(client, &[]).await?.acls.into_iter().map(Binding::from).collect();
        let deleted = selected.iter().cloned().map(Binding::from).collect();
        Ok(AclChanges { created: Vec::new(), deleted }.opened(&found))
    };
    warnings
        .await
        .unwrap_or_else(|error| vec![format!("it is unknown whether this opens a resource: {error}")])
}

/// Selects all entries that apply to the filter's resource, or without one, those of its principal.
fn query(filter: &AclFilter) -> Vec<(&'static str, String)> {
    match (filter.resource_type, &filter.name) {
        (Some(kind), Some(name)) => {
            vec![
                ("resource_type", word(kind)),
                ("name", name.clone()),
                ("pattern_type", word(AclPattern::Match)),
            ]
        }
        _ => filter.principal.iter().map(|principal| ("principal", principal.clone())).collect(),
    }
}

/// Whether the entry decides any request that the filter describes.
fn overlaps(filter: &AclFilter, entry: &AclEntry) -> bool {
    let settings = Settings { guarded_topic: Some(CLUSTER_HISTORY.to_owned()), ..Settings::default() };
    let authorizer = Authorizer::new(settings, [&Binding::from(entry.clone())]);
    let who = Who {
        principal: filter.principal.as_ref().unwrap_or(&entry.principal),
        host: filter.host.as_ref().unwrap_or(&entry.host),
    };
    let (kind, name) = (entry.resource_type, filter.name.as_ref().unwrap_or(&entry.name));
    let decides = |it| authorizer.may(&who, it, kind, name) || authorizer.denies(&who, it, kind, name);
    match filter.operation {
        None | Some(Operation::All) => Operation::VALUES.iter().copied().any(decides),
        Some(operation) => decides(operation),
    }
}
