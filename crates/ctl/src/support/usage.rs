//! Shows when topics, users and API keys were last used.
//!
//! Must never: show an object as unused for longer than the records of all nodes prove.

use chronik_admin_types::v1::{Endpoint, ObjectUsage, SecretClient, UsageList};
use chronik_common::admin::AdminClient;
use chronik_tui::texts;
pub(crate) use chronik_tui::texts::largest_unit;
use serde::Serialize;

use super::table::{known, render, text, wrapped};
use super::time;

/// Selects one of the times of an object.
pub(crate) type Activity = fn(&ObjectUsage) -> Option<i64>;
pub(crate) const WRITE: Activity = |usage| usage.last_write_ms;
pub(crate) const READ: Activity = |usage| usage.last_read_ms;
pub(crate) const ANY_USE: Activity = |usage| usage.last_use_ms;
pub(crate) const OLD_PASSWORD: Activity = |usage| usage.last_old_password_use_ms;

/// An object in JSON and YAML, with its last uses if they are known.
#[derive(Serialize)]
pub(crate) struct WithUsage<'a, T> {
    #[serde(flatten)]
    object: &'a T,
    #[serde(skip_serializing_if = "Option::is_none")]
    usage: Option<&'a ObjectUsage>,
    /// Why uses may be missing.
    #[serde(skip_serializing_if = "Option::is_none")]
    usage_warning: Option<String>,
}

/// The last uses of objects by name. By default, all are unknown.
#[derive(Default)]
pub(crate) struct LastUses {
    report: UsageList,
    has_failed: bool,
}

impl LastUses {
    /// Requests the uses of all objects, or of one. They are an addition, so a failure becomes a warning.
    pub(crate) async fn fetch(
        client: &AdminClient,
        endpoint: &Endpoint<(), UsageList, 0>,
        name: Option<&str>,
    ) -> Self {
        let query = Vec::from_iter(name.map(|name| ("name", name.to_owned())));
        let report = client.fetch(endpoint, [], &query).await;
        Self { has_failed: report.is_err(), report: report.unwrap_or_default() }
    }

    pub(crate) fn attach<'a, T>(&'a self, name: &str, object: &'a T) -> WithUsage<'a, T> {
        WithUsage { object, usage: self.report.objects.get(name), usage_warning: self.warning(&[name]) }
    }

    /// Returns the last recorded use.
    pub(crate) fn last_ms(&self, name: &str, activity: Activity) -> Option<i64> {
        self.report.objects.get(name).and_then(activity)
    }

    fn since_ms(&self, name: &str) -> Option<i64> {
        self.report.objects.get(name)?.recorded_since_ms
    }

    /// Returns a sort key that puts the longest proven idle time first.
    pub(crate) fn idle_order(&self, name: &str, activity: Activity) -> (i64, Option<i64>) {
        let last_ms = self.last_ms(name, activity);
        (self.since_ms(name).unwrap_or(i64::MAX).max(last_ms.unwrap_or(i64::MIN)), last_ms)
    }

    /// Renders a last use for a table.
    pub(crate) fn cell(&self, name: &str, activity: Activity) -> String {
        texts::last_use(self.last_ms(name, activity), self.since_ms(name), self.report.now_ms)
    }

    /// Renders a last use with its date.
    pub(crate) fn fact(&self, name: &str, activity: Activity) -> String {
        let utc = |ms| format!("{} UTC", time::moment(ms));
        match (self.last_ms(name, activity), self.since_ms(name)) {
            (Some(last), Some(since)) if last >= since => format!("{} ({} ago)", utc(last), self.age(last)),
            (Some(last), Some(since)) => format!("between {} and {}", time::moment(last), utc(since)),
            (Some(last), None) => format!("{} or later", utc(last)),
            (None, Some(since)) => format!("none since recording began, {}", utc(since)),
            (None, None) => "unknown".to_owned(),
        }
    }

