"""Loads a SQLite table.

SQLite enforces no types, but converts values by the *affinity* of a column's declared type: `007`
in a numeric column becomes 7, and a long decimal becomes a float. `_values` rejects such changes.
New decimal columns are declared as DECIMAL_TEXT, which has text affinity and so keeps all digits.

Decimals and times are therefore strings, and SQL compares them as strings. Several methods make up
for that: `match_keys` and `key_value` let a merge find a key in another spelling, `ordered_value`
orders by value for `copy.newest`, and `_check_decimals` rejects a `copy.where` that would delete
the wrong rows. The user's own queries get no such help, so `prepare_new` warns. SQLite cannot alter
the type of a column, so `retype` edits the stored definition of the table.
"""

from __future__ import annotations

import dataclasses
import decimal
import math
import re
import sqlite3
from typing import Any, ClassVar

import pyarrow as pa
import pyarrow.compute as pc

from tutti._data.copy import conversion, number_text
from tutti._data.copy.arrays import to_text, typed_if_possible
from tutti._data.copy.cells import can_cast
from tutti._data.copy.databases.table import ROW_NUMBER, STAGING, Table
from tutti._data.copy.rows import Batch, Column, Rows, arrow_type_of, cast, listing, text
from tutti._data.copy.where import Condition
from tutti._data.errors import DataError
from tutti._runtime.run_warnings import warn

# The type of a column is that of the first key that occurs in its declared type, so BIGINT is an
# integer. The keys of SQLite's own affinity rules come first.
_TYPES = {
    "INT": "integer",
    "CHAR": "text",
    "CLOB": "text",
    "TEXT": "text",
    "REAL": "float",
    "FLOA": "float",
    "DOUB": "float",
    "BOOL": "boolean",
    "TIMESTAMPTZ": "timestamptz",
    "TIMESTAMP": "timestamp",
    "DATETIME": "timestamp",
    "DATE": "date",
    "DECIMAL": "decimal",
    "NUMERIC": "decimal",
}
_DECIMAL_TEXT = "DECIMAL_TEXT"  # SQLite treats it as TEXT. The name makes later loads read their cells as numbers.
_UNTYPED_TEXT = "UNTYPED_TEXT"  # The same for a column that has had no value yet.
_FRACTION = "iif(substr({0}, 20, 1) = '.', CAST(substr({0}, 20) AS REAL), 0)"  # Of a second, because julianday has only milliseconds.
# Counts the indexes that may depend on the column ?3: those that name it, those on an expression
# (cid -2), and partial ones.
_INDEXED_QUERY = """
    SELECT count(*) FROM pragma_index_list(?1, ?2) AS i, pragma_index_info(i.name, ?2) AS c WHERE c.name = ?3 OR c.cid = -2 OR i.partial"""
_TIME_TYPES = ("date", "timestamp", "timestamptz")
_NUMBER = r"^\s*[+-]?(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?\s*$"
_REFERENCES_QUERY = """
    SELECT DISTINCT t.name FROM {schema}.sqlite_master AS t, pragma_foreign_key_list(t.name, ?2) AS k
    WHERE t.type = 'table' AND k.`table` = ?1 COLLATE NOCASE AND k.on_delete IN ('CASCADE', 'SET NULL', 'SET DEFAULT')"""


def column_of(name: str, declared: str) -> Column:
    type_name = next((found for part, found in _TYPES.items() if part in declared), "")
    column = Column(
        name,
        type_name,
        float_bits=64 if type_name in ("float", "decimal") else None,
        native_type=declared,
    )
    if (
        type_name == "decimal"
        and (match := re.search(r"\( *(\d\d?) *, *(\d\d?) *\)", declared))
        and int(match[1]) >= int(match[2])
    ):
        return dataclasses.replace(column, precision=int(match[1]), scale=int(match[2]))
    return column


def _target_column(name: str, declared: str) -> Column:
    if declared == _DECIMAL_TEXT:
        return Column(name, "decimal", native_type=declared)
    # SQLite neither enforces nor rounds to the digits of a decimal.
    return dataclasses.replace(
        column_of(name, declared),
        precision=None,
        scale=None,
        parses_json=declared.startswith("JSON"),
        is_untyped=declared == _UNTYPED_TEXT,
    )


