"""The entry point of Dbt steps."""

from __future__ import annotations

import os
import re
import tempfile
from collections.abc import Mapping
from typing import Any

from tutti._data import connection, external_id, stop
from tutti._data.dbt import arguments, progress, run_results
from tutti._data.dbt.lineage import lineage_of
from tutti._data.dbt.profile import namespace_of
from tutti._data.dbt.program import Dbt
from tutti._data.dbt.progress import Json
from tutti._data.dbt.project import is_inside, needs_packages
from tutti._data.errors import DataError
from tutti._data.programs import attach

# These compare with an earlier state, so that no match is an ordinary result.
_STATE_SELECTOR = re.compile(r"(^|[,+@])(state|result|source_status):")
_FIRST_RUN = {"run_id": 1, "continues": False}


def main(params: dict[str, Any]) -> None:
    stop.install()
    if external_id.is_cancel_run():
        # Nothing runs elsewhere. The results stay on record for a restart.
        return external_id.report(external_id.current(), wait=False)
    settings, restart = params["dbt"], params.get("tutti_restart", _FIRST_RUN)
    words = arguments.command_arguments(settings)
    resumes = settings.get("resume", True) and settings["command"] in progress.COMMANDS
    with tempfile.TemporaryDirectory(prefix="tutti-dbt-", ignore_cleanup_errors=True) as scratch:
        dbt = Dbt(settings, scratch)
        earlier = progress.load(restart) if resumes else {}
        if is_inside(dbt.project, scratch) and needs_packages(dbt.project) and (code := dbt.run("deps")):
            raise dbt.failure(code)
        state = os.path.join(scratch, "earlier")
        finished = _prepare_retry(dbt, settings, earlier, state) if earlier else []
        if finished:
            words = ["retry", f"--state={state}", *arguments.retry_arguments(settings)]
        elif not earlier and _required_selectors(settings) and len(settings["select"].split()) > 1:
            _check_selectors(settings, dbt.select().unmatched)
        code = 1
        try:
            code = dbt.run(*words, with_vars=not finished or _survives_repr(settings.get("vars")))
        finally:
            nodes = _publish(dbt, settings, finished, restart if resumes and code != 0 else None)
    return _conclude(dbt, settings, nodes, code)


def _required_selectors(settings: Mapping[str, Any]) -> list[str]:
    selectors = [] if settings.get("allow_empty") else settings.get("select", "").split()
    return [selector for selector in selectors if not _STATE_SELECTOR.search(selector)]


def _check_selectors(settings: Mapping[str, Any], unmatched: list[str]) -> None:
    if missing := [selector for selector in _required_selectors(settings) if selector in unmatched]:
        raise DataError(f"dbt.select: {missing[0]} matches no node of the project. Correct it, or set dbt.allow_empty")


def _survives_repr(value: Any) -> bool:
    """`dbt retry` passes the variables of its command line on as Python literals, and reads those as YAML."""
    if isinstance(value, (dict, list)):
        return all(map(_survives_repr, [*value, *value.values()] if isinstance(value, dict) else value))
    return value is not None and "\\" not in repr(value) and not (isinstance(value, float) and "e" in repr(value))


def _prepare_retry(dbt: Dbt, settings: Mapping[str, Any], earlier: Json, directory: str) -> list[Json]:
    """Returns the earlier results that still count. Without any, the whole selection has to run."""
    selection = dbt.select()
    _check_selectors(settings, selection.unmatched)
    manifest = dbt.manifest()
    selected = progress.nodes_to_run(settings["command"], selection.node_ids, manifest)
    valid = progress.still_valid(earlier, selected, manifest)
    done = sum(map(run_results.has_succeeded, valid.values()))
    if not valid or done == len(selected):
        # If only a hook has failed, `dbt retry` would succeed without running it.
        print("No node is left for dbt retry to continue with, so the step runs all selected nodes.", flush=True)
        return []
    if settings["command"] == "build" and (test := progress.doubtful_unit_test(selected, valid)):
        print(f"dbt retry would build a model before its unit test {test}, so the step runs all selected nodes.", flush=True)
        return []
    progress.write_state(directory, earlier, valid, selected, dbt.vars_text)
    print(f"Earlier attempts have finished {done} of {len(selected)} nodes. Continuing with dbt retry.", flush=True)
    # A microbatch model keeps its finished batches until dbt reports it again.
    return [result if run_results.has_succeeded(result) or result.get("batch_results") else result | {"status": "skipped"}
            for result in valid.values()]


def _publish(dbt: Dbt, settings: Mapping[str, Any], earlier: list[Json], restart: Mapping[str, Any] | None) -> list[run_results.NodeResult]:
    """Reports the results of this and of earlier attempts. With `restart`, also stores them for the next one."""
    name = "sources.json" if settings["command"] == arguments.FRESHNESS else "run_results.json"
    document = run_results.read_json(path := os.path.join(dbt.target_path, name))
    results = list({result["unique_id"]: result for result in [*earlier, *document.get("results", ())]}.values())
    succeeded = [result["unique_id"] for result in results if run_results.has_succeeded(result)]
    nodes = run_results.nodes_of(results)
    report = run_results.step_report(nodes)
    if "connection" in settings:
        report.data["connection"] = settings["connection"]
    manifest = dbt.manifest() if nodes else {}
    if nodes:
        report.data |= lineage_of(manifest, succeeded, namespace_of(connection.load()) if "connection" in settings else None)
    report.write()
    if nodes and document:
        attach("dbt results.md", run_results.markdown_table(nodes))
        with open(path, encoding="utf-8") as file:
            attach(name, file.read())
        if restart is not None and manifest and (succeeded or any(result.get("batch_results") for result in results)):
            if obstacle := progress.obstacle(document, manifest, dbt.temporary_directories):
                print(f"The next attempt runs all selected nodes, because {obstacle}.", flush=True)
            else:
                progress.save(document, results, manifest, restart)
    return nodes


def _conclude(dbt: Dbt, settings: Mapping[str, Any], nodes: list[run_results.NodeResult], code: int) -> None:
    if code != 0:
        # The result of an operation has no message.
        if (message := run_results.failure_message(nodes)) and settings["command"] != arguments.OPERATION:
            raise DataError(message, retryable=any(node.is_retryable for node in nodes))
        raise dbt.failure(code)
    may_be_empty = settings.get("allow_empty") or ("select" in settings and not _required_selectors(settings))
    if not nodes and arguments.has_selection(settings) and not may_be_empty:
        raise DataError("the selectors match no node of the project. Correct them, or set dbt.allow_empty")
    if not nodes and settings["command"] == arguments.FRESHNESS and not may_be_empty:
        raise DataError("no source of the project has a freshness check")


# The entry point of a step with settings that an executor of 0.3.0 would ignore; see data_host.cpp.
main_requires_tutti_0_4 = main
