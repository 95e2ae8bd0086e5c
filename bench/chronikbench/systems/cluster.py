"""What all systems have in common: three nodes on the disk that is measured, and what they use."""

import contextlib
import os
import subprocess

from chronikbench import calls, cgroups, disks, threads

import server
import wire
from usage import Usage
from waiting import Failed, until

SIZE = 3
READY_SECONDS = 120


class Cluster(server.Cluster):
    """Three nodes. It is prepared before it is started.

    `name` is that of the table, `told` what is said about it above the table.
    """

    name = told = ""
    has_jit = False
    retention_check_setting, retention_check_ms = "", None
    memory_limit = cloud_disk = None  # of each node
    certificate = None  # for clients to trust, if `bootstrap` needs TLS

    def __init__(self, data_directory, options):
        data_directory.mkdir(parents=True, exist_ok=True)
        super().__init__(data_directory)
        self.options = options
        self.control_groups = []

    def make_node(self, node_id, node_class=None):
        node = super().make_node(node_id, node_class)
        if self.retention_check_ms:
            node.settings = node.settings | {self.retention_check_setting: self.retention_check_ms}
        if limits := [limit for limit in (self.memory_limit, self.cloud_disk) if limit]:
            group, command = cgroups.ControlGroups(limits), node.command
            self.control_groups.append(group)
            node.command = lambda: group.wrap(command())
        return node

    def prepare(self):
        super().prepare(SIZE)

    def wait_ready(self):
        """Until every node tells clients of all nodes."""
        until(self._is_ready, f"all nodes of {self.name} answer and know each other", READY_SECONDS)

    def _is_ready(self):
        self.must_run()
        try:
            for node in self.nodes:
                with wire.Connection(node.address) as connection:
                    if len(connection.brokers()) < len(self.nodes):
                        return False
        except calls.UNANSWERED:
            return False
        return True

    def pause(self):
        """Stops every process where it is. What it left to the disk is written before another one is measured."""
        self.must_run()
        for node in self.nodes:
            node.pause()
        sync_disk(self.directory)

    def resume(self):
        """Lets the processes go on; what they missed of each other meanwhile is over before a topic can be created."""
        for node in self.nodes:
            node.resume()
        self.wait_ready()

    def must_run(self):
        """Failed if a node has ended by itself."""
        for node in self.nodes:
            if not node.is_running():
                raise Failed(f"{node} ended by itself: {' | '.join(node.log_tail(3).splitlines())[-600:]}")

    @property
    def client_properties(self):
        """What Java clients need to connect at `bootstrap`."""
        return {}

    def usage(self):
        """What all nodes used together, brokers only."""
        return sum(self.usage_of_each(), Usage())

    def usage_of_each(self):
        return [node.usage() for node in self.nodes]

    def read_requests(self):
        """The disk read requests of all nodes so far; without a cloud disk, those of the whole device."""
        if self.cloud_disk:
            return sum(map(self.cloud_disk.read_requests, self.control_groups))
        return disks.device_read_requests(self.directory)

    def threads_of_each(self):
        return [threads.of_process(node.process.pid) for node in self.nodes]

    @contextlib.contextmanager
    def watched(self):
        """Around what is measured of the nodes."""
        yield

    def forget_cached_files(self, *others, sync=True):
        """Drops the pages of all files of the nodes, and of other directories, from the page cache. Needs no privilege; pages that are mapped
        stay, so what was really read from the disk is counted too."""
        if sync:
            sync_disk(self.directory)
        for directory in (*(node.data for node in self.nodes), *others):
            for path in directory.rglob("*"):
                try:
                    file = os.open(path, os.O_RDONLY)
                except OSError:
                    continue  # a directory, or deleted meanwhile
                try:
                    os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)
                finally:
                    os.close(file)

    def save_logs(self, directory):
        """Keeps the end of every node's log, for a case that failed."""
        directory.mkdir(parents=True, exist_ok=True)
        for node in self.nodes:
            if node.log.exists():
                (directory / f"node{node.id}.log").write_bytes(node.log.read_bytes()[-1_000_000:])

    def close(self):
        super().close()
        while self.control_groups:
            self.control_groups.pop().close()
        sync_disk(self.directory.parent)


def sync_disk(directory):
    """Waits until the file system holds nothing back: it would fall into whatever is measured next."""
    subprocess.run(["sync", "--file-system", directory], check=True, timeout=300)
