//! Tests of the dashboard as its user sees it: keys go in, and screens come out.

mod changes;
mod clients;
mod cursor;
mod day;
mod demo;
mod fixture;
mod legibility;
mod long_names;
mod measurements;
mod moving;
mod overview;
mod pictures;
mod random;
mod records;
mod reducer;
mod replay;
mod screens;
mod story;
mod streams;
mod svg;
mod users;
