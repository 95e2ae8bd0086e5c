"""Times every command, admin route and Kafka API on a cluster, and on one of ten times its size.

`stage` builds a cluster. `commands`, `routes` and `apis` read the product's tables and have the cases. `cases` compares a table
with its cases and measures one, and `report` prints the results.
"""

import sys

from chronikbench.paths import TESTS

# The differential tests encode every version of every Kafka API.
sys.path.append(str(TESTS / "differential"))
