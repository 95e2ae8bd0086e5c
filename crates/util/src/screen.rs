//! Text for a terminal. Much of it comes from others: any Kafka client chooses the names of its group and its
//! members.
//!
//! A terminal obeys control characters, and other characters are invisible or reverse the text around them.
//! [`visible`] and [`visible_lines`] write all of these as JSON escapes. Everything that a user reads passes
//! through one of them when it becomes text for a screen. Text that is escaped already stays as it is, and
//! JSON keeps its meaning.

use std::borrow::Cow;
use std::fmt::{Arguments, Write};
use std::sync::OnceLock;

use icu_properties::CodePointMapData;
use icu_properties::props::{GeneralCategory, GeneralCategoryGroup};
use unicode_width::UnicodeWidthStr;

/// Escapes a piece of a line, such as a name. A line break is escaped too: otherwise a name could forge a line of its
/// own.
pub fn visible(text: &str) -> Cow<'_, str> {
    escaped(text, is_visible)
}

/// Escapes text that consists of lines: line breaks stay.
pub fn visible_lines(text: &str) -> Cow<'_, str> {
    escaped(text, |letter| letter == '\n' || is_visible(letter))
}

/// Returns the width of the terminal that standard output goes to, in columns; `None` if it goes to a pipe or a file.
pub fn width() -> Option<u16> {
    let size = rustix::termios::tcgetwinsize(std::io::stdout()).ok()?;
    Some(size.ws_col).filter(|columns| *columns > 0)
}

/// Adds a line of text.
pub fn line(out: &mut String, text: Arguments<'_>) {
    out.push_str(&visible(&text.to_string()));
    out.push('\n');
}

/// Adds an empty line and a line of text.
pub fn paragraph(out: &mut String, text: Arguments<'_>) {
    out.push('\n');
    line(out, text);
}

/// Adds a text after `lead`. If the terminal is too narrow, the text goes on in further lines, which begin below its
/// first word.
pub fn hanging(out: &mut String, lead: &str, text: &str, width: Option<u16>) {
    let indent = lead.width();
    let room = width.map_or(usize::MAX, |width| usize::from(width).saturating_sub(indent));
    let mut lead = lead.to_owned();
    for part in broken(&visible(text), room) {
        line(out, format_args!("{lead}{part}"));
        lead = " ".repeat(indent);
    }
}

/// Wraps a text to `width` columns. Lines are broken at blanks only, so a word that is longer stays whole.
pub fn broken(text: &str, width: usize) -> Vec<String> {
    if text.width() <= width {
        return vec![text.to_owned()];
    }
    let mut lines: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line) if line.width() + 1 + word.width() <= width => {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

/// Returns the first `max` characters of a text.
pub fn shortened(text: &str, max: usize) -> &str {
    text.char_indices().nth(max).map_or(text, |(end, _)| &text[..end])
}

fn escaped(text: &str, shown: impl Fn(char) -> bool) -> Cow<'_, str> {
    // Without an early exit, the loop is vectorized.
    let is_printable_ascii =
        text.bytes().fold(0, |most, byte| byte.wrapping_sub(b' ').max(most)) <= b'~' - b' ';
    if is_printable_ascii || text.chars().all(&shown) {
        return text.into();
    }
    text.chars()
        .fold(String::with_capacity(text.len() + 8), |mut out, letter| {
            match letter {
                letter if shown(letter) => out.push(letter),
                '\n' => out.push_str("\\n"),
                '\r' => out.push_str("\\r"),
                '\t' => out.push_str("\\t"),
                letter => {
                    for unit in letter.encode_utf16(&mut [0; 2]) {
                        // Writing to a String cannot fail.
                        let _ = write!(out, "\\u{unit:04x}");
                    }
                }
            }
            out
        })
        .into()
}

