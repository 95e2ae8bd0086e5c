//! Tests of the WAL as a whole.

mod basics;
mod caching;
mod copies;
mod corruption;
mod crashes;
mod deletion;
mod descriptors;
mod erasure;
mod footers;
mod holes;
mod hostile;
mod lookups;
mod manifest;
mod manual_steps;
mod model;
mod prefix;
mod relocation;
mod revived;
mod rewriting;
mod segments;
mod sorting;
mod states;
mod summaries;
mod support;
mod volume_faults;
mod volumes;
