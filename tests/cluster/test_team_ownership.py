"""Rights end with their owner: users, topics and groups are deleted, and other teams get their names."""

import collections
import dataclasses
import json
import random
import uuid

import cluster as clusters
import messages
import pytest
import security
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic, ScramMechanism, UserScramCredentialDeletion
from teams import SECONDS, Caller, acl
from waiting import until

ACLS = {"enabled": True, "super_users": ["User:ANONYMOUS"]}
DEAD_LETTERS = "errors.deadletterqueue.topic.name"


def running(**acls):
    return clusters.Cluster(1, security.LoginNode, {"acl": ACLS | acls, "broker": {"offsets_topic_num_partitions": 1}})


@pytest.fixture(scope="module")
def admin():
    with running() as cluster:
        yield Caller(cluster.nodes[0])


def grant(admin, user, *names, kind="topic", operation="all", **others):
    admin.must("POST", "acls", {"acls": [acl(f"User:{user}", operation, kind, name, **others) for name in names]})


def onboard(admin, user, role="operator"):
    """Returns the key of a team that owns the prefix `USER.`, and its password."""
    grant(admin, user, f"{user}.")
    return admin.bound(f"User:{user}", role), admin.must("POST", "users", {"name": user})["password"]


def retried(caller, path, body):
    """Repeats a request for records until the partition has a leader."""
    responses = []

    def is_served():
        responses.append(caller.send("POST", path, body))
        return responses[-1].status < 500

    until(is_served, lambda: f"{path} is served: {responses[-1].text}", SECONDS)
    return responses[-1]


def write(caller, topic, value):
    return retried(caller, f"topics/{topic}/records/write", {"partition": 0, "records": [{"value": value}]})


def read(caller, topic):
    response = retried(caller, f"topics/{topic}/records/read", {"partition": 0, "offset": 0})
    return [record["value"] for record in response.json()["records"]] if response.status == 200 else None


def deleted_topic(team, name):
    team.must("POST", "topics", {"topic": name, "partitions": 1})
    assert write(team, name, "secret").status == 200
    team.must("DELETE", f"topics/{name}")


def text_of(caller, *arguments, code=0):
    done = caller.ctl(*arguments)
    assert done.returncode == code, done
    return " ".join((done.stdout + done.stderr).split())


def client_of(admin, user, password):
    client = {"bootstrap.servers": admin.node.at(security.LOGIN), "security.protocol": "SASL_PLAINTEXT"}
    return client | {"sasl.mechanism": "SCRAM-SHA-512", "sasl.username": user, "sasl.password": password}


def test_a_new_name_needs_the_rights_to_write_and_reveals_no_other(admin):
    (team, _), (other, _) = onboard(admin, "pay"), onboard(admin, "bill")
    grant(admin, "pay", "kafka-cluster", kind="cluster", operation="create")
    grant(admin, "pay", "pay.frozen", operation="write", permission="deny")
    deleted_topic(team, "pay.draft")
    for name in ("bill.payouts", "pay.frozen"):
        denial = team.send("POST", "topics/pay.draft/undelete", {"new_name": name})
        assert denial.status == 403 and f"denied write on topic {name}" in denial.text
    secret = admin.must("POST", "keys", {"name": "reader", "role": "operator", "allow": ["records:read"]})["secret"]
    reader = dataclasses.replace(admin, key=secret)
    assert "records:write" in reader.send("POST", "topics/pay.draft/undelete", {"new_name": "anything"}).text

    admin.must("POST", "topics/pay.draft/undelete", {"new_name": "bill.moved"})
    until(lambda: "bill.moved undeleted" in other.send("GET", "journal").text, "the new owner has the event")
    assert "pay.draft" not in other.send("GET", "journal").text
    assert "pay.draft undeleted" not in team.send("GET", "journal").text


