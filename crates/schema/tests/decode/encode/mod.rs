//! Encoding: the decoder must return the JSON that the encoder was given. `tests/cluster/test_encoding.py` reads the records
//! with Confluent's deserializers.
#![expect(clippy::panic, reason = "test helpers")]

mod avro;
mod edits;
mod protobuf;

use chronik_log::RecordHeader;
use chronik_schema::{
    Content, Draft, Encoder, Field, MessageChoice, ProtoFiles, SchemaChoice, SchemaId, SetupError,
};
use serde_json::{Value, json};

use crate::Mock;

/// The topic `t`, whose keys and values have schema 1.
struct Topic {
    mock: Mock,
    encoder: Encoder,
}

impl Topic {
    async fn new(mut response: Value, message: Option<&str>) -> Self {
        response["id"] = 1.into();
        let mock = Mock::serving(response);
        let choice = |name: &str| MessageChoice { topic: None, field: Field::Value, name: name.into() };
        let files = message.map(|name| ProtoFiles { messages: vec![choice(name)], ..ProtoFiles::default() });
        let encoder =
            Encoder::new(Some(mock.config.clone().into()), files, "t", Default::default()).await.unwrap();
        Self { mock, encoder }
    }

    async fn avro(schema: Value) -> Self {
        Self::new(json!({"schema": schema.to_string()}), None).await
    }

    async fn protobuf(text: &str, message: Option<&str>) -> Self {
        Self::new(json!({"schemaType": "PROTOBUF", "schema": text}), message).await
    }

    async fn json(schema: Value) -> Self {
        Self::new(json!({"schemaType": "JSON", "schema": schema.to_string()}), None).await
    }

    /// Returns what follows the schema id.
    async fn payload(&self, json: &str) -> Vec<u8> {
        let bytes = encode(&self.encoder, Field::Value, Content::Text(json.into()), &[]).await;
        bytes
            .unwrap_or_else(|error| panic!("{json:.200}: {error}"))
            .strip_prefix(b"\0\0\0\0\x01")
            .unwrap()
            .to_vec()
    }

    async fn turns(&self, json: &str, into: &str) {
        assert_eq!(self.mock.decode(1, &self.payload(json).await).await, into);
    }

    async fn keeps(&self, json: &str) {
        self.turns(json, json).await;
    }

    async fn rejects(&self, json: &str, reason: &str) {
        let result = encode(&self.encoder, Field::Value, Content::Text(json.into()), &[]).await;
        let error = result.err().unwrap_or_else(|| panic!("{json:.200} was accepted"));
        assert!(error.contains(reason) && !error.contains("secret"), "{json:.200}: {error}");
    }
}

async fn encode(
    encoder: &Encoder,
    field: Field,
    content: Content,
    headers: &[RecordHeader],
) -> Result<Vec<u8>, String> {
    encoder.encode(&[Draft { field, content: &content, headers }]).await.remove(0)
}

async fn with_choice(mock: &Mock, choice: SchemaChoice) -> Result<Encoder, SetupError> {
    Encoder::new(Some(mock.config.clone().into()), None, "t", [SchemaChoice::default(), choice]).await
}

const NO_SUBJECT: &str = r#"{"error_code": 40401}"#;

