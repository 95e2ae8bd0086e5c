//! Renders one record as text, hexadecimal digits, JSON or by a format string.
//!
//! Must never: leave a record's control characters in the result, unless `--raw` is given and standard output is no
//! terminal.

use std::borrow::Cow;

use anyhow::{Result, anyhow, bail};
use chronik_admin_types::v1::{RecordBytes, RecordView};
use chronik_common::admin::command::{CommandError, Output};
use chronik_common::record_text::{escaped, hex};
use chronik_util::screen::visible;
use clap::Args;
use jiff::Timestamp;
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};

use super::checksum;
use super::decode::{Part, Parts};
use crate::support::proto_files::ProtoArgs;
use crate::support::schema_registry::RegistrySettings;

/// How records are printed.
#[derive(Debug, Clone, Default, Args)]
pub struct PrintArgs {
    /// How to print a record: text, value, hex, json, or a format string [default: text]
    ///
    /// text prints partition:offset, time (UTC), key, value and headers; hex does so with hexadecimal digits; value
    /// prints only the value. json, like -o json, prints one object per line, which "topic produce --format json"
    /// writes back byte for byte.
    ///
    /// A format string has kcat's placeholders: %t topic, %p partition, %o offset, %T timestamp in milliseconds, %k key,
    /// %s value, %K and %S their lengths (-1 for null), %h headers, and also %d time (UTC), %%, \n, \r, \t and \\.
    #[arg(long, value_name = "FORMAT", value_parser = Format::parse)]
    pub format: Option<Format>,

    /// Do not escape control characters and invalid UTF-8; standard output must not be a terminal
    #[arg(long)]
    pub raw: bool,

    /// Do not decode keys and values with the schema registry; --raw and hex never do
    #[arg(long, conflicts_with = "proto")]
    pub no_decode: bool,

    /// The schema registry.
    #[command(flatten)]
    pub registry: Box<RegistrySettings>,

    /// Local Protobuf schemas.
    #[command(flatten)]
    pub proto: Box<ProtoArgs>,
}

/// The value of `--format`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Format {
    /// Position, time, key, value and headers in one line.
    Text,
    /// The same with hexadecimal digits.
    Hex,
    /// One JSON object in one line.
    Json,
    /// A format string.
    Template(Vec<Piece>),
}

/// A part of a format string.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Piece {
    /// A character that is printed as it is.
    Literal(char),
    /// The letter of a placeholder.
    Placeholder(char),
}

const PLACEHOLDERS: &str = "tpoTdksKSh";
/// Begins the remark that follows a decoded key or value in a line of text.
const DECODED: &str = "(decoded: ";

impl Format {
    fn parse(text: &str) -> Result<Self> {
        match text.to_ascii_lowercase().as_str() {
            "text" => Ok(Self::Text),
            "hex" => Ok(Self::Hex),
            "json" => Ok(Self::Json),
            "value" => Self::template("%s\n"),
            _ if text.contains('%') => Self::template(text),
            _ => Err(anyhow!(r"use text, value, hex, json, or a format string such as '%p %o %k %s\n'")),
        }
    }

    fn template(text: &str) -> Result<Self> {
        let (mut letters, mut pieces) = (text.chars(), Vec::new());
        while let Some(letter) = letters.next() {
            let next = if matches!(letter, '%' | '\\') { letters.next() } else { None };
            pieces.push(match (letter, next) {
                ('%', Some(name)) if PLACEHOLDERS.contains(name) => Piece::Placeholder(name),
                ('%', Some('%')) | ('\\', Some('\\')) => Piece::Literal(letter),
                ('\\', Some('n')) => Piece::Literal('\n'),
                ('\\', Some('r')) => Piece::Literal('\r'),
                ('\\', Some('t')) => Piece::Literal('\t'),
                ('%' | '\\', _) => {
                    let found: String = [letter].into_iter().chain(next).collect();
                    bail!(
                        r"{} is unknown; use %t %p %o %T %d %k %s %K %S %h %% \n \r \t \\",
                        visible(&found)
                    );
                }
                _ => Piece::Literal(letter),
            });
        }
        Ok(Self::Template(pieces))
    }
}

/// A record as a line of JSON.
#[derive(Serialize)]
struct JsonLine<'a> {
    topic: &'a str,
    #[serde(flatten)]
    record: &'a RecordView,
    /// The partition of a key depends on it, so `topic produce` needs it to copy the record.
    #[serde(skip_serializing_if = "Option::is_none")]
    partition_count: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key_decoded: Option<Box<RawValue>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key_decoded_checksum: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value_decoded: Option<Box<RawValue>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value_decoded_checksum: Option<String>,
}

/// Renders the records of one topic.
pub(super) struct Printer {
    topic: String,
    format: Format,
    raw: bool,
    /// The number of the topic's partitions, once it is known.
    pub partition_count: Option<i32>,
}

