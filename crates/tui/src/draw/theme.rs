//! Colours and signs: the terminal's own sixteen colours, or none; Unicode's signs, or ASCII's.
//!
//! Sentences and numbers have the terminal's own colour. Only marks, cells, curves and chips are coloured, and yellow
//! and red are for faults alone. Everything is drawn in colour and in Unicode, and [`Theme::finish`] removes what the
//! terminal does not have. So no other part needs to know the theme, and the shape of each sign has to tell what its
//! colour tells.

use ratatui::buffer::{Buffer, Cell};
use ratatui::style::{Color, Modifier, Style};

use crate::state::Colour;

/// Sentences and numbers.
pub const INK: Style = Style::new();
/// Secondary text. Never bright black, which vanishes on some backgrounds.
pub const DIM: Style = Style::new().add_modifier(Modifier::DIM);
/// Titles, and the row under the cursor.
pub const BOLD: Style = Style::new().add_modifier(Modifier::BOLD);
/// Something is as it should be.
pub const GOOD: Style = Style::new().fg(Color::Green);
/// A fault. Never bold: many terminals turn bold yellow into one that cannot be read on white.
pub const WARNING: Style = Style::new().fg(Color::Yellow);
/// A fault that clients noticed, where only a mark has room.
pub const BAD: Style = Style::new().fg(Color::Red);
/// Keys, commands, the cursor, the first curve.
pub const ACCENT: Style = Style::new().fg(Color::Cyan);
/// The second curve.
pub const SECOND: Style = Style::new().fg(Color::Magenta);
/// The chip of a cluster that is well.
pub const GOOD_CHIP: Style = Style::new().fg(Color::Black).bg(Color::Green);
/// The chip of a fault.
pub const WARNING_CHIP: Style = Style::new().fg(Color::Black).bg(Color::Yellow);
/// The chip of a fault that clients notice.
pub const BAD_CHIP: Style = Style::new().fg(Color::White).bg(Color::Red).add_modifier(Modifier::BOLD);
/// The name of the view that is shown.
pub const CHOSEN: Style = Style::new().add_modifier(Modifier::REVERSED);

/// How the dashboard is drawn, according to what the terminal can show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Theme {
    /// Whether colours are used at all.
    pub colour: bool,
    /// Whether only ASCII characters are used.
    pub ascii: bool,
}

impl Theme {
    /// Removes what the terminal does not have.
    pub(crate) fn finish(self, buffer: &mut Buffer) {
        if self.colour && !self.ascii {
            return;
        }
        for cell in &mut buffer.content {
            if !self.colour {
                bleach(cell);
            }
            if self.ascii
                && let Some(sign) = in_ascii(cell.symbol())
            {
                cell.set_symbol(sign);
            }
        }
    }
}

/// Removes the colours of a cell. A cell that had a background is reversed instead.
fn bleach(cell: &mut Cell) {
    if cell.bg != Color::Reset {
        cell.modifier.insert(Modifier::REVERSED);
    }
    (cell.fg, cell.bg) = (Color::Reset, Color::Reset);
}

/// Returns the ASCII sign for one of the dashboard's own signs. Returns `None` for letters, which come from others and
/// stay.
fn in_ascii(symbol: &str) -> Option<&'static str> {
    let sign = symbol.chars().next()?;
    Some(match sign {
        '░' | '▂' => ".",
        '▒' => ":",
        '▓' | '▅' | '┼' | '╭' | '╮' | '╰' | '╯' | '┌' | '┐' | '└' | '┘' => "+",
        '█' | '▇' => "#",
        '▁' => "_",
        '▃' | '·' | '─' => "-",
        '▄' | '━' => "=",
        '┊' | '│' => "|",
        '▞' => "/",
        '▼' => "v",
        '▲' => "^",
        '▌' | '→' => ">",
        '…' => "~",
        '\u{2800}' => " ",
        '▆' | '\u{2801}'..='\u{28ff}' => "*",
        _ => return None,
    })
}

/// Returns the style for the name of a context. It sets the colour of the letters and of the background, so that the
/// name can be read in light and in dark terminals.
pub(crate) fn context(colour: Option<Colour>) -> Style {
    let (background, letters) = match colour {
        None | Some(Colour::Cyan) => (Color::Cyan, Color::Black),
        Some(Colour::Red) => (Color::Red, Color::White),
        Some(Colour::Green) => (Color::Green, Color::Black),
        Some(Colour::Yellow) => (Color::Yellow, Color::Black),
        Some(Colour::Blue) => (Color::Blue, Color::White),
        Some(Colour::Magenta) => (Color::Magenta, Color::White),
    };
    BOLD.bg(background).fg(letters)
}
