"""A cluster shrinks: replicas go first, then the node, which ends by itself; what would harm is refused, and says why."""

import http.client
import json
import re
import time

import checker
import clients
import cluster as clusters
import pytest
import wire
from cluster import Refused, until
from test_live_settings import wait_in_force

PARTITIONS = 4
FILLED = 24 << 20  # bytes, enough to watch a throttled move
SLOW = {"replica_move_rate": 2 << 20}  # bytes per second
HELD = {"replica_move_rate": 10_000}  # a move of a filled partition takes longer than any test

pytestmark = [pytest.mark.kills, pytest.mark.timeout(300)]


@pytest.fixture
def slow_four():
    """Four nodes that move replicas slowly enough to be watched, and interrupted."""
    with clusters.Cluster(4, settings=SLOW) as running:
        running.wait_settled()  # a node that is not heard of yet would be placed on last
        yield running


@pytest.fixture
def held_four():
    """Four nodes on which no move of a filled partition completes before it is cancelled, however slow the test is."""
    with clusters.Cluster(4, settings=HELD) as running:
        running.wait_settled()
        yield running


def create(cluster, topic, replication=3, partitions=PARTITIONS):
    return checker.create(cluster, topic, partitions, replication)


def filled(cluster, topic):
    """A topic whose partitions hold something; every node of four holds replicas. What was written, to be verified."""
    return checker.filled(cluster, create(cluster, topic), PARTITIONS, FILLED)


def wait_known(cluster, operation):
    """Until every node has heard of the operation."""

    def told(node):
        return operation["operation_id"] in {view["operation_id"] for view in node.admin("/admin/v1/operations")["operations"]}

    until(lambda: all(map(told, cluster.nodes)), f"every node knows of operation {operation['operation_id']}")


def refusal_of(cluster, path, **body):
    with pytest.raises(Refused) as refused:
        cluster.request(path, body)
    return refused.value


def removal_of(node, **more):
    return {"node_id": node if isinstance(node, int) else node.id, **more}


def brokers_told_by(node):
    """The ids of the nodes that a client is told of: those alive."""
    with wire.Connection(node.address) as connection:
        return sorted(connection.brokers())


def alive(node):
    """The ids of the nodes that this one hears."""
    return {entry["node_id"] for entry in node.admin("/admin/status")["nodes"] if entry["alive"]}


def placement(cluster, topic):
    return {index: entry.replicas for index, entry in cluster.partitions(topic).items()}


def moving(node, topic):
    """The partitions of the topic that are getting a new replica."""
    return [view["partition"] for view in node.admin(f"/admin/v1/partitions?topic={topic}")["partitions"] if view.get("adding")]


def set_move_rate(cluster, rate):
    body = {"settings": {"replica_move_rate": str(rate)}}
    cluster.any_node().admin("/admin/v1/settings", body=body, method="PATCH", timeout=30)
    for node in cluster.nodes:
        wait_in_force(node, "replica_move_rate", str(rate), "config set")


def wait_reverted(cluster, topic):
    """Lifts the throttle: a small partition may have changed its voters, and then its old replica catches up like a new one."""
    until(lambda: not any(moving(node, topic) for node in cluster.nodes), "all moves are reverted")
    set_move_rate(cluster, 0)
    cluster.wait_settled()


def holders(cluster):
    """The ids of all nodes that hold, or are to hold, a replica of anything."""
    return {node_id for entry in cluster.status()["partitions"] for node_id in entry["replicas"]}


# Refusals


@pytest.fixture(scope="module")
def three():
    """Three nodes for what is refused, with a topic that needs them all."""
    with clusters.Cluster(3) as running:
        create(running, "needs-three")
        yield running


def test_removing_an_unknown_node_names_the_nodes_that_are_there(three):
    refusal = refusal_of(three, "/admin/remove-node", node_id=9)
    assert (refusal.status, refusal.code) == (404, "unknown_node")
    done = three.nodes[0].cli("remove-node", 9, "--yes", seconds=60)
    assert done.returncode == 1
    for told in (refusal.detail, done.stderr):
        assert "9" in told and re.search(r"1, 2(,| and) 3", told), told


