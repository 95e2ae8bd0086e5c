"""The image under runc: as its own user, without capabilities, and with a read-only root file system unless a test says so."""

import hashlib
import json
import pathlib
import re
import shutil
import statistics
import tarfile
import time

import checker
import clients
import pytest
import wire
from brokers import Brokers
from node import REPOSITORY
from runtime import DATA, USER, Container, Mount, Options, volume
from sandbox import run
from waiting import until

pytestmark = [pytest.mark.slow, pytest.mark.root]

# Replaces the compiler in the Dockerfile's first stage.
CARGO = """#!/bin/sh
set -e
test "$1" = build
test -f Cargo.lock -a -f fuzz/Cargo.toml -a -f completions/chronikctl.bash -a ! -e target -a ! -e .git -a ! -e tests
mkdir -p target/release
cp /programs/* target/release
"""


def contents(archive):
    """The configuration and the files of an image in the format of `docker save`."""
    with tarfile.open(archive) as outer:
        (manifest,) = json.load(outer.extractfile("manifest.json"))
        files = {}
        for layer in manifest["Layers"]:
            with tarfile.open(fileobj=outer.extractfile(layer)) as inner:
                for entry in inner:
                    digest = hashlib.file_digest(inner.extractfile(entry), "sha256").hexdigest() if entry.isfile() else None
                    files[str(pathlib.Path("/", entry.name))] = (entry.type, entry.mode & 0o7777, entry.uid, entry.gid, digest)
        files.pop("/", None)
        return json.load(outer.extractfile(manifest["Config"]))["config"], files


def start(sandbox, image, host, **options):
    return Container(sandbox, image, host, Options(**{"mounts": [volume(sandbox, image)], **options}))


def test_the_image_is_small_and_reproducible_and_has_no_shell(image, programs, tmp_path):
    size = image.archive.stat().st_size
    print(f"{size / 1e6:.1f} MB")
    assert size < 45_000_000
    _, files = contents(image.archive)
    assert {path for path in files if "bin/" in path} == {"/usr/bin/chronik-server", "/usr/bin/chronikctl"}
    assert {path for path, (_, _, owner, _, _) in files.items() if owner != 0} == {DATA}
    assert "/etc/ssl/certs/ca-certificates.crt" in files

    run(REPOSITORY / "deploy/image/build.sh", programs, tmp_path / "again.tar")
    assert (tmp_path / "again.tar").read_bytes() == image.archive.read_bytes()


def test_the_dockerfile_gives_the_same_image(sandbox, image, programs):
    """Buildah runs the Dockerfile. This machine's /usr replaces the Rust image, and the binaries under test replace the build."""
    work = sandbox.directory
    buildah = ("buildah", "--root", work / "storage", "--runroot", work / "run", "--storage-driver", "vfs")
    builder = work / "builder"
    for directory in ("etc", "stub", "tmp", "usr"):
        (builder / directory).mkdir(parents=True)
    for link in ("bin", "lib", "lib64"):
        (builder / link).symlink_to(f"usr/{link}")
    shutil.copy("/etc/ld.so.cache", builder / "etc")
    (builder / "stub/cargo").write_text(CARGO)
    (builder / "stub/cargo").chmod(0o755)
    container = run(*buildah, "from", "scratch").strip()
    run(*buildah, "copy", container, builder, "/")
    run(*buildah, "config", "--env", "PATH=/stub:/usr/bin", container)
    run(*buildah, "commit", container, "localhost/builder")

    # A compiler that is installed outside /usr brings its own libgcc_s.
    libraries = (pathlib.Path(path).parent for path in re.findall(r"=> (/\S+)", run("ldd", programs / "chronik-server")))
    shared = {"/usr", "/etc/alternatives", "/etc/ssl"} | {str(it) for it in libraries if not it.resolve().is_relative_to("/usr")}
    mounts = [f"{path}:{path}" for path in sorted(shared)] + [f"{programs}:/programs"]
    run(
        *(*buildah, "build", "--isolation=chroot", "--pull-never", "--format=docker", "--identity-label=false"),
        *(f"--volume={mount}:ro" for mount in mounts),
        *("--build-arg=BUILDER=localhost/builder", f"--tag=docker-archive:{work}/built.tar", REPOSITORY),
    )
    config, files = contents(work / "built.tar")
    expected_config, expected_files = contents(image.archive)
    assert files == expected_files
    assert {key: value for key, value in config.items() if value and key != "Hostname"} == expected_config


