"""What docs/reference/performance.md says in numbers, from the results of `bench/run --page`: medians in the page, every round beside it.

Pure but for `write`. The page says no other number of these, so that none can be left behind.
"""

import re
import shlex
import statistics

from chronikbench import table
from chronikbench.paths import REPOSITORY
from chronikbench.scenarios import costs, failover, floor, flush_probe, page, startup

from waiting import Failed

PAGE = REPOSITORY / "docs" / "reference" / "performance.md"
ROUNDS = REPOSITORY / "bench" / "measured.md"
BEGIN, END = "<!-- Written by bench/run --publish, -->\n", "<!-- until here. -->\n"

MOST_BUSY_CORES = 0.2
# How much faster Kafka may be in the last round than in the first, over all unthrottled loads.
MOST_GAIN = 1.1
# The factor by which a system's throughput usually differs between its rounds.
NOISE = 1.17

(START,), (KILL,) = startup.CASES, failover.CASES
PACED, READING, KEYED = page.AT_RATE.name, page.READING.name, page.PRODUCING[-1].name
CPU, ESTIMATE = "CPU s/GB", "Estimated limit of the busiest thread, MB/s"
# (case, metric): what the page calls it
ROWS = {
    **{
        (case.name, metric.name): what
        for case in page.PRODUCING
        for metric, what in ((page.THROUGHPUT, f"**{case.name}**, MB/s"), (page.CPU, CPU), (costs.THREAD_LIMIT, ESTIMATE))
    },
    (KEYED, page.MEMORY.name): "Memory of all nodes, MB",
    (KEYED, "disk bytes per byte and replica"): "Bytes written per byte and replica",
    (PACED, page.P99.name): f"**{PACED}**, p99 in ms",
    (PACED, flush_probe.P99.name): "p99 of a flush beside it, in ms",
    (PACED, page.P50.name): "p50 in ms",
    (PACED, page.CPU.name): CPU,
    (PACED, page.PACED_DISK.name): "Bytes written per byte and replica",
    (page.AFTER_LOAD.name, page.P99.name): "From 4 producers, just after heavy load, p99 in ms",
    (READING, page.RECENT.name): f"**{READING}**, just written, MB/s",
    (READING, page.RECENT_CPU.name): CPU,
    (READING, page.CACHED.name): "Older records, from the page cache, MB/s",
    (READING, "CPU per GB consumed"): CPU,
    (READING, page.UNCACHED.name): "From the disk, MB/s",
    (READING, page.UNCACHED_CPU.name): CPU,
    (READING, page.READ_PER_BYTE.name): "Bytes read from the disk per byte",
    (page.SINGLE.name, page.READ_RATE.name): f"**{page.SINGLE.name}**, MB/s",
    (page.SINGLE.name, page.READ_CPU.name): CPU,
    (page.WIDE_SINGLE.name, page.READ_RATE.name): "With 30 partitions, MB/s",
    (page.WIDE_SINGLE.name, page.READ_CPU.name): CPU,
    (page.REPLAY.name, page.UNCACHED.name): f"**{page.REPLAY.name}**, from the disk, MB/s",
    (page.REPLAY.name, page.UNCACHED_CPU.name): CPU,
    (page.REPLAY.name, page.CACHED.name): "From the page cache, MB/s",
    (page.REPLAY.name, page.CACHED_CPU.name): CPU,
    (page.NEW_CONSUMER.name, page.READ_RATE.name): f"**{page.NEW_CONSUMER.name}**, MB/s",
    (page.NEW_CONSUMER.name, page.READ_CPU.name): CPU,
    (page.TAIL.name, page.TAIL_CPU.name): f"**{page.TAIL.name}**, CPU s/GB consumed",
    (page.TAIL.name, page.END_TO_END.name): "End to end p99 in ms",
    (page.WAITING_TAIL.name, page.TAIL_CPU.name): f"With `fetch.min.bytes` of {page.FETCH_MIN_BYTES:,}, CPU s/GB consumed",
    (KILL.name, "worst partition"): "**Failover** of all partitions after `kill -9`, s",
    (START.name, "until acks=all is accepted"): "**Start** of three empty nodes, until the first record, s",
    (START.name, "memory of all nodes"): "Memory of all nodes, MB",
}
# The rows of the table that compares builds.
CPU_ROWS = {
    **{(case.name, page.CPU.name): case.name for case in (*page.PRODUCING, page.AT_RATE)},
    (READING, page.RECENT_CPU.name): "Reading recent records",
    (READING, page.CACHED_CPU.name): "Older records, from the page cache",
    (READING, page.UNCACHED_CPU.name): "Older records, from the disk",
    (page.SINGLE.name, page.READ_CPU.name): "Single-record batches",
    (page.REPLAY.name, page.UNCACHED_CPU.name): f"{page.REPLAY.name}, from the disk",
    (page.TAIL.name, page.TAIL_CPU.name): page.TAIL.name,
    (page.WAITING_TAIL.name, page.TAIL_CPU.name): "The same with `fetch.min.bytes`",
}


