"""The form in which data passes from a source to a target: batches of Arrow string arrays.

A column with a type holds canonical text: `-1234.5`, `true`, ISO 8601, JSON, or `\\x` and hexadecimal digits. Text loses no digits, and
most files and databases exchange it anyway. A column without a type holds the cells as the source wrote them."""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import decimal
import itertools
import json
import math
import pickle
import re
import tempfile
import unicodedata
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, TypeAlias

import pyarrow as pa
import pyarrow.compute as pc

from tutti._data import stop
from tutti._data.copy.settings import Location
from tutti._data.errors import DataError

Array: TypeAlias = Any  # An Arrow array.

# Some sources have a type for each cell instead of each column. Their cells that are not text are canonical, and start with this noncharacter.
TYPED = "\ufdd0"
CELLS = "cells"  # The type of a column whose cells keep their own types, when a JSON or Excel file is rewritten.
BATCH_BYTES = 1 << 20
COLUMNS_MAX = 20_000

_ARROW_TYPES = {"integer": pa.int64(), "float": pa.float64(), "boolean": pa.bool_(), "date": pa.date32(), "timestamp": pa.timestamp("us"),
                "timestamptz": pa.timestamp("us", "UTC")}


@dataclasses.dataclass(frozen=True)
class Column:
    name: str
    type: str = ""
    # What a target demands of the values.
    not_null: bool = False
    has_default: bool = False
    max_length: int | None = None
    integer_range: tuple[int, int] | None = None
    precision: int | None = None
    scale: int | None = None
    arrow_type: Any = None  # The exact type in a Parquet file.


@dataclasses.dataclass
class Batch:
    arrays: list[Array]
    row_numbers: Sequence[int]  # As the user sees them in the source.

    def __len__(self) -> int:
        return len(self.row_numbers)

    def slice(self, start: int, end: int) -> Batch:
        return Batch([array[start:end] for array in self.arrays], self.row_numbers[start:end])

    def filter(self, mask: Array) -> Batch:
        return Batch([array.filter(mask) for array in self.arrays], list(itertools.compress(self.row_numbers, mask.to_pylist())))


Batches = Callable[[], Iterator[Batch]]  # Each call starts at the first row.


@dataclasses.dataclass(frozen=True)
class Rows:
    name: str  # Of the source, for messages.
    location: Location
    columns: list[Column]
    batches: Batches
    has_typed_cells: bool = False
    is_grid: bool = False  # CSV or a sheet, in which an empty cell is NULL and people leave stray spaces.
    prefers_decimal_point: bool = True  # Whether 1.234 is a fraction unless the column shows otherwise.
    row_word: str = "row"
    header_row: int = 0  # In a grid.
    positions: Sequence[int] = ()  # Of the columns in a grid.
    declared_types: Sequence[str] = ()  # From `copy.columns`; empty for a column that it does not name.

    def cell_error(self, row_number: int, column: str, problem: str) -> DataError:
        return DataError(f'{self.name}, {self.row_word} {row_number}, column "{column}": {problem}')


def quoted(text: str) -> str:
    """A cell for a message."""
    text = text.removeprefix(TYPED)
    return json.dumps(text if len(text) <= 60 else text[:57] + "...", ensure_ascii=False)


def fold(name: str) -> str:
    """Names that differ only in letter case, spaces, hyphens or underscores are the same name."""
    return re.sub(r"[\s_-]+", "", unicodedata.normalize("NFKC", name).casefold())


def find_name(name: str, names: Sequence[str]) -> int | None:
    if name in names:
        return names.index(name)
    matches = [index for index, other in enumerate(names) if fold(other) == fold(name)]
    if len(matches) > 1:
        raise DataError(f'the name "{name}" matches both "{names[matches[0]]}" and "{names[matches[1]]}"; use the exact spelling')
    return matches[0] if matches else None


def strings(values: Iterable[str | None]) -> Array:
    return pa.array(values, pa.string())


def data_bytes(array: Array) -> bytes:
    """All values of a string array, concatenated. Searching this is much faster than searching each value."""
    if not len(array) or array.buffers()[2] is None:
        return b""
    offsets = memoryview(array.buffers()[1]).cast("B")[:4 * (array.offset + len(array) + 1)].cast("i")
    return bytes(array.buffers()[2][offsets[array.offset]:offsets[-1]].to_pybytes())


def first_true(mask: Array) -> int | None:
    return int(pc.index(mask, True).as_py()) if pc.any(mask).as_py() else None


def cell_of(value: object) -> str | None:
    """A Python value as a cell of a source with typed cells."""
    if value is None or type(value) is str:
        return value
    return TYPED + canonical_text(value)


def canonical_text(value: object) -> str:
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, decimal.Decimal):
        return format(value, "f")
    if isinstance(value, bytes | bytearray | memoryview):
        return "\\x" + value.hex()
    if isinstance(value, dict | list | tuple):
        return json.dumps(value, ensure_ascii=False, default=canonical_text)
    return str(value)


