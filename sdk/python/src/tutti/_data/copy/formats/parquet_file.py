"""Parquet. Lists, structs and maps pass as JSON."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Iterator
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet

from tutti._data.copy.conversion import with_decimal_digits
from tutti._data.copy.rows import BATCH_BYTES, Array, Batch, Column, Rows, arrow_type_of, canonical_text, cast, limited, python_values, strings
from tutti._data.copy.settings import Location
from tutti._data.errors import DataError

_ROW_GROUP_BYTES = 32 << 20


def _column(name: str, arrow_type: Any) -> Column:
    types = pa.types
    if types.is_dictionary(arrow_type):
        return _column(name, arrow_type.value_type)
    if types.is_decimal(arrow_type):
        return Column(name, "decimal", precision=arrow_type.precision, scale=arrow_type.scale, arrow_type=arrow_type)
    if types.is_uint64(arrow_type):
        return Column(name, "decimal", precision=20, scale=0, arrow_type=arrow_type)
    if types.is_timestamp(arrow_type):
        return Column(name, "timestamptz" if arrow_type.tz else "timestamp", arrow_type=arrow_type)
    for test, type_name in ((types.is_integer, "integer"), (types.is_floating, "float"), (types.is_boolean, "boolean"), (types.is_nested, "json")):
        if test(arrow_type):
            return Column(name, type_name, arrow_type=arrow_type)
    if types.is_binary(arrow_type) or types.is_large_binary(arrow_type) or types.is_fixed_size_binary(arrow_type):
        return Column(name, "binary")
    return Column(name, "date" if types.is_date(arrow_type) else "time" if types.is_time(arrow_type) else "text")


def _text(array: Array, column: Column) -> Array:
    if pa.types.is_dictionary(array.type):
        array = array.dictionary_decode()
    if column.type in ("json", "binary", "decimal") or isinstance(array.type, pa.BaseExtensionType) or pa.types.is_duration(array.type):
        return strings([None if value is None else canonical_text(value) for value in array.to_pylist()])
    if column.type == "timestamptz":
        array = array.cast(pa.timestamp(array.type.unit, "UTC"))
    text = array.cast(pa.string())
    return pc.replace_substring_regex(text, r"(\.\d{6})000", r"\1") if column.type.startswith("time") else text


@contextlib.contextmanager
def _open(path: str, name: str) -> Iterator[Any]:
    try:
        with pyarrow.parquet.ParquetFile(path, buffer_size=BATCH_BYTES, pre_buffer=False) as file:
            yield file
    except (pa.ArrowException, OSError) as error:
        raise DataError(f"{name} is not a readable Parquet file: {error}") from None


def read(path: str, name: str, location: Location, limit: int | None) -> Rows:
    with _open(path, name) as file:
        columns = [_column(field.name, field.type) for field in file.schema_arrow]
        size = sum(file.metadata.row_group(index).total_byte_size for index in range(file.num_row_groups))
        batch_rows = max(1, min(8192, BATCH_BYTES * file.metadata.num_rows // max(size, 1)))

    def all_batches() -> Iterator[Batch]:
        first = 1
        with _open(path, name) as file:
            for batch in file.iter_batches(batch_rows, use_threads=False):
                yield Batch([_text(array, column) for array, column in zip(batch.columns, columns, strict=True)], range(first, first + len(batch)))
                first += len(batch)

    return Rows(name, location, columns, lambda: limited(all_batches(), limit))


def arrow_schema(rows: Rows) -> Any:
    def type_of(column: Column) -> Any:
        if column.arrow_type is not None:
            return column.arrow_type
        if column.type == "decimal":
            return (pa.decimal128 if (column.precision or 38) <= 38 else pa.decimal256)(column.precision, column.scale)
        return {"binary": pa.binary(), "time": pa.time64("us")}.get(column.type, arrow_type_of(column))

    return pa.schema([(column.name, type_of(column)) for column in rows.columns])


def _array(rows: Rows, batch: Batch, index: int, arrow_type: Any) -> Array:
    if rows.columns[index].type in ("binary", "time"):
        return pa.array(python_values(rows, batch, index), arrow_type)
    if not pa.types.is_nested(arrow_type):
        return cast(rows, batch, index, arrow_type)
    try:
        values = [None if text is None else json.loads(text) for text in batch.arrays[index].to_pylist()]
        if pa.types.is_map(arrow_type):
            return pa.array([value and [tuple(pair) for pair in value] for value in values], arrow_type)
        return pa.array(values).cast(arrow_type)
    except (pa.ArrowException, TypeError) as error:
        raise DataError(f'{rows.name}: the column "{rows.columns[index].name}" cannot be stored as {arrow_type}: {error}. '
                        "Set its type to text in copy.columns") from None


def write(rows: Rows, path: str, location: Location) -> None:
    rows = with_decimal_digits(rows)
    schema = arrow_schema(rows)
    group: list[Any] = []
    with pyarrow.parquet.ParquetWriter(path, schema) as writer:
        for batch in rows.batches():
            group.append(pa.record_batch([_array(rows, batch, index, field.type) for index, field in enumerate(schema)], schema=schema))
            if sum(part.nbytes for part in group) >= _ROW_GROUP_BYTES:
                writer.write_table(pa.Table.from_batches(group))
                group.clear()
        if group:
            writer.write_table(pa.Table.from_batches(group))
