"""Finds the tables that SQL statements name. It reads tokens and not a syntax tree, so it misses what views and functions touch."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

from tutti._data.scanner import Statement, Token

Name = tuple[str, ...]

_MODIFIERS = frozenset({"only", "lateral", "if", "not", "exists", "table"})
_TEMPORARY = frozenset({"temp", "temporary"})
_QUERY_STARTS = frozenset({"select", "delete", "update", "merge"})
_CLAUSES_AFTER_FROM = frozenset({"where", "group", "having", "order", "limit", "window", "qualify", "union", "except", "intersect", "returning",
                                 "set", "select", "for", "when", "conflict"})
_NO_NAMES = frozenset({"select", "values", "set", "stdin"})
_DATA_KEYWORDS = frozenset({"select", "with", "from", "insert", "replace", "update", "delete", "merge", "create", "truncate"})


class Tables(NamedTuple):
    reads: list[Name]
    writes: list[Name]


def tables_of(statements: Sequence[Statement], resolve: Callable[[str], object]) -> Tables:
    """Unquoted names are in lower case. `resolve` gives the value of the param in `IDENTIFIER(:name)`."""
    reads: list[Name] = []
    writes: list[Name] = []
    temporary: set[Name] = set()
    for statement in statements:
        if statement.keyword not in _DATA_KEYWORDS:
            continue
        reader = _Reader(statement, resolve)
        reads += reader.reads
        writes += reader.writes
        if statement.keyword == "create" and not _TEMPORARY.isdisjoint(statement.words[1:4]):
            temporary.update(reader.writes)
    return Tables(*([name for name in dict.fromkeys(names) if name not in temporary] for names in (reads, writes)))


def names_in(statement: Statement, resolve: Callable[[str], object]) -> list[Name]:
    """All that could be the name of a table, including keywords and columns."""
    return list(dict.fromkeys(_Reader(statement, resolve).all_names()))


def _identifier(token: Token) -> str | None:
    if token.kind == "word":
        return token.text.lower()
    quote = token.text[:1]
    return token.text[1:-1].replace(quote * 2, quote) if token.kind == "quoted" and quote in '"`[' else None


class _Reader:
    def __init__(self, statement: Statement, resolve: Callable[[str], object]) -> None:
        self._tokens = statement.tokens
        self._resolve = resolve
        self.reads: list[Name] = []
        self.writes: list[Name] = []
        # For each open parenthesis: "" in an expression, "query" in a query, or the clause that lists tables.
        self._scopes = ["query"]
        for index in range(len(self._tokens)):
            self._visit(index, statement.keyword)
        common = {(name,) for index, token in enumerate(self._tokens) if (name := _identifier(token)) and self._defines_query(index)}
        self.reads = [name for name in self.reads if name not in common]

    def all_names(self) -> list[Name]:
        names: list[Name] = []
        for index in range(len(self._tokens)):
            if self._word(index - 1) != "." and not self._word(index).isdigit():
                self._add(names, index)
        return names

    def _word(self, index: int) -> str:
        return self._tokens[index].text.lower() if 0 <= index < len(self._tokens) else ""

    def _visit(self, index: int, keyword: str) -> None:
        word, before, scope = self._word(index), self._word(index - 1), self._scopes[-1]
        if word == "(":
            self._scopes.append("")
        elif word == ")" and len(self._scopes) > 1:
            self._scopes.pop()
        elif before == ".":
            return
        elif self._starts_target(index, keyword):
            self._add(self.writes, index + 1)
            self._scopes[-1] = "truncate" if keyword == "truncate" else "query"
        elif word == "join" or (word == "," and scope == "from") or self._starts_sources(index, keyword):
            self._add(self.reads, index + 1, is_source=True)
            self._scopes[-1] = "from"
        elif word in _QUERY_STARTS or (word in _CLAUSES_AFTER_FROM and scope == "from"):
            self._scopes[-1] = "query"

    def _starts_target(self, index: int, keyword: str) -> bool:
        word, before = self._word(index), self._word(index - 1)
        if word in ("table", "view"):
            return keyword == "create" and index <= 5 and "(" not in map(self._word, range(index))
        if word == "update":
            return before in ("", "(", ")") and self._word(index + 1) != "set"
        return word in ("into", "truncate") or (word, before) == ("from", "delete") or (word, self._scopes[-1]) == (",", "truncate")

    def _starts_sources(self, index: int, keyword: str) -> bool:
        """Not in `EXTRACT(day FROM time)` or `IS DISTINCT FROM`."""
        word = self._word(index)
        if word == "using":
            return keyword in ("merge", "delete")
        is_comparison = self._word(index - 1) == "distinct" and self._word(index - 2) in ("is", "not")
        return word == "from" and self._scopes[-1] != "" and not is_comparison

    def _defines_query(self, index: int) -> bool:
        """Whether the token is the name in `WITH name (columns) AS (...)`."""
        if self._word(index - 1) not in ("with", "recursive", ","):
            return False
        index += 1
        if self._word(index) == "(":
            while self._word(index) not in (")", ""):
                index += 1
            index += 1
        return self._word(index) == "as" and self._word(index + 1) in ("(", "materialized", "not")

    def _add(self, names: list[Name], index: int, *, is_source: bool = False) -> None:
        while self._word(index) in _MODIFIERS:
            index += 1
        if (self._word(index), self._word(index + 1)) == ("identifier", "(") and self._word(index + 2).startswith(":"):
            names.append(tuple(str(self._resolve(self._tokens[index + 2].text[1:])).split(".")))
            return
        parts: list[str] = []
        while index < len(self._tokens) and self._word(index) not in _NO_NAMES and (part := _identifier(self._tokens[index])):
            parts.append(part)
            index += 2
            if self._word(index - 1) != ".":
                break
        is_function = is_source and self._word(index - 1) == "("
        if parts and not is_function:
            names.append(tuple(parts))
