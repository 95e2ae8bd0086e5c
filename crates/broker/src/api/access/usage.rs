//! The last uses of topics, users and keys, for the admin API.

use chronik_admin::{ResponseFuture, UsageStore};
use chronik_admin_types::v1::UsageList;
use chronik_history::usage::UsageKind;
use chronik_kafka::{ClientLogin, LoginSecret};

use crate::Node;
use crate::api::problem::respond;

impl UsageStore for Node {
    fn note_key_use(&self, id: &str, host: &str) {
        let secret = LoginSecret::Key(id.to_owned());
        drop(self.clients.uses().open(ClientLogin {
            secret,
            client_id: "admin API".into(),
            host: host.into(),
        }));
    }

    fn usage(&self, kind: UsageKind, name: Option<String>) -> ResponseFuture<UsageList> {
        respond(&self.usage, async move |usage| usage.report(kind, name).await)
    }
}
