"""Replaces the `:name` placeholders of a statement by those of a driver, and collects their values."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import Any, Protocol

from tutti._data.errors import DataError
from tutti._data.scanner import Statement, Token

# Databases accept no bound values in most other statements, such as SET and CREATE VIEW.
_BINDING_KEYWORDS = frozenset({"select", "with", "values", "table", "from", "insert", "update", "delete", "merge", "replace"})


class Bindings:
    """The values that a query can name: the setting `params`, then the params of the step and the workflow."""

    def __init__(self, params: Mapping[str, Any], explicit: Mapping[str, Any] | None = None) -> None:
        self._values = {**params, **(explicit or {})}

    def __getitem__(self, name: str) -> Any:
        return self.get(name, follows_in=False)

    def get(self, name: str, *, follows_in: bool) -> Any:
        # An argument of a Python workflow that may be None is the only item of a JSON array.
        if text := self._values.get(f"tutti_json_{name}"):
            (value,) = json.loads(text)
            is_json = isinstance(value, dict) or (isinstance(value, list) and not follows_in)
            return json.dumps(value, ensure_ascii=False, separators=(",", ":")) if is_json else value
        if name in self._values:
            return self._values[name]
        date = str(self._values.get(name.removesuffix("_ISO"), ""))
        if re.fullmatch(r"\d{8}", date):
            return f"{date[:4]}-{date[4:6]}-{date[6:]}"
        import difflib

        by_lowercase = {known.lower(): known for known in self._values}
        similar = difflib.get_close_matches(name.lower(), by_lowercase, n=1)
        advice = f"did you mean :{by_lowercase[similar[0]]}?" if similar else "define it in the workflow, the step, or params beside the query"
        raise DataError(f"the query uses :{name}, but there is no param {name}; {advice}")


class Syntax(Protocol):
    """What differs between databases."""

    def placeholder(self, number: int) -> str: ...
    def quote_name(self, name: str) -> str: ...
    def literal(self, value: Any) -> str | None:
        """None if the driver must get the value as a bound one."""
    def list_membership(self, placeholder: str, *, negated: bool) -> str | None:
        """What replaces `IN (:list)`. None to bind each item separately."""


def bind(statement: Statement, bindings: Bindings, syntax: Syntax) -> tuple[str, list[Any]]:
    return _Binder(statement, syntax).bind(bindings)


class _Binder:
    def __init__(self, statement: Statement, syntax: Syntax) -> None:
        self._statement = statement
        self._syntax = syntax
        self._quotes_values = statement.keyword not in _BINDING_KEYWORDS
        self._values: list[Any] = []
        self._placeholders: dict[object, str] = {}

    def bind(self, bindings: Bindings) -> tuple[str, list[Any]]:
        tokens = self._statement.tokens
        parts: list[str] = []
        position = 0
        for index, token in enumerate(tokens):
            if token.kind == "param":
                follows_in = self._text_at(index - 1) == "in" or [self._text_at(index + x) for x in (-2, -1, 1)] == ["in", "(", ")"]
                first, last, replacement = self._replace(index, token, bindings.get(token.text[1:], follows_in=follows_in))
                parts += [self._statement.text[position:tokens[first].start], f" {replacement} "]
                position = tokens[last].end
        return "".join([*parts, self._statement.text[position:]]), self._values

    def _text_at(self, index: int) -> str:
        return self._statement.tokens[index].text.lower() if 0 <= index < len(self._statement.tokens) else ""

    def _replace(self, index: int, token: Token, value: Any) -> tuple[int, int, str]:
        """The first and the last token to replace, and their replacement."""
        enclosed = int((self._text_at(index - 1), self._text_at(index + 1)) == ("(", ")"))
        before, last = index - 1 - enclosed, index + enclosed
        if enclosed and self._text_at(before) == "identifier":
            if not isinstance(value, str) or "\0" in value or not all(value.split(".")):
                raise DataError(f"IDENTIFIER({token.text}) needs a name such as orders or sales.orders, but the param is {value!r:.100}")
            return before, last, self._syntax.quote_name(value)
        # PostgreSQL gives a placeholder one type, so a string that is a date here and text there needs two. But an expression that
        # GROUP BY repeats must have the same one.
        context = (token.text, self._text_at(index - 2), self._text_at(index - 1))
        if not isinstance(value, list) or self._text_at(before) != "in":
            return index, index, self._value(context, json.dumps(value) if isinstance(value, dict) else value)
        negated = self._text_at(before - 1) == "not"
        if self._syntax.list_membership("", negated=negated) is not None:
            return before - negated, last, self._syntax.list_membership(self._value(context, value), negated=negated) or ""
        items = [self._value((token.text, number), item) for number, item in enumerate(value)]
        return before, last, f"IN ({', '.join(items) or 'SELECT NULL WHERE 1 = 0'})"

    def _value(self, key: object, value: Any) -> str:
        if value is None:
            return "NULL"
        if self._quotes_values and (literal := self._syntax.literal(value)) is not None:
            return literal
        if key not in self._placeholders:
            self._values.append(value)
            self._placeholders[key] = self._syntax.placeholder(len(self._values))
        return self._placeholders[key]
