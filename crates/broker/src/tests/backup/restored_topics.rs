//! The settings that a restored topic gets.

use chronik_admin_types::ErrorCode;
use chronik_archive::settings::TopicSettings;
use uuid::Uuid;

use crate::tests::test_node::TestNode;

#[tokio::test]
async fn the_replication_factor_is_not_lowered_below_the_default() {
    for (default, expected) in [(1, Ok(1)), (3, Err(ErrorCode::TooFewNodes))] {
        let alone = TestNode::start(|config| config.replication_factor = default).await;
        let from = TopicSettings {
            name: "orders".into(),
            id: Uuid::from_u128(7),
            internal: false,
            partitions: 1,
            replication_factor: 3,
            config: [].into(),
            origin: None,
            inherits_from: None,
        };
        assert_eq!(alone.node().archive.replication_factor(&from).map_err(|error| error.code), expected);
        alone.stop().await;
    }
}
