//! Finds the records of `topic produce` that are older than the topic's retention. Pure.

use chronik_admin_types::v1::TopicConfigEntry;
use chronik_log::write_time;
use chronik_util::units::duration;

use super::writer::Chunk;

/// The age, by their own timestamps, at which a topic deletes records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Retention {
    ms: u64,
}

impl Retention {
    /// Returns `None` if the producer's timestamps cannot make records of a topic with these settings expire.
    pub(crate) fn of(config: &[TopicConfigEntry]) -> Option<Self> {
        let value =
            |name: &str| config.iter().find(|entry| entry.name == name).map(|entry| entry.value.as_str());
        let deletes = value("cleanup.policy")?.split(',').any(|policy| policy.trim() == "delete");
        let ms = value("retention.ms")?.parse().ok()?;
        (deletes && value("message.timestamp.type") != Some("LogAppendTime")).then_some(Self { ms })
    }

    /// The lines of a chunk whose records have expired. A record without a [`write_time`] ages from its arrival.
    pub(crate) fn expired_lines(self, chunk: &Chunk, now_ms: i64) -> Vec<u64> {
        let expired = 0..now_ms.saturating_sub_unsigned(self.ms);
        let records = chunk.values().flat_map(|(lines, records)| lines.iter().zip(records));
        records
            .filter(|(_, record)| {
                record.timestamp_ms.and_then(write_time).is_some_and(|ms| expired.contains(&ms))
            })
            .map(|(line, _)| *line)
            .collect()
    }

    pub(crate) fn describe(self, line: u64) -> String {
        let readable =
            if self.ms < 1000 { String::new() } else { format!(" ({})", duration(self.ms / 1000)) };
        format!(
            "the record of line {line} has already expired: it is older than retention.ms={}{readable}, so the \
             next retention check may delete it. Raise the topic's retention.ms, or remove timestamp_ms from the lines",
            self.ms
        )
    }
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::NewRecord;

    use super::*;

    fn retention(policy: &str, ms: &str, timestamps: &str) -> Option<Retention> {
        let config =
            [("cleanup.policy", policy), ("retention.ms", ms), ("message.timestamp.type", timestamps)];
        Retention::of(&config.map(|(name, value)| TopicConfigEntry {
            name: name.into(),
            value: value.into(),
            origin: "topic".into(),
        }))
    }

    #[test]
    fn only_topics_that_delete_by_the_producers_timestamps_count() {
        assert_eq!(retention("compact, delete", "5", "CreateTime"), Some(Retention { ms: 5 }));
        assert_eq!(retention("compact", "5", "CreateTime"), None);
        assert_eq!(retention("delete", "-1", "CreateTime"), None);
        assert_eq!(retention("delete", "5", "LogAppendTime"), None);
    }

    #[test]
    fn a_record_has_expired_if_its_timestamp_is_older_than_the_retention() {
        let timestamps = [None, Some(-1), Some(0), Some(899), Some(900), Some(i64::MAX)];
        let records = timestamps.map(|timestamp_ms| NewRecord { timestamp_ms, ..NewRecord::default() });
        let chunk = Chunk::from([(0, ((1..=6).collect(), records.to_vec()))]);
        assert_eq!(Retention { ms: 100 }.expired_lines(&chunk, 1000), [3, 4]);
        assert!(Retention { ms: u64::MAX }.expired_lines(&chunk, 1000).is_empty());
    }

    #[test]
    fn a_record_with_a_timestamp_in_seconds_has_not_expired() {
        let record = NewRecord { timestamp_ms: Some(1_800_000_000), ..NewRecord::default() };
        let chunk = Chunk::from([(0, (vec![1], vec![record]))]);
        assert!(Retention { ms: 100 }.expired_lines(&chunk, 1_800_000_000_000).is_empty());
    }
}
