"""`tutti airflow check`: which DAGs of a folder run on Tutti, and why the others do not.

It compiles the folder as a push would, and has `tutti validate` check the resulting definitions, so
that the server's limits are reported too. It then parses the files again as their tasks will
(`push/rehearsal.py`). Nothing is stored. The exit code is 4 if there are errors.
"""

from __future__ import annotations

import argparse
import collections
import importlib.metadata
import json
import os
import subprocess
import sys
import tempfile
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import Any, TextIO

from tutti._files.changes import listed
from tutti_airflow.errors import Rejected
from tutti_airflow.model import RETRIES_MAX, Dag, Findings
from tutti_airflow.push import packages
from tutti_airflow.push.compiler import Compilation
from tutti_airflow.push.folder import SETTINGS_FILE, Folder
from tutti_airflow.push.rehearsal import rehearse
from tutti_airflow.push.repeated_errors import RepeatedErrors
from tutti_airflow.push.steps import PLATFORM_RETRIES


def _messages(findings: Findings) -> dict[str, Any]:
    return {
        "errors": list(dict.fromkeys(findings.errors)),
        "warnings": list(dict.fromkeys(findings.warnings)),
    }


def _lines(entry: dict[str, Any]) -> str:
    return "".join(
        f"{level}: {message}\n" for level in ("error", "warning") for message in entry[f"{level}s"]
    )


def _validate(files: list[Path], *options: str) -> dict[Path, list[str]] | None:
    """Runs `tutti validate`, and returns the errors of each file that has any. Returns None if the
    command could not check them.
    """
    done = subprocess.run(
        [os.environ.get("TUTTI_PROGRAM", "tutti"), "validate", "-o", "json", *options, *files],
        capture_output=True,
        check=False,
    )
    return (
        {Path(one["file"]): one["errors"] for one in json.loads(done.stdout) if one["errors"]}
        if done.stdout.startswith(b"[")
        else None
    )


def _check_definitions(compilation: Compilation) -> None:
    """Adds the errors for which the server would reject a push."""
    with tempfile.TemporaryDirectory() as directory:
        findings: dict[Path, Findings] = {}
        for one in compilation.parsed:
            for body in (
                compilation.definitions.get(one.dag_id, ())
                if one.dag_id and not one.findings.errors
                else ()
            ):
                (file := Path(directory, f"{len(findings)}.json")).write_text(
                    json.dumps(body, separators=(",", ":"))
                )
                findings[file] = one.findings
        if (errors := _validate(list(findings)) if findings else {}) is None:
            raise Rejected("tutti validate cannot check the workflows of the DAGs")
        # The server may have higher limits than the defaults.
        if errors and (confirmed := _validate(list(errors), "--remote")) is not None:
            errors = confirmed
    for file, messages in errors.items():
        findings[file].errors += messages


def _retries(dag: Dag | None) -> dict[str, int]:
    tasks = dag.tasks.values() if dag else ()
    return {task.id: min(task.retries, RETRIES_MAX) for task in tasks if not task.is_empty}


def _retries_line(retries: dict[str, int]) -> str:
    """Such as "retries: 0, but 3 for load, notify"."""
    if not retries:
        return ""
    usual, *others = (count for count, _ in collections.Counter(retries.values()).most_common())
    exceptions = [
        f"{count} for {listed([task for task in retries if retries[task] == count])}"
        for count in others
    ]
    return f"retries: {usual}{', but ' if others else ''}{'; '.join(exceptions)}\n"


def _task_environment(compilation: Compilation) -> dict[str, Any]:
    folder, lock = compilation.folder, compilation.contents.lock
    source = lock.source if lock else folder.settings.get("interpreter", sys.executable)
    home = str(folder.home) if folder.runs_in_place else folder.settings.get("home")
    return {
        "packages": "the image" if folder.has_image else source,
        "packages_checked": packages.has_task_packages(folder),
        "airflow": importlib.metadata.version("apache-airflow-core"),
        "airflow2": folder.settings.get("airflow2", False),
        "home": home,
        "platform_retries": folder.settings.get("platform_retries", PLATFORM_RETRIES),
    }


