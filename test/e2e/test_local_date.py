"""TARGET_RUN_DATE is the day in the schedule's time zone in every kind of run, as zoneinfo computes it."""

import datetime as dt
import json
import random
from zoneinfo import ZoneInfo

import pytest
from harness import eventually, soon
from partition_harness import send

# Clocks change at midnight in Santiago, Havana and Cairo, and by half an hour on Lord Howe Island.
ZONES = [
    "Africa/Cairo",
    "America/Havana",
    "America/Los_Angeles",
    "America/Santiago",
    "Asia/Kathmandu",
    "Asia/Tokyo",
    "Australia/Lord_Howe",
    "Europe/Berlin",
    "Europe/London",
    "Pacific/Kiritimati",
    "Pacific/Pago_Pago",
]
ONE_DAY = dt.timedelta(days=1)


def workflow(name: str, cron: str, zone: str, date: str = "TARGET_RUN_DATE_ISO", **keys) -> str:
    fields = {
        "id": name,
        "owner": "ana",
        "schedule": {"cron": cron, "timezone": zone, "run_in_gap": True},
        "params": {"seen": f"${date}"},
        "jobs": [{"job": {"id": "a", "type": "noop"}}],
    }
    return "tutti: 2\nworkflow: " + json.dumps(fields | keys)


def days_of(year: int) -> list[dt.date]:
    return [dt.date(year, 1, 1) + ONE_DAY * number for number in range(365)]


def offset_at(day: dt.date, time: dt.time, zone: str) -> dt.timedelta | None:
    return dt.datetime.combine(day, time, ZoneInfo(zone)).utcoffset()


def checked_date(node, name: str, instance: int, zone: str) -> dt.date:
    """The date that the run has, after comparing it and RUN_DATE with the run's time."""
    path = f"/workflows/{name}/instances/{instance}"
    eventually(lambda: node.call("GET", path).status == 200 and node.get(path).get("end_time"))
    params = {key: param["evaluated_result"] for key, param in node.get(path)["params"].items()}
    time = dt.datetime.fromtimestamp(params["RUN_TS"] // 1000, dt.timezone.utc)
    assert params["RUN_DATE"] == f"{time:%Y%m%d}"
    assert params["seen"] == time.astimezone(ZoneInfo(zone)).date().isoformat()
    return dt.date.fromisoformat(params["seen"])


@pytest.mark.parametrize("zone", ZONES)
def test_backfills_manual_starts_and_events_have_the_local_day(node, zone):
    chance, name, noon = random.Random(zone), zone.replace("/", "-"), dt.time(12)
    changes = [
        day
        for day in days_of(2025)
        if offset_at(day, noon, zone) != offset_at(day - ONE_DAY, noon, zone)
    ]
    # The year is over, so that the schedule itself starts no run.
    cron = f"0 {chance.choice([0, 30])} {chance.choice([0, 1, 2, 6, 19, 23])} * * ? 2025"
    node.push(workflow(name, cron, zone, start_on={name: {"day": "$day"}}))
    instance = 0
    for middle in changes or [chance.choice(days_of(2025)[1:-1])]:
        days = [middle - ONE_DAY, middle, middle + ONE_DAY]
        node.tutti("backfill", name, "--from", days[0], "--to", days[-1], "--wait")
        node.tutti("run", name, "--date", middle)
        send(node, name, day=middle.isoformat())
        for expected in [*days, middle, middle]:
            instance += 1
            assert checked_date(node, name, instance, zone) == expected
    node.tutti("run", name)
    checked_date(node, name, instance + 1, zone)


# At any time, one of these zones has another day than UTC.
@pytest.mark.parametrize("zone", ["Pacific/Kiritimati", "Pacific/Pago_Pago"])
def test_a_scheduled_run_has_the_local_day(node, zone):
    def push(second: int) -> tuple[str, dt.date]:
        at = dt.datetime.fromtimestamp(second, ZoneInfo(zone))
        name = f"{zone.replace('/', '-')}-{second}"
        node.push(workflow(name, f"{at.second} {at.minute} {at.hour} * * ?", zone))
        return name, at.date()

    name, day = soon(push)
    assert checked_date(node, name, 1, zone) == day


def test_a_warning_names_run_date_exactly_if_it_is_another_day(node):
    chance, outcomes = random.Random(1), set()
    for _ in range(40):
        zone, time = chance.choice(ZONES), dt.time(chance.randrange(24), chance.choice([0, 45]))
        differences = {
            dt.datetime.combine(day, time, ZoneInfo(zone)).astimezone(dt.timezone.utc).date() - day
            for day in days_of(2026)
        }
        file = node.file(workflow("noted", f"{time.minute} {time.hour} * * *", zone, "RUN_DATE"))
        # A difference that varies processes one day twice, which is wrong for any reader.
        done = node.tutti("validate", "--strict", file, code=None)
        outcome = (done.stderr.count("TARGET_RUN_DATE"), done.returncode != 0)
        assert outcome == (any(differences), len(differences) > 1), (zone, time, done.stderr)
        outcomes.add(outcome)
    assert len(outcomes) == 3


def test_each_kind_of_push_says_that_run_date_is_another_day(node):
    text = workflow("tokyo.load", "0 6 * * *", "Asia/Tokyo", "RUN_DATE_ISO")
    note = "runs at 06:00 in Asia/Tokyo, where RUN_DATE is one day behind"
    (node.folder / "tokyo").mkdir()
    node.file("project: {name: tokyo}", "tokyo/tutti.yaml")
    node.file(text, "tokyo/load.yaml")
    node.tutti("project", "create", "tokyo")
    node.tutti("validate", "--strict", "--remote", "tokyo")
    deployed = node.tutti("push", "tokyo")
    assert note in deployed.stdout + deployed.stderr
    assert node.push(text.replace("tokyo.load", "alone")).stderr.count(note) == 1
    assert "UTC" not in node.push(workflow("local", "0 6 * * *", "Asia/Tokyo")).stderr
