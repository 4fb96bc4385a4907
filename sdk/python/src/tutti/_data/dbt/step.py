"""The entry point of Dbt steps.

A first attempt runs the configured command. A failed one stores its results (see `progress`), and
the next attempt runs only the remaining nodes, with `dbt retry` or a narrowed `dbt build`
(`_continuation`). Whenever that might skip something that has to run, the whole selection runs
again, and the log says why. The report has the results of all attempts.

dbt exits with 0 if a selector matches nothing, so a misspelled name would look like a success. The
step makes that an error, unless `allow_empty` is set or the selector compares states.
"""

from __future__ import annotations

import os
import re
import tempfile
from collections.abc import Mapping
from typing import Any

from tutti._data import external_id, stop
from tutti._data.dbt import arguments, progress, run_results
from tutti._data.dbt.lineage import lineage_of, unselected_count
from tutti._data.dbt.partitions import ModelPartitions
from tutti._data.dbt.program import Dbt
from tutti._data.dbt.progress import Json
from tutti._data.dbt.project import files_of_copy, needs_packages, warn_about_lost_files
from tutti._data.errors import DataError
from tutti._data.programs import attach

# These compare with an earlier state, so that no match is an ordinary result.
_STATE_SELECTOR = re.compile(r"(^|[,+@])(state|result|source_status):")
_SELECTION_CHARACTERS_MAX = 500_000  # It has to fit on a command line.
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
        if needs_packages(dbt.project, scratch) and (code := dbt.run("deps")):
            raise dbt.failure(code)
        files_before = files_of_copy(scratch)
        if "connection" not in settings and settings["command"] != arguments.OPERATION:
            dbt.locate_database()
        if partitions := ModelPartitions(settings):
            dbt.select(settings)  # It writes the manifest.
            partitions.check_names(dbt)
        commands: list[list[str]] = [words]
        finished: list[Json] = []
        if earlier:
            commands, finished = _continuation(
                dbt, settings, earlier, os.path.join(scratch, "earlier")
            ) or (commands, [])
        # With several selectors, a misspelled one would go unnoticed as long as another matches.
        elif _required_selectors(settings) and len(settings["select"].split()) > 1:
            _check_selectors(settings, dbt.select(settings).unmatched)
        # dbt derives the batches of a microbatch model from this time, which each `dbt retry` would replace by its own.
        started_at = earlier["metadata"].get("invocation_started_at") if finished else None
        # `code` stays 1 until the last command returns, so that an exception also stores the
        # progress.
        code = 1
        try:
            for words in commands:
                if code := dbt.run(
                    *words, with_vars=words[0] != "retry" or _survives_repr(settings.get("vars"))
                ):
                    break
                if words is not commands[-1]:
                    finished += run_results.read_json(
                        os.path.join(dbt.target_path, "run_results.json")
                    )["results"]
                    code = 1
            if code == 0:
                warn_about_lost_files(settings, dbt.project, scratch, files_before)
        finally:
            nodes = _publish(
                dbt,
                settings,
                finished,
                restart if resumes and code != 0 else None,
                started_at,
                has_succeeded=code == 0,
            )
    return _conclude(dbt, settings, nodes, code)


def _required_selectors(settings: Mapping[str, Any]) -> list[str]:
    """Returns the selectors that must match a node."""
    selectors = [] if settings.get("allow_empty") else settings.get("select", "").split()
    return [selector for selector in selectors if not _STATE_SELECTOR.search(selector)]


def _check_selectors(settings: Mapping[str, Any], unmatched: list[str]) -> None:
    if missing := [selector for selector in _required_selectors(settings) if selector in unmatched]:
        raise DataError(
            f"dbt.select: {missing[0]} matches no node of the project. Correct it, or set dbt.allow_empty"
        )


def _survives_repr(value: Any) -> bool:
    """Whether the variables can be given to `dbt retry` unchanged.

    `dbt retry` passes the variables of its command line on as Python literals, and reads those as
    YAML.
    """
    if isinstance(value, (dict, list)):
        return all(
            map(_survives_repr, [*value, *value.values()] if isinstance(value, dict) else value)
        )
    return (
        value is not None
        and "\\" not in repr(value)
        and not (isinstance(value, float) and "e" in repr(value))
    )


