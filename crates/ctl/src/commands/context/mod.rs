//! `context`: manages the clusters that this machine knows by name.

mod login;

use std::path::PathBuf;

use chronik_common::admin::command::{CommandError, Output, Report, present};
use chronik_tui::Colour;
use clap::{Args, Subcommand};

use self::login::{LoginArgs, LogoutArgs, end_login};
use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::contexts::{Context, Contexts, File, make_absolute, unknown};
use crate::support::schema_registry::RegistrySettings;
use crate::support::table::{Column, facts, known, prose, render, text, word};

/// Which context a command uses.
pub const SELECTION_HELP: &str = "\
Which context a command uses:
  The one given by --context, else by CHRONIK_CONTEXT, else the current one. An explicitly chosen context still
  applies with --admin and --config: its key and its protected or read-only setting are used. The current context
  is ignored if --admin, --config, CHRONIK_ADMIN_URL or CHRONIK_CONFIG specifies the nodes.

  --context overrides the variables for everything that the context defines: its addresses, key, certificates and
  schema registry. Variables override any other context. Flags override both.";

/// The subcommands for contexts.
#[derive(Debug, Clone, Subcommand)]
pub enum ContextCommand {
    /// List the contexts; a star marks the current one
    List(ShownArgs),
    /// Show one context; the current one if none is named
    Show(ShowArgs),
    /// Make a context the current one
    Use(NameArgs),
    /// Add a context, or replace the one of that name
    Add(Box<AddArgs>),
    /// Remove a context
    Remove(NameArgs),
    /// Log in to a context's cluster as yourself, through an OpenID Connect provider
    #[expect(clippy::doc_markdown, reason = "this is a help text")]
    Login(Box<LoginArgs>),
    /// End the login of a context, and delete its token
    Logout(LogoutArgs),
}

/// The arguments of `context list`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["context list"]))]
pub struct ShownArgs {
    /// Output format
    #[arg(short, long, value_enum, ignore_case = true, default_value_t)]
    pub output: Output,
}

/// The arguments of `context show`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["context show", "context show prod -o yaml"]))]
pub struct ShowArgs {
    /// Name of the context
    #[arg(add = completion::contexts())]
    pub name: Option<String>,

    /// Output format
    #[arg(short, long, value_enum, ignore_case = true, default_value_t)]
    pub output: Output,
}

/// The arguments of `context use` and `context remove`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["context use prod", "context remove prod"]))]
pub struct NameArgs {
    /// Name of the context
    #[arg(add = completion::contexts())]
    pub name: String,
}

/// The arguments of `context add`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "context add dev --admin http://localhost:10001",
    "context add prod --admin http://n1:10001,http://n2:10002 --api-key-file ~/.chronik/prod.key --protected --colour red",
    "context add dev --admin http://localhost:10001 --schema-registry http://localhost:8081",
]))]
pub struct AddArgs {
    /// Name of the context
    pub name: String,

    /// Admin API URLs of the nodes, separated by commas and tried in order
    #[arg(long = "admin", value_name = "URLS", required = true, value_delimiter = ',')]
    pub url: Vec<String>,

    /// File that holds the admin API key
    #[arg(long, value_name = "FILE")]
    pub api_key_file: Option<PathBuf>,

    /// CA certificates for the nodes' certificates
    #[arg(long, value_name = "FILE")]
    pub ca_file: Option<PathBuf>,

    /// Client certificate
    #[arg(long, value_name = "FILE", requires = "key_file")]
    pub cert_file: Option<PathBuf>,

    /// Private key of that certificate
    #[arg(long, value_name = "FILE", requires = "cert_file")]
    pub key_file: Option<PathBuf>,

    /// Confirm every change; --yes applies only together with --context
    #[arg(long)]
    pub protected: bool,

    /// Reject every change
    #[arg(long)]
    pub read_only: bool,

    /// Colour that identifies the context in the header of `top`
    #[arg(long, value_enum, ignore_case = true)]
    pub colour: Option<Colour>,

    /// The schema registry.
    #[command(flatten)]
    pub schema_registry: RegistrySettings,
}

