//! The time until a disk is full, if it keeps filling as in the last hour.
//!
//! Must never: extrapolate from a few minutes.

use chronik_admin_types::v1::{NodeInfo, NodePast, NodeView};

use super::{ClusterSnapshot, views};

/// The shortest period of measurements that gives a forecast, in milliseconds.
const MIN_PERIOD_MS: i64 = 10 * 60 * 1000;

/// Returns the growth of the used space in a node's last hour, in bytes per second.
pub fn growth(hour: &NodePast) -> Option<i64> {
    let mut known =
        (0..).zip(&hour.disk_free_bytes).filter_map(|(step, free)| Some((step * hour.step_ms, (*free)?)));
    let ((first_ms, first), (last_ms, last)) = (known.next()?, known.last()?);
    let period_ms = Some(last_ms - first_ms).filter(|ms| *ms >= MIN_PERIOD_MS)?;
    i64::try_from((i128::from(first) - i128::from(last)) * 1000 / i128::from(period_ms)).ok()
}

/// Returns the views of all nodes with their forecasts.
pub fn nodes(snapshot: &ClusterSnapshot) -> Vec<NodeInfo> {
    let forecast = |node: NodeView| {
        let report = snapshot.reports.get(&node.node_id);
        let growth = report.and_then(|report| report.node.disk_growth);
        let full_in = growth.and_then(|rate| node.disk_free_bytes?.checked_div(rate.try_into().ok()?));
        let warnings = report.map(|report| report.node.configuration_warnings.clone());
        let listeners = snapshot.image.broker(node.node_id).into_iter().flat_map(|broker| &broker.listeners);
        NodeInfo {
            listeners: listeners.map(|(name, address)| (name.clone(), address.to_string())).collect(),
            disk_growth_bytes_per_second: growth,
            disk_full_in_seconds: full_in,
            optimised: report.and_then(|report| report.node.is_optimised),
            configuration_warnings: warnings.unwrap_or_default(),
            ..NodeInfo::new(node)
        }
    };
    views::nodes(snapshot).into_iter().map(forecast).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::{change_known, cluster_snapshot};

    #[test]
    fn growth_needs_ten_minutes_of_measurements() {
        let of = |free: &[Option<u64>]| {
            growth(&NodePast { step_ms: 300_000, disk_free_bytes: free.to_vec(), ..NodePast::default() })
        };
        assert_eq!(of(&[Some(9000), None, Some(3000), None]), Some(10));
        assert_eq!(of(&[Some(3000), None, Some(9000)]), Some(-10));
        assert_eq!([of(&[None, Some(9000), Some(3000)]), of(&[])], [None; 2]);
    }

    #[test]
    fn only_a_disk_that_fills_has_a_forecast() {
        let mut snapshot = cluster_snapshot();
        for (node, rate) in [(1, 10), (2, 0), (3, -10)] {
            change_known(&mut snapshot, node, |it| {
                (it.node.disk_free, it.node.disk_growth) = (Some(500), Some(rate));
            });
        }
        let forecasts: Vec<_> = nodes(&snapshot).iter().map(|it| it.disk_full_in_seconds).collect();
        assert_eq!(forecasts, [Some(50), None, None]);
    }
}
