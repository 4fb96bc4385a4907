"""One program talks to Airflow and to Tutti, and gets the same responses. Then Tutti imports Airflow's history, and continues it."""

import datetime
import json

import pytest
from airflow_client.client import ApiException
from airflow_harness import RUN_SECONDS_MAX, WITHOUT_TRIGGERS, finished, make_folder, results, tutti
from api_client import Client
from harness import Node, eventually
from live_airflow import PASSWORD, Airflow
from login_harness import LoginNode
from role_harness import User

SOURCE = """
from airflow.providers.standard.sensors.external_task import ExternalTaskSensor
from airflow.timetables.interval import CronDataIntervalTimetable

def trace(context):
    with open(os.environ["CONTROL"] + "/trace", "a") as file:
        print(context["ti"].task_id, context["ti"].map_index, file=file)

daily = {"schedule": CronDataIntervalTimetable("0 0 * * *", "UTC"), "catchup": True, "max_active_runs": 1}

with DAG("orders", tags=["sales"], params={"size": Param(2, type="integer")}, default_args={"on_execute_callback": trace}):
    @task
    def sizes(params=None):
        return list(range(1, params["size"] + 1))

    @task
    def square(size):
        return size * size

    @task
    def total(areas):
        assert os.path.exists(os.environ["CONTROL"] + "/fixed")
        return sum(areas)

    total(square.expand(size=sizes())) >> EmptyOperator(task_id="done")
    BashOperator(task_id="side", bash_command="exit 99")

with DAG("daily", start_date=datetime.datetime(2026, 1, 1), end_date=datetime.datetime(2026, 1, LAST_DAY), **daily):
    @task(depends_on_past=True)
    def load(ds=None, prev_data_interval_end_success=None, ti=None):
        earlier = ti.xcom_pull("load", key="mark", include_prior_dates=True, map_indexes=-1)
        ti.xcom_push("mark", datetime.date.fromisoformat(ds))
        return [ds, str(prev_data_interval_end_success)[:10], repr(earlier)]

    load()

with DAG("report", start_date=datetime.datetime(2026, 1, 2), end_date=datetime.datetime(2026, 1, 2), **daily):
    ExternalTaskSensor(task_id="wait", external_dag_id="daily", external_task_id="load", timeout=1, poke_interval=1)
"""
COMPARED = """dag_id dag_display_name is_paused is_stale tags name max_active_runs max_active_tasks timetable_summary dags total_entries dag_runs
    dag_run_id logical_date data_interval_start data_interval_end run_after run_type state conf note task_instances task_id map_index pool
    operator_name tasks downstream_task_ids is_mapped retries depends_on_past variables key value description"""
DAY = datetime.datetime(2026, 1, 2, tzinfo=datetime.UTC)


def position(element):
    """Airflow orders task instances by random IDs. Other objects keep their order."""
    if not isinstance(element, dict):
        return element
    return [
        str(element.get(name))
        for name in ("task_id", "map_index", "dag_run_id")
        if "task_id" in element
    ]


def comparable(value):
    if isinstance(value, list):
        return sorted(map(comparable, value), key=position)
    if isinstance(value, dict):
        return {
            name: one if name == "conf" else comparable(one)
            for name, one in value.items()
            if name in COMPARED.split() and one is not None
        }
    return value