def block(header, values):
    """The part of the page that has the numbers."""
    rows = {(rounds[0]["case"], rounds[0]["metric"].name): rounds for rounds in table.in_rows(values)}
    check(header, rows)
    other_builds = header.get("other_builds", [])
    encrypted = [name for name in header["systems"] if name.endswith("-tls")]
    plain = [name for name in header["systems"] if name not in (*encrypted, *other_builds)]
    lines = comparison("", rows, plain, "kafka")
    if "kafka-tls" in header["systems"]:
        lines += ["", *comparison("With TLS", rows, encrypted, "kafka-tls")]
    if other_builds:
        lines += ["", *comparison_of_builds(rows, [*other_builds, "chronik-threads"])]
    notes = share_of_disk(rows, layouts_of(plain)) + [header[limit] for limit in ("memory", "disk_limit") if limit in header]
    return "\n".join([*lines, "", *notes, source(header, values)]) + "\n"


def layouts_of(systems):
    return [name for name in systems if name.startswith(table.SUBJECT)]


def comparison(title, rows, systems, kafka):
    """The table of these systems, with the rows that this Kafka has run."""
    columns = [*systems, *(f"{name} ÷ {kafka}" for name in layouts_of(systems))]
    lines = [table.row([title, *columns]), table.row(["---", *["---:"] * len(columns)])]
    measured = [key for key in ROWS if any(value["system"] == kafka for value in rows[key])]
    return lines + [row(ROWS[key], rows[key], systems, kafka) for key in measured]


def comparison_of_builds(rows, builds):
    """The table of each build's CPU time as a share of Kafka's."""
    lines = [table.row(["CPU time per GB ÷ kafka", *builds]), table.row(["---", *["---:"] * len(builds)])]
    return lines + [table.row([what, *median_ratios(rows[key], builds, "kafka")]) for key, what in CPU_ROWS.items()]


def check(header, rows):
    """Failed if the results would mislead."""
    if header.get("is_cold", True):
        raise Failed("they were measured with --cold, beside a Kafka whose JIT compiler was still at work")
    if missing := [f"{case}: {metric}" for case, metric in ROWS if (case, metric) not in rows]:
        raise Failed(f"these are not the results of bench/run --page; they lack {'; '.join(missing)}")
    if header["busy_cores"] > MOST_BUSY_CORES:
        raise Failed(f"{header['busy_cores']:.1f} cores were busy at the start; measure again on an idle machine")
    gains = []
    for case in page.PRODUCING:
        values = rows[case.name, page.THROUGHPUT.name]
        rates = [value["value"] for value in values if value["system"] == "kafka" and value["value"]]
        gains += [rates[-1] / rates[0]] if len(rates) > 1 else []
    if not gains:
        raise Failed("it takes two rounds of Kafka to tell whether it was warm; measure again with three")
    if (gain := statistics.geometric_mean(gains)) > MOST_GAIN:
        raise Failed(f"Kafka was still getting faster, by {gain - 1:.0%} from the first round to the last; measure again")


