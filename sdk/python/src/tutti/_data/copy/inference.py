"""Chooses the type of a column from all of its values. A value that a type would alter makes the
column text.

Sampling would choose `integer` for postal codes, and lose the zero of a later `01234`. So
`infer_types` reads every row. Each cell gets a *kind*, such as `integer`, `date` or `placeholder`,
and `_type_of` finds the type that holds all kinds of a column. A regular array gets one kind
without parsing each cell.

Identifiers such as `007` make the column text, and so do `1.1` and `1.10` together. A placeholder
such as `n/a` does not: among numbers it is a bad cell, which the conversion reports. Otherwise one
such cell would silently turn a numeric column into text.
"""

from __future__ import annotations

import re

import pyarrow as pa
import pyarrow.compute as pc

from tutti._data.copy import date_text, number_text
from tutti._data.copy.arrays import data_bytes
from tutti._data.copy.cells import IDENTIFIER, BadCell, CellReader, identifiers
from tutti._data.copy.rows import FILE_ROWS, TYPED, Array, Rows, quoted
from tutti._runtime.run_warnings import warn

# Among numbers or dates these are bad cells, which the user has to decide about. They do not turn the column into text.
_PLACEHOLDER = re.compile(
    r"n/?a|n\.a\.|null|none|nil|-+|–|—|\?|\\n|#[a-z/0_]+[!?]|#n/a|#{3,}", re.IGNORECASE
)
_IDENTIFIER = re.compile(IDENTIFIER)
_DISTINCT_NUMBERS_MAX = 500_000
# The kinds that show a column of numbers. A `long_integer` exceeds 2**53, so a float would round
# it, and a `decimal` has more digits than a float holds.
_NUMBERS = {"integer", "long_integer", "float", "decimal"}
# Kinds that fit a column of numbers, but do not show that it is one. A `formatted_integer` could be
# an address or a phone number, such as 192.168.100.200. It and `fraction_as_text` also stand for
# numbers that a source with typed cells stores as strings. `non_finite` is NaN or infinity.
_WEAK_NUMBERS = {"formatted_integer", "fraction_as_text", "non_finite"}


class _Spelling:
    """A cheap test of whether a column may spell the same number in two ways.

    Two numbers can differ only by trailing zeros if some have them, and not all have the same
    number of decimal places.
    """

    def __init__(self) -> None:
        self._places: set[int] = set()
        self._has_zeros = False

    def add(self, array: Array) -> None:
        if self.varies:
            return
        rest = pc.ascii_rtrim(array, "0123456789")
        has_fraction = pc.or_(pc.ends_with(rest, "."), pc.ends_with(rest, ","))
        places = pc.subtract(pc.binary_length(array), pc.binary_length(rest))
        self._places.update(places.filter(has_fraction).unique().to_pylist())
        self._has_zeros |= bool(
            pc.any(
                pc.and_(pc.and_(has_fraction, pc.greater(places, 1)), pc.ends_with(array, "0"))
            ).as_py()
        )

    @property
    def varies(self) -> bool:
        return self._has_zeros and len(self._places) > 1


def infer_types(rows: Rows, readers: list[CellReader]) -> list[str]:
    """Returns the type of each reader's column. That of a column without values is empty."""
    kinds: list[set[str]] = [set() for _ in readers]
    spellings = {reader: _Spelling() for reader in readers}
    for batch in rows.batches() if readers else ():
        for reader, seen in zip(readers, kinds, strict=True):
            if "text" in seen:
                continue
            reader.conventions.use_file_of(batch)
            array = reader.without_nulls(batch.arrays[reader.index])
            if array.null_count == len(array):
                continue
            if text := _add_kinds(reader, array, seen, spellings[reader]):
                row_number = batch.row_numbers[
                    pc.index(pc.utf8_trim_whitespace(array), text).as_py()
                ]
                # Explain the choice only if other cells suggest a type, and not for a column of
                # plain text.
                others = {
                    _kind_of(reader, cell)
                    for cell in reader.trimmed(array[:10]).drop_null().to_pylist()
                    if cell != text
                }
                if (seen | others) - {"text", "placeholder", *_WEAK_NUMBERS}:
                    print(
                        f'column "{rows.columns[reader.index].name}" is text, because {rows.row_word} {row_number % FILE_ROWS} has {quoted(text)}'
                    )
        if all("text" in seen for seen in kinds):
            break
    for reader, seen in zip(readers, kinds, strict=True):
        if seen == {"placeholder"}:
            warn(
                "column_guessed",
                f'the column "{rows.columns[reader.index].name}" is text, because it has only values such as n/a. If they mean '
                "NULL, list them in copy.null_values; otherwise set the type text in copy.columns",
            )
    types = [
        "text" if name in _NUMBERS and reader.conventions.keeps_text(reader.index) else name
        for reader, name in zip(readers, map(_type_of, kinds), strict=True)
    ]
    numbers = [
        reader
        for reader, name in zip(readers, types, strict=True)
        if name in ("float", "decimal") and spellings[reader].varies
    ]
    spelled_twice = _numbers_spelled_twice(rows, numbers)
    return [
        "text" if reader in spelled_twice else name
        for reader, name in zip(readers, types, strict=True)
    ]


