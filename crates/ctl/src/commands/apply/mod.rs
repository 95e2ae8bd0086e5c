//! `export`, `diff` and `apply`: keep topics, schemas, users, ACLs, quotas and the settings of groups in files.
//!
//! The core is pure. `syntax`, `field`, `entries` and `document` parse a file, and `export` writes one. `desired` merges
//! the documents, and `scope` and `ownership` decide what they may delete. `plan` compares them with the cluster, and
//! `render` shows the result. `sources` and `passwords` read files; `cluster`, `compare` and `execute` call the admin API.
//!
//! Must never: apply a file to a cluster with another id; apply a part of a plan that has a blocker; return an error in
//! place of the result once a change was sent, because the result holds the generated passwords.

mod change;
mod cluster;
mod compare;
mod deleted_users;
mod desired;
mod document;
mod entries;
mod execute;
mod export;
mod field;
mod ownership;
mod passwords;
mod plan;
mod render;
mod schemas;
mod scope;
mod sources;
mod state;
mod syntax;
#[cfg(test)]
mod tests;

use std::path::PathBuf;

use chronik_admin_types::ErrorCode::NoLeader;
use chronik_admin_types::v1::MEMBERS;
use chronik_common::admin::AdminClient;
use chronik_common::admin::command::{CommandError, Output, Report};
use chronik_util::screen::{visible, width};
use clap::{Args, ValueHint};
use strum::VariantArray;

use self::change::{Status, Step};
use self::desired::{Desired, Options};
use self::execute::Sender;
use self::passwords::Passwords;
use self::plan::Plan;
use self::scope::{Scope, ScopePart};
use self::state::{KIND, Section};
use self::syntax::Format;
use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::enforcement::PrepareArgs;
use crate::support::rule_warnings;
use crate::support::schemas::read_file;

/// The exit code of a `diff` that finds a difference, and of a dry run that finds a blocker.
const DIFFERS: u8 = 10;

/// The arguments of `export`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "export > cluster.yaml",
    "export --format toml --only topics > topics.toml",
    "export --scope 'resource=payments.*' --scope user=payments > payments.yaml",
]))]
pub struct ExportArgs {
    /// Syntax of the file
    #[arg(long, value_enum, ignore_case = true, default_value = "yaml", conflicts_with = "output")]
    pub format: Format,

    /// Export only these sections, separated by commas
    #[arg(long, value_enum, ignore_case = true, value_name = "SECTION", value_delimiter = ',')]
    pub only: Vec<Section>,

    /// Export only this part of the cluster: resource=NAME or user=NAME; a NAME that ends with * is a prefix; may be repeated
    #[arg(long, value_name = "PART")]
    pub scope: Vec<ScopePart>,
}

/// The files, and how they are compared with the cluster.
#[derive(Debug, Clone, Args)]
pub struct FileArgs {
    /// File with the desired state, as "export" prints it, or a directory of such files; - for standard input; may be repeated
    #[arg(short, long, required = true, value_name = "FILE", value_hint = ValueHint::AnyPath)]
    pub file: Vec<PathBuf>,

    /// Syntax of the file [default: toml for *.toml, otherwise yaml]
    #[arg(long, value_enum, ignore_case = true)]
    pub format: Option<Format>,

    /// Use only these sections of the files, separated by commas
    #[arg(long, value_enum, ignore_case = true, value_name = "SECTION", value_delimiter = ',')]
    pub only: Vec<Section>,

    /// Also plan to delete what is in the scope and not in the files; sections that they omit are left alone
    #[arg(long)]
    pub prune: bool,

    /// Scope of files that declare none, and limit of those that do: resource=NAME, user=NAME or cluster; a NAME that ends
    /// with * is a prefix; may be repeated
    #[arg(long, value_name = "PART")]
    pub scope: Vec<ScopePart>,

    /// Expect this cluster id instead of the file's, to use the file on another cluster
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    pub cluster_id: Option<String>,
}

/// The arguments of `apply`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "apply -f cluster.yaml --dry-run",
    "apply -f teams/payments --prune --yes --reason \"release 12\"",
    "apply -f topics.yaml -f users.yaml --scope 'resource=payments.*' --scope user=payments --prune",
]))]
pub struct ApplyArgs {
    /// The files.
    #[command(flatten)]
    pub source: FileArgs,

    /// Generate and print the passwords of new users without a password source, even if the output is not a terminal
    #[arg(long)]
    pub show_passwords: bool,

