"""The data directories and the archive that a release has written, as one file in releases/."""

import contextlib
import json
import pathlib
import tarfile
from collections.abc import Iterator
from typing import Any

import sample
from builds import Build
from sample import Json, LoginNode, Sample
from waiting import until

FOLDER = pathlib.Path(__file__).with_name("releases")
# The commits whose data must open, oldest first.
SAMPLES = {
    "f62583f": Sample(full=False),  # WAL 3
    "3a3cd8e": Sample(full=True),  # WAL 4, and the first archive format
    "34d55c9c": Sample(full=True),  # the second archive format
    "fc833aab": Sample(full=True, shares=True),  # WAL summaries, share groups and the archive's marker
    "85472da5": Sample(full=True, shares=True, level_18=True),  # segment format 5 and share state 2
    "5733d609": Sample(full=True, shares=True, level_18=True, level_19=True),  # WAL 6, share state 3 and timelines
}
EXPECTED = "expected.json"
SERVING_LEVEL = 19  # the oldest feature level at which a node serves


class StoredNode(LoginNode):
    """A node on fixed ports, below those of the other tests: the stored metadata holds its addresses."""

    def __init__(self, node_id: int, directory: pathlib.Path) -> None:
        super().__init__(node_id, directory)
        self.ports = {service: 19000 + 10 * node_id + n for n, service in enumerate(self.services)}


def served_level(node: Any) -> int | None:
    """Returns the cluster's feature level, once the node serves."""
    node.must_run()
    try:
        return int(node.admin("/admin/status")["feature_level"])
    except OSError:
        return None


def file_of(commit: str) -> pathlib.Path:
    return FOLDER / f"{commit}.tar.xz"


def read_cluster(cluster: Any, content: Sample) -> Json:
    """Returns what belongs to this very cluster, and so does not come back from an archive."""
    keys = cluster.request("/admin/v1/keys")["keys"]
    optional = {}
    if content.shares:
        optional["shares"] = until(lambda: sample.read_share_group(cluster, "workers"), "the share group is loaded")
    if content.level_18:
        optional["long_list"] = until(lambda: sample.read_share_group(cluster, "reviewers"), "the share group is loaded")
        optional["streams"] = until(lambda: sample.read_streams_groups(cluster), "the Streams group is loaded")
        optional["key_expiry"] = {key["name"]: key.get("expires_at_ms") for key in keys}
    if content.level_19:
        optional["key_principals"] = {key["name"]: key.get("principal") for key in keys}
    return optional | {
        "cluster_id": cluster.status()["cluster_id"],
        "replicas": {topic: [at.replicas for _, at in sorted(cluster.partitions(topic).items())] for topic in content.topics},
        "keys": sorted([key["id"], key["name"], key["role"]] for key in keys),
    }


def wait_archived(cluster: Any, content: Sample, expected: Json) -> None:
    """Waits until a restore of each topic would bring back its last record and the offsets of its groups."""

    def is_archived(topic: str) -> bool:
        done = cluster.nodes[0].ctl("restore", topic, "--as", "copy", "--dry-run", "-o", "json")
        groups = sum(any(name.startswith(f"{topic}-") for name in offsets) for offsets in expected["offsets"].values())
        share_groups = 1 if topic in sample.SHARE_GROUPS else 0
        return bool(done.returncode == 0 and json.loads(done.stdout)["groups"] == groups + share_groups)

    def has_everything() -> bool:
        settings = b"".join(path.read_bytes() for path in sample.archive_of(cluster).glob("*/settings/*"))
        is_behind = cluster.request("/admin/v1/backup")["behind_ms"] != 0
        return not is_behind and b"producer_byte_rate" in settings and all(map(is_archived, content.topics))

    until(has_everything, "the archive has the whole sample", sample.SECONDS, 0.5)


def record(commit: str, build: Build) -> None:
    """Writes the sample with the programs of a release, and stores its files with what that release reads of them."""
    content = SAMPLES[commit]
    cluster = content.cluster(StoredNode)
    for node in cluster.nodes:
        node.program, node.ctl_program = build.server, build.ctl
    with cluster:
        secrets = content.write(cluster)
        if content.full:
            sample.open_transaction(cluster)
        expected = {"content": content.read(cluster), "cluster": read_cluster(cluster, content), "secrets": secrets}
        if content.full:
            wait_archived(cluster, content, expected["content"])
        # One directory is that of an orderly stop, two are those of a crash.
        stopped, *killed = cluster.nodes
        for node in killed:
            node.kill()
        stopped.stop()
        (cluster.directory / EXPECTED).write_text(json.dumps(expected, indent=1))
        paths = [cluster.directory / EXPECTED, *(node.data for node in cluster.nodes), sample.archive_of(cluster)]
        with tarfile.open(file_of(commit), "w:xz") as archive:
            for path in filter(pathlib.Path.exists, paths):
                archive.add(path, path.relative_to(cluster.directory))


@contextlib.contextmanager
def extracted(commit: str, only_archive: bool = False) -> Iterator[tuple[Any, Json]]:
    """Yields today's nodes, not yet started, with the files of a release, and what that release read of them."""
    cluster = SAMPLES[commit].cluster(LoginNode if only_archive else StoredNode)
    with contextlib.closing(cluster):
        with tarfile.open(file_of(commit)) as archive:
            members = [member for member in archive if not (only_archive and member.name.startswith("node"))]
            archive.extractall(cluster.directory, members, filter="data")
        yield cluster, json.loads((cluster.directory / EXPECTED).read_text())


@contextlib.contextmanager
def opened(commit: str, only_archive: bool = False) -> Iterator[tuple[Any, Json]]:
    """Like `extracted`, with all nodes running."""
    with extracted(commit, only_archive) as (cluster, expected):
        cluster.start()
        yield cluster, expected