#[tokio::test]
async fn the_latest_version_is_the_default_and_a_choice_overrides_it() {
    let mock = Mock::new(|path| match path.split('?').next().unwrap() {
        "/subjects/t-value/versions/latest" => (200, r#"{"id": 2}"#.into()),
        "/subjects/t-value/versions/1" => (200, r#"{"id": 1}"#.into()),
        "/subjects/other/versions/latest" => (200, r#"{"id": 3}"#.into()),
        "/schemas/ids/1" | "/schemas/ids/2" | "/schemas/ids/3" => {
            (200, json!({"schema": "\"int\""}).to_string())
        }
        path if path.starts_with("/schemas/guids/") => (200, json!({"schema": "\"int\""}).to_string()),
        _ => (404, NO_SUBJECT.into()),
    });
    let choice =
        |subject: Option<&str>, version, id| SchemaChoice { subject: subject.map(String::from), version, id };
    let guid = "ffffffff-ffff-ffff-ffff-ffffffffffff".parse().ok();
    for (choice, prefix) in [
        (choice(None, None, None), vec![0, 0, 0, 0, 2]),
        (choice(None, Some(1), None), vec![0, 0, 0, 0, 1]),
        (choice(Some("other"), None, None), vec![0, 0, 0, 0, 3]),
        (choice(None, None, Some(SchemaId::Number(3))), vec![0, 0, 0, 0, 3]),
        (choice(None, None, guid), [&[1][..], &[0xff; 16]].concat()),
    ] {
        let encoder = with_choice(&mock, choice).await.unwrap();
        assert!(encoder.has_schema(Field::Value) && !encoder.has_schema(Field::Key));
        assert_eq!(
            encode(&encoder, Field::Value, Content::Text("1".into()), &[]).await.unwrap(),
            [prefix, vec![2]].concat()
        );
    }
    for (choice, expected) in [
        (choice(Some("typo"), None, None), "has no subject typo"),
        (choice(None, Some(9), None), "has no version 9 of subject t-value"),
        (choice(None, None, Some(SchemaId::Number(9))), "has no schema 9"),
    ] {
        assert!(
            matches!(with_choice(&mock, choice).await, Err(SetupError::Usage(text)) if text.contains(expected))
        );
    }
}

#[tokio::test]
async fn only_the_registrys_own_error_shows_that_a_topic_has_no_schema() {
    let absent = Mock::new(|_| (404, NO_SUBJECT.into()));
    assert!(!with_choice(&absent, SchemaChoice::default()).await.unwrap().has_schema(Field::Value));
    for (status, body) in [
        (404, "Not Found"),
        (404, r#"{"error_code": 404}"#),
        (401, ""),
        (403, ""),
        (500, ""),
        (302, ""),
        (200, "{}"),
    ] {
        let mock = Mock::new(move |_| (status, body.into()));
        assert!(
            matches!(with_choice(&mock, SchemaChoice::default()).await, Err(SetupError::Registry(_))),
            "{status} {body}"
        );
    }
}

#[tokio::test]
async fn a_call_ends_at_an_error_or_after_much_output() {
    let large = json!({"name": "text", "type": "string", "default": "x".repeat(1 << 20)});
    let topic = Topic::avro(json!({"type": "record", "name": "R", "fields": [large]})).await;
    let outcomes = async |lines: &[&str]| {
        let contents: Vec<_> = lines.iter().map(|line| Content::Text((*line).into())).collect();
        let drafts: Vec<_> =
            contents.iter().map(|content| Draft { field: Field::Value, content, headers: &[] }).collect();
        topic.encoder.encode(&drafts).await.iter().map(Result::is_ok).collect::<Vec<_>>()
    };
    assert_eq!(outcomes(&[r#"{"text":""}"#; 100]).await, [true; 100]);
    let requests = topic.mock.requests();
    assert_eq!(outcomes(&["{}", "7", "{}"]).await, [true, false]);
    assert_eq!(outcomes(&["{}"; 100]).await, [true; 4]);
    assert_eq!(topic.mock.requests(), requests);
}

#[tokio::test]
async fn json_is_validated_and_keeps_its_digits() {
    let id = json!({"type": "integer", "minimum": 1});
    let topic = Topic::json(
        json!({"properties": {"id": id}, "required": ["id"], "additionalProperties": {"type": "number"}}),
    )
    .await;
    let payload =
        topic.payload(r#" {"z": 0.10000000000000000001, "id": 123456789012345678901234567890} "#).await;
    assert_eq!(payload, br#"{"z":0.10000000000000000001,"id":123456789012345678901234567890}"#);
    topic.rejects(r#"{"id": "secret"}"#, "does not fit JSON schema 1: id must be of type integer").await;
    topic.rejects("{}", r#"lacks the required property "id""#).await;
    topic.rejects(r#"{"id": 1, "z": 1e999}"#, "beyond the range of a double").await;
}

#[tokio::test]
async fn a_json_schema_has_its_references() {
    let mock = Mock::new(|path| {
        let reference = json!({"name": "id.json", "subject": "id", "version": 1});
        let (schema, references) = if path.starts_with("/subjects/id/") {
            (r#"{"type": "integer"}"#, vec![])
        } else {
            (r#"{"$ref": "id.json"}"#, vec![reference])
        };
        (200, json!({"id": 1, "subject": "t-value", "schemaType": "JSON", "schema": schema, "references": references}).to_string())
    });
    let topic = Topic { encoder: with_choice(&mock, SchemaChoice::default()).await.unwrap(), mock };
    topic.keeps("7").await;
    topic.rejects("true", "must be of type integer").await;
}

#[tokio::test]
async fn the_input_is_checked_and_limited() {
    let topic = Topic::json(json!({})).await;
    let nested = |depth| "[".repeat(depth) + &"]".repeat(depth);
    topic.keeps(&nested(64)).await;
    let text = |bytes: usize| format!("\"{}\"", "x".repeat(bytes - 2));
    assert_eq!(topic.payload(&text(4 << 20)).await.len(), 4 << 20);
    for (json, reason) in [
        ("secret".into(), "it is not JSON (column 1); write JSON"),
        (" ".into(), "--empty-as-null"),
        ("1 2".into(), "it is not JSON"),
        (r#"{"a": [{"b": "secret", "\u0062": 2}]}"#.into(), "the field a[0].b occurs twice"),
        (r#"{"\u001b": "\ud800"}"#.into(), r"the field \u001b has half of a surrogate pair"),
        (nested(65), "more than 64 levels"),
        (nested(100_000), "more than 64 levels"),
        (text((4 << 20) + 1), "larger than 4 MiB"),
        (text((32 << 20) + 1), "larger than 32 MiB"),
        (format!("[{}0]", "0,".repeat((1 << 20) - 1)), "more than 1048576 values"),
    ] {
        topic.rejects(&json, reason).await;
    }
}
