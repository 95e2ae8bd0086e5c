"""Stands in for the scheduler, the kubelet, CoreDNS and kube-proxy, as far as the chart needs them.

It runs the API server's pods under runc, each with a new IP address and with its own command, environment, volumes, user, memory
limit and probes, and reports their status. It serves DNS records and NodePorts from the EndpointSlices. It does not apply
affinities, network policies, CPU requests or seccomp profiles, and restarts containers after one second, without a back-off.
"""

import base64
import collections
import contextlib
import dataclasses
import functools
import os
import pathlib
import re
import threading
import time
import traceback
from collections.abc import Callable, Iterator
from typing import Any

from control_plane import NAMESPACE, ZONES, ApiError, ControlPlane
from runtime import Container, Image, Mount, Options, http_status
from sandbox import GATEWAY, Host
from waiting import until

DOMAIN = f"{NAMESPACE}.svc.cluster.local"
RESOLVER = f"search {DOMAIN} svc.cluster.local cluster.local\noptions ndots:5\n"
# Resolves to the address of the NodePorts.
EXTERNAL_HOST = "kafka.example.com"
UNITS = {"Mi": 1 << 20, "Gi": 1 << 30}
POLL_SECONDS = 0.25
# How long DNS keeps serving old records. CoreDNS's cache does so for up to 30 s.
DNS_DELAY_SECONDS = int(os.environ.get("CHRONIK_DNS_DELAY", 2))
SECRET_SYNC_SECONDS = 5
# Higher statuses mean a failed disk, a panic or a signal.
ORDERLY_EXITS = range(64)


@dataclasses.dataclass(frozen=True)
class Exit:
    pod: str
    code: int
    log: str
    # Whether the kubelet stopped the container.
    requested: bool


class Probe:
    """An HTTP probe of one container."""

    def __init__(self, container: Any, kind: str, address: str, passing: bool) -> None:
        self.probe, self.passing, self.failures = container.get(kind), passing, 0
        if self.probe:
            ports = {port["name"]: port["containerPort"] for port in container["ports"]}
            self.url = f"http://{address}:{ports[self.probe['httpGet']['port']]}{self.probe['httpGet']['path']}"
            self.due = time.monotonic() + self.probe.get("initialDelaySeconds", 0)

    def passes(self) -> bool:
        if not self.probe:
            return True
        if time.monotonic() >= self.due:
            self.due = time.monotonic() + self.probe["periodSeconds"]
            self.failures = 0 if http_status(self.url, self.probe["timeoutSeconds"]) == 200 else self.failures + 1
            self.passing = self.failures == 0 or (self.passing and self.failures < self.probe["failureThreshold"])
        return self.passing


