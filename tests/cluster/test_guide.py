"""The operator's guide does what it says: every block of commands is run, every block of settings is loaded.

What a fence says is what is done with its block:

    bash      run, as a reader would who has done the quick start and is still in its shell
    console   what the block before it prints, among other lines
    text      an example of what is printed; not compared
    toml      read as a node's configuration
    sh        not run; it must be shell, its commands exist and so do the files of this repository (see NOT_RUN)
    java, python, go   saved under the name in its first line, a comment, for the commands after it

Comments on lines of their own keep the test's needs out of the reader's sight:

    <!-- test                            commands up to a line "-->", which wait for what a reader would wait for
    <!-- test accepts exit code 10 -->   in the next block, chronikctl may also exit with these codes
    <!-- test ignores numbers -->        in the next console block, a word with a digit matches any such word, and a unit any unit
"""

import functools
import json
import pathlib
import re
import shlex
import subprocess
import sys
import time

import pytest
from cluster import REPOSITORY
from guide import DOCS, Block, Shell, blocks, environment, pages, prose
from marks import slow_except
from node import ctl_binary
from server import free_ports, ports_in_use
from waiting import until

pytestmark = pytest.mark.timeout(600)

QUICK_START = "setup/quick-start.md"
FIRST_APPLICATION = "applications/first-application.md"
# The heading up to which a page's reader has followed the quick start. The readers of other pages have finished it.
BEGINS_AT = {
    QUICK_START: "Configure",
    "setup/development.md": "Configure",
    "setup/standalone.md": "Configure",
    "data/schema-registry.md": "Configure",
    "diagnosis/disasters.md": "Use",
    "diagnosis/snapshots.md": "Use",
    "nodes/moving-data.md": "Use",
    "nodes/testing-node-removal.md": "Use",
    "setup/migration.md": "Use",
    "data/backup.md": "Inspect",
}
# The sections that send their reader through a section of another page first: {(page, heading): (page, heading)}.
PREREQUISITES = {(FIRST_APPLICATION, "TLS and SASL"): ("setup/security.md", "Securing a cluster")}
SOURCE_KINDS = {"java", "python", "go"}
KINDS = {"bash", "console", "text", "toml", "sh", *SOURCE_KINDS}
# Blocks of commands that are not run, and why: {(page, kind): reason}. All others are.
NOT_RUN = {
    (FIRST_APPLICATION, "sh"): "they download the client libraries; provide_client_libraries uses those of tests/install.sh",
    ("setup/kubernetes.md", "sh"): "they need Docker or Kubernetes; tests/containers runs the image and the chart",
    ("reference/performance.md", "bash"): "the benchmark takes many minutes; bench/tests tests it",
    (QUICK_START, "sh"): "it runs until Ctrl-C, or needs three hosts; see test_development.py and test_secure_setup.py",
    ("setup/security.md", "sh"): "they need three hosts; test_secure_setup.py has them",
    ("setup/deployment.md", "sh"): "users, firewalls, services and Prometheus of a real host: they want root",
    ("diagnosis/troubleshooting.md", "sh"): "the journal and the log file of a real host",
    ("diagnosis/snapshots.md", "sh"): "these need a copy of the cluster; test_timelines.py has one",
    ("data/backup.md", "sh"): "a standby takes a second cluster; test_archive.py has both",
    ("diagnosis/clients.md", "sh"): "it needs running clients; test_client_metrics.py has the tool and the clients",
    ("applications/share-groups.md", "sh"): "they need running share consumers; test_share_operations.py has them",
    ("setup/single-sign-on.md", "sh"): "they need a provider; test_single_sign_on.py starts one",
    ("data/schemas.md", "sh"): "they need an outside schema registry; test_schemas.py starts one",
}
# The help of every command, with its examples.
GENERATED = "reference/chronikctl.md"


def is_run(block):
    return block.kind == "bash" and (block.page, block.kind) not in NOT_RUN


def all_blocks(*kinds):
    return [block for page in pages() for block in blocks(page) if block.kind in kinds]


# The pages that the quick start ends with continue each other, so they run after it, in its order.
EVERYDAY_LINKS = re.findall(r"\]\(\.\./([\w/-]+\.md)", (DOCS / QUICK_START).read_text().partition("## Everyday tasks")[2])


def section(page, heading):
    """The numbers of the lines from a heading of the second level to the next one."""
    starts = {line: number for number, line in prose(page) if line.startswith("## ")}
    start = starts[f"## {heading}"]
    return range(start, min((number for number in starts.values() if number > start), default=sys.maxsize))


