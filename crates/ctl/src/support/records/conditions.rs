//! Finds the conditions of `topic search` that look like unsupported syntax. Pure.
//!
//! Must never: let the syntax of another query language pass for a name or a value that no record has.

use chronik_admin_types::v1::{JsonField, RecordHeader};
use chronik_schema::search::foreign_syntax;

/// The characters that turn a following `=` into another operator.
const OPERATORS: [char; 7] = ['!', '<', '>', '~', '^', '*', ':'];

/// Describes the first condition that looks like unsupported syntax. A record may have exactly this text, so it is an
/// error only if the search finds nothing.
pub(super) fn ambiguity(fields: &[JsonField], headers: &[RecordHeader]) -> Option<String> {
    let of_field = |field: &JsonField| {
        let why =
            field.path.iter().find_map(|name| in_name(name)).or_else(|| foreign_syntax(&field.value))?;
        Some(("--field", format!("{}={}", field.path.join("."), field.value), why))
    };
    let (flag, text, why) =
        fields.iter().find_map(of_field).or_else(|| headers.iter().find_map(in_header))?;
    Some(format!("{flag} {text:?} was taken literally, and nothing matches: {why}"))
}

fn in_name(name: &str) -> Option<&'static str> {
    if name.parse::<i64>().is_ok_and(i64::is_negative) {
        return Some("indexes count from the start of an array");
    }
    (name.starts_with(['/', '"', '\'']) || name.contains(['|', '(', '>', '<']))
        .then_some("a path has only names, dots and brackets, such as items[0].sku")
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

#[cfg(test)]
mod tests {
    use chronik_schema::search::Condition;

    use super::*;
    use crate::support::records::header;

    #[test]
    fn text_that_looks_like_syntax_is_ambiguous() {
        let of_field = |text: &str| ambiguity(&[text.parse::<Condition>().unwrap().for_nodes().clone()], &[]);
        let of_header = |text| ambiguity(&[], &[header(text)]);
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
