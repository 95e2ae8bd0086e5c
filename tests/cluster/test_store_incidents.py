"""Backups survive missing mounts, slow connections, providers' variables, versioned buckets and running clients."""

import concurrent.futures
import contextlib
import json
import shutil
import socket
import socketserver
import threading
import time
import types

import checker
import cluster as clusters
import pytest
import s3
import transactional
from confluent_kafka import Producer
from linking import ctl, producer_of, records, send
from members import Member
from test_archive import QUICK, archived_in, backup, committed, restore, wait_archived
from test_object_stores import Minio
from waiting import until

pytestmark = [pytest.mark.slow, pytest.mark.timeout(400)]

BUCKET = {"backend": "s3", "bucket": s3.BUCKET, "access_key": s3.ACCESS_KEY, "secret_key": s3.SECRET_KEY}


@pytest.fixture
def minio(tmp_path):
    server = Minio(1, tmp_path)
    server.start()
    try:
        until(lambda: server.put(s3.BUCKET), server.log_tail, 90, pause=0.5)
        yield server
    finally:
        server.kill()


class Relay(socketserver.ThreadingTCPServer):
    """Forwards connections to MinIO, each direction at `rate` bytes per second."""

    daemon_threads = True

    def __init__(self, minio, rate):
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 17)
        self.port, self.rate, self.bytes = int(minio.at("s3").rpartition(":")[2]), rate, 0
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def server_close(self):
        self.shutdown()
        super().server_close()

    def finish_request(self, request, client_address):
        with socket.create_connection(("127.0.0.1", self.port)) as store:
            threading.Thread(target=self.forward, args=(store, request), daemon=True).start()
            self.forward(request, store)

    def forward(self, source, target):
        with contextlib.suppress(OSError):
            while chunk := source.recv(1 << 15):
                self.bytes += len(chunk)
                target.sendall(chunk)
                time.sleep(len(chunk) / self.rate)
            target.shutdown(socket.SHUT_WR)


def single(**store):
    return clusters.Cluster(1, settings=clusters.merged(QUICK, {"object_store": BUCKET | store}))


def write(cluster, topic, size=500_000, partitions=1):
    return checker.filled(cluster, checker.create(cluster, topic, partitions, len(cluster.nodes)), partitions, size)


def finding(cluster, code):
    return [
        name for one in cluster.nodes[0].admin("/admin/v1/health")["findings"] if one["code"] == code for name in one["objects"]
    ]


def troubles(cluster):
    return [node.get("trouble") or "" for node in backup(cluster)["nodes"]]


def use_directories(cluster, directories):
    for node, directory in zip(cluster.nodes, directories, strict=True):
        directory.mkdir(exist_ok=True)
        node.settings = clusters.merged(node.settings, {"object_store": {"backend": "local", "bucket": str(directory)}})
        node.write_config(cluster.nodes)
    return cluster


def test_nodes_without_their_mount_archive_nothing_until_it_is_there(tmp_path, topic):
    mounts, share = [tmp_path / name for name in "abc"], tmp_path / "share"
    share.mkdir()

    def mount(point):
        assert {folder.name for folder in point.glob("*/*")} <= {"store", "nodes"}
        point.rename(point.with_suffix(".hidden"))
        point.symlink_to(share)

    with use_directories(clusters.Cluster(3, settings=QUICK), mounts) as cluster:
        load = write(cluster, topic, partitions=3)
        until(lambda: all("majority" in one for one in troubles(cluster)), lambda: f"all wait: {troubles(cluster)}", pause=1)
        mount(mounts[1])
        mount(mounts[2])
        until(lambda: "not this cluster's archive" in troubles(cluster)[0], "node 1 rejects its store", pause=1)
        until(lambda: finding(cluster, "archive_split") == ["node 1"], "health names node 1")
        mount(mounts[0])
        wait_archived(cluster, load)
        until(lambda: not finding(cluster, "archive_split"), "the finding ends")


@pytest.mark.parametrize("copies", [True, False])
def test_a_new_store_is_used_once_it_has_the_marker(tmp_path, topic, copies):
    old, new = tmp_path / "old", tmp_path / "new"
    with use_directories(clusters.Cluster(1, settings=QUICK), [old]) as cluster:
        load, node = write(cluster, topic), cluster.nodes[0]
        wait_archived(cluster, load)
        node.stop()
        if copies:
            shutil.copytree(old, new, ignore=shutil.ignore_patterns("store"))
        use_directories(cluster, [new])
        node.start()
        until(node.is_ready, "the node is ready")
        marker = next(old.glob("*/store/*")).relative_to(old)
        until(lambda: str(marker) in troubles(cluster)[0], "the status names the marker", pause=1)
        (new / marker).parent.mkdir(parents=True)
        (new / marker).touch()
        wait_archived(cluster, load)
        wait_archived(cluster, write(cluster, "later"))


