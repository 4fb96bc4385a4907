"""Reads the cells of one column as a given type, the way that people write them.

`CellReader.convert` turns `1.234,5`, `31.01.2026` or `yes` into canonical text. It first tries
`regular`, which handles a whole array with Arrow if all cells have the usual shape. Otherwise it
parses each distinct value in Python (`_value`), which is slow but accepts all spellings. Both ways
must give the same value for a cell.

A cell with two readings, such as `1,234` or `03/04/2026`, is decided by the settings or by the
other cells of its file (see `conventions`). If nothing decides, it is an error. So is a cell that
the type would alter, such as `007` in an integer column. `BadCell` has the position in the array,
and `conversion` adds the row and the column.

Cells that the source has typed, which start with `rows.TYPED`, are canonical already.
"""

from __future__ import annotations

import contextlib
import datetime
import decimal
import json
import math
import re
import unicodedata
import zoneinfo

import pyarrow as pa
import pyarrow.compute as pc

from tutti._data.copy import date_text, number_text
from tutti._data.copy.arrays import data_bytes, mapped, strings, to_text
from tutti._data.copy.conventions import Conventions
from tutti._data.copy.rows import TYPED, Array, Column, Rows, arrow_type_of, first_true, quoted
from tutti._runtime.run_warnings import warn

# Text that a spreadsheet program would evaluate when it opens a CSV file. A signed number or a phone number is harmless.
FORMULA = r"'*(?:[=@]|[+-][\d .,()/-]*[^\d .,()/-])"

IDENTIFIER = r"[-(]?0\d.*|\+\d[\d ]{6,}|\d+[eE]\d+"  # 007, +4930123456, 12E3

_TYPED_BYTES = TYPED.encode()
# The characters that a plain number of each type can have. `type in _CHARACTERS` therefore also
# tests for a numeric type.
_CHARACTERS = {"integer": b"0123456789-", "float": b"0123456789-+.eE", "decimal": b"0123456789-."}
_BOOLEANS = dict.fromkeys(("true", "t", "yes", "y", "1"), "true") | dict.fromkeys(
    ("false", "f", "no", "n", "0"), "false"
)
_HINT = "fix the cell, list it in copy.null_values for this column or in from.null_values for all, or set another type in copy.columns"


class BadCell(Exception):
    """A cell that cannot be converted. `position` is its index in the array."""

    def __init__(self, problem: str) -> None:
        super().__init__(problem)
        self.position = 0

    @classmethod
    def at(cls, array: Array, position: int, problem: str) -> BadCell:
        value = to_text(array[position : position + 1])[0].as_py()
        error = cls(problem if value is None else f"{quoted(value)} {problem}")
        error.position = position
        return error


def reject(array: Array, mask: Array, problem: str) -> None:
    """Raises `BadCell` for the first cell for which `mask` is true."""
    if (position := first_true(mask)) is not None:
        raise BadCell.at(array, position, problem)


def identifiers(array: Array) -> Array:
    """The cells that look like numbers, but would not be the same as numbers."""
    data = data_bytes(array)
    # Without these characters, only a leading zero can match, so the slow regex sees fewer cells.
    if not any(character in data for character in (b"+", b"(", b"e", b"E")):
        array = array.filter(
            pc.starts_with(pc.ascii_ltrim(array, "-") if b"-" in data else array, "0")
        )
    return array.filter(pc.match_substring_regex(array, f"^(?:{IDENTIFIER})$"))


def has_only(data: bytes, characters: bytes) -> bool:
    # The first bytes reject most columns of another type.
    return not data[:100].translate(None, characters) and not data.translate(None, characters)


def can_cast(array: Array, arrow_type: object) -> bool:
    try:
        array[:1].cast(arrow_type)  # A failing cast is slow for a whole array.
        array.cast(arrow_type)
    except pa.ArrowInvalid:
        return False
    return True


def null_where(array: Array, mask: Array) -> Array:
    return pc.if_else(mask, pa.scalar(None, pa.string()), array) if pc.any(mask).as_py() else array


