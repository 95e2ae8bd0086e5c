"""How long records take to reach a slow object store while thousands of partitions get a few each, and how many requests.

CHRONIK_LAG_PARTITIONS sets the number of partitions. Half-way through, the nodes' date jumps by a quarter of an hour, so that the
stretches of all partitions are due at once.
"""

import collections
import json
import os
import re
import struct
import subprocess
import time

import checker
import cluster as clusters
import pytest
import s3
from confluent_kafka import Producer
from waiting import until

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1200)]

PARTITIONS = int(os.environ.get("CHRONIK_LAG_PARTITIONS", 1000))
SECONDS_BETWEEN_RECORDS = 30
# Adds the number of seconds in the file AHEAD to the date of a process.
LIBRARY = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
static int (*next)(clockid_t, struct timespec *);
static const volatile long long *seconds;
__attribute__((constructor)) static void load(void) {
    next = dlsym(RTLD_NEXT, "clock_gettime");
    seconds = mmap(NULL, sizeof *seconds, PROT_READ, MAP_SHARED, open(getenv("AHEAD"), O_RDONLY), 0);
}
int clock_gettime(clockid_t clock, struct timespec *now) {
    if (!next) load();
    int result = next(clock, now);
    if (clock == CLOCK_REALTIME) now->tv_sec += *seconds;
    return result;
}
"""


def requests(cluster):
    counts = collections.Counter()
    for node in cluster.nodes:
        for operation, count in re.findall(r'object_store_requests_total\{operation="(\w+)"\} (\d+)', node.admin("/metrics")):
            counts[operation] += int(count)
    return counts


def arrivals(store, topic_id):
    """When each partition and offset first was in the store."""
    first = {}
    for name, (body, written) in sorted(store.objects.copy().items(), key=lambda entry: entry[1][1]):
        if "/tail/" in name or "/log/" in name:
            (length,) = struct.unpack("<I", body[-16:-12])
            for run in json.loads(body[-16 - length : -16])["runs"]:
                for offset in range(run["first"], run["end"]) if run["bytes"] and run["topic"] == topic_id else ():
                    first.setdefault((run["partition"], offset), written)
    return first


def test_no_record_waits_ten_seconds_for_a_store_with_50_ms_of_latency(tmp_path, monkeypatch):
    library, ahead = tmp_path / "date.so", tmp_path / "ahead"
    subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", "-o", library, "-"], input=LIBRARY, text=True, check=True)
    ahead.write_bytes(bytes(8))
    with s3.Store() as store:
        store.latency = 0.05
        monkeypatch.setenv("AHEAD", str(ahead))
        monkeypatch.setenv("LD_PRELOAD", str(library))
        with clusters.Cluster(3, settings=clusters.merged(clusters.UNHURRIED, store.settings), threads=1) as cluster:
            monkeypatch.delenv("LD_PRELOAD")
            checker.create(cluster, "trickle", PARTITIONS)
            described = json.loads(cluster.nodes[0].ctl("topic", "describe", "trickle", "-o", "json").stdout)
            topic_id = described["topic_id"]
            producer, acknowledged = Producer({"bootstrap.servers": cluster.bootstrap}), {}

            def note(error, message):
                assert error is None, error
                acknowledged[message.partition(), message.offset()] = time.time()

            def write_to_all():
                began = time.monotonic()
                for partition in range(PARTITIONS):
                    producer.produce("trickle", bytes(100), partition=partition, on_delivery=note)
                    while (left := began + SECONDS_BETWEEN_RECORDS * partition / PARTITIONS - time.monotonic()) > 0:
                        producer.poll(left)

            def wait_archived():
                assert producer.flush(60) == 0
                until(
                    lambda: acknowledged.keys() <= arrivals(store, topic_id).keys(), "all records are in the store", 120, pause=2
                )

            # Each partition is listed when it gets its first record.
            write_to_all()
            wait_archived()
            before, began = requests(cluster), time.monotonic()
            write_to_all()
            steady, seconds = requests(cluster) - before, time.monotonic() - began
            with open(ahead, "r+b") as file:
                file.write(struct.pack("=q", 900))
            write_to_all()
            write_to_all()
            wait_archived()
            arrived = arrivals(store, topic_id)
    lags = sorted(arrived[record] - at for record, at in acknowledged.items())
    stretches = sum(f"/log/{topic_id}/" in name for name in store.objects)
    hourly = {operation: round(count * 3600 / seconds) for operation, count in steady.items()}
    print(f"{PARTITIONS} partitions: lag median {lags[len(lags) // 2]:.1f} s, maximum {lags[-1]:.1f} s; {stretches} stretches")
    print(f"requests per hour besides stretches: {hourly}")
    assert stretches > PARTITIONS // 2
    assert lags[-1] < 10
