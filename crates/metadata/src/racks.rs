//! The racks that can hold the voters of a topic.

use std::collections::BTreeMap;

use chronik_planner::Tolerance;

use crate::broker::BrokerId;
use crate::image::{MetadataImage, Topic};
use crate::topic_config::read_racks;

/// The number of brokers in each rack, whether they are up or not. All brokers without a rack count as one rack.
#[derive(Debug, Clone)]
pub struct RackLayout<'a> {
    sizes: BTreeMap<Option<&'a str>, usize>,
}

impl MetadataImage {
    /// The layout of the brokers that are not being removed.
    pub fn rack_layout(&self) -> RackLayout<'_> {
        let mut sizes = BTreeMap::new();
        for broker in self.brokers().values().filter(|broker| !broker.draining) {
            *sizes.entry(broker.rack.as_deref()).or_default() += 1;
        }
        RackLayout { sizes }
    }

    /// The rack of a broker, if it is registered and has one.
    pub fn rack_of(&self, broker: BrokerId) -> Option<&str> {
        self.broker(broker)?.rack.as_deref()
    }
}

impl<'a> RackLayout<'a> {
    /// The number of racks.
    pub fn rack_count(&self) -> usize {
        self.sizes.len()
    }

    /// The layout without the racks of the topic's read replicas.
    #[must_use]
    pub fn for_topic(&self, topic: &Topic) -> Self {
        let (mut sizes, avoided) = (self.sizes.clone(), read_racks(&topic.config));
        sizes.retain(|rack, _| rack.is_none_or(|rack| !avoided.contains(rack)));
        Self { sizes }
    }

    /// The tolerance of the best placement of this many voters, of which `required` must remain.
    pub fn best(&self, voters: usize, required: usize) -> Tolerance {
        Tolerance::best(&self.sizes.values().copied().collect::<Vec<_>>(), voters, required)
    }

    /// The racks to which one of the voters in the `used` racks could move, so that they are spread more evenly.
    pub fn underused(&self, used: &[Option<&str>]) -> Vec<Option<&'a str>> {
        let count = |rack: Option<&str>| used.iter().filter(|it| **it == rack).count();
        let Some(most @ 2..) = used.iter().map(|rack| count(*rack)).max() else { return Vec::new() };
        self.sizes
            .iter()
            .filter(|(rack, size)| count(**rack) < (most - 1).min(**size))
            .map(|(rack, _)| *rack)
            .collect()
    }
}
