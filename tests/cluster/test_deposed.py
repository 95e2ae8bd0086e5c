"""A leader that cannot rule out a successor gives no response that a client acts on irreversibly."""

import re
from concurrent.futures import ThreadPoolExecutor
from urllib.error import HTTPError

import checker
import cluster as clusters
import messages
import pytest
import wire
from clients import TESTS
from definitions import Definitions
from test_differential import served
from transcript import Client
from waiting import until

pytestmark = pytest.mark.kills

UNKNOWN_TOPIC, LEADER_NOT_AVAILABLE, LOAD_IN_PROGRESS, NOT_COORDINATOR = 3, 5, 14, 16
UNKNOWN_MEMBER_ID, INVALID_PRODUCER_EPOCH = 25, 47
NOT_LEADER = wire.NOT_LEADER_OR_FOLLOWER
# For each request: the error code or HTTP status from a confirmed leader, and from one that is not confirmed.
EXPECTED = {
    "fetch beyond the end": (wire.OFFSET_OUT_OF_RANGE, NOT_LEADER),
    "fetch with a diverging epoch": (0, NOT_LEADER),
    "latest offset": (0, NOT_LEADER),
    "offset by time": (0, NOT_LEADER),
    "end of an epoch": (0, NOT_LEADER),
    "deletion beyond the end": (wire.OFFSET_OUT_OF_RANGE, NOT_LEADER),
    "deletion of nothing": (0, NOT_LEADER),
    "fenced producer": (INVALID_PRODUCER_EPOCH, NOT_LEADER),
    "committed offsets": (0, NOT_COORDINATOR),
    "unknown member": (UNKNOWN_MEMBER_ID, NOT_COORDINATOR),
    "metadata of a missing topic": (UNKNOWN_TOPIC, LEADER_NOT_AVAILABLE),
    "fetch from a missing topic": (UNKNOWN_TOPIC, NOT_LEADER),
    "commit for a missing topic": (UNKNOWN_TOPIC, LOAD_IN_PROGRESS),
    "admin: missing topic": (404, 503),
    "admin: missing group": (404, 503),
    "admin: records": (200, 503),
}


def responses(node, topic, epoch):
    """Sends all requests at once, so that they arrive before the node steps down."""

    def ask(api, version, **fields):
        with messages.Connection(node.address, timeout=30) as connection:
            found = connection.ask(api, version, **fields)
        for level in ("responses", "topics", "partitions"):
            found = (found.get(level) or [found])[0]
        return found["error_code"]

    def fetch(name, **fields):
        return ask("Fetch", 12, topics=[{"topic": name, "partitions": [{"partition": 0, "fetch_offset": 9, **fields}]}])

    def partition(name=topic, **fields):
        return [{"name": name, "partitions": [{"partition_index": 0, **fields}]}]

    def produce():
        with wire.Connection(node.address, timeout=30) as connection:
            return connection.produce(topic, 0, wire.record_batch([b"fenced"], producer=(7, 0, 0))).error

    def admin(path, body=None):
        try:
            node.admin(f"/admin/v1/{path}", body=body, timeout=30)
        except HTTPError as error:
            return error.code
        return 200

    epochs = [{"topic": topic, "partitions": [{"partition": 0, "leader_epoch": epoch}]}]
    requests = {
        "fetch beyond the end": lambda: fetch(topic),
        "fetch with a diverging epoch": lambda: fetch(topic, last_fetched_epoch=epoch),
        "latest offset": lambda: ask("ListOffsets", 4, topics=partition(timestamp=wire.LATEST)),
        "offset by time": lambda: ask("ListOffsets", 4, topics=partition(timestamp=1 << 60)),
        "end of an epoch": lambda: ask("OffsetForLeaderEpoch", 3, topics=epochs),
        "deletion beyond the end": lambda: ask("DeleteRecords", 1, topics=partition(offset=9)),
        "deletion of nothing": lambda: ask("DeleteRecords", 1, topics=partition(offset=0)),
        "fenced producer": produce,
        "committed offsets": lambda: ask("OffsetFetch", 5, group_id="g", topics=None),
        "unknown member": lambda: ask("Heartbeat", 3, group_id="g", generation_id=1, member_id="m"),
        "metadata of a missing topic": lambda: ask("Metadata", 8, topics=[{"name": "missing"}], allow_auto_topic_creation=False),
        "fetch from a missing topic": lambda: fetch("missing"),
        "commit for a missing topic": lambda: ask("OffsetCommit", 7, group_id="g", topics=partition("missing")),
        "admin: missing topic": lambda: admin("topics/missing/clients"),
        "admin: missing group": lambda: admin("groups/missing"),
        "admin: records": lambda: admin(f"topics/{topic}/records/read", {"partition": 0, "offset": 0}),
    }
    with ThreadPoolExecutor(len(requests)) as pool:
        return dict(zip(requests, pool.map(lambda request: request(), requests.values()), strict=True))


