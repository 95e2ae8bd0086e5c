//! The parts from which the screen is drawn. Each of them takes values and a place, and knows no view.

pub mod bars;
pub mod cells;
pub mod hour;
pub mod layout;
pub mod lines;
pub mod meter;
pub mod overlay;
pub mod paragraphs;
pub mod rule;
pub mod table;
pub mod text;
pub mod theme;
pub mod unit;

pub use theme::Theme;
