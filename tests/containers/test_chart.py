"""Helm installs the chart into a real kube-apiserver. No pods run here; test_pods.py runs them."""

import json
import re
import subprocess
import tomllib

import pytest
from control_plane import CHART, RELEASE, TOOLS
from node import REPOSITORY
from sandbox import run
from waiting import until

pytestmark = pytest.mark.slow

ALL_OPTIONS = {
    "image": {"repository": "registry.example.com/chronik", "tag": "1", "pullPolicy": "Always", "pullSecrets": ["registry"]},
    "replicas": 5,
    "initialVoters": 0,
    "replicationFactor": 5,
    "scaleDown": {"timeoutSeconds": 10_000_000},
    "dnsCacheSeconds": 5,
    "maintenanceNode": 1,
    "networkPolicy": {"enabled": True, "allowClients": False},
    "backup": {
        "backend": "gcs",
        "bucket": "backups",
        "prefix": "a",
        "region": "b",
        "endpoint": "http://c",
        "existingSecret": "d",
    },
    "prometheusRule": {"enabled": True, "labels": {"release": "prometheus"}},
    "serviceAccount": {"create": True, "annotations": {"example.com/role": "backups"}},
    "existingSecret": "keys",
    "persistence": {"size": "1.5Ti", "storageClass": "fast", "whenScaled": "Delete", "segments": {"enabled": True}},
    "rack": {"podLabel": "example.com/rack"},
    "tls": {"secretName": "tls"},
    "nodeTls": {"secretName": "node-tls", "required": False},
    "sasl": {"enabled": True, "mechanisms": ["SCRAM-SHA-256", "PLAIN"]},
    "acl": {"enabled": True, "superUsers": ['User:CN="a, b"']},
    "external": {
        "enabled": True,
        "type": "LoadBalancer",
        "host": "kafka-{ordinal}.example.com",
        "annotations": {"example.com/hostname": "kafka-{ordinal}.example.com"},
    },
    "serviceMonitor": {"enabled": True, "interval": "1m", "keySecret": "scraper", "labels": {"release": "prometheus"}},
    "podDisruptionBudget": {"enabled": True},
    "config": "threads = 4\n[broker]\nnum_partitions = 6",
    "extraEnv": [{"name": "RUST_LOG", "value": "debug"}],
    "extraVolumes": [{"name": "keys", "configMap": {"name": "oauth"}}],
    "extraVolumeMounts": [{"name": "keys", "mountPath": "/etc/oauth"}],
    "resources": {"limits": {"cpu": 4, "memory": "8Gi"}},
    "podAntiAffinity": "required",
    "nodeAffinity": {
        "requiredDuringSchedulingIgnoredDuringExecution": {
            "nodeSelectorTerms": [{"matchExpressions": [{"key": "disk", "operator": "Exists"}]}]
        }
    },
    "nodeSelector": {"pool": "brokers"},
    "tolerations": [{"key": "brokers", "operator": "Exists"}],
    "priorityClassName": "system-cluster-critical",
    "podAnnotations": {"example.com/scrape": "true"},
    "podLabels": {"team": "streams", "app.kubernetes.io/name": "must not replace the selector's"},
    "serviceAccountName": "brokers",
    "terminationGracePeriodSeconds": 60,
    "clusterDomain": "example.internal",
    "podSecurityContext": {"runAsUser": 1000660000, "fsGroup": 1000660000},
    "securityContext": {"privileged": False},
}


