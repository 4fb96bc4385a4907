"""Converts between pandas frames and Arrow tables. A conversion counts only if the way back gives
equal values.

pyarrow silently changes some frames: it turns NaN into None in object columns, and loses the
frequency of an index. Instead of listing all such cases, `to_table` converts the frame back and
compares. `_hints` stores what is needed to restore the common ones. `formats` uses a pickle for
what still differs.
"""

from __future__ import annotations

import datetime as dt
import importlib
import json
import sys
import warnings
from collections.abc import Iterator
from typing import Any

# Metadata of the table for what pyarrow does not restore. See `_hints`.
_HINTS = b"tutti"
# For these types, `==` means identical content. Others, such as floats and decimals, are compared
# by their `repr`.
_EXACT_WHEN_EQUAL = {str, bytes, int, bool, type(None), dt.date}
_SAMPLE_ROWS = 8
# For less data, starting pyarrow's threads takes longer than the work that they would share.
THREADED_BYTES_MIN = 1 << 20


def column_arrays(frame: Any) -> Iterator[tuple[Any, Any]]:
    """Yields the name and the array of each column, for reading only."""
    # `items` builds a Series for each column, which takes far longer than reading a small one.
    if read_arrays := getattr(type(frame), "_iter_column_arrays", None):
        return zip(frame.columns, read_arrays(frame), strict=True)
    return ((name, column.array) for name, column in frame.items())


def is_number_array(values: Any) -> bool:
    """Whether it is a plain NumPy array of numbers with one dimension."""
    return (
        "numpy" in sys.modules
        and type(values) is sys.modules["numpy"].ndarray
        and values.ndim == 1
        and values.dtype.kind in "biuf"
    )


def to_frame(table: Any) -> Any:
    """Converts a table to a pandas frame, and applies the corrections that `_hints` has stored."""
    pandas = importlib.import_module("pandas")
    hints = json.loads((table.schema.metadata or {}).get(_HINTS, "{}"))
    if table.get_total_buffer_size() >= THREADED_BYTES_MIN:
        frame = table.to_pandas()
    else:  # In a fork, pyarrow's own allocator would first clear a new huge page.
        pool = sys.modules["pyarrow"].system_memory_pool()
        frame = table.to_pandas(use_threads=False, memory_pool=pool)
    for position, dtype in enumerate(frame.dtypes):
        if position in hints.get("objects", ()):
            cells = (
                table.column(position).to_numpy()
                if table.schema.types[position] == "string"
                else table.column(position).to_pylist()
            )
            column = pandas.Series(cells, dtype=object)
            if position in hints.get("nan", ()):
                column[column.isna()] = float("nan")
            frame.isetitem(position, column.set_axis(frame.index))
        elif position in hints.get("utc", ()):
            frame.isetitem(position, frame.iloc[:, position].array.tz_convert(dt.timezone.utc))
        elif isinstance(dtype, pandas.CategoricalDtype):  # Its codes are read-only.
            frame.isetitem(position, frame.iloc[:, position].array.copy())
    for positions in hints.get("by_rows", ()):
        cells = frame.iloc[:, positions].to_numpy()
        frame.isetitem(positions, sys.modules["numpy"].ascontiguousarray(cells))
    if "range" in hints:
        frame.columns = pandas.RangeIndex(*hints["range"], name=frame.columns.name)
    if "levels" in hints:
        frame.columns = pandas.MultiIndex(
            hints["levels"], hints["codes"], names=frame.columns.names
        )
    if -1 in hints.get("utc", ()):
        frame.index = frame.index.tz_convert(dt.timezone.utc)
    if "freq" in hints:
        frame.index.freq = hints["freq"]
    return frame


def _is_same_array(first: Any, second: Any) -> bool:
    """Whether two columns or indexes have the same values and types. `equals` alone ignores types,
    and takes None for NaN.
    """

    def traits(array: Any) -> tuple[Any, ...]:
        return type(array), len(array), array.dtype, repr(getattr(array.dtype, "tz", None))

    if traits(first) != traits(second):
        return False
    if hasattr(first.dtype, "categories") and not _is_same_index(
        first.dtype.categories, second.dtype.categories
    ):
        return False
    if first.dtype != object:
        return bool(first.array.equals(second.array))
    cells, others = first.tolist(), second.tolist()
    if (types := list(map(type, cells))) != list(map(type, others)):
        return False
    return (
        bool(cells == others)
        if set(types) <= _EXACT_WHEN_EQUAL
        else list(map(repr, cells)) == list(map(repr, others))
    )


def _is_same_index(first: Any, second: Any) -> bool:
    if type(first) is not type(second) or repr(list(first.names)) != repr(list(second.names)):
        return False
    if hasattr(first, "levels"):
        return bool(first.equals(second)) and all(map(_is_same_index, first.levels, second.levels))
    return getattr(first, "freq", None) == getattr(second, "freq", None) and _is_same_array(
        first, second
    )


