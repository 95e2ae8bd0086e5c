"""Seeded random sequences of requests on one topic. No choice depends on a response, so both brokers get the same sequence."""

import os
import random
from collections.abc import Callable

from group_cases import adding_fields, begin, commit_fields, committed_fields, wait_for_markers
from record_cases import deletion_fields, fetch_fields, offsets_fields, produce_fields
from record_sets import GZIP, LZ4, NO_PRODUCER, NONE, SNAPPY, START, Record, batch
from transcript import Client

SEEDS = range(int(os.environ.get("CHRONIK_DIFFERENTIAL_SEEDS", 8)))
STEPS = 150


class Sequence:
    def __init__(self, c: Client, seed: int) -> None:
        self.c, self.random, self.title = c, random.Random(seed), ""
        self.topic, self.group = c.topic(), c.name()
        self.idempotent = c.succeed("InitProducerId", transactional_id=None)["producer_id"]
        self.last: tuple[int, list[Record]] | None = None
        self.transactional = [begin(c), begin(c)]
        self.sequences = [0, 0]
        self.is_open = [False, False]
        self.end = 0

    def ask(self, api: str, fields: dict[str, object], first: int = 0, last: int = 99) -> dict[str, object]:
        version = self.random.choice([version for version in self.c.versions(api, first) if version <= last])
        return self.c.ask(self.title, api, version, **fields)

    def records(self) -> list[Record]:
        count = self.random.randint(1, 4)
        self.end += count
        return [(self.random.randbytes(2), bytes(self.random.randrange(90)), self.random.randrange(1000)) for _ in range(count)]

    def offset(self) -> int:
        return self.random.randint(0, self.end + 1)

    def produce(self) -> None:
        records = batch(self.records(), self.random.choice((NONE, GZIP, SNAPPY, LZ4)), NO_PRODUCER)
        self.ask("Produce", produce_fields(self.c, self.topic, records))

    def produce_idempotently(self) -> None:
        """Sends the next batch, the last one again, or one behind a gap."""
        choice = self.random.choice(("next", "next", "again", "gap")) if self.last else "next"
        sequence, records = self.last or (0, [])
        if choice == "next":
            sequence, records = self.last = sequence + len(records), self.records()
        elif choice == "gap":
            sequence += 99
        self.ask("Produce", produce_fields(self.c, self.topic, batch(records, NONE, (self.idempotent, 0, sequence))))

    def produce_in_transaction(self) -> None:
        which = self.random.randrange(2)
        producer, records = self.transactional[which], self.records()
        self.ask("AddPartitionsToTxn", adding_fields(producer, self.topic, [0]))
        data = batch(records, NONE, (producer["producer_id"], producer["producer_epoch"], self.sequences[which]), True)
        self.ask("Produce", produce_fields(self.c, self.topic, data, transactional_id=producer["transactional_id"]), last=11)
        self.sequences[which] += len(records)
        self.is_open[which] = True

    def commit_in_transaction(self) -> None:
        producer = self.transactional[0]
        self.ask("AddOffsetsToTxn", producer | {"group_id": self.group})
        self.ask("TxnOffsetCommit", commit_fields(self.group, self.topic, self.offset()) | producer, last=4)
        self.is_open[0] = True

    def end_transaction(self) -> None:
        which = self.random.randrange(2)
        producer = self.transactional[which]
        if not self.is_open[which]:
            return
        if self.random.random() < 0.2:
            fields = {"transactional_id": producer["transactional_id"], "transaction_timeout_ms": 600_000}
            producer["producer_epoch"] = self.ask("InitProducerId", fields)["producer_epoch"]
            self.sequences[which] = 0
        else:
            self.ask("EndTxn", producer | {"committed": self.random.random() < 0.6}, last=4)
        self.is_open[which] = False
        self.end += 1
        wait_for_markers(self.c, producer)

    def fetch(self) -> None:
        limit = {"partition_max_bytes": self.random.choice((1, 1 << 20))}
        self.ask("Fetch", fetch_fields(self.c, self.topic, self.offset(), limit, isolation_level=self.random.randrange(2)))

    def list_offsets(self) -> None:
        timestamp = self.random.choice((-1, -2, START + self.random.randrange(1100)))
        self.ask("ListOffsets", offsets_fields(self.topic, timestamp, isolation_level=self.random.randrange(2)))

    def commit(self) -> None:
        self.ask("OffsetCommit", commit_fields(self.group, self.topic, self.offset()))

    def fetch_committed(self) -> None:
        self.ask("OffsetFetch", committed_fields(self.group, self.topic, require_stable=self.random.random() < 0.5))

    def delete(self) -> None:
        self.ask("DeleteRecords", deletion_fields(self.topic, self.offset() // 2))

    def run(self) -> None:
        weights = {self.produce: 2, self.produce_idempotently: 2, self.produce_in_transaction: 3, self.commit_in_transaction: 1}
        weights |= {self.end_transaction: 3, self.fetch: 6, self.list_offsets: 4, self.commit: 1, self.fetch_committed: 2}
        weights |= {self.delete: 1}
        for step in range(STEPS):
            self.title = f"step {step}"
            self.random.choices(list(weights), list(weights.values()))[0]()


def sequence(seed: int) -> Callable[[Client], None]:
    def run(c: Client) -> None:
        # The versions that Kafka 4 removed are too few to make a sequence of.
        if c.versions("Fetch"):
            Sequence(c, seed).run()

    run.__name__ = f"random{seed}"
    return run


CASES = [sequence(seed) for seed in SEEDS]
