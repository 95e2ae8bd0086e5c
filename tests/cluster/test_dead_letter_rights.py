"""Neither dead letters nor a topic's new name give a principal or a key a right that it lacks."""

import json

import checker
import cluster as clusters
import pytest
import queues
import security
from confluent_kafka import AcknowledgeType, KafkaError, KafkaException
from waiting import until

TOPIC_NAME = "errors.deadletterqueue.topic.name"
COPY = "errors.deadletterqueue.copy.record.enable"
OPT_IN = {"errors.deadletterqueue.group.enable": "true"}
EARLIEST = {"share.auto.offset.reset": "earliest"}
SETTINGS = {"acl": {"enabled": True, "super_users": ["User:ANONYMOUS"]}, "broker": queues.QUICK}


@pytest.fixture(scope="module")
def archived(tmp_path_factory):
    return SETTINGS | {"object_store": {"backend": "local", "bucket": str(tmp_path_factory.mktemp("archive"))}}


@pytest.fixture(scope="module")
def nodes(archived):
    with clusters.Cluster(1, node_class=security.LoginNode, settings=archived) as running:
        yield running


def ctl(nodes, *arguments):
    done = nodes.any_node().ctl(*arguments)
    assert done.returncode == 0, done.stderr
    return done.stdout


def acl(nodes, verb, user, operation, *resource):
    ctl(nodes, "acl", verb, "--principal", f"User:{user}", "--operation", operation, *resource, "--yes")


def team(nodes, name):
    """Creates a topic, a dead-letter topic, and a user with all rights on the former and on a group. Returns its client."""
    checker.create(nodes, name, 1, 1)
    checker.create(nodes, f"dlq.{name}", 1, 1, OPT_IN)
    for kind in ("--topic", "--group"):
        acl(nodes, "create", name, "all", kind, name)
    login = {"sasl.username": name, "sasl.password": ctl(nodes, "user", "create", name, "-o", "name").strip()}
    address = nodes.any_node().at(security.LOGIN)
    return {"bootstrap.servers": address, "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-512"} | login


def letters(nodes, name):
    return len(ctl(nodes, "topic", "consume", f"dlq.{name}", "-o", "json").splitlines())


def state(nodes, group):
    return json.loads(ctl(nodes, "group", "describe", group, "-o", "json"))["share"]["partitions"][0]


def reject(client, name, values):
    queues.produce(client, name, values)
    with queues.member(client, name, [name]) as member:
        queues.work(member, len(values), AcknowledgeType.REJECT)


def operator_key(nodes, path, *flags):
    path.write_text(ctl(nodes, "key", "create", path.name, "--role", "operator", *flags, "-o", "name"))
    return "--api-key-file", path


@pytest.mark.smoke
def test_letters_need_the_rights_of_the_client_that_configured_them(nodes):
    client = team(nodes, "mails")
    settings = EARLIEST | {TOPIC_NAME: "dlq.mails", COPY: "true"}
    with pytest.raises(KafkaException, match=r"lacks Write on topic 'dlq\.mails'") as denied:
        queues.configure(client, "mails", settings)
    assert denied.value.args[0].code() == KafkaError.TOPIC_AUTHORIZATION_FAILED

    acl(nodes, "create", "mails", "write", "--topic", "dlq.mails")
    queues.configure(client, "mails", settings)
    acl(nodes, "delete", "mails", "write", "--topic", "dlq.mails")
    reject(client, "mails", ["bad"])
    assert "User:mails" in until(lambda: state(nodes, "mails").get("dead_letter_error"), "the letter is denied")
    assert letters(nodes, "mails") == 0

    def uncovered():
        findings = nodes.any_node().admin("/admin/v1/health")["findings"]
        return [name for it in findings if it["code"] == "dead_letters_uncovered" for name in it["objects"]]

    (listed,) = until(uncovered, "health lists the group", 90)
    assert listed.startswith("group mails: User:mails")
    checks = json.loads(nodes.any_node().ctl("doctor", "-o", "json").stdout)["checks"]
    assert [(it["outcome"], it["found"]) for it in checks if it["check"] == "dead letters"] == [("warn", listed)]
    acl(nodes, "create", "mails", "write", "--topic", "dlq.mails")
    until(lambda: letters(nodes, "mails") == 1, "the letter is written")


def test_letters_wait_for_the_quota_of_their_owner(nodes):
    client = team(nodes, "bills")
    acl(nodes, "create", "bills", "write", "--topic", "dlq.bills")
    queues.configure(client, "bills", EARLIEST | {TOPIC_NAME: "dlq.bills"})
    quota = ("--user", "bills", "--client-id", "dead-letters")
    ctl(nodes, "quota", "set", *quota, "producer_byte_rate=1")
    reject(client, "bills", ["bad"] * 10)
    until(lambda: state(nodes, "bills")["discarded"], "the first letter is written")
    assert (letters(nodes, "bills"), state(nodes, "bills")["archiving"]) == (1, 9)
    ctl(nodes, "quota", "delete", *quota, "producer_byte_rate", "--yes")
    until(lambda: letters(nodes, "bills") == 10, "the others are written")