@pytest.mark.parametrize("is_open", [False, True])
def test_the_next_owner_of_a_name_cannot_undelete_the_earlier_records(is_open):
    with running(allow_everyone_if_no_acl_found=is_open) as cluster:
        admin = Caller(cluster.nodes[0])
        grant(admin, "root", "kafka-cluster", kind="cluster")
        (earlier, _), (later, _) = onboard(admin, "earlier"), onboard(admin, "later")
        grant(admin, "earlier", "customers")
        for name in ("customers", "earlier.kept"):
            deleted_topic(earlier, name)
        admin.must("DELETE", "acls", {"filters": [{"name": "customers"}]})
        if not is_open:
            grant(admin, "later", "customers")
        admin.node.stop()
        cluster.start()
        for request in ({}, {"new_name": "later.found"}):
            assert "may be another owner's" in later.send("POST", "topics/customers/undelete", request).text
        assert "customers" not in text_of(later, "topic", "list", "--deleted")
        assert "earlier.kept" in text_of(earlier, "topic", "list", "--deleted")
        earlier.must("POST", "topics/earlier.kept/undelete", {"new_name": "earlier.back"})
        admin.must("POST", "topics/customers/undelete", {})


def test_the_next_owner_of_a_name_sees_no_history_of_the_earlier_topic(admin):
    (earlier, _), (later, _) = onboard(admin, "tenant1"), onboard(admin, "tenant2", "admin")
    grant(admin, "tenant1", "handed-over")
    for name in ("handed-over", "tenant1.gone"):
        deleted_topic(earlier, name)
    admin.must("DELETE", "acls", {"filters": [{"name": "handed-over"}]})
    grant(admin, "tenant2", "handed-over")
    for path in ("journal?object=handed-over", "why/topic%20handed-over", "audit?object=handed-over"):
        assert "delete" in admin.send("GET", path).text
        response = later.send("GET", path)
        assert response.status == 200 and "delete" not in response.text and "create" not in response.text, response.text
    assert "deleted" in earlier.send("GET", "journal?object=tenant1.gone").text
    assert "handed-over" not in later.send("GET", "/metrics").text
    later.must("POST", "topics", {"topic": "handed-over", "partitions": 1})
    assert "created" in later.send("GET", "journal?object=handed-over").text
    assert 'bytes_in_total{topic="handed-over"}' not in later.send("GET", "/metrics").text


def test_a_team_sees_the_entries_of_a_group_only_from_the_time_in_which_it_had_the_right(admin):
    team, _ = onboard(admin, "tenant5", "admin")
    grant(admin, "tenant5", "tenant5.", kind="group", operation="read")
    admin.must("POST", "topics", {"topic": "tenant5.read", "partitions": 1})
    assert write(admin, "tenant5.read", "one").status == 200
    for group in ("configured", "tenant5.own"):
        for value in ("12345", None):
            admin.must("PATCH", f"groups/{group}", {"config": {"share.retry.backoff.ms": value}})
    text_of(admin, "group", "reset-offsets", "emptied", "--topic", "tenant5.read", "--to-offset", "1", "--yes")
    text_of(admin, "group", "delete-offsets", "emptied", "--topic", "tenant5.read", "--yes")
    grant(admin, "tenant5", "configured", "emptied", "tenant5.own", kind="group")
    admin.must("DELETE", "acls", {"filters": [{"name": "tenant5.", "resource_type": "group"}]})

    def entries(caller, group):
        return sum(it["action"].startswith("group.") for it in caller.must("GET", f"audit?object=group%20{group}")["entries"])

    groups = ("configured", "emptied", "tenant5.own")
    assert [entries(admin, group) for group in groups] == [2, 2, 2]
    assert [entries(team, group) for group in groups] == [0, 0, 2]
    assert "12345" not in team.send("GET", "audit").text, "it had no right on the settings"


def by_history(cluster):
    """The nodes, beginning with the one that has the only replica of the history."""

    def history():
        return [it for it in cluster.status()["partitions"] if it["topic"] == "__cluster_history"]

    holder_id = until(history, "the history exists", SECONDS)[0]["replicas"][0]
    return sorted(cluster.nodes, key=lambda node: node.id != holder_id)


