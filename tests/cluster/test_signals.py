"""Signals, Ctrl-Z and closed or full pipes in the commands of chronikctl and `chronik-server cluster`."""

import concurrent.futures
import contextlib
import fcntl
import functools
import http.client
import http.server
import json
import os
import pathlib
import re
import resource
import select
import shutil
import signal
import subprocess
import termios
import threading
from dataclasses import dataclass

import cluster as clusters
import pytest
from cluster import ctl_binary, server_binary, until
from sessions import command_tree, environment, prompt

SECONDS = 60
SIGNALS = [signal.SIGINT, signal.SIGTERM, signal.SIGHUP]
# A command with one of these flags asks, streams, waits, or reads or writes a file.
FLAGS = r"(?m)^ +(-\w, )?--(yes|follow|wait|timeout|records?|file)( |$)"
QUESTION = r"\[y/N\] $|to confirm: $"
DASHBOARD = "quit"
ENTER_SCREEN, LEAVE_SCREEN = "\x1b[?1049h", "\x1b[?1049l"
ADDRESSES = "--kafka {kafka} --wal {wal} --raft {raft}"

# The arguments with which a command reaches its question in a protected context.
QUESTIONS = {
    "acl create": "--principal User:b --operation read --topic orders",
    "acl delete": "--principal User:a",
    "add-node": f"2 {ADDRESSES}",
    "apply": "-f topics.yaml",
    "backup abandon": "1",
    "backup resume": "",
    "backup unfence": "",
    "config set": "--topic orders retention.ms=1000",
    "config unset": "--topic orders retention.ms",
    "doctor": "--benchmark",
    "group alter": "readers --set share.retry.backoff.ms=1000",
    "group copy-offsets": "readers others",
    "group delete": "readers",
    "group delete-offsets": "readers --topic orders",
    "group reset-offsets": "readers --to-latest",
    "group skip": "readers orders-0",
    "key create": "ci --role read",
    "key revoke": "1",
    "link alter": "old --groups readers",
    "link create": "old --bootstrap {kafka}",
    "link delete": "old",
    "link pause": "old",
    "link resume": "old",
    "node add": f"2 {ADDRESSES}",
    "node drain": "1",
    "node remove": "1",
    "node replace": "1",
    "node scale-down": "1",
    "node undrain": "1",
    "operation cancel": "1",
    "partition move": "orders-0 --replicas 1",
    "partition transfer-leader": "orders-0",
    "promote": "",
    "quota delete": "--user alice",
    "quota set": "--user alice producer_byte_rate=1000000",
    "rebalance": "",
    "remove-node": "1",
    "restore": "orders",
    "schema alter": "orders-value --compatibility FULL",
    "schema register": "orders-value -f order.avsc",
    "topic alter": "orders --partitions 2",
    "topic create": "new",
    "topic delete": "orders",
    "topic produce": "orders",
    "topic purge": "deleted",
    "topic trim": "orders --before-offset 1",
    "topic undelete": "deleted",
    "transaction acknowledge": "",
    "user create": "bob",
    "user delete": "alice",
    "user password": "alice",
}


@dataclass
class Case:
    """A command, and the state in which it gets the signal."""

    command: str
    arguments: str
    # Its output in that state. Without one, it waits for a node that does not respond.
    shown: str | None = None
    # Its exit code when its reader leaves. Without one, it continues.
    without_reader: int | None = None
    # Its output after a signal.
    report: str = ""
    is_on_terminal: bool = False
    is_server: bool = False


