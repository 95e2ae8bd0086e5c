//! What an authorization error contains, what responses leave out, and which authorized operations a client
//! gets.

use chronik_acl::EVERY_PRINCIPAL;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        DeleteTopicsRequest, DescribeTopicPartitionsRequest, MetadataRequest, OffsetFetchRequest,
        delete_topics_request::DeleteTopicState, metadata_request::MetadataRequestTopic,
    },
};
use uuid::Uuid;

use super::{client::Running, fake::TOPIC_ID, samples::*};

const TOPIC_DENIED: i16 = ResponseError::TopicAuthorizationFailed.code();
const UNKNOWN: i16 = ResponseError::UnknownTopicOrPartition.code();
const UNKNOWN_ID: i16 = ResponseError::UnknownTopicId.code();
const NOT_REQUESTED: i32 = i32::MIN;

#[tokio::test]
async fn a_request_for_everything_returns_what_the_client_may_see_and_hides_the_rest() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    let all_topics = metadata(13).with_topics(None);
    let all_pages = DescribeTopicPartitionsRequest::default().with_response_partition_limit(10);
    for (allowed, topics, groups) in [
        ("", 0, &[][..]),
        ("DESCRIBE TOPIC topic, DESCRIBE GROUP other", 1, &["other"]),
        ("DESCRIBE TOPIC *, DESCRIBE CLUSTER", 1, &["group", "other"]),
    ] {
        running.node.acls().allow(allowed);
        assert_eq!(connection.call(13, &all_topics).await.topics.len(), topics);
        assert_eq!(connection.call(0, &all_pages).await.topics.len(), topics);
        let listed = connection.call(5, &list_groups(5)).await;
        assert_eq!(listed.groups.iter().map(|group| &**group.group_id).collect::<Vec<_>>(), groups);
    }
}

#[tokio::test]
async fn offsets_are_fetched_for_topics_that_the_client_may_see() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    running.node.acls().allow("DESCRIBE GROUP group, DESCRIBE TOPIC topic");
    let all: OffsetFetchRequest = offset_fetch(7).with_topics(None);
    let response = connection.call(7, &all).await;
    assert_eq!(response.topics.iter().map(|topic| &**topic.name).collect::<Vec<_>>(), ["topic"]);

    let mut groups = offset_fetch(8);
    let mut others = groups.groups[0].clone();
    others.group_id.0 = s("other");
    groups.groups.insert(0, others);
    groups.groups[1].topics.as_mut().unwrap()[0].name = topic_name("secret");
    let response = connection.call(8, &groups).await;
    let [other, group] = &response.groups[..] else { panic!("two groups") };
    assert_eq!((&**other.group_id, other.error_code, other.topics.len()), ("other", 30, 0));
    let partition = &group.topics[0].partitions[0];
    assert_eq!((group.error_code, partition.error_code, partition.committed_offset), (0, TOPIC_DENIED, -1));
    assert_eq!((partition.committed_leader_epoch, partition.metadata.as_deref()), (-1, Some("")));
}

#[tokio::test]
async fn the_node_is_not_called_for_what_the_client_may_not_have() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    running.node.acls().allow("");
    connection.call(9, &join_group(9)).await;
    connection.call(9, &offset_commit(9)).await;
    connection.call(0, &offset_delete(0)).await;
    assert!(running.node.groups().is_empty());
    connection.call(1, &incremental_alter_configs(1)).await;
    connection.call(2, &elect_leaders(2)).await;
    let admin = running.node.admin();
    assert!(admin.altered.is_empty() && admin.elected.is_empty());
}

#[tokio::test]
async fn a_rejected_producer_that_expects_no_response_is_disconnected() {
    let running = Running::new().await;
    running.node.acls().allow("");
    let mut connection = running.connect().await;
    connection.send(12, &produce(12).with_acks(0)).await;
    assert!(connection.is_closed().await);
}

fn by_name(name: &str) -> MetadataRequest {
    let topic = MetadataRequestTopic::default().with_name(Some(topic_name(name)));
    metadata(13).with_topics(Some(vec![topic]))
}