def _continuation(
    dbt: Dbt, settings: Mapping[str, Any], earlier: Json, directory: str
) -> tuple[list[list[str]], list[Json]] | None:
    """The commands for the remaining nodes, and the earlier results that still count. None if the whole selection has to run."""
    selection = dbt.select(settings)
    _check_selectors(settings, selection.unmatched)
    manifest = dbt.manifest()
    if earlier.get("destination") != manifest["destination"]:
        print(
            "The connection or the profile has changed since the earlier attempt, so the step runs all selected nodes.",
            flush=True,
        )
        return None
    selected = progress.nodes_to_run(settings["command"], selection.node_ids, manifest)
    valid = progress.still_valid(earlier, selected, manifest)
    remaining = [
        node_id
        for node_id in selected
        if node_id not in valid or not run_results.has_succeeded(valid[node_id])
    ]
    if not valid or not remaining:
        # If only a hook has failed, `dbt retry` would succeed without running it.
        print(
            "No node is left for dbt retry to continue with, so the step runs all selected nodes.",
            flush=True,
        )
        return None
    # `retried` has the nodes for `dbt retry`, and `built` the command line of a following `dbt
    # build`.
    retried, built = remaining, []
    tested = {
        progress.tested_model(node_id, manifest)
        for node_id in remaining
        if node_id.startswith("unit_test.")
    }
    if tested and settings["command"] == "build":
        # `dbt retry` would build a model before its unit tests, but only it knows which batches of a microbatch model have failed.
        retried = [
            node_id
            for node_id in remaining
            if (valid.get(node_id, {}).get("batch_results") or {}).get("successful")
        ]
        # A tested model may be ephemeral, and is then not among the remaining nodes.
        built = _build_arguments(
            dbt,
            settings,
            {*remaining, *tested.intersection(selection.node_ids)} - set(retried),
            manifest,
        )
        if not built:
            print(
                "dbt cannot select only the remaining nodes and their unit tests, so the step runs all selected nodes.",
                flush=True,
            )
            return None
    progress.write_state(directory, earlier, valid, retried, dbt.vars_text)
    commands = list(
        filter(
            None,
            [
                retried and ["retry", f"--state={directory}", *arguments.retry_arguments(settings)],
                built,
            ],
        )
    )
    print(
        f"Earlier attempts have finished {len(selected) - len(remaining)} of {len(selected)} nodes. "
        f"Continuing with dbt {' and dbt '.join(words[0] for words in commands)}.",
        flush=True,
    )
    # A microbatch model keeps its finished batches until dbt reports it again.
    return commands, [
        result
        if run_results.has_succeeded(result) or result.get("batch_results")
        else result | {"status": "skipped"}
        for result in valid.values()
    ]


def _build_arguments(
    dbt: Dbt, settings: Mapping[str, Any], node_ids: set[str], manifest: Json
) -> list[str]:
    """Returns the command line that builds exactly these nodes, or an empty one if no selection
    does.
    """
    nodes = manifest["nodes"] | manifest["unit_tests"] | manifest.get("functions", {})
    narrowed = arguments.selecting(settings, [nodes[node_id] for node_id in sorted(node_ids)])
    is_expressible = len(narrowed["select"]) <= _SELECTION_CHARACTERS_MAX and len(
        narrowed["select"].split()
    ) == len(node_ids)
    return (
        arguments.command_arguments(narrowed)
        if is_expressible and set(dbt.select(narrowed).node_ids) == node_ids
        else []
    )


def _publish(
    dbt: Dbt,
    settings: Mapping[str, Any],
    earlier: list[Json],
    restart: Mapping[str, Any] | None,
    started_at: str | None,
    *,
    has_succeeded: bool,
) -> list[run_results.NodeResult]:
    """Reports the results of this and of earlier attempts. With `restart`, also stores them for the next one."""
    name = "sources.json" if settings["command"] == arguments.FRESHNESS else "run_results.json"
    document = run_results.read_json(path := os.path.join(dbt.target_path, name))
    results = progress.merged(earlier, document.get("results", []))
    succeeded = [result["unique_id"] for result in results if run_results.has_succeeded(result)]
    nodes = run_results.nodes_of(results)
    report = run_results.step_report(nodes)
    if "connection" in settings:
        report.data["connection"] = settings["connection"]
    manifest = dbt.manifest() if nodes else {}
    if nodes:
        report.data |= {"checks": [], "unselected_count": unselected_count(manifest, results)}
        report.lineage = lineage_of(manifest, results, dbt.naming(manifest))
        report.lineage.partitions = ModelPartitions(settings).of_writes(
            dbt, manifest, report.lineage, has_succeeded=has_succeeded
        )
    report.write()
    if nodes and document:
        attach("dbt results.md", run_results.markdown_table(nodes))
        with open(path, encoding="utf-8") as file:
            attach(name, file.read())
        if (
            restart is not None
            and manifest
            and (succeeded or any(result.get("batch_results") for result in results))
        ):
            if obstacle := progress.obstacle(document, manifest, dbt.temporary_directories):
                print(f"The next attempt runs all selected nodes, because {obstacle}.", flush=True)
            else:
                document["metadata"] |= {"invocation_started_at": started_at} if started_at else {}
                progress.save(document, results, manifest, restart)
    return nodes


def _conclude(
    dbt: Dbt, settings: Mapping[str, Any], nodes: list[run_results.NodeResult], code: int
) -> None:
    """Fails the step if dbt or a node has failed, or if nothing was selected."""
    # Some versions of dbt exit with 0 after a failed batch of a model.
    if code != 0 or any(node.has_failed for node in nodes):
        # The result of an operation has no message.
        if (message := run_results.failure_message(nodes)) and settings[
            "command"
        ] != arguments.OPERATION:
            raise DataError(message, retryable=any(node.is_retryable for node in nodes))
        raise dbt.failure(code)
    may_be_empty = settings.get("allow_empty") or (
        "select" in settings and not _required_selectors(settings)
    )
    if not nodes and arguments.has_selection(settings) and not may_be_empty:
        raise DataError(
            "the selectors match no node of the project. Correct them, or set dbt.allow_empty"
        )
    if not nodes and settings["command"] == arguments.FRESHNESS and not may_be_empty:
        raise DataError("no source of the project has a freshness check")


# Members of release 0.6.0 call these names. Delete them with protocol 7.
main_requires_tutti_0_4 = main_requires_tutti_0_5 = main_requires_tutti_0_6 = main