def blocks_with_prerequisites(page):
    found = blocks(page)
    for (its_page, heading), (other, other_heading) in PREREQUISITES.items():
        if its_page == page:
            lines, other_lines = section(page, heading), section(other, other_heading)
            first = next(index for index, block in enumerate(found) if block.page == page and block.line in lines)
            found[first:first] = [block for block in blocks(other) if block.line in other_lines]
    return found


def blocks_of_run(page):
    return [block for part in [page, *(EVERYDAY_LINKS if page == QUICK_START else [])] for block in blocks_with_prerequisites(part)]


PAGES = [page for page in pages() if page not in EVERYDAY_LINKS and any(map(is_run, blocks_of_run(page)))]


def words(line, varies):
    """With `varies`, each run of numbers and units is one placeholder."""
    return (re.sub(r"(?:\S*\d\S*(?: +(?:[KMG]?i?B(?:/s)?|ms|s|min|h)\b)?\s*)+", "# ", line) if varies else line).split()


def save(shell, name, text):
    """Writes a file in the shell's working directory."""
    name = shlex.quote(name)
    shell.run(Block(f"saving {name}", time.monotonic_ns(), "bash", f'mkdir -p "$(dirname {name})"; printf %s {shlex.quote(text)} > {name}'))


def provide_client_libraries(shell):
    """Does without a network what the page's downloads do, with the versions that the page names."""
    downloads = "".join(block.text for block in blocks(FIRST_APPLICATION) if block.kind == "sh")
    module = REPOSITORY / "tests/clients/go"
    requirements = (module / "go.mod").read_text().partition("\n")[2]
    assert "franz-go " + re.search(r"franz-go\S*@(\S+)", downloads)[1] in requirements
    save(shell, "go.mod", f"module shop\n{requirements}")
    save(shell, "go.sum", (module / "go.sum").read_text())
    jars = [REPOSITORY / f"tests/.deps/kafka/{name}-{version}.jar" for name, version in re.findall(r"-Dartifact=\S+:(\S+):(\S+)", downloads)]
    # The shell has an empty home directory, and Go keeps its modules and builds in the real one.
    home = shlex.quote(str(pathlib.Path.home()))
    commands = [
        f"mkdir lib; cp {shlex.join(map(str, jars))} lib",
        f"export GOMODCACHE=$(HOME={home} go env GOMODCACHE) GOCACHE=$(HOME={home} go env GOCACHE)",
        "export GOPROXY=off GOTOOLCHAIN=local CGO_ENABLED=0",
    ]
    shell.run(Block("client libraries", 1, "bash", "\n".join(commands)))


@pytest.fixture
def shell(default_ports):
    with Shell() as running:
        yield running


@pytest.mark.kills
@pytest.mark.parametrize("page", slow_except(PAGES, QUICK_START))
def test_the_blocks_of_a_page_run(page, shell):
    (end,) = [number for number, line in prose(QUICK_START) if line == f"## {BEGINS_AT.get(page, 'Everyday tasks')}"]
    for block in blocks(QUICK_START):
        if is_run(block) and block.line < end:
            shell.run(block)
    if page == FIRST_APPLICATION:
        provide_client_libraries(shell)
    printed = []
    for block in blocks_of_run(page):
        if block.kind in SOURCE_KINDS:
            save(shell, block.text.split()[1], block.text)
        elif is_run(block):
            output = shell.run(block).splitlines()
            printed = printed if block.is_hidden else output
        elif block.kind == "console":
            found = [words(line, block.varies) for line in printed]
            missing = [line for line in block.text.splitlines() if line and words(line, block.varies) not in found]
            assert not missing, f"docs/{block} promises {missing}; the block before it printed:\n" + "\n".join(printed)


def test_no_process_of_a_shell_listens_after_its_end():
    """The kernel frees the memory of a killed process before it closes the sockets, so this one listens long after bash has exited."""
    (port,) = free_ports(1)
    server = f"import signal, socket; memory = b'x' * 2**28; listener = socket.create_server(('127.0.0.1', {port})); signal.pause()"
    with Shell() as running:
        running.run(Block("none.md", 1, "bash", f'python3 -c "{server}" &'))
        until(lambda: ports_in_use([port]), "the server listens")
    assert not ports_in_use([port])