class Pod:
    """One pod with one container, from its binding to its deletion."""

    def __init__(self, kubelet: Kubelet, pod: Any) -> None:
        self.kubelet, self.api, self.pod = kubelet, kubelet.api, pod
        self.name, self.uid = pod["metadata"]["name"], pod["metadata"]["uid"]
        self.deleted = threading.Event()
        self.container: Container | None = None
        self.reported: object = None

    def _bind(self) -> bool:
        """Fails if the pod is gone, or while one of its claims is missing or being deleted."""
        zone = ZONES[int(self.pod["metadata"]["labels"].get("apps.kubernetes.io/pod-index", 0)) % len(ZONES)]
        claims = filter(None, (volume.get("persistentVolumeClaim") for volume in self.pod["spec"]["volumes"]))
        with ignoring(404, 409):
            for claim in claims:
                if "deletionTimestamp" in self.api.get(f"persistentvolumeclaims/{claim['claimName']}")["metadata"]:
                    return False
            binding = {"metadata": {"name": self.name, "uid": self.uid}, "target": {"kind": "Node", "name": zone}}
            self.api.create(f"pods/{self.name}/binding", binding)
            return True
        return False

    def run(self) -> None:
        while not self._bind():
            if self.deleted.wait(POLL_SECONDS):
                return
        self.pod = self.api.get(f"pods/{self.name}")
        host = self.kubelet.sandbox.add_host()
        options = self._options(host)
        while True:
            code = self._run_container(host, options)
            if self.pod["spec"]["restartPolicy"] == "Never" or self.deleted.wait(1):
                break
        host.remove()
        self._report(host, "Failed" if code else "Succeeded")
        self.deleted.wait()
        with ignoring(404, 409):
            self.api.delete(f"pods/{self.name}", gracePeriodSeconds=0, preconditions={"uid": self.uid})

    def _run_container(self, host: Host, options: Options) -> int:
        (specification,) = self.pod["spec"]["containers"]
        self.container = container = Container(self.kubelet.sandbox, self.kubelet.image, host, options)
        # A pod restarts after an orderly exit, and the tests judge these by `Kubelet.exits`.
        container.watched.expect_exit(ORDERLY_EXITS)
        liveness = Probe(specification, "livenessProbe", host.address, passing=True)
        readiness = Probe(specification, "readinessProbe", host.address, passing=False)
        synced = time.monotonic()
        while container.process.poll() is None and not self.deleted.wait(0.05):
            if time.monotonic() > synced + SECRET_SYNC_SECONDS:
                synced = time.monotonic()
                with ignoring(404):
                    self._volumes()
            self._report(host, "Running", readiness.passes())
            assert liveness.passes(), f"{self.name} failed its liveness probe"
        # An earlier signal would end runc instead of the program.
        until(lambda: container.log() or container.process.poll() is not None, f"the program of {self.name} has started")
        requested = container.process.poll() is None
        code = container.stop(self.pod["spec"]["terminationGracePeriodSeconds"])
        self.kubelet.exits.append(Exit(self.name, code, container.log(), requested))
        self._report(host, "Running")
        return code

    def _report(self, host: Host, phase: str, ready: bool = False) -> None:
        if self.reported == (phase, ready):
            return
        self.reported = (phase, ready)
        condition = {"type": "Ready", "status": str(ready), "lastTransitionTime": time.strftime("%FT%TZ", time.gmtime())}
        status = {"phase": phase, "podIP": host.address, "podIPs": [{"ip": host.address}], "conditions": [condition]}
        with ignoring(404):
            self.api.request("PATCH", self.api.path(f"pods/{self.name}/status"), {"status": status})

    def _options(self, host: Host) -> Options:
        pod = self.pod["spec"]
        (container,), security = pod["containers"], pod["securityContext"]
        assert container["image"] == self.kubelet.image.name and not pod["enableServiceLinks"] and "initContainers" not in pod
        volumes = self._volumes()
        memory, hostname = container["resources"]["limits"]["memory"], pod.get("hostname", self.name)
        return Options(
            hostname=hostname,
            command=container["command"] + container.get("args", []),
            environment=self._environment(container["env"]),
            mounts=[Mount(volumes[m["name"]], m["mountPath"], m.get("readOnly", False)) for m in container["volumeMounts"]],
            user={"uid": security["runAsUser"], "gid": security["runAsGroup"], "additionalGids": [security["fsGroup"]]},
            read_only=container["securityContext"]["readOnlyRootFilesystem"],
            memory=int(memory[:-2]) * UNITS[memory[-2:]],
            full_name=f"{hostname}.{pod['subdomain']}.{DOMAIN}" if "subdomain" in pod else "",
            resolver=RESOLVER,
        )

    def _environment(self, entries: list[Any]) -> dict[str, str]:
        environment: dict[str, str] = {}
        for entry in entries:
            if "valueFrom" not in entry:
                value = re.sub(r"\$\((\w+)\)", lambda name: environment.get(name[1], name[0]), entry.get("value", ""))
            elif reference := entry["valueFrom"].get("configMapKeyRef"):
                maps = self.api.items("configmaps")
                if reference.get("optional") and reference["name"] not in maps:
                    continue
                value = maps[reference["name"]]["data"][reference["key"]]
            elif label := re.fullmatch(r"metadata\.labels\['(.+)'\]", field := entry["valueFrom"]["fieldRef"]["fieldPath"]):
                value = self.pod["metadata"]["labels"].get(label[1], "")
            else:
                value = self.pod["metadata"][field.removeprefix("metadata.")]
            environment[entry["name"]] = value
        return environment

    def _volumes(self) -> dict[str, pathlib.Path]:
        """Creates the volumes, or updates the Secrets in them."""
        pod = self.pod["spec"]
        return {volume["name"]: self._volume(volume, pod["securityContext"]["fsGroup"]) for volume in pod["volumes"]}

    def _volume(self, volume: Any, group: int) -> pathlib.Path:
        """The volume's directory. Root owns its contents, and the pod has access only through its fsGroup."""
        if claim := volume.get("persistentVolumeClaim"):
            name = self.api.get(f"persistentvolumeclaims/{claim['claimName']}")["metadata"]["uid"]
            directory: pathlib.Path = self.kubelet.sandbox.directory / name
            for path, mode in ((directory, 0o2775), (directory / "lost+found", 0o2770)):
                path.mkdir(exist_ok=True)
                os.chown(path, 0, group)
                path.chmod(mode)
            return directory

        directory = self.kubelet.sandbox.directory / f"{self.uid}-{volume['name']}"
        directory.mkdir(exist_ok=True)
        source = volume.get("secret") or volume["projected"]
        for secret in [part["secret"] for part in source["sources"]] if "sources" in source else [source]:
            with ignoring(404) if secret.get("optional") else contextlib.nullcontext():
                data = self.api.get(f"secrets/{secret.get('secretName') or secret['name']}")["data"]
                for item in secret.get("items") or [{"key": key, "path": key} for key in data]:
                    file, new, content = directory / item["path"], directory / ".new", base64.b64decode(data[item["key"]])
                    if not file.exists() or file.read_bytes() != content:
                        new.write_bytes(content)
                        os.chown(new, 0, group)
                        new.chmod(source["defaultMode"])
                        new.rename(file)
        return directory


