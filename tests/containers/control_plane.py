"""Kubernetes's own API server and controllers in a sandbox, and Helm as their client."""

import json
import secrets
import ssl
import subprocess
import urllib.error
import urllib.request
from typing import Any

from node import REPOSITORY
from sandbox import Sandbox, run
from waiting import until

TOOLS = REPOSITORY / "tests/.deps/kubernetes/bin"
KUBECTL = REPOSITORY / "tests/.deps/operations/bin/kubectl"
CHART = REPOSITORY / "deploy/helm/chronik"
SERVER = "https://127.0.0.1:6443"
NAMESPACE, RELEASE = "streams", "chronik"
ZONES = ("zone-a", "zone-b", "zone-c")
CONTROLLERS = "statefulset,job,endpointslice,disruption,pvc-protection,garbagecollector"
GROUPS = {
    "statefulsets": "apis/apps/v1",
    "jobs": "apis/batch/v1",
    "endpointslices": "apis/discovery.k8s.io/v1",
    "poddisruptionbudgets": "apis/policy/v1",
    "networkpolicies": "apis/networking.k8s.io/v1",
    "prometheusrules": "apis/monitoring.coreos.com/v1",
    "servicemonitors": "apis/monitoring.coreos.com/v1",
}


class ApiError(Exception):
    def __init__(self, status: int, text: str) -> None:
        super().__init__(f"HTTP {status}: {text}")
        self.status = status


class ControlPlane:
    """Has one node per zone, and a namespace that enforces the Restricted Pod Security Standard."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox, self.token = sandbox, secrets.token_hex()
        self.directory = directory = sandbox.directory / "control-plane"
        directory.mkdir()
        # etcd's flushes must not compete with those of the nodes.
        run("mount", "-t", "tmpfs", "tmpfs", directory)
        key, certificate, self.kubeconfig = directory / "key.pem", directory / "certificate.pem", directory / "kubeconfig"
        subject = ("-subj", "/CN=kubernetes", "-addext", "subjectAltName=IP:127.0.0.1")
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", *subject, "-keyout", key, "-out", certificate)
        (directory / "tokens").write_text(f"{self.token},tests,tests,system:masters\n")
        configuration = {
            "clusters": [{"name": "tests", "cluster": {"server": SERVER, "certificate-authority": str(certificate)}}],
            "users": [{"name": "tests", "user": {"token": self.token}}],
            "contexts": [{"name": "tests", "context": {"cluster": "tests", "user": "tests", "namespace": NAMESPACE}}],
            "current-context": "tests",
        }
        self.kubeconfig.touch(0o600)
        self.kubeconfig.write_text(json.dumps(configuration))
        https = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=certificate))
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), https)

        etcd = "http://127.0.0.1:2379"
        urls = (f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}")
        sandbox.spawn("etcd", TOOLS / "etcd", f"--data-dir={directory}/etcd", *urls)
        sandbox.spawn(
            "kube-apiserver",
            *(TOOLS / "kube-apiserver", f"--etcd-servers={etcd}", "--bind-address=127.0.0.1", "--advertise-address=10.244.0.1"),
            *(f"--tls-cert-file={certificate}", f"--tls-private-key-file={key}", f"--token-auth-file={directory}/tokens"),
            *(f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}"),
            *(f"--service-account-issuer={SERVER}", "--service-cluster-ip-range=10.96.0.0/24", "--authorization-mode=RBAC"),
            "--feature-gates=PodTopologyLabelsAdmission=true",
        )
        until(self._is_ready, "kube-apiserver is ready", 120, 0.2)

        restricted = {f"pod-security.kubernetes.io/{mode}": "restricted" for mode in ("enforce", "warn")}
        self.request("POST", "api/v1/namespaces", {"metadata": {"name": NAMESPACE, "labels": restricted}})
        self.create("serviceaccounts", {"metadata": {"name": "default"}})
        for zone in ZONES:
            self.request("POST", "api/v1/nodes", {"metadata": {"name": zone, "labels": {"topology.kubernetes.io/zone": zone}}})

    def _is_ready(self) -> bool:
        try:
            return bool(self.request("GET", "readyz") == "ok")
        except OSError, ApiError:
            return False

    def start_controllers(self) -> None:
        options = (f"--kubeconfig={self.kubeconfig}", f"--controllers={CONTROLLERS}", "--leader-elect=false", "--secure-port=0")
        self.sandbox.spawn("kube-controller-manager", TOOLS / "kube-controller-manager", *options)

    def request(self, method: str, path: str, body: object = None) -> Any:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": kind}
        data = None if body is None else json.dumps(body).encode()
        try:
            with self.opener.open(urllib.request.Request(f"{SERVER}/{path}", data, headers, method=method), timeout=30) as reply:
                return json.load(reply) if reply.headers.get_content_type() == "application/json" else reply.read().decode()
        except urllib.error.HTTPError as error:
            raise ApiError(error.code, error.read().decode()) from error

    @staticmethod
    def path(resource: str) -> str:
        """Of a resource in the namespace, such as "pods" or "pods/chronik-0/status"."""
        return f"{GROUPS.get(resource.split('/')[0].split('?')[0], 'api/v1')}/namespaces/{NAMESPACE}/{resource}"

    def get(self, resource: str) -> Any:
        return self.request("GET", self.path(resource))

    def items(self, resource: str) -> dict[str, Any]:
        return {item["metadata"]["name"]: item for item in self.get(resource)["items"]}

    def create(self, resource: str, body: object) -> Any:
        return self.request("POST", self.path(resource), body)

    def delete(self, resource: str, **options: object) -> None:
        self.request("DELETE", self.path(resource), options)

    def kubectl(self, *arguments: object) -> str:
        return str(run(KUBECTL, "--kubeconfig", self.kubeconfig, "--cache-dir", self.directory / "cache", *arguments))

    def try_helm(self, *arguments: object) -> subprocess.CompletedProcess[str]:
        environment = {"HOME": str(self.directory), "KUBECONFIG": str(self.kubeconfig)}
        command = [str(word) for word in (TOOLS / "helm", *arguments)]
        return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=400, env=environment)

    def helm(self, *arguments: object) -> str:
        """The output of a Helm command that must succeed, without warnings from the API server."""
        done = self.try_helm(*arguments)
        # Helm's own client logs this line when a watch ends.
        warnings = [line for line in done.stderr.splitlines() if "Warning" in line and "watch ended with error" not in line]
        assert done.returncode == 0 and not warnings, f"helm {arguments}\n{done.stdout}{done.stderr}"
        return done.stdout

    def install(self, chart: object = CHART, **values: object) -> str:
        """Installs the release, or upgrades it and keeps its other values. Returns the chart's notes."""
        file = self.directory / "values.json"
        file.write_text(json.dumps(values))
        return self.helm("upgrade", "--install", RELEASE, chart, "--reset-then-reuse-values", "--values", file)
