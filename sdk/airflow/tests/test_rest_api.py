"""Airflow's REST API on a node with authentication. `nightly_cutover.py` compares its responses with Airflow's."""

import json

import httpx
import pytest
from api_client import Client
from login_harness import LoginNode
from role_harness import User


def push(node, name, script):
    """Has what the API reads of a pushed DAG. Real DAGs would cost several imports of Airflow."""
    params = {
        "airflow_dag": json.dumps({"dag_id": name.removeprefix("sales."), "params": {"size": 1}}),
        "size": 1,
        "conf": "{}",
        "dag_run": "{}",
    }
    node.push(
        json.dumps(
            {
                "tutti": 1,
                "workflow": {
                    "id": name,
                    "owner": "ana",
                    "params": params,
                    "dag": "sequential",
                    "jobs": [
                        {"job": {"id": "extract", "type": "noop"}},
                        {
                            "job": {
                                "id": "load",
                                "type": "shell",
                                "script": script,
                                "retry": {"errors": 0},
                            }
                        },
                    ],
                },
            }
        )
    )


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("rest"), "--shards", 2, "--sandbox", "off")
    for name in ("orders", "sales.leads"):
        push(started, name, "false")
    yield started
    started.stop()


@pytest.fixture(scope="module")
def api(node):
    return Client(node.url, User(node, "robot", "run workflow:orders").token)


def test_the_official_client_triggers_follows_and_clears_a_run(node, api):
    run_id = api.runs.trigger_dag_run("orders", {"conf": {"size": 3}}).dag_run_id
    run = api.follow("orders", run_id)
    assert (run.state, run.conf, run.logical_date) == ("failed", {"size": 3}, None)
    assert [
        task.task_id
        for task in api.instances.get_task_instances(
            "orders", run_id, state=["failed"]
        ).task_instances
    ] == ["load"]
    push(node, "orders", "true")
    api.runs.clear_dag_run(
        "orders", run_id, {"dry_run": False, "only_failed": True, "run_on_latest_version": False}
    )
    assert api.follow("orders", run_id).state == "failed"
    assert (
        api.runs.clear_dag_run("orders", run_id, {"dry_run": False, "only_failed": True}).to_dict()[
            "state"
        ]
        == "queued"
    )
    assert api.follow("orders", run_id).state == "success"
    assert [run.dag_run_id for run in api.runs.get_dag_runs("~", state=["success"]).dag_runs] == [
        run_id
    ]
    audit = node.get("/audit")["elements"]
    assert {"start", "restart"} <= {
        entry["path"].rpartition("/")[2] for entry in audit if entry["user"] == "robot"
    }
    assert api.token not in json.dumps(audit)


def test_the_official_client_clears_tasks_with_its_defaults(node, api):
    push(node, "orders", "false")
    run_id = api.runs.trigger_dag_run("orders", {}).dag_run_id
    assert api.follow("orders", run_id).state == "failed"
    push(node, "orders", "true")
    cleared = api.instances.post_clear_task_instances(
        "orders", {"dag_run_id": run_id, "dry_run": False}
    )
    assert [task.task_id for task in cleared.task_instances] == ["load"]
    assert api.follow("orders", run_id).state == "success"


def test_roles_apply(node, api):
    assert (
        httpx.post(
            f"{node.url}/auth/token", json={"username": "ana", "password": "airflow"}
        ).status_code
        == 401
    )
    assert httpx.get(f"{node.url}/api/v2/dags").status_code == 401
    assert [dag.dag_id for dag in api.dags.get_dags().dags] == ["orders"]
    viewer = Client(
        f"{node.url}/api/airflow/sales", User(node, "viewer", "view workflow:sales.leads").token
    )
    assert (
        [dag.dag_id for dag in viewer.dags.get_dags().dags]
        == [viewer.dags.get_dag("leads").dag_id]
        == ["leads"]
    )
    denied = [
        api.send("GET", "/dags/sales.leads/dagRuns"),
        api.send("GET", "/variables/a"),
        api.send("POST", "/variables", {"key": "a", "value": 1}),
        api.send("POST", "/dags/orders/dagRuns", {"conf": {"size": "any text"}}),
        viewer.send("POST", "/dags/leads/dagRuns", {}),
        viewer.send("PATCH", "/dags/leads", {"is_paused": True}),
    ]
    assert {response.status_code for response in denied} == {403}


@pytest.mark.parametrize(
    ("method", "path", "body", "status", "named"),
    [
        ("GET", "/connections/db", None, 501, "/api/v2/connections/db"),
        ("DELETE", "/dags/orders/dagRuns/x", None, 501, "DELETE"),
        ("GET", "/dags/orders/dagRuns/x/taskInstances/load/xcomEntries", None, 501, "xcomEntries"),
        ("GET", "/dags/orders/dagRuns?conf_contains=a", None, 400, "conf_contains"),
        ("GET", "/dags/orders/dagRuns?order_by=conf", None, 400, "order_by"),
        ("POST", "/dags/orders/dagRuns", {"partition_key": "a"}, 422, "partition_key"),
        ("POST", "/dags/orders/dagRuns", {"drain_dag": True}, 422, "drain_dag"),
        ("POST", "/dags/orders/dagRuns", {"logical_date": "2999-01-01T00:00:00Z"}, 400, "future"),
        ("POST", "/dags/orders/clearTaskInstances", {"only_running": True}, 422, "only_running"),
    ],
)
def test_an_error_names_what_is_not_supported(api, method, path, body, status, named):
    response = api.send(method, path, body)
    assert response.status_code == status
    assert named in str(response.json()["detail"])
