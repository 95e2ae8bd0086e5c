//! The faults of nodes that their state, up or down, does not show.

use chronik_admin_types::v1::{Finding, FindingCode, Object};
use chronik_util::screen::visible;

use crate::admin::AdminClient;

const CODES: [FindingCode; 8] = [
    FindingCode::VolumeFailed,
    FindingCode::VolumeUnmounted,
    FindingCode::VolumeStalled,
    FindingCode::VolumeReadOnly,
    FindingCode::WalVolumeFailed,
    FindingCode::DamagedReplicas,
    FindingCode::PolicyUnmet,
    FindingCode::VoterUnregistered,
];

/// Returns a warning for each such fault of a node, or of all nodes, to follow their table.
pub async fn node_faults(client: &AdminClient, node: Option<i32>) -> String {
    match client.health_report().await {
        Ok(health) => warnings(&health.findings, node),
        Err(error) => format!("\nThe state of the volumes and replicas is unknown: {error}\n"),
    }
}

fn warnings(findings: &[Finding], node: Option<i32>) -> String {
    let mut lines = Vec::new();
    for finding in findings.iter().filter(|it| CODES.contains(&it.code)) {
        for affected in &finding.objects {
            if node.is_none_or(|id| affected.object == Object::Node(id)) {
                let detail = affected.detail.as_ref().map_or_default(|it| format!(" ({})", visible(it)));
                lines.push(format!(
                    "Warning: health reports {} for {}{detail}.\n",
                    finding.code, affected.object
                ));
            }
        }
    }
    if lines.is_empty() { String::new() } else { format!("\n{}", lines.concat()) }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn only_the_faults_of_the_selected_node_are_listed() {
        let finding = |code: &str, object: &str| -> Finding {
            from_value(json!({ "code": code, "severity": "warning", "message": "", "count": 1, "objects": [object] }))
                .unwrap()
        };
        let findings = [
            finding("volume_failed", "node 2"),
            finding("voter_unregistered", "node 3"),
            finding("node_down", "node 1"),
        ];
        assert_eq!(warnings(&findings, Some(2)), "\nWarning: health reports volume_failed for node 2.\n");
        assert_eq!(warnings(&findings, None).lines().count(), 3);
        assert_eq!(warnings(&findings, Some(1)), "");
    }
}
