"""Maps the columns of a source to those of a target, and converts and checks the values."""

from __future__ import annotations

import dataclasses
import decimal
from collections.abc import Iterator, Sequence

import pyarrow as pa
import pyarrow.compute as pc

from tutti._data import stop
from tutti._data.copy.cells import BadCell, CellReader
from tutti._data.copy.conventions import Conventions
from tutti._data.copy.inference import infer_types
from tutti._data.copy.rows import Array, Batch, Column, Rows, find_name, first_true, quoted
from tutti._data.copy.settings import Location, Settings
from tutti._data.errors import DataError


def _listing(names: Sequence[str]) -> str:
    return ", ".join(f'"{name}"' for name in names[:30]) + (", ..." if len(names) > 30 else "")


def _by_index(rows: Rows, entries: dict[str, str], option: str, aliases: dict[int, str]) -> dict[int, str]:
    names = [column.name for column in rows.columns]
    found = {}
    for name, value in entries.items():
        index = find_name(name, names)
        if index is None:
            index = find_name(name, [aliases.get(position, "") for position in range(len(names))])
        if index is None:
            raise DataError(f'copy.{option} names "{name}", but the columns of {rows.name} are {_listing(names)}')
        found[index] = value
    return found


def select(rows: Rows, settings: Settings) -> Rows:
    """Applies `columns` and `rename`."""
    if not rows.columns:
        return rows
    names = _by_index(rows, settings.rename, "rename", {})
    types = _by_index(rows, settings.columns, "columns", names)
    kept = [index for index in range(len(rows.columns)) if types.get(index) != "skip"]
    if not kept:
        raise DataError("copy.columns skips all columns")
    columns = [dataclasses.replace(rows.columns[index], name=names.get(index, rows.columns[index].name)) for index in kept]
    seen = set()
    for column in columns:
        if column.name in seen:
            raise DataError(f'{rows.name} has two columns named "{column.name}"; give them different names')
        seen.add(column.name)

    def batches() -> Iterator[Batch]:
        return (Batch([batch.arrays[index] for index in kept], batch.row_numbers) for batch in rows.batches())

    declared = [types.get(index, "") for index in kept]
    return dataclasses.replace(rows, columns=columns, batches=batches, declared_types=declared)


def match_columns(rows: Rows, existing: list[Column], target_name: str) -> list[Column]:
    """The column of an existing target for each column of the source."""
    names = [column.name for column in existing]
    matched: dict[int, str] = {}
    for column in rows.columns:
        index = find_name(column.name, names)
        if index is None:
            raise DataError(f'{rows.name} has the column "{column.name}", but the columns of {target_name} are {_listing(names)}. '
                            f'Map it in copy.rename, or leave it out with columns: {{"{column.name}": skip}}')
        if index in matched:
            raise DataError(f'the columns "{matched[index]}" and "{column.name}" of {rows.name} both match "{names[index]}" in {target_name}')
        matched[index] = column.name
    return [existing[index] for index in matched]


def key_indexes(rows: Rows, key: list[str]) -> list[int]:
    names = [column.name for column in rows.columns]
    indexes = []
    for name in key:
        if (index := find_name(name, names)) is None:
            raise DataError(f'copy.key names "{name}", but the copied columns are {_listing(names)}')
        indexes.append(index)
    return list(dict.fromkeys(indexes))


