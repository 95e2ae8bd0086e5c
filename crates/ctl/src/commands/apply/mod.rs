//! `export`, `diff` and `apply`: keep topics, schemas, users, ACLs, quotas and the settings of groups in a file.
//!
//! The core is pure: `syntax` and `file` read a file, `export` writes one, `plan` compares it with the cluster, and
//! `render` shows the result. `cluster` and `execute` call the admin API.
//!
//! Must never: apply a file to a cluster with another id; apply a part of a plan that has a blocker; return an error in
//! place of the result once a change was sent, because the result holds the generated passwords.

mod cluster;
mod execute;
mod export;
mod file;
mod passwords;
mod plan;
mod render;
mod schemas;
mod state;
mod syntax;
#[cfg(test)]
mod tests;

use std::io::{self, IsTerminal, Read};
use std::path::{Path, PathBuf};

use chronik_admin_types::ErrorCode::NoLeader;
use chronik_admin_types::v1::MEMBERS;
use chronik_common::admin::AdminClient;
use chronik_common::admin::command::{CommandError, Output, Report};
use chronik_util::screen::{visible, width};
use clap::{Args, ValueHint};
use strum::VariantArray;

use self::execute::Sender;
use self::file::File;
use self::passwords::Passwords;
use self::plan::{Plan, Status, Step};
use self::state::{KIND, Section};
use self::syntax::Format;
use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::enforcement::PrepareArgs;
use crate::support::schemas::read_file;
use crate::support::{dependants, rule_warnings};

/// The largest file, in bytes.
const MAX_FILE: u64 = 64 << 20;
/// The exit code of a `diff` that finds a difference, and of a dry run that finds a blocker.
const DIFFERS: u8 = 10;

/// The arguments of `export`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["export > cluster.yaml", "export --format toml --only topics > topics.toml"]))]
pub struct ExportArgs {
    /// Syntax of the file
    #[arg(long, value_enum, ignore_case = true, default_value = "yaml", conflicts_with = "output")]
    pub format: Format,

    /// Export only these sections, separated by commas
    #[arg(long, value_enum, ignore_case = true, value_name = "SECTION", value_delimiter = ',')]
    pub only: Vec<Section>,
}

/// The file, and how it is compared with the cluster.
#[derive(Debug, Clone, Args)]
pub struct FileArgs {
    /// File with the desired state, as "export" prints it; - for standard input
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub file: PathBuf,

    /// Syntax of the file [default: toml for *.toml, otherwise yaml]
    #[arg(long, value_enum, ignore_case = true)]
    pub format: Option<Format>,

    /// Use only these sections of the file, separated by commas
    #[arg(long, value_enum, ignore_case = true, value_name = "SECTION", value_delimiter = ',')]
    pub only: Vec<Section>,

    /// Also plan to delete what the file does not list; sections that it omits are left alone
    #[arg(long)]
    pub prune: bool,

    /// Expect this cluster id instead of the file's, to use the file on another cluster
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    pub cluster_id: Option<String>,
}

/// The arguments of `apply`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "apply -f cluster.yaml --dry-run",
    "apply -f cluster.yaml --prune --yes --reason \"release 12\"",
]))]
pub struct ApplyArgs {
    /// The file.
    #[command(flatten)]
    pub source: FileArgs,

    /// Whether the file's ACLs are only prepared.
    #[command(flatten)]
    pub prepare: PrepareArgs,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl ExportArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let is_selected = |section: &Section| self.only.is_empty() || self.only.contains(section);
        let sections: Vec<_> = Section::VARIANTS.iter().copied().filter(is_selected).collect();
        let cluster_id = client.fetch_current(&MEMBERS, [], &[]).await?.cluster_id;
        let (mut state, omitted) = if self.only.is_empty() {
            cluster::read_all(&client).await?
        } else {
            (cluster::read(&client, &sections).await?, Vec::new())
        };
        if !omitted.is_empty() {
            call.note(&format!("Left out, because this key may not read them: {}.", omitted.join(", ")));
        }
        state.cluster_id = cluster_id;
        call.warn_if_stale(&client);
        let document = export::document(&state);
        call.report(KIND, &document, |_| export::render(&document, self.format), || export::names(&state))
    }
}

