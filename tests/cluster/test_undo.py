"""`undo`, `topic trim` and changes of offsets against real nodes. librdkafka makes changes and checks the results."""

import concurrent.futures
import contextlib
import json
import time
import urllib.error

import cluster as clusters
import faults
import kafka
import messages
import pytest
import wire
from cluster import until
from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewTopic,
    OffsetSpec,
)
from node import ADMIN_KEY
from sessions import keep, literals, prompt, session

pytestmark = pytest.mark.timeout(180)
SECONDS = 60
HOUR_MS = 3_600_000
WEEK_MS = "604800000"
SETTINGS = clusters.UNHURRIED | {
    "acl": {"enabled": True, "super_users": ["User:ANONYMOUS"]},
    "auto_leader_rebalance": False,
    "auto_rebalance": False,
    "broker": {"offsets_topic_num_partitions": 3, "group_initial_rebalance_delay_ms": 0},
}


@pytest.fixture(scope="module")
def three():
    with clusters.Cluster(3, settings=SETTINGS) as running:
        until(lambda: running.partitions("__cluster_history"), "the history exists")
        until(lambda: all(node.admin("/admin/status")["feature_level"] >= 12 for node in running.nodes), "level 12")
        yield running


@pytest.fixture(scope="module")
def admin(three):
    return AdminClient({"bootstrap.servers": three.bootstrap})


def ctl(node, command, code=0):
    done = node.ctl(*command.split(), "-o", "json")
    assert done.returncode == code, done.stderr
    return json.loads(done.stdout)


def rejected(node, command):
    """The code and the text of the problem with which a command fails."""
    done = node.ctl(*command.split(), "-o", "json")
    assert done.returncode != 0, done.stdout
    problem = json.loads(done.stderr)["problem"]
    return problem["code"], f"{problem['detail']}; {problem['hint']}"


def last(cluster, about):
    """The newest audit entry about an object."""
    return cluster.nodes[0].admin(f"/admin/v1/audit?limit=1&object={about.replace(' ', '%20')}", timeout=30)["entries"][0]


def undo(cluster, about):
    """Undoes the newest change of an object, through another node than the one that made it."""
    entry = last(cluster, about)
    return ctl(next(node for node in cluster.nodes if node.id != entry["node_id"]), f"undo {entry['id']} --yes")


def post(node, audit_id, key=ADMIN_KEY):
    """The status and the body of the response to an undo."""
    try:
        return 200, node.admin(f"/admin/v1/audit-entries/{audit_id}/undo", key=key, body={}, timeout=30)
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)


def result(futures):
    (future,) = futures.values()
    return future.result(SECONDS)


def create(cluster, admin, topic, partitions=2, **config):
    result(admin.create_topics([NewTopic(topic, partitions, 3, config=config)]))
    cluster.wait_in_sync(topic)


def produce(cluster, topic, partition, count, age_ms=0):
    batch = wire.record_batch([b"x"] * count, timestamp_ms=int(time.time() * 1000) - age_ms)
    with wire.Connection(cluster.node(cluster.partitions(topic)[partition].leader).address) as connection:
        assert connection.produce(topic, partition, batch).error == 0


def log_starts(admin, topic):
    asked = [admin.list_offsets({TopicPartition(topic, partition): OffsetSpec.earliest()}) for partition in (0, 1)]
    return [result(futures).offset for futures in asked]


def alter(admin, kind, name, setting, value):
    operation = AlterConfigOpType.DELETE if value is None else AlterConfigOpType.SET
    entries = [ConfigEntry(setting, value, incremental_operation=operation)]
    result(admin.incremental_alter_configs([ConfigResource(kind, name, incremental_configs=entries)]))


def wait_setting(admin, kind, name, setting, value, is_set):
    def found():
        entry = result(admin.describe_configs([ConfigResource(kind, name)]))[setting]
        return entry.value, entry.source in (1, 2)  # DYNAMIC_TOPIC_CONFIG, DYNAMIC_BROKER_CONFIG

    until(lambda: found() == (value, is_set), lambda: f"{setting} is {value, is_set}, not {found()}")


def commit(admin, group, topic, offsets):
    """Commits {partition: (offset, metadata)}."""
    partitions = [TopicPartition(topic, partition, *committed) for partition, committed in offsets.items()]

    def errors():
        committed = result(admin.alter_consumer_group_offsets([ConsumerGroupTopicPartitions(group, partitions)]))
        return [one.error for one in committed.topic_partitions if one.error]

    until(lambda: not errors(), lambda: f"the offsets are committed: {errors()}")


