#!/usr/bin/env python3
"""The usual linters on each source file that came after the first release: clang-format, clang-tidy, ruff's format and rules, mypy,
ShellCheck, rustfmt and Clippy. Also the check of new identifiers against the glossary (lint_names.py).

Needs what tools/dev/setup --tests installs. Files of the first release are exempt. They are listed in tools/dev/lint_exempt.txt."""

import argparse
import os
import pathlib
import re
import shutil
import subprocess
import sys
from collections.abc import Callable

import clang_tidy
import lint_names
from source_files import is_cpp, is_python, is_rust, is_shell, new_files

TOOLS = pathlib.Path("build/lint/bin")
# Other versions format some lines differently.
FORMATTER = "clang-format-14"
EXTENSIONS = ("sdk/airflow/src/", "sdk/metaflow/src/", "sdk/jupyter/src/")
CARGO_SCRIPT = pathlib.Path(__file__).resolve().parents[2] / "cmake/BuildRaftCore.cmake"
# What each linter needs beyond build/lint.
PROGRAMS = {
    "format": [FORMATTER],
    "tidy": [clang_tidy.PROGRAM],
    "shell": ["shellcheck"],
    "rust": ["rustfmt", "cargo-clippy"],
}
SDK_USERS = ("sdk/python/src/", "examples/python/")


def check_format(files: list[str]) -> list[str]:
    done = subprocess.run(
        [FORMATTER, "--dry-run", "--Werror", "--ferror-limit=1", *files],
        input="",
        capture_output=True,
        text=True,
        check=False,
    )
    return [done.stderr]


def lint_python(files: list[str], build: pathlib.Path) -> list[str]:
    sources = [x for x in files if not re.match(r"test/|sdk/\w+/tests/", x)]
    folders = clang_tidy.grouped(
        [x for x in sources if not x.startswith(SDK_USERS + EXTENSIONS)], os.path.dirname
    )
    calls = []
    if files:
        calls.append(["ruff", "format", "--diff", "--quiet", "--no-cache", *files])
        calls.append(["ruff", "check", "--quiet", "--no-cache", *files])
    calls += [
        [
            "mypy",
            "--strict",
            "--no-error-summary",
            "--ignore-missing-imports",
            "--follow-imports=silent",
            "--scripts-are-modules",
            "--untyped-calls-exclude=nodes",
            "--cache-dir=/dev/null",
            *x,
        ]
        for x in folders.values()
    ]
    # The package and its examples are checked together, against the libraries of its test environment.
    if package := [x for x in files if x.startswith(SDK_USERS)]:
        calls.append(
            [
                "mypy",
                "--strict",
                "--no-error-summary",
                "--python-executable=build/python/bin/python",
                "--disable-error-code=import-untyped",
                f"--cache-dir={build}/lint/mypy",
                *package,
            ]
        )
    # Metaflow and jupyter-scheduler have no usable types.
    if extensions := [x for x in files if x.startswith(EXTENSIONS)]:
        calls.append(
            [
                "mypy",
                "--strict",
                "--no-error-summary",
                "--ignore-missing-imports",
                "--allow-untyped-decorators",
                "--explicit-package-bases",
                f"--cache-dir={build}/lint/mypy-extensions",
                *extensions,
            ]
        )
    variables = os.environ | {"MYPYPATH": os.pathsep.join(["sdk/python/src", *EXTENSIONS])}
    done = [
        subprocess.run(
            [str(TOOLS / x[0]), *x[1:]],
            env=variables if "--explicit-package-bases" in x else None,
            capture_output=True,
            text=True,
            check=False,
        )
        for x in calls
    ]
    return [x.stdout + x.stderr for x in done if x.returncode != 0]


def findings_of(*command: str) -> str:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    return done.stdout + done.stderr if done.returncode != 0 else ""


def lint_shell(files: list[str]) -> str:
    return findings_of("shellcheck", "--external-sources", "--format=gcc", *files)


def lint_rust(files: list[str], build: pathlib.Path) -> str:
    """Clippy checks a whole crate, so its warnings about other files are dropped."""
    found = findings_of("rustfmt", "--check", *files)
    for crate in sorted({x.partition("/src/")[0] for x in files}):
        done = subprocess.run(
            [
                "cmake",
                f"-DCARGO={shutil.which('cargo')}",
                f"-DSOURCE_DIR={os.path.abspath(crate)}",
                f"-DTARGET_DIR={build.resolve()}/cargo",
                "-DCLIPPY=ON",
                f"-P{CARGO_SCRIPT}",
            ],
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode != 0:
            return found + done.stderr
        lines = (f"{crate}/{x}" for x in done.stderr.splitlines(keepends=True))
        found += "".join(x for x in lines if x.partition(":")[0] in files)
    return found


def skip(reason: str) -> int:
    print(f"skipped: {reason}")
    return 1 if os.environ.get("TUTTI_STRICT_SKIPS") else 77


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "build",
        nargs="?",
        default="build/dev",
        type=pathlib.Path,
        help="a configured build directory",
    )
    parser.add_argument(
        "--analyze",
        action="store_true",
        help="run Clang's path analysis instead, which takes much longer",
    )
    parser.add_argument(
        "--linter",
        choices=["format", "names", "python", "rust", "shell", "tidy"],
        help="run only this one; `python` is ruff and mypy, and `rust` is rustfmt and Clippy",
    )
    parser.add_argument(
        "--only",
        metavar="REGEX",
        default="",
        help="check only the files whose path starts with a match",
    )
    args = parser.parse_args()
    files = new_files()
    if files is None:
        return skip("this is not a git checkout, so the source files cannot be listed")
    linter = "tidy" if args.analyze else args.linter
    all_cpp = [x for x in files if is_cpp(x)]
    files = [x for x in files if re.match(args.only, x)]
    cpp, python = list(filter(is_cpp, files)), list(filter(is_python, files))
    files_of = {
        "names": cpp + python,
        "python": python,
        "format": cpp,
        "tidy": cpp,
        "shell": list(filter(is_shell, files)),
        "rust": list(filter(is_rust, files)),
    }
    files_of = {name: x for name, x in files_of.items() if x and linter in (None, name)}
    if not files_of:
        parser.error(f"no file to check starts with {args.only!r}")
    for program in (x for name in files_of for x in PROGRAMS.get(name, [])):
        if not shutil.which(program):
            return skip(f"{program} is not installed")
    os.nice(19)  # Tests that wait for real time run beside this one.
    checks = clang_tidy.ANALYSIS if args.analyze else clang_tidy.LINT
    linters: dict[str, Callable[[list[str]], str]] = {
        "names": lambda x: "".join(lint_names.check(x)),
        "python": lambda x: "".join(lint_python(x, args.build)),
        "format": lambda x: "".join(check_format(x)),
        "tidy": lambda _: clang_tidy.check(all_cpp, args.only, args.build, checks),
        "shell": lint_shell,
        "rust": lambda x: lint_rust(x, args.build),
    }
    found = "".join(linters[name](x) for name, x in files_of.items())
    print(found or f"nothing found in {len(set().union(*files_of.values()))} files")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
