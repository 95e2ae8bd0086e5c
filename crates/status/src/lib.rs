//! The whole cluster as one node sees it: the metadata, which nodes are alive, who leads, and what every node reports
//! about itself.
//!
//! Data flow: nodes report in [`messages`]. [`ledger`] holds this node's report and tracks its changes, and
//! [`merged`] holds the reports of the others. [`snapshot`] combines everything at one moment, and [`rates`]
//! compares two moments. [`views`] are the parts of a snapshot that the admin API shows, [`select`] filters,
//! sorts and pages partitions, [`board`] caches the partitions for dashboards, and [`delta`] is the
//! difference between two states of a dashboard. [`load`] computes a node's load, [`measurements`] keeps it for a week
//! with those of topics and groups, [`disk_forecast`] predicts a full disk, and [`since`] tracks when the cluster entered its current state. [`elections`] distinguishes a change of
//! leader from an outage. [`traffic`] counts the bytes between racks. [`clients`] diagnoses Kafka clients,
//! [`consumers`] assesses the progress of groups, and [`advice`] has the commands and settings that both suggest.
//!
//! Everything here is pure. Must never: contact a node or read a clock; a snapshot contains all that is
//! needed.

#![allow(clippy::cast_precision_loss, reason = "rates and shares are shown, not counted with")]

pub mod advice;
pub mod board;
pub mod bursts;
pub mod clients;
pub mod consumers;
pub mod delta;
pub mod disk_forecast;
pub mod elections;
pub mod ledger;
pub mod load;
pub mod measurements;
pub mod merged;
pub mod messages;
pub mod rates;
#[cfg(any(test, feature = "samples"))]
pub mod samples;
pub mod select;
pub mod since;
pub mod snapshot;
pub mod traffic;
pub mod views;

pub use board::Board;
pub use elections::Elections;
pub use ledger::{GroupObservation, Ledger};
pub use load::{Latencies, Load, Percentiles, Reading};
pub use merged::{MergedReport, NodeReports};
pub use messages::{
    ArchiveReport, ClocksBehindReport, CopyReport, DifferenceReport, ExpiringReport, FollowerReport,
    ForecastReport, GapReport, GrowthReport, LimitReport, LinkReadiness, LinkReport, NodeReport,
    NodeReportRequest, NoticeReport, RaftGroupReport, RejectedNodeReport, ShareGroupReport, StuckGroupReport,
    TokenKeysReport, VolumeReport,
};
pub use rates::Rates;
pub use since::Since;
pub use snapshot::ClusterSnapshot;
