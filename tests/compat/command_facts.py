"""The command lines of both programs: commands and flags from their help, exit codes and JSON output from running them."""

import json
import pathlib
import re
import subprocess
import tempfile
from collections.abc import Iterator
from typing import Any

from facts import only

# Commands that a round runs in this order; the round leaves the cluster as it found it. The JSON of most commands is a
# response of the admin API with a few more fields at the top, and only those are compared. With "*", chronikctl
# defines the whole output, and all of it is compared.
ROUND = """
status
health
node list
node describe 2
node can-stop 2
node drain 2 --dry-run
*restart-plan
operation list
topic list
topic describe orders
topic clients orders
topic create scratch --replication-factor 3
topic alter scratch --partitions 2
config set retention.ms=1000 --topic scratch
topic delete scratch --yes
topic undelete scratch --yes
topic delete scratch --yes --permanent
*topic describe unknown
partition list
partition describe orders-0
group list
group describe billing
group reset-offsets billing --to-earliest --dry-run
transaction list
raft list
raft describe __metadata
backup status
backup list
restore orders --as copy --dry-run
events
audit
why topic orders
key list
user list
user create bob
user password bob --yes
*user delete bob --yes
quota list
quota set --user bob producer_byte_rate=1
quota delete --user bob --yes
acl list
acl create --principal User:bob --producer --topic orders
acl delete --principal User:bob --yes
config view 1
*doctor
"""
# Commands of the round that version 2.6 ran without --yes. The upgrade step for scripts is to add it.
NEED_YES = {"config set retention.ms=1000 --topic scratch", "topic alter scratch --partitions 2"}
# The recorded command lines with a hidden alias that is deleted, and their present spelling. No other fact has a hidden alias.
DELETED_ALIASES = {"output topic delete scratch --yes --for-good": "output topic delete scratch --yes --permanent"}
# The ends of recorded defaults that have changed on purpose, and their present text.
CHANGED_DEFAULTS = {"or else the one that the Java client chooses": "or else where the topic's producers put the key"}


def help_facts(program: str, words: list[str]) -> Iterator[str]:
    """`words` are the name of the program and of a command. A visible alias counts as the spelling that it replaces."""
    text = subprocess.run([program, *words[1:], "--help"], capture_output=True, text=True, check=True).stdout
    command = f"command {' '.join(words)}"
    sections = dict(re.findall(r"^([A-Z][\w ]*):\n((?:(?: .*)?\n)*)", text, re.MULTILINE))

    usage = re.findall(r"^Usage: (.*)", text, re.MULTILINE)[0]
    usage, groups = re.subn(r"<--[^>]*>", "", re.sub(r"(?<=[a-z]) <[^>]+>(?=[|>])", "", usage))
    required = re.findall(r" (--[\w-]+)", usage)
    positionals = re.findall(r" <", re.sub(r" --[\w-]+ <\S+>", "", usage))
    counted = [f"argument-{n}" for n, _ in enumerate(positionals, 1)] + [f"choice-{n + 1}" for n in range(groups)]
    yield only(f"{command} requires", required + counted)

    for n, entry in enumerate(entries(sections.get("Arguments", ""), r"[<\[]"), 1):
        yield from value_facts(f"{command} argument {n}", entry)
    for section in sections.values():
        for entry in entries(section, r"(?:-\w, |    )--"):
            spelling = re.match(r"\s*(?:(-\w), )?(--[\w-]+)( <)?", entry)
            assert spelling, entry
            for flag in filter(None, [spelling[1], spelling[2], *aliases(entry)]):
                yield from value_facts(f"{command} flag {flag}{' VALUE' if spelling[3] else ''}", entry)
    codes = re.findall(r"^ +(\d+)  ", sections.get("Exit codes", ""), re.MULTILINE)
    yield from (f"{command} exit code {code}" for code in codes)

    commands = "".join(section for heading, section in sections.items() if heading.lower().endswith("commands"))
    for entry in entries(commands, r"\w"):
        for name in {entry.split()[0], *aliases(entry)} - {"help"}:
            yield from help_facts(program, [*words, name])