def offsets(admin, group):
    found = result(admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])).topic_partitions
    return {one.partition: (one.offset, one.metadata or "") for one in found}


def groups(admin):
    return {group.group_id for group in admin.list_consumer_groups().result(SECONDS).valid}


def test_a_reset_creates_a_group_and_its_undo_deletes_it(three, admin, topic):
    node = three.nodes[0]
    create(three, admin, topic)
    produce(three, topic, 0, 5)
    code, text = rejected(node, f"group reset-offsets {topic} --to-latest --yes")
    assert code == "unknown_group" and "--topic" in text
    reset = f"group reset-offsets {topic} --topic {topic} --to-latest"
    assert ctl(node, f"{reset} --dry-run")["creates_group"]
    assert topic not in groups(admin)
    assert ctl(node, f"{reset} --yes")["creates_group"]
    assert offsets(admin, topic) == {0: (5, ""), 1: (0, "")}
    assert not ctl(node, f"{reset} --dry-run")["creates_group"]
    undo(three, f"group {topic}")
    assert topic not in groups(admin)


def test_trim_deletes_what_its_dry_run_shows(three, admin, topic):
    node = three.nodes[1]
    create(three, admin, topic)
    produce(three, topic, 0, 10, age_ms=3 * HOUR_MS)
    produce(three, topic, 0, 5)
    produce(three, topic, 1, 4, age_ms=3 * HOUR_MS)
    commit(admin, topic, topic, {0: (7, ""), 1: (4, "")})

    plan = ctl(node, f"topic trim {topic} --before-time 1h --dry-run")
    assert (plan["records"], plan["effect"]["groups"]) == (14, [{"group": topic, "records": 3}])
    assert rejected(node, f"topic trim {topic} --before-offset 5 --yes")[0] == "offset_out_of_range"
    assert rejected(node, f"topic trim {topic} --before-offset 1 --partition 0,2 --yes")[0] == "unknown_partition"
    assert "future" in rejected(node, f"topic trim {topic} --before-time 2999-01-01 --yes")[1]
    assert log_starts(admin, topic) == [0, 0]

    trimmed = ctl(node, f"topic trim {topic} --before-time 1h --yes --reason old")
    assert (trimmed["partitions"], log_starts(admin, topic)) == (plan["partitions"], [10, 4])
    entry = last(three, f"topic {topic}")
    assert (entry["action"], entry["reason"], entry["values"][0]) == ("records.delete", "old", {"name": "records", "old": "14"})
    assert "topic undelete --records" in rejected(node, f"undo {entry['id']}")[1]
    assert trimmed["can_undelete"]
    ctl(node, f"topic undelete {topic} --records")
    assert log_starts(admin, topic) == [0, 0]

    assert ctl(node, f"topic trim {topic} --before-offset 12 --partition 0 --yes")["records"] == 12
    assert ctl(node, f"topic trim {topic} --before-offset 3 --yes")["records"] == 3
    assert log_starts(admin, topic) == [12, 3]


def test_trim_rejects_the_topics_that_delete_records_rejects(three, admin, topic):
    create(three, admin, topic, **{"cleanup.policy": "compact"})
    for name, code in ((topic, "policy_violation"), ("__cluster_history", "internal_topic")):
        assert rejected(three.nodes[0], f"topic trim {name} --before-offset 0 --dry-run")[0] == code
        with pytest.raises(KafkaException):
            result(admin.delete_records([TopicPartition(name, 0, 0)]))


def test_an_undo_that_starts_compaction_needs_a_confirmation(three, admin, topic):
    create(three, admin, topic, **{"cleanup.policy": "compact"})
    alter(admin, "topic", topic, "cleanup.policy", "delete")
    assert "pass --yes" in rejected(three.nodes[0], f"undo {last(three, f'topic {topic}')['id']}")[1]


