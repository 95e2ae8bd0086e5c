//! The contexts file: clusters by name, so that nobody has to type addresses.
//!
//! The file never holds a key, only the name of the file that does. The tokens of a context's login are in a private
//! file beside it.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use chronik_common::admin::AdminUrl;
use chronik_common::admin::command::{CHRONIKCTL, CommandError};
use chronik_common::process::signals;
use chronik_config::Environment;
use chronik_login::{Login, Provider};
use chronik_tui::Colour;
use chronik_util::{CommandLine, text_file};
use serde::{Deserialize, Serialize};

use super::schema_registry::RegistrySettings;

/// The variable through which a context gives its login to the admin client.
pub const LOGIN_VARIABLE: &str = "CHRONIK_ADMIN_LOGIN_FILE";
/// The variables that give the admin client a key or a token.
pub const CREDENTIAL_VARIABLES: [&str; 5] = [
    "CHRONIK_ADMIN_API_KEY",
    "CHRONIK_ADMIN_API_KEY_FILE",
    "CHRONIK_ADMIN_TOKEN",
    "CHRONIK_ADMIN_TOKEN_FILE",
    LOGIN_VARIABLE,
];

/// The contents of the contexts file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Contexts {
    /// The context that is used when none is named.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub current: Option<String>,
    /// All contexts, by name.
    #[serde(default)]
    pub contexts: BTreeMap<String, Context>,
}

/// How to reach one cluster, and how careful to be with it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Context {
    /// The admin APIs of the cluster's nodes; the first one is asked first.
    pub admin: Vec<String>,
    /// The file that holds the admin API key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub api_key_file: Option<PathBuf>,
    /// The certificates of the CAs that sign the nodes' certificates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_file: Option<PathBuf>,
    /// The client certificate, for nodes that ask for one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cert_file: Option<PathBuf>,
    /// The private key of that certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_file: Option<PathBuf>,
    /// Every change has to be confirmed; `--yes` counts only next to `--context`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub protected: bool,
    /// Every change is rejected.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub read_only: bool,
    /// A colour to recognise the cluster by, in the header of `top`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub colour: Option<Colour>,
    /// The registry that has the schemas of the cluster's records.
    #[serde(default, skip_serializing_if = "RegistrySettings::is_empty")]
    pub schema_registry: RegistrySettings,
    /// The provider of the last `context login`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<Provider>,
}

impl Context {
    /// The addresses that commands contact.
    pub(crate) fn urls(&self) -> Result<Vec<AdminUrl>, CommandError> {
        let has_tls_option = self.ca_file.is_some() || self.cert_file.is_some() || self.key_file.is_some();
        AdminUrl::parse_all(self.admin.iter().map(String::as_str), has_tls_option)
            .map_err(CommandError::Usage)
    }
}

/// The contexts file of a user.
#[derive(Debug, Clone)]
pub struct File(PathBuf);

impl File {
    /// Returns `$XDG_CONFIG_HOME/chronik/contexts.toml`, or else the same file below `~/.config`; `None` if there is no
    /// home directory.
    pub fn of(environment: &Environment) -> Option<Self> {
        let xdg = environment.get("XDG_CONFIG_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
        let home = environment.get("HOME").map(|home| Path::new(home).join(".config"));
        Some(Self(xdg.or(home)?.join("chronik").join("contexts.toml")))
    }

    /// Returns the path of the file.
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Returns the login of a context, which need not exist. Any name gives a file of its own in `logins`.
    pub fn login(&self, context: &str) -> Login {
        let escape = |byte: u8| match byte {
            b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_' => char::from(byte).to_string(),
            _ => format!("%{byte:02x}"),
        };
        let name: String = context.bytes().map(escape).collect();
        Login::at(self.0.with_file_name("logins").join(name + ".json"))
    }

    /// Reads the contexts. A file that does not exist has none.
    ///
    /// # Errors
    /// If the file cannot be read, or is not a contexts file.
    pub fn read(&self) -> Result<Contexts, CommandError> {
        match text_file::read(&self.0) {
            Ok(text) => toml::from_str(&text).map_err(|error| self.unusable(&error)),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Contexts::default()),
            Err(error) => Err(self.unusable(&error)),
        }
    }

