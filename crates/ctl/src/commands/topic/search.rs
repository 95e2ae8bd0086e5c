//! `topic search`: prints the records that meet some conditions. The partitions' leaders do the search, except
//! for decoded fields.

use anyhow::{Result, anyhow};
use chronik_admin_types::v1::{RecordBytes, SearchFilter};
use chronik_common::admin::command::{CommandError, Report};
use chronik_schema::search::{Condition, Query};
use clap::builder::NonEmptyStringValueParser;
use clap::{ArgGroup, Args, value_parser};

use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::records::header;
use crate::support::records::print::PrintArgs;
use crate::support::records::range::RangeArgs;
use crate::support::records::scan::{Likely, Scan};

/// The arguments of `topic search`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "topic search orders --key order-17",
    "topic search orders --text timeout --since 1h --limit 20",
    "topic search orders --field customer.id=42 --header source=web -o json",
    "topic search orders --field 'total>=99.90' --field 'placed<2024-03-01' --proto order.proto",
    "topic search orders --undecodable --schema-registry http://localhost:8081",
]))]
#[command(group = ArgGroup::new("conditions").required(true).multiple(true))]
#[command(group = ArgGroup::new("any_key").args(["key", "key_hex"]))]
pub struct SearchArgs {
    /// Name of the topic
    #[arg(add = completion::topics())]
    pub topic: String,

    /// The key is exactly this; the partitions that the usual partitioners choose for it are read first
    #[arg(short, long, group = "conditions")]
    pub key: Option<String>,

    /// Like --key, in hexadecimal digits
    #[arg(long, value_name = "HEX", group = "conditions", value_parser = from_hex)]
    pub key_hex: Option<RecordBytes>,

    /// The key, the value or a header's value contains this text, in this case; may be repeated
    #[arg(short, long, group = "conditions", value_parser = NonEmptyStringValueParser::new())]
    pub text: Vec<String>,

    /// The record has this header, with this value if one is given; may be repeated
    #[arg(short = 'H', long, value_name = "NAME[=VALUE]", group = "conditions")]
    pub header: Vec<String>,

    /// The JSON, Avro or Protobuf value has this field, such as items[0].sku=A7; also with != < <= > >=; may be repeated
    ///
    /// Numbers are compared exactly, ISO 8601 times as instants, and other strings by code point. Write \. for a dot in
    /// a name.
    #[arg(long, value_name = "PATH=VALUE", group = "conditions")]
    pub field: Vec<Condition>,

    /// The key or value cannot be decoded, or the value has no schema; without schemas, the value is not JSON
    #[arg(long, group = "conditions")]
    pub undecodable: bool,

    /// Look for the key in every partition, which is the default
    #[arg(long, conflicts_with_all = ["partition", "quick"])]
    pub all_partitions: bool,

    /// Count the key's places among N partitions as likely too; may be repeated
    #[arg(long, value_name = "N", requires = "any_key", conflicts_with_all = ["partition", "all_partitions"])]
    #[arg(value_parser = value_parser!(i32).range(1..))]
    pub earlier_partitions: Vec<i32>,

    /// The records to search.
    #[command(flatten)]
    pub range: RangeArgs,

    /// How to print the matches.
    #[command(flatten)]
    pub print: PrintArgs,
}

impl SearchArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let key = self.key.as_deref().map(RecordBytes::from).or(self.key_hex);
        let filter = SearchFilter {
            key: key.clone(),
            text: self.text.iter().map(|text| text.as_str().into()).collect(),
            headers: self.header.iter().map(|text| header(text)).collect(),
            fields: Vec::new(),
        };
        let query = Query { fields: self.field, undecodable: self.undecodable };
        // A producer may send a key to any partition, so without `--quick` these only decide the order.
        let candidates = |count: i32| {
            let counts =
                self.earlier_partitions.iter().copied().filter(|earlier| *earlier < count).chain([count]);
            counts
                .flat_map(|count| {
                    chronik_partitioner::usual_partitions(key.as_deref().unwrap_or_default(), count)
                })
                .collect()
        };
        let likely = key.is_some().then_some::<Likely<'_>>(&candidates);
        Scan::new(call, &self.topic, &self.range, &self.print, Some((filter, query))).await?.run(likely).await
    }
}

fn from_hex(text: &str) -> Result<RecordBytes> {
    let digits = text.strip_prefix("0x").unwrap_or(text).chars().filter(|digit| *digit != ' ');
    match digits.map(|digit| digit.to_digit(16)).collect::<Option<Vec<u32>>>() {
        Some(digits) if digits.len().is_multiple_of(2) => {
            Ok(RecordBytes(digits.chunks(2).map(|pair| (pair[0] * 16 + pair[1]) as u8).collect()))
        }
        _ => Err(anyhow!("use two hexadecimal digits for each byte, such as 00ff")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hexadecimal_digits_come_in_pairs() {
        assert_eq!(from_hex("0x00 Ff").unwrap().0, [0, 255]);
        assert!(from_hex("abc").is_err() && from_hex("éé").is_err());
    }
}
