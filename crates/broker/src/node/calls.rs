//! Maps the calls from other nodes to the services that answer them.

use chronik_admin::Api;
use chronik_cluster::calls::Handlers;

use super::Node;
use super::admin::AdminRequest;
use super::consumer_groups::ConsumerGroups;
use super::history::History;
use super::observatory::Observatory;
use super::placement::Placement;
use super::records::Records;
use super::topics::TopicChanges;
use super::transactions::Transactions;
use super::upkeep::Upkeep;

/// Lets the services answer calls from other nodes. Calls about the metadata are answered already, and `serve_admin` adds those
/// of the admin API.
pub(crate) fn serve(node: &Node, handlers: &Handlers) {
    handlers.serve(&node.records, Records::append_forwarded);
    handlers.serve(&node.records, Records::look_up_forwarded);
    handlers.serve(&node.records, Records::delete_forwarded);
    handlers.serve(&node.records, Records::undelete_forwarded);
    handlers.serve(&node.placement, Placement::hand_over_for_peer);
    handlers.serve(&node.placement, Placement::report);
    handlers.serve(&node.placement, Placement::tell_logs);
    handlers.serve(&node.consumer_groups, ConsumerGroups::answer_about_groups);
    handlers.serve(&node.transactions, Transactions::register_here);
    handlers.serve(&node.transactions, Transactions::write_markers_here);
    handlers.serve(&node.transactions, Transactions::tell_unfinished);
    handlers.serve(&node.transactions, Transactions::abort_here);
    handlers.serve(&node.topic_changes, TopicChanges::answer_about_topic);
    handlers.serve(&node.observatory, Observatory::tell_survey);
    handlers.serve(&node.observatory, Observatory::tell_past);
    handlers.serve(&node.history, History::read_for_peer);
    handlers.serve(&node.upkeep, Upkeep::vouch);
    handlers.serve(&node.upkeep, Upkeep::tell_cleaned);
    handlers.serve(&node.upkeep, Upkeep::scrub_for_peer);
    handlers.serve(&node.upkeep, Upkeep::learn_from_peer);
}

/// Lets the admin API answer requests that other nodes pass on.
pub(crate) fn serve_admin(api: &Api, handlers: &Handlers) {
    handlers.serve(api, |api, AdminRequest { head, body }| api.answer_peer(head, body));
}
