//! The checksum of a decoded key or value in a JSON line, by which `topic produce` detects that it was edited. Pure.
//!
//! Tools such as jq rewrite JSON without changing its meaning. So the checksum ignores white space, the order of an
//! object's members, escapes in strings, and the notation of numbers. Every digit counts, which `serde_json::Value`
//! could not ensure.

use serde_json::value::RawValue;
use twox_hash::XxHash3_64;

/// An array or object whose end has not been read.
struct Open {
    is_object: bool,
    hash: u64,
    /// The hash of a member's name, until its value has been read.
    name: Option<u64>,
}

impl Open {
    fn add(&mut self, item: u64) {
        let pair = |first: u64, second: u64| XxHash3_64::oneshot_with_seed(first, &second.to_le_bytes());
        match self.name.take() {
            Some(name) => self.hash = self.hash.wrapping_add(pair(name, item)),
            None if self.is_object => self.name = Some(item),
            None => self.hash = pair(self.hash, item),
        }
    }
}

/// Returns the checksum in hexadecimal digits.
pub(super) fn of(json: &RawValue) -> String {
    let (mut rest, mut open, mut last) = (json.get(), Vec::<Open>::new(), 0);
    while let Some(first) = rest.bytes().next() {
        let length = match first {
            b'"' => string_length(rest),
            b'-' | b'0'..=b'9' | b'a'..=b'z' => {
                rest.bytes().position(|byte| b",]} \t\r\n".contains(&byte)).unwrap_or(rest.len())
            }
            _ => 1,
        };
        let token;
        (token, rest) = rest.split_at(length);
        last = match first {
            b'[' | b'{' => {
                open.push(Open { is_object: first == b'{', hash: 0, name: None });
                continue;
            }
            b']' | b'}' => tagged(first, &open.pop().map_or(0, |closed| closed.hash).to_le_bytes()),
            b'"' if token.contains('\\') => {
                tagged(first, serde_json::from_str::<String>(token).as_deref().unwrap_or(token).as_bytes())
            }
            b'"' => tagged(first, &token.as_bytes()[1..length - 1]),
            b'-' | b'0'..=b'9' => number(token),
            b'a'..=b'z' => tagged(first, &[]),
            _ => continue,
        };
        if let Some(parent) = open.last_mut() {
            parent.add(last);
        }
    }
    format!("{last:016x}")
}

fn tagged(tag: u8, bytes: &[u8]) -> u64 {
    XxHash3_64::oneshot_with_seed(tag.into(), bytes)
}

/// Returns the length of the string at the start of valid JSON, with its quotes.
fn string_length(json: &str) -> usize {
    let mut end = 1;
    while let Some(byte) = json.as_bytes().get(end).filter(|byte| **byte != b'"') {
        end += if *byte == b'\\' { 2 } else { 1 };
    }
    end + 1
}

/// Hashes a number's sign, significant digits and power of ten.
fn number(text: &str) -> u64 {
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let digits = [whole, fraction].concat();
    let digits = digits.trim_start_matches(['-', '0']);
    let significant = digits.trim_end_matches('0');
    if significant.is_empty() {
        return tagged(b'0', &[]);
    }
    let shift = (digits.len() - significant.len()) as i64 - fraction.len() as i64;
    let power = exponent.parse().unwrap_or(i64::MAX).wrapping_add(shift);
    let sign = if whole.starts_with('-') { b'-' } else { b'+' };
    XxHash3_64::oneshot_with_seed(tagged(sign, &power.to_le_bytes()), significant.as_bytes())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn checksum(json: &str) -> String {
        of(serde_json::from_str(json).unwrap())
    }

    #[test]
    fn the_notation_does_not_count() {
        assert_eq!(
            checksum(r#"{"a":[1.0,-0.0,1500,0.25,true],"é\"":{"x":null,"y":"\u009b/"}}"#),
            checksum(
                "{ \"\\u00e9\\\"\": {\"y\": \"\u{9b}\\/\", \"x\": null}, \"a\": [1, 0, 1.5E+3, 25e-2, true ] }"
            )
        );
    }

    #[test]
    fn every_change_of_meaning_counts() {
        let texts = r#"1 -1 10 0.1 "1" true false null "" [] {} [[]] [1,2] [2,1] [[1],2] [1,[2]] {"a":1,"b":2} {"a":2,"b":1}
            {"a":"b"} {"b":"a"} ["a","b"] 123456789012345678901234567890 123456789012345678901234567891"#;
        let checksums: BTreeSet<_> = texts.split_whitespace().map(checksum).collect();
        assert_eq!(checksums.len(), texts.split_whitespace().count());
    }
}
