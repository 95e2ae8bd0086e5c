"""From call chains to layers: which part of a Chronik node a sample of its processor time belongs to, and which operation.

Pure: it gets the text that `perf script` prints and gives back numbers.
"""

import collections
import re

# A sample belongs to the innermost of its calls that one of these knows, so memcpy, malloc and the kernel count as work of
# whoever called them.
LAYERS = {
    "Kafka protocol": r"chronik_kafka::|kafka_protocol::",
    "partition and log": r"chronik_(partition|log)::",
    "WAL": r"chronik_wal::",
    "openraft": r"openraft",
    "liveness": r"chronik_raft::(\w+::)?liveness::",
    "network between nodes": r"chronik_raft::(transport|wire|replica::network)::|tonic|\bh2::|hyper|prost",
    "Raft, our side": r"chronik_raft::",
    "the rest of the node": r"chronik_",
    "runtime": r"tokio|mio::|std::sys|std::thread|core::|alloc::",
}
OTHER = "unknown"
NAMES = (*LAYERS, OTHER)
KNOWN = {name: re.compile(pattern) for name, pattern in LAYERS.items()}
# A sample belongs to the first of these that is anywhere on its stack.
OPERATIONS = {
    "page faults": r"^asm_exc_page_fault",
    "disk writes": r"^ext4_(file_write_iter|sync_file)",
    "disk reads": r"^(ext4_file_read_iter|vfs_fadvise|generic_fadvise)",
    "sockets": r"^tcp_(send|recv)msg",
    "wake-ups and other kernel": r"^(do_syscall_64|entry_SYSCALL|asm_\w+)",
    "copies": r"^__mem(move|cpy|set)",
    "checksums": r"^<?(crc32c|twox_hash)",
    "TLS and codecs": r"^<?(_?aesni|ring|gcm_|ZSTD_|lz4_flex|zlib_rs)",
    "other user code": "",
}
# "    7f12ab symbol+0x12 (file)", or without the last two.
CALL = re.compile(r"^\s+[0-9a-f]+ (.*)$")


def shares(text, by_operation=False):
    """({layer or operation: share of the samples}, how many samples): of what `perf script -F comm,ip,sym` prints."""
    counted = collections.Counter(map(operation if by_operation else layer, samples(text)))
    total = counted.total()
    return {name: counted[name] / total if total else 0.0 for name in (OPERATIONS if by_operation else NAMES)}, total


def operation(calls):
    return next(name for name, pattern in OPERATIONS.items() if any(re.search(pattern, call) for call in calls))


def samples(text):
    """The calls of each sample, the innermost first."""
    for block in re.split(r"\n\s*\n", text):
        calls = [found[1] for line in block.splitlines() if (found := CALL.match(line))]
        if calls:
            yield calls


def layer(calls):
    """The layer of one sample. What generic code was made for is not asked: only the function's own path counts."""
    paths = [path_of(call) for call in calls]
    runtime = KNOWN["runtime"]
    for path in paths:
        for name, pattern in KNOWN.items():
            if pattern is not runtime and pattern.search(path):
                return name
    return "runtime" if any(runtime.search(path) for path in paths) else OTHER


def path_of(symbol):
    """`<A as B>::f` is A::f; type arguments are left out."""
    if symbol.startswith("<"):
        symbol = symbol[1:].split(" as ")[0] + symbol
    depth, kept = 0, []
    for character in symbol.replace("->", ""):
        depth += character == "<"
        if depth == 0:
            kept.append(character)
        depth = max(depth - (character == ">"), 0)
    return "".join(kept)
