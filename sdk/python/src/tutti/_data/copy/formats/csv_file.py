"""CSV. Arrow parses the parts of a file that follow RFC 4180 strictly, and Python's `csv` module the rest."""

from __future__ import annotations

import codecs
import collections
import csv
import dataclasses
import io
import itertools
import re
from collections.abc import Generator, Iterator
from typing import IO

import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.csv

from tutti._data import stop
from tutti._data.copy import layout
from tutti._data.copy.cells import FORMULA
from tutti._data.copy.formats import text_file
from tutti._data.copy.rows import BATCH_BYTES, Array, Batch, Column, Rows, arrow_type_of, batches_of, cast, data_bytes, limited, quoted, strings
from tutti._data.copy.settings import Location
from tutti._data.errors import DataError

_RECORD_CHARACTERS_MAX = 16 << 20
_SAMPLE_CHARACTERS = 1 << 16


def read(path: str, name: str, location: Location, limit: int | None) -> Rows:
    csv.field_size_limit(_RECORD_CHARACTERS_MAX)
    encoding = text_file.detect_encoding(path, name, location, whole_file=limit is None)
    with text_file.open_text(path, name, encoding) as file:
        sample = file.read(_SAMPLE_CHARACTERS)
    declared = re.match(r'"?sep=([^\r\n"])"?[,;\t]*[\r\n]', sample, re.IGNORECASE)
    delimiter = location.delimiter or (declared[1] if declared else _detect_delimiter(sample))

    def batches() -> Iterator[Batch]:
        with text_file.open_text(path, name, encoding) as file:
            if declared:
                file.readline()
            yield from limited(_Parser(file, name, delimiter, 2 if declared else 1).batches(), limit)

    grid = Rows(name, dataclasses.replace(location, delimiter=delimiter, encoding=encoding), [], batches, prefers_decimal_point=delimiter == ",")
    return layout.find_table(grid, allows_short_rows=False)


def _detect_delimiter(sample: str) -> str:
    """The candidate that splits the most rows into the same number of fields."""
    best, best_score = ",", (0, 0)
    for delimiter in "\t;,|":
        records = csv.reader(io.StringIO(sample.replace("\0", ""), newline=""), delimiter=delimiter, skipinitialspace=True)
        widths = [len(record) for record in itertools.islice(records, 200) if "".join(record).strip()]
        counts = collections.Counter(width for width in widths if width > 1)
        score = max(((count, width) for width, count in counts.items()), default=(0, 0))
        if score > best_score and (widths[0] > 1 or (score[0] > 1 and score[0] * 4 > len(widths))):
            best, best_score = delimiter, score
    return best


class _Parser:
    """All rows of a batch have the same number of fields. A row's number counts records, as a spreadsheet program does."""

    def __init__(self, file: IO[str], name: str, delimiter: str, first_row: int) -> None:
        self._file = file
        self._name = name
        self._delimiter = delimiter
        self._next_row = first_row
        escaped = f"\\x{ord(delimiter):02x}"
        field = rf'(?:"(?:[^"]|"")*"|[^"\r\n{escaped}]*)'
        self._strict_pattern = rf"\A(?:{field}[\r\n{escaped}])*{field}\z"

    def batches(self) -> Iterator[Batch]:
        while text := self._file.read(BATCH_BYTES) + self._line():
            stop.check()
            if batch := self._parse_regular(text):
                self._next_row += len(batch)
                yield batch
                continue
            for _, records in itertools.groupby(self._parse_irregular(text), lambda record: len(record[1])):
                yield from batches_of(records)

    def _line(self) -> str:
        line = self._file.readline(_RECORD_CHARACTERS_MAX)
        if len(line) == _RECORD_CHARACTERS_MAX:
            raise DataError(f"{self._name} has a line of more than {_RECORD_CHARACTERS_MAX:,} characters, at or after row {self._next_row}")
        return line

    def _parse_regular(self, text: str) -> Batch | None:
        data = text.encode()
        # Arrow accepts an unclosed quote, and would join the rows that follow it into one cell.
        if b'"' in data and not pc.match_substring_regex(pa.array([data], pa.binary()), self._strict_pattern)[0].as_py():
            return None
        width = len(next(csv.reader(io.StringIO(text[:_SAMPLE_CHARACTERS], newline=""), delimiter=self._delimiter), []))
        names = [str(index) for index in range(width)]
        if not names or text.startswith("\ufeff") or b"\0" in data:
            return None
        try:
            table = pyarrow.csv.read_csv(
                pa.BufferReader(data), pyarrow.csv.ReadOptions(use_threads=False, block_size=len(data) + 1, column_names=names),
                pyarrow.csv.ParseOptions(delimiter=self._delimiter, newlines_in_values=True, ignore_empty_lines=False),
                pyarrow.csv.ConvertOptions(check_utf8=False, column_types=dict.fromkeys(names, pa.string()), null_values=[""],
                                           strings_can_be_null=True))
        except pa.ArrowInvalid:
            return None
        arrays = [column.chunk(0) if column.num_chunks == 1 else column.combine_chunks() for column in table.columns]
        return Batch(arrays, range(self._next_row, self._next_row + table.num_rows))

    def _parse_irregular(self, text: str) -> Generator[tuple[int, list[str | None]], None, None]:
        """Reads past the end of `text` if its last record continues there."""
        lines = io.StringIO(text, newline="")
        record_lines: list[str] = []

        def source() -> Iterator[str]:
            for line in itertools.chain(lines, iter(self._line, "")):
                record_lines.append(line)
                yield line.replace("\0", "\udc00")  # Before Python 3.11, the module rejects NUL.

        remaining = source()
        while lines.tell() < len(text):
            record_lines.clear()
            first = next(remaining)
            # A space before a quote is only padding if it follows a separator in the first line of the record.
            padding = self._delimiter != " " and f'{self._delimiter} "' in first
            try:
                record = next(csv.reader(itertools.chain([first], remaining), delimiter=self._delimiter, skipinitialspace=padding, strict=True))
            except csv.Error:
                record = self._with_padding_after_quotes(record_lines)
            if record:
                yield self._next_row, [cell.replace("\udc00", "\0") or None for cell in record]
            self._next_row += 1

    def _with_padding_after_quotes(self, lines: list[str]) -> list[str]:
        delimiter = re.escape(self._delimiter)
        field = rf' *"(?:[^"\r\n]|"")*" *|[^"\r\n{delimiter}]*'
        if len(lines) == 1 and self._delimiter != " " and re.fullmatch(rf"(?:(?:{field}){delimiter})*(?:{field})[\r\n]*", lines[0]):
            return next(csv.reader([lines[0].replace("\0", "\udc00")], delimiter=self._delimiter, skipinitialspace=True))
        raise DataError(f"{self._name}, row {self._next_row}: a quote is not closed, or a quote inside a quoted cell is not doubled: "
                        f"{quoted(lines[0].rstrip())}")