def test_without_arguments_it_is_a_single_node(sandbox, image):
    """docker run --read-only --publish 9092:9092 --volume data:/var/lib/chronik"""
    host, data = sandbox.add_host(), volume(sandbox, image)
    sandbox.forward("127.0.0.1", 9092, lambda: (host.address, 9092))
    cluster = Brokers({1: "localhost"})
    container = Container(sandbox, image, host, Options(mounts=[data]))
    container.wait_ready()

    process = pathlib.Path("/proc", str(container.pid()))
    status = dict(line.split(":", 1) for line in (process / "status").read_text().splitlines())
    assert status["Uid"].split() == [str(USER)] * 4 and status["NSpid"].split()[-1] == "1" and int(status["CapEff"], 16) == 0
    with pytest.raises(OSError, match="Read-only"):
        (process / "root/tmp/file").touch()
    container.output(*contents(image.archive)[0]["Healthcheck"]["Test"][1:])
    container.output("chronikctl", "topic", "create", "orders")
    records = [(f"key {number}", f"value {number}") for number in range(100)]
    clients.KCAT.produce(cluster, "orders", records)

    # The kernel drops signals to PID 1 that the process does not handle.
    assert container.stop(grace_seconds=10) == 0, container.log()
    Container(sandbox, image, host, Options(hostname="0b7e44c1a9f3", mounts=[data])).wait_ready()
    for client in (clients.JAVA, clients.FRANZ_GO):
        assert [(record["key"], record["value"]) for record in client.consume(cluster, "orders", len(records))] == records


def test_it_is_ready_within_a_second(sandbox, image):
    """From before runc starts, with a new volume each time."""
    host, seconds = sandbox.add_host(), []
    for _ in range(5):
        began = time.monotonic()
        container = start(sandbox, image, host)
        container.wait_ready()
        seconds.append(time.monotonic() - began)
        assert container.stop() == 0
    print(f"ready after {', '.join(f'{value:.2f}' for value in sorted(seconds))} s")
    assert statistics.median(seconds) < 1


def test_the_advertised_address_can_be_given_after_the_start(sandbox, image):
    """The steps of the Testcontainers recipe in docs/setup/kubernetes.md."""
    host = sandbox.add_host()
    container = start(sandbox, image, host, environment={"CHRONIK_ADVERTISE_FILE": "/tmp/advertise"}, read_only=False)
    until(lambda: "waiting for the advertised address" in container.log(), "the node waits")
    assert container.probe("ready") != 200 and container.execute("chronik-server", "probe").returncode != 0

    port = sandbox.forward("127.0.0.1", 0, lambda: (host.address, 9092))
    pathlib.Path(f"/proc/{container.pid()}/root/tmp/advertise").write_text(f"localhost:{port}")
    container.wait_ready()
    with wire.Connection(f"localhost:{port}") as connection:
        assert connection.brokers() == {1: f"localhost:{port}"}


def test_it_stops_on_sigterm_while_it_waits_for_its_address(sandbox, image):
    container = start(sandbox, image, sandbox.add_host(), environment={"CHRONIK_ADVERTISE_FILE": "/tmp/advertise"})
    until(lambda: "waiting for the advertised address" in container.log(), "the node waits")
    assert container.stop(grace_seconds=10) == 0, container.log()


def test_it_stays_within_a_memory_limit(sandbox, image):
    """Twice the limit is written as fast as possible, and read back."""
    host, limit = sandbox.add_host(), 256 << 20
    container = start(sandbox, image, host, environment={"CHRONIK_ADVERTISE": host.address}, memory=limit)
    container.wait_ready()
    process = pathlib.Path("/proc", str(container.pid()))
    cluster = Brokers({1: host.address})
    metrics = cluster.node(1).admin("/metrics")
    assert float(re.search(r"^chronik_process_memory_limit_bytes (.*)", metrics, re.M)[1]) == limit
    checker.create(cluster, "large", 8, replication=1)
    load = checker.filled(cluster, "large", 8, 2 * limit)
    assert checker.verify(load) == sum(load.sent)
    print(next(line for line in (process / "status").read_text().splitlines() if line.startswith("VmHWM")))
    assert container.stop() == 0


def test_data_dir_of_the_file_is_used_unless_the_default_directory_has_the_data(sandbox, image):
    def directories_with_data(mounts, **environment):
        container = start(sandbox, image, sandbox.add_host(), mounts=mounts, environment=environment)
        container.wait_ready()
        assert container.stop() == 0
        return [mount.target for mount in mounts if (mount.source / "wal").exists()], "is not used" in container.log()

    new, old = ([volume(sandbox, image), Mount(volume(sandbox, image).source, "/disk")] for _ in range(2))
    assert directories_with_data(new, CHRONIK_CONFIG_TOML='data_dir = "/disk"') == (["/disk"], False)
    assert directories_with_data(old) == ([DATA], False)
    assert directories_with_data(old, CHRONIK_CONFIG_TOML='data_dir = "/disk"') == ([DATA], True)
