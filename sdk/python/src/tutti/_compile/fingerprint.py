"""The fingerprints of steps, by which a restart in a new version tells whether an ID still stands
for the same call.

A fingerprint is `CALL` or `CALL:CODE`. `CALL` covers the name of the function, its arguments, the
variables that a nested function has captured, the options that act as arguments, and the calls that
it reads or waits for, but no step IDs. `CODE` covers the source that the step runs.

Step IDs are numbered in the order of the calls, so inserting a call can give `load_2` to another
call. A restart that matched steps by ID alone would then keep the wrong result. A digest must
change whenever the result may differ, and should not change with comments, line numbers or the
location of the checkout. Fingerprints are stored with each version: if you change what they cover,
the steps of existing runs no longer match.
"""

from __future__ import annotations

import ast
import dataclasses
import hashlib
import importlib.util
import os
import re
import sys
from collections import Counter
from collections.abc import Iterator
from typing import Any

from tutti._api.job import ProjectFile
from tutti._compile.limits import KEY_PREFIX
from tutti._project.archive import entry_name
from tutti._project.layout import list_files
from tutti._trace.digest import text_digest
from tutti._trace.expr import Compound, Expr, Gather, Item, Literal, Output
from tutti._trace.frozen import FrozenFunction
from tutti._trace.graph import Node
from tutti._trace.heap import global_variables, own_functions
from tutti._trace.ownership import is_own_module
from tutti._trace.recompile import listing, original
from tutti._trace.source import source_of
from tutti._values.names import name_of

FINGERPRINT_PARAM = "tutti_fingerprint"
# The options that act as arguments, because they can change the result.
INPUT_OPTIONS = ("env", "secrets", "params", "working_dir")


def _assignments(namespace: dict[str, Any], name: str, depth: int = 0) -> Iterator[str]:
    """Yields the source that defines a global. The value itself is not used: it may be a secret, or
    differ in each process.
    """
    for statement in source_of(namespace.get("__file__") or "").statements:
        if isinstance(statement, (ast.Assign, ast.AnnAssign, ast.AugAssign)):
            if any(
                isinstance(part, ast.Name) and part.id == name and isinstance(part.ctx, ast.Store)
                for part in ast.walk(statement)
            ):
                yield ast.unparse(statement)
        elif isinstance(statement, ast.ImportFrom) and depth < 8:
            for alias in (
                alias for alias in statement.names if (alias.asname or alias.name) == name
            ):
                module = sys.modules.get(
                    importlib.util.resolve_name(
                        "." * statement.level + (statement.module or ""),
                        namespace.get("__package__"),
                    )
                )
                yield from (
                    _assignments(vars(module), alias.name, depth + 1)
                    if module and is_own_module(module)
                    else ()
                )


def _named_scripts(source: str, module_file: str) -> Iterator[str]:
    """Yields the digests of the Python files that the source names, which a subprocess may run."""
    for name in re.findall(r"[\w./-]+\.py\b", source):
        paths = (name, os.path.join(os.path.dirname(module_file), name))
        path = next(filter(os.path.isfile, paths), None)
        if path and os.path.basename(path) != os.path.basename(module_file):
            yield files_digest([path])


def code_digest(function: Any) -> str:
    """Covers a function, and the user's functions, classes, globals and scripts that it names. Comments and positions do not count."""
    parts: set[str] = set()
    for found in own_functions([function]):
        code = original(found.__code__)
        statement = (
            None
            if "<" in found.__qualname__
            else source_of(code.co_filename).statement_at(code.co_firstlineno)
        )
        texts = [ast.unparse(statement) if statement else repr(listing(code))]
        for variable in global_variables(code, found.__globals__):
            texts += _assignments(variable.target, variable.name)
        parts.update(texts, _named_scripts("\n".join(texts), code.co_filename))
    return text_digest(sorted(parts))


def project_files(*exprs: Expr) -> list[str]:
    return [
        part.value
        for expr in exprs
        for part in expr.walk()
        if isinstance(part, Literal) and isinstance(part.value, ProjectFile)
    ]


def files_digest(paths: list[str]) -> str:
    digest = hashlib.sha256()
    for name in (
        name
        for path in paths
        for name in (list_files(path).included if os.path.isdir(path) else [path])
    ):
        with open(name, "rb") as file:
            digest.update(file.read())
    return digest.hexdigest()[:32] if paths else ""


def _file_name(path: str, caller: Node) -> str:
    """The same wherever the project is checked out."""
    return entry_name(path, os.path.dirname(os.path.abspath(caller.location.rpartition(":")[0])))


