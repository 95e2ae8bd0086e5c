"""Collects the facts about a build that programs rely on."""

import contextlib
import pathlib
import re
import subprocess
import tempfile
from collections.abc import Iterator
from typing import Any

import sample
import wire
from builds import Build
from command_facts import help_facts
from facts import within
from openapi_facts import route_facts

VARIABLE = re.compile(r'"((?:CHRONIK|S3|OBJECT_STORE|XDG)_[A-Z_]+|NO_COLOR|RUST_LOG|[A-Z]+_DIRECTORY)"')
FULL = sample.Sample(full=True)
# The tables of the configuration file, each with the keys that it requires.
TABLES = {
    **dict.fromkeys(["", "[bind]", "[advertise]", "[broker]", "[health]", "[acl]"], ""),
    **dict.fromkeys(["[cluster]", "[cluster.raft]", "[cluster.storage]", "[cluster.network]"], ""),
    "[object_store]": 'backend = "local"\nbucket = "b"',
    "[admin_tls]": 'cert_file = "c"\nkey_file = "k"',
    "[node_tls]": 'cert_file = "c"\nkey_file = "k"\nca_file = "a"',
    "[oauthbearer]": 'jwks_endpoint_url = "file:///keys"',
    "[[peers]]": 'id = 1\nkafka = "localhost:1"\nwal = "localhost:2"\nraft = "localhost:3"',
    "[[listeners]]": 'name = "other"\nbind = "localhost:1"',
    "[[listeners]] tls": 'name = "other"\nbind = "localhost:1"\n[listeners.tls]\ncert_file = "c"\nkey_file = "k"',
}


@contextlib.contextmanager
def sample_cluster(build: Build, content: sample.Sample = FULL) -> Iterator[Any]:
    cluster = content.cluster(sample.LoginNode)
    for node in cluster.nodes:
        node.program, node.ctl_program = build.server, build.ctl
    with cluster:
        content.write(cluster)
        yield cluster


def declared_facts(build: Build, cluster: Any) -> set[str]:
    """Returns all facts except those of `command_facts.output_facts`, which depend on the state of the cluster."""
    return {
        *help_facts(build.server, ["chronik-server"]),
        *help_facts(build.ctl, ["chronikctl"]),
        *route_facts(cluster.request("/admin/v1/openapi.json")),
        *kafka_facts(cluster.nodes[0]),
        *setting_facts(build.source),
        *file_key_facts(build.server),
        *variable_facts(build.source),
        *metric_facts(build.source),
    }


def kafka_facts(node: Any) -> Iterator[str]:
    with wire.Connection(node.address) as connection:
        yield from (within(f"kafka API {key} version", *versions) for key, versions in connection.api_versions().items())
    for kind, number, name in (("topic", 2, "orders"), ("broker", 4, str(node.id))):
        resource = {"resource_type": number, "resource_name": name, "configuration_keys": None}
        (result,) = sample.ask(node, "DescribeConfigs", 2, resources=[resource])["results"]
        yield from (f"kafka {kind} setting {entry['name']}" for entry in result["configs"])


def rows(table: str) -> Iterator[list[str]]:
    """Yields the cells of the rows of a Markdown table that begin with a name."""
    for line in table.splitlines():
        if line.startswith("| `"):
            yield [cell.strip() for cell in line.split("|")[1:]]


def setting_facts(source: pathlib.Path) -> Iterator[str]:
    """Reads the table that the tests of chronik-config generate and compare with the parser."""
    table = next(source.glob("docs/**/configuration.md")).read_text().split("<!-- settings")[1].split("<!-- end")[0]
    for name, takes, default, variable, *_ in rows(table):
        setting = f"setting {name.strip('`')}"
        yield f"{setting} takes {re.split('[ ,]', takes)[0]}"
        if found := re.fullmatch(r"number(?:, (\d+) to (\d+)| from (\d+).*)", takes):
            yield within(setting, int(found[1] or found[3]), int(found[2] or 2**63 - 1))
        if re.fullmatch("`[^`]*`", default):
            yield f"{setting} defaults to {default.strip('`')}"
        if variable:
            yield f"{setting} has variable {variable.strip('`')}"


def file_key_facts(server: str) -> Iterator[str]:
    """The error for an unknown key lists the keys of its table, also those that the table of settings omits."""
    for table, required in TABLES.items():
        with tempfile.NamedTemporaryFile("w", suffix=".toml") as file:
            print(table.partition(" ")[0], required, "zzzzzzzzzzzz = 1", sep="\n", file=file, flush=True)
            command = [server, "start", "--config", file.name]
            done = subprocess.run(command, capture_output=True, text=True, timeout=30, check=False)
        keys = max(re.findall(r"\w+(?:,\s+\w+)+", done.stderr.partition("zzzzzzzzzzzz")[2]), key=len)
        yield from (f"setting {table or 'file'} has key {key}" for key in re.findall(r"\w+", keys))


def variable_facts(source: pathlib.Path) -> Iterator[str]:
    """Finds the names of environment variables in the source, outside of tests."""
    for path in source.glob("crates/*/src/**/*.rs"):
        if not re.search(r"/(tests?|testing|reference)(/|\.rs)", "/" + path.relative_to(source).as_posix()):
            code = re.split(r"#\[cfg\(test\)\]\nmod \w+ \{", path.read_text())[0]
            yield from (f"variable {name}" for name in VARIABLE.findall(code))


def metric_facts(source: pathlib.Path) -> Iterator[str]:
    """Reads the generated table, which test_metrics.py compares with running nodes."""
    for name, kind, labels, *_ in rows(next(source.glob("docs/**/metrics.md")).read_text()):
        yield f"metric {name.strip('`')} is {kind} with labels [{' '.join(sorted(re.findall('`(.*?)`', labels)))}]"
