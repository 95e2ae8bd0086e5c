"""Lists and changes that select topics and groups with --match."""

import json
import shlex

import cluster as clusters
import pytest
import wire
from cluster import until
from sessions import prompt

pytestmark = pytest.mark.timeout(180)


@pytest.fixture(scope="module")
def one():
    with clusters.Cluster(1, settings={"broker": {"offsets_topic_num_partitions": 1}}) as running:
        until(lambda: running.partitions("__cluster_history"), "the history exists")
        yield running


def run(cluster, command, code=0):
    done = cluster.nodes[0].ctl(*shlex.split(command))
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout


def names(cluster, command):
    return run(cluster, f"{command} -o name").split()


def create(cluster, **partitions):
    for topic, count in partitions.items():
        run(cluster, f"topic create {topic} --partitions {count}")
        cluster.wait_in_sync(topic)


@pytest.mark.smoke
def test_only_a_confirmed_pattern_deletes_topics(one):
    create(one, tmp1=1, tmp2=2, notmp=1)
    run(one, "topic delete 'tmp*' --yes", 1)
    run(one, "topic delete --match 'tmp*'", 2)
    run(one, "topic delete --match '__*' --yes", 1)
    assert "This would delete 2 topics" in run(one, "topic delete --match 'tmp*' --dry-run")
    assert names(one, "topic list --match 'tmp*' --sort partitions") == ["tmp2", "tmp1"]
    assert names(one, "topic delete --match 'tmp*' --yes") == ["tmp1", "tmp2"]
    until(lambda: names(one, "topic list --match '*tmp*'") == ["notmp"], "only the other topic is left")
    assert names(one, "topic list --deleted --match 't*2'") == ["tmp2"]


def test_one_rejected_dry_run_stops_all_changes_and_each_change_can_be_undone(one):
    create(one, log1=1, log2=3)
    assert "Nothing was changed" in run(one, "topic alter --match 'log*' --partitions 2 --yes", 1)
    assert len(one.partitions("log1")) == 1
    changed = json.loads(run(one, "topic alter --match 'log*' --set retention.ms=123456 --yes -o json"))["objects"]
    assert all("earlier than before" in topic["plan"] for topic in changed)
    run(one, f"undo {changed[0]['undo_ids'][0]} --yes")
    assert ["123456" in run(one, f"topic describe {topic}").split() for topic in ("log1", "log2")] == [False, True]


def test_one_command_undoes_the_change_of_all_topics(one):
    create(one, bulk1=1, bulk2=1)
    undo = run(one, "topic alter --match 'bulk*' --set max.message.bytes=123456 --yes").rpartition("chronikctl ")[2]
    ids = " ".join(undo.partition(" --")[0].split()[1:])
    run(one, f"undo {ids}", 2)
    assert "Nothing was changed" in run(one, f"undo {ids} 1-00000000-1 --yes", 1)
    assert "Done for 2 of 2 changes." in run(one, f"undo {ids} --yes")
    assert not any("123456" in run(one, f"topic describe {topic}").split() for topic in ("bulk1", "bulk2"))


def test_a_topic_that_appears_after_the_preview_stays(one, tmp_path):
    create(one, old1=1, old2=1)
    with prompt(one, tmp_path) as terminal:
        terminal.begin("chronikctl topic delete --match 'old*'")
        terminal.wait("old1", "old2", "deletes 0 records", "to confirm")
        create(one, old3=1)
        terminal.answer("Type 2 to confirm:", "2")
        assert "Done for 2 of 2 topics." in terminal.shot()
    until(lambda: names(one, "topic list --match 'old*'") == ["old3"], "only the new topic is left")


def test_groups_are_sorted_reset_and_deleted(one):
    create(one, events=1)
    with wire.Connection(one.nodes[0].address) as connection:
        assert connection.produce("events", 0, wire.record_batch([b"x"] * 5)).error == 0
    for group, offset in (("g*", 5), ("g1", 3), ("g2", 1), ("other", 0)):
        run(one, f"group reset-offsets '{group}' --topic events --to-offset {offset} --yes")
    until(lambda: names(one, "group list --match 'g*' --sort lag") == ["g2", "g1", "g*"], "the largest lag is first")
    run(one, "group delete 'g*' --yes")
    assert "skips 4 records" in run(one, "group reset-offsets --match 'g*' --to-latest --yes")
    assert json.loads(run(one, "group describe g2 -o json"))["partitions"][0]["committed"] == 5
    assert names(one, "group delete --match 'g*' --yes") == ["g1", "g2"]
    until(lambda: names(one, "group list") == ["other"], "only the other group is left")


@pytest.mark.parametrize("kind", ["topic", "group", "user", "key", "transaction", "link"])
def test_a_list_without_a_match_names_the_pattern(one, kind):
    assert f'{kind} matches "zz*"' in run(one, f"{kind} list --match 'zz*' --sort name")
