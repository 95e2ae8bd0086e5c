"""Who opens a dashboard after an alarm is told when it began, and what each node measured of itself before."""

import json
import time
import urllib.request

import checker
import cluster as clusters
import pytest
import wire
from cluster import ADMIN_KEY, until

pytestmark = [pytest.mark.kills, pytest.mark.timeout(300)]


def watch(node, *names):
    """The first event of each of these names that a new dashboard is sent, in this order."""
    request = urllib.request.Request(f"http://{node.at('admin')}/admin/v1/watch", headers={"X-API-Key": ADMIN_KEY})
    told = []
    with urllib.request.urlopen(request, timeout=30) as stream:
        for line in stream:
            name, _, value = line.decode().rstrip("\n").partition(": ")
            if name == "event":
                event = value
            elif name == "data" and event == names[len(told)]:
                told.append(json.loads(value))
                if len(told) == len(names):
                    return told
    raise ConnectionError(f"the stream of {node} ended after {len(told)} of {names}")


def hours(node):
    """What each node has measured of itself, as this one tells a new dashboard. {node id: its hour}"""
    return {hour["node_id"]: hour for hour in watch(node, "past")[0]["nodes"]}


def now_ms():
    return time.time() * 1000


def test_after_a_pause_of_most_nodes_the_events_name_them_and_not_the_node_that_ran():
    with clusters.Cluster(3, settings=clusters.UNHURRIED) as cluster:
        running = cluster.others(cluster.metadata_leader())[0]
        paused = cluster.others(running)
        began_ms = now_ms()
        for node in paused:
            node.pause()
        # The pause has a minimum length: a node records none below 5 s, and closes a silent connection after 4 s.
        earliest_end = time.monotonic() + 8
        until(lambda: time.monotonic() > earliest_end and "lost contact" in running.log_text(), "the pause has had its effects", 60)
        resumed_ms = now_ms()
        for node in paused:
            node.resume()

        def events():
            return paused[0].admin("/admin/v1/journal")["events"]

        def paused_nodes():
            """An event has the time at which its pause began."""
            return {it["object"] for it in events() if "was paused for" in it["message"] and it["at_ms"] < resumed_ms}

        until(lambda: {f"node {node.id}" for node in paused} <= paused_nodes(), "both pauses are recorded", 60)
        until(lambda: all(node.admin("/admin/v1/health")["verdict"] == "healthy" for node in paused), "all are in contact", 60)
        # A node compares the cluster's state 3 s after its pause. A later event shows that it has done so.
        running.stop()
        stop = f"node {running.id} has stopped"
        until(lambda: stop in [it["message"] for it in events()], "the stop is recorded", 60)
        assert f"lost contact with node {running.id}" not in [it["message"] for it in events() if it["at_ms"] >= began_ms]


def messages_since(node, began_ms):
    return [it["message"] for it in node.admin("/admin/v1/journal")["events"] if it["at_ms"] >= began_ms]


def test_the_node_that_ran_records_an_outage_of_the_others(topic):
    with clusters.Cluster(3, settings=clusters.UNHURRIED) as cluster:
        checker.create(cluster, topic)
        running = cluster.others(cluster.metadata_leader())[0]
        failed = cluster.others(running)
        began_ms = now_ms()
        for node in failed:
            node.pause()
        losses = {f"lost contact with node {node.id}" for node in failed}
        until(lambda: losses <= set(messages_since(running, began_ms)), "the node has seen the outage", 60)
        for node in failed:
            node.resume()

        def recorded():
            return messages_since(failed[0], began_ms)

        outage = losses | {f"node {node.id} is up" for node in failed} | {"the metadata group has no leader"}
        until(lambda: outage <= set(recorded()), lambda: f"the outage is recorded: {recorded()}", 90)
        assert f"lost contact with node {running.id}" not in recorded()
        # A connection can break once more when the node continues.
        for node in failed:
            loss, back = f"lost contact with node {node.id}", f"node {node.id} is up"
            passages = [it for it in recorded() if it in (loss, back)]
            assert passages == [loss, back] * (len(passages) // 2), recorded()


@pytest.mark.slow
def test_the_node_that_ran_records_an_outage_although_the_leader_has_restarted_at_once():
    with clusters.Cluster(3, settings=clusters.UNHURRIED) as cluster:
        failed = list(cluster.nodes)
        witness = cluster.add_node()
        leader = cluster.metadata_leader()
        paused = [node for node in failed if node is not leader]
        began_ms = now_ms()
        for node in paused:
            node.pause()
        leader.kill()
        leader.start()
        losses = {f"lost contact with node {node.id}" for node in failed}
        until(lambda: losses <= set(messages_since(witness, began_ms)), "the node has seen the outage", 60)
        for node in paused:
            node.resume()
        cluster.wait_ready(leader)

        def recorded():
            return messages_since(leader, began_ms)

        until(lambda: losses <= set(recorded()), lambda: f"the outage is recorded: {recorded()}", 90)
        assert recorded().count(f"lost contact with node {leader.id}") == 1, recorded()


def test_who_comes_after_a_node_was_killed_is_told_since_when_it_is_missed(topic):
    with clusters.Cluster(3, settings=clusters.UNHURRIED) as cluster:
        checker.create(cluster, topic)
        asked = cluster.leader(topic)
        # A node without a metadata leader has its own verdict, which the history omits.
        metadata_leader = cluster.metadata_leader()
        other, victim = sorted(cluster.others(asked), key=lambda node: node is not metadata_leader)
        with wire.Connection(asked.address) as connection:
            assert connection.produce(topic, 0, wire.record_batch([b"x" * 1000])).error == 0
        healthy = lambda: asked.admin("/admin/v1/health")["verdict"] == "healthy"
        until(healthy, lambda: f"it is healthy: {asked.admin('/admin/v1/health')}")
        until(lambda: victim.id in hours(other), "the node has measured itself", 60)

        killed_ms = now_ms()
        victim.kill()
        # Nobody asks this node how the cluster is. It has looked by itself if it has measured itself since then, which it does less often.
        has_gone_on = lambda: hours(other)[asked.id]["until_ms"] > killed_ms + 10_000
        until(has_gone_on, "the node that nobody asks goes on measuring", 60)
        came_ms = now_ms()
        snapshot, past, day = watch(asked, "snapshot", "past", "day")
        assert day["verdicts"] == past["verdicts"]

        *_, before = (one for one in past["verdicts"] if one["at_ms"] < killed_ms)
        since = [one for one in past["verdicts"] if one["at_ms"] >= killed_ms]
        assert before["verdict"] == "healthy"
        assert since[-1]["verdict"] == "degraded" and since[-1]["at_ms"] < came_ms, past["verdicts"]
        assert snapshot["health"]["since_ms"] == since[-1]["at_ms"]
        (lost,) = (finding for finding in snapshot["health"]["findings"] if finding["code"] == "node_down")
        assert killed_ms <= lost["since_ms"] < came_ms

        numbers = {hour["node_id"]: hour for hour in past["nodes"]}
        assert set(numbers) == set(cluster.ids)
        for hour in numbers.values():
            assert any(hour["memory_bytes"]) and any(hour["fsync_p99_us"]), hour
        for value in ("bytes_in_per_second", "produce_p50_us", "produce_p99_us", "commit_p99_us"):
            assert any(numbers[asked.id][value]), (value, numbers)