def _numbers_spelled_twice(rows: Rows, readers: list[CellReader]) -> list[CellReader]:
    """Returns the columns that have values such as 1.1 and 1.10, which would become equal as
    numbers. They are probably versions or codes.

    Only the first `_DISTINCT_NUMBERS_MAX` or so distinct values of a column are compared.
    """
    distinct = {reader: pa.array([], pa.string()) for reader in readers}
    for batch in rows.batches() if distinct else ():
        for reader, seen in distinct.items():
            if len(seen) < _DISTINCT_NUMBERS_MAX:
                distinct[reader] = pa.concat_arrays(
                    [seen, reader.trimmed(batch.arrays[reader.index]).unique()]
                ).unique()
        if all(len(seen) >= _DISTINCT_NUMBERS_MAX for seen in distinct.values()):
            break
    found = []
    for reader, seen in distinct.items():
        separator = (
            ".,"
            if len(rows.file_names) > 1
            else reader.conventions.decimal_separator(reader.index) or "."
        )
        fractions = seen.filter(pc.match_substring_regex(seen, rf"^-?\d+[{separator}]\d+$"))
        if pc.starts_with(fractions, "-").true_count:  # No version or code is negative.
            continue
        counts = pc.value_counts(pc.ascii_rtrim(fractions, "0"))
        if (
            repeated := counts.field("values")
            .filter(pc.greater(counts.field("counts"), 1))[:1]
            .to_pylist()
        ):
            first, second = fractions.filter(pc.equal(pc.ascii_rtrim(fractions, "0"), repeated[0]))[
                :2
            ].to_pylist()
            warn(
                "column_guessed",
                f'the column "{rows.columns[reader.index].name}" is text, because {quoted(first)} and {quoted(second)} would be '
                "the same number; set the type float or text in copy.columns",
            )
            found.append(reader)
    return found


def _type_of(kinds: set[str]) -> str:
    """Returns the narrowest type that holds cells of all these kinds, or "" if there are no
    cells.
    """
    if not kinds:
        return ""
    kinds = kinds - {"placeholder"}
    if kinds & _NUMBERS and kinds <= _NUMBERS | _WEAK_NUMBERS:
        if not kinds & {"float", "decimal", "fraction_as_text", "non_finite"}:
            return "integer"
        return "decimal" if kinds & {"decimal", "long_integer"} else "float"
    if kinds and kinds <= {"date", "timestamp", "timestamptz"}:
        # The longest name is the widest type: date, then timestamp, then timestamptz.
        return max(kinds, key=len)
    return kinds.pop() if kinds in ({"boolean"}, {"time"}, {"json"}, {"binary"}) else "text"


def _add_kinds(reader: CellReader, array: Array, seen: set[str], spelling: _Spelling) -> str | None:
    """Adds the kinds of the array's cells to `seen`. Stops at the first value that is text, and
    returns it.
    """
    kind = _regular_kind(reader, array)
    if kind in (None, "float") and not reader.is_canonical(array):
        spelling.add(array if kind else reader.trimmed(array))
    if kind:
        seen.add(kind)
        return None
    for value in reader.trimmed(array).drop_null().unique():
        text: str = value.as_py()
        seen.add(kind := _kind_of(reader, text))
        if kind == "text":
            return text
    return None


def _regular_kind(reader: CellReader, array: Array) -> str | None:
    """The fast path: returns the one kind of all cells, or None if they must be judged one
    by one.
    """
    is_canonical = reader.is_canonical(array)
    if reader.rows.has_typed_cells and not is_canonical:
        return None
    lengths = {
        name: length - (len(TYPED.encode()) if is_canonical else 0)
        for name, length in pc.min_max(pc.binary_length(array)).as_py().items()
    }
    if "%Y%m%d" not in reader.date_format and (
        kind := _regular_number_kind(reader, array, lengths["max"])
    ):
        return kind
    if (
        lengths["max"] <= 5
        and pc.all(pc.match_substring_regex(array.unique(), f"^{TYPED}?(?i:true|false)$")).as_py()
    ):
        return "boolean"
    dates = ["date"] if lengths["max"] <= len("2026-01-31") else []
    return next(
        (
            name
            for name in (*dates, "timestamp", "timestamptz")
            if reader.regular(array, name) is not None
        ),
        None,
    )


