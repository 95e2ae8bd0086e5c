//! Replaces the crate of this name, through `[patch.crates-io]`, with an empty one.
//!
//! openraft depends on display-more, which lists chrono-tz as a dependency and uses nothing of it. The real crate
//! generates and compiles the whole time zone database. This one can be removed when display-more drops the dependency;
//! if any crate begins to use it, the build fails.
