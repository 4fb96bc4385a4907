"""Code from Airflow 2, with the setting `airflow2` and without it."""

import json

import pytest
from airflow_harness import HERE, make_folder, milliseconds, results, start, tutti
from harness import eventually

OLD_CODE = """
def helper(context):
    return context["dag_run"].execution_date

def fine(execution_date, row=None, **kwargs):
    return row and row["next_ds"]

with DAG("visible", schedule=[Asset("old")], user_defined_macros={"prev_ds": 1}, on_failure_callback=helper):
    @task
    def load(next_ds_nodash=None, ds=None, **values):
        values.get("execution_date"), get_current_context()["yesterday_ds"]
        values["ti"].xcom_pull(key="rows"), values["ti"].xcom_pull("load", key="rows")

    load() >> task(fine)("passed")
    BashOperator(task_id="bash", bash_command="echo {{ tomorrow_ds }} {{ prev_ds }} {{ ti.xcom_pull() }}")

with DAG("computed"):
    @task
    def push(ti=None):
        ti.xcom_push("rows", 1)

    @task
    def pull(**values):
        options = {"key": "rows"}
        return [
            values.get("next" + str("_ds")),
            get_current_context().get("prev" + str("_ds")),
            values["ti"].xcom_pull(**options),
            values["ti"].xcom_pull(**{"key": "absent"}),
        ]

    push() >> pull()
"""


def test_the_setting_gives_the_values_of_airflow_2(node, tmp_path):
    """nightly_airflow_2.py compares the expected values with those of a real Airflow 2."""
    expected = json.loads((HERE / "dags/airflow_2.json").read_text())
    tutti(node, "push", make_folder(tmp_path, "dags/airflow_2.py", settings="airflow2 = true"))
    starts = [
        {"RUN_TS": milliseconds("2026-01-02T06:00")},
        {"RUN_TS": milliseconds("2026-01-03T06:00")},
        {"RUN_TS": milliseconds("2026-01-07T10:30"), "dag_run": {"run_type": "manual"}},
    ]
    for index, params in enumerate(starts):
        number = start(node, "old_producer", **params)
        assert results(node, "old_producer", number)["report"] == expected["old_producer"][index]
        path = f"/workflows/old_consumer/instances/{number}/runs/1/status"
        eventually(lambda path=path: node.call("GET", path).status == 200)
        assert results(node, "old_consumer", number)["report"] == expected["old_consumer"][index]


@pytest.mark.nightly
def test_without_the_setting_the_check_or_the_run_names_each_use(node, tmp_path):
    folder = make_folder(tmp_path, old=OLD_CODE)
    computed, visible = json.loads(tutti(node, "airflow", "check", folder).stdout)["dags"]
    assert computed["warnings"] == []
    assert sorted(warning.partition(", which")[0] for warning in visible["warnings"]) == [
        "dags/old.py:14 uses ds",
        "dags/old.py:14 uses next_ds_nodash",
        "dags/old.py:15 uses execution_date",
        "dags/old.py:15 uses yesterday_ds",
        "dags/old.py:16 calls xcom_pull without task_ids",
        "dags/old.py:7 uses dag_run.execution_date",
        'task "bash" calls xcom_pull without task_ids',
        'task "bash" uses tomorrow_ds',
    ]
    tutti(node, "push", folder)
    assert results(node, "computed", start(node, "computed"))["pull"] == [None] * 4
    warnings = str(node.get("/workflows/computed/instances/1/runs/1/progress")["warnings"])
    assert [word in warnings for word in ("next_ds", "prev_ds", '"push"', "absent")] == [
        True
    ] * 3 + [False]
