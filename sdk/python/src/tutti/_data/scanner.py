"""Splits SQL into statements and finds their `:name` placeholders, outside strings, quoted names and comments."""

from __future__ import annotations

import dataclasses
import functools
import re
from collections.abc import Iterator
from typing import NamedTuple

from tutti._data.errors import DataError


@dataclasses.dataclass(frozen=True)
class Dialect:
    name: str
    dollar_quotes: bool = False
    escape_strings: bool = False  # E'it\'s'
    backslash_escapes: bool = False  # 'it\'s'
    nested_comments: bool = False
    hash_comments: bool = False
    bracket_names: bool = False
    backtick_names: bool = False


POSTGRESQL = Dialect("postgresql", dollar_quotes=True, escape_strings=True, nested_comments=True)
DUCKDB = dataclasses.replace(POSTGRESQL, name="duckdb")
SQLITE = Dialect("sqlite", bracket_names=True, backtick_names=True)
SPARK = Dialect("spark", backslash_escapes=True, nested_comments=True, backtick_names=True)
OTHER = Dialect("other", dollar_quotes=True, backtick_names=True)
MYSQL = Dialect("mysql", backslash_escapes=True, hash_comments=True, backtick_names=True)

_BY_BACKEND = {"postgresql": POSTGRESQL, "duckdb": DUCKDB, "sqlite": SQLITE, "mysql": MYSQL, "mariadb": MYSQL}

_ROW_KEYWORDS = frozenset({"select", "with", "insert", "update", "delete", "replace", "merge", "savepoint", "release", "use"})
_QUERY_KEYWORDS = frozenset({"select", "with", "values", "table", "from", "show", "describe", "summarize", "explain"})
_WRITE_WORDS = frozenset({"insert", "update", "delete", "merge", "into", "create", "nextval"})
_ROUTINE_WORDS = frozenset({"trigger", "function", "procedure"})
_COMMENT_MARKS = re.compile(r"/\*|\*/")


class Token(NamedTuple):
    kind: str  # word, param, quoted or symbol
    text: str
    start: int  # in the text of its statement

    @property
    def end(self) -> int:
        return self.start + len(self.text)


@dataclasses.dataclass(frozen=True)
class Statement:
    text: str
    tokens: tuple[Token, ...]

    @property
    def words(self) -> list[str]:
        return [token.text.lower() for token in self.tokens if token.kind == "word"]

    @property
    def keyword(self) -> str:
        return next((token.text.lower() for token in self.tokens if token.kind == "word"), "")

    @property
    def names(self) -> list[str]:
        return list(dict.fromkeys(token.text[1:] for token in self.tokens if token.kind == "param"))

    @property
    def is_read_only(self) -> bool:
        """As far as the text shows: a function that it calls may still write."""
        return self.keyword in _QUERY_KEYWORDS and _WRITE_WORDS.isdisjoint(self.words)

    @property
    def is_compound(self) -> bool:
        """Whether it contains other statements."""
        last = len(self.tokens) - 1
        return any(token.text == ";" and index < last for index, token in enumerate(self.tokens))

    @property
    def changes_only_rows(self) -> bool:
        """Or the session. No database commits at such a statement."""
        first = [token.text.lower() for token in self.tokens[:3]]
        sets_variable = first[:2] == ["set", "@"] and "autocommit" not in self.words
        is_temporary = first[0] in ("create", "drop") and first[1:] == ["temporary", "table"]
        return not self.is_compound and (self.keyword in _ROW_KEYWORDS or sets_variable or is_temporary)


def dialect_of_backend(backend: str) -> Dialect:
    """`backend` is the scheme of a URL without the driver."""
    return _BY_BACKEND.get(backend, OTHER)