CASES = [
    # It comes first, because it takes longest to give up on a terminal that takes no output.
    Case("top", "", DASHBOARD, is_on_terminal=True),
    *(
        Case(command, arguments, QUESTION, report="nothing was changed", is_on_terminal=True)
        for command, arguments in QUESTIONS.items()
    ),
    # These ask only about objects that are costly to set up.
    Case("group pause", "readers --dry-run"),
    Case("group redeliver", "readers --dry-run"),
    Case("group resume", "readers --dry-run"),
    Case("link promote", "orders --dry-run"),
    Case("link reattach", "old orders --dry-run"),
    Case("recover", "--lost 2"),
    Case("schema delete", "orders-value --dry-run"),
    Case("transaction abort", "payments --dry-run"),
    Case("undo", "1-5f3a9c20-17"),
    Case("debug bundle", ""),
    Case("demo", "--server ./never-ready", "Starting three nodes"),
    Case("diff", "-f topics.yaml"),
    Case("events", "--follow --kind topic_created", "orders", 0),
    Case("group discarded", "readers --records"),
    Case("health", "--follow", "(?i)healthy|degraded", 0),
    Case("health", "--wait", None, 141),
    Case("node can-stop", "1 --wait", None, 141),
    Case("operation watch", "1", ".", 141, "continues in the background"),
    Case("operation watch", "1", ".", 141, "continues in the background", is_server=True),
    Case("remove-node", "1 --force", QUESTION, report="nothing was changed", is_on_terminal=True, is_server=True),
    Case("schema check", "orders-value -f order.avsc"),
    Case("schema diff", "orders-value -f order.avsc"),
    Case("topic consume", "orders --follow", "first", 0),
    Case("topic search", "orders --text first --follow", "first", 0, "1 record"),
]


class Proxy(http.server.ThreadingHTTPServer):
    """Forwards to a node. It withholds the responses that `holds` selects, and has its own for some paths."""

    def __init__(self, node, holds, responses=None):
        super().__init__(("127.0.0.1", 0), Forwarder)
        self.node, self.holds, self.responses = node, holds, responses or {}
        self.held, self.released = threading.Event(), threading.Event()
        self.url, self.drops_held = f"http://127.0.0.1:{self.server_port}", False
        self.loses = lambda _: False  # whether the response for a path is dropped after the node has sent it
        self.transferred = 0  # bytes in the bodies of requests and responses
        threading.Thread(target=self.serve_forever, args=(0.01,)).start()

    def __exit__(self, *_):
        self.released.set()
        self.shutdown()
        self.server_close()


class Forwarder(http.server.BaseHTTPRequestHandler):
    def forward(self):
        request = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.server.holds(f"{self.command} {self.path} {request.decode(errors='replace')}"):
            self.server.held.set()
            self.server.released.wait()
            if self.command == "GET" or self.server.drops_held:
                return
        if self.path in self.server.responses:
            status, content = self.server.responses[self.path]
            media_type, body = "application/json", json.dumps(content).encode()
        else:
            with contextlib.closing(http.client.HTTPConnection(self.server.node.at("admin"), timeout=SECONDS)) as connection:
                connection.request(self.command, self.path, request, dict(self.headers))
                response = connection.getresponse()
                status, media_type, body = response.status, response.getheader("Content-Type", ""), response.read()
        if self.server.loses(self.path):
            return
        with contextlib.suppress(ConnectionError):
            self.server.transferred += len(request) + len(body)
            self.send_response(status)
            self.send_header("Content-Type", media_type)
            self.end_headers()
            self.wfile.write(body)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = forward

    def log_message(self, *_):
        pass


