"""Parses and validates the settings of a `Copy` step, which are the map `copy`.

`parse` returns an immutable `Settings`, with a `Location` for each side. Validation happens before
any data is read, and an option that would have no effect is an error, so that a misplaced setting
is not silently ignored. _OPTIONS lists the options of each side and format, and `_check_mode` the
combinations that make no sense. The format of a directory or a glob may be known only from its
files, so `with_format` checks those options later. A preview tolerates a missing or invalid target.
"""

from __future__ import annotations

import codecs
import contextlib
import dataclasses
import json
import os
import re
import zoneinfo
from typing import Any

from tutti._data import written_partitions
from tutti._data.copy import text_table
from tutti._data.errors import DataError

TYPES = (
    "text",
    "integer",
    "float",
    "decimal",
    "boolean",
    "date",
    "timestamp",
    "timestamptz",
    "time",
    "json",
    "binary",
)

_TYPE_ALIASES = {
    "string": "text",
    "varchar": "text",
    "int": "integer",
    "bigint": "integer",
    "double": "float",
    "numeric": "decimal",
    "bool": "boolean",
    "datetime": "timestamp",
}
_CHOICES = {
    "new_columns": ("fail", "add", "ignore"),
    "column_names": ("keep", "lower", "snake_case"),
}
_EXTENSIONS = {
    ".csv": "csv",
    ".tsv": "csv",
    ".txt": "csv",
    ".jsonl": "jsonl",
    ".ndjson": "jsonl",
    ".parquet": "parquet",
    ".xlsx": "xlsx",
}
_READ_ONLY_EXTENSIONS = {".json": "jsonl", ".xlsm": "xlsx"}
_CELL_OPTIONS = {"decimal", "date_format", "timezone", "null_values"}
_GRID_OPTIONS = _CELL_OPTIONS | {"header_row", "data_row", "footer_rows", "normalize"}
# The options that each side accepts, by the kind of its location or the format of its file.
_OPTIONS = {
    "from": {
        "table": _CELL_OPTIONS,
        "query": _CELL_OPTIONS | {"params", "references"},
        "parquet": _CELL_OPTIONS,
        "delta": _CELL_OPTIONS,
        "csv": _GRID_OPTIONS | {"delimiter", "encoding", "quote", "escape", "pad_rows", "exact"},
        "jsonl": _CELL_OPTIONS | {"encoding", "records"},
        "xlsx": _GRID_OPTIONS | {"sheet"},
        "spreadsheet": _GRID_OPTIONS | {"sheet"},
    },
    "to": {
        "table": {"partition_by"},
        "delta": {"partition_by"},
        "parquet": {"partition_by"},
        "csv": {"delimiter", "encoding", "decimal", "escape_formulas", "exact"},
        "jsonl": set(),
        "xlsx": {"sheet"},
        "spreadsheet": {"sheet"},
    },
}


@dataclasses.dataclass(frozen=True)
class Location:
    """`copy.from` or `copy.to`, as `side` says. Most fields are the options of the same name.

    Exactly one of `table`, `query`, `path` and `spreadsheet` is set.
    """

    side: str
    connection: str = ""
    table: str = ""
    query: str | list[str] = ""
    params: dict[str, Any] | None = None
    references: bool = False
    path: str = ""
    format: str = ""  # Empty for a source whose files decide it.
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
    # A marker is a string that stands for NULL. This has the markers of `copy.null_values` too.
    any_null_values: tuple[str, ...] = ()  # Including those of single columns.
    records: str = ""
    normalize: bool = True
    escape_formulas: bool = True
    quote: str = '"'  # Empty if fields are not quoted.
    escape: str = ""
    pad_rows: bool = False
    exact: bool = False
    partition_by: tuple[str, ...] = ()
    options: frozenset[str] = frozenset()  # The names of the options that the step sets.

    @property
    def connection_variable(self) -> str:
        """The environment variable through which the node passes this side's connection."""
        return f"TUTTI_CONNECTION_{self.side.upper()}"

    @property
    def is_table(self) -> bool:
        return bool(self.table) or self.format == "delta"

    @property
    def is_compressed(self) -> bool:
        return self.path.lower().endswith(".gz")


@dataclasses.dataclass(frozen=True)
class Cursor:
    """`copy.cursor`, which makes a load incremental (see `incremental`)."""

    column: str
    start: str = ""
    name: str = ""
    reset: bool = False
    lookback: str = ""


