"""Warnings of a push that apply to traced and dynamic workflows alike.

Each finds something that works in a *plain call*, which runs the functions in one process, but
silently differs in a run:

- `warn_about_steps`: a step called inside another step loses its options, or a cached step has a
  default that reads the clock.
- `warn_about_omitted_code`: top-level code configures something, but the steps do not import its
  module.
- `stays_behind_notice` and `omitted_variables`: ignored files and a .env file are not in the bundle.

They judge by names and strings in the source, and so never reject a workflow.
"""

from __future__ import annotations

import ast
import contextlib
import json
import os
import pathlib
import re
import shlex
import sys
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from types import FunctionType
from typing import Any

from tutti._api.configurable import lost_options_text
from tutti._api.step import Step
from tutti._api.workflow import DeclaredWorkflow
from tutti._compile.definition import Compiled
from tutti._compile.dynamic import reachable
from tutti._compile.entry_module import EntryModule
from tutti._compile.frozen_values import LEAKED_CHARS_MIN
from tutti._compile.plan import plan_text
from tutti._project.archive import entry_name
from tutti._project.env_file import parse_env_file
from tutti._project.layout import repository_ancestors
from tutti._project.lock import script_metadata
from tutti._project.project_file import has_project_file
from tutti._project.settings import source_file
from tutti._project.surroundings import has_files
from tutti._project.text_files import read_text
from tutti._project.tracking import summarized
from tutti._project.variables import (
    VARIABLES_MAX,
    find_env_file,
    looks_confidential,
    project_references,
    reason_to_skip,
)
from tutti._trace.clock import clock_default
from tutti._trace.frames import format_location, function_location, warn_at
from tutti._trace.script import user_file_of
from tutti._trace.source import is_output, source_of
from tutti._trace.variables import supplied
from tutti._values.project_directory import IN_PLACE_HINT, KEEP_STATE_HINT
from tutti.errors import TuttiError

_READS_ENV_FILE = re.compile(rb"dotenv|env_file|read_env|\bdecouple\b")
# Top-level calls that steps do not need: they change only the output, or where the push finds
# modules.
_HARMLESS_CALL = re.compile(
    r"(logging|warnings|sys\.path|log|logger)\.|.*\.(setLevel|addHandler|setFormatter)$"
)
_NAMED_MAX = 10


def warn_about_steps(workflow_function: Callable[..., Any], defaults: Mapping[str, Any]) -> None:
    for step in (found for found in reachable(workflow_function) if isinstance(found, Step)):
        if step._options.get("cache") and (location := clock_default(step.function)):
            warn_at(
                f"this default reads the clock, but is not in the cache key, so {step._name} returns an old result. Pass the time as an "
                "argument",
                location,
            )
        _warn_about_nested_steps(step, defaults)


def _nested_calls(
    function: Callable[..., Any], defaults: Mapping[str, Any], seen: set[Any]
) -> Iterator[tuple[Any, dict[str, Any]]]:
    """The steps and workflows that a function names, also through these workflows, with their options."""
    seen.add(function)
    found = reachable(function)
    names = {
        name
        for helper in found
        if isinstance(helper, FunctionType)
        for name in helper.__code__.co_names
    }
    # The warning advises `STEP.function(...)`, so code that names `function` is taken to have
    # followed it.
    if "function" in names:
        return
    # Code with a client probably starts the workflow on the server, where it keeps its options.
    has_client = not names.isdisjoint(("Client", "AsyncClient"))
    for inner in found:
        if isinstance(inner, Step):
            yield inner, {**defaults, **inner._options}
        elif isinstance(inner, DeclaredWorkflow) and inner.function not in seen and not has_client:
            yield inner, inner._call_options()
            yield from _nested_calls(
                inner.function, inner.settings.get("step_defaults") or {}, seen
            )


def _warn_about_nested_steps(step: Step[..., Any], defaults: Mapping[str, Any]) -> None:
    applied = {**defaults, **step._options}
    for inner, options in _nested_calls(step.function, {}, set()):
        if lost := [
            name
            for name, value in options.items()
            if name != "description" and applied.get(name) != value
        ]:
            warn_at(
                f"inside the step {step._name}, {lost_options_text(inner, lost)}",
                function_location(step.function),
            )


