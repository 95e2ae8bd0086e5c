//! The bytes of records as text for a terminal. Any producer chooses them, so nothing that a terminal obeys or
//! hides is left in the result.

use std::borrow::Cow;
use std::fmt::Write;

use chronik_util::screen::visible;

/// Renders bytes in one line. Control and invisible characters become JSON escapes, and bytes that are not UTF-8
/// become `\xNN`. Backslashes stay, so that JSON is readable; the result cannot always be converted back.
pub fn escaped(bytes: &[u8]) -> Cow<'_, str> {
    if let Ok(text) = simdutf8::basic::from_utf8(bytes) {
        return visible(text);
    }
    let mut out = String::with_capacity(2 * bytes.len());
    for chunk in bytes.utf8_chunks() {
        out.push_str(&visible(chunk.valid()));
        for byte in chunk.invalid() {
            out.push_str("\\x");
            push_hex(&mut out, *byte);
        }
    }
    out.into()
}

/// Renders bytes as lower-case hexadecimal digits.
pub fn hex(bytes: &[u8]) -> String {
    let mut out = String::with_capacity(2 * bytes.len());
    for byte in bytes {
        push_hex(&mut out, *byte);
    }
    out
}

/// Renders bytes as lines of position, hexadecimal digits and ASCII, with `width` bytes in a line.
pub fn hex_dump(bytes: &[u8], width: usize) -> impl Iterator<Item = String> {
    let width = width.max(1);
    bytes.chunks(width).enumerate().map(move |(row, chunk)| {
        let mut line = format!("{:08x} ", row * width);
        for byte in chunk {
            line.push(' ');
            push_hex(&mut line, *byte);
        }
        // Writing to a String cannot fail.
        let _ = write!(line, "{:1$}", "", 3 * (width - chunk.len()) + 2);
        line.extend(chunk.iter().map(|byte| if (b' '..=b'~').contains(byte) { *byte as char } else { '.' }));
        line
    })
}

fn push_hex(out: &mut String, byte: u8) {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    out.push(DIGITS[usize::from(byte >> 4)] as char);
    out.push(DIGITS[usize::from(byte & 0xf)] as char);
}

/// Indents JSON, or its beginning. Only white space changes: the order of fields and the digits of numbers stay.
/// Each line is returned as its indented field name, if it has one, and the rest. Nothing is escaped.
pub fn indented_json(json: &str, max_lines: usize) -> Vec<(String, String)> {
    const MAX_DEPTH: usize = 16;
    let mut rows = Vec::new();
    let (mut name, mut text) = (String::new(), String::new());
    let (mut depth, mut in_string, mut is_escaped) = (0_usize, false, false);
    let mut previous = None;
    for letter in json.chars() {
        if in_string {
            (in_string, is_escaped) = (is_escaped || letter != '"', !is_escaped && letter == '\\');
            text.push(letter);
            continue;
        }
        if letter.is_ascii_whitespace() {
            continue;
        }
        let (follows_opening, closes) = (matches!(previous, Some('{' | '[')), matches!(letter, '}' | ']'));
        depth = (depth + usize::from(follows_opening)).saturating_sub(usize::from(closes));
        // An empty object or array stays in one line.
        if follows_opening != closes || previous == Some(',') {
            rows.push((std::mem::take(&mut name), text));
            if rows.len() >= max_lines {
                return rows;
            }
            text = "  ".repeat(depth.min(MAX_DEPTH));
        }
        text.push(letter);
        if letter == ':' {
            name = std::mem::take(&mut text) + " ";
        }
        (in_string, previous) = (letter == '"', Some(letter));
    }
    rows.push((name, text));
    rows
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn control_characters_and_invalid_bytes_are_escaped() {
        assert_eq!(escaped(b"\x1b[2J\xc2\x9b\x9b \xc3\xa9\n"), r"\u001b[2J\u009b\x9b é\n");
        assert_eq!(escaped(b"a\r\n\xff"), r"a\r\n\xff");
        assert_eq!(hex(b"\0\xab"), "00ab");
        let dump: Vec<_> = hex_dump(b"abc\x1bd", 4).collect();
        assert_eq!(dump, ["00000000  61 62 63 1b  abc.", "00000004  64           d"]);
    }

    proptest! {
        #[test]
        fn no_control_character_is_left(bytes in any::<Vec<u8>>()) {
            prop_assert!(!escaped(&bytes).chars().any(char::is_control));
            prop_assert!(!hex_dump(&bytes, 16).any(|line| line.chars().any(char::is_control)));
        }
    }
}
