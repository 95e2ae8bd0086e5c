//! Runs the commands that the dashboard's keys stand for. They are the ordinary commands, with a dialog in place of
//! the terminal, so their previews, confirmations and undo ids are the same.

use std::io;
use std::pin::Pin;
use std::sync::Mutex;

use chronik_common::admin::AdminClient;
use chronik_common::admin::command::{CommonArgs, Console, Session, Suggestions};
use chronik_config::Environment;
use chronik_tui::act::{CommandOutput, Commands};
use clap::Parser;
use futures::FutureExt;
use futures::future::LocalBoxFuture;

use crate::commands::group::GroupCommand;
use crate::commands::quota::QuotaCommand;
use crate::commands::topic::TopicCommand;
use crate::commands::undo::UndoArgs;
use crate::support::call::Call;
use crate::support::target::Target;

#[derive(Parser)]
#[command(no_binary_name = true)]
enum Change {
    #[command(subcommand)]
    Group(GroupCommand),
    #[command(subcommand)]
    Topic(TopicCommand),
    #[command(subcommand)]
    Quota(QuotaCommand),
    Undo(UndoArgs),
}

/// The commands of a dashboard. The context has allowed changes when the dashboard was started.
#[derive(Debug)]
pub(crate) struct DashboardCommands {
    program: String,
    common: CommonArgs,
    suggestions: Suggestions,
}

impl DashboardCommands {
    pub(crate) fn new(call: &Call<'_>) -> Self {
        let (common, suggestions) = (call.common.clone(), call.target.suggestions.clone());
        Self { program: call.session.program.to_owned(), common, suggestions }
    }
}

impl Commands for DashboardCommands {
    fn run<'a>(
        &'a self,
        client: &AdminClient,
        arguments: Vec<String>,
        confirm: &'a (dyn Fn(String) -> bool + Sync),
    ) -> LocalBoxFuture<'a, Result<CommandOutput, String>> {
        let client = client.for_next_command();
        let run = async move {
            let change = Change::try_parse_from(arguments).map_err(|error| {
                error.to_string().lines().next().unwrap_or_default().trim_start_matches("error: ").to_owned()
            })?;
            let (console, environment) =
                (Dialog { notes: Mutex::default(), confirm }, Environment::default());
            let session = Session { program: &self.program, environment: &environment, console: &console };
            let target = Target::of_client(client.clone(), self.suggestions.clone());
            let call = Call { session: &session, in_use: None, common: self.common.clone(), target };
            let report = match change {
                Change::Group(command) => Box::pin(command.run(&call)).await,
                Change::Topic(command) => Box::pin(command.run(&call)).await,
                Change::Quota(command) => command.run(&call).await,
                Change::Undo(args) => args.run(&call).await,
            };
            let text = report.map_err(|error| error.to_string())?.text;
            Ok(CommandOutput { text: console.take_notes() + &text, undo_ids: client.undoable() })
        };
        run.boxed_local()
    }
}

/// Collects a command's notes, and shows them with its question.
struct Dialog<'a> {
    notes: Mutex<String>,
    confirm: &'a (dyn Fn(String) -> bool + Sync),
}

impl Dialog<'_> {
    fn take_notes(&self) -> String {
        self.notes.lock().map_or_default(|mut notes| std::mem::take(&mut *notes))
    }
}

impl Console for Dialog<'_> {
    fn is_attended(&self) -> bool {
        true
    }

    fn rewrites(&self) -> bool {
        false
    }

    fn progress(&self, _line: &str) {}

    fn note(&self, line: &str) {
        if let Ok(mut notes) = self.notes.lock() {
            notes.push_str(line.trim_end());
            notes.push_str("\n\n");
        }
    }

    fn prompt(&self, _question: &str) -> io::Result<String> {
        Err(io::Error::other("this change needs a typed confirmation, so run its command"))
    }

    fn is_dialog(&self) -> bool {
        true
    }

    fn confirm(&self, statement: &str) -> io::Result<bool> {
        Ok((self.confirm)(self.take_notes() + statement))
    }

    fn interrupted(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(std::future::pending())
    }
}
