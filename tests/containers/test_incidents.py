"""The runbooks of docs/setup/kubernetes.md, a chart that is only rendered, and the upgrade from the released chart."""

import json
import re
import shlex
import subprocess

import checker
import pytest
import s3
import test_pods
from control_plane import CHART, RELEASE
from kubelet import DNS_DELAY_SECONDS
from node import REPOSITORY
from sandbox import GATEWAY, run
from test_object_stores import Minio
from test_pods import CLIENT, CONFIG, PARTITIONS, RECORDS_PER_SECOND, TOPIC, create_certificates, prompt_writes
from waiting import until

pytestmark, release = test_pods.pytestmark, test_pods.release

VALUES = {"config": CONFIG, "dnsCacheSeconds": DNS_DELAY_SECONDS}


def delete_pods(release, selector):
    """As the manual warns, kubectl's own wait can miss that a pod of the same name has replaced the deleted one."""

    def uids():
        return set(
            release.api.kubectl("get", "pods", "--selector", selector, "--output=jsonpath={.items[*].metadata.uid}").split()
        )

    old = uids()
    release.api.kubectl("delete", "pods", "--selector", selector, "--wait=false")
    release.wait(lambda: not old & uids(), "the pods are deleted")


def follow(release, title, values=None):
    """Runs the commands of a runbook. No kubelet serves `kubectl exec`, so runc does."""
    section = (REPOSITORY / "docs/setup/kubernetes.md").read_text().split(f"\n### {title}\n")[1]
    paths = {"deploy/helm/chronik": CHART, "production.yaml": values}
    for line in re.search(r"```sh\n(.*?)```", section, re.DOTALL)[1].splitlines():
        match [paths.get(word, word) for word in shlex.split(line)]:
            case ["kubectl", "exec", pod, "--", *command]:
                container = release.kubelet.container(pod)
                until(container.log, f"{pod} runs")
                container.output(*command)
            case ["kubectl", "delete", "pods", "--selector", selector]:
                delete_pods(release, selector)
            case ["kubectl", *arguments]:
                release.api.kubectl(*arguments)
            case ["helm", *arguments]:
                release.api.helm(*arguments)
            case _:
                pytest.fail(f"a runbook needs another program: {line}")
    release.wait_rolled_out()


def filled(release):
    cluster = release.brokers(3)
    checker.create(cluster, TOPIC, PARTITIONS)
    load = checker.filled(cluster, TOPIC, PARTITIONS, 1 << 18)
    assert_whole(load)
    return load


def assert_whole(load):
    load.cluster.wait_settled()
    assert {len(partition.replicas) for partition in load.cluster.partitions(TOPIC).values()} == {3}
    assert checker.verify(load) == sum(load.sent)


def test_a_rollback_repairs_a_cluster_that_is_down_and_undoes_tls(release, tmp_path):
    release.install(config=CONFIG)
    load = filled(release)
    release.api.install(config="no_such_setting = 1")
    release.wait(release.unrequested_exits, "a pod fails")
    for name in ("chronik-0", "chronik-1"):
        release.api.delete(f"pods/{name}")
    release.wait(lambda: len({end.pod for end in release.unrequested_exits()}) == 3, "all pods fail")
    follow(release, "The cluster is down")
    assert_whole(load)

    create_certificates(release.api, tmp_path / "pki")
    release.install(tls={"secretName": "chronik-tls"})
    release.api.helm("rollback", RELEASE)
    release.wait_rolled_out()
    assert_whole(load)


def test_volumes_grow_and_are_lost(release):
    api = release.api
    storage = {"metadata": {"name": "growing"}, "provisioner": "example.com/disks", "allowVolumeExpansion": True}
    api.request("POST", "apis/storage.k8s.io/v1/storageclasses", storage)
    release.install(config=CONFIG, persistence={"storageClass": "growing"})
    load, addresses = filled(release), release.addresses()
    for name in api.items("persistentvolumeclaims"):
        api.request("PATCH", api.path(f"persistentvolumeclaims/{name}/status"), {"status": {"phase": "Bound"}})
    follow(release, "The disks are too small")
    assert release.addresses() == addresses, "no pod restarts"

    with release.replacing("chronik-1"):
        follow(release, "A volume is lost")
    claims = api.items("persistentvolumeclaims").values()
    assert [claim["spec"]["resources"]["requests"]["storage"] for claim in claims] == ["50Gi"] * 3
    assert_whole(load)

    follow(release, "Most volumes are lost")
    assert_whole(load)


