"""Describes a value for people: its type, its shape and its first rows or items.

The work does not grow with the number of rows or items. No code of the value's own class runs, not
even `__repr__`, unless it is a known one.

`tutti._runtime.summaries` calls `summarize` for the arguments and the result of a step, and the UI
shows the outcome. Data frames and arrays become small tables, and containers and records a list of
their first parts. Describing a value must not change it or fail the step, so any error gives only
the name of its type.
"""

from __future__ import annotations

import enum
import itertools
import pathlib
from collections.abc import Iterable, Sized
from typing import Any

from tutti._values.frames import column_arrays, is_number_array

Summary = dict[str, Any]

ROWS_MAX = 20
TEXT_CHARS_MAX = 2000
_COLUMNS_MAX = 30
_DEPTH_MAX = 2
# These two limits apply to one summary as a whole, across all its levels.
_PARTS_MAX = 60
_TABLES_MAX = 4
_PLAIN_ITEMS_MAX = 200
_SEQUENCES = (list, tuple, set, frozenset)
# The classes whose `str()` is known to be short and harmless, as `package.Class`.
_PRINTABLE = frozenset(
    {
        "builtins.int",
        "builtins.float",
        "builtins.bool",
        "builtins.complex",
        "builtins.NoneType",
        "builtins.range",
        "datetime.date",
        "datetime.datetime",
        "datetime.time",
        "datetime.timedelta",
        "decimal.Decimal",
        "uuid.UUID",
        "pandas.Timestamp",
        "pandas.Timedelta",
        "pandas.Period",
        "pandas.Interval",
    }
)
_MISSING = frozenset({"builtins.NoneType", "pandas.NAType", "pandas.NaTType"})


def _class_name(value: Any) -> str:
    return f"{str(type(value).__module__).partition('.')[0]}.{type(value).__name__}"


def _is_printable(value: Any) -> bool:
    if type(value) is int:
        return value.bit_length() <= 4096
    if type(value).__module__ == "numpy":
        return getattr(value, "ndim", 1) == 0 and value.dtype.kind in "biufcmMU"
    return _class_name(value) in _PRINTABLE


def _plain_text(value: Any) -> str | None:
    """Returns the value as text if it is small, and has only built-in containers and printable
    values. Otherwise returns None.
    """
    pending, count = [value], 0
    while pending:
        item = pending.pop()
        if type(item) in (*_SEQUENCES, dict):
            if (count := count + len(item)) > _PLAIN_ITEMS_MAX:
                return None
            pending += [*item, *item.values()] if type(item) is dict else item
        elif len(item) > TEXT_CHARS_MAX if type(item) is str else not _is_printable(item):
            return None
    text = str(value) if _is_printable(value) else repr(value)
    return text if len(text) <= TEXT_CHARS_MAX else None


def _label(value: Any) -> str:
    return value if type(value) is str else _plain_text(value) or f"<{type(value).__name__}>"


def _cell_labels(cells: Any) -> Iterable[str | None]:
    if is_number_array(cells):
        # Python's numbers print faster, but would show more digits of a narrow float.
        return map(str, cells.tolist() if cells.itemsize == 8 else cells)
    return (None if _class_name(cell) in _MISSING else _label(cell) for cell in cells)


def _table(shape: Iterable[int], columns: list[tuple[Any, Any, Iterable[Any]]]) -> Summary:
    """Returns the summary of a table. Each of the `columns` has its name, its type and its first
    values.
    """
    rows = list(map(list, zip(*(_cell_labels(cells) for *_, cells in columns), strict=True)))
    # A wide table has few types, and NumPy is slow to name one.
    kinds = {id(kind): kind for _, kind, _ in columns}
    type_names = {key: str(kind) for key, kind in kinds.items()}
    return {
        "shape": list(shape),
        "columns": [
            {"name": _label(name), "type": type_names[id(kind)]} for name, kind, _ in columns
        ],
        "rows": rows,
    }


def _pandas_table(frame: Any) -> Summary:
    columns = column_arrays(frame.iloc[:ROWS_MAX].to_frame() if frame.ndim == 1 else frame)
    index = frame.index
    # The index is shown as a first column, unless it is just the default 0, 1, 2...
    has_labels = (
        type(index).__name__ != "RangeIndex"
        or index.name is not None
        or (index.start, index.step) != (0, 1)
    )
    labels = (
        [("(index)" if index.name is None else index.name, index.dtype, index[:ROWS_MAX])]
        if has_labels
        else []
    )
    head = [
        (name, cells.dtype, cells[:ROWS_MAX])
        for name, cells in itertools.islice(columns, _COLUMNS_MAX)
    ]
    return _table(frame.shape, labels + head)