#[tokio::test]
async fn metadata_returns_of_a_hidden_topic_only_what_the_client_knows() {
    let running = Running::new().await;
    running.node.acls().allow("");
    let mut connection = running.connect().await;
    let [topic] = &connection.call(13, &by_name("topic")).await.topics[..] else { panic!("one topic") };
    assert_eq!((topic.error_code, topic.name.as_deref().map(|name| &**name)), (TOPIC_DENIED, Some("topic")));
    assert_eq!((topic.topic_id, topic.partitions.len()), (Uuid::nil(), 0));
    assert_eq!(topic.topic_authorized_operations, NOT_REQUESTED);

    let by_id = |id| Some(vec![MetadataRequestTopic::default().with_name(None).with_topic_id(id)]);
    for (id, code) in [(TOPIC_ID, TOPIC_DENIED), (Uuid::from_u128(5), UNKNOWN_ID)] {
        let [topic] = &connection.call(13, &metadata(13).with_topics(by_id(id))).await.topics[..] else {
            panic!("one topic")
        };
        assert_eq!((topic.error_code, &topic.name, topic.topic_id), (code, &None, id));
        assert_eq!(topic.topic_authorized_operations, NOT_REQUESTED);
    }
}

#[tokio::test]
async fn a_topic_that_may_not_be_created_is_not_created() {
    let running = Running::new().await;
    running.node.acls().allow("DESCRIBE TOPIC new");
    let mut connection = running.connect().await;
    let requested = by_name("new").with_allow_auto_topic_creation(true);
    assert_eq!(connection.call(13, &requested).await.topics[0].error_code, TOPIC_DENIED);
    // It may see that there is none.
    assert_eq!(connection.call(13, &by_name("new")).await.topics[0].error_code, UNKNOWN);
}

/// Operation bits: 1 << the number of the operation.
#[tokio::test]
async fn clients_get_their_authorized_operations() {
    const DESCRIBE: i32 = 1 << 8;
    const READ: i32 = 1 << 3;
    const ALTER: i32 = 1 << 7;
    let running = Running::new().await;
    let mut connection = running.connect().await;
    let groups = connection.call(6, &describe_groups(6)).await;
    assert_eq!(groups.groups[0].authorized_operations, 3400, "everything, while no lists are applied");

    running.node.acls().allow("READ TOPIC topic, DESCRIBE GROUP group, ALTER CLUSTER");
    let response = connection.call(10, &metadata(10)).await;
    assert_eq!(response.topics[0].topic_authorized_operations, READ | DESCRIBE);
    assert_eq!(response.cluster_authorized_operations, ALTER | DESCRIBE);
    let cluster = connection.call(2, &describe_cluster(2)).await;
    assert_eq!(cluster.cluster_authorized_operations, ALTER | DESCRIBE);
    let pages = connection.call(0, &describe_topic_partitions(0)).await;
    assert_eq!(pages.topics[0].topic_authorized_operations, READ | DESCRIBE);
    let groups = connection.call(6, &describe_groups(6)).await;
    let returned: Vec<_> = groups.groups.iter().map(|g| (&**g.group_id, g.authorized_operations)).collect();
    assert_eq!(returned, [("other", NOT_REQUESTED), ("group", DESCRIBE)]);

    running.node.acls().allow("CREATE CLUSTER");
    assert_eq!(connection.call(2, &describe_cluster(2)).await.cluster_authorized_operations, 0);
    let without_operations = describe_cluster(2).with_include_cluster_authorized_operations(false);
    assert_eq!(connection.call(2, &without_operations).await.cluster_authorized_operations, NOT_REQUESTED);
}

#[tokio::test]
async fn a_client_that_deletes_a_topic_learns_its_name_and_existence_only_if_it_may_see_it() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    let name = |name| DeleteTopicState::default().with_name(Some(topic_name(name)));
    let id = |id| DeleteTopicState::default().with_name(None).with_topic_id(id);
    let (nil, unknown) = (Uuid::nil(), Uuid::from_u128(5));
    let cases = [
        (name("topic"), "", (TOPIC_DENIED, Some("topic"), nil)),
        (name("gone"), "", (TOPIC_DENIED, Some("gone"), nil)),
        (name("gone"), "DESCRIBE TOPIC gone", (UNKNOWN, Some("gone"), nil)),
        (name("topic"), "DESCRIBE TOPIC topic", (TOPIC_DENIED, Some("topic"), nil)),
        (name("topic"), "DELETE TOPIC topic", (0, Some("topic"), TOPIC_ID)),
        (id(unknown), "", (UNKNOWN_ID, None, unknown)),
        (id(TOPIC_ID), "", (TOPIC_DENIED, None, TOPIC_ID)),
        (id(TOPIC_ID), "DESCRIBE TOPIC topic", (TOPIC_DENIED, Some("topic"), TOPIC_ID)),
        (id(TOPIC_ID), "DELETE TOPIC topic", (0, Some("topic"), TOPIC_ID)),
    ];
    for (requested, allowed, expected) in cases {
        running.node.acls().allow(allowed);
        let request = DeleteTopicsRequest::default().with_topics(vec![requested.clone()]);
        let response = connection.call(6, &request).await;
        let topic = &response.responses[0];
        let returned = (topic.error_code, topic.name.as_ref().map(|name| &***name), topic.topic_id);
        assert_eq!(returned, expected, "{requested:?} of who may {allowed:?}");
    }
}

