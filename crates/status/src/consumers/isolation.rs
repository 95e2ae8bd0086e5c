//! Finds the isolation level of a consumer group.
//!
//! Only a Fetch request states the level, and it names no group. So the evidence is the connections that have fetched the
//! group's partitions with the client id, principal and address of one of its last members, while that was a member.
//! `require_stable` of `OffsetFetch` is no evidence, because Java's consumer sets it at both levels.
//!
//! Must never: report a level if such connections disagree, or if a node has not reported the level of one.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::IpAddr;

use chronik_admin_types::v1::IsolationLevel;
use chronik_vitals::{
    ClientKey, ConsumerConnection, ConsumerSelection, ConsumerState, MAX_TEXT, PartitionId, prefix, stem,
};

/// The members that count have sent a request at most this long before the group's last one, in milliseconds.
const MEMBER_MAX_AGE_MS: i64 = 60_000;
/// A client that stops closes all its connections within this time, in milliseconds.
const CLOSE_TIMEOUT_MS: i64 = 10_000;

/// A connection while it was a member of a group.
#[derive(Clone, Copy)]
struct Term<'a> {
    connection: &'a ConsumerConnection,
    joined_ms: i64,
    last_request_ms: i64,
}

impl Term<'_> {
    /// Whether a connection of the same client id, principal and address may belong to the same consumer.
    fn may_own(&self, reader: &ConsumerState) -> bool {
        let has_ended_too = |closed_ms: i64| {
            reader.closed_ms.is_some_and(|ms| ms <= closed_ms.saturating_add(CLOSE_TIMEOUT_MS))
        };
        reader.closed_ms.is_none_or(|ms| ms >= self.joined_ms)
            && self.connection.state.closed_ms.is_none_or(has_ended_too)
    }
}

/// The last members of some groups.
pub struct LastMembers<'a>(HashMap<&'a str, Vec<Term<'a>>>);

impl<'a> LastMembers<'a> {
    /// Selects them from the connections that have been members of any group.
    pub fn new(groups: impl Iterator<Item = &'a str>, connections: &'a [ConsumerConnection]) -> Self {
        let mut by_group: HashMap<_, Vec<Term<'a>>> =
            groups.map(|group| (prefix(group, MAX_TEXT), Vec::new())).collect();
        for connection in connections {
            for membership in &connection.state.memberships {
                if let Some(terms) = by_group.get_mut(membership.group.as_str()) {
                    let (joined_ms, last_request_ms) =
                        (membership.first_joined_ms, membership.last_request_ms);
                    terms.push(Term { connection, joined_ms, last_request_ms });
                }
            }
        }
        for terms in by_group.values_mut() {
            let last_ms = terms.iter().map(|term| term.last_request_ms).max().unwrap_or(0);
            terms.retain(|term| last_ms.saturating_sub(term.last_request_ms) <= MEMBER_MAX_AGE_MS);
        }
        Self(by_group)
    }

    /// Selects the connections that may have fetched these partitions for them; `None` if no member is known.
    pub fn readers(&self, partitions: BTreeSet<PartitionId>) -> Option<ConsumerSelection> {
        let ids = self.0.values().flatten().map(|term| stem(&term.connection.key.client_id));
        let stems: BTreeSet<_> = ids.map(str::to_owned).collect();
        (!stems.is_empty()).then_some(ConsumerSelection::Readers { stems, partitions })
    }

