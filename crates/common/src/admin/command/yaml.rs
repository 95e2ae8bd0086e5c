//! YAML in which characters that a terminal obeys or hides are escaped.

use std::fmt::Write;

use chronik_util::screen::{visible, visible_lines};
use serde::Serialize;

/// Writes a value as YAML. If any text needs an escape, all texts are in double quotes, the only style that has escapes.
pub(super) fn to_yaml<T: Serialize>(value: &T) -> Result<String, String> {
    let plain = serde_saphyr::to_string(value).map_err(|error| error.to_string())?;
    if visible_lines(&plain) == plain {
        return Ok(plain);
    }
    let options = serde_saphyr::ser_options! { quote_all: true, prefer_block_scalars: false };
    let quoted = serde_saphyr::to_string_with_options(value, options).map_err(|error| error.to_string())?;
    Ok(with_escapes(&quoted))
}

/// Rewrites YAML in which every text is quoted. A text in single quotes has neither a backslash nor a single quote.
fn with_escapes(yaml: &str) -> String {
    let (mut out, mut open, mut letters) = (String::with_capacity(yaml.len()), None, yaml.chars());
    while let Some(letter) = letters.next() {
        match (open, letter) {
            (None, '\'' | '"') | (Some('\''), '\'') | (Some('"'), '"') => {
                open = open.xor(Some(letter));
                out.push('"');
            }
            (Some('\''), '"') => out.push_str("\\\""),
            (Some('"'), '\\') => out.extend([letter].into_iter().chain(letters.next())),
            _ if letter == '\n' || visible(letter.encode_utf8(&mut [0; 4])).chars().eq([letter]) => {
                out.push(letter);
            }
            // Writing to a String cannot fail.
            _ => drop(write!(out, "\\U{:08x}", u32::from(letter))),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hidden_characters_are_escaped_within_double_quotes() {
        let names = ["a\u{202e}b", "it's \u{e0001}", "\"x\"\u{200b}", "two\nlines", r"back\slash"];
        let expected = r#"- "a\U0000202eb"
- "it's \U000e0001"
- "\"x\"\U0000200b"
- "two\nlines"
- "back\\slash"
"#;
        assert_eq!(to_yaml(&names).unwrap(), expected);
        assert_eq!(to_yaml(&["plain", "Zürich"]).unwrap(), "- plain\n- Zürich\n");
    }
}
