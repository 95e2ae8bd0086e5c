"""What the numbers were measured on and with: printed above the table, and kept with the results."""

import datetime
import hashlib
import os
import pathlib
import platform
import re
import shutil
import subprocess
import time

from chronikbench.paths import KAFKA_JARS, REPOSITORY

from waiting import Failed


def describe(server, data_directory):
    """{what: text}; what cannot be found out is said to be unknown."""
    return {
        "date": datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%d %H:%M UTC"),
        "processor": f"{os.cpu_count()} × {processor()}",
        "memory": f"{os.sysconf('SC_PAGE_SIZE') * os.sysconf('SC_PHYS_PAGES') / 2**30:.1f} GiB",
        "disk": disk(data_directory),
        "kernel": f"{platform.system()} {platform.release()}",
        "load average at the start": " ".join(f"{load:.2f}" for load in os.getloadavg()),
        "chronik": chronik(server),
        "kafka": kafka(),
        "java": printed("java", "-version").splitlines()[0],
        "librdkafka": librdkafka(),
    }


def busy_cores(seconds=2):
    """How many cores are in use now. The load average would still include a build that has just ended."""

    def used():
        user, nice, system, _idle, _waiting, *interrupts = pathlib.Path("/proc/stat").read_text().split()[1:8]
        return sum(map(int, (user, nice, system, *interrupts))) / os.sysconf("SC_CLK_TCK")

    before = used()
    time.sleep(seconds)
    return (used() - before) / seconds


def require_space(directory, data_bytes):
    """Failed unless the disk has space for the data, and for the files that the nodes preallocate or keep free."""
    needed, free = data_bytes + 2e9, shutil.disk_usage(directory).free
    if free < needed:
        raise Failed(f"{directory} has {free / 1e9:.0f} GB free, and this needs {needed / 1e9:.0f} GB; use --data-dir or --set")


def processor():
    names = re.findall(r"^model name\s*: (.*)$", pathlib.Path("/proc/cpuinfo").read_text(), re.M)
    return names[0] if names else platform.machine()


def disk(directory):
    fields = printed("df", "--output=source,fstype,avail", "-BG", str(directory)).splitlines()[-1].split()
    return f"{fields[0]}, {fields[1]}, {fields[2]} free" if len(fields) == 3 else "unknown"


def chronik(server):
    digest = hashlib.sha256(pathlib.Path(server).read_bytes()).hexdigest()[:12]
    revision = printed("git", "-C", str(REPOSITORY), "describe", "--always", "--dirty", "--abbrev=12")
    version = printed(str(server), "--version")
    if pathlib.Path(server).resolve().parent.name == "trial":
        version += " (UNOPTIMISED trial build)"
    return f"{version}, sha256 {digest}…; repository at {revision}"


def kafka():
    found = re.findall(r"kafka_2\.13-([\d.]+)\.jar", " ".join(path.name for path in KAFKA_JARS.iterdir()))
    return f"{found[0]}, KRaft combined mode" if found else "unknown"


def librdkafka():
    import confluent_kafka

    return f"{confluent_kafka.libversion()[0]} (confluent-kafka {confluent_kafka.version()})"


def printed(*command):
    """What a command prints, to wherever; "unknown" if it cannot."""
    if shutil.which(command[0]) is None:
        return "unknown"
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=30)
    return (done.stdout or done.stderr).strip() or "unknown"