impl Printer {
    pub(super) fn new(
        args: &PrintArgs,
        output: Output,
        topic: &str,
        is_terminal: bool,
    ) -> Result<Self, CommandError> {
        let usage = |text: &str| Err(CommandError::Usage(text.into()));
        let format = match (output, args.format.clone()) {
            (Output::Table | Output::Wide, format) => format.unwrap_or(Format::Text),
            (Output::Json | Output::Yaml, None | Some(Format::Json)) => Format::Json,
            (Output::Name, None) => {
                Format::template("%t-%p:%o\n").map_err(|error| CommandError::Internal(error.to_string()))?
            }
            _ => return usage("--format and --output both choose the format; pass only one of them"),
        };
        if args.raw && is_terminal {
            return usage(
                "--raw would let records control the terminal; redirect standard output to a file or a pipe",
            );
        }
        if args.raw && matches!(format, Format::Json | Format::Hex) {
            return usage("--raw has no effect on json and hex, which keep every byte; remove it");
        }
        Ok(Self { topic: topic.to_owned(), format, raw: args.raw, partition_count: None })
    }

    /// Whether this format shows decoded keys and values.
    pub(super) fn decodes(&self) -> bool {
        !self.raw && self.format != Format::Hex
    }

    /// Whether this format says why a key or value is not decoded.
    pub(super) fn shows_reasons(&self) -> bool {
        matches!(self.format, Format::Text | Format::Json)
    }

    /// Appends a record to `out`.
    pub(super) fn print(
        &self,
        record: &RecordView,
        decoded: &Parts,
        out: &mut Vec<u8>,
    ) -> Result<(), CommandError> {
        match &self.format {
            Format::Text | Format::Hex => self.line(record, decoded, out),
            Format::Json => {
                let json =
                    self.json(record, decoded).map_err(|error| CommandError::Internal(error.to_string()))?;
                // JSON escapes some of the characters that a terminal obeys, but not all.
                out.extend(visible(&json).as_bytes());
                out.push(b'\n');
            }
            Format::Template(pieces) => {
                for piece in pieces {
                    self.piece(*piece, record, decoded, out);
                }
            }
        }
        Ok(())
    }

    fn json(&self, record: &RecordView, decoded: &Parts) -> serde_json::Result<String> {
        let key_decoded = decoded.key.as_ref().map(to_raw_value).transpose()?;
        let value_decoded = decoded.value.as_ref().map(to_raw_value).transpose()?;
        serde_json::to_string(&JsonLine {
            topic: &self.topic,
            record,
            partition_count: self.partition_count.filter(|_| record.key.is_some()),
            key_decoded_checksum: key_decoded.as_deref().map(checksum::of),
            value_decoded_checksum: value_decoded.as_deref().map(checksum::of),
            key_decoded,
            value_decoded,
        })
    }

    fn line(&self, record: &RecordView, decoded: &Parts, out: &mut Vec<u8>) {
        out.extend(
            format!("{}:{}  {}", record.partition, record.offset, time(record.timestamp_ms)).as_bytes(),
        );
        for (part, decoded) in [(&record.key, &decoded.key), (&record.value, &decoded.value)] {
            out.extend(b"  ");
            match part {
                None => out.extend(b"(null)"),
                Some(bytes) if bytes.is_empty() && decoded.is_none() => out.extend(b"(empty)"),
                Some(_) => self.part(part.as_ref(), decoded.as_ref(), out),
            }
            match decoded {
                Some(Part::Decoded(found)) => {
                    let warning = found.warning.as_ref().map_or_default(|text| format!("; warning: {text}"));
                    out.extend(format!(" {DECODED}{}{warning})", found.schema_label()).as_bytes());
                }
                Some(Part::Undecoded(failure)) => {
                    out.extend(format!(" (not decoded: {})", failure.error).as_bytes());
                }
                None if self.format == Format::Text && part.as_deref().is_some_and(looks_decoded) => {
                    out.extend(b" (plain text)");
                }
                None => {}
            }
        }
        if !record.headers.is_empty() {
            out.extend(b"  [");
            self.headers(record, out);
            out.push(b']');
        }
        out.push(b'\n');
    }

    fn piece(&self, piece: Piece, record: &RecordView, decoded: &Parts, out: &mut Vec<u8>) {
        let length = |part: Option<&RecordBytes>| part.map_or("-1".into(), |bytes| bytes.len().to_string());
        let text = match piece {
            Piece::Literal(letter) => return out.extend(letter.encode_utf8(&mut [0; 4]).as_bytes()),
            Piece::Placeholder('k') => return self.part(record.key.as_ref(), decoded.key.as_ref(), out),
            Piece::Placeholder('s') => return self.part(record.value.as_ref(), decoded.value.as_ref(), out),
            Piece::Placeholder('h') => return self.headers(record, out),
            Piece::Placeholder('K') => length(record.key.as_ref()),
            Piece::Placeholder('S') => length(record.value.as_ref()),
            Piece::Placeholder('p') => record.partition.to_string(),
            Piece::Placeholder('o') => record.offset.to_string(),
            Piece::Placeholder('T') => record.timestamp_ms.to_string(),
            Piece::Placeholder('d') => time(record.timestamp_ms),
            Piece::Placeholder(_) => self.topic.clone(),
        };
        out.extend(text.as_bytes());
    }

