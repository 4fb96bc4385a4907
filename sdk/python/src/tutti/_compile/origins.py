"""Follows the globals that code uses back to the statements that set them.

What top-level code has read reaches a definition through a global. `Search` starts at a function,
or at its decorators and defaults, and collects the reads that the loader has observed in those
statements. It does not enter the body of a step, because a step imports its module again.

A script that pushes with a client has imported its modules before, so the names of environment
variables in their source count too.
"""

from __future__ import annotations

import ast
import functools
import inspect
import itertools
import re
import sys
from collections.abc import Iterable, Iterator
from types import ModuleType
from typing import Any

from tutti._api.configurable import Configurable
from tutti._compile.loop_analysis import bound_names, read_names
from tutti._trace.accesses import definition_of, header_of
from tutti._trace.clock import is_clock_call
from tutti._trace.frames import format_location
from tutti._trace.ownership import is_own_module
from tutti._trace.source import source_of
from tutti._trace.top_level_reads import Read, top_level_reads
from tutti._trace.variables import import_reads

Namespace = dict[str, Any]
_FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)
_HIDDEN = object()  # In place of the value of a name that is no global.


def _evaluated(node: ast.AST) -> Iterator[ast.AST]:
    """The node and its parts, without the bodies of functions."""
    yield node
    for child in header_of(node) if isinstance(node, _FUNCTIONS) else ast.iter_child_nodes(node):
        yield from _evaluated(child)


def _key(node: ast.AST) -> str | None:
    """The attribute or the constant key that the node selects."""
    if isinstance(node, ast.Subscript) and isinstance(node.slice, ast.Constant):
        return str(node.slice.value)
    return node.attr if isinstance(node, ast.Attribute) else None


def _variable_keys(node: ast.AST) -> Iterator[ast.expr]:
    """The expressions for the names of the variables that the node reads."""
    for part in _evaluated(node):
        match part:
            case ast.Call(func=source, args=[key, *_]) if re.search(
                r"\b(getenv|environ\.(get|pop|setdefault))$", ast.unparse(source)
            ):
                yield key
            case ast.Call(func=source, args=[ast.Constant(str(text))]) if ast.unparse(
                source
            ).endswith("expandvars"):
                yield from map(ast.Constant, re.findall(r"\$\{?(\w+)", text))
            case (
                ast.Subscript(value=source, slice=key, ctx=ast.Load())
                | ast.Compare(left=key, comparators=[source])
            ) if re.search(r"\benviron$", ast.unparse(source)):
                yield key


def _strings(nodes: Iterable[ast.AST], namespace: Namespace) -> set[str]:
    values = (
        namespace.get(node.id) if isinstance(node, ast.Name) else getattr(node, "value", None)
        for node in nodes
    )
    return {value for value in values if type(value) is str}


@functools.lru_cache(maxsize=4096)
def _targets(statement: ast.stmt) -> frozenset[str]:
    """The variables that a simple statement assigns to, or may change as in `NAME.update(...)`."""
    return frozenset({*bound_names(statement), *re.findall(r"^(\w+)[.[]", ast.unparse(statement))})


def _setters(statements: list[ast.stmt], name: str) -> Iterator[ast.AST]:
    """The statements that set or change a variable, and the conditions, lists and `with` items that control them."""
    for statement in statements:
        fields = vars(statement)
        if isinstance(statement, (*_FUNCTIONS, ast.ClassDef)):
            yield from [statement] if fields["name"] == name else ()
            if any(isinstance(part, ast.Global) and name in part.names for part in fields["body"]):
                yield ast.Module(fields["body"], [])
        elif "body" in fields or "cases" in fields:
            branches = (*fields.get("handlers", ()), *fields.get("cases", ()))
            blocks = [
                *(fields.get(part, []) for part in ("body", "orelse", "finalbody")),
                *(part.body for part in branches),
            ]
            if (found := [*_setters([*itertools.chain(*blocks)], name)]) or (
                "target" in fields and name in bound_names(fields["target"])
            ):
                yield from (
                    *found,
                    *(fields[part] for part in ("test", "iter", "subject") if part in fields),
                    *fields.get("items", ()),
                )
        elif isinstance(statement, ast.ImportFrom):
            yield from (
                [statement]
                if {name, "*"} & {alias.asname or alias.name for alias in statement.names}
                else ()
            )
        elif name in _targets(statement):
            yield statement


def _entries(node: ast.AST, key: str) -> Iterator[ast.AST]:
    """The values that the node gives to the attribute, keyword or dict entry `key`."""
    for part in ast.walk(node):
        if isinstance(part, ast.Dict):
            yield from (
                value
                for name, value in zip(part.keys, part.values, strict=True)
                if getattr(name, "value", None) == key
            )
        elif isinstance(part, ast.keyword) and part.arg == key:
            yield part.value
        elif isinstance(part, (ast.Assign, ast.AnnAssign)) and part.value:
            target = part.targets[0] if isinstance(part, ast.Assign) else part.target
            yield from [part.value] if key in (_key(target), getattr(target, "id", None)) else ()


