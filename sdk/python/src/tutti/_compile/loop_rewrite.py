"""Turns the body of a loop over `tutti.each` into a function, which tutti._dynamic.loops calls for
several items at a time.

A call in a dynamic workflow blocks until its step has finished, so an ordinary `for` would run one
step at a time. _STATEMENT is the template that replaces the loop, and its upper-case names are
substituted:

- BODY is the original body. Each write to an outer container, which `loop_analysis` has found, only
  records its operands.
- COMMITS apply those writes and assign the body's variables, in the order of the items. The result
  is therefore that of a sequential loop, whichever step finishes first.
- FILLS are the writes that `fill_failed` makes for a failed iteration.
- SEQUENTIAL is the original loop, for containers whose writes turn out not to be deferrable.
- LOOP is the call of `tutti.each`, changed to create a `Loop`. ITEMS is what was around that call,
  such as `enumerate(...)`. TARGET and ORELSE are the loop's variables and its `else`.

For example, `out.append(f(x))` becomes `iteration.defer_write(0, "append", f(x))` in BODY, and `if
_tutti_key == 0: out.append(_tutti_values[0])` in COMMITS.

A comprehension needs no analysis, and uses _ENTRIES. The new code must have the same free variables
as the old, because it runs with the same closure.
"""

from __future__ import annotations
import __future__

import ast
import copy
import itertools
from collections.abc import Iterator
from types import CodeType, FunctionType
from typing import Any

from tutti._api.control import each
from tutti._compile.loop_analysis import (
    DEFERRING_METHOD,
    LoopAnalysis,
    Write,
    frame_use,
    read_names,
)
from tutti._trace.ownership import nested_code, used_names
from tutti._trace.source import source_of

FAILURE_OPTIONS = frozenset({"skip_failed", "fill_failed", "max_failures"})
# The functions that may be around `tutti.each(...)` in a loop that is rewritten.
_WRAPPERS = ("enumerate", "zip", "tqdm", "tqdm.tqdm")
# How the new code reaches the module that runs it. A global would show in the user's module, and a
# constant could not be pickled with a step that the function defines.
_RUNTIME = "__import__('tutti._dynamic.loops')._dynamic.loops"
# The `for` over one item assigns TARGET, and keeps `continue` valid in the body.
_STATEMENT = """
if (_tutti_loop := LOOP).can_defer(lambda: [{containers}]):
    def _tutti_iteration({iteration}, _tutti_item):
        try:
            for TARGET in (_tutti_item,):
                BODY
        except BaseException:
            if {iteration}.fills:
                pass
                FILLS
            raise
        finally:
            {iteration}.variables = locals()
    for _tutti_key, _tutti_values in _tutti_loop.run(_tutti_iteration, lambda _tutti_items: ITEMS):
        pass
        COMMITS
    ORELSE
else:
    SEQUENTIAL
"""
_ENTRIES = "LOOP.collect(lambda _tutti_item: ENTRIES, lambda _tutti_item: KEYS, lambda _tutti_items: ITEMS)"


class _Substitution(ast.NodeTransformer):
    """The keys of `parts` are nodes, or the names of variables. A list replaces a statement."""

    def __init__(self, parts: dict[Any, Any]) -> None:
        self._parts = parts

    def visit(self, node: ast.AST) -> Any:
        name = getattr(node.value if isinstance(node, ast.Expr) else node, "id", None)
        return (
            self._parts[key]
            if (key := name if name in self._parts else node) in self._parts
            else self.generic_visit(node)
        )


def _code(text: str, at: ast.stmt | ast.expr, **parts: Any) -> Any:
    """Parses a template, gives it the line of the node `at`, and substitutes the `parts` in it."""
    for node in ast.walk(statement := ast.parse(text).body[0]):
        vars(node).update(lineno=at.lineno, end_lineno=at.lineno, col_offset=0, end_col_offset=0)
    return _Substitution(parts).visit(statement)


def _filler(write: Write) -> str:
    """What `fill_failed` writes for a missing value. `...` omits the write."""
    # An enclosing loop has already replaced this write, and has left its filler on the node.
    if write.method == DEFERRING_METHOD:
        return str(vars(write.commit)["filler"])
    is_list = write.method == "extend" or (
        write.method == "+=" and isinstance(write.operands[-1], ast.List)
    )
    return "[None]" if is_list else "..." if write.method in ("+=", "update") else "None"