#[tokio::test]
async fn a_created_topic_hides_its_configuration_from_an_unauthorized_client() {
    let running = Running::new().await;
    running.node.acls().allow("CREATE TOPIC *");
    let mut connection = running.connect().await;
    for version in 5..=7 {
        let response = connection.call(version, &create_topics(version)).await;
        let topic = &response.topics[0];
        assert_eq!((topic.error_code, topic.topic_config_error_code), (0, TOPIC_DENIED));
        assert_eq!((topic.num_partitions, topic.replication_factor), (-1, -1));
        assert_eq!(topic.configs, Some(vec![]));
    }
}

#[tokio::test]
async fn access_control_lists_are_changed_and_shown() {
    let running = Running::new().await;
    running.node.acls().allow("ALTER CLUSTER, READ TOPIC topic");
    let mut connection = running.connect().await;
    for version in 1..=3 {
        let created = connection.call(version, &create_acls(version)).await;
        let [sound, unknown] = &created.results[..] else { panic!("two results") };
        assert_eq!((sound.error_code, sound.error_message.as_deref()), (0, Some("")));
        assert_eq!(unknown.error_message.as_deref(), Some("Invalid operation UNKNOWN"));

        let alices = describe_acls(version).with_principal_filter(None);
        let [topic] = &connection.call(version, &alices).await.resources[..] else { panic!("one topic") };
        let principals: Vec<_> = topic.acls.iter().map(|acl| &*acl.principal).collect();
        assert_eq!((&*topic.resource_name, principals), ("topic", vec![EVERY_PRINCIPAL, "User:alice"]));
        let nonsense = describe_acls(version).with_operation(99);
        let none = connection.call(version, &nonsense).await;
        assert_eq!((none.error_code, none.resources.len()), (0, 0));

        let deleted = connection.call(version, &delete_acls(version)).await;
        let [all, unknown] = &deleted.filter_results[..] else { panic!("two results") };
        assert_eq!((all.error_code, &all.error_message, all.matching_acls.len()), (0, &None, 1));
        assert_eq!(&*all.matching_acls[0].principal, "User:alice");
        assert_eq!(unknown.error_message.as_deref(), Some("Unknown entryFilter."));
        assert_eq!(running.node.acls().bindings.len(), 2);
    }
}

#[tokio::test]
async fn without_acls_clients_learn_that_they_are_disabled() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    let disabled = ResponseError::SecurityDisabled.code();
    for version in 1..=3 {
        let described = connection.call(version, &describe_acls(version)).await;
        let message = described.error_message.as_deref();
        assert_eq!(
            (described.error_code, message),
            (disabled, Some("No Authorizer is configured on the broker"))
        );
        let created = connection.call(version, &create_acls(version)).await;
        let deleted = connection.call(version, &delete_acls(version)).await;
        assert_eq!((created.results.len(), deleted.filter_results.len()), (2, 2));
        let created = created.results.iter().map(|result| (result.error_code, &result.error_message));
        let deleted = deleted.filter_results.iter().map(|result| (result.error_code, &result.error_message));
        for (code, message) in created.chain(deleted) {
            assert_eq!((code, message.as_deref()), (disabled, Some("No Authorizer is configured.")));
        }
    }
    assert!(running.node.acls().bindings.is_empty());
}

#[tokio::test]
async fn a_client_is_judged_by_its_principal_and_its_address() {
    let running = Running::new().await;
    let mut connection = running.connect().await;
    for (principal, host, code) in [
        ("User:ANONYMOUS", "127.0.0.1", 0),
        ("User:ANONYMOUS", "127.0.0.2", TOPIC_DENIED),
        ("User:alice", "127.0.0.1", TOPIC_DENIED),
    ] {
        running.node.acls().allow("DESCRIBE TOPIC topic");
        running.node.acls().speak_only_of(principal, host);
        assert_eq!(connection.call(13, &metadata(13)).await.topics[0].error_code, code);
    }
}
