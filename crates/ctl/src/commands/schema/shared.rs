//! What the subcommands share: the flags for a schema file and for a scan, and the form of a result.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use chronik_admin_types::v1::{SchemaFormat, SchemaReference};
use chronik_common::admin::command::CommandError;
use chronik_util::input::duration;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueHint};
use tokio::time::{Instant, sleep};

use crate::support::schemas;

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
    pub(super) fn read(&self) -> Result<(SchemaFormat, String), CommandError> {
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
    pub(super) async fn repeat<T>(
        self,
        request: impl AsyncFn() -> T,
        is_incomplete: impl Fn(&T) -> bool,
    ) -> T {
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

/// Puts a result under a key of its own, because the output's `version` is that of its format.
pub(super) fn nested<'a, T>(key: &'a str, result: &'a T) -> BTreeMap<&'a str, &'a T> {
    [(key, result)].into()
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
