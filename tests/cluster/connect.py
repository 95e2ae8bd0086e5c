"""Kafka Connect, unmodified: workers that share connectors, and keep in compacted topics which there are and how far they are."""

import http.client
import json
import os
import signal
import urllib.error
import urllib.request

import server
from apache_kafka import RUN
from waiting import until

TOPICS = ("connect-configs", "connect-offsets", "connect-status")
SECONDS = 120  # for Connect to get ready, to get over a failure, or to end

# Sources write in transactions, and sinks read what is committed. What else differs from Connect's defaults spares time: it would
# flush offsets once a minute, and leave the tasks of a dead worker lying for five.
PROPERTIES = """\
bootstrap.servers={brokers}
group.id=connect
listeners=http://{rest}
config.storage.topic=connect-configs
offset.storage.topic=connect-offsets
offset.storage.partitions=1
status.storage.topic=connect-status
status.storage.partitions=1
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
exactly.once.source.support=enabled
consumer.isolation.level=read_committed
offset.flush.interval.ms=1000
scheduled.rebalance.max.delay.ms=1000
plugin.discovery=service_load
"""


class Worker(server.Server):
    services = ("rest",)

    def write_config(self, peers):
        (self.directory / "worker.properties").write_text(PROPERTIES.format(brokers=self.brokers, rest=self.at("rest")))

    def command(self):
        return [RUN, "org.apache.kafka.connect.cli.ConnectDistributed", self.directory / "worker.properties"]

    def environment(self):
        return os.environ | {"PACKAGES": "connect"}

    def ask(self, method, path, body=None):
        """The answer of Connect's REST API; None while it cannot say."""
        request = urllib.request.Request(f"http://{self.at('rest')}{path}", method=method)
        request.add_header("Content-Type", "application/json")
        try:
            with urllib.request.urlopen(request, body and json.dumps(body).encode(), timeout=30) as answer:
                return json.loads(answer.read())
        except urllib.error.HTTPError as error:
            # 404: it has not heard of it yet. 409: the workers share out their work. 500: who leads them has gone.
            if error.code not in (404, 409, 500, 503):
                raise AssertionError(f"{method} {path} is answered with {error.code}: {error.read().decode()}") from error
        except (OSError, http.client.HTTPException):
            self.must_run()
        return None


class Workers(server.Cluster):
    """Workers of one Connect cluster, whose state is in these brokers. Use as a context manager."""

    def __init__(self, brokers, size=2):
        super().__init__()
        self.brokers = brokers
        self.prepare(size)

    def make_node(self, node_id):
        worker = super().make_node(node_id, Worker)
        worker.brokers = self.brokers
        return worker

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.close()

    def stop(self):
        """An orderly end of all of them."""
        for worker in self.nodes:
            worker.signal(signal.SIGTERM)
        for worker in self.nodes:
            worker.ended(SECONDS)

    def ask(self, method, path, body=None):
        """What a worker that runs answers, once one does."""

        def ask():
            return next((worker.ask(method, path, body) for worker in self.nodes if worker.is_running()), None)

        return until(ask, f"a worker answers {method} {path}", SECONDS, 0.2)

    def create(self, name, connector, **settings):
        self.ask("PUT", f"/connectors/{name}/config", {"connector.class": connector, "tasks.max": "1", **settings})

    def connectors(self):
        """{name: configuration} of all there are."""
        listed = self.ask("GET", "/connectors?expand=info")
        return {name: connector["info"]["config"] for name, connector in listed.items()}

    def offsets(self):
        """{name: offset} of the connectors, each of which reads one file or partition: how far it is, as its own kind counts."""
        asked = {name: self.ask("GET", f"/connectors/{name}/offsets")["offsets"] for name in self.connectors()}
        return {name: entry["offset"] for name, offsets in asked.items() for entry in offsets}

    def running(self, name):
        """The worker that runs the connector's only task, once one does."""

        def runs():
            tasks = self.ask("GET", f"/connectors/{name}/status")["tasks"]
            places = [task["worker_id"] for task in tasks if task["state"] == "RUNNING"]
            return [worker for worker in self.nodes if worker.is_running() and worker.at("rest") in places]

        return until(runs, f"a worker runs {name}", SECONDS)[0]