class SqliteTable(Table):
    # A numeric column would round a decimal to a float.
    TYPES: ClassVar = {
        "text": "TEXT",
        "integer": "INTEGER",
        "float": "REAL",
        "decimal": _DECIMAL_TEXT,
        "boolean": "BOOLEAN",
        "date": "DATE",
        "timestamp": "TIMESTAMP",
        "timestamptz": "TIMESTAMPTZ",
        "time": "TEXT",
        "json": "TEXT",
        "binary": "BLOB",
    }
    RETYPES = COMPARES_NEWEST = True

    @property
    def _address(self) -> list[str]:
        """The table's name and its schema, in the order that the pragma functions take them."""
        schema, _, name = self.name.rpartition(".")
        return [name, schema or "main"]

    def columns(self) -> list[Column] | None:
        # `hidden` is 1 for a hidden column of a virtual table, and 2 or 3 for a generated column.
        # An INTEGER primary key accepts NULL, for which SQLite generates an ID.
        query = "SELECT name, upper(type), `notnull`, dflt_value, pk, hidden FROM pragma_table_xinfo(?1, ?2) WHERE hidden <> 1"
        return [
            dataclasses.replace(
                _target_column(name, declared),
                is_generated=bool(hidden),
                not_null=bool(not_null) and not (is_key and declared == "INTEGER"),
                has_default=default is not None or bool(hidden),
            )
            for name, declared, not_null, default, is_key, hidden in self.database.execute(
                query, self._address
            ).rows
        ] or None

    def dependent(self, *, including_itself: bool) -> str | None:
        if not self.database.one_row("PRAGMA foreign_keys")[0]:
            return None
        name, schema = self._address
        quote = self.database.quote_identifier
        for (other,) in list(
            self.database.execute(
                _REFERENCES_QUERY.format(schema=quote(schema)), self._address
            ).rows
        ):
            has_rows = self.database.one_row(
                f"SELECT EXISTS (SELECT 1 FROM {quote(schema)}.{quote(other)})"
            )[0]
            if has_rows and (including_itself or other.lower() != name.lower()):
                return str(other)
        return None

    def prepare_new(self, rows: Rows) -> Rows:
        rows = self._with_decimals_as_numbers(rows)
        if names := [
            column.name
            for column in rows.columns
            if self.definition(column).endswith(_DECIMAL_TEXT)
        ]:
            warn(
                "decimal_as_text",
                f"SQLite stores the decimals of {listing(names)} in the table {self.name} as text, which keeps all digits, "
                "but sorts 9.50 after 10.25. To sort or compare them, write "
                f"CAST({self.database.quote_identifier(names[0])} AS NUMERIC). To store numbers instead, set the type float "
                "in copy.columns before the column is created",
            )
        return rows

    def _with_decimals_as_numbers(self, rows: Rows) -> Rows:
        """Declares a decimal column with `prefers_number` as INTEGER or REAL, if that holds all its
        values exactly. SQL then compares the values as numbers.
        """
        # For each such column, the types that no value has ruled out yet.
        fitting = {
            index: {"float"} if column.scale else {"integer", "float"}
            for index, column in enumerate(rows.columns)
            if column.prefers_number
        }
        for batch in rows.batches() if fitting else ():
            for index, types in fitting.items():
                cells = text(rows, batch, index)
                if not can_cast(cells, pa.int64()):
                    types.discard("integer")
                if "float" in types and not all(
                    map(
                        number_text.fits_float,
                        number_text.doubtful_floats(cells, pa.float64()).to_pylist(),
                    )
                ):
                    types.discard("float")
        columns = [
            Column(column.name, "integer" if "integer" in fitting[index] else "float")
            if fitting.get(index)
            else column
            for index, column in enumerate(rows.columns)
        ]
        return conversion.convert(rows, columns) if any(fitting.values()) else rows

    def definition(self, column: Column, *, is_key: bool = False) -> str:
        if column.is_untyped:
            return f"{self.database.quote_identifier(column.name)} {_UNTYPED_TEXT}"
        stays_number = column.type == "decimal" and column.float_bits  # It comes from SQLite.
        return super().definition(
            column if stays_number else dataclasses.replace(column, precision=None)
        )

    def mark(self, column: Column) -> None:
        # Does nothing, because the declared type `UNTYPED_TEXT` marks an untyped column.
        pass

    def retype(self, old: Column, new: Column) -> None:
        """ALTER TABLE cannot change a type, so this edits the definition, which keeps the order of the columns, the views and the indexes."""
        database, (table, schema) = self.database, self._address
        schema, name = database.quote_identifier(schema), database.quote_identifier(old.name)
        entries = list(
            database.execute(
                f"SELECT type, sql, rowid FROM {schema}.sqlite_master WHERE tbl_name = ?1 COLLATE NOCASE",
                [table],
            ).rows
        )
        _, definition, rowid = next(entry for entry in entries if entry[0] in ("table", "view"))
        # Only a bare `"name" TYPE`, as `create` and `add` write it, is safe to edit. The name must
        # occur nowhere else in the definition, such as in a key or a check.
        own = f"{name} {old.native_type}"
        changed, count = re.subn(
            rf"(?:(?<=\()|(?<=, )){re.escape(own)}(?=[,)])",
            lambda _: self.definition(new),
            definition,
        )
        if count != 1 or definition.count(name) != 1 or not definition.endswith(")"):
            raise DataError(
                "SQLite has no statement for that, and the column is a key or was not defined by a Copy step"
            )
        # `value` is the SQL that rewrites the stored values, or empty if they can stay. An untyped
        # column has no values, and a REAL column reads the stored integers as floats.
        value = (
            ""
            if old.is_untyped or new.type == "float"
            else f"{name} || ' 00:00:00'"
            if new.type == "timestamp"
            else f"CAST({name} AS TEXT)"
        )
        if value and (
            any(entry[0] == "trigger" for entry in entries)
            or database.one_row(_INDEXED_QUERY, [*self._address, old.name])[0]
        ):
            raise DataError(
                "its values would have to be rewritten, and it has an index or a trigger"
            )
        # This is SQLite's procedure for editing a schema. The new version makes all connections
        # reload it.
        (version,) = database.one_row(f"PRAGMA {schema}.schema_version")
        database.execute("PRAGMA writable_schema = on")
        database.execute(
            f"UPDATE {schema}.sqlite_master SET sql = ?1 WHERE rowid = ?2", [changed, rowid]
        )
        database.execute(f"PRAGMA {schema}.schema_version = {version + 1}")
        database.execute("PRAGMA writable_schema = reset")
        if value:
            database.execute(
                f"UPDATE {self.quoted_name} SET {name} = {value}"
                + (f" WHERE length({name}) = 10" if old.type == "date" else "")
            )

    def ordered_value(self, column: Column, prefix: str) -> str:
        name = super().ordered_value(column, prefix)
        if column.type in _TIME_TYPES:
            return f"(julianday({name}), {_FRACTION.format(name)})"
        if column.type == "decimal":  # The digits decide between values that are the same float.
            return f"(CAST({name} AS NUMERIC), {self.key_value(column, prefix)})"
        return f"{name} COLLATE BINARY"

    def create_staging(self, columns: list[Column], key: list[int]) -> None:
        """Creates the staging table with the target's collations, which CREATE TABLE AS would lose.

        No pragma shows them, but a compound query has those of its first part.
        """
        parts = []
        for column in columns:
            name = self.database.quote_identifier(column.name)
            # UNION removes duplicates by the column's collation. BINARY keeps all three strings,
            # NOCASE merges `a` with `A`, and RTRIM merges `a` with `a `.
            spellings = f"SELECT {name} FROM {self.quoted_name} WHERE 0 UNION SELECT 'a' UNION SELECT 'A' UNION SELECT 'a '"
            distinct = {value for (value,) in self.database.execute(spellings).rows}
            collation = (
                "BINARY"
                if len(distinct) == 3
                else "NOCASE"
                if len({value.lower() for value in distinct}) == 2
                else "RTRIM"
            )
            affinity = re.sub(r"[^\w ]", " ", column.native_type)
            parts.append(
                f"{name} {self.database.literal(affinity) if affinity not in ('', 'ANY') else ''} COLLATE {collation}"
            )
        self.database.execute(
            f"CREATE TEMPORARY TABLE {STAGING} ({', '.join(parts)}, {ROW_NUMBER} INTEGER)"
        )

    def prepare_staging(self, keys: str) -> None:
        self.database.execute(f"CREATE INDEX temp.{STAGING}_key ON {STAGING} ({keys})")

    def delete(self, where: Condition | None) -> None:
        if where:
            self._check_decimals(where)
        super().delete(where)

    def _check_decimals(self, where: Condition) -> None:
        """Fails if `copy.where` selects other rows by comparing decimals as text than by their
        numbers.

        As text, 100 is less than 20, and 1.50 is not 1.5.
        """
        columns, quote = self.columns() or [], self.database.quote_identifier
        decimals = [
            column.name
            for column in columns
            if column.native_type == _DECIMAL_TEXT
            and re.search(rf"(?i)(?<!\w){re.escape(column.name)}(?!\w)", where.text)
        ]
        if not decimals:
            return
        values = [
            ("CAST({0} AS NUMERIC) AS {0}" if column.name in decimals else "{0}").format(
                quote(column.name)
            )
            for column in columns
        ]
        query = (
            f"SELECT 1 FROM (SELECT {', '.join(values)}, {where.text} IS TRUE AS tutti_as_text FROM {self.quoted_name}) "
            f"AS {quote(self._address[0])} WHERE ({where.text} IS TRUE) <> tutti_as_text"
        )
        if self.database.one_row(f"SELECT EXISTS ({query})", where.values)[0]:
            raise DataError(
                f"copy.where compares the decimals of {self.name} as text, which selects other rows than their numbers. "
                f"Write {' and '.join(f'CAST({quote(name)} AS NUMERIC)' for name in decimals)}"
            )

    def key_value(self, column: Column, prefix: str = "") -> str:
        """Removes the trailing zeros of a decimal that is stored as text, so that 1.50
        equals 1.5.
        """
        name = super().key_value(column, prefix)
        return (
            f"iif(instr({name}, '.'), rtrim(rtrim({name}, '0'), '.'), {name})"
            if column.native_type == _DECIMAL_TEXT
            else name
        )

    def match_keys(self, keys: list[Column]) -> None:
        """Gives each staged key the spelling that the same value has in the target table.

        Times and decimals are strings, which programs spell differently: `2026-01-15T10:00:00` and
        `2026-01-15 10:00:00`, or `1.50` and `1.5`. Afterwards, the merge can compare keys with `=`.
        In the SQL, `s` is the staging table and `t` the target.
        """
        quote = self.database.quote_identifier
        times = [quote(column.name) for column in keys if column.type in _TIME_TYPES]
        others = [column for column in keys if column.type not in _TIME_TYPES]
        spelled = times + [
            quote(column.name) for column in others if column.native_type == _DECIMAL_TEXT
        ]
        if not spelled:
            return
        fraction = _FRACTION.format
        same = [
            f"julianday(s.{name}) = julianday(t.{name}) AND {fraction(f's.{name}')} = {fraction(f't.{name}')}"
            for name in times
        ]
        same += [
            f"{self.key_value(column, 's.')} = {self.key_value(column, 't.')}" for column in others
        ]
        # This bound lets an index on the target skip older rows. The extra day allows for UTC
        # offsets.
        same += [
            f"t.{name} >= (SELECT date(min({name}), '-1 day') FROM {STAGING})" for name in times[:1]
        ]
        indexed = [*map("julianday({})".format, times), *map(self.key_value, others)]
        self.database.execute(
            f"CREATE INDEX temp.{STAGING}_value ON {STAGING} ({', '.join(indexed)})"
        )
        # CROSS JOIN, INDEXED BY and LIMIT -1 force the plan: scan the target once, and look each
        # row up in the index. Other plans compare each row with all rows that share the rest of its
        # key.
        matches = (
            f"SELECT s._rowid_ AS {ROW_NUMBER}, {', '.join(f't.{name}' for name in spelled)} "
            f"FROM {self.quoted_name} AS t CROSS JOIN {STAGING} AS s INDEXED BY {STAGING}_value "
            f"WHERE {' AND '.join(same)} "
            f"AND ({' OR '.join(f's.{name} <> t.{name}' for name in spelled)}) LIMIT -1"
        )
        self.database.execute(
            f"UPDATE {STAGING} AS u SET {', '.join(f'{name} = m.{name}' for name in spelled)} FROM ({matches}) AS m "
            f"WHERE u._rowid_ = m.{ROW_NUMBER}"
        )

    def load(self, rows: Rows, quoted_name: str) -> None:
        statement = f"INSERT INTO {quoted_name} ({self.column_list(rows.columns)}) VALUES ({', '.join('?' * len(rows.columns))})"
        for batch in rows.batches():
            # The driver does not say which row failed. Each row that it takes also consumes one of
            # `numbers`, so the count of those that remain gives the position of the failed row.
            numbers = iter(batch.row_numbers)
            columns = [_values(rows, batch, index) for index in range(len(rows.columns))]
            try:
                self.database.native.executemany(
                    statement,
                    (row for row, _ in zip(zip(*columns, strict=True), numbers, strict=True)),
                )
            except sqlite3.IntegrityError as error:
                raise DataError(
                    f"{rows.place(batch.row_numbers[-1 - sum(1 for _ in numbers)])}: {error}"
                ) from None


