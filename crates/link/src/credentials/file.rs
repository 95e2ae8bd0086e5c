//! Reads an entry of the credentials file, a TOML table, with the files and variables that it refers to.
//!
//! Must never: quote a value in an error. Errors are returned by the admin API.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use anyhow::{Context, Result, anyhow, bail};
use chronik_util::text_file;
use toml::{Table, Value};

use super::msk::AccessKey;
use super::oauth::{OAuthClient, endpoint};

const MAX_FILE_BYTES: u64 = 1 << 20;
const SECRET_KEYS: [&str; 5] = ["key", "password", "client_secret", "secret_access_key", "session_token"];

/// How to connect to a source. Certificates and the key are in PEM format.
#[derive(PartialEq, Eq)]
pub(super) struct Entry {
    /// Each is `host:port`. A leading `*` stands for a part of the host's first label.
    brokers: Vec<String>,
    pub(super) tls: bool,
    pub(super) ca: Option<String>,
    pub(super) certificate: Option<String>,
    pub(super) key: Option<String>,
    pub(super) sasl: Option<Sasl>,
}

#[derive(PartialEq, Eq)]
pub(super) enum Sasl {
    Password { mechanism: String, user: String, password: String },
    OAuth(Box<OAuthClient>),
    MskIam(AccessKey),
}

impl Entry {
    /// Checks that the credentials may be sent to this address.
    pub(super) fn check_broker(&self, address: &str) -> Result<()> {
        let address = address.to_ascii_lowercase();
        let is_label = |text: &str| text.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
        let is_listed = self.brokers.iter().any(|pattern| match pattern.strip_prefix('*') {
            Some(suffix) => address.strip_suffix(suffix).is_some_and(is_label),
            None => *pattern == address,
        });
        if is_listed { Ok(()) } else { Err(anyhow!("brokers does not list {address}")) }
    }
}

fn is_broker_pattern(pattern: &str) -> bool {
    let Some((host, port)) = pattern.rsplit_once(':') else { return false };
    let has_domain = host.matches('.').count() >= 2 && host.ends_with(|c: char| c.is_ascii_alphabetic());
    port.parse::<u16>().is_ok() && host.rfind('*').is_none_or(|at| at == 0 && has_domain)
}

/// Reads the entry of this name. Blocks.
pub(super) fn read(path: &Path, name: &str) -> Result<Entry> {
    let text = read_text(path).map_err(|error| anyhow!("cannot read {}: {error}", path.display()))?;
    parse(&text, name, path.parent().unwrap_or(path), text_file::is_public(path))
}

/// Checks that other users can read no secret in the file. Other faults are left to the links, because the file may be
/// written later. Blocks.
///
/// # Errors
/// All users can read the file, and an entry has a secret as a string.
pub fn check_permissions(path: &Path) -> Result<()> {
    let Ok(text) = read_text(path) else { return Ok(()) };
    let Ok(entries) = text.parse::<Table>() else { return Ok(()) };
    if !text_file::is_public(path) {
        return Ok(());
    }
    let checked = entries.values().filter_map(Value::as_table).try_for_each(check_no_secret);
    checked.map_err(|problem| anyhow!("{}: {problem}", path.display()))
}

/// Checks an entry of a file that all users can read.
fn check_no_secret(entry: &Table) -> Result<()> {
    match SECRET_KEYS.iter().find(|key| entry.get(**key).is_some_and(Value::is_str)) {
        None => Ok(()),
        Some(key) => Err(anyhow!(
            "all users of the node's machine can read {key}; run chmod o-r on the file, or use {{ file = \"PATH\" }}"
        )),
    }
}

fn read_text(path: &Path) -> std::io::Result<String> {
    // Opening a pipe would block.
    let metadata = path.metadata()?;
    if !metadata.is_file() || metadata.len() > MAX_FILE_BYTES {
        return Err(std::io::Error::other("expected a regular file of at most 1 MiB"));
    }
    let mut bytes = Vec::new();
    File::open(path)?.take(MAX_FILE_BYTES).read_to_end(&mut bytes)?;
    Ok(text_file::decode(&bytes).well_formed()?.trim_end_matches(['\r', '\n']).to_owned())
}

/// `is_public`: whether all users can read the file.
fn parse(text: &str, name: &str, directory: &Path, is_public: bool) -> Result<Entry> {
    let mut entries: Table = text.parse().map_err(|error: toml::de::Error| {
        let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
        anyhow!("line {} of the file is not valid TOML", before.split('\n').count())
    })?;
    let Some(Value::Table(table)) = entries.remove(name) else {
        bail!("the file has no table [{name}]");
    };
    if is_public {
        check_no_secret(&table)?;
    }
    let mut fields = Fields { table, directory };
    let entry = Entry {
        brokers: fields.brokers()?,
        tls: fields.is_enabled("tls")?,
        ca: fields.optional("ca")?,
        certificate: fields.optional("certificate")?,
        key: fields.optional("key")?,
        sasl: fields.optional("mechanism")?.map(|mechanism| fields.sasl(mechanism)).transpose()?,
    };
    if let Some(key) = fields.table.keys().next() {
        bail!("{key} is unknown, or belongs to another mechanism");
    }
    if entry.certificate.is_some() != entry.key.is_some() {
        bail!("certificate and key must be given together");
    }
    if !entry.tls && (entry.ca.is_some() || entry.key.is_some()) {
        bail!("certificates cannot be used with tls = false");
    }
    Ok(entry)
}

/// The keys of an entry that have not been read yet.
struct Fields<'d> {
    table: Table,
    /// Where relative paths begin.
    directory: &'d Path,
}

