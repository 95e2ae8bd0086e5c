"""A person's home directory, in which chronikctl has a context and logs in."""

import json
import os
import re
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import IO, Any

from cluster import ctl_binary


def finish(process: subprocess.Popen[str]) -> tuple[int, str]:
    """Returns the exit code and all output."""
    try:
        output = "".join(process.communicate(timeout=120))
    finally:
        process.kill()
    return process.returncode, output


class Workstation:
    """A home directory with the context `prod`."""

    def __init__(self, home: Path, address: str) -> None:
        self.home = home
        self.file = home / ".config/chronik/logins/prod.json"
        self.environment = {"HOME": str(home), "PATH": os.environ["PATH"]}
        self.ok("context", "add", "prod", "--admin", address)

    def start(self, *arguments: str | Path, output: int | IO[str] = subprocess.PIPE, **variables: str) -> subprocess.Popen[str]:
        command, environment = [ctl_binary(), *arguments], self.environment | variables
        return subprocess.Popen(command, text=True, env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output)

    def run(self, *arguments: str | Path, **variables: str) -> tuple[int, str]:
        return finish(self.start(*arguments, output=subprocess.PIPE, **variables))

    def ok(self, *arguments: str | Path, **variables: str) -> str:
        code, output = self.run(*arguments, **variables)
        assert code == 0, output
        return output

    def log_in_with(self, approve: Callable[[str, str], object], *flags: str | Path) -> tuple[int, str]:
        """Runs `context login`, and passes the address and the code that it shows to `approve`."""
        process = self.start("context", "login", *flags)
        try:
            assert process.stderr
            line = process.stderr.readline()
            prompt = re.search(r"open (\S+) and confirm the code (\S+)", line)
            assert prompt, line
            approve(*prompt.groups())
            return finish(process)
        finally:
            process.kill()

    def tokens(self) -> dict[str, Any]:
        return dict(json.loads(self.file.read_text())["tokens"])

    def expire_token(self) -> None:
        """Makes the next command refresh the token."""
        stored = json.loads(self.file.read_text())
        stored["tokens"] |= {"refresh_at_ms": 0, "expires_at_ms": 0}
        self.file.write_text(json.dumps(stored))

    def secret_file(self, secret: str) -> Path:
        """Returns the path of a private file with this text."""
        path = self.home / "secret"
        path.touch(0o600)
        path.write_text(secret + "\n")
        return path