def _is_same_frame(first: Any, second: Any) -> bool:
    return (
        _is_same_index(first.columns, second.columns)
        and _is_same_index(first.index, second.index)
        and repr(first.attrs) == repr(second.attrs)
        and first.flags == second.flags
        and all(
            _is_same_array(first.iloc[:, position], second.iloc[:, position])
            for position in range(first.shape[1])
        )
    )


def _hints(frame: Any) -> dict[str, Any]:
    """Returns the metadata with which `to_frame` restores what pyarrow does not.

    `objects`, `nan` and `utc` list the positions of columns: those of Python objects, those among
    them whose missing cells are NaN instead of None, and those with the UTC of the module datetime.
    The index has the position -1. `by_rows` has the result of `_groups_stored_by_rows`. The other
    keys describe the axes.
    """
    dtypes, labels = dict(enumerate([frame.index.dtype, *frame.dtypes], -1)), frame.columns
    hints: dict[str, Any] = {
        "objects": [position for position, dtype in dtypes.items() if dtype.name == "object"],
        "utc": [
            position
            for position, dtype in dtypes.items()
            if getattr(dtype, "tz", None) is dt.timezone.utc
        ],
    }
    columns = (
        (position, frame.iloc[:, position]) for position in hints["objects"] if position >= 0
    )
    hints["nan"] = [
        position
        for position, column in columns
        if any(isinstance(cell, float) for cell in column[column.isna().to_numpy()].head(1))
    ]
    if hasattr(labels, "levels") and all(
        level.inferred_type == "string" for level in labels.levels
    ):
        hints |= {
            "levels": [level.tolist() for level in labels.levels],
            "codes": [codes.tolist() for codes in labels.codes],
        }
    if frame.index.dtype.kind in "mM" and getattr(frame.index, "freq", None):
        hints["freq"] = frame.index.freqstr
    if type(labels).__name__ == "RangeIndex":
        hints["range"] = [labels.start, labels.stop, labels.step]
    if groups := _groups_stored_by_rows(frame):
        hints["by_rows"] = groups
    return hints


def _groups_stored_by_rows(frame: Any) -> list[list[int]]:
    """The positions of each group of numeric columns that is stored row by row, as after `pivot`.

    Arrow stores columns. NumPy adds numbers in the order of their memory, so another layout would
    change the last digits of a sum.
    """
    return [
        block.mgr_locs.as_array.tolist()
        for block in getattr(getattr(frame, "_mgr", None), "blocks", ())
        # The first axis of a block is that of the columns.
        if type(cells := block.values) is sys.modules["numpy"].ndarray
        and cells.dtype.kind in "iuf"
        and min(cells.shape) > 1
        and abs(cells.strides[0]) < abs(cells.strides[1])
    ]


def _convert(frame: Any) -> Any:
    """Returns the table with its hints, or None if a column has nested values."""
    pyarrow = importlib.import_module("pyarrow")
    table = pyarrow.Table.from_pandas(frame)
    # Arrow would turn lists into arrays, and give every dict the keys of all others.
    if any(pyarrow.types.is_nested(column) for column in table.schema.types):
        return None
    return table.replace_schema_metadata(
        table.schema.metadata | {_HINTS: json.dumps(_hints(frame))}
    )


def _has_equal_values(first: Any, second: Any) -> bool:
    """Cells and labels are equal, but their types may differ."""

    def axes(frame: Any) -> list[Any]:
        return [
            (list(axis.names), axis.astype(object).tolist())
            for axis in (frame.index, frame.columns)
        ]

    def cells(column: Any) -> tuple[Any, Any]:
        return column.isna().tolist(), column.dropna().tolist()

    def is_equal(position: int) -> bool:
        columns = first.iloc[:, position], second.iloc[:, position]
        return _is_same_array(*columns) or cells(columns[0]) == cells(columns[1])

    return axes(first) == axes(second) and all(map(is_equal, range(first.shape[1])))


def to_table(frame: Any) -> tuple[Any, bool]:
    """Returns the table, and whether it also keeps all types. The table is None if pyarrow is not
    installed, or would change a value.
    """
    numpy = importlib.import_module("numpy")
    is_numeric = not hasattr(frame.index, "levels") and all(
        isinstance(dtype, numpy.dtype) and dtype.kind in "biuf"
        for dtype in (frame.index.dtype, *frame.dtypes)
    )
    # Numbers survive whatever their values are, so a few rows check the labels and types without a copy of a large frame.
    checked = frame.iloc[:_SAMPLE_ROWS] if is_numeric else frame
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            table = _convert(checked)
            if table is None:
                return None, False
            is_exact = _is_same_frame(checked, restored := to_frame(table))
            if not is_exact and not _has_equal_values(checked, restored):
                return None, False
            return table if checked is frame else _convert(frame), is_exact
    except Exception:  # Both libraries raise many kinds of errors for what they cannot convert.
        return None, False
