//! The ACLs and quotas that name a user, and outlive it.

use chronik_admin_types::v1::{AclEntry, LIST_ACLS, LIST_QUOTAS, QuotaView, quota_entity_text};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_util::CommandLine;
use chronik_util::screen::{hanging, line, paragraph};
use serde::Serialize;

use super::call::Call;

/// The rules that name one user.
#[derive(Serialize)]
pub(crate) struct UserRules {
    acls: Vec<AclEntry>,
    /// The number of ACLs, of which a node lists only the first.
    acl_count: u64,
    quotas: Vec<QuotaView>,
    super_user: bool,
}

impl UserRules {
    pub(crate) async fn fetch(client: &AdminClient, user: &str) -> Result<Self, AdminError> {
        let principal = format!("User:{user}");
        let listed = client.fetch(&LIST_ACLS, [], &[("principal", principal.clone())]).await?;
        let mut quotas = client.fetch(&LIST_QUOTAS, [], &[]).await?.quotas;
        quotas.retain(|quota| quota.entity.get("user").and_then(Option::as_deref) == Some(user));
        Ok(Self {
            acls: listed.acls,
            acl_count: listed.count,
            quotas,
            super_user: listed.super_users.contains(&principal),
        })
    }

    /// Names the rules that a deletion leaves, and the commands that remove them. Empty if there are none.
    pub(crate) fn render(&self, user: &str, call: &Call<'_>, width: Option<u16>) -> String {
        let mut rules: Vec<_> = self.acls.iter().map(ToString::to_string).collect();
        let unlisted = self.acl_count.saturating_sub(self.acls.len() as u64);
        rules.extend((unlisted > 0).then(|| format!("and {unlisted} more ACLs")));
        let mut commands = Vec::new();
        if !self.acls.is_empty() {
            commands.push(CommandLine::new("acl delete").option("--principal", format!("User:{user}")));
        }
        for QuotaView { entity, limits } in &self.quotas {
            let limits: Vec<_> = limits.iter().map(|(name, value)| format!("{name}={value}")).collect();
            rules.push(format!("Quota of {}: {}", quota_entity_text(entity), limits.join(", ")));
            let command = CommandLine::new("quota delete").option("--user", user);
            commands.push(match entity.get("client-id") {
                Some(Some(id)) => command.option("--client-id", id),
                Some(None) => command.words("--client-defaults"),
                None => command,
            });
        }
        rules.extend(
            self.super_user.then(|| "Its entry in super_users, in the nodes' configuration".to_owned()),
        );
        let mut out = String::new();
        if !rules.is_empty() {
            paragraph(&mut out, format_args!("These rules stay, and apply to any later user of this name:"));
        }
        for rule in rules {
            hanging(&mut out, "  ", &rule, width);
        }
        if !commands.is_empty() {
            paragraph(&mut out, format_args!("To delete them:"));
        }
        for command in commands {
            line(&mut out, format_args!("  {}", call.command(&command.to_string())));
        }
        out
    }
}
