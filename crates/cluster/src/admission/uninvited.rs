//! Decides whether the members admit a node that has no invitation.
//!
//! Must never: depend on anything that the joining node states.

use chronik_config::policy::Setting;
use chronik_config::{ConfigView, NodeConfig, settings};
use chronik_metadata::{BrokerId, MetadataImage};
use chronik_raft::transport::hello::InitialVoter;

/// Why a cluster admits only invited nodes.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Closed {
    #[error("its members do not set auto_join = true")]
    NoAutoJoin,
    #[error("it has logins or ACLs, and its members do not set auto_join = true")]
    AccessControl,
}

/// Checks that the cluster admits uninvited nodes. `config` is the configuration in force on a member.
pub(super) fn check(
    config: &NodeConfig,
    image: &MetadataImage,
    is_formed_from_seeds: bool,
) -> Result<(), Closed> {
    if config.get(&settings::AUTO_JOIN) {
        Ok(())
    } else if !is_formed_from_seeds || config.is_explicit(&settings::AUTO_JOIN) {
        Err(Closed::NoAutoJoin)
    } else if has_access_control(config, image) {
        Err(Closed::AccessControl)
    } else {
        Ok(())
    }
}

/// The configuration of the member `me` as `config view` shows it. The default of `auto_join` depends on the cluster.
pub fn config_view(
    config: &NodeConfig,
    image: &MetadataImage,
    founders: &[InitialVoter],
    me: BrokerId,
) -> ConfigView {
    let mut view = config.view();
    let is_open = check(config, image, is_formed_from_seeds(image, founders, me)).is_ok();
    for entry in view.entries.iter_mut().filter(|entry| entry.name == Setting::AutoJoin.name()) {
        entry.value = Some(is_open.to_string());
    }
    view
}

/// Listeners are not inherited, so a login on any member counts.
fn has_access_control(config: &NodeConfig, image: &MetadataImage) -> bool {
    let mut reports = image.brokers().keys().filter_map(|member| image.policy().report(*member));
    config.has_access_control() || reports.any(|it| it.has_login)
}

/// Whether a single node with `seed_nodes = []` has bootstrapped the cluster. Only that form of the configuration has
/// one port for Raft and the WAL, so the metadata of every release shows it. Once that node is removed, the form of
/// the member `me` counts.
pub(super) fn is_formed_from_seeds(image: &MetadataImage, founders: &[InitialVoter], me: BrokerId) -> bool {
    let first = founders.first().and_then(|first| image.broker(first.id)).or_else(|| image.broker(me));
    founders.len() <= 1 && first.is_some_and(|first| first.endpoints.raft == first.endpoints.wal)
}
