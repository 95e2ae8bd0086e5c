//! `top`: the live dashboard. It finds the nodes and the key as every other command does, and respects the context's
//! protection.
//!
//! Must never arm the dashboard where the context forbids changes or nobody could confirm them.

pub(crate) mod changes;

use std::io::{self, IsTerminal};
use std::path::PathBuf;
use std::sync::Arc;

use chronik_common::admin::AdminClient;
use chronik_common::admin::command::{CHRONIKCTL, CommandError, CommonArgs, Output, Report, Suggestions};
use chronik_config::Environment;
use chronik_schema::{Decoder, RegistrySource};
use chronik_tui::{Theme, TopError, TopOptions, View};
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use strum::IntoEnumIterator;

use self::changes::DashboardCommands;
use crate::support::call::{Call, help_end};
use crate::support::confirm::Risk;
use crate::support::contexts::InUse;
use crate::support::proto_files::ProtoArgs;
use crate::support::schema_registry::RegistrySettings;

/// The arguments of `top`.
#[derive(Debug, Clone, Args)]
#[command(
    mut_arg("output", |output| output.hide(true)),
    after_help = manual(),
)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of its own")]
pub struct TopArgs {
    /// The view to start with
    #[arg(long, value_name = "VIEW", default_value = View::Overview.name(), value_parser = view(), ignore_case = true)]
    pub view: View,

    /// Allow changes; each is shown as a plan and confirmed before it is made
    #[arg(long, conflicts_with_all = ["once", "replay"])]
    pub rw: bool,

    /// Print the view once as text, worst first, and exit; the default if the output is not a terminal
    #[arg(long)]
    pub once: bool,

    /// Record what the dashboard shows, and all keystrokes, to this new file, for --replay
    #[arg(long, value_name = "FILE", conflicts_with_all = ["once", "replay"])]
    pub record: Option<PathBuf>,

    /// Stop recording before the file exceeds this size, such as 500MB
    #[arg(long, value_name = "BYTES", default_value_t = 64 << 20, value_parser = chronik_util::input::size, requires = "record")]
    pub record_limit: u64,

    /// Play a recording instead of watching a cluster
    #[arg(long, value_name = "FILE")]
    pub replay: Option<PathBuf>,

    /// Draw with ASCII only; the default if the locale is not UTF-8, or TERM is linux
    #[arg(long)]
    pub ascii: bool,

    /// Enable the mouse; selecting text then requires Shift
    #[arg(long)]
    pub mouse: bool,

    /// Connection options. They are declared here to precede the others in the help.
    #[command(flatten)]
    pub common: CommonArgs,

    /// The schema registry for the records view.
    #[command(flatten)]
    pub registry: Box<RegistrySettings>,

    /// Local Protobuf schemas for the records view.
    #[command(flatten)]
    pub proto: Box<ProtoArgs>,
}

fn manual() -> String {
    let examples =
        help_end(&["top", "top --view partitions --rw", "top --once", "top --replay outage.jsonl"]);
    format!("{}\n\n{examples}", chronik_tui::cmd::manual())
}

fn view() -> impl TypedValueParser<Value = View> {
    PossibleValuesParser::new(View::iter().map(View::name))
        .try_map(|name| View::named(&name.to_ascii_lowercase()).ok_or("there is no such view"))
}

impl TopArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        if self.common.output != Output::Table {
            return Err(CommandError::Usage(
                "top only shows tables; use the list commands with --output".into(),
            ));
        }
        if self.record.is_some() && !io::stdout().is_terminal() {
            return Err(CommandError::Usage(
                "not a terminal: leave out --record, or run top in a terminal".into(),
            ));
        }
        let client = match self.replay {
            // A recording is shown without a cluster, and without a key for one.
            Some(_) => AdminClient::new(Vec::new(), None).map_err(CommandError::Internal),
            None => call.client(),
        };
        if self.rw {
            may_arm(call)?;
        }
        match chronik_tui::run(self.options(call, client.as_ref().ok())?, client?).await {
            Ok(report) => Ok(report),
            Err(TopError::Admin(error)) => Err(error.into()),
            Err(error) => {
                call.note(&format!("{CHRONIKCTL}: {error}"));
                Ok(Report::empty(error.exit_code()))
            }
        }
    }

    fn options(self, call: &Call<'_>, client: Option<&AdminClient>) -> Result<TopOptions, CommandError> {
        // The cluster's registry may be enabled later, and is first asked when a record names a schema.
        let (files, trusts_ids) = (self.proto.given(), self.registry.trust_ids);
        let own = client
            .filter(|_| files.is_none())
            .map(|it| RegistrySource::Cluster { client: it.clone(), trusts_ids });
        let registry = call.outside_registry(&self.registry);
        let decoder =
            match registry.and_then(|it| Decoder::new(it.or(own), files).map_err(CommandError::usage)) {
                // The dashboard is needed in an outage, so it starts even if the registry's settings are wrong.
                Err(error) if self.proto.given().is_none() => {
                    call.note(&format!("Records are not decoded: {error}"));
                    None
                }
                decoder => Some(decoder?),
            };
        Ok(TopOptions {
            suggestions: Suggestions { trailing: self.common.as_typed(), ..call.target.suggestions.clone() },
            view: self.view,
            armed: self.rw,
            once: self.once,
            record: self.record,
            record_limit: self.record_limit,
            replay: self.replay,
            mouse: self.mouse,
            theme: theme(call.session.environment, self.ascii),
            context: call.in_use.map(shown),
            decoder: decoder.map(Arc::new),
            commands: Arc::new(DashboardCommands::new(call)),
        })
    }
}

