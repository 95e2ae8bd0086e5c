"""The aged estate: its shape, its producer, and the wait for background work."""

import struct
from types import SimpleNamespace

import pytest
from chronikbench import table
from chronikbench.load import franz, trickle
from chronikbench.scenarios import aged
from usage import Usage
from waiting import Failed


def response(*errors):
    results = b"".join(struct.pack(">ihqq", partition, error, 0, -1) for partition, error in errors)
    return struct.pack(">ii", 0, 1) + trickle.wire.string("t") + struct.pack(">i", len(errors)) + results + bytes(4)


def test_the_estate_has_its_partitions_and_skewed_sizes():
    topics = aged.estate_topics(1000)
    assert sum(topic.partitions for topic in topics.values()) == 1000
    assert len({topic.retention_ms for topic in topics.values()}) == 3
    busy, quiet = (len(topics[name].rounds_of(0, 1000)) * topics[name].batch_bytes for name in ("busy-week", "quiet-week"))
    assert busy > 100 * quiet


@pytest.mark.parametrize(("partitions", "period"), [(7, 1), (7, 5), (3, 25)])
def test_the_expected_offsets_follow_the_schedule(partitions, period):
    topic, rounds = trickle.Topic("t", partitions, 100, period), 53
    for partition in range(partitions):
        assert list(topic.rounds_of(partition, rounds)) == [number for number in range(rounds) if partition in topic.due(number)]
    assert trickle.total_bytes([topic], rounds) == 170 * sum(len(topic.due(number)) for number in range(rounds))


def test_only_a_batch_that_missed_its_leader_is_sent_again(monkeypatch):
    leaders, sent = iter([(1, 1), (1, 2)]), []
    responses = {1: response((0, 0), (1, trickle.wire.NOT_LEADER_OR_FOLLOWER)), 2: response((1, 0))}

    def connection(node, _timeout):
        return SimpleNamespace(send_frame=lambda frame: sent.append((node, frame)), receive_frame=lambda: responses[node])

    def metadata(*_):
        return SimpleNamespace(partitions=[SimpleNamespace(leader=leader) for leader in next(leaders)])

    monkeypatch.setattr(trickle.wire, "Connection", connection)
    monkeypatch.setattr(trickle.calls, "metadata", metadata)
    cluster = SimpleNamespace(nodes=[SimpleNamespace(id=node, address=node) for node in responses])
    trickle.Producer(cluster).produce({"t": (b"batch", [0, 1])})
    assert sent[1:] == [(2, trickle.encode({"t": (b"batch", [1])}))]


def test_another_error_fails_the_load():
    with pytest.raises(Failed, match=r"t-4 .* error 7"):
        trickle.misdirected(response((4, trickle.wire.REQUEST_TIMED_OUT)))


def test_the_wait_ends_only_without_backlog_and_disk_traffic(monkeypatch):
    # Pairs for the two ends of each period: a backlog, one that appears, reads, writes, and rest.
    backlogs = iter([9, 0, 0, 9, 0, 0, 0, 0, 0, 0])
    usages = iter([*[Usage()] * 5, Usage(read_bytes=10**7), Usage(), Usage(written_bytes=10**7), Usage(), Usage()])
    monkeypatch.setattr(aged, "REST_SECONDS", 0)
    monkeypatch.setattr(aged, "total", lambda *_: next(backlogs))
    aged.wait_at_rest(SimpleNamespace(must_run=lambda: None, usage=lambda: next(usages)), 10)
    assert not list(backlogs)


def test_a_backlog_that_stays_is_reported(monkeypatch):
    monkeypatch.setattr(aged, "REST_SECONDS", 0)
    monkeypatch.setattr(aged, "total", lambda *_: 5000)
    with pytest.raises(Failed, match="5,000 bytes are unsorted"):
        aged.wait_at_rest(SimpleNamespace(must_run=lambda: None, usage=Usage), 0)


@pytest.mark.parametrize("certificate", [None, "ca.pem"])
def test_the_load_uses_tls_if_the_cluster_has_a_certificate(certificate):
    command = franz.command(SimpleNamespace(bootstrap="b", certificate=certificate), "t", {})
    assert [flag for flag in command if flag.startswith("-ca-file")] == (["-ca-file=ca.pem"] if certificate else [])


def test_a_variant_is_compared_if_plain_chronik_did_not_run():
    measured = {"chronik-threads": 15, "kafka": 5}
    row = {"round": 1, "scenario": "aged", "case": "c", "metric": aged.OF_READ[1], "error": None}
    values = [row | {"system": system, "value": value} for system, value in measured.items()]
    report = table.render({"systems": dict.fromkeys(measured, "")}, values, [])
    assert "chronik-threads ÷ kafka" in report and "| 3.00 | ≤ 2 × kafka: MISSED |" in report  # noqa: RUF001