@pytest.mark.parametrize("force", [False, True])
def test_too_few_nodes_would_remain(three, force):
    refusal = refusal_of(three, "/admin/remove-node", **removal_of(3, force=force))
    assert (refusal.status, refusal.code) == (409, "too_few_nodes")
    for part in ("needs-three", "3", "2"):
        assert part in refusal.detail, f"it names the topic, its replication factor and how many would remain: {refusal}"
    done = three.nodes[0].cli("remove-node", 3, "--yes", *(["--force"] if force else []), seconds=60)
    assert done.returncode == 1 and "needs-three" in done.stderr, done.stderr
    assert three.node(3).is_running() and sorted(holders(three)) == [1, 2, 3]


def test_the_last_node_cannot_be_removed():
    with clusters.Cluster(1) as alone:
        refusal = refusal_of(alone, "/admin/remove-node", node_id=1)
        assert (refusal.status, refusal.code) == (409, "too_few_nodes")
        assert alone.nodes[0].is_running()


def test_a_removal_that_puts_the_quorum_at_risk_is_refused(topic):
    """Two of five are dead. Without a third one, two of four would be alive: no majority."""
    with clusters.Cluster(5) as five:
        create(five, topic)
        dead = five.nodes[3:]
        for node in dead:
            node.kill()
        five.metadata_leader()
        until(lambda: all(alive(node) == {1, 2, 3} for node in five.answering), "every node has noticed it")
        refusal = refusal_of(five, "/admin/remove-node", node_id=1)
        assert (refusal.status, refusal.code) == (409, "quorum_at_risk")
        assert re.search(r"4.*5|5.*4", refusal.detail), f"it names the nodes that are down: {refusal}"
        five.start()
        five.wait_settled()


def test_one_operation_at_a_time_and_the_second_one_is_told_which_runs(slow_four, topic):
    filled(slow_four, topic)
    first = slow_four.begin_removal(slow_four.node(4))
    refusal = refusal_of(slow_four, "/admin/remove-node", node_id=3)
    assert (refusal.status, refusal.code) == (409, "operation_running")
    assert str(first["operation_id"]) in refusal.detail and "4" in refusal.detail, str(refusal)
    assert refusal_of(slow_four, "/admin/rebalance").code == "operation_running"
    plan = slow_four.request("/admin/rebalance", {"dry_run": True})
    assert plan["blocked_on"][0]["object"] == f"operation {first['operation_id']}", "a plan is made, and names it"
    again = slow_four.request("/admin/remove-node", removal_of(4))
    assert again["operation_id"] == first["operation_id"], "asking for the same again is no second operation"
    slow_four.finish_removal(slow_four.node(4), first)


def test_a_dry_run_tells_the_plan_and_changes_nothing(four, topic):
    create(four, topic)
    here = placement(four, topic)
    on_node = {index for index, held in here.items() if 4 in held}
    removal = four.request("/admin/remove-node", removal_of(4, dry_run=True))["plan"]
    assert {step["partition"] for step in removal if step["topic"] == topic} == on_node
    assert all(4 in step["from"] and 4 not in step["to"] and step["reason"] for step in removal)
    assert isinstance(four.request("/admin/rebalance", {"dry_run": True})["plan"], list)
    assert refusal_of(four, "/admin/remove-node", **removal_of(9, dry_run=True)).code == "unknown_node"
    assert four.operations() == [] and placement(four, topic) == here and four.node(4).is_running()


# Leaving


def test_a_removed_node_hands_over_everything_ends_by_itself_and_says_why(four, topic):
    create(four, topic)
    with checker.Load(four, topic, PARTITIONS) as load:
        load.wait_for_more(2000)
        leaving = four.node(4)
        view = four.remove_node(leaving)
        load.wait_for_every_partition()
    assert (view["kind"], view["node_id"], view["percent"]) == ("remove_node", 4, 100)
    assert view["partitions_done"] == view["partitions_total"] > 0
    assert "removed" in leaving.log_tail(10)
    four.wait_settled()
    assert holders(four) == {1, 2, 3}
    for node in four.nodes:
        until(lambda: brokers_told_by(node) == [1, 2, 3], f"{node} tells its clients")
        assert [entry["node_id"] for entry in node.admin("/admin/cluster/members")["members"]] == [1, 2, 3]
    checker.verify(load)