def test_a_segment_takes_more_than_a_minute_in_each_direction(minio, topic):
    with Relay(minio, 100_000) as relay, single(endpoint=relay.url) as cluster:
        minio.pause()  # so that no tail takes a part of the records
        load = write(cluster, topic, 9_000_000)
        minio.resume()
        until(lambda: list(minio.directory.glob(f"data/{s3.BUCKET}/*/log/*/0/*")), "the segment is uploaded", 150, pause=1)
        until(lambda: backup(cluster)["behind_ms"] == 0, "all is archived", 60, pause=1)
        verified = cluster.nodes[0].ctl("backup", "verify", topic, "-o", "json", seconds=180)
        assert verified.returncode == 0, verified.stderr
        assert json.loads(verified.stdout)["topics"][0]["records"] == len(load.acknowledged[0])


def test_the_configured_endpoint_has_precedence_and_is_reached_through_the_proxy(minio, topic, monkeypatch):
    with Relay(minio, 1e9) as proxy, s3.Store() as other:
        monkeypatch.setenv("AWS_ENDPOINT_URL_S3", other.settings["object_store"]["endpoint"])
        monkeypatch.setenv("AWS_PROXY_URL", proxy.url)
        with single(endpoint=f"http://{minio.at('s3')}") as cluster:
            wait_archived(cluster, write(cluster, topic))
        assert (other.uploads, proxy.bytes > 500_000) == (0, True)


def test_a_versioned_bucket_is_reported_and_no_purge_counts_as_erased(minio, topic):
    with single(endpoint=f"http://{minio.at('s3')}") as cluster:
        wait_archived(cluster, write(cluster, topic))
        assert not finding(cluster, "archive_versioned")
        enabled = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
        assert minio.put(f"{s3.BUCKET}?versioning=", "--data-binary", enabled)
        assert cluster.nodes[0].ctl("topic", "delete", topic, "--yes").returncode == 0
        assert "Not erased: noncurrent versions" in cluster.nodes[0].ctl("topic", "purge", topic, "--yes").stdout
        until(lambda: finding(cluster, "archive_versioned") == [f"s3 {s3.BUCKET}"], "health reports the bucket")


def test_a_purge_finds_the_versions_in_a_bucket_whose_versioning_is_suspended(minio, topic):
    def set_versioning(status):
        body = f"<VersioningConfiguration><Status>{status}</Status></VersioningConfiguration>"
        assert minio.put(f"{s3.BUCKET}?versioning=", "--data-binary", body)

    def purge(node, name):
        assert node.ctl("topic", "delete", name, "--yes").returncode == 0
        return node.ctl("topic", "purge", name, "--yes")

    with single(endpoint=f"http://{minio.at('s3')}") as cluster:
        (node,) = cluster.nodes
        wait_archived(cluster, write(cluster, "unversioned"))
        done = purge(node, "unversioned")
        assert done.returncode == 0 and "soft deletion" in done.stdout
        set_versioning("Enabled")
        wait_archived(cluster, write(cluster, topic))
        set_versioning("Suspended")
        node.stop()
        node.start()
        cluster.wait_ready(node)
        done = purge(node, topic)
        assert done.returncode == 10 and "Not erased: noncurrent versions" in done.stdout


@pytest.mark.parametrize(("status", "cause"), [(403, "s3:ListBucketVersions"), (503, "503")])
def test_a_purge_is_unverified_while_the_listing_of_versions_fails(topic, status, cause):
    class Handler(s3.Handler):
        def list(self, query):
            return self.refuse(status, "Refused") if "versions" in query else super().list(query)

    with s3.Store(Handler) as store, single(**store.settings["object_store"]) as cluster:
        (node,) = cluster.nodes
        wait_archived(cluster, write(cluster, topic))
        assert node.ctl("topic", "delete", topic, "--yes").returncode == 0
        done = node.ctl("topic", "purge", topic, "--yes")
        assert done.returncode == 10 and cause in done.stdout
        # A store that does not implement the listing has no versions.
        status = 501
        assert node.ctl("topic", "purge", topic, "--yes").returncode == 0


def test_a_purge_is_unverified_in_a_store_that_shows_no_versions(topic):
    with s3.Store() as store:
        settings = clusters.merged(store.settings, {"object_store": {"backend": "gcs"}})
        with clusters.Cluster(1, settings=settings) as cluster:
            wait_archived(cluster, write(cluster, topic))
            ctl(cluster, "topic", "delete", topic, "--yes")
            [erasure] = ctl(cluster, "topic", "purge", topic, "--yes", codes=[10])["topics"]
            assert "noncurrent versions in gcs" in erasure["unverified"][0]


