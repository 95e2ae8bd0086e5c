//! Turns a record into rows of text: JSON indented, text as it is, and other bytes in hexadecimal.
//!
//! Every row has passed through `chronik_common::record_text`. The size of the result is bounded.

use chronik_admin_types::v1::{RecordBytes, RecordView};
use chronik_common::record_text::{escaped, hex, hex_dump, indented_json};
use chronik_util::units;
use serde::de::IgnoredAny;

use crate::draw::text::width;

/// The most bytes of a key or value that are shown, and the most lines.
const MAX_BYTES: usize = 256 << 10;
const MAX_LINES: usize = 20_000;
/// A larger value is not checked for JSON.
const MAX_JSON: usize = 8 << 20;
/// The most headers that are shown, and the most bytes of a header's key or value.
const MAX_HEADERS: usize = 200;
const MAX_HEADER_BYTES: usize = 1024;

/// A key or value that names a schema: a description of the schema with the data as JSON, or why it was not decoded.
pub type Decoded = Result<(String, String), String>;

/// A record, ready to be shown.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Content {
    /// Its offset.
    pub offset: i64,
    /// Its timestamp in milliseconds since 1970; negative if it has none.
    pub timestamp_ms: i64,
    key: Field,
    value: Field,
    headers: Vec<Row>,
    header_count: usize,
}

/// A row on the screen.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Row {
    /// The title of a part, and a note about it.
    Title(&'static str, String),
    /// A text, after the name of a header or of a JSON field if there is one.
    Text(String, String),
    /// A remark that is not part of the record.
    Remark(String),
}

/// A key or a value.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Field {
    /// Its format, such as `JSON`.
    format: String,
    /// Its size; `None` if it is null.
    size: Option<usize>,
    /// Its first bytes.
    bytes: RecordBytes,
    /// Its lines, unless it is binary.
    lines: Option<Vec<Row>>,
    /// Whether the lines end before the field does.
    is_cut: bool,
    /// Why its schema could not be applied.
    error: Option<String>,
}

impl Content {
    /// Prepares a record. `key` and `value` are the results of decoding them with a schema registry.
    pub fn of(record: &RecordView, key: Option<Decoded>, value: Option<Decoded>) -> Self {
        let headers = record.headers.iter().take(MAX_HEADERS).map(|header| {
            let value = header.value.as_ref().map_or("null".to_owned(), inline);
            Row::Text(format!("{}: ", inline(&header.key)), value)
        });
        Self {
            offset: record.offset,
            timestamp_ms: record.timestamp_ms,
            key: Field::of(record.key.as_ref(), key),
            value: Field::of(record.value.as_ref(), value),
            headers: headers.collect(),
            header_count: record.headers.len(),
        }
    }

    /// Returns the rows for a width. With `as_hex`, the key and the value are in hexadecimal whatever they hold.
    pub fn rows(&self, columns: usize, as_hex: bool) -> Vec<Row> {
        let mut rows = self.key.rows("key", "null", columns, as_hex);
        if self.header_count > 0 {
            rows.push(Row::Title("headers", self.header_count.to_string()));
            rows.extend(self.headers.iter().cloned());
            let more = self.header_count - self.headers.len();
            rows.extend((more > 0).then(|| Row::Remark(format!("{more} more are not shown"))));
        }
        rows.extend(self.value.rows("value", "null (tombstone)", columns, as_hex));
        rows.into_iter().flat_map(|row| wrapped(row, columns)).collect()
    }
}

impl Field {
    fn of(bytes: Option<&RecordBytes>, decoded: Option<Decoded>) -> Self {
        let Some(bytes) = bytes else { return Self::default() };
        let is_json = |text: &str| text.len() <= MAX_JSON && serde_json::from_str::<IgnoredAny>(text).is_ok();
        let (format, text, indents) = match (&decoded, bytes.as_text()) {
            (Some(Ok((schema, json))), _) => (schema.as_str(), Some(json.as_str()), true),
            (_, Some(text)) if is_json(text) => ("JSON", Some(text), true),
            (_, Some(text)) => ("text", Some(text), false),
            (_, None) => ("binary", None, false),
        };
        let lines = text.map(|text| {
            let text = &text[..text.floor_char_boundary(MAX_BYTES)];
            let plain = |line: &str| Row::Text(String::new(), safe(line));
            if indents { indented(text) } else { text.split('\n').take(MAX_LINES).map(plain).collect() }
        });
        Self {
            format: safe(format),
            size: Some(bytes.len()),
            bytes: bytes[..bytes.len().min(MAX_BYTES)].into(),
            is_cut: text.is_some_and(|text| text.len() > MAX_BYTES)
                || lines.as_ref().is_some_and(|lines| lines.len() >= MAX_LINES),
            lines,
            error: decoded.as_ref().and_then(|decoded| decoded.as_ref().err()).map(|error| safe(error)),
        }
    }

