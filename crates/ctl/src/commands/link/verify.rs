//! `link verify`: has each partition's leader compare its records with the source's, and then one node compare the rest.
//!
//! Must never: report success if a partition was not compared to its end.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use chronik_admin_types::v1::{
    COMPARE_LINK, CompareLinkRequest, DESCRIBE_LINK, LIST_LINKS, LIST_TOPICS, LinkComparison, LinkVerdict,
    LinkVerification, LinkedTopicView, VERIFY_LINK, VerifyLinkRequest,
};
use chronik_common::admin::command::{CommandError, Report};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_util::screen::{hanging, line};
use chronik_util::units::{count, grouped};
use clap::Args;
use futures::{StreamExt, stream};

use super::progress::ProgressLine;
use super::render::section;
use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::table::{number, render, text};

/// The exit codes if something differs, and if something could not be compared.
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
    #[arg(add = completion::links())]
    pub name: Option<String>,

    /// Only this topic; may be repeated
    #[arg(long = "topic", value_name = "TOPIC", add = completion::topics())]
    pub topics: Vec<String>,
}

/// A link's name, and those of its topics that are verified.
type Selection = (String, Vec<LinkedTopicView>);

/// A verification in progress.
struct Verifier<'v> {
    client: &'v AdminClient,
    line: ProgressLine<'v>,
    partitions: Vec<(&'v str, i32)>,
    finished_partitions: AtomicU64,
    compared_records: AtomicU64,
}

impl VerifyArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let links = self.select(&client).await?;
        let topics = links.iter().flat_map(|(_, topics)| topics);
        let verifier = Verifier {
            client: &client,
            line: ProgressLine::new(call),
            partitions: topics
                .flat_map(|topic| topic.partitions.iter().map(|it| (&*topic.topic, it.partition)))
                .collect(),
            finished_partitions: AtomicU64::new(0),
            compared_records: AtomicU64::new(0),
        };
        let (mut comparisons, mut errors) = (Vec::new(), Vec::new());
        let partitions = verifier.compare_records(&mut errors).await?;
        for (link, topics) in &links {
            let named =
                topics.iter().map(|it| it.topic.clone()).filter(|it| self.topics.contains(it)).collect();
            let cause = match verifier.compare_rest(link, named).await {
                Ok(comparison) => {
                    comparisons.push(comparison);
                    continue;
                }
                Err(AdminError::Refused { problem, .. }) if problem.status >= 500 => problem.detail,
                Err(error) => return Err(error.into()),
            };
            errors.push(format!(
                "the topics, partition counts, log starts and group offsets of link {link}: {cause}"
            ));
        }
        let verdict = LinkVerdict::new(partitions, comparisons, errors);
        let exit_code = match () {
            () if verdict.differs() => DIFFERS,
            () if !verdict.equal => INCOMPLETE,
            () if verdict.partitions.is_empty() => {
                return Err(CommandError::Usage("there is no linked topic to verify; see link list".into()));
            }
            () => 0,
        };
        let differing =
            || verdict.partitions.iter().filter(|it| it.differing_records > 0).map(name).collect();
        let report = call.report("LinkVerification", &verdict, |width| page(&verdict, width), differing)?;
        Ok(report.with_exit_code(exit_code))
    }

    async fn select(&self, client: &AdminClient) -> Result<Vec<Selection>, CommandError> {
        let links = match &self.name {
            Some(name) => vec![name.clone()],
            None => client
                .fetch_current(&LIST_LINKS, [], &[])
                .await?
                .links
                .into_iter()
                .map(|link| link.name)
                .collect(),
        };
        let existing: BTreeSet<_> =
            client.fetch(&LIST_TOPICS, [], &[]).await?.topics.into_iter().map(|it| it.topic).collect();
        let mut selected = Vec::new();
        for link in links {
            let mut topics = client.fetch_current(&DESCRIBE_LINK, [&link], &[]).await?.topics;
            // A promoted topic may have been deleted since.
            topics.retain(|it| {
                existing.contains(&it.topic) && (self.topics.is_empty() || self.topics.contains(&it.topic))
            });
            if self.topics.is_empty() || !topics.is_empty() {
                selected.push((link, topics));
            }
        }
        let is_found =
            |name: &String| selected.iter().flat_map(|(_, topics)| topics).any(|it| it.topic == *name);
        match self.topics.iter().find(|name| !is_found(name)) {
            Some(name) => {
                Err(CommandError::Usage(format!("topic {name} does not belong to a link; see link describe")))
            }
            None => Ok(selected),
        }
    }
}

