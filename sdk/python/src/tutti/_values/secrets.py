"""Finds a step's secrets in a value. The server masks only outputs, so such a value must not get past it as a blob."""

from __future__ import annotations

import json
import mmap
import os
import re
from collections.abc import Iterable
from typing import Any

# As in runtime/base/masker.cpp.
_MASKED_BYTES_MIN = 4
_BASE64_CHARS_MIN = 8
_STRUCTURE_LINE = (
    rb"-----(BEGIN|END) [A-Z -]*|[][ \t{},-]*"
    rb"""((["']?[A-Za-z_-]{1,24}["']? *(:|=(?= *[A-Za-z]))[][ \t{},-]*)?((?i:true|false|null)[][ \t{},-]*)?)"""
)


def _spellings(value: bytes) -> set[bytes]:
    import base64
    import html
    import urllib.parse

    whole = value.strip()
    raw = {
        line
        for line in map(bytes.strip, value.splitlines())
        if len(line) >= _MASKED_BYTES_MIN
        and (line == whole or not re.fullmatch(_STRUCTURE_LINE, line))
    }
    lines = {line.decode(errors="replace") for line in raw}
    escaped = {
        form
        for line in lines
        for form in (
            line,
            json.dumps(line)[1:-1],
            repr(line)[1:-1],
            html.escape(line),
            urllib.parse.quote(line),
            urllib.parse.quote(line, safe=""),
            urllib.parse.quote_plus(line),
        )
    }
    escaped |= {repr(line)[2:-1] for line in raw}
    # Within a longer text, the value has one of three alignments.
    encoded = {
        encode(rest)[: len(rest) * 4 // 3]
        for rest in (whole[skip:] for skip in range(3))
        for encode in (base64.b64encode, base64.urlsafe_b64encode)
    }
    return {
        text.encode()
        for form in escaped
        for text in (form, json.dumps(form, ensure_ascii=False)[1:-1])
    } | {text for text in encoded if len(text) >= _BASE64_CHARS_MIN}


class Secrets:
    def __init__(self, values: Iterable[bytes] = ()) -> None:
        self._values = list(values)
        self._patterns: set[bytes] | None = None

    def add(self, value: bytes) -> None:
        self._values.append(value)
        self._patterns = None

    def is_empty(self) -> bool:
        return not self._values

    def occur_in(self, data: bytes | mmap.mmap) -> bool:
        if self._patterns is None:
            self._patterns = {pattern for value in self._values for pattern in _spellings(value)}
        return any(data.find(pattern) >= 0 for pattern in self._patterns)

    def occur_in_tree(self, tree: Any) -> bool:
        """If so, the value must not also be pickled: the server masks secrets only in outputs."""
        return self.occur_in(json.dumps(tree, ensure_ascii=False).encode(errors="replace"))

    def occur_in_file(self, path: str) -> bool:
        """The file must not be empty."""
        with open(path, "rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as data:
            return self.occur_in(data)


def secrets_of_step() -> Secrets:
    """The node lists in TUTTI_MASKED where the masked values are. Call this before the step can change its variables."""
    values = []
    for variable, form, offset, size in json.loads(os.environ.get("TUTTI_MASKED", "[]")):
        content = os.fsencode(os.environ.get(variable, ""))
        if form != "variable":
            with open(content, "rb") as file:
                content = file.read()
        value = content[offset : offset + size]
        values.append(json.loads(value).encode() if form == "json" else value)
    return Secrets(values)
