"""Marks for the variants of a parametrized test."""

from collections.abc import Collection

import pytest


def slow_except(values: Collection[str], *kept: str) -> list[object]:
    """Returns the values as parameters, of which CI runs only the kept ones."""
    assert set(kept) <= set(values), f"{kept} are not all among {list(values)}"
    return [value if value in kept else pytest.param(value, marks=pytest.mark.slow) for value in values]