impl ContextCommand {
    /// Runs the command, which reads and may replace the contexts file.
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let Some(file) = File::of(call.session.environment) else {
            return Err(CommandError::Usage(
                "cannot locate the contexts file; set HOME or XDG_CONFIG_HOME".into(),
            ));
        };
        let contexts = file.read()?;
        match self {
            Self::List(args) => list(&contexts, args.output),
            Self::Show(args) => show(&contexts, args),
            Self::Use(args) => change(&file, contexts, |contexts| make_current(contexts, args.name)),
            Self::Add(mut args) => {
                args.make_paths_absolute(call.session.environment.get("HOME"))?;
                let name = args.name.clone();
                let report = change(&file, contexts, |contexts| add(contexts, *args))?;
                end_login(call, &file, &name, report).await
            }
            Self::Remove(args) => {
                let report = change(&file, contexts, |contexts| remove(contexts, &args.name))?;
                end_login(call, &file, &args.name, report).await
            }
            Self::Login(args) => args.run(call, &file, &contexts).await,
            Self::Logout(args) => args.run(call, &file, &contexts).await,
        }
    }
}

impl AddArgs {
    fn make_paths_absolute(&mut self, home: Option<&str>) -> Result<(), CommandError> {
        let files = [&mut self.api_key_file, &mut self.ca_file, &mut self.cert_file, &mut self.key_file];
        let registry = [&mut self.schema_registry.password_file, &mut self.schema_registry.ca_file];
        files.into_iter().chain(registry).flatten().try_for_each(|path| make_absolute(path, home))
    }
}

fn change(
    file: &File,
    mut contexts: Contexts,
    change: impl FnOnce(&mut Contexts) -> Result<String, CommandError>,
) -> Result<Report, CommandError> {
    let text = change(&mut contexts)?;
    file.write(&contexts)?;
    Ok(Report::new(text))
}

fn make_current(contexts: &mut Contexts, name: String) -> Result<String, CommandError> {
    if !contexts.contexts.contains_key(&name) {
        return Err(unknown(&name, contexts));
    }
    let text = format!("Switched to context \"{name}\".\n");
    contexts.current = Some(name);
    Ok(text)
}

/// Adds a context. The first one becomes the current context, because no other could be meant.
fn add(contexts: &mut Contexts, args: AddArgs) -> Result<String, CommandError> {
    let name = args.name;
    args.schema_registry.check().map_err(CommandError::usage)?;
    let context = Context {
        admin: args.url,
        api_key_file: args.api_key_file,
        ca_file: args.ca_file,
        cert_file: args.cert_file,
        key_file: args.key_file,
        protected: args.protected,
        read_only: args.read_only,
        colour: args.colour,
        schema_registry: args.schema_registry,
        login: None,
    };
    context.urls()?;
    let replaced = contexts.contexts.insert(name.clone(), context).is_some();
    let first = contexts.contexts.len() == 1;
    if first {
        contexts.current = Some(name.clone());
    }
    let verb = if replaced { "replaced" } else { "added" };
    let note = if first { ", and is the current one" } else { "" };
    Ok(format!("Context \"{name}\" is {verb}{note}.\n"))
}

fn remove(contexts: &mut Contexts, name: &str) -> Result<String, CommandError> {
    if contexts.contexts.remove(name).is_none() {
        return Err(unknown(name, contexts));
    }
    contexts.current.take_if(|current| current == name);
    Ok(format!("Context \"{name}\" is removed; the files that it referred to were not deleted.\n"))
}

const NONE: &str =
    "There are no contexts. To add one:\n  chronikctl context add prod --admin http://host1:10001\n";

const LIST: [Column; 6] = [
    text("CONTEXT", 0),
    text("CURRENT", 0),
    prose("ADMIN", 1),
    text("GUARD", 1),
    text("KEY FILE", 2),
    text("COLOUR", 3),
];

