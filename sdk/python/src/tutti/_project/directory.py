"""Exports all workflow files of a project. Each is loaded in a process of its own, so that no file
changes what another one defines.

The parent does the shared work first, such as listing the files and exporting the lock, and then
forks. Files that start with the same imports are forked from a process that has imported them, so
pandas is loaded once and not for each file. Under `tutti dev`, such processes stay for later pushes
(see `warm_tree`). Each child writes its result to a directory. `_merged`
combines them, and rejects two different workflows with one ID. The `tutti` program reads the
resulting manifest.
"""

from __future__ import annotations

import functools
import gc
import importlib
import inspect
import json
import os
import pathlib
import sys
from collections.abc import Callable, Sequence
from typing import Any

from tutti._api.workflow import DeclaredWorkflow
from tutti._compile.definition import Compiled
from tutti._project.archive import entry_name
from tutti._project.env_fallback import with_env_fallback
from tutti._project.export import Bundler, compile_all
from tutti._project.leading_imports import leading_imports
from tutti._project.loader import created_workflows
from tutti._project.manifest import FORMAT, manifest_entry
from tutti._project.references import References
from tutti._project.reporting import USER_ERROR, print_error
from tutti._project.selection_reads import report_selection_reads
from tutti._project.settings import source_file
from tutti._project.shared_imports import import_for, shareable
from tutti._project.tracking import untracked_notice
from tutti._project.warm_tree import open_warm_tree
from tutti._values import project_directory
from tutti.errors import TuttiError

_PROCESSES_MAX = 8


def _export_file(path: str, bundler: Bundler, omitted: frozenset[str], out: pathlib.Path) -> None:
    out.mkdir(parents=True)
    sys.argv = [path]

    def load() -> tuple[list[DeclaredWorkflow], list[Compiled]]:
        workflows = created_workflows(path)
        return workflows, compile_all(workflows, bundler.pushed_files)

    workflows, all_compiled = with_env_fallback(path, load)
    entries = []
    for compiled in all_compiled:
        # `_merged` compares this. It is taken before `link`, because two files can give the same
        # subworkflow different bundles.
        identity = json.dumps([source_file(compiled.workflow.function), compiled.definition])
        exported = bundler.link(compiled, omitted)
        entries.append(
            manifest_entry(exported, out)
            | {
                "file": path,
                "identity": identity,
                "notices": exported.notices,
                "untracked": exported.untracked,
                "is_own": any(
                    workflow.function is compiled.workflow.function for workflow in workflows
                ),
            }
        )
    (out / "entries.part").write_text(json.dumps(entries), encoding="utf-8")
    (out / "entries.part").rename(out / "entries.json")  # Marks the success.


def _attempt(path: str, work: Callable[[], None]) -> int:
    """Prints the error of `work`, if any, and returns an exit code."""
    try:
        work()
        return 0
    except (Exception, SystemExit) as error:
        print_error(path, error)
        return USER_ERROR
    finally:
        sys.stdout.flush()
        sys.stderr.flush()


def _start(path: str, work: Callable[[str], None]) -> int:
    """Runs `work(path)` in a fork, and returns the process ID."""
    if process := os.fork():
        return process
    code = USER_ERROR
    try:
        code = _attempt(path, lambda: work(path))
    finally:
        os._exit(code)


def _in_warm_fork(
    path: str, work: Callable[[], None], directory: str, has_read_selection: bool
) -> None:
    report_selection_reads(directory)
    if has_read_selection:  # Repeats the read of the libraries, for the report.
        os.environ.get("TUTTI_ENV")
    _attempt(path, work)


def _run_each(paths: Sequence[str], work: Callable[[str], None]) -> None:
    pending = list(reversed(paths))
    running: set[int] = set()
    while pending or running:
        if pending and len(running) < min(os.cpu_count() or 1, _PROCESSES_MAX):
            running.add(_start(pending.pop(), work))
        else:
            running.discard(os.wait()[0])