class CellReader:
    """Converts the batches of the column `index` of `rows`. It is shared by inference, which only
    probes cells, and by the conversion.
    """

    def __init__(self, rows: Rows, index: int, conventions: Conventions) -> None:
        self.rows = rows
        self.index = index
        self.conventions = conventions
        self._options = rows.location
        # A marker is a string that stands for NULL, such as NA. A column's own list in
        # `copy.null_values` replaces the general one in `from.null_values`.
        own_markers = rows.columns[index].null_values
        self._null_values = rows.location.null_values if own_markers is None else own_markers
        self._reports_markers = own_markers is None
        self._reports_spaces = True
        # A column that has a type in its source needs no guesses about separators or date orders.
        self._is_canonical = rows.columns[index].type not in ("", "text")
        self._is_declared_number = bool(rows.declared_types) and rows.declared_types[
            index
        ].startswith(tuple(_CHARACTERS))
        self._zone = zoneinfo.ZoneInfo(self._options.timezone) if self._options.timezone else None
        self.date_format = self._options.date_format
        if self.date_format not in ("", "serial"):
            self.date_format = date_text.strptime_format(self.date_format)

    def without_nulls(self, array: Array) -> Array:
        if not self._null_values:
            return array
        values = [prefix + text for text in self._null_values for prefix in ("", TYPED)]
        is_null = pc.is_in(pc.utf8_trim_whitespace(array), strings(values))
        if self.rows.columns[self.index].type in ("float", "decimal"):  # -999 is also -999.0.
            is_null = pc.or_(
                is_null,
                pc.is_in(
                    pc.replace_substring_regex(array, r"(?:(\.\d*[1-9])0+|\.0+)$", r"\1"),
                    strings(values),
                ),
            )
        return null_where(array, is_null)

    def trimmed(self, array: Array) -> Array:
        array = pc.utf8_trim_whitespace(array)
        return null_where(array, pc.equal(array, ""))

    def untagged(self, array: Array) -> Array:
        """Removes the prefix `TYPED` from the cells that have it."""
        return (
            pc.replace_substring_regex(array, f"^{TYPED}", "")
            if self.rows.has_typed_cells
            else array
        )

    def with_boolean_digits(self, array: Array) -> Array:
        """Replaces words such as `true` by 1 and 0."""
        array = self.without_nulls(to_text(array))
        positions = pc.index_in(
            pc.utf8_lower(pc.utf8_trim_whitespace(self.untagged(array))), strings(_BOOLEANS)
        )
        return pc.coalesce(
            strings(str(int(value == "true")) for value in _BOOLEANS.values()).take(positions),
            array,
        )

    def with_json_strings(self, array: Array) -> Array:
        """Quotes the strings of a JSON file, except those that hold an object or an array."""
        array = self.without_nulls(array)
        if self.is_canonical(array):
            return array
        return mapped(
            array,
            lambda cell: (
                cell
                if cell.lstrip()[:1] in ("", TYPED, "{", "[")
                else json.dumps(cell, ensure_ascii=False)
            ),
        )

    def is_canonical(self, array: Array) -> bool:
        """Whether all cells are canonical text already, because the source has typed either the
        column or each cell.
        """
        return self._is_canonical or (
            self.rows.has_typed_cells
            and data_bytes(array).count(_TYPED_BYTES) == len(array) - array.null_count
        )

    def convert(self, array: Array, column: Column) -> Array:
        """Returns the cells as values of the column's type, or raises `BadCell`. The result is
        canonical text, unless the array already has the right type.
        """
        own_type = self.rows.columns[self.index].type
        if column.type == own_type != "text" and not self._null_values:
            return array
        if own_type == "boolean" and column.type in _CHARACTERS:
            array = array.cast(pa.bool_()).cast(pa.int8())
        null_count, array = array.null_count, self.without_nulls(to_text(array))
        if column.type == "text":
            if (
                self._reports_markers
                and self._null_values
                and array.null_count > null_count
                and not column.is_untyped
            ):
                self._report_markers()
            return self._text(array)
        if column.type == own_type:
            return array
        if column.type in _CHARACTERS and self.rows.is_grid and self.rows.has_typed_cells:
            array = self._codes_as_numbers(array, column.type)
        regular = self.regular(array, column.type)
        if regular is None:
            array = self.trimmed(array)
            regular = self.regular(array, column.type)
        if column.type in _CHARACTERS and not self._is_canonical and not self._is_declared_number:
            self._check_identifiers(array, column.type)
        if regular is not None:
            return regular
        # The slow path parses each distinct cell once.
        encoded = array.dictionary_encode()
        values = []
        for text in encoded.dictionary.to_pylist():
            try:
                values.append(self._value(text, column.type))
            except BadCell as error:
                error.position = pc.index(array, text).as_py()
                raise
        return strings(values).take(encoded.indices)

    def _report_markers(self) -> None:
        """Reports that `from.null_values` has matched a cell of a text column.

        A marker for missing numbers can be a value elsewhere, as NA is the code of Namibia.
        """
        self._reports_markers = False
        name = self.rows.columns[self.index].name
        message = f'from.null_values also applies to the text column "{name}"; copy.null_values can give it its own list'
        if self.rows.declared_types and self.rows.declared_types[self.index]:
            warn("column_guessed", message)
        else:
            print(message)

    def _codes_as_numbers(self, array: Array, type_name: str) -> Array:
        """Removes the leading zeros of codes that a sheet stores as numbers, and that only their
        format has padded.
        """
        if not pc.match_substring_regex(array, rf"^{TYPED}0\d+$").true_count:
            return array
        if not self._is_declared_number:
            warn(
                "column_guessed",
                f'the codes in the column "{self.rows.columns[self.index].name}" lose their leading zeros. Use a text column, '
                f"or set the type {type_name} in copy.columns if they are numbers",
            )
        return pc.replace_substring_regex(array, rf"^({TYPED})0+(\d+)$", r"\1\2")

    def _check_identifiers(self, array: Array, type_name: str) -> None:
        """Rejects a cell such as `007` or `+4930123456`, which would not read the same as a number.
        `12e3` is allowed in a float column.
        """
        for text in identifiers(array).unique().to_pylist():
            if number_text.readings(text) and not (
                type_name == "float" and re.fullmatch(r"[1-9]\d*e\d+", text)
            ):
                raise BadCell.at(
                    array,
                    pc.index(array, text).as_py(),
                    f"looks like an identifier, which a column of the type {type_name} would "
                    f"alter. Set the type text in copy.columns, or the type {type_name} if it is a number",
                )

    def _text(self, array: Array) -> Array:
        """Returns the cells of a text column. In a grid (a CSV file or a sheet), it removes the
        apostrophe that guards a formula in CSV, and with `normalize` trims the cells and composes
        their accents.
        """
        array = self.untagged(array)
        if not self.rows.is_grid or self._options.exact:
            return array
        untrimmed = array
        if self._options.normalize:
            array = self.trimmed(array)
        data = data_bytes(array)
        if self._reports_spaces and len(data) < len(data_bytes(untrimmed)):
            self._reports_spaces = False
            print(
                f'column "{self.rows.columns[self.index].name}" has values with spaces around them, '
                "which are removed; to keep them, set from.normalize to false"
            )
        if b"'" in data and self._options.format == "csv":
            array = pc.replace_substring_regex(array, f"^'({FORMULA})", r"\1")
        if (
            self._options.normalize
            and not data.isascii()
            and not unicodedata.is_normalized("NFC", data.decode(errors="replace"))
        ):
            array = strings(
                [text and unicodedata.normalize("NFC", text) for text in array.to_pylist()]
            )
        return array

    def regular(self, array: Array, type_name: str) -> Array | None:
        """The fast path: converts the whole array with Arrow. Returns None if a cell has an unusual
        shape, so that the caller parses the cells one by one.
        """
        is_canonical = self.is_canonical(array)
        if is_canonical:
            array = self.untagged(array)
        if type_name in _CHARACTERS:
            return self._regular_numbers(array, type_name, is_canonical)
        if type_name == "boolean":
            return array.cast(pa.bool_()).cast(pa.string()) if can_cast(array, pa.bool_()) else None
        # Arrow would read a date in the format year-day-month as an ISO date, and swap day and
        # month.
        if type_name in ("date", "timestamp", "timestamptz") and (
            is_canonical or not self.date_format.startswith("%Y-%d")
        ):
            dates = array if is_canonical else self._year_first(array)
            return (
                dates
                if dates is not None and can_cast(dates, arrow_type_of(Column("", type_name)))
                else None
            )
        return None

    def _year_first(self, array: Array) -> Array | None:
        """Rewrites dates such as `31.01.2026` as `2026-01-31`, if the first cell has that shape.
        Returns None if the order of day and month is unknown, or if a cell does not fit.
        """
        match = re.match(
            r"\d\d?([-/.])\d\d?\1\d{4}", data_bytes(array[:100])[:10].decode(errors="replace")
        )
        if not match:
            return array
        mark = match[1]
        if self.date_format:
            order = {
                f"%d{mark}%m{mark}%Y": date_text.DAY_FIRST,
                f"%m{mark}%d{mark}%Y": date_text.MONTH_FIRST,
            }.get(self.date_format, "")
        else:
            order = date_text.DAY_FIRST if mark == "." else self.conventions.date_order(self.index)
        dates = date_text.year_first(array, mark, order) if order else None
        if dates is None or pc.any(pc.starts_with(dates, "0000")).as_py():
            return None
        self.conventions.date_formats.add(order.replace("/", mark))
        # Canonical text is a date (10 characters), or a date, a space and a time with seconds (19).
        # Other shapes, such as a time without seconds, are normalized by a cast.
        is_canonical = set(pc.binary_length(dates).unique().to_pylist()) <= {
            None,
            10,
            19,
        } and b"T" not in data_bytes(dates)
        return (
            dates
            if is_canonical or not can_cast(dates, pa.timestamp("us"))
            else to_text(dates.cast(pa.timestamp("us")))
        )

    def _regular_numbers(self, array: Array, type_name: str, is_canonical: bool) -> Array | None:
        data = data_bytes(array)
        if not has_only(
            data, _CHARACTERS[type_name] + (b"" if type_name == "integer" or is_canonical else b",")
        ):
            return None
        if not is_canonical and (b"." in data or b"," in data):
            separator = self.conventions.decimal_separator(self.index)
            array = number_text.with_decimal_point(array, separator) if separator else None
            if array is None:
                return None
        if not can_cast(array, pa.int64() if type_name == "integer" else pa.float64()):
            return None
        has_exponent = b"e" in data or b"E" in data
        return (
            None if has_exponent and pc.any(pc.is_inf(array.cast(pa.float64()))).as_py() else array
        )

    def _value(self, cell: str, type_name: str) -> str:
        """The slow path: returns one cell as canonical text, or raises `BadCell`."""
        text = cell.removeprefix(TYPED)
        value: str | None = None
        if type_name in _CHARACTERS:
            value = self._number(cell, type_name)
        elif type_name == "boolean":
            value = _BOOLEANS.get(text.lower())
        elif type_name == "time":
            value = None if (time := date_text.parse_time(text)) is None else str(time)
        elif type_name == "binary":
            value = text if re.fullmatch(r"\\x(?:[0-9a-fA-F]{2})*", text) else None
        elif type_name == "json":
            with contextlib.suppress(ValueError, RecursionError):
                json.loads(text, parse_constant=int)  # NaN is not JSON.
                value = text
        elif moment := self.moment(cell):
            value = self._temporal(cell, *moment, type_name)
        elif re.fullmatch(r"\d{5}(?:\.\d+)?", text):
            raise BadCell(
                f"{quoted(cell)} is a number, not a date; if it counts days as a spreadsheet does, set from.date_format to serial"
            )
        elif self.date_format or re.search(r"\d", text):
            expected = (
                f"in the format {self._options.date_format}"
                if self.date_format
                else "in a known format"
            )
            raise BadCell(
                f"{quoted(cell)} is not a valid {type_name} {expected}; fix the cell, or set from.date_format"
            )
        if value is None:
            raise BadCell(f"{quoted(cell)} is not a valid {type_name}; {_HINT}")
        return value

    def number(self, cell: str) -> str | None:
        """Returns a cell as a number with a decimal point and without grouping, or None if it is no
        number. Raises `BadCell` if it is ambiguous or contradicts the known decimal separator.
        """
        if self._is_canonical or cell.startswith(TYPED):
            return number_text.readings(cell.removeprefix(TYPED)).get(".")
        # `found` has the value for each decimal separator that is possible. `1,234` gives {".":
        # "1234", ",": "1.234"}.
        found = number_text.readings(cell)
        if not found or (len(found) == 2 and found["."] == found[","]):
            return found.get(".")
        separator = self.conventions.decimal_separator(self.index)
        if not separator and len(found) == 2:
            raise BadCell(
                f'{quoted(cell)} is ambiguous: it can be {found["."]} or {found[","]}. Set from.decimal to "." or ","'
            )
        if separator and separator not in found:
            raise BadCell(
                f'{quoted(cell)} is not a number with "{separator}" as the decimal separator, which '
                + (
                    "from.decimal sets"
                    if self._options.decimal
                    else "other rows use; fix the cell, or set from.decimal"
                )
            )
        return found[separator] if separator else next(iter(found.values()))

    def _number(self, cell: str, type_name: str) -> str | None:
        """Returns `number(cell)` after checking that it fits the type. NaN and infinity
        count too.
        """
        number = self.number(cell)
        if number is None:
            return (
                None if type_name == "integer" else number_text.non_finite(cell.removeprefix(TYPED))
            )
        if type_name == "float":
            return None if math.isinf(float(number)) else number
        exact = decimal.Decimal(number)
        if type_name == "decimal":
            return format(exact, "f")
        if exact != exact.to_integral_value():
            raise BadCell(f"{quoted(cell)} has a fraction, but the column is an integer")
        if not -(2**63) <= exact < 2**63:
            raise BadCell(f"{quoted(cell)} is too large for an integer column")
        return str(int(exact))

    def moment(self, cell: str) -> tuple[datetime.date, datetime.time | None] | None:
        """Parses a cell as a date and an optional time of day. Returns None if it is no date.

        The format `serial` means a count of days, as spreadsheets store dates.
        """
        text = cell.removeprefix(TYPED)
        day, time = date_text.split(text)
        if self.date_format == "serial" and re.fullmatch(r"\d{1,6}(?:[.,]\d+)?", text, re.ASCII):
            value = date_text.from_serial(float(text.replace(",", ".")))
            return value.date(), value.time() if value.time() != datetime.time() else None
        found = date_text.readings(day)
        if self.date_format not in ("", "serial") and not (
            found and (self._is_canonical or cell.startswith(TYPED))
        ):
            with contextlib.suppress(ValueError):
                return datetime.datetime.strptime(day, self.date_format).date(), time
            with contextlib.suppress(ValueError):
                value = datetime.datetime.strptime(text, self.date_format)
                return value.date(), value.timetz()
            # A format with a two-digit year also accepts four digits, which another file may have.
            if found and date_text.has_date_shape(day) and self.date_format.endswith("%y"):
                with contextlib.suppress(ValueError):
                    return datetime.datetime.strptime(
                        day, self.date_format.replace("%y", "%Y")
                    ).date(), time
            # A date that starts with its year is read even if it does not match the format.
            if not re.match(r"\d{4}", day):
                return None
        if re.fullmatch(r"\d{8}", day, re.ASCII):
            found = date_text.readings(f"{day[:4]}-{day[4:6]}-{day[6:]}")
        if date_text.has_short_year(day):
            raise BadCell(
                f"{quoted(cell)} is ambiguous, because its year has two digits. Set from.date_format, for example to DD/MM/YY or "
                "MM/DD/YY, or set the type text in copy.columns"
            )
        return (self._choose_date(cell, found), time) if found else None

    def _choose_date(self, cell: str, found: dict[str, datetime.date]) -> datetime.date:
        """Picks among the readings of a date, which `found` has by their order of day and month. A
        date with dots, such as `03.04.2026`, always has the day first.
        """
        dates = list(found.values())
        if (len(dates) == 2 and dates[0] == dates[1]) or "." in cell[:3]:
            return dates[0]
        order = self.conventions.date_order(self.index)
        if order:
            self.conventions.date_formats.add(order.replace("/", "-" if "-" in cell[:3] else "/"))
        if not order and len(dates) == 2:
            raise BadCell(
                f"{quoted(cell)} is ambiguous: it can be {dates[0]} or {dates[1]}. "
                f"Set from.date_format to {date_text.DAY_FIRST} or {date_text.MONTH_FIRST}"
            )
        if order and order not in found:
            raise BadCell(
                f"{quoted(cell)} is not a date in the order {order}, which other rows use; fix the cell, or set from.date_format"
            )
        return found[order] if order else dates[0]

    def _temporal(
        self, cell: str, day: datetime.date, time: datetime.time | None, type_name: str
    ) -> str:
        """Returns a parsed moment as canonical text of the type. If only one of the cell and the
        type has a time zone, `from.timezone` converts between them.
        """
        value = datetime.datetime.combine(day, time or datetime.time())
        if type_name == "date":
            if value.time() != datetime.time():
                raise BadCell(f"{quoted(cell)} has a time of day, but the column is a date")
            return str(day)
        if (value.tzinfo is None) == (type_name == "timestamp"):
            return str(value)
        if self._zone is None:
            raise BadCell(
                f"{quoted(cell)} has {'a' if value.tzinfo else 'no'} UTC offset, but the column is a timestamp "
                f"{'without' if value.tzinfo else 'with'} time zone. Set from.timezone, for example to UTC"
            )
        if value.tzinfo:
            return str(value.astimezone(self._zone).replace(tzinfo=None))
        value = value.replace(tzinfo=self._zone)
        if value.utcoffset() != value.replace(fold=1).utcoffset():
            raise BadCell(
                f"{quoted(cell)} occurs twice or not at all in {self._zone}, because the clocks change; add its UTC offset"
            )
        return str(value.astimezone(datetime.timezone.utc))
