"""Airflow's timetables: the time triggers that fire like them, and the data intervals of runs.

A push calls `describe_schedule`, which turns a cron expression or a `timedelta` into time triggers.
A schedule that would fire at other times than in Airflow is an error.

The engine knows only when a trigger has fired. A task derives the logical date and the data
interval from that time, and a search for the run of a logical date goes the other way. `Timetable`
does both with Airflow's own timetable class, so that the dates agree also when the clocks change.
Times are milliseconds since the epoch.
"""

from __future__ import annotations

import datetime
import itertools
from typing import Any

import pendulum
from airflow.serialization.decoders import decode_timetable
from airflow.timetables.base import DataInterval, TimeRestriction
from croniter import croniter

from tutti_airflow.errors import Rejected
from tutti_airflow.model import Findings, Schedule
from tutti_airflow.spec import DagSpec

_EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)
_MILLISECOND = datetime.timedelta(milliseconds=1)
_PACKAGE = "airflow.timetables."
_PERIODIC = (
    "trigger.CronTriggerTimetable",
    "trigger.MultipleCronTriggerTimetable",
    "trigger.DeltaTriggerTimetable",
    "interval.CronDataIntervalTimetable",
    "interval.DeltaDataIntervalTimetable",
)
# Dates and weekdays repeat after 28 years.
_CALENDAR_DAYS = 28 * 365


def to_ms(time: datetime.datetime) -> int:
    return round(time.timestamp() * 1_000_000) // 1000


def from_ms(time: int) -> datetime.datetime:
    return _EPOCH + time * _MILLISECOND


def _moment(time: int) -> Any:
    return pendulum.instance(from_ms(time))