class Program:
    """Records each response, or the status of an error."""

    def __init__(self, api, control):
        self.api, self.control, self.seen = api, control, {}

    def __call__(self, method, *args, **options):
        try:
            response = method(*args, **options)
            result = response and comparable(
                json.loads(json.dumps(response.to_dict(), default=str))
            )
        except ApiException as error:
            result = error.status
        self.seen[f"{len(self.seen)} {method.__name__} {args} {options}"] = result

    def follow(self, run_id):
        self(self.api.follow, "orders", run_id)
        self(self.api.instances.get_task_instances, "orders", run_id)
        self.seen[f"{len(self.seen)} executed"] = sorted(
            (self.control / "trace").read_text().splitlines()
        )
        (self.control / "trace").write_text("")

    def run(self):
        runs, instances = self.api.runs, self.api.instances
        for dag in ("orders", "daily", "missing"):
            self(self.api.dags.patch_dag, dag, {"is_paused": False}, update_mask=["is_paused"])
        first = {
            "dag_run_id": "first",
            "logical_date": DAY,
            "run_after": DAY,
            "conf": {"text": "$x é", "list": [1.5, None]},
            "note": "by a program",
        }
        for body in (
            first,
            first,
            first | {"dag_run_id": "same_date"},
            {"conf": {"size": "large"}},
            {"dag_run_id": "scheduled__x"},
            {"logical_date": DAY, "data_interval_start": DAY},
        ):
            self(runs.trigger_dag_run, "orders", body)
        self.follow("first")
        self(
            runs.trigger_dag_run,
            "orders",
            {"dag_run_id": "second", "run_after": DAY.replace(day=3)},
        )
        self.follow("second")
        (self.control / "fixed").touch()
        # The client cannot parse Airflow's response to this.
        self.seen["dry run"] = comparable(
            self.api.send("POST", "/dags/orders/dagRuns/first/clear", {"only_failed": True}).json()
        )
        self(runs.clear_dag_run, "orders", "first", {"dry_run": False, "only_failed": True})
        self.follow("first")
        for task_ids in ([["square", 1]], ["square", "side"]):
            body = {
                "dag_run_id": "first",
                "task_ids": task_ids,
                "dry_run": False,
                "only_failed": False,
                "include_downstream": True,
            }
            self.seen[f"clear {task_ids}"] = comparable(
                self.api.send("POST", "/dags/orders/clearTaskInstances", body).json()
            )
            self.follow("first")
        self(instances.post_clear_task_instances, "orders", {})
        self(runs.clear_dag_run, "orders", "first", {"dry_run": False})
        self.follow("first")
        self.edit_variables()
        return self.seen

    def edit_variables(self):
        variables = self.api.variables
        for key, value in (("a/b", "1.1"), ("a/b", "again"), ("crm_token", "hidden-value")):
            self(variables.post_variable, {"key": key, "value": value, "description": "text"})
        for key in ("a/b", "missing"):
            self(variables.patch_variable, key, {"key": key, "value": "new"}, update_mask=["value"])
            self(variables.get_variable, key)
            self(variables.get_variables, order_by=["-key"])
            self(variables.delete_variable, key)

    def read(self):
        api = self.api
        eventually(
            lambda: api.runs.get_dag_runs("daily", state=["success"]).total_entries == 2,
            RUN_SECONDS_MAX,
        )
        for query in (
            {},
            {"paused": True},
            {"tags": ["sales"]},
            {"dag_id_pattern": "RD%s|dai"},
            {"limit": 1, "offset": 1, "order_by": ["-dag_id"]},
        ):
            self(api.dags.get_dags, **query)
        self(api.tasks.get_tasks, "orders")
        for query in (
            {},
            {"state": ["failed"]},
            {"logical_date_gte": DAY},
            {"run_after_lt": DAY.replace(day=3)},
            {"end_date_lte": DAY},
            {"order_by": ["-run_after"], "limit": 1},
            {"run_type": ["manual"], "run_id_pattern": "sec"},
        ):
            for dag in ("orders", "daily"):
                self(api.runs.get_dag_runs, dag, **query)
        self(api.runs.get_dag_runs, "~", state=["failed"], end_date_gte=DAY)
        for run_id in ("scheduled__2026-01-03T00:00:00+00:00", "missing"):
            self(api.runs.get_dag_run, "daily", run_id)
            self(api.instances.get_task_instance, "daily", run_id, "load")
        self(
            api.instances.get_task_instances,
            "~",
            "~",
            state=["failed", "upstream_failed", "skipped"],
        )
        return self.seen


def differences(theirs, ours):
    return {name: (theirs[name], ours[name]) for name in theirs if theirs[name] != ours[name]}


def push(node, last_day):
    settings = WITHOUT_TRIGGERS + f'CONTROL = "{node.folder}"\n'
    tutti(
        node,
        "push",
        make_folder(
            node.folder / "project",
            settings=settings,
            main=SOURCE.replace("LAST_DAY", str(last_day)),
        ),
    )


def import_from(airflow, node, *words):
    done = tutti(
        node,
        "airflow",
        "import",
        airflow.url,
        "-o",
        "json",
        *words,
        AIRFLOW_USERNAME="ana",
        AIRFLOW_PASSWORD=PASSWORD,
    )
    return {
        dag["dag_id"]: (dag["imported"], dag["state"]) for dag in json.loads(done.stdout)["dags"]
    }


@pytest.fixture(scope="module")
def airflow(tmp_path_factory):
    """With a history, and a scheduler that has stopped."""
    server = Airflow(
        make_folder(tmp_path_factory.mktemp("airflow"), main=SOURCE.replace("LAST_DAY", "2")).parent
    )
    server.prepare()
    with server.running("api-server"):
        with server.running("scheduler", "--skip-serve-logs"):
            server.await_scheduler("healthy")
            api = Client(server.url, PASSWORD)
            server.changes, server.reads = (
                Program(api, server.home).run(),
                Program(api, server.home).read(),
            )
        server.await_scheduler("unhealthy")
        yield server