def test_a_new_release_restores_the_backup(release, sandbox, tmp_path):
    api, minio, values = release.api, Minio(1, tmp_path), tmp_path / "production.yaml"
    minio.start()
    sandbox.cleanup.callback(minio.kill)
    until(lambda: minio.put(s3.BUCKET), minio.log_tail)
    sandbox.forward(GATEWAY, 9000, lambda: ("127.0.0.1", minio.ports["s3"]))
    keys = {"access-key": s3.ACCESS_KEY, "secret-key": s3.SECRET_KEY}
    api.create("secrets", {"metadata": {"name": "store"}, "stringData": keys})
    backup = {"bucket": s3.BUCKET, "prefix": "production", "endpoint": f"http://{GATEWAY}:9000", "existingSecret": "store"}
    values.write_text(json.dumps(VALUES | {"backup": backup, "serviceAccount": {"create": True}}))
    api.helm("install", RELEASE, CHART, "--values", values)
    release.wait_rolled_out()
    load = filled(release)

    def is_archived():
        plan = ("chronikctl", "restore", TOPIC, "--as", "other", "--dry-run", "-o", "json")
        topics = json.loads(release.kubelet.container("chronik-0").execute(*plan).stdout or "{}").get("topics", [])
        return [topic["records"] for topic in topics] == [sum(load.sent)]

    release.wait(is_archived, "the records are archived")
    api.helm("uninstall", RELEASE)
    api.kubectl("delete", "pvc", "--all")
    follow(release, "All volumes are lost", values)
    assert_whole(load)


def test_a_rendered_chart_syncs_and_is_applied_again(release, tmp_path):
    api, file = release.api, tmp_path / "objects.yaml"

    def apply(*options, **values):
        file.write_text(json.dumps(VALUES | {"existingSecret": "keys"} | values))
        file.write_text(api.helm("template", RELEASE, CHART, "--values", file, *options))
        api.kubectl("apply", "--filename", file)

    def run_hook(**values):
        """As Argo CD does before every sync."""
        apply("--show-only", "templates/scale-down.yaml", **values)
        api.kubectl("wait", "jobs", "--all", "--for=condition=Complete", "--timeout=100s")

    run_hook(replicas=2)
    keys = {"admin-api-key": "the-key-of-the-operator", "join-secret": "the-secret-of-the-nodes"}
    api.create("secrets", {"metadata": {"name": "keys"}, "stringData": keys})
    apply(replicas=4)
    release.wait_rolled_out()
    run_hook(replicas=3)
    apply(replicas=3)
    release.wait_rolled_out()
    assert list(release.nodes()) == [1, 2, 3]


def test_two_upgrades_from_the_released_chart_require_tls_without_an_outage(release, tmp_path):
    run("git", "-C", REPOSITORY, "archive", "--output", tmp_path / "chart.tar", "34d55c9c", "deploy/helm")
    run("tar", "--extract", "--file", tmp_path / "chart.tar", "--directory", tmp_path)
    tag = release.kubelet.image.name.rpartition(":")[2]
    release.api.install(tmp_path / "deploy/helm/chronik", config=CONFIG, image={"tag": tag})
    release.wait_rolled_out()
    cluster = release.brokers(3)
    checker.create(cluster, TOPIC, PARTITIONS)

    def accepts_plaintext():
        url = f"http://{release.kubelet.container('chronik-0').host.address}:5001/"
        curl = ["curl", "--silent", "--noproxy", "*", "--http2-prior-knowledge", "--max-time", "10", url]
        return subprocess.run(curl, capture_output=True).returncode == 0

    with checker.Load(cluster, TOPIC, PARTITIONS, RECORDS_PER_SECOND, **CLIENT) as load:
        load.wait_for_every_partition()
        for stage in ("optional", "required"):
            assert accepts_plaintext()
            with prompt_writes(load, f"TLS becomes {stage}"):
                release.api.helm("upgrade", RELEASE, CHART, "--reuse-values", "--set", f"dnsCacheSeconds={DNS_DELAY_SECONDS}")
                release.wait_rolled_out()
            assert release.api.get("configmaps/chronik-deployed")["data"]["node-tls"] == stage
    assert not accepts_plaintext()
    assert_whole(load)
