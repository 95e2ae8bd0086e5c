"""Compares the CPU time of `chronikctl topic produce` and `topic consume` with that of kcat, on three nodes.

`values` generates the records, and `__main__` has the cases and measures them.
"""

import sys

from chronikbench.paths import TESTS

# The cluster tests have a schema registry.
sys.path.append(str(TESTS / "cluster"))
