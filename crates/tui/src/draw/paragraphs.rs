//! Draws sentences below each other, each with a mark. They are wrapped at spaces and never cut.

use chronik_util::screen::visible;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;

use super::text::{broken, write};
use super::theme::INK;

/// Columns before a sentence: a free one, the mark, and a space.
const BEFORE: u16 = 5;

/// A sentence.
#[derive(Debug, Clone)]
pub struct Paragraph {
    /// Its mark, of two letters at most.
    pub mark: &'static str,
    /// The style of the mark.
    pub marked: Style,
    /// What it says.
    pub text: String,
    /// The style of what it says.
    pub style: Style,
}

impl Paragraph {
    /// Creates a paragraph. Control characters are escaped, because the text may come from others.
    pub fn new(mark: &'static str, marked: Style, text: &str) -> Self {
        Self { mark, marked, text: visible(text).into_owned(), style: INK }
    }
}

fn lines(paragraph: &Paragraph, columns: u16) -> Vec<String> {
    broken(&paragraph.text, columns.saturating_sub(BEFORE).into())
}

/// Returns how many rows the paragraphs take, for this many columns.
pub fn height(paragraphs: &[Paragraph], columns: u16) -> u16 {
    let rows: usize = paragraphs.iter().map(|paragraph| lines(paragraph, columns).len()).sum();
    u16::try_from(rows).unwrap_or(u16::MAX)
}

/// Draws as many lines as there is room for.
pub fn paragraphs(buffer: &mut Buffer, area: Rect, paragraphs: &[Paragraph]) {
    let mut y = area.y;
    for paragraph in paragraphs {
        if y < area.bottom() {
            write(buffer, area.x + 1, y, 2, paragraph.mark, paragraph.marked);
        }
        for line in lines(paragraph, area.width) {
            if y >= area.bottom() {
                return;
            }
            write(buffer, area.x + BEFORE, y, area.width.saturating_sub(BEFORE), &line, paragraph.style);
            y += 1;
        }
    }
}