@pytest.mark.smoke
def test_the_command_of_the_server_removes_a_node_and_waits(four, topic):
    create(four, topic)
    leaving, asked = four.node(4), four.node(1)
    done = asked.cli("remove-node", 4, "--yes")
    assert done.returncode == 0, done.stdout + done.stderr
    assert "4" in done.stdout
    assert leaving.ended() == 0
    four.forget(leaving)
    four.wait_settled()
    status = asked.cli("status", seconds=60)
    assert status.returncode == 0 and "Nodes: 3" in status.stdout and "Node 4" not in status.stdout, status.stdout


def test_progress_is_visible_and_only_grows(slow_four, topic):
    filled(slow_four, topic)
    leaving = slow_four.node(4)
    operation = slow_four.begin_removal(leaving)
    path = f"/admin/v1/operations/{operation['operation_id']}"
    witness = slow_four.others(leaving)[0]
    wait_known(slow_four, operation)
    seen = []

    def watch():
        seen.append(witness.admin(path))
        return seen[-1]["state"] not in clusters.UNDER_WAY

    until(watch, lambda: f"the removal ends: {seen[-1:]}", 120)
    slow_four.finish_removal(leaving, operation)
    moving = [view for view in seen if view["state"] == "moving"]
    assert moving, f"it was seen at work: {seen[:3]}"
    assert all(int(view["bytes_total"]) > 0 and view["partitions_total"] > 0 for view in moving)
    assert any(0 < int(view["bytes_done"]) < int(view["bytes_total"]) for view in moving), "bytes count while they move"
    assert any(view.get("eta_seconds") for view in moving)
    assert any(step["topic"] == topic and 4 in step["from"] for view in moving for step in view["plan"])
    for name in ("percent", "partitions_done"):
        values = [view[name] for view in seen]
        assert values == sorted(values), f"{name} only grows: {values}"

    (kept,) = [view for view in slow_four.operations() if view["operation_id"] == operation["operation_id"]]
    assert kept["state"] == "done" and kept["finished_at_ms"] >= kept["started_at_ms"]


def test_chronikctl_lists_shows_watches_and_cancels_operations(held_four, topic):
    filled(held_four, topic)
    asked = held_four.node(1)
    begun = asked.ctl("remove-node", 4, "--yes", "--no-wait", seconds=60)
    assert begun.returncode == 0, begun.stderr
    operation = until(held_four.running_operation, "the operation is known")
    number = str(operation["operation_id"])
    assert number in begun.stdout, "it says how to go on"
    for arguments in (("list",), ("show", number)):
        shown = asked.ctl("operation", *arguments, seconds=60)
        assert shown.returncode == 0, shown.stderr
        assert number in shown.stdout and "4" in shown.stdout
    cancelled = asked.ctl("operation", "cancel", number, seconds=60)
    assert cancelled.returncode == 0, cancelled.stderr
    held_four.wait_operation(operation, state="cancelled")
    watched = asked.ctl("operation", "watch", number, seconds=60)
    assert "cancelled" in watched.stdout + watched.stderr


def test_a_command_that_waited_long_enough_says_that_the_operation_goes_on(slow_four, topic):
    filled(slow_four, topic)
    leaving = next(node for node in slow_four.partitions(topic)[0].replicas if node != 1)
    done = slow_four.node(1).cli("remove-node", leaving, "--yes", "--timeout", 1, seconds=60)
    assert done.returncode == 11, done.stdout + done.stderr
    slow_four.finish_removal(slow_four.node(leaving), until(slow_four.running_operation, "the operation is known"))


