"""Patterns such as `in/{day}/*.csv`. The server validates them, and has the same rules in `key_pattern.cpp`."""

from __future__ import annotations

import re

_WILDCARD = re.compile(r"(\{\w+\}|\*\*/|\*\*|\*)")
_EXPRESSIONS = {"**/": "(?:.*/)?", "**": ".*", "*": "[^/]*"}


class Pattern:
    def __init__(self, text: str) -> None:
        parts = _WILDCARD.split(text)
        self.prefix: str = parts[0]
        # How many directories deep a match can be; None if there is no limit.
        self.depth = None if "**" in text else text.count("/")
        self.names_hidden_files = "/." in f"/{text}"
        self._expression = re.compile("".join(
            _EXPRESSIONS.get(part, f"(?P<{part[1:-1]}>[^/]+)") if index % 2 else re.escape(part) for index, part in enumerate(parts)), re.DOTALL)

    def match(self, key: str) -> dict[str, str] | None:
        found = self._expression.fullmatch(key)
        return found.groupdict() if found else None
