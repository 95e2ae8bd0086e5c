//! Turns the warnings and critical findings of health into events.
//!
//! Every node follows the findings ([`Episodes`]). The metadata leader compares them with the events in the history
//! ([`FindingLog`]) and records the difference, so a new leader continues where its predecessor stopped.
//!
//! Must never: record an event for each change of a finding that flaps.

use std::collections::BTreeMap;

use chronik_admin_types::v1::{
    Event, EventDetail, EventKind, Finding, FindingCode, FindingEvent, FindingPhase, Object, Severity,
};

use super::Ids;

/// A finding begins once it has been present for so many milliseconds in all.
const BEGIN_DELAY_MS: i64 = 10_000;
/// A finding ends once it has been absent for so many milliseconds. Each recurrence doubles the delay.
const END_DELAY_MS: i64 = 30_000;
/// An absent finding is forgotten after an hour, and its delay is at most half of that.
const EPISODE_MAX_AGE_MS: i64 = 60 * 60 * 1000;
/// A node may need so many milliseconds to detect a change that another has recorded.
const DETECTION_TIMEOUT_MS: i64 = 3 * 60 * 1000;
/// A new leader reads the events of so many milliseconds: a week.
pub const LOG_MAX_AGE_MS: i64 = 7 * 24 * 60 * 60 * 1000;
/// A lasting finding is recorded again after three days, so that a new leader finds it.
const REMINDER_INTERVAL_MS: i64 = 3 * 24 * 60 * 60 * 1000;
/// The most episodes among which one of a further group is accepted, because clients can invent groups.
const MAX_EPISODES: usize = 500;
/// The most objects that a message names.
const MAX_NAMED: usize = 3;
/// The findings whose beginning and end have other events.
const COVERED: [FindingCode; 3] =
    [FindingCode::NodeDown, FindingCode::NodeDrained, FindingCode::ReplicasDiffer];

/// The code of a finding, and its node or group. Any other finding is about the cluster.
type Key = (FindingCode, Object);

/// A period in which a finding was present, apart from short gaps.
#[derive(Debug, Default)]
struct Episode {
    began_ms: i64,
    present_ms: i64,
    absent_since_ms: Option<i64>,
    end_delay_ms: i64,
    is_critical: bool,
    description: String,
}

impl Episode {
    fn ended_ms(&self, now_ms: i64) -> Option<i64> {
        self.absent_since_ms.filter(|since| now_ms - since >= self.end_delay_ms)
    }

    fn has_begun(&self) -> bool {
        self.present_ms >= BEGIN_DELAY_MS
    }
}

/// The findings that this node has observed recently.
#[derive(Debug)]
pub struct Episodes {
    latest: BTreeMap<Key, Episode>,
    started_ms: i64,
    now_ms: i64,
}

impl Episodes {
    /// Begins to observe at this time.
    pub fn new(now_ms: i64) -> Self {
        Self { latest: BTreeMap::new(), started_ms: now_ms, now_ms }
    }

    /// Takes the current findings.
    pub fn observe(&mut self, now_ms: i64, findings: &[Finding]) {
        // A pause of the process or a step of the clock is no evidence of a lasting finding.
        let elapsed_ms = (now_ms - std::mem::replace(&mut self.now_ms, now_ms)).clamp(0, BEGIN_DELAY_MS / 2);
        let relevant =
            || findings.iter().filter(|it| it.severity > Severity::Info && !COVERED.contains(&it.code));
        let present: BTreeMap<_, _> = relevant().rev().flat_map(subjects).collect();
        self.latest.retain(|key, episode| {
            let may_be_unnamed = |it: &Finding| it.code == key.0 && it.count > it.objects.len() as u64;
            if !present.contains_key(key) && !relevant().any(may_be_unnamed) {
                episode.absent_since_ms.get_or_insert(now_ms);
            }
            episode.absent_since_ms.is_none_or(|since| now_ms - since < EPISODE_MAX_AGE_MS)
        });
        for (key, (is_critical, description)) in present {
            let end_delay_ms = match self.latest.get_mut(&key) {
                Some(episode) if episode.ended_ms(now_ms).is_none() => {
                    episode.present_ms += elapsed_ms;
                    episode.absent_since_ms = None;
                    if is_critical || !episode.is_critical {
                        (episode.is_critical, episode.description) = (is_critical, description);
                    }
                    continue;
                }
                Some(ended) if ended.has_begun() => (2 * ended.end_delay_ms).min(EPISODE_MAX_AGE_MS / 2),
                Some(brief) => brief.end_delay_ms,
                None => END_DELAY_MS,
            };
            self.latest.remove(&key);
            if self.latest.len() < MAX_EPISODES || !matches!(key.1, Object::Group(_)) {
                let episode = Episode {
                    began_ms: now_ms,
                    end_delay_ms,
                    is_critical,
                    description,
                    ..Episode::default()
                };
                self.latest.insert(key, episode);
            }
        }
    }
}

