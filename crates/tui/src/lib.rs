//! The live dashboard of a Chronik cluster, `chronikctl top`.
//!
//! One channel of [`event::Event`]s puts keys, time, network and answers into one order. The reducer
//! ([`state::State::on`]) turns an event into a new state and into actions; [`screen::draw`] turns a state into a
//! frame. Both are pure: only [`shell`] uses the terminal, the network and the clock.
//!
//! Must never change the cluster unless it was armed and a person confirmed the very change.

#![expect(
    clippy::cast_precision_loss,
    reason = "numbers are ordered and rounded for people here, never counted on"
)]

pub mod act;
pub mod cmd;
mod details;
mod draw;
pub mod event;
mod panels;
mod plain;
mod query;
mod records;
pub mod screen;
mod shell;
pub mod state;
#[cfg(test)]
mod tests;
pub mod texts;
mod views;

pub use draw::Theme;
pub use shell::{Stage, TopError, TopOptions, is_watched, record, run, run_demo};
pub use state::{Colour, Context};
pub use views::View;
