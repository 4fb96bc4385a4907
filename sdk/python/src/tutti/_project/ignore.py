"""The patterns of .gitignore files. A project need not be a repository, and git need not be installed."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import NamedTuple

_TOKEN = re.compile(r"\\.|(?:^|(?<=/))\*\*(?:/|$)|\*+|\?|\[[!^]?\]?[^\]]*\]|.", re.DOTALL)


def _translate(token: str) -> str:
    if token.startswith("*"):
        return "(?:.*/)?" if token == "**/" else ".+" if token == "**" else "[^/]*"
    if token.startswith("[") and len(token) > 2:
        is_negated = token[1] in "!^"
        members = "-".join(map(re.escape, token[1 + is_negated:-1].split("-")))
        return f"(?!/)[{'^' * is_negated}{members}]"
    return "[^/]" if token == "?" else re.escape(token[-1])


class _Rule(NamedTuple):
    pattern: re.Pattern[str]
    is_negated: bool
    directories_only: bool


class IgnoreRules(NamedTuple):
    rules: tuple[_Rule, ...] = ()

    def extended(self, directory: str, lines: Iterable[str]) -> IgnoreRules:
        """Adds the lines of an ignore file in `directory`."""
        added = []
        for line in lines:
            line = re.sub(r"(?<!\\) +$", "", line)
            glob = line.removeprefix("!").rstrip("/")
            if not glob or line.startswith("#"):
                continue
            glob = glob.removeprefix("/") if "/" in glob else f"**/{glob}"
            try:
                pattern = re.compile(re.escape(directory.rstrip("/") + "/") + "".join(map(_translate, _TOKEN.findall(glob))), re.DOTALL)
            except re.error:
                continue  # As in git, a malformed pattern matches nothing.
            added.append(_Rule(pattern, line.startswith("!"), line.endswith("/")))
        return IgnoreRules(self.rules + tuple(added))

    def verdict(self, path: str, is_directory: bool) -> bool | None:
        """Whether the last rule that matches ignores the path. None if no rule matches."""
        for rule in reversed(self.rules):
            if (is_directory or not rule.directories_only) and rule.pattern.fullmatch(path):
                return not rule.is_negated
        return None

    def ignores(self, path: str, is_directory: bool) -> bool:
        return bool(self.verdict(path, is_directory))