@pytest.mark.parametrize("state", ["running", "restarted"])
def test_the_next_owner_of_a_name_sees_no_history_while_the_deletion_is_not_recorded(state):
    with clusters.Cluster(3, security.LoginNode, {"acl": ACLS, "replication_factor": 1, "min_insync_replicas": 1}) as cluster:
        holder, deleting, serving = by_history(cluster)
        admin = Caller(deleting)
        team = dataclasses.replace(onboard(admin, "tenant", "admin")[0], node=serving)
        admin.must("PATCH", "groups/passed-group", {"config": {"share.retry.backoff.ms": "12345"}})
        admin.must("POST", "topics", {"topic": "passed", "partitions": 1})
        until(lambda: "created" in Caller(serving).send("GET", "journal?object=passed").text, "the creation is recorded", SECONDS)

        holder.stop()
        for path in ("journal", "audit", "why/topic%20tenant.orders", "events"):
            response = team.send("GET", path)
            assert (response.status, response.json()["code"]) == (503, "history_unavailable"), response.text
        admin.must("DELETE", "topics/passed")
        grant(admin, "tenant", "passed")
        admin.must("PATCH", "groups/passed-group", {"config": {"share.retry.backoff.ms": None}})
        grant(admin, "tenant", "passed-group", kind="group")
        until(lambda: "passed-group" in Caller(serving).send("GET", "acls").text, "the other node has the grant", SECONDS)
        deleting.kill()
        if state != "running":
            serving.kill()
            serving.start()
        holder.start()
        cluster.wait_ready(serving)
        until(lambda: team.send("GET", "why/topic%20passed").status == 200, "the team reads the history", SECONDS)
        recorded = Caller(serving).send("GET", "journal?object=passed").text
        assert "created" in recorded and "deleted" not in recorded
        assert "created" not in team.send("GET", "journal?object=passed").text
        assert "12345" in Caller(serving).send("GET", "audit?object=group%20passed-group").text
        assert "12345" not in team.send("GET", "audit?object=group%20passed-group").text

        def grants():
            entries = Caller(serving).must("GET", "audit")["entries"]
            return [it["principal"] for it in entries if it["action"] == "acl.create" and "passed-group" in it["object"]]

        assert until(grants, "another node has recorded the grant", 90) == ["unknown"]
        serving.stop()
        serving.start()
        cluster.wait_ready(serving)
        until(lambda: team.send("GET", "audit").status == 200, "the team reads the history again", SECONDS)
        assert "12345" not in str(team.must("GET", "audit?object=group%20passed-group"))


def test_a_team_sees_no_entries_from_a_gap_in_its_right_whose_changes_were_not_recorded():
    with clusters.Cluster(3, security.LoginNode, {"acl": ACLS, "replication_factor": 1, "min_insync_replicas": 1}) as cluster:
        holder, failing, serving = by_history(cluster)
        admin, survivor, groups = Caller(failing), Caller(serving), ("both-lost", "revocation-lost")
        team = dataclasses.replace(onboard(admin, "tenant", "admin")[0], node=serving)
        grant(admin, "tenant", *groups, kind="group")
        until(lambda: groups[1] in survivor.ctl("topic", "consume", "__cluster_history").stdout, "both are recorded", SECONDS)

        holder.stop()
        admin.must("DELETE", "acls", {"filters": [{"name": group, "resource_type": "group"} for group in groups]})
        for group in groups:
            for value in ("12345", None):
                survivor.must("PATCH", f"groups/{group}", {"config": {"share.retry.backoff.ms": value}})
        grant(admin, "tenant", "both-lost", kind="group")
        failing.kill()
        holder.start()
        until(lambda: "both-lost" in survivor.send("GET", "acls").text, "the other node has the grant", SECONDS)
        until(lambda: team.send("GET", "audit").status == 200, "the team reads the history", SECONDS)
        assert "12345" not in str(team.must("GET", "audit"))

        def added():
            return sorted(it["action"] for it in survivor.must("GET", "audit")["entries"] if it.get("principal") == "unknown")

        until(lambda: added() == ["acl.create", "acl.delete", "acl.delete"], lambda: f"the changes are recorded: {added()}", 90)
        grant(survivor, "tenant", "revocation-lost", kind="group")
        survivor.must("PATCH", "groups/revocation-lost", {"config": {"share.retry.backoff.ms": "67890"}})
        until(lambda: "67890" in team.send("GET", "audit").text, "the team sees a later entry", SECONDS)
        assert "12345" in str(survivor.must("GET", "audit"))
        assert "12345" not in str(team.must("GET", "audit"))