def convert(rows: Rows, targets: list[Column] | None = None, key: list[str] | None = None) -> Rows:
    """Rows with canonical values. A column gets the type of its target, else the declared type, else its own, else an inferred one."""
    targets = targets or [Column(column.name) for column in rows.columns]
    declared = rows.declared_types or [""] * len(targets)
    conventions = Conventions(rows)
    readers = [CellReader(rows, index, conventions) for index in range(len(targets))]
    # A declared type says how to read the cells, so it is applied first even if the target has another one.
    read_types = [declared[index] or target.type or rows.columns[index].type for index, target in enumerate(targets)]
    unknown = [reader for reader in readers if not read_types[reader.index]]
    for reader, type_name in zip(unknown, infer_types(rows, unknown), strict=True):
        read_types[reader.index] = type_name
    keys = key_indexes(dataclasses.replace(rows, columns=targets), key or []) if targets else []
    columns = []
    for index, (source, target) in enumerate(zip(rows.columns, targets, strict=True)):
        if not target.type:
            target = dataclasses.replace(source if source.type == read_types[index] else target, name=target.name, type=read_types[index],
                                         not_null=target.not_null)
        columns.append(dataclasses.replace(target, not_null=target.not_null or index in keys))
    options = Location("from", timezone=rows.location.timezone)
    read = Rows(rows.name, options, [Column(column.name, name) for column, name in zip(rows.columns, read_types, strict=True)], lambda: iter(()))
    second_readers = [CellReader(read, index, Conventions(read)) for index in range(len(targets))]

    def convert_column(batch: Batch, index: int) -> Array:
        try:
            array = readers[index].convert(batch.arrays[index], read.columns[index])
            if read_types[index] != columns[index].type:
                array = second_readers[index].convert(array, columns[index])
            check_limits(array, columns[index])
        except BadCell as error:
            raise rows.cell_error(batch.row_numbers[error.position], rows.columns[index].name, str(error)) from None
        return array

    def batches() -> Iterator[Batch]:
        for batch in rows.batches():
            stop.check()
            yield Batch([convert_column(batch, index) for index in range(len(columns))], batch.row_numbers)

    return Rows(rows.name, options, columns, batches, row_word=rows.row_word)


def check_limits(array: Array, column: Column) -> None:
    """Databases would round or cut some of these values silently, and would not name the row of others."""
    if column.not_null and array.null_count:
        _reject(array, pc.is_null(array), "the cell is empty, but the column is a key or does not allow NULL")
    if column.max_length is not None:
        _reject(array, pc.greater(pc.utf8_length(array), column.max_length), f"is longer than the column's {column.max_length} characters")
    if column.integer_range:
        low, high = column.integer_range
        values = array.cast(pa.int64())
        _reject(array, pc.or_(pc.less(values, low), pc.greater(values, high)), f"is outside the column's range, {low} to {high}")
    if column.type == "decimal" and column.scale is not None and column.precision is not None and 0 <= column.scale <= column.precision <= 1000:
        whole_digits = column.precision - column.scale
        misfits = pc.match_substring_regex(array, rf"\.\d{{{column.scale}}}\d*[1-9]|^-?0*[1-9]\d{{{whole_digits}}}")
        if (position := first_true(misfits)) is not None:
            too_large = decimal.Decimal(array[position].as_py()).adjusted() >= whole_digits
            _reject(array, misfits, f"has more than the column's {whole_digits} digits before the decimal point" if too_large
                    else f"has more than the column's {column.scale} decimal places; round it in the source")


def _reject(array: Array, mask: Array, problem: str) -> None:
    if (position := first_true(mask)) is not None:
        value = array[position].as_py()
        error = BadCell(problem if value is None else f"{quoted(value)} {problem}")
        error.position = position
        raise error


def with_decimal_digits(rows: Rows) -> Rows:
    """Gives each decimal column a precision and a scale that hold all of its values, for targets that need them."""
    scales = {index: 0 for index, column in enumerate(rows.columns) if column.type == "decimal" and column.scale is None}
    for batch in rows.batches() if scales else ():
        for index, scale in scales.items():
            fractions = pc.replace_substring_regex(batch.arrays[index], r"^[^.]*\.?", "")
            scales[index] = max(scale, pc.max(pc.binary_length(fractions)).as_py() or 0)
    columns = [dataclasses.replace(column, precision=38, scale=min(scales[index], 37)) if index in scales else column
               for index, column in enumerate(rows.columns)]
    return convert(rows, columns) if scales else rows