def _configuring_lines(nodes: Iterable[ast.AST], namespace: Mapping[str, Any]) -> Iterator[int]:
    """Yields the lines of the calls without a result, and of the assignments to attributes and
    items. Plain data is left to `changed_reads`.
    """
    for node in nodes:
        match node:
            case (
                ast.Expr(value=ast.Call(func=target))
                | ast.Assign(targets=[ast.Attribute() | ast.Subscript() as target])
            ):
                is_data = isinstance(
                    namespace.get(re.split(r"\W", name := ast.unparse(target))[0]),
                    (list, dict, set),
                )
                yield from (
                    ()
                    if is_data or is_output(node) or _HARMLESS_CALL.match(name)
                    else [node.lineno]
                )
            case ast.If(test=test) if "'__main__'" in ast.unparse(test):
                pass
            case ast.If() | ast.Try() | ast.With() | ast.For():
                yield from _configuring_lines(ast.iter_child_nodes(node), namespace)


def warn_about_omitted_code(
    entry: EntryModule,
    callers: Collection[str],
    functions: Iterable[Any],
) -> None:
    """Warns about top-level code that runs before the steps in a plain call, but not in a run.

    A subworkflow has one definition for all its parents, so its steps do not import the parents'
    modules (`callers`). `functions` are those that the steps run.
    """
    problems: dict[str, str] = {}
    omitted: set[str] = set()
    for function in functions:
        # The modules of the callers that neither the workflow's module nor the step's imports.
        modules = [
            module
            for caller in callers
            for module in entry.missed_modules(caller, entry.module)
            if module in entry.missed_modules(caller, function.__module__)
        ]
        if entry.is_imported:
            omitted.update(modules)
        for read, location in entry.changed_reads(function, modules):
            problems[location] = (
                f"{function.__name__} reads {read.name}, but the step does not import this module and does not see this "
                "change. Pass the value as an argument, or set it at the top level of the step's module"
            )
    for module in sorted(omitted):
        if line := next(
            _configuring_lines(
                source_of(path := user_file_of(module)).statements, vars(sys.modules[module])
            ),
            0,
        ):
            problems.setdefault(
                format_location(path, line),
                f"the steps of a subworkflow in {entry.name} do not run this line. "
                "Move it to a module that both workflows import",
            )
    for location, problem in problems.items():
        warn_at(problem, location)


def _joined(sources: Iterable[str]) -> bytes:
    return b"\n".join(pathlib.Path(source).read_bytes() for source in sources)


def named_in_code(names: list[str], sources: Collection[str]) -> list[str]:
    """Returns the relative paths among `names` whose first component occurs in a string of the
    sources.
    """
    named = (
        set(
            re.findall(
                r"""(?<=["'/])[^"'/\n]+(?=["'/])""", _joined(sources).decode(errors="replace")
            )
        )
        if names
        else set()
    )
    return [name for name in names if name.partition("/")[0] in named]


def _ignored_files_line(root: str, ignored: Iterable[str]) -> str:
    names = summarized(
        name
        for path in filter(has_files, ignored)
        if "/." not in f"/{(name := entry_name(path, root))}"
    )
    return (
        names
        and f"Left out by .gitignore: {names}. If steps read one, add the line !NAME to .tuttiignore"
    )


def _outside_files_line(root: str, path: str | None) -> str:
    """In place, relative paths start in the current directory. That may be above a root which is
    only the directory of the workflow's file.
    """
    is_chosen = has_project_file(root) or os.path.isfile(os.path.join(root, "pyproject.toml"))
    if not path or is_chosen or script_metadata(path) is not None:
        return ""
    if os.getcwd() not in list(repository_ancestors(root))[1:]:
        return ""
    return (
        f"Only {os.path.relpath(root)} is uploaded, and steps start there. If they need the current directory, "
        "put an empty pyproject.toml in it"
    )


def _variables_line(directory: str, bundled: Collection[str]) -> str:
    """Empty unless there is a .env file with variables that steps get in no other way."""
    if not (file := find_env_file(directory)) or str(file) in bundled:
        return ""
    with contextlib.suppress(TuttiError, OSError):  # `secret import` explains what is wrong.
        names = parse_env_file(read_text(str(file)), str(file), os.environ).keys()
        if all(map(reason_to_skip, names - project_references(directory).keys())):
            return ""
    name = shlex.quote(str(file))
    return f"Steps do not get the variables of .env. Store them with `tutti secret import {name}`"


def _state_line() -> str:
    # The `tutti` program sets this for a project on a single server.
    project = os.environ.get("TUTTI_EXPORT_KEEPABLE_PROJECT")
    option = f". Or start this server with --keep-project-files {project}" if project else ""
    return (
        "Files that a run writes, such as SQLite databases and MLflow's store, do not reach the next run. "
        f"{KEEP_STATE_HINT}{option}"
    )