@pytest.mark.slow
def test_the_next_owner_of_a_name_sees_no_writes_that_are_recorded_later(admin):
    (earlier, _), (later, _) = onboard(admin, "tenant3"), onboard(admin, "tenant4", "admin")
    grant(admin, "tenant3", "written")
    earlier.must("POST", "topics", {"topic": "written", "partitions": 1})
    assert [write(earlier, "written", "secret").status for _ in range(3)] == [200] * 3
    earlier.must("DELETE", "topics/written")
    grant(admin, "tenant4", "written")
    later.must("POST", "topics", {"topic": "written", "partitions": 1})
    until(lambda: '"times"' in admin.send("GET", "audit?object=written").text, "the merged writes are recorded", 150, 1)
    assert "records.write" not in later.send("GET", "audit?object=written").text


def test_a_user_ends_with_its_keys_and_rights_and_undo_restores_only_the_acls(admin):
    team, _ = onboard(admin, "agency")
    grant(admin, "agency", "public.payroll", operation="read", permission="deny")
    deleted_topic(team, "agency.reports")
    key_id = team.key.partition(".")[0]
    preview = text_of(admin, "user", "delete", "agency", "--dry-run")
    assert all(word in preview for word in (key_id, "agency.", "public.payroll")) and team.send("GET", "topics").status == 200

    deletion = admin.send("DELETE", "users/agency", {})
    assert [key["id"] for key in deletion.json()["revoked_keys"]] == [key_id]
    assert [it["permission"] for it in admin.get("acls?principal=User:agency")["acls"]] == ["deny"]
    successor, _ = onboard(admin, "agency")
    assert team.send("GET", "topics").status == 401
    assert successor.send("POST", "topics/agency.reports/undelete", {}).status == 403

    undo_id = admin.send("DELETE", "users/agency", {}).headers["X-Chronik-Undo"]
    text_of(admin, "undo", undo_id, "--yes")
    assert admin.get("acls?principal=User:agency")["count"] == 2
    entry = next(it for it in admin.get("audit?object=agency")["entries"] if it["action"] == "user.delete" and not it["dry_run"])
    assert "password and keys are gone" in text_of(admin, "undo", entry["id"], "--yes", code=1)


def test_deleting_a_user_opens_no_resource(tmp_path):
    with running(allow_everyone_if_no_acl_found=True) as cluster:
        admin = Caller(cluster.nodes[0])
        team, _ = onboard(admin, "leaver")
        team.must("POST", "topics", {"topic": "leaver.data", "partitions": 1})
        assert "from becoming open" in text_of(admin, "user", "delete", "leaver", "--yes")
        assert [read(admin.bound(f"User:{name}"), "leaver.data") for name in ("leaver", "stranger")] == [None, None]

        assert "denials already name this user" in text_of(admin, "user", "create", "leaver")
        file = tmp_path / "leaver.yaml"
        scope = f"cluster_id: '{cluster.status()['cluster_id']}'\nscope: {{resources: [leaver.*]}}\n"
        file.write_text(scope + "acls: []")
        assert "opens its resource" in text_of(admin, "apply", "-f", file, "--prune", "--yes", code=1)
        assert read(admin.bound("User:stranger"), "leaver.data") is None
        entry = "{principal: leaver, operations: all, resource_type: topic, name: leaver., pattern_type: prefixed}"
        file.write_text(scope + f"acls: [{entry}]")
        assert "a denial overrides" in text_of(admin, "apply", "-f", file, "--yes")
        text_of(admin, "apply", "-f", file, "--prune", "--yes")
        assert read(admin.bound("User:leaver"), "leaver.data") == []
        assert "opens its resource" in text_of(admin, "acl", "delete", "--principal", "User:leaver", "--dry-run")
        assert "is open to all" in text_of(admin, "acl", "list")


def test_the_check_of_a_deletion_includes_the_right_on_the_cluster(admin):
    team, _ = onboard(admin, "janitor")
    admin.must("POST", "topics", {"topic": "foreign.log"})
    right = ["--principal", "User:janitor", "--operation", "delete"]
    text_of(admin, "acl", "check", *right, "--topic", "foreign.log", code=10)
    assert "deleting any topic" in text_of(admin, "acl", "create", *right, "--cluster")
    assert "ALLOWED delete on topic foreign.log" in text_of(admin, "acl", "check", *right, "--topic", "foreign.log")
    team.must("DELETE", "topics/foreign.log")


