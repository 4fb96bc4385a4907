"""Options store what the same settings do in YAML, and those of release 0.3.0 keep their meaning."""

import datetime as dt
import json
import subprocess

import pytest
from front_ends import TABLE, check_schedule, check_steps, stored_steps, stored_workflow
from harness import BIN

import tutti
from tutti.errors import BadRequest, DefinitionError
from tutti.testing import Node


@pytest.fixture(scope="module")
def node():
    """A node of its own, because the schedules fire."""
    with Node() as started:
        yield started


def workflow(workflow_id, steps=None, **options):
    @tutti.workflow(id=workflow_id, **options)
    def flow() -> None:
        for name, step_options in (steps or {"only": {}}).items():
            tutti.shell("true", **step_options).named(name)()

    return flow


def retry_options(retry):
    backoff = retry.get("backoff")
    settings = retry | (backoff if isinstance(backoff, dict) else {})
    names = {
        "errors": "retries",
        "platform": "platform_retries",
        "timeouts": "timeout_retries",
        "backoff": "backoff",
        "first": "backoff",
        "factor": "backoff_factor",
        "most": "backoff_max",
    }
    return {names[name]: value for name, value in settings.items()}


@pytest.mark.parametrize("row", TABLE["schedules"], ids=lambda row: row["name"])
def test_schedules(node, row):
    node.push(workflow(row["name"], schedule=row["cron"], timezone=row["timezone"]))
    check_schedule(node, row["name"], row)


@pytest.mark.parametrize("row", TABLE["intervals"], ids=lambda row: row["every"])
def test_intervals(node, row):
    for schedule in (
        {"every": row["every"]},
        {"every": row["seconds"]},
        dt.timedelta(seconds=row["seconds"]),
    ):
        node.push(workflow("interval", schedule=schedule))
        check_schedule(node, "interval", row)


@pytest.mark.parametrize(
    "spell",
    [
        lambda row: row["text"],
        lambda row: row["seconds"],
        lambda row: dt.timedelta(seconds=row["seconds"]),
    ],
)
def test_durations_retries_and_priorities(node, spell):
    steps = {
        f"timeout_{index}": {"timeout": spell(row)} for index, row in enumerate(TABLE["durations"])
    }
    steps |= {
        f"retry_{index}": retry_options(row["retry"]) for index, row in enumerate(TABLE["retries"])
    }
    steps |= {
        f"priority_{index}": {"priority": priority}
        for index, priority in enumerate(TABLE["priorities"])
    }
    node.push(workflow("steps", steps))
    check_steps(node, "steps")


@pytest.mark.parametrize(
    ("key", "value"),
    [
        (key, value)
        for key, rows in (
            ("schedule", "cron"),
            ("timeout", "durations"),
            ("priority", "priorities"),
        )
        for value in TABLE["invalid"][rows]
    ]
    + [("timezone", "Asia/Tokyo"), ("catchup", "latest")],
)
def test_an_invalid_value_is_rejected(node, key, value):
    for send in (node.push, node.start):
        with pytest.raises(BadRequest, match=key):
            send(workflow("steps", **{key: value}))


# What release 0.3.0 stored for each spelling that it accepted.
RELEASED_TIMEOUTS = [
    (0.25, "250ms"),
    (1.5, "1500ms"),
    (90.0, "90s"),
    (dt.timedelta(milliseconds=2500), "2500ms"),
    (" 90 ", "90s"),
    ("250ms", "250ms"),
    ("1.5 H", "90min"),
    ("5MIN", "5min"),
    ("2\u00a0days", "2d"),
    ("1 week 2 weeks 1w", "28d"),
    ("1d 1 day", "2d"),
    ("1 hour\n2 hours", "3h"),
    ("1min 1 minute 2 minutes", "4min"),
    ("1s1sec1second2seconds", "5s"),
]
RELEASED_DELAYS = [
    (0.1, 1),
    (1.5, 2),
    (dt.timedelta(milliseconds=200), 1),
    ("500ms", 1),
    ("1.5s", 2),
    ("0.5 Seconds", 1),
    ("0.51min", 31),
    ("1s500ms", 2),
    ("90", 90),
    ("1h30m", 5400),
]


def test_released_durations(node):
    steps = {
        f"timeout_{index}": {"timeout": value} for index, (value, _) in enumerate(RELEASED_TIMEOUTS)
    }
    steps |= {
        f"delay_{index}": {"backoff": value} for index, (value, _) in enumerate(RELEASED_DELAYS)
    }
    node.push(workflow("released", steps))
    stored = stored_steps(node, "released")
    assert [
        (value, stored[f"timeout_{index}"]["timeout"])
        for index, (value, _) in enumerate(RELEASED_TIMEOUTS)
    ] == RELEASED_TIMEOUTS
    assert [
        (value, stored[f"delay_{index}"]["retry_policy"]["backoff"]["error_retry_backoff_in_secs"])
        for index, (value, _) in enumerate(RELEASED_DELAYS)
    ] == RELEASED_DELAYS


def test_a_duration_that_may_mean_months_is_rejected(node):
    with pytest.raises(BadRequest, match="write 5min"):
        node.push(workflow("months", {"a": {"timeout": "5M"}}))


