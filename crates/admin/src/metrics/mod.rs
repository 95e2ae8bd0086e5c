//! The metrics of a node, and their Prometheus text.
//!
//! - [`definitions`]: the one table of all families: names, types, labels and meaning.
//! - [`audience`]: which names a reader sees.
//! - [`rendering`]: writes the values of a snapshot as the table says, by means of a [`sheet`].
//!
//! Many names are those that existing dashboards and runbooks use.
//!
//! Must never: show a family that is not in the table, or a value that the node has not measured.

mod audience;
mod definitions;
mod rendering;
mod sheet;

pub use audience::{Audience, Total};
pub use definitions::{FAMILIES, Family, Kind};
pub use rendering::{metrics_text, render_metrics};
