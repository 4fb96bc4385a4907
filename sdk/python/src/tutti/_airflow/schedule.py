"""Converts a DAG's timetable. Airflow's versions keep the same fields with and without an underscore."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import datetime, timedelta, timezone
from typing import Any

from tutti._airflow.names import duration
from tutti._airflow.yaml_text import Inline

_EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)
_ALIASES = {"@quarterly": "0 0 1 */3 *"}


@dataclass
class Schedule:
    keys: dict[str, Any] = field(default_factory=dict)
    has_interval: bool = False
    """The logical date is the start of the data interval, and not the time at which the schedule fires."""
    todo: list[str] = field(default_factory=list)


def convert_schedule(dag: Any) -> Schedule:
    timetable = dag.timetable
    kind = type(timetable).__name__
    if kind == "NullTimetable":
        return Schedule()
    keys = None if _field(timetable, "interval") else _trigger_keys(kind, timetable, dag)
    if keys is None:
        advice = "use signal_triggers" if "Asset" in kind or "Dataset" in kind else "add a schedule"
        return Schedule(todo=[f"the schedule ({kind}) is not converted; {advice}"])
    schedule = Schedule(keys | {"catchup": "all" if dag.catchup else "latest"}, has_interval="DataInterval" in kind)
    if dag.end_date:
        schedule.todo.append(f"the schedule does not end; turn it off after {dag.end_date:%Y-%m-%d}")
    if dag.start_date and dag.start_date > datetime.now(timezone.utc):
        schedule.todo.append(f"the schedule starts with the push; wait until {dag.start_date:%Y-%m-%d}")
    return schedule


def _trigger_keys(kind: str, timetable: Any, dag: Any) -> dict[str, Any] | None:
    if kind in ("CronTriggerTimetable", "CronDataIntervalTimetable"):
        expression, zone = _field(timetable, "expression"), _field(timetable, "timezone")
        zone = getattr(zone, "name", zone)
        # Airflow's sixth field is the second, and Quartz has it first.
        if len(expression.split()) > 5 or not isinstance(zone, str):
            return None
        return {"schedule": _ALIASES.get(expression, expression), "timezone": zone}
    delta = _field(timetable, "delta")
    if kind in ("DeltaTriggerTimetable", "DeltaDataIntervalTimetable") and isinstance(delta, timedelta) and delta >= timedelta(minutes=1):
        start = dag.start_date.astimezone(timezone.utc) if dag.catchup and dag.start_date else _EPOCH
        return {"schedule": Inline(every=duration(delta), start=f"{start:%Y-%m-%d %H:%M}")}
    return None


def _field(timetable: Any, name: str) -> Any:
    return getattr(timetable, name, None) or getattr(timetable, "_" + name, None)
