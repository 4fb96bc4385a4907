"""The notices about what a definition keeps from the push: reads from outside, and environment variables.

The trace has observed what the function reads, and the loader what top-level code reads. `origins`
finds the top-level reads that reach the definition.

A run in place has the variables of .env, and the steps on a server have them as secrets, but a push
has neither. A definition that depends on one of them is therefore rejected.
"""

from __future__ import annotations

import inspect
import json
import os
import re
from collections.abc import Iterable, Iterator
from typing import Any

from tutti._api.configurable import Configurable
from tutti._api.step import Step
from tutti._compile.dynamic import reachable
from tutti._compile.origins import Search
from tutti._project.settings import source_file
from tutti._project.variables import VARIABLES_FILE, project_variables
from tutti._runtime.in_place import is_in_place
from tutti._trace.accesses import definition_of
from tutti._trace.frames import function_location
from tutti._trace.shared import Outside
from tutti._trace.variables import ALL, supplied
from tutti._values import project_directory
from tutti.errors import DefinitionError

_COMMON_VALUE = re.compile(r".?|true|false")  # Most definitions have these by chance.
LEAKED_CHARS_MIN = 12  # A shorter value, such as "postgres", can occur by chance too.


class FrozenVariableError(DefinitionError):
    """The definition would keep a secret, or lack the value of one of the project's variables."""


def _has_value(definition: str, name: str) -> bool:
    value = json.dumps(os.environ.get(name, ""))[1:-1]
    return not _COMMON_VALUE.fullmatch(value) and bool(
        re.search(rf"(?<![^\W_]){re.escape(value)}(?![^\W_])", definition)
    )


def _search_definition(function: Any, outside: Outside | None, is_broad: bool = False) -> Search:
    """Visits all code that the definition depends on."""
    search, own = Search(is_broad), inspect.unwrap(function)
    namespace = getattr(own, "__globals__", {})
    if node := hasattr(own, "__code__") and definition_of(own.__code__):
        search.visit(node, namespace)
    for code, variables in outside.code.items() if outside else ():
        if node := definition_of(code):
            search.visit(node, variables)
            search.visit_body(node, variables)
    for name, value in list(namespace.items()):  # As in `daily = make_workflow(stage)`.
        if issubclass(type(value), Configurable) and getattr(value, "function", None) is function:
            search.follow(name, namespace, None, is_called=False)
    return search


def _frozen_variables(function: Any, outside: Outside | None, definition: Any) -> set[str]:
    search, text, names = _search_definition(function, outside), json.dumps(definition), set[str]()
    for reads in (*search.reads, *(outside.variables.values() if outside else ())):
        # Code that copies the environment reads every variable, so their values must tell.
        names |= {
            name for name in reads if ALL not in reads or name == ALL or _has_value(text, name)
        }
    return names


def _read_location(function: Any, outside: Outside | None, names: Iterable[str]) -> str:
    """The first line on which the trace has read one of the variables, or else the function."""
    reads = outside.variables.items() if outside else ()
    lines = (location for location, read in reads if not read.isdisjoint(names))
    return next(lines, function_location(function))


def _reject_frozen_secrets(
    function: Any, outside: Outside | None, secrets: set[str], frozen: set[str], definition: Any
) -> None:
    if kept := [
        name
        for name in sorted(secrets)
        if name in frozen
        or (
            len(os.environ.get(name, "")) >= LEAKED_CHARS_MIN
            and _has_value(json.dumps(definition), name)
        )
    ]:
        raise FrozenVariableError(
            f"the definition of {function.__name__} would keep {', '.join(kept)} from .env, and all viewers can read a "
            "definition. Use the variable only inside the steps, and not as an argument, a default or an option. "
            f"If it is no secret, import it, and set mask = false in {VARIABLES_FILE}",
            _read_location(function, outside, kept),
        )


def _check_project_variables(
    function: Any, outside: Outside | None, frozen: set[str], definition: Any
) -> Iterator[str]:
    """Compares the `frozen` variables with those of .env and tutti-env.toml. Yields warnings, which
    start with their location, and so do not count for `validate --strict`.
    """
    source = source_file(function)
    variables = project_variables(os.path.dirname(source) if source else os.getcwd())
    unset = variables.keys() - os.environ.keys()
    secrets = {name for name in variables.keys() - unset if variables[name]}
    _reject_frozen_secrets(function, outside, secrets | supplied.secrets, frozen, definition)
    cause = "a push reads neither .env nor the imported secrets"
    remedy = "Read each variable inside a step, or export one that is no secret before you push"
    if missing := sorted(frozen & unset):
        raise FrozenVariableError(
            f"{function.__name__} reads {', '.join(missing)} at the push, but {cause}, so no run would get "
            f"the value. {remedy}",
            _read_location(function, outside, missing),
        )
    if ALL in frozen and unset:  # Which variables the code takes from its copy is unknown.
        yield (
            f"{_read_location(function, outside, [ALL])}: warning: {function.__name__} uses a copy of os.environ "
            f"from the push, which lacks {', '.join(sorted(unset))}, because {cause}. {remedy}"
        )


def _top_level_notices(function: Any, outside: Outside | None) -> Iterator[str]:
    """For the reads of top-level code that the definition keeps, or a cached result."""
    for read in sorted(_search_definition(function, outside, is_broad=True).outside_reads):
        yield (
            f"{read.location}: this top-level code {read.action}, and {function.__name__} keeps the result as it is at the push. "
            "To change it, push again. To get it in each run, read it inside a step"
        )
    for step in reachable(function):
        if (
            isinstance(step, Step)
            and step._options.get("cache")
            and "cache_files" not in step._options
        ):
            search, own = Search(is_broad=True), inspect.unwrap(step.function)
            if node := inspect.isfunction(own) and definition_of(own.__code__):
                search.visit(node, own.__globals__)
                search.visit_body(node, own.__globals__)
            for read in sorted(read for read in search.outside_reads if read.path):
                yield (
                    f"{read.location}: this top-level code {read.action}, and the cached result of {step._name} stays valid when "
                    "that changes. Add the path to cache_files. If that is intended, set cache_files=[]"
                )


def frozen_notices(function: Any, outside: Outside | None, definition: Any) -> Iterator[str]:
    """`outside` is None for a dynamic workflow, whose definition keeps only its options and defaults."""
    for location, action in outside.frozen.items() if outside else ():
        yield (
            f"{location}: this {action}. That happens only at the push, so every run gets the same result. "
            "Move it into a step, unless that is intended"
        )
    yield from _top_level_notices(function, outside)
    # Each environment gets its own push, so TUTTI_ENV is meant to be read there.
    names = _frozen_variables(function, outside, definition) - {"TUTTI_ENV"}
    if names:
        listed = ", ".join(
            [
                *sorted(names - {ALL}),
                *(["any that its code takes from a copy of os.environ"] if ALL in names else []),
            ]
        )
        yield (
            f"{function_location(function)}: {function.__name__} keeps these environment variables as they are at the push: {listed}. "
            "To change one, push again. To get its value in each run, read it inside a step"
        )
    # In place, the push has .env, and the definition stays on this machine.
    if not project_directory.push and not is_in_place():
        yield from _check_project_variables(function, outside, names, definition)