def split(text: str, dialect: Dialect, *, single: bool = False) -> list[Statement]:
    """Leaves out empty statements. With `single`, a semicolon does not end the statement."""
    statements = []
    tokens: list[Token] = []
    start = parentheses = blocks = 0
    for token in (*_scan(text, dialect), Token("end", "", len(text))):
        if token.kind == "end" or (token.text == ";" and not single and parentheses <= 0 and blocks <= 0):
            if tokens:
                statements.append(Statement(_with_newlines(text[start:token.start], tokens), tuple(tokens)))
            tokens, start, parentheses, blocks = [], token.end, 0, 0
            continue
        parentheses += (token.text == "(") - (token.text == ")")
        if token.kind == "word" and parentheses == 0:
            blocks += _block_change(token.text.lower(), tokens, blocks)
        tokens.append(token._replace(start=token.start - start))
    return statements


def _with_newlines(text: str, tokens: list[Token]) -> str:
    """Replaces CR between tokens, because SQLite and MySQL would continue a comment after it."""
    if "\r" not in text:
        return text
    parts: list[str] = []
    position = 0
    for token in (*tokens, Token("end", "", len(text))):
        parts += [text[position:token.start].replace("\r\n", " \n").replace("\r", "\n"), token.text]
        position = token.end
    return "".join(parts)


def _block_change(word: str, earlier: list[Token], blocks: int) -> int:
    """The body of a trigger or a function has semicolons between BEGIN and END."""
    if blocks > 0:
        return (word == "case") - (word == "end")
    if word != "begin":
        return 0
    start = [token.text.lower() for token in earlier[:4]]
    return int(start[:1] == ["create"] and not _ROUTINE_WORDS.isdisjoint(start))


@functools.cache
def pattern_of(dialect: Dialect) -> re.Pattern[str]:
    escaped = r"{0}(?:[^{0}\\]|\\.|{0}{0})*{0}"
    string = escaped if dialect.backslash_escapes else "(?:{0}[^{0}]*{0})+"
    quoted = [string.format("'"), string.format('"')]
    opening = ["['\"]"]
    if dialect.escape_strings:
        quoted.append("[eE]" + escaped.format("'"))
    if dialect.dollar_quotes:
        quoted.append(r"(?P<tag>\$(?:[^\W\d]\w*)?\$).*?(?P=tag)")
        opening.append(r"\$(?:[^\W\d]\w*)?\$")
    if dialect.backtick_names:
        quoted.append("(?:`[^`]*`)+")
        opening.append("`")
    if dialect.bracket_names:
        quoted.append(r"\[[^\]]*\]")
    parts = {
        "blank": r"\s+|--[^\n\r]*" + (r"|\#[^\n\r]*" if dialect.hash_comments else ""),
        "comment": r"/\*",
        "quoted": "|".join(quoted),
        "unclosed": "|".join(opening),
        # Not in `a[1:n]` or `{'key':value}`.
        "param": r"(?<![\w\])'\"]):[A-Za-z_]\w*",
        "word": r"\w[\w$]*",
        "symbol": "::|.",
    }
    return re.compile("|".join(f"(?P<{kind}>{pattern})" for kind, pattern in parts.items()), re.DOTALL)


def _scan(text: str, dialect: Dialect) -> Iterator[Token]:
    pattern = pattern_of(dialect)
    position = 0
    while match := pattern.match(text, position):
        kind = match.lastgroup or ""
        if kind == "unclosed":
            raise _unclosed(text, position, f"quote {match[0]}")
        if kind not in ("blank", "comment"):
            yield Token(kind, match[0], position)
        position = _comment_end(text, position, dialect) if kind == "comment" else match.end()


def _comment_end(text: str, start: int, dialect: Dialect) -> int:
    if not dialect.nested_comments and (end := text.find("*/", start + 2)) >= 0:
        return end + 2
    depth = 0
    for mark in _COMMENT_MARKS.finditer(text, start):
        depth += 1 if mark[0] == "/*" else -1
        if depth == 0:
            return mark.end()
    raise _unclosed(text, start, "comment")


def _unclosed(text: str, position: int, what: str) -> DataError:
    line = text.count("\n", 0, position) + 1
    column = position - text.rfind("\n", 0, position)
    return DataError(f"the {what} at line {line}, column {column} of the query is not closed")