impl Fields<'_> {
    fn brokers(&mut self) -> Result<Vec<String>> {
        let brokers: Option<Vec<String>> = self.table.remove("brokers").and_then(|it| it.try_into().ok());
        let valid = brokers.filter(|all| !all.is_empty() && all.iter().all(|it| is_broker_pattern(it)));
        let brokers = valid.context("brokers must be a list of host:port or *.example.com:port")?;
        Ok(brokers.iter().map(|pattern| pattern.to_ascii_lowercase()).collect())
    }

    fn sasl(&mut self, mechanism: String) -> Result<Sasl> {
        Ok(match mechanism.to_ascii_uppercase().as_str() {
            "PLAIN" | "SCRAM-SHA-256" | "SCRAM-SHA-512" => Sasl::Password {
                mechanism,
                user: self.required("user")?,
                password: self.required("password")?,
            },
            "OAUTHBEARER" => Sasl::OAuth(Box::new(OAuthClient {
                endpoint: endpoint(&self.required("token_url")?).map_err(anyhow::Error::msg)?,
                ca: self.optional("token_ca")?,
                id: self.required("client_id")?,
                secret: self.required("client_secret")?,
                url_encodes: self.is_enabled("header_urlencode")?,
                scope: self.optional("scope")?,
                audience: self.optional("audience")?,
                extensions: self.extensions().context("extensions must be a table of strings")?,
            })),
            "AWS_MSK_IAM" => Sasl::MskIam(AccessKey {
                region: self.required("region")?,
                id: self.required("access_key_id")?,
                secret: self.required("secret_access_key")?,
                session_token: self.optional("session_token")?,
            }),
            _ => {
                bail!("mechanism must be PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM");
            }
        })
    }

    fn extensions(&mut self) -> Option<Vec<(String, String)>> {
        let Some(all) = self.table.remove("extensions") else { return Some(Vec::new()) };
        all.as_table()?.iter().map(|(name, value)| Some((name.clone(), value.as_str()?.to_owned()))).collect()
    }

    /// Reads a boolean whose default is true.
    fn is_enabled(&mut self, key: &str) -> Result<bool> {
        let value = self.table.remove(key).map_or(Some(true), |value| value.as_bool());
        value.with_context(|| format!("{key} must be true or false"))
    }

    fn required(&mut self, key: &str) -> Result<String> {
        self.optional(key)?.with_context(|| format!("{key} is missing"))
    }

    /// Reads a string, `{ file = "PATH" }` or `{ env = "NAME" }`.
    fn optional(&mut self, key: &str) -> Result<Option<String>> {
        let Some(value) = self.table.remove(key) else { return Ok(None) };
        let reference = |kind| value.as_table().filter(|table| table.len() == 1)?.get(kind)?.as_str();
        let text = if let Some(text) = value.as_str() {
            text.to_owned()
        } else if let Some(path) = reference("file") {
            read_text(&self.directory.join(path))
                .map_err(|error| anyhow!("cannot read the file of {key}: {error}"))?
        } else if let Some(name) = reference("env") {
            std::env::var(name).map_err(|_| anyhow!("the variable of {key} is not set"))?
        } else {
            bail!("{key} must be a string, {{ file = \"PATH\" }} or {{ env = \"NAME\" }}");
        };
        if text.is_empty() { Err(anyhow!("{key} is empty")) } else { Ok(Some(text)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(lines: &str) -> Result<Entry> {
        parse(&format!("[old]\n{lines}"), "old", Path::new(env!("CARGO_MANIFEST_DIR")), false)
    }

    #[test]
    fn a_file_that_all_users_can_read_may_only_refer_to_secrets() {
        let public = |password: &str| {
            let text =
                format!("[old]\nbrokers = ['a:1']\nmechanism = 'plain'\nuser = 'u'\npassword = {password}");
            parse(&text, "old", Path::new(env!("CARGO_MANIFEST_DIR")), true)
                .err()
                .map(|error| error.to_string())
        };
        assert!(public("'hunter2'").unwrap().contains("can read password; run chmod o-r"));
        assert_eq!(public("{ file = 'Cargo.toml' }"), None);
    }

    #[test]
    fn a_star_stays_within_the_first_label_of_a_domain() {
        let listed = entry("brokers = ['One.test:1', '*-a.kafka.test:2']").unwrap();
        assert!(listed.tls);
        for address in ["one.TEST:1", "b0-a.kafka.test:2"] {
            listed.check_broker(address).unwrap();
        }
        for address in
            ["one.test:11", "none.test:1", "x.b-a.kafka.test:2", "b-a.kafka.test.x:2", "x:1-a.kafka.test:2"]
        {
            assert!(listed.check_broker(address).is_err(), "{address}");
        }
        for pattern in ["*", "*:1", "*.test:1", "*.0.0.1:1", "127.0.0.*:1", "a.*.kafka.test:1", "one.test"] {
            assert!(entry(&format!("brokers = ['{pattern}']")).is_err(), "{pattern}");
        }
    }

    #[test]
    fn errors_name_the_key_and_quote_no_value() {
        for (line, expected) in [
            ("password = hunter2", "line 5 of the file is not valid TOML"),
            ("password = ['hunter2']", "password must be a string"),
            ("password = { env = 'hunter2' }", "the variable of password is not set"),
            ("password = { file = 'hunter2' }", "cannot read the file of password"),
            ("password = { file = 'src' }", "expected a regular file"),
            ("password = 'hunter2'\nscope = 'hunter2'", "scope is unknown"),
            ("password = ''", "password is empty"),
            ("", "password is missing"),
        ] {
            let error = entry(&format!("brokers = ['a:1']\nmechanism = 'plain'\nuser = 'u'\n{line}"))
                .err()
                .unwrap()
                .to_string();
            assert!(error.contains(expected) && !error.contains("hunter2"), "{error}");
        }
    }
}
