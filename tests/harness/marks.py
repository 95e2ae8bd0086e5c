"""Marks for the errors that a test causes, and for the variants of a parametrized test."""

from collections.abc import Collection

import pytest

_FAILED_REPLICA = ("this replica (cannot start|has stopped|is damaged)", "cannot remove a replica", "cannot load a coordinator")

damages_files = pytest.mark.logs_errors("ERROR WAL", "has lost acknowledged writes", "is replaced: ", *_FAILED_REPLICA)
fails_writes = pytest.mark.logs_errors("ERROR WAL", "closing the WAL", "cannot write pending history entries", *_FAILED_REPLICA)
forges_entries = pytest.mark.logs_errors("a majority has a different copy", "ERROR WAL")
restores_old_disks = pytest.mark.logs_errors("has lost acknowledged writes", "acknowledged writes are lost")
# Versions up to 2.5 log errors during normal operation.
runs_a_release = pytest.mark.logs_errors("")


def slow_except(values: Collection[str], *kept: str) -> list[object]:
    """Returns the values as parameters, of which CI runs only the kept ones."""
    assert set(kept) <= set(values), f"{kept} are not all among {list(values)}"
    return [value if value in kept else pytest.param(value, marks=pytest.mark.slow) for value in values]
