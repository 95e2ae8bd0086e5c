//! The name that the user has given to the cluster, and the flags that address it.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use super::State;
use crate::event::Link;

impl State {
    /// Names the cluster by its context and by the node that the dashboard is connected to, as far as they are known.
    pub(crate) fn cluster(&self) -> Option<String> {
        match (&self.context, &self.link) {
            (Some(context), Some(Link::Connected(url))) => Some(format!("{} at {url}", context.name)),
            (Some(context), _) => Some(context.name.clone()),
            (None, Some(Link::Connected(url))) => Some(url.clone()),
            (None, _) => None,
        }
    }

    /// Completes a command of `chronikctl`, so that it addresses this cluster.
    pub(crate) fn addressed(&self, command: &str) -> String {
        self.suggestions.command(command)
    }
}

/// The context that names the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Context {
    /// Its name.
    pub name: String,
    /// The colour by which to recognise the cluster.
    pub colour: Option<Colour>,
}

/// A colour that every terminal has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "they are called as they look")]
pub enum Colour {
    Red,
    Green,
    Yellow,
    Blue,
    Magenta,
    Cyan,
}
