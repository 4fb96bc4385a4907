"""What loading a table has in common in all databases."""

from __future__ import annotations

import abc
from typing import ClassVar

from tutti._data.copy.key_index import KeyIndex
from tutti._data.copy.rows import Column, Rows
from tutti._data.drivers.base import Database

STAGING = "tutti_copy_staging"


def integer_range(bits: int, *, signed: bool = True) -> tuple[int, int]:
    return (-2**(bits - 1), 2**(bits - 1) - 1) if signed else (0, min(2**bits, 2**63) - 1)


class Table(abc.ABC):
    """All methods run in the step's transaction."""

    TYPES: ClassVar[dict[str, str]] = {}
    INSERT_OPTIONS = ""

    def __init__(self, database: Database, name: str) -> None:
        self.database = database
        self.name = name
        self.quoted_name = database.quote_name(name)

    @abc.abstractmethod
    def columns(self) -> list[Column] | None:
        """None if the table does not exist."""

    @abc.abstractmethod
    def load(self, rows: Rows, quoted_name: str) -> None:
        """Inserts the rows into this table or into the staging table."""

    def lock(self) -> None:  # noqa: B027
        """Keeps other writers out until the commit."""

    def prepare_new(self, rows: Rows) -> Rows:
        return rows

    def column_list(self, columns: list[Column]) -> str:
        return ", ".join(self.database.quote_identifier(column.name) for column in columns)

    def type_of(self, column: Column) -> str:
        return self.TYPES[column.type]

    def create(self, columns: list[Column], key: list[int]) -> None:
        parts = [f"{self.database.quote_identifier(column.name)} {self.type_of(column)}" for column in columns]
        if key:
            parts.append(f"PRIMARY KEY ({self.column_list([columns[index] for index in key])})")
        self.database.execute(f"CREATE TABLE {self.quoted_name} ({', '.join(parts)})")

    def clear(self) -> None:
        # Unlike TRUNCATE, this lets readers see the old rows until the commit.
        self.database.execute(f"DELETE FROM {self.quoted_name}")

    def prepare_staging(self, keys: str) -> None:  # noqa: B027
        """Called when the staging table is full."""

    def merge(self, rows: Rows, key: list[int]) -> None:
        """Needs no unique index on the key."""
        execute = self.database.execute
        names = [self.database.quote_identifier(column.name) for column in rows.columns]
        listed, keys = ", ".join(names), ", ".join(names[index] for index in key)
        execute(f"CREATE TEMPORARY TABLE {STAGING} AS SELECT {listed} FROM {self.quoted_name} WHERE 1 = 0")
        self.load(rows, STAGING)
        self.prepare_staging(keys)
        if list(execute(f"SELECT 1 FROM {STAGING} GROUP BY {keys} HAVING count(*) > 1 LIMIT 1").rows):
            KeyIndex(rows, key)  # Fails with the numbers of the rows.
            raise self.database.connection.error(f"{rows.name} has several rows whose keys are equal in the table {self.name}")
        same_key = " AND ".join(f"t.{names[index]} = s.{names[index]}" for index in key)
        if assignments := ", ".join(f"{name} = s.{name}" for index, name in enumerate(names) if index not in key):
            execute(f"UPDATE {self.quoted_name} AS t SET {assignments} FROM {STAGING} AS s WHERE {same_key}")
        selected = ", ".join(f"s.{name}" for name in names)
        execute(f"INSERT INTO {self.quoted_name} ({listed}) {self.INSERT_OPTIONS} SELECT {selected} FROM {STAGING} AS s "
                f"LEFT JOIN {self.quoted_name} AS t ON {same_key} WHERE t.{names[key[0]]} IS NULL")
        execute(f"DROP TABLE {STAGING}")
