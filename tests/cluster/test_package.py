"""The Debian package and the tar file: what docs/setup/deployment.md says of them holds on a machine that has neither yet."""

import os
import pathlib
import subprocess
import tarfile

import pytest
from machines import Machines
from node import REPOSITORY, server_binary
from waiting import until

# The package is made first, and cargo, which knows the licences, waits while others use its cache.
pytestmark = [pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(600)]

SETTINGS = "/etc/chronik/chronik.toml"
READY = "curl --fail --silent http://localhost:10001/admin/health"


@pytest.fixture(scope="module")
def made(tmp_path_factory):
    """The folder with what deploy/package.sh makes of the programs under test."""
    folder = tmp_path_factory.mktemp("package")
    subprocess.run([REPOSITORY / "deploy/package.sh", pathlib.Path(server_binary()).parent, folder], check=True)
    return folder


@pytest.fixture(scope="module")
def host(made):
    """A machine on which the package lies in root's folder."""
    with Machines("host1.example.com") as (machine,):
        (package,) = made.glob("*.deb")
        (machine.root / "root/chronik.deb").write_bytes(package.read_bytes())
        # Else each change of a package reads all manuals of the machine.
        (machine.root / "var/lib/man-db/auto-update").unlink(missing_ok=True)
        yield machine


@pytest.fixture(scope="module")
def installed(host):
    """What the installation says."""
    return host.run("dpkg --install ~/chronik.deb")


@pytest.fixture(scope="module")
def running(host, installed):
    """The machine with a node that has been configured and started as the package says."""
    settings = host.root / SETTINGS[1:]
    one, *others = settings.read_text().split("\n[[peers]]\n")
    settings.write_text(f"{one}\n[[peers]]\n{others[0]}")
    host.run("systemctl enable --now chronik")
    until(lambda: host.start(READY).wait() == 0, lambda: f"the node is ready:\n{host.run('journalctl --unit chronik')}")
    return host


def test_installing_starts_nothing_and_says_what_is_next(host, installed):
    assert f"edit {SETTINGS}, and then: systemctl enable --now chronik" in installed
    assert host.run("systemctl is-active chronik || systemctl is-enabled chronik || true").split() == ["inactive", "disabled"]


def test_a_node_runs_as_a_user_of_its_own_whose_data_nobody_else_reads(running):
    assert running.run("ps -o user= -p $(systemctl show --property MainPID --value chronik)").strip() == "chronik"
    files = f"/var/lib/chronik /var/lib/chronik/admin.key /var/log/chronik/server.log {SETTINGS}"
    assert running.run(f"stat --format '%U %a' {files}").splitlines() == ["chronik 700", "chronik 600", "chronik 600", "root 644"]


def test_an_operator_needs_neither_address_nor_key(running):
    assert "host1.example.com:9092" in running.run("chronikctl node list -o wide")


def test_shells_and_man_know_the_commands(running):
    running.run("man --where chronikctl-node-drain chronik-server")
    tab = "source /usr/share/bash-completion/completions/chronikctl; COMP_WORDS=(chronikctl node ''); COMP_CWORD=2; "
    tab += "_clap_complete_chronikctl chronikctl '' node; echo ${COMPREPLY[@]}"
    assert "drain" in running.run(tab)


def test_the_log_is_in_the_journal_and_in_a_file_that_is_kept_small(running):
    kept = pathlib.Path("/var/log/chronik/server.log")
    log = running.root / str(kept)[1:]
    assert "serving" in running.run("journalctl --unit chronik") and "serving" in log.read_text()
    running.run("logrotate --force /etc/logrotate.d/chronik")
    assert "serving" in log.with_suffix(".log.1").read_text() and "serving" not in log.read_text()


def test_an_upgrade_keeps_the_settings_and_the_node_running(running):
    before = running.run(f"cat {SETTINGS}; systemctl show --property MainPID chronik")
    running.run("""
        dpkg-deb --raw-extract ~/chronik.deb ~/newer
        sed -i 's/^Version: .*/&+newer/' ~/newer/DEBIAN/control
        echo '# as it is shipped now' >> ~/newer/etc/chronik/chronik.toml
        dpkg-deb -Znone --build ~/newer ~/newer.deb""")
    said = running.run("dpkg --force-confold --install ~/newer.deb")
    assert "this node runs the older program until you say: systemctl restart chronik" in said
    assert running.run(f"cat {SETTINGS}; systemctl show --property MainPID chronik") == before


def there(host):
    """All files and folders on the machine that are called after us, but for those in the data directory."""
    places = "/etc/{,*/,*/*/}chronik* /lib/systemd/system/chronik* /usr/bin/chronik* /var/{lib,log}/chronik"
    return set(host.run(f"ls -d {places} 2>/dev/null || true").split())


def test_neither_remove_nor_purge_deletes_records(running):
    running.run("dpkg --remove chronik")
    assert running.run("systemctl is-active chronik || true").strip() == "inactive"
    left = there(running)
    assert left >= {"/etc/chronik", "/var/lib/chronik", "/var/log/chronik"} and "/usr/bin/chronik-server" not in left
    assert "records of this node are still in /var/lib/chronik" in running.run("dpkg --purge chronik")
    assert there(running) == {"/var/lib/chronik"} and (running.root / "var/lib/chronik/identity.json").exists()


def test_the_tar_file_runs_where_it_is_unpacked(made, tmp_path):
    (file,) = made.glob("*.tar.gz")
    with tarfile.open(file) as archive:
        archive.extractall(tmp_path, filter="data")
    (folder,) = tmp_path.iterdir()
    # What README.txt says first, in a network where nothing else has the ports.
    answers = "until ./chronikctl health || [ $? = 10 ]; do sleep 0.1; done"
    line = f"ip link set lo up; ./chronik-server start & {answers}; kill $!; wait"
    environment = {name: value for name, value in os.environ.items() if not name.startswith("CHRONIK_")} | {"HOME": str(tmp_path)}
    command = ["unshare", "--net", "timeout", "60", "bash", "-c", line]
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    assert {"chronik-server", "chronikctl", "chronik.toml", "README.txt", "LICENSE"} <= set(os.listdir(folder))
