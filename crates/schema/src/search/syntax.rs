//! Reads a condition: a path, an operator and a value.
//!
//! Must never: let the syntax of another query language pass for a name or a value that no record has.

use std::str::FromStr;

use anyhow::{Result, anyhow, bail};
use chronik_log::search::{Comparison, is_invalid_time};
use chronik_log::{FieldOperator, JsonField};
use serde_json::Value;

use super::Condition;

const USAGE: &str = "use PATH=VALUE or one of != < <= > >=, such as customer.id=42 or items[0].price>9.50";
/// The characters that turn a following `=` into another operator.
const BEFORE_EQUALS: [char; 7] = ['!', '<', '>', '~', '^', '*', ':'];

type Operators = [(&'static str, FieldOperator)];
const EQUALITY: &Operators = &[("=", FieldOperator::Equal)];
/// An operator comes before those that it begins with.
const ALL: &Operators = &[
    ("=", FieldOperator::Equal),
    ("!=", FieldOperator::NotEqual),
    ("<=", FieldOperator::LessOrEqual),
    (">=", FieldOperator::GreaterOrEqual),
    ("<", FieldOperator::Less),
    (">", FieldOperator::Greater),
];

impl FromStr for Condition {
    type Err = anyhow::Error;

    /// A text that is valid as `PATH=VALUE` is read as that, so a name before `=` may contain `<` and `>`.
    fn from_str(text: &str) -> Result<Self> {
        let (path, operator, value) = split(text, EQUALITY).or_else(|_| split(text, ALL))?;
        let (value, is_literal) =
            if operator == FieldOperator::Equal { (value, false) } else { compared(value)? };
        let field = JsonField { path, value: value.to_owned(), operator, is_literal };
        Ok(Self { text: text.to_owned(), comparison: Comparison::new(&field), field })
    }
}

/// Reads the value after an operator other than `=`, and whether it is literal. A misread one would match records, so
/// doubt is an error.
fn compared(value: &str) -> Result<(&str, bool)> {
    if let Some(literal) = value.strip_prefix('\\') {
        return Ok((literal, true));
    }
    let why = match foreign_syntax(value) {
        Some(why) => why,
        None if value.is_empty() => "the value is missing",
        None if is_invalid_time(value) => "write a time like 2024-02-29 or 2024-02-29T08:00:00+01:00",
        None => return Ok((value, false)),
    };
    Err(anyhow!(r"{why}; write \ before the value to take it literally"))
}

/// Splits a condition. A backslash makes the next character of the path part of a name.
fn split<'t>(text: &'t str, operators: &Operators) -> Result<(Vec<String>, FieldOperator, &'t str)> {
    let rest = text.strip_prefix('$').filter(|rest| rest.starts_with(['.', '['])).unwrap_or(text);
    let mut rest = rest.strip_prefix('.').unwrap_or(rest);
    let (mut path, mut follows_wildcard) = (Vec::new(), false);
    loop {
        let (step, after) = match rest.strip_prefix('[') {
            Some(inside) => subscript(inside)?,
            None => name(rest, operators).map(|(name, after)| (Some(name), after))?,
        };
        // The index would apply to the outer array.
        if follows_wildcard && step.as_ref().is_some_and(|step| step.parse::<usize>().is_ok()) {
            bail!("an index cannot follow [*]; give both indexes, or neither");
        }
        follows_wildcard = step.is_none();
        path.extend(step);
        if let Some((operator, value)) = operator(after, operators) {
            return Ok((path, operator, value));
        }
        rest = match after.chars().next() {
            Some('.') => &after[1..],
            Some('[') => after,
            _ => bail!("an operator must follow the path; {USAGE}"),
        };
    }
}

/// Splits `text` after the operator that it begins with.
fn operator<'t>(text: &'t str, operators: &Operators) -> Option<(FieldOperator, &'t str)> {
    operators.iter().find_map(|(sign, operator)| Some((*operator, text.strip_prefix(sign)?)))
}

/// Splits `text` after the name that it begins with.
fn name<'t>(text: &'t str, operators: &Operators) -> Result<(String, &'t str)> {
    let (mut name, mut last_unescaped) = (String::new(), None);
    let mut letters = text.chars();
    while !letters.as_str().starts_with(['.', '[']) && operator(letters.as_str(), operators).is_none() {
        let Some(letter) = letters.next() else { break };
        last_unescaped = Some(letter).filter(|letter| *letter != '\\');
        match letter {
            '\\' => name.extend(letters.next()),
            ']' => bail!(r"] has no opening [; write \] if it is part of a name"),
            _ => name.push(letter),
        }
    }
    let rest = letters.as_str();
    match last_unescaped {
        _ if name.is_empty() => Err(anyhow!("a name in the path is empty; {USAGE}")),
        Some('*') if name == "*" => Err(anyhow!(
            r"names have no wildcards; use [*] for any element of an array, or \* for the name *"
        )),
        Some(' ') if operator(rest, operators).is_some() => Err(anyhow!(
            "remove the space before the operator, or put a backslash before it if it is part of the name"
        )),
        Some(last) if rest.starts_with('=') && BEFORE_EQUALS.contains(&last) => {
            Err(anyhow!(r"{last}= is not supported; write \{last} if it is part of the name"))
        }
        _ => Ok((name, rest)),
    }
}

/// Splits the text that follows a `[` after its `]`. Returns the index or quoted name; `None` for any element.
fn subscript(text: &str) -> Result<(Option<String>, &str)> {
    let unclosed = || anyhow!(r"[ is not closed; write \[ if it is part of a name");
    if let Some(quote) = text.chars().next().filter(|first| ['"', '\''].contains(first)) {
        let (name, rest) = text[1..].split_once(&format!("{quote}]")).ok_or_else(unclosed)?;
        if name.contains([quote, '\\']) {
            bail!("brackets take one quoted name, without quotes or backslashes in it");
        }
        return Ok((Some(name.to_owned()), rest));
    }
    match text.split_once(']').ok_or_else(unclosed)? {
        ("" | "*", rest) => Ok((None, rest)),
        (index, rest) => index.parse::<u32>().map(|index| (Some(index.to_string()), rest)).map_err(|_| anyhow!(r"brackets take an index from 0, * or a quoted name; write \[ and \] if they are part of a name")),
    }
}

/// Returns the remedy if the value of a condition looks like the syntax of another query language.
pub fn foreign_syntax(value: &str) -> Option<&'static str> {
    let is_quoted = |quote| value.len() > 1 && value.starts_with(quote) && value.ends_with(quote);
    let joins =
        |word: &&str| value.split_once(word).is_some_and(|(_, second)| second.contains(['=', '<', '>']));
    if value.starts_with(['=', '~', '<', '>', ' ']) {
        Some("the operators are a single =, !=, <, <=, > and >=, without spaces")
    } else if ["&&", "||", " and ", " or ", " AND ", " OR "].iter().any(joins) {
        Some("repeat the flag for each condition that a record must meet")
    } else if is_quoted('"') || is_quoted('\'') {
        Some("write a string without its quotes")
    } else if value.starts_with('*') || value.ends_with('*') {
        Some("values have no wildcards; --text finds a part of a value")
    } else if matches!(serde_json::from_str(value), Ok(Value::Array(_) | Value::Object(_))) {
        Some("arrays and objects are not compared; name one element or member in the path")
    } else {
        None
    }
}
