"""`tutti admin shell` in a script and on a terminal."""

import contextlib
import json
import os
import select
import subprocess
import termios

from harness import BIN, PATIENCE


def command_line(node, *words):
    return [BIN / "tutti", "admin", "shell", "--data", node.data, *map(str, words)]


def shell(node, *words, script="", code=0):
    done = subprocess.run(
        command_line(node, *words),
        input=script,
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )
    assert done.returncode == code, done.stdout + done.stderr
    return done


def ask(node, line, *words):
    return json.loads(shell(node, *words, "-e", line).stdout)


def rows(node, line, *words):
    return [tuple(x.values()) for x in ask(node, line, *words)]


def refusal(node, line, *words, code=4):
    done = shell(node, *words, "-e", line, code=code)
    assert done.stdout == ""
    return done.stderr


@contextlib.contextmanager
def tracing(node, what, *words):
    """Yields a list, which has the traced messages once the block has ended."""
    found = []
    with subprocess.Popen(
        command_line(node, *words, "-e", f"trace {what} --for 1m"),
        text=True,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
    ) as process:
        try:
            assert process.stderr.readline().startswith("Tracing")
            yield found
            found += map(json.loads, process.stdout)
            assert process.wait() == 0
        finally:
            process.kill()


class Terminal:
    def __init__(self, node, state_folder):
        self.master, self.slave = os.openpty()
        termios.tcsetwinsize(self.slave, (24, 200))
        self.unread = b""
        self.process = subprocess.Popen(
            ["setsid", "--ctty", *command_line(node)],
            stdin=self.slave,
            stdout=self.slave,
            stderr=self.slave,
            env=os.environ | {"TERM": "xterm", "XDG_STATE_HOME": str(state_folder), "LC_ALL": "C"},
        )

    def type(self, keys, until="\nn1> "):
        """Returns what is printed before `until`."""
        os.write(self.master, keys.encode())
        while until.encode() not in self.unread:
            assert select.select([self.master], [], [], 30)[0], self.unread
            self.unread += os.read(self.master, 65536).replace(b"\r", b"")
        shown, _, self.unread = self.unread.partition(until.encode())
        return shown.decode()

    def close(self):
        self.process.kill()
        self.process.wait()
        os.close(self.master)
        os.close(self.slave)
