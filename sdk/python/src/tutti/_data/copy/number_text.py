"""Numbers as people write them.

The same text can be different numbers: `1,234` depends on whether the comma separates decimals or
thousands. `readings` returns every reading and does not guess, so that the caller can decide for a
whole column. The other functions tell whether an integer or a float holds a number without changing
it.
"""

from __future__ import annotations

import decimal
import re
import struct
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc

from tutti._data.copy.arrays import Array, data_bytes, with_data_bytes

_SYMBOLS = str.maketrans(
    "０１２３４５６７８９．，－＋−–\u00a0\u202f\u2009’", "0123456789.,-+--   '"
)
_NON_FINITE = {
    "nan": "NaN",
    "inf": "Infinity",
    "+inf": "Infinity",
    "infinity": "Infinity",
    "+infinity": "Infinity",
    "-inf": "-Infinity",
    "-infinity": "-Infinity",
}


def _pattern(point: str, group: str) -> re.Pattern[str]:
    """Matches a number with this decimal separator. Its whole part is plain digits, or in groups of
    three (`1,234,567`, also with spaces or apostrophes), or in the Indian style (`12,34,567`).
    """
    whole = rf"\d*|[1-9]\d{{0,2}}(?P<group>[{group} '])\d{{3}}(?:(?P=group)\d{{3}})*|[1-9]\d?(?:[{group}]\d\d)+[{group}]\d{{3}}"
    return re.compile(
        rf"(?=[{point}]?\d)(?P<whole>{whole})(?:[{point}](?P<fraction>\d+))?(?P<exponent>[eE][+-]?\d{{1,3}})?",
        re.ASCII,
    )


_PATTERNS = {".": _pattern(".", ","), ",": _pattern(",", ".")}


def non_finite(text: str) -> str | None:
    return _NON_FINITE.get(text.lower())


def readings(text: str) -> dict[str, str]:
    """Returns the canonical number that `text` means under each decimal separator that fits.

    `1,234` gives {".": "1234", ",": "1.234"}, and `1,5` only {",": "1.5"}. Parentheses or a
    trailing minus mean a negative number, as in accounting.
    """
    if len(text) > 1000:
        return {}
    if text.isascii() and text.isdigit():
        return dict.fromkeys(_PATTERNS, text)
    text = text.translate(_SYMBOLS)
    sign = "-"
    if text.startswith("(") and text.endswith(")"):
        text = text[1:-1]
    elif text.startswith("-"):
        text = text[1:]
    elif text.endswith("-"):
        text = text[:-1]
    else:
        sign, text = "", text.removeprefix("+")
    found = {}
    for point, pattern in _PATTERNS.items():
        if match := pattern.fullmatch(text):
            whole = re.sub(r"\D", "", match["whole"]) or "0"
            found[point] = (
                sign
                + whole
                + (f".{match['fraction']}" if match["fraction"] else "")
                + (match["exponent"] or "")
            )
    return found


def fits_float(number: str) -> bool:
    """Whether the number is the same after it has been stored as a 64-bit float and printed."""
    return decimal.Decimal(repr(float(number))) == decimal.Decimal(number)


def is_int64(number: str) -> bool:
    exact = decimal.Decimal(number)
    return exact.is_finite() and exact == exact.to_integral_value() and -(2**63) <= exact < 2**63


def survives_as_float(number: str, bits: int) -> bool:
    """Whether the nearest float, printed with as many digits, is the number. So 0.1 survives, and so does 0.10000000000000001."""
    exact = decimal.Decimal(number)
    if not exact.is_finite():
        return True
    try:
        nearest = (
            struct.unpack("f", struct.pack("f", float(exact)))[0] if bits == 32 else float(exact)
        )
    except OverflowError:
        return False
    digits = len("".join(map(str, exact.as_tuple().digits)).rstrip("0"))
    return decimal.Decimal(f"{nearest:.{max(digits, 1) - 1}e}") == exact


def doubtful_floats(numbers: Array, arrow_type: Any) -> Array:
    """The distinct canonical numbers that a float may not hold. The others are short, or are written as the float would be."""
    data = data_bytes(numbers)
    if b"e" not in data and b"E" not in data:
        numbers = numbers.filter(
            pc.greater(pc.binary_length(numbers), 6 if arrow_type == pa.float32() else 15)
        )
    return numbers.filter(
        pc.not_equal(numbers.cast(arrow_type).cast(pa.string()), numbers)
    ).unique()


def with_decimal_point(array: Array, separator: str) -> Array | None:
    """Removes the thousands separators from plain numbers. None if one is in a wrong place."""
    group = "," if separator == "." else "."
    if group.encode() in data_bytes(array):
        if not pc.all(
            pc.match_substring_regex(
                array, rf"^-?(?:\d+|[1-9]\d{{0,2}}(?:[{group}]\d{{3}})+)(?:[{separator}]\d+)?$"
            )
        ).as_py():
            return None
        array = pc.replace_substring(array, group, "")
    return (
        with_data_bytes(array, data_bytes(array).replace(b",", b".")) if separator == "," else array
    )
