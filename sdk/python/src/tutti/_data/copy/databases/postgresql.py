"""Loads a PostgreSQL table with COPY."""

from __future__ import annotations

import dataclasses
import json
import re
from typing import Any, ClassVar

import pyarrow.compute as pc

from tutti._data.copy.arrays import JsonNumber, data_bytes, joined, json_text, mapped
from tutti._data.copy.databases.table import STAGING, Table, integer_range
from tutti._data.copy.rows import Array, Batch, Column, Rows, quoted, text
from tutti._data.drivers.base import Database
from tutti._data.errors import DataError

_NAME_BYTES_MAX = 63
_TYPES = {"bool": "boolean", "int2": "integer", "int4": "integer", "int8": "integer", "float4": "float", "float8": "float", "numeric": "decimal",
          "date": "date", "timestamp": "timestamp", "timestamptz": "timestamptz", "time": "time", "json": "json", "jsonb": "json", "bytea": "binary"}
_ESCAPES = {"\\": r"\\", "\t": r"\t", "\n": r"\n", "\r": r"\r"}
_COLUMNS_QUERY = """
    SELECT a.attname::text, coalesce(e.typname || '[]', b.typname::text), greatest(a.atttypmod, t.typtypmod), a.attnotnull,
           a.atthasdef OR a.attidentity <> '' OR t.typdefault IS NOT NULL, coalesce(to_jsonb(a) ->> 'attgenerated', '') <> ''
    FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid JOIN pg_type b ON b.oid = coalesce(nullif(t.typbasetype, 0), t.oid)
         LEFT JOIN pg_type e ON e.oid = b.typelem AND b.typcategory = 'A'
    WHERE a.attrelid = $1::regclass AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum"""
# The columns whose type lists fields, such as INTERVAL DAY TO MINUTE. The upper half of the modifier has a bit for each field.
_INTERVALS_QUERY = """
    SELECT a.attname::text, format_type(b.oid, modifier)
    FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid JOIN pg_type b ON b.oid = coalesce(nullif(t.typbasetype, 0), t.oid),
         greatest(a.atttypmod, t.typtypmod) AS modifier
    WHERE a.attrelid = $1::regclass AND b.typname IN ('interval', '_interval') AND modifier >> 16 NOT IN (-1, 32767)"""
# Whole numbers without a unit count the column's own fields.
_CUT_INTERVAL_QUERY = """
    SELECT min(position) FROM json_array_elements_text($1::text::json) WITH ORDINALITY AS cells (cell, position)
    WHERE CASE WHEN cell !~ '^[-+0-9 {{}}",]*$' OR cell ~ '[0-9]-' THEN cell::{whole}::text <> cell::{whole}::{declared}::text END"""
_DEPENDENTS_QUERY = """
    WITH RECURSIVE parts (id) AS (SELECT $1::regclass::oid UNION SELECT inhrelid FROM pg_inherits JOIN parts ON inhparent = id)
    SELECT conrelid::regclass::text FROM pg_constraint
    WHERE confrelid IN (TABLE parts) AND ($2 OR conrelid NOT IN (TABLE parts)) AND confdeltype IN ('c', 'n', 'd')"""
_SEQUENCES_QUERY = """
    SELECT attname::text, seqrelid::regclass::text, seqstart,
           has_sequence_privilege(seqrelid, 'UPDATE') AND has_sequence_privilege(seqrelid, 'SELECT, USAGE')
    FROM pg_attribute JOIN pg_sequence ON seqrelid = pg_get_serial_sequence($1, attname)::regclass
    WHERE attrelid = $2::regclass AND attnum > 0 AND NOT attisdropped AND seqincrement > 0"""