pub(crate) async fn diff(call: &Call<'_>, source: &FileArgs) -> Result<Report, CommandError> {
    let file = source.read()?;
    let client = call.client()?;
    let plan = source.plan(call, &file, &client, false).await?;
    call.warn_if_stale(&client);
    warn_of_rules(call, &file);
    show(call, "Diff", &plan, if plan.is_empty() { 0 } else { DIFFERS })
}

impl ApplyArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let Self { source, prepare, change } = self;
        let file = source.read()?;
        if source.prune && source.cluster_id.is_none() && file.state.cluster_id.is_none() {
            return Err(usage(&format!(
                "--prune needs the id of the cluster, and {} has none; add the cluster_id that chronikctl export prints, \
                 or pass --cluster-id",
                file.name
            )));
        }
        let client = call.client()?;
        let mut plan = source.plan(call, &file, &client, true).await?;
        if client.was_stale() {
            let text = "no node has a quorum, so nothing can be applied; see chronikctl health".to_owned();
            return Err(CommandError::Foreign { text, code: NoLeader, exit_code: 1 });
        }
        let sender = Sender { client: &client, reason: change.reason.clone() };
        sender.dry_run(&mut plan, &file).await?;
        sender.check_rights(&plan.changes).await?;
        // Scripts parse standard error after a failure, which is still possible.
        if change.dry_run || call.common.output.is_for_people() {
            warn_of_rules(call, &file);
        }
        let kind = if change.dry_run { "ApplyPlan" } else { "Applied" };
        if !plan.blockers.is_empty() {
            return show(call, kind, &plan, if change.dry_run { DIFFERS } else { 1 });
        }
        let has_acls = file.state.acls.as_ref().is_some_and(|acls| !acls.is_empty());
        let enforcement = async || if has_acls { prepare.exit_code(call, &client).await } else { 0 };
        if change.dry_run || plan.is_empty() {
            return show(call, kind, &plan, enforcement().await);
        }

        let console = call.session.console;
        if call.common.output.is_for_people() || console.is_attended() {
            console.note(&render::plan(&plan, width()));
        }
        let confirmation = plan.confirmation();
        let risk = match &confirmation.phrase {
            Some(phrase) => Risk::Final(phrase),
            None if confirmation.is_destructive => Risk::Destructive,
            None => Risk::Harmless,
        };
        call.pass(&change, &confirmation.effect, risk)?;

        let passwords = Passwords::new(call.common.output, console);
        let send = async |steps: Vec<Step>| {
            let password = sender.send(&steps).await?;
            if let ([Step::CreateUser(user)], Some(password)) = (&*steps, &password) {
                passwords.generated(user, password);
            }
            Ok(password)
        };
        let exit_code = execute::apply(&mut plan.changes, console, send).await;
        for error in plan.changes.iter_mut().filter_map(|change| change.error.as_mut()) {
            call.address(error);
        }
        if exit_code == 0 {
            rule_warnings::print(call, sender.group_warnings(&plan.changes).await);
        }
        if call.common.output == Output::Name && exit_code != 0 {
            // A list of names has no place for errors.
            console.note(render::result(&plan, width()).trim_end());
        }
        let names = || {
            plan.changes.iter().filter(|change| change.status == Status::Done).map(render::title).collect()
        };
        let report = call
            .report(kind, &plan, |width| render::result(&plan, width), names)
            .inspect_err(|_| passwords.print_withheld())?;
        let exit_code = if exit_code == 0 { enforcement().await } else { exit_code };
        Ok(report.with_exit_code(exit_code))
    }
}

