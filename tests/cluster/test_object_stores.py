"""A cluster is archived and restored through each kind of object store: MinIO itself, and mocks of the other providers."""

import base64
import contextlib
import email.utils
import json
import os
import shutil
import subprocess
from xml.sax.saxutils import escape

import checker
import clients
import cluster as clusters
import pytest
import s3
from linking import ctl, producer_of, send, values
from server import Server
from test_archive import QUICK, restore, wait_archived
from waiting import until

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]

TOKEN, ACCOUNT = "a-static-token", "account"


class Minio(Server):
    """One MinIO server on loopback."""

    services = ("s3", "console")

    def command(self):
        addresses = ["--address", self.at("s3"), "--console-address", self.at("console")]
        return [clients.TESTS / ".deps/minio/bin/minio", "server", "--quiet", *addresses, self.directory / "data"]

    def environment(self):
        keys = {"MINIO_ROOT_USER": s3.ACCESS_KEY, "MINIO_ROOT_PASSWORD": s3.SECRET_KEY}
        return {"HOME": str(self.directory), "PATH": os.environ["PATH"], "MINIO_UPDATE": "off", "MINIO_BROWSER": "off"} | keys

    def put(self, path, *options):
        """Returns whether a signed PUT request succeeds."""
        signed = ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{s3.ACCESS_KEY}:{s3.SECRET_KEY}"]
        command = [
            "curl",
            "-fsS",
            "--noproxy",
            "*",
            "-X",
            "PUT",
            *signed,
            "-H",
            "x-amz-content-sha256: UNSIGNED-PAYLOAD",
            *options,
        ]
        return subprocess.run([*command, f"http://{self.at('s3')}/{path}"], capture_output=True, timeout=30).returncode == 0


class Gcs(s3.Handler):
    """The XML API of Google Cloud Storage differs from S3 in the credentials."""

    credential = f"Bearer {TOKEN}"


class Azure(s3.Handler):
    """Azure Blob Storage differs from S3 in the credentials and in listings."""

    credential = f"SharedKey {ACCOUNT}:"

    def list(self, query):
        prefix, delimiter = query.get("prefix", ""), query.get("delimiter")
        with self.store.lock:
            found = sorted((name, *entry) for name, entry in self.store.objects.items() if name.startswith(prefix))
        folders, blobs = set(), ""
        for name, body, written in found:
            if delimiter and delimiter in name[len(prefix) :]:
                folders.add(prefix + name[len(prefix) :].split(delimiter)[0] + delimiter)
            elif name >= query.get("startFrom", ""):
                facts = f"<Last-Modified>{email.utils.formatdate(written, usegmt=True)}</Last-Modified><Etag>1</Etag>"
                facts += f"<Content-Length>{len(body)}</Content-Length><Content-Type>application/octet-stream</Content-Type>"
                blobs += f"<Blob><Name>{escape(name)}</Name><Properties>{facts}</Properties></Blob>"
        blobs += "".join(f"<BlobPrefix><Name>{escape(name)}</Name></BlobPrefix>" for name in sorted(folders))
        self.answer(
            200, f"<EnumerationResults><Prefix>{escape(prefix)}</Prefix><Blobs>{blobs}</Blobs></EnumerationResults>".encode()
        )


def lose_and_restore(store, topic):
    """Writes small records and a stretch, loses the cluster, and finds all of them in a new one."""
    settings = clusters.merged(QUICK, {"object_store": store})
    with clusters.Cluster(1, settings=settings) as lost:
        checker.create(lost, topic, 2, 1)
        checker.filled(lost, checker.create(lost, "large", 1, 1), 1, 9 << 20)
        with checker.Load(lost, topic, 2) as load:
            load.wait_for_more(500)
        wait_archived(lost, load)
        until(lambda: json.loads(lost.nodes[0].ctl("backup", "status", "-o", "json").stdout)["behind_ms"] == 0, "all is archived")
        verified = lost.nodes[0].ctl("backup", "verify", "-o", "json")
        assert verified.returncode == 0, verified.stdout + verified.stderr
        sizes = {one["topic"]: one["bytes"] for one in json.loads(verified.stdout)["topics"]}
        assert sizes["large"] > 8 << 20
    with clusters.Cluster(1, settings=settings) as found:
        assert {one["topic"]: one["missing"] for one in restore(found, "--all")["topics"]} == {topic: 0, "large": 0}
        load.cluster = found
        assert checker.verify(load) >= 500


