"""What `dag.test()` cannot show: restarts, backfills, stops, secrets, and dependencies between workflows."""

import json
import shutil

import pytest
from airflow_harness import (
    HERE,
    current_states,
    errors,
    finished,
    load,
    milliseconds,
    results,
    start,
    states,
    tutti,
    waiting,
)
from harness import eventually

NATIVE = """
tutti: 2
workflow:
  id: native
  owner: ana
  params: {who: nobody}
  jobs:
    - job: {id: greet, type: shell, script: 'echo "{\\"value\\": \\"hi $who\\"}" > "$TUTTI_OUTPUT"'}
"""
PARENT = """
tutti: 2
workflow:
  id: parent
  owner: ana
  dag: sequential
  jobs:
    - subworkflow: {id: layout, params: {who: parent}}
    - job: {id: show, type: shell, params: {"!said": "params.getFromSubworkflow('layout', 'say__it', 'xcom_return_value')"}, script: 'echo "$said"'}
"""


@pytest.fixture(scope="module", autouse=True)
def shared(node, tmp_path_factory):
    directory = tmp_path_factory.mktemp("shared")
    home = shutil.copytree(HERE / "home", directory / "home")
    (home / "tutti-airflow.toml").write_text(f'[env]\nSHARED = "{directory}"\n')
    load(
        node,
        variables={
            "n": 1,
            "é json": {"value": {"value": [1]}, "description": "x"},
            "api_key": "key-0815",
        },
        connections={
            "my db": {
                "conn_type": "generic",
                "password": "s3cret word",
                "port": 5,
                "host": None,
                "extra": '{"mode": "ro"}',
            }
        },
        pools={"warehouse": {"slots": 3}},
    )
    tutti(node, "push", home / "dags")
    return directory


def test_a_task_gets_params_plugins_policies_and_included_files(node):
    tutti(node, "run", "layout", "-p", "who=ana", "-p", 'conf={"count": 3}')
    shown = tutti(node, "airflow", "tasks", "layout", "-o", "text").stdout
    assert 'xcom return_value = "hello ana 3 policy from include airflow"' in shown
    assert "template bash_command = echo hello ana 3 policy $(cat" in shown
    assert "new interpreter" not in tutti(node, "logs", "layout", "latest", "say__it").stderr
    assert states(node, "layout", instance := start(node, "layout", count=0)) == {
        "say__it": "failed"
    }
    assert "less than the minimum" in errors(node, "layout", instance)


def test_dags_share_a_warm_parent(node):
    first, second = (results(node, dag, start(node, dag))["parent"] for dag in ("twin_a", "twin_b"))
    assert first == second == [first[0], True]


def test_loaded_variables_connections_and_pools_apply(node):
    assert results(node, "settings", start(node, "settings"))["read"] == [
        "1",
        {"value": [1]},
        5,
        "ro",
    ]
    assert "password *** key ***" in tutti(node, "logs", "settings", 1, "read").stdout
    assert results(node, "settings", start(node, "settings"))["read"][0] == "10"
    load(node, variables={"n": 2})
    node.tutti("limit", "set", "warehouse", 0)
    instance = start(node, "settings")
    eventually(
        lambda: (
            "warehouse"
            in json.dumps(node.get(f"/workflows/settings/instances/{instance}/runs/1/why"))
        )
    )
    load(node, pools={"warehouse": {"slots": -1}})
    assert results(node, "settings", instance)["read"][0] == "2"


def test_an_xcom_with_a_secret_is_used_but_not_shown(node):
    assert "s3cret" not in json.dumps(finished(node, "leak", start(node, "leak")))
    assert states(node, "leak")["use"] == "success"


def test_a_restart_repeats_only_what_has_failed(node, shared):
    assert states(node, "repair", start(node, "repair"))["join"] == "upstream_failed"
    (shared / "repaired").touch()
    tutti(node, "restart", "repair", 1)
    assert results(node, "repair")["join"] == "firstab"
    names, run_ids = zip(*map(str.split, (shared / "repair").read_text().splitlines()), strict=True)
    assert (sorted(names), len(set(run_ids))) == (["a", "b", "b", "first"], 1)


