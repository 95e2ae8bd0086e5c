"""Each of a node's two volumes dies, hangs, fills up, becomes read-only or is unmounted. They are ext4 on image files."""

import contextlib
import fcntl
import os
import pathlib
import shutil
import signal
import struct
import subprocess
import time

import checker
import pytest
import wire
from cluster import Cluster, merged
from marks import fails_writes
from waiting import until

MIB = 1 << 20
RECORDS = 100
FS_IOC_SHUTDOWN = 0x8004587D
# The guarantees allow 5 s, which the simulator checks. The rest is for a busy machine.
FAILOVER_SECONDS = 10
SETTINGS = {
    "cluster.storage": {"wal_segment_size": 4 * MIB},
    "health": {"disk_low_percent": 15, "disk_full_percent": 5},
    "leader_rebalance_after_ms": 500,
}

pytestmark = [
    fails_writes,
    pytest.mark.slow,
    pytest.mark.kills,
    pytest.mark.root,
    pytest.mark.skipif(os.getuid() != 0, reason="only root can mount an image"),
]


def run(*words):
    return subprocess.run(list(map(str, words)), check=True, capture_output=True, text=True).stdout.strip()


class Volume:
    """A file system that is mounted at `home`, and for the node at `path`."""

    def __init__(self, path, cleanup):
        self.path, self.home, self.image = path, path.with_suffix(".home"), path.with_suffix(".img")
        self.path.mkdir()
        self.home.mkdir()
        run("truncate", "-s", "200M", self.image)
        run("mkfs.ext4", "-q", "-m0", "-b4096", self.image)
        cleanup.callback(self.unmount)
        self.mount()

    def mount(self):
        run("mount", "-o", "loop,errors=remount-ro", self.image, self.home)
        run("mount", "--bind", self.home, self.path)

    def unmount(self):
        subprocess.run(["umount", "--lazy", self.path, self.home], capture_output=True)

    def device(self):
        """Fails unless the image is mounted, so that no fault reaches the machine's own file system."""
        device = pathlib.Path(run("findmnt", "-no", "SOURCE", "--mountpoint", self.home)).name
        assert device.startswith("loop")
        return device

    def remount(self, node):
        if node.is_running():
            assert node.stop() == 0
        self.unmount()
        self.mount()

    @contextlib.contextmanager
    def dead(self, node):
        self.device()
        descriptor = os.open(self.home, os.O_RDONLY)
        fcntl.ioctl(descriptor, FS_IOC_SHUTDOWN, struct.pack("I", 1))
        os.close(descriptor)
        yield
        self.remount(node)

    @contextlib.contextmanager
    def read_only(self, node):
        pathlib.Path("/sys/fs/ext4", self.device(), "trigger_fs_error").write_text("a test of Chronik")
        yield
        self.remount(node)

    @contextlib.contextmanager
    def frozen(self, _):
        """Writes hang."""
        self.device()
        run("fsfreeze", "--freeze", self.home)
        try:
            yield
        finally:
            run("fsfreeze", "--unfreeze", self.home)

    @contextlib.contextmanager
    def hung(self, _):
        """Leases make each open(2) of a segment hang, for up to 45 s."""

        def lease(file):
            with contextlib.suppress(BlockingIOError):
                return fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK) == 0

        with contextlib.ExitStack() as held:
            held.callback(signal.signal, signal.SIGIO, signal.signal(signal.SIGIO, signal.SIG_IGN))
            for segment in self.home.glob("*.seg"):
                with contextlib.suppress(FileNotFoundError):
                    file = held.enter_context(segment.open("rb"))
                    until(lambda file=file: lease(file), f"{segment} is leased")
            yield

    @contextlib.contextmanager
    def full(self, _, left=MIB // 4):
        self.device()
        run("fallocate", "-l", shutil.disk_usage(self.home).free - left, self.home / "filler")
        yield
        (self.home / "filler").unlink()

    @contextlib.contextmanager
    def unmounted(self, _):
        run("umount", "--lazy", self.path)
        yield
        assert {path.name for path in self.path.iterdir()} <= {"LOCK"}, "the mount would hide these files"
        run("mount", "--bind", self.home, self.path)


class Site:
    """Node 1 has two volumes. It leads the topic `old`, whose records it has only in segments."""

    def __init__(self, cleanup, size):
        self.cluster = cluster = Cluster(size, settings=SETTINGS, place="/dev/shm")
        self.node, self.witness = cluster.nodes[0], cluster.nodes[-1]
        cleanup.callback(shutil.rmtree, cluster.directory, ignore_errors=True)
        self.wal, self.segments = (Volume(cluster.directory / name, cleanup) for name in ("wal", "segments"))
        storage = {"wal_dir": str(self.wal.path), "segment_dir": str(self.segments.path)}
        self.node.settings = merged(self.node.settings, {"cluster.storage": storage})
        self.node.write_config(cluster.nodes)
        cleanup.enter_context(cluster)
        checker.create(cluster, "old", replication=size)
        for _ in range(RECORDS):
            until(self.writes, "a record is written")
        self.node.stop()
        cluster.start()
        with self.wal.full(self.node, left=80 * MIB):
            checker.filled(cluster, checker.create(cluster, "new", replication=size), 1, 5 * MIB)
            until(lambda: self.kinds_of_files() == {"segment"}, "the records are offloaded")
        transfer = ("partition", "transfer-leader", "old-0", "--to", 1)
        until(lambda: self.node.ctl(*transfer).returncode == 0 and self.leader() is self.node, "node 1 leads")

    def kinds_of_files(self):
        files = self.node.admin("/admin/v1/storage")["files"]
        return {file["kind"] for file in files for pin in file["pinned_by"] if pin["topic"] == "old" and pin["bytes"] > 10_000}

    def leader(self):
        leader = self.cluster.partitions("old", ask=self.witness)[0].leader
        return self.cluster.node(leader) if leader > 0 else self.witness

    def request(self, send):
        # Like a real client, it waits long for a response.
        with contextlib.suppress(OSError, wire.KafkaError), wire.Connection(self.leader().address, timeout=30) as connection:
            return send(connection)

    def writes(self):
        return self.request(lambda it: it.produce("old", 0, wire.record_batch([bytes(40_000)])).error == 0)

    def reads(self):
        return self.request(lambda it: it.fetch("old", 0, 0).records)

    def wait_for_service(self, is_elsewhere):
        began = time.monotonic()
        until(lambda: self.reads() and self.writes() and (self.leader() is not self.node) == is_elsewhere, "clients continue")
        print(f"clients continued after {time.monotonic() - began:.1f} s")
        assert time.monotonic() - began < FAILOVER_SECONDS

    def findings(self):
        return {finding["code"]: finding["objects"] for finding in self.witness.admin("/admin/v1/health")["findings"]}

    def wait_for_finding(self, code, name):
        until(lambda: name in self.findings().get(code, []), lambda: f"{code} names {name}: {self.findings()}")

    def is_ready(self):
        with contextlib.suppress(OSError):
            return self.node.admin("/admin/ready", key=None)

    def wait_for_recovery(self):
        self.cluster.start()
        until(lambda: self.is_ready() and self.writes(), "node 1 is ready")
        assert len(list(wire.whole_batches(wire.read_log(self.node.address, "old", 0, RECORDS)))) >= RECORDS
        assert "a new replica takes the place" not in self.node.log_text()


@pytest.fixture
def site(request):
    with contextlib.ExitStack() as cleanup:
        yield Site(cleanup, getattr(request, "param", 3))


@pytest.mark.parametrize(
    ("fault", "code", "can_serve"),
    [
        ("dead", "volume_failed", False),
        ("hung", "volume_stalled", False),
        ("unmounted", "volume_unmounted", False),
        ("read_only", "volume_read_only", True),
        ("frozen", "volume_read_only", True),
        ("full", "disk_full", True),
    ],
)
def test_a_fault_of_the_segment_volume(site, fault, code, can_serve):
    with getattr(site.segments, fault)(site.node):
        site.wait_for_service(is_elsewhere=not can_serve)
        site.wait_for_finding(code, f"node 1: segment volume {site.segments.path}")
        until(lambda: bool(site.is_ready()) == can_serve, "readiness follows")
        site.wait_for_service(is_elsewhere=not can_serve)
        until(lambda: "segment volume" in site.witness.ctl("node", "can-stop", 2).stdout, "node 2 must stay up")
        until(lambda: site.witness.ctl("node", "can-stop", 1).returncode == 0, "node 1 can be stopped")
        state = "healthy" if fault == "full" else code.removeprefix("volume_")
        assert f'chronik_volume_state{{volume="segments",state="{state}"}} 1' in site.node.admin("/metrics", key=None)
        if fault == "hung":
            assert site.node.stop() == 0
    site.wait_for_recovery()


@pytest.mark.parametrize(("fault", "code"), [("frozen", "disk_stalled"), ("full", "records_refused")])
def test_a_node_outlives_a_stalled_or_full_wal_volume(site, fault, code):
    with getattr(site.wal, fault)(site.node):
        site.wait_for_service(is_elsewhere=True)
        site.wait_for_finding(code, f"node 1: WAL volume {site.wal.path}")
        until(lambda: not site.is_ready(), "node 1 is not ready")
    site.wait_for_recovery()


@pytest.mark.logs_errors("cannot start")
@pytest.mark.parametrize("fault", ["dead", "read_only", "unmounted"])
def test_a_node_exits_without_its_wal_volume(site, fault):
    site.node.expect_exit(70)
    with getattr(site.wal, fault)(site.node):
        site.wait_for_service(is_elsewhere=True)
        assert site.node.ended() == 70
        site.wait_for_finding("wal_volume_failed", f"node 1: WAL volume {site.wal.path}")
        site.node.start()
        assert site.node.ended() == 1
        advice = site.node.log_tail(1)
        assert str(site.wal.path) in advice and "empty" not in advice and (fault != "unmounted" or "Mount" in advice), advice
    site.wait_for_recovery()
    until(lambda: "wal_volume_failed" not in site.findings(), "the finding has ended")


@pytest.mark.parametrize("site", [1], indirect=True)
@pytest.mark.parametrize("fault", ["hung", "unmounted"])
def test_the_only_replica_keeps_leading_and_recovers_without_a_restart(site, fault):
    with getattr(site.segments, fault)(site.node):
        assert not site.reads()
        until(lambda: not site.is_ready(), "the node is not ready")
        assert site.writes() and "damaged_replicas" not in site.findings()
    site.wait_for_recovery()


@pytest.mark.parametrize("site", [1], indirect=True)
def test_a_deleted_topic_gives_way_only_on_its_own_volume(site):
    def is_kept():
        return "old" in site.node.ctl("topic", "list", "--deleted", "-o", "name").stdout

    assert site.node.ctl("topic", "delete", "old", "--yes").returncode == 0
    with site.wal.full(site.node):
        site.wait_for_finding("disk_full", f"node 1: WAL volume {site.wal.path}")
        end = time.monotonic() + 12  # two checks of the free space
        until(lambda: not is_kept() or time.monotonic() > end, "the node has checked its volumes")
        assert is_kept()
    with site.segments.full(site.node):
        until(lambda: not is_kept(), "the topic is purged")
