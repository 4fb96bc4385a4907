"""Loads a PostgreSQL table with COPY."""

from __future__ import annotations

import json
import re
from typing import Any, ClassVar

import pyarrow.compute as pc

from tutti._data.copy.databases.table import STAGING, Table, integer_range
from tutti._data.copy.rows import Array, Batch, Column, Rows, data_bytes, strings
from tutti._data.drivers.base import Database
from tutti._data.errors import DataError

_NAME_BYTES_MAX = 63
_TYPES = {"bool": "boolean", "int2": "integer", "int4": "integer", "int8": "integer", "float4": "float", "float8": "float", "numeric": "decimal",
          "date": "date", "timestamp": "timestamp", "timestamptz": "timestamptz", "time": "time", "json": "json", "jsonb": "json", "bytea": "binary"}
_ESCAPES = {"\\": r"\\", "\t": r"\t", "\n": r"\n", "\r": r"\r"}
_COLUMNS_QUERY = """
    SELECT a.attname::text, b.typname::text, b.typcategory = 'A', greatest(a.atttypmod, t.typtypmod) - 4, a.attnotnull,
           a.atthasdef OR a.attidentity <> '' OR t.typdefault IS NOT NULL
    FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid JOIN pg_type b ON b.oid = coalesce(nullif(t.typbasetype, 0), t.oid)
    WHERE a.attrelid = $1::regclass AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum"""


def find_table(database: Database, name: str) -> str | None:
    """The quoted name of the table with exactly this name, or else of the one that the name would mean in SQL."""
    candidates = [database.quote_name(name), database.quote_name(name.lower())]
    found: str | None = database.one_row("SELECT coalesce(to_regclass($1), to_regclass($2))::text", candidates)[0]
    return found


class PostgresTable(Table):
    TYPES: ClassVar = {"text": "text", "integer": "bigint", "float": "double precision", "decimal": "numeric", "boolean": "boolean", "date": "date",
                       "timestamp": "timestamp", "timestamptz": "timestamptz", "time": "time", "json": "jsonb", "binary": "bytea"}
    INSERT_OPTIONS = "OVERRIDING SYSTEM VALUE"

    def __init__(self, database: Database, name: str) -> None:
        super().__init__(database, name)
        self._arrays: set[str] = set()

    def columns(self) -> list[Column] | None:
        found = find_table(self.database, self.name)
        if found is None:
            # Steps that would create the same table take turns, and all but the first then find it.
            self.database.one_row("SELECT pg_advisory_xact_lock(hashtext($1))", [f"tutti copy {self.name}"])
            self.database.execute("LOCK TABLE pg_catalog.pg_class IN ACCESS SHARE MODE")  # Refreshes the session's cache of names.
            if (found := find_table(self.database, self.name)) is None:
                return None
        self.quoted_name = found
        columns = []
        for name, native, is_array, modifier, not_null, has_default in list(self.database.execute(_COLUMNS_QUERY, [found]).rows):
            limits: dict[str, Any] = {}
            if native in ("int2", "int4"):
                limits = {"integer_range": integer_range(8 * int(native[3]))}
            elif native in ("varchar", "bpchar") and modifier >= 0:
                limits = {"max_length": modifier}
            elif native == "numeric" and modifier >= 0:
                limits = {"precision": modifier >> 16, "scale": modifier & 0xFFFF}
            if is_array:
                self._arrays.add(name)
            columns.append(Column(name, _TYPES.get(native, "text"), not_null, has_default, **limits))
        return columns

    def lock(self) -> None:
        self.database.execute(f"LOCK TABLE {self.quoted_name} IN SHARE ROW EXCLUSIVE MODE")

    def create(self, columns: list[Column], key: list[int]) -> None:
        for name in (*self.name.split("."), *(column.name for column in columns)):
            if len(name.encode()) > _NAME_BYTES_MAX:
                raise DataError(f'PostgreSQL would cut the name "{name}" to {_NAME_BYTES_MAX} bytes; shorten it, for example in copy.rename')
        super().create(columns, key)

    def clear(self) -> None:
        query = """SELECT conrelid::regclass::text FROM pg_constraint
                   WHERE confrelid = $1::regclass AND conrelid <> confrelid AND confdeltype IN ('c', 'n', 'd')"""
        for (dependent,) in list(self.database.execute(query, [self.quoted_name]).rows):
            raise DataError(f"replacing the rows of {self.name} would also change {dependent}, whose foreign key has an ON DELETE action; "
                            "use mode merge")
        super().clear()

    def prepare_staging(self, keys: str) -> None:
        self.database.execute(f"ANALYZE {STAGING} ({keys})")

    def load(self, rows: Rows, quoted_name: str) -> None:
        # In the text format, unlike CSV, the line number in an error is the number of the row.
        try:
            with self.database.native.cursor().copy(f"COPY {quoted_name} ({self.column_list(rows.columns)}) FROM STDIN") as copy:
                for batch in rows.batches():
                    fields = [self._field(rows, batch, index) for index in range(len(rows.columns))]
                    fields[-1] = pc.binary_join_element_wise(fields[-1], "", "\n")
                    copy.write(data_bytes(pc.binary_join_element_wise(*fields, "\t")))
        except Exception as error:
            translated = self.database.translate(error)
            if translated is None or translated.tutti_retryable:
                raise
            raise _with_position(translated, getattr(getattr(error, "diag", None), "context", None) or "", rows) from None

    def _field(self, rows: Rows, batch: Batch, index: int) -> Array:
        array, column = batch.arrays[index], rows.columns[index]
        if column.name in self._arrays:
            array = strings([text and _array_literal(text) for text in array.to_pylist()])
        if column.type in ("text", "json", "binary"):
            data = data_bytes(array)
            if b"\0" in data:
                number = batch.row_numbers[pc.index(pc.match_substring(array, "\0"), True).as_py()]
                raise rows.cell_error(number, column.name, "the text has a NUL character, which PostgreSQL cannot store")
            for character, escaped in _ESCAPES.items():
                if character.encode() in data:
                    array = pc.replace_substring(array, character, escaped)
        return array.fill_null(r"\N") if array.null_count else array


def _array_literal(text: str) -> str:
    """Converts a JSON array. PostgreSQL judges any other text."""

    def literal(value: Any) -> str:
        if isinstance(value, list):
            return "{" + ",".join(map(literal, value)) + "}"
        element = value if isinstance(value, str) else json.dumps(value)
        return "NULL" if value is None else '"' + element.replace("\\", "\\\\").replace('"', '\\"') + '"'

    try:
        return literal(json.loads(text)) if text.startswith("[") else text
    except ValueError:
        return text


def _with_position(error: DataError, context: str, rows: Rows) -> DataError:
    """The context is `COPY orders, line 3, column total: ...` in the server's language."""
    match = re.search(r"^COPY .*?, \S+ (\d+)(?:, \S+ (.*?):)?", context, re.MULTILINE)
    if not match:
        return error
    position = int(match[1]) - 1
    for batch in rows.batches():
        if position < len(batch):
            number = batch.row_numbers[position]
            return rows.cell_error(number, match[2], str(error)) if match[2] else DataError(f"{rows.name}, {rows.row_word} {number}: {error}")
        position -= len(batch)
    return error
