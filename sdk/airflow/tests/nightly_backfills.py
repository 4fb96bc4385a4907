"""Backfills, reruns and queries of logical dates that meet another schedule."""

import pytest
from airflow_harness import finished, make_folder, results, start, states, tutti
from harness import eventually

NEW_SCHEDULES = {
    "later": 'intervals("0 7 * * *")',
    "hourly": 'intervals("@hourly")',
    "zoned": 'intervals("0 6 * * *", "Asia/Tokyo")',
    "instant": '"0 6 * * *"',
    "unscheduled": "None",
}
SOURCE = """
def intervals(cron, zone="UTC"):
    return CronDataIntervalTimetable(cron, zone)

@task
def show(dag_run=None):
    assert IS_FIXED
    return [dag_run.run_id, str(dag_run.logical_date), str(dag_run.data_interval_start), str(dag_run.data_interval_end)]

@task
def count(params=None, ti=None):
    return [ti.get_dr_count(params["dag"], logical_dates=[datetime.datetime(2026, 1, day, 6, tzinfo=datetime.UTC)]) for day in (4, 5, 6, 7)]

with DAG("counting", params={"dag": ""}): count()
with DAG("chained", schedule="@daily", is_paused_upon_creation=True):
    BashOperator.partial(task_id="mapped", depends_on_past=True).expand(bash_command=["false"]) >> EmptyOperator(task_id="next")
for name, schedule in SCHEDULES.items():
    for action in ("resumed", "rerun"):
        with DAG(f"{action}_{name}", schedule=schedule if IS_FIXED else intervals("0 6 * * *"), is_paused_upon_creation=True):
            show.override(depends_on_past=name != "hourly")()
""".replace("SCHEDULES", "dict(" + ", ".join(map("=".join, NEW_SCHEDULES.items())) + ")")
RANGE = ("--from", "2026-01-05", "--to", "2026-01-06")
EXPECTED = [
    [
        f"backfill__2026-01-0{day + 1}T06:00:00+00:00",
        *(f"2026-01-0{one} 06:00:00+00:00" for one in (day, day, day + 1)),
    ]
    for day in (5, 6)
]


@pytest.fixture(scope="module", autouse=True)
def second_push(node, tmp_path_factory):
    directory = tmp_path_factory.mktemp("backfills")
    tutti(node, "push", make_folder(directory, main=f"IS_FIXED = False{SOURCE}"))
    for name in NEW_SCHEDULES:
        workflow = f"resumed_{name}"
        tutti(node, "workflow", "pause", workflow)
        tutti(node, "backfill", workflow, *RANGE)
        tutti(node, "backfill", workflow, "--stop", 1)
        tutti(node, "workflow", "resume", workflow)
        tutti(node, "backfill", f"rerun_{name}", *RANGE)
        finished(node, f"rerun_{name}")
        if name != "hourly":  # It waits for its past.
            node.ok("PUT", f"/workflows/rerun_{name}/instances/2/steps/show/actions/bypass")
        finished(node, f"rerun_{name}", 2)
    return tutti(node, "push", make_folder(directory, main=f"IS_FIXED = True{SOURCE}"))


@pytest.mark.parametrize("name", NEW_SCHEDULES)
def test_a_resumed_backfill_keeps_its_dates(node, name):
    shown = tutti(node, "backfill", f"resumed_{name}", "--resume", 1, "--wait", "-o", "text").stdout
    assert [results(node, f"resumed_{name}", instance)["show"] for instance in (3, 4)] == EXPECTED
    assert "2026-01-05T06:00  2026-01-06T06:00" in shown


@pytest.mark.parametrize("name", NEW_SCHEDULES)
def test_a_rerun_keeps_its_dates(node, name):
    tutti(node, "signal", "partitions", f"workflow:rerun_{name}", "--run", "failed", "--yes")
    assert [results(node, f"rerun_{name}", instance)["show"] for instance in (3, 4)] == EXPECTED


@pytest.mark.parametrize("name", NEW_SCHEDULES)
def test_a_query_finds_the_runs_of_an_earlier_schedule(node, name):
    assert results(node, "counting", start(node, "counting", conf={"dag": f"rerun_{name}"}))[
        "count"
    ] == [0, 1, 1, 0]


def test_a_push_warns_if_logical_dates_move(second_push):
    assert second_push.stderr.count("moves the logical date") == 2


def test_a_dag_with_data_intervals_has_no_backfill_by_days(node):
    assert (
        "remove the option daily"
        in tutti(node, "backfill", "resumed_hourly", *RANGE, "--daily", code=None).stderr
    )


def test_depends_on_past_holds_up_a_mapped_task_like_any_other(node):
    tutti(node, "backfill", "chained", *RANGE)
    assert states(node, "chained") == {"mapped": "failed", "next": "upstream_failed"}
    eventually(lambda: "waiting for a repair" in tutti(node, "why", "chained/2").stdout)