def _run_sharing(libraries: dict[str, list[str]], work: Callable[[str], None]) -> None:
    """Runs `work` for each file in a fork, so that files share the imports that they have in
    common.

    `libraries` has the libraries that each file imports next, in order. Files with the same first
    one are handled, recursively, below a process that has imported it. If that process fails, they
    are loaded separately.
    """
    groups: dict[str, dict[str, list[str]]] = {}
    for path, names in libraries.items():
        if names:
            groups.setdefault(names[0], {})[path] = names[1:]

    def run_group(library: str) -> None:
        if not import_for(list(groups[library]), library):
            os._exit(1)
        gc.freeze()
        _run_sharing(groups[library], work)

    done: set[str] = set()
    for library, group in groups.items():
        if len(group) > 1 and os.waitpid(_start(library, run_group), 0)[1] == 0:
            done.update(group)
    _run_each([path for path in libraries if path not in done], work)


def _merged(entries: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Returns one entry for each workflow ID.

    Each file that calls a subworkflow has exported it. The entry keeps the first position, which is
    before all callers, but comes from the file that defines it (`is_own`), if any.
    """
    merged: dict[str, dict[str, Any]] = {}
    for entry in entries:
        first = merged.setdefault(entry["id"], entry)
        if first["identity"] != entry["identity"]:
            raise TuttiError(
                f"{first['file']} and {entry['file']} have different workflows with the ID {entry['id']}; give one another with id="
            )
        if entry["is_own"] and not first["is_own"]:
            merged[entry["id"]] = entry
    return list(merged.values())


def _export_files(
    outputs: dict[str, pathlib.Path], definitions: Sequence[str], directory: str, is_local: bool
) -> None:
    """`outputs` has the directory for the result of each workflow file."""
    importlib.import_module("tutti._workflow")
    inspect.getblock(["pass\n"])  # Otherwise each child compiles the tokenizer's large pattern.
    warm_tree = open_warm_tree()
    bundler, paths = Bundler(is_local), list(outputs)
    references = References(bundler.prepare(paths, set(definitions)), definitions, paths)
    imports = {path: leading_imports(path) for path in paths}
    warm_paths = warm_tree.prepare(imports) if warm_tree else []

    def export(path: str) -> None:
        work = functools.partial(
            _export_file, path, bundler, references.unused_by(path), outputs[path]
        )
        if warm_tree and path in warm_paths:
            warm_tree.run(path, functools.partial(_in_warm_fork, path, work, directory))
            if outputs[path].exists():  # The fork has loaded the file, with or without success.
                return
        work()

    gc.freeze()  # A collection in a child would copy all pages.
    _run_sharing(
        {path: [] if path in warm_paths else shareable(imports[path]) for path in paths}, export
    )


def export_directory(
    root: str, paths: Sequence[str], definitions: Sequence[str], directory: str, is_local: bool
) -> dict[str, Any]:
    """Exports the workflow files in `paths`, and writes manifest.json into `directory`.

    All paths are absolute. `definitions` are the project's files that define workflows, and a
    bundle has only those that its own file could use.
    """
    os.chdir(root)  # The definitions must not depend on where the command runs.
    if project_directory.push:
        project_directory.push = project_directory.push._replace(
            start=project_directory.push.directory
        )
    outputs = {path: pathlib.Path(directory, str(index)) for index, path in enumerate(paths)}
    _export_files(outputs, definitions, directory, is_local)
    entries = {
        path: json.loads(file.read_bytes())
        for path, out in outputs.items()
        if (file := out / "entries.json").exists()
    }
    failed = [os.path.relpath(path) for path in paths if path not in entries]
    if report := os.environ.get("TUTTI_EXPORT_FAILURES"):  # `tutti dev` pushes the other files.
        pathlib.Path(report).write_text(json.dumps({"files": failed}), encoding="utf-8")
    elif failed:
        raise TuttiError(f"cannot load {', '.join(failed)}")
    workflows = _merged([entry for found in entries.values() for entry in found])
    notices = [
        f"{os.path.relpath(path)}: warning: no global variable of this file is a workflow"
        for path, found in entries.items()
        if not found
    ]
    if untracked := {file for entry in workflows for file in entry["untracked"]}:
        notices.append(untracked_notice([entry_name(file, root) for file in untracked]))
    for notice in dict.fromkeys(
        notices + [notice for entry in workflows for notice in entry["notices"]]
    ):
        print(notice, file=sys.stderr)
    keys = ("id", "file", "definition", "blobs", "pins", "strict_warnings")
    manifest = {
        "format": FORMAT,
        "workflows": [{key: entry[key] for key in keys} for entry in workflows],
    }
    pathlib.Path(directory, "manifest.json").write_text(json.dumps(manifest), encoding="utf-8")
    return manifest