    fn age(&self, at_ms: i64) -> String {
        texts::age(at_ms, self.report.now_ms)
    }

    /// Explains why uses of these objects may be missing, unless their records are complete.
    fn warning(&self, names: &[&str]) -> Option<String> {
        if self.has_failed {
            return Some("Uses may be missing, because the node did not report them.".into());
        }
        let reported: Vec<_> = names.iter().filter_map(|name| self.report.objects.get(*name)).collect();
        texts::missing_uses(&self.report, &reported)
    }

    /// Renders the warning for all objects. Empty if the records are complete.
    pub(crate) fn caveat(&self, width: Option<u16>) -> String {
        let names: Vec<_> = self.report.objects.keys().map(String::as_str).collect();
        self.warning(&names).map_or_default(|warning| format!("\n{}", wrapped(&warning, width)))
    }

    /// Renders the clients of a user or key, and the [caveat](Self::caveat).
    pub(crate) fn clients(&self, name: &str, width: Option<u16>) -> String {
        let Some(usage) = self.report.objects.get(name).filter(|usage| !usage.clients.is_empty()) else {
            return self.caveat(width);
        };
        let mut columns = vec![text("CLIENT", 0), text("ADDRESS", 0), text("LAST USE", 0)];
        columns.extend(usage.last_old_password_use_ms.map(|_| text("PASSWORD", 0)));
        let row = |client: &SecretClient| {
            let named = |text: &String| known(Some(text).filter(|text| !text.is_empty()), Clone::clone);
            let password = match client.old_password {
                true if self.report.rejected_clients.contains(client) => "expired",
                true => "old",
                false => "current",
            };
            let age = format!("{} ago", self.age(client.last_use_ms));
            [named(&client.client_id), named(&client.host), age, password.into()][..columns.len()].to_vec()
        };
        let table = render(&columns, usage.clients.iter().map(row), width);
        let more = if usage.has_more_clients {
            "There were more clients; only the latest are recorded.\n"
        } else {
            ""
        };
        format!("\n{table}{more}{}", self.caveat(width))
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn idle_times_are_shown_and_sorted_only_as_far_as_they_are_proven() {
        let day = |day: i64| day * 86_400_000;
        let mut orders = Vec::new();
        for (last, since, cell) in [
            (None, Some(1), "none in 29 d"),
            (Some(10), Some(1), "20 d ago"),
            (Some(2), Some(25), "≤28 d ago"),
            (None, Some(29), "none in 1 d"),
            (None, None, "unknown"),
            (Some(2), None, "≤28 d ago"),
        ] {
            let usage = ObjectUsage {
                last_write_ms: last.map(day),
                recorded_since_ms: since.map(day),
                ..ObjectUsage::default()
            };
            let report =
                UsageList { now_ms: day(30), objects: [("t".into(), usage)].into(), ..UsageList::default() };
            let uses = LastUses { report, has_failed: false };
            assert_eq!(uses.cell("t", WRITE), cell);
            assert_eq!(uses.caveat(None).is_empty(), since.is_some());
            orders.push(uses.idle_order("t", WRITE));
        }
        assert!(orders.is_sorted());
    }

    #[test]
    fn json_warns_of_the_objects_whose_last_use_a_crash_may_have_lost() {
        let used =
            |last_use_ms| ObjectUsage { recorded_since_ms: Some(1), last_use_ms, ..ObjectUsage::default() };
        let report = UsageList {
            now_ms: 9_000,
            objects: [("idle".into(), used(None)), ("busy".into(), used(Some(6_000)))].into(),
            unclean_restart_ms: Some(5_000),
            ..UsageList::default()
        };
        let (uses, object) = (LastUses { report, has_failed: false }, serde_json::json!({}));
        let warning = |name| serde_json::json!(uses.attach(name, &object))["usage_warning"].clone();
        assert!(warning("idle").as_str().unwrap().contains("stopped without saving"));
        assert!(warning("busy").is_null());
    }
}
