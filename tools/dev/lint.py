#!/usr/bin/env python3
"""The usual linters on each source file that came after the first release: clang-format, clang-tidy, ruff, mypy.

tools/dev/lint.py [BUILD_FOLDER]    needs what tools/dev/setup --tests installs

Files of the first release are exempt. They are listed in tools/dev/lint_exempt.txt."""

import hashlib
import json
import os
import pathlib
import re
import subprocess
import sys
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

EXEMPT = pathlib.Path("tools/dev/lint_exempt.txt")
BUILD = pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else "build/dev")
TOOLS = pathlib.Path("build/lint/bin")
EXTENSIONS = ("sdk/metaflow/src/", "sdk/jupyter/src/")
SDK_USERS = ("sdk/python/src/", "examples/python/")
# clang-tidy walks a syntax tree of gigabytes; huge pages save most of its page faults.
HUGE_PAGES = {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"}


def git(*words: str) -> str | None:
    done = subprocess.run(["git", *words], capture_output=True, text=True, check=False)
    return done.stdout if done.returncode == 0 else None


def new_files() -> list[str] | None:
    """All files but those in the exempt list; None outside a git checkout."""
    listed = git("ls-files", "--cached", "--others", "--exclude-standard")
    exempt = set(EXEMPT.read_text().splitlines())
    return None if listed is None else [x for x in listed.splitlines() if x not in exempt and os.path.isfile(x)]


def defines() -> list[str]:
    """What the build defines, of all targets together."""
    commands = json.loads((BUILD / "compile_commands.json").read_text())
    found = {word for x in commands for word in re.findall(r" (-D\w+(?:=\w+)?)(?= )", x["command"])}
    return sorted(found)


def fingerprint(unit: pathlib.Path, flags: list[str]) -> str:
    """Changes with the rules, the flags, and each file of ours that the unit includes."""
    digest = hashlib.sha256(" ".join(flags).encode())
    names = [".clang-tidy", str(unit)]
    for name in names:  # grows while it is read
        text = pathlib.Path(name).read_text()
        digest.update(text.encode())
        names += [x for x in re.findall(r'^#\s*include "(.+?)"', text, re.MULTILINE)
                  if x not in names and os.path.exists(x)]
    return digest.hexdigest()


def tidy(folder: str, files: list[str], flags: list[str]) -> str:
    """Files of a target are read as one, as the build does: most of the time goes into what they include."""
    unit = BUILD / "lint" / f"{folder.replace('/', '_')}.cpp"
    unit.parent.mkdir(parents=True, exist_ok=True)
    sources = [x for x in files if x.endswith(".cpp")] + [x for x in files if x.endswith(".hpp")]
    unit.write_text("".join(f'#include "{x}" // NOLINT\n' for x in sources))
    state, passed = fingerprint(unit, flags), unit.with_suffix(".passed")
    if passed.exists() and passed.read_text() == state:
        return ""
    only = json.dumps([{"name": x} for x in files])
    done = subprocess.run(
        ["clang-tidy-14", "--quiet", f"--line-filter={only}", "--config-file=.clang-tidy", str(unit), "--",
         "-std=c++20", "-I.", "-Isdk/cpp/include", "-Wno-everything", *flags],
        env=os.environ | HUGE_PAGES, capture_output=True, text=True, check=False)
    if done.returncode != 0 or "warning:" in done.stdout:
        return done.stdout or f"clang-tidy failed on {unit}: {done.stderr}"
    passed.write_text(state)
    return ""


def check_format(files: list[str]) -> list[str]:
    done = subprocess.run(["clang-format-14", "--dry-run", "--Werror", "--ferror-limit=1", *files],
                          input="", capture_output=True, text=True, check=False)
    return [done.stderr]


def grouped(files: list[str], key: Callable[[str], str]) -> dict[str, list[str]]:
    """The largest group comes first, so that no core waits for it at the end."""
    groups: dict[str, list[str]] = defaultdict(list)
    for name in files:
        groups[key(name)].append(name)
    return dict(sorted(groups.items(), key=lambda x: -len(x[1])))


def unit_of(name: str) -> str:
    """The folder whose files are read together with this one. Their names must not clash, even the private ones."""
    folders = name.split("/")[:-1]
    if name.endswith("/main.cpp"):
        return "/".join(folders)
    return "/".join(folders[:2 if name.startswith("test/") else 1])


def lint_cpp(files: list[str]) -> list[str]:
    folders = grouped(files, unit_of)
    flags = defines() if folders else []
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        return list(pool.map(lambda x: tidy(x[0], x[1], flags), folders.items()))


def lint_python(files: list[str]) -> list[str]:
    sources = [x for x in files if not re.match(r"test/|sdk/\w+/tests/", x)]
    folders = grouped([x for x in sources if not x.startswith(SDK_USERS + EXTENSIONS)], os.path.dirname)
    calls = [["ruff", "check", "--quiet", "--no-cache", *files]] if files else []
    calls += [["mypy", "--strict", "--no-error-summary", "--ignore-missing-imports", "--follow-imports=silent",
               "--scripts-are-modules", "--untyped-calls-exclude=nodes", "--cache-dir=/dev/null", *x]
              for x in folders.values()]
    # The package and its examples are checked together, against the libraries of its test environment.
    if package := [x for x in files if x.startswith(SDK_USERS)]:
        calls.append(["mypy", "--strict", "--no-error-summary", "--python-executable=build/python/bin/python",
                      "--disable-error-code=import-untyped", f"--cache-dir={BUILD}/lint/mypy", *package])
    # Metaflow and jupyter-scheduler have no usable types.
    if extensions := [x for x in files if x.startswith(EXTENSIONS)]:
        calls.append(["mypy", "--strict", "--no-error-summary", "--ignore-missing-imports", "--allow-untyped-decorators",
                      "--explicit-package-bases", f"--cache-dir={BUILD}/lint/mypy-extensions", *extensions])
    variables = os.environ | {"MYPYPATH": os.pathsep.join(["sdk/python/src", *EXTENSIONS])}
    done = [subprocess.run([str(TOOLS / x[0]), *x[1:]], env=variables if "--explicit-package-bases" in x else None,
                           capture_output=True, text=True, check=False) for x in calls]
    return [x.stdout + x.stderr for x in done if x.returncode != 0]


def is_python(name: str) -> bool:
    if name.endswith(".py"):
        return True
    if "." in os.path.basename(name):
        return False
    with open(name, "rb") as file:
        return bool(re.match(rb"#!.*\bpython3?\b", file.readline(200)))


def main() -> int:
    files = new_files()
    if files is None:
        print("skipped: this is not a git checkout, so the source files cannot be listed")
        return 77
    os.nice(19)  # Tests that wait for real time run beside this one.
    cpp = [x for x in files if x.endswith((".cpp", ".hpp"))]
    python = [x for x in files if is_python(x)]
    found = "".join(check_format(cpp) + lint_cpp(cpp) + lint_python(python))
    print(found or f"nothing found in {len(cpp)} files of C++ and {len(python)} of Python")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
