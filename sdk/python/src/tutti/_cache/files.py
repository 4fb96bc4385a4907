"""Puts files of the node into a cache key. The server cannot see them, so an added step describes
them, and its result becomes an input.

While a workflow is traced or runs, `file_inputs` calls that step with the paths in `cache_files`,
or by default with the `Path` arguments. It runs where the cached step would, and returns a digest
of the files' names, sizes and times. Without it, a cached step would keep its result after its
input file has changed.
"""

from __future__ import annotations

import dataclasses
import glob
import hashlib
import inspect
import os
import pathlib
from collections.abc import Callable, Iterator, Mapping
from typing import Any, cast

from tutti._api.location import user_location
from tutti._api.options import OptionError, StepOptions
from tutti._api.step import Step
from tutti._cache.ignored import ignored_arguments
from tutti._values import project_directory
from tutti._values.project_directory import is_below
from tutti.errors import Fatal

FILES_INPUT = "tutti_cache_files"
_FILES_MAX = 100_000
_PLACEMENT_OPTIONS = (
    "labels",
    "image",
    "kubernetes",
    "run_as",
    "sandbox",
    "working_dir",
    "priority",
)


def paths_in(value: Any, with_strings: bool = False, depth: int = 4) -> Iterator[str]:
    if isinstance(value, pathlib.PurePath) or (with_strings and isinstance(value, str)):
        yield str(value)
    elif depth and isinstance(value, (list, tuple, set, frozenset, dict)):
        for item in value.values() if isinstance(value, dict) else value:
            yield from paths_in(item, with_strings, depth - 1)
    elif depth and (dataclasses.is_dataclass(type(value)) or hasattr(type(value), "model_fields")):
        names = getattr(type(value), "__dataclass_fields__", None) or vars(value)
        yield from paths_in([getattr(value, name, None) for name in names], with_strings, depth)


def is_on_node(path: str) -> bool:
    """Whether the path is outside the bundle and the working directory, which the key already
    covers.
    """
    covered = tuple(
        os.path.join(os.path.realpath(os.environ[name]), "")
        for name in ("TUTTI_BUNDLE", "TUTTI_WORK_DIR")
    )
    return not os.path.join(os.path.realpath(path), "").startswith(covered)


def matching_files(pattern: str) -> Iterator[str]:
    for path in [pattern] if os.path.lexists(pattern) else glob.iglob(pattern, recursive=True):
        yield path
        yield from (
            os.path.join(parent, name)
            for parent, inner, names in os.walk(path, followlinks=True)
            for name in (*inner, *names)
        )


def describe_files(values: list[Any], is_listed: bool, function: str = "") -> str:
    """Finds out whether the files of a cached step have changed.

    Unlike content, a change time never returns to an earlier value. So an edit between this step and the cached one causes no wrong hit.

    With the `function` of that step, the result also names its record of the project's directory."""
    root = project_directory.of_step() if function else ""
    states = set()
    for pattern in paths_in(values, with_strings=is_listed):
        if "://" in pattern:
            raise Fatal(
                "cache_files covers only files on the node, but found a URL. Pass the version of that object as an argument"
            )
        is_recorded = root and not is_listed and is_below(os.path.abspath(pattern), root)
        for count, path in enumerate(
            matching_files(pattern) if is_on_node(pattern) and not is_recorded else ()
        ):
            if count >= _FILES_MAX:
                raise Fatal(
                    f"{pattern} has more than {_FILES_MAX} files, which is too many for a cache key. List fewer in cache_files"
                )
            status = os.stat(path) if os.path.isfile(path) else None
            states.add(
                repr((path, status and (status.st_size, status.st_mtime_ns, status.st_ctime_ns)))
            )
    digest = hashlib.sha256("".join(sorted(states)).encode()).hexdigest()[:32]
    if not root:
        return digest
    from tutti._cache.observed_files import current_record

    return f"{digest} {current_record(function)}"


def _listed_values(option: Any, arguments: dict[str, Any]) -> Iterator[Any]:
    for entry in option if isinstance(option, (list, tuple)) else [option]:
        name = entry.as_posix() if isinstance(entry, pathlib.PurePath) else entry
        if not isinstance(name, str) or not (name in arguments or name.startswith("/")):
            raise OptionError(
                f"cache_files takes absolute paths and the names of arguments, found {entry!r}. The project's files are always "
                "in the key",
                user_location(),
            )
        yield arguments.get(name, name)


def placement_of(options: Mapping[str, Any]) -> dict[str, Any]:
    """The options that make an added step run where this one does."""
    placement = {name: options[name] for name in _PLACEMENT_OPTIONS if name in options}
    if "kubernetes" in placement:
        placement["kubernetes"] = {
            name: value for name, value in placement["kubernetes"].items() if name != "gpu"
        }
    return placement


def file_inputs(
    step: Any,
    bound: inspect.BoundArguments,
    names_file: Callable[[Any], bool],
) -> dict[str, Any]:
    """Calls the added step if this call needs it, and returns the further input, or else {}.

    `names_file` tells whether a value has a Path that travels without its content.
    """
    options = step._options
    if not options.get("cache"):
        return {}
    arguments = {
        name: bound.arguments.get(name, parameter.default)
        for name, parameter in bound.signature.parameters.items()
        if name in bound.arguments or parameter.default is not parameter.empty
    }
    is_listed = "cache_files" in options
    named = (
        []
        if is_listed
        else [
            name
            for name, value in arguments.items()
            if name not in ignored_arguments(options) and names_file(value)
        ]
    )
    values = list(_listed_values(options.get("cache_files", named), arguments))
    # A step with a trigger rule gets no added step, because the rule would count that one too.
    if "trigger_rule" in options:
        if named:
            raise OptionError(
                f"with trigger_rule, the cache key of {step._name} cannot cover the files at its argument {named[0]}. "
                "Remove one of the two options, or set cache_files=[] if the result does not depend on those files",
                user_location(),
            )
        return {}
    has_directory = project_directory.push or project_directory.of_step()
    if not has_directory and not values:
        return {}
    added: Step[..., str] = Step(describe_files, cast(StepOptions, placement_of(options))).named(
        f"{step._name}_files"
    )
    function = [f"{step.function.__module__}:{step.function.__qualname__}"] if has_directory else []
    return {
        FILES_INPUT: added.after(*step._after, *bound.arguments.values())(
            values, is_listed, *function
        )
    }
