"""Produce latency while the nodes free the space of another topic."""

import concurrent.futures
import time
from typing import Any

from chronikbench import calls
from chronikbench.load import franz
from chronikbench.results import Case, Metric
from chronikbench.scenarios import compaction, costs, page, topics

OLD_BYTES = 1_000_000_000
OLD_LOAD, LOAD = franz.Load(1000, keyed=True), franz.Load(10, rate=1000)
SECONDS = 15
WRITTEN = Metric("written by all nodes", "MB")
LEFT = Metric("disk use of all nodes afterwards", "MB")


def deletion(run: Any) -> dict[str, float]:
    with run.fresh_cluster() as cluster, concurrent.futures.ThreadPoolExecutor(1) as pool:
        topics.make(run, cluster, "old", OLD_LOAD.partitions)
        franz.fill(cluster, "old", OLD_LOAD, OLD_BYTES)
        topics.make(run, cluster, "new", LOAD.partitions, for_latency=True)
        with costs.spending(cluster) as spent:
            producing = pool.submit(franz.produce, cluster, "new", LOAD, SECONDS, page.CONNECTING_SECONDS)
            time.sleep(2 * page.CONNECTING_SECONDS)
            calls.delete_topic(cluster, "old")
            done = producing.result()
        calls.verify_arrived(cluster, "new", done.records)
        written, left = spent.usage.written_bytes, compaction.on_disk(cluster)
    return {page.P50.name: done.p50_ms, page.P99.name: done.p99_ms, WRITTEN.name: written / 1e6, LEFT.name: left / 1e6}


CASES = [Case("deletion", "1,000 records/s", (page.P50, page.P99, WRITTEN, LEFT), deletion, only_chronik=True)]