def test_offsets_are_copied_reset_deleted_and_restored_with_their_metadata(three, admin, topic):
    node, source, target = three.nodes[0], f"a-{topic}", f"b-{topic}"
    create(three, admin, topic)
    produce(three, topic, 0, 9)
    copied, own = {0: (7, "theirs"), 1: (0, "")}, {0: (2, "ours")}
    commit(admin, source, topic, copied)
    commit(admin, target, topic, own)
    copy = f"group copy-offsets {source} {target}"
    assert ctl(node, f"{copy} --dry-run")["changes"][0]["skipped"] == 5
    assert rejected(node, f"{copy} --topic __cluster_history --yes")[0] == "nothing_committed"
    assert offsets(admin, target) == own
    ctl(node, f"{copy} --yes")
    assert offsets(admin, target) == copied
    undo(three, target)
    assert offsets(admin, target) == own
    undo(three, target)
    assert offsets(admin, target) == copied

    def delete_offset():
        with contextlib.closing(kafka.KafkaAdminClient(bootstrap_servers=three.bootstrap)) as other:
            other.delete_group_offsets(target, [kafka.TopicPartition(topic, 0)])

    for change in (
        lambda: ctl(node, f"group reset-offsets {target} --to-earliest --yes"),
        lambda: ctl(node, f"group delete {target} --yes"),
        lambda: result(admin.delete_consumer_groups([target])),
        delete_offset,
    ):
        change()
        assert offsets(admin, target) != copied
        undo(three, target)
        assert offsets(admin, target) == copied


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_the_offsets_of_one_topic_are_deleted_and_restored_while_the_group_reads_another(three, admin, topic, protocol):
    node, group, old = three.nodes[0], f"g-{topic}", f"old-{topic}"
    for name in (topic, old):
        create(three, admin, name)
        produce(three, name, 0, 9)
    commit(admin, group, topic, {0: (2, "")})
    commit(admin, group, old, {0: (4, "note"), 1: (0, "")})

    def committed():
        found = result(admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])).topic_partitions
        return {(one.topic, one.partition, one.offset, one.metadata or "") for one in found}

    before, delete = committed(), f"group delete-offsets {group} --topic"
    settings = {"bootstrap.servers": three.bootstrap, "group.id": group, "group.protocol": protocol, "enable.auto.commit": False}
    with contextlib.closing(Consumer(settings)) as consumer:
        consumer.subscribe([topic])
        assert consumer.poll(SECONDS).offset() == 2
        for flag in ("--dry-run", "--yes"):
            assert rejected(node, f"{delete} {topic} {flag}")[0] == "group_subscribed"
        assert rejected(node, f"{delete} missing --yes")[0] == "unknown_topic"
        assert rejected(node, f"group delete-offsets missing --topic {old} --yes")[0] == "unknown_group"
        plan = ctl(node, f"{delete} {old} --dry-run")["offsets"]
        assert plan == [{"partition": 0, "committed": 4, "lag": 5}, {"partition": 1, "committed": 0, "lag": 0}]
        assert committed() == before
        assert ctl(node, f"{delete} {old} --yes")["offsets"] == plan
        assert committed() == {(topic, 0, 2, "")}
        assert rejected(node, f"{delete} {old} --dry-run")[0] == "nothing_committed"
        undo(three, group)
        assert committed() == before


def test_offsets_that_are_in_use_or_have_moved_are_not_restored(three, admin, topic):
    node = three.nodes[0]
    create(three, admin, topic)
    produce(three, topic, 0, 9)
    commit(admin, topic, topic, {0: (2, "")})
    ctl(node, f"group reset-offsets {topic} --to-offset 6 --yes")
    command = f"undo {last(three, f'group {topic}')['id']} --yes"

    consumer = Consumer({"bootstrap.servers": three.bootstrap, "group.id": topic, "enable.auto.commit": False})
    consumer.subscribe([topic])
    assert consumer.poll(SECONDS).offset() == 6
    assert rejected(node, command)[0] == "group_not_empty"
    assert ctl(node, f"group copy-offsets {topic} copy-{topic} --yes")["creates_group"]
    assert rejected(node, f"group copy-offsets copy-{topic} {topic} --yes")[0] == "group_not_empty"
    producer = Producer({"bootstrap.servers": three.bootstrap, "transactional.id": topic})
    producer.init_transactions(SECONDS)
    producer.begin_transaction()
    producer.send_offsets_to_transaction([TopicPartition(topic, 0, 8)], consumer.consumer_group_metadata(), SECONDS)
    consumer.close()
    assert rejected(node, command)[0] == "unstable_offsets"
    producer.commit_transaction(SECONDS)
    until(lambda: offsets(admin, topic) == {0: (8, "")}, "the transaction's offset is committed")
    code, text = rejected(node, command)
    assert code == "changed_since" and f"{topic}-0 has changed since: expected 6, found 8" in text


