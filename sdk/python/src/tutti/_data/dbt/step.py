"""The entry point of Dbt steps."""

from __future__ import annotations

import collections
import json
import os
import re
import signal
import tempfile
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from tutti._data import connection, stop
from tutti._data.dbt import run_results
from tutti._data.dbt.lineage import read_lineage
from tutti._data.dbt.profile import PROFILE_NAME, namespace_of, write_profile
from tutti._data.dbt.project import is_inside, needs_packages, prepare_project
from tutti._data.errors import DataError
from tutti._data.programs import attach, exit_text, find_program, run_program


@dataclass
class _Dbt:
    program: str
    project: str
    options: list[str]  # For all commands.
    env: dict[str, str]
    last_lines: collections.deque[str] = field(default_factory=lambda: collections.deque(maxlen=30))

    def run(self, *arguments: str) -> int:
        self.last_lines.clear()
        # dbt cancels its queries on SIGINT, but has no handler for SIGTERM.
        return run_program([self.program, *arguments, *self.options], env=self.env, cwd=self.project, stop_signal=signal.SIGINT,
                           on_line=self.last_lines.append)

    def failure(self, code: int) -> DataError:
        """Quotes dbt's last log entry, which starts with a time."""
        entries = re.split(r"^\d\d:\d\d:\d\d +", "\n".join(self.last_lines), flags=re.MULTILINE)
        return DataError(f"dbt {exit_text(code)}: {' '.join(entries[-1].split())[:1500]}", retryable=True)


def main(params: dict[str, Any]) -> None:
    stop.install()
    settings = params["dbt"]
    arguments = _command_arguments(settings)
    with tempfile.TemporaryDirectory(prefix="tutti-dbt-", ignore_cleanup_errors=True) as scratch:
        dbt = _configure(settings, scratch)
        if is_inside(dbt.project, scratch) and needs_packages(dbt.project) and (code := dbt.run("deps")):
            raise dbt.failure(code)
        try:
            code = dbt.run(*arguments)
        finally:
            nodes = _publish_results(settings, os.path.join(scratch, "target", "run_results.json"))
    if code == 0:
        if not nodes and ("select" in settings or "exclude" in settings):
            raise DataError("dbt.select and dbt.exclude match no node of the project")
        return
    if nodes and (message := run_results.failure_message(nodes)):
        # The same data would fail the same test again. An error may be a deadlock or a lost connection.
        raise DataError(message, retryable=any(node.has_failed and node.status != "fail" for node in nodes))
    raise dbt.failure(code)


def _command_arguments(settings: Mapping[str, Any]) -> list[str]:
    arguments = [settings["command"]]
    for name in ("select", "exclude"):
        if name in settings:
            selectors = settings[name].split()
            if not selectors or any(selector.startswith("-") for selector in selectors):
                raise DataError(f"dbt.{name} must be one or more selectors, such as tag:daily or +orders")
            arguments += [f"--{name}", *selectors]
    if "threads" in settings:
        if settings["threads"] < 1:
            raise DataError("dbt.threads must be at least 1")
        arguments.append(f"--threads={settings['threads']}")
    if settings.get("full_refresh"):
        if settings["command"] in ("test", "snapshot"):
            raise DataError(f"dbt.full_refresh does not apply to the command {settings['command']}")
        arguments.append("--full-refresh")
    return arguments


def _configure(settings: Mapping[str, Any], scratch: str) -> _Dbt:
    program = find_program(settings["program"], "install dbt and its adapter, or set dbt.program")
    project = prepare_project(settings, scratch)
    # Attempts that share a project must not share its target directory.
    env = {"DBT_TARGET_PATH": os.path.join(scratch, "target"), "DBT_LOG_PATH": os.path.join(scratch, "logs"), "DBT_USE_COLORS": "false",
           "DBT_WRITE_JSON": "true", "PYTHONUNBUFFERED": "1",
           "DBT_SEND_ANONYMOUS_USAGE_STATS": os.environ.get("DBT_SEND_ANONYMOUS_USAGE_STATS", "false")}
    options = [f"--project-dir={project}"]
    if "connection" in settings:
        env |= write_profile(connection.load(), settings.get("schema"), scratch)
        options += [f"--profiles-dir={scratch}", f"--profile={PROFILE_NAME}", "--target=default"]
    if "profiles_dir" in settings:
        options.append(f"--profiles-dir={os.path.join(project, settings['profiles_dir'])}")
    if "target" in settings:
        options.append(f"--target={settings['target']}")
    if settings.get("vars"):
        options.append(f"--vars={json.dumps(settings['vars'], ensure_ascii=False)}")
    return _Dbt(program, project, options, env)


def _publish_results(settings: Mapping[str, Any], path: str) -> list[run_results.NodeResult]:
    nodes = run_results.read_results(path) or []
    report = run_results.step_report(nodes)
    if "connection" in settings:
        report.data["connection"] = settings["connection"]
    if nodes:
        namespace = namespace_of(connection.load()) if "connection" in settings else None
        report.data |= read_lineage(os.path.join(os.path.dirname(path), "manifest.json"), run_results.succeeded_ids(path), namespace)
    report.write()
    if nodes:
        attach("dbt results.md", run_results.markdown_table(nodes))
        with open(path, encoding="utf-8") as file:
            attach("run_results.json", file.read())
    return nodes
