"""Tasks that wait for the past, another run or a trigger. With -s, the test of 200 tasks prints its figures."""

import contextlib
import statistics
import urllib.request

import pytest
from airflow_harness import (
    current_states,
    errors,
    finished,
    make_folder,
    results,
    start,
    states,
    tutti,
    waiting,
)
from harness import Node, eventually

TRIGGER = """
import asyncio
from airflow.triggers.base import BaseTrigger, TriggerEvent

SHARED = pathlib.Path(os.environ["SHARED"])

def record(name):
    with open(SHARED / name, "a") as file:
        file.write("x")

def is_open():
    return (SHARED / "open").exists()

class Counter:
    count = 0

COUNTER = Counter()

def is_third_call():
    COUNTER.count += 1
    return COUNTER.count == 3

class Gate(BaseTrigger):
    def serialize(self):
        return "gate.Gate", {}

    async def run(self):
        while not is_open():
            record("polls")
            await asyncio.sleep(2)
        yield TriggerEvent("opened")

    async def cleanup(self):
        record("cleanups")
"""
DAGS = """
from airflow.providers.standard.operators.trigger_dagrun import TriggerDagRunOperator
from airflow.providers.standard.sensors.bash import BashSensor
from airflow.providers.standard.sensors.external_task import ExternalTaskSensor
from airflow.providers.standard.sensors.python import PythonSensor
from airflow.providers.standard.triggers.temporal import TimeDeltaTrigger
from gate import Gate, is_open, is_third_call, record

class Deferring(BaseOperator):
    def execute(self, context, event=None):
        return event or record("submissions") or self.defer(trigger=Gate(), method_name="execute")

class Counting(BaseSensorOperator):
    count = 0

    def poke(self, context):
        self.count += 1
        return self.count == 3

class Stateless(BaseSensorOperator):
    def poke(self, context):
        self.log.info("poke")
        return is_open()

ANSWERS = iter([False, True])

def waiters(seconds, **options):
    TriggerDagRunOperator(task_id="trigger", trigger_dag_id="child", wait_for_completion=True, poke_interval=seconds, **options)
    PythonSensor(task_id="sensor", python_callable=is_open, poke_interval=seconds, **options)
    Deferring(task_id="deferred")

with DAG("child"): EmptyOperator(task_id="only")
with DAG("other"): BashOperator(task_id="only", bash_command="true")
with DAG("few"): waiters(3, on_execute_callback=lambda context: record("callbacks"))
with DAG("many", max_active_runs=50):
    waiters(60)
    ExternalTaskSensor(task_id="external", external_dag_id="child")
with DAG("limits"):
    Counting(task_id="stateful", poke_interval=1)
    PythonSensor(task_id="global", python_callable=lambda: next(ANSWERS), poke_interval=1)
    PythonSensor(task_id="nested", python_callable=lambda: is_third_call(), poke_interval=1, timeout=60)
    PythonSensor(task_id="soft", python_callable=is_open, poke_interval=2, timeout=3, soft_fail=True)
    ExternalTaskSensor(task_id="hard", external_dag_id="child", execution_timeout=datetime.timedelta(seconds=5))

def is_marked(name):
    return os.path.exists(name) or pathlib.Path(name).touch()

class Writing(BaseOperator):
    def execute(self, context, event=None):
        return pathlib.Path("job").read_text() if event else self.defer(trigger=self.submit(), method_name="execute")

    def submit(self):
        pathlib.Path("job").write_text("job 7")
        return TimeDeltaTrigger(datetime.timedelta(seconds=3))

with DAG("files"):
    for name in ("seen", ".seen"):
        PythonSensor(task_id=f"file{name}", python_callable=is_marked, op_args=[name], poke_interval=2, timeout=60)
    PythonSensor(task_id="variable", python_callable=lambda: os.getenv("SEEN") or os.environ.update(SEEN="1"), poke_interval=2, timeout=60)
    BashSensor(task_id="bash", bash_command="test -e ~/seen || ! touch ~/seen", poke_interval=10, timeout=60)
    Writing(task_id="deferred")
    PythonSensor(task_id="rescheduled", mode="reschedule", poke_interval=0,
                 python_callable=lambda task_reschedule_count: task_reschedule_count or is_marked("lost"))
with DAG("pooled"):
    Stateless(task_id="sensor", poke_interval=1, pool="db"), Deferring(task_id="deferred", max_active_tis_per_dag=1)
    Stateless(task_id="free", poke_interval=1)
with DAG("narrow", max_active_tasks=1):
    Deferring(task_id="first"), Deferring(task_id="second")

@task
def work(fails=False):
    assert is_open() or not fails

with DAG("past", schedule="@daily", max_active_runs=1, is_paused_upon_creation=True):
    work.override(task_id="load", depends_on_past=True)(True) >> work.override(task_id="next", trigger_rule="all_done")()
with DAG("downstream", schedule="@daily", is_paused_upon_creation=True):
    work.override(task_id="load", wait_for_downstream=True)() >> work.override(task_id="next")(True)
"""


@contextlib.contextmanager
def deployed(directory, *options):
    node = Node(directory, *options)
    try:
        tutti(
            node,
            "push",
            make_folder(
                directory, gate=TRIGGER, main=DAGS, settings=f'[env]\nSHARED = "{directory}"\n'
            ),
        )
        tutti(node, "workflow", "pause", "child")
        yield node
    finally:
        for dag in ("few", "many", "narrow", "limits", "pooled"):
            node.ok("PUT", f"/workflows/{dag}/actions/stop")
        eventually(
            lambda: (
                metric(node, "tutti_parked_drivers") + metric(node, "tutti_process_slots_used") == 0
            ),
            120,
        )
        node.stop()