def decimal_separator(rows: Rows) -> str:
    """The one that the first rows of a file use."""
    first = next(rows.batches(), Batch([], []))
    has_commas = any(pc.any(pc.match_substring_regex(array, r"^-?[\d.]+,(?:\d\d?|\d{4,})$")).as_py() for array in first.arrays)
    return "," if has_commas and rows.location.delimiter != "," else "."


def rendered(rows: Rows, location: Location) -> Rows:
    """The text of each cell in the file."""

    def render(batch: Batch, index: int) -> Array:
        array, column = batch.arrays[index], rows.columns[index]
        if column.type in ("float", "decimal") and location.decimal == ",":
            return pc.replace_substring(array, ".", ",")
        if column.type in ("timestamp", "timestamptz"):
            return pc.replace_substring_regex(cast(rows, batch, index, arrow_type_of(column)).cast(pa.string()), r"\.000000", "")
        return _escaped(array, location) if column.type == "text" else array

    def batches() -> Iterator[Batch]:
        return (Batch([render(batch, index) for index in range(len(rows.columns))], batch.row_numbers) for batch in rows.batches())

    return dataclasses.replace(rows, columns=[Column(column.name, "text") for column in rows.columns], batches=batches)


def _escaped(array: Array, location: Location) -> Array:
    return pc.replace_substring_regex(array, f"^({FORMULA})", r"'\1") if location.escape_formulas else array


def write(rows: Rows, path: str, location: Location) -> None:
    """`rows` come from `rendered`."""
    delimiter = location.delimiter or ("\t" if ".tsv" in location.path.lower() else ";" if location.decimal == "," else ",")
    encoder = codecs.getincrementalencoder(location.encoding or "utf-8")()
    header = [Batch([_escaped(strings([column.name]), location) for column in rows.columns], [0])] if rows.columns else []
    with text_file.create(path, location) as file:
        for batch in itertools.chain(header, rows.batches()):
            fields = [_quoted_fields(array, delimiter, is_alone=len(batch.arrays) == 1) for array in batch.arrays]
            lines = pc.binary_join_element_wise(pc.binary_join_element_wise(*fields, delimiter), "", "\n")
            try:
                file.write(encoder.encode(data_bytes(lines).decode()))
            except UnicodeEncodeError as error:
                character = error.object[error.start]
                number, name = next((number, column.name) for column, array in zip(rows.columns, batch.arrays, strict=True)
                                    for number, cell in zip(batch.row_numbers, array.to_pylist(), strict=True) if character in (cell or ""))
                raise rows.cell_error(number, name, f"{location.encoding} has no character {quoted(character)}; change to.encoding") from None


def _quoted_fields(array: Array, delimiter: str, *, is_alone: bool) -> Array:
    # Quoting all common separators keeps a reader from guessing a wrong one. An empty line would not count as a row.
    needs_quotes = pc.match_substring_regex(array.fill_null("") if is_alone else array, rf'["\r\n\t;|\x{ord(delimiter):02x}]|^ | $|^$')
    if pc.any(needs_quotes).as_py():
        with_quotes = pc.binary_join_element_wise('"', pc.replace_substring(array.fill_null(""), '"', '""'), '"', "")
        array = pc.if_else(needs_quotes, with_quotes, array)
    return array.fill_null("")
