//! Finds the present partitions that a commit has written to. Since then, a topic may have been deleted, undeleted under
//! another name, or replaced by one with its name.

use std::collections::HashSet;

use chronik_coordinator::transactions::Ending;
use chronik_metadata::MetadataImage;
use uuid::Uuid;

/// The present state of a commit's partition.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Location {
    /// It exists, and its topic has this name.
    Topic(String),
    /// An operator has deleted its topic.
    Deleted,
    /// The metadata was recovered from a copy that lacks it.
    Lost,
}

/// The topics that exist or were deleted.
pub(super) struct Topics<'i> {
    image: &'i MetadataImage,
    deleted_ids: HashSet<Uuid>,
    deleted_names: HashSet<&'i str>,
}

impl<'i> Topics<'i> {
    pub(super) fn new(image: &'i MetadataImage) -> Self {
        let undeletable = image.deleted_topics().values().map(|it| (it.topic.id, &*it.topic.name));
        let (deleted_ids, deleted_names) =
            undeletable.chain(image.tombstones().iter().map(|it| (it.id, &*it.name))).unzip();
        Self { image, deleted_ids, deleted_names }
    }

    pub(super) fn locate(&self, commit: &Ending, (name, index): &(String, i32)) -> Location {
        let (topic, is_deleted) = match commit.topic_ids.as_ref().map(|ids| ids.get(name)) {
            Some(Some(id)) => (self.image.topic_by_id(id), self.deleted_ids.contains(id)),
            Some(None) => return Location::Deleted,
            None => (self.image.topic(name), self.deleted_names.contains(&**name)),
        };
        let is_before_recovery = self.image.recovered_from().is_some_and(|(_, at_ms)| commit.serial <= at_ms);
        match topic.filter(|topic| (*index as usize) < topic.partitions.len()) {
            Some(topic) => Location::Topic(topic.name.clone()),
            None if is_before_recovery && !is_deleted => Location::Lost,
            None => Location::Deleted,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use chronik_log::{Outcome, ProducerEpoch};
    use chronik_metadata::{Assignment, Command, Endpoints, LEVELS, Standing};
    use chronik_util::HostPort;

    use super::*;

    #[test]
    fn a_topic_is_found_by_its_id_and_not_by_its_name() {
        let (id, at) = (Uuid::from_u128, |port| HostPort::new("host", port));
        let create = |number| Command::CreateTopic {
            name: "a".into(),
            id: id(number),
            assignment: Assignment::Explicit(vec![vec![1]]),
            config: BTreeMap::new(),
            unavailable: BTreeSet::new(),
        };
        let register = Command::RegisterBroker {
            id: 1,
            directory_id: id(100),
            endpoints: Endpoints { kafka: at(1), wal: at(2), raft: at(3), admin: at(4) },
            rack: None,
            version: String::new(),
            levels: LEVELS,
            standing: Standing::InitialVoter,
        };
        let (raise, delete) =
            (Command::RaiseLevel { level: LEVELS.newest }, Command::DeleteTopic { id: id(1) });
        let recover = Command::Recover {
            lost: BTreeSet::new(),
            partitions: Vec::new(),
            metadata_from: Some(1),
            now_ms: 50,
        };
        let mut image = MetadataImage::new();
        for command in [register, raise, create(1), delete, create(2), recover] {
            image.apply(command).unwrap();
        }
        let locate = |number: Option<u128>, index| {
            let commit = Ending {
                producer: ProducerEpoch { id: 1, epoch: 0 },
                next_epoch: 0,
                outcome: Outcome::Commit,
                serial: 10,
                partitions: BTreeSet::new(),
                topic_ids: number.map(|number| [("a".to_owned(), id(number))].into()),
            };
            Topics::new(&image).locate(&commit, &("a".to_owned(), index))
        };
        assert_eq!(locate(Some(1), 0), Location::Deleted);
        assert_eq!(locate(Some(2), 0), Location::Topic("a".into()));
        assert_eq!([locate(Some(2), 1), locate(Some(3), 0)], [Location::Lost, Location::Lost]);
        assert_eq!(locate(None, 0), Location::Topic("a".into()), "an old record has only the name");
    }
}
