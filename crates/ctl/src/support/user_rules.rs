//! The keys and ACL entries that end with a user, and the rules that outlive it.

use chronik_acl::Permission;
use chronik_admin_types::v1::{
    AclEntry, LIST_ACLS, LIST_QUOTAS, QuotaView, USER_DELETION, UserDeletion, quota_entity_text,
};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_util::CommandLine;
use chronik_util::screen::{hanging, line, paragraph};
use serde::Serialize;

use super::call::Call;

/// The most keys or entries that are shown in one list.
const MAX_SHOWN: usize = 20;

/// Returns what a deletion of the user would change besides its credentials.
pub(crate) async fn effects_of_deletion(
    client: &AdminClient,
    user: &str,
) -> Result<UserDeletion, AdminError> {
    match client.fetch_current(&USER_DELETION, [user], &[]).await {
        // A node of version 2.6 lacks the route, and deletes only the credentials.
        Err(AdminError::Refused { problem, .. }) if problem.status == 404 => Ok(UserDeletion::default()),
        response => response,
    }
}

/// Names the effects of a deletion. Empty if there are none.
pub(crate) fn render_effects(effects: &UserDeletion, width: Option<u16>) -> String {
    let entries = |all: &[AclEntry]| all.iter().map(ToString::to_string).collect::<Vec<_>>();
    let keys = effects.revoked_keys.iter().map(|key| format!("{} ({})", key.id, key.name)).collect();
    let mut out = String::new();
    for (heading, lines) in [
        ("These keys are permanently revoked with it:", keys),
        ("These ACL entries are deleted with it; undo can restore them:", entries(&effects.deleted_acls)),
        ("These denials keep its resources from becoming open to all:", entries(&effects.created_acls)),
    ] {
        if !lines.is_empty() {
            paragraph(&mut out, format_args!("{heading}"));
        }
        let others = (lines.len() > MAX_SHOWN).then(|| format!("and {} more", lines.len() - MAX_SHOWN));
        for text in lines.into_iter().take(MAX_SHOWN).chain(others) {
            hanging(&mut out, "  ", &text, width);
        }
    }
    if effects.has_grant {
        let warning = "A rule under [[oidc.grants]] can still let people act as this user, and as any later one of \
                       its name. Remove the rule from the nodes' files, or the people at the provider.";
        out.push('\n');
        hanging(&mut out, "", warning, width);
    }
    out
}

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
    /// Returns the rules as they are after these effects.
    pub(crate) async fn fetch(
        client: &AdminClient,
        user: &str,
        effects: &UserDeletion,
    ) -> Result<Self, AdminError> {
        let principal = format!("User:{user}");
        let mut listed = client.fetch(&LIST_ACLS, [], &[("principal", principal.clone())]).await?;
        let received = listed.acls.len();
        listed.acls.retain(|entry| effects.deleted_acls.is_empty() || entry.permission == Permission::Deny);
        // The effects list these already.
        listed.acls.retain(|entry| !effects.created_acls.contains(entry));
        listed.count = listed.count.saturating_sub((received - listed.acls.len()) as u64);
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
        // Deleting the last entry of a resource can open it, so no command is suggested for denials.
        if self.acls.iter().any(|entry| entry.permission == Permission::Allow) {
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
            let has_denial = self.acls.iter().any(|entry| entry.permission == Permission::Deny);
            let except = if has_denial { ", except the denials" } else { "" };
            paragraph(&mut out, format_args!("To delete them{except}:"));
        }
        for command in commands {
            line(&mut out, format_args!("  {}", call.command(&command.to_string())));
        }
        out
    }
}
