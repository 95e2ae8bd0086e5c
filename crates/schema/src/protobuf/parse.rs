//! Turns the text of one file into a descriptor whose type names are not resolved yet. Pure.

use anyhow::{Result, anyhow};
use base64::prelude::{BASE64_STANDARD, Engine};
use prost::Message;
use prost_reflect::prost_types::{DescriptorProto, FileDescriptorProto, MessageOptions};

use super::link::in_file;

/// Neither `protox-parse` 0.10 nor `prost-reflect` 0.16 knows editions.
pub(super) const NO_EDITIONS: &str = "only proto2 and proto3 are supported, not editions; write a copy of the file \
     in one of these syntaxes, and pass it with --proto and --proto-message";

/// Parses `.proto` text, or the base64 descriptor that some clients register and some registries return as it is.
pub(super) fn registered(name: &str, schema: &str) -> Result<FileDescriptorProto> {
    match BASE64_STANDARD.decode(schema) {
        Ok(bytes) => FileDescriptorProto::decode(bytes.as_slice()).map_err(|error| in_file(name, error)),
        Err(_) => text(name, schema),
    }
}

/// Parses `.proto` text. An error has the file's name, if there is one, and the line.
pub(super) fn text(name: &str, text: &str) -> Result<FileDescriptorProto> {
    let text = with_range_ends(text);
    let mut file = protox_parse::parse("schema", &text).map_err(|error| {
        let place = error.span().and_then(|span| text.split_at_checked(span.start));
        let rest = place.map_or("", |(_, rest)| rest);
        // protox-parse 0.10 uses this text for an invalid import too. Remove this when it has one of its own.
        let cause = match error.to_string() {
            cause if cause == "invalid group name" && rest.starts_with(['"', '\'']) => {
                "an import must be a relative path without backslashes, . and ..; use --proto-path".to_owned()
            }
            cause if cause.ends_with("found 'edition'") => NO_EDITIONS.to_owned(),
            cause => cause,
        };
        match place.map(|(before, _)| before.matches('\n').count() + 1) {
            Some(line) if name.is_empty() => anyhow!("line {line}: {cause}"),
            Some(line) => anyhow!("{name}:{line}: {cause}"),
            None => in_file(name, cause),
        }
    })?;
    move_map_entries_last(&mut file.message_type);
    Ok(file)
}

/// Turns `extensions 5 [` into `extensions 5 to 5 [`. `protox-parse` 0.10 accepts options only after the end of a range, and
/// therefore rejects Google's `descriptor.proto`.
fn with_range_ends(text: &str) -> String {
    let mut result = String::with_capacity(text.len());
    for part in text.split_inclusive('[') {
        let head = part.strip_suffix('[').unwrap_or_default();
        let before = head.trim_end().trim_end_matches(|letter: char| letter.is_ascii_digit());
        let number = head[before.len()..].trim_end();
        let follows_keyword =
            before.ends_with(char::is_whitespace) && before.trim_end().ends_with("extensions");
        if !number.is_empty() && (follows_keyword || before.trim_end().ends_with(',')) {
            result.extend([head, " to ", number, "["]);
        } else {
            result.push_str(part);
        }
    }
    result
}

/// Message indexes count the messages that the text declares, not those that the parser generates for maps.
fn move_map_entries_last(messages: &mut [DescriptorProto]) {
    messages.sort_by_key(|message| message.options.as_ref().is_some_and(MessageOptions::map_entry));
    for message in messages {
        move_map_entries_last(&mut message.nested_type);
    }
}