@pytest.mark.parametrize(("path_style", "path"), [(True, ""), (False, ""), (False, f"/{s3.BUCKET}")])
def test_minio_with_object_lock(tmp_path, topic, path_style, path):
    minio = Minio(1, tmp_path)
    minio.start()
    with contextlib.ExitStack() as stack:
        stack.callback(minio.kill)
        until(lambda: minio.put(s3.BUCKET, "-H", "x-amz-bucket-object-lock-enabled: true"), minio.log_tail)
        rule = "<Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>1</Days></DefaultRetention></Rule>"
        lock = f"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>{rule}</ObjectLockConfiguration>"
        assert minio.put(f"{s3.BUCKET}?object-lock=", "--data-binary", lock)
        keys = {"access_key": s3.ACCESS_KEY, "secret_key": s3.SECRET_KEY}
        endpoint = f"http://{minio.at('s3')}{path}"
        lose_and_restore({"backend": "s3", "bucket": s3.BUCKET, "endpoint": endpoint, "path_style": path_style} | keys, topic)


def test_minio_copies_the_tiered_records_of_a_rollback_to_the_new_timeline(tmp_path, topic):
    def is_tiered():
        verified = cluster.nodes[0].ctl("backup", "verify", topic, "-o", "json")
        return verified.returncode == 0 and json.loads(verified.stdout)["topics"][0]["compared"] == 0

    def write(value, total):
        def is_archived():
            plan = cluster.nodes[0].ctl("restore", topic, "--as", "plan", "--dry-run", "-o", "json")
            return plan.returncode == 0 and json.loads(plan.stdout)["topics"][0]["records"] == total

        send(producer_of(cluster), topic, [value])
        until(lambda: is_archived() and is_tiered(), "the record has left the disk", 90, 0.5)

    minio = Minio(1, tmp_path)
    minio.start()
    with contextlib.ExitStack() as stack:
        stack.callback(minio.kill)
        until(lambda: minio.put(s3.BUCKET), minio.log_tail)
        store = {"backend": "s3", "bucket": s3.BUCKET, "endpoint": f"http://{minio.at('s3')}", "path_style": True}
        store |= {"access_key": s3.ACCESS_KEY, "secret_key": s3.SECRET_KEY}
        settings = clusters.merged(clusters.SMALL_FILES, {"retention_check_interval_ms": 500, "object_store": store})
        cluster = stack.enter_context(clusters.Cluster(1, settings=settings))
        tiered = {"segment.ms": "1000", "remote.storage.enable": "true", "local.retention.ms": "1"}
        checker.create(cluster, topic, 1, 1, config=tiered)
        write("shared", 1)
        [node] = cluster.nodes
        node.stop()
        shutil.copytree(node.data, tmp_path / "snapshot")
        cluster.start()
        write("abandoned", 2)
        node.stop()
        shutil.rmtree(node.data)
        shutil.copytree(tmp_path / "snapshot", node.data)
        cluster.start()
        write("new", 2)
        assert len(ctl(cluster, "backup", "list")["clusters"]) == 2
        ctl(cluster, "restore", topic, "--as", "restored")
        for name in (topic, "restored"):
            assert [value for _, value in values(cluster, name)] == ["shared", "new"]


def test_every_upload_to_s3_has_a_checksum(topic):
    """Amazon's buckets with Object Lock reject other uploads."""

    class Locked(s3.Handler):
        def do_PUT(self):
            if "x-amz-checksum-sha256" in self.headers:
                return super().do_PUT()
            return self.serve() and self.refuse(400, "InvalidRequest")

    with s3.Store(Locked) as store:
        lose_and_restore(store.settings["object_store"], topic)


def test_gcs_with_hmac_keys(topic):
    with s3.Store() as store:
        lose_and_restore(store.settings["object_store"] | {"backend": "gcs"}, topic)


def test_gcs_with_a_token(topic, monkeypatch):
    monkeypatch.setenv("GOOGLE_BEARER_TOKEN", TOKEN)
    with s3.Store(Gcs) as store:
        lose_and_restore({"backend": "gcs", "bucket": s3.BUCKET, "endpoint": store.settings["object_store"]["endpoint"]}, topic)


def test_azure(topic):
    keys = {"backend": "azure", "access_key": ACCOUNT, "secret_key": base64.b64encode(b"key").decode()}
    with s3.Store(Azure) as store:
        lose_and_restore(store.settings["object_store"] | keys, topic)


def test_health_reports_a_node_with_another_store(tmp_path):
    cluster = clusters.Cluster(3, settings=QUICK)
    for node in cluster.nodes:
        directory = tmp_path / ("other" if node.id == 2 else "shared")
        directory.mkdir(exist_ok=True)
        node.settings = clusters.merged(node.settings, {"object_store": {"backend": "local", "bucket": str(directory)}})
        node.write_config(cluster.nodes)

    def apart():
        findings = json.loads(cluster.nodes[0].ctl("health", "-o", "json").stdout)["findings"]
        return [finding["objects"] for finding in findings if finding["code"] == "archive_split"]

    with cluster:
        until(lambda: apart() == [["node 2"]], lambda: f"node 2 is reported: {apart()}")
