//! Command lines that a user is meant to paste into a shell.
//!
//! Kafka clients choose the names in them. Every suggested command with such a name is built here, so that
//! neither the shell nor `chronikctl` takes a name for anything but one argument.

use std::fmt::{self, Display};

use crate::screen::visible;

/// Stands for a name with characters that a terminal does not show, which cannot be pasted.
const PLACEHOLDER: &str = "NAME";

/// A list of arguments. [`Display`] quotes them for POSIX shells, zsh and fish.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[must_use]
pub struct CommandLine(Vec<Argument>);

#[derive(Debug, Clone, PartialEq, Eq)]
struct Argument {
    text: String,
    /// Whether it is a positional argument, which must not be taken for an option.
    is_operand: bool,
}

impl CommandLine {
    /// Begins with fixed words, which are separated by spaces.
    pub fn new(words: &'static str) -> Self {
        Self::default().words(words)
    }

    /// Reads a command line in the form that [`Display`] writes, such as the `next` of a finding. Whatever else a
    /// shell would interpret is taken literally.
    pub fn parse(text: &str) -> Self {
        let (mut line, mut has_only_operands) = (Self::default(), false);
        for word in split(text) {
            if word == "--" && !has_only_operands {
                has_only_operands = true;
            } else {
                line = line.push(word, has_only_operands);
            }
        }
        line
    }

    /// Adds fixed words, which are separated by spaces.
    pub fn words(self, words: &'static str) -> Self {
        words.split_whitespace().fold(self, |line, word| line.push(word.to_owned(), false))
    }

    /// Adds a positional argument.
    pub fn operand(self, value: impl Display) -> Self {
        self.push(value.to_string(), true)
    }

    /// Adds an option with its value.
    pub fn option(self, name: &'static str, value: impl Display) -> Self {
        let value = value.to_string();
        if value.starts_with('-') {
            return self.push(format!("{name}={value}"), false);
        }
        self.words(name).push(value, false)
    }

    /// Adds the arguments of another command line.
    pub fn then(mut self, other: Self) -> Self {
        self.0.extend(other.0);
        self
    }

    /// The arguments as a program receives them.
    pub fn arguments(&self) -> Vec<String> {
        let needs_separator = self.0.iter().any(|one| one.is_operand && one.text.starts_with('-'));
        let (last, first): (Vec<_>, Vec<_>) =
            self.0.iter().partition(|one| one.is_operand && needs_separator);
        let texts = |list: Vec<&Argument>| Vec::from_iter(list.into_iter().map(|one| one.text.clone()));
        [texts(first), Vec::from_iter(needs_separator.then(|| "--".to_owned())), texts(last)].concat()
    }

    fn push(mut self, text: String, is_operand: bool) -> Self {
        self.0.push(Argument { text, is_operand });
        self
    }
}

impl Display for CommandLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.arguments().iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" "))
    }
}

/// Quotes one argument. Backslashes stand outside the quotes, where fish and POSIX shells agree on their meaning.
fn quoted(word: &str) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_./:@+=,".contains(letter);
    if visible(word) != word {
        PLACEHOLDER.to_owned()
    } else if word.chars().all(is_plain) && !word.is_empty() && !word.starts_with('=') {
        word.to_owned()
    } else {
        format!(
            "'{}'",
            word.split('\'').map(|part| part.replace('\\', r"'\\'")).collect::<Vec<_>>().join(r"'\''")
        )
    }
}

/// Splits a text at spaces, and removes single quotes and backslashes as a shell does.
fn split(text: &str) -> Vec<String> {
    let (mut words, mut word, mut is_quoted) = (Vec::new(), None::<String>, false);
    let mut letters = text.chars();
    while let Some(letter) = letters.next() {
        match letter {
            '\'' => {
                is_quoted = !is_quoted;
                word.get_or_insert_default();
            }
            ' ' if !is_quoted => words.extend(word.take()),
            '\\' if !is_quoted => word.get_or_insert_default().extend(letters.next()),
            _ => word.get_or_insert_default().push(letter),
        }
    }
    words.extend(word);
    words
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    const NAMES: [&str; 12] = [
        "billing",
        "billing$(touch x)",
        "billing --admin example.com",
        "--admin=example.com",
        "--",
        r"a\'; touch x; '",
        "`id`; id | id & id > x",
        "*",
        "~",
        "=id",
        "Zürich \"1\"",
        "",
    ];

    fn describing(name: &str) -> CommandLine {
        CommandLine::new("group describe").operand(name).option("--admin", "a:1")
    }

    #[test]
    fn a_shell_passes_every_name_as_one_operand() {
        for name in NAMES {
            let script = format!("printf '%s\\n' {}", describing(name));
            let dir = tempfile::tempdir().unwrap();
            let printed = Command::new("sh").args(["-c", &script]).current_dir(&dir).output().unwrap().stdout;
            let expected = if name.starts_with('-') {
                format!("group\ndescribe\n--admin\na:1\n--\n{name}\n")
            } else {
                format!("group\ndescribe\n{name}\n--admin\na:1\n")
            };
            assert_eq!(String::from_utf8(printed).unwrap(), expected);
        }
    }

    #[test]
    fn options_that_are_added_to_a_parsed_line_stay_options() {
        for name in NAMES {
            let sent = CommandLine::new("group describe").operand(name).to_string();
            let completed = CommandLine::parse(&sent).option("--admin", "a:1");
            assert_eq!(completed.to_string(), describing(name).to_string());
        }
    }

    #[test]
    fn what_an_older_node_left_unquoted_is_not_run() {
        let parsed = CommandLine::parse("group describe a$(touch x);b");
        assert_eq!(parsed.to_string(), "group describe 'a$(touch' 'x);b'");
    }

    #[test]
    fn a_value_with_a_dash_is_joined_to_its_option() {
        assert_eq!(CommandLine::new("rebalance").option("--topic", "-a").to_string(), "rebalance --topic=-a");
    }

    #[test]
    fn a_name_that_cannot_be_shown_is_left_out() {
        for name in ["a\nid", "a\u{202e}b"] {
            assert_eq!(describing(name).to_string(), "group describe NAME --admin a:1");
        }
    }
}
