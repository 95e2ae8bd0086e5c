//! Tests of the dashboard as its user sees it: keys go in, and screens come out.

mod cursor;
mod demo;
mod fixture;
mod legibility;
mod moving;
mod overview;
mod pictures;
mod random;
mod records;
mod reducer;
mod replay;
mod screens;
mod story;
mod svg;