    /// The level of a group with these committed offsets; `None` if the readers do not show it.
    pub fn isolation_level(
        &self,
        group: &str,
        committed: &BTreeMap<PartitionId, i64>,
        readers: &ReadersByClient<'_>,
    ) -> Option<IsolationLevel> {
        let mut by_client = BTreeMap::<_, Vec<_>>::new();
        for term in self.0.get(prefix(group, MAX_TEXT))? {
            by_client.entry((&term.connection.key, term.connection.host)).or_default().push(term);
        }
        // A connection that began to read after the committed offset reads for another group.
        let reads_for_group = |reader: &ConsumerState| {
            reader.positions.iter().any(|(partition, position)| {
                let first = position.first.map_or(position.offset, |read| read.offset);
                committed.get(partition).is_some_and(|committed| first <= *committed)
            })
        };
        let mut levels = BTreeSet::new();
        for (client, terms) in by_client {
            for &reader in readers.0.get(&client).into_iter().flatten() {
                if reads_for_group(reader) && terms.iter().any(|term| term.may_own(reader)) {
                    levels.insert(reader.read_committed);
                }
            }
        }
        let read_committed = levels.pop_first().filter(|_| levels.is_empty())??;
        Some(if read_committed { IsolationLevel::ReadCommitted } else { IsolationLevel::ReadUncommitted })
    }
}

/// The connections that have fetched, by client and address.
pub struct ReadersByClient<'a>(BTreeMap<(&'a ClientKey, IpAddr), Vec<&'a ConsumerState>>);

impl<'a> ReadersByClient<'a> {
    /// Indexes the connections that [`LastMembers::readers`] has selected.
    pub fn new(readers: &'a [ConsumerConnection]) -> Self {
        let mut by_client = BTreeMap::<_, Vec<_>>::new();
        for reader in readers {
            by_client.entry((&reader.key, reader.host)).or_default().push(&reader.state);
        }
        Self(by_client)
    }
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::IsolationLevel::{ReadCommitted, ReadUncommitted};
    use chronik_vitals::{Membership, Position};
    use uuid::Uuid;

    use super::*;

    const ORDERS: PartitionId = (Uuid::from_u128(100), 0);

    fn connection(state: ConsumerState) -> ConsumerConnection {
        let key = ClientKey { client_id: "app".into(), principal: None };
        ConsumerConnection { key, host: [10, 0, 0, 1].into(), state }
    }

    /// A member of `billing` from `joined_ms` until `closed_ms`.
    fn member(joined_ms: i64, closed_ms: i64) -> ConsumerConnection {
        let (group, first_joined_ms, last_request_ms) = ("billing".into(), joined_ms, closed_ms);
        let memberships =
            vec![Membership { group, first_joined_ms, last_request_ms, ..Membership::default() }];
        connection(ConsumerState { memberships, closed_ms: Some(closed_ms), ..ConsumerState::default() })
    }

    fn reader(read_committed: Option<bool>, offset: i64, closed_ms: Option<i64>) -> ConsumerConnection {
        let positions = vec![(ORDERS, Position { offset, ..Position::default() })];
        connection(ConsumerState { positions, read_committed, closed_ms, ..ConsumerState::default() })
    }

    fn level(readers: &[ConsumerConnection]) -> Option<IsolationLevel> {
        let members = [member(0, 10_000), member(100_000, 110_000)];
        let last = LastMembers::new(["billing"].into_iter(), &members);
        last.isolation_level("billing", &[(ORDERS, 5)].into(), &ReadersByClient::new(readers))
    }

    #[test]
    fn a_stopped_group_has_the_level_of_its_last_consumer() {
        let earlier = reader(Some(false), 0, Some(10_000));
        assert_eq!(level(&[earlier.clone(), reader(Some(true), 5, Some(110_000))]), Some(ReadCommitted));
        assert_eq!(level(&[reader(Some(false), 0, Some(110_000))]), Some(ReadUncommitted));
        assert_eq!(level(&[earlier]), None);
    }

    #[test]
    fn the_connections_of_other_consumers_are_no_evidence() {
        let own = || reader(Some(true), 5, Some(110_000));
        let other_host = ConsumerConnection { host: [10, 0, 0, 2].into(), ..own() };
        for other in [other_host, reader(Some(true), 6, Some(110_000)), reader(Some(true), 5, None)] {
            assert_eq!(level(&[other]), None);
        }
    }

    #[test]
    fn connections_that_disagree_or_lack_a_level_leave_it_unknown() {
        for other in [Some(false), None] {
            assert_eq!(level(&[Some(true), other].map(|it| reader(it, 5, Some(110_000)))), None);
        }
    }
}
