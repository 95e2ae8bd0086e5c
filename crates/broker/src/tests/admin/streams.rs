//! The streams of events and of dashboards.

use chronik_cluster::now_ms;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::{KEY, Served, TIMEOUT, texts, until};

const EVENTS: &str = "/admin/v1/events";
const WATCH: &str = "/admin/v1/watch";

/// A stream, read message by message.
struct Reader(BufReader<TcpStream>);

/// A server-sent event. A keep-alive has only an id.
#[derive(Default)]
struct Message {
    name: String,
    id: String,
    data: Value,
}

impl Reader {
    async fn open(served: &Served, path: &str) -> Self {
        Self::open_with(served, path, &[("x-api-key", KEY)]).await
    }

    async fn resume(served: &Served, id: &str) -> Self {
        Self::open_with(served, EVENTS, &[("x-api-key", KEY), ("last-event-id", id)]).await
    }

    async fn open_with(served: &Served, path: &str, headers: &[(&str, &str)]) -> Self {
        let mut reader = Self(BufReader::new(served.begin("GET", path, headers, "").await));
        let head = reader.read_until("\r\n\r\n").await;
        assert!(head.contains("200 OK") && head.contains("text/event-stream"), "{head}");
        assert!(head.contains("x-accel-buffering: no"), "{head}");
        reader
    }

    async fn read_until(&mut self, end: &str) -> String {
        let mut text = String::new();
        while !text.ends_with(end) {
            let read = timeout(TIMEOUT, self.0.read_line(&mut text)).await.unwrap().unwrap();
            assert_ne!(read, 0, "the stream ended after {text:?}");
        }
        text
    }

    /// The next message. The lines with the sizes of chunks are skipped.
    async fn next(&mut self) -> Message {
        let mut message = Message::default();
        for line in self.read_until("\n\n").await.lines() {
            match line.split_once(": ") {
                Some(("event", name)) => name.clone_into(&mut message.name),
                Some(("id", id)) => id.clone_into(&mut message.id),
                Some(("data", data)) => message.data = serde_json::from_str(data).unwrap(),
                _ => {}
            }
        }
        message
    }

    /// Skips messages up to the first that is wanted.
    async fn find(&mut self, is_wanted: impl Fn(&Message) -> bool) -> Message {
        let search = async {
            loop {
                let message = self.next().await;
                if is_wanted(&message) {
                    return message;
                }
            }
        };
        timeout(TIMEOUT, search).await.unwrap()
    }

    /// The next event that the test has recorded. The node records events of its own too.
    async fn next_event(&mut self) -> Message {
        self.find(|it| it.name == "event" && it.data["object"].as_str().unwrap().starts_with("orders-")).await
    }

    /// Waits for the first keep-alive, and returns its id. The stream has every event after it.
    async fn started(&mut self) -> String {
        self.find(|it| it.name.is_empty()).await.id
    }
}

/// Records an event, and waits until it is in the history's topic.
async fn store_event(served: &Served, partition: &str) {
    served.record_event(partition);
    until("the event is stored", async || served.node().history.recorder.waiting(1).is_empty()).await;
}

#[tokio::test]
async fn events_are_streamed_as_they_happen_and_resumed_where_they_broke_off() {
    let served = Served::start("").await;
    store_event(&served, "orders-0").await;
    let mut reader = Reader::open(&served, EVENTS).await;
    let mut id = reader.started().await;
    store_event(&served, "orders-1").await;
    assert_eq!(reader.next_event().await.data["object"], "orders-1");
    drop(reader);
    store_event(&served, "orders-2").await;
    for expected in ["orders-1", "orders-2"] {
        let event = Reader::resume(&served, &id).await.next_event().await;
        assert_eq!(event.data["object"], expected);
        id = event.id;
    }
}

#[tokio::test]
async fn an_unknown_position_gets_resync_and_all_known_events() {
    let served = Served::start("").await;
    store_event(&served, "orders-0").await;
    let mut reader = Reader::resume(&served, "another-7").await;
    assert_eq!(reader.next().await.name, "resync");
    assert_eq!(reader.next_event().await.data["object"], "orders-0");
}

#[tokio::test]
async fn a_dashboard_gets_everything_then_the_past_once_and_the_changes() {
    let served = Served::start_with_orders("").await;
    let mut reader = Reader::open(&served, WATCH).await;
    let Message { name, data, .. } = reader.next().await;
    assert_eq!(name, "snapshot");
    assert_eq!(texts(&data["partitions"], "topic").iter().filter(|topic| **topic == "orders").count(), 3);
    assert!(data["health"]["since_ms"].is_i64(), "{}", data["health"]);
    let past = reader.find(|it| it.name != "delta").await;
    assert!(past.name == "past" && past.data["verdicts"].is_array(), "{}", past.name);

    assert_eq!(served.post("/admin/v1/topics", r#"{"topic": "carts"}"#).await.status, 201);
    let changed =
        reader.find(|it| it.name == "past" || it.data["partitions"].to_string().contains("carts")).await;
    assert_eq!(changed.name, "delta");
}

#[tokio::test]
async fn a_further_dashboard_gets_the_state_of_the_others_without_waiting_for_the_next_one() {
    let served = Served::start("").await;
    let mut first = Reader::open(&served, WATCH).await;
    assert_eq!(first.next().await.name, "snapshot");
    // A refresh can fall between the opening and the first message, so one attempt proves nothing.
    super::until("a dashboard gets a state from before its opening", async || {
        let mut further = Reader::open(&served, WATCH).await;
        let opened_ms = now_ms();
        let Message { name, data, .. } = further.next().await;
        assert_eq!(name, "snapshot");
        data["taken_at_ms"].as_i64().unwrap() <= opened_ms
    })
    .await;
}

#[tokio::test]
async fn a_stream_ends_with_the_key_that_it_was_opened_by() {
    let served = Served::start("").await;
    let key = served.key_for("read").await;
    let mut reader = Reader::open_with(&served, EVENTS, &[("x-api-key", &key.secret)]).await;
    reader.started().await;
    served.record_event("orders-0");
    reader.next_event().await;
    assert_eq!(served.send("DELETE", &format!("/admin/v1/keys/{}", key.id), "").await.status, 200);
    served.record_event("orders-1");
    let mut rest = String::new();
    timeout(TIMEOUT, reader.0.read_to_string(&mut rest)).await.unwrap().unwrap();
    assert!(!rest.contains("orders-1"), "{rest}");
}

#[tokio::test]
async fn streams_are_counted() {
    let served = Served::start("").await;
    let mut readers = Vec::new();
    for _ in 0..64 {
        readers.push(Reader::open(&served, EVENTS).await);
    }
    served.get(EVENTS).await.assert_problem(503, "too_many_streams");
}

#[tokio::test]
async fn a_connection_with_a_valid_key_is_never_evicted() {
    const MAX_CONNECTIONS: usize = 128;
    let served = Served::start("").await;
    let mut reader = Reader::open(&served, EVENTS).await;
    reader.started().await;
    let mut idle = Vec::new();
    for _ in 0..MAX_CONNECTIONS + 8 {
        idle.push(served.connect().await);
    }
    assert_eq!(served.get("/admin/status").await.status, 200);
    served.record_event("orders-0");
    assert_eq!(reader.next_event().await.data["object"], "orders-0");
}
