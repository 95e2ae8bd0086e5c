//! What a command gets from its caller.

use chronik_common::admin::command::{
    CommandError, CommonArgs, HELP_END, NodeFaults, Report, Session, Suggestions, present,
};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_schema::{Decoder, RegistrySource};
use serde::Serialize;

use super::confirm::{self, ChangeArgs, Risk};
use super::contexts::InUse;
use super::proto_files::ProtoArgs;
use super::schema_registry::RegistrySettings;
use super::target::Target;

/// What a command gets from its caller.
pub struct Call<'c> {
    /// The console, and the environment variables, completed by those that the context sets.
    pub session: &'c Session<'c>,
    /// The context in use, if there is one.
    pub in_use: Option<&'c InUse>,
    /// The global flags. Of a command that calls no cluster, only the output format is set.
    pub common: CommonArgs,
    /// The cluster that the command addresses.
    pub target: Target,
}

impl Call<'_> {
    /// Returns a client for the nodes that flags, `--context`, variables, another context and the configuration name, in
    /// this order.
    pub fn client(&self) -> Result<AdminClient, CommandError> {
        if let Some(client) = self.target.given_client() {
            return Ok(client.clone());
        }
        let environment = self.session.environment;
        let mut client = self.session.client(&self.common)?;
        // A context also applies to nodes that flags or a variable name, and these may belong to another cluster.
        if let Some(InUse { name, context, .. }) = self.in_use
            && self.common.admin.is_empty()
            && self.common.config.is_none()
            && environment.get("CHRONIK_ADMIN_URL") == Some(&context.admin.join(","))
        {
            client = client.in_context(name);
        }
        self.target.note_client(&client);
        Ok(client)
    }

    /// Makes the commands that a sentence suggests address the same cluster, for output that the terminal leaves as it
    /// is, such as JSON.
    pub fn address(&self, sentence: &mut String) {
        *sentence = self.target.suggestions.text(sentence);
    }

    /// Returns a decoder for the local schemas and the [registry](Self::registry), if there are any. Local schemas take
    /// the place of the cluster's own registry.
    pub async fn decoder(
        &self,
        flags: &RegistrySettings,
        proto: &ProtoArgs,
    ) -> Result<Option<Decoder>, CommandError> {
        let files = proto.given();
        let registry =
            if files.is_some() { self.outside_registry(flags)? } else { self.registry(flags).await? };
        let is_wanted = registry.is_some() || files.is_some();
        is_wanted.then(|| Decoder::new(registry, files)).transpose().map_err(CommandError::usage)
    }

    /// Returns the schema registry that flags, variables or the context name, or else the cluster's own, if it has one.
    pub async fn registry(&self, flags: &RegistrySettings) -> Result<Option<RegistrySource>, CommandError> {
        if let Some(outside) = self.outside_registry(flags)? {
            return Ok(Some(outside));
        }
        let client = self.client()?;
        Ok(client
            .has_registry()
            .await?
            .then_some(RegistrySource::Cluster { client, trusts_ids: flags.trust_ids }))
    }

    /// Returns the schema registry that flags, variables or the context name, if there is one.
    pub fn outside_registry(&self, flags: &RegistrySettings) -> Result<Option<RegistrySource>, CommandError> {
        let context = self.in_use.map(|in_use| &in_use.context.schema_registry);
        let config = flags.config(self.session.environment, context).map_err(CommandError::usage)?;
        Ok(config.map(RegistrySource::from))
    }

    /// Lets a change pass, or returns why not; see [`confirm::pass`].
    pub fn pass(&self, change: &ChangeArgs, effect: &str, risk: Risk<'_>) -> Result<(), CommandError> {
        self.pass_with(effect, risk, change.yes, change.dry_run)
    }

    /// Like [`Call::pass`], for a command that has other arguments.
    pub fn pass_with(
        &self,
        effect: &str,
        risk: Risk<'_>,
        yes: bool,
        dry_run: bool,
    ) -> Result<(), CommandError> {
        confirm::pass(self.in_use, self.session.console, &self.target, effect, risk, yes, dry_run)
    }

    /// Like [`Call::pass`]. A user sees `preview` before the question, and a script finds it in the error.
    pub fn pass_previewed(
        &self,
        change: &ChangeArgs,
        effect: &str,
        risk: Risk<'_>,
        preview: &str,
    ) -> Result<(), CommandError> {
        if self.decides(change) && !preview.is_empty() {
            self.note(preview);
        }
        self.pass(change, effect, risk).map_err(|error| match error {
            CommandError::Usage(text) => CommandError::Usage(format!("{text}\n{preview}").trim_end().into()),
            error => error,
        })
    }

    /// Makes a change once it has passed. A user sees the `preview` of its dry run before the question. `send` takes
    /// whether its request is a dry run.
    pub async fn send_confirmed<T>(
        &self,
        change: &ChangeArgs,
        effect: &str,
        risk: Risk<'_>,
        send: impl AsyncFn(bool) -> Result<T, AdminError>,
        preview: impl FnOnce(&T) -> String,
    ) -> Result<T, CommandError> {
        if self.decides(change) {
            self.note(&preview(&send(true).await?));
        }
        self.pass(change, effect, risk)?;
        Ok(send(change.dry_run).await?)
    }

    /// Whether a user is present who has not confirmed the change yet. Such a user is shown what the change
    /// does before deciding.
    pub fn decides(&self, change: &ChangeArgs) -> bool {
        let is_read_only = self.in_use.is_some_and(|in_use| in_use.context.read_only);
        !change.yes && !change.dry_run && !is_read_only && self.session.console.is_attended()
    }

    /// Whether the context or the console asks for a confirmation of every change.
    pub fn is_protected(&self) -> bool {
        self.session.console.is_dialog() || self.in_use.is_some_and(|in_use| in_use.context.protected)
    }

    /// Returns a command line for the user to run next. It asks the same nodes as this command.
    pub fn command(&self, words: &str) -> String {
        // An administrator cannot use the options that select this user's key.
        if self.target.needs_administrator(words) {
            return format!("chronikctl {words}");
        }
        self.session.command(words, &self.common)
    }

    /// Like [`Call::command`], but names the person who can run the command if the user cannot.
    pub fn suggestion(&self, words: &str) -> String {
        let line = self.command(words);
        if self.target.needs_administrator(words) { Suggestions::for_administrator(&line) } else { line }
    }

    /// Returns the next command to run, below a line that states its purpose.
    pub fn next(&self, purpose: &str, words: &str) -> String {
        self.session.next(purpose, words, &self.common)
    }

    /// Renders a response in the requested output format. `table` gets the width that it may take.
    pub fn report<T: Serialize>(
        &self,
        kind: &str,
        body: &T,
        table: impl FnOnce(Option<u16>) -> String,
        names: impl FnOnce() -> Vec<String>,
    ) -> Result<Report, CommandError> {
        present(self.common.output, kind, body, table, names)
    }

    /// Writes a line to standard error.
    pub fn note(&self, line: &str) {
        self.session.console.note(line);
    }

    /// Warns the user if the response came from a node without a quorum.
    pub fn warn_if_stale(&self, client: &AdminClient) {
        if client.was_stale() {
            self.note("No node has a quorum: the following is one node's last known state and may be stale.");
        }
    }

    /// The warnings that follow a table of nodes. Other formats have none.
    pub async fn node_faults(&self, client: &AdminClient, node: Option<i32>) -> String {
        if self.common.output.is_for_people() {
            NodeFaults::fetch(client, node).await.warnings()
        } else {
            String::new()
        }
    }
}

/// Returns the end of a help text: examples, variables and exit codes.
pub fn help_end(examples: &[&str]) -> String {
    let examples: Vec<_> = examples.iter().map(|line| format!("  chronikctl {line}")).collect();
    format!("Examples:\n{}\n\n{HELP_END}", examples.join("\n"))
}