@pytest.mark.smoke
def test_topic_settings_return_to_unset_or_to_their_value(three, admin, topic, tmp_path):
    node, about = three.nodes[0], f"topic {topic}"
    create(three, admin, topic)
    alter(admin, "topic", topic, "retention.ms", WEEK_MS)
    first = last(three, about)["id"]
    (tmp_path / "state.yaml").write_text(f"topics: [{{name: {topic}, partitions: 3, config: {{retention.ms: -1}}}}]")
    ctl(node, f"apply -f {tmp_path / 'state.yaml'} --yes")
    second = last(three, about)["id"]
    code, text = rejected(node, f"undo {first}")
    assert code == "changed_since" and f"retention.ms has changed since: expected {WEEK_MS}, found -1" in text

    assert "partitions stay" in ctl(node, f"undo {second} --yes", 10)["warnings"][0]
    wait_setting(admin, "topic", topic, "retention.ms", WEEK_MS, True)
    assert rejected(node, f"undo {second}")[0] == "already_undone"
    ctl(node, f"undo {first} --reason typo")
    wait_setting(admin, "topic", topic, "retention.ms", WEEK_MS, False)
    entry = last(three, about)
    assert (entry["action"], entry["reason"], entry["values"][0]) == ("topic.alter", "typo", {"name": "undoes", "new": first})

    ctl(node, f"topic delete {topic} --yes")
    assert "chronikctl topic undelete" in rejected(node, f"undo {last(three, about)['id']}")[1]
    create(three, admin, topic)
    assert "deleted and created again" in rejected(node, f"undo {entry['id']}")[1]
    rejected(node, f"topic alter {topic} --set retention.ms=-5 --yes")
    assert rejected(node, f"undo {last(three, about)['id']}")[0] == "not_applied"


def test_concurrent_changes_are_undone_in_the_order_in_which_they_were_applied(three, admin, topic):
    create(three, admin, topic)

    def change(number):
        body = {"config": {"retention.bytes": str(1_000_000 + number)}}
        three.nodes[number % 3].admin(f"/admin/v1/topics/{topic}", body=body, method="PATCH", timeout=30)

    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        list(pool.map(change, range(6)))
    entries = ctl(three.nodes[0], f"audit --object {topic}")["entries"]
    pending = [entry["id"] for entry in entries if entry["action"] == "topic.alter"]
    assert len(pending) == 6
    while pending:
        pending.remove(next(one for one in pending if post(three.nodes[0], one)[0] == 200))
    wait_setting(admin, "topic", topic, "retention.bytes", "-1", False)


def test_undoing_a_longer_default_retention_needs_a_confirmation(three, admin, topic):
    node = three.nodes[0]
    result(admin.create_topics([NewTopic(topic, 2, replica_assignment=[[2], [3]])]))
    three.wait_in_sync(topic)
    alter(admin, "broker", "2", "log.retention.ms", "-1")
    wait_setting(admin, "broker", "2", "log.retention.ms", "-1", True)
    produce(three, topic, 0, 8, age_ms=200 * HOUR_MS)
    produce(three, topic, 1, 5)
    commit(admin, topic, topic, {0: (2, "")})
    command = f"undo {last(three, 'node 2')['id']}"
    effect = ctl(node, f"{command} --dry-run")["effect"]
    assert (effect["records"], effect["groups"]) == (8, [{"group": topic, "records": 6}]), effect
    assert "pass --yes" in rejected(node, command)[1]
    ctl(node, f"{command} --yes")
    wait_setting(admin, "broker", "2", "log.retention.ms", WEEK_MS, False)


def test_node_settings_and_quotas_are_restored(three):
    node = three.nodes[0]
    for value in ("1MiB", "2MiB"):
        node.admin("/admin/v1/settings", body={"settings": {"replica_move_rate": value}}, method="PATCH", timeout=30)
    undo(three, "all nodes")
    until(lambda: [one["value"] for one in ctl(node, "config list")["settings"]] == ["1048576"], "the first rate is back")

    def limits():
        with messages.Connection(node.address) as connection:
            entries = connection.ask("DescribeClientQuotas", 1, components=[], strict=False)["entries"]
        return {(entry["entity"][0]["entity_name"], one["key"]): one["value"] for entry in entries for one in entry["values"]}

    def wait_limits(wanted):
        until(lambda: limits() == wanted, lambda: f"the quotas are {wanted}, not {limits()}")

    ctl(node, "quota set --user alice request_percentage=12.3")
    ctl(node, "quota delete --user alice --yes")
    undo(three, "user alice")
    wait_limits({("alice", "request_percentage"): 12.3})
    with messages.Connection(node.address) as connection:
        ops = [{"key": "request_percentage", "value": 50.0, "remove": False}]
        entries = [{"entity": [{"entity_type": "user", "entity_name": user}], "ops": ops} for user in ("alice", "bob")]
        connection.ask("AlterClientQuotas", 1, entries=entries, validate_only=False)
    undo(three, "user alice")
    wait_limits({("alice", "request_percentage"): 12.3, ("bob", "request_percentage"): 50})


