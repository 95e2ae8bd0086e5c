use std::collections::BTreeMap;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use utoipa::ToSchema;

use crate::admin::v1::*;

/// Returns a value of a schema, with all fields or only the required ones.
fn sample(schema: &Value, named: &Value, is_full: bool) -> Value {
    let of = |schema: &Value| sample(schema, named, is_full);
    if let Some(reference) = schema["$ref"].as_str() {
        return of(&named[reference.rsplit('/').next().unwrap()]);
    }
    if let Some(parts) = schema["allOf"].as_array() {
        return parts.iter().flat_map(|part| of(part).as_object().unwrap().clone()).collect();
    }
    if let Some(choices) = schema["oneOf"].as_array() {
        return of(choices.iter().find(|choice| choice["type"] != "null").unwrap());
    }
    match schema["type"].get(0).unwrap_or(&schema["type"]).as_str().unwrap() {
        "string" => schema["enum"][0].as_str().unwrap_or("host:1").into(),
        "boolean" => json!(true),
        "array" => json!([of(&schema["items"])]),
        "object" => {
            let required = schema["required"].as_array().cloned().unwrap_or_default();
            let fields = schema["properties"].as_object().into_iter().flatten();
            let fields = fields.filter(|(name, _)| is_full || required.contains(&json!(name)));
            fields.map(|(name, field)| (name.clone(), of(field))).collect()
        }
        _ => json!(1),
    }
}

/// Checks that `New` reads the JSON of `Old`, and writes each of its fields in the same way.
fn assert_succeeds<Old: Serialize + DeserializeOwned + ToSchema, New: Serialize + DeserializeOwned>() {
    let mut named = Vec::new();
    Old::schemas(&mut named);
    let named = json!(BTreeMap::from_iter(named));
    let [full, minimal] = [true, false].map(|is_full| sample(&json!(Old::schema()), &named, is_full));
    for input in [&full, &minimal] {
        New::deserialize(input).unwrap();
        let old = json!(Old::deserialize(input).unwrap());
        let new = json!(New::deserialize(&old).unwrap());
        for field in full.as_object().unwrap().keys() {
            assert_eq!(new.get(field), old.get(field), "{field} of {}", Old::name());
        }
    }
}

#[test]
fn successors_keep_the_json_of_superseded_types() {
    assert_succeeds::<KeysWithExpiry, KeyList>();
    assert_succeeds::<CreateKeyWithExpiryRequest, NewKeyRequest>();
    assert_succeeds::<NewKeyWithExpiry, CreatedKey>();
    assert_succeeds::<EventsExcerpt, EventPage>();
    assert_succeeds::<AuditExcerpt, AuditPage>();
    assert_succeeds::<TimelineExcerpt, TimelinePage>();
    assert_succeeds::<ConnectionsWithMetrics, ConnectionList>();
    assert_succeeds::<ClientList, ClientActivity>();
    assert_succeeds::<TypedGroupListing, GroupList>();
    assert_succeeds::<UnfinishedTransactions, TransactionList>();
    assert_succeeds::<GroupWithTasks, GroupInfo>();
    assert_succeeds::<LinkDescription, LinkInfo>();
    assert_succeeds::<LinkPromotionWithProgress, PromotionReport>();
    assert_succeeds::<CreateLinkRequest, NewLinkRequest>();
    assert_succeeds::<AlterLinkRequest, UpdateLinkRequest>();
    assert_succeeds::<NodesWithForecast, NodeList>();
    assert_succeeds::<OffsetsAnswer, OffsetsReport>();
    assert_succeeds::<SkipRequest, SkipRecordsRequest>();
    assert_succeeds::<UsageReport, UsageList>();
    assert_succeeds::<CopiedOffsets, OffsetsReport>();
    assert_succeeds::<AlteredSettingsWithEffect, SettingsReport>();
    assert_succeeds::<RedeliveryReport, RedeliveryResult>();
    assert_succeeds::<UndoReport, UndoResult>();
    assert_succeeds::<RestoreReport, RestoreResult>();
    assert_succeeds::<RecoveryAnswer, RecoveryReport>();
    assert_succeeds::<VerifiedLog, LogVerification>();
}

#[test]
fn only_a_copy_of_offsets_reports_repeated_records() {
    assert_eq!(json!(OffsetsReport::default()), json!(OffsetsAnswer::default()));
}

#[test]
fn a_request_for_a_link_has_the_extra_fields_and_rejects_others() {
    let extras = LinkExtras {
        credentials: Some("old".into()),
        principals: Some(BTreeMap::new()),
        local_retention_bytes: Some(0),
    };
    let mut old = json!(WithLinkExtras { request: CreateLinkRequest::default(), extras });
    assert_eq!(json!(serde_json::from_value::<NewLinkRequest>(old.clone()).unwrap()), old);
    old["dryrun"] = json!(true);
    assert!(serde_json::from_value::<NewLinkRequest>(old).is_err());
}

#[test]
fn other_crates_are_exported_by_name() {
    for source in [include_str!("../../lib.rs"), include_str!("../mod.rs"), include_str!("../v1.rs")] {
        for export in source.split("pub use ").skip(1).filter_map(|rest| rest.split(';').next()) {
            assert!(export.contains("::") && !export.contains('*'), "pub use {export}");
        }
    }
}