def test_every_block_says_what_it_is():
    for block in (block for page in pages() for block in blocks(page)):
        assert block.kind in KINDS, f"docs/{block}: {block.kind!r} is none of {sorted(KINDS)}"
        assert is_run(block) or block.kind not in ("bash", "sh") or (block.page, block.kind) in NOT_RUN, (
            f"docs/{block}: {block.kind} is not run there; use bash"
        )
    for block in all_blocks(*SOURCE_KINDS):
        assert block.page in PAGES and re.match(r"(//|#) [\w/]+\.\w+\n", block.text), f"docs/{block} names no file, or nothing runs it"
    for block in all_blocks("text"):
        if block.page != GENERATED:
            assert not re.search(r"^\W*(chronik|kafka-|curl |kill )", block.text, re.M), f"docs/{block} holds commands: use bash"


def test_the_reader_sees_no_command_that_only_the_test_needs():
    shown = [block for block in all_blocks("bash") if not block.is_hidden and block.page != GENERATED]
    assert [str(block) for block in shown if re.search(r"\buntil .*; do|\[ \$\? = |tail --pid|\|\| true", block.text)] == []


@pytest.mark.parametrize("block", all_blocks("toml"), ids=str)
def test_every_setting_is_taken_by_a_node(block, tmp_path):
    """A command that finds its key through a configuration reads it as the node does, and says 2 if it is wrong."""
    file = tmp_path / "node.toml"
    file.write_text(block.text)
    done = ctl("node", "list", "--config", str(file), "--admin", "127.0.0.1:1", home=tmp_path)
    assert done.returncode != 2, f"docs/{block}: {done.stderr}"


@pytest.mark.parametrize("block", all_blocks("sh"), ids=str)
def test_what_is_not_run_is_shell_and_names_files_that_exist(block):
    done = subprocess.run(["bash", "-n"], input=block.text, text=True, capture_output=True)
    assert done.returncode == 0, f"docs/{block}: {done.stderr}"
    for path in re.findall(r"(?<![/\w])(?:deploy|completions|man)/\S+", block.text):
        assert list(REPOSITORY.glob(path)), f"docs/{block}: there is no {path}"


def ctl(*arguments, home):
    return subprocess.run([ctl_binary(), *arguments], capture_output=True, text=True, timeout=30, env=environment(home) | {"HOSTNAME": "kafka1"})


def commands():
    """(command, page) of all that is named and not run. What is in capitals or a number is for the reader to fill in."""
    for folder, page in [*((DOCS, page) for page in pages()), (REPOSITORY, "README.md")]:
        text = "\n".join(line for _, line in prose(page, folder))
        named = re.findall(r"`chronikctl\s+([^`]+)`", text)
        for block in blocks(page, folder):
            if block.kind == "sh" or folder == REPOSITORY:
                named += re.findall(r"^\s*chronikctl ([^#\n]+)", block.text, re.M)
        yield from ((command, page) for command in named)


def test_every_command_that_is_not_run_exists(tmp_path):
    help_of = functools.cache(lambda *words: ctl(*words, "--help", home=tmp_path))
    for command, page in commands():
        words = re.match(r"(?:[a-z][a-z-]*(?:\s+|$))*", command)[0].split()
        flags = re.findall(r"(?<!\S)--?[a-z][a-z-]*", command)
        shown = help_of(*words)
        assert shown.returncode == 0, f"{page}: `chronikctl {command}`: {shown.stderr}"
        unknown = [flag for flag in flags if not re.search(rf"(?<![\w-]){flag}(?![\w-])", shown.stdout)]
        assert not unknown, f"{page}: `chronikctl {command}`: there is no {unknown}"


def test_every_finding_has_its_entry():
    """The codes that the API's description promises, those that the broker makes, those that the guide explains."""
    schemas = json.loads((DOCS / "openapi.json").read_text())["components"]["schemas"]
    promised = set(re.findall(r"`(\w+)`", schemas["Finding"]["properties"]["code"]["description"]))
    # The reasons against stopping a node are no findings of health.
    views = [view for view in (REPOSITORY / "crates/status/src/views").glob("*.rs") if view.stem not in ("stopping", "tests")]
    variants = re.findall(r"\bFindingCode::(\w+)", "".join(view.read_text().split("#[cfg(test)]")[0] for view in views))
    made = {re.sub(r"(?<!^)(?=[A-Z])", "_", variant).lower() for variant in variants}
    explained = re.findall(r"^\| `(\w+)` \| (?:critical|warning|info) \|", (DOCS / "diagnosis/troubleshooting.md").read_text(), re.M)
    assert made and made == promised == set(explained) and len(explained) == len(set(explained))