def _fills(body: list[ast.stmt], analysis: LoopAnalysis, iteration: str) -> Iterator[ast.stmt]:
    """The writes of the body and their conditions, evaluated as far as that is possible after a
    failure.

    A failed iteration must still add None to `out`, so that `out` stays aligned with the items.
    Each statement makes its write only if the iteration has not made it already. A value that the
    body changes may be out of date after the failure, so it gets the default.
    """

    def attempt(value: ast.expr, default: str) -> Any:
        is_stale = analysis.changing.intersection(read_names(value))
        return _code(
            default if is_stale else f"{iteration}.attempt(lambda: VALUE, {default})",
            value,
            VALUE=copy.deepcopy(value),
        ).value

    for node in body:
        if (write := analysis.writes.get(node)) and write.operands:
            values = [
                *(attempt(key, "...") for key in write.operands[:-1]),
                attempt(write.operands[-1], _filler(write)),
            ]
            number = list(analysis.writes).index(node)
            yield _code(
                f"{number} in dict({iteration}.writes) or {iteration}.fill({number}, VALUES)",
                node,
                VALUES=ast.List(values, ast.Load()),
            )
        elif isinstance(node, ast.If):
            first, second = (
                list(_fills(branch, analysis, iteration)) for branch in (node.body, node.orelse)
            )
            yield from (
                [ast.If(attempt(node.test, str(bool(first))), first or [ast.Pass()], second)]
                if first or second
                else ()
            )
        elif isinstance(node, (ast.With, ast.Try)):
            yield from _fills(node.body, analysis, iteration)


class _Rewriter(ast.NodeTransformer):
    """Rewrites the loops in a syntax tree, an outer one before those in its body.

    `aliases` are the spellings of `tutti.each`.
    """

    def __init__(self, aliases: set[str]) -> None:
        self.obstacles: dict[int, tuple[str, bool]] = {}
        self._aliases = aliases
        self._function: ast.AST | None = None
        self._numbers = itertools.count()

    def visit_FunctionDef(self, node: ast.FunctionDef | ast.AsyncFunctionDef) -> ast.AST:
        """Keeps an unchanged copy of the outermost function, for the analysis of its loops."""
        outer, self._function = self._function, self._function or copy.deepcopy(node)
        self.generic_visit(node)
        self._function = outer
        return node

    visit_AsyncFunctionDef = visit_FunctionDef

    def _each_call(self, items: ast.expr) -> ast.Call | None:
        """Returns the call of `tutti.each` in what a loop goes over, if any."""
        if not isinstance(items, ast.Call) or not self._function:
            return None
        if (name := ast.unparse(items.func)) in self._aliases:
            return items
        return (
            next(filter(None, map(self._each_call, items.args)), None)
            if name in _WRAPPERS
            else None
        )

    def _source(self, items: ast.expr, call: ast.Call) -> dict[str, ast.expr]:
        """Returns LOOP and ITEMS for a template. `call` is the `tutti.each` inside `items`."""
        wrapped = _Substitution({call: ast.Name("_tutti_items", ast.Load())}).visit(items)
        call.func = _code(f"{_RUNTIME}.Loop", call).value
        return {"LOOP": self.visit(call), "ITEMS": self.visit(wrapped)}

    def visit_For(self, node: ast.For) -> Any:
        if not (call := self._each_call(node.iter)) or not self._function:
            return self.generic_visit(node)
        analysis, iteration = (
            LoopAnalysis(node, self._function, "_tutti_values"),
            f"_tutti_{next(self._numbers)}",
        )
        if obstacle := analysis.obstacle():
            self.obstacles[call.lineno] = obstacle, _has_failure_options(call)
            return self.generic_visit(node)
        # The memo of deepcopy replaces the call of `tutti.each` in the copy.
        sequential = self.generic_visit(
            copy.deepcopy(node, {id(call): _code("_tutti_loop.sequential()", call).value})
        )
        fills = list(_fills(node.body, analysis, iteration))
        commits = [
            _code(f"if _tutti_key == {name!r}: {name} = _tutti_values", node)
            for name in sorted(analysis.variables)
        ]
        deferred = {}
        for number, (statement, write) in enumerate(analysis.writes.items()):
            commits.append(
                _code(f"if _tutti_key == {number}: COMMIT", statement, COMMIT=[write.commit])
            )
            deferred[statement] = replacement = _code(
                f"{iteration}.{DEFERRING_METHOD}({number}, {write.method!r})", statement
            )
            replacement.value.args += write.operands
            replacement.filler = _filler(write)
        source, node.iter = self._source(node.iter, call), ast.Constant(None)
        self.generic_visit(_Substitution(deferred).visit(node))
        containers = ", ".join(
            write.container
            for write in analysis.writes.values()
            if write.method != DEFERRING_METHOD
        )
        return _code(
            _STATEMENT.format(containers=containers, iteration=iteration),
            node,
            TARGET=node.target,
            BODY=node.body,
            FILLS=fills,
            COMMITS=commits,
            ORELSE=node.orelse,
            SEQUENTIAL=[sequential],
            **source,
        )

    def visit_ListComp(
        self, node: ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp
    ) -> ast.AST:
        """Rewrites a comprehension from its first clause over `tutti.each` on.

        `[f(x) for x in tutti.each(xs)]` becomes about `[entry for entry in Loop(xs).collect(lambda
        item: [f(x) for x in (item,)], ...)]`.
        """
        calls = [
            (index, call)
            for index, clause in enumerate(node.generators)
            if (call := self._each_call(clause.iter))
        ]
        if (
            not calls
            or frame_use([node])
            or any(isinstance(part, ast.NamedExpr) for part in ast.walk(node))
        ):
            return self.generic_visit(node)
        index, call = calls[0]
        outer, inner = node.generators[:index], node.generators[index:]
        source, inner[0].iter = (
            self._source(inner[0].iter, call),
            _code("(_tutti_item,)", node).value,
        )
        entry = (
            ast.Tuple([node.key, node.value], ast.Load())
            if isinstance(node, ast.DictComp)
            else node.elt
        )
        keys = (
            ast.ListComp(copy.deepcopy(node.key), copy.deepcopy(inner))
            if isinstance(node, ast.DictComp)
            else ast.Constant(None)
        )
        entries = _code(
            _ENTRIES,
            node,
            ENTRIES=self.visit(ast.copy_location(ast.ListComp(entry, inner), node)),
            KEYS=keys,
            **source,
        ).value
        node.generators = [
            *map(self.visit, outer),
            ast.comprehension(ast.Name("_tutti_entry", ast.Store()), entries, [], 0),
        ]
        fields = (
            {"key": "_tutti_entry[0]", "value": "_tutti_entry[1]"}
            if isinstance(node, ast.DictComp)
            else {"elt": "_tutti_entry"}
        )
        vars(node).update({field: _code(text, node).value for field, text in fields.items()})
        return node

    visit_SetComp = visit_DictComp = visit_GeneratorExp = visit_ListComp


