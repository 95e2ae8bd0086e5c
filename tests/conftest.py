"""What all tests of real nodes share: a failure shows what the nodes logged."""

import os

import cluster as clusters
import pytest


def pytest_collection_modifyitems(items):
    for item in items:
        if item.get_closest_marker("root") and os.geteuid() != 0:
            item.add_marker(pytest.mark.skip(reason="only root can make network namespaces and boot machines"))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    report = yield
    if report.failed:
        for running in clusters.Cluster.living:
            report.sections.append((f"nodes in {running.directory}", running.log_tails()))
    return report
