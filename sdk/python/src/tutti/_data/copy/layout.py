"""Finds the table in a grid of cells: CSV, a worksheet or a Google sheet.

Exports often have titles above the header, units below it, and totals at the end. `find_table`
looks at the first 100 rows that are not blank, chooses the header, and returns the rows below it
with their column names. The header is normally the first row that is as wide as the table, because
titles have fewer cells.

A wrong guess would silently drop rows, or load a total as data. So a row is skipped only if it
cannot be data, and the `_check` functions reject each doubtful case with the setting that resolves
it: `header_row`, `data_row` or `footer_rows`. They cover data above the header, a header with a
missing name, a row of units, a repeated header, a row of totals, and cells outside the named
columns. The last three are checked while the batches are read. Further header rows
(`extra_headers`), sums without a known label (`totals`) and `subtotals` can be data, and so only get
a warning.
"""

from __future__ import annotations

import collections
import dataclasses
import re
import unicodedata
from collections.abc import Iterable, Iterator, Sequence

import pyarrow.compute as pc

from tutti._data.copy import doubts, extra_headers, subtotals, totals
from tutti._data.copy.arrays import data_bytes
from tutti._data.copy.cells import FORMULA
from tutti._data.copy.rows import (
    COLUMNS_MAX,
    TYPED,
    Array,
    Batch,
    Column,
    Rows,
    first_true,
    fold,
    limited,
    padded,
    quoted,
    records_of,
)
from tutti._data.copy.sample_rows import Row, value_kind
from tutti._data.errors import DataError

_SAMPLE_ROWS = 100
_TITLE_ROWS_MAX = 10
# Matches a cell with a letter, or a short date such as 2026-01 or 1/15/26.
_CODE_OR_DATE = re.compile(r"[^\W\d]|^\d{4}-\d\d$|^\d+[-./]\d+[-./]\d+$")
_NUMERIC = re.compile(r"\W*\d")
# A unit below a column name: `(kg)`, `[%]`, `m2`, `in EUR`.
_UNIT = re.compile(r"[(\[].*[)\]]|[^\s\d]{1,6}[23]?|in \S+|units?")


def find_table(grid: Rows, *, allows_short_rows: bool = True) -> Rows:
    """Returns the rows below the header, with their columns. `grid` has no columns yet, and its
    batches may differ in width.
    """
    options = grid.location
    known_rows = max(options.header_row or 0, options.data_row or 0)
    sample = [
        Row(number, [(cell or "").removeprefix(TYPED).strip() for cell in cells])
        for number, cells in records_of(
            limited(_without_blank_rows(grid.batches()), known_rows + _SAMPLE_ROWS)
        )
    ]
    if not sample:
        return dataclasses.replace(grid, batches=lambda: iter(()))
    header = _header(grid, sample)
    first_row = options.data_row or header.number + 1
    if first_row <= header.number:
        raise DataError(
            f"{grid.name}: from.data_row must be below the header, which is row {header.number}"
        )
    body = [row for row in sample if row.number >= first_row]
    if options.data_row is None and header.number:
        _check_second_header(grid, body)
        if options.side == "from" and not options.exact:
            _warn_of_extra_headers(grid, header, body)
    names = _column_names(grid, header, body)

    def below_header() -> Iterator[Batch]:
        if options.exact:  # An empty line is a row only in a table with one column.
            kept = (
                batch.filter(batch.arrays[0].is_valid())
                if len(names) > len(batch.arrays) == 1
                else batch
                for batch in grid.batches()
            )
        below = (
            _from_row(batch, first_row)
            for batch in (kept if options.exact else _without_blank_rows(grid.batches()))
            if len(batch)
        )
        return filter(len, below)

    last_row_check = totals.LastRowCheck(grid, below_header)
    subtotal_check = subtotals.SubtotalCheck(grid)

    def batches() -> Iterator[Batch]:
        for batch in _without_footer(grid, below_header(), last_row_check):
            _check_width(grid, batch, names, allows_short_rows)
            arrays = padded(batch, max(names) + 1).arrays
            if (
                header.filled > 1
                and options.data_row is None
                and options.side == "from"
                and not options.exact
            ):
                _check_repeated_header(grid, Batch(arrays, batch.row_numbers), header)
            yield Batch([arrays[index] for index in names], batch.row_numbers)

    may_have_subtotals = options.side == "from" and not options.exact and options.footer_rows != 0
    skipped = sum(row.number < first_row and row is not header for row in sample) + (
        options.footer_rows or 0
    )
    guesses = (
        grid.guesses
        | ({"sheet": options.sheet} if options.sheet else {})
        | {"header_row": header.number}
    )
    return dataclasses.replace(
        grid,
        columns=[Column(name) for name in names.values()],
        batches=(lambda: subtotal_check.watch(batches())) if may_have_subtotals else batches,
        is_grid=True,
        header_row=header.number,
        positions=list(names),
        skipped_rows=skipped,
        guesses=guesses,
    )