def _has_failure_options(call: ast.Call) -> bool:
    """Whether one of FAILURE_OPTIONS is set to a constant."""
    return any(
        isinstance(word.value, ast.Constant) and word.value.value
        for word in call.keywords
        if word.arg in FAILURE_OPTIONS
    )


def with_parallel_loops(function: FunctionType) -> tuple[CodeType, dict[int, tuple[str, bool]]]:
    """Returns the function's code with its loops rewritten, and the loops that stay sequential.

    The latter maps the line of each loop to the reason, and to whether it has failure options.
    """
    code = function.__code__
    named = {name: function.__globals__.get(name) for name in used_names(code)}
    aliases = {name for name, value in named.items() if value is each}
    if "each" in named:
        aliases |= {
            "tutti.each",
            *(f"{name}.each" for name, value in named.items() if value is __import__("tutti")),
        }
    if not aliases or not (
        statement := source_of(code.co_filename).statement_at(code.co_firstlineno)
    ):
        return code, {}
    rewriter = _Rewriter(aliases)
    tree = ast.fix_missing_locations(rewriter.visit(ast.Module([copy.deepcopy(statement)], [])))
    flags = code.co_flags & __future__.annotations.compiler_flag | ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
    # Compile the whole top-level statement, so that a nested function keeps its free variables, and
    # pick the function's own code from the result.
    found = [
        new
        for new in nested_code(compile(tree, code.co_filename, "exec", flags, dont_inherit=True))
        if (new.co_name, new.co_firstlineno, new.co_freevars)
        == (code.co_name, code.co_firstlineno, code.co_freevars)
    ]
    return found[0] if len(found) == 1 and "Loop" in used_names(
        found[0]
    ) else code, rewriter.obstacles
