//! Reads the conditions of `topic search`. Pure.
//!
//! Must never: let the syntax of another query language pass for a name or a value that no record has.

use chronik_admin_types::v1::{JsonField, RecordHeader, SearchFilter};
use serde_json::Value;

const USAGE: &str = "use PATH=VALUE, such as customer.id=42 or items[0].sku=A7";
/// The characters that turn a following `=` into another operator.
const OPERATORS: [char; 7] = ['!', '<', '>', '~', '^', '*', ':'];

/// Reads `PATH=VALUE`. A backslash makes the next character of the path part of a name.
pub(crate) fn field(text: &str) -> Result<JsonField, String> {
    let rest = text.strip_prefix('$').filter(|rest| rest.starts_with(['.', '['])).unwrap_or(text);
    let mut rest = rest.strip_prefix('.').unwrap_or(rest);
    let (mut path, mut follows_wildcard) = (Vec::new(), false);
    loop {
        let (step, after) = match rest.strip_prefix('[') {
            Some(inside) => subscript(inside)?,
            None => name(rest).map(|(name, after)| (Some(name), after))?,
        };
        // The nodes would apply the index to the outer array.
        if follows_wildcard && step.as_ref().is_some_and(|step| step.parse::<usize>().is_ok()) {
            return Err("an index cannot follow [*]; give both indexes, or neither".into());
        }
        follows_wildcard = step.is_none();
        path.extend(step);
        rest = match after.chars().next() {
            Some('=') => return Ok(JsonField { path, value: after[1..].to_owned() }),
            Some('.') => &after[1..],
            Some('[') => after,
            _ => return Err(format!("only = compares a field; {USAGE}")),
        };
    }
}

/// Splits `text` after the name that it begins with.
fn name(text: &str) -> Result<(String, &str), String> {
    let (mut name, mut last_unescaped) = (String::new(), None);
    let mut letters = text.chars();
    while !letters.as_str().starts_with(['.', '[', '=']) {
        let Some(letter) = letters.next() else { break };
        last_unescaped = Some(letter).filter(|letter| *letter != '\\');
        match letter {
            '\\' => name.extend(letters.next()),
            ']' => return Err(r"] has no opening [; write \] if it is part of a name".into()),
            _ => name.push(letter),
        }
    }
    let rest = letters.as_str();
    match last_unescaped {
        _ if name.is_empty() => Err(format!("a name in the path is empty; {USAGE}")),
        Some('*') if name == "*" => {
            Err(r"names have no wildcards; use [*] for any element of an array, or \* for the name *".into())
        }
        Some(' ') if rest.starts_with('=') => {
            Err("remove the space before =, or put a backslash before it if it is part of the name".into())
        }
        Some(last) if rest.starts_with('=') && OPERATORS.contains(&last) => {
            Err(format!(r"{last}= is not supported, only =; write \{last} if it is part of the name"))
        }
        _ => Ok((name, rest)),
    }
}

/// Splits the text that follows a `[` after its `]`. Returns the index or quoted name; `None` for any element.
fn subscript(text: &str) -> Result<(Option<String>, &str), String> {
    let unclosed = || r"[ is not closed; write \[ if it is part of a name".to_owned();
    if let Some(quote) = text.chars().next().filter(|first| ['"', '\''].contains(first)) {
        let (name, rest) = text[1..].split_once(&format!("{quote}]")).ok_or_else(unclosed)?;
        if name.contains([quote, '\\']) {
            return Err("brackets take one quoted name, without quotes or backslashes in it".into());
        }
        return Ok((Some(name.to_owned()), rest));
    }
    match text.split_once(']').ok_or_else(unclosed)? {
        ("" | "*", rest) => Ok((None, rest)),
        (index, rest) => index.parse::<u32>().map(|index| (Some(index.to_string()), rest)).map_err(|_| {
            r"brackets take an index from 0, * or a quoted name; write \[ and \] if they are part of a name".into()
        }),
    }
}

/// Describes the first condition that looks like unsupported syntax. A record may have exactly this text, so it is an
/// error only if the search finds nothing.
pub(super) fn ambiguity(filter: &SearchFilter) -> Option<String> {
    let of_field = |field: &JsonField| {
        let why = field.path.iter().find_map(|name| in_name(name)).or_else(|| in_value(&field.value))?;
        Some(("--field", format!("{}={}", field.path.join("."), field.value), why))
    };
    let (flag, text, why) =
        filter.fields.iter().find_map(of_field).or_else(|| filter.headers.iter().find_map(in_header))?;
    Some(format!("{flag} {text:?} was taken literally, and nothing matches: {why}"))
}