    fn rows(&self, title: &'static str, null: &str, columns: usize, as_hex: bool) -> Vec<Row> {
        let Some(size) = self.size.filter(|size| *size > 0) else {
            let remark = if self.size.is_some() { "empty" } else { null };
            return vec![Row::Title(title, String::new()), Row::Remark(remark.to_owned())];
        };
        let mut rows = vec![Row::Title(title, format!("{}, {}", self.format, units::bytes(size as u64)))];
        rows.extend(self.error.clone().map(Row::Remark));
        let is_cut = if let Some(lines) = self.lines.as_ref().filter(|_| !as_hex) {
            rows.extend(lines.iter().cloned());
            self.is_cut
        } else {
            // A line has 11 columns for the position and the gaps, and four for each byte.
            let per_line = [32, 16, 8].into_iter().find(|bytes| 11 + 4 * bytes <= columns).unwrap_or(4);
            rows.extend(hex_dump(&self.bytes, per_line).map(|line| Row::Text(String::new(), line)));
            self.bytes.len() < size
        };
        rows.extend(
            is_cut.then(|| Row::Remark("the rest is not shown; y copies a command that prints it".into())),
        );
        rows
    }
}

fn safe(text: &str) -> String {
    escaped(text.as_bytes()).into_owned()
}

/// Renders the key or the value of a header in one line.
fn inline(bytes: &RecordBytes) -> String {
    let text = match bytes.as_text() {
        Some(text) => safe(&text[..text.floor_char_boundary(MAX_HEADER_BYTES)]),
        None => format!("0x{}", hex(&bytes[..bytes.len().min(MAX_HEADER_BYTES)])),
    };
    if bytes.len() > MAX_HEADER_BYTES {
        format!("{text}… ({})", units::bytes(bytes.len() as u64))
    } else {
        text
    }
}

fn indented(json: &str) -> Vec<Row> {
    indented_json(json, MAX_LINES).iter().map(|(name, text)| Row::Text(safe(name), safe(text))).collect()
}

/// Breaks a row at the right edge. No character is dropped.
fn wrapped(row: Row, columns: usize) -> Vec<Row> {
    match row {
        Row::Title(..) => vec![row],
        Row::Remark(text) => {
            chronik_util::screen::broken(&text, columns).into_iter().map(Row::Remark).collect()
        }
        Row::Text(name, text) => {
            let mut rows = Vec::new();
            let (mut parts, mut used) = ([String::new(), String::new()], 0);
            for (part, letter) in
                name.chars().map(|letter| (0, letter)).chain(text.chars().map(|letter| (1, letter)))
            {
                let needed = width(letter.encode_utf8(&mut [0; 4]));
                if used + needed > columns && used > 0 {
                    let [name, text] = std::mem::take(&mut parts);
                    rows.push(Row::Text(name, text));
                    used = 0;
                }
                parts[part].push(letter);
                used += needed;
            }
            let [name, text] = parts;
            rows.push(Row::Text(name, text));
            rows
        }
    }
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::RecordHeader;
    use proptest::prelude::*;

    use super::*;

    fn texts(rows: Vec<Row>) -> Vec<String> {
        let text = |row| match row {
            Row::Title(title, note) => format!("{title} {note}"),
            Row::Text(name, text) => name + &text,
            Row::Remark(text) => text,
        };
        rows.into_iter().map(text).collect()
    }

    fn value(bytes: &[u8], columns: usize) -> Vec<String> {
        let record = RecordView { value: Some(bytes.into()), ..RecordView::default() };
        texts(Content::of(&record, None, None).rows(columns, false)).split_off(2)
    }

    #[test]
    fn json_is_indented_and_otherwise_unchanged() {
        let json = br#"{"z": 1.10, "a":[{}, [ ],12345678901234567890123], "s\\":"a, \"b\": {"}"#;
        let expected = r#"{
  "z": 1.10,
  "a": [
    {},
    [],
    12345678901234567890123
  ],
  "s\\": "a, \"b\": {"
}"#;
        assert_eq!(value(json, 80)[1..].join("\n"), expected);
    }

    #[test]
    fn text_is_wrapped_by_its_width_and_binary_is_hexadecimal() {
        assert_eq!(value("東京東京 a\nb".as_bytes(), 5), ["value text, 16 B", "東京", "東京 ", "a", "b"]);
        assert_eq!(value(b"\x1b[2J", 30), ["value binary, 4 B", "00000000  1b 5b 32 4a  .[2J"]);
    }

    #[test]
    fn a_large_or_deep_value_is_cut_and_says_so() {
        let deep = ["[".repeat(100_000), "]".repeat(100_000)].concat();
        for bytes in
            [deep.into_bytes(), vec![b'\n'; 1 << 20], vec![0; 1 << 20], "é".repeat(1 << 20).into_bytes()]
        {
            let rows = value(&bytes, 80);
            assert!(rows.len() <= MAX_LINES + 2 && rows[rows.len() - 1].starts_with("the rest is not shown"));
        }
    }

    proptest! {
        #[test]
        fn no_row_has_a_control_character_or_is_too_wide(
            bytes in prop_oneof![
                any::<Vec<u8>>(),
                "[\t\r\n\u{80}-\u{9f}\u{202e}a東]*".prop_map(String::into_bytes),
                "[\u{7f}-\u{9f}\u{202e}a]*".prop_map(|text| format!("{{\"{text}\":\"{text}\"}}").into_bytes()),
            ],
            as_hex: bool,
        ) {
            let bytes = RecordBytes(bytes);
            let headers = vec![RecordHeader { key: bytes.clone(), value: Some(bytes.clone()) }];
            let record = RecordView { key: Some(bytes.clone()), value: Some(bytes), headers, ..RecordView::default() };
            for row in texts(Content::of(&record, None, None).rows(38, as_hex)) {
                prop_assert!(width(&row) <= 38 && !row.contains(|c: char| c.is_control() || c == '\u{202e}'), "{row:?}");
            }
        }
    }
}