/// Splits a finding by node or group, with whether it is critical and a description. Partitions stay together.
fn subjects(finding: &Finding) -> Vec<(Key, (bool, String))> {
    let Finding { code, message, objects, count, severity, .. } = finding;
    let subject = |object: Object, detail: &str| {
        let description =
            if message.contains(detail) { message.clone() } else { format!("{message} ({detail})") };
        ((code.clone(), object), (*severity == Severity::Critical, description))
    };
    if objects.iter().all(|it| matches!(it.object, Object::Node(_) | Object::Group(_))) {
        return objects.iter().map(|it| subject(it.object.clone(), &it.to_string())).collect();
    }
    let named: Vec<_> = objects.iter().take(MAX_NAMED).map(ToString::to_string).collect();
    let others = count.saturating_sub(named.len() as u64);
    let others = if others > 0 { format!(" and {others} more") } else { String::new() };
    vec![subject(Object::Cluster, &(named.join(", ") + &others))]
}

#[derive(Debug)]
struct LastEvent {
    at_ms: i64,
    is_open: bool,
    is_critical: bool,
}

/// The last recorded event of each finding.
#[derive(Debug, Default)]
pub struct FindingLog(BTreeMap<Key, LastEvent>);

impl FindingLog {
    /// Takes recorded events, in any order.
    pub fn extend(&mut self, events: &[Event]) {
        for event in events {
            let Some(FindingEvent { code, phase, severity, .. }) = event.finding() else { continue };
            let key = (code.clone(), event.object.clone());
            if self.0.get(&key).is_none_or(|last| last.at_ms <= event.at_ms) {
                let (is_open, is_critical) =
                    (*phase != FindingPhase::Ended, *severity == Some(Severity::Critical));
                self.0.insert(key, LastEvent { at_ms: event.at_ms, is_open, is_critical });
            }
        }
    }