class Search:
    """An environment variable can reject a push, so by default the search leaves out what is in
    doubt. With `is_broad`, it takes a dict or class as a whole, and follows the items of `with`.
    """

    def __init__(self, is_broad: bool = False) -> None:
        self.reads: list[set[str]] = []  # The variables that each line has read.
        self.outside_reads: set[Read] = set()
        self._is_broad = is_broad
        self._is_at_top_level = False  # Whether the visited code has run during an import.
        self._seen: set[tuple[str, str, str | None, bool]] = set()

    def visit(self, node: ast.AST, namespace: Namespace, key: str | None = None) -> None:
        """With a `key`, only that attribute or entry of the node's value is used."""
        written = _strings(_variable_keys(node), namespace)
        observed = import_reads.get(namespace.get("__file__", ""), {})
        entries = [*_entries(node, key)] if key and not self._is_broad else []
        # An entry that is computed from another one can depend on all that the node reads.
        inner = {
            "self",
            *(
                found.id
                for found in ast.walk(node)
                if isinstance(found, ast.Name) and isinstance(found.ctx, ast.Store)
            ),
        }
        entries = entries if inner.isdisjoint(read_names(*entries)) else []
        for part in entries or [node]:
            own, nodes = _strings(_variable_keys(part), namespace), list(_evaluated(part))
            lines = {
                vars(found).get("lineno", 0)
                for found in nodes
                if isinstance(found, (ast.Call, ast.Subscript, ast.Compare))
            }
            self.reads += [own, *(observed.get(line, set()) - written for line in lines)]
            self.outside_reads.update(
                read
                for line, read in top_level_reads.get(namespace.get("__file__", ""), {}).items()
                for found in nodes
                if isinstance(found, ast.Call) and found.lineno <= line <= (found.end_lineno or 0)
            )
            # No audit event reports the clock, so its calls are found in the source.
            self.outside_reads.update(
                Read(format_location(namespace["__file__"], found.lineno), "reads the clock")
                for found in nodes
                if self._is_at_top_level
                and isinstance(found, ast.Call)
                and is_clock_call(found, namespace)
            )
            parents = {child: parent for parent in nodes for child in ast.iter_child_nodes(parent)}
            for found in nodes:
                if isinstance(found, ast.Name) and isinstance(found.ctx, ast.Load):
                    self._use(found, parents, namespace, None if entries else key)

    def visit_body(self, function: ast.AST, namespace: Namespace, key: str | None = None) -> None:
        body = vars(function)["body"]
        block = ast.Module(body if isinstance(body, list) else [body], [])
        local = {
            *bound_names(block),
            *(part.arg for part in ast.walk(vars(function)["args"]) if isinstance(part, ast.arg)),
        }
        namespace = namespace | dict.fromkeys(local, _HIDDEN)
        for node in _evaluated(block):
            for alias in node.names if isinstance(node, (ast.Import, ast.ImportFrom)) else ():
                if isinstance(node, ast.ImportFrom):
                    self._follow_import(node, alias.asname or alias.name, namespace, None, False)
                else:
                    namespace[alias.asname or alias.name] = sys.modules.get(alias.name, _HIDDEN)
        self.visit(block, namespace, key)

    def _use(
        self,
        start: ast.Name,
        parents: dict[ast.AST, ast.AST],
        namespace: Namespace,
        key: str | None,
    ) -> None:
        node: ast.AST = start
        name, value = start.id, namespace.get(start.id, _HIDDEN)
        while (
            type(value) is ModuleType
            and is_own_module(value)
            and isinstance(parents.get(node), ast.Attribute)
        ):
            node, namespace = parents[node], vars(value)
            value = namespace.get(name := vars(node)["attr"], _HIDDEN)
        if value is _HIDDEN:
            return
        parent = parents.get(node)
        call = parent if isinstance(parent, ast.Call) and parent.func is node else None
        key = (parent and _key(parent)) or key
        if key == "get" and parent and isinstance(lookup := parents.get(parent), ast.Call):
            key = min(_strings(lookup.args[:1], namespace), default=None)
        self.follow(name, namespace, key, call is not None)
        # A helper such as `setting("STAGE")` gets the name of the variable.
        if call and inspect.isfunction(value) and (helper := definition_of(value.__code__)):
            first = value.__code__.co_varnames[:1]
            if any(
                (getattr(found, "id", None),) == first
                for part in ast.iter_child_nodes(helper)
                for found in _variable_keys(part)
            ):
                self.reads.append(_strings(call.args[:1], namespace))

    def follow(self, name: str, namespace: Namespace, key: str | None, is_called: bool) -> None:
        """Visits the statements that set a global."""
        path = namespace.get("__file__", "")
        module = sys.modules.get(namespace.get("__name__", ""))
        namespace = vars(module) if module and vars(module).get("__file__") == path else namespace
        if (entry := (path, name, key, is_called)) in self._seen:
            return
        self._seen.add(entry)
        is_step = issubclass(type(namespace.get(name)), Configurable)
        for node in _setters(source_of(path).statements, name):
            if isinstance(node, ast.withitem) and not self._is_broad:
                continue
            if isinstance(node, ast.ImportFrom):
                self._follow_import(node, name, namespace, key, is_called)
                continue
            was_at_top_level = self._is_at_top_level
            self._is_at_top_level |= not isinstance(node, (*_FUNCTIONS, ast.Module))
            # A step evaluates its defaults again.
            for part in (
                node.decorator_list
                if is_step and isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
                else [node]
            ):
                self.visit(part, namespace, key)
            self._is_at_top_level = was_at_top_level
            bodies = (
                [
                    part
                    for part in node.body
                    if getattr(part, "name", "").endswith(("init__", "new__"))
                ]
                if isinstance(node, ast.ClassDef)
                else [node]
            )
            for part in bodies if is_called and not is_step else ():
                if isinstance(part, _FUNCTIONS):
                    self.visit_body(part, namespace, key)

    def _follow_import(
        self,
        node: ast.ImportFrom,
        name: str,
        namespace: Namespace,
        key: str | None,
        is_called: bool,
    ) -> None:
        package = (
            str(namespace.get("__package__")).rsplit(".", node.level - 1)[0] if node.level else ""
        )
        module = sys.modules.get(".".join(filter(None, (package, node.module))))
        if module and is_own_module(module):
            original = next((alias.name for alias in node.names if alias.asname == name), name)
            self.follow(original, vars(module), key, is_called)
