"""Runs the same applications on several client libraries, each library in one process.

The process reads lines of NAME=VALUE words: the parameters of an application to start, or `stop=NAME`. It prints `NAME works`
for each record that an application writes, or processes after the record with the value 5, and `NAME stopped`.
"""

import collections
import pathlib
import subprocess
import sys
import threading

CLIENTS = pathlib.Path(__file__).resolve().parents[1] / "clients"
JAVA_PROGRAM = (str(CLIENTS / "java" / "run"), str(CLIENTS / "java" / "Applications.java"))
COMMANDS = {
    "java": JAVA_PROGRAM,
    "streams": JAVA_PROGRAM,
    "librdkafka": (sys.executable, str(CLIENTS / "python" / "run_applications.py"), "librdkafka"),
    "kafka-python": (sys.executable, str(CLIENTS / "python" / "run_applications.py"), "kafka-python"),
    "kafkajs": ("node", str(CLIENTS / "js" / "applications.mjs")),
}
FOREVER_MS = 10**9
DEFAULTS: dict[str, object] = {
    "role": "consumer",  # or producer, or streams
    "instances": 1,
    "run_ms": -1,  # The life of one client object. A producer with 0 sends one record.
    "restart_ms": 0,  # The time until the next client object.
    "pause_ms": 500,  # After each record of a producer, and after each batch of a consumer.
    "key": "k",
    "size": 100,
    "protocol": "classic",
    "assigns": 0,  # 1: assign() instead of subscribe()
    "deadline_ms": 0,  # max.poll.interval.ms; 0 for the library's default
    "commit_ms": 0,  # The least time between commits; -1 for none.
    "work_ms": 0,  # The time to process a record.
    "poison_ms": 0,  # The time to process the record with the value 5.
    "fault": "none",  # crash: that record raises an error.
    "store": "counts",
}


class Library:
    def __init__(self, name: str, log: pathlib.Path) -> None:
        self.events: collections.Counter[tuple[str, ...]] = collections.Counter()
        self.instances: dict[str, int] = {}
        with log.open("w") as errors:
            self.process = subprocess.Popen(
                COMMANDS[name], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True
            )
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def _read(self) -> None:
        for line in self.process.stdout or ():
            self.events[tuple(line.split())] += 1

    def _send(self, parameters: dict[str, object]) -> None:
        print(*(f"{name}={value}" for name, value in parameters.items()), file=self.process.stdin, flush=True)

    def start(self, name: str, parameters: dict[str, object]) -> None:
        parameters = DEFAULTS | parameters | {"name": name}
        self.instances[name] = int(str(parameters["instances"]))
        self.events[name, "works"] = self.events[name, "stopped"] = 0
        for _ in range(self.instances[name]):
            self._send(parameters)

    def stop(self, name: str) -> None:
        self._send({"stop": name})

    def works(self, name: str) -> bool:
        return self.events[name, "works"] > 0

    def has_stopped(self, name: str) -> bool:
        return self.events[name, "stopped"] >= self.instances[name]

    def close(self) -> None:
        self.process.kill()
        self.reader.join()
        self.process.communicate()
