"""Earlier releases of librdkafka and the Java client manage a topic, write transactions and read in a group."""

import os
import re
import subprocess
import types

import cluster as clusters
import pytest
from clients import PYTHON, SECONDS, TESTS
from members import QUICK
from test_client_metrics import subscribe

pytestmark = pytest.mark.slow
RELEASES = [line.split() for line in (TESTS / "clients/old-versions.txt").read_text().splitlines() if not line.startswith("#")]


@pytest.fixture(scope="module")
def subscribed():
    """A cluster with the manual's subscription to client metrics."""
    metrics = re.search(r"--metrics (\S+)", (TESTS.parent / "docs/diagnosis/clients.md").read_text())[1].strip("'\"")
    with clusters.Cluster(3, settings=clusters.merged(clusters.UNHURRIED, {"broker": QUICK})) as cluster:
        subscribe(types.SimpleNamespace(bootstrap=cluster.nodes[0].address), {"metrics": metrics, "interval.ms": "200"})
        yield cluster


@pytest.mark.parametrize(("name", "version"), RELEASES)
def test_a_client_reads_what_it_has_committed(subscribed, topic, name, version):
    folder = TESTS / ".deps/old-clients" / f"{name}-{version}"
    if name == "kafka-clients":
        (logging,) = (TESTS / ".deps/kafka").glob("slf4j-api-*.jar")
        command = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{folder}/*:{logging}", TESTS / "clients/java/RoundTrip.java"]
    else:
        command = [folder.parent / "python/bin/python", PYTHON / "round_trip.py"]
    command, environment = [*command, subscribed.bootstrap, topic], os.environ | {"PYTHONPATH": str(folder)}
    done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=SECONDS)
    assert (done.returncode, done.stdout.splitlines()) == (0, [version, "first", "second"]), done.stderr
