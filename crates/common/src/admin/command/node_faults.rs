//! The faults of nodes that their state, up or down, does not show.

use chronik_admin_types::v1::{Finding, FindingCode, Object};
use chronik_util::screen::visible;
use serde::Serialize;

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

/// A finding of health for one node.
#[derive(Debug, Serialize)]
struct NodeFault {
    code: FindingCode,
    /// Absent if it is hidden from a bound key.
    #[serde(skip_serializing_if = "Option::is_none")]
    object: Option<Object>,
    #[serde(skip_serializing_if = "Option::is_none")]
    detail: Option<String>,
}

/// The faults of one node, or of all nodes.
#[derive(Debug, Default, Serialize)]
pub struct NodeFaults {
    #[serde(rename = "node_faults", skip_serializing_if = "Vec::is_empty")]
    faults: Vec<NodeFault>,
    /// Why they are unknown.
    #[serde(rename = "node_faults_error", skip_serializing_if = "Option::is_none")]
    error: Option<String>,
}

impl NodeFaults {
    /// Reads them from the health report.
    pub async fn fetch(client: &AdminClient, node: Option<i32>) -> Self {
        match client.health_report().await {
            Ok(health) => Self::among(&health.findings, node),
            Err(error) => Self { faults: Vec::new(), error: Some(error.to_string()) },
        }
    }

    fn among(findings: &[Finding], node: Option<i32>) -> Self {
        let mut faults = Vec::new();
        for Finding { code, objects, .. } in findings.iter().filter(|it| CODES.contains(&it.code)) {
            if objects.is_empty() {
                faults.push(NodeFault { code: code.clone(), object: None, detail: None });
            }
            for affected in objects.iter().filter(|it| node.is_none_or(|id| it.object == Object::Node(id))) {
                let (object, detail) = (Some(affected.object.clone()), affected.detail.clone());
                faults.push(NodeFault { code: code.clone(), object, detail });
            }
        }
        Self { faults, error: None }
    }

    /// Whether the nodes are known to be sound. A voter that has not started yet is work in progress.
    pub(super) fn are_sound(&self) -> bool {
        self.error.is_none() && self.faults.iter().all(|it| it.code == FindingCode::VoterUnregistered)
    }

    /// Returns the warnings that follow a table of nodes.
    pub fn warnings(&self) -> String {
        if let Some(error) = &self.error {
            return format!("\nThe state of the volumes and replicas is unknown: {error}\n");
        }
        let line = |NodeFault { code, object, detail }: &NodeFault| {
            let detail = detail.as_ref().map_or_default(|it| format!(" ({})", visible(it)));
            let object = object
                .as_ref()
                .map_or("a node; only a key without a principal sees which".into(), Object::to_string);
            format!("Warning: health reports {code} for {object}{detail}.\n")
        };
        let lines: String = self.faults.iter().map(line).collect();
        if lines.is_empty() { lines } else { format!("\n{lines}") }
    }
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
        let of = |node| NodeFaults::among(&findings, node);
        assert_eq!(of(Some(2)).warnings(), "\nWarning: health reports volume_failed for node 2.\n");
        assert_eq!(of(None).warnings().lines().count(), 3);
        assert_eq!(of(Some(1)).warnings(), "");
        assert!(of(Some(3)).are_sound() && !of(Some(2)).are_sound());
        let hidden = Finding { objects: Vec::new(), ..finding("volume_unmounted", "node 1") };
        assert!(!NodeFaults::among(&[hidden], None).are_sound());
    }
}