def test_a_kafka_client_deletes_only_the_credentials_and_the_next_creation_names_the_keys(admin):
    team, _ = onboard(admin, "rotated")
    client = AdminClient({"bootstrap.servers": admin.node.address})
    for mechanism in (ScramMechanism.SCRAM_SHA_256, ScramMechanism.SCRAM_SHA_512):
        client.alter_user_scram_credentials([UserScramCredentialDeletion("rotated", mechanism)])["rotated"].result(SECONDS)
    assert admin.get("acls?principal=User:rotated")["count"] == 1 and team.send("GET", "topics").status == 200
    assert f"key revoke {team.key.partition('.')[0]}" in text_of(admin, "user", "create", "rotated")


def test_a_key_shares_the_quotas_of_its_user(admin):
    team, password = onboard(admin, "greedy")
    limits = {"controller_mutation_rate": 0.01, "producer_byte_rate": 10, "consumer_byte_rate": 10}
    admin.must("PATCH", "quotas", {"entity": {"user": "greedy"}, "limits": limits})
    assert team.send("POST", "topics", {"topic": "greedy.bad name", "partitions": 5000}).status == 422
    team.must("POST", "topics", {"topic": "greedy.first", "partitions": 5})
    assert write(team, "greedy.first", "x" * 20_000).status == 200 and read(team, "greedy.first")
    for method, path, body in [
        ("POST", "topics", {"topic": "greedy.second"}),
        ("PATCH", "topics/greedy.first", {"partitions": 6}),
        ("DELETE", "topics/greedy.first", {}),
        ("POST", "topics/greedy.first/records/write", {"partition": 0, "records": [{"value": "x"}]}),
        ("POST", "topics/greedy.first/records/read", {"partition": 0, "offset": 0}),
    ]:
        response = team.send(method, path, body)
        assert response.json().get("code") == "quota_exceeded" and int(response.headers["Retry-After"]) > 60, path
    assert "controller_mutation_rate" in text_of(team, "topic", "create", "greedy.second", code=1)
    team.must("PATCH", "topics/greedy.first", {"config": {"retention.ms": "-1"}})
    throttles = []
    client = AdminClient(client_of(admin, "greedy", password) | {"throttle_cb": throttles.append})
    client.create_topics([NewTopic("greedy.kafka", 1)])
    until(lambda: client.poll(0.1) is None or throttles, "the user's Kafka client is throttled too")
    assert throttles[0].throttle_time > 60


def test_a_command_waits_for_a_short_throttle(admin):
    team, _ = onboard(admin, "patient")
    team.must("POST", "topics", {"topic": "patient.log", "partitions": 1})
    admin.must("PATCH", "quotas", {"entity": {"user": "patient"}, "limits": {"producer_byte_rate": 1000}})
    until(lambda: write(team, "patient.log", "x" * 2000).status == 429, "the quota is used up")
    assert team.ctl("topic", "produce", "patient.log", stdin="last\n").returncode == 0
    assert read(team, "patient.log").count("last") == 1


def test_a_team_sees_its_own_acls_and_quotas(admin):
    team, _ = onboard(admin, "curious", "read")
    onboard(admin, "neighbour")
    grant(admin, "curious", "neighbour.secret", operation="all", permission="deny")
    for entity in [{"user": "curious"}, {"user": "neighbour"}, {"client-id": "neighbour-app"}]:
        admin.must("PATCH", "quotas", {"entity": entity, "limits": {"producer_byte_rate": 1e9}})
    for command, shown in [("acl list", "curious."), ("quota list", "user curious"), ("user describe curious", "SCRAM-SHA-512")]:
        text = text_of(team, *command.split())
        assert shown in text and "neighbour" not in text and "Warning" not in text, text
    for command in ["acl list --principal User:neighbour", "user describe neighbour"]:
        text_of(team, *command.split(), code=4)
    denial = text_of(team, "topic", "describe", "public.news", code=4)
    assert denial.endswith("--operation describe --topic public.news"), "an administrator does not use the team's key"