def _regular_number_kind(reader: CellReader, array: Array, length: int) -> str | None:
    """`length` is that of the longest cell. Up to 15 characters, a float holds any number exactly
    enough, so only longer cells need the slower tests.
    """
    if (numbers := reader.regular(array, "integer")) is not None:
        is_long = (
            length > 15
            and max(map(abs, pc.min_max(numbers.cast(pa.int64())).as_py().values())) > 2**53
        )
        return None if len(identifiers(numbers)) else "long_integer" if is_long else "integer"
    numbers = reader.regular(array, "float")
    # Without a fraction, 1.234 is an integer or 192.168.100.200 an address.
    if (
        numbers is None
        or not any(mark in data_bytes(numbers) for mark in (b".", b"e", b"E"))
        or len(identifiers(numbers))
    ):
        return None
    if length > 15 and (
        pc.max(pc.abs(numbers.cast(pa.float64()))).as_py() >= 2**53
        or not all(
            map(
                number_text.fits_float,
                number_text.doubtful_floats(numbers, pa.float64()).to_pylist(),
            )
        )
    ):
        return None
    return "float"


def _kind_of(reader: CellReader, cell: str) -> str:
    """Returns the kind of one cell that is trimmed and not empty."""
    text = cell.removeprefix(TYPED)
    if text != cell:
        return _typed_kind(reader, cell)
    # In a database, a string is a string, whatever it looks like.
    if reader.rows.location.table or reader.rows.location.query:
        return "text"
    if text.lower() in ("true", "false") and not reader.rows.has_typed_cells:
        return "boolean"
    if _PLACEHOLDER.fullmatch(text):
        return "placeholder"
    if number_text.non_finite(text):
        return "non_finite"
    if number_text.readings(text) and not (len(text) == 8 and "%Y%m%d" in reader.date_format):
        kind = "text" if _IDENTIFIER.fullmatch(text) else _number_kind(reader, text)
        if not reader.rows.has_typed_cells or kind == "text":
            return kind
        return (
            "text"
            if kind == "decimal"
            else "fraction_as_text"
            if kind == "float"
            else "formatted_integer"
        )
    return _date_kind(reader, cell)


def _typed_kind(reader: CellReader, cell: str) -> str:
    """Returns the kind of a cell that its source has typed, which starts with `TYPED`."""
    text = cell[1:]
    if text in ("true", "false"):
        return "boolean"
    if text.startswith(("{", "[", "\\x")):
        return "binary" if text.startswith("\\") else "json"
    if number_text.non_finite(text):
        return "non_finite"
    if number_text.readings(text):
        return (
            "text"
            if reader.rows.is_grid and re.fullmatch(r"0\d+", text)
            else _number_kind(reader, cell)
        )
    return "time" if date_text.parse_time(text) else _date_kind(reader, cell)


def _number_kind(reader: CellReader, cell: str) -> str:
    try:
        number = reader.number(cell)
    except BadCell:  # The conversion reports the row.
        return (
            "float"
            if len(number_text.readings(cell)) == 2 or len(re.findall("[.,]", cell)) == 1
            else "formatted_integer"
        )
    if number is None:
        return "text"
    if not number.lstrip("-").isdigit():
        return "float" if number_text.fits_float(number) else "decimal"
    if not -(2**63) <= int(number) < 2**63:
        return "decimal" if cell.startswith(TYPED) else "text"
    # Several separators, a space or a trailing minus, as in 192.168.100.200 or 555 123 456, may not
    # mean a number. U+FDD0 is `TYPED`.
    if len(re.findall(r"[^\d\ufdd0+−-]", cell)) > 1 or " " in cell or cell.endswith("-"):
        return "formatted_integer"
    return "integer" if abs(int(number)) <= 2**53 else "long_integer"


def _date_kind(reader: CellReader, cell: str) -> str:
    day, time = date_text.split(cell.removeprefix(TYPED))
    if not reader.date_format and time is None and "." in day and date_text.has_short_year(day):
        return "text"  # 10.11.12 may be a version.
    try:
        if reader.moment(cell) is None:
            if not date_text.has_date_shape(day):
                return "text"
            return "date" if reader.date_format else "placeholder"
    except BadCell:  # The conversion reports the row.
        pass
    return "date" if time is None else "timestamp" if time.tzinfo is None else "timestamptz"
