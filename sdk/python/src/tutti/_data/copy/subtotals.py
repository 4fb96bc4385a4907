"""Recognizes a subtotal among the rows of a grid. Loaded as data, it would double a part of each sum.

One subtotal is enough for the warning, and a report has its first one near the top. So only the
first rows are examined, and the cost does not grow with the file.

A row is a candidate if it has a label such as `Total`, or a number that is the sum of all rows above
it. Either can be chance, so `_is_subtotal` asks for more.
"""

from __future__ import annotations

import itertools
import math
from collections.abc import Iterator

import pyarrow as pa
import pyarrow.compute as pc

from tutti._data.copy import doubts, number_text, totals
from tutti._data.copy.arrays import data_bytes
from tutti._data.copy.rows import TYPED, Array, Batch, Rows, limited, quoted

_ROWS_MAX = 5000
_COLUMNS_MAX = 8
_CANDIDATES_MAX = 4
_SAMPLE_CELLS = 5
_LABEL = r"(?i)total|totaal|\bsum\b|summ?[ae]\b|somme\b|gesamt|ergebnis|итог|[合小][計计]"
# Numbers that match with lower odds than one in this many may do so by chance.
_ODDS_MIN = 100


class SubtotalCheck:
    def __init__(self, grid: Rows) -> None:
        self._grid = grid
        self._has_run = False

    def watch(self, batches: Iterator[Batch]) -> Iterator[Batch]:
        """Passes the batches on. The first pass that gets far enough checks their first rows."""
        if not self._has_run:
            first: list[Batch] = []
            row_count = 0
            for batch in batches:
                yield batch
                first.append(batch)
                if (row_count := row_count + len(batch)) >= _ROWS_MAX:
                    break
            if first:
                self._check(_joined(list(limited(first, _ROWS_MAX))))
            self._has_run = True
        yield from batches

    def _check(self, rows: Batch) -> None:
        for position, group, is_labeled in itertools.chain(_by_label(rows), _by_sum(rows)):
            if position == len(rows) - 1 and self._grid.location.footer_rows is None:
                continue  # The last row has its own check.
            cells = [_text(array[position].as_py()) for array in rows.arrays]
            if _is_subtotal(cells, group, is_labeled):
                label = " ".join(cell for cell in cells if cell and not number_text.readings(cell))
                doubts.report(
                    "footer_rows",
                    f"{self._grid.name}: row {rows.row_numbers[position]} looks like a subtotal"
                    + (f" ({quoted(label)})" if label else "")
                    + f", because it has the sums of the rows {group.row_numbers[0]} to {group.row_numbers[-1]}. "
                    "The step reads such rows as data. Remove them from the file, or filter them after the load. "
                    "To copy all rows without this warning, set from.footer_rows to 0",
                )
                return


def _by_label(rows: Batch) -> Iterator[tuple[int, Batch, bool]]:
    """Yields the first labeled rows, each with the rows up to the previous and to the next label."""
    is_label = pc.match_substring_regex(pa.concat_arrays(rows.arrays), _LABEL)
    labeled = {index % len(rows) for index in pc.indices_nonzero(is_label).to_pylist()}
    bounds = [-1, *sorted(labeled), len(rows)]
    candidates = (
        (position, rows.slice(above + 1, below), True)
        for above, below in itertools.pairwise(bounds)
        for position in (below, above)
        if below - above > 2 and 0 <= position < len(rows)
    )
    return itertools.islice(candidates, 2 * _CANDIDATES_MAX)


def _by_sum(rows: Batch) -> Iterator[tuple[int, Batch, bool]]:
    """Yields the first rows in which a number is the sum of those above it, each with those rows."""
    positions = set()
    for numbers in itertools.islice(_numeric_columns(rows), _COLUMNS_MAX):
        error = pc.subtract(pc.cumulative_sum(numbers), pc.add(numbers, numbers))
        is_sum = pc.less(pc.abs(error), pc.multiply(pc.abs(numbers), 1e-9))
        positions.update(pc.indices_nonzero(is_sum).to_pylist())
    for position in sorted(positions - {0, 1})[:_CANDIDATES_MAX]:
        yield position, rows.slice(0, position), False


def _numeric_columns(rows: Batch) -> Iterator[Array]:
    """Yields the numbers of each column, under each decimal separator that its first cells allow."""
    for array in rows.arrays:
        sample = array.drop_null()[:_SAMPLE_CELLS].to_pylist()
        if readings := [found for cell in sample if (found := number_text.readings(_text(cell)))]:
            data = data_bytes(array)
            separators = {".", ","} if b"." in data or b"," in data else {"."}
            yield from (
                totals.numbers_of(array, one) for one in sorted(separators.intersection(*readings))
            )


def _is_subtotal(cells: list[str], group: Batch, is_labeled: bool) -> bool:
    """A subtotal has two of three signs: a label, sums in half of its numbers, and unlikely sums."""
    sums = totals.stated_sums(cells)
    odds = {}
    for each in sums:
        terms = each.terms(group).to_pylist()
        # In a column of row numbers, 3 follows 1 and 2.
        if len(terms) > 1 and each.equals(sum(terms)) and each.stated != 3:
            odds[each.column] = _odds(each, terms)
    has_half = bool(odds) and 2 * len(odds) >= len({each.column for each in sums})
    return is_labeled + has_half + (math.prod(odds.values()) >= _ODDS_MIN) >= 2


def _odds(total: totals.Sum, terms: list[float]) -> float:
    """Returns how many values a cell of this size could have had: 465 after 121 and 344, but only 3
    after 1000 and 500. Numbers with both signs often reach a small sum, so that counts for nothing.
    """
    size = abs(float(total.stated))
    if size < max(map(abs, terms)):
        return 1
    step = math.gcd(*(round(term * 10**4) for term in terms)) / 10**4
    return size / max(step, total.last_digit)


def _joined(batches: list[Batch]) -> Batch:
    columns = zip(*(batch.arrays for batch in batches), strict=True)
    row_numbers = [number for batch in batches for number in batch.row_numbers]
    return Batch(list(map(pa.concat_arrays, columns)), row_numbers)


def _text(cell: str | None) -> str:
    return (cell or "").removeprefix(TYPED).strip()