    /// Whether the files' ACLs are only prepared.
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
        // A bound key sees only a part of the cluster, so an administrator must not prune all of it with this file.
        let scope = Scope::of(self.scope).or_else(|| (!client.is_bound()).then_some(Scope::Cluster));
        match &scope {
            Some(scope) => state.retain(|object| scope.covers(object)),
            None => call.note(
                "The file has no scope, because this key is bound. To use it with --prune, pass --scope.",
            ),
        }
        let document = export::document(&state, scope.as_ref());
        call.report(KIND, &document, |_| export::render(&document, self.format), || export::names(&state))
    }
}

pub(crate) async fn diff(call: &Call<'_>, source: &FileArgs) -> Result<Report, CommandError> {
    let desired = source.read()?;
    let client = call.client()?;
    let plan = source.plan(call, &desired, &client, false).await?;
    call.warn_if_stale(&client);
    warn_of_rules(call, &desired);
    show(call, "Diff", &plan, if plan.is_empty() { 0 } else { DIFFERS })
}

impl ApplyArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let Self { source, show_passwords, prepare, change } = self;
        let desired = source.read()?;
        if source.prune && source.cluster_id.is_none() && desired.state.cluster_id.is_none() {
            return Err(usage(
                "--prune needs the id of the cluster, and no file has it; add the cluster_id that chronikctl export \
                 prints, or pass --cluster-id",
            ));
        }
        let client = call.client()?;
        let mut plan = source.plan(call, &desired, &client, true).await?;
        if client.was_stale() {
            let text = "no node has a quorum, so nothing can be applied; see chronikctl health".to_owned();
            return Err(CommandError::Foreign { text, code: NoLeader, exit_code: 1 });
        }
        let may_be_shown = show_passwords || passwords::is_private(call.session);
        let given = passwords::read(&mut plan, &desired, call.session.environment, may_be_shown);
        let sender = Sender { client: &client, reason: change.reason.clone(), passwords: &given };
        sender.dry_run(&mut plan, &desired).await?;
        sender.check_rights(&plan.changes).await?;
        // Scripts parse standard error after a failure, which is still possible.
        if change.dry_run || call.common.output.is_for_people() {
            warn_of_rules(call, &desired);
        }
        let kind = if change.dry_run { "ApplyPlan" } else { "Applied" };
        if !plan.blockers.is_empty() {
            return show(call, kind, &plan, if change.dry_run { DIFFERS } else { 1 });
        }
        let has_acls = desired.state.acls.as_ref().is_some_and(|acls| !acls.is_empty());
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
            if let ([Step::CreateUser(user, _)], Some(password)) = (&*steps, &password) {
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
    fn read(&self) -> Result<Desired, CommandError> {
        let options = Options {
            scope: Scope::of(self.scope.iter().cloned()),
            only: self.only.clone(),
            prune: self.prune,
        };
        let documents = sources::read(&self.file, self.format, self.prune).map_err(|why| usage(&why))?;
        let mut desired = Desired::merge(documents, &options).map_err(|why| usage(&why))?;
        desired.load_schemas(read_file).map_err(|why| usage(&why))?;
        Ok(desired)
    }

    async fn plan(
        &self,
        call: &Call<'_>,
        desired: &Desired,
        client: &AdminClient,
        is_applied: bool,
    ) -> Result<Plan, CommandError> {
        let mut plan = compare::plan(client, desired, self.cluster_id.as_deref(), is_applied).await?;
        for blocker in &mut plan.blockers {
            call.address(blocker);
        }
        Ok(plan)
    }
}

fn warn_of_rules(call: &Call<'_>, desired: &Desired) {
    let acls = desired.state.acls.iter().flatten().cloned().flat_map(rule_warnings::of_new_acl);
    let quotas =
        desired.state.quotas.iter().flatten().flat_map(|(entity, _)| rule_warnings::of_quota(entity));
    rule_warnings::print(call, acls.chain(quotas));
}

/// The message may quote a file, whose line breaks must not forge lines of their own.
fn usage(message: &str) -> CommandError {
    CommandError::Usage(visible(message).into_owned())
}

fn show(call: &Call<'_>, kind: &str, plan: &Plan, exit_code: u8) -> Result<Report, CommandError> {
    if call.common.output == Output::Name && !plan.blockers.is_empty() {
        // A list of names has no place for blockers.
        call.note(render::blockers(plan, width()).trim());
    }
    let names = || plan.changes.iter().map(render::title).collect();
    let report = call.report(kind, plan, |width| render::plan(plan, width), names)?;
    Ok(report.with_exit_code(exit_code))
}