class Job:
    """A command in a process group of its own, as a shell starts it. Its output goes to one pipe or terminal."""

    def __init__(self, site, line, url=None, is_on_terminal=False, is_server=False, ignored=(), context="", under=(), **streams):
        self.line, self.output, self.is_stalled = line, "", False
        self.reader, self.writer = os.openpty() if is_on_terminal else os.pipe()
        os.set_blocking(self.reader, False)
        self.modes = termios.tcgetattr(self.writer) if is_on_terminal else None
        program = [*under, server_binary(), "cluster"] if is_server else [*under, ctl_binary()]
        # Tests that run in the background inherit an ignored SIGINT.
        command = ["env", "--default-signal", *(f"--ignore-signal={name}" for name in ignored), *program, *line.split()]
        defaults = {"stdin": self.writer if is_on_terminal else subprocess.PIPE, "stdout": self.writer, "stderr": self.writer}
        grouping = {} if streams.get("start_new_session") else {"process_group": 0}
        variables = site.variables | {"CHRONIK_CONTEXT": context} | ({"CHRONIK_ADMIN_URL": url} if url else {})
        self.process = subprocess.Popen(command, cwd=site.folder, env=variables, **(defaults | grouping | streams))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()
        self.close_reader()
        os.close(self.writer)

    def __str__(self):
        return f"{self.line}: status {self.process.poll()}, output {self.read()[-2000:]!r}"

    def read(self):
        with contextlib.suppress(BlockingIOError):
            while self.reader is not None and not self.is_stalled:
                self.output += os.read(self.reader, 1 << 16).decode(errors="replace")
        return self.output

    def close_reader(self):
        if self.reader is not None:
            os.close(self.reader)
            self.reader = None

    def wait(self, condition, what):
        until(condition, lambda: f"{what}; {self}", SECONDS, pause=0.01)

    def shows(self, pattern):
        def is_shown():
            has_ended = self.process.poll() is not None
            # A terminal passes its output on with a delay.
            assert not has_ended or self.modes or re.search(pattern, self.read()), f"no {pattern!r}; {self}"
            return re.search(pattern, self.read())

        self.wait(is_shown, f"it shows {pattern!r}")

    def type(self, text):
        if self.modes:
            os.write(self.reader, text.encode())
        else:
            os.write(self.process.stdin.fileno(), text.encode())

    def stall(self):
        """Blocks further output: fills the pipe, or suspends the terminal as Ctrl-S does."""
        self.is_stalled = True
        if self.modes:
            termios.tcflow(self.writer, termios.TCOOFF)
            return
        # A descriptor of its own leaves that of the command in blocking mode.
        with open(f"/proc/self/fd/{self.writer}", "wb", buffering=0) as pipe:
            os.set_blocking(pipe.fileno(), False)
            while pipe.write(b"x" * select.PIPE_BUF):
                pass

    def status(self):
        """The status as a shell reports it."""
        self.wait(lambda: (self.read(), self.process.poll())[1] is not None, "it ends")
        return 128 - self.process.returncode if self.process.returncode < 0 else self.process.returncode

    def is_stopped(self):
        assert self.process.poll() is None, str(self)
        return os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WNOHANG | os.WNOWAIT) is not None

    def is_restored(self):
        output = self.read()
        return termios.tcgetattr(self.writer) == self.modes and output.count(ENTER_SCREEN) == output.count(LEAVE_SCREEN)

    def stop_and_continue(self):
        is_full_screen = ENTER_SCREEN in self.read()
        self.process.send_signal(signal.SIGTSTP)
        self.wait(self.is_stopped, "it stops")
        if self.modes:
            self.wait(self.is_restored, "the terminal is restored")
        self.process.send_signal(signal.SIGCONT)
        if is_full_screen:
            self.shows(rf"(?s){re.escape(LEAVE_SCREEN)}.*{re.escape(ENTER_SCREEN)}.*{DASHBOARD}")


class Site:
    """One node with a few objects, and a folder with the files that the commands name."""

    def __init__(self, cluster, folder):
        (self.node,) = cluster.nodes
        self.cluster, self.folder = cluster, folder
        # Responses that stand for objects which one node cannot have.
        self.responses = {}
        self.variables = environment(cluster, XDG_CONFIG_HOME=str(folder), TMPDIR=str(folder))
        self.url = self.variables["CHRONIK_ADMIN_URL"]

    def ctl(self, line, text=""):
        done = subprocess.run(
            [ctl_binary(), *line.split()],
            input=text,
            cwd=self.folder,
            env=self.variables,
            capture_output=True,
            text=True,
            timeout=SECONDS,
        )
        assert done.returncode == 0, done.stderr
        return done.stdout


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with clusters.Cluster(1, settings=clusters.UNHURRIED) as cluster:
        site = Site(cluster, tmp_path_factory.mktemp("signals"))
        for line in [
            "topic create orders --partitions 1",
            "topic create deleted",
            "topic delete deleted --yes",
            "user create alice",
            # Each address gets its own timeout, so a preview succeeds on a slow machine.
            f"context add guarded --admin {','.join([site.url] * 10)} --protected",
            "quota set --user alice producer_byte_rate=2000000",
            "acl create --principal User:a --operation read --topic other --prepare --yes",
        ]:
            site.ctl(line)
        site.ctl("topic produce orders", "first\nsecond\n")
        site.ctl("group reset-offsets readers --topic orders --to-earliest --yes")
        (site.folder / "topics.yaml").write_text("topics: [{name: applied}]\n")
        (site.folder / "order.avsc").write_text('"int"')
        (site.folder / "never-ready").write_text("#!/bin/sh\nexec sleep 600\n")
        (site.folder / "never-ready").chmod(0o755)
        operation = json.loads(site.ctl("rebalance --dry-run -o json"))["operation"] | {"operation_id": 1, "state": "moving"}
        site.responses["/admin/v1/operations/1"] = 200, operation
        yield site


