"""Every preview of a change of topics, users or ACLs names the clients, groups and links that it affects."""

import contextlib
import json
import shlex
import urllib.error

import checker
import cluster as clusters
import linking
import pytest
import queues
import security
from defined_client import connected
from members import QUICK, Member
from sessions import prompt
from streams_cases import joining, new_group, wait_ready, word_count
from waiting import until

ACL = {"enabled": True, "super_users": ["User:ANONYMOUS"], "allow_everyone_if_no_acl_found": True}
SETTINGS = clusters.merged(clusters.UNHURRIED, {"broker": QUICK, "acl": ACL})


@pytest.fixture(scope="module")
def one():
    with clusters.Cluster(1, node_class=security.LoginNode, settings=SETTINGS) as running:
        yield running


def run(cluster, command, code=0):
    """Returns standard output and standard error, each as one line."""
    done = cluster.answering[0].ctl(*shlex.split(command))
    assert done.returncode == code, done.stdout + done.stderr
    return " ".join(done.stdout.split()), " ".join(done.stderr.split())


def ctl(cluster, command, code=0):
    return json.loads(run(cluster, f"{command} -o json", code)[0])


def affected(result):
    entries = result.get("dependants", {}).get("affected", [])
    return [(it["kind"], it["name"], it.get("principal"), it["resource"]) for it in entries]


def login(cluster, user):
    password = ctl(cluster, f"user create {user}")["password"]
    return {
        "bootstrap.servers": cluster.nodes[0].at(security.LOGIN),
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "SCRAM-SHA-512",
        "sasl.username": user,
        "sasl.password": password,
        "client.id": f"{user}-app",
    }


@contextlib.contextmanager
def reading(cluster, name):
    """Runs a consumer whose topic, group and user have this name."""
    checker.create(cluster, name, 1, 1)
    client = login(cluster, name)
    with Member(client["bootstrap.servers"], name, [name], settings=client) as member:
        until(lambda: member.holds and ctl(cluster, f"topic clients {name}")["clients"], "the consumer fetches", 90)
        yield


def test_a_denial_the_first_entry_and_a_deletion_name_those_who_lose_a_right(one, tmp_path):
    grant = "--principal User:billing --operation read --topic billing"
    losers = [("group", "billing", "User:billing", "billing"), ("client", "billing-app", "User:billing", "billing")]
    with reading(one, "billing"):
        first = "acl create --principal User:other --operation read --topic billing"
        assert affected(ctl(one, f"{first} --dry-run")) == losers
        assert affected(ctl(one, f"acl create {grant} --deny --dry-run")) == losers
        assert "is known to be affected" in run(one, f"acl create {grant} --dry-run")[0]
        with prompt(one, tmp_path, columns=200) as terminal:
            terminal.begin(f"chronikctl {first}")
            terminal.answer("Continue? [y/N]", "n")
            assert "billing-app on 127.0.0.1 (User:billing) would lose read on topic billing" in terminal.shot()

        assert run(one, f"acl create {grant}")[1] == run(one, first)[1] == ""
        assert affected(ctl(one, f"acl delete {grant} --dry-run")) == losers
        changes = ctl(one, "audit")["entries"]
        (creation,) = [it["id"] for it in changes if it["action"] == "acl.create" and "User:billing" in it["object"]]
        assert affected(ctl(one, f"undo {creation} --dry-run")) == losers
        assert "group billing (User:billing) would lose read" in run(one, f"undo {creation} --dry-run")[0]

        file = tmp_path / "acls.yaml"
        exported = one.nodes[0].ctl("export", "--only", "acls").stdout
        file.write_text(exported.replace("User:billing", "User:successor"))
        assert affected(ctl(one, f"diff -f {file} --prune", 10)) == losers
        assert "would lose read on topic billing" in run(one, f"apply -f {file} --prune --dry-run")[0]
        file.write_text(exported.replace("User:billing", "User:*"))
        assert "dependants" not in ctl(one, f"diff -f {file} --prune", 10), "another entry replaces the deleted one"

        denial, before = "acl create --principal User:billing --operation read --group billing --deny", ctl(one, "acl list")
        loss = "group billing (User:billing) would lose read on group billing"
        assert loss in run(one, denial, 2)[1]
        entry = "{principal: billing, permission: deny, operations: read, resource_type: group, name: billing}"
        file.write_text(f"acls: [{entry}]")
        assert loss in run(one, f"apply -f {file}", 2)[1]
        assert ctl(one, "acl list") == before
        assert loss in run(one, f"{denial} --yes")[1]


def test_deleting_a_user_names_its_clients_and_groups(one):
    with reading(one, "reports"):
        assert affected(ctl(one, "user delete reports --dry-run")) == [
            ("group", "reports", "User:reports", "User:reports"),
            ("client", "reports-app", "User:reports", "User:reports"),
        ]
        assert "reports-app on 127.0.0.1 (User:reports) would be disconnected" in run(one, "user delete reports --yes")[1]