@dataclasses.dataclass(frozen=True)
class Settings:
    source: Location
    target: Location | None  # None in a preview without a valid one
    mode: str
    key: list[str]
    columns: dict[str, str]
    rename: dict[str, str]
    allow_empty: bool
    expect: Any  # None without a check.
    check: str
    severity: str
    preview: bool
    where: str
    params: dict[str, Any]
    cursor: Cursor | None
    new_columns: str  # Empty for the default of the target.
    column_names: str
    text_rows: int
    add_columns: dict[str, str]
    null_values: dict[str, tuple[str, ...]]
    newest: str
    delete_missing: bool | None  # None keeps such rows, with a warning.
    evolve: bool  # A push writes the default, true, into each step that loads a table.
    bulk: bool
    partitions: dict[str, str] | None  # The column of each parameter. None if it is not set.
    partition_timezone: str
    only_changed: bool
    # The entries of `add_columns` that have the values of params, and so are never functions.
    constant_columns: frozenset[str] = frozenset()
    target_error: str = ""  # Why a preview has no target, although `to` is set.


def parse(entries: dict[str, Any]) -> Settings:
    _check_expectation(entries)
    for name, choices in _CHOICES.items():
        if entries.get(name, choices[0]) not in choices:
            raise DataError(f"copy.{name} must be one of {', '.join(choices)}")
    settings = Settings(
        source=_location("from", entries["from"]),
        target=None,
        mode=entries.get("mode", "replace"),
        key=list(entries.get("key", [])),
        columns={name: _type(name, text) for name, text in _map(entries, "columns").items()},
        rename=_map(entries, "rename"),
        allow_empty=entries.get("allow_empty", False),
        expect=entries.get("expect"),
        check=entries.get("check", ""),
        severity=entries.get("severity", "error"),
        preview=entries.get("preview", False),
        where=entries.get("where", ""),
        params=entries.get("params", {}),
        cursor=Cursor(**entries["cursor"]) if "cursor" in entries else None,
        new_columns=entries.get("new_columns", ""),
        column_names=entries.get("column_names", "keep"),
        text_rows=entries.get("text_rows", 0),
        add_columns=_map(entries, "add_columns"),
        constant_columns=frozenset(json.loads(os.environ.get("TUTTI_COPY_CONSTANTS", "[]"))),
        newest=entries.get("newest", ""),
        delete_missing=entries.get("delete_missing"),
        evolve=entries.get("evolve", False),
        bulk=entries.get("bulk", True),
        partitions=_map(entries, "partitions") if "partitions" in entries else None,
        partition_timezone=entries.get("partition_timezone", ""),
        only_changed=entries.get("only_changed", False),
        null_values={
            name: _markers(name, values) for name, values in entries.get("null_values", {}).items()
        },
    )
    markers = (
        *settings.source.null_values,
        *(marker for values in settings.null_values.values() for marker in values),
    )
    source = dataclasses.replace(settings.source, any_null_values=markers)
    settings = dataclasses.replace(settings, source=source)
    if not 1 <= entries.get("text_rows", 1) <= text_table.ROWS_MAX:
        raise DataError(f"copy.text_rows must be between 1 and {text_table.ROWS_MAX}")
    try:
        return _with_target(settings, entries)
    except DataError as error:
        if not settings.preview or settings.cursor:
            raise
        return dataclasses.replace(settings, target_error=str(error) if "to" in entries else "")


def _check_expectation(entries: dict[str, Any]) -> None:
    for name in ("check", "severity"):
        if name in entries and "expect" not in entries:
            raise DataError(f"copy.{name} requires copy.expect")
    if "check" in entries and not entries["check"].strip():
        raise DataError("copy.check must not be empty")
    if "check" not in entries and not isinstance(entries.get("expect", {}), dict):
        raise DataError(
            "without a query in copy.check, copy.expect must be bounds of the number of rows, such as {min: 100}"
        )


def _with_target(settings: Settings, entries: dict[str, Any]) -> Settings:
    if "to" not in entries:
        raise DataError("copy.to is required")
    target = _location("to", entries["to"])
    if "mode" not in entries and (target.is_table or not target.path):
        raise DataError("copy.mode is required for a table or sheet: replace, append or merge")
    if "where" in entries and not settings.where.strip():
        raise DataError("copy.where must not be empty")
    _check_mode(settings, target)
    _check_partitions(settings, target, entries)
    return dataclasses.replace(settings, target=target)


