"""Limits of memory and disk, on directories that imitate cgroups."""

import subprocess

import pytest
from chronikbench import cgroups, cli, disks, table
from waiting import Failed

V1_DISK, V2 = [disks.V1_COUNTERS], ["cgroup.controllers", "memory.max", "io.max", "io.stat"]


@pytest.fixture
def hierarchy(tmp_path, monkeypatch):
    """Makes a parent whose new child has these control files. Like a cgroup, the child can be removed with them."""
    monkeypatch.setattr(cgroups.tempfile, "mkdtemp", lambda dir, **_: dir / "child")
    monkeypatch.setattr(cgroups.pathlib.Path, "rmdir", lambda _: None)

    def make(name, files):
        (tmp_path / name / "child").mkdir(parents=True)
        for file in files:
            (tmp_path / name / "child" / file).touch()
        return tmp_path / name

    return make


def disk(parent, requests=3000, rate=125_000_000):
    return disks.CloudDisk(parent, "8:0", requests, rate)


@pytest.mark.parametrize("name", ["memory.max", "memory.limit_in_bytes"])
def test_a_process_joins_each_cgroup_before_the_program_starts(hierarchy, name):
    memory, blkio = hierarchy("memory", [name]), hierarchy("blkio", V1_DISK)
    groups = cgroups.ControlGroups([cgroups.MemoryLimit(memory, 123), disk(blkio)])
    command = groups.wrap(["cat", memory / "child/cgroup.procs", blkio / "child/cgroup.procs", memory / "child" / name])
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout.read() == f"{process.pid}\n{process.pid}\n123"


def test_version_1_limits_both_directions(hierarchy):
    parent = hierarchy("blkio", V1_DISK)
    cgroups.ControlGroups([disk(parent)])
    limits = {path.name.split(".")[-1]: path.read_text() for path in parent.glob("child/*_device")}
    assert limits == {
        "read_iops_device": "8:0 3000",
        "write_iops_device": "8:0 3000",
        "read_bps_device": "8:0 125000000",
        "write_bps_device": "8:0 125000000",
    }


def test_version_2_has_both_limits_in_one_cgroup(hierarchy):
    parent = hierarchy("unified", V2)
    assert len(cgroups.ControlGroups([cgroups.MemoryLimit(parent, 123), disk(parent, rate=0)]).paths) == 1
    assert (parent / "child/io.max").read_text() == "8:0 riops=3000 wiops=3000 rbps=max wbps=max"


def test_two_cgroups_of_version_2_are_rejected(hierarchy):
    with pytest.raises(Failed, match="pass the same one"):
        cgroups.ControlGroups([cgroups.MemoryLimit(hierarchy("one", V2), 123), disk(hierarchy("two", V2))])


@pytest.mark.parametrize(("controller", "limit"), [("memory", lambda parent: cgroups.MemoryLimit(parent, 1)), ("io", disk)])
def test_a_directory_without_the_controller_is_rejected(tmp_path, controller, limit):
    with pytest.raises(Failed, match=f"no {controller} controller"):
        cgroups.ControlGroups([limit(tmp_path)])
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize(
    ("files", "counters", "expected"),
    [
        (V1_DISK, "18:0 Read 5\n8:0 Read 42\n8:0 Write 7\nTotal 54\n", 42),
        (V2, "8:16 rbytes=1 wbytes=2 rios=3 wios=4\n8:0 rbytes=9 wbytes=8 rios=42 wios=7\n", 42),
        (V2, "", 0),
    ],
)
def test_only_reads_of_the_measured_device_count(hierarchy, files, counters, expected):
    limit = disk(hierarchy("parent", files))
    (limit.parent / "child" / files[-1]).write_text(counters)
    assert limit.read_requests(cgroups.ControlGroups([limit])) == expected


def test_a_partition_stands_for_its_disk(tmp_path, monkeypatch):
    (tmp_path / "sda/sda1").mkdir(parents=True)
    (tmp_path / "sda/sda1/partition").touch()
    (tmp_path / "sda/dev").write_text("8:0\n")
    monkeypatch.setattr(disks, "BLOCK_DEVICES", tmp_path)
    with pytest.raises(Failed, match="not directly on a block device"):
        disks.device_of(tmp_path)
    number = tmp_path.stat().st_dev
    (tmp_path / f"{disks.os.major(number)}:{disks.os.minor(number)}").symlink_to("sda/sda1")
    assert disks.device_of(tmp_path) == "8:0"


def test_a_limit_that_does_not_hold_is_rejected(hierarchy, tmp_path, monkeypatch):
    monkeypatch.setattr(disks, "dd_seconds", lambda *_: 0.5)
    with pytest.raises(Failed, match=r"125 MB/s .* does not hold: dd wrote 250 MB/s"):
        disk(hierarchy("blkio", V1_DISK)).verify(tmp_path)


@pytest.mark.parametrize(("files", "favours_kafka"), [(V1_DISK, True), (V2, False)])
def test_the_report_has_the_limit_and_its_caveats(hierarchy, tmp_path, monkeypatch, files, favours_kafka):
    monkeypatch.setattr(disks, "dd_seconds", lambda *_: 1)
    report = table.render({"disk_limit": disk(hierarchy("parent", files)).verify(tmp_path)}, [], [])
    assert "3,000 requests/s and 125 MB/s" in report and "limited separately" in report and "read 3,000 requests/s" in report
    assert ("favours Kafka" in report) == favours_kafka


def test_a_disk_setting_needs_the_cloud_disk(capsys):
    assert cli.parse(["--cloud-disk", "--set", "disk_bytes_per_second=0"]).disk_cgroup == disks.V1_ROOT
    with pytest.raises(SystemExit):
        cli.parse(["--set", "disk_bytes_per_second=1e6"])
    assert "needs --cloud-disk" in capsys.readouterr().err
