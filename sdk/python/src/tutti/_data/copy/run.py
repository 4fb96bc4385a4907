"""Connects a source to a target."""

from __future__ import annotations

from typing import Any

from tutti._data import external_id
from tutti._data.copy import conversion, files, sheets
from tutti._data.copy.databases import source as database_source
from tutti._data.copy.databases import target as database_target
from tutti._data.copy.rows import Rows
from tutti._data.copy.settings import Location, Settings
from tutti._data.copy.tally import Tally
from tutti._data.datasets import Dataset
from tutti._data.errors import DataError

# A preview reads more rows than it shows, to infer the types.
_PREVIEW_SAMPLE_ROWS = 1000


def run(settings: Settings, params: dict[str, Any]) -> None:
    target = settings.target
    if target is None:
        _preview(settings, params)
        return
    module = database_target if target.table else sheets if target.spreadsheet else files
    if external_id.is_cancel_run():
        module.cancel(target)
    # The source may be gone by now, so an earlier commit is looked up before the source is opened.
    elif not (external_id.current() and module.finish_earlier_attempt(target)):
        rows, sources = _read(settings.source, params, None)
        if not settings.allow_empty and not any(map(len, rows.batches())):
            raise DataError(f"{rows.name} has no rows, so the target is unchanged. Set copy.allow_empty if that is expected")
        module.write(conversion.select(rows, settings), target, settings, Tally(sources))


def _read(location: Location, params: dict[str, Any], limit: int | None) -> tuple[Rows, list[Dataset]]:
    if not location.path and not location.spreadsheet:
        return database_source.read(location, params, limit)
    rows, source = (files if location.path else sheets).read(location, limit)
    return rows, [source]


def _preview(settings: Settings, params: dict[str, Any]) -> None:
    rows, sources = _read(settings.source, params, _PREVIEW_SAMPLE_ROWS)
    tally = Tally(sources)
    for _ in tally.count(conversion.convert(conversion.select(rows, settings))).batches():
        pass
    report = tally.report("", None)
    report.outputs["row_count"] = report.data["row_count"] = len(report.data["preview"]["rows"])
    report.write()
