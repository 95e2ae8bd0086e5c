//! `link verify`: has each partition's leader compare its records with the source's.
//!
//! Must never: report success if a partition was not compared to its end.

use chronik_common::admin::command::{CommandError, CommonArgs, Report};
use chronik_common::admin::units::{count, grouped};
use chronik_common::admin::v1::{LinkVerification, VerifyLinkRequest};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_common::screen::{hanging, line};
use clap::Args;
use futures::{StreamExt, stream};
use serde::Serialize;

use crate::call::{Call, answer, help_end};
use crate::complete;
use crate::table::{number, render, text};

/// The exit codes if records differ, and if some could not be compared.
const DIFFERS: u8 = 10;
const INCOMPLETE: u8 = 1;
/// How many partitions are compared at the same time.
const AT_ONCE: usize = 3;
/// After this many partitions that could not be compared, the others are not tried: the source is probably down.
const MAX_FAILURES: usize = 10;

/// The arguments of `link verify`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["link verify old", "link verify old --topic orders -o json"]))]
pub struct VerifyArgs {
    /// Name of the link [default: all links]
    #[arg(add = complete::links())]
    pub name: Option<String>,

    /// Only this topic; may be repeated
    #[arg(long = "topic", value_name = "TOPIC", add = complete::topics())]
    pub topics: Vec<String>,

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

#[derive(Debug, Default, Serialize)]
struct Verified {
    /// Whether every partition was compared completely, and none differs.
    equal: bool,
    partitions: Vec<LinkVerification>,
    /// Why partitions were not compared.
    errors: Vec<String>,
}

impl VerifyArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client(&self.common)?;
        let partitions = self.partitions(&client).await?;
        let mut results = stream::iter(&partitions).map(|at| compare(&client, at)).buffered(AT_ONCE);
        let mut verified = Verified::default();
        while let Some(result) = results.next().await {
            match result {
                Ok(partition) => verified.partitions.push(partition),
                Err(AdminError::Refused { problem, .. }) if problem.status == 503 => {
                    verified.errors.push(problem.detail);
                }
                Err(error) => return Err(error.into()),
            }
            let left = partitions.len() - verified.partitions.len() - verified.errors.len();
            if verified.errors.len() == MAX_FAILURES && left > 0 {
                verified.errors.push(format!("{} not tried", count(left as u64, "further partition")));
                break;
            }
        }
        for partition in verified.partitions.iter().filter(|partition| partition.unchecked_records > 0) {
            let (name, records) = (name(partition), count(partition.unchecked_records, "record"));
            verified.errors.push(format!("{name}: {records} that only one side has could not be checked; repeat this after both sides have compacted"));
        }
        let differing: Vec<_> =
            verified.partitions.iter().filter(|it| it.differing_records > 0).map(name).collect();
        verified.equal = differing.is_empty() && verified.errors.is_empty();
        let exit_code = match () {
            () if verified.equal => 0,
            () if differing.is_empty() => INCOMPLETE,
            () => DIFFERS,
        };
        let report = answer(
            &self.common,
            "LinkVerification",
            &verified,
            |width| page(&verified, width),
            || differing,
        )?;
        Ok(Report { exit_code, ..report })
    }

    /// The partitions of the selected topics.
    async fn partitions(&self, client: &AdminClient) -> Result<Vec<(String, i32)>, CommandError> {
        let links = match &self.name {
            Some(name) => vec![name.clone()],
            None => client.links().await?.links.into_iter().map(|link| link.name).collect(),
        };
        let existing = client.topics(false).await?.topics;
        let mut partitions = Vec::new();
        for link in links {
            for topic in client.link(&link).await?.topics {
                // A promoted topic may have been deleted since.
                let exists = existing.iter().any(|known| known.topic == topic.topic);
                if exists && (self.topics.is_empty() || self.topics.contains(&topic.topic)) {
                    partitions.extend(topic.partitions.iter().map(|it| (topic.topic.clone(), it.partition)));
                }
            }
        }
        match self.topics.iter().find(|named| !partitions.iter().any(|(topic, _)| topic == *named)) {
            Some(named) => Err(CommandError::Usage(format!(
                "topic {named} does not belong to a link; see link describe"
            ))),
            None if partitions.is_empty() => {
                Err(CommandError::Usage("there is no linked topic to verify; see link list".into()))
            }
            None => Ok(partitions),
        }
    }
}

async fn compare(
    client: &AdminClient,
    (topic, partition): &(String, i32),
) -> Result<LinkVerification, AdminError> {
    let mut request = VerifyLinkRequest { partition: *partition, run: None };
    loop {
        let so_far = client.verify_link(topic, &request).await?;
        if so_far.done {
            return Ok(so_far);
        }
        request.run = Some(so_far.run);
    }
}

fn name(partition: &LinkVerification) -> String {
    format!("{}-{}", partition.topic, partition.partition)
}

fn page(verified: &Verified, width: Option<u16>) -> String {
    let sum = |part: fn(&LinkVerification) -> u64| verified.partitions.iter().map(part).sum::<u64>();
    let (mut out, partitions) = (String::new(), count(verified.partitions.len() as u64, "partition"));
    let (same, differing) = (count(sum(|it| it.records), "record"), sum(|it| it.differing_records));
    if differing > 0 {
        line(
            &mut out,
            format_args!(
                "Different from the source: {} in {partitions}. Equal: {same}.",
                count(differing, "record")
            ),
        );
    } else if !verified.partitions.is_empty() {
        line(&mut out, format_args!("Equal to the source: {same} in {partitions}."));
    }
    for (number, what) in [
        (sum(|it| it.compacted_records), "Compacted on one side"),
        (
            sum(|it| it.not_yet_copied.unsigned_abs()),
            "Not compared, because not copied yet or behind an open transaction",
        ),
    ] {
        if number > 0 {
            line(&mut out, format_args!("{what}: {}.", grouped(number)));
        }
    }
    if differing > 0 {
        let rows = verified.partitions.iter().flat_map(|partition| {
            partition.differences.iter().map(|range| {
                vec![
                    name(partition),
                    range.first_offset.to_string(),
                    range.last_offset.to_string(),
                    range.kind.clone(),
                ]
            })
        });
        let columns = [
            text("PARTITION", 0),
            number("FIRST OFFSET", 0),
            number("LAST OFFSET", 0),
            text("DIFFERENCE", 0),
        ];
        out.push('\n');
        out.push_str(&render(&columns, &rows.collect::<Vec<_>>(), width));
    }
    for error in &verified.errors {
        hanging(&mut out, "Incomplete: ", error, width);
    }
    out
}