@contextlib.contextmanager
def started(site, case, **streams):
    """The command of a case, once it has reached its state."""
    with contextlib.ExitStack() as stack:
        url = None
        if case.shown is None or case.command == "operation watch":
            proxy = stack.enter_context(Proxy(site.node, lambda _: case.shown is None, site.responses))
            # Each address gets its own timeout, so the command keeps waiting on a slow machine.
            url = ",".join([proxy.url] * 10)
        line = f"{case.command} {case.arguments}".format(**{name: site.node.at(name) for name in ("kafka", "wal", "raft")})
        context = "guarded" if case.shown == QUESTION else ""
        job = stack.enter_context(Job(site, line, url, case.is_on_terminal, case.is_server, context=context, **streams))
        if case.shown:
            job.shows(case.shown)
        else:
            job.wait(proxy.held.is_set, "it sends a request")
        yield job


def check_signal(site, case, number):
    with started(site, case) as job:
        job.stop_and_continue()
        job.process.send_signal(number)
        assert job.status() == 128 + number, str(job)
        job.shows(case.report)
        if case.is_on_terminal:
            job.wait(job.is_restored, "the terminal is restored")


def check_stalled_reader(site, case):
    with started(site, case) as job:
        job.stall()
        job.process.terminate()
        assert job.status() == 143, str(job)
        assert not job.modes or termios.tcgetattr(job.writer) == job.modes, str(job)


def check_closed_pipe(site, case):
    if case.shown == QUESTION:
        with closed_pipe() as pipe, started(site, case, stdout=pipe) as job:
            job.type("n\n")
            assert job.status() == 1, str(job)
            job.shows("nothing was changed")
    elif case.is_on_terminal:
        with closed_pipe() as pipe, Job(site, case.command, stdout=pipe) as job:
            assert job.status() in (0, 10), str(job)
    else:
        with started(site, case) as job:
            job.close_reader()
            if case.without_reader is None:
                job.process.terminate()
            assert job.status() == (143 if case.without_reader is None else case.without_reader), str(job)


def test_every_streaming_or_asking_command_handles_each_signal_and_a_closed_or_full_pipe(site):
    assert {case.command for case in CASES} == {command for command, text in command_tree().items() if re.search(FLAGS, text)}
    checks = [check_stalled_reader, check_closed_pipe, *(functools.partial(check_signal, number=number) for number in SIGNALS)]
    # The commands mostly wait.
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        runs = [(case, check, pool.submit(check, site, case)) for case in CASES for check in checks]
    failures = [f"{case.command}, {check}: {run.exception()!r}" for case, check, run in runs if run.exception()]
    assert not failures, "\n".join(failures)
    assert not list(site.folder.glob("chronik-*")), "demo and debug bundle leave no files"
    assert site.ctl("topic list -o name") == "orders\n"


@contextlib.contextmanager
def closed_pipe():
    reader, writer = os.pipe()
    os.close(reader)
    with open(writer, "wb") as pipe:
        yield pipe


@contextlib.contextmanager
def small_pipe(is_full):
    """Yields both ends of a pipe that holds one page, and that is not read."""
    reader, writer = os.pipe()
    with open(reader, "rb"), open(writer, "wb"):
        size = fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 1)
        os.write(writer, b"x" * size * is_full)
        yield reader, writer


@pytest.fixture
def records(site, topic):
    """A topic of its own."""
    site.ctl(f"topic create {topic} --partitions 1")
    yield topic
    site.ctl(f"topic delete {topic} --yes")


@contextlib.contextmanager
def producer(site, topic, **options):
    """`topic produce`, after it has written two records."""
    with Job(site, f"topic produce {topic}", **options) as job:
        job.type("one\ntwo\n")
        job.wait(lambda: "two" in site.ctl(f"topic consume {topic}"), "the records are written")
        yield job


