"""Test processes that run at the same time get different ports."""

import subprocess
import sys

from node import REPOSITORY
from server import free_ports


def test_another_process_does_not_get_a_port_that_has_no_listener_yet():
    (port,) = free_ports(1)
    script = f"import server; server.PORTS = [{port}] * 2; server.free_ports(1)"
    other = subprocess.run([sys.executable, "-c", script], cwd=REPOSITORY / "tests/harness", capture_output=True, text=True)
    assert "no 1 ports" in other.stderr
