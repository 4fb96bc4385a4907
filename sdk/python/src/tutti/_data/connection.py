"""Reads the file in which a step receives a connection."""

from __future__ import annotations

import dataclasses
import json
import os
from typing import Any

from tutti._data.errors import DataError


@dataclasses.dataclass(frozen=True)
class Connection:
    name: str
    kind: str
    url: str
    options: dict[str, Any] = dataclasses.field(default_factory=dict, repr=False)

    def error(self, message: str, *, retryable: bool = False, platform: bool = False) -> DataError:
        return DataError(f"connection {self.name}: {message}", retryable=retryable, platform=platform)

    def check_options(self, *known: str) -> None:
        if unknown := self.options.keys() - set(known):
            raise self.error(f"unknown option {min(unknown)}; a {self.kind} connection accepts {', '.join(known) or 'no options'}")


def load(variable: str = "TUTTI_CONNECTION") -> Connection:
    with open(os.environ[variable], "rb") as file:
        document = json.load(file)
    return Connection(document["name"], document["kind"], document["url"], document["options"])