@pytest.mark.smoke
@pytest.mark.parametrize("number", SIGNALS)
def test_produce_reports_its_records_while_its_input_blocks(site, records, number):
    with producer(site, records) as job:
        job.process.send_signal(number)
        assert job.status() == 128 + number
        job.shows("(?s)2 records.*3 and all after it")


def test_an_ignored_signal_stays_ignored(site, records):
    with producer(site, records, ignored=["HUP", "INT"]) as job:
        job.process.send_signal(signal.SIGHUP)
        job.process.send_signal(signal.SIGINT)
        job.type("three\n")
        job.process.stdin.close()
        job.process.stdin = None
        assert job.status() == 0
        job.shows("3 records")


def test_a_report_goes_to_standard_error_if_standard_output_is_full_or_closed(site, records):
    with small_pipe(is_full=True) as (_, full), closed_pipe() as closed:
        for streams, report in [
            ({"stdout": full}, "2 records"),
            ({"stdout": closed}, "2 records"),
            ({"stdout": full, "stderr": full}, ""),
        ]:
            with (
                Proxy(site.node, lambda request: "dHdv" in request or "two" in request) as proxy,
                Job(site, f"topic produce {records}", proxy.url, **streams) as job,
            ):
                job.type("one\ntwo\n")
                job.wait(proxy.held.is_set, "it sends the records")
                job.process.terminate()
                proxy.released.set()
                assert (job.status(), job.process.returncode) == (143, 143)
                job.shows(report)


def test_consume_reports_what_it_has_not_printed_into_a_full_pipe(site, records):
    site.ctl(f"topic produce {records}", "x" * 200_000 + "\n")
    with small_pipe(is_full=False) as (reader, writer), Job(site, f"topic consume {records} -o json", stdout=writer) as job:
        job.wait(lambda: select.select([reader], [], [], 0)[0], "it has filled the pipe")
        job.process.terminate()
        assert job.status() == 143
        assert [part["code"] for part in json.loads(job.read())["not_read"]] == ["interrupted"]


def test_apply_ends_while_its_input_blocks(site):
    with Job(site, "apply -f -") as job:
        # More than a pipe holds, so the command is reading when this returns.
        job.type("#" * 200_000)
        job.process.terminate()
        assert job.status() == 143


def is_change(request):
    return not re.match('GET|.*(dependants|"dry_run":true)', request)


@contextlib.contextmanager
def changing(site, line, held=""):
    """A command whose change is held on its way to the node."""
    with Proxy(site.node, lambda request: is_change(request) and held in request) as proxy, Job(site, line, proxy.url) as job:
        job.wait(proxy.held.is_set, "it sends the change")
        yield job, proxy


def test_a_secret_in_flight_is_printed_and_the_shell_still_sees_the_signal(site):
    with changing(site, "key create in-flight --role read -o json") as (job, proxy):
        job.process.send_signal(signal.SIGINT)
        proxy.released.set()
        assert (job.status(), job.process.returncode) == (130, -signal.SIGINT)
        assert json.loads(job.read())["secret"]


def test_a_bulk_change_stops_after_the_object_in_flight(site):
    for name in "abc":
        site.ctl(f"topic create bulk-{name} --partitions 1")
    with changing(site, "topic delete --match bulk-* --yes", held="bulk-b") as (job, proxy):
        job.process.terminate()
        proxy.released.set()
        assert job.status() == 143
        job.shows(r"(?s)bulk-c\s+not attempted.*Done for 2 of 3 topics")
    site.ctl("topic delete bulk-c --yes")


@pytest.mark.parametrize("is_disconnected", [True, pytest.param(False, marks=pytest.mark.slow)])
def test_a_change_without_a_response_is_reported_as_unknown(site, is_disconnected):
    with changing(site, "topic delete missing --yes -o json") as (job, proxy):
        job.process.terminate()
        if is_disconnected:
            proxy.drops_held = True
            proxy.released.set()
        assert job.status() == 143
        problem = json.loads(job.read())["problem"]
        assert problem["code"] == "interrupted" and "the outcome is unknown for: topic.delete missing" in problem["detail"]


