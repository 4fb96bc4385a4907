"""Lists the files of the checkout for the linters, and tells their language."""

import os
import pathlib
import re
import subprocess

EXEMPT = pathlib.Path("tools/dev/lint_exempt.txt")


def all_files() -> list[str] | None:
    """The files that Git does not ignore, committed or not; None outside a git checkout."""
    done = subprocess.run(
        ["git", "ls-files", "--cached", "--others", "--exclude-standard"],
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode != 0:
        return None
    return [x for x in done.stdout.splitlines() if os.path.isfile(x)]


def exempt_files() -> set[str]:
    return set(EXEMPT.read_text().splitlines())


def new_files() -> list[str] | None:
    """All files but those in the exempt list; None outside a git checkout."""
    files = all_files()
    if files is None:
        return None
    exempt = exempt_files()
    return [x for x in files if x not in exempt]


def is_cpp(name: str) -> bool:
    return name.endswith((".cpp", ".hpp"))


def is_rust(name: str) -> bool:
    return name.endswith(".rs")


def is_python(name: str) -> bool:
    return name.endswith(".py") or _is_script_for(rb"python3?", name)


def is_shell(name: str) -> bool:
    return name.endswith(".sh") or _is_script_for(rb"(ba)?sh", name)


def _is_script_for(interpreter: bytes, name: str) -> bool:
    if "." in os.path.basename(name):
        return False
    with open(name, "rb") as file:
        return bool(re.match(rb"#!.*\b%b\b" % interpreter, file.readline(200)))