@pytest.mark.slow
def test_a_cancelled_removal_leaves_the_node_in_full_service(held_four, topic):
    filled(held_four, topic)
    staying = held_four.node(4)
    operation = held_four.begin_removal(staying)
    wait_known(held_four, operation)
    cancelled = held_four.request(f"/admin/v1/operations/{operation['operation_id']}/cancel", {})
    assert int(cancelled["bytes_total"]) > 0, f"it is told how far it came: {cancelled}"
    held_four.wait_operation(operation, state="cancelled")
    progress = lambda view: {name: view[name] for name in ("percent", "partitions_total", "partitions_done", "bytes_total", "bytes_done")}
    told = lambda: [progress(node.admin(f"/admin/v1/operations/{operation['operation_id']}")) for node in held_four.nodes]
    until(lambda: told() == [progress(cancelled)] * 4, lambda: f"every node tells how far it came, {progress(cancelled)}: {told()}")
    wait_reverted(held_four, topic)
    assert staying.is_running()
    everywhere = create(held_four, f"{topic}-everywhere", replication=4)
    assert all(sorted(entry.replicas) == [1, 2, 3, 4] for entry in held_four.partitions(everywhere).values())
    # And it can still be taken out later.
    clients.CONFLUENT.run(held_four, "delete", topic=everywhere)
    until(lambda: not held_four.partitions(everywhere), f"{everywhere} is gone")
    held_four.remove_node(staying)


@pytest.mark.slow
def test_a_removal_is_cancelled_at_a_node_that_has_not_heard_of_it_yet(topic):
    """Nor of what it moves: all of that goes back."""
    # A completed move is not undone, so none may complete before the cancellation.
    with clusters.Cluster(4, settings=HELD | clusters.UNHURRIED) as four:
        four.wait_settled()
        filled(four, topic)
        here = placement(four, topic)
        leader = four.metadata_leader()
        asked = next(node for node in four.nodes[:3] if node is not leader)
        host, port = asked.at("admin").rsplit(":", 1)
        for number in range(1, 4):
            asked.pause()
            begun = leader.post("/admin/remove-node", node_id=4)
            assert begun["operation_id"] == number
            until(lambda: leader.admin(f"/admin/v1/operations/{number}")["state"] == "moving", "replicas are moved")
            connection = http.client.HTTPConnection(host, int(port), timeout=30)
            connection.request("POST", f"/admin/v1/operations/{number}/cancel", "{}", {"X-API-Key": clusters.ADMIN_KEY})
            asked.resume()
            answer = connection.getresponse()
            told = json.loads(answer.read())
            assert (answer.status, told.get("state")) == (200, "cancelled"), told
            connection.close()
            wait_reverted(four, topic)
            assert placement(four, topic) == here
            set_move_rate(four, HELD["replica_move_rate"])


@pytest.mark.slow
def test_no_move_starts_for_a_removal_that_was_cancelled_while_it_was_planned(topic):
    with clusters.Cluster(4, settings=HELD | {"cluster.raft": {"election_timeout_ms": 8000}}) as four:
        four.wait_settled()
        filled(four, topic)
        leader, here = four.metadata_leader(), placement(four, topic)
        silent, leaving = four.others(leader)[:2]
        # The controller waits for this node's report before it plans.
        silent.pause()
        number = leader.post("/admin/remove-node", node_id=leaving.id)["operation_id"]
        time.sleep(0.3)  # one tick of the controller, which nothing shows; the outcome must be the same at any timing
        assert leader.post(f"/admin/v1/operations/{number}/cancel")["state"] == "cancelled"
        silent.resume()
        wait_reverted(four, topic)
        assert placement(four, topic) == here


@pytest.mark.parametrize("asked", ["the leader itself", "another node"])
def test_the_leader_of_the_metadata_can_be_removed_like_any_other(four, topic, asked):
    """It hands leadership over by itself; whoever asked sees the operation through."""
    create(four, topic)
    with checker.Load(four, topic, PARTITIONS) as load:
        load.wait_for_every_partition()
        leader = four.metadata_leader()
        through = leader if asked == "the leader itself" else four.others(leader)[0]
        operation = through.post("/admin/remove-node", node_id=leader.id)
        four.finish_removal(leader, operation)
        assert four.metadata_leader() is not leader
        load.wait_for_every_partition()
    four.wait_settled()
    checker.verify(load)


