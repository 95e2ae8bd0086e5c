//! The routes for node settings.

use chronik_admin_types::v1::{AlterSettingsRequest, AuditPage, ChangedValue, LiveSettings, SettingsReport};

use super::*;

/// Every setting had the value `1`.
impl SettingsStore for FakeNode {
    fn live_settings(&self) -> LiveSettings {
        LiveSettings::default()
    }

    fn alter_settings(&self, request: AlterSettingsRequest) -> ResponseFuture<SettingsReport> {
        let changed = |(name, new)| ChangedValue { name, old: Some("1".into()), new };
        let changes = request.settings.clone().into_iter().map(changed).collect();
        let altered = SettingsReport { changes, ..SettingsReport::default() };
        self.changes(request, true, altered)
    }
}

#[tokio::test]
async fn the_audit_entry_of_a_node_setting_has_its_scope_and_values() {
    let served = served().await;
    for (body, action, object, new) in [
        (r#"{"settings": {"a": "2"}}"#, "config.set", "all nodes", Some("2")),
        (r#"{"node_id": 2, "settings": {"a": null}}"#, "config.unset", "node 2", None),
    ] {
        let headers = [("X-API-Key", KEY), ("content-length", &body.len().to_string())];
        assert_eq!(served.request_with("PATCH", "/admin/v1/settings", &headers, body).await.status, 200);
        let log: AuditPage = served.get("/admin/v1/audit").await.json();
        let entry = log.entries.iter().map(|it| &it.entry).find(|entry| entry.action == action).unwrap();
        let values = [ChangedValue { name: "a".into(), old: Some("1".into()), new: new.map(Into::into) }];
        assert_eq!((&*entry.object.to_string(), &entry.values[..]), (object, &values[..]));
    }
}