@pytest.fixture
def node(tmp_path, request):
    started = Node(tmp_path, "--process-slots", 1, "--shards", 2)
    request.addfinalizer(started.stop)
    push(started, 2)
    return started


def test_a_program_gets_the_responses_of_airflow(airflow, node):
    api = Client(node.url)
    node.ok(
        "PUT", "/workflows/daily/actions/pause?schedule_after=1"
    )  # Airflow catches up from the start date.
    found = differences(airflow.changes, Program(api, node.folder).run())
    assert found | differences(airflow.reads, Program(api, node.folder).read()) == {}


def test_imported_history_looks_the_same_and_executes_nothing(airflow, node):
    expected = {"daily": (2, "active"), "orders": (2, "active"), "report": (0, "paused")}
    assert import_from(airflow, node, "--dry-run") == import_from(airflow, node) == expected
    assert import_from(airflow, node) == {dag: (0, state) for dag, (_, state) in expected.items()}
    assert differences(airflow.reads, Program(Client(node.url), node.folder).read()) == {}
    assert not (node.folder / "trace").exists()


def test_schedules_sensors_and_restarts_continue_from_imported_history(airflow, node):
    push(node, 3)
    import_from(airflow, node)
    tutti(node, "workflow", "resume", "report")
    tutti(node, "backfill", "report", "--from", "2026-01-02", "--to", "2026-01-02", "--wait")
    assert finished(node, "report")["state"] == "success"
    assert results(node, "daily", 3) == {
        "load": ["2026-01-03", "2026-01-03", "datetime.date(2026, 1, 2)"]
    }
    (node.folder / "fixed").touch()
    Client(node.url).runs.clear_dag_run("orders", "second", {"dry_run": False, "only_failed": True})
    assert results(node, "orders", 2)["total"] == 5
    assert (node.folder / "trace").read_text() == "total -1\ndone -1\n"


def test_a_clear_that_must_discard_a_tasks_state_is_rejected_if_there_is_some(tmp_path):
    source = """
    with DAG("resuming"):
        @task
        def submit(stores, task_state_store=None):
            if stores:
                task_state_store.set("job", 7)

        submit.override(task_id="plain")(True)
        submit.expand(stores=[False, True])
    """
    node = Node(tmp_path, "--process-slots", 1, "--shards", 2)
    try:
        tutti(node, "push", make_folder(tmp_path / "project", main=source))
        api = Client(node.url)
        run_id = api.runs.trigger_dag_run("resuming", {}).dag_run_id
        assert api.follow("resuming", run_id).state == "success"

        def clear(task, **options):
            body = {"dag_run_id": run_id, "task_ids": [task], "only_failed": False, **options}
            return api.send("POST", "/dags/resuming/clearTaskInstances", body)

        for task in ("plain", ["submit", 1]):
            assert "has stored state" in clear(task, keep_task_state=False).json()["detail"]
            assert clear(task, keep_task_state=True).status_code == 200
            assert clear(task).status_code == 200
        assert clear(["submit", 0], keep_task_state=False).status_code == 200
    finally:
        node.stop()


def test_the_run_role_triggers_a_dag_whose_task_calls_the_api(tmp_path):
    source = """
    with DAG("caller", params={"region": "north"}):
        @task
        def look(run_id=None, ds=None, dag_run=None):
            import httpx
            response = httpx.get(f"{os.environ['TUTTI_SERVER']}/api/v2/dags/caller/dagRuns/{run_id}/taskInstances",
                                 headers={"Authorization": "Bearer " + os.environ["TUTTI_TOKEN"]}, timeout=60)
            return [run_id, ds, dag_run.conf, response.json()["task_instances"][0]["state"]]

        look()
    """
    node = LoginNode(tmp_path, "--process-slots", 1, "--shards", 2, "--sandbox", "off")
    try:
        tutti(node, "push", make_folder(tmp_path / "project", main=source))
        api = Client(node.url, User(node, "portal", "run workflow:caller").token)
        run = api.runs.trigger_dag_run("caller", {"logical_date": DAY, "conf": {"region": "south"}})
        assert results(node, "caller") == {
            "look": [run.dag_run_id, "2026-01-02", {"region": "south"}, "running"]
        }
    finally:
        node.stop()