def test_configured_keys_are_not_sent_with_the_session_token_of_others(minio, topic, monkeypatch):
    for name in ("ACCESS_KEY_ID", "SECRET_ACCESS_KEY", "SESSION_TOKEN"):
        monkeypatch.setenv(f"AWS_{name}", "of-another-key")
    with single(endpoint=f"http://{minio.at('s3')}") as cluster:
        wait_archived(cluster, write(cluster, topic))


@pytest.mark.parametrize("follows", [False, True])
def test_a_producer_that_has_reconnected_does_not_block_the_restore(topic, follows):
    with s3.Store() as store:
        with archived_in(store, 1) as lost:
            load = write(lost, topic, partitions=2)
            committed(lost, "billing", topic, 2, [1, 2])
            wait_archived(lost, load, groups=1)
        with archived_in(store, 1) as found:
            producer = Producer({"bootstrap.servers": found.bootstrap})
            until(lambda: producer.list_topics(topic, 30).topics[topic].partitions, "the topic is created")
            restore(found, "--all", *(["--follow", "--yes"] if follows else []))
            if follows:
                store.age_claims()
                assert found.nodes[0].ctl("promote", "--yes").returncode == 0
                until(lambda: not finding(found, "restoring"), "the promotion ends")
            load.cluster = found
            assert checker.verify(load) == 10
            assert committed(found, "billing", topic, 2) == [1, 2]


@pytest.mark.parametrize("follows", [False, True])
def test_a_running_java_consumer_keeps_its_position_in_the_replacement(topic, follows, tmp_path):
    offsets = []

    def read_to(end):
        until(lambda: offsets.extend(record.offset for record in reader.poll()) or end - 1 in offsets, f"{end} are read", 90)

    with s3.Store() as store, archived_in(store, 1) as lost, transactional.Java(tmp_path) as java:
        checker.create(lost, topic, 1, 1)
        for _ in range(3):
            lost.nodes[0].kill()
            lost.start()
        send(producer_of(lost), topic, range(10))
        wait_archived(lost, types.SimpleNamespace(topic=topic, acknowledged=[range(10)]))
        with clusters.Cluster(1, settings=clusters.merged(QUICK, store.settings), first_id=9) as found:
            # The consumer knows both addresses, and each time it bootstraps only one of them responds.
            found.nodes[0].kill()
            both = types.SimpleNamespace(bootstrap=f"{lost.bootstrap},{found.nodes[0].address}")
            with contextlib.closing(transactional.JavaReader(java, both, topic)) as reader:
                read_to(10)
                found.start()
                restore(found, "--all", *(["--follow", "--yes"] if follows else []))
                if follows:
                    assert ctl(found, "promote", "--force", "--yes", codes=[10])["obstacles"] == []
                send(producer_of(found), topic, range(5))
                lost.nodes[0].kill()
                read_to(15)
    assert offsets == list(range(15))


def test_a_record_that_is_acknowledged_while_its_topic_is_replaced_is_readable(topic):
    def write_after(delay, name):
        time.sleep(delay)
        send(producer, name, ["raced"])

    with s3.Store() as store, archived_in(store) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        wait_archived(cluster, write(cluster, topic, 50_000))
        producer, delay, outcomes = producer_of(cluster, **{"linger.ms": 0}), 0.02, []
        while len(outcomes) < 10 or len(set(outcomes)) < 2:
            name = f"raced-{len(outcomes)}"
            until(lambda name=name: producer.list_topics(name, 30).topics[name].partitions, "the topic is created")
            cluster.wait_in_sync(name)
            writing = pool.submit(write_after, delay, name)
            (restored,) = cluster.nodes[0].post("/admin/v1/restore", topic=topic, new_name=name)["topics"]
            writing.result()
            assert b"raced" in [record[3] for record in records(cluster, [name])[name, 0]]
            # The delay converges on the moment of the replacement.
            outcomes.append("obstacle" in restored)
            delay *= 1.25 if outcomes[-1] else 0.8


@pytest.mark.parametrize("follows", [False, True])
def test_a_group_with_members_is_named_with_the_offsets_that_it_does_not_get(topic, follows):
    warning = f"group billing does not get its offsets, because it has members; stop its consumers, and reset {topic}-0 to 3"
    with s3.Store() as store:
        with archived_in(store, 1) as lost:
            load = write(lost, topic)
            committed(lost, "billing", topic, 1, [3])
            wait_archived(lost, load, groups=1)
        with archived_in(store, 1) as found, Member(found.bootstrap, "billing", ["other"]):
            until(lambda: any(group["members"] for group in ctl(found, "group", "list")["groups"]), "the consumer joins")
            if follows:
                restore(found, "--all", "--follow", "--yes")
                store.age_claims()
                assert ctl(found, "promote", "--yes", codes=[10])["obstacles"] == [warning]
            else:
                assert warning in " ".join(found.nodes[0].ctl("restore", "--all", "--dry-run").stdout.split())
                assert ctl(found, "restore", "--all", codes=[10])["warnings"] == [warning]
