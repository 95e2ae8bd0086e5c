//! Renders an assessment as a page for people.

use chronik_util::screen::hanging;
use chronik_util::units::bytes;

use super::finding::{Finding, Verdict};
use super::judge::Assessment;
use super::needs::Needs;

/// How many names a finding shows, unless everything was asked for.
const NAMES: usize = 6;

/// Text in lines that are no wider than the terminal.
struct Page {
    text: String,
    width: Option<u16>,
}

impl Page {
    /// Adds a text after a margin. `word` stands in the margin of the first line.
    fn add_entry(&mut self, word: &str, margin: usize, text: &str) {
        hanging(&mut self.text, &format!("{word:margin$}"), text, self.width);
    }

    fn gap(&mut self) {
        self.text.push('\n');
    }
}

/// Renders the page. `width` is that of the terminal; `None` limits neither lines nor lists.
pub fn render(assessment: &Assessment, width: Option<u16>) -> String {
    let all = width.is_none();
    let mut page = Page { text: String::new(), width };
    page.add_entry("", 0, &seen(assessment));
    page.add_entry("", 0, &summary(assessment));
    for finding in &assessment.findings {
        page.gap();
        let word = match finding.verdict {
            Verdict::Change => "CHANGE",
            Verdict::Note | Verdict::Works => "note",
        };
        page.add_entry(word, 9, &finding.message);
        if !finding.objects.is_empty() {
            page.add_entry("", 11, &format!("{}: {}", finding.kind, names(finding, all)));
        }
        if !finding.instead.is_empty() {
            page.add_entry("", 11, &format!("instead: {}", finding.instead));
        }
    }
    page.gap();
    page.add_entry("needs", 9, &needs(&assessment.needs));
    page.gap();
    for unseen in &assessment.unseen {
        page.add_entry("not seen", 10, &format!("{}: {}", unseen.what, unseen.why));
    }
    page.text
}

fn seen(assessment: &Assessment) -> String {
    let Assessment { bootstrap, brokers, topics, groups, bytes: size, .. } = assessment;
    let partitions = topics.iter().map(|topic| topic.partitions).sum();
    let mut parts =
        vec![counted(*brokers, "broker"), counted(topics.len(), "topic"), counted(partitions, "partition")];
    parts.extend(groups.map(|groups| counted(groups, "group")));
    parts.extend(size.map(bytes));
    format!("The Kafka cluster at {bootstrap} has {}.", parts.join(", "))
}

/// `41 of 44 topics would work on Chronik as they are, 1 after a change, 2 cannot be assessed.`
fn summary(assessment: &Assessment) -> String {
    let count = |wanted: &[Option<Verdict>]| {
        assessment.topics.iter().filter(|topic| wanted.contains(&topic.verdict)).count()
    };
    let (total, works) = (assessment.topics.len(), count(&[Some(Verdict::Works), Some(Verdict::Note)]));
    if total == 0 {
        return "No topics are visible.".into();
    }
    let others =
        [(count(&[Some(Verdict::Change)]), "after a change"), (count(&[None]), "cannot be assessed")];
    let others = others.iter().filter(|(count, _)| *count > 0).map(|(count, how)| format!("{count} {how}"));
    let works = format!("{works} of {total} topics would work on Chronik as they are");
    std::iter::once(works).chain(others).collect::<Vec<_>>().join(", ") + "."
}

fn names(finding: &Finding, all: bool) -> String {
    let objects = &finding.objects;
    if all || objects.len() <= NAMES {
        return objects.join(", ");
    }
    format!("{} and {} more", objects[..NAMES].join(", "), objects.len() - NAMES)
}

/// Describes the needs, according to the measurements in docs/setup/deployment.md.
fn needs(needs: &Needs) -> String {
    let [idle, busy] = needs.memory_bytes.map(bytes);
    let disk = needs.disk_bytes.map(|disk| {
        let [least, most] = disk.map(bytes);
        format!("; {least} to {most} of disk for the current records")
    });
    format!(
        "cluster total for the same number of nodes and replicas, as measured (docs/setup/deployment.md, \"Capacity\"): {idle} of memory when idle, {busy} with all partitions active, plus buffers under load{}",
        disk.unwrap_or_default()
    )
}

fn counted(count: usize, noun: &str) -> String {
    if count == 1 { format!("1 {noun}") } else { format!("{count} {noun}s") }
}
