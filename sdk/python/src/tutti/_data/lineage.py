"""What a step has read, written and checked, and its form in the artifact `tutti_data`.
runtime/model/dataset.hpp reads that form.

The artifact has a size limit, which a large dbt project can exceed. `Lineage.to_json` then drops
details in a fixed order, and the written tables last, because their signals start other workflows.
"""

from __future__ import annotations

import dataclasses
import json
from collections.abc import Iterable
from typing import Any, NamedTuple

from tutti._data.datasets import Dataset
from tutti._data.errors import DataError
from tutti._data.written_partitions import Written

Json = dict[str, Any]

_SPELLED_OUT_MAX = 200  # A report with more datasets and checks has the compact form.
_FAILURES_MAX = 200  # In a report that has to be cut.
_PARTITIONS_MAX = 10_000  # The engine reads no more.
_DESCRIPTION_CHARACTERS = 1024
_SUMMARY_CHARACTERS = 80
_STATUSES = ("failed", "warned", "passed")


class Check(NamedTuple):
    """The result of one data test, with the tables that it is about. `status` is one of
    `_STATUSES`.
    """

    status: str
    datasets: list[Dataset]
    name: str = ""
    message: str = ""
    is_whole: bool = False  # It covers all partitions.


@dataclasses.dataclass
class Lineage:
    reads: list[Dataset] = dataclasses.field(default_factory=list)
    # with their inputs, if they are known
    writes: dict[Dataset, list[Dataset] | None] = dataclasses.field(default_factory=dict)
    checks: list[Check] = dataclasses.field(default_factory=list)
    descriptions: dict[Dataset, str] = dataclasses.field(default_factory=dict)
    # This many of the last writes only delete rows. The engine knows whether a load follows.
    cleared_count: int = 0
    # Of the writes that state them. For the others, the engine guesses the partition.
    partitions: dict[Dataset, Written] = dataclasses.field(default_factory=dict)

    def to_json(self, characters_max: int) -> tuple[Json, str]:
        """Returns the fullest form that fits into `characters_max`, and a description of what was
        left out, which is empty if nothing important was.
        """
        if (
            sum(len(one.changed + one.unchanged) for one in self.partitions.values())
            > _PARTITIONS_MAX
        ):
            raise DataError(
                f"the step has written more than {_PARTITIONS_MAX:,} partitions in all its tables. Split the step"
            )
        folded = dataclasses.replace(self, checks=_folded(self.checks))
        failures = [check for check in self.checks if check.status != "passed"]
        bare = Lineage(
            writes=dict.fromkeys(self.writes),
            checks=[check for check in folded.checks if check.status == "passed"],
            partitions=self.partitions,
        )
        bare.checks += sorted(failures, key=_severity)[:_FAILURES_MAX]
        for lineage, description_max, loss in (
            (self, _DESCRIPTION_CHARACTERS, ""),
            (folded, _DESCRIPTION_CHARACTERS, ""),
            (folded, _SUMMARY_CHARACTERS, ""),
            (folded, 0, "the descriptions of its tables"),
            (bare, 0, f"inputs, descriptions, and failed checks beyond {_FAILURES_MAX}"),
        ):
            if size_of(document := _document(lineage, description_max)) <= characters_max:
                return document, loss
        if self.partitions:
            raise DataError(
                "the written partitions do not fit into the step's report. Write fewer at a time"
            )
        kept = list(self.writes)
        while (
            size_of(document := _document(Lineage(writes=dict.fromkeys(kept)), 0)) > characters_max
            and kept
        ):
            del kept[len(kept) * 9 // 10 :]
        return (
            document,
            f"inputs, descriptions, checks, and {len(self.writes) - len(kept):,} of the {len(self.writes):,} written tables",
        )


def size_of(document: Json) -> int:
    return len(json.dumps(document, ensure_ascii=False, separators=(",", ":")))


def _severity(check: Check) -> int:
    return _STATUSES.index(check.status)


def _folded(checks: list[Check]) -> list[Check]:
    """Returns the checks with all that have passed merged into one."""
    passed = [check for check in checks if check.status == "passed"]
    if len(passed) < 2:
        return checks
    datasets = list(dict.fromkeys(dataset for check in passed for dataset in check.datasets))
    summary = Check(
        "passed", datasets, "other tests", is_whole=all(check.is_whole for check in passed)
    )
    return [*(check for check in checks if check.status != "passed"), summary]


def _document(lineage: Lineage, description_max: int) -> Json:
    """Returns the JSON form. The inputs of a write refer to a dataset in `writes` or `reads` by its
    index. In the compact form, so do the checks, and the common namespace is stated once.
    """
    reads = list(dict.fromkeys(lineage.reads))
    listed = [*lineage.writes, *reads]
    indexes = {dataset: index for index, dataset in reversed(list(enumerate(listed)))}
    is_compact = len(listed) + len(lineage.checks) > _SPELLED_OUT_MAX
    namespace = listed[0].namespace if listed and is_compact else ""

    def references(datasets: Iterable[Dataset]) -> list[Any]:
        return [
            indexes[dataset] if dataset in indexes else _entry(dataset)
            for dataset in dict.fromkeys(datasets)
        ]

    def entries(datasets: Iterable[Dataset]) -> list[Json]:
        return [
            _entry(dataset, namespace, lineage.descriptions.get(dataset, "")[:description_max])
            for dataset in datasets
        ]

    writes = [
        entry if inputs is None else entry | {"inputs": references(inputs)}
        for entry, inputs in zip(entries(lineage.writes), lineage.writes.values(), strict=True)
    ]
    for entry, dataset in zip(writes, lineage.writes, strict=True):
        if (written := lineage.partitions.get(dataset)) is not None:
            entry.update(
                _present(unchanged_partitions=written.unchanged), partitions=written.changed
            )
    checks = []
    for check in sorted(lineage.checks, key=_severity):
        datasets = references(check.datasets) if is_compact else list(map(_entry, check.datasets))
        checks.append(
            _present(name=check.name, whole=check.is_whole)
            | {"status": check.status, "message": check.message, "datasets": datasets}
        )
    return {"reads": entries(reads), "writes": writes} | _present(
        checks=checks, namespace=namespace, cleared_count=lineage.cleared_count
    )


def _entry(dataset: Dataset, default_namespace: str = "", description: str = "") -> Json:
    return _present(
        namespace=dataset.namespace != default_namespace and dataset.namespace,
        name=dataset.name,
        table=dataset.table,
        description=description,
    )


def _present(**fields: Any) -> Json:
    return {name: value for name, value in fields.items() if value}
