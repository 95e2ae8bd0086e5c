//! Identifiers use the terms of Kafka and Raft, as CONTRIBUTING.md lists them.

use std::collections::{BTreeSet, HashSet};
use std::fs;
use std::path::{Path, PathBuf};

const AVOIDED_STEMS: [&str; 5] = ["told", "tell", "ask", "answer", "nobody"];
const AVOIDED_TYPES: [&str; 5] = ["Known", "Written", "Kept", "Seen", "Found"];

/// Names that must stay, each with a text that marks the files in which it may occur.
const EXCEPTIONS: [(&str, &str); 6] = [
    // The code of a finding.
    ("WrongAnswer", "FindingCode"),
    // Error codes that chronikctl prints.
    ("AnswerLost", "ErrorCode"),
    ("BadAnswer", "ErrorCode"),
    // Printed by `chronik-check`.
    ("DeletedUnasked", ""),
    // A field of a log line.
    ("unanswered", "unanswered = pending.len()"),
    // A section of a DNS message.
    ("answers", "hickory"),
];

/// Returns the identifiers and keywords of `code`, skipping line comments and literals.
fn identifiers(code: &str) -> Vec<&str> {
    let (bytes, mut at, mut names) = (code.as_bytes(), 0, Vec::new());
    while at < bytes.len() {
        let start = at;
        match bytes[at..] {
            [b'/', b'/', ..] => at += code[at..].find('\n').unwrap(),
            [b'\'', b'\\', _, b'\'', ..] => at += 4,
            [b'\'', _, b'\'', ..] => at += 3,
            [b'r', b'"', ..] | [b'r', b'#', b'"' | b'#', ..] => {
                let (hashes, text) = code[at + 1..].split_once('"').unwrap();
                at = code.len() - text.split_once(&format!("\"{hashes}")).unwrap().1.len();
            }
            [b'"', ..] => {
                at += 1;
                while bytes[at] != b'"' {
                    at += if bytes[at] == b'\\' { 2 } else { 1 };
                }
                at += 1;
            }
            [b'a'..=b'z' | b'A'..=b'Z', ..] if !matches!(bytes[at..], [b'b', b'r', b'"' | b'#', ..]) => {
                while matches!(bytes[at], b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'_') {
                    at += 1;
                }
                names.push(&code[start..at]);
            }
            _ => at += 1,
        }
    }
    names
}

fn has_avoided_word(name: &str) -> bool {
    let mut words = name.as_bytes().chunk_by(|left, right| {
        left.is_ascii_alphabetic() && right.is_ascii_lowercase()
            || left.is_ascii_uppercase() && right.is_ascii_uppercase()
    });
    words.any(|word| {
        let word = String::from_utf8_lossy(word).to_lowercase();
        let word = word.trim_start_matches("un");
        AVOIDED_STEMS
            .iter()
            .any(|stem| matches!(word.strip_prefix(stem), Some("" | "s" | "ed" | "er" | "ing")))
    })
}

fn avoided_names(code: &str) -> BTreeSet<&str> {
    let names = identifiers(code);
    let declarations =
        names.windows(2).filter(|pair| matches!(pair[0], "struct" | "enum" | "type" | "trait"));
    let types = declarations.map(|pair| pair[1]).filter(|name| AVOIDED_TYPES.contains(name));
    let distinct: HashSet<&str> = names.iter().copied().collect();
    distinct.into_iter().filter(|name| has_avoided_word(name)).chain(types).collect()
}

pub(super) fn rust_files(path: PathBuf) -> Vec<PathBuf> {
    if path.is_dir() {
        return fs::read_dir(path).unwrap().flat_map(|entry| rust_files(entry.unwrap().path())).collect();
    }
    if path.extension().is_some_and(|extension| extension == "rs") { vec![path] } else { Vec::new() }
}

#[test]
fn avoided_words_are_found_in_names_only() {
    let code = r##"
        struct Seen; struct WrittenRange; // told
        fn ask_leader<'a>(task: &'a Mask) -> NoAnswer { f('"', NOT_ASKED, "\" tell", r#"" nobody"#, untold) }
    "##;
    assert_eq!(avoided_names(code), ["NOT_ASKED", "NoAnswer", "Seen", "ask_leader", "untold"].into());
}

#[test]
fn identifiers_have_no_avoided_words() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap();
    // The OpenAPI document publishes the names of its types.
    let document = fs::read_to_string(root.join("docs/openapi.json")).unwrap();
    let document: serde_json::Value = serde_json::from_str(&document).unwrap();
    let schemas = document["components"]["schemas"].as_object().unwrap();
    let released_types: BTreeSet<&str> = schemas.keys().map(String::as_str).collect();
    let files = ["crates", "fuzz/src"].map(|folder| rust_files(root.join(folder))).concat();
    assert!(files.len() > 500, "the sources were not found");

    let mut violations = Vec::new();
    for path in files {
        let code = fs::read_to_string(&path).unwrap();
        for name in avoided_names(&code).difference(&released_types) {
            if !EXCEPTIONS.iter().any(|(exception, mark)| exception == name && code.contains(mark)) {
                violations.push(format!("{}: {name}", path.display()));
            }
        }
    }
    assert!(violations.is_empty(), "rename these (see Style in CONTRIBUTING.md): {violations:#?}");
}
