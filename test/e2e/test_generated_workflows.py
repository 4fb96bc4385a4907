"""Settings for workflows that are translated from other schedulers: sizes, step IDs, triggers and inherited variables."""

import datetime as dt
import json
import zoneinfo

import pytest
from harness import eventually
from role_harness import definition, texts
from secret_harness import Run, push_job
from yaml_format import maestro_format

OWNER = {"owner": "ana"}


def push(node, *parts, code=0, **fields):
    return node.tutti(
        "push",
        node.file(json.dumps(definition(*parts, properties=OWNER, **fields)), "workflow.json"),
        code=code,
    ).stderr


def backfill_times(node, trigger, first, last):
    push(node, "timed", time_triggers=[{"type": "CRON", **trigger}])
    return [
        slot["run_ts"] // 1000
        for slot in node.get(f"/workflows/timed/backfill?from={first}&to={last}")["runs"]
    ]


@pytest.mark.parametrize(
    ("count", "size", "option"),
    [(1000, 2000, ""), (1001, 1, "steps-max"), (200, 3000, "definition-max-bytes")],
)
def test_a_workflow_beyond_the_limits_names_the_option(node, count, size, option):
    steps = [
        {"step": {"id": f"s{n}", "type": "NoOp", "params": texts(data="x" * size)}}
        for n in range(count)
    ]
    hook = {"step": {"id": "alert", "type": "NoOp", "runs_on": "FAILURE"}}
    assert option in push(node, "large", *steps, hook, code=4 if option else 0)


@pytest.mark.parametrize(("weight", "code"), [(2, 0), (0, 4)])
def test_the_strict_format_has_weights_and_total_retries(node, weight, code):
    job = {
        "id": "a",
        "type": "shell",
        "script": "true",
        "retry": {"total": 1},
        "tags": [{"name": "gpu", "permit_weight": weight}],
    }
    node.run(
        "tutti: 1\nworkflow: " + json.dumps({"id": "weighted", "jobs": [{"job": job}]}), code=code
    )


def loop(name, step):
    values = {"type": "MAP", "value": {"i": {"type": "LONG_ARRAY", "value": [1]}}}
    return {
        "foreach": {
            "id": name,
            "params": {"loop_params": values},
            "steps": [{"step": {"type": "NoOp", **step}}],
        }
    }


def test_hooks_and_the_steps_that_map_a_task_are_exempt_up_to_a_bound(start_node):
    node = start_node("--shards", 1, "--steps-max", 1)
    mapped = [{"step": {"id": "a.expand", "type": "NoOp"}}, loop("a", {"id": "a.task"})]
    hooks = [{"step": {"id": f"hook{n}", "type": "NoOp", "runs_on": "FAILURE"}} for n in range(3)]
    push(node, "mapped", *mapped, *hooks[:2], relaxed_step_ids=True)
    assert "steps-max" in push(node, "mapped", *mapped, *hooks, relaxed_step_ids=True, code=4)
    assert "steps-max" in push(node, "mapped", *mapped, code=4)


@pytest.mark.parametrize(
    ("shared", "own"),
    [
        ("", "retry: {total: 3},"),
        ("defaults: {retry: {total: 3}},", ""),
        ("defaults: {reuse: true},", ""),
    ],
)
@maestro_format()
def test_a_map_that_was_a_param_is_a_setting_only_in_the_strict_format(node, shared, own):
    for header in ("", "tutti: 1\n"):
        pushed = node.push(
            header
            + f"workflow: {{id: maps, owner: ana, {shared} jobs: [job: {{id: a, {own} type: noop}}]}}"
        )
        stored = json.dumps(node.get("/workflows/maps/versions/latest")["workflow"])
        assert (
            ("requires the strict format" in pushed.stderr)
            == ('"retry"' in stored or '"defaults"' in stored)
            == (not header)
        )
        assert ("total_retry_limit" in stored) == bool(header and "total" in shared + own)


