"""Recognizes a row of totals at the end of a grid. Loaded as data, it would double each sum.

A known label such as `Total` is an error. In any other language, the numbers show it: they equal
the sums of their columns. That can be a coincidence, so it is a warning.

Adding up a column takes another pass over the source. An ordinary last row avoids it, because the
rows just above it already add up to more.
"""

from __future__ import annotations

import contextlib
import dataclasses
import decimal
import math
import re

import pyarrow as pa
import pyarrow.compute as pc

from tutti._data.copy import doubts, number_text
from tutti._data.copy.arrays import data_bytes
from tutti._data.copy.rows import TYPED, Array, Batch, Batches, Rows, padded, quoted, records_of
from tutti._data.errors import DataError

_LABEL = re.compile(
    r"(?:grand |sub)?totals?|sum|summe|gesamt(?:summe|ergebnis)?|totale|totaal|somme|suma|итого|合計|合计",
    re.IGNORECASE,
)
_COLUMNS_MAX = 20
_NEARBY_ROWS = 200
_EVIDENCE_MIN = 3


@dataclasses.dataclass
class Sum:
    """A number of a row under one decimal separator, and the sum of the cells above it."""

    column: int
    separator: str
    stated: decimal.Decimal
    actual: float = 0.0
    term_count: int = 0  # Zeros do not count.
    first_term: float = 0.0

    def terms(self, batch: Batch) -> Array:
        numbers = numbers_of(padded(batch, self.column + 1).arrays[self.column], self.separator)
        return numbers.filter(pc.not_equal(numbers, 0))

    def add(self, batch: Batch) -> None:
        if len(terms := self.terms(batch)):
            self.first_term = self.first_term or terms[0].as_py()
            self.actual += pc.sum(terms).as_py()
            self.term_count += len(terms)

    @property
    def last_digit(self) -> float:
        return 10.0 ** min(0, int(self.stated.as_tuple().exponent))

    def equals(self, number: float) -> bool:
        """Whether the stated number is `number`, rounded to the stated digits."""
        return math.isclose(number, self.stated, rel_tol=1e-12, abs_tol=self.last_digit / 2)

    def is_exceeded_by(self, batch: Batch) -> bool:
        """Whether the numbers of these rows have one sign, and already add up to more."""
        terms = self.terms(batch)
        if pc.less(terms, 0).true_count not in (0, len(terms)):
            return False
        partial = pc.sum(terms, min_count=0).as_py()
        return abs(partial) > abs(self.stated) and not self.equals(partial)

    @property
    def evidence(self) -> int:
        """How unlikely the match is by chance: a point for each digit, and for each term after the
        second. It is 0 without a match, for two equal rows, and for a series such as 10, 20, 30.
        """
        is_series = self.term_count == 2 and math.isclose(3 * self.first_term, self.actual)
        if self.term_count < 2 or is_series or not self.equals(self.actual):
            return 0
        digits = f"{self.stated.normalize():f}".replace(".", "").lstrip("-0")
        return len(digits) + self.term_count - 2


class LastRowCheck:
    """`batches` reads all rows of the table, including the last one."""

    def __init__(self, grid: Rows, batches: Batches) -> None:
        self._grid = grid
        self._batches = batches
        self._has_compared_sums = False

    def run(self, last: Batch) -> None:
        """Checks the last row of the last batch. Each pass over the source calls this."""
        number, cells = next(records_of([last.slice(len(last) - 1, len(last))]))
        texts = [(cell or "").removeprefix(TYPED).strip() for cell in cells]
        filled = [text for text in texts if text]
        labels = [text for text in filled if not number_text.readings(text)]
        problem = f"{self._grid.name}: the last row, {number}, looks like a row of totals" + (
            f" ({quoted(labels[0])})" if labels else ""
        )
        remedy = "Set from.footer_rows to 1 to skip it, or to 0 to copy it"
        if len(labels) == 1 and len(filled) > 1 and _LABEL.fullmatch(labels[0].rstrip(": ")):
            raise DataError(f"{problem}. {remedy}")
        if not self._has_compared_sums and self._has_sums(texts, last):
            doubts.report(
                "footer_rows",
                f"{problem}, because it has the sums of the rows above it. The step reads it as data. {remedy}",
            )
        self._has_compared_sums = True

    def _has_sums(self, cells: list[str], last: Batch) -> bool:
        """Whether at least half of the numbers are sums. The others can be averages or a year."""
        sums = stated_sums(cells)
        column_count = len({each.column for each in sums})
        nearby = last.slice(max(0, len(last) - 1 - _NEARBY_ROWS), len(last) - 1)
        sums = [each for each in sums if not each.is_exceeded_by(nearby)]
        if not sums or 2 * len({each.column for each in sums}) < column_count:
            return False
        for batch in self._batches():
            is_last = batch.row_numbers[-1] == last.row_numbers[-1]
            for each in sums:
                each.add(batch.slice(0, len(batch) - 1) if is_last else batch)
        evidence = {each.column: each.evidence for each in sums if each.evidence}
        return 2 * len(evidence) >= column_count and sum(evidence.values()) >= _EVIDENCE_MIN


def stated_sums(cells: list[str]) -> list[Sum]:
    """Returns the readings of the first numbers of a row that are not zero."""
    columns = [
        [
            Sum(column, separator, decimal.Decimal(number))
            for separator, number in number_text.readings(cell).items()
            if float(number)
        ]
        for column, cell in enumerate(cells)
    ]
    return [each for sums in list(filter(None, columns))[:_COLUMNS_MAX] for each in sums]


def numbers_of(cells: Array, separator: str) -> Array:
    """Returns the numbers of a column as floats, and 0 for its other cells. It is faster and more
    lenient than `number_text.readings`: it does not check where the thousands separators are.
    """
    group = "," if separator == "." else "."
    cells = pc.replace_substring(pc.replace_substring(cells, group, ""), ",", ".")
    is_short = (pc.max(pc.binary_length(cells)).as_py() or 0) < 99
    if is_short and not data_bytes(cells).translate(None, b"0123456789.-"):
        with contextlib.suppress(pa.ArrowInvalid):
            return cells.cast(pa.float64()).fill_null(0)
    cells = pc.replace_substring_regex(cells, f"^\\+|[{TYPED}\\s'’\u00a0\u202f\u2009]", "")
    cells = pc.replace_substring_regex(cells, r"^[(−–]([\d.]+)\)?$|^([\d.]+)-$", r"-\1\2")
    is_number = pc.match_substring_regex(cells, r"^-?\d{0,99}\.?\d{1,99}(?:[eE][+-]?\d{1,2})?$")
    return pc.if_else(is_number, cells, "0").cast(pa.float64()).fill_null(0)
