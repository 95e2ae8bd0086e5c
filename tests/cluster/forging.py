"""Changes a record in a node's write-ahead log so that all checksums are right: only another replica can disprove it.

The layouts are those of crates/wal/src/file.rs and frame.rs."""

import mmap
import os
import struct

from cluster import until
from wire import crc32c

PAGE, ALIGN, HEADER = 4096, 8, 64
ENTRY = 1
SALT = slice(24, 40)  # in the page at the head of the file
LENGTH, BODY_CRC, TYPE = 8, 4, 12  # in the header of a frame
BATCH_LENGTH, BATCH_CRC, BATCH_CHECKED = 8, 17, 21  # in a record batch


def forge(node, value, other):
    """Puts `other` in the place of a record's value, on the disk of this node alone. The node may be running."""
    assert len(value) == len(other)
    wal = node.directory / "data" / "wal"
    for path in [*sorted(wal.rglob("*.seg")), *sorted(wal.rglob("*.wal"))]:  # what is in a segment was moved there
        data = path.read_bytes()
        at = data.find(value)
        if at < 0:
            continue
        seed = crc32c(data[SALT])
        frame = next(begin for begin in range(at // ALIGN * ALIGN, PAGE - 1, -ALIGN) if is_entry(data, begin, seed))
        forged = with_value(data[frame:], at - frame, other)
        overwrite(path, frame, sealed(forged, frame, seed))
        return
    raise AssertionError(f"{value!r} is not in the WAL of node {node.id}")


def overwrite(path, at, content):
    """Writes with direct I/O, as the node does. Waits until the node has left these pages, since it writes its last one again."""
    start, end = at - at % PAGE, at + len(content) + -(at + len(content)) % PAGE
    with path.open("rb") as file, mmap.mmap(-1, end - start) as pages:
        until(lambda: any(os.pread(file.fileno(), PAGE, end)), "the log has reached the next page")
        pages[:] = os.pread(file.fileno(), end - start, start)
        pages[at - start : at - start + len(content)] = content
        with open(os.open(path, os.O_WRONLY | os.O_DIRECT), "wb", buffering=0) as direct:
            os.pwrite(direct.fileno(), pages, start)


def is_entry(data, begin, seed):
    header = data[begin : begin + HEADER]
    return header[TYPE] == ENTRY and struct.unpack_from("<I", header)[0] == header_crc(header, begin, seed)


def header_crc(header, begin, seed):
    return crc32c(header[4:], crc32c(struct.pack("<Q", begin), seed))


def with_value(data, at, value):
    """The frame that `data` begins with, with another value there. The entry has one record batch."""
    (length,) = struct.unpack_from("<I", data, LENGTH)
    frame = bytearray(data[: HEADER + length + -length % ALIGN])
    frame[at : at + len(value)] = value
    (size,) = struct.unpack_from(">i", frame, HEADER + BATCH_LENGTH)
    assert size + 12 == length, "the entry has several batches"
    struct.pack_into(">I", frame, HEADER + BATCH_CRC, crc32c(frame[HEADER + BATCH_CHECKED : HEADER + length]))
    return frame


def sealed(frame, begin, seed):
    """The frame with right checksums."""
    struct.pack_into("<I", frame, BODY_CRC, crc32c(frame[HEADER:]))
    struct.pack_into("<I", frame, 0, header_crc(frame[:HEADER], begin, seed))
    return frame
