//! Reports ACL entries that are stored but protect nothing.

use chronik_admin_types::v1::LIST_ACLS;
use chronik_common::admin::AdminClient;
use clap::Args;

use super::call::Call;

/// The exit code of a command whose ACL entries are not enforced.
const NOT_ENFORCED: u8 = 10;

/// The option of commands that create ACL entries.
#[derive(Debug, Clone, Copy, Args)]
pub struct PrepareArgs {
    /// Prepare ACLs that the cluster does not enforce yet; without this, the command stores them and exits with 10
    #[arg(long)]
    pub prepare: bool,
}

impl PrepareArgs {
    /// Returns the exit code of a command that has succeeded, and explains one that is not 0.
    pub async fn exit_code(self, call: &Call<'_>, client: &AdminClient) -> u8 {
        // A node admits a bound caller only while it enforces ACLs.
        if self.prepare || client.is_bound() {
            return 0;
        }
        // Entries are not needed, and few or none have this type.
        let warning = match client.fetch(&LIST_ACLS, [], &[("resource_type", "delegation_token".to_owned())]).await {
            Ok(acls) if acls.applied => return 0,
            Ok(_) => "The cluster does not enforce ACLs, so every client may still do everything. Set acl.enabled = true \
                      on the nodes, or pass --prepare if that is to follow."
                .to_owned(),
            Err(error) => format!("It is unknown whether the cluster enforces ACLs: {error}"),
        };
        call.note(&warning);
        NOT_ENFORCED
    }
}