def is_column_of_lists(text: str, records: list[list[str]]) -> bool:
    """Whether a file is a name directly above values such as `a|b|c`, rather than a title above a table."""
    rows = [Row(0, record) for record in records[1:3]]
    return bool(re.match(r"\w+(?:\r\n|\r|\n)[^\r\n]", text)) and (
        len(rows) < 2 or rows[0].has_values or not rows[1].has_values
    )


def _header(grid: Rows, sample: list[Row]) -> Row:
    """Returns the header: the row that `header_row` names, or else a guess that passes the
    checks.
    """
    number = grid.location.header_row
    if number == 0:
        return Row(0, [])
    if number is not None:
        if header := next((row for row in sample if row.number == number), None):
            return header
        raise DataError(
            f"{grid.name}: row {number}, which {grid.location.side}.header_row names, is empty"
        )
    position = _header_position(grid, sample)
    header = sample[position]
    below = sample[position + 1 : position + 4]
    if (
        header.has_values
        and below
        and all(
            value_kind(cell) == value_kind(row.cell(index)) or not row.cell(index)
            for row in below
            for index, cell in enumerate(header.cells)
            if value_kind(cell)
        )
    ):
        raise DataError(
            f"{grid.name}: row {header.number} looks like data, not like column names. "
            "Set from.header_row to the row with the names, or to 0 if there is none"
        )
    if position:
        _check_preamble(grid, sample[:position], header, below)
        _check_incomplete_header(grid, sample[:position], header, sample[position + 1 :])
        print(f"{grid.name}: the header is row {header.number}; the rows above it are skipped")
    return header


