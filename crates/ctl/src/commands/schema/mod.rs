//! `schema`: manages the cluster's schema registry. [`read`] has the commands that only show, and [`change`] the others.

mod change;
mod read;

use std::path::PathBuf;
use std::time::Duration;

use chronik_admin_types::v1::{SchemaFormat, SchemaReference};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::input::duration;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand, ValueHint};
use tokio::time::{Instant, sleep};

use crate::support::call::Call;
use crate::support::schemas;

/// The subcommands for schemas.
#[derive(Debug, Clone, Subcommand)]
pub enum SchemaCommand {
    /// List the subjects, or the versions of one
    List(read::ListArgs),
    /// Print a schema
    Show(read::ShowArgs),
    /// Compare two versions, or a version and a file; exit with 10 if they differ
    Diff(read::DiffArgs),
    /// Check a new schema against its subject's level and the retained records; exit with 10 if it fails
    Check(change::CheckArgs),
    /// Add a version to a subject, if it passes the check
    Register(change::RegisterArgs),
    /// Change the compatibility level or the mode of a subject, or of the registry
    Alter(change::AlterArgs),
    /// Delete a subject or a version; records stay readable unless the deletion is permanent
    Delete(change::DeleteArgs),
    /// Show the versions in a topic's records, and the groups that have yet to read them; exit with 10 if incomplete
    Usage(read::UsageArgs),
}

/// Puts a result under a key of its own, because the output's `version` is that of its format.
fn nested<'a, T>(key: &'a str, result: &'a T) -> std::collections::BTreeMap<&'a str, &'a T> {
    [(key, result)].into()
}

impl SchemaCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        match self {
            Self::List(args) => args.run(call).await,
            Self::Show(args) => args.run(call).await,
            Self::Diff(args) => args.run(call).await,
            Self::Check(args) => args.run(call).await,
            Self::Register(args) => args.run(call).await,
            Self::Alter(args) => args.run(call).await,
            Self::Delete(args) => args.run(call).await,
            Self::Usage(args) => args.run(call).await,
        }
    }
}

/// A schema in a file.
#[derive(Debug, Clone, Args)]
pub struct SourceArgs {
    /// File with the schema; - for standard input
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub file: PathBuf,

    /// Language of the schema [default: by the extension .avsc, .proto or .json]
    #[arg(long, ignore_case = true)]
    #[arg(value_parser = PossibleValuesParser::new(["avro", "protobuf", "json"]).try_map(|it| it.parse::<SchemaFormat>()))]
    pub format: Option<SchemaFormat>,

    /// A schema that it uses: its type, import or URL, and the subject that has it; may be repeated [default version: the latest]
    #[arg(long = "reference", value_name = "NAME=SUBJECT[:VERSION]", value_parser = reference)]
    pub references: Vec<SchemaReference>,
}

impl SourceArgs {
    fn read(&self) -> Result<(SchemaFormat, String), CommandError> {
        let schema = schemas::read_file(&self.file).map_err(CommandError::Usage)?;
        let unknown = || CommandError::usage("the file's name does not show its language; pass --format");
        Ok((self.format.or_else(|| SchemaFormat::of_file(&self.file)).ok_or_else(unknown)?, schema))
    }
}

fn reference(text: &str) -> Result<SchemaReference, &'static str> {
    let parts = text.split_once('=').filter(|(name, target)| !name.is_empty() && !target.is_empty());
    let (name, target) =
        parts.ok_or("write NAME=SUBJECT or NAME=SUBJECT:VERSION, such as shop.Money=money:1")?;
    let numbered =
        target.rsplit_once(':').and_then(|(subject, version)| Some((subject, version.parse().ok()?)));
    let (subject, version) = numbered.unzip();
    Ok(SchemaReference { name: name.to_owned(), subject: subject.unwrap_or(target).to_owned(), version })
}

/// How long a command waits for the leaders' scan of records.
#[derive(Debug, Clone, Copy, Args)]
pub struct ScanArgs {
    /// Longest time to scan records; the next command continues the scan
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = duration)]
    pub scan_timeout: Duration,
}

impl ScanArgs {
    /// Repeats a request for as long as its scan is incomplete.
    async fn repeat<T>(self, request: impl AsyncFn() -> T, is_incomplete: impl Fn(&T) -> bool) -> T {
        /// A leader that is down fails a request at once.
        const PAUSE: Duration = Duration::from_millis(100);
        let began = Instant::now();
        loop {
            let response = request().await;
            if !is_incomplete(&response) || began.elapsed() >= self.scan_timeout {
                return response;
            }
            sleep(PAUSE).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reference_may_have_colons_in_its_name_and_its_subject() {
        let parts = |text| reference(text).map(|it| (it.name, it.subject, it.version));
        assert_eq!(parts("https://a/b.json=b:2"), Ok(("https://a/b.json".into(), "b".into(), Some(2))));
        assert_eq!(parts("M=urn:money"), Ok(("M".into(), "urn:money".into(), None)));
        assert!(parts("money").is_err() && parts("M=").is_err());
    }
}