def test_a_restart_of_an_upstream_task_repeats_all_mapped_instances(node, shared):
    (shared / "item").write_text("old")
    assert finished(node, "refresh", start(node, "refresh"))["state"] == "failed"
    (shared / "item").write_text("new")
    node.ok(
        "POST",
        "/workflows/refresh/instances/1/steps/items/actions/restart",
        {"restart_policy": "RESTART_FROM_INCOMPLETE"},
    )
    assert finished(node, "refresh")["state"] == "failed"
    (shared / "refreshed").touch()
    tutti(node, "restart", "refresh", 1)
    assert results(node, "refresh")["join"] == "newlast"


def test_each_failure_callback_runs_once_also_after_a_crash(node, shared):
    assert finished(node, "callbacks", start(node, "callbacks"))["state"] == "failed"
    assert sorted((shared / "callbacks").read_text().splitlines()) == [
        "fail -1 task",
        "fail__1 0 task",
        "fail__1 1 task",
        "task_failure",
    ]
    assert "ValueError: no data" in errors(node, "callbacks")


def test_a_stop_calls_on_kill_and_ends_the_task(node, shared):
    start(node, "stoppable")
    eventually((shared / "started").exists)
    tutti(node, "stop", "stoppable", 1)
    assert states(node, "stoppable") == {"wait": "failed"}
    assert ((shared / "killed").exists(), (shared / "continued").exists()) == (True, False)


def test_a_task_fails_if_the_graph_has_changed_since_the_push(node, shared):
    (shared / "changed").touch()
    assert states(node, "changing", start(node, "changing")) == {"old": "failed"}
    assert 'no longer defines the task "old"' in errors(node, "changing")


def test_backfills_and_sensors_select_runs_by_logical_date(node):
    start(node, "follower", RUN_TS=milliseconds("2026-01-02"))
    eventually(lambda: len(waiting(node, "follower")) == 2)
    assert sorted(current_states(node, "follower")) == ["deferred", "up_for_reschedule"]
    tutti(node, "backfill", "daily", "--from", "2026-01-01", "--to", "2026-01-02")
    assert results(node, "daily", 1)["day"] == ["2026-01-01", 2, "None", None, None, None]
    assert results(node, "daily", 2)["day"] == [
        "2026-01-02",
        3,
        "2026-01-01",
        "2026-01-01",
        "backfill__2026-01-02T00:00:00+00:00",
        "success",
    ]
    for step in ("task", "run"):
        tutti(node, "step", "retry", "follower", 1, step)
    assert states(node, "follower") == {"task": "success", "run": "success"}
    # The second run has this `RUN_TS`, but another logical date.
    start(node, "follower", RUN_TS=milliseconds("2026-01-03"))
    eventually(lambda: len(waiting(node, "follower", 2)) == 2)
    assert states(node, "daily", start(node, "daily")) == {"day": "skipped", "done": "skipped"}


def test_dags_and_workflows_start_and_wait_for_each_other(node):
    node.push(NATIVE)
    assert (
        results(node, "caller", start(node, "caller"))["report"]
        == "hello 1 policy from include airflow, hi $caller"
    )
    assert states(node, "caller")["again"] == "skipped"
    node.run(PARENT)
    assert node.tutti("logs", "parent", 1, "show").stdout.startswith("hello parent 1")


def test_asset_events_of_tasks_and_of_other_senders_start_a_dag(node):
    for _ in range(2):
        results(node, "producer", start(node, "producer"))
    node.tutti("signal", "send", "airflow/assets/rates", "-p", "day=7")
    expected = [None, *[[{"rows": 5, "cost": "$x"}, "producer"]] * 2, [{"day": 7}, None]]
    assert results(node, "consumer")["consume"] == expected
    tutti(node, "restart", "consumer", 1, "--from-beginning")
    assert results(node, "consumer")["consume"] == expected
    # The first run has consumed both orders, so new rates alone start nothing.
    node.tutti("signal", "send", "airflow/assets/rates", "-p", "day=8")
    node.tutti("signal", "send", "airflow/assets/s3://lake/orders", "-p", "rows=1")
    assert results(node, "consumer", 2)["consume"] == [
        None,
        [{"rows": 1}, None],
        [{"day": 8}, None],
    ]


def test_triggers_resume_end_fail_and_time_out(node):
    tasks = finished(node, "deferral", start(node, "deferral"))["tasks"]
    assert {task["task_id"]: (task["state"], task["xcom"]) for task in tasks} == {
        "größe": ("success", {"return_value": 41}),
        "broken": ("failed", {}),
        "ended": ("success", {}),
        "late": ("failed", {}),
    }
    assert "TaskDeferralTimeout" in errors(node, "deferral")
