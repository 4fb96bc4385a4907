"""`tutti dev` in the background."""

import contextlib
import json
import os
import pathlib
import re
import subprocess
from collections.abc import Callable, Mapping, Sequence

from harness import BIN, PATIENCE


def shell_workflow(name: str, script: str) -> str:
    return f"tutti: 2\nworkflow: {{id: {name}, owner: ana, jobs: [job: {{id: a, type: shell, script: '{script}'}}]}}"


def is_alive(process: str) -> bool:
    try:
        return bool(pathlib.Path(f"/proc/{process.strip()}/cmdline").read_bytes())
    except OSError:
        return False


def run_on_terminal(
    words: Sequence[str],
    directory: pathlib.Path,
    variables: Mapping[str, str],
    code: int = 0,
    on_output: Callable[[bytes], None] = lambda _: None,
) -> str:
    """What `tutti` writes to a terminal, without escape sequences."""
    master, terminal = os.openpty()
    process = subprocess.Popen(
        ["timeout", str(PATIENCE), BIN / "tutti", *words],
        cwd=directory,
        env=variables,
        stdin=subprocess.DEVNULL,
        stdout=terminal,
        stderr=terminal,
    )
    os.close(terminal)
    shown = b""
    with contextlib.suppress(OSError):  # The end of a terminal's output is an error.
        while piece := os.read(master, 65536):
            shown += piece
            on_output(shown)
    os.close(master)
    text = re.sub(r"\x1b\[[\d;]*[A-Za-z]|\r", "", shown.decode())
    assert process.wait() == code, text
    return text


class DevServer:
    def __init__(
        self, directory: pathlib.Path, home: pathlib.Path, *options: str, **variables: str
    ) -> None:
        self.directory = directory
        self.log = home / "dev.log"
        inherited = {
            name: value
            for name, value in os.environ.items()
            if not name.startswith(("TUTTI_", "PYTHONPATH"))
        }
        self.variables = inherited | {
            "XDG_STATE_HOME": str(home / ".state"),
            "XDG_CONFIG_HOME": str(home / ".config"),
            "USER": "ana",
        }
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [BIN / "tutti", "dev", "-o", "json", *options],
                cwd=directory,
                stdout=subprocess.PIPE,
                stderr=log,
                env=self.variables | {"TUTTI_SHARDS": "2"} | variables,
            )
        assert self.process.stdout
        with self.process.stdout:
            line = self.process.stdout.readline()
        assert line, self.log.read_text()
        self.url: str = json.loads(line)["url"]
        self.web_url: str = json.loads(line)["web_url"]

    def tutti(self, *words: str, code: int = 0, directory: str = ".", **variables: str) -> str:
        """Runs a command as in another terminal, and returns both streams."""
        done = subprocess.run(
            [BIN / "tutti", *words, "-o", "text"],
            cwd=self.directory / directory,
            env=self.variables | variables,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=PATIENCE,
            check=False,
        )
        assert done.returncode == code, done.stdout + self.log.read_text()
        return done.stdout

    def on_terminal(self, *words: str, code: int = 0) -> str:
        return run_on_terminal(words, self.directory, self.variables, code)

    def stop(self) -> None:
        self.process.terminate()
        assert self.process.wait(PATIENCE) == 130, self.log.read_text()
