//! The services of a node that serve operators, and the set of all its [`Services`].
//!
//! The modules are layers. Each imports only those below it, which the broker's `tests/modules` checks:
//!
//! | Layer | Purpose |
//! |---|---|
//! | [`timelines`] | Abandons a timeline of the archive |
//! | [`Services`] | Connects the services |
//! | [`status`] | Reports, health and metrics |
//! | [`placement`], [`reattach`] | Replica and leader moves, and recovery; returns promoted topics to their link |
//! | [`changes`], [`benchmark`] | Previews of changes, and their undoing; the speed of the disk and the network |
//!
//! Must never: know anything of HTTP.

pub mod benchmark;
pub mod changes;
pub mod placement;
pub mod reattach;
mod services;
pub mod status;
pub mod timelines;

pub use services::Services;
