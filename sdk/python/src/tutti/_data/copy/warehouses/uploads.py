"""Divides the rows of a staging table into the uploads that the warehouses' clients take."""

from __future__ import annotations

import json
import tempfile
from collections.abc import Iterator
from typing import Any

import pyarrow.parquet as pq

from tutti._data import stop
from tutti._data.copy import arrow_batches
from tutti._data.copy.rows import Rows, records_of

_TABLE_BYTES = 32 << 20
# Trino accepts a million characters in a statement, and Databricks a megabyte of params.
_REQUEST_BYTES = 900_000


def arrow_tables(texts: Rows) -> Iterator[Any]:
    for table in arrow_batches.tables(arrow_batches.record_batches(texts), _TABLE_BYTES):
        stop.check()
        yield table


def parquet_files(texts: Rows) -> Iterator[str]:
    """Each path is valid until the next one is read."""
    for table in arrow_tables(texts):
        with tempfile.NamedTemporaryFile(suffix=".parquet") as file:
            pq.write_table(table, file.name)
            yield file.name


def json_requests(texts: Rows) -> Iterator[str]:
    """Arrays of rows, for a warehouse that takes data only in statements. One param is much cheaper to plan than a list of VALUES."""
    lines: list[str] = []
    size = 0
    for _, cells in records_of(texts.batches()):
        line = json.dumps(cells, ensure_ascii=False, separators=(",", ":"))
        length = len(line.encode()) + line.count("'") + 1
        if lines and size + length > _REQUEST_BYTES:
            yield f"[{','.join(lines)}]"
            lines, size = [], 0
        lines.append(line)
        size += length
    if lines:
        yield f"[{','.join(lines)}]"
