//! Brokers: inviting, registering and removing them.

use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_util::HostPort;
use uuid::Uuid;

use super::Applied;
use crate::broker::{Broker, BrokerId, Endpoints, FIRST_INCARNATION, Renewal, Standing};
use crate::command::Outcome;
use crate::error::MetadataError;
use crate::image::MetadataImage;
use crate::level::SAFEGUARD_LEVEL;

impl MetadataImage {
    pub(super) fn invite_broker(&mut self, id: BrokerId, endpoints: Endpoints) -> Applied {
        if id < 0 {
            return Err(MetadataError::InvalidRequest { reason: format!("node id {id} is negative") });
        }
        let member = self.broker(id).map(|b| &b.endpoints);
        if let Some(known) = member.or(self.invited.get(&id)) {
            return if *known == endpoints {
                Ok(Outcome::BrokerInvited)
            } else {
                Err(MetadataError::BrokerExists { id, invited: member.is_none(), raft: known.raft.clone() })
            };
        }
        self.check_free(id, endpoints.all())?;
        if let Some((owner, address)) =
            self.invited.iter().find_map(|(o, at)| Some((*o, endpoints.shared_with(at)?)))
        {
            return Err(MetadataError::AddressTaken { id, address: address.clone(), owner });
        }
        Arc::make_mut(&mut self.invited).insert(id, endpoints);
        Ok(Outcome::BrokerInvited)
    }

    pub(super) fn cancel_invitation(&mut self, id: BrokerId) -> Outcome {
        self.consume_invitation(id);
        Outcome::InvitationCancelled
    }

    /// Registers a broker. Its incarnation is determined here, whatever `broker` says.
    pub(super) fn register_broker(&mut self, mut broker: Broker, standing: Standing) -> Applied {
        let id = broker.id;
        self.check_directory(id, broker.directory_id)?;
        self.check_knows_level(&broker)?;
        let is_relocated = standing == Standing::Relocated;
        let known =
            if is_relocated { Some(self.member(id, broker.directory_id)?) } else { self.brokers.get(&id) };
        if known.is_none_or(|known| known.endpoints != broker.endpoints) {
            let has_left = |other: &Broker| is_relocated && other.endpoints.raft == broker.endpoints.raft;
            self.check_free_except(id, broker.endpoints.all(), has_left)?;
        }
        let mut replaced = None;
        broker.incarnation = match known {
            Some(known) => {
                broker.draining = known.draining;
                broker.drained = known.drained;
                if known.directory_id == broker.directory_id {
                    broker.listeners.clone_from(&known.listeners);
                    broker.unmet_policy.clone_from(&known.unmet_policy);
                    broker.metadata_incarnation = known.metadata_incarnation;
                    known.incarnation
                } else if standing == Standing::InitialVoter {
                    return Err(MetadataError::BrokerIdTaken {
                        id,
                        registered: known.directory_id,
                        offered: broker.directory_id,
                    });
                } else {
                    self.check_replaceable(id)?;
                    replaced = Some(known.directory_id);
                    self.allocate_incarnation()?
                }
            }
            None => self.incarnation_of_new_broker(id, standing)?,
        };
        if let Some(directory) = replaced {
            Arc::make_mut(&mut self.retired).insert(directory, id);
        }
        self.consume_invitation(id);
        let incarnation = broker.metadata_replica().incarnation;
        Arc::make_mut(&mut self.brokers).insert(id, broker);
        Ok(Outcome::BrokerRegistered { incarnation })
    }

    pub(super) fn renew_broker(
        &mut self,
        id: BrokerId,
        directory: Uuid,
        replaces: u32,
        renewal: Renewal,
    ) -> Applied {
        self.check_directory(id, directory)?;
        let mut broker = self.member(id, directory)?.clone();
        let present = broker.metadata_replica().incarnation;
        if present != replaces {
            return Err(MetadataError::StaleRenewal { id, incarnation: present });
        }
        let incarnation = self.allocate_incarnation()?;
        (broker.incarnation, broker.metadata_incarnation) =
            renewal.incarnations((broker.incarnation, broker.metadata_incarnation), incarnation);
        Arc::make_mut(&mut self.brokers).insert(id, broker);
        if self.level >= crate::SAFEGUARD_LEVEL {
            self.reopen_erasures(id);
        }
        Ok(Outcome::BrokerRegistered { incarnation })
    }

    pub(super) fn set_listeners(&mut self, id: BrokerId, listeners: BTreeMap<String, HostPort>) -> Applied {
        let known = self.broker(id).ok_or_else(|| self.unknown_broker(id))?;
        if known.listeners != listeners {
            self.check_free(id, listeners.values())?;
            if let Some(broker) = Arc::make_mut(&mut self.brokers).get_mut(&id) {
                broker.listeners = listeners;
            }
        }
        Ok(Outcome::ListenersSet)
    }

    pub(super) fn remove_broker(&mut self, id: BrokerId) -> Applied {
        let Some(broker) = self.broker(id) else {
            return if self.was_removed(id) {
                Ok(Outcome::BrokerRemoved)
            } else {
                Err(self.unknown_broker(id))
            };
        };
        if !broker.draining {
            return Err(MetadataError::BrokerNotDraining { id });
        }
        let mut groups = self.replicas_on(id);
        if let Some(group) = groups.next() {
            let (partitions, example) = (1 + groups.count() as u64, self.name_of(group));
            return Err(MetadataError::BrokerInUse { id, partitions, example });
        }
        drop(groups);
        self.retire(id);
        Ok(Outcome::BrokerRemoved)
    }

