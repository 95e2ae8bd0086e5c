//! `link create` and `link alter`.

use std::collections::BTreeMap;

use chronik_admin_types::v1::{ALTER_LINK, CREATE_LINK, NewLinkRequest, UpdateLinkRequest};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::units::count;
use chronik_util::{CommandLine, input};
use clap::Args;

use super::render::report;
use super::source::SourceArgs;
use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::kafka::bootstrap::Bootstrap;

/// What a link copies, and how fast.
#[derive(Debug, Clone, Args)]
pub struct ScopeArgs {
    /// Topics to copy, separated by commas; * stands for any text [a new link's default: all]
    #[arg(long, value_name = "PATTERNS", value_delimiter = ',')]
    pub topics: Option<Vec<String>>,

    /// Topics to leave out; '' for none
    #[arg(long, value_name = "PATTERNS", value_delimiter = ',')]
    pub exclude: Option<Vec<String>>,

    /// Consumer groups whose offsets are copied; '' for none [a new link's default: all]
    #[arg(long, value_name = "PATTERNS", value_delimiter = ',')]
    pub groups: Option<Vec<String>>,

    /// The most bytes per second that the cluster reads from the source, such as 50MiB; 0 for no limit
    #[arg(long, value_name = "SIZE", value_parser = input::size)]
    pub rate: Option<u64>,

    /// Tier the copies from their first record, and keep this much of each partition on the disks; 0 for no tiering
    #[arg(long, value_name = "SIZE", value_parser = input::size)]
    pub local_retention: Option<u64>,

    /// Copy a principal's ACLs and quotas to another, as in User:sa-1=User:billing; repeat it for all of them; '' for none
    #[arg(long, value_name = "FROM=TO")]
    pub map_principal: Option<Vec<String>>,

    /// Copy topics that logins or ACLs protect at the source, although this cluster leaves them open
    #[arg(long)]
    pub accept_exposure: bool,
}

impl ScopeArgs {
    fn risk(&self) -> Risk<'static> {
        if self.accept_exposure { Risk::Destructive } else { Risk::Harmless }
    }

    fn principals(&self) -> Result<Option<BTreeMap<String, String>>, CommandError> {
        self.map_principal.as_deref().map(principals).transpose().map_err(CommandError::Usage)
    }
}

fn principals(pairs: &[String]) -> Result<BTreeMap<String, String>, String> {
    let mut mapping = BTreeMap::new();
    for pair in pairs.iter().filter(|pair| !pair.is_empty()) {
        // The subject of a certificate has equals signs too.
        let [from, user] = pair.split("=User:").collect::<Vec<_>>()[..] else {
            return Err(format!("--map-principal {pair:?} is not one pair such as User:sa-1=User:billing"));
        };
        if mapping.insert(from.to_owned(), format!("User:{user}")).is_some() {
            return Err(format!("--map-principal names {from:?} twice; keep one"));
        }
    }
    Ok(mapping)
}

fn patterns(given: Option<Vec<String>>) -> Option<Vec<String>> {
    let trimmed = |pattern: String| Some(pattern.trim().to_owned()).filter(|pattern| !pattern.is_empty());
    given.map(|given| given.into_iter().filter_map(trimmed).collect())
}

/// The arguments of `link create`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "link create old --bootstrap old-kafka:9092 --dry-run",
    "link create old --bootstrap old-kafka:9092 --topics 'orders*,payments' --rate 50MiB",
    "link create old --bootstrap old-kafka:9093 --source-ca-file ca.pem --user reader --password-file reader.password",
    "link create old --bootstrap old-kafka:9098 --credentials old --map-principal User:sa-1=User:billing",
]))]
pub struct CreateArgs {
    /// Name of the link
    pub name: String,

    /// Brokers of the source, separated by commas; every node must reach all its brokers
    #[arg(long, value_name = "HOST:PORT")]
    pub bootstrap: Bootstrap,

    /// How the source is secured.
    #[command(flatten)]
    pub source: SourceArgs,

    /// What is copied.
    #[command(flatten)]
    pub scope: ScopeArgs,

    /// Copy no ACLs
    #[arg(long)]
    pub no_acls: bool,

    /// Copy no quotas
    #[arg(long)]
    pub no_quotas: bool,

    /// Replicas of each partition [default: the cluster's]
    #[arg(long, value_name = "N")]
    pub replication_factor: Option<i16>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// The arguments of `link alter`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "link alter old --rate 200MiB",
    "link alter old --bootstrap old-kafka:9093 --tls --user reader --password-file new.password",
]))]
pub struct AlterArgs {
    /// Name of the link
    #[arg(add = completion::links())]
    pub name: String,

    /// Brokers of the source; replaces the TLS settings and the credentials too, so give them again
    #[arg(long, value_name = "HOST:PORT", required_unless_present_any = ["topics", "exclude", "groups", "rate", "local_retention", "map_principal", "accept_exposure"])]
    pub bootstrap: Option<Bootstrap>,

    /// How the source is secured.
    #[command(flatten)]
    pub source: SourceArgs,

    /// What is copied.
    #[command(flatten)]
    pub scope: ScopeArgs,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl CreateArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let (credentials, principals) = (self.source.credentials.clone(), self.scope.principals()?);
        let (client, connection) = (call.client()?, self.source.read(&self.bootstrap, call)?);
        call.pass(&self.change, &format!("create link {}", self.name), self.scope.risk())?;
        let request = NewLinkRequest {
            name: self.name,
            connection,
            topics: patterns(self.scope.topics),
            exclude: patterns(self.scope.exclude).unwrap_or_default(),
            groups: patterns(self.scope.groups),
            without_acls: self.no_acls,
            without_quotas: self.no_quotas,
            replication_factor: self.replication_factor,
            rate: self.scope.rate,
            dry_run: self.change.dry_run,
            reason: self.change.reason,
            credentials,
            principals,
            local_retention_bytes: self.scope.local_retention,
            accept_exposure: self.scope.accept_exposure,
        };
        let created = client.send(&CREATE_LINK, [], &request).await?;
        let topics = count(created.topics.len() as u64, "topic");
        let rest = if created.dry_run {
            format!("It would copy {topics}; -o name lists them.\n")
        } else {
            let describe = CommandLine::new("link describe").operand(&request.name).to_string();
            format!("It copies {topics}. {}", call.next("To see the progress", &describe))
        };
        report(call, &created, "created", &rest)
    }
}

impl AlterArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let (credentials, principals) = (self.source.credentials.clone(), self.scope.principals()?);
        let client = call.client()?;
        let connection = self.bootstrap.map(|bootstrap| self.source.read(&bootstrap, call)).transpose()?;
        call.pass(&self.change, &format!("alter link {}", self.name), self.scope.risk())?;
        let request = UpdateLinkRequest {
            connection,
            topics: patterns(self.scope.topics),
            exclude: patterns(self.scope.exclude),
            groups: patterns(self.scope.groups),
            rate: self.scope.rate,
            dry_run: self.change.dry_run,
            reason: self.change.reason,
            credentials,
            principals,
            local_retention_bytes: self.scope.local_retention,
            accept_exposure: self.scope.accept_exposure,
        };
        report(call, &client.send(&ALTER_LINK, [&self.name], &request).await?, "altered", "")
    }
}
