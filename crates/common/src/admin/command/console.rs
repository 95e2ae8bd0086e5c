//! How commands report progress and prompt the user. Results do not pass through here: they go to standard
//! output, and nothing else does.

use std::future::Future;
use std::io::{self, IsTerminal};
use std::pin::Pin;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use chronik_util::screen::{visible, visible_lines};

use super::{Output, Suggestions};
use crate::process::signals;
use crate::process::streams::{self, Stream};

/// How many columns a progress line may take: one less than the narrowest terminal in use, because a line that wraps
/// cannot be rewritten.
const WIDTH: usize = 79;

/// The terminal or log that a command reports to.
pub trait Console: Send + Sync {
    /// Whether a user is present to answer prompts.
    fn is_attended(&self) -> bool;
    /// Whether a progress line replaces the one before.
    fn rewrites(&self) -> bool;
    /// Shows how far the command has come.
    fn progress(&self, line: &str);
    /// Writes a line that later progress must not overwrite.
    fn note(&self, line: &str);
    /// Prompts the user, and waits for a line of input.
    ///
    /// # Errors If the input is closed, or a signal arrives.
    fn prompt(&self, question: &str) -> io::Result<String>;
    /// Whether it shows every change in a dialog, which names the cluster. Even a harmless change is then confirmed.
    fn is_dialog(&self) -> bool {
        false
    }
    /// Asks the user whether to continue after a statement. The default is no.
    ///
    /// # Errors As [`Self::prompt`].
    fn confirm(&self, statement: &str) -> io::Result<bool> {
        Ok(matches!(self.prompt(&format!("{statement} Continue? [y/N] "))?.trim(), "y" | "Y" | "yes"))
    }
    /// Resolves at SIGINT, SIGTERM or SIGHUP. The caller must then end the command; see [`signals::interrupted`].
    fn interrupted(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>>;
}

/// Standard error, standard input, and the signals.
#[derive(Debug)]
pub struct Terminal {
    attended: bool,
    rewrites: bool,
    /// Whether a progress line is on the screen that has not been ended with a newline.
    unfinished: AtomicBool,
    addressing: OnceLock<Addressing>,
}

/// See [`Terminal::address`].
#[derive(Debug)]
struct Addressing {
    suggestions: Suggestions,
    in_notes: bool,
    in_report: bool,
}

impl Terminal {
    /// The terminal of this process, or the files in its place.
    pub fn of_process() -> Self {
        let rewrites = io::stderr().is_terminal();
        let attended = rewrites && io::stdin().is_terminal();
        Self { attended, rewrites, unfinished: AtomicBool::new(false), addressing: OnceLock::new() }
    }

    /// Makes the commands that errors, notes and the report suggest address the selected cluster. Data stays as it is:
    /// JSON and YAML, and a report that `is_verbatim`.
    pub fn address(&self, suggestions: Suggestions, output: Output, is_verbatim: bool) {
        let in_notes = !output.is_structured();
        let in_report = output.is_for_people() && !is_verbatim;
        self.addressing.get_or_init(|| Addressing { suggestions, in_notes, in_report });
    }

    pub(super) fn suggestions(&self) -> Suggestions {
        self.addressing.get().map_or_default(|it| it.suggestions.clone())
    }

    pub(super) fn addressed_report(&self, text: String) -> String {
        self.addressing.get().filter(|it| it.in_report).map(|it| it.suggestions.text(&text)).unwrap_or(text)
    }

    /// Removes an unfinished progress line.
    pub fn clear(&self) {
        if self.unfinished.swap(false, Ordering::Relaxed) {
            write(format_args!("\r\x1b[K"));
        }
    }
}

/// Writes to standard error. If its reader is gone, the text is lost, and the command goes on.
fn write(text: std::fmt::Arguments<'_>) {
    let _ = Stream::Error.write(text.to_string().as_bytes());
}

impl Console for Terminal {
    fn is_attended(&self) -> bool {
        self.attended
    }

    fn rewrites(&self) -> bool {
        self.rewrites
    }

    fn progress(&self, line: &str) {
        let line = visible(line);
        if !self.rewrites {
            return write(format_args!("{line}\n"));
        }
        self.clear();
        write(format_args!("{}", line.chars().take(WIDTH).collect::<String>()));
        self.unfinished.store(true, Ordering::Relaxed);
    }

    fn note(&self, line: &str) {
        self.clear();
        let addressed = self.addressing.get().filter(|it| it.in_notes).map(|it| it.suggestions.text(line));
        write(format_args!("{}\n", visible_lines(addressed.as_deref().unwrap_or(line))));
    }

    fn prompt(&self, question: &str) -> io::Result<String> {
        self.clear();
        streams::prompt(&visible_lines(question))
    }

    fn interrupted(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(signals::interrupted())
    }
}