fn in_name(name: &str) -> Option<&'static str> {
    if name.parse::<i64>().is_ok_and(i64::is_negative) {
        return Some("indexes count from the start of an array");
    }
    (name.starts_with(['/', '"', '\'']) || name.contains(['|', '(', '>', '<']))
        .then_some("a path has only names, dots and brackets, such as items[0].sku")
}

fn in_value(value: &str) -> Option<&'static str> {
    let is_quoted = |quote| value.len() > 1 && value.starts_with(quote) && value.ends_with(quote);
    let joins = |word: &&str| value.split_once(word).is_some_and(|(_, second)| second.contains('='));
    if value.starts_with(['=', '~', '<', '>', ' ']) {
        Some("the only operator is a single =, without spaces")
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

fn in_header(header: &RecordHeader) -> Option<(&'static str, String, &'static str)> {
    let name = String::from_utf8_lossy(&header.key);
    let value = header.value.as_deref().map(String::from_utf8_lossy);
    let has_operator = name.ends_with(OPERATORS)
        || name.ends_with(' ')
        || name.contains(": ")
        || value.as_ref().is_some_and(|value| value.starts_with(['=', '~']));
    let text = value.map_or_else(|| name.to_string(), |value| format!("{name}={value}"));
    has_operator.then_some(("--header", text, "use NAME or NAME=VALUE"))
}

/// Whether `--field` can look into this value: it is JSON, with or without the prefix of a schema registry.
pub(super) fn is_json(value: &[u8]) -> bool {
    let json = match value {
        [0, _, _, _, _, rest @ ..] => rest,
        _ => value,
    };
    serde_json::from_slice::<serde::de::IgnoredAny>(json).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::records::header;

    #[test]
    fn a_field_is_a_path_and_a_value() {
        for (text, path, value) in [
            (r".a\.b.0.c=x=y", "a.b/0/c", "x=y"),
            ("items[0].sku=A7", "items/0/sku", "A7"),
            ("$.items[*].sku=", "items/sku", ""),
            (".items[].tags.[1][2]=é", "items/tags/1/2", "é"),
            ("$[3]=x", "3", "x"),
            (r#"a["b.c]="]['é']=1"#, "a/b.c]=/é", "1"),
            (r"a\[0\].\*.b\!=1", "a[0]/*/b!", "1"),
            ("$ref.first name=a[0]", "$ref/first name", "a[0]"),
        ] {
            let parsed = field(text).unwrap();
            assert_eq!((&*parsed.path.join("/"), &*parsed.value), (path, value), "{text}");
        }
    }

    #[test]
    fn unsupported_syntax_is_rejected_with_its_cause() {
        for (texts, cause) in [
            (&["a", r"a\=1", "a>1", "a[0]!=1", "a[0]b=1"][..], "only = compares"),
            (&["", "=1", "a..b=1", "$..a=1"], "is empty"),
            (&["a[-1]=1", "a[0:2]=1", "a[?(@.b==1)]=1", "a[b]=1", "a[99999999999]=1"], "an index from 0"),
            (&["a[0=1", "a['b]=1"], "not closed"),
            (&["a]=1"], "no opening"),
            (&["a['b','c']=1"], "one quoted name"),
            (&["a!=1", "a >= 1", "a~=1"], "is not supported"),
            (&["a = 1"], "space"),
            (&["a.*.b=1"], "wildcards"),
            (&["a[*][0]=1"], "cannot follow"),
        ] {
            for text in texts {
                assert!(field(text).unwrap_err().contains(cause), "{text}");
            }
        }
    }

    #[test]
    fn text_that_looks_like_syntax_is_ambiguous() {
        let of_field =
            |text| ambiguity(&SearchFilter { fields: vec![field(text).unwrap()], ..Default::default() });
        let of_header = |text| ambiguity(&SearchFilter { headers: vec![header(text)], ..Default::default() });
        for text in ["a==1", "a=~x", "a=\"x\"", "a=x*", "a=[1]", "a=1 && b=2", "a.-1=x", "/a/b=1", "len(a)=1"]
        {
            assert!(of_field(text).is_some(), "{text}");
        }
        for text in ["a=-1", "a=", "a=YQ==", "a=salt and pepper", "app/name=[x]"] {
            assert_eq!(of_field(text), None);
        }
        assert!(["a!=b", "a==b", "a: b", "a = b"].into_iter().all(|text| of_header(text).is_some()));
        assert!(["a", "a=b", "ns:a=\"b\""].into_iter().all(|text| of_header(text).is_none()));
    }
}