def define(api, kind):
    """Accepts any fields. The Prometheus Operator's own definitions are not packaged."""
    plural, group = f"{kind.lower()}s", "monitoring.coreos.com"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    versions = [{"name": "v1", "served": True, "storage": True, "schema": schema}]
    spec = {"group": group, "scope": "Namespaced", "names": {"plural": plural, "kind": kind}, "versions": versions}
    definition = {"metadata": {"name": f"{plural}.{group}"}, "spec": spec}
    api.request("POST", "apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)
    until(lambda: group in str(api.request("GET", "apis")) and plural in str(api.request("GET", f"apis/{group}/v1")), kind)


def template(api, resource):
    return api.get(resource)["spec"]["template"]


def hook_events(api):
    return re.search(r"helm.sh/hook: (.*)", api.helm("get", "hooks", RELEASE))[1].split(",")


def open_ports(api):
    """The ports that the chart's policy opens to every source."""
    rules = [rule for rule in api.get("networkpolicies/chronik-ports")["spec"]["ingress"] if "from" not in rule]
    return {port for rule in rules for one in rule["ports"] for port in range(one["port"], one.get("endPort", one["port"]) + 1)}


@pytest.mark.root
def test_the_defaults_install_and_upgrade(api):
    assert "chronik.streams.svc.cluster.local:9092" in api.install()
    assert set(api.items("services")) == {"chronik", "chronik-headless"}
    secret, pod = api.get("secrets/chronik")["data"], template(api, "statefulsets/chronik")
    assert len(set(secret.values())) == 2
    assert not api.items("networkpolicies")
    api.install(networkPolicy={"allowClients": True})
    assert set(range(1, 65536)) - open_ports(api) == {5001, 9291}
    certificate = api.get("secrets/chronik-generated-tls")["data"]

    # No node runs, so these upgrades would hang if they ran the hook.
    api.install(replicas=5)
    assert hook_events(api) == ["pre-rollback"]
    notes = api.helm("upgrade", RELEASE, CHART, "--set", "replicas=3", "--no-hooks")
    assert hook_events(api) == ["pre-upgrade", "pre-rollback"]
    assert "delete pvc data-chronik-3 data-chronik-4\n" in notes
    assert template(api, "statefulsets/chronik") == pod, "scaling must not restart the pods"

    assert "delete pods --selector" in notes
    unsafe = api.try_helm("upgrade", RELEASE, CHART, "--set", "nodeTls.generate=false")
    assert "nodeTls.required=false first" in unsafe.stderr

    api.helm("uninstall", RELEASE)
    api.create("networkpolicies", {"metadata": {"name": "deny-all"}, "spec": {"podSelector": {}}})
    assert "no NetworkPolicy" in api.install()
    assert set(api.items("networkpolicies")) == {"deny-all"}
    assert api.get("secrets/chronik-generated-tls")["data"] == certificate
    assert api.get("secrets/chronik")["data"] == secret


@pytest.mark.root
def test_no_upgrade_or_restore_opens_a_port_that_was_closed(api):
    def admitted(*settings):
        """Whether the chart's policy admits every client after an upgrade with only these values; None without a policy."""
        api.helm("upgrade", "--install", RELEASE, CHART, "--reset-values", *(f"--set=networkPolicy.{one}" for one in settings))
        return 9092 in open_ports(api) if "chronik-ports" in api.items("networkpolicies") else None

    restoring = "closedForRestore=true"
    assert [admitted(restoring), admitted(restoring), admitted(), admitted()] == [False, False, None, None]
    assert [admitted("allowClients=false"), admitted(), admitted(restoring), admitted()] == [False] * 4

    api.helm("uninstall", RELEASE)
    api.create("networkpolicies", {"metadata": {"name": "deny-all"}, "spec": {"podSelector": {}}})
    assert [admitted(restoring), admitted(), admitted()] == [False, None, None]
    assert [admitted("allowClients=false"), admitted()] == [False, False]
    assert [admitted("allowClients=true", restoring), admitted("allowClients=true"), admitted()] == [False, True, True]
    assert admitted("enabled=false", restoring) is None


def test_a_rendered_chart_opens_no_port_unless_asked():
    assert "NetworkPolicy" not in run(TOOLS / "helm", "template", CHART)
    assert "port: 9092" in run(
        TOOLS / "helm", "template", CHART, "--show-only=templates/networkpolicy.yaml", "--set=networkPolicy.allowClients=true"
    )


@pytest.mark.root
def test_only_all_pods_form_a_cluster_and_only_once(api):
    def initial_voters(**values):
        api.install(**values)
        return int(api.get("configmaps/chronik-deployed")["data"]["initial-voters"])

    def set_ready(count):
        api.request("PATCH", api.path("statefulsets/chronik/status"), {"status": {"replicas": 5, "readyReplicas": count}})

    assert [initial_voters(), initial_voters(replicas=5)] == [3, 5]
    assert [initial_voters(initialVoters=0), initial_voters(initialVoters=3)] == [0, 5]
    pod = template(api, "statefulsets/chronik")
    set_ready(3)
    assert initial_voters() == 0
    set_ready(0)
    assert initial_voters() == 0
    assert template(api, "statefulsets/chronik") == pod, "no pod restarts"
    api.helm("uninstall", RELEASE)
    assert initial_voters() == 3


@pytest.mark.root
def test_all_options_are_accepted(api):
    schema = json.loads((CHART / "values.schema.json").read_text())
    assert set(ALL_OPTIONS) == set(schema["properties"]) - {"global"}
    define(api, "ServiceMonitor")
    define(api, "PrometheusRule")

    notes = api.install(**ALL_OPTIONS)
    assert "SASL_SSL" in notes and "kafka-0.example.com:9094" in notes and "chronikctl user create" in notes
    assert "chronik" not in api.items("secrets")
    pod = template(api, "statefulsets/chronik")
    api.create("pods?dryRun=All", {"metadata": pod["metadata"] | {"name": "chronik-0"}, "spec": with_data_volume(pod["spec"])})
    assert api.get(f"serviceaccounts/{pod['spec']['serviceAccountName']}")["metadata"]["annotations"]["example.com/role"]
    assert not open_ports(api)
    (text,) = [entry["value"] for entry in pod["spec"]["containers"][0]["env"] if entry["name"] == "CHRONIK_CONFIG_TOML"]
    config = tomllib.loads(text)
    assert config["threads"] == 4 and config["acl"]["super_users"] == ALL_OPTIONS["acl"]["superUsers"]
    assert [listener["sasl"] for listener in config["listeners"]] == [["SCRAM-SHA-256", "PLAIN"]] * 2

    services = api.items("services")
    assert services["chronik-external-4"]["metadata"]["annotations"]["example.com/hostname"] == "kafka-4.example.com"
    (endpoint,) = api.get("servicemonitors/chronik")["spec"]["endpoints"]
    assert endpoint["authorization"] == {"credentials": {"name": "scraper", "key": "api-key"}}
    selector = api.get("servicemonitors/chronik")["spec"]["selector"]["matchLabels"].items()
    assert [name for name, service in services.items() if selector <= service["metadata"]["labels"].items()] == [
        "chronik-headless"
    ]

    # Without controllers the Job never runs. A failed hook must leave all pods in place.
    shrunk = api.try_helm("upgrade", RELEASE, CHART, "--reuse-values", "--set", "replicas=4", "--timeout", "3s")
    assert shrunk.returncode != 0 and "pre-upgrade" in shrunk.stderr and "Warning" not in shrunk.stderr, shrunk.stderr
    assert api.get("statefulsets/chronik")["spec"]["replicas"] == 5
    job = template(api, "jobs/chronik-scale-down")
    api.create("pods?dryRun=All", {"metadata": {"name": "job"}, "spec": job["spec"]})
    assert not services["chronik-headless"]["spec"]["selector"].items() <= job["metadata"]["labels"].items()


def with_data_volume(pod):
    claims = [{"name": name, "persistentVolumeClaim": {"claimName": name}} for name in ("data", "segments")]
    return pod | {"volumes": [*pod["volumes"], *claims]}


def test_the_segments_get_a_volume_only_on_request():
    def render(values):
        return run(TOOLS / "helm", "template", CHART, "--show-only", "templates/statefulset.yaml", "--set", values)

    assert "segments" not in render("replicas=3") + render("persistence.segments=null")
    text = render("persistence.segments.enabled=true,persistence.segments.size=2Ti")
    assert re.findall(r"storage: (\w+)", text) == ["20Gi", "2Ti"]
    assert re.search(r"(?s)CHRONIK_SEGMENT_DIR\s+value: (\S+)\n.*name: segments, mountPath: \1}", text)


@pytest.mark.parametrize(
    ("values", "error"),
    [
        ("replicas=0", "replicas"),
        ("replicas=256", "replicas"),
        ("replicaCount=5", "replicaCount"),
        ("sasl.mechanisms={GSSAPI}", "mechanisms"),
        ("backup.region=eu-west-1", "backup.bucket must be set"),
        ("persistence.size=20GB", "size"),
        ("sasl.enabled=true", "would bypass SASL"),
        ("sasl.enabled=true,config=insecure = true", "set nodeTls.secretName or networkPolicy.allowClients"),
        ("sasl.enabled=true,networkPolicy.allowClients=true", "no node would start"),
        ("acl.enabled=true,config=# insecure = true", "no node would start"),
        ("external.enabled=true,sasl.enabled=true", "external.host must be set"),
        ("external.enabled=true,external.host=example.com", "would accept any client"),
        (
            "external.enabled=true,external.host=example.com,external.type=LoadBalancer,sasl.enabled=true",
            "must contain {ordinal}",
        ),
    ],
)
def test_invalid_values_are_rejected(values, error):
    done = subprocess.run([TOOLS / "helm", "template", CHART, "--set", values], capture_output=True, text=True)
    assert done.returncode != 0 and error in done.stderr, done.stderr


@pytest.mark.parametrize(
    "choice",
    ["nodeTls.secretName=nodes", "config=insecure = true", "extraEnv[0].name=CHRONIK_INSECURE,extraEnv[0].value=yes"],
)
def test_sasl_needs_tls_between_nodes_or_an_explicit_choice(choice):
    run(TOOLS / "helm", "template", CHART, "--set", f"sasl.enabled=true,networkPolicy.allowClients=true,{choice}")


@pytest.mark.parametrize(
    ("values", "expected"),
    [
        ("replicas=3", []),
        ("acl.enabled=true", ["true"]),
        ("acl.enabled=false", ["false"]),
        ("acl.enabled=false,config=[acl]", []),
    ],
)
def test_only_an_explicit_value_turns_acls_on_or_off(values, expected):
    text = run(TOOLS / "helm", "template", CHART, "--set", f"nodeTls.secretName=nodes,sasl.enabled=true,{values}")
    assert re.findall(r"\[acl\]\s+enabled = (\w+)", text) == expected


def test_the_chart_passes_lint_and_all_versions_agree():
    run(TOOLS / "helm", "lint", "--strict", CHART)
    version = tomllib.loads((REPOSITORY / "Cargo.toml").read_text())["workspace"]["package"]["version"]
    files = [REPOSITORY / name for name in ("Dockerfile", "deploy/compose.yaml", "docs/setup/kubernetes.md")]
    for text in [run(TOOLS / "helm", "template", CHART), *(file.read_text() for file in files)]:
        assert set(re.findall(r"chronik:(\d+\.\d+\.\d+)", text)) == {version}
