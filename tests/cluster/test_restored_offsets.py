"""A restore stops, and a promotion warns, if the archive has lost offsets that consumer groups committed."""

import checker
import cluster as clusters
import pytest
import s3
from linking import commit, ctl, producer_of, send
from test_archive import committed
from test_share_copies import SMALL, wait_archived
from waiting import until

pytestmark = [pytest.mark.slow, pytest.mark.timeout(400)]

RESET = "the group was reset"


def objects_with(store, text):
    with store.lock:
        return [name for name, (content, *_) in store.objects.items() if text.encode() in content]


def archive_commit(cluster, store, group, topic, offset, metadata):
    commit(cluster, group, topic, offset, metadata=metadata)
    until(lambda: objects_with(store, metadata), "the commit is archived", 90)


@pytest.mark.parametrize("damage", ["none", "missing", "corrupt"])
def test_a_lost_commit_is_reported(topic, damage):
    with s3.Store() as store:
        settings = clusters.merged(clusters.merged(SMALL, store.settings), {"broker": {"offsets_topic_num_partitions": 1}})
        with clusters.Cluster(1, settings=settings) as primary:
            checker.create(primary, topic, 1, 1)
            send(producer_of(primary), topic, range(10))
            archive_commit(primary, store, "readers", topic, 8, "the first commit")
            wait_archived(primary, topic)
            archive_commit(primary, store, "readers", topic, 2, RESET)
            archive_commit(primary, store, "others", topic, 5, "a later commit")
            restore = ["restore", "--all", "--cluster-id", primary.status()["cluster_id"], "--yes"]
        for name in objects_with(store, RESET):
            content, *rest = store.objects[name]
            if damage == "missing":
                del store.objects[name]
            elif damage == "corrupt":
                store.objects[name] = (content.replace(RESET.encode(), RESET.upper().encode()), *rest)

        def check(cluster, warnings):
            offsets = [committed(cluster, group, topic, 1) for group in ("readers", "others")]
            assert offsets == [[2 if damage == "none" else 8], [5]]
            assert ["__consumer_offsets" in warning for warning in warnings] == ([] if damage == "none" else [True])

        codes = [0 if damage == "none" else 10]
        with clusters.Cluster(1, settings=settings) as restored:
            preview = ctl(restored, *restore, "--dry-run", codes=codes).get("warnings", [])
            assert ctl(restored, *restore, codes=codes).get("needs_acceptance", False) == (damage != "none")
            assert ctl(restored, *restore, "--accept-loss", codes=codes).get("warnings", []) == preview
            check(restored, preview)
        with clusters.Cluster(1, settings=settings) as standby:
            ctl(standby, *restore, "--follow", codes=codes)
            store.age_claims()
            check(standby, ctl(standby, "promote", "--yes", codes=codes).get("obstacles", []))
