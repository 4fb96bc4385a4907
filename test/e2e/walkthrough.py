"""Follows a page of the manual like its reader.

- A YAML or Python block whose first line is `# NAME.yaml` or `# NAME.py` is saved under that name.
- A `diff` block whose first line is `--- NAME` changes that file.
- In a `console` block, each line that starts with `$ ` is run. It must exit with 0, or as its comment
  `# exits with code N` says. Each line below it must occur in its output, where `…` matches anything.
- A command with the comment `# after a moment` waits for something that the server does in the background. It is
  repeated until it prints what the page shows.
"""

import contextlib
import os
import pathlib
import re
import subprocess
import tempfile

from dev_server import DevServer
from harness import BIN, PATIENCE, eventually
from markdown_pages import code_blocks

# The pages whose sections start with worked cases. test/data/test_worked_cases.py follows each on a server of its own.
WORKED_CASES = [
    "docs/guide/partitions.md",
    "docs/operate/roles.md",
    "docs/reference/copy-files.md",
    "docs/reference/copy.md",
    "docs/reference/deployments.md",
    "docs/reference/partitions.md",
    "docs/reference/python-behavior.md",
    "docs/reference/restarts.md",
]


def file_name_of(text):
    """The name under which the reader saves a block, or None."""
    name = re.match(r"# (\S+\.(?:yaml|py))\n", text)
    return name and name[1]


def missing_lines(expected, output):
    def pattern(line):
        return ".*".join(r"\s+".join(map(re.escape, part.split())) for part in line.split("…"))

    return [
        line
        for line in expected
        if not re.search(rf"^\s*{pattern(line)}\s*$", output, re.MULTILINE)
    ]


def run_command(variables, directory, command, expected):
    code = re.search(r"# exits with code (\d+)", command)
    script = f'tutti() {{ "{BIN}/tutti" "$@" -o text; }}\n{command}'
    result = subprocess.run(
        ["bash", "-c", script],
        cwd=directory,
        env=variables,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=PATIENCE,
        check=False,
    )
    print(f"$ {command}\n{result.stdout}")
    missing = missing_lines(expected, result.stdout)
    assert (result.returncode, missing) == (int(code[1]) if code else 0, []), (
        f"{command} exited with {result.returncode}, and lacks {missing}"
    )


def repeat_command(variables, directory, command, expected):
    def prints_expected():
        with contextlib.suppress(AssertionError):
            run_command(variables, directory, command, expected)
            return True

    eventually(prints_expected)


def apply_diff(directory, text):
    header, *lines = text.splitlines(keepends=True)
    path = directory / header.removeprefix("--- ").strip()
    old, new = ("".join(line[1:] for line in lines if line[0] != other) for other in "+-")
    assert path.read_text().count(old) == 1, text
    path.write_text(path.read_text().replace(old, new))


def commands_of(language, text):
    return [
        entry.splitlines()
        for entry in re.split(r"^\$ ", text, flags=re.MULTILINE)[1:]
        if language == "console"
    ]


def follow(page, node):
    """The node stands in for the reader's server until the page starts `tutti dev`. Its directory stands in for `/tmp`."""
    directory, variables = node.folder, os.environ | {"TUTTI_SERVER": node.url}
    blocks = [
        (language, text.replace("/tmp/", f"{node.folder}/"))
        for _, language, text in code_blocks(page)
    ]
    assert any(commands_of(*block) for block in blocks)
    with contextlib.ExitStack() as jobs:
        for language, text in blocks:
            if name := file_name_of(text):
                (directory / name).write_text(text)
            if language == "diff":
                apply_diff(directory, text)
            for command, *expected in commands_of(language, text):
                if re.fullmatch(r"tutti dev( --in-place)? &", command):
                    dev = DevServer(
                        directory,
                        pathlib.Path(tempfile.mkdtemp(dir=node.folder.parent)),
                        "--port",
                        "0",
                        *command.split()[2:-1],
                    )
                    jobs.callback(dev.stop)
                    variables = dev.variables | {"TUTTI_SERVER": dev.url}
                elif command == "kill %1":
                    jobs.close()
                elif target := re.fullmatch(r"cd (\S+)", command):
                    directory /= target[1]
                elif "# after a moment" in command:
                    repeat_command(variables, directory, command, expected)
                else:
                    run_command(variables, directory, command, expected)