class Timetable:
    """Converts between the time at which a trigger fires and Airflow's dates. A run's `RUN_TS` is
    that time, which Airflow calls `run_after`.

    With `has_intervals`, a run fires at the end of its data interval, and its logical date is the
    start. `parts` has one timetable for each cron expression. One with `_delta` is a `timedelta`
    schedule.
    """

    def __init__(self, spec: DagSpec) -> None:
        self._core: Any = decode_timetable(spec.timetable) if spec.timetable else None
        self.parts: list[Any] = (
            getattr(self._core, "_timetables", [self._core]) if self._core else []
        )
        self.has_intervals = "DataInterval" in type(self._core).__name__
        self._anchor_ms = spec.anchor_ms

    def fires_at(self, time: int) -> bool:
        if hasattr(self._core, "_delta"):
            return bool((time - self._anchor_ms) % (self._core._delta // _MILLISECOND) == 0)
        return time % 60_000 == 0 and any(
            self._previous(part, time)[1] == time for part in self.parts
        )

    def latest_time(self, until: int) -> int:
        """Returns the last time at or before `until` at which the schedule fires. It must be
        periodic.
        """
        if hasattr(self._core, "_delta"):
            return int(until - (until - self._anchor_ms) % (self._core._delta // _MILLISECOND))
        return max(self._previous(part, until // 1000 * 1000 + 1000)[0] for part in self.parts)

    def manual_interval(self, time: int) -> tuple[int, int]:
        if not self._core:
            return time, time
        start, end = self._core.infer_manual_data_interval(run_after=_moment(time))
        return to_ms(start), to_ms(end)

    def scheduled_interval(self, time: int) -> tuple[int, int]:
        if self.has_intervals and not hasattr(self._core, "_delta"):
            return self._previous(self._core, time)[0], time
        return self.manual_interval(time)

    def fire_time(self, logical_date: int) -> int:
        """Returns when the scheduled run with this logical date fires."""
        if not self._core:
            return logical_date
        return to_ms(
            self._core._get_next(_moment(logical_date))
            if self.has_intervals
            else _moment(logical_date) + self.parts[0]._interval
        )

    def adjacent_dates(self, date: int, interval: tuple[int, int]) -> tuple[int | None, int | None]:
        """Returns the logical dates before and after a run, as Airflow 2 does. Only a schedule with
        data intervals has the first.
        """
        if not self._core:
            return None, None
        following = self._core.next_dagrun_info(
            last_automated_data_interval=DataInterval(*map(_moment, interval)),
            restriction=TimeRestriction(None, None, True),
        )
        return (
            to_ms(self._core._get_prev(_moment(date))) if self.has_intervals else None,
            following and to_ms(following.logical_date),
        )

    @staticmethod
    def _previous(part: Any, time: int) -> tuple[int, int]:
        """Returns the last time of a cron schedule before `time`, and the one after that.

        Airflow's `_get_prev` is inexact when the clocks change, so near a change this goes further
        back, and then steps forward.
        """
        current = part._get_prev(_moment(time))
        if part._timezone.utcoffset(
            from_ms(time).replace(tzinfo=None) + datetime.timedelta(days=1)
        ) != part._timezone.utcoffset(current.naive() - datetime.timedelta(days=1)):
            current = part._get_prev(part._get_prev(current.subtract(hours=3)).subtract(hours=3))
        while to_ms(following := part._get_next(current)) < time:
            current = following
        return to_ms(current), to_ms(following)


def _cron_trigger(part: Any) -> dict[str, Any]:
    """Returns the time trigger for one cron timetable of Airflow."""
    written, (expanded, nth_weekdays) = part._expression.split(), croniter.expand(part._expression)
    if len(written) != 5 or any(text.lower().startswith(("r", "h")) for text in written):
        raise Rejected(
            f'the cron expression "{part._expression}" is not supported: use five fields, without random or hashed values'
        )
    # Lists of numbers mean the same in every dialect.
    fields = [",".join(map(str, values)).upper() for values in expanded]
    if "w" in written[2].lower():
        fields[2] = written[2].upper()
    trigger = {
        "type": "CRON",
        "timezone": part._timezone.name,
        "every_minute": True,
        "wall_clock": fields[1] != "*",
    }
    if nth_weekdays or fields[2].strip("*,0123456789"):
        # Only Quartz expressions have these forms. Their weekdays count from 1.
        weekdays = [
            f"{day + 1}L" if nth == "l" else f"{day + 1}#{nth}"
            for day, weeks in nth_weekdays.items()
            for nth in weeks
        ]
        if "*" not in (fields[2], fields[4]) or "," in fields[2] + fields[4] or len(weekdays) > 1:
            raise Rejected(
                f'the cron expression "{part._expression}" is not supported: L, W and # cannot be combined with other days'
            )
        fields = [
            "0",
            *fields[:2],
            "?" if weekdays else fields[2],
            fields[3],
            weekdays[0] if weekdays else "?",
        ]
    return trigger | {"cron": " ".join(fields)}


def _can_coincide(first: str, second: str) -> bool:
    """Whether two cron expressions share a minute, an hour and a day."""

    def days(expression: str) -> set[float]:
        times = croniter(" ".join(["0", "0", *expression.split()[2:]]), _EPOCH).all_next(float)
        return set(itertools.takewhile(lambda time: time < _CALENDAR_DAYS * 86400, times))

    pairs = zip(croniter.expand(first)[0][:2], croniter.expand(second)[0][:2], strict=True)
    return all("*" in left + right or set(left) & set(right) for left, right in pairs) and bool(
        days(first) & days(second)
    )


def _add_triggers(schedule: Schedule, dag: Any) -> None:
    """Sets the time triggers of a periodic schedule, limited to the start and end dates of
    the DAG.
    """
    timetable = Timetable(DagSpec(timetable=schedule.timetable))
    core = timetable.parts[0]
    start = min(
        filter(None, [dag.start_date, *(task.start_date for task in dag.tasks)]), default=None
    )
    ends = [task.end_date for task in dag.tasks]
    end = max(filter(None, [dag.end_date, *ends]), default=None) if all(ends) else dag.end_date
    if delta := getattr(core, "_delta", None):
        if (
            not isinstance(delta, datetime.timedelta)
            or delta.total_seconds() < 60
            or delta.microseconds
        ):
            raise Rejected(
                f"the schedule {delta!r} is not supported: use a cron expression, or a timedelta of at least one minute"
            )
        # Without catch-up, Airflow aligns data intervals with the epoch, unless `start_date` is after the start of the latest one.
        follows_start = start and (
            dag.catchup or not timetable.has_intervals or core._skip_to_latest(start) == start
        )
        schedule.anchor_ms = to_ms(start) if start and follows_start else 0
        triggers = [
            {
                "type": "INTERVAL",
                "interval": f"{int(delta.total_seconds())}s",
                "start": schedule.anchor_ms,
                "every_minute": True,
            }
        ]
    else:
        triggers = list(map(_cron_trigger, timetable.parts))
        for first, second in itertools.combinations(
            [part._expression for part in timetable.parts], 2
        ):
            if _can_coincide(first, second):
                raise Rejected(
                    f'the cron expressions "{first}" and "{second}" have times in common, which would start two runs'
                )
    common: dict[str, Any] = {
        "catchup": "all" if dag.catchup else "latest",
        "backfill_by_interval_start": timetable.has_intervals,
    }
    for name, date, align in (
        ("not_before", start, core._align_to_next),
        ("not_after", end, core._align_to_prev),
    ):
        if date and (name == "not_after" or date > _EPOCH):
            common[name] = (
                timetable.fire_time(to_ms(align(_moment(to_ms(date)))))
                if timetable.has_intervals
                else to_ms(date)
            )
    schedule.time_triggers = [trigger | common for trigger in triggers]


def describe_schedule(dag: Any, encoded: dict[str, Any], findings: Findings) -> Schedule:
    """`encoded` is the timetable of the serialized DAG."""
    schedule = Schedule()
    if encoded["__type"].removeprefix(_PACKAGE) in (
        "simple.AssetTriggeredTimetable",
        "assets.AssetOrTimeSchedule",
    ):
        schedule.asset_condition = encoded["__var"]["asset_condition"]
        schedule.batches_events = encoded["__var"].get("batch_asset_events", True)
        # Before Airflow 3.4, which has added that field, the next run always takes them.
        schedule.drops_events_of_pause = (
            "batch_asset_events" in encoded["__var"] and not dag.catchup
        )
        if (encoded := encoded["__var"].get("timetable", {})) == {}:
            return schedule
    kind = encoded["__type"].removeprefix(_PACKAGE)
    if kind == "simple.OnceTimetable":
        findings.warnings.append(
            'schedule="@once" starts no run, because Airflow may already have run it. Use tutti run'
        )
    elif kind in _PERIODIC:
        schedule.timetable = {"__type": encoded["__type"], "__var": encoded["__var"]}
        try:
            _add_triggers(schedule, dag)
        except Rejected as error:
            findings.errors.append(str(error))
        now = to_ms(pendulum.now("UTC"))
        ends = [trigger.get("not_after") for trigger in schedule.time_triggers]
        if ends and all(end is not None and end < now for end in ends):
            findings.warnings.append(
                "end_date has passed, so the schedule never fires. Use tutti backfill for its dates, or change end_date"
            )
        elif dag.tasks and (dag.catchup or encoded["__var"].get("run_immediately")):
            findings.warnings.append(
                f"{'catchup' if dag.catchup else 'run_immediately'} starts no runs for times before the first push. "
                "Use tutti backfill for them"
            )
    elif kind != "simple.NullTimetable":
        findings.errors.append(
            f"the timetable {kind.rpartition('.')[2]} is not supported. Use a cron expression, a timedelta or assets"
        )
    return schedule