    /// Returns the events that the history lacks, which the caller must record.
    pub fn update(&mut self, episodes: &Episodes, ids: &Ids) -> Vec<Event> {
        let now_ms = episodes.now_ms;
        let mut due = Vec::new();
        for (key, episode) in
            episodes.latest.iter().filter(|(_, it)| it.has_begun() && it.ended_ms(now_ms).is_none())
        {
            let is_present = episode.absent_since_ms.is_none();
            let (phase, at_ms) = match self.0.get(key) {
                Some(last) if last.is_open && episode.is_critical && !last.is_critical => {
                    (FindingPhase::Worsened, now_ms)
                }
                Some(last) if last.is_open && now_ms - last.at_ms >= REMINDER_INTERVAL_MS => {
                    (FindingPhase::Continues, now_ms)
                }
                Some(last) if last.is_open => continue,
                // The previous leader has recorded the end of this episode.
                Some(last)
                    if episode.began_ms <= last.at_ms
                        && !(is_present && now_ms - last.at_ms > DETECTION_TIMEOUT_MS) =>
                {
                    continue;
                }
                _ => (FindingPhase::Began, episode.began_ms),
            };
            let severity = if episode.is_critical { Severity::Critical } else { Severity::Warning };
            due.push((key, at_ms, phase, Some(severity), episode.description.clone()));
        }
        for (key, _) in self.0.iter().filter(|(_, last)| last.is_open) {
            let ended_ms = match episodes.latest.get(key) {
                Some(episode) => episode.ended_ms(now_ms),
                None => (now_ms - episodes.started_ms >= DETECTION_TIMEOUT_MS).then_some(now_ms),
            };
            let Some(at_ms) = ended_ms else { continue };
            let article = if key.1 == Object::Cluster { "the " } else { "" };
            due.push((
                key,
                at_ms,
                FindingPhase::Ended,
                None,
                format!("no longer reported for {article}{}", key.1),
            ));
        }
        let event = |(key, at_ms, phase, severity, text): (&Key, i64, _, _, String)| {
            let finding = FindingEvent { code: key.0.clone(), phase, severity, is_group_ambiguous: false };
            Event {
                id: ids.next(),
                at_ms: self.0.get(key).map_or(at_ms, |last| at_ms.max(last.at_ms + 1)),
                kind: EventKind::Other,
                object: key.1.clone(),
                message: format!("{finding}: {text}"),
                detail: Some(EventDetail::Finding(finding)),
                ..Event::default()
            }
        };
        let events: Vec<Event> = due.into_iter().map(event).collect();
        self.extend(&events);
        self.0.retain(|_, last| last.is_open || now_ms - last.at_ms < EPISODE_MAX_AGE_MS);
        events
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use chronik_admin_types::v1::Affected;
    use chronik_admin_types::v1::FindingPhase::{Began, Continues, Ended, Worsened};

    use super::*;
    use crate::Entry;

    fn finding(severity: Severity, objects: &[&str]) -> Finding {
        let (count, objects) = (objects.len() as u64, objects.iter().map(|&it| it.into()).collect());
        Finding {
            code: "disk_low".into(),
            severity,
            message: "low".into(),
            objects,
            count,
            since_ms: None,
            next: None,
        }
    }

    fn warning(is_present: bool) -> Option<Finding> {
        is_present.then(|| finding(Severity::Warning, &["node 2: 9 % free"]))
    }

    /// Runs a node that starts at the first of these seconds, and is the leader from `elected` on.
    fn run(
        history: &mut Vec<Event>,
        seconds: Range<i64>,
        elected: i64,
        health: impl Fn(i64) -> Option<Finding>,
    ) {
        let (mut episodes, mut log) = (Episodes::new(seconds.start * 1000), FindingLog::default());
        log.extend(history);
        for second in seconds.step_by(2) {
            episodes.observe(second * 1000, health(second).as_slice());
            if second >= elected {
                history.extend(log.update(&episodes, &Ids::new(1, 1)));
            }
        }
    }

    fn phases(history: &[Event]) -> Vec<(i64, FindingPhase)> {
        history.iter().map(|event| (event.at_ms / 1000, event.finding().unwrap().phase)).collect()
    }

    #[test]
    fn a_finding_has_two_events_whenever_the_leader_changes() {
        for change in (0..300).step_by(2) {
            let mut history = Vec::new();
            run(&mut history, 0..change, 0, |second| warning((20..100).contains(&second)));
            // The successor polls the nodes later.
            run(&mut history, 0..600, change, |second| warning((70..150).contains(&second)));
            let messages: Vec<_> = history.iter().map(|event| event.message.as_str()).collect();
            let began = "finding disk_low began (warning): low (node 2: 9 % free)";
            assert_eq!(
                messages,
                [began, "finding disk_low ended: no longer reported for node 2"],
                "{change}"
            );
        }
    }

    #[test]
    fn groups_with_a_colon_in_their_names_are_recorded_under_these_names() {
        let groups = ["orders: eu", "orders: us"];
        let objects = groups.map(|group| Affected::group(group).with("t-0")).to_vec();
        let stuck = Finding { code: FindingCode::StuckGroups, objects, count: 2, ..warning(true).unwrap() };
        let mut history = Vec::new();
        run(&mut history, 0..100, 0, |_| Some(stuck.clone()));
        let objects: Vec<_> = history.iter().map(|event| event.object.clone()).collect();
        assert_eq!(objects, groups.map(|group| Object::Group(group.into())));

        let entry = Entry::Event(history.remove(0));
        let mut stored = serde_json::json!(entry);
        assert_eq!(serde_json::from_value::<Entry>(stored.clone()).unwrap(), entry);
        stored.as_object_mut().unwrap().remove("detail").unwrap();
        let of_older_version = serde_json::from_value::<Entry>(stored).unwrap().into_event().unwrap();
        assert!(of_older_version.finding().unwrap().is_group_ambiguous);
    }

    #[test]
    fn a_restarted_leader_waits_for_evidence() {
        let mut history = Vec::new();
        run(&mut history, 0..100, 0, |_| warning(true));
        run(&mut history, 100..500, 0, |second| warning(second > 220));
        run(&mut history, 500..900, 0, |_| None);
        assert_eq!(phases(&history), [(0, Began), (680, Ended)]);
    }

    #[test]
    fn hours_of_flapping_leave_few_events_and_a_brief_finding_none() {
        for period in [2, 20, 60, 300] {
            let mut history = Vec::new();
            run(&mut history, 0..20_000, 0, |second| warning(second / period % 2 == 0));
            assert!((1..10).contains(&history.len()), "{period}: {:?}", phases(&history));
        }
        let mut history = Vec::new();
        run(&mut history, 0..100, 0, |second| warning(second < 6));
        assert_eq!(history, []);
    }

    #[test]
    fn an_outage_without_a_leader_is_recorded_afterwards_with_its_times() {
        let mut history = Vec::new();
        run(&mut history, 0..400, 310, |second| warning((20..300).contains(&second)));
        assert_eq!(phases(&history), [(20, Began), (300, Ended)]);
    }

    #[test]
    fn partitions_share_an_event_which_worsens_once_and_is_repeated_after_days() {
        let mut history = Vec::new();
        let severity = |second| if second % 100 < 50 { Severity::Warning } else { Severity::Critical };
        let health = |second| Some(finding(severity(second), &["a-0", "a-1", "a-2", "a-3"]));
        run(&mut history, 0..400, 0, health);
        run(&mut history, 259_000..260_000, 0, health);
        assert_eq!(phases(&history), [(0, Began), (50, Worsened), (259_250, Continues)]);
        assert!(history[0].message.ends_with("(a-0, a-1, a-2 and 1 more)"));
    }
}
