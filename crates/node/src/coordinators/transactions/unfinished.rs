//! The transactions of the whole cluster that are open or lack markers, as their coordinators know them; and aborting one from outside.
//!
//! Must never: pass off what some coordinators say for what all say.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::future::join_all;
use kafka_protocol::error::ResponseError;
use serde::{Deserialize, Serialize};

use super::Transactions;
use crate::data::transaction_registrar::call_coordinator;
use chronik_cluster::calls::{LeaderCall, Method, PeerError, Timeouts, json_call};
use chronik_coordinator::transactions::{PATIENCE, Partitions, Phase, Transaction};
use chronik_log::{Outcome, ProducerEpoch};
use chronik_metadata::TRANSACTION_STATE;

/// A transaction that is open, or lacks markers.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Unfinished {
    /// The transactional id.
    pub id: String,
    /// The producer that has begun it.
    pub producer: ProducerEpoch,
    /// Its number among the transactions of the id.
    pub serial: i64,
    /// `None` while it is open.
    pub decided: Option<Outcome>,
    /// When the latest transaction of the id began, in ms since the epoch.
    pub started_ms: i64,
    /// How long it may stay open.
    pub timeout_ms: i32,
    /// The partitions that it includes.
    pub partitions: Partitions,
}

impl Unfinished {
    /// Those of one id: the next transaction may be open while the last one lacks markers.
    fn of(id: &str, known: &Transaction) -> impl Iterator<Item = Self> {
        let ending = known
            .ending
            .as_ref()
            .map(|last| (last.producer, last.serial, Some(last.outcome), &last.partitions));
        let open = (known.phase == Phase::Ongoing).then_some((
            known.producer,
            known.serial,
            None,
            &known.partitions,
        ));
        let Transaction { started_ms, timeout_ms, .. } = *known;
        ending.into_iter().chain(open).map(move |(producer, serial, decided, partitions)| Self {
            id: id.to_owned(),
            producer,
            serial,
            decided,
            started_ms,
            timeout_ms,
            partitions: partitions.clone(),
        })
    }
}

/// What the coordinators have answered.
#[derive(Debug, Default)]
pub struct InquiryResult {
    /// The transactions of the coordinators that have responded.
    pub transactions: Vec<Unfinished>,
    /// The partitions of `__transaction_state` whose coordinator did not respond.
    pub silent: Vec<u32>,
}

/// Asks a node for the unfinished transactions that it coordinates.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Inquiry {
    /// Only those of these producer ids; `None`: all.
    pub(super) producers: Option<BTreeSet<i64>>,
    /// Whether each coordinator has to prove by a write that it has not been deposed.
    pub(super) confirmed: bool,
}

/// By partition of `__transaction_state`.
type Lists = BTreeMap<u32, Vec<Unfinished>>;

json_call!(Method::Unfinished, Inquiry => Lists);
impl LeaderCall for Inquiry {}

/// Asks a coordinator to abort a transaction, and not a later one of its id.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Abort {
    id: String,
    serial: i64,
}

json_call!(Method::AbortTransaction, Abort => Result<(), i16>);
impl LeaderCall for Abort {}

impl Transactions {
    /// Asks all coordinators.
    pub async fn unfinished(&self, inquiry: &Inquiry) -> InquiryResult {
        self.unfinished_within(Timeouts::once(PATIENCE), inquiry).await
    }

    /// Asks all coordinators. Those that do not respond in time count as silent.
    pub(super) async fn unfinished_within(&self, timeouts: Timeouts, inquiry: &Inquiry) -> InquiryResult {
        let Some(topic) = self.context.metadata.image().topic(TRANSACTION_STATE).cloned() else {
            return InquiryResult::default();
        };
        let groups =
            (0..).zip(&topic.partitions).map(|(index, partition)| (index, partition.group)).collect();
        let lists = |_, _, lists: Lists| Vec::from_iter(lists);
        let (lists, silent) =
            self.context.caller.call_leaders(&groups, timeouts, |_| inquiry.clone(), lists).await.split();
        InquiryResult { transactions: lists.into_values().flatten().collect(), silent }
    }

    /// Lists the transactions of the partitions that this node coordinates.
    pub async fn report_unfinished(self: Arc<Self>, inquiry: Inquiry) -> Result<Lists, PeerError> {
        let Inquiry { producers, confirmed } = &inquiry;
        let is_wanted =
            |one: &Unfinished| producers.as_ref().is_none_or(|ids| ids.contains(&one.producer.id));
        let select = |id: &str, known: &Transaction| {
            (!known.is_at_rest()).then(|| Unfinished::of(id, known).filter(is_wanted).collect::<Vec<_>>())
        };
        let led = self.coordinator.follow_leadership();
        let lists =
            join_all(led.iter().map(|partition| self.coordinator.list(*partition, *confirmed, select))).await;
        let each = led.into_iter().zip(lists);
        Ok(each.filter_map(|(partition, list)| Some((partition, list.ok()?.concat()))).collect())
    }

    /// Aborts a transaction at its coordinator. `INVALID_TXN_STATE`: it is decided already.
    pub(crate) async fn abort(&self, transaction: &Unfinished) -> Result<(), ResponseError> {
        self.abort_serial(&transaction.id, transaction.serial).await
    }

    pub(super) async fn abort_serial(&self, id: &str, serial: i64) -> Result<(), ResponseError> {
        call_coordinator(&self.context, id, Abort { id: id.to_owned(), serial }).await
    }

    /// Aborts a transaction that this node coordinates.
    pub async fn abort_here(self: Arc<Self>, call: Abort) -> Result<Result<(), i16>, PeerError> {
        Ok(self.coordinator.abort(&call.id, call.serial).await.map_err(|error| error.code()))
    }
}
