"""What all tests of real nodes share: a node's panic, unexpected error or unexpected exit fails the test, which keeps the logs."""

import os
import pathlib
import signal
import time

import pytest
from node import REPOSITORY
from watchdog import WATCHDOG, file_name

KEPT_LOGS = pathlib.Path(os.environ.get("CHRONIK_TEST_LOGS", REPOSITORY / "target" / "test-logs"))
START_TIME = time.strftime("%Y%m%d-%H%M%S")
HAS_FAILED = pytest.StashKey()
# These files take about a minute or more. They start first, so that no worker runs one while the others have finished.
LONG_FILES = {
    "test_application_diagnosis.py",
    "test_background_tasks.py",
    "test_balance.py",
    "test_clients.py",
    "test_finding_events.py",
    "test_guide.py",
    "test_kill.py",
    "test_security.py",
    "test_snapshots.py",
    "test_stored_data.py",
    "test_timelines.py",
}


def pytest_configure():
    WATCHDOG.is_enabled = True
    # Under nohup or in the background, the programs would inherit ignored signals. They do not inherit a handler.
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT):
        if signal.getsignal(number) == signal.SIG_IGN:
            signal.signal(number, lambda *_: None)


def pytest_collection_modifyitems(items):
    items.sort(key=lambda item: item.path.name not in LONG_FILES)
    for item in items:
        if item.get_closest_marker("root") and os.geteuid() != 0:
            item.add_marker(pytest.mark.skip(reason="only root can make network namespaces and boot machines"))


# The outermost wrapper, so that neither a skip nor an expected failure hides a fault.
@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item, call):
    report = yield
    expected_errors = [pattern for mark in item.iter_markers("logs_errors") for pattern in mark.args]
    faults = "\n".join(WATCHDOG.new_faults(expected_errors))
    if faults and report.failed:
        report.sections.append(("faults of nodes", faults))
    elif faults:
        report.outcome, report.longrepr = "failed", faults
        vars(report).pop("wasxfail", None)
    item.stash[HAS_FAILED] = report.failed or item.stash.get(HAS_FAILED, False)
    # Again after the teardown, which adds the logs of shells.
    if item.stash[HAS_FAILED] and (WATCHDOG.logs or WATCHDOG.pending_outputs):
        directory = KEPT_LOGS / f"{START_TIME}-{os.getpid()}-{file_name(item.nodeid)}"
        WATCHDOG.save_logs(directory)
        if report.failed:
            tails = "\n".join(f"--- {log.name}\n{log.tail()}" for log in WATCHDOG.logs)
            report.sections.append((f"logs, complete in {directory}", tails))
    if call.when == "teardown":
        WATCHDOG.release_logs()
    return report
