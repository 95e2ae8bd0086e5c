"""Runs the cases on the systems in turn: in each round of a scenario, each case on A, on B, on A …; a failure is a result."""

import contextlib
import os
import pathlib
import time
import traceback

from chronikbench import cgroups, memory, process, results
from chronikbench.systems import SYSTEMS
from chronikbench.warm import WarmClusters

from waiting import Failed


class Run:
    """One case on one system: what the case needs to make and measure its cluster."""

    def __init__(self, bench, system, label, retention_check_ms=None):
        self.bench, self.system, self.label = bench, system, label
        self.settings, self.retention_check_ms = bench.settings, retention_check_ms

    def make_cluster(self, name):
        return self.configure(SYSTEMS[name](self.bench.data_directory, self.bench.options))

    def configure(self, cluster):
        cluster.retention_check_ms = self.retention_check_ms
        if self.bench.options.cgroup:
            cluster.memory_limit = cgroups.MemoryLimit(self.bench.options.cgroup, self.settings.node_memory_bytes)
        cluster.cloud_disk = self.bench.options.cloud_disk
        return cluster

    def fill_page_cache(self):
        if self.settings.page_cache_bytes:
            self.bench.filler.fill(self.settings.page_cache_bytes)

    def save_logs(self, cluster):
        cluster.save_logs(self.bench.logs / f"{self.label} on {cluster.name}")

    @contextlib.contextmanager
    def unstarted_cluster(self, system=None):
        """A fresh cluster that was prepared but not started; gone after the block. Logs are kept if it fails."""
        cluster = self.make_cluster(system or self.system)
        try:
            cluster.prepare()
            yield cluster
        except Exception:
            self.save_logs(cluster)
            raise
        finally:
            cluster.close()

    @contextlib.contextmanager
    def fresh_cluster(self, system=None):
        """A fresh cluster that is ready."""
        with self.unstarted_cluster(system) as cluster:
            cluster.start()
            cluster.wait_ready()
            yield cluster

    def cluster(self, system=None, warm=None):
        """A cluster that is ready, and warm unless the benchmark is a cold one. `warm` replaces the usual warm-up."""
        if self.bench.warm is None:
            return self.fresh_cluster(system)
        return self.bench.warm.lend(self, system or self.system, warm)

    def once(self, name, make):
        """What make() returned when it was first asked for in this benchmark; what it failed of, again."""
        if name not in self.bench.known:
            try:
                self.bench.known[name] = (make(), None)
            except Exception as error:  # noqa: BLE001  whatever it is, it would be the same again
                self.bench.known[name] = (None, error)
        value, error = self.bench.known[name]
        if error is not None:
            raise Failed(f"{name} could not be measured: {error}") from error
        return value

    def remark(self, text):
        self.bench.remark(text)


class Bench:
    """One benchmark: its settings, its results, and what its cases share."""

    def __init__(self, settings, options, output, data_directory, say):
        self.settings, self.options = settings, options
        self.results = results.Results(output)
        self.logs = output.with_suffix(".logs")
        self.data_directory, self.say = data_directory, say
        self.known = {}
        self.filler = memory.PageCacheFiller(data_directory)
        self.warm = None if options.cold else WarmClusters()
        process.allow_many_files()

    def remark(self, text):
        """Something to know when reading the table."""
        self.results.write("remark", text=text)
        self.say(f"    {text}")

    def run_scenario(self, rounds, cases, systems):
        try:
            for number in range(1, rounds + 1):
                for case in cases:
                    for system in measured(case, systems):
                        self.run_case(number, case, system)
        finally:
            if self.warm is not None:
                self.warm.close()

    def run_case(self, number, case, system):
        began = time.monotonic()
        try:
            measured, error = case.run(Run(self, system, f"round {number}, {case.scenario}, {case.name}", case.retention_check_ms)), None
        except Exception as failure:  # noqa: BLE001  whatever it is: it is the result of this case, and the next one runs
            measured, error = {}, reason(failure)
        took = time.monotonic() - began
        self.say(f"round {number}  {case.scenario}, {case.name}  {system}  {took:.0f} s")
        for metric in case.metrics:
            if metric.only_chronik and not system.startswith("chronik"):
                continue
            value = measured.get(metric.name)
            why = None if value is not None else error or "the case did not measure it"
            line = results.value_line(number, case, metric, system, value=value, error=why)
            self.results.write("value", **line)
            self.say(f"    {metric.name}: " + (f"{value:.4g} {metric.unit}" if why is None else f"FAILED: {why}"))
        where = {"round": number, "scenario": case.scenario, "case": case.name, "system": system}
        self.results.write("timing", **where, seconds=took, load_average=os.getloadavg()[0])


def measured(case, systems):
    """The systems that a case is run on: no Kafka if it is about Chronik alone, and not both if they are the same to it."""
    if not case.with_tls:
        systems = [name for name in systems if not name.endswith("-tls")] or systems
    if case.only_chronik:
        return [name for name in systems if name.startswith("chronik")]
    return [name for name in systems if case.flushes or name != "kafka-fsync" or "kafka" not in systems]


def reason(failure):
    """What a case failed of; where, too, if it is not a thing that brokers do."""
    if isinstance(failure, Failed):
        return str(failure)
    *_, where = traceback.extract_tb(failure.__traceback__)
    return f"{type(failure).__name__}: {failure} ({pathlib.Path(where.filename).name}:{where.lineno})"
