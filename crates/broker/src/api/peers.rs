//! Maps the calls of all nodes, including this one, to the services that respond to them.

use chronik_cluster::calls::Handlers;
use chronik_cluster::read_index::ReadIndex;

use crate::Node;
use chronik_backup::Archive;
use chronik_links::Links;
use chronik_maintenance::Maintenance;
use chronik_node::base::context::Context;
use chronik_node::coordinators::groups::ConsumerGroups;
use chronik_node::coordinators::share_partitions::SharePartitions;
use chronik_node::coordinators::transactions::Transactions;
use chronik_node::data::history::History;
use chronik_node::data::record_access::RecordAccess;
use chronik_node::data::records::Records;
use chronik_node::data::usage::Usage;
use chronik_operations::benchmark::{Benchmarks, Discard};
use chronik_operations::changes::topic_changes::TopicChanges;
use chronik_operations::changes::undo::Undo;
use chronik_operations::placement::Placement;
use chronik_operations::status::StatusService;

/// Lets the services answer calls from other nodes. Proposals to the metadata are answered already, and the admin
/// API adds its own.
pub(crate) fn serve(node: &Node, handlers: &Handlers) {
    chronik_cluster::demotion::serve_echo(handlers);
    handlers.serve(&node.context.read_index, ReadIndex::respond);
    handlers.serve(&node.context, Context::report_log_marks);
    handlers.serve(&node.records, Records::append_forwarded);
    handlers.serve(&node.records, Records::look_up_forwarded);
    handlers.serve(&node.records, Records::delete_forwarded);
    handlers.serve(&node.records, Records::undelete_here);
    let shares = SharePartitions::new(node.context.clone());
    handlers.serve(&shares, SharePartitions::respond);
    handlers.serve(&shares, SharePartitions::receive_locks);
    handlers.serve(&shares, SharePartitions::acknowledge_forwarded);
    handlers.serve(&node.record_access, RecordAccess::offsets_here);
    handlers.serve(&node.record_access, RecordAccess::read_for_peer);
    handlers.serve(&node.placement, Placement::hand_over_here);
    handlers.serve(&node.placement, Placement::report);
    handlers.serve(&node.placement, Placement::report_logs);
    handlers.serve(&node.placement, Placement::report_fingerprints);
    handlers.serve(&node.placement, Placement::report_disk_usage);
    handlers.serve(&node.consumer_groups, ConsumerGroups::handle_group_query);
    handlers.serve(&node.transactions, Transactions::register_here);
    handlers.serve(&node.transactions, Transactions::write_markers_here);
    handlers.serve(&node.transactions, Transactions::report_unfinished);
    handlers.serve(&node.transactions, Transactions::report_outcomes);
    handlers.serve(&node.transactions, Transactions::report_markers);
    handlers.serve(&node.transactions, Transactions::report_discrepancies);
    handlers.serve(&node.transactions, Transactions::report_rewinds);
    handlers.serve(&node.transactions, Transactions::abort_here);
    handlers.serve(&node.topic_changes, TopicChanges::handle_topic_query);
    handlers.serve(&node.usage, Usage::report_ledger);
    handlers.serve(&node.undo, Undo::restore_here);
    handlers.serve(&node.status, StatusService::report_status);
    handlers.serve(&node.status, StatusService::report_measurements);
    handlers.serve(&node.status, StatusService::store_measurements);
    handlers.serve(&node.benchmarks, Benchmarks::run_here);
    handlers.serve(&(), |(), _: Discard| std::future::ready(Ok(())));
    handlers.serve(&node.archive, Archive::fence_here);
    handlers.serve(&node.archive, Archive::report_checksums);
    handlers.serve(&node.archive, Archive::report_archived_offsets);
    handlers.serve(&node.archive, Archive::relist);
    handlers.serve(&node.archive, Archive::flush_here);
    handlers.serve(&node.status, StatusService::report_traffic);
    handlers.serve(&node.status, StatusService::report_clients);
    handlers.serve(&node.links, Links::handle_peer);
    node.registry.serve_peers(handlers);
    handlers.serve(&node.history, History::read_here);
    handlers.serve(&node.maintenance, Maintenance::verify_replica);
    handlers.serve(&node.maintenance, Maintenance::report_cleaned);
    handlers.serve(&node.maintenance, Maintenance::scrub_for_peer);
    handlers.serve(&node.maintenance, Maintenance::learn_from_peer);
}