def row(what, rounds, systems, kafka):
    cells = [cell([value for value in rounds if value["system"] == name]) for name in systems]
    return table.row([what, *cells, *(ratio_cell(rounds, name, kafka) for name in layouts_of(systems))])


def ratio_cell(rounds, system, kafka):
    """The median and the range of the rounds' ratios, and whether the difference is within the noise."""
    ratios = table.ratios(rounds, kafka, system)
    if not ratios:
        return ""
    ours, theirs = ([it["value"] for it in rounds if it["system"] == name and it["error"] is None] for name in (system, kafka))
    overlap = min(ours) <= max(theirs) and min(theirs) <= max(ours)
    is_level = overlap or any(1 / NOISE <= ratio <= NOISE for ratio in ratios)
    median, least, greatest = map(table.figure, (statistics.median(ratios), min(ratios), max(ratios)))
    return f"{median} ({least} to {greatest}){', level' if is_level else ''}"


def median_ratios(rounds, systems, kafka):
    ratios = [table.ratios(rounds, kafka, name) for name in systems]
    return [table.figure(statistics.median(found)) if found else "" for found in ratios]


def share_of_disk(rows, layouts):
    """The lines that compare the largest batches with the `floor` scenario, if both were measured."""

    def median(key, system):
        good = [value["value"] for value in rows.get(key, ()) if value["system"] == system and value["value"]]
        return statistics.median(good) if good else None

    def line(case, writers):
        disk = median((case, "rate"), floor.SYSTEM)
        shares = ", ".join(f"{costs.REPLICAS * rate / disk:.0%} ({name})" for name, rate in rates.items() if rate and disk)
        return shares and f"{writers} {table.figure(disk)} MB/s. With 1 MB batches, the three replicas reach {shares}."

    rates = {name: median((page.PRODUCING[0].name, page.THROUGHPUT.name), name) for name in layouts}
    lines = line(floor.SEQUENTIAL, "The disk alone writes"), line(floor.FRESH_BLOCKS, "Three writers that flush every 4 MiB to fresh blocks write")
    return list(filter(None, lines))


def cell(values):
    """The median, and how often there was none."""
    good = [value["value"] for value in values if value["error"] is None]
    failed = f"failed {len(values) - len(good)} of {len(values)}" if len(good) < len(values) else ""
    return " ".join(filter(None, [table.figure(statistics.median(good)) if good else "", failed]))


def source(header, values):
    """What the numbers are of."""
    machine = header["machine"]
    counts = {max(value["round"] for value in rounds) for rounds in table.in_rows(values)}
    rounds = " or ".join(map(str, sorted(counts)))
    return (
        f"Medians of {rounds} rounds, {machine['date']}: {machine['processor']}, {machine['memory']}, Kafka {machine['kafka']}.\n"
        f"Every round, the goals and all versions: [bench/{ROUNDS.name}](../../bench/{ROUNDS.name})."
    )


def with_block(text, new):
    """The page with the new block in place of the old one."""
    begin, end = re.escape(BEGIN), re.escape(END)
    changed, count = re.subn(f"{begin}.*?{end}", lambda _: f"{BEGIN}\n{new}\n{END}", text, flags=re.S)
    if count != 1:
        raise Failed(f"{PAGE} has {count} places for the table, not one: a line {BEGIN.strip()} and a line {END.strip()}")
    return changed


def without_paths(command):
    """The command without the absolute paths of the machine that ran it."""
    return shlex.join(re.sub(r"(^|=)/.*", r"\1PATH", word) for word in shlex.split(command))


def write(header, values, remarks):
    """Rewrites both pages."""
    changed = with_block(PAGE.read_text(encoding="utf-8"), block(header, values))
    header = header | {"command": without_paths(header["command"])}
    ROUNDS.parent.mkdir(exist_ok=True)
    ROUNDS.write_text(f"# Every round\n\n{table.render(header, values, remarks)}", encoding="utf-8")
    PAGE.write_text(changed, encoding="utf-8")