def test_acls_are_restored_only_for_admins_and_only_if_they_changed(three, admin, topic):
    node = three.nodes[0]
    operator = ctl(node, "key create ci --role operator")["secret"]
    fields = ("topic", topic, "literal", "User:alice", "*", "read", "allow")

    def wait_acls(count):
        until(lambda: len(admin.describe_acls(AclBindingFilter(*fields)).result(SECONDS)) == count, f"there are {count} ACLs")

    result(admin.create_acls([AclBinding(*fields)]))
    created = last(three, topic)["id"]
    ctl(node, f"acl create --principal User:alice --operation read --topic {topic}")
    assert rejected(node, f"undo {last(three, topic)['id']} --yes")[0] == "nothing_changed"
    assert post(node, created, operator) == post(node, "1-00000000-0", operator)
    assert post(node, created, operator)[0] == 404
    assert "pass --yes" in rejected(node, f"undo {created}")[1]
    wait_acls(1)
    ctl(node, f"undo {created} --yes")
    wait_acls(0)
    undo(three, topic)
    wait_acls(1)
    for delete in (
        lambda: result(admin.delete_acls([AclBindingFilter(*fields)])),
        lambda: ctl(node, f"acl delete --principal User:alice --topic {topic} --yes"),
    ):
        delete()
        wait_acls(0)
        undo(three, topic)
        wait_acls(1)
    assert "User:alice" not in json.dumps(node.admin("/admin/v1/journal", key=operator, timeout=30))

    ctl(node, f"quota set --client-id {topic} producer_byte_rate=1MB --reason confidential")
    status, body = post(node, last(three, topic)["id"], operator)
    assert status == 200 and not any(secret in json.dumps(body) for secret in ("confidential", "bootstrap"))


@session("topic trim", "group copy-offsets", "group delete-offsets", "undo")
def test_changes_show_their_effect_and_how_to_undo_them(three, admin, tmp_path):
    known = literals(three, tmp_path)
    create(three, admin, "orders", **{"retention.ms": HOUR_MS})
    commit(admin, "billing", "orders", {0: (4, ""), 1: (0, "")})
    with prompt(three, tmp_path) as terminal:

        def confirmed(command, answer="y"):
            terminal.begin(command)
            terminal.answer("Continue? [y/N]", answer)
            return terminal.shot()

        altered = terminal.run("chronikctl topic alter orders --set retention.ms=-1")
        hint = altered.splitlines()[-2].strip()
        produce(three, "orders", 0, 10, age_ms=2 * HOUR_MS)
        declined = confirmed(hint, "n")
        keep("topic trim", [confirmed("chronikctl topic trim orders --partition 0 --before-offset 6")], known)
        copied = confirmed("chronikctl group copy-offsets billing billing-v2")
        keep("group copy-offsets", [copied], known)
        again = copied.splitlines()[-2].strip()
        keep("undo", [altered, declined, confirmed(again), terminal.run(again)], known)
        keep("group delete-offsets", [confirmed("chronikctl group delete-offsets billing --topic orders")], known)


@pytest.mark.kills
def test_a_change_can_be_undone_after_a_crash():
    with clusters.Cluster(1, settings=clusters.UNHURRIED) as single:
        (node,) = single.nodes
        ctl(node, "topic create orders --partitions 1")
        ctl(node, "topic alter orders --set retention.ms=1h --yes")
        ctl(node, "topic alter orders --set retention.ms=2h")
        node.kill()
        single.start()
        ctl(node, f"undo {last(single, 'topic orders')['id']} --yes")
        wait_setting(AdminClient({"bootstrap.servers": single.bootstrap}), "topic", "orders", "retention.ms", str(HOUR_MS), True)


@pytest.mark.root
@pytest.mark.kills
def test_the_audit_log_is_complete_while_a_slow_disk_delays_the_elections_after_a_crash():
    with faults.cluster(clusters.UNHURRIED, count=1) as cluster:
        (node,) = cluster.nodes
        for change in ("create orders --partitions 1", "alter orders --set retention.ms=1h --yes"):
            ctl(node, f"topic {change}")
            until(lambda: not (node.data / "unrecorded.jsonl").read_text(), "only the history topic has the entry")
        newest = last(cluster, "topic orders")["id"]
        node.kill()

        def first_response():
            with contextlib.suppress(OSError):
                return last(cluster, "topic orders")

        with faults.slow_disks(node, millis=100):
            node.start()
            assert until(first_response, "the node answers", pause=0.005)["id"] == newest
