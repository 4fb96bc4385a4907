"""Parses a DAG folder and compiles its DAGs. A process can do that once, because it imports Airflow
for that folder.

Constructing a `Compilation` does all the work: it parses the files, packs the bundle, and fills
`definitions` with the bodies to push. Problems are collected, so that one call reports all of them:
those of the folder in `findings`, and those of a DAG in its entry of `parsed`.

The server is only read, and is optional. It is needed where a push must continue what is deployed:
the phase of a `timedelta` schedule, whether the triggers are disabled, and a workflow in which
asset events wait. `_on_server` distinguishes an object that is missing from a server that cannot be
reached, so that an outage is not mistaken for a first push.
"""

from __future__ import annotations

import functools
import json
import os
import shlex
import sys
import time
from collections.abc import Collection
from importlib.machinery import PathFinder
from pathlib import Path
from typing import Any

from tutti._project.archive import entry_name
from tutti._project.in_place import is_local_push, report_reads
from tutti.errors import TuttiError
from tutti_airflow import environment, names
from tutti_airflow.errors import Rejected
from tutti_airflow.model import Dag, Findings, ImportFailure, Parsed
from tutti_airflow.push import definition, packages
from tutti_airflow.push.bundle import Contents
from tutti_airflow.push.discovery import pushed_files, warnings_about_strays
from tutti_airflow.push.folder import SETTINGS_FILE, Folder
from tutti_airflow.push.import_errors import in_repository
from tutti_airflow.push.isolation import ParsedFile, start_parser
from tutti_airflow.push.parse_values import ParseValues
from tutti_airflow.push.removed_dags import warnings_about_removed_dags
from tutti_airflow.push.steps import Json
from tutti_airflow.push.task_environment import TaskEnvironment
from tutti_airflow.push.task_needs import TaskNeeds
from tutti_airflow.server import Server
from tutti_airflow.spec import DagSpec, FolderSpec

_UPDATE_FILES = (
    "run `ruff check --select AIR30 --fix --unsafe-fixes`, "
    "and make the other edits in docs/migrate/airflow.md#airflow-2"
)


def _disabled_warning(workflow_ids: list[str]) -> str:
    first, *others = workflow_ids
    subject = f"{len(workflow_ids)} DAGs" if others else first
    remedy = (
        "List them with: tutti workflow list --status off. 'tutti workflow enable' turns on one, "
        "or all that match a filter such as --project or --all"
        if others
        else f"Turn them on with: tutti workflow enable {first}"
    )
    return f"the triggers of {subject} start disabled, because of is_paused_upon_creation. {remedy}"