    pub(super) fn remove_initial_voter(&mut self, id: BrokerId, directory: Uuid) -> Applied {
        if let Some(broker) = self.brokers.values().find(|b| b.id == id || b.directory_id == directory) {
            let reason = format!("node {} has registered in the meantime; repeat the removal", broker.id);
            return Err(MetadataError::InvalidRequest { reason });
        }
        self.consume_invitation(id);
        Arc::make_mut(&mut self.retired).entry(directory).or_insert(id);
        Ok(Outcome::BrokerRemoved)
    }

    /// Removes a broker even if it still holds replicas. Its data directory must never serve again.
    pub(super) fn retire(&mut self, id: BrokerId) {
        if let Some(broker) = Arc::make_mut(&mut self.brokers).remove(&id) {
            Arc::make_mut(&mut self.broker_settings).forget(id);
            self.set_repair_phase(id, None);
            self.replace_report(id, None, false);
            Arc::make_mut(&mut self.node_settings).replace(Some(id), BTreeMap::new());
            Arc::make_mut(&mut self.retired).insert(broker.directory_id, id);
        }
    }

    pub(super) fn set_draining(&mut self, id: BrokerId, draining: bool) {
        if let Some(broker) = Arc::make_mut(&mut self.brokers).get_mut(&id) {
            broker.draining = draining;
        }
    }

    pub(super) fn set_drained(&mut self, id: BrokerId, drained: bool) -> Applied {
        let known = self.broker(id).ok_or_else(|| self.unknown_broker(id))?;
        if known.drained != drained
            && let Some(broker) = Arc::make_mut(&mut self.brokers).get_mut(&id)
        {
            broker.drained = drained;
        }
        Ok(Outcome::DrainedSet)
    }

    pub(crate) fn unknown_broker(&self, id: BrokerId) -> MetadataError {
        MetadataError::UnknownBroker { id, known: self.brokers.keys().copied().collect() }
    }

    /// Allocates an incarnation that has never been used and is never allocated again.
    pub(super) fn allocate_incarnation(&mut self) -> Result<u32, MetadataError> {
        let allocated = self.next_incarnation;
        self.next_incarnation = allocated.checked_add(1).ok_or_else(incarnations_exhausted)?;
        Ok(allocated)
    }

    /// Returns the broker, which must be registered with this data directory.
    fn member(&self, id: BrokerId, directory: Uuid) -> Result<&Broker, MetadataError> {
        let broker = self.broker(id).ok_or_else(|| self.unknown_broker(id))?;
        if broker.directory_id != directory {
            return Err(MetadataError::BrokerIdTaken {
                id,
                registered: broker.directory_id,
                offered: directory,
            });
        }
        Ok(broker)
    }

    fn check_directory(&self, id: BrokerId, directory: Uuid) -> Result<(), MetadataError> {
        match self.retired.get(&directory) {
            None => Ok(()),
            Some(&owner) => Err(MetadataError::DirectoryRetired { id, directory, owner }),
        }
    }

    /// Checks that no partition needs the broker's data directory. The node that admits a broker checks that too, but
    /// two brokers that register at once would each rely on the other's directory.
    fn check_replaceable(&self, id: BrokerId) -> Result<(), MetadataError> {
        match self.dependent_groups(id).next().filter(|_| self.level >= SAFEGUARD_LEVEL) {
            None => Ok(()),
            Some(group) => Err(MetadataError::DirectoryNeeded { id, partition: self.name_of(group) }),
        }
    }

    /// The incarnation of a broker whose id is not registered.
    fn incarnation_of_new_broker(&mut self, id: BrokerId, standing: Standing) -> Result<u32, MetadataError> {
        match standing {
            // If the id was removed before, its first incarnation already stands for another log.
            Standing::InitialVoter if !self.was_removed(id) => Ok(FIRST_INCARNATION),
            Standing::InitialVoter | Standing::Member if !self.invited.contains_key(&id) => {
                Err(MetadataError::NotInvited { id, members: self.brokers.keys().copied().collect() })
            }
            _ => self.allocate_incarnation(),
        }
    }

    /// Checks that no other registered broker has one of these addresses.
    pub fn check_free<'a>(
        &self,
        id: BrokerId,
        addresses: impl IntoIterator<Item = &'a HostPort>,
    ) -> Result<(), MetadataError> {
        self.check_free_except(id, addresses, |_| false)
    }

    /// Like [`Self::check_free`], but ignores the brokers that have left their addresses.
    fn check_free_except<'a>(
        &self,
        id: BrokerId,
        addresses: impl IntoIterator<Item = &'a HostPort>,
        has_left: impl Fn(&Broker) -> bool,
    ) -> Result<(), MetadataError> {
        for address in addresses {
            if let Some(owner) =
                self.brokers.values().find(|b| b.id != id && b.is_at(address) && !has_left(b))
            {
                return Err(MetadataError::AddressTaken { id, address: address.clone(), owner: owner.id });
            }
        }
        Ok(())
    }

    fn consume_invitation(&mut self, id: BrokerId) {
        if self.invited.contains_key(&id) {
            Arc::make_mut(&mut self.invited).remove(&id);
        }
    }
}

pub(super) fn incarnations_exhausted() -> MetadataError {
    MetadataError::LimitReached { reason: "Raft node id incarnations are exhausted".into() }
}
