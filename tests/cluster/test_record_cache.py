"""Which reads make a node keep new records in memory."""

import checker
import wire
from cluster import Cluster
from test_metrics import value
from usage import Usage

BATCH_BYTES = 1_000_000
BATCHES = 200


def test_records_stay_in_memory_for_a_lagging_consumer_but_not_after_the_nodes_own_reads():
    batch = wire.record_batch([b"x" * BATCH_BYTES])
    with Cluster(1, settings={"leader_cache_bytes": 0}) as cluster:
        (node,) = cluster.nodes
        checker.create(cluster, "orders", replication=1)
        with wire.Connection(node.address, timeout=60) as connection:

            def fraction_kept_in_memory(batches):
                before = Usage.of(node.process.pid).resident_bytes
                for _ in range(batches):
                    assert connection.produce("orders", 0, batch, timeout_ms=60_000).error == 0
                return (Usage.of(node.process.pid).resident_bytes - before) / (batches * BATCH_BYTES)

            # The newest 32 MiB are always in memory.
            fraction_kept_in_memory(50)
            # A search by timestamp reads the first batch in the same way as retention does.
            connection.list_offset("orders", 0, 1)
            assert fraction_kept_in_memory(BATCHES) < 0.5
            assert 0 < value(node, "chronik_wal_cache_bytes") <= 32 << 20
            assert connection.fetch("orders", 0, BATCHES).error == 0
            assert fraction_kept_in_memory(BATCHES) > 0.5
            cached = value(node, "chronik_wal_cache_bytes")
            assert 0.5 * BATCHES * BATCH_BYTES < cached < Usage.of(node.process.pid).resident_bytes
