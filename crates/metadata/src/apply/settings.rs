//! Settings of brokers that are changed at run time.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::Applied;
use crate::broker::BrokerId;
use crate::command::Outcome;
use crate::image::MetadataImage;

impl MetadataImage {
    pub(super) fn alter_broker_config(
        &mut self,
        broker: Option<BrokerId>,
        changes: BTreeMap<String, Option<String>>,
    ) -> Applied {
        if let Some(id) = broker.filter(|id| !self.registered(*id)) {
            return Err(self.unknown_broker(id));
        }
        let after = self.broker_settings.changed(broker, changes)?;
        self.topics().try_for_each(|topic| after.check_topic(&topic.name, &topic.config))?;
        let values = after.of(broker).clone();
        self.broker_settings = Arc::new(after);
        Ok(Outcome::BrokerConfigAltered { values })
    }
}
