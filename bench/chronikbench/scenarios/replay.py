"""Produce latency while a consumer reads old records from the disk as fast as it can."""

import concurrent.futures
import statistics
from typing import Any

from chronikbench.load import franz
from chronikbench.results import Case, Metric
from chronikbench.scenarios import page, topics

LOAD = franz.Load(10, rate=1000)
RATE = Metric("replay", "MB/s", higher_is_better=True)
P50_FACTOR, P99_FACTOR = (Metric(f"{name} during the replay ÷ before", "", most=1.5) for name in ("p50", "p99"))


def replay(run: Any) -> dict[str, float]:
    with run.cluster() as cluster, concurrent.futures.ThreadPoolExecutor(1) as pool:
        for topic in ("old", "new"):
            topics.make(run, cluster, topic, LOAD.partitions, for_latency=True)
        records = franz.fill(cluster, "old", franz.Load(LOAD.partitions), run.settings.replay_bytes).records
        cluster.forget_cached_files()

        def produce() -> franz.Done:
            return franz.produce(cluster, "new", LOAD, run.settings.latency_seconds, page.CONNECTING_SECONDS)

        before, producing, rates = produce(), pool.submit(produce), []
        while not producing.done():
            # The newest records are in a broker's own cache.
            rates.append(franz.consume(cluster, "old", records // 2).megabytes_per_second)
            cluster.forget_cached_files()
        during = producing.result()
    return {
        page.P50.name: before.p50_ms,
        P50_FACTOR.name: during.p50_ms / before.p50_ms,
        P99_FACTOR.name: during.p99_ms / before.p99_ms,
        RATE.name: statistics.harmonic_mean(rates),
    }


CASES = [Case("replay", "1,000 records/s", (page.P50, P50_FACTOR, P99_FACTOR, RATE), replay)]