fn list(contexts: &Contexts, output: Output) -> Result<Report, CommandError> {
    let rows = contexts.contexts.iter().map(|(name, context)| {
        vec![
            name.clone(),
            if contexts.current.as_ref() == Some(name) { "*" } else { "" }.to_owned(),
            context.admin.join(", "),
            guard(context),
            match (&context.api_key_file, &context.login) {
                (None, Some(_)) => "(login)".to_owned(),
                (file, _) => known(file.as_ref(), |file| file.display().to_string()),
            },
            known(context.colour, word),
        ]
    });
    let names = || contexts.contexts.keys().cloned().collect();
    let table =
        |width| if contexts.contexts.is_empty() { NONE.to_owned() } else { render(&LIST, rows, width) };
    present(output, "Contexts", contexts, table, names)
}

fn guard(context: &Context) -> String {
    match (context.protected, context.read_only) {
        (_, true) => "read-only",
        (true, false) => "protected",
        (false, false) => "-",
    }
    .to_owned()
}

fn show(contexts: &Contexts, args: ShowArgs) -> Result<Report, CommandError> {
    let Some(name) = args.name.or_else(|| contexts.current.clone()) else {
        return Err(CommandError::Usage(
            "there is no current context; specify one, or select one with \"context use\"".into(),
        ));
    };
    let Some(context) = contexts.contexts.get(&name) else {
        return Err(unknown(&name, contexts));
    };
    let file = |file: &Option<PathBuf>| known(file.as_ref(), |file| file.display().to_string());
    let table = |_| {
        let mut rows = vec![
            ("Context", name.clone()),
            ("Admin", context.admin.join(", ")),
            ("Key file", file(&context.api_key_file)),
            ("CA file", file(&context.ca_file)),
            ("Certificate", file(&context.cert_file)),
            ("Client key", file(&context.key_file)),
            ("Guard", guard(context)),
            ("Colour", known(context.colour, word)),
        ];
        let registry = &context.schema_registry;
        if let Some(url) = &registry.url {
            rows.extend([
                ("Schema registry", url.clone()),
                ("Registry user", known(registry.user.as_ref(), Clone::clone)),
                ("Registry password file", file(&registry.password_file)),
                ("Registry CA file", file(&registry.ca_file)),
            ]);
            rows.extend(registry.trust_ids.then(|| ("Registry ids", "trusted".to_owned())));
        }
        if let Some(provider) = &context.login {
            rows.extend([
                ("Login issuer", provider.issuer.clone()),
                ("Login client", provider.client_id.clone()),
            ]);
            let secret_file = provider.client_secret_file.as_ref();
            rows.extend(secret_file.map(|path| ("Login secret file", path.display().to_string())));
        }
        facts(&rows)
    };
    present(args.output, "Context", context, table, || vec![name.clone()])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn added(name: &str) -> AddArgs {
        AddArgs {
            name: name.into(),
            url: vec!["http://n1:10001".into()],
            api_key_file: Some("/k".into()),
            ca_file: None,
            cert_file: None,
            key_file: None,
            protected: true,
            read_only: false,
            colour: Some(Colour::Red),
            schema_registry: RegistrySettings::default(),
        }
    }

    #[test]
    fn contexts_come_and_go() {
        let mut contexts = Contexts::default();
        assert_eq!(
            add(&mut contexts, added("prod")).unwrap(),
            "Context \"prod\" is added, and is the current one.\n"
        );
        assert_eq!(add(&mut contexts, added("dev")).unwrap(), "Context \"dev\" is added.\n");
        assert_eq!(contexts.current.as_deref(), Some("prod"));
        make_current(&mut contexts, "dev".into()).unwrap();
        insta::assert_snapshot!("context_list", list(&contexts, Output::Wide).unwrap().text);
        let args = ShowArgs { name: None, output: Output::Table };
        insta::assert_snapshot!("context_show", show(&contexts, args).unwrap().text);
        remove(&mut contexts, "dev").unwrap();
        assert_eq!(contexts.current, None);
        assert_eq!(remove(&mut contexts, "dev").unwrap_err().exit_code(), 2);
    }

    #[test]
    fn an_address_that_cannot_be_used_is_refused_when_it_is_added() {
        let args = AddArgs { url: vec!["ftp://a".into()], ..added("x") };
        assert_eq!(add(&mut Contexts::default(), args).unwrap_err().exit_code(), 2);
    }
}
