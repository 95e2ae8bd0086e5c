//! The line in which a person types the nodes that will hold a partition.
//!
//! What the server would reject in any case is rejected here, while the user can still correct it. The server
//! has the last word.

use chronik_admin_types::NodeState;
use chronik_admin_types::v1::{NodeView, PartitionView};
use chronik_common::admin::ids;

use super::Data;
use crate::act::Act;

/// The text that is being typed, and the partition that it is about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Prompt {
    /// The topic.
    pub topic: String,
    /// The partition's number.
    pub partition: i32,
    /// What was typed.
    pub text: String,
    /// What is wrong with the text, if anything is.
    pub wrong: Option<String>,
}

impl Prompt {
    pub(super) fn about(view: &PartitionView) -> Self {
        Self { topic: view.topic.clone(), partition: view.partition, text: String::new(), wrong: None }
    }

    /// Returns the partition as it is now, because its replicas may move while the user types.
    pub fn view<'a>(&self, data: Data<'a>) -> Option<&'a PartitionView> {
        data.model.partition(&self.topic, self.partition)
    }

    /// Returns the move to the nodes that were typed, or why there is none.
    pub(super) fn act(&self, data: Data<'_>) -> Result<Act, String> {
        let view = self.view(data).ok_or("the partition has been deleted")?;
        let replicas = replicas(&self.text, &view.replicas, data.nodes())?;
        Ok(Act::MoveReplicas { topic: self.topic.clone(), partition: self.partition, replicas })
    }
}

/// Reads ids that are separated by commas or spaces. Each must belong to a node, and none may occur twice.
fn replicas(text: &str, now: &[i32], nodes: &[NodeView]) -> Result<Vec<i32>, String> {
    let mut replicas = Vec::new();
    for word in text.split([',', ' ']).filter(|word| !word.is_empty()) {
        let id = word.parse().map_err(|_| format!("\"{word}\" is not a node id"))?;
        if replicas.contains(&id) {
            return Err(format!("node {id} is listed twice"));
        }
        let Some(node) = nodes.iter().find(|node| node.node_id == id) else {
            return Err(format!("there is no node {id}; there are {}", all(nodes)));
        };
        match node.state {
            NodeState::Invited => return Err(format!("node {id} has not joined yet")),
            NodeState::Draining if !now.contains(&id) => return Err(format!("node {id} is being removed")),
            NodeState::Draining | NodeState::Active => replicas.push(id),
        }
    }
    if replicas.is_empty() {
        return Err(format!("enter node ids, such as {}", ids(now)));
    }
    if replicas == now {
        return Err("these are the current replicas".into());
    }
    Ok(replicas)
}

fn all(nodes: &[NodeView]) -> String {
    ids(&nodes.iter().map(|node| node.node_id).collect::<Vec<_>>())
}
