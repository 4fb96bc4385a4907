"""Numbers as people write them."""

from __future__ import annotations

import decimal
import re

_SYMBOLS = str.maketrans("０１２３４５６７８９．，－＋−–\u00a0\u202f\u2009’", "0123456789.,-+--   '")
_NON_FINITE = {"nan": "NaN", "inf": "Infinity", "+inf": "Infinity", "infinity": "Infinity", "+infinity": "Infinity", "-inf": "-Infinity",
               "-infinity": "-Infinity"}


def _pattern(point: str, group: str) -> re.Pattern[str]:
    whole = rf"\d*|[1-9]\d{{0,2}}(?P<group>[{group} '])\d{{3}}(?:(?P=group)\d{{3}})*|[1-9]\d?(?:[{group}]\d\d)+[{group}]\d{{3}}"
    return re.compile(rf"(?=[{point}]?\d)(?P<whole>{whole})(?:[{point}](?P<fraction>\d+))?(?P<exponent>[eE][+-]?\d{{1,3}})?", re.ASCII)


_PATTERNS = {".": _pattern(".", ","), ",": _pattern(",", ".")}


def non_finite(text: str) -> str | None:
    return _NON_FINITE.get(text.lower())


def readings(text: str) -> dict[str, str]:
    """The canonical number for each decimal separator with which `text` is one. `1,234` has two readings."""
    if len(text) > 1000:
        return {}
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
            found[point] = sign + whole + (f".{match['fraction']}" if match["fraction"] else "") + (match["exponent"] or "")
    return found


def fits_float(number: str) -> bool:
    """Whether the number is the same after it has been stored as a 64-bit float and printed."""
    return decimal.Decimal(repr(float(number))) == decimal.Decimal(number)
