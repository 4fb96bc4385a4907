"""Loads a table of any database through SQLAlchemy.

This is the fallback for databases without a loader of their own. It uses only reflection and
portable statements with bound values. There is no staging table, so a merge is an UPDATE and a
conditional INSERT for each row. Two checks follow the writes and rely on the rollback: that all
rows match `copy.where`, and that the database's collation has not taken two different keys for one.
Without transactions, all cells are checked first, and `copy.where` is rejected.
"""

from __future__ import annotations

import collections
import dataclasses
from collections.abc import Iterable, Iterator
from typing import Any

from tutti._data import drivers, stop
from tutti._data.copy.conversion import with_decimal_digits
from tutti._data.copy.databases import generic_postgresql, postgresql
from tutti._data.copy.databases.postgresql_types import Type
from tutti._data.copy.databases.table import Table, integer_range
from tutti._data.copy.key_index import KeyIndex
from tutti._data.copy.rows import Batch, Column, Rows, quoted, text
from tutti._data.copy.values import python_values
from tutti._data.copy.where import Condition
from tutti._data.drivers.base import Database
from tutti._data.errors import DataError

_KEYS_IN_QUERY = 500
_INTEGER_BITS = {"TINYINT": 8, "SMALLINT": 16, "MEDIUMINT": 24, "INTEGER": 32}
# Elsewhere, as in SQLite and Oracle, INTEGER and REAL may have more bits.
_WITH_STANDARD_SIZES = frozenset(
    {
        "postgresql",
        "mysql",
        "mariadb",
        "mssql",
        "awsathena",
        "presto",
        "trino",
        "redshift",
        "databricks",
        "db2",
        "teradatasql",
    }
)


def portable_types() -> dict[str, Any]:
    """The SQLAlchemy type for each type of `Column`, except text and decimal, which need sizes."""
    sql = drivers.require("sqlalchemy", "sqlalchemy")
    return {
        "integer": sql.BigInteger(),
        "float": sql.Double(),
        "boolean": sql.Boolean(),
        "date": sql.Date(),
        "timestamp": sql.DateTime(),
        "timestamptz": sql.DateTime(timezone=True),
        "time": sql.Time(),
        "binary": sql.LargeBinary(),
    }