def _defaulted_variables(compilation: Compilation) -> list[str]:
    """Returns the variables for which the code uses its default, unless a warning names them."""
    names = set(compilation.unset_variables) - set(compilation.unset_without_default)
    names.update(name for one in compilation.parsed for name in one.findings.optional_variables)
    variables = compilation.variables
    return variables.undeclared(names - set(variables.only_local(names)))


def _environment_lines(tasks: dict[str, Any], compilation: Compilation) -> Iterator[str]:
    yield (
        f"Tasks run with Airflow {tasks['airflow']} and the packages of {tasks['packages']}"
        if tasks["packages_checked"]
        else f"Tasks run with the packages of {tasks['packages']}, but this check has used those of {sys.executable}"
    )
    if not tasks["airflow2"]:
        yield "Schedules and dates follow Airflow 3. For code from Airflow 2, set airflow2 = true"
    if tasks["home"]:
        yield f"Tasks keep their files in {tasks['home']}"
    if tasks["platform_retries"]:
        yield (
            f"A task whose node is lost runs again up to {tasks['platform_retries']} times, even with retries=0. "
            "To prevent that, set platform_retries = 0"
        )
    if names := compilation.unset_without_default:
        yield f"The files read environment variables that [env] does not set: {', '.join(names)}"
    if names := _defaulted_variables(compilation):
        yield f"The code uses its defaults for these environment variables, because [env] does not set them: {', '.join(names)}"
    yield f"The settings are in {SETTINGS_FILE}, beside the DAG folder"


def _print_report(report: dict[str, Any], compilation: Compilation, output: TextIO) -> None:
    dags, repeated = report["dags"], RepeatedErrors()
    for entry in dags:
        print(
            f"{'OK' if entry['runs'] else 'REJECTED':8}  {entry['dag_id'] or '-'}  ({entry['file']})",
            file=output,
        )
        lines = _lines(entry | {"errors": repeated.shortened(entry["file"], entry["errors"])})
        output.write(textwrap.indent(_retries_line(entry["retries"]) + lines, " " * 10))
    print(
        *_environment_lines(report["task_environment"], compilation),
        sep="\n",
        file=output,
    )
    pushed = sum(entry["runs"] and entry["dag_id"] in compilation.definitions for entry in dags)
    # A file that has only warnings, and no DAG, does not count.
    total = sum(bool(entry["dag_id"] or entry["errors"]) for entry in dags)
    print(f"{_lines(report)}{pushed} of {total} can be pushed", file=output)


def run(args: argparse.Namespace, output: TextIO) -> int:
    path, prefix = Path(os.path.abspath(args.path)), f"{args.project}." if args.project else ""
    if (code := packages.restart_with_task_packages(Folder.around(path), output)) is not None:
        return code
    compilation = Compilation(path, prefix)
    if not compilation.parsed:
        raise Rejected(f"{args.path} has no DAGs")
    _check_definitions(compilation)
    compilation.warn_of_missing_dags()
    rehearse(compilation, prefix)
    dags = [
        {
            "dag_id": one.dag_id,
            "file": os.path.relpath(one.file),
            "tasks": len(one.dag.tasks) if one.dag else 0,
            "retries": _retries(one.dag),
            "runs": not one.findings.errors and not compilation.findings.errors,
            **_messages(one.findings),
        }
        for one in compilation.parsed
    ]
    report = {
        "dags": dags,
        "task_environment": _task_environment(compilation),
        "unset_variables": compilation.unset_variables,
        **_messages(compilation.findings),
    }
    if args.json:
        print(json.dumps(report, indent=2), file=output)
    else:
        _print_report(report, compilation, output)
    return 4 if compilation.has_errors() else 0
