//! Reads the passwords of new users, and prints those that the cluster generates.
//!
//! Must never: print a password that was read; let the cluster generate a password that may not be shown; print one to
//! standard error while standard output can carry it. Standard error often goes to a log.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io::{self, IsTerminal};

use chronik_common::admin::command::{Console, Output, Session};
use chronik_common::process::streams::Stream;
use chronik_config::Environment;
use chronik_util::screen::line;

use super::change::Step;
use super::desired::Desired;
use super::plan::Plan;
use super::state::PasswordSource;
use crate::support::input::password_file;

/// Whether the output goes only to a person's terminal. Many CI services give a job a terminal and record it, and they
/// set `CI`.
pub(super) fn is_private(session: &Session<'_>) -> bool {
    io::stdout().is_terminal() && io::stderr().is_terminal() && session.environment.get("CI").is_none()
}

/// Returns the passwords of the users that the plan creates. A user whose source cannot be read blocks the plan, and so
/// does one without a source, unless a generated password `may_be_shown`. The sources of existing users are not read.
pub(super) fn read(
    plan: &mut Plan,
    desired: &Desired,
    environment: &Environment,
    may_be_shown: bool,
) -> BTreeMap<String, String> {
    let mut passwords = BTreeMap::new();
    for change in &plan.changes {
        let Step::CreateUser(name, source) = &change.step else { continue };
        let password = match source {
            Some(source) => read_one(source, environment),
            None if may_be_shown => continue,
            None => Err("a generated one could reach a log; add password_env or password_file, or pass \
                         --show-passwords"
                .to_owned()),
        };
        match password {
            Ok(password) => drop(passwords.insert(name.clone(), password)),
            Err(why) => {
                let message = format!("the new user {name} has no password: {why}");
                plan.blockers.push(desired.at(&change.step.object(), message));
            }
        }
    }
    passwords
}

fn read_one(source: &PasswordSource, environment: &Environment) -> Result<String, String> {
    match source {
        PasswordSource::File(path) => match password_file(path).map_err(|error| error.to_string())? {
            password if password.is_empty() => Err(format!("{} is empty; write it there", path.display())),
            password => Ok(password),
        },
        // A secret that was made from a file often ends with that file's line end.
        PasswordSource::Variable(name) => {
            match environment.get(name).map(|it| it.trim_end_matches(['\r', '\n'])) {
                None | Some("") => Err(format!("the variable {name} is empty or not set; set it")),
                Some(text) if text.contains(char::REPLACEMENT_CHARACTER) => {
                    Err(format!("the variable {name} is not UTF-8 text; change it"))
                }
                Some(password) => Ok(password.to_owned()),
            }
        }
    }
}

/// Prints the generated passwords as soon as they arrive, because the process may be killed before it ends.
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