class GenericTable(Table):
    WATCHES_MERGE = False

    def __init__(self, database: Database, name: str) -> None:
        super().__init__(database, name)
        self._sql = drivers.require("sqlalchemy", "sqlalchemy")
        schema, _, self._table_name = name.rpartition(".")
        self._schema = schema or None
        # SQLAlchemy does not quote a name in lower case, so the database folds it.
        if database.native.dialect.requires_name_normalize:
            self.quoted_name = database.quote_name(
                ".".join(map(database.native.dialect.denormalize_name, name.split(".")))
            )
        self._can_lock = (
            generic_postgresql.is_postgresql(database) and database.capabilities.transactions
        )
        # In PostgreSQL, the types of the columns that contain intervals, by name.
        self._interval_types: dict[str, Type] = {}
        # In PostgreSQL, the columns whose values must be sent as strings without a type, so that
        # the server parses them: intervals, JSON, UUIDs and enums.
        self._parsed_columns: set[str] = set()

    def columns(self) -> list[Column] | None:
        # Loads that would create the same table take turns, so look again once the lock is held.
        if (columns := self._describe()) is None and self._can_lock:
            postgresql.lock_name(self.database, self.name)
            return self._describe()
        return columns

    def lock(self) -> None:
        if not self._can_lock:
            return
        query = f"SELECT relkind = 'f' FROM pg_class WHERE oid = to_regclass({self.database.placeholder(1)})"
        if self.database.one_row(query, [self.quoted_name])[0]:  # A foreign table cannot be locked.
            postgresql.lock_name(self.database, self.name)
        else:
            postgresql.lock_table(self.database, self.quoted_name)

    def _describe(self) -> list[Column] | None:
        sql = self._sql
        try:
            described = sql.inspect(self.database.native).get_columns(
                self._table_name, self._schema
            )
        except sql.exc.NoSuchTableError:
            return None
        if generic_postgresql.is_postgresql(self.database):
            self._interval_types = generic_postgresql.interval_columns(
                self.database, self.quoted_name
            )
            self._parsed_columns = {
                *self._interval_types,
                *(
                    entry["name"]
                    for entry in described
                    if isinstance(entry["type"], (sql.JSON, sql.Uuid, sql.Enum))
                ),
            }
        return [
            dataclasses.replace(
                self.column_of(entry["name"], entry["type"]),
                not_null=not entry["nullable"],
                is_generated="computed" in entry,
                has_default=entry.get("default") is not None
                or bool(entry.get("autoincrement") or entry.get("identity")),
            )
            for entry in described
        ]

    def column_of(self, name: str, native: Any) -> Column:
        sql = self._sql
        kinds = (
            (sql.Boolean, "boolean"),
            (sql.Integer, "integer"),
            (sql.Float, "float"),
            (sql.Numeric, "decimal"),
            (sql.DateTime, "timestamp"),
            (sql.Date, "date"),
            (sql.Time, "time"),
            (sql.LargeBinary, "binary"),
        )
        type_name = next((name for kind, name in kinds if isinstance(native, kind)), "text")
        size = type(native).__name__ if self.database.backend in _WITH_STANDARD_SIZES else ""
        by_type: dict[str, dict[str, Any]] = {
            "text": {"max_length": getattr(native, "length", None)},
            "float": {"float_bits": 32 if size == "REAL" else 64},
            "decimal": {name: getattr(native, name, None) for name in ("precision", "scale")},
        }
        limits = by_type.get(type_name, {})
        if type_name == "integer":
            limits = {
                "integer_range": integer_range(
                    _INTEGER_BITS.get(size, 64), signed=not getattr(native, "unsigned", False)
                )
            }
        if type_name in ("timestamp", "time"):
            limits = {"fraction_digits": getattr(native, "fsp", getattr(native, "precision", None))}
        if own := self._interval_types.get(name):
            limits = {"is_interval": own.name == "interval"}
        has_zone = type_name == "timestamp" and native.timezone
        return Column(
            name,
            "timestamptz" if has_zone else type_name,
            parses_json=isinstance(native, sql.JSON),
            **limits,
        )

    def dependent(self, *, including_itself: bool) -> str | None:
        if self.database.native.dialect.name == "sqlite":  # It enforces no foreign keys by default.
            return None
        try:
            tables = self._sql.inspect(self.database.native).get_multi_foreign_keys(self._schema)
        except NotImplementedError:  # The database has none.
            return None
        for (_, name), keys in tables.items():
            actions = {
                key.get("options", {}).get("ondelete", "").upper()
                for key in keys
                if key["referred_table"].lower() == self._table_name.lower()
            }
            if actions & {"CASCADE", "SET NULL", "SET DEFAULT"} and (
                including_itself or name.lower() != self._table_name.lower()
            ):
                return str(name)
        return None

    def prepare_new(self, rows: Rows) -> Rows:
        return with_decimal_digits(rows, 38, 37)

    def types(self) -> dict[str, Any]:
        return portable_types()

    def _table(self, columns: list[Column], key: list[int]) -> Any:
        """Returns a SQLAlchemy table to build statements with. Its columns have the keys c0, c1,
        ..., because their real names may not be valid names of bound parameters.
        """
        sql, types = self._sql, self.types()
        described = [
            sql.Column(
                column.name,
                sql.Numeric(column.precision, column.scale)
                if column.type == "decimal"
                else sql.types.NullType()
                if column.name in self._parsed_columns  # A string would be cast to VARCHAR.
                else types.get(
                    column.type, sql.Unicode(255) if index in key else sql.UnicodeText()
                ),
                primary_key=index in key,
                autoincrement=False,
                key=f"c{index}",
            )
            for index, column in enumerate(columns)
        ]
        return sql.Table(self._table_name, sql.MetaData(), *described, schema=self._schema)

    def create(self, columns: list[Column], key: list[int]) -> None:
        self._table(columns, key).create(self.database.native)

    def definition(self, column: Column, *, is_key: bool = False) -> str:
        return str(
            self._sql.schema.CreateColumn(self._table([column], []).c.c0).compile(
                self.database.native
            )
        )

    def _values(self, rows: Rows, batch: Batch, index: int) -> list[Any]:
        if own := self._interval_types.get(rows.columns[index].name):
            return list(postgresql.literals(text(rows, batch, index), own).to_pylist())
        return python_values(rows, batch, index)

    def _parts(self, rows: Rows) -> Iterator[list[dict[str, Any]]]:
        """Yields each batch as a list of records, with the keys of `_table`."""
        names = [f"c{index}" for index in range(len(rows.columns))]
        for batch in rows.batches():
            columns = [self._values(rows, batch, index) for index in range(len(names))]
            yield [dict(zip(names, values, strict=True)) for values in zip(*columns, strict=True)]

    def load(self, rows: Rows, quoted_name: str) -> None:
        insert = self._table(rows.columns, []).insert()
        for part in self._parts(rows):
            self.database.native.execute(insert, part)

    def write(self, rows: Rows, *, replaces: bool, key: list[int], where: Condition | None) -> None:
        """Writes without a staging table, whose syntax differs between databases. Checks that need
        one follow the writes instead.
        """
        if replaces:
            self.check_dependents(where)
        is_transactional = self.database.is_transactional(self.name)
        if where and not is_transactional:
            raise DataError(
                f"copy.where needs a transaction, and Tutti does not know that {self.database.capabilities.product} has them"
            )
        if key:
            # Building the index rejects two rows with the same key.
            KeyIndex(rows, key)
        # Reading all rows also checks all cells, before anything is written.
        count = sum(map(len, self._parts(rows))) if where or not is_transactional else 0
        if self.kept_keys:
            missing = self._missing_keys(self.kept_keys)
            self.deleted_count = missing.total()
            self.check_deletion(self.deleted_count)
        if not is_transactional:
            self.warn_of_permanent_change()
        if replaces:
            self.delete(where)
        if self.kept_keys:
            self._delete_keys(self.kept_keys.columns, missing)
        if key:
            self._merge(rows, key)
        elif rows.columns:
            self.load(rows, self.quoted_name)
        # All old rows that match `copy.where` were deleted, so any shortfall is new rows that do
        # not match.
        if where and (
            outside := count
            - self.database.one_row(
                f"SELECT count(*) FROM {self.quoted_name} WHERE {where.text}", where.values
            )[0]
        ):
            raise DataError(
                f"{outside:,} of the rows of {rows.name} do not match copy.where ({where.source})"
            )

    def _missing_keys(self, keys: Rows) -> collections.Counter[tuple[Any, ...]]:
        """Counts the rows of each stored key that is not among `keys`. The database looks up each
        key, so that its collation decides. All stored keys are held in memory.
        """
        sql, table, execute = self._sql, self._table(keys.columns, []), self.database.native.execute
        missing = collections.Counter(map(tuple, execute(table.select())))
        size = max(1, _KEYS_IN_QUERY // len(keys.columns))
        for part in self._parts(keys):
            for start in range(0, len(part), size):
                condition = sql.or_(
                    *(
                        sql.and_(*(table.c[name] == value for name, value in record.items()))
                        for record in part[start : start + size]
                    )
                )
                for row in execute(table.select().where(condition)):
                    del missing[tuple(row)]
        return missing

    def _delete_keys(self, columns: list[Column], keys: Iterable[tuple[Any, ...]]) -> None:
        table = self._table(columns, [])
        for row in keys:
            stop.check()
            same_key = (column == value for column, value in zip(table.c, row, strict=True))
            self.database.native.execute(table.delete().where(*same_key))

    def _merge(self, rows: Rows, key: list[int]) -> None:
        """Updates the row with each key, and then inserts the rows whose keys do not exist."""
        sql, table = self._sql, self._table(rows.columns, [])
        values = {
            column.key: sql.bindparam(f"v{column.key}", type_=column.type) for column in table.c
        }
        same_key = [table.c[f"c{index}"] == values[f"c{index}"] for index in key]
        insert = table.insert().from_select(
            list(table.c), sql.select(*values.values()).where(~sql.exists().where(*same_key))
        )
        # A database may forbid updating a key. Only a text key can be equal with another spelling,
        # which `_check_keys` relies on.
        kept = {f"c{index}" for index in key if rows.columns[index].type != "text"}
        changed = {name: value for name, value in values.items() if name not in kept}
        for part in self._parts(rows):
            records = [{f"v{name}": value for name, value in record.items()} for record in part]
            if changed:
                update = table.update().where(*same_key).values(changed)
                self.database.native.execute(update, records)
            self.database.native.execute(insert, records)
        if not self.database.capabilities.exact_keys and any(
            rows.columns[index].type == "text" for index in key
        ):
            self._check_keys(rows.select(key))

    def _check_keys(self, keys: Rows) -> None:
        """Fails if the table's collation has taken two different keys for equal, such as `a` and
        `A`.

        The second row has then overwritten the first, so the spelling of the first key is no longer
        in the table. Trailing spaces are ignored, because CHAR columns pad their values.
        """
        sql, table = self._sql, self._table(keys.columns, [])
        texts = [index for index, column in enumerate(keys.columns) if column.type == "text"]
        for batch, part in zip(keys.batches(), self._parts(keys), strict=True):
            for start in range(0, len(part), _KEYS_IN_QUERY):
                records = part[start : start + _KEYS_IN_QUERY]
                condition = sql.or_(
                    *(
                        sql.and_(*(table.c[name] == value for name, value in record.items()))
                        for record in records
                    )
                )
                stored = {
                    tuple(row[index].rstrip(" ") for index in texts)
                    for row in self.database.native.execute(table.select().where(condition))
                }
                for number, record in zip(batch.row_numbers[start:], records, strict=False):
                    if tuple(record[f"c{index}"].rstrip(" ") for index in texts) not in stored:
                        raise keys.cell_error(
                            number,
                            keys.columns[texts[0]].name,
                            f"the table {self.name} takes {quoted(record[f'c{texts[0]}'])} for the key of another row",
                        )
