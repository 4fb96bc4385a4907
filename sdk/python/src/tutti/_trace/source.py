"""Detects what placeholders cannot observe, such as `x is None`, from the syntax of the lines that a trace executes."""

from __future__ import annotations

import ast
import contextlib
import functools
import linecache
import sys
from collections import defaultdict
from collections.abc import Callable, Iterator
from types import FrameType
from typing import Any

from tutti._api.configurable import Configurable
from tutti._trace.capture import placeholders_in
from tutti._trace.frames import error_at, format_location, is_user_file
from tutti._trace.placeholder import Placeholder

_IDENTITY = "`is` and isinstance() cannot see a value that is known only when the workflow runs. Write tutti.is_none(x), `x == ...` or `if x:`"
_GATHERED = "the results of a loop are known only when the workflow runs, so pass the whole list to a step, and test, index or slice it there"
_CLOCK = "a workflow function runs once, when it is pushed, so this would keep the time of the push. Use tutti.run_date() or a step"
_CLOCK_METHODS = frozenset({"today", "now", "utcnow"})


class _Syntax:
    def __init__(self, text: str) -> None:
        self.watched: dict[int, list[tuple[str, ast.expr]]] = defaultdict(list)
        self.try_lines: set[int] = set()
        self.while_lines: set[int] = set()
        with contextlib.suppress(SyntaxError, ValueError):
            for node in ast.walk(ast.parse(text)):
                self._add(node)

    def _add(self, node: ast.AST) -> None:
        if isinstance(node, ast.Compare) and any(isinstance(op, (ast.Is, ast.IsNot)) for op in node.ops):
            self._watch(_IDENTITY, node.left, *node.comparators)
        elif isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id == "isinstance":
            self._watch(_IDENTITY, *node.args[:1])
        elif isinstance(node, ast.Match) and any(isinstance(part, (ast.MatchSingleton, ast.MatchClass, ast.MatchSequence, ast.MatchMapping))
                                                 for case in node.cases for part in ast.walk(case.pattern)):
            self._watch(_IDENTITY, node.subject)
        elif isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr in _CLOCK_METHODS:
            self._watch(_CLOCK, node.func.value)
        elif isinstance(node, (ast.If, ast.IfExp)):
            self._watch(_GATHERED, node.test)
        elif isinstance(node, ast.BoolOp):
            self._watch(_GATHERED, *node.values)
        elif isinstance(node, ast.UnaryOp) and isinstance(node.op, ast.Not):
            self._watch(_GATHERED, node.operand)
        elif isinstance(node, ast.Subscript) and isinstance(node.slice, ast.Slice):
            self._watch(_GATHERED, node.value)
        elif isinstance(node, ast.While):
            self.while_lines |= _lines(node.test) | {node.lineno}
        elif type(node).__name__ in ("Try", "TryStar"):
            body = [statement for statement in vars(node)["body"] if not isinstance(statement, ast.FunctionDef)]
            self.try_lines |= {line for statement in body for line in _lines(statement)}

    def _watch(self, problem: str, *operands: ast.expr) -> None:
        for operand in operands:
            self.watched[operand.lineno].append((problem, operand))


def _lines(node: ast.expr | ast.stmt) -> set[int]:
    return set(range(node.lineno, (node.end_lineno or node.lineno) + 1))


_parse = functools.lru_cache(maxsize=64)(_Syntax)


def _syntax(frame: FrameType) -> _Syntax:
    path = frame.f_code.co_filename
    return _parse("".join(linecache.getlines(path)) if is_user_file(path) else "")


def is_inside_try(frame: FrameType) -> bool:
    lines = _syntax(frame).try_lines
    # A `try` around the definition of the function does not count.
    return frame.f_lineno in lines and frame.f_code.co_firstlineno not in lines


def is_while_test(frame: FrameType) -> bool:
    return frame.f_lineno in _syntax(frame).while_lines


def _peek(node: ast.expr, frame: FrameType) -> Any:
    """The value of a simple expression as far as it can be found without running code. A call of a step gives that step."""
    if isinstance(node, ast.Name):
        return frame.f_locals.get(node.id, frame.f_globals.get(node.id))
    if isinstance(node, ast.NamedExpr):
        return _peek(node.value, frame)
    if isinstance(node, ast.Call):
        return called if isinstance(called := _peek(node.func, frame), Configurable) else None
    if not isinstance(node, (ast.Attribute, ast.Subscript)):
        return None
    base = _peek(node.value, frame)
    if isinstance(base, (Placeholder, Configurable)):
        return base
    if isinstance(node, ast.Attribute):
        return getattr(base, "__dict__", {}).get(node.attr)
    key = node.slice.value if isinstance(node.slice, ast.Constant) else _peek(node.slice, frame)
    with contextlib.suppress(LookupError):
        return base[key] if type(base) in (dict, list, tuple) and type(key) in ((int, str) if type(base) is dict else (int,)) else None
    return None


def _has_problem(problem: str, operand: ast.expr, frame: FrameType, is_finished: Callable[[Placeholder], bool]) -> bool:
    value = _peek(operand, frame)
    if problem is _IDENTITY:
        is_call = any(isinstance(part, ast.Call) for part in ast.walk(operand))
        return isinstance(value, Placeholder) or (is_call and isinstance(value, Configurable))
    if problem is _CLOCK:
        return isinstance(value, type) and value.__name__ in ("date", "datetime", "Timestamp")
    return type(value) is list and any(map(is_finished, placeholders_in(value)))


@contextlib.contextmanager
def watching_lines(is_finished: Callable[[Placeholder], bool]) -> Iterator[None]:
    """`is_finished` tells whether a placeholder belongs to a loop that has ended."""

    def on_call(frame: FrameType, event: str, arg: Any) -> Any:
        if not is_user_file(frame.f_code.co_filename) or frame.f_code.co_name == "<module>":
            return None
        watched = _syntax(frame).watched

        def on_line(frame: FrameType, event: str, arg: Any) -> Any:
            for problem, operand in watched.get(frame.f_lineno, ()) if event == "line" else ():
                if _has_problem(problem, operand, frame, is_finished):
                    raise error_at(problem, format_location(frame.f_code.co_filename, frame.f_lineno))
            return on_line

        return on_line if watched else None

    previous = sys.gettrace()
    sys.settrace(on_call)
    try:
        yield
    finally:
        sys.settrace(previous)
