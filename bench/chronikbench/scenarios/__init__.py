"""What is measured, in the order of the table. Each scenario is a list of cases; what loads a cluster finds it warm."""

from chronikbench.scenarios import active, aged, aged_node, archive, backlog, catch_up, compaction, compression, deletion, failover, floor, groups, idle, latency, moves, page, replay, resting, rounds, shares, silence, size, soak, startup, tail, throughput, transactions, transfer_floor

SCENARIOS = {
    "floor": floor.CASES + transfer_floor.CASES,
    "startup": startup.CASES,
    "failover": failover.CASES,
    "silence": silence.CASES,
    "moves": moves.CASES,
    "idle": idle.CASES,
    "resting": resting.CASES,
    "rounds": rounds.CASES,
    "compression": compression.CASES,
    "record-sizes": throughput.RECORD_SIZES,
    "partitions": throughput.PARTITIONS,
    "producers": throughput.PRODUCERS,
    "active": active.CASES,
    "latency": latency.CASES,
    "tail": tail.CASES,
    "catch-up": catch_up.CASES,
    "replay": replay.CASES,
    "aged": aged.CASES,
    "deletion": deletion.CASES,
    "compaction": compaction.CASES,
    "backlog": backlog.CASES,
    "archive": archive.CASES,
    "transactions": transactions.CASES,
    "groups": groups.CASES,
    "shares": shares.CASES,
    "page": page.CASES,
    "size": size.CASES,
    "aged-node": aged_node.CASES,
    "soak": soak.CASES,
}
# What docs/reference/performance.md says; the others are everything else, of which `page` is an extract.
OF_THE_PAGE = ("floor", "startup", "failover", "page")
ALL = tuple(name for name in SCENARIOS if name not in ("page", "size", "aged-node", "soak"))
