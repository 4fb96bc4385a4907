"""A table of Snowflake. It changes in the step's transaction, and the staging table ends with the session."""

from __future__ import annotations

import dataclasses
from typing import ClassVar

import pyarrow.compute as pc

from tutti._data.copy.rows import Array, Batch, Column, Rows
from tutti._data.copy.warehouses import uploads
from tutti._data.copy.warehouses.staged import Change, StagedTable
from tutti._data.drivers.base import Database
from tutti._data.results import Row

_NOT_FOUND = (2003, 2043)


class SnowflakeTable(StagedTable):
    TYPES: ClassVar = {"text": "VARCHAR", "integer": "BIGINT", "float": "DOUBLE", "boolean": "BOOLEAN", "date": "DATE",
                       "timestamp": "TIMESTAMP_NTZ", "timestamptz": "TIMESTAMP_TZ", "time": "TIME", "binary": "BINARY"}
    SYNONYMS: ClassVar = {"float": "double", "real": "double", "timestamp_tz": "timestamptz", "timestamp_ltz": "timestamptz", "variant": "json",
                          "object": "json", "array": "json"}
    PARSERS: ClassVar = {"binary": "TO_BINARY({}, 'HEX')", "json": "PARSE_JSON({})"}
    RETYPES = True

    def __init__(self, database: Database, name: str) -> None:
        """A name in lower case means the one without quotes, unless only the quoted one exists."""
        super().__init__(database, name)
        folded = ".".join(map(self._folded, name.split(".")))
        if folded != name and not self._describe(folded):
            folded = name if self._describe(name) else folded
        super().__init__(database, folded)

    def _folded(self, name: str) -> str:
        return str(self.database.native.dialect.denormalize_name(name))

    def _if_found(self, statement: str) -> list[Row] | None:
        try:
            return self.database.all_rows(statement)
        except Exception as error:
            if getattr(getattr(error, "orig", None), "errno", None) not in _NOT_FOUND:
                raise
        return None

    def _describe(self, name: str) -> list[Row]:
        return self._if_found(f"DESCRIBE TABLE {self.database.quote_name(name)}") or []

    def columns(self) -> list[Column] | None:
        return [self.column_of(name, native, comment, not_null=nullable == "N", has_default=default is not None, is_generated=kind == "VIRTUAL")
                for name, native, kind, nullable, default, _, _, _, _, comment, *_ in self._describe(self.name)] or None

    def has_schema(self) -> bool:
        catalog, _, schema = self.schema.rpartition(".")
        view = self.database.quote_name(f"{catalog}.INFORMATION_SCHEMA.SCHEMATA".removeprefix("."))
        return bool(self.database.all_rows(f"SELECT 1 FROM {view} WHERE schema_name = {self.database.placeholder(1)}", [schema]))

    def definition(self, column: Column, *, is_key: bool = False) -> str:
        return super().definition(dataclasses.replace(column, name=self._folded(column.name)))

    def staged_text(self, rows: Rows, batch: Batch, index: int) -> Array:
        cells = super().staged_text(rows, batch, index)
        return pc.replace_substring(cells, "Infinity", "inf") if rows.columns[index].type == "float" else cells

    def create_staging_table(self, staging: str, definitions: str) -> None:
        self.database.all_rows(f"CREATE TEMPORARY TABLE {staging} ({definitions})")

    def load(self, rows: Rows, quoted_name: str) -> None:
        self.database.all_rows(f"CREATE TEMPORARY STAGE {quoted_name}")
        for path in uploads.parquet_files(rows):
            escaped = path.replace("\\", "\\\\").replace("'", "\\'")
            self.database.all_rows(f"PUT 'file://{escaped}' @{quoted_name} AUTO_COMPRESS = FALSE")
        self.database.all_rows(f"COPY INTO {quoted_name} FROM @{quoted_name} FILE_FORMAT = (TYPE = PARQUET NULL_IF = ()) "
                               "MATCH_BY_COLUMN_NAME = CASE_INSENSITIVE")

    def replace(self, change: Change) -> None:
        self.delete(change.where)
        self.database.all_rows(self.insert_statement(change))