def test_a_loop_gets_the_default_for_an_output_of_a_step_with_a_relaxed_id(node):
    rows = {
        "rows": {
            "type": "STRING",
            "expression": "params.getFromStepOrDefault('add__1', 'rows', 'none')",
        }
    }
    first = {
        "step": {"id": "add__1", "type": "NoOp", "transition": {"successors": {"each": "true"}}}
    }
    push(
        node,
        "defaulted",
        first,
        loop("each", {"id": "read", "params": rows}),
        relaxed_step_ids=True,
    )
    node.tutti("run", "defaulted")


@pytest.mark.parametrize("name", ["sum", "_sum"])
def test_a_push_finds_the_step_whose_relaxed_id_starts_with_another_id(node, name):
    read = {
        "step": {
            "id": "read",
            "type": "NoOp",
            "params": {
                "got": {"type": "STRING", "expression": f"params.getFromStep('a__1.x', '{name}')"}
            },
        }
    }
    for successors in ({"read": "true"}, {}):
        source = {
            "step": {"id": "a__1.x", "type": "NoOp", "transition": {"successors": successors}}
        }
        warnings = push(
            node,
            "prefixed",
            {"step": {"id": "a", "type": "NoOp"}},
            source,
            read,
            relaxed_step_ids=True,
        )
        assert "of [a]" not in warnings
        assert (f"reads [{name}] of [a__1.x]" in warnings) == (not successors)


def test_relaxed_step_ids_work_in_expressions_and_commands(node):
    total = {"total": {"type": "STRING", "expression": "params.getFromStep('add__1', 'sum')"}}
    steps = [
        {"step": {"id": "add", "type": "NoOp", "params": texts(sum="1")}},
        {
            "step": {
                "id": "add__1",
                "type": "NoOp",
                "params": texts(sum="2"),
                "transition": {"successors": {"2.show__it": "true"}},
            }
        },
        {
            "step": {
                "id": "2.show__it",
                "type": "Shell",
                "params": total | texts(script="echo $total"),
            }
        },
    ]
    assert "'__'" in push(node, "ids", *steps, code=4)
    assert "warning" not in push(node, "ids", *steps, relaxed_step_ids=True)
    node.tutti("run", "ids")
    assert node.tutti("logs", "ids", 1, "2.show__it", "-o", "text").stdout == "2\n"


@pytest.mark.parametrize(
    ("zone", "day"),
    [
        ("Europe/Berlin", "2025-03-30"),
        ("Europe/Berlin", "2025-10-26"),
        ("America/Santiago", "2025-09-07"),
        ("America/New_York", "2025-11-02"),
        ("Australia/Lord_Howe", "2025-10-05"),
    ],
)
def test_wall_clock_times_agree_with_zoneinfo(node, zone, day):
    days = [dt.date.fromisoformat(day) + dt.timedelta(offset) for offset in (-1, 0, 1)]
    for hours in ([2], [0, 1, 2, 3, 23]):
        local = [
            dt.datetime.combine(date, dt.time(hour, minute), zoneinfo.ZoneInfo(zone))
            for date in days
            for hour in hours
            for minute in (10, 35)
        ]
        trigger = {
            "cron": f"10,35 {','.join(map(str, hours))} * * *",
            "timezone": zone,
            "wall_clock": True,
        }
        assert backfill_times(node, trigger, days[0], days[-1]) == sorted(
            {max(at.timestamp(), at.replace(fold=1).timestamp()) for at in local}
        )