@contextlib.contextmanager
def ignoring(*statuses: int) -> Iterator[None]:
    try:
        yield
    except ApiError as error:
        if error.status not in statuses:
            raise


class Kubelet:
    """`exits` lists the containers that have ended, and `errors` the failures of this class's threads."""

    def __init__(self, api: ControlPlane, image: Image) -> None:
        self.api, self.sandbox, self.image = api, api.sandbox, image
        self.pods: dict[str, Pod] = {}
        self.exits: list[Exit] = []
        self.errors: list[str] = []
        self.node_ports: dict[int, tuple[str, int] | None] = {}
        self.pending_records: collections.deque[tuple[float, Any, Any]] = collections.deque()
        self.stopping = threading.Event()
        self.threads: list[threading.Thread] = []
        self._start(self._reconcile)

    def close(self) -> None:
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def container(self, name: str) -> Container:
        """The newest container of the pod with this name."""
        return [pod.container for pod in list(self.pods.values()) if pod.name == name and pod.container][-1]

    def _start(self, work: Callable[[], None]) -> None:
        def run() -> None:
            try:
                work()
            except Exception:
                self.errors.append(traceback.format_exc())

        self.threads.append(threading.Thread(target=run, daemon=True))
        self.threads[-1].start()

    def _reconcile(self) -> None:
        try:
            while not self.stopping.wait(POLL_SECONDS):
                self._reconcile_pods()
                self._reconcile_services()
        finally:
            for pod in self.pods.values():
                pod.deleted.set()
            # The controllers replace deleted pods, but nothing starts the replacements.
            for thread in self.threads[1:]:
                thread.join()

    def _reconcile_pods(self) -> None:
        wanted = {p["metadata"]["uid"]: p for p in self.api.items("pods").values() if "deletionTimestamp" not in p["metadata"]}
        for uid in wanted.keys() - self.pods.keys():
            self.pods[uid] = Pod(self, wanted[uid])
            self._start(self.pods[uid].run)
        for uid in self.pods.keys() - wanted.keys():
            self.pods[uid].deleted.set()

    def _reconcile_services(self) -> None:
        """A Service with a cluster IP resolves to its ready pods instead, since nothing routes that address."""
        addresses, records = {(EXTERNAL_HOST, GATEWAY)}, set()
        slices = self.api.items("endpointslices").values()
        for name, service in self.api.items("services").items():
            endpoints = [
                (endpoint, port)
                for part in slices
                if part["metadata"]["labels"]["kubernetes.io/service-name"] == name
                for endpoint in part["endpoints"] or []
                for port in part["ports"]
                if endpoint["conditions"]["ready"]
            ]
            for endpoint, port in endpoints:
                addresses.add((f"{name}.{DOMAIN}", endpoint["addresses"][0]))
                if service["spec"]["clusterIP"] == "None":
                    pod_name = f"{endpoint['hostname']}.{name}.{DOMAIN}"
                    addresses.add((pod_name, endpoint["addresses"][0]))
                    records.add((f"_{port['name']}._tcp.{name}.{DOMAIN}", pod_name, port["port"]))
            if node_port := service["spec"]["ports"][0].get("nodePort"):
                if node_port not in self.node_ports:
                    self.sandbox.forward(GATEWAY, node_port, functools.partial(self.node_ports.get, node_port))
                self.node_ports[node_port] = next(((e["addresses"][0], port["port"]) for e, port in endpoints), None)
        self.pending_records.append((time.monotonic() + DNS_DELAY_SECONDS, addresses, records))
        while self.pending_records and self.pending_records[0][0] <= time.monotonic():
            self.sandbox.dns.publish(*self.pending_records.popleft()[1:])