def test_a_team_rotates_its_password_only_with_a_key_that_gains_nothing_by_it(admin):
    team, _ = onboard(admin, "rotor")
    onboard(admin, "victim")
    secret = admin.must("POST", "keys", {"name": "blind", "role": "operator", "principal": "User:rotor"})["secret"]
    for caller in (dataclasses.replace(admin, key=secret), admin.bound("User:rotor", "read")):
        assert caller.send("PUT", "users/rotor/password", {}).status == 403
    assert team.send("PUT", "users/victim/password", {}).status == 403
    done = team.ctl("user", "password", "rotor", "--keep-old", "1h", "--yes", "-o", "name")
    assert done.returncode == 0 and "unknown" not in done.stderr, done
    assert AdminClient(client_of(admin, "rotor", done.stdout.strip())).list_topics(timeout=SECONDS).brokers
    grant(admin, "rotor", "kafka-cluster", kind="cluster", operation="alter", host="10.0.0.1")
    assert team.send("PUT", "users/rotor/password", {}).status == 403
    replicator, _ = onboard(admin, "replicator")
    grant(admin, "replicator", "kafka-cluster", kind="cluster", operation="cluster_action")
    assert replicator.send("PUT", "users/replicator/password", {}).status == 403


def test_a_team_diagnoses_its_failed_logins_beside_those_of_another(admin):
    (team, _), _ = onboard(admin, "locked"), onboard(admin, "stranger")
    producers = [Producer(client_of(admin, user, "outdated") | {"client.id": "shared-id"}) for user in ("locked", "stranger")]
    until(lambda: all(user in admin.send("GET", "clients").text for user in ("locked", "stranger")), "both have failed")
    text = " ".join(team.ctl("why", "client", "shared-id").stdout.split())
    assert "from 127.0.0.1" in text and "user describe locked" in text and "stranger" not in text, text
    assert "0 new connections" not in text
    del producers


def test_the_audit_log_of_a_team_names_all_its_keys_as_authors(admin):
    (first, _), auditor = onboard(admin, "pair"), admin.bound("User:pair")
    first.must("POST", "topics", {"topic": "pair.one", "reason": "by a colleague"})
    admin.must("POST", "topics", {"topic": "pair.two", "reason": "by a stranger"})
    until(lambda: "pair.two" in auditor.send("GET", "audit").text, "both changes are in the log")
    assert [reason in auditor.send("GET", "audit").text for reason in ("by a colleague", "by a stranger")] == [True, False]


def test_a_denial_does_not_name_a_hidden_dead_letter_topic(admin):
    team, _ = onboard(admin, "worker")
    grant(admin, "worker", "worker.", kind="group")
    admin.must("PATCH", "groups/worker.jobs", {"config": {DEAD_LETTERS: "dlq.hidden"}})
    denial = team.send("PATCH", "groups/worker.jobs", {"config": {"errors.deadletterqueue.copy.record.enable": "true"}})
    assert denial.status == 403 and "dlq.hidden" not in denial.text


@pytest.fixture(params=[False, True])
def closed_or_open(request):
    with running(allow_everyone_if_no_acl_found=request.param) as cluster:
        yield Caller(cluster.nodes[0])


def test_a_denial_by_id_does_not_reveal_the_name_of_the_topic(closed_or_open):
    admin = closed_or_open
    team, password = onboard(admin, "guesser")
    grant(admin, "owner", "merger.", "typed.")
    grant(admin, "owner", "kafka-cluster", kind="cluster")
    admin.must("POST", "topics", {"topic": "merger.plans", "partitions": 1})
    topic_id = uuid.UUID(admin.get("topics/merger.plans")["topic_id"])
    with messages.Connection(admin.node.at(security.LOGIN)) as connection:
        connection.log_in("guesser", password)
        connection.ask("Metadata", 12, topics=[{"name": None, "topic_id": topic_id}, {"name": "typed.name"}])
        connection.ask("Fetch", 13, topics=[{"topic_id": topic_id, "partitions": [{"partition": 0}]}])
        connection.ask("Produce", 13, acks=1, topic_data=[{"topic_id": topic_id, "partition_data": [{"index": 0}]}])
        until(lambda: "write on topic merger.plans" in admin.send("GET", "clients").text, "the administrator sees the denials")
        clients = json.dumps(team.get("clients"))
    assert "typed.name" in clients and "on topic (hidden)" in clients and "merger" not in clients, clients
    assert "merger" not in json.dumps(admin.bound("User:guesser").get("audit"))


