//! Reads `content.txt` and `operations.txt`, and checks that the operations cover the admin API.
//!
//! A line is a `[section]`, an entry, or an indented option of the entry above. The options of a section
//! apply to all entries after it.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::clients::admin::Request;

const V1: &str = "/admin/v1/";

/// A line with its options.
#[derive(Clone, Default)]
pub struct Entry {
    pub line: &'static str,
    options: Vec<(&'static str, &'static str)>,
    /// The reads that show the effect of a change.
    pub checks: Vec<Entry>,
}

/// The values of the variables in paths and bodies.
pub type Variables = BTreeMap<&'static str, String>;

impl Entry {
    /// The text of each option of this name.
    pub fn option(&self, name: &str) -> impl Iterator<Item = &'static str> {
        self.options.iter().filter(move |(key, _)| *key == name).map(|(_, text)| *text)
    }

    pub fn has(&self, option: &str) -> bool {
        self.option(option).next().is_some()
    }

    /// The words of all options of this name.
    pub fn words(&self, name: &str) -> Vec<&'static str> {
        self.option(name).flat_map(str::split_whitespace).collect()
    }

    /// The first text that a response must contain, and does not.
    pub fn unmet_expectation(&self, body: &Value) -> Option<&'static str> {
        self.option("expect").find(|text| !body.to_string().contains(text))
    }

    /// The request of a line `METHOD path body`. A relative path is below `/admin/v1`.
    pub fn request(&self, variables: &Variables) -> Request {
        let (method, rest) = split(self.line);
        let rest = variables.iter().fold(rest.to_owned(), |text, (name, value)| text.replace(name, value));
        let (path, body) = split(&rest);
        let path = if path.starts_with('/') { path.to_owned() } else { format!("{V1}{path}") };
        Request { method, path, body: body.to_owned() }
    }
}

/// Splits off the first word.
pub fn split(line: &str) -> (&str, &str) {
    line.split_once(' ').unwrap_or((line, ""))
}

/// The entries of a section.
pub fn section(text: &'static str, name: &str) -> Vec<Entry> {
    let (mut entries, mut common, mut current) = (Vec::new(), Entry::default(), "");
    let mut is_in_header = true;
    for line in text.lines().filter(|line| !line.is_empty() && !line.trim_start().starts_with('#')) {
        if let Some(header) = line.strip_prefix('[') {
            (current, is_in_header) = (header.trim_end_matches(']'), true);
        } else if !line.starts_with(' ') {
            entries.push((current, Entry { line, ..common.clone() }));
            is_in_header = false;
        } else if let Some((_, entry)) = entries.last_mut().filter(|_| !is_in_header) {
            match split(line.trim()) {
                ("check", line) => entry.checks.push(Entry { line, ..common.clone() }),
                option => match entry.checks.last_mut() {
                    Some(check) => check.options.push(option),
                    None => entry.options.push(option),
                },
            }
        } else {
            common.options.push(split(line.trim()));
        }
    }
    entries.into_iter().filter(|(section, _)| *section == name).map(|(_, entry)| entry).collect()
}

/// Compares the routes of an `OpenAPI` document with the operations and the exceptions. Returns the number of
/// covered routes, and the findings.
pub fn coverage(document: &Value, operations: &[&Entry], exceptions: &[Entry]) -> (usize, Vec<String>) {
    let paths = document["paths"].as_object().into_iter().flatten();
    let routes: BTreeSet<String> = paths
        .flat_map(|(path, item)| {
            item.as_object()
                .into_iter()
                .flatten()
                .map(move |(method, _)| format!("{} {path}", method.to_uppercase()))
        })
        .collect();
    let route_of = |entry: &Entry| {
        let Request { method, path, .. } = entry.request(&Variables::new());
        let line = format!("{method} {}", path.split('?').next().unwrap_or_default());
        let fitting = routes.iter().filter(|route| fits(route, &line));
        fitting.min_by_key(|route| route.matches('{').count()).cloned().unwrap_or(line)
    };
    let covered: BTreeSet<String> = operations.iter().map(|entry| route_of(entry)).collect();
    let excepted: BTreeSet<String> = exceptions.iter().map(route_of).collect();
    let listed = &covered | &excepted;
    let findings = [
        (&routes - &listed, "is neither an operation nor an exception in operations.txt"),
        (&listed - &routes, "is in operations.txt, but not in the admin API"),
        (&covered & &excepted, "is both an operation and an exception"),
    ];
    let findings =
        findings.iter().flat_map(|(routes, what)| routes.iter().map(move |route| format!("{route} {what}.")));
    (covered.len(), findings.collect())
}

fn fits(route: &str, line: &str) -> bool {
    route.split('/').count() == line.split('/').count()
        && route.split('/').zip(line.split('/')).all(|(part, given)| part == given || part.starts_with('{'))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_route_that_is_not_listed_is_a_finding() {
        let document = json!({"paths": {"/admin/v1/topics/{topic}": {"get": {}, "patch": {}, "delete": {}}}});
        let text =
            "[reads]\nGET topics/orders?consistency=stale\n[exceptions]\nPATCH topics/{topic} A reason.";
        let (covered, findings) =
            coverage(&document, &[&section(text, "reads")[0]], &section(text, "exceptions"));
        assert_eq!((covered, findings.len()), (1, 1));
        assert!(findings[0].starts_with("DELETE /admin/v1/topics/{topic} is neither"));
    }
}
