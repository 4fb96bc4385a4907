"""The map `copy`, checked. An option that would have no effect is an error."""

from __future__ import annotations

import codecs
import dataclasses
import os
import zoneinfo
from typing import Any

from tutti._data.errors import DataError

TYPES = ("text", "integer", "float", "decimal", "boolean", "date", "timestamp", "timestamptz", "time", "json", "binary")

_TYPE_ALIASES = {"string": "text", "varchar": "text", "int": "integer", "bigint": "integer", "double": "float", "numeric": "decimal",
                 "bool": "boolean", "datetime": "timestamp"}
_EXTENSIONS = {".csv": "csv", ".tsv": "csv", ".txt": "csv", ".jsonl": "jsonl", ".ndjson": "jsonl", ".parquet": "parquet", ".xlsx": "xlsx"}
_READ_ONLY_EXTENSIONS = {".json": "jsonl", ".xlsm": "xlsx"}
_CELL_OPTIONS = {"decimal", "date_format", "timezone", "null_values"}
_GRID_OPTIONS = _CELL_OPTIONS | {"header_row", "data_row", "footer_rows", "normalize"}
_OPTIONS = {
    "from": {"table": _CELL_OPTIONS, "query": _CELL_OPTIONS | {"params", "references"}, "parquet": _CELL_OPTIONS,
             "csv": _GRID_OPTIONS | {"delimiter", "encoding"}, "jsonl": _CELL_OPTIONS | {"encoding"}, "xlsx": _GRID_OPTIONS | {"sheet"},
             "spreadsheet": _GRID_OPTIONS | {"sheet"}},
    "to": {"table": set(), "parquet": set(), "csv": {"delimiter", "encoding", "decimal", "escape_formulas"}, "jsonl": set(), "xlsx": {"sheet"},
           "spreadsheet": {"sheet"}},
}


@dataclasses.dataclass(frozen=True)
class Location:
    """`copy.from` or `copy.to`."""

    side: str
    connection: str = ""
    table: str = ""
    query: str | list[str] = ""
    params: dict[str, Any] | None = None
    references: bool = False
    path: str = ""
    format: str = ""
    spreadsheet: str = ""
    sheet: str = ""
    delimiter: str = ""
    encoding: str = ""
    decimal: str = ""
    date_format: str = ""
    timezone: str = ""
    header_row: int | None = None
    data_row: int | None = None
    footer_rows: int | None = None
    null_values: tuple[str, ...] = ()
    normalize: bool = True
    escape_formulas: bool = True

    @property
    def connection_variable(self) -> str:
        return f"TUTTI_CONNECTION_{self.side.upper()}"

    @property
    def is_compressed(self) -> bool:
        return self.path.lower().endswith(".gz")


@dataclasses.dataclass(frozen=True)
class Settings:
    source: Location
    target: Location | None  # None in a preview
    mode: str
    key: list[str]
    columns: dict[str, str]
    rename: dict[str, str]
    allow_empty: bool


def parse(entries: dict[str, Any]) -> Settings:
    source = _location("from", entries["from"])
    columns = {name: _type(name, text) for name, text in _map(entries, "columns").items()}
    settings = Settings(source, None, entries.get("mode", "replace"), list(entries.get("key", [])), columns, _map(entries, "rename"),
                        entries.get("allow_empty", False))
    if entries.get("preview"):
        return settings
    if "to" not in entries:
        raise DataError("copy.to is required")
    target = _location("to", entries["to"])
    if "mode" not in entries and not target.path:
        raise DataError("copy.mode is required for a table or sheet: replace, append or merge")
    if settings.mode == "merge" and not settings.key:
        raise DataError("mode merge requires copy.key, the columns that identify a row")
    if settings.mode != "merge" and settings.key:
        raise DataError("copy.key applies only to mode merge")
    return dataclasses.replace(settings, target=target)


def _map(entries: dict[str, Any], name: str) -> dict[str, str]:
    values = {key: str(value).strip() for key, value in entries.get(name, {}).items()}
    for key, value in values.items():
        if not value:
            raise DataError(f'copy.{name} has no value for "{key}"')
    return values


def _type(column: str, text: str) -> str:
    name = _TYPE_ALIASES.get(text.lower(), text.lower())
    if name not in (*TYPES, "skip"):
        raise DataError(f'copy.columns has the unknown type "{text}" for "{column}"; use {", ".join(TYPES)} or skip. New names go in copy.rename')
    return name


def _location(side: str, entries: dict[str, Any]) -> Location:
    places = [name for name in ("table", "query", "path", "spreadsheet") if entries.get(name)]
    if len(places) != 1:
        raise DataError(f"copy.{side} needs exactly one of table, {'query, ' if side == 'from' else ''}path and spreadsheet")
    entries = {name: value for name, value in entries.items() if name != "references" or value}
    kind = places[0]
    allowed = {"connection", kind}
    if kind == "path":
        kind = entries["format"] = entries.get("format") or _format_of(side, entries["path"])
        allowed.add("format")
    elif not entries.get("connection"):
        raise DataError(f"copy.{side}.connection is required for a {kind}")
    if unused := sorted(entries.keys() - allowed - _OPTIONS[side][kind]):
        raise DataError(f"copy.{side}.{unused[0]} does not apply to {f'the format {kind}' if 'format' in allowed else f'a {kind}'}")
    if "delimiter" in entries:
        entries["delimiter"] = {"tab": "\t", "\\t": "\t"}.get(entries["delimiter"], entries["delimiter"])
    entries["null_values"] = tuple(entries.get("null_values", ()))
    location = Location(side, **entries)
    _check_values(location)
    return location


def _format_of(side: str, path: str) -> str:
    extension = os.path.splitext(path.lower().removesuffix(".gz"))[1]
    if found := (_EXTENSIONS | (_READ_ONLY_EXTENSIONS if side == "from" else {})).get(extension):
        return found
    if extension in (".xls", ".xlsb", ".ods", ".numbers"):
        raise DataError(f"{path}: the format {extension} is not supported; use .xlsx or .csv")
    raise DataError(f"the extension of {path} names no format; set copy.{side}.format to csv, jsonl, parquet or xlsx")


def _check_values(location: Location) -> None:
    prefix = f"copy.{location.side}"
    if location.delimiter and (len(location.delimiter) != 1 or not location.delimiter.isascii() or location.delimiter in '"\r\n\0'):
        raise DataError(f'{prefix}.delimiter must be one ASCII character other than a quote, or "tab"')
    if location.is_compressed and location.side == "to" and location.format not in ("csv", "jsonl"):
        raise DataError(f"{prefix}.path ends with .gz, but the format {location.format} is already compressed")
    try:
        "".encode(codecs.lookup(location.encoding or "utf-8").name)
    except LookupError:
        raise DataError(f'{prefix}.encoding "{location.encoding}" is unknown; use a name such as utf-8, windows-1252 or shift_jis') from None
    try:
        if location.timezone:
            zoneinfo.ZoneInfo(location.timezone)
    except (zoneinfo.ZoneInfoNotFoundError, ValueError, OSError):
        raise DataError(f'{prefix}.timezone "{location.timezone}" is unknown; use a name such as UTC or Europe/Berlin') from None
    for name in ("header_row", "data_row", "footer_rows"):
        if not 0 <= (getattr(location, name) or 0) <= 1000:
            raise DataError(f"{prefix}.{name} must be between 0 and 1000")
    if location.data_row is not None and location.data_row <= (location.header_row or 0):
        raise DataError(f"{prefix}.data_row must be below the header")
