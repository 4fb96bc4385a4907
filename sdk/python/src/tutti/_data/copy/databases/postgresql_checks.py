"""Finds what PostgreSQL rounds or cuts inside a value: the parts of arrays, ranges and composite types, and the fields of intervals."""

from __future__ import annotations

import collections
import decimal
import json
import re
from collections.abc import Sequence

import pyarrow.compute as pc

from tutti._data.copy import limits
from tutti._data.copy.arrays import Array, mapped, strings
from tutti._data.copy.cells import BadCell, reject
from tutti._data.copy.databases.postgresql_types import Type, column_of
from tutti._data.drivers.base import Database

_NUMBER = re.compile(r"[-+]?(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d{1,4})?")
_OFFSET = (r"\d:\d\d(?:\.\d*)? *(?:[-+]\d|(?i:z|utc|gmt))", "has a UTC offset, which the type would drop")
_DROPPED = {"date": (r"(?:[ T]0*[1-9]\d*:|:[0:.]*[1-9][\d:.]*(?:$|[^\d:.]))", "has a time of day, but the type is a date"),
            "timestamp": _OFFSET, "time": _OFFSET}
# Whole numbers without a unit count the column's own fields.
_CUT_INTERVAL_QUERY = """
    SELECT min(position) FROM json_array_elements_text($1::text::json) WITH ORDINALITY AS cells (cell, position)
    WHERE CASE WHEN cell !~ '^[-+0-9 ]*$' OR cell ~ '[0-9]-' THEN cell::interval::text <> cell::interval::{declared}::text END"""


def is_needed(column_type: Type) -> bool:
    """`limits.check` has covered the rest for a column without parts."""
    return any(map(_may_alter, column_type.scalar_types())) if column_type.kind else _lists_fields(column_type)


def check(database: Database, column_type: Type, literals: Sequence[str | None]) -> None:
    """Raises BadCell. The server must have accepted the literals."""
    checked = set(filter(_may_alter, column_type.scalar_types()))
    found: dict[Type, dict[str, int]] = collections.defaultdict(dict)
    for position, literal in enumerate(literals):
        for scalar_type, value in () if literal is None else column_type.scalars(literal):
            found[scalar_type].setdefault(value, position)
    for scalar_type, positions in found.items():
        try:
            if scalar_type in checked:
                _check_scalars(database, scalar_type, strings(positions))
        except BadCell as error:
            error.position = list(positions.values())[error.position]
            raise


def _may_alter(scalar_type: Type) -> bool:
    column = column_of("", scalar_type.name, scalar_type.modifier)
    has_limit = any(limit is not None for limit in (column.float_bits, column.max_length, column.precision, column.fraction_digits))
    return has_limit or column.has_unique_keys or scalar_type.name in _DROPPED


def _lists_fields(scalar_type: Type) -> bool:
    """As INTERVAL DAY TO MINUTE does. The upper half of the modifier has a bit for each field."""
    return scalar_type.name == "interval" and scalar_type.modifier >> 16 not in (-1, 0x7FFF)


def _check_scalars(database: Database, scalar_type: Type, values: Array) -> None:
    column = column_of("", scalar_type.name, scalar_type.modifier)
    if column.type in ("float", "decimal"):
        values = mapped(values, _plain_number if column.type == "decimal" else _float_text)
    limits.check(values, column, may_round=False, float_advice="round it in the source, or use a type that keeps its digits")
    if scalar_type.name in _DROPPED:
        pattern, problem = _DROPPED[scalar_type.name]
        reject(values, pc.match_substring_regex(values, pattern), problem)
    if _lists_fields(scalar_type):
        (declared,) = database.one_row("SELECT format_type('interval'::regtype, $1)", [scalar_type.modifier])
        if number := database.one_row(_CUT_INTERVAL_QUERY.format(declared=declared), [json.dumps(values.to_pylist())])[0]:
            raise BadCell.at(values, number - 1, f"would be cut to the fields of {declared}; round it in the source")


def _float_text(value: str) -> str:
    """NaN stands for all values without digits to check."""
    return value.strip().removeprefix("+") if _NUMBER.fullmatch(value.strip()) else "NaN"


def _plain_number(value: str) -> str:
    return format(decimal.Decimal(_float_text(value)), "f")