def test_one_after_the_other_down_to_one(topic):
    """Whatever is left is a cluster; what has one replica moves along."""
    with clusters.Cluster(3) as shrinking:
        create(shrinking, topic, replication=1, partitions=3)
        with checker.Load(shrinking, topic, 3) as load:
            load.wait_for_more(1000)
            for _ in range(2):
                shrinking.remove_node(shrinking.metadata_leader())
                load.wait_for_every_partition()
        shrinking.wait_settled()
        checker.verify(load)


@pytest.mark.slow
def test_a_consumer_group_survives_the_removal_of_its_coordinator(four, topic):
    create(four, topic, partitions=1)
    records = [("one-key", f"value {number}") for number in range(20)]
    clients.CONFLUENT.produce(four, topic, records)
    read = clients.CONFLUENT.consume(four, topic, 5, "survivors")
    groups = "__consumer_offsets"
    while len(four.nodes) > 3:
        four.remove_node(four.node(next(iter(four.partitions(groups).values())).leader))
    rest = clients.CONFLUENT.consume(four, topic, 15, "survivors")
    assert [record["value"] for record in read + rest] == [value for _, value in records]


# By force


def test_a_dead_node_is_out_at_once_and_its_replicas_are_made_again(four, topic):
    create(four, topic)
    with checker.Load(four, topic, PARTITIONS) as load:
        load.wait_for_more(2000)
        dead = four.node(4)
        dead.kill()
        operation = four.begin_removal(dead, force=True)
        four.forget(dead)
        for node in four.nodes:
            until(lambda: len(four.status(ask=node)["nodes"]) == 3, f"{node} no longer counts it", 10)
        four.wait_operation(operation)
        four.wait_settled()
        assert holders(four) == {1, 2, 3}
        load.wait_for_every_partition()

        dead.start()
        assert dead.ended() == 3
        assert "removed" in dead.log_tail(5), dead.log_tail(5)
        four.wait_settled()
    checker.verify(load)


@pytest.mark.slow
def test_a_dead_metadata_leader_is_removed_by_force(four, topic):
    create(four, topic)
    with checker.Load(four, topic, PARTITIONS) as load:
        load.wait_for_every_partition()
        dead = four.metadata_leader()
        dead.kill()
        four.remove_node(dead, force=True)
        load.wait_for_every_partition()
    four.wait_settled()
    checker.verify(load)


def test_a_dead_node_leaves_without_force_too_as_the_others_hold_all_it_held(four, topic):
    create(four, topic)
    dead = four.node(4)
    dead.kill()
    operation = four.begin_removal(dead)
    assert four.wait_operation(operation)["percent"] == 100
    four.forget(dead)
    four.wait_settled()


@pytest.mark.slow
def test_a_replacement_for_a_dead_node(four, topic):
    create(four, topic)
    with checker.Load(four, topic, PARTITIONS) as load:
        load.wait_for_every_partition()
        dead = four.node(2)
        dead.kill()
        new = four.replace(dead)
        four.wait_settled()
        four.rebalance()
        four.wait_settled()
        assert new.id in holders(four), "the rebalance gave the new node something to do"
    checker.verify(load)


# In between