def recorded(recording: pathlib.Path) -> Iterator[str]:
    """Yields the facts of a recording, with the present spelling for each of `DELETED_ALIASES` and `CHANGED_DEFAULTS`."""
    text = recording.read_text()
    for released, present in CHANGED_DEFAULTS.items():
        text = text.replace(released, present)
    for fact in text.splitlines():
        subject, colon, rest = fact.partition(":")
        yield DELETED_ALIASES.get(subject, subject) + colon + rest


def entries(section: str, beginning: str) -> list[str]:
    return re.split(rf"^(?=  {beginning})", section, flags=re.MULTILINE)[1:]


def aliases(entry: str) -> list[str]:
    return [name for names in re.findall(r"\[alias(?:es)?: (.*?)\]", entry) for name in names.split(", ")]


def value_facts(subject: str, entry: str) -> Iterator[str]:
    yield subject
    yield from (f"{subject} defaults to {value}" for value in re.findall(r"\[default: (.*?)\]", entry))
    listed = [value for values in re.findall(r"\[possible values: (.*?)\]", entry) for value in values.split(", ")]
    yield from (f"{subject} accepts {value}" for value in listed + re.findall(r"^ +- ([\w-]+)(?::|$)", entry, re.MULTILINE))


def output_facts(cluster: Any) -> Iterator[str]:
    """Runs one round of commands against a cluster that holds the sample."""
    node = cluster.nodes[0]
    environment = node.environment() | {"XDG_CONFIG_HOME": str(node.directory), "CHRONIK_ADMIN_URL": f"http://{node.at('admin')}"}

    def run(line: str, *more: str, program: str = node.ctl_program, **variables: str) -> subprocess.CompletedProcess[str]:
        options: dict[str, Any] = {"cwd": node.directory, "env": environment | variables, "stdin": subprocess.DEVNULL}
        return subprocess.run([program, *line.split(), *more], capture_output=True, text=True, timeout=90, check=False, **options)

    def output(line: str, *more: str) -> Iterator[str]:
        yes = ["--yes"] if line in NEED_YES else []
        done, subject = run(line.lstrip("*"), *more, *yes, "-o", "json"), f"output {line}:"
        body = json.loads(done.stdout or done.stderr)
        if body["kind"] not in ("Doctor", "Assessment"):  # their verdicts depend on the machine and the version
            yield f"{subject} exits with {done.returncode}"
        yield f"{subject} is {body['kind']} version {body['version']}"
        yield from shape(f"{subject} $", body, depth=99 if line.startswith("*") else 1)

    for line in ROUND.strip().splitlines():
        yield from output(line)
    with tempfile.TemporaryDirectory() as folder:
        yield from output("*debug bundle --file", f"{folder}/bundle.tar.gz")
    yield from output("assess --bootstrap", node.address)
    yield from output("*config view --config", str(node.config))
    yield from output("key create spare --role read")
    yield from output("*key revoke --yes", cluster.request("/admin/v1/keys", {"name": "spare", "role": "read"})["id"])
    assert run("context add sample --protected --colour red --admin", environment["CHRONIK_ADMIN_URL"]).returncode == 0
    yield from output("*context list")
    assert run("context remove sample").returncode == 0

    failures = {
        "wrong usage": run("node list --no-such-flag"),
        "no node": run("node list", CHRONIK_ADMIN_URL=f"http://{cluster.make_node(9).at('admin')}"),
        "a wrong key": run("node list", CHRONIK_ADMIN_API_KEY="not-the-right-key"),
        "a rejected request": run("remove-node 3 --dry-run"),
        "a server with a wrong setting": run("start", program=node.program, CHRONIK_NODE_ID="0"),
        "a second server on a data directory": run("start --config", str(node.config), program=node.program),
    }
    yield from (f"output with {what}: exits with {done.returncode}" for what, done in failures.items())


def shape(path: str, value: Any, depth: int) -> Iterator[str]:
    if value is not None:
        yield f"{path} is {type(value).__name__}"
    if depth and isinstance(value, dict):
        yield from (fact for name, item in value.items() for fact in shape(f"{path}.{name}", item, depth - 1))
    if depth and isinstance(value, list):
        yield from (fact for item in value for fact in shape(f"{path}[]", item, depth - 1))