def test_a_change_that_one_node_has_declined_goes_to_no_other_after_a_signal(site):
    problem = {"type": "about:blank", "title": "No leader", "status": 503, "code": "no_leader", "detail": "", "hint": ""}
    responses = {"/admin/v1/topics": (503, problem)}
    with Proxy(site.node, is_change, responses) as proxy, Job(site, "topic create declined", f"{proxy.url},{site.url}") as job:
        job.wait(proxy.held.is_set, "it sends the change")
        job.process.terminate()
        proxy.released.set()
        assert job.status() == 143
        job.shows("nothing was changed")
    assert "declined" not in site.ctl("topic list -o name")


def test_a_second_signal_ends_a_command_at_once(site):
    with changing(site, "topic delete missing --yes") as (job, _):
        job.process.send_signal(signal.SIGINT)
        job.process.send_signal(signal.SIGTERM)
        assert job.status() in (130, 143) and job.read() == ""


def test_top_works_on_a_terminal_without_a_size_and_ends_when_it_hangs_up(site):
    # A new terminal has no size, and a new session cannot ask that of the tests.
    with Job(site, "top", is_on_terminal=True, start_new_session=True) as job:
        job.shows(DASHBOARD)
        job.close_reader()
        # No SIGHUP arrives, as after `disown`. The command finds either its input or its output closed.
        assert job.status() in (0, 1)


@pytest.mark.skipif(not shutil.which("strace"), reason="strace is not installed")
def test_top_ends_if_its_terminal_hangs_up_before_it_first_reads(site):
    # The calls that register the terminal with epoll return late.
    delays = ("strace", "-DDD", "-f", "-o", os.devnull, "-e", "trace=epoll_ctl", "-e", "inject=epoll_ctl:delay_exit=100ms")
    with Job(site, "top", is_on_terminal=True, under=delays, start_new_session=True) as job:

        def is_watched():
            descriptors = pathlib.Path(f"/proc/{job.process.pid}/fdinfo").iterdir()
            with contextlib.suppress(FileNotFoundError):
                return any(re.search(r"(?m)^tfd: +0 ", it.read_text()) for it in descriptors)

        job.wait(is_watched, "an epoll instance watches the terminal")
        job.close_reader()
        assert job.status() in (0, 1)


def test_top_restores_the_terminal_at_sigquit(site):
    with Job(site, "top", is_on_terminal=True) as job:
        job.shows(DASHBOARD)
        resource.prlimit(job.process.pid, resource.RLIMIT_CORE, (0, 0))
        job.process.send_signal(signal.SIGQUIT)
        assert job.status() == 131
        job.wait(job.is_restored, "the terminal is restored")


@pytest.mark.parametrize(("line", "then"), [("top", ""), ("topic delete orders", ""), ("topic delete orders", "bg")])
def test_a_shell_stops_continues_and_kills_a_job(site, tmp_path, line, then):
    shown = DASHBOARD if line == "top" else "Type orders to confirm"

    def state():
        try:
            return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]
        except OSError:
            return "Z"

    def stop():
        terminal.press("C-z")
        until(lambda: state() == "T" and terminal.history().endswith("] $"), terminal.screen)

    with prompt(site.cluster, tmp_path) as terminal:
        terminal.begin(f"sh -c 'echo $$ >{tmp_path}/pid; exec chronikctl {line}'")
        terminal.wait(shown)
        pid = int((tmp_path / "pid").read_text())
        stop()
        assert DASHBOARD not in terminal.screen()
        terminal.begin("fg")
        until(lambda: state() != "T", terminal.screen)
        terminal.wait(shown)
        stop()
        if then:
            # The command reads the terminal from the background, which stops it again.
            terminal.begin(f"{then}; wait %1; echo stopped by $?")
            terminal.wait(f"stopped by {128 + signal.SIGSTOP}")
        terminal.begin("kill %1")
        until(lambda: state() == "Z", terminal.screen)
        terminal.wait("interrupted by SIGTERM")


def test_top_in_the_background_leaves_the_terminal_alone_and_ends_at_sigterm(site, tmp_path):
    with prompt(site.cluster, tmp_path) as terminal:
        terminal.begin(f"chronikctl top --record {tmp_path}/recording &")
        until(lambda: (tmp_path / "recording").exists() and (tmp_path / "recording").stat().st_size, terminal.screen)
        assert DASHBOARD not in terminal.screen()
        terminal.begin("kill $!; wait $!; echo status $?")
        terminal.wait("interrupted by SIGTERM", "status 143")