    /// Replaces the file as a whole: a concurrent reader sees either the old or the new contents.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn write(&self, contexts: &Contexts) -> Result<(), CommandError> {
        let text = toml::to_string_pretty(contexts).map_err(|e| CommandError::Internal(e.to_string()))?;
        replace(&self.0, &text).map_err(|error| self.unusable(&error))
    }

    fn unusable(&self, error: &dyn std::fmt::Display) -> CommandError {
        CommandError::Usage(format!("the contexts file {}: {error}", self.0.display()))
    }
}

fn replace(path: &Path, text: &str) -> io::Result<()> {
    signals::defer();
    if let Some(folder) = path.parent() {
        std::fs::create_dir_all(folder)?;
    }
    let new = path.with_extension("toml.new");
    std::fs::write(&new, text)?;
    std::fs::rename(&new, path)
}

/// A context must work in every directory. Shells leave the tilde in `--ca-file=~/ca.pem` as it is.
pub fn make_absolute(path: &mut PathBuf, home: Option<&str>) -> Result<(), CommandError> {
    if let (Ok(below), Some(home)) = (path.strip_prefix("~"), home) {
        *path = Path::new(home).join(below);
    }
    *path = std::path::absolute(&*path).map_err(|error| {
        CommandError::Usage(format!("cannot locate {}: {error}; use an absolute path", path.display()))
    })?;
    Ok(())
}

/// The context that a command uses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InUse {
    /// Its name.
    pub name: String,
    /// The context.
    pub context: Context,
    /// Whether `--context` names it on the command line.
    pub named_by_flag: bool,
}

/// Chooses the context that a command uses: that of the flag, else that of the variable, else the current one. The
/// current context is not used if the nodes are named in another way.
///
/// # Errors
/// If there is no context of the name that was given.
pub fn choose(
    contexts: &Contexts,
    flag: Option<&str>,
    variable: Option<&str>,
    nodes_are_named: bool,
) -> Result<Option<InUse>, CommandError> {
    let current = contexts.current.as_deref().filter(|_| !nodes_are_named);
    let Some(name) = flag.or(variable).or(current) else {
        return Ok(None);
    };
    let Some(context) = contexts.contexts.get(name) else {
        return Err(unknown(name, contexts));
    };
    Ok(Some(InUse { name: name.to_owned(), context: context.clone(), named_by_flag: flag.is_some() }))
}

/// Returns how to call `chronikctl` for the same cluster. A suggested command may be run where another context is
/// current.
pub fn program(in_use: Option<&InUse>) -> String {
    CommandLine::new(CHRONIKCTL).then(flag(in_use)).to_string()
}

/// Returns `--context` with its value if the user has given it, and otherwise nothing.
pub fn flag(in_use: Option<&InUse>) -> CommandLine {
    let named = in_use.filter(|in_use| in_use.named_by_flag);
    named.map_or_default(|in_use| CommandLine::default().option("--context", &in_use.name))
}

/// Returns the error for a context that does not exist.
pub fn unknown(name: &str, contexts: &Contexts) -> CommandError {
    let known: Vec<_> = contexts.contexts.keys().map(String::as_str).collect();
    let hint = if known.is_empty() {
        "none is defined yet; see \"chronikctl context add --help\"".to_owned()
    } else {
        format!("available contexts: {}", known.join(", "))
    };
    CommandError::Usage(format!("there is no context \"{name}\"; {hint}"))
}

/// Removes the variables for everything that a context defines.
fn without_overridden(environment: Environment, context: &Context, is_logged_in: bool) -> Environment {
    let has_credential = is_logged_in || context.api_key_file.is_some();
    let has_certificate = context.cert_file.is_some() || context.key_file.is_some();
    let variables = [
        ("CHRONIK_ADMIN_URL", true),
        ("CHRONIK_ADMIN_CA_FILE", context.ca_file.is_some()),
        ("CHRONIK_ADMIN_CERT_FILE", has_certificate),
        ("CHRONIK_ADMIN_KEY_FILE", has_certificate),
    ];
    let credentials = CREDENTIAL_VARIABLES.map(|name| (name, has_credential));
    let overridden = variables.into_iter().chain(credentials).filter(|(_, is_defined)| *is_defined);
    let environment = overridden.fold(environment, |environment, (name, _)| environment.without(name));
    context.schema_registry.without_overridden(environment)
}