def _polars_table(frame: Any) -> Summary:
    head = frame.head(ROWS_MAX)
    columns = (
        [head]
        if len(frame.shape) == 1
        else map(head.to_series, range(min(head.width, _COLUMNS_MAX)))
    )
    return _table(
        frame.shape,
        [
            (
                column.name,
                column.dtype,
                ["…"] * len(column) if column.dtype.is_nested() else column.to_list(),
            )
            for column in columns
        ],
    )


def _arrow_table(table: Any) -> Summary:
    head = table.select(range(min(table.num_columns, _COLUMNS_MAX))).slice(0, ROWS_MAX)
    return _table(
        table.shape,
        [
            (
                name,
                column.type,
                ["…"] * len(column) if column.type.num_fields else column.to_pylist(),
            )
            for name, column in zip(head.column_names, head.columns, strict=True)
        ],
    )


def _numpy_table(array: Any) -> Summary:
    if array.ndim not in (1, 2):
        return {"shape": list(array.shape), "text": _plain_text(array) or f"dtype {array.dtype}"}
    head = array[:ROWS_MAX]
    columns = (
        ((name, head[name]) for name in array.dtype.names)
        if array.dtype.names
        else enumerate(head.T if array.ndim == 2 else [head])
    )
    return _table(
        array.shape,
        [(name, column.dtype, column) for name, column in itertools.islice(columns, _COLUMNS_MAX)],
    )


_TABLES = {
    "pandas.DataFrame": _pandas_table,
    "pandas.Series": _pandas_table,
    "polars.DataFrame": _polars_table,
    "polars.Series": _polars_table,
    "pyarrow.Table": _arrow_table,
    "numpy.ndarray": _numpy_table,
}


def _parts(value: Any) -> Iterable[tuple[Any, Any]]:
    """The items or fields, without the fields that their class hides from `repr`."""
    cls = type(value)
    if cls in _SEQUENCES:
        return enumerate(value)
    if issubclass(cls, dict):
        return dict.items(value)
    if issubclass(cls, tuple):
        return zip(getattr(cls, "_fields", itertools.count()), tuple.__iter__(value), strict=False)
    fields = getattr(cls, "__dataclass_fields__", None) or getattr(cls, "__pydantic_fields__", {})
    stored = object.__getattribute__(value, "__dict__") if fields and cls.__dictoffset__ else {}
    slots = getattr(cls, "__slots__", ())
    return [
        (name, stored[name] if name in stored else object.__getattribute__(value, name))
        for name, field in fields.items()
        if field.repr and (name in stored or name in slots)
    ]


class _Summarizer:
    def __init__(self) -> None:
        self._parts_left = _PARTS_MAX
        self._tables_left = _TABLES_MAX

    def describe(self, value: Any, depth: int) -> Summary:
        """Returns the `type` of the value, and some of `text`, `shape`, `items`, `columns` and
        `rows`.
        """
        cls, name = type(value), _class_name(value)
        if name in _TABLES:
            self._tables_left -= 1
            return {"type": name} | (
                _TABLES[name](value) if self._tables_left >= 0 else {"shape": list(value.shape)}
            )
        summary: Summary = {"type": cls.__name__}
        if (text := _plain_text(value)) is not None:
            return summary | {"text": text}
        if issubclass(cls, enum.Enum):
            return summary | {"text": _label(value._name_)}
        if cls is pathlib.PosixPath:
            return {"type": "Path", "text": value.name}
        if cls in (*_SEQUENCES, dict, str, bytes, bytearray):
            summary["shape"] = [len(value)]
        if cls is str:
            return summary | {"text": value}
        all_parts = _parts(value) if depth < _DEPTH_MAX else []
        parts = list(itertools.islice(all_parts, min(ROWS_MAX, self._parts_left)))
        total = (
            len(all_parts)
            if isinstance(all_parts, Sized)
            else tuple.__len__(value)
            if issubclass(cls, tuple)
            else 0
        )
        if total > len(parts):
            summary["shape"] = [total]
        self._parts_left -= len(parts)
        return summary | (
            {
                "items": [
                    {"name": _label(key)} | self.describe(item, depth + 1) for key, item in parts
                ]
            }
            if parts
            else {}
        )


def summarize(value: Any) -> Summary:
    """Returns the summary of a value. Long strings are not cut here, so that the caller can still
    find a secret in them.
    """
    try:
        return _Summarizer().describe(value, 0)
    except BaseException as error:
        # A panic in Polars is no `Exception`.
        if not isinstance(error, Exception) and type(error).__name__ != "PanicException":
            raise
        return {"type": type(value).__name__}