def test_a_backfill_keeps_the_bounds_and_can_select_by_interval_start(node):
    day = [int(dt.datetime(2025, 1, n, tzinfo=dt.timezone.utc).timestamp()) for n in range(1, 6)]
    trigger = {"cron": "0 0 * * *", "not_before": day[1] * 1000, "not_after": day[3] * 1000}
    assert backfill_times(node, trigger, "2025-01-01", "2025-01-09") == day[1:4]
    assert (
        backfill_times(
            node, trigger | {"backfill_by_interval_start": True}, "2025-01-01", "2025-01-02"
        )
        == day[1:3]
    )
    plan = node.tutti(
        "backfill",
        "timed",
        "--from",
        "2025-01-03",
        "--to",
        "2025-01-03",
        "--by-run-time",
        "--dry-run",
        "-o",
        "json",
    )
    assert [slot["run_ts"] // 1000 for slot in json.loads(plan.stdout)["runs"]] == [day[2]]


def test_only_the_scheduled_time_completes_a_date_that_is_selected_by_interval_start(node):
    push(
        node,
        "by-start",
        {"step": {"id": "a", "type": "NoOp"}},
        time_triggers=[{"type": "CRON", "cron": "0 0 * * *", "backfill_by_interval_start": True}],
    )
    for day, hour in ((2, 0), (3, 12)):
        node.tutti(
            "run",
            "by-start",
            "-p",
            f"RUN_TS={int(dt.datetime(2025, 1, day, hour, tzinfo=dt.timezone.utc).timestamp()) * 1000}",
        )
    assert [
        slot["state"]
        for slot in node.get("/workflows/by-start/backfill?from=2025-01-01&to=2025-01-02")["runs"]
    ] == ["done", "missing"]


@pytest.mark.parametrize("header", ["", "tutti: 1\n"])
def test_a_backfill_by_interval_start_shows_the_dates_that_were_requested(node, header):
    name = f"logical{len(header)}"
    schedule = {
        "cron": "0 6 * * MON-FRI",
        "timezone": "Europe/Berlin",
        "backfill_by_interval_start": True,
    }
    node.push(
        header
        + "workflow: "
        + json.dumps(
            OWNER
            | {"id": name, "schedule": schedule, "jobs": [{"job": {"id": "a", "type": "noop"}}]}
        )
    )
    shown = node.tutti(
        "backfill", name, "--from", "2025-03-27", "--to", "2025-03-28", "--wait", "-o", "text"
    ).stdout
    assert "2025-03-27T06:00  2025-03-28T06:00" in shown
    for path in ("backfills/1", "backfill?from=2025-03-28&to=2025-03-28"):
        friday = node.get(f"/workflows/{name}/{path}")["runs"][-1]
        assert (friday["interval_start"], friday["time"]) == (
            "2025-03-28T06:00",
            "2025-03-31T06:00",
        )


@pytest.mark.parametrize(("is_own", "launched"), [(False, 1), (True, 3)])
def test_a_loop_with_its_own_concurrency_keeps_the_step_limit_of_its_instance(
    node, is_own, launched
):
    name, each = (
        f"own{launched}",
        loop(
            "each",
            {
                "id": "nap",
                "type": "Sleep",
                "params": {"sleep_seconds": {"type": "LONG", "value": 900}},
            },
        ),
    )
    each["foreach"]["concurrency"] = 3
    each["foreach"]["params"]["loop_params"]["value"]["i"]["value"] = [1, 2, 3, 4]
    each["foreach"]["params"]["tutti_own_concurrency"] = {"type": "BOOLEAN", "value": is_own}
    assert ("at most 1 iterations" in push(node, name, each, instance_step_concurrency=1)) != is_own
    node.ok(
        "POST",
        f"/workflows/{name}/versions/active/actions/start",
        {"initiator": {"type": "manual"}},
    )
    eventually(
        lambda: (
            [
                (tag["running"], tag["waiting"])
                for tag in json.loads(node.tutti("limit", "list", "-o", "json").stdout)["elements"]
                if name in tag["tag"]
            ]
            == [(1, launched - 1)]
        )
    )
    assert (
        node.get(f"/workflows/{name}/instances/1/runs/1/progress")["steps"][0]["foreach"][
            "launched"
        ]
        == launched
    )
    node.tutti("stop", name, 1)


def test_steps_inherit_variables_by_prefix(start_node, monkeypatch):
    for name in ("SHOP__A", "SHOPPING", "EXACT", "EXACTLY"):
        monkeypatch.setenv(name, "x=y")
    node = start_node("--shards", 1, "--step-variables", "SHOP_*,EXACT")
    push_job(node, "inheriting", script="env | grep x=y | sort")
    assert Run(node, "inheriting").log() == "EXACT=x=y\nSHOP__A=x=y\n"
