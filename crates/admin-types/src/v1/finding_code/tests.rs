//! Tests of the codes' names, and of their table in the manual.

use serde_json::json;

use super::*;

#[test]
fn the_manual_has_the_table() {
    const HEAD: &str = "| Code | Severity | Meaning | Action |\n|---|---|---|---|\n";
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/diagnosis/troubleshooting.md");
    let row = |(code, comment): &(FindingCode, &str)| {
        let (meaning, action) = comment.split_once("\n\n").unwrap();
        let [meaning, action] = [meaning, action].map(|text| text.replace('\n', ""));
        format!("| `{code}` | {} |{meaning} |{action} |", code.severity().name())
    };
    let of_health = FindingCode::DESCRIBED.iter().filter(|(code, _)| code.source() != FindingSource::CanStop);
    let rows = of_health.map(row).collect::<Vec<_>>().join("\n");
    let page = std::fs::read_to_string(path).unwrap();
    let (before, rest) = page.split_once(HEAD).unwrap();
    let (written, after) = rest.split_once("\n\n").unwrap();
    if std::env::var_os("UPDATE").is_some() {
        return std::fs::write(path, format!("{before}{HEAD}{rows}\n\n{after}")).unwrap();
    }
    assert!(written == rows, "write it with UPDATE=1 cargo test -p chronik-admin-types finding_code");
}

#[test]
fn every_code_is_read_as_it_is_written_also_that_of_another_version() {
    let later = FindingCode::Unknown("a_later_code".into());
    for code in FindingCode::DESCRIBED.iter().map(|(code, _)| code).chain([&later]) {
        assert_eq!(json!(code), code.as_str());
        assert_eq!(serde_json::from_value::<FindingCode>(json!(code)).unwrap(), *code);
        assert_eq!(FindingCode::from(code.as_str()), *code);
    }
    assert_eq!(later.visibility(), FindingVisibility::CodeOnly);
}
