//! Finds the groups that are at or before certain offsets, and passes on the incidents of groups.

use std::collections::{BTreeSet, HashMap};
use std::net::IpAddr;
use std::sync::Arc;

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;
use serde::{Deserialize, Serialize};

use super::reporting::reported;
use super::{Coordinator, MemberReport};
use crate::incidents::Incident;
use crate::recent_fetches::RecentFetches;
use crate::shard::Entry;
use crate::{Catalog, OffsetStore};

/// A client id of this many bytes may be the beginning of a longer one.
const MIN_CUT_ID: usize = 240;

/// An offset of a partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The offset.
    pub offset: i64,
    /// The id and address of a client that fetches there. With it, the position selects the groups for which that client
    /// may read. Without it, it selects those that have committed an earlier offset.
    pub client: Option<(String, IpAddr)>,
}

impl Position {
    fn has_client_id(&self, id: &str) -> bool {
        self.client
            .as_ref()
            .is_some_and(|(own, _)| id == own || (own.len() >= MIN_CUT_ID && id.starts_with(own)))
    }

    fn is_of(&self, member: &MemberReport) -> bool {
        let host = member.host.trim_start_matches('/').parse().ok().map(|host: IpAddr| host.to_canonical());
        self.has_client_id(&member.client_id) && self.client.as_ref().map(|(_, own)| *own) == host
    }
}

/// A group that some positions select.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reader {
    /// The group id.
    pub group: String,
    /// Whether the group has members.
    pub has_members: bool,
    /// The positions that select it.
    pub matches: Vec<PositionMatch>,
}

/// The evidence that relates a group to a position.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PositionMatch {
    /// The index of the position in the request.
    pub index: usize,
    /// The group's committed offset.
    pub committed: i64,
    /// Whether the client has recently fetched the position as the group's offset.
    pub has_fetched: bool,
    /// Whether the partition is assigned to a member with the client's id and address.
    pub is_assigned: bool,
}

struct Search {
    positions: Vec<Position>,
    /// The indexes of the positions, by topic and partition.
    indexes: HashMap<String, HashMap<i32, Vec<usize>>>,
    /// By group, the positions that their clients have fetched.
    fetched: HashMap<StrBytes, BTreeSet<usize>>,
}

impl Search {
    fn new(positions: Vec<Position>, fetches: &RecentFetches) -> Self {
        let mut indexes = HashMap::<_, HashMap<_, Vec<_>>>::new();
        for (index, Position { topic, partition, .. }) in positions.iter().enumerate() {
            indexes.entry(topic.clone()).or_default().entry(*partition).or_default().push(index);
        }
        let mut fetched = HashMap::<_, BTreeSet<_>>::new();
        for fetch in fetches.iter() {
            for (topic, offsets) in &fetch.offsets {
                let Some(of_topic) = indexes.get(topic.as_str()) else { continue };
                for (partition, offset) in offsets {
                    let same = of_topic.get(partition).into_iter().flatten().filter(|index| {
                        positions[**index].offset == *offset
                            && positions[**index].has_client_id(&fetch.client_id)
                    });
                    fetched.entry(fetch.group.clone()).or_default().extend(same.copied());
                }
            }
        }
        Self { positions, indexes, fetched }
    }

    fn reader(&self, entry: &Entry, catalog: &dyn Catalog) -> Option<Reader> {
        let members = std::cell::LazyCell::new(|| reported(entry, catalog).members);
        let holders = std::cell::LazyCell::new(|| {
            let held = members.iter().flat_map(|member| member.assignment.iter().map(move |at| (at, member)));
            held.map(|((topic, partition), member)| ((topic.clone(), *partition), member))
                .collect::<HashMap<_, _>>()
        });
        let (fetched, mut matches) = (self.fetched.get(entry.group.id()), Vec::new());
        let topic_id = |name: &str| catalog.topic(name).map(|topic| topic.id);
        for topic in entry.offsets.topics() {
            let Some(of_topic) = self.indexes.get(topic.as_str()) else { continue };
            for (partition, stored) in entry.offsets.of_topic(topic, &topic_id) {
                for &index in of_topic.get(&partition).into_iter().flatten() {
                    let (position, committed) = (&self.positions[index], stored.offset);
                    let has_fetched = fetched.is_some_and(|fetched| fetched.contains(&index));
                    let is_assigned = position.client.is_some()
                        && (has_fetched || committed <= position.offset)
                        && holders.get(&(topic.to_string(), partition)).is_some_and(|it| position.is_of(it));
                    let is_before = position.client.is_none() && (0..position.offset).contains(&committed);
                    if has_fetched || is_assigned || is_before {
                        matches.push(PositionMatch { index, committed, has_fetched, is_assigned });
                    }
                }
            }
        }
        let has_members = entry.has_members();
        (!matches.is_empty()).then(|| Reader { group: entry.group.id().to_string(), has_members, matches })
    }
}

impl<S: OffsetStore> Coordinator<S> {
    /// Waits until groups have lost members or offsets, and returns each incident with its group.
    pub async fn next_incidents(&self) -> Vec<(StrBytes, Incident)> {
        self.memory.incidents.next().await
    }

    /// Returns the groups of this node that the positions select.
    ///
    /// # Errors
    /// The error of a partition whose groups cannot be loaded.
    pub async fn readers(&self, positions: Vec<Position>) -> Result<Vec<Reader>, ResponseError> {
        let search = Arc::new(Search::new(positions, &self.memory.fetches.lock()));
        self.collect_from_groups(move |entry, catalog| search.reader(entry, catalog)).await
    }
}
