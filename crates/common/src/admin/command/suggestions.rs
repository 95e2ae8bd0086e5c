//! Makes suggested commands address the cluster that the user has selected. Pure.
//!
//! Nodes do not know how a user reaches them, so their hints and findings name bare commands within sentences.
//!
//! Must never: put flags between an option and its value, inside quotes, or after `--`; add them twice.

use std::sync::Arc;

use chronik_util::CommandLine;
use clap::{ArgAction, Command};

use super::CHRONIKCTL;

/// Whether a command calls no cluster, and so has no global flags.
pub fn is_local_command(name: &str, subcommand: Option<&str>) -> bool {
    matches!(
        (name, subcommand),
        ("assess" | "cert" | "completions" | "context" | "demo" | "version", _) | ("config", Some("create"))
    )
}

/// The words that introduce a command for another person, who cannot use this user's key or context.
const FOR_ADMINISTRATOR: &str = "an administrator can";

/// How the selected cluster is named on a command line. The default names none.
#[derive(Debug, Clone, Default)]
pub struct Suggestions {
    /// The options before the subcommand, such as `--context prod`.
    pub leading: CommandLine,
    /// The options after the arguments, such as `--admin URL`.
    pub trailing: CommandLine,
    /// The commands of `chronikctl`, which show where a command ends within a sentence. Without them, it ends with its
    /// clause.
    pub commands: Option<Arc<Command>>,
}

/// The text that follows the name of the program. The positions are in that text.
struct Mention {
    /// Whether it begins with a known subcommand.
    is_command: bool,
    /// The place for the trailing options, if the command calls a cluster.
    place: Option<usize>,
    /// The end of its clause.
    end: usize,
}

impl Suggestions {
    /// Addresses a whole command line, which begins with `chronikctl`.
    pub fn command(&self, line: &str) -> String {
        let arguments = CommandLine::parse(line.strip_prefix(CHRONIKCTL).unwrap_or(line));
        format!("{} {}", self.program(), arguments.then(self.trailing.clone()))
    }

    /// Introduces a command line as one for an administrator. [`Self::text`] leaves it as it is.
    pub fn for_administrator(line: &str) -> String {
        format!("{FOR_ADMINISTRATOR} run {line}")
    }

    /// Addresses every command in a text.
    pub fn text(&self, text: &str) -> String {
        let (program, flags) = (self.program(), self.trailing.to_string());
        let (mut out, mut rest) = (String::new(), text);
        while let Some((before, after)) = rest.split_once(CHRONIKCTL) {
            out += before;
            let is_word = !out.ends_with(|last: char| last.is_alphanumeric() || "/.-_".contains(last));
            let is_own = is_word && !unwrapped(before).contains(FOR_ADMINISTRATOR);
            let Mention { is_command, place, end } = self.locate(after);
            out += if is_own && is_command { program.as_str() } else { CHRONIKCTL };
            // A line break may separate a command from the flags that it has.
            let reach = after[end..].find(CHRONIKCTL).map_or(after.len(), |next| end + next);
            match place.filter(|_| is_own && !unwrapped(&after[..reach]).contains(&unwrapped(&flags))) {
                Some(place) => out.extend([&after[..place], " ", &flags, &after[place..end]]),
                None => out += &after[..end],
            }
            rest = &after[end..];
        }
        out + rest
    }

    fn program(&self) -> String {
        CommandLine::new(CHRONIKCTL).then(self.leading.clone()).to_string()
    }

    /// Takes the text after the name of the program.
    fn locate(&self, text: &str) -> Mention {
        let (mut command, mut names_end) = (self.commands.as_deref(), 0);
        while let Some((name, end)) = next_name(text, names_end)
            && let Some(inner) = command.and_then(|command| command.find_subcommand(name))
        {
            (command, names_end) = (Some(inner), end);
        }
        let (words, length) = clause(&text[names_end..]);
        let end = names_end + length;
        let is_local = next_name(text, 0)
            .is_none_or(|(name, end)| is_local_command(name, next_name(text, end).map(|(inner, _)| inner)));
        let place = match command {
            _ if is_local || words.contains(&"--help") => None,
            None => Some(end),
            Some(command) if command.has_subcommands() => None,
            // Flags are always valid directly after the names of the command.
            Some(command) => Some(if are_arguments(command, &words) { end } else { names_end }),
        };
        Mention { is_command: names_end > 0, place, end }
    }
}

fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the word that follows a space or a line break at `start`, and its end, if it can name a subcommand.
fn next_name(text: &str, start: usize) -> Option<(&str, usize)> {
    let rest = &text[start..];
    let rest = rest.strip_prefix(' ').or_else(|| Some(rest.strip_prefix('\n')?.trim_start_matches(' ')))?;
    let length =
        rest.find(|letter: char| !letter.is_ascii_lowercase() && letter != '-').unwrap_or(rest.len());
    (length > 0 && !rest.starts_with('-')).then(|| (&rest[..length], text.len() - rest.len() + length))
}

/// Returns the words up to the end of a clause, a line or a cell, and their length with the spaces before them.
fn clause(text: &str) -> (Vec<&str>, usize) {
    let (mut words, mut length) = (Vec::new(), 0);
    while let Some(rest) = text[length..].strip_prefix(' ') {
        let whole = &rest[..word_length(rest)];
        let word = whole.trim_end_matches(['.', ',', ';', ':']);
        if ["", "&&", "|", ">", "<", CHRONIKCTL].contains(&word) {
            break;
        }
        words.push(word);
        length += 1 + word.len();
    }
    (words, length)
}

/// The length of the first word, which may be quoted as [`CommandLine`] does.
fn word_length(text: &str) -> usize {
    let (mut may_quote, mut is_quoted, mut is_escaped) = (true, false, false);
    for (index, letter) in text.char_indices() {
        match letter {
            '\n' => return index,
            _ if is_escaped => is_escaped = false,
            '\'' if may_quote => is_quoted = !is_quoted,
            _ if is_quoted => {}
            '\\' => is_escaped = true,
            ' ' | '`' | '"' | '(' | ')' => return index,
            // An apostrophe within a word is no quote.
            _ => may_quote = false,
        }
    }
    text.len()
}

/// Whether the words are complete arguments of the command, and not the rest of a sentence.
fn are_arguments(command: &Command, words: &[&str]) -> bool {
    let mut operands = command.get_positionals().count();
    let has_list = command.get_positionals().any(|operand| matches!(operand.get_action(), ArgAction::Append));
    let mut words = words.iter();
    while let Some(word) = words.next() {
        if word.starts_with('-') {
            let name = word.strip_prefix("--").and_then(|option| option.split('=').next());
            let option = command.get_arguments().find(|option| name.is_some() && option.get_long() == name);
            let Some(option) = option else { return false };
            if option.get_action().takes_values() && !word.contains('=') && words.next().is_none() {
                return false;
            }
        } else if operands > 0 {
            operands -= 1;
        } else if !has_list || word.bytes().all(|letter| letter.is_ascii_lowercase()) {
            return false;
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_the_commands_the_flags_end_the_clause() {
        let trailing = CommandLine::default().option("--config", "node 1.toml");
        let suggestions = Suggestions { trailing, ..Suggestions::default() };
        assert_eq!(
            suggestions.text("see chronikctl node list; or run chronikctl context login"),
            "see chronikctl node list --config 'node 1.toml'; or run chronikctl context login"
        );
    }

    #[test]
    fn nothing_changes_if_no_cluster_is_named() {
        let text = "see chronikctl health, or chronikctl";
        assert_eq!(Suggestions::default().text(text), text);
    }
}