/// Returns what the terminal can show, according to the environment.
pub(crate) fn theme(environment: &Environment, ascii: bool) -> Theme {
    // The first of these variables that is set decides (POSIX, 8.2). If none is set, the terminal is taken to know
    // UTF-8, as most do.
    let locale = ["LC_ALL", "LC_CTYPE", "LANG"].into_iter().find_map(|name| environment.get(name));
    let is_utf8 = |locale: &str| locale.to_lowercase().replace('-', "").contains("utf8");
    let lacks_unicode =
        locale.is_some_and(|locale| !is_utf8(locale)) || environment.get("TERM") == Some("linux");
    Theme { colour: environment.get("NO_COLOR").is_none(), ascii: ascii || lacks_unicode }
}

/// Converts the context for the dashboard.
fn shown(in_use: &InUse) -> chronik_tui::Context {
    chronik_tui::Context { name: in_use.name.clone(), colour: in_use.context.colour }
}

fn may_arm(call: &Call<'_>) -> Result<(), CommandError> {
    let console = call.session.console;
    if let Some(InUse { name, context, .. }) = call.in_use
        && context.read_only
    {
        return Err(CommandError::Usage(format!(
            "context \"{name}\" is read-only: leave out --rw, or use another context"
        )));
    }
    if !console.is_attended() {
        return Err(CommandError::Usage("not a terminal: leave out --rw, or run top in a terminal".into()));
    }
    call.pass_with("allow changes on the dashboard", Risk::Harmless, false, false)
}

#[cfg(test)]
mod tests {
    use chronik_common::admin::command::Session;
    use chronik_config::Environment;

    use super::*;
    use crate::support::confirm::tests::Person;
    use crate::support::contexts::Context;
    use crate::support::target::Target;

    fn context(protected: bool, read_only: bool) -> InUse {
        let context =
            Context { protected, read_only, colour: Some(chronik_tui::Colour::Red), ..Context::default() };
        InUse { name: "prod".into(), context, named_by_flag: true }
    }

    /// Whether the dashboard can be armed by a person who types this; otherwise the error.
    fn armed(in_use: Option<&InUse>, types: Option<&'static str>) -> Result<(), String> {
        let environment = Environment::default();
        let session = Session { program: "chronikctl", environment: &environment, console: &Person(types) };
        may_arm(&Call { session: &session, in_use, common: CommonArgs::default(), target: Target::default() })
            .map_err(|error| error.to_string())
    }

    #[test]
    fn the_environment_says_what_the_terminal_can_show() {
        for (name, value, colour, ascii) in [
            ("TERM", "xterm", true, false),
            ("TERM", "linux", true, true),
            ("LANG", "en_US.UTF-8", true, false),
            ("LC_ALL", "C", true, true),
            ("LC_CTYPE", "C.utf8", true, false),
            ("NO_COLOR", "1", false, false),
        ] {
            let environment = Environment::from_iter([(name, value)]);
            assert_eq!(theme(&environment, false), Theme { colour, ascii }, "{name}={value}");
        }
        assert!(theme(&Environment::default(), true).ascii);
    }

    #[test]
    fn a_read_only_context_is_never_armed() {
        for types in [Some("y"), Some("prod"), None] {
            let refused = armed(Some(&context(false, true)), types).unwrap_err();
            assert_eq!(refused, "context \"prod\" is read-only: leave out --rw, or use another context");
        }
        assert!(armed(Some(&context(true, true)), Some("y")).is_err());
    }

    #[test]
    fn a_protected_context_is_armed_by_who_says_yes() {
        let protected = context(true, false);
        assert_eq!(armed(Some(&protected), Some("y")), Ok(()));
        assert!(armed(Some(&protected), Some("")).is_err());
        assert!(armed(Some(&protected), None).is_err());
    }

    #[test]
    fn elsewhere_somebody_has_to_be_there() {
        assert_eq!(armed(None, Some("")), Ok(()));
        assert_eq!(armed(Some(&context(false, false)), Some("")), Ok(()));
        assert!(armed(None, None).is_err());
    }

    #[test]
    fn the_dashboard_shows_the_contexts_name_and_colour() {
        let shown = shown(&context(true, false));
        assert_eq!((&*shown.name, shown.colour), ("prod", Some(chronik_tui::Colour::Red)));
    }
}