def test_a_new_name_needs_both_rights_to_records(nodes, topic, tmp_path):
    plain, reader = operator_key(nodes, tmp_path / "plain"), operator_key(nodes, tmp_path / "reader", "--allow", "records:read")
    checker.create(nodes, topic, 1, 1)
    ctl(nodes, "topic", "delete", topic, "--yes")
    for command in (("restore",), ("topic", "undelete")):
        denied = nodes.any_node().ctl(*command, topic, "--as", "mine", *plain)
        assert denied.returncode == 4 and "records:read" in denied.stderr, denied.stderr
        denied = nodes.any_node().ctl(*command, topic, "--as", "mine", *reader)
        assert denied.returncode == 4 and "--allow records:read --allow records:write" in denied.stderr, denied.stderr
    ctl(nodes, "topic", "undelete", topic, "--dry-run", *plain)
    both = operator_key(nodes, tmp_path / "both", "--allow", "records:read", "--allow", "records:write")
    ctl(nodes, "topic", "undelete", topic, "--as", "mine", *both)


def test_a_restore_directs_letters_to_an_existing_topic_only_with_rights_to_records(nodes, archived, tmp_path):
    queues.configure({"bootstrap.servers": nodes.bootstrap}, "visitors", {TOPIC_NAME: "dlq.local"})
    restore = ("restore", "--all", "--cluster-id", nodes.status()["cluster_id"], "--dry-run", "-o", "json")
    with clusters.Cluster(1, settings=archived) as other:
        checker.create(other, "dlq.local", 1, 1, OPT_IN)
        key = operator_key(other, tmp_path / "reader", "--allow", "records:read")

        def is_withheld(*flags):
            warnings = json.loads(other.any_node().ctl(*restore, *flags).stdout or "{}").get("warnings", [])
            return any("visitors does not get its dead-letter settings" in warning for warning in warnings)

        until(lambda: is_withheld(*key), "the settings are archived, and withheld", 60, 0.5)
        assert not is_withheld()
        assert other.any_node().ctl(*restore, *operator_key(other, tmp_path / "plain")).returncode == 4


@pytest.mark.slow
@pytest.mark.parametrize("has_acls", [True, False], ids=["here", "there"])
def test_a_topic_of_another_cluster_needs_the_right_to_read_records(nodes, archived, topic, tmp_path, has_acls):
    if not has_acls:
        acl(nodes, "create", "owner", "read", "--topic", topic)
    checker.create(nodes, topic, 1, 1)
    restore = ("restore", topic, "--cluster-id", nodes.status()["cluster_id"], "--yes", *["--accept-exposure"] * (not has_acls))
    with clusters.Cluster(1, settings=archived if has_acls else {"object_store": archived["object_store"]}) as other:
        node, plain = other.any_node(), operator_key(other, tmp_path / "plain")
        reader = operator_key(other, tmp_path / "reader", "--allow", "records:read")
        until(lambda: node.ctl(*restore, "--dry-run", *reader).returncode == 0, "the topic is archived", 60)
        for flags in ((), ("--dry-run",)):
            denied = node.ctl(*restore, *flags, *plain)
            assert denied.returncode == 4 and "records:read" in denied.stderr, denied.stderr
        assert topic not in ctl(other, "topic", "list", "-o", "name").split()
    ctl(nodes, "topic", "delete", topic, "--yes")


def test_a_key_needs_the_rights_to_records_to_configure_dead_letters(nodes, tmp_path):
    client, node = team(nodes, "keyed"), nodes.any_node()
    acl(nodes, "create", "keyed", "write", "--topic", "dlq.keyed")
    queues.configure(client, "keyed", {TOPIC_NAME: "dlq.keyed"})
    (tmp_path / "key").write_text(json.loads(ctl(nodes, "key", "create", "plain", "--role", "operator", "-o", "json"))["secret"])

    def alter(setting):
        return node.ctl("group", "alter", "keyed", "--set", setting, "--api-key-file", tmp_path / "key")

    assert alter(f"{TOPIC_NAME}=dlq.keyed").returncode == alter("share.retry.backoff.ms=1").returncode == 0
    for setting in (f"{TOPIC_NAME}=dlq.other", f"{COPY}=true"):
        assert "records:read and records:write" in alter(setting).stderr
    assert "owner" not in ctl(nodes, "export", "--only", "groups")