def _values(rows: Rows, batch: Batch, index: int) -> list[Any]:
    """Returns a column of a batch as Python values to bind, and rejects the cells that the column's
    affinity would alter.
    """
    column = rows.columns[index]
    if column.type == "float":  # SQLite would store NaN as NULL.
        return [
            "NaN" if value and math.isnan(value) else value
            for value in cast(rows, batch, index, pa.float64()).to_pylist()
        ]
    if arrow_type := {"integer": pa.int64(), "boolean": pa.bool_(), "binary": pa.binary()}.get(
        column.type
    ):
        return list(cast(rows, batch, index, arrow_type).to_pylist())
    cells = text(rows, batch, index)
    # One spelling for each value, so that strings compare as times do.
    if column.type in ("timestamp", "timestamptz"):
        cells = to_text(typed_if_possible(cells, arrow_type_of(Column("", column.type))))
    # Whether the column has a numeric affinity, which turns text that looks like a number into one.
    converts_numbers = column.native_type not in ("", "ANY") and not any(
        part in column.native_type for part in ("CHAR", "CLOB", "TEXT", "BLOB")
    )
    if column.type == "decimal" and converts_numbers:
        if not column.float_bits:  # Otherwise the conversion has checked them.
            rounded = pa.array(
                [cell is not None and not _is_storable(cell) for cell in cells.to_pylist()]
            )
            rows.reject(
                batch,
                index,
                rounded,
                "would be rounded, because SQLite stores it as a float; use a TEXT column",
            )
        return [cell and _number(cell) for cell in cells.to_pylist()]
    if converts_numbers:
        # A plain integer of up to 18 digits reads back the same. Other numbers, such as 007, may
        # not.
        altered = pc.and_not(
            pc.match_substring_regex(cells, _NUMBER),
            pc.match_substring_regex(cells, r"^(?:0|-?[1-9]\d{0,17})$"),
        )
        rows.reject(
            batch,
            index,
            altered,
            f"would become a number, because SQLite takes {column.native_type} for a numeric type; use a TEXT column",
        )
    return list(cells.to_pylist())


def _is_storable(cell: str) -> bool:
    return number_text.is_int64(cell) or number_text.survives_as_float(cell, 64)


def _number(cell: str) -> int | float | str:
    """Parses a decimal in Python, because SQLite's own parser can miss the nearest float."""
    return (
        int(decimal.Decimal(cell))
        if number_text.is_int64(cell)
        else cell
        if cell == "NaN"
        else float(cell)
    )