def test_every_log_line_that_is_explained_can_be_logged():
    """The first column of the table under "Log analysis", in the source of what a node runs."""
    page = (DOCS / "diagnosis/troubleshooting.md").read_text()
    table = page.partition("\n## Log analysis\n")[2].partition("\n## ")[0]
    rows = [line.split(" | ")[0] for line in table.splitlines() if line.startswith("| `")]
    lines = [line for row in rows for line in re.findall("`([^`]+)`", row)]
    sources = (path.read_text() for path in (REPOSITORY / "crates").glob("*/src/**/*.rs"))
    logged = re.sub(r"\\\n\s*", "", "\n".join(sources))  # a text over several lines is one
    assert lines and not [line for line in lines if line not in logged]


def test_every_test_that_is_named_exists():
    tests = list((REPOSITORY / "tests" / "cluster").glob("test_*.py"))
    known = {path.stem for path in tests}
    known.update(name for path in tests for name in re.findall(r"^def (test_\w+)", path.read_text(), re.M))
    assert set(re.findall(r"`(test_\w+)`", (REPOSITORY / "CONTRIBUTING.md").read_text())) <= known
    for page in pages():
        assert not re.findall(r"`test_\w+", (DOCS / page).read_text()), f"docs/{page}: tests are named in CONTRIBUTING.md"


def table_rows(text, heading):
    """The cells of the rows in a section's tables, without their headers."""
    body = text.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    return [row.strip("| ").split(" | ") for row in re.findall(r"^\| .*(?!\n\|-)$", body, re.M)]


def test_the_figures_of_the_readme_are_the_measured_ones():
    """Each row has the medians of both systems and their ratio, and is level exactly if the published row is."""
    measured = [row[1:] for row in table_rows((DOCS / "reference/performance.md").read_text(), "Results")]
    rows = table_rows((REPOSITORY / "README.md").read_text(), "Performance")
    claimed = [[ours.split()[0], theirs.split()[0], ratio + (", level" if faster == "Level" else "")] for _, ours, theirs, ratio, faster in rows]
    assert claimed and [row for row in claimed if row not in measured] == []


def test_every_counterpart_of_a_kafka_setting_exists():
    settings = {row[0].strip("`") for row in table_rows((DOCS / "reference/configuration.md").read_text(), "Settings")}
    rows = table_rows((DOCS / "setup/coming-from-kafka.md").read_text(), "From server.properties")
    named = {name for row in rows if len(row) == 3 for name in re.findall(r"`([^`]+)`", row[1])}
    assert named and named - settings == set()


def test_the_index_lists_every_page():
    assert set(re.findall(r"\]\(([\w/-]+\.md)", (DOCS / "README.md").read_text())) == set(pages()) - {"README.md"}


def test_every_page_that_a_program_or_deployment_file_names_exists():
    names = {path.name for path in [*DOCS.rglob("*.md"), *REPOSITORY.glob("*.md")]}
    for path in filter(lambda path: path.is_file(), [*REPOSITORY.glob("crates/*/src/**/*.rs"), *REPOSITORY.glob("deploy/**/*")]):
        text = path.read_text(errors="replace")
        missing = set(re.findall(r"(?:\b[Ss]ee |\bin |guide's )([\w-]+\.md)\b", text)) - names
        missing |= {page for page in re.findall(r"docs/([\w/-]+\.md)\b", text) if not (DOCS / page).exists()}
        assert not missing, f"{path}: there is no {missing}"


def test_every_link_leads_somewhere():
    patterns = ("**/*.md", "../*.md", "../bench/*.md", "../crates/*/*.md", "../tests/suites/*/*.md")
    for page in sorted(str(path.relative_to(DOCS)) for pattern in patterns for path in DOCS.glob(pattern)):
        for _, line in prose(page):
            for target, anchor in re.findall(r"\]\((?!https?:)([^)#\s]*)(?:#([^)\s]+))?\)", line):
                file = (DOCS / page).parent / target if target else DOCS / page
                assert file.exists(), f"docs/{page}: there is no {target}"
                if anchor:
                    titles = [title for _, title in prose(file.name, file.parent) if title.startswith("#")]
                    anchors = [re.sub(r"[^\w -]", "", title.lstrip("# ")).lower().replace(" ", "-") for title in titles]
                    assert anchor in anchors, f"docs/{page}: {target} has no heading {anchor}"