def stays_behind_notice(
    compiled: Compiled,
    root: str,
    ignored: Iterable[str],
    bundled: Collection[str],
    *,
    is_local: bool,
    is_deployed: bool,
) -> str:
    """Says how a run on the server differs from one in the project's directory, or returns "". It
    is not a warning, because the workflow may need none of that.
    """
    files = _ignored_files_line(root, ignored)
    if is_local:
        return f"{files}. {IN_PLACE_HINT}" if files else ""
    # The `tutti` program has asked the server. A single file joins the project through its ID.
    kept = os.environ.get("TUTTI_EXPORT_KEPT_PROJECT")
    if is_kept := kept and (is_deployed or compiled.workflow.id.startswith(f"{kept}.")):
        heading = f"On this server, steps run in the directory that it keeps for the project {kept}"
    else:
        heading = "On this server, each run starts in a new copy of the project"
    path = source_file(compiled.workflow.function)
    lines = [
        _outside_files_line(root, path),
        files and f"{files}, or use object storage",
        _variables_line(os.path.dirname(path) if path else root, bundled),
        "" if is_kept else _state_line(),
    ]
    return "\n  - ".join([f"{heading}:", *filter(None, lines)]) if any(lines) else ""


def _check_in_run(compiled: Compiled, names: list[str]) -> None:
    """Makes a step fail if it reads one of these variables, and its node or image does not set it."""
    # Drop the variables that a step's options set. The caller has searched the definition, but the
    # calls of a dynamic workflow are not in it.
    options = [getattr(found, "_options", {}) for found in reachable(compiled.workflow.function)]
    names = [
        name
        for name in names
        if not any(name in own.get(option, ()) for own in options for option in ("env", "secrets"))
    ]
    for params, _ in compiled.code.calls if names else ():
        runner = params["python"]["value"]["runner"]
        plan = json.loads(runner["value"])
        plan.setdefault("watch", {})["variables"] = names[:VARIABLES_MAX]
        runner["value"] = plan_text(plan)


def omitted_variables(
    root: str,
    path: str | None,
    sources: Collection[str],
    bundled: Collection[str],
    compiled: Compiled,
    is_local: bool,
) -> list[str]:
    """Returns warnings about a .env file that the code uses, but that is not in the bundle.

    A variable that the definition names is taken to be set. The others also get a check in the run.
    """
    file = find_env_file(os.path.dirname(path) if path else root)
    if not file or str(file) in bundled:
        return []
    code = _joined(sources)
    reads_file, command = (
        _READS_ENV_FILE.search(code),
        f"`tutti secret import {shlex.quote(str(file))}`",
    )
    try:
        values = parse_env_file(read_text(str(file)), str(file), os.environ)
    except TuttiError as error:
        return (
            [f"{error}. Steps do not get the variables of this file; correct it, and run {command}"]
            if reads_file
            else []
        )
    definition = json.dumps(compiled.definition)
    # If no library loads the file, the shell or an editor may do so. Then only the variables that
    # the code names count.
    read = [
        name
        for name in values
        if not reason_to_skip(name)
        and (reads_file or name in supplied.read or re.search(f"[\"']{name}[\"']".encode(), code))
    ]
    warnings = [
        f"the definition contains the value of {name} from {file}, which all viewers can read. Read the variable inside the step"
        for name in read
        if len(value := values[name]) >= LEAKED_CHARS_MIN
        and looks_confidential(name, "")
        and json.dumps(value)[1:-1] in definition
    ]
    if names := [name for name in read if f'"{name}":' not in definition]:
        _check_in_run(compiled, names)
        listed = ", ".join(names[:_NAMED_MAX]) + (" and more" if len(names) > _NAMED_MAX else "")
        # The temporary server of `tutti run` has stopped by then, but the next one gets the values.
        where = " while a server such as `tutti dev` is running" if is_local else ""
        warnings.append(
            f"{file} is not in the bundle, so steps do not get {listed} from it, and fail if they read one. "
            f"Run {command}{where}, and push again. {IN_PLACE_HINT}"
        )
    if b"dotenv_values(" in code and b"os.environ" not in code:
        warnings.append(
            f"{file} is not in the bundle, so dotenv_values() is empty in steps. Use load_dotenv() and os.environ"
        )
    return warnings
