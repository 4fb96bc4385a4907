"""Names tables and files as OpenLineage does, for `reads` and `writes` of the artifact `tutti_data`."""

from __future__ import annotations

import pathlib
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from tutti._data.binding import Bindings
from tutti._data.drivers.base import Database
from tutti._data.scanner import Statement
from tutti._data.table_names import Name, lineage_of

# The server keeps no more of each list.
_DATASETS_MAX = 200


class Dataset(NamedTuple):
    namespace: str
    name: str


def to_json(datasets: Iterable[Dataset]) -> list[dict[str, str]]:
    return [dataset._asdict() for dataset in list(dict.fromkeys(datasets))[:_DATASETS_MAX]]


def table(database: Database, name: str) -> Dataset:
    """May run a query, so no result of the session may be open."""
    return _qualify(database, [tuple(name.split("."))])[0]


def of_statements(database: Database, statements: Sequence[Statement], bindings: Bindings) -> tuple[list[Dataset], list[Dataset]]:
    """What they read, and what they write. May run a query, like `table`."""
    reads, writes = lineage_of(statements, lambda name: bindings[name], database.dialect)
    datasets = _qualify(database, reads + writes)
    return datasets[:len(reads)], datasets[len(reads):]


def _qualify(database: Database, names: list[Name]) -> list[Dataset]:
    """Adds the database and the schema where a name omits them."""
    kind, _, path = database.namespace.partition("://")
    defaults: Name = ()
    if names and kind in ("postgres", "postgresql"):
        with database.translated_errors():
            defaults = tuple(database.one_row("SELECT current_database(), coalesce(current_schema(), 'public')"))
    elif kind == "duckdb":
        defaults = (pathlib.PurePath(path).stem, "main")
    texts = [".".join(defaults[:max(0, len(defaults) + 1 - len(name))] + name) for name in names]
    ignores_case = kind in ("duckdb", "sqlite")
    return [Dataset(database.namespace, text.lower() if ignores_case else text) for text in texts]