def _check_partitions(settings: Settings, target: Location, entries: dict[str, Any]) -> None:
    for name in ("partitions", "only_changed"):
        if name in entries and not target.is_table:
            raise DataError(f"copy.{name} requires a table as the target")
    written_partitions.check_names(list(settings.partitions or ()), "copy.partitions")
    if settings.partition_timezone and not settings.partitions:
        raise DataError("copy.partition_timezone requires copy.partitions")
    if settings.only_changed and settings.where and settings.partitions is None:
        raise DataError(
            "copy.only_changed with copy.where requires copy.partitions, such as {day: COLUMN}, "
            "or {} to announce the table as a whole"
        )
    _check_zone("copy.partition_timezone", settings.partition_timezone)


def _check_zone(setting: str, name: str) -> None:
    try:
        if name:
            zoneinfo.ZoneInfo(name)
    except (zoneinfo.ZoneInfoNotFoundError, ValueError, OSError):
        raise DataError(
            f'{setting} "{name}" is unknown; use a name such as UTC or Europe/Berlin'
        ) from None


def _check_mode(settings: Settings, target: Location) -> None:
    mode = settings.mode
    replaces_file = mode == "replace" and not target.is_table and not settings.where
    for is_wrong, message in (
        (
            mode == "merge" and not settings.key,
            "mode merge requires copy.key, the columns that identify a row",
        ),
        (mode != "merge" and settings.key, "copy.key applies only to mode merge"),
        (
            mode == "merge" and target.partition_by and not target.is_table,
            "mode merge does not apply to to.partition_by; replace partitions with copy.where",
        ),
        (mode != "merge" and settings.newest, "copy.newest applies only to mode merge"),
        (
            settings.delete_missing is not None and (mode != "merge" or not target.is_table),
            "copy.delete_missing requires a table as the target, and mode merge",
        ),
        (
            mode != "merge" and settings.cursor and settings.cursor.lookback,
            "copy.cursor.lookback copies rows again, so it requires mode merge",
        ),
        (
            settings.evolve and not target.is_table,
            "copy.evolve requires a table as the target; use copy.new_columns",
        ),
        (
            not settings.bulk and not target.table,
            "copy.bulk requires a table of a warehouse as the target",
        ),
        (settings.where and mode != "replace", "copy.where applies only to mode replace"),
        (
            settings.where and not target.is_table and not target.partition_by,
            "copy.where requires a table, or a directory with to.partition_by",
        ),
        (
            settings.params and not (settings.where or settings.source.query or settings.check),
            "copy.params applies only to copy.where, copy.check and copy.from.query",
        ),
        (
            settings.cursor and (mode == "replace" or not target.is_table),
            "copy.cursor requires a table as the target, and mode append or merge",
        ),
        (
            settings.new_columns in ("fail", "ignore") and replaces_file,
            "copy.new_columns does not apply to replacing a file or sheet, which then has the columns of the source",
        ),
        (
            settings.new_columns == "add" and target.spreadsheet and not replaces_file,
            "copy.new_columns cannot add columns to a Google sheet; add them to its header, or use ignore",
        ),
    ):
        if is_wrong:
            raise DataError(message)


def _map(entries: dict[str, Any], name: str) -> dict[str, str]:
    values = {key: str(value).strip() for key, value in entries.get(name, {}).items()}
    for key, value in values.items():
        if not value:
            raise DataError(f'copy.{name} has no value for "{key}"')
    return values


def _markers(column: str, values: Any) -> tuple[str, ...]:
    """Returns the strings that mean NULL in one column. A stored definition has the list as JSON
    text.
    """
    with contextlib.suppress(ValueError):
        values = (
            json.loads(values) if isinstance(values, str) and values.startswith("[") else values
        )
    values = values if isinstance(values, list) else [values]
    if any(type(value) not in (str, int, float) for value in values):
        raise DataError(
            f'copy.null_values must have a list of strings for "{column}", such as [NA, "-"]'
        )
    return tuple(map(str, values))


def _type(column: str, text: str) -> str:
    if match := re.fullmatch(r"(?:decimal|numeric) *\( *(\d+) *(?:, *(\d+) *)?\)", text.lower()):
        precision, scale = int(match[1]), int(match[2] or 0)
        if not 1 <= precision <= 76 or scale > precision:
            raise DataError(
                f'copy.columns has "{text}" for "{column}", but the precision must be 1 to 76, and at least the scale'
            )
        return f"decimal({precision},{scale})"
    if re.fullmatch(r"\w+ *\( *\d+", text):
        raise DataError(
            f'copy.columns has the incomplete type "{text}" for "{column}"; between braces in YAML, put "decimal(12,2)" in quotes'
        )
    name = _TYPE_ALIASES.get(text.lower(), text.lower())
    if name not in (*TYPES, "skip"):
        raise DataError(
            f'copy.columns has the unknown type "{text}" for "{column}"; use {", ".join(TYPES)} or skip. New names go in copy.rename'
        )
    return name


