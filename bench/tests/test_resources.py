"""Trends, CPU time by thread, the page cache filler, and settings from the command line."""

import os
from types import SimpleNamespace

import pytest
from chronikbench import cli, memory, threads, trends
from chronikbench.scenarios import soak
from chronikbench.threads import Thread


@pytest.mark.parametrize(
    ("samples", "inactive", "verdict"),
    [
        ([1, 50, 90, 100, 120, 80, 100, 900, 80], [], "flat"),
        (list(range(100, 127, 3)), [], "NOT FLAT: memory"),
        ([100] * 8, [], "unknown"),
        ([100] * 8 + [0], [], "unknown"),
        ([100] * 9, ["tiering"], "unknown, because these did too little: tiering"),
    ],
)
def test_the_soak_judges_each_node_after_the_warm_up(samples, inactive, verdict):
    remarks = []
    run = SimpleNamespace(label="soak", system="chronik", remark=remarks.append)
    soak.judge(run, {"memory": [[1000] * len(samples), samples]}, inactive)
    assert remarks[-1] == f"soak, chronik: verdict: {verdict}"


def test_a_slope_has_its_standard_error():
    assert trends.slope([1, 2, 3], [12, 14, 16]) == pytest.approx((2, 0))
    assert trends.slope([1, 2, 3], [0, 3, 0]) == pytest.approx((0, 3**0.5))


def test_threads_of_one_name_count_separately():
    before = {"1": Thread("worker", 5), "2": Thread("ended", 9)}
    after = {"1": Thread("worker", 6), "3": Thread("worker", 4), "4": Thread("idle", 0.02)}
    assert threads.describe(threads.between(before, after), 2) == "worker 2.00, worker 0.50, others 0.01"
    assert threads.of_process(os.getpid())[str(os.getpid())].cpu_seconds > 0


def test_the_filler_adds_new_pages_and_takes_no_disk_space(tmp_path):
    filler = memory.PageCacheFiller(tmp_path)
    filler.fill(4096)
    filler.fill(4096)
    status = os.fstat(filler.file)
    assert (status.st_size, status.st_blocks, status.st_nlink) == (8192, 0, 0)


def test_settings_come_from_the_command_line():
    assert cli.parse(["--set", "size_bytes=3e9", "--set", "soak_seconds=.5"]).set == [("size_bytes", 3e9), ("soak_seconds", 0.5)]


@pytest.mark.parametrize("text", ["name=1", "size_bytes=much", "size_bytes=-1", "soak_seconds=nan", "node_memory_bytes=1e9"])
def test_a_bad_setting_is_named(text, capsys):
    with pytest.raises(SystemExit):
        cli.parse(["--set", text])
    assert text.partition("=")[0] in capsys.readouterr().err.splitlines()[-1]
