//! Derives the name of an application from a client id.

/// Kafka Streams appends these to the id of its instance.
const STREAMS_THREADS: [&str; 3] = ["-StreamThread-", "-StateUpdater-", "-GlobalStreamThread"];
const STREAMS_ADMIN: &str = "-admin";
const UUID_LENGTH: usize = 36;

/// Returns a client id without the parts that libraries generate: the names of Streams threads, a UUID and a final number.
/// `producer-7` becomes `producer`, and `totals-UUID-StreamThread-1-consumer` becomes `totals`.
pub fn stem(client_id: &str) -> &str {
    let thread = STREAMS_THREADS.iter().find_map(|marker| client_id.split_once(marker)).map(|(head, _)| head);
    let instance = thread.or_else(|| client_id.strip_suffix(STREAMS_ADMIN)).unwrap_or(client_id);
    let stem = without_uuid(instance).or_else(|| without_number(instance)).unwrap_or(instance);
    if stem.is_empty() { client_id } else { stem }
}

/// Whether Kafka Streams has generated this id for one of its threads.
pub fn is_streams_thread(client_id: &str) -> bool {
    STREAMS_THREADS.iter().any(|marker| client_id.contains(marker))
}

fn without_uuid(id: &str) -> Option<&str> {
    let (head, tail) = id.split_at_checked(id.len().checked_sub(UUID_LENGTH)?)?;
    uuid::Uuid::try_parse(tail).ok().and(head.strip_suffix('-'))
}

fn without_number(id: &str) -> Option<&str> {
    let (head, tail) = id.rsplit_once(['-', '_', '#'])?;
    (!tail.is_empty() && tail.bytes().all(|byte| byte.is_ascii_digit())).then_some(head)
}

#[cfg(test)]
mod tests {
    use super::stem;

    #[test]
    fn generated_parts_are_removed() {
        let instance = "totals-5f0c1e9a-77b2-4c1d-9e3a-b6d2f08a41ce";
        for suffix in [
            "-admin",
            "-StateUpdater-12-restore-consumer",
            "-StreamThread-2-producer",
            "-GlobalStreamThread-global-consumer",
        ] {
            assert_eq!(stem(&format!("{instance}{suffix}")), "totals");
        }
        assert_eq!(stem("producer-7"), "producer");
        assert_eq!(stem("consumer-billing-v2-13"), "consumer-billing-v2");
        for id in ["rdkafka", "kafka-python-3.0.12", "", "-1", "a-", "ääääääääääääääääääääää1"]
        {
            assert_eq!(stem(id), id);
        }
    }
}