def test_extra_adds_to_the_retry_options(node):
    node.push(workflow("extra", {"a": {"retries": 3, "extra": {"retry": {"platform": 1}}}}))
    assert stored_steps(node, "extra")["a"]["retry_policy"] == {
        "error_retry_limit": 3,
        "platform_retry_limit": 1,
    }
    with pytest.raises(DefinitionError, match="same field"):
        workflow("extra", {"a": {"retries": 3, "extra": {"retry": {"errors": 1}}}}).definition()


@pytest.mark.parametrize("catchup", [3, "3600"])
def test_a_catchup_needs_a_unit(node, catchup):
    with pytest.raises(BadRequest, match="count of runs"):
        node.push(workflow("counted", schedule="@yearly", catchup=catchup))


def test_the_cli_names_the_step_and_the_option_of_an_error(node, tmp_path):
    (tmp_path / "flow.py").write_text(
        'import tutti\n\n@tutti.workflow\ndef bad() -> None:\n    tutti.shell("true", timeout="soon").named("f")()\n'
    )
    done = subprocess.run(
        [BIN / "tutti", "push", "flow.py", "--server", node.url],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )
    assert 'timeout: in step "f": found' in done.stderr


def test_released_retry_options(node):
    steps = {
        "plain": {},
        "factor": {"backoff_factor": 3.0, "retries": 2.5},
        "most": {"backoff_max": "1h"},
        "unset": {"retries": None},
        "own": {"retries": 1, "extra": {"retry_policy": {"error_retry_limit": 4}}},
    }
    node.push(workflow("released", steps))
    policies = {
        name: step.get("retry_policy", {}) for name, step in stored_steps(node, "released").items()
    }
    assert [policies[name].get("error_retry_limit") for name in steps] == [0, 2, 0, None, 4]
    assert [
        [
            policies[name]["backoff"].get(f"error_retry_{field}", 2)
            for field in ("backoff_in_secs", "exponent", "limit_in_secs")
        ]
        for name in ("factor", "most")
    ] == [[60, 3, 86400], [60, 2, 3600]]


@pytest.mark.parametrize(
    ("options", "triggers", "due"),
    [
        ({"schedule": [], "timezone": "Asia/Tokyo", "catchup": "none"}, None, None),
        ({"schedule": [], "due": "11:00", "timezone": "Asia/Tokyo"}, None, "11:00 Asia/Tokyo"),
        ({"due": "11:00", "timezone": "Asia/Tokyo"}, None, "11:00 Asia/Tokyo"),
        (
            {
                "schedule": "@daily",
                "catchup": "none",
                "extra": {"time_triggers": [{"type": "CRON", "cron": "0 3 1 1 *"}]},
            },
            [{"type": "CRON", "cron": "0 3 1 1 *"}],
            None,
        ),
        (
            {
                "schedule": {"cron": "0 0 6 L * ?", "timezone": "Asia/Tokyo"},
                "timezone": "Europe/Berlin",
                "catchup": None,
            },
            [{"type": "CRON", "cron": "0 0 6 L * ?", "timezone": "Asia/Tokyo"}],
            None,
        ),
        (
            {
                "schedule": [{"cron": "0 6 1 1 *", "timezone": "Asia/Tokyo"}, "0 7 1 1 *"],
                "timezone": "Europe/Berlin",
                "due": "11:00",
            },
            [
                {"type": "CRON", "cron": "0 6 1 1 *", "timezone": "Asia/Tokyo"},
                {"type": "CRON", "cron": "0 7 1 1 *", "timezone": "Europe/Berlin"},
            ],
            "11:00",
        ),
        (
            {"schedule": dt.timedelta(days=7), "timezone": "Asia/Tokyo", "due": "11:00"},
            [{"type": "INTERVAL", "interval": "7d", "timezone": "Asia/Tokyo", "local_dates": True}],
            "11:00 Asia/Tokyo",
        ),
    ],
)
def test_released_schedule_options(node, options, triggers, due):
    node.push(workflow("released", **options))
    stored = node.get("/workflows/released/versions/active")
    assert (stored["workflow"].get("time_triggers"), stored["properties_snapshot"].get("due")) == (
        triggers,
        due,
    )


@pytest.mark.parametrize(
    ("age", "stored"),
    [(dt.timedelta(days=200), "200d"), ("200d", "200d"), ("forever", "forever"), (0, "0s")],
)
def test_a_retention_age_needs_a_unit(node, age, stored):
    with pytest.raises(DefinitionError, match="write '7d' for days"):
        node.push(workflow("retained", retention={"max_age": 7}))
    node.push(workflow("retained", retention={"max_age": age, "max_runs": 50}))
    retention = node.get("/workflows/retained/versions/active")["properties_snapshot"]["retention"]
    assert retention == {"max_age": stored, "max_runs": 50}


def test_the_cli_reads_the_short_forms_for_a_trial(node, tmp_path):
    (tmp_path / "flow.py").write_text(
        'import tutti\n\n@tutti.workflow(schedule="@daily", timezone="Asia/Tokyo", catchup="none")\n'
        'def tried() -> None:\n    tutti.shell("true")()\n'
    )
    done = subprocess.run(
        [BIN / "tutti", "run", "flow.py", "--trial", "--server", node.url, "-o", "json"],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    assert (
        stored_workflow(node, json.loads(done.stdout)["workflow_id"])["time_triggers"][0][
            "timezone"
        ]
        == "Asia/Tokyo"
    )
