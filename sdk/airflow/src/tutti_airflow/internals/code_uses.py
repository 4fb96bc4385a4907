"""Reads the templates and the Python functions of a DAG's tasks, and lists what they use.

It starts at the objects that the file has created, so it sees only code that a task can reach: its
callable, its callbacks, an operator class of the repository, and the repository's functions that
those name. It reads string literals, and names that stand for one. A name that the code computes is
not visible; `context_keys` observes those in the run.
"""

from __future__ import annotations

import ast
import functools
import inspect
import re
import types
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

import jinja2
from airflow.sdk import BaseHook
from jinja2 import meta, nodes

from tutti_airflow.environment import HOMES_OF_IMAGES
from tutti_airflow.internals.constants import closure_of, constants_of, with_literals
from tutti_airflow.internals.context_keys import DATE_KEYS, REMOVED_ATTRIBUTES, REMOVED_KEYS
from tutti_airflow.model import Use

_Function = ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda
_Found = tuple[str, str]  # The kind and the name of a use.

_DEPTH_MAX = 6
_NONE = ast.Constant(None)
# The code and the commands of such an operator have the modules and files of another environment.
_RUNS_ELSEWHERE = re.compile(r"Virtualenv|ExternalPython|Docker|Kubernetes|Pod|SSH|Ecs")
_OF_THE_NODE = ("module", "environment", "optional_environment", "command_environment", "home")
_DATABASE_NAMES = ("create_session", "provide_session", "get_task_instance", "get_task_instances")
# An expression for a task instance or a DAG run.
_RUN_OBJECT = re.compile(r"\b(ti|task_instance|dag_run)('[])])?$")


def uses_of(dag: Any, is_own: Callable[[str], bool]) -> Iterator[Use]:
    can_be_undated = bool(getattr(dag.timetable, "asset_condition", None))
    keys = dict.fromkeys(REMOVED_KEYS, "removed_key") | dict.fromkeys(
        DATE_KEYS if can_be_undated else (), "date_key"
    )
    yield from _in_functions([dag.on_success_callback, dag.on_failure_callback], keys, is_own)
    templates = dag.get_template_env()
    template_keys = {key: kind for key, kind in keys.items() if key not in templates.globals}
    for task in dag.tasks:
        arguments = _arguments_of(task)
        place, operator = f'task "{task.task_id}"', task.operator_class
        found = [
            Use(kind, name, place)
            for field in task.template_fields
            for text in _leaves(arguments.get(field))
            if isinstance(text, str)
            for kind, name in (*_in_template(templates, text, template_keys), *_in_string(text))
        ]
        found += [
            Use(*one, place) for one in (*_connections_in(arguments), *_in_command(arguments))
        ]
        found += [
            Use(*one, place)
            for value in _leaves(_mapped_arguments(task))
            for one in _in_object(value)
        ]
        # An argument that the task passes to its callable takes the place of the context's value.
        passed = _passed_names(task, arguments)
        own_keys = {key: kind for key, kind in keys.items() if key not in passed}
        found += _in_functions([operator, list(arguments.values())], own_keys, is_own)
        is_elsewhere = _RUNS_ELSEWHERE.search(" ".join(base.__name__ for base in operator.__mro__))
        yield from (use for use in found if not (is_elsewhere and use.kind in _OF_THE_NODE))


def _arguments_of(task: Any) -> dict[str, Any]:
    if not task.is_mapped:
        return dict(vars(task))
    # A mapped `@task` keeps its function in a slot, which `vars` does not list.
    function = {"python_callable": task.python_callable} if hasattr(task, "python_callable") else {}
    return dict(task.partial_kwargs | vars(task) | function)


def _mapped_arguments(task: Any) -> list[Any]:
    """Returns the arguments of a `@task`'s `expand`, or the items of its `expand_kwargs`."""
    mapped = getattr(getattr(task, "op_kwargs_expand_input", None), "value", None)
    return mapped if isinstance(mapped, list) else [mapped]


def _passed_names(task: Any, arguments: dict[str, Any]) -> set[str]:
    names = {
        name
        for one in (arguments.get("op_kwargs"), *_mapped_arguments(task))
        if isinstance(one, dict)
        for name in one
    }
    function, positional = arguments.get("python_callable"), arguments.get("op_args")
    if isinstance(function, types.FunctionType) and isinstance(positional, (list, tuple)):
        names.update(list(inspect.signature(function).parameters)[: len(positional)])
    return names


def _leaves(value: Any, depth: int = 0) -> Iterator[Any]:
    if type(value) not in (dict, list, tuple, set):
        yield value
    elif depth < _DEPTH_MAX:
        for item in value.values() if isinstance(value, dict) else value:
            yield from _leaves(item, depth + 1)


def _connections_in(attributes: dict[str, Any]) -> Iterator[_Found]:
    for name, value in attributes.items():
        if name.endswith("conn_id") and isinstance(value, str) and value and "{" not in value:
            yield "connection", value