@pytest.mark.slow
def test_a_removal_supersedes_the_automatic_rebalance_which_resumes_afterwards(topic):
    with clusters.Cluster(3, settings=HELD) as growing:
        written = filled(growing, topic)
        growing.add_node()
        rebalance = until(growing.running_operation, "the new node gets its share")
        wait_known(growing, rebalance)
        assert growing.request("/admin/remove-node", removal_of(1, dry_run=True))["blocked_on"] == []
        removal = growing.request("/admin/remove-node", removal_of(1))
        assert "superseded by the removal of node 1" in str(growing.wait_operation(rebalance, state="failed"))
        growing.request(f"/admin/v1/operations/{removal['operation_id']}/cancel", {})
        later = lambda: [view for view in growing.operations() if view["operation_id"] > removal["operation_id"]]
        (resumed,) = until(later, "the rebalance resumes")
        assert resumed["kind"] == "rebalance", resumed
        wait_known(growing, resumed)
        for node in growing.nodes:
            node.stop()
            node.settings = clusters.merged(node.settings, {"replica_move_rate": 0})
            node.write_config(growing.nodes)
        growing.start()
        growing.wait_operation(resumed)
        growing.wait_settled()
        assert 4 in holders(growing)
        checker.verify(written)


@pytest.mark.slow
def test_a_dead_node_is_removed_although_a_rebalance_runs(topic):
    """At night nobody waits for replicas to be spread evenly before the lost ones are made again."""
    with clusters.Cluster(3, settings=SLOW) as growing:
        written = filled(growing, topic)
        growing.add_node()
        rebalance = until(growing.running_operation, "the new node gets its share")
        dead = next(node for node in growing.nodes[:3] if node is not growing.metadata_leader())
        dead.kill()
        removal = growing.request("/admin/remove-node", removal_of(dead, force=True))
        growing.forget(dead)
        ended = growing.wait_operation(rebalance, state="failed")
        assert "superseded by the forced removal" in str(ended), ended
        growing.wait_operation(removal)
        growing.wait_settled()
        assert dead.id not in holders(growing)
        checker.verify(written)


@pytest.mark.slow
def test_a_removal_goes_on_after_the_node_that_leaves_was_killed(slow_four, topic):
    written = filled(slow_four, topic)
    leaving = slow_four.others(slow_four.metadata_leader())[0]
    operation = slow_four.begin_removal(leaving)
    until(lambda: (slow_four.operation(operation["operation_id"]) or {}).get("state") == "moving", "replicas move")
    leaving.kill()
    leaving.start()
    # If it is starting when the removal ends, it finds itself removed before it serves.
    slow_four.finish_removal(leaving, operation, statuses=(0, 3))
    slow_four.wait_settled()
    assert leaving.id not in holders(slow_four)
    checker.verify(written)


def test_rebalance_by_command_spreads_what_one_node_lacks(topic):
    """A node that joined without getting anything, as automatic balancing may be off or late, gets its share."""
    with clusters.Cluster(3) as growing:
        create(growing, topic, partitions=8)
        joined = growing.add_node()
        growing.command("rebalance")
        growing.wait_settled()
        count = sum(joined.id in entry.replicas for entry in growing.partitions(topic).values())
        assert 4 <= count <= 8, f"{count} of 8 partitions with 3 replicas each are on the fourth node; 6 would be even"
        planned = growing.request("/admin/rebalance", {"dry_run": True})
        assert planned["plan"] == [], "balanced is balanced: a second rebalance has nothing to do"


def test_leaders_can_be_rebalanced_alone(fresh_cluster, topic):
    """After a restart the others lead; the preferred leaders take over again, and no replica moves."""
    create(fresh_cluster, topic, partitions=6)
    fresh_cluster.rebalance(leaders_only=True)  # even from here on: what was not heard of for a moment was preferred less
    replicas = {index: entry.replicas for index, entry in fresh_cluster.partitions(topic).items()}
    victim = fresh_cluster.nodes[0]
    victim.kill()
    witness = fresh_cluster.nodes[1]
    until(lambda: all(e.leader in (2, 3) for e in fresh_cluster.partitions(topic, ask=witness).values()), "others lead")
    fresh_cluster.start()
    fresh_cluster.wait_settled()
    fresh_cluster.rebalance(leaders_only=True)
    until(
        lambda: all(entry.leader == entry.replicas[0] for entry in fresh_cluster.partitions(topic).values()),
        "every partition has its preferred leader",
    )
    assert {index: entry.replicas for index, entry in fresh_cluster.partitions(topic).items()} == replicas