class Fingerprints:
    def __init__(self, nodes: list[Node]) -> None:
        self._nodes = nodes
        self._positions = {node: position for position, node in enumerate(nodes)}
        self._calls: dict[Node, str] = {}
        # How many equal calls each loop, or the top level, has had so far.
        self._counts: Counter[tuple[Node | None, str]] = Counter()
        self._code: dict[Any, str] = {}
        self._waits: dict[Node, frozenset[str]] = {}
        for node in nodes:
            self._call(node)

    def of_step(self, node: Node) -> str:
        call = text_digest([self._call(node), self._stored_form(node)])
        if node.kind not in ("python", "workflow"):
            return (
                f"{call}:{files}"
                if (files := files_digest(project_files(*node.args.values())))
                else call
            )
        if node.target.function not in self._code:
            self._code[node.target.function] = code_digest(node.target.function)
        return f"{call}:{self._code[node.target.function]}"

    def of_gate(self, node: Node) -> str:
        """Returns the fingerprint of the NoOp that evaluates the node's condition."""
        return text_digest(["if", self._describe(node.condition)])

    def _stored_form(self, node: Node) -> Any:
        """Returns how the step stores its result. A restart can keep a result only if new readers
        find it in the form that they expect: under the same names inside a loop, and not as a blob
        if the engine reads it.
        """
        if node.kind in ("foreach", "while"):
            return node.item_names, [
                (step.id, self._stored_form(step)) for step in self._nodes if step.parent is node
            ]
        can_be_blob = node.kind in ("python", "evaluate") and node.schema.param_type not in (
            "LONG",
            "DOUBLE",
            "BOOLEAN",
        )
        return (node.inline, node.as_text) if can_be_blob else ()

    def _call(self, node: Node) -> str:
        """Returns the digest of a call, without its code.

        For a loop, it covers the body but not the items. The server compares those, to keep the
        iterations that are the same.
        """
        if node in self._calls:
            return self._calls[node]
        if node.kind in ("foreach", "while"):
            body = [
                (self._call_with_items(step), self.of_gate(step))
                for step in self._nodes
                if step.parent is node
            ]
            tables = [
                table.text for table in node.item_tables.values() if isinstance(table, Literal)
            ]
            call = text_digest([node.kind, node.items, tables, body, sorted(self._upstream(node))])
        else:
            options = [node.options.get(name) or None for name in INPUT_OPTIONS]
            call = text_digest(
                [
                    node.kind,
                    self._target(node),
                    node.schema,
                    self._arguments(node),
                    options,
                    sorted(self._upstream(node)),
                ]
            )
            # Equal calls, such as two of `next_id()`, may have different results.
            self._counts[node.parent, call] += 1
            call = text_digest([call, self._counts[node.parent, call]])
        self._calls[node] = call
        return call

    def _call_with_items(self, node: Node) -> str:
        """Like `_call`, but for a loop it also covers the items."""
        return text_digest(
            [self._call(node), self._arguments(node) if node.kind in ("foreach", "while") else ()]
        )

    def _upstream(self, node: Node) -> frozenset[str]:
        """Returns the digests of the calls that a step waits for, and whose effects it may read.

        A step that tracing has generated, such as for `print`, has no such effects, so the calls
        before it count instead.
        """
        if node not in self._waits:
            calls: set[str] = set()
            for step in sorted(node.after, key=self._positions.__getitem__):
                if step.kind in ("evaluate", "marker"):
                    calls |= self._upstream(step)
                else:
                    calls.add(self._call_with_items(step))
            self._waits[node] = frozenset(calls)
        return self._waits[node]

    @staticmethod
    def _target(node: Node) -> Any:
        if isinstance(node.function, FrozenFunction):
            return node.function.__qualname__, node.function.variables
        if node.kind == "python":
            return name_of(node.function)
        if node.kind == "job":
            return node.target.type, node.target.fields
        return (
            node.target.id
            if node.kind == "workflow"
            else node.target.step_type
            if node.kind == "worker"
            else node.target
        )

    def _arguments(self, node: Node) -> list[Any]:
        files = [_file_name(path, node) for path in project_files(*node.args.values())]
        return [
            *(
                (name, self._describe(expr))
                for name, expr in node.args.items()
                if not name.startswith(KEY_PREFIX)
            ),
            *files,
        ]

    def _describe(self, expr: Expr | None) -> Any:
        """Returns data that identifies an expression without step IDs: an output is described by
        its call, and an item by the depth of its loop.
        """
        if isinstance(expr, Literal):
            return (
                os.path.basename(expr.value)
                if isinstance(expr.value, ProjectFile)
                else (expr.text, expr.type)
            )
        if isinstance(expr, Item):
            return "item", len(expr.loop.loops), expr.index
        if isinstance(expr, Output):
            return (
                self._call(expr.node),
                expr.name,
                self._arguments(expr.node) if expr.node.kind == "while" else (),
            )
        if not isinstance(expr, Compound):
            return repr(expr)
        fields = [
            getattr(expr, field.name)
            for field in dataclasses.fields(expr)
            if field.compare and field.name not in ("parts", "loop")
        ]
        loop = (
            (
                self._arguments(expr.loop),
                [expr.loop.options.get(name) for name in ("rows", "fill_failed")],
            )
            if isinstance(expr, Gather)
            else ()
        )
        return text_digest(
            [type(expr).__name__, fields, loop, [self._describe(part) for part in expr.parts]]
        )