class Tenants:
    """Two teams and an administrator. A team that is founded again is another owner, and every record names its owner."""

    def __init__(self, admin, seed):
        self.admin, self.random = admin, random.Random(seed)
        self.users = [f"s{seed}{team}" for team in "ab"]
        self.shared = [f"s{seed}shared{number}" for number in range(2)]
        self.names = [*self.shared, *(f"{user}.{number}" for user in self.users for number in range(2))]
        self.user_of = {name: name.partition(".")[0] if "." in name else None for name in self.names}
        self.keys, self.owners, self.done = [], {}, collections.Counter()
        for user in self.users:
            self.found(user)

    def found(self, user):
        self.owners[user] = f"{user}#{len(self.keys)}"
        self.keys.append((self.owners[user], onboard(self.admin, user)[0]))
        grant(self.admin, user, f"{user}.", kind="group")
        grant(self.admin, user, "kafka-cluster", kind="cluster", operation="create")

    def clear(self, name):
        """The administrator deletes a topic and a group before their name passes on."""
        for kind in ("topics", "groups"):
            self.admin.send("DELETE", f"{kind}/{name}", {})

    def replace_user(self):
        user = self.random.choice(self.users)
        for name in [name for name in self.names if self.user_of[name] == user]:
            self.clear(name)
            self.user_of[name] = None if name in self.shared else user
        self.admin.must("DELETE", f"users/{user}")
        self.found(user)

    def pass_name(self):
        name, user = self.random.choice(self.shared), self.random.choice(self.users)
        if self.user_of[name] != user:
            self.clear(name)
            self.admin.must("DELETE", "acls", {"filters": [{"name": name}]})
            for kind in ("topic", "group"):
                grant(self.admin, user, name, kind=kind)
            self.user_of[name] = user

    def act(self):
        owner, team = self.random.choice([it for it in self.keys if it[0] in self.owners.values()] * 8 + self.keys[-4:])
        own = [name for name in self.names if owner.startswith(f"{self.user_of[name]}#")]
        name, other = self.random.choice(own * 3 + self.names), self.random.choice(own + self.names)
        deleted = [it["topic_id"] for it in self.admin.get("deleted-topics")["topics"] if it["topic"] == name]
        requests = {
            "create": ("POST", "topics", {"topic": name, "partitions": 1}),
            "delete": ("DELETE", f"topics/{name}", {}),
            "undelete": ("POST", f"topics/{name}/undelete", {}),
            "rename": ("POST", f"topics/{self.random.choice([name, *deleted])}/undelete", {"new_name": other}),
            "reset": ("POST", f"groups/{name}/reset-offsets", {"topics": [other], "to": "latest"}),
            "copy": ("POST", f"groups/{name}/copy-offsets", {"source": other}),
            "forget": ("DELETE", f"groups/{name}", {}),
        }
        (action,) = self.random.choices(list(requests), [4, 3, 2, 4, 2, 1, 1])
        if team.send(*requests[action]).status < 300:
            self.done[action] += 1
            if action in ("reset", "copy", "forget"):
                assert self.owners[self.user_of[name]] == owner, f"{owner} has changed the group {name}"
        self.done["write"] += write(team, name, owner).status == 200
        for topic in {name, other}:
            assert set(read(team, topic) or []) <= {owner}, f"{owner} reads another's records in {topic} after {action}"
            authors = set(read(self.admin, topic) or [])
            assert authors <= {self.owners.get(self.user_of[topic])}, f"{authors} have written {topic}, after {action}"
        visible = json.dumps(team.send("GET", "groups").json())
        assert not [it for it in self.names if it not in own and f'"{it}"' in visible], f"{owner} sees {visible}"


@pytest.mark.parametrize("seed", [1, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(2, 7))])
def test_no_team_reads_or_writes_under_the_name_of_another_in_a_random_sequence(admin, seed):
    tenants = Tenants(admin, seed)
    for _ in range(300):
        (step,) = tenants.random.choices([tenants.act, tenants.pass_name, tenants.replace_user], [30, 3, 1])
        step()
    assert all(tenants.done[action] for action in ("create", "write", "delete", "undelete", "rename", "reset")), tenants.done
