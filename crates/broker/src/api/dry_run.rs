//! Validates a change by applying its command to a copy of the metadata.
//!
//! Must never: propose anything.

use chronik_acl::Binding;
use chronik_admin::{DryRun, Proposal, ResponseFuture};
use chronik_metadata::{Command, HidingKey};
use chronik_sasl::UserChange;

use super::access::keys::access_key;
use super::access::quotas::quota_changes;
use super::access::users::{credentials, hashed};
use super::problem::problem;
use crate::Node;
use chronik_node::base::errors::ServiceError;
use chronik_node::data::access::acls::check_new;

impl DryRun for Node {
    fn validate(&self, proposal: Proposal) -> ResponseFuture<()> {
        let node = self.clone();
        Box::pin(async move { validate(&node, proposal).await.map_err(problem) })
    }
}

async fn validate(node: &Node, proposal: Proposal) -> Result<(), ServiceError> {
    let command = match proposal {
        Proposal::Promote(request) => return node.archive.check_promotion(&request).await,
        Proposal::AddNode(request) => node.placement.invitation(request).await?.0,
        Proposal::CreateKey(key) => Command::CreateKey { key: access_key(key) },
        Proposal::SetPassword { name, password } => {
            let set = |credential| UserChange::Set { user: name.clone(), credential };
            let changes = hashed(move || credentials(&password)).await?.into_iter().map(set).collect();
            Command::AlterUsers { changes, hiding_key: HidingKey::new(rand::random()) }
        }
        Proposal::AlterQuota(entity, limits) => {
            Command::AlterQuotas { changes: quota_changes(entity, &limits)?.1 }
        }
        Proposal::CreateAcls(acls) => {
            let bindings: Vec<_> = acls.into_iter().map(Binding::from).collect();
            bindings.iter().try_for_each(check_new)?;
            Command::CreateAcls { bindings }
        }
    };
    (*node.context.metadata.image()).clone().apply(command)?;
    Ok(())
}