/// Whether a character is visible and does nothing else: it is no control or format character, no separator other than the
/// space, and is assigned.
fn is_visible(letter: char) -> bool {
    /// The results for each 256 characters of the Basic Multilingual Plane. ICU's compact table is slow for Asian scripts.
    static BLOCKS: [OnceLock<[bool; 256]>; 256] = [const { OnceLock::new() }; 256];
    if letter.is_ascii() {
        return !letter.is_ascii_control();
    }
    let (first, index) = (letter as u32 & !0xff, letter as usize & 0xff);
    match BLOCKS.get(letter as usize >> 8) {
        Some(block) => {
            block.get_or_init(|| std::array::from_fn(|at| has_visible_category(first + at as u32)))[index]
        }
        None => has_visible_category(letter.into()),
    }
}

fn has_visible_category(code_point: u32) -> bool {
    const INVISIBLE: GeneralCategoryGroup =
        GeneralCategoryGroup::Other.union(GeneralCategoryGroup::Separator);
    !INVISIBLE.contains(CodePointMapData::<GeneralCategory>::new().get32(code_point))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_stays_as_it_is() {
        for text in [
            "",
            "orders-3",
            r#"a "quoted" \ 'word'"#,
            "Zürich, e\u{301}, 東京, עברית, ▁▂█ … ·",
            "हिन्दी ไทย",
            "🦀",
        ] {
            assert!(matches!(visible(text), Cow::Borrowed(same) if same == text), "{text}");
        }
    }

    #[test]
    fn the_shortcuts_agree_with_the_category_of_every_character() {
        for letter in '\0'..=char::MAX {
            let is_kept = matches!(visible(letter.encode_utf8(&mut [0; 4])), Cow::Borrowed(_));
            assert_eq!(is_kept, letter == ' ' || has_visible_category(letter.into()), "{letter:?}");
        }
    }

    #[test]
    fn control_characters_and_invisible_characters_are_escaped() {
        for (text, shown) in [
            ("\x1b]0;title\x07", r"\u001b]0;title\u0007"),
            ("a\nb\r\tc\0\x7f", r"a\nb\r\tc\u0000\u007f"),
            ("\u{9b}31m", r"\u009b31m"),
            ("user\u{202e}gpj.exe", r"user\u202egpj.exe"),
            ("pay\u{200b}ments\u{feff}", r"pay\u200bments\ufeff"),
            ("a\u{2028}b\u{a0}c", r"a\u2028b\u00a0c"),
            ("\u{e0041}", r"\udb40\udc41"),
        ] {
            assert_eq!(visible(text), shown);
            assert_eq!(visible(shown), shown, "it is escaped once");
        }
    }

    #[test]
    fn a_name_cannot_forge_a_line_and_lines_stay() {
        let mut out = String::new();
        line(&mut out, format_args!("group {}: stable", "a\nb"));
        paragraph(&mut out, format_args!("{}", "\x1b[2J"));
        assert_eq!(out, "group a\\nb: stable\n\n\\u001b[2J\n");
        assert_eq!(visible_lines(&out), out);
        assert_eq!(visible_lines("one\x07\ntwo\r\n"), "one\\u0007\ntwo\\r\n");
    }

    #[test]
    fn a_text_is_broken_at_blanks_alone_and_goes_on_below_its_beginning() {
        let text = "orders-3, orders-4, a-topic-with-a-long-name-0, x-1";
        let shown = |width| {
            let mut out = String::new();
            hanging(&mut out, "affected: ", text, width);
            out
        };
        assert_eq!(shown(None), format!("affected: {text}\n"));
        insta::assert_snapshot!(shown(Some(30)), @"
        affected: orders-3, orders-4,
                  a-topic-with-a-long-name-0,
                  x-1
        ");
    }

    #[test]
    fn escaped_json_is_the_same_json() {
        let name = "\x1b\u{9b}\u{202e}\u{e0041}\n\"\\";
        let json = serde_json::to_string_pretty(&[name]).unwrap();
        let shown = visible_lines(&json);
        assert!(!shown.contains(['\u{9b}', '\u{202e}']) && shown.lines().count() == 3, "{shown}");
        assert_eq!(serde_json::from_str::<[String; 1]>(&shown).unwrap(), [name]);
    }
}