def _in_command(arguments: dict[str, Any]) -> Iterator[_Found]:
    """Yields the variables that a Bash command expands, unless the command or its task sets them."""
    if isinstance(command := arguments.get("bash_command"), str):
        own = {*re.findall(r"(\w+)=", command), *re.findall(r"\w+", str(arguments.get("env")))}
        names = re.findall(r"\$\{?([A-Z]\w*)", command)
        yield from (("command_environment", name) for name in names if name not in own)


def _in_object(value: Any) -> Iterator[_Found]:
    """Looks at a constant or a hook that the top level of a file has created."""
    if issubclass(type(value), (str, Path)):
        yield from _in_string(str(value))
    elif issubclass(type(value), BaseHook):
        yield from _connections_in(vars(value))


def _in_string(text: str) -> Iterator[_Found]:
    return (("home", home) for home in HOMES_OF_IMAGES if re.search(rf"(?<![\w/.]){home}\b", text))


def _in_template(environment: Any, text: str, keys: dict[str, str]) -> Iterator[_Found]:
    if "{{" not in text and "{%" not in text:
        return
    try:
        template = environment.parse(text)
        names = meta.find_undeclared_variables(template)
    except jinja2.TemplateError:  # The task reports it.
        return
    yield from ((keys[name], name) for name in sorted(names & keys.keys()))
    called = [call.node for call in template.find_all(nodes.Call)]
    for node in template.find_all(nodes.Getattr):
        owner = _template_name(node.node)
        if node.attr in REMOVED_ATTRIBUTES and _RUN_OBJECT.search(owner):
            yield "removed_key", f"{owner}.{node.attr}"
        elif owner in ("var.value", "var.json", "conn") and node not in called:
            yield "connection" if owner == "conn" else "Variable", node.attr
    for call in template.find_all(nodes.Call):
        if _template_name(call.node).endswith(".xcom_pull") and not (
            call.args or call.dyn_kwargs or any(one.key == "task_ids" for one in call.kwargs)
        ):
            yield "pull_from_any", "task_ids"


def _template_name(node: Any) -> str:
    if isinstance(node, nodes.Getattr):
        return f"{_template_name(node.node)}.{node.attr}"
    return str(node.name) if isinstance(node, nodes.Name) else ""


def _in_functions(roots: Any, keys: dict[str, str], is_own: Callable[[str], bool]) -> Iterator[Use]:
    """`roots` are the objects that Airflow calls, and passes the context or its entries to."""
    entries = list(_own_functions(_leaves(roots), is_own))
    pending, seen = list(entries), set(entries)
    while pending:
        function = pending.pop(0)
        named = list(_named_objects(function, is_own))
        pending += (found := [one for one in _own_functions(named, is_own) if one not in seen])
        seen.update(found)
        file, start = function.__code__.co_filename, function.__code__.co_firstlineno
        yield from (Use(*one, f"{file}:{start}") for value in named for one in _in_object(value))
        if definition := _definitions(file).get(start):
            constants = tuple(constants_of(function, definition).items())
            for line, kind, name in _in_definition(definition, function in entries, constants):
                if kind != "key" or name in keys:
                    yield Use(keys[name] if kind == "key" else kind, name, f"{file}:{line}")


def _own_functions(values: Iterable[Any], is_own: Callable[[str], bool]) -> Iterator[Any]:
    """Yields the repository's functions among these values, through wrappers and classes."""
    for value in values:
        # `type` does not evaluate a lazy proxy, unlike `isinstance`.
        if issubclass(type(value), functools.partial):
            yield from _own_functions([value.func], is_own)
        elif issubclass(type(value), type):
            members = (one for base in value.__mro__ for one in vars(base).values())
            yield from _own_functions(
                (one for one in members if not issubclass(type(one), type)), is_own
            )
        elif type(value) in (types.MethodType, staticmethod, classmethod):
            yield from _own_functions([value.__func__], is_own)
        elif type(value) is types.FunctionType:
            if is_own(value.__code__.co_filename):
                yield value
            yield from _own_functions([vars(value).get("__wrapped__")], is_own)


def _named_objects(function: Any, is_own: Callable[[str], bool]) -> Iterator[Any]:
    """Yields the values of the globals, closure variables and members of own modules that it names."""
    names, codes = [], [function.__code__]
    while codes:
        names += (code := codes.pop()).co_names
        codes += [one for one in code.co_consts if isinstance(one, types.CodeType)]
    for value in (function.__globals__[name] for name in names if name in function.__globals__):
        if type(value) is types.ModuleType and is_own(vars(value).get("__file__") or ""):
            yield from (vars(value)[name] for name in names if name in vars(value))
        yield value
    yield from closure_of(function).values()


@functools.cache
def _definitions(file: str) -> dict[int, _Function]:
    """Returns the functions of a file by their first line, which is that of the first decorator."""
    try:
        tree = ast.parse(Path(file).read_bytes())
    except (OSError, SyntaxError, ValueError):  # Such as a member of a ZIP file.
        return {}
    return {
        min(one.lineno for one in (node, *getattr(node, "decorator_list", ()))): node
        for node in ast.walk(tree)
        if isinstance(node, _Function)
    }


