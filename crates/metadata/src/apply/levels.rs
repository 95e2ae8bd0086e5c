//! The feature level: which commands it allows, and how it is raised.

use chronik_util::VersionRange;

use super::Applied;
use crate::broker::{Broker, BrokerId, Standing};
use crate::command::{Command, Outcome};
use crate::error::MetadataError;
use crate::image::MetadataImage;
use crate::level::{Level, MIN_SERVING_LEVEL, PLACEMENT_LEVEL, level_of};

impl MetadataImage {
    /// Rejects a command that needs a newer feature level than the one in force. The leader of the metadata
    /// group calls this before it appends the command to the log, where an older broker could not read it. An
    /// image that is behind does no harm, because levels only go up.
    ///
    /// # Errors
    /// [`MetadataError::LevelTooLow`].
    pub fn check_level(&self, command: &Command) -> Result<(), MetadataError> {
        let (needed, level) = (level_of(command), self.level());
        if needed <= level {
            return Ok(());
        }
        let mut behind = self.brokers_without(needed);
        if let Command::Recover { lost, .. } = command {
            // A recovery raises the level itself: with lost brokers registered, the cluster might never go up by
            // itself.
            behind.retain(|id| self.broker(*id).is_some_and(|broker| !lost.contains(&broker.directory_id)));
            if behind.is_empty() {
                return Ok(());
            }
        }
        Err(MetadataError::LevelTooLow { needed, level, behind })
    }

    /// Returns the commands that raise the cluster to [`MIN_SERVING_LEVEL`], if it is below. Every release applies them alike.
    ///
    /// A broker that is not running cannot register its newer levels, so they are registered for it. That claim holds
    /// whenever the broker takes part again, because nodes reject a peer that lacks this level.
    pub fn commands_for_serving_level(&self) -> Vec<Command> {
        let register = |broker: &Broker| Command::RegisterBroker {
            id: broker.id,
            directory_id: broker.directory_id,
            endpoints: broker.endpoints.clone(),
            rack: broker.rack.clone(),
            version: broker.version.clone(),
            levels: VersionRange { newest: MIN_SERVING_LEVEL, ..broker.levels },
            standing: Standing::Member,
        };
        let behind = self.brokers().values().filter(|broker| !broker.levels.contains(MIN_SERVING_LEVEL));
        let raise =
            (self.level < MIN_SERVING_LEVEL).then_some(Command::RaiseLevel { level: MIN_SERVING_LEVEL });
        behind.map(register).chain(raise).collect()
    }

    pub(super) fn raise_level(&mut self, level: Level) -> Applied {
        if level > self.level {
            let behind = self.brokers_without(level);
            if !behind.is_empty() {
                return Err(MetadataError::LevelUnknown { level, behind });
            }
            if (self.level + 1..=level).contains(&PLACEMENT_LEVEL) {
                self.inherit_placements();
            }
            self.level = level;
        }
        Ok(Outcome::LevelRaised { level: self.level })
    }

    /// Rejects a broker that does not know the level in force, because it could not read the log.
    pub(super) fn check_knows_level(&self, broker: &Broker) -> Result<(), MetadataError> {
        if broker.levels.contains(self.level) {
            return Ok(());
        }
        let Broker { id, version, levels: known, .. } = broker.clone();
        Err(MetadataError::BrokerLacksLevel { id, version, known, level: self.level })
    }

    /// The brokers whose registration lacks this level.
    pub fn brokers_without(&self, level: Level) -> Vec<BrokerId> {
        self.brokers().values().filter(|b| !b.levels.contains(level)).map(|b| b.id).collect()
    }
}
