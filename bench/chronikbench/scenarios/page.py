"""What the table of docs/performance.md says of a cluster with load: one size of records, one number of partitions, one rate."""

import functools

from chronikbench.results import Case
from chronikbench.scenarios import latency, throughput

RATE = 5000  # records of 1 KB a second: any of the systems takes several times as many

CASES = [
    throughput.perf_case("page", "1 KB, 10 partitions", throughput.KB, 10, goal=4),
    Case("page", f"{RATE:,} records of 1 KB a second", latency.METRICS, functools.partial(latency.at_rate, RATE)),
]