class Compilation:
    """The result of compiling the DAGs at `path`, which is a file or a directory.

    `prefix` precedes the IDs of the workflows, and is empty outside a project. `dag_id` selects one
    DAG. `candidates` are the files that the caller has found, and `omitted` those to leave out.
    """

    def __init__(
        self,
        path: Path,
        prefix: str,
        *,
        dag_id: str = "",
        candidates: list[str] | None = None,
        omitted: Collection[str] = (),
    ) -> None:
        version = environment.tested_version()
        self.folder, self._prefix = Folder.around(path, candidates), prefix
        variables = self.variables = TaskEnvironment(self.folder)
        self.findings = Findings(warnings=variables.warnings + packages.warnings_about_fallback())
        # Cached lookups on the server, by whether they read production instead of the target
        # environment.
        self._finders = {
            flag: functools.cache(Server(retry_seconds=0, in_production=flag).find)
            for flag in (False, True)
        }
        self._values = ParseValues(prefix)
        self.parsed, by_file = self._parse(path, candidates, omitted)
        self.findings.warnings += self._values.warnings()
        assets = self._assets()
        self.contents = Contents(
            self.folder,
            [one.file for one in self.parsed if os.path.isfile(one.file)],
            [*omitted, *self._values.files.values()],
            by_file.values(),
        )
        self.variables_read = {file: one.variables for file, one in by_file.items()}
        self.unset_variables = variables.undeclared(
            name for names in self.variables_read.values() for name in names
        )
        self.unset_without_default = variables.undeclared(
            name for one in by_file.values() for name in one.variables_without_default
        )
        # By DAG file, the environment variables that it has read here, and that its tasks will not
        # have.
        local = {
            entry_name(file, str(self.folder.dags)): found
            for file, one in by_file.items()
            if (found := variables.only_local(one.variables))
        }
        self.bundle = self.contents.pack(
            version, self._folder_spec(assets, local), self.findings.warnings
        )
        if not self.contents.lock:
            self.findings.warnings += packages.warnings_about_outer_lock(self.folder)
        if own_code := self.folder.options_with_own_code():
            self.findings.warnings.append(
                f"{own_code[0]} names code of the folder, so its DAGs cannot share warm parents. Install it as a package"
            )
        if dag_id:
            self._select(dag_id)
        settings = self.folder.settings | {
            "bundle": f"blob:sha256:{self.bundle.sha256}",
            "parent_needs_bundle": bool(own_code),
            "default_interpreter": None if self.contents.lock else sys.executable,
        }
        self.definitions: dict[str, list[Json]] = {}
        self._start_disabled: list[str] = []
        for one in self.parsed:
            self._check_reads(by_file[one.file].read, one.findings)
            one.findings.errors += self._remedies(one.findings.errors, one.failure)
            one.findings.warnings += variables.warnings_about(by_file[one.file].variables)
            if one.dag:
                self._compile(one, one.dag, settings, assets)
        if self._start_disabled:
            self.findings.warnings.append(_disabled_warning(self._start_disabled))
        # A deployment and `tutti dev` deal with removed workflows themselves.
        if path.is_dir() and not prefix and not is_local_push():
            self.findings.warnings += warnings_about_removed_dags(self.folder, self.parsed, by_file)

    def has_errors(self) -> bool:
        return bool(self.findings.errors) or any(one.findings.errors for one in self.parsed)

    def needs_state_workflow(self) -> bool:
        """Whether the push must include the workflow that stores shared state.

        That workflow has the state of assets, and the Variables that are not secrets. Most
        Variables need neither the workflow nor a role on it.
        """
        if self.contents.changes_shared_state():
            return True
        if not self.folder.settings.get("shared_state", True):
            return False
        stored = (
            self._on_server("workflows", self._prefix + names.STATE_WORKFLOW, "overview")
            if os.environ.get("TUTTI_SERVER")
            else None
        )
        # If the server has the workflow already, a project must keep pushing it, or its deployment
        # would prune it. Otherwise only code that writes Variables needs it.
        return self.contents.changes_variables() if stored is None else bool(self._prefix)

    def warn_of_missing_dags(self) -> None:
        """Names the DAGs that tasks trigger or wait for, and that will not exist after the push."""
        pushed = {names.workflow_id(self._prefix, dag_id) for dag_id in self.definitions}
        for one in self.parsed:
            one.findings.warnings += [
                f'task "{task.id}" needs the DAG "{task.other_dag_id}", which is neither in this push nor found on the server. '
                "Push that DAG too, or correct the ID"
                for task in (one.dag.tasks.values() if one.dag else ())
                if task.other_dag_id
                and (other := names.workflow_id(self._prefix, task.other_dag_id)) not in pushed
                and not self._on_server("workflows", other, "versions", "default")
            ]

    def _folder_spec(self, assets: dict[str, Json], local: dict[str, list[str]]) -> FolderSpec:
        folder, root = self.folder, str(self.folder.home)
        home = "" if folder.runs_in_place else folder.settings.get("home", "")
        return FolderSpec(
            entry_name(str(folder.dags), root),
            assets,
            home,
            local,
            root if folder.runs_in_place else "",
            {one.dag_id: entry_name(one.file, root) for one in self.parsed if home and one.dag_id},
        )

    def _compile(self, one: Parsed, dag: Dag, settings: Json, assets: dict[str, Json]) -> None:
        """Adds the DAG to `definitions`. One without tasks is needed too, because others can trigger
        it. But it is often a DAG whose settings are missing, so it must neither prevent the push nor
        replace a workflow that does some work.
        """
        findings = one.findings if dag.tasks else Findings()
        if not dag.tasks and self._has_stored_steps(dag):
            findings.errors.append("it would replace a workflow that has steps, which stays active")
        self._keep_phase(dag, findings)
        if dag.schedule.asset_condition and os.environ.get("TUTTI_SERVER"):
            # A promotion copies the definitions of an environment to production.
            dag.schedule.has_join_workflow = any(
                self._may_have_join(dag, in_production) for in_production in (False, True)
            )
        file = entry_name(one.file, str(self.folder.dags))
        bodies = definition.workflows_of(dag, file, self._prefix, settings, assets, findings)
        if not dag.tasks and findings.errors:
            one.findings.warnings.append(
                f"the DAG has no tasks, and is not pushed: {findings.errors[0]}"
            )
            return
        if not dag.tasks:
            one.findings.warnings.append("the DAG has no tasks, so its runs do nothing")
        self._compare_with_server(dag, bodies[-1], findings)
        self.definitions[dag.id] = bodies

    def _has_stored_steps(self, dag: Dag) -> bool:
        workflow_id = names.workflow_id(self._prefix, dag.id)
        stored = self._on_server("workflows", workflow_id, "versions", "default")
        steps = [entry.get("step", {}) for entry in stored["workflow"]["steps"]] if stored else []
        return any((step.get("id"), step.get("type")) != ("nothing", "NoOp") for step in steps)

    def _parse(
        self, path: Path, candidates: list[str] | None, omitted: Collection[str]
    ) -> tuple[list[Parsed], dict[str, ParsedFile]]:
        """Imports Airflow, and parses each file in a child process. Returns the DAGs to push, and
        what each file has imported and read.
        """
        needs = TaskNeeds(self.folder, self._values)
        inspect = functools.partial(needs.inspect_variables, self.variables)
        parser = start_parser(self.folder, self._values, self.findings, inspect)
        if not path.is_dir():
            return parser.dags_in([str(path)]), parser.files
        # In a project, the patterns of its project file have selected the candidates.
        files = [
            file
            for file in parser.dag_files
            if Path(file).is_relative_to(path)
            and file not in omitted
            and (
                not self._prefix
                or candidates is None
                or file in candidates
                or file.endswith(".zip")
            )
        ]
        parsed = parser.dags_in(pushed_files(self.folder, files, candidates or (), self.findings))
        imported = {module for file in parser.files.values() for module in file.modules.values()}
        self.findings.warnings += warnings_about_strays(
            self.folder, set(candidates or ()) - imported
        )
        return parsed, parser.files

    def _check_reads(self, read: set[str], findings: Findings) -> None:
        """`read` are the files that a DAG file has opened while it was parsed."""
        own = sorted(file for file in read if self.folder.is_own(file) and os.path.isfile(file))
        if self.folder.runs_in_place:
            report_reads(
                [*own, *(str(one / SETTINGS_FILE) for one in (self.folder.home, self.folder.dags))]
            )
            return
        findings.warnings += [
            f"the file reads {os.path.relpath(file)}, which tasks do not get: the push leaves it out"
            for file in own
            if file not in self.bundle.files
        ]
        findings.warnings += self._warnings_about_home(read)

    def _remedies(self, errors: list[str], failure: ImportFailure) -> list[str]:
        """Returns advice for the import errors that are typical when DAGs move from Airflow to
        Tutti.
        """
        folder, text = self.folder, "\n".join(errors)
        if remedies := self._remedies_for_import_path(failure):
            return remedies
        for package in folder.dags.parents:
            if package.name and package.name == failure.missing_module:
                return [
                    f'to import from {package.name}, write dags = "{folder.dags.relative_to(package.parent).as_posix()}" in '
                    f"{package.parent / SETTINGS_FILE}, and move any other settings there"
                ]
        for home in (folder.settings.get("home", "").rstrip("/"), *environment.HOMES_OF_IMAGES):
            if (
                home
                and f"{home}/" in text
                and not folder.home.resolve().is_relative_to(Path(home).resolve())
            ):
                return [
                    f"the push parses on this machine, where the repository is not in {home}. {self._remedy_for_literal(home)}"
                ]
        if failure.lacks_provider:
            provider = "-".join(failure.missing_module.split(".")[2:]).replace("_", "-")
            return [
                f"install its provider, whose name starts with apache-airflow-providers-{provider}"
            ]
        if failure.may_be_airflow_2:
            setting = (
                ""
                if folder.settings.get("airflow2")
                else f"set airflow2 = true in {SETTINGS_FILE}, "
            )
            return [f"if the file is written for Airflow 2, {setting}{_UPDATE_FILES}"]
        return (
            ["store the Variable with tutti airflow load, or give Variable.get a default"]
            if "VARIABLE_NOT_FOUND" in text
            else []
        )

    def _remedies_for_import_path(self, failure: ImportFailure) -> list[str]:
        """For a module of the repository that the file expects at its path in Airflow's image."""
        folder, module = self.folder, failure.missing_module
        for home in environment.HOMES_OF_IMAGES if module.isidentifier() else ():
            for entry in failure.import_path:
                if PathFinder.find_spec(module, in_repository(entry, home, folder.home)):
                    path = f'os.path.join(os.environ["AIRFLOW_HOME"], "{os.path.relpath(entry, home)}")'
                    setting = f'. Or create {home} on the nodes, and set home = "{home}" in {SETTINGS_FILE}'
                    return [
                        f"the file adds {entry} to sys.path, but the repository is not in {home}. "
                        f"Add {path} instead{'' if folder.runs_in_place else setting}"
                    ]
        return []

    def _remedy_for_literal(self, home: str) -> str:
        return (
            f'Build the path from os.environ["AIRFLOW_HOME"]. Or set home = "{home}" in {SETTINGS_FILE}, and push from a machine that runs '
            f"no tasks, after: ln -s {shlex.quote(str(self.folder.home))} {home}"
        )

    def _warnings_about_home(self, read: set[str]) -> list[str]:
        """Warns if a file has read another file through the fixed path of the setting `home`.

        The copy there can be older than the repository. The first task updates it, and may then
        parse another graph than the push did.
        """
        home, root = self.folder.settings.get("home", "").rstrip("/"), str(self.folder.home)
        if not home or os.path.realpath(home) == os.path.realpath(root):
            return []
        copies = [
            file
            for file in read
            if file.startswith(f"{home}/") and root + file.removeprefix(home) in self.bundle.files
        ]
        return (
            [
                f"the file reads {min(copies)}, which can be older than the repository. {self._remedy_for_literal(home)}"
            ]
            if copies
            else []
        )

    def _select(self, dag_id: str) -> None:
        found = [one.dag_id for one in self.parsed if one.dag_id]
        self.parsed = [one for one in self.parsed if one.dag_id in (None, dag_id)]
        if not self.parsed:
            raise Rejected(f'the file has no DAG "{dag_id}"; it has: {", ".join(found) or "none"}')

    def _assets(self) -> dict[str, Json]:
        """Returns the assets of all DAGs by name, and reports each name or URI that is used for two
        assets.
        """
        by_name: dict[str, Json] = {}
        by_uri: dict[str, Json] = {}
        for one in self.parsed:
            for asset in one.dag.assets.values() if one.dag else ():
                for other in (
                    by_name.setdefault(asset["name"], asset),
                    by_uri.setdefault(asset["uri"], asset),
                ):
                    if (other["name"], other["uri"]) != (asset["name"], asset["uri"]):
                        one.findings.errors.append(
                            f'the asset "{asset["name"]}" ({asset["uri"]}) conflicts with "{other["name"]}" ({other["uri"]}): '
                            "names and URIs must be unique"
                        )
        return by_name

    def _on_server(self, *path: str, in_production: bool = False, **query: Any) -> Any:
        """Reads an object from the server's API. Returns None if it does not exist, and False if no
        server is set or the request fails.
        """
        try:
            return (
                self._finders[in_production](*path, **query)
                if os.environ.get("TUTTI_SERVER")
                else False
            )
        except TuttiError:
            return False

    def _may_have_join(self, dag: Dag, in_production: bool) -> bool:
        """Whether the DAG may already use a join workflow, in which asset events wait until its
        condition is met. Dropping that workflow would lose them, so any doubt counts as yes.
        """
        workflow_id = names.workflow_id(self._prefix, dag.id)
        if (
            join := self._on_server(
                "workflows",
                workflow_id + names.JOIN_WORKFLOW,
                "overview",
                in_production=in_production,
            )
        ) is not False:
            return bool(join)
        stored = self._on_server(
            "workflows", workflow_id, "versions", "default", in_production=in_production
        )
        return stored is False or names.JOINS in json.dumps(
            stored and stored["workflow"].get("start_on")
        )

    def _keep_phase(self, dag: Dag, findings: Findings) -> None:
        """Makes a `timedelta` schedule continue at the times of the deployed version.

        Airflow counts such a schedule from the previous run, and Tutti from a fixed anchor. If each
        push took the anchor from a computed `start_date`, the DAG might never run.
        """
        trigger = next(iter(dag.schedule.time_triggers), {})
        if "interval" not in trigger or trigger["start"] > time.time() * 1000:
            return
        stored = self._on_server(
            "workflows", names.workflow_id(self._prefix, dag.id), "versions", "default"
        )
        previous: Json = (
            next(iter(stored["workflow"].get("time_triggers", ())), {}) if stored else {}
        )
        if (
            previous.get("interval") == trigger["interval"]
            and (spec := DagSpec.of_workflow(stored["workflow"])).dag_id
        ):
            # The same phase, but not after `start_date`, so that a backfill reaches all dates.
            start, period = spec.anchor_ms, int(trigger["interval"].removesuffix("s")) * 1000
            is_unchanged = (start - trigger["start"]) % period == 0
            dag.schedule.anchor_ms = trigger["start"] = (
                start if start <= trigger["start"] else start % period
            )
            if is_unchanged:
                return
        elif trigger["catchup"] == "all":
            return
        origin = time.strftime("%A %Y-%m-%d %H:%M UTC", time.gmtime(trigger["start"] // 1000))
        findings.warnings.append(
            f"the timedelta schedule counts from {origin}, so its times can differ from those in Airflow. "
            "To choose the times, use a cron expression"
        )

    def _compare_with_server(self, dag: Dag, body: Json, findings: Findings) -> None:
        """Adds the warnings that depend on the server: a changed schedule, and pools without a
        limit. It also applies `is_paused_upon_creation` to `body`, but only for a new workflow.
        """
        from tutti_airflow.push import schedule_change

        workflow = body["workflow"]
        if "time_triggers" in workflow and (
            previous := self._on_server("workflows", workflow["id"], "versions", "default")
        ):
            findings.warnings += schedule_change.warnings_for(
                previous["workflow"], workflow, time.time_ns() // 1_000_000
            )
        if dag.starts_paused and workflow.keys() & {"time_triggers", "start_on"}:
            if (stored := self._on_server("workflows", workflow["id"], "overview")) is False:
                findings.warnings.append(
                    "cannot check whether the workflow exists, so is_paused_upon_creation applies"
                )
            current = stored["properties_snapshot"] if stored else {}
            body["properties"] |= {
                name: current.get(name, not stored)
                for name in ("time_trigger_disabled", "signal_trigger_disabled")
            }
            if not stored:
                self._start_disabled.append(workflow["id"])
        findings.warnings += [
            f'the pool "{pool}" has no limit. Load the pools, or run: tutti limit set {tags[-1]} SLOTS'
            for pool in sorted({task.pool for task in dag.tasks.values() if task.pool})
            if (tags := names.pool_tags(self._prefix, pool))
            and not any(found := [self._on_server("tag-permits", tag=tag) for tag in tags])
            and found[-1] is None
        ]