def metric(node, name):
    with urllib.request.urlopen(node.url + "/metrics") as response:
        return next(
            float(line.split()[1])
            for line in response.read().decode().splitlines()
            if line.startswith(name + " ")
        )


def without_slot(node, dag, instance=1):
    reasons = node.get(f"/workflows/{dag}/instances/{instance}/runs/latest/why")["reasons"]
    return {
        one["step_id"]
        for one in reasons
        if one["reason"] == "rescheduled" or "holds no slot" in one["message"]
    }


def await_waits(node, dag, instance, count):
    seen = set()
    eventually(lambda: seen.update(without_slot(node, dag, instance)) or len(seen) == count, 900)


def test_a_task_waits_for_the_repair_of_its_past(tmp_path):
    with deployed(tmp_path, "--process-slots", 1) as node:
        for dag in ("past", "downstream"):
            tutti(node, "backfill", dag, "--from", "2026-01-05", "--to", "2026-01-06")
            finished(node, dag)
            eventually(
                lambda dag=dag: "waiting for a repair" in tutti(node, "why", f"{dag}/2").stdout
            )
            assert current_states(node, dag, 2) == [None, None]
        assert sorted(
            one["workflow_id"]
            for one in node.get("/attention")["elements"]
            if one["kind"] == "stalled"
        ) == ["downstream", "past"]
        (tmp_path / "open").touch()
        for dag, failed in (("past", "load"), ("downstream", "next")):
            tutti(node, "restart", dag, 1, failed)
            assert states(node, dag, 2) == {"load": "success", "next": "success"}


@pytest.mark.parametrize("memory", ["1GB", "1MB"])
def test_tasks_that_wait_behave_the_same_with_and_without_a_process(tmp_path, memory):
    with deployed(tmp_path, "--process-slots", 1, "--driver-memory", memory) as node:
        assert states(node, "limits", start(node, "limits")) == {
            "stateful": "success",
            "global": "success",
            "nested": "success",
            "soft": "skipped",
            "hard": "failed",
        }
        assert "AirflowTaskTimeout" in errors(node, "limits")
        await_waits(node, "few", start(node, "few"), 3)
        await_waits(node, "narrow", start(node, "narrow"), 2)
        eventually(
            lambda: sorted(current_states(node, "few")) == ["deferred", "running", "running"], 120
        )
        eventually(lambda: len(waiting(node, "few")) == (3 if memory == "1MB" else 0), 120)
        assert not (tmp_path / "cleanups").exists()
        (tmp_path / "open").touch()
        tutti(node, "workflow", "resume", "child")
        assert results(node, "few") == {"trigger": None, "sensor": None, "deferred": "opened"}
        results(node, "narrow")
        assert [len((tmp_path / name).read_text()) for name in ("submissions", "callbacks")] == [
            3,
            2,
        ]


@pytest.mark.parametrize("memory", ["1GB", "1MB"])
def test_tasks_that_wait_keep_their_pools_and_limits(tmp_path, memory):
    with deployed(tmp_path, "--process-slots", 3, "--driver-memory", memory) as node:
        for tag in (tags := ("db", "pooled/deferred")):
            tutti(node, "limit", "set", tag, 1)
        start(node, "pooled")
        eventually(
            lambda: (polls := tmp_path / "polls").exists() and len(polls.read_text()) > 2, 120
        )
        eventually(
            lambda: (
                without_slot(node, "pooled")
                == ({"free"} if memory == "1MB" else {"free", "sensor", "deferred"})
            ),
            120,
        )
        assert [
            one["running"] for one in node.get("/tag-permits")["elements"] if one["tag"] in tags
        ] == [1, 1]
        (tmp_path / "open").touch()
        results(node, "pooled")


def test_a_task_keeps_its_files_while_it_waits_or_reports_them(tmp_path):
    with deployed(tmp_path, "--process-slots", 2, "--driver-memory", "1MB") as node:
        assert results(node, "files", start(node, "files"))["deferred"] == "job 7"
        assert "has changed lost in" in str(
            node.get("/workflows/files/instances/1/runs/1/progress")["warnings"]
        )


def median_run_ms(node):
    def run_ms():
        results(node, "other", instance := start(node, "other"))
        summary = node.get(f"/workflows/other/instances/{instance}/runs/latest/summary")
        return summary["end_time"] - summary["start_time"]

    return statistics.median(run_ms() for _ in range(9))


def test_200_waiting_tasks_do_not_block_a_node_with_four_slots(tmp_path):
    with deployed(tmp_path, "--process-slots", 4, "--driver-memory", "1GB") as node:
        alone_ms = median_run_ms(node)
        runs = [start(node, "many") for _ in range(50)]
        for instance in runs:
            await_waits(node, "many", instance, 4)
        beside_ms = median_run_ms(node)
        parked, mebibytes = (
            metric(node, "tutti_parked_drivers"),
            metric(node, "tutti_parked_driver_memory_bytes") / 2**20,
        )
        print(
            f"another DAG: {alone_ms} ms alone, {beside_ms} ms beside 200 waiting tasks; {mebibytes:.0f} MiB in {parked:.0f} parked processes"
        )
        assert 0 < mebibytes <= 1024
        assert {state for instance in runs for state in current_states(node, "many", instance)} <= {
            "running",
            "deferred",
            "scheduled",
        }
