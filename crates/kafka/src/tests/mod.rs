//! Tests of the whole crate over real loopback sockets, in front of a fake node.

mod acls;
mod administration;
mod authorization;
mod client;
mod clients;
mod confirmations;
mod connection_stats;
mod edge_requests;
mod every_version;
mod fetch_sessions;
mod fetching;
mod hostile;
mod key_roles;
mod large;
mod listeners;
mod login;
mod mutated;
mod newer_versions;
mod order;
mod quotas;
mod read_counts;
mod responses;
mod revocation;
mod secrecy;
mod share_groups;
mod sharing;
mod transactions;
mod unauthenticated;

use crate::testing::{fake, samples};
