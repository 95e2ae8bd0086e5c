//! Prints the passwords that `apply` generates as soon as they arrive, because the process may be killed before it ends.
//!
//! Must never: print a password to standard error while standard output can carry it. Standard error often goes to a log.

use std::cell::{Cell, RefCell};
use std::io;

use chronik_common::admin::command::{Console, Output};
use chronik_common::process::streams::Stream;
use chronik_util::screen::line;

/// Where the generated passwords go.
pub(super) struct Passwords<'c> {
    output: Output,
    console: &'c dyn Console,
    has_heading: Cell<bool>,
    /// The lines that were not printed, because the JSON or YAML result will hold the passwords.
    withheld: RefCell<String>,
}

impl<'c> Passwords<'c> {
    pub fn new(output: Output, console: &'c dyn Console) -> Self {
        Self { output, console, has_heading: Cell::new(false), withheld: RefCell::default() }
    }

    pub fn generated(&self, user: &str, password: &str) {
        let mut text = String::new();
        if !self.has_heading.replace(true) {
            text += "Passwords of the new users are shown only once; store them safely:\n";
        }
        line(&mut text, format_args!("  {user}  {password}"));
        if self.output == Output::Name {
            // A list of names has no place for passwords.
            self.console.note(text.trim_end());
        } else if !self.output.is_for_people() {
            self.withheld.borrow_mut().push_str(&text);
        } else if self.print(&text).is_err() {
            self.console.note(text.trim_end());
        }
    }

    /// For a result that could not be rendered.
    pub fn print_withheld(&self) {
        self.console.note(self.withheld.borrow().trim_end());
    }

    fn print(&self, text: &str) -> io::Result<()> {
        if self.console.rewrites() {
            self.console.progress("");
        }
        Stream::Output.write(text.as_bytes())
    }
}