def _check_preamble(grid: Rows, above: list[Row], header: Row, below: list[Row]) -> None:
    """Fails if the rows above a guessed header could be data, because they would be skipped.

    Harmless rows are titles (one cell), comments, a few labels with their values, and the names of
    groups of columns. `below` has the first rows under the header.
    """
    rows = [Row(row.number, [cell for cell in row.cells if cell]) for row in above]
    rows = [
        row for row in rows if not row.cells[0].startswith("#") and not row.cells[0].endswith(":")
    ]
    # Each condition below is a sign of a table: many rows, several rows with values, a row that
    # starts with a value, or two rows that look like a header and its data.
    titles, wide = [row for row in rows if row.filled == 1], [row for row in rows if row.filled > 1]
    names = set(map(fold, header.cells))
    could_be_data = (
        len(titles) > _TITLE_ROWS_MAX
        or sum(row.has_values for row in titles) > 1
        or len(wide) > 2
        or any(value_kind(row.cells[0]) and row.has_values for row in wide)
        or (
            len(wide) == 2
            and (
                wide[0].filled == wide[1].filled > 2
                or (wide[1].has_values and not wide[0].has_values)
            )
        )
        # In a table of only text, nothing tells the header from a row that also fills a column without a name.
        or (
            not any(row.has_values for row in [*wide, *below])
            and any(row.filled > header.filled // 2 for row in wide)
        )
        # An earlier export with fewer columns.
        or any(set(map(fold, row.cells)) <= names for row in rows[:-1])
    )
    if could_be_data:
        raise DataError(
            f"{grid.name}: row {header.number} looks like the header, but the rows {above[0].number} to {above[-1].number} above it "
            f"could be data. Set from.header_row to {header.number} to skip them, or copy the two tables separately"
        )
    # A word above lines such as `a;b` may be a title, or the header of one column whose values
    # contain the guessed delimiter.
    is_guessed = (
        grid.location.format == "csv"
        and "delimiter" not in grid.location.options
        and grid.location.delimiter != ","
    )
    if (
        is_guessed
        and len(above) == len(above[0].cells) == 1
        and header.number == above[0].number + 1
        and re.fullmatch(r"\w+", above[0].cells[0])
        and not any(row.has_values for row in below)
    ):
        raise DataError(
            f"{grid.name}: it is ambiguous whether row {above[0].number} is a title or the name of the only column. Set "
            f"from.header_row to {header.number} for a title, or to {above[0].number} for one column"
        )


def _check_incomplete_header(grid: Rows, above: list[Row], header: Row, body: list[Row]) -> None:
    """Fails if a skipped row may be the real header.

    A header that lacks a name is narrower than its first row of data, like a title. In the named
    columns, that row then resembles the rows below it.
    """
    for row in above:
        named = [index for index, cell in enumerate(row.cells) if cell]
        if (
            row.has_values
            or row.cells[named[0]].startswith("#")
            or row.cells[named[0]].endswith(":")
        ):
            continue
        unnamed = next(
            (index for index, cell in enumerate(header.cells) if cell and not row.cell(index)), None
        )
        is_adjacent = header.number == above[-1].number + 1
        if unnamed is not None and _could_be_data_of(
            row, header, body, is_adjacent, grid.location.any_null_values
        ):
            raise DataError(
                f"{grid.name}: it is ambiguous whether row {row.number} or row {header.number} has the column names, because "
                f"column {unnamed + 1} has no name in row {row.number}. Name the column, or set from.header_row to "
                f"{header.number} if row {row.number} is a title"
            )


def _could_be_data_of(
    upper: Row, lower: Row, body: list[Row], is_adjacent: bool, null_values: Iterable[str]
) -> bool:
    """Whether `lower` could be a row of data under the header `upper`."""
    columns = [
        (lower.cell(index), cells)
        for index, name in enumerate(upper.cells)
        if name and (cells := [row.cell(index) for row in body if row.cell(index)])
    ]
    # `columns` pairs each cell of `lower` that has a name in `upper` with the cells further down.
    # The more it resembles them, the more likely `lower` is data: it continues their series,
    # repeats one of their values, or has their shape.
    if any(_is_same_series(cell, cells[0]) for cell, cells in columns):
        return True
    is_short_phrase = len(upper.cells) < len(lower.cells) and " " in upper.cells[0]
    if not is_adjacent or is_short_phrase or upper.filled * 2 < lower.filled:
        return False
    if any(cell in cells and not value_kind(cell) for cell, cells in columns):
        return True
    missing = {"", "NA", "N/A", "NULL", "NaN", *null_values}
    if upper.has_only_identifiers and not lower.has_only_identifiers:
        names_numbers = any(
            cell not in missing and all(map(_NUMERIC.match, cells)) for cell, cells in columns
        )
        return not (names_numbers and all(cell[0].isupper() for cell in lower.cells if cell))
    return upper.filled * 2 > lower.filled and all(
        cell in missing or _shape(cell) in map(_shape, cells) for cell, cells in columns
    )


def _is_same_series(first: str, second: str) -> bool:
    """Whether two different cells differ only in their digits: codes such as `K1` and `K2`, or
    short dates such as `2026-01` and `2026-02`.
    """
    return (
        first != second
        and bool(_CODE_OR_DATE.search(first))
        and re.sub(r"\d+", "0", first) == re.sub(r"\d+", "0", second)
    )


def _shape(cell: str) -> tuple[bool, bool, bool]:
    """Returns whether a cell is a value, has a digit, and starts with a capital."""
    return Row(0, [cell]).has_values, any(map(str.isdigit, cell)), cell[0].isupper()


def _header_position(grid: Rows, sample: list[Row]) -> int:
    """Returns the index of the header in the sample. Titles, export details and group names have
    fewer cells than the header below them.
    """
    widest = max(row.filled for row in sample)
    # `start` is the first row that can belong to the table.
    start = 0
    # A narrower block that an empty row separates from the table may be a preamble.
    for position in range(1, min(len(sample), 30)):
        row = sample[position]
        if (
            row.number > sample[position - 1].number + 1
            and row.filled > max(above.filled for above in sample[:position])
            and not row.has_values
        ):
            start = position
    first = sample[start]
    if (
        widest == 1
        and len(sample) > 2
        and sample[1].number > first.number + 1
        and not sample[1].has_values
        and sample[2].has_values
    ):
        return 1
    # The candidate is the first row of full width. It is the header if a row of values follows, or
    # if only titles precede it. Otherwise the first row is the header, or the case is ambiguous.
    full = next(
        (position for position in range(start, len(sample)) if sample[position].filled == widest),
        start,
    )
    candidate = full
    if sample[full].has_values:  # The header, if there is one, has a column without a name.
        candidate = next(
            (
                position
                for position in range(start, full)
                if sample[position].filled > max(1, widest // 2)
            ),
            start,
        )
    above = sample[start:candidate]
    if (
        not above
        or sample[candidate].has_values
        or any(row.has_values and row.filled > 2 for row in above)
    ):
        return start
    if any(row.has_values for row in sample[candidate + 1 : candidate + 2]) or (
        widest > 2 and all(row.filled == 1 for row in above)
    ):
        return candidate
    if first.filled > max(1, widest // 2) and len(above) > 1:
        return start
    extra = extra_headers.find(
        sample[candidate - 1], sample[candidate:], grid.location.any_null_values
    )
    raise DataError(
        f"{grid.name}: it is ambiguous whether row {first.number} or row {sample[candidate].number} has the column names; "
        "set from.header_row"
        + (
            f". If the header ends in row {extra.rows[-1].number}, set {extra.settings}"
            if extra
            else ""
        )
    )


def _check_second_header(grid: Rows, body: list[Row]) -> None:
    """Fails if the first row below the header looks like units: it has labels such as `kg` in the
    columns where the following rows have numbers or dates.
    """
    if len(body) < 2 or any(map(value_kind, body[0].cells)):
        return
    typed = [
        index
        for index in range(len(body[1].cells))
        if value_kind(body[1].cell(index))
        and all(value_kind(row.cell(index)) or not row.cell(index) for row in body[2:10])
    ]
    labels = [
        cell
        for cell in map(body[0].cell, typed)
        if cell and cell not in grid.location.any_null_values
    ]
    if (
        labels
        and (len(labels) > 1 or body[0].filled == 1)
        and all(_UNIT.fullmatch(cell) for cell in labels)
    ):
        raise DataError(
            f"{grid.name}: row {body[0].number} has {quoted(labels[0])} where the other rows have numbers or dates. If it holds "
            f"units, set from.data_row to {body[0].number + 1}; if it is data, to {body[0].number}; if it is the header, "
            "set from.header_row"
        )


def _warn_of_extra_headers(grid: Rows, header: Row, body: list[Row]) -> None:
    if extra := extra_headers.find(header, body, grid.location.any_null_values):
        first, last = extra.rows[0].number, extra.rows[-1].number
        rows = f"row {first}" if first == last else f"the rows {first} to {last}"
        doubts.report(
            "data_row",
            f"{grid.name}: the header seems to continue in {rows}, with {quoted(extra.example)} above numbers or dates. "
            f"The step reads that as data. To skip it, set {extra.settings}. To keep it, set from.data_row to {first}",
        )


def _check_repeated_header(grid: Rows, batch: Batch, header: Row) -> None:
    """Fails if a row equals the header, as in files that were concatenated. Each column narrows the
    batch to the rows that still match.
    """
    for index, name in enumerate(header.cells):
        if name:
            if name.encode() not in data_bytes(batch.arrays[index]):
                return
            matches = pc.equal(pc.utf8_trim(batch.arrays[index], f' "\ufeff{TYPED}'), name)
            if not matches.true_count:
                return
            batch = batch.filter(matches)
    raise DataError(
        f"{grid.name}, row {batch.row_numbers[0]}: the row repeats the header. Remove it, or read the original files with a glob. "
        f"If it is data, set from.data_row to {header.number + 1}"
    )


def _column_names(grid: Rows, header: Row, body: list[Row]) -> dict[int, str]:
    """Returns the name of each column by its position. A column without a name counts only if it
    has values and is not to the right of all names.
    """
    width = max(
        (
            index + 1
            for row in ([header] if header.number else body)
            for index, cell in enumerate(row.cells)
            if cell
        ),
        default=0,
    )
    if width > COLUMNS_MAX:
        raise DataError(f"{grid.name} has more than {COLUMNS_MAX:,} columns")
    may_be_escaped = grid.location.format == "csv" and not (
        grid.location.exact and "exact" in grid.location.options
    )
    names = {}
    used: collections.Counter[str] = collections.Counter()
    for index in range(width):
        name = unicodedata.normalize("NFC", " ".join(header.cell(index).lstrip("\ufeff").split()))
        name = name[1:] if may_be_escaped and re.match(f"'{FORMULA}", name) else name
        if name or not header.number or any(row.cell(index) for row in body):
            used[name] += 1
            names[index] = (
                f"column_{index + 1}"
                if not name
                else name
                if used[name] == 1
                else f"{name}_{used[name]}"
            )
    return names


def _is_filled(array: Array) -> Array:
    # Trimming is slow, and a column of IDs does not need it.
    trimmed = array if data_bytes(array).isalnum() else pc.utf8_trim_whitespace(array)
    lengths = pc.binary_length(trimmed)
    return (lengths.fill_null(0) if lengths.null_count else lengths).cast("bool")


def _without_blank_rows(batches: Iterable[Batch]) -> Iterator[Batch]:
    for batch in batches:
        filled = None
        for array in batch.arrays:
            filled = _is_filled(array) if filled is None else pc.or_(filled, _is_filled(array))
            if filled.true_count == len(batch):
                yield batch
                break
        else:
            if filled is not None and filled.true_count:
                yield batch.filter(filled)


def _from_row(batch: Batch, first_row: int) -> Batch:
    """Drops the rows of the batch that are above the row number `first_row`."""
    if batch.row_numbers[0] >= first_row:
        return batch
    return batch.slice(
        next(
            (position for position, number in enumerate(batch.row_numbers) if number >= first_row),
            len(batch),
        ),
        len(batch),
    )


def _without_footer(
    grid: Rows, batches: Iterator[Batch], last_row_check: totals.LastRowCheck
) -> Iterator[Batch]:
    """Drops the last `footer_rows` rows. The end is not known in advance, so enough batches are
    held back. Without that setting, it checks that the last row is no total.
    """
    footer_rows = grid.location.footer_rows
    held: collections.deque[Batch] = collections.deque()
    held_rows = 0
    for batch in batches:
        held.append(batch)
        held_rows += len(batch)
        while held_rows - len(held[0]) > (footer_rows or 0):
            held_rows -= len(held[0])
            yield held.popleft()
    if footer_rows is None and held:
        last_row_check.run(held[-1])
    if held_rows > (footer_rows or 0):
        yield from limited(held, held_rows - (footer_rows or 0))


def _check_width(grid: Rows, batch: Batch, names: dict[int, str], allows_short_rows: bool) -> None:
    """Fails if the batch has too few fields, or a value in a column without a name."""
    width = max(names) + 1
    if len(batch.arrays) < width and not allows_short_rows:
        raise DataError(
            f"{grid.name}, row {batch.row_numbers[0]}: the row has {len(batch.arrays)} of {width} fields. Check its separators "
            "and quotes. Set from.pad_rows if its last cells are empty, or from.footer_rows if it is a note below the table"
        )
    unnamed: Sequence[int] = [index for index in range(len(batch.arrays)) if index not in names]
    for index in unnamed:
        if (position := first_true(_is_filled(batch.arrays[index]))) is not None:
            raise DataError(
                f"{grid.name}, row {batch.row_numbers[position]}, column {index + 1}: {quoted(batch.arrays[index][position].as_py())} "
                "is in a column without a name. Name the column, or set from.header_row"
                + (
                    " or from.delimiter, or check the row's quotes"
                    if grid.location.format == "csv"
                    else ""
                )
            )
