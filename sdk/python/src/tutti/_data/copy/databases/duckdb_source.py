"""Reads from DuckDB, which produces Arrow batches itself."""

from __future__ import annotations

import re
from typing import Any

import pyarrow as pa

from tutti._data.copy.arrays import is_ordinary, to_text, typed_if_possible
from tutti._data.copy.databases.duckdb import column_of, is_nested
from tutti._data.copy.databases.query import Parts, Query
from tutti._data.copy.rows import Array, Column, arrow_type_of, sized
from tutti._data.drivers.base import Database

# DuckDB produces no fewer rows at a time.
_VECTOR_ROWS = 2048
# Arrow has no exact equivalent of these. The first alternative skips the names of fields and the values of enums.
_INEXACT = re.compile(r"""("(?:[^"]|"")*")|ENUM\((?:'(?:[^']|'')*'|[, ])*\)|\b(?:INTERVAL|U?HUGEINT|BIT|BIGNUM|VARINT|TIME WITH TIME ZONE)\b""")


def read(database: Database, query: Query) -> tuple[list[Column], Parts]:
    native = database.native
    columns = [_column(name, kind) for name, kind, *_ in native.execute(f"DESCRIBE {query.text}", list(query.values)).fetchall()]
    names = [f"c{index}" for index in range(len(columns))]
    selected = ", ".join(_expression(database, name, column) for name, column in zip(names, columns, strict=True))
    text = f"SELECT {selected} FROM {query.nested} AS q ({', '.join(names)}){query.filter(database, columns, names)}"
    relation = native.sql(text, params=list(query.values) or None)  # `execute` would hold the whole result.
    reader = (getattr(relation, "to_arrow_reader", None) or relation.fetch_arrow_reader)(_VECTOR_ROWS)
    columns = [Column(column.name, "json", field.type) if pa.types.is_nested(field.type) else column
               for column, field in zip(columns, reader.schema, strict=True)]

    def parts() -> Parts:
        try:
            for arrays in sized(reader):
                yield list(map(_typed, arrays, columns))
        except OSError as error:  # Arrow passes on only the message of an error in the query.
            raise database.connection.error(str(error)) from None

    return columns, parts()


def _column(name: str, native: str) -> Column:
    if native in ("UBIGINT", "HUGEINT", "UHUGEINT"):  # They are the types of sums, which mostly fit 64 bits.
        return Column(name, "integer", native_type=native)
    column = column_of(name, native)
    arrow_type: Any = {"TIMESTAMP_NS": pa.timestamp("ns"), "TIME_NS": pa.time64("ns")}.get(native)
    return Column(name, "json" if is_nested(native) else column.type, arrow_type, column.precision, column.scale, native_type=native,
                  is_interval=column.is_interval)


def _has_exact_json_integers(database: Database) -> bool:
    """Older versions write a HUGEINT as a float."""
    return bool(database.one_row(f"SELECT to_json({2**64 + 1}::HUGEINT)::VARCHAR")[0] == str(2**64 + 1))


def _expression(database: Database, name: str, column: Column) -> str:
    native = column.native_type
    if is_nested(native):
        # Sums have these types, and are numbers in JSON.
        kept = {match[0] for match in _INEXACT.finditer(native)} & {"HUGEINT", "UHUGEINT"}
        kept = kept if kept and _has_exact_json_integers(database) else set()
        exact = f"CAST({name} AS {_INEXACT.sub(lambda match: match[0] if match[1] or match[0] in kept else 'VARCHAR', native)})"
        return f"to_json({exact})" if kept or "MAP(" in native or "UNION(" in native else exact
    return f"CAST({name} AS VARCHAR)" if column.type == "text" or native.endswith("HUGEINT") else name


def _typed(array: Array, column: Column) -> Array:
    if not is_ordinary(array):
        return to_text(array)
    typed = typed_if_possible(array, arrow_type_of(column))
    return typed if typed.type == arrow_type_of(column) else to_text(array)
