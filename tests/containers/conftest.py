"""The image, a sandbox to run it in, and Kubernetes."""

import pathlib
import shutil

import pytest
import sandbox as sandboxes
from control_plane import TOOLS, ControlPlane
from node import REPOSITORY, ctl_binary, server_binary
from runtime import Image


def require(*tools):
    missing = [pathlib.Path(tool).name for tool in tools if not shutil.which(tool)]
    if missing:
        pytest.fail(f"{', '.join(missing)} not found; run tests/install.sh --all", pytrace=False)


@pytest.fixture(scope="session")
def programs(tmp_path_factory):
    """The binaries under test, with a stand-in for the crates' licences, which test_package.py checks."""
    directory = tmp_path_factory.mktemp("programs")
    shutil.copy(server_binary(), directory / "chronik-server")
    shutil.copy(ctl_binary(), directory / "chronikctl")
    shutil.copy(REPOSITORY / "LICENSE", directory / "NOTICES")
    yield directory
    shutil.rmtree(directory)


@pytest.fixture(scope="session")
def image(programs, tmp_path_factory):
    require("runc", "umoci")
    directory = tmp_path_factory.mktemp("image")
    yield Image(programs, directory)
    shutil.rmtree(directory)


@pytest.fixture
def sandbox(tmp_path):
    require("ip", "dnsmasq")
    with sandboxes.entered(tmp_path / "logs") as running:
        yield running


@pytest.fixture
def api(sandbox):
    require(*(TOOLS / tool for tool in ("etcd", "helm", "kube-apiserver", "kube-controller-manager")))
    return ControlPlane(sandbox)