def _location(side: str, entries: dict[str, Any]) -> Location:
    places = [name for name in ("table", "query", "path", "spreadsheet") if entries.get(name)]
    if len(places) != 1:
        raise DataError(
            f"copy.{side} needs exactly one of table, {'query, ' if side == 'from' else ''}path and spreadsheet"
        )
    entries = {name: value for name, value in entries.items() if name != "references" or value}
    kind = places[0]
    if kind != "path" and not entries.get("connection"):
        raise DataError(f"copy.{side}.connection is required for a {kind}")
    # Record what the user has set before defaults are added, so that `_check_options` can reject
    # the options that do not apply.
    options = frozenset(
        entries.keys() - {"connection", kind} - ({"format"} if kind == "path" else set())
    )
    if "delimiter" in entries:
        entries["delimiter"] = {"tab": "\t", "\\t": "\t"}.get(
            entries["delimiter"], entries["delimiter"]
        )
    if entries.get("quote") == "none":
        entries["quote"] = ""
    if entries.get("exact"):
        for name in ("normalize", "escape_formulas"):
            if entries.get(name):
                raise DataError(f"copy.{side}.{name} contradicts copy.{side}.exact")
        entries = {"header_row": 1, "footer_rows": 0} | entries if side == "from" else entries
        entries |= {"normalize": False, "escape_formulas": False}
    for name in ("null_values", "partition_by"):
        entries[name] = tuple(entries.get(name, ()))
    location = Location(side, options=options, **entries)
    if kind != "path":
        _check_options(location, kind, f"a {kind}")
    elif (
        found := location.format
        or ("parquet" if location.partition_by else "")
        or format_of(side, location.path, required=side == "to")
    ):
        location = with_format(location, found)
    _check_values(location)
    return location


def with_format(location: Location, name: str) -> Location:
    _check_options(location, name, f"the format {name}")
    return dataclasses.replace(location, format=name)


def _check_options(location: Location, kind: str, description: str) -> None:
    if unused := sorted(location.options - _OPTIONS[location.side][kind]):
        raise DataError(f"copy.{location.side}.{unused[0]} does not apply to {description}")


def format_of(side: str, path: str, *, required: bool = True) -> str:
    extension = os.path.splitext(path.lower().removesuffix(".gz"))[1]
    if found := (_EXTENSIONS | (_READ_ONLY_EXTENSIONS if side == "from" else {})).get(extension):
        return found
    if extension in (".xls", ".xlsb", ".ods", ".numbers"):
        raise DataError(f"{path}: the format {extension} is not supported; use .xlsx or .csv")
    if required:
        raise DataError(
            f"the extension of {path} names no format; set copy.{side}.format to csv, jsonl, parquet or xlsx"
        )
    return ""


def _check_values(location: Location) -> None:
    prefix = f"copy.{location.side}"
    if location.delimiter and (
        len(location.delimiter) != 1
        or not location.delimiter.isascii()
        or location.delimiter in '"\r\n\0'
    ):
        raise DataError(
            f'{prefix}.delimiter must be one ASCII character other than a quote, or "tab"'
        )
    for name in ("quote", "escape"):
        character = getattr(location, name)
        if character and (
            not re.fullmatch(r"[!-~]", character)
            or character.isalnum()
            or character == location.delimiter
        ):
            raise DataError(
                f"{prefix}.{name} must be one ASCII punctuation character other than the delimiter"
                + ', or "none"' * (name == "quote")
            )
    if "partition_by" in location.options and not location.partition_by:
        raise DataError(f"{prefix}.partition_by must name a column")
    if location.is_compressed and location.side == "to" and location.format not in ("csv", "jsonl"):
        raise DataError(
            f"{prefix}.path ends with .gz, but the format {location.format} is already compressed"
        )
    try:
        "".encode(codecs.lookup(location.encoding or "utf-8").name)
    except LookupError:
        raise DataError(
            f'{prefix}.encoding "{location.encoding}" is unknown; use a name such as utf-8, windows-1252 or shift_jis'
        ) from None
    _check_zone(f"{prefix}.timezone", location.timezone)
    for name in ("header_row", "data_row", "footer_rows"):
        if not 0 <= (getattr(location, name) or 0) <= 1000:
            raise DataError(f"{prefix}.{name} must be between 0 and 1000")
    if location.data_row is not None and location.data_row <= (location.header_row or 0):
        raise DataError(f"{prefix}.data_row must be below the header")