impl FileArgs {
    fn read(&self) -> Result<File, CommandError> {
        let is_piped = self.file.as_os_str() == "-";
        if is_piped && io::stdin().is_terminal() {
            return Err(usage("standard input is a terminal; pipe the file in, or pass its name to --file"));
        }
        let name = if is_piped { "standard input".to_owned() } else { self.file.display().to_string() };
        let mut bytes = Vec::new();
        let size = if is_piped {
            io::stdin().take(MAX_FILE + 1).read_to_end(&mut bytes)
        } else {
            std::fs::File::open(&self.file).and_then(|file| file.take(MAX_FILE + 1).read_to_end(&mut bytes))
        };
        let size = size.map_err(|error| usage(&format!("{name} cannot be read: {error}; check --file")))?;
        if size as u64 > MAX_FILE {
            return Err(usage(&format!("{name} is larger than {} MiB; check --file", MAX_FILE >> 20)));
        }
        let format = self.format.unwrap_or_else(|| Format::of(&self.file));
        let mut file = File::parse(&name, &bytes, format).map_err(|error| usage(&error.in_file(&name)))?;
        if !self.only.is_empty() {
            file.state.keep_only(&self.only);
            if file.state.sections().is_empty() {
                return Err(usage(&format!(
                    "{name} has none of the sections of --only; name one that it has"
                )));
            }
        }
        let directory = self.file.parent().filter(|it| !it.as_os_str().is_empty()).unwrap_or(Path::new("."));
        file.load_schemas(|path| read_file(&directory.join(path))).map_err(|why| usage(&why))?;
        Ok(file)
    }

    async fn plan(
        &self,
        call: &Call<'_>,
        file: &File,
        client: &AdminClient,
        is_applied: bool,
    ) -> Result<Plan, CommandError> {
        let cluster_id = client.fetch_current(&MEMBERS, [], &[]).await?.cluster_id;
        plan::check_cluster(file, self.cluster_id.as_deref(), cluster_id.as_deref())
            .map_err(|why| usage(&why))?;
        let mut state = cluster::read(client, &file.state.sections()).await?;
        state.cluster_id = cluster_id;
        let mut plan = Plan::new(file, &state, self.prune);
        if let (Some(wanted), Some(found)) = (&file.state.schemas, &state.schemas) {
            let proposals = schemas::with_levels(wanted, found, self.prune);
            let verdicts = cluster::check_schemas(client, &proposals, is_applied).await?;
            plan.schemas(file, &proposals, &verdicts, found, self.prune);
        }
        if client.is_bound() {
            plan.block_creations(file, &cluster::hidden_topics(client, plan.new_topics()).await?);
        }
        let candidates = plan.streams_candidates();
        if !candidates.is_empty() {
            plan.keep_streams_topics(cluster::streams_applications(client, candidates).await.as_ref());
        }
        if let Some(request) = plan.dependants_request() {
            plan.dependants = dependants::find(client, &request).await;
        }
        for blocker in &mut plan.blockers {
            call.address(blocker);
        }
        Ok(plan)
    }
}

fn warn_of_rules(call: &Call<'_>, file: &File) {
    let acls = file.state.acls.iter().flatten().cloned().flat_map(rule_warnings::of_new_acl);
    let quotas = file.state.quotas.iter().flatten().flat_map(|(entity, _)| rule_warnings::of_quota(entity));
    rule_warnings::print(call, acls.chain(quotas));
}

/// The message may quote a file, whose line breaks must not forge lines of their own.
fn usage(message: &str) -> CommandError {
    CommandError::Usage(visible(message).into_owned())
}

fn show(call: &Call<'_>, kind: &str, plan: &Plan, exit_code: u8) -> Result<Report, CommandError> {
    let names = || plan.changes.iter().map(render::title).collect();
    let report = call.report(kind, plan, |width| render::plan(plan, width), names)?;
    Ok(report.with_exit_code(exit_code))
}
