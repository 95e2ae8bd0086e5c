"""Schema ids keep their meaning through rollbacks, restores, promotions and links."""

import json
import shutil
import time

import checker
import cluster as clusters
import pytest
from builtin_registry import RegistryNode, avro_record
from linking import ctl, producer_of
from teams import Caller
from waiting import until

pytestmark = [pytest.mark.kills, pytest.mark.timeout(300)]

SECONDS = 90


def register(cluster, name):
    return cluster.nodes[0].registry.register(f"{name}-value", avro_record(name, "id"))


def name_of(cluster, schema_id):
    """The name of the schema with this id; None if the id is unknown."""
    status, found = cluster.nodes[0].registry.request("GET", f"/schemas/ids/{schema_id}")
    assert status in (200, 404), found
    return json.loads(found["schema"])["name"] if status == 200 else None


def wait_served(cluster, schema_id):
    until(
        lambda: cluster.nodes[0].registry.request("GET", f"/schemas/ids/{schema_id}")[0] == 200, f"{schema_id} is served", SECONDS
    )


def rejection(cluster):
    status, error = cluster.nodes[0].registry.request("POST", "/subjects/new/versions", {"schema": '"long"'})
    assert status == 422, error
    return error["message"]


def archived_in(store):
    store.mkdir(exist_ok=True)
    return clusters.Cluster(1, RegistryNode, {"object_store": {"backend": "local", "bucket": str(store)}})


def wait_archived(cluster):
    def restorable():
        plan = cluster.nodes[0].ctl("restore", "_schemas", "--as", "plan", "--dry-run", "-o", "json")
        return plan.returncode == 0 and json.loads(plan.stdout)["topics"][0]["records"]

    records = len(cluster.nodes[0].ctl("topic", "consume", "_schemas", "--format", "%o\\n").stdout.split())
    until(lambda: restorable() == records, "the schemas are archived", SECONDS, 0.5)


def test_ids_are_not_reused_after_the_topic_was_deleted_or_the_disk_was_rolled_back(tmp_path):
    def restart(**registry):
        node.stop()
        node.settings["schema_registry"] = registry
        node.write_config([node])
        cluster.start()

    with clusters.Cluster(1, RegistryNode) as cluster:
        (node,) = cluster.nodes
        ids = [register(cluster, f"Early{number}") for number in range(100)]
        restart(enabled=False)
        ctl(cluster, "topic", "delete", "_schemas", "--yes")
        restart(enabled=True)
        # From here on, the ids are far ahead of the clock.
        ids.append(register(cluster, "Shared"))
        node.stop()
        shutil.copytree(node.data, tmp_path / "snapshot")
        for history in range(2):
            shutil.rmtree(node.data)
            shutil.copytree(tmp_path / "snapshot", node.data)
            cluster.start()
            ids.append(register(cluster, f"Lost{history}"))
            next_second = int(time.time()) + 2
            assert name_of(cluster, ids[100]) == "Shared"
            node.stop()
            until(lambda next_second=next_second: time.time() > next_second, "the clock has passed the lost id")
        assert ids == sorted(set(ids))


def test_a_restore_to_a_time_has_all_archived_schemas_and_skips_the_lost_ids(tmp_path):
    with archived_in(tmp_path / "store") as primary:
        checker.create(primary, "orders", 1, 1)
        early = register(primary, "Early")
        wait_archived(primary)
        moment = int(time.time()) + 1
        until(lambda: time.time() > moment, "the moment has passed")
        late = register(primary, "Late")
        wait_archived(primary)
        shutil.copytree(tmp_path / "store", tmp_path / "copy")
        lost = [register(primary, f"Lost{number}") for number in range(100)]
        source = primary.status()["cluster_id"]
    with archived_in(tmp_path / "copy") as restored:
        at = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(moment))
        ctl(restored, "restore", "--all", "--cluster-id", source, "--at", at, "--yes")
        assert [name_of(restored, it) for it in (early, late, lost[0])] == ["Early", "Late", None]
        assert register(restored, "New") > max(lost)
        alone = ctl(restored, "restore", "_schemas", "--as", "earlier", "--cluster-id", source, "--at", at, "--dry-run")
        whole = ctl(restored, "restore", "_schemas", "--as", "latest", "--cluster-id", source, "--dry-run")
        assert alone["topics"][0]["records"] < whole["topics"][0]["records"]


@pytest.mark.slow
def test_a_standby_serves_the_schemas_and_accepts_changes_after_its_promotion(tmp_path):
    with archived_in(tmp_path / "store") as primary, archived_in(tmp_path / "store") as standby:
        first = register(primary, "First")
        wait_archived(primary)
        ctl(standby, "restore", "--all", "--cluster-id", primary.status()["cluster_id"], "--follow", "--yes")
        wait_served(standby, register(primary, "Second"))
        assert name_of(standby, first) == "First" and "standby" in rejection(standby)
        last = max(register(primary, f"Last{number}") for number in range(100))
        primary.nodes[0].kill()
        ctl(standby, "promote", "--force", "--yes", codes=(0, 10))
        assert register(standby, "New") > last


def test_a_link_takes_over_the_topic_of_another_registry():
    def version(subject, schema_id, schema, **more):
        key = {"keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1}
        return key, {"subject": subject, "version": 1, "id": schema_id, "schema": schema, "deleted": False} | more

    spaced = json.dumps(avro_record("Order", "id"), indent=1)
    stored = [
        ({"keytype": "NOOP", "magic": 0}, None),
        version("orders-value", 1, spaced),
        version(":.eu:orders-value", 1, '"int"'),
        version("one-value", 7, '"int"'),
        version("other-value", 7, '"long"'),
        version("notes-value", 41, '{"type":"string"}', schemaType="JSON"),
        ({"keytype": "CONFIG", "subject": "orders-value", "magic": 0}, {"compatibilityLevel": "FULL"}),
    ]
    with clusters.Cluster(1) as source, clusters.Cluster(1, RegistryNode) as target:
        checker.create(source, "_schemas", 1, 1, config={"cleanup.policy": "compact"})
        producer = producer_of(source)
        for key, value in stored:
            producer.produce("_schemas", value and json.dumps(value), json.dumps(key))
        assert producer.flush(SECONDS) == 0
        assessed = Caller(target.nodes[0]).ctl("assess", "--bootstrap", source.bootstrap, "-o", "json").stdout
        for finding in ["_schemas has 4 schema versions", "in contexts: 1 record", "ids stand for different schemas"]:
            assert finding in assessed

        ctl(target, "link", "create", "old", "--bootstrap", source.bootstrap, "--yes")
        registry = target.nodes[0].registry
        wait_served(target, 41)
        assert registry.get("/schemas/ids/1")["schema"] == spaced
        assert registry.register("orders-value", avro_record("Order", "id")) == 1
        assert "link promote" in rejection(target)

        promote = ["link", "promote", "--link", "old", "--yes"]
        until(lambda: target.nodes[0].ctl(*promote).returncode == 0, "the topic is promoted", SECONDS, 0.5)
        assert register(target, "New") > 41
        assert registry.get("/config/orders-value")["compatibilityLevel"] == "FULL"
