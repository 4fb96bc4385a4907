"""Computes the load plan from the selected rows, the target and the settings. It changes nothing,
so a preview runs the same code as a load.

`make` proceeds in this order:

1. `_match` pairs the columns by name. A column that only the source has is added, ignored or an
   error, by `copy.new_columns`. One that only the target has gets its default.
2. `retyping` finds the existing columns whose type must change.
3. `conversion` converts the values, and the target chooses the declared form of new columns.
4. `newest` keeps one row for each key.
"""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Iterator

from tutti._data.copy import conversion, newest, retyping
from tutti._data.copy.conventions import Conventions
from tutti._data.copy.plan import Plan, PlannedColumn, Target
from tutti._data.copy.rows import Batch, Column, Rows, find_name, listing
from tutti._data.copy.settings import Settings
from tutti._data.errors import DataError
from tutti._runtime.run_warnings import warn


def make(rows: Rows, target: Target, settings: Settings) -> Plan:
    effect = _effect(target, settings)
    if not rows.columns:
        return Plan(target, rows, rows, [], [], None, effect)
    if target.columns is None:
        _check_new_name(settings)
    source, matched, others = _match(rows, target, settings)
    existing = {column.name for column in target.columns or []}
    source = target.adapt(source, matched)
    key = conversion.key_indexes(dataclasses.replace(source, columns=matched), settings.key)
    conventions = Conventions(source)
    retyped = retyping.changes(source, matched, key, target, conventions, widens=settings.evolve)
    rows = conversion.convert(
        source,
        [retyped.get(index, column) for index, column in enumerate(matched)],
        settings.key,
        conventions,
    )
    rows = _with_new_columns(
        rows,
        [index for index, column in enumerate(matched) if column.name not in existing],
        key,
        target,
        settings,
    )
    columns = [
        PlannedColumn(
            "retype" if index in retyped else "copy" if column.name in existing else "add",
            column,
            source.columns[index].origin,
            matched[index] if index in retyped else None,
        )
        for index, column in enumerate(rows.columns)
    ]
    order = newest.column_index(rows, key, target, settings) if settings.newest else None
    return Plan(
        target,
        source,
        rows if order is None else newest.select(rows, key, order, target),
        columns + others,
        key,
        order,
        effect,
    )


def _check_new_name(settings: Settings) -> None:
    """Rejects SQL quotes in the name of a new table."""
    name = settings.target.table if settings.target else ""
    bare = re.sub(r'(?<![^.])["`\[]([^"`\]]+)["`\]](?![^.])', r"\1", name)
    if bare != name:
        raise DataError(
            f"copy.to.table is not SQL, so the quotes in {name} would be part of the new table's name; write {bare}"
        )


def _effect(target: Target, settings: Settings) -> str:
    """Describes what happens to the rows, for people."""
    if settings.mode == "merge":
        return (
            f"merge into {target.name} by {', '.join(settings.key)}"
            + (f", keeping the greatest {settings.newest}" if settings.newest else "")
            + (", and delete the rows with other keys" if settings.delete_missing else "")
        )
    if settings.mode == "append":
        return f"append to {target.name}"
    return (
        f"replace the rows of {target.name} where {settings.where}"
        if settings.where
        else f"replace all rows of {target.name}"
    )


def _match(
    rows: Rows, target: Target, settings: Settings
) -> tuple[Rows, list[Column], list[PlannedColumn]]:
    """Pairs the columns of the source with those of the target.

    Returns the rows with only the copied columns, the target's column for each of those, and the
    planned columns that are not copied. A column that is to be added has no type yet.
    """
    if target.columns is None:
        return rows, [Column(column.name) for column in rows.columns], []
    policy = settings.new_columns or ("add" if settings.evolve else target.new_columns)
    names = [column.name for column in target.columns]
    kept, added, others = [], [], []
    for index, column in enumerate(rows.columns):
        found = find_name(column.name, names)
        if found is None and policy == "ignore" and not column.is_added:
            others.append(PlannedColumn("ignore", column, column.origin))
        elif found is not None and target.columns[found].is_generated:
            others.append(PlannedColumn("computed", target.columns[found], column.origin))
        else:
            kept.append(index)
            added += [column] if found is None and policy == "add" else []
    if all(rows.columns[index].is_added for index in kept):
        raise DataError(
            f"{rows.name} has none of the columns of {target.name}, which are {listing(names)}"
        )
    rows = rows.select(kept)
    matched = conversion.match_columns(
        rows, target.columns + [Column(column.name) for column in added], target.name
    )
    written = {column.name for column in matched}
    missing = [
        column
        for column in target.columns
        if column.name not in written and not column.is_generated
    ]
    if settings.evolve and not settings.new_columns:
        _reject_possible_renaming(rows, added, missing, target)
    # A merge that only updates rows does not need the other columns.
    for column in missing if settings.mode != "merge" else ():
        if column.not_null and not column.has_default:
            raise DataError(
                f'{rows.name} has no column "{column.name}", which {target.name} requires; map a column to it in copy.rename'
            )
    return rows, matched, others + [PlannedColumn("default", column) for column in missing]


def _reject_possible_renaming(
    rows: Rows, added: list[Column], missing: list[Column], target: Target
) -> None:
    """Fails if the source has both gained and lost a column. That may be a rename, and adding the
    new column would split its values between two.
    """
    new = [column.origin for column in added if not column.is_added]
    old = [column.name for column in missing if not column.has_default]
    if new and old:
        raise DataError(
            f"{rows.name} has {listing(new)}, which {target.name} lacks, and lacks its {listing(old)}. If a column was renamed, "
            "map it in copy.rename. Otherwise set copy.new_columns to add"
        )


def _keeps_types(settings: Settings) -> bool:
    """Whether the next load finds the types of this one."""
    assert settings.target
    return settings.target.is_table or (
        settings.target.format == "parquet" and (bool(settings.where) or settings.mode != "replace")
    )


def _with_new_columns(
    rows: Rows, new: list[int], key: list[int], target: Target, settings: Settings
) -> Rows:
    """Lets the target adapt the columns that the load creates, whose positions are `new`.

    A column without any value stays *untyped* only if a later load can still change its type.
    Otherwise it becomes text for good, with a warning.
    """
    if not new:
        return rows
    unprepared = rows.select(new)
    prepared = target.prepare_new(unprepared)
    columns = list(rows.columns)
    for index, column in zip(new, prepared.columns, strict=True):
        columns[index] = dataclasses.replace(
            column,
            is_untyped=column.is_untyped
            and (settings.evolve or target.retypes_without_evolve)
            and target.marks_untyped
            and index not in key,
        )
        if column.is_untyped and not columns[index].is_untyped and _keeps_types(settings):
            warn(
                "column_guessed",
                f'the column "{column.name}" is empty, so it is text in {target.name}, also for later loads; set its type in '
                "copy.columns before the column is created, or alter it afterward",
            )
    if prepared.batches is unprepared.batches or len(new) == len(columns):
        return dataclasses.replace(prepared if len(new) == len(columns) else rows, columns=columns)

    def batches() -> Iterator[Batch]:
        for batch, own in zip(rows.batches(), prepared.batches(), strict=True):
            arrays = dict(zip(new, own.arrays, strict=True))
            yield Batch(
                [arrays.get(index, array) for index, array in enumerate(batch.arrays)],
                batch.row_numbers,
            )

    return dataclasses.replace(rows, columns=columns, batches=batches)
