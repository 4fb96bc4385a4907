"""Runs for past days and past times of a schedule."""

import datetime
import json
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import eventually, soon


def push(node, name, keys="", job="type: noop"):
    node.push(
        f"workflow: {{id: {name}, owner: ana, params: {{region: eu, n: 0}}, {keys} jobs: [job: {{id: a, {job}}}]}}"
    )


def backfill(node, name, first, last, *words, code=0):
    return json.loads(
        node.tutti("backfill", name, "--from", first, "--to", last, *words, code=code).stdout
    )


def values(node, answer, param):
    instances = f"/workflows/{answer['workflow_id']}/instances"
    return [
        node.get(f"{instances}/{x['workflow_instance_id']}")["params"][param]["evaluated_result"]
        for x in answer["runs"]
    ]


@pytest.mark.parametrize("zone", ["UTC", "Pacific/Kiritimati", "America/Los_Angeles"])
def test_each_day_has_its_date_in_any_zone(node, zone):
    name = zone.replace("/", "-")
    push(node, name)
    answer = backfill(node, name, "2024-02-28", "20240301", "--timezone", zone, "--wait")
    for param in ("RUN_DATE", "TARGET_RUN_DATE"):
        assert values(node, answer, param) == ["20240228", "20240229", "20240301"]


def test_a_schedule_gives_its_times_over_a_change_of_the_clock(node):
    push(node, "weekdays", 'schedule: "30 6 * * MON-FRI", timezone: Europe/Berlin,')
    answer = backfill(node, "weekdays", "2024-03-29", "2024-04-01", "--wait")
    assert [x["time"] for x in answer["runs"]] == ["2024-03-29T06:30", "2024-04-01T06:30"]
    assert values(node, answer, "DERIVED_RUN_HOUR_UTC") == ["05", "04"]
    assert (
        backfill(node, "weekdays", "2024-03-29", "2024-04-01", "--daily", "--dry-run")["counts"][
            "missing"
        ]
        == 2
    )
    assert backfill(node, "weekdays", "2099-01-01", "2099-01-07")["counts"]["future"] == 5


def test_a_time_at_which_the_schedule_has_fired_is_not_run_again(node):
    def schedule(second):
        due = datetime.datetime.fromtimestamp(second, datetime.UTC)
        node.ok(
            "POST",
            "/workflows",
            {
                "properties": {"owner": "ana"},
                "workflow": {
                    "id": f"fired{second}",
                    "steps": [{"step": {"id": "a", "type": "NoOp"}}],
                    "time_triggers": [
                        {"type": "CRON", "cron": f"{due.second} {due.minute} {due.hour} * * ?"}
                    ],
                },
            },
        )
        return f"fired{second}", due.date()

    name, day = soon(schedule)
    eventually(lambda: node.call("GET", f"/workflows/{name}/instances/1").status == 200)
    answer = backfill(node, name, day - datetime.timedelta(days=1), day)
    assert [x["workflow_instance_id"] for x in answer["runs"]] == [2, 1]


def test_no_day_starts_twice_and_other_params_are_another_backfill(node):
    push(node, "once")
    with ThreadPoolExecutor() as pool:
        answers = pool.map(lambda _: backfill(node, "once", "2024-01-01", "2024-02-29"), range(3))
    assert sum(x["started"] for x in answers) == 60
    shown = node.get("/workflows/once/backfill?from=2024-01-01&to=2024-03-02")
    assert [x.get("workflow_instance_id") for x in shown["runs"]] == [*range(1, 61), None, None]
    assert backfill(node, "once", "2024-01-01", "2024-03-02")["started"] == 2
    other = backfill(
        node, "once", "2024-01-01", "2024-01-01", "-p", "region=3.10", "-p", "n=1", "--wait"
    )
    assert values(node, other, "region") == ["3.10"]
    assert (
        backfill(node, "once", "2024-01-01", "2024-01-01", "-p", "n=1", "-p", "region=3.10")[
            "started"
        ]
        == 0
    )


def test_failed_days_go_on_with_the_mended_version(node):
    push(node, "mend", job='type: shell, retry: {errors: 0}, script: "test $RUN_DATE != 20240102"')
    days = ("mend", "2024-01-01", "2024-01-03", "--wait")
    assert [x["state"] for x in backfill(node, *days, code=1)["runs"]] == ["done", "failed", "done"]
    push(node, "mend", job='type: shell, script: "true"')
    answer = backfill(node, *days, "--restart-failed")
    assert (answer["started"], answer["counts"]["done"]) == (1, 3)


@pytest.mark.parametrize(
    "change, named",
    [
        ({"to": "2024-02-30"}, "[2024-02-30]"),
        ({"to": "2023-01-01"}, "before"),
        ({"from": "1990-01-01"}, "LAST_ONLY"),
        ({"timezone": "Mars"}, "[Mars]"),
        ({"dryrun": True}, "[dryrun]"),
        ({}, "LAST_ONLY"),
    ],
)
def test_a_refused_backfill_starts_nothing(node, change, named):
    push(node, "refused", "run_strategy: last_only,")
    answer = node.call(
        "POST",
        "/workflows/refused/actions/backfill",
        {"from": "2024-01-01", "to": "2024-01-02"} | change,
    )
    assert named in answer.json["message"]
    assert node.call("GET", "/workflows/refused/instances/1").status == 404