def batches_of(records: Iterable[tuple[int, Sequence[str | None]]]) -> Iterator[Batch]:
    """Groups numbered rows of cells. Short rows are padded with NULL."""
    numbers: list[int] = []
    pending: list[Sequence[str | None]] = []
    size = 0
    for number, cells in records:
        numbers.append(number)
        pending.append(cells)
        size += 8 * len(cells) + 8 + sum(map(len, filter(None, cells)))
        if size >= BATCH_BYTES:
            yield Batch([strings(column) for column in itertools.zip_longest(*pending)], numbers)
            stop.check()
            numbers, pending, size = [], [], 0
    if pending:
        yield Batch([strings(column) for column in itertools.zip_longest(*pending)], numbers)


def records_of(batches: Iterable[Batch]) -> Iterator[tuple[int, tuple[str | None, ...]]]:
    for batch in batches:
        yield from zip(batch.row_numbers, zip(*(array.to_pylist() for array in batch.arrays), strict=True), strict=False)


def padded(batch: Batch, width: int) -> Batch:
    return Batch(batch.arrays + [pa.nulls(len(batch), pa.string())] * (width - len(batch.arrays)), batch.row_numbers)


def limited(batches: Iterable[Batch], limit: int | None) -> Iterator[Batch]:
    for batch in batches:
        if limit is not None and len(batch) >= limit:
            yield batch.slice(0, limit)
            return
        limit = None if limit is None else limit - len(batch)
        yield batch


def spool(batches: Iterable[Batch]) -> Batches:
    """Reads a source once, into a temporary file that can be read repeatedly."""
    file = tempfile.TemporaryFile()  # noqa: SIM115 - It lives as long as the function that is returned.
    offsets = []
    for batch in batches:
        offsets.append(file.tell())
        pickle.dump(batch, file)

    def replay() -> Iterator[Batch]:
        for offset in offsets:
            file.seek(offset)
            yield pickle.load(file)

    return replay


def arrow_type_of(column: Column) -> Any:
    return _ARROW_TYPES.get(column.type, pa.string())


def cast(rows: Rows, batch: Batch, index: int, arrow_type: Any) -> Array:
    """A column of a batch in an Arrow type. It fails for values that only some databases have, such as the date `infinity`."""
    array = batch.arrays[index]
    try:
        return array.cast(arrow_type)
    except pa.ArrowInvalid:
        for position, number in enumerate(batch.row_numbers):
            try:
                array[position:position + 1].cast(arrow_type)
            except pa.ArrowInvalid:
                problem = f"the target cannot store {quoted(array[position].as_py())} as {arrow_type}; set the type text in copy.columns"
                raise rows.cell_error(number, rows.columns[index].name, problem) from None
        raise


def python_values(rows: Rows, batch: Batch, index: int) -> list[Any]:
    """A column of a batch as Python objects. JSON stays text."""
    column = rows.columns[index]
    parsers: dict[str, Callable[[str], Any]] = {
        "decimal": decimal.Decimal, "binary": lambda text: bytes.fromhex(text[2:]), "time": _parse_time, CELLS: cell_value,
        "timestamptz": lambda value: value.replace(tzinfo=datetime.timezone.utc)}  # type: ignore[call-arg]
    array = cast(rows, batch, index, arrow_type_of(column))
    values: list[Any] = (array.cast(pa.timestamp("us")) if column.type == "timestamptz" else array).to_pylist()
    parse = parsers.get(column.type)
    return [None if value is None else parse(value) for value in values] if parse else values


class JsonText(str):
    """A JSON array or object."""


def with_typed_cells(rows: Rows) -> Rows:
    """JSON and spreadsheets have a type for each cell, so old and new rows need no common type."""

    def batches() -> Iterator[Batch]:
        for batch in rows.batches():
            arrays = zip(padded(batch, len(rows.columns)).arrays, rows.columns, strict=True)
            yield Batch([array if column.type in ("", "text", "binary") else pc.binary_join_element_wise(TYPED, array, "")
                         for array, column in arrays], batch.row_numbers)

    return dataclasses.replace(rows, columns=[Column(column.name, CELLS) for column in rows.columns], batches=batches)


def cell_value(cell: str) -> object:
    """The Python value of a cell from a source with typed cells."""
    text = cell.removeprefix(TYPED)
    if text == cell:
        return cell
    if text in ("true", "false"):
        return text == "true"
    if re.fullmatch(r"-?\d{1,100}", text):
        return int(text)
    with contextlib.suppress(ValueError):
        if match := re.fullmatch(r"(\d{4}-\d\d-\d\d)(?:[T ]([\d:.]+)(.*))?", text):
            day = datetime.date.fromisoformat(match[1])
            return text if match[3] else datetime.datetime.combine(day, _parse_time(match[2])) if match[2] else day
        if re.fullmatch(r"\d\d:[\d:.]+", text):
            return _parse_time(text)
        number = float(text)
        return number if not math.isfinite(number) or decimal.Decimal(repr(number)) == decimal.Decimal(text) else decimal.Decimal(text)
    return JsonText(text) if text.startswith(("{", "[", '"', "null")) else text


def _parse_time(text: str) -> datetime.time:
    whole, _, fraction = text.partition(".")
    return datetime.time.fromisoformat(f"{whole}.{fraction[:6]:0<6}" if fraction else whole)


def python_records(rows: Rows) -> Iterator[tuple[int, tuple[Any, ...]]]:
    for batch in rows.batches():
        columns = [python_values(rows, batch, index) for index in range(len(rows.columns))]
        yield from zip(batch.row_numbers, zip(*columns, strict=True), strict=True)
