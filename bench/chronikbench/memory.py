"""Equal memory for all systems: a page cache that is full before a load begins."""

import os
import pathlib
import tempfile

CHUNK = 1 << 20


def field_bytes(path: str, name: str) -> int:
    """A field of /proc/meminfo or /proc/PID/status."""
    fields = dict(line.split(":", 1) for line in pathlib.Path(path).read_text().splitlines())
    return int(fields[name].split()[0]) * 1024


def anonymous_bytes(pid: int) -> int:
    """Resident memory without the pages of the program, which come and go with the page cache."""
    return field_bytes(f"/proc/{pid}/status", "RssAnon")


class PageCacheFiller:
    """Occupies free memory with the pages of a sparse file, which take no disk space.

    The host of a virtual machine may supply a free page only at its first use. A page that the kernel takes from the page
    cache has no such cost.
    """

    def __init__(self, directory: pathlib.Path) -> None:
        self.file, name = tempfile.mkstemp(dir=directory)
        os.unlink(name)

    def release(self) -> None:
        os.ftruncate(self.file, 0)

    def fill(self, most_bytes: int) -> None:
        start = os.fstat(self.file).st_size
        end = start + min(most_bytes, field_bytes("/proc/meminfo", "MemFree"))
        os.ftruncate(self.file, end)
        buffer = bytearray(CHUNK)
        for offset in range(start, end, CHUNK):
            os.preadv(self.file, [buffer], offset)
