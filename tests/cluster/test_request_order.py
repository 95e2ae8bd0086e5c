"""The batches of one Produce request keep their order and get their own results, whichever thread validates them."""

import struct

import checker
import wire

CORRUPT_MESSAGE, UNKNOWN_TOPIC_OR_PARTITION, INVALID_RECORD = 2, 3, 87


def test_each_batch_of_a_mixed_request_gets_its_own_result_in_order(cluster, topic):
    checker.create(cluster, topic)
    plain, gzipped = (wire.record_batch([b"order"], gzipped=gzipped) for gzipped in (False, True))
    # The partition and the records of each batch, and its error code and offset.
    cases = [
        (0, plain, 0, 0),
        (0, gzipped, 0, 1),
        (0, b"", INVALID_RECORD, -1),
        (0, plain, 0, 2),
        (1, gzipped, UNKNOWN_TOPIC_OR_PARTITION, -1),
        (0, gzipped[:-1] + b"\xff", CORRUPT_MESSAGE, -1),
        (0, gzipped, 0, 3),
        (0, plain, 0, 4),
    ]
    body = struct.pack(">hhii", -1, -1, 30_000, 1) + wire.string(topic) + struct.pack(">i", len(cases))
    body += b"".join(struct.pack(">ii", partition, len(records)) + records for partition, records, *_ in cases)
    with wire.Connection(cluster.leader(topic).address, timeout=60) as connection:
        response = connection.call(wire.PRODUCE, 3, body)

    def result():
        partition, code, offset, _append_time = response.i32(), response.i16(), response.i64(), response.i64()
        return partition, code, offset

    ((_, results),) = response.array(lambda: (response.string(), response.array(result)))
    assert results == [(partition, code, offset) for partition, _, code, offset in cases]
