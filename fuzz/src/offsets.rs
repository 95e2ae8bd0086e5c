//! `__consumer_offsets` in memory, as the coordinator sees it: one partition, which this node leads.

use chronik_coordinator::{
    Catalog, GroupSettings, KnownTopic, Logged, OffsetStore, StateLog, StateRecord, TransactionStep,
};
use kafka_protocol::protocol::StrBytes;
use parking_lot::Mutex;
use uuid::Uuid;

/// The topic's records.
#[derive(Default)]
pub struct Offsets {
    pub records: Mutex<Vec<StateRecord>>,
}

impl Catalog for Offsets {
    /// Topics with a long name do not exist.
    fn topic(&self, name: &str) -> Option<KnownTopic> {
        (name.len() < 10).then_some(KnownTopic { id: Uuid::from_u128(1), partitions: 4 })
    }

    fn topic_name(&self, id: Uuid) -> Option<StrBytes> {
        (id == Uuid::from_u128(1)).then(|| StrBytes::from_static_str("topic"))
    }

    fn topic_names(&self) -> Vec<StrBytes> {
        vec![StrBytes::from_static_str("topic")]
    }

    fn version(&self) -> u64 {
        0
    }

    fn group_settings(&self, _: &str) -> GroupSettings {
        GroupSettings::default()
    }
}

impl OffsetStore for Offsets {
    async fn confirm_topics(&self) -> bool {
        true
    }

    async fn append_steps(
        &self,
        _: u32,
        _: u64,
        steps: Vec<TransactionStep>,
    ) -> Vec<Result<Option<i64>, i16>> {
        vec![Ok(Some(0)); steps.len()]
    }
}

impl StateLog for Offsets {
    fn partitions(&self) -> u32 {
        1
    }

    async fn append(&self, _: u32, _: u64, records: Vec<StateRecord>) -> Result<i64, i16> {
        let mut all = self.records.lock();
        let at = all.len() as i64;
        all.extend(records);
        Ok(at)
    }

    async fn let_begin(&self, _: u32, _: i64) -> Result<(), i16> {
        Ok(())
    }

    async fn replay(&self, _: u32, visit: &mut (dyn FnMut(Logged) + Send)) -> Result<(), i16> {
        self.records.lock().iter().cloned().map(Logged::Record).for_each(visit);
        Ok(())
    }

    async fn know_all_topics(&self) -> Result<(), i16> {
        Ok(())
    }

    async fn confirm_leadership(&self, partition: u32) -> Option<u64> {
        self.leads(partition)
    }

    fn leads(&self, _: u32) -> Option<u64> {
        Some(1)
    }
}
