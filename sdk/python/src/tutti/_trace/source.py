"""The source of the functions that are traced, and the statements that a running frame is inside
of.

The tracer asks by line number whether a frame is inside a `try`, in the test of a `while`, or in a
branch. `Source` parses a file once, and indexes those lines. A file that is missing or does not
parse has no statements, and its functions count as code without source.
"""

from __future__ import annotations

import ast
import contextlib
import dis
import functools
import linecache
import sys
import warnings
from collections import defaultdict
from types import FrameType

from tutti._trace.frames import is_package_file

_OUTPUT_FUNCTIONS = frozenset(
    {"print", "print_exc", "log", "debug", "info", "warning", "error", "exception", "critical"}
)


class Source:
    def __init__(self, text: str) -> None:
        self.statements: list[ast.stmt] = []
        with contextlib.suppress(SyntaxError, ValueError), warnings.catch_warnings():
            warnings.simplefilter("ignore")
            self.statements = ast.parse(text).body
        # For a line of a body: the line of `try`, and if it has handlers.
        self.tries: dict[int, list[tuple[int, bool]]] = defaultdict(list)
        # Those in the body of a `try` with a handler that does not end with `raise`.
        self.caught_lines: set[int] = set()
        # For the line of a `try` whose handlers only log and raise, whether it has `finally`.
        self.reporting: dict[int, bool] = {}
        self.while_tests: set[int] = set()
        for statement in self.statements:
            for node in ast.walk(statement):
                self._add(node)

    def _add(self, node: ast.AST) -> None:
        if isinstance(node, ast.While):
            self.while_tests |= {*_lines(node.test), node.lineno}
        elif type(node).__name__ in ("Try", "TryStar"):
            fields = vars(node)
            if all(
                isinstance(handler.body[-1], ast.Raise) and all(map(is_output, handler.body[:-1]))
                for handler in fields["handlers"]
            ):
                self.reporting[fields["lineno"]] = bool(fields["finalbody"])
            for line in {line for statement in fields["body"] for line in _lines(statement)}:
                self.tries[line].append((fields["lineno"], bool(fields["handlers"])))
                if not all(
                    isinstance(handler.body[-1], ast.Raise) for handler in fields["handlers"]
                ):
                    self.caught_lines.add(line)
            if fields["finalbody"]:
                for line in {
                    line
                    for part in (*fields["handlers"], *fields["orelse"])
                    for line in _lines(part)
                }:
                    self.tries[line].append((fields["lineno"], False))

    def statement_at(self, line: int) -> ast.stmt | None:
        """The statement at the top level of the module that has the line, or whose decorators have it."""
        return next(
            (statement for statement in self.statements if line <= _lines(statement)[-1]), None
        )


def is_output(statement: ast.stmt) -> bool:
    return (
        isinstance(statement, ast.Expr)
        and isinstance(statement.value, ast.Call)
        and ast.unparse(statement.value.func).rpartition(".")[2] in _OUTPUT_FUNCTIONS
    )


def _lines(node: ast.expr | ast.stmt) -> range:
    return range(node.lineno, (node.end_lineno or node.lineno) + 1)


_parse = functools.lru_cache(maxsize=64)(Source)


@functools.lru_cache(maxsize=256)
def source_of(path: str) -> Source:
    if path == "<string>" and sys.argv[:1] == ["-c"]:
        return _parse(sys.orig_argv[-len(sys.argv)])
    linecache.checkcache(path)
    return _parse("" if is_package_file(path) else "".join(linecache.getlines(path)))


def enclosing_tries(frame: FrameType, only_acting: bool = False) -> list[bool]:
    """For each `try` that would see an exception in the frame, whether it has handlers. One around the function's definition would not.

    With `only_acting`, a handler that only logs and raises counts as none."""
    source = source_of(frame.f_code.co_filename)
    reporting = source.reporting if only_acting else {}
    return [
        has_handlers and line not in reporting
        for line, has_handlers in source.tries.get(frame.f_lineno, ())
        if line > frame.f_code.co_firstlineno and reporting.get(line, True)
    ]


def compiled_tries(frame: FrameType) -> list[bool]:
    """Like `enclosing_tries`, for code without source."""
    bytecode, offset, tries = dis.Bytecode(frame.f_code), frame.f_lasti, []
    instructions = list(bytecode)
    if sys.version_info < (3, 11):
        for setup in (
            entry
            for entry in instructions
            if entry.opname == "SETUP_FINALLY" and entry.offset < offset
        ):
            if any(
                entry.opname == "POP_BLOCK" and offset < entry.offset < setup.argval
                for entry in instructions
            ):
                tries.append(
                    next(entry.opname for entry in instructions if entry.offset == setup.argval)
                    in ("DUP_TOP", "POP_TOP")
                )
        return tries
    table = list(vars(bytecode)["exception_entries"])
    # The code of a handler is itself covered by the next handler outside it.
    while entry := next((entry for entry in table if entry.start <= offset < entry.end), None):
        table.remove(entry)
        offset = entry.target
        handler = [
            instruction.opname for instruction in instructions if instruction.offset >= offset
        ]
        if handler[0] == "PUSH_EXC_INFO" and handler[1] != "WITH_EXCEPT_START":
            tries.append(
                handler[1] == "POP_TOP"
                or any(name.startswith("CHECK_E") for name in handler[: handler.index("RERAISE")])
            )
    return tries