/// Gives the variables the values of the context. A context that `--context` names replaces their values; any other
/// fills only those that are not set. While the context is logged in, its login replaces its key.
///
/// # Errors
/// If the context has no address, or its key file cannot be read.
pub fn overlay(mut environment: Environment, in_use: &InUse) -> Result<Environment, CommandError> {
    let Context { admin, api_key_file, ca_file, cert_file, key_file, .. } = &in_use.context;
    if admin.iter().all(String::is_empty) {
        let text = format!("context \"{}\" has no address; repeat \"context add\" with --admin", in_use.name);
        return Err(CommandError::Usage(text));
    }
    let login =
        in_use.context.login.as_ref().and(File::of(&environment)).map(|file| file.login(&in_use.name));
    let is_logged_in = login.as_ref().is_some_and(Login::exists);
    if in_use.named_by_flag {
        environment = without_overridden(environment, &in_use.context, is_logged_in);
    }
    let mut environment = environment.or("CHRONIK_ADMIN_URL", admin.join(","));
    let files = [
        ("CHRONIK_ADMIN_CA_FILE", ca_file),
        ("CHRONIK_ADMIN_CERT_FILE", cert_file),
        ("CHRONIK_ADMIN_KEY_FILE", key_file),
    ];
    for (name, file) in files {
        if let Some(file) = file {
            environment = environment.or(name, file.display().to_string());
        }
    }
    if CREDENTIAL_VARIABLES.iter().any(|name| environment.get(name).is_some()) {
        return Ok(environment);
    }
    if let Some(login) = login.filter(|_| is_logged_in || api_key_file.is_none()) {
        return Ok(environment.or(LOGIN_VARIABLE, login.path().display().to_string()));
    }
    let Some(path) = api_key_file else {
        return Ok(environment);
    };
    let key = text_file::read(path).map_err(|error| {
        let cause = if path.is_relative() && error.kind() == ErrorKind::NotFound {
            format!("{error}; the path is relative, so repeat \"context add\" to store an absolute one")
        } else {
            text_file::explain(&error)
        };
        CommandError::NoKey(format!(
            "context \"{}\" refers to the file {}: {cause}",
            in_use.name,
            path.display()
        ))
    })?;
    Ok(environment.or("CHRONIK_ADMIN_API_KEY", key.trim()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn contexts() -> Contexts {
        toml::from_str(
            "current = \"dev\"\n[contexts.dev]\nadmin = [\"http://a:1\", \"http://b:1\"]\n\
             [contexts.prod]\nadmin = [\"http://p:1\"]\nprotected = true\n",
        )
        .unwrap()
    }

    #[test]
    fn flag_before_variable_before_current() {
        let name = |flag, variable, named| {
            choose(&contexts(), flag, variable, named).unwrap().map(|in_use| in_use.name)
        };
        assert_eq!(name(Some("prod"), Some("dev"), false).as_deref(), Some("prod"));
        assert_eq!(name(None, Some("prod"), false).as_deref(), Some("prod"));
        assert_eq!(name(None, None, false).as_deref(), Some("dev"));
        assert_eq!(name(None, None, true), None);
        assert_eq!(name(Some("prod"), None, true).as_deref(), Some("prod"));
    }

    #[test]
    fn a_name_that_does_not_exist_is_never_ignored() {
        let error = choose(&contexts(), None, Some("staging"), true).unwrap_err();
        assert_eq!(error.to_string(), "there is no context \"staging\"; available contexts: dev, prod");
        assert_eq!(error.exit_code(), 2);
    }

    #[test]
    fn variables_win_over_the_current_context() {
        let in_use = choose(&contexts(), None, None, false).unwrap().unwrap();
        let overlaid = overlay(Environment::default(), &in_use).unwrap();
        assert_eq!(overlaid.get("CHRONIK_ADMIN_URL"), Some("http://a:1,http://b:1"));
        let set: Environment = [("CHRONIK_ADMIN_URL", "http://c:1")].into_iter().collect();
        assert_eq!(overlay(set, &in_use).unwrap().get("CHRONIK_ADMIN_URL"), Some("http://c:1"));
    }

    #[test]
    fn the_flag_overrides_the_variables_for_all_that_its_context_defines() {
        let names = ["URL", "API_KEY", "API_KEY_FILE", "CA_FILE", "CERT_FILE", "KEY_FILE"]
            .map(|name| format!("CHRONIK_ADMIN_{name}"));
        let values = |context: Context| {
            let exported = names.iter().map(|name| (name.as_str(), "other")).collect();
            let overlaid = overlay(exported, &InUse { name: "prod".into(), context, named_by_flag: true })?;
            Ok::<_, CommandError>(names.each_ref().map(|name| overlaid.get(name).unwrap_or("-")).join(" "))
        };
        let bare = Context { admin: vec!["p:1".into()], ..Context::default() };
        assert_eq!(values(bare.clone()).unwrap(), "p:1 other other other other other");

        let key = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&key, "own\n").unwrap();
        let full = Context {
            api_key_file: Some(key.path().into()),
            ca_file: Some("ca".into()),
            cert_file: Some("cert".into()),
            key_file: Some("key".into()),
            ..bare
        };
        assert_eq!(values(full).unwrap(), "p:1 own - ca cert key");
        assert!(values(Context::default()).unwrap_err().to_string().contains("has no address"));
    }

    #[test]
    fn a_login_replaces_the_key_of_its_context_and_yields_to_variables_unless_the_flag_names_it() {
        let home = tempfile::tempdir().unwrap();
        let key = home.path().join("key");
        std::fs::write(&key, "own").unwrap();
        let base = Environment::from_iter([("HOME", home.path().to_str().unwrap())]);
        let login = File::of(&base).unwrap().login("../Prod");
        assert!(login.path().ends_with(".config/chronik/logins/%2e%2e%2f%50rod.json"));
        let context = Context {
            admin: vec!["p:1".into()],
            api_key_file: Some(key),
            login: Some(Provider::default()),
            ..Context::default()
        };
        let credentials = |token: &str, named_by_flag| {
            let in_use = InUse { name: "../Prod".into(), context: context.clone(), named_by_flag };
            let overlaid = overlay(base.clone().or("CHRONIK_ADMIN_TOKEN", token), &in_use).unwrap();
            CREDENTIAL_VARIABLES.into_iter().filter(|name| overlaid.get(name).is_some()).collect::<Vec<_>>()
        };
        assert_eq!(credentials("", false), ["CHRONIK_ADMIN_API_KEY"]);
        std::fs::create_dir_all(login.path().parent().unwrap()).unwrap();
        std::fs::write(login.path(), "").unwrap();
        assert_eq!(credentials("", false), [LOGIN_VARIABLE]);
        assert_eq!(credentials("a.b.c", false), ["CHRONIK_ADMIN_TOKEN"]);
        assert_eq!(credentials("a.b.c", true), [LOGIN_VARIABLE]);
    }

    #[test]
    fn the_file_is_found_below_xdg_or_home_and_survives_a_round_trip() {
        let path = |variables: &[(&str, &str)]| {
            File::of(&variables.iter().copied().collect()).map(|file| file.path().display().to_string())
        };
        assert_eq!(
            path(&[("XDG_CONFIG_HOME", "/x"), ("HOME", "/h")]).as_deref(),
            Some("/x/chronik/contexts.toml")
        );
        assert_eq!(path(&[("HOME", "/h")]).as_deref(), Some("/h/.config/chronik/contexts.toml"));
        assert_eq!(path(&[]), None);

        let folder = tempfile::tempdir().unwrap();
        let file = File(folder.path().join("deep/contexts.toml"));
        assert_eq!(file.read().unwrap(), Contexts::default());
        file.write(&contexts()).unwrap();
        assert_eq!(file.read().unwrap(), contexts());
    }

    #[test]
    fn a_misspelt_setting_is_refused() {
        let error = toml::from_str::<Contexts>("[contexts.a]\nadmin = []\nreadonly = true\n").unwrap_err();
        assert!(error.to_string().contains("readonly"), "{error}");
    }
    #[test]
    fn suggested_commands_are_for_the_cluster_that_was_queried() {
        let in_use =
            |named_by_flag| InUse { name: "prod".into(), context: Context::default(), named_by_flag };
        assert_eq!(program(Some(&in_use(true))), "chronikctl --context prod");
        assert_eq!(program(Some(&in_use(false))), "chronikctl");
        assert_eq!(program(None), "chronikctl");
    }
}
