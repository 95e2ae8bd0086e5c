"""Latency is measured on a disk that the benchmark itself does not disturb."""

from unittest import mock

import pytest
from chronikbench.scenarios import floor, topics


@pytest.mark.parametrize(("stalls", "samples", "remarks"), [(0, 1, 0), (2, 3, 0), (99, floor.STEADY_ATTEMPTS, 1)])
def test_a_latency_load_fills_no_memory_and_waits_for_the_disk(monkeypatch, stalls, samples, remarks):
    run, cluster = mock.Mock(), mock.Mock()
    cluster.usage().cpu_seconds = 0
    flushes = mock.Mock(side_effect=[[0.001, 0.1]] * stalls + [[0.001]])
    monkeypatch.setattr(floor, "flush_times", flushes)
    monkeypatch.setattr(topics, "calls", mock.Mock())
    monkeypatch.setattr(topics, "REST_SECONDS", 0.001)
    topics.make(run, cluster, "load", 1, for_latency=True)
    assert (flushes.call_count, run.remark.call_count, run.fill_page_cache.call_count) == (samples, remarks, 0)
    run.bench.filler.release.assert_called_once()
    topics.make(run, cluster, "load", 1)
    assert (flushes.call_count, run.fill_page_cache.call_count) == (samples, 1)