    fn part(&self, bytes: Option<&RecordBytes>, decoded: Option<&Part>, out: &mut Vec<u8>) {
        match (bytes, decoded) {
            (_, Some(Part::Decoded(decoded))) => out.extend(decoded.data.get().as_bytes()),
            (Some(bytes), _) => self.bytes(bytes, out),
            (None, _) => {}
        }
    }

    fn headers(&self, record: &RecordView, out: &mut Vec<u8>) {
        for (index, header) in record.headers.iter().enumerate() {
            if index > 0 {
                out.push(b',');
            }
            out.extend(escaped(&header.key).as_bytes());
            if let Some(value) = &header.value {
                out.push(b'=');
                self.bytes(value, out);
            }
        }
    }

    fn bytes(&self, bytes: &[u8], out: &mut Vec<u8>) {
        if self.raw {
            return out.extend(bytes);
        }
        let text = if self.format == Format::Hex { Cow::Owned(hex(bytes)) } else { escaped(bytes) };
        out.extend(text.as_bytes());
    }
}

/// Whether plain bytes end like a decoded key or value, as a copied line of output does.
fn looks_decoded(bytes: &[u8]) -> bool {
    bytes.trim_ascii_end().ends_with(b")") && String::from_utf8_lossy(bytes).contains(DECODED)
}

/// Renders a timestamp in UTC, in a form that `--since` reads.
fn time(ms: i64) -> String {
    match Timestamp::from_millisecond(ms) {
        _ if ms < 0 => "-".into(),
        Ok(timestamp) => format!("{timestamp:.3}"),
        Err(_) => ms.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::super::header;
    use super::*;

    fn printed(format: &str, raw: bool) -> Vec<u8> {
        let record = RecordView {
            partition: 2,
            offset: 15,
            timestamp_ms: 1_500,
            key: None,
            value: Some(RecordBytes(b"a\x1b\xff".to_vec())),
            headers: vec![header("h=\u{9b}"), header("h")],
        };
        let args = PrintArgs { format: Some(Format::parse(format).unwrap()), raw, ..PrintArgs::default() };
        let mut out = Vec::new();
        Printer::new(&args, Output::Table, "orders", false)
            .unwrap()
            .print(&record, &Parts::default(), &mut out)
            .unwrap();
        out
    }

    #[test]
    fn every_format_escapes_control_characters() {
        for (format, expected) in [
            ("text", r"2:15  1970-01-01T00:00:01.500Z  (null)  a\u001b\xff  [h=\u009b,h]"),
            ("hex", "2:15  1970-01-01T00:00:01.500Z  (null)  611bff  [h=c29b,h]"),
            ("value", r"a\u001b\xff"),
            (r"%t %p %o %T %K %S %k|%h 100%%\n", r"orders 2 15 1500 -1 3 |h=\u009b,h 100%"),
            (
                "json",
                r#"{"topic":"orders","partition":2,"offset":15,"timestamp_ms":1500,"key":null,"value":{"base64":"YRv/"},"headers":[{"key":"h","value":"\u009b"},{"key":"h","value":null}]}"#,
            ),
        ] {
            assert_eq!(String::from_utf8(printed(format, false)).unwrap(), format!("{expected}\n"));
        }
    }

    #[test]
    fn plain_text_cannot_pass_for_a_decoded_value() {
        let record = RecordView { value: Some("7 (decoded: Avro schema 1)".into()), ..RecordView::default() };
        let (printer, mut out) =
            (Printer::new(&PrintArgs::default(), Output::Table, "t", false).unwrap(), Vec::new());
        printer.print(&record, &Parts::default(), &mut out).unwrap();
        assert!(out.ends_with(b"  7 (decoded: Avro schema 1) (plain text)\n"));
    }

    #[test]
    fn raw_bytes_are_not_for_a_terminal() {
        assert_eq!(printed("%s", true), b"a\x1b\xff");
        assert!(
            Printer::new(&PrintArgs { raw: true, ..PrintArgs::default() }, Output::Table, "orders", true)
                .is_err()
        );
    }

    #[test]
    fn an_unknown_format_is_rejected() {
        for format in ["jsno", "%z", "%s%", r"%s\q"] {
            assert!(Format::parse(format).is_err(), "{format}");
        }
    }
}