@functools.cache
def _in_definition(
    function: _Function, is_entry: bool, constants: tuple[tuple[str, str], ...]
) -> list[tuple[int, str, str]]:
    """Returns the line, kind and name of each use. The kind "key" is any entry of the context."""
    function = with_literals(function, dict(constants))
    parameters = [one.arg for one in (*function.args.args, *function.args.kwonlyargs)]
    contexts = {"context", "ctx", "kwargs", "get_current_context()"}
    if is_entry and function.args.kwarg:
        contexts.add(function.args.kwarg.arg)
    if getattr(function, "name", "") == "__init__":
        contexts.clear()
    is_method = parameters[:1] in (["self"], ["cls"])
    found = [(function.lineno, "key", name) for name in parameters if is_entry and not is_method]
    walked = [node for node in ast.walk(function) if isinstance(node, (ast.expr, ast.stmt))]
    # The code is prepared for an import that fails, or makes it work.
    guarded = {
        inner
        for node in walked
        if isinstance(node, ast.Try)
        and re.search("Import|ModuleNot", " ".join(map(ast.unparse, node.handlers)))
        for inner in ast.walk(node)
    }
    # The code falls back to these if it cannot use another connection.
    fallbacks = {
        inner
        for node in walked
        if isinstance(node, ast.Try)
        and re.search("Hook|get_connection", " ".join(map(ast.unparse, node.body)))
        for handler in node.handlers
        if not isinstance(handler.body[-1], ast.Raise)
        for inner in ast.walk(handler)
    }
    changes_path = "sys.path" in ast.unparse(function)
    for node in walked:
        if isinstance(node, ast.Assign) and ast.unparse(node.value).endswith(
            "get_current_context()"
        ):
            contexts.update(map(ast.unparse, node.targets))
    for node in walked:
        found += [
            (node.lineno, kind, name)
            for kind, name in _in_node(node, contexts)
            if not (kind == "module" and (changes_path or node in guarded))
            and not (kind == "connection" and node in fallbacks)
        ]
    return sorted(found)


def _in_node(node: ast.AST, contexts: set[str]) -> Iterator[_Found]:
    match node:
        case ast.Import(names=names):
            yield from (("module", alias.name) for alias in names)
        case ast.ImportFrom(module=str(module), level=0):
            yield "module", module
        case ast.Constant(value=str(text)):
            yield from _in_string(text)
        case ast.Subscript(value=owner, slice=ast.Constant(value=str(key)), ctx=ast.Load()):
            if ast.unparse(owner) in contexts:
                yield "key", key
            elif ast.unparse(owner).endswith("environ"):
                yield "environment", key
        case ast.Compare(left=ast.Constant(value=str(key)), comparators=[owner]):
            if ast.unparse(owner).endswith("environ"):
                yield "optional_environment", key
        case ast.Attribute(value=owner, attr=name) if name in REMOVED_ATTRIBUTES:
            if run_object := _RUN_OBJECT.search(ast.unparse(owner)):
                yield "removed_key", f"{run_object[1]}.{name}"
        case ast.Name(id=name) | ast.Attribute(attr=name) if name in _DATABASE_NAMES:
            yield "database", name
        case ast.Call():
            yield from _in_call(node, contexts)


def _in_call(call: ast.Call, contexts: set[str]) -> Iterator[_Found]:
    owner, _, function = ast.unparse(call.func).rpartition(".")
    keywords = {one.arg: one.value for one in call.keywords}
    if function == "xcom_pull":
        arguments: dict[str | None, ast.expr] = (
            dict(zip(["task_ids"], call.args, strict=False)) | keywords
        )
        if "key" in arguments and ast.unparse(arguments["key"]) == "None":
            yield "pull_from_any", "a key"
        elif None not in arguments and ast.unparse(arguments.get("task_ids", _NONE)) == "None":
            yield "pull_from_any", "task_ids"
    for name, value in keywords.items():
        if name and name.endswith("conn_id") and (conn_id := _text(value)):
            yield "connection", conn_id
    if not (key := _text(call.args[0] if call.args else keywords.get("key"))):
        return
    has_default = len(call.args) > 1 or not keywords.keys().isdisjoint(("default", "default_var"))
    if function == "get" and owner in contexts:
        yield "key", key
    elif function == "getenv" or (function == "get" and owner.endswith("environ")):
        yield "optional_environment" if has_default else "environment", key
    elif owner == "Variable" and function == "get" and not has_default:
        yield "Variable", key
    elif owner == "Variable" and function in ("set", "setdefault"):
        yield "variable_write", key
    elif function == "get_connection" or function.endswith("Hook"):
        yield "connection", key


def _text(node: ast.expr | None) -> str:
    return node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else ""
