//! The decisions of the liveness driver: [`contacts`] (which nodes are alive), [`claims`] (who leads which group),
//! [`isr`] (which replicas are in sync), [`isr_schedule`] and [`quiesced`] (when that is computed), [`heartbeats`]
//! (which groups send one to a node that is back), [`sweeps`] (which may have lost their leader) and [`elections`]
//! (when this node becomes a candidate). [`monitor`], [`conditions`] and [`stuck`] decide when a leader steps down.
//!
//! Must never: do I/O or read a clock.

pub(crate) mod claims;
pub(crate) mod conditions;
pub(crate) mod contacts;
pub(crate) mod elections;
pub(crate) mod heartbeats;
pub(crate) mod isr;
pub(crate) mod isr_schedule;
pub(crate) mod monitor;
pub(crate) mod quiesced;
pub(crate) mod stuck;
pub(crate) mod sweeps;