def column_of(name: str, native: str, modifier: int) -> Column:
    """`modifier` is -1 if the type has none."""
    element = native.removesuffix("[]")
    limits: dict[str, Any] = {}
    if element in ("int2", "int4"):
        limits = {"integer_range": integer_range(8 * int(element[3]))}
    elif element in ("float4", "float8"):
        limits = {"float_bits": 8 * int(element[5])}
    elif element in ("varchar", "bpchar") and modifier >= 0:
        limits = {"max_length": modifier - 4, "padded_length": modifier - 4 if element == "bpchar" else None}
    elif element in ("char", "name"):
        limits = {"max_length": 1 if element == "char" else _NAME_BYTES_MAX}
    elif element == "numeric" and modifier >= 0:
        limits = {"precision": (modifier - 4) >> 16, "scale": (((modifier - 4) & 0x7FF) ^ 1024) - 1024}
    elif element in ("timestamp", "timestamptz", "time", "timetz", "interval"):
        limits = {"fraction_digits": min(modifier & 0xFFFF, 6)}
    elif element == "money":
        limits = {"fraction_digits": 2}
    if element != native:
        limits = {"fraction_digits": max(0, limits["scale"]) if "scale" in limits else limits.get("fraction_digits")}
    return Column(name, _TYPES.get(native, "text"), native_type=native, has_unique_keys=native == "jsonb" or element != native, **limits)


def find_table(database: Database, name: str) -> str | None:
    """The quoted name of the table with exactly this name, or else of the one that the name would mean in SQL."""
    candidates = [database.quote_name(name), database.quote_name(name.lower())]
    found: str | None = database.one_row("SELECT coalesce(to_regclass($1), to_regclass($2))::text", candidates)[0]
    return found


class PostgresTable(Table):
    TYPES: ClassVar = {"text": "text", "integer": "bigint", "float": "double precision", "decimal": "numeric", "boolean": "boolean", "date": "date",
                       "timestamp": "timestamp", "timestamptz": "timestamptz", "time": "time", "json": "jsonb", "binary": "bytea"}
    INSERT_OPTIONS = "OVERRIDING SYSTEM VALUE"

    def columns(self) -> list[Column] | None:
        found = find_table(self.database, self.name)
        if found is None:
            # Steps that would create the same table take turns, and all but the first then find it.
            self.database.one_row("SELECT pg_advisory_xact_lock(hashtext($1))", [f"tutti copy {self.name}"])
            self.database.execute("LOCK TABLE pg_catalog.pg_class IN ACCESS SHARE MODE")  # Refreshes the session's cache of names.
            if (found := find_table(self.database, self.name)) is None:
                return None
        self.quoted_name = found
        return [dataclasses.replace(column_of(name, native, modifier), not_null=not_null, has_default=has_default, is_generated=is_generated)
                for name, native, modifier, not_null, has_default, is_generated in list(self.database.execute(_COLUMNS_QUERY, [found]).rows)]

    def lock(self) -> None:
        self.database.execute(f"LOCK TABLE {self.quoted_name} IN SHARE ROW EXCLUSIVE MODE")

    def dependent(self, *, including_itself: bool) -> str | None:
        return min((name for (name,) in self.database.execute(_DEPENDENTS_QUERY, [self.quoted_name, including_itself]).rows), default=None)

    def definition(self, column: Column, *, is_key: bool = False) -> str:
        _check_name(column.name)
        return super().definition(column)

    def create(self, columns: list[Column], key: list[int]) -> None:
        for name in self.name.split("."):
            _check_name(name)
        super().create(columns, key)
        if name := next((column.name for column in columns if column.name != column.name.lower()), ""):
            print(f'PostgreSQL needs quotes around a name with capitals, such as "{name}". To avoid them, set copy.column_names to lower')

    def finish(self, columns: list[Column]) -> None:
        """Otherwise the next INSERT would generate an id that a copied row has."""
        written = {column.name for column in columns if column.type == "integer"}
        for name, sequence, start, is_allowed in list(self.database.execute(_SEQUENCES_QUERY, [self.quoted_name] * 2).rows) if written else ():
            if name in written and not is_allowed:
                print(f'warning: the user may not advance the sequence {sequence}, so it can repeat a value of the column "{name}"')
            elif name in written:
                largest = f"SELECT max({self.database.quote_identifier(name)}) AS id FROM {self.quoted_name}"
                list(self.database.execute(f"SELECT setval($1::regclass, id) FROM ({largest}) AS t "
                                           "WHERE id > coalesce(pg_sequence_last_value($2::regclass), $3)", [sequence, sequence, start - 1]).rows)

    def prepare_staging(self, keys: str) -> None:
        self.database.execute(f"ANALYZE {STAGING} ({keys})")

    def load(self, rows: Rows, quoted_name: str) -> None:
        # In the text format, unlike CSV, the line number in an error is the number of the row.
        try:
            with self.database.native.cursor().copy(f"COPY {quoted_name} ({self.column_list(rows.columns)}) FROM STDIN") as copy:
                for batch in rows.batches():
                    fields = [self._field(rows, batch, index) for index in range(len(rows.columns))]
                    fields[-1] = joined(fields[-1], "\n")
                    copy.write(data_bytes(pc.binary_join_element_wise(*fields, "\t")))
        except Exception as error:
            translated = self.database.translate(error)
            if translated is None or translated.tutti_retryable:
                raise
            raise _with_position(translated, getattr(getattr(error, "diag", None), "context", None) or "", rows) from None
        if any(column.native_type.startswith("interval") for column in rows.columns):
            self._check_intervals(rows)

    def _check_intervals(self, rows: Rows) -> None:
        """The server drops the fields that a column lacks. This follows COPY, which names the row of an invalid value."""
        types = {row[0]: row[1] for row in self.database.execute(_INTERVALS_QUERY, [self.quoted_name]).rows}
        for index, column in enumerate(rows.columns):
            for batch in rows.batches() if column.name in types else ():
                cells = text(rows, batch, index)
                literals = mapped(cells, _array_literal) if column.native_type.endswith("[]") else cells
                query = _CUT_INTERVAL_QUERY.format(whole=column.native_type, declared=types[column.name])
                if position := self.database.one_row(query, [json.dumps(literals.to_pylist())])[0]:
                    problem = f"{quoted(cells[position - 1].as_py())} would be cut to the fields of {types[column.name]}; round it in the source"
                    raise rows.cell_error(batch.row_numbers[position - 1], column.name, problem)

    def _field(self, rows: Rows, batch: Batch, index: int) -> Array:
        array, column = text(rows, batch, index), rows.columns[index]
        if column.native_type.endswith("[]"):
            array = mapped(array, _array_literal)
        if column.type in ("text", "json", "binary"):
            data = data_bytes(array)
            if b"\0" in data:
                number = batch.row_numbers[pc.index(pc.match_substring(array, "\0"), True).as_py()]
                raise rows.cell_error(number, column.name, "the text has a NUL character, which PostgreSQL cannot store")
            for character, escaped in _ESCAPES.items():
                if character.encode() in data:
                    array = pc.replace_substring(array, character, escaped)
        return array.fill_null(r"\N") if array.null_count else array


