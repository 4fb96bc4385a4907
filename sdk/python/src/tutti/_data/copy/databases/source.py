"""A table or a query as a source. Its rows go to a temporary file, so the source is closed before the target is opened."""

from __future__ import annotations

import datetime
import itertools
from collections.abc import Callable
from typing import Any

from tutti._data import connection, datasets, drivers, results
from tutti._data.binding import Bindings
from tutti._data.copy.databases.postgresql import find_table
from tutti._data.copy.rows import Column, Rows, batches_of, canonical_text, cell_of, spool
from tutti._data.copy.settings import Location
from tutti._data.datasets import Dataset
from tutti._data.drivers.base import Database
from tutti._data.errors import DataError
from tutti._data.sql import read_statements

_READ_ONLY = {"postgresql": "SET TRANSACTION READ ONLY", "sqlite": "PRAGMA query_only = on"}


def read(location: Location, params: dict[str, Any], limit: int | None) -> tuple[Rows, list[Dataset]]:
    with drivers.connect(connection.load(location.connection_variable), read_only=True) as database:
        database.begin(read_only=True)
        if statement := _READ_ONLY.get(database.dialect.name):
            database.execute(statement)
        if location.table:
            sources = [datasets.table(database, location.table)]
            name = (find_table(database, location.table) if database.dialect.name == "postgresql" else None) or database.quote_name(location.table)
            result = database.execute(f"SELECT * FROM {name}")
        else:
            result, sources = _run_query(database, location, params)
        columns = list(map(_column, result.columns))
        encoders: list[Callable[[Any], str | None]] = [_text if column.type else cell_of for column in columns]
        records = ([None if value is None else encode(value) for encode, value in zip(encoders, row, strict=True)] for row in result.rows)
        stored = spool(batches_of(enumerate(itertools.islice(records, limit), 1)))
    rows = Rows(f"the table {location.table}" if location.table else "the query", location, columns, stored,
                has_typed_cells=not all(column.type for column in columns))
    return rows, sources


def _run_query(database: Database, location: Location, params: dict[str, Any]) -> tuple[results.Result, list[Dataset]]:
    statements = read_statements(location.query, database.dialect)
    if len(statements) > 1 or not statements[0].is_read_only:
        raise DataError("copy.from.query must be one statement that only reads; run other statements in a sql step")
    bindings = Bindings(params, location.params)
    sources, _ = datasets.of_statements(database, statements, bindings)
    result = database.run(statements[0], bindings)
    if not result.columns:
        raise DataError("copy.from.query returns no columns")
    return result, sources


def _column(column: results.Column) -> Column:
    native = column.native_type.lower()
    if native in ("json", "jsonb") or native.endswith("]") or native.startswith(("struct(", "map(")):
        return Column(column.name, "json")
    return Column(column.name, "text" if column.type == "string" else column.type)


def _text(value: object) -> str:
    if type(value) is str:
        return value
    return results.to_text(value) if isinstance(value, datetime.timedelta) else canonical_text(value)