def test_a_leader_without_responses_from_its_followers_returns_retriable_errors(topic):
    settings = clusters.UNHURRIED | {"broker": {"offsets_topic_num_partitions": 1}}
    with clusters.Cluster(3, settings=settings) as cluster:
        with messages.Connection(cluster.node(1).address) as connection:
            coordinator = until(lambda: max(connection.ask("FindCoordinator", 1, key="g")["node_id"], 0), "a coordinator")
        leader = cluster.node(coordinator)
        followers = cluster.others(leader)
        with messages.Connection(leader.address) as connection:
            replicas = [{"partition_index": 0, "broker_ids": [node.id for node in (leader, *followers)]}]
            new = {"name": topic, "num_partitions": -1, "replication_factor": -1, "assignments": replicas}
            connection.ask("CreateTopics", 4, topics=[new])
            cluster.wait_in_sync(topic)
            assert connection.produce(topic, 0, wire.record_batch([b"first"], producer=(7, 1, 0))).error == 0
        epoch = cluster.partitions(topic)[0].epoch
        confirmed = {name: code for name, (code, _) in EXPECTED.items()}
        until(lambda: responses(leader, topic, epoch) == confirmed, lambda: str(responses(leader, topic, epoch)))

        for follower in followers:
            follower.pause()
        assert responses(leader, topic, epoch) == {name: code for name, (_, code) in EXPECTED.items()}


def test_an_unconfirmed_leader_delivers_nothing_to_a_share_group(topic):
    """A successor may have confirmed the acceptance of those records."""
    with clusters.Cluster(3, settings=clusters.UNHURRIED) as cluster:
        checker.create(cluster, topic)
        leader, definitions = cluster.node(cluster.partitions(topic)[0].leader), Definitions(TESTS / ".deps" / "kafka")
        client = Client(leader.address, definitions, served(leader.address, definitions), {})
        (described,) = client.succeed("Metadata", topics=[{"name": topic}])["topics"]
        fields = {"group_id": "g", "member_id": "m", "max_bytes": 1 << 20, "max_records": 1, "batch_size": 1}
        fields["topics"] = [{"topic_id": described["topic_id"], "partitions": [{"partition_index": 0}]}]

        def fetch(epoch):
            client.connection.send_frame(definitions.request("ShareFetch", 1, fields | {"share_session_epoch": epoch}))
            (partition,) = definitions.response("ShareFetch", 1, client.connection.receive_frame())["responses"][0]["partitions"]
            return partition["error_code"], len(partition["acquired_records"])

        client.succeed("ShareFetch", 1, **fields)
        with wire.Connection(leader.address) as connection:
            assert [connection.produce(topic, 0, wire.record_batch([b"job"])).error for _ in range(2)] == [0, 0]
        assert fetch(1) == (0, 1)
        for follower in cluster.others(leader):
            follower.pause()
        assert fetch(2) == (NOT_LEADER, 0)
        client.connection.close()


def test_an_unconfirmed_leader_does_not_finish_a_cancelled_move(topic):
    """A successor may have changed the voters, and only an unfinished move changes them back."""
    with clusters.Cluster(5, settings=clusters.UNHURRIED | {"log_level": "info,chronik_cluster::mover=debug"}) as cluster:
        cluster.wait_settled()
        controller = cluster.metadata_leader()
        leader, *followers, spare = cluster.others(controller)
        replicas = [node.id for node in (leader, *followers)]
        with messages.Connection(controller.address) as connection:
            assignments = [{"partition_index": 0, "broker_ids": replicas}]
            new = {"name": topic, "num_partitions": -1, "replication_factor": -1, "assignments": assignments}
            connection.ask("CreateTopics", 4, topics=[new])
            cluster.wait_in_sync(topic)
            until(lambda: cluster.leader(topic) is leader, "the preferred replica leads")
            leader.pause()
            assert [connection.reassign(topic, 0, target) for target in ([*replicas, spare.id], None)] == [0, 0]
        earlier = len(leader.log_text())
        for follower in followers:
            follower.pause()
        leader.resume()
        attempts = until(lambda: re.findall(".*step=Done", leader.log_text()[earlier:]), "it tries to finish")
        assert "postponed" in attempts[0]
        for follower in followers:
            follower.resume()
        cluster.wait_moved(topic, 0, replicas)


def test_every_node_knows_a_topic_as_soon_as_it_is_created(cluster, topic):
    with messages.Connection(cluster.metadata_leader().address) as connection:
        connection.ask("CreateTopics", 4, topics=[{"name": topic, "num_partitions": 1, "replication_factor": 1}])
    for node in cluster.nodes:
        with wire.Connection(node.address) as connection:
            assert list(connection.metadata(topic).partitions) == [0]
            assert connection.fetch(f"{topic}-missing", 0, 0).error == UNKNOWN_TOPIC
