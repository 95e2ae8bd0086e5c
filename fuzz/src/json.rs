//! JSON documents out of a few bytes. Changed letters rarely make another document that can be read; changed values do.

use serde_json::{Value, json};

/// Returns the document that a piece of input stands for. One that begins with a brace is the document itself. Otherwise
/// the first byte says which of the samples it is, and every two further bytes change one value in it.
pub fn document(piece: &[u8], samples: &[Value]) -> Vec<u8> {
    let Some((which, changes)) = piece.split_first().filter(|(first, _)| **first != b'{') else {
        return piece.to_vec();
    };
    let Some(sample) = samples.get(usize::from(*which) % samples.len().max(1)) else { return Vec::new() };
    let mut document = sample.clone();
    for change in changes.as_chunks::<2>().0 {
        let count = count(&document);
        // A value from elsewhere in the document often fits where any other would be rejected.
        let other = node(&mut document, &mut (usize::from(change[1]) % count)).cloned();
        if let Some(value) = node(&mut document, &mut (usize::from(change[0]) % count)) {
            replace(value, change[1], other);
        }
    }
    document.to_string().into_bytes()
}

fn replace(value: &mut Value, how: u8, other: Option<Value>) {
    const NUMBERS: [u64; 12] = [
        0,
        1,
        2,
        3,
        i16::MAX as u64,
        i32::MAX as u64,
        i32::MAX as u64 + 1,
        u32::MAX as u64,
        i64::MAX as u64 - 1,
        i64::MAX as u64,
        u64::MAX - 1,
        u64::MAX,
    ];
    const TEXTS: [&str; 5] = ["", "a", "a.b", "*", "__consumer_offsets"];
    let how = usize::from(how);
    match value {
        _ if how >= 192 => *value = other.unwrap_or_default(),
        Value::Number(_) if how % 16 < 12 => *value = json!(NUMBERS[how % 16]),
        Value::Number(_) => *value = json!([-1, i64::from(i32::MIN), i64::MIN, i64::MIN + 1][how % 4]),
        Value::String(_) => *value = json!(TEXTS[how % TEXTS.len()]),
        Value::Bool(so) => *so = !*so,
        Value::Null => *value = json!(how),
        Value::Array(items) if how % 3 == 0 => items.extend(items.first().cloned()),
        Value::Array(items) if how % 3 == 1 => drop(items.pop()),
        Value::Array(items) => items.reverse(),
        Value::Object(fields) => {
            let name = fields.keys().nth(how % fields.len().max(1)).cloned();
            name.and_then(|name| fields.remove(&name));
        }
    }
}

/// How many values a document has, itself among them.
fn count(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(count).sum::<usize>(),
        Value::Object(fields) => 1 + fields.values().map(count).sum::<usize>(),
        _ => 1,
    }
}

/// The value that follows this many others.
fn node<'v>(value: &'v mut Value, before: &mut usize) -> Option<&'v mut Value> {
    if *before == 0 {
        return Some(value);
    }
    *before -= 1;
    match value {
        Value::Array(items) => items.iter_mut().find_map(|item| node(item, before)),
        Value::Object(fields) => fields.values_mut().find_map(|field| node(field, before)),
        _ => None,
    }
}
