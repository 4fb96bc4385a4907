"""Reads `name` and `edition` from tutti.yaml. This package has no YAML parser; the `tutti` program validates the rest of the file."""

from __future__ import annotations

import os
import pathlib
import re
from typing import NamedTuple

_TOKEN = re.compile(
    r"""#.*|"(?:\\.|[^"\\])*"|'(?:''|[^'])*'|[][{},:]|(?:[^][{},:\s]|:(?=[^\s[{]))+"""
)
_BLOCK_SCALAR = re.compile(r"(?m)^([ -]*)(\S+:) +[|>][-+\d]*(?: .*)?(?:\n(?:\1 .*| *$))*")


class ProjectSettings(NamedTuple):
    path: str
    name: str
    edition: int | str | None


def has_project_file(directory: str) -> bool:
    """Whether the directory has a tutti.yaml that starts with `project:`. A workflow can also have
    that file name.
    """
    if not os.path.isfile(path := pathlib.Path(directory, "tutti.yaml")):
        return False
    content = "\n".join(
        line.partition("#")[0]
        for line in path.read_text("utf-8-sig", "replace").splitlines()
        if not line.startswith("%")
    )
    return re.match(r"""[-\s{"']*project["'\s]*:""", content) is not None


def read_project(path: pathlib.Path) -> ProjectSettings:
    """The second key of the file is one of the project. So are those in the same flow map, or in the same column of a block map."""
    text = path.read_text("utf-8-sig", "replace")
    tokens = [
        token
        for token in _TOKEN.finditer(_BLOCK_SCALAR.sub(r"\1\2 x", text))
        if not token[0].startswith(("#", "&", "!!"))
    ]
    words = [token[0] for token in tokens] + ["", ""]
    entries, depth = [], 0
    for index, token in enumerate(tokens):
        depth += (token[0] in ("[", "{")) - (token[0] in ("]", "}"))
        if words[index + 1] == ":":
            level = (
                depth,
                0 if depth else token.start() - token.string.rfind("\n", 0, token.start()),
            )
            entries.append((level, token[0].strip("\"'"), words[index + 2]))
    values = {key: value for level, key, value in entries[1:] if level == entries[1][0]}
    edition = values.get("edition")
    return ProjectSettings(
        str(path),
        values.get("name", "").strip("\"'"),
        int(edition) if edition and edition.isdecimal() else edition,
    )