impl Verifier<'_> {
    async fn compare_records(&self, errors: &mut Vec<String>) -> Result<Vec<LinkVerification>, AdminError> {
        let comparisons = stream::iter(0..self.partitions.len()).map(|at| self.compare_partition(at));
        let (mut results, mut compared) = (comparisons.buffered(AT_ONCE), Vec::new());
        while errors.len() < MAX_FAILURES
            && let Some(result) = results.next().await
        {
            match result {
                Ok(partition) => compared.push(partition),
                Err(AdminError::Refused { problem, .. }) if problem.status == 503 => {
                    errors.push(problem.detail);
                }
                Err(error) => return Err(error),
            }
        }
        Ok(compared)
    }

    async fn compare_partition(&self, at: usize) -> Result<LinkVerification, AdminError> {
        let (topic, partition) = self.partitions[at];
        let (mut request, mut counted) = (VerifyLinkRequest { partition, run: None }, 0);
        loop {
            let so_far = self
                .client
                .send_with_query(&VERIFY_LINK, [topic], &[("partial", "true".to_owned())], &request)
                .await?;
            self.compared_records.fetch_add(so_far.records.saturating_sub(counted), Relaxed);
            self.finished_partitions.fetch_add(so_far.done.into(), Relaxed);
            counted = counted.max(so_far.records);
            self.line.show(&format!(
                "Comparing records: {} of {}, {}",
                grouped(self.finished_partitions.load(Relaxed)),
                count(self.partitions.len() as u64, "partition"),
                count(self.compared_records.load(Relaxed), "record")
            ));
            if so_far.done {
                return Ok(so_far);
            }
            request.run = Some(so_far.run);
        }
    }

    async fn compare_rest(&self, link: &str, topics: Vec<String>) -> Result<LinkComparison, AdminError> {
        let mut request = CompareLinkRequest { topics, run: None };
        loop {
            let so_far = self.client.send(&COMPARE_LINK, [link], &request).await?;
            let Some(progress) = so_far.progress else { return Ok(so_far) };
            self.line.show(&progress.step);
            request.run = Some(progress.run);
        }
    }
}

fn name(partition: &LinkVerification) -> String {
    format!("{}-{}", partition.topic, partition.partition)
}

fn page(verified: &LinkVerdict, width: Option<u16>) -> String {
    let sum = |part: fn(&LinkVerification) -> u64| verified.partitions.iter().map(part).sum::<u64>();
    let (mut out, partitions) = (String::new(), count(verified.partitions.len() as u64, "partition"));
    let (same, differing) = (count(sum(|it| it.records), "record"), sum(|it| it.differing_records));
    let groups = count(verified.groups, "group");
    if verified.equal {
        line(&mut out, format_args!("Equal to the source: {same} in {partitions}."));
        line(
            &mut out,
            format_args!("Also equal: topics, partition counts, log starts and the offsets of {groups}."),
        );
    } else {
        let verdict = match differing {
            0 if verified.differs() => "Different from the source".to_owned(),
            0 => "Unknown: not everything could be compared".to_owned(),
            _ => format!("Different from the source: {}", count(differing, "record")),
        };
        line(&mut out, format_args!("{verdict}."));
        line(&mut out, format_args!("Matching: {same} in {partitions}, and the offsets of {groups}."));
    }
    if let compacted @ 1.. = sum(|it| it.compacted_records) {
        line(&mut out, format_args!("Compacted on one side: {}.", grouped(compacted)));
    }
    let mut uncovered = "settings, ACLs and quotas".to_owned();
    if verified.promoted_topics > 0 {
        uncovered += "; the log starts and group offsets of ";
        uncovered += &count(verified.promoted_topics, "promoted topic");
    }
    hanging(&mut out, "Not covered: ", &format!("{uncovered}."), width);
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
        out.push_str(&render(&columns, rows, width));
    }
    section(&mut out, "Differences", &verified.differences, width);
    section(&mut out, "Not compared", &verified.errors, width);
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_that_lags_is_not_called_equal_and_its_missing_offsets_are_named() {
        let (topic, done) = ("t".to_owned(), true);
        let lagging = LinkVerification {
            topic,
            done,
            records: 10,
            to_offset: 10,
            not_yet_copied: 990,
            ..Default::default()
        };
        let text = page(&LinkVerdict::new(vec![lagging], Vec::new(), Vec::new()), None);
        assert!(text.starts_with("Unknown") && !text.to_lowercase().contains("equal"), "{text}");
        assert!(text.contains("Not compared:\n  t-0: offsets 10 to 999 are not copied"), "{text}");
    }
}