def _check_name(name: str) -> None:
    if len(name.encode()) > _NAME_BYTES_MAX:
        raise DataError(f'PostgreSQL would cut the name "{name}" to {_NAME_BYTES_MAX} bytes; shorten it, for example in copy.rename')


def _array_literal(cell: str) -> str:
    """Converts a JSON array. PostgreSQL judges any other text."""

    def literal(value: Any) -> str:
        if isinstance(value, list):
            return "{" + ",".join(map(literal, value)) + "}"
        element = value if isinstance(value, str) else json_text(value)
        return "NULL" if value is None else '"' + element.replace("\\", "\\\\").replace('"', '\\"') + '"'

    try:
        parsed = json.loads(cell, parse_float=JsonNumber) if cell.startswith(("[", '"')) else cell
    except ValueError:
        return cell
    return parsed if isinstance(parsed, str) else literal(parsed)


def _with_position(error: DataError, context: str, rows: Rows) -> DataError:
    """The context is `COPY orders, line 3, column total: ...` in the server's language."""
    match = re.search(r"^COPY .*?, \S+ (\d+)(?:, \S+ (.*?):)?", context, re.MULTILINE)
    if not match:
        return error
    position = int(match[1]) - 1
    for batch in rows.batches():
        if position < len(batch):
            number = batch.row_numbers[position]
            return rows.cell_error(number, match[2], str(error)) if match[2] else DataError(f"{rows.place(number)}: {error}")
        position -= len(batch)
    return error