def test_only_an_admin_sees_the_dependants_of_users_and_acls(one):
    node, key = one.nodes[0], ctl(one, "key create viewer --role operator")["secret"]
    assert node.admin("/admin/v1/dependants", key=key, body={"delete_topics": ["absent"]})["affected"] == []
    for body, status in (({"delete_users": ["a"]}, 403), ({"set_passwords": {"a": True}}, 403), ({"topics": []}, 422)):
        with pytest.raises(urllib.error.HTTPError, match=str(status)):
            node.admin("/admin/v1/dependants", key=key, body=body)


def test_changes_under_a_streams_application_need_a_confirmation(one, topic, tmp_path):
    with connected(one.nodes[0].address, topic) as c:
        source, group = c.topic(1), new_group(c)
        wait_ready(c, joining(group, "a", word_count(group, source)))
        application, changelog = f"Streams application {group}", f"{group}-changelog"
        assert f"{application} can stop until it is reset" in run(one, f"topic alter {source} --partitions 2 --dry-run")[0]
        assert f"{application} would stop without its source" in run(one, f"topic delete {source} --dry-run")[0]
        with prompt(one, tmp_path, columns=400) as terminal:
            terminal.begin(f"chronikctl topic alter {source} --partitions 2")
            terminal.answer("Continue? [y/N]", "n")
            assert "can stop until it is reset" in terminal.shot()
        deleting = f"topic alter {changelog} --set cleanup.policy=delete"
        assert f"{application} would lose the state" in run(one, deleting, 2)[1]
        run(one, f"{deleting} --yes")
        assert "Warning" not in run(one, f"topic alter {changelog} --set cleanup.policy=compact --yes")[0]
        last = ctl(one, "audit --limit 1")["entries"][0]["id"]
        assert affected(ctl(one, f"undo {last} --dry-run")) == [("streams_application", group, None, changelog)]

        file = tmp_path / "topics.yaml"
        file.write_text(f"topics:\n  - name: {source}\n    partitions: 3\n")
        assert affected(ctl(one, f"diff -f {file}", 10)) == [("streams_application", group, None, source)]
        for command in f"topic alter {source} --partitions 2", f"apply -f {file}":
            assert f"{application} can stop" in run(one, command, 2)[1]
        assert len(one.partitions(source)) == 1


def test_dead_letters_depend_on_their_topic_and_on_the_rights_of_their_owner(one):
    checker.create(one, "dlq.mail", 1, 1, {"errors.deadletterqueue.group.enable": "true"})
    queues.configure(login(one, "mail"), "mail", {"errors.deadletterqueue.topic.name": "dlq.mail"})
    assert "group mail would lose its dead letters" in run(one, "topic delete dlq.mail --dry-run")[0]
    assert "dead letters in topic dlq.mail earlier" in run(one, "topic alter dlq.mail --set retention.ms=60000 --dry-run")[0]
    denial = ctl(one, "acl create --principal User:* --operation write --topic dlq.mail --deny --dry-run")
    assert affected(denial) == [("dead_letters", "mail", "User:mail", "dlq.mail")]


def test_a_link_depends_on_its_copies(one, topic, tmp_path):
    with linking.running_source("chronik", tmp_path) as source:
        source.create([topic])
        with linking.Link(one, source, topic) as link:
            link.wait_copied(topic)
            assert f"cluster link {link.name} would copy topic {topic} again" in run(one, f"topic delete {topic} --dry-run")[0]
            assert f"cluster link {link.name} replaces" in run(one, f"topic alter {topic} --set segment.ms=600000 --dry-run")[0]


@pytest.mark.kills
def test_dependants_are_unknown_while_a_coordinator_does_not_respond():
    settings = {"broker": QUICK}
    with clusters.Cluster(3, settings=settings) as three:
        checker.create(three, "counter-store-changelog", 1, 3)
        linking.commit(three, "counter", "counter-store-changelog", 0)
        preview = "topic delete counter-store-changelog --dry-run"
        assert "Streams application counter would lose the state" in run(three, preview)[0]
        coordinator = three.leader("__consumer_offsets")
        other, lookup = three.others(coordinator)[0], {"alter_topics": {"counter-store-changelog": {"partitions": 2}}}
        other.kill()
        until(lambda: "Streams application depends" not in run(three, preview)[0], "the other node has no groups")
        until(lambda: not coordinator.admin("/admin/v1/dependants", body=lookup).get("unknown_because"), "nothing is unknown")
        three.start()
        coordinator = three.leader("__consumer_offsets")
        run(three, f"partition move __consumer_offsets-0 --replicas {coordinator.id} --yes")
        coordinator.kill()
        assert "whether a Streams application depends on it is unknown" in run(three, preview)[0]
