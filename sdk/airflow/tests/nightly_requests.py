"""What a task gets from its start, from earlier runs and from its libraries, where `dag.test()` cannot show it."""

import json
from pathlib import Path

import pytest
from airflow_harness import (
    errors,
    finished,
    make_folder,
    milliseconds,
    results,
    start,
    states,
    tutti,
)
from harness import Node, eventually

SOURCE = """
import parser_settings
import asyncio, xml.sax
from airflow.providers.standard.operators.trigger_dagrun import TriggerDagRunOperator
from airflow.triggers.base import BaseTrigger, TriggerEvent

SHARED = pathlib.Path(os.environ["SHARED"])

@task
def show(item=None, dag_run=None):
    return dag_run.note or dag_run.conf

@task
def look_back(item=None, ti=None, params=None):
    assert not params
    previous = ti.get_previous_ti(map_index=ti.map_index)
    return [previous and previous.try_number, *(bool(ti.get_previous_dagrun(state)) for state in ("failed", "success"))]

def alert(context):
    (SHARED / f"alert{context['ti'].map_index}").touch()
    raise ConnectionError

class Message(BaseTrigger):
    def serialize(self):
        return f"{__name__}.Message", {}

    async def run(self):
        yield TriggerEvent("text")
        (SHARED / "acknowledged").touch()
        await asyncio.Event().wait()

class Receive(BaseOperator):
    def execute(self, context, event=None):
        return event or self.defer(trigger=Message(), method_name="execute")

with DAG("prepared"): task(task_id="parsers")(lambda: xml.sax.default_parser_list)()
with DAG("undeclared"): show()
with DAG("one_index"): show.expand(item=[1, 2])
with DAG("looking_back"): look_back() >> look_back.expand(item=[1])
with DAG("alerts"): task(task_id="crash", on_failure_callback=alert)(lambda code: os._exit(code)).expand(code=[1, 1])
with DAG("receiving"): Receive(task_id="receive")
with DAG("gated"): EmptyOperator(task_id="gate", end_date=datetime.datetime(2020, 1, 1)) >> show()
with DAG("retired"):
    old = show.override(task_id="old", end_date=datetime.datetime(2020, 1, 1))
    [old() >> old(), show()] >> EmptyOperator(task_id="join", trigger_rule="one_success")
with DAG("typed", params={"size": Param(type="integer", minimum=1), "ids": Param([], type="array")}): show()
with DAG("typing"):
    for name, conf in {"missing": None, "invalid": {"size": 0}, "valid": {"size": 1, "ids": (1,), "other": 1}}.items():
        TriggerDagRunOperator(task_id=name, trigger_dag_id="typed", conf=conf)
with DAG("young", default_args={"start_date": datetime.datetime(2026, 1, 1)}): show()
with DAG("too_early"): TriggerDagRunOperator(task_id="a", trigger_dag_id="young", logical_date="2025-12-31")
with DAG("in_time"): TriggerDagRunOperator(task_id="a", trigger_dag_id="young", logical_date="2026-01-01", note="reload")
with DAG("undated"): EmptyOperator(task_id="a")
with DAG("fanning"):
    runs = TriggerDagRunOperator.partial(task_id="a", trigger_dag_id="undated", run_after="2026-01-01").expand(trigger_run_id=["x", "y"])
    runs >> task(task_id="count")(lambda ti=None: ti.get_dr_count("undated"))()
with DAG("relocating"):
    @task(inlets=[Asset("export", "s3://lake/old")], outlets=[AssetAlias("exports")])
    def relocate(outlet_events=None):
        outlet_events[AssetAlias("exports")].add(Asset("export", "s3://lake/new"))

    relocate()
"""


@pytest.fixture(scope="module", autouse=True)
def shared(node: Node, tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("requests")
    tutti(
        node,
        "push",
        make_folder(
            path,
            main=SOURCE,
            parser_settings="os.environ['PY_SAX_PARSER'] = 'own'",
            settings=f'[env]\nSHARED = "{path}"',
        ),
    )
    return path


def test_a_library_sees_the_variables_that_another_module_sets(node: Node) -> None:
    assert results(node, "prepared", start(node, "prepared")) == {"parsers": ["own"]}


def test_conf_has_undeclared_parameters_with_any_name(node: Node) -> None:
    conf = {"env": "prod", "batch-size": 1, "value": 2}
    assert (
        results(node, "undeclared", instance := start(node, "undeclared", **conf))["show"] == conf
    )
    node.run(
        f"tutti: 2\nworkflow: {{id: passing, owner: ana, jobs: [{{subworkflow: {{id: undeclared, params: {json.dumps(conf)}}}}}]}}"
    )
    assert results(node, "undeclared", instance + 1)["show"] == conf


def test_the_conf_of_a_restart_overrides_a_parameter_of_the_start(node: Node) -> None:
    results(node, "undeclared", instance := start(node, "undeclared", size=1, kept=1))
    for size, param in (
        (2, 'conf={"size": 2}'),
        (3, "size=3"),
        (4, 'conf={"size": 4}'),
        (4, "kept=1"),
    ):
        tutti(node, "restart", "undeclared", instance, "--from-beginning", "-p", param)
        assert results(node, "undeclared", instance)["show"] == {"size": size, "kept": 1}


@pytest.mark.parametrize(
    "target", [["show[airflow_index=0]/show.task"], ["show[airflow_index=0]", "--from-beginning"]]
)
def test_the_restart_of_one_map_index_can_set_any_param(node: Node, target: list[str]) -> None:
    results(node, "one_index", instance := start(node, "one_index", size=1))
    tutti(node, "restart", "one_index", instance, *target, "-p", "REGION=us", "-p", "full=1")
    assert [
        task["xcom"]["return_value"] for task in finished(node, "one_index", instance)["tasks"]
    ] == [{"size": 1, "REGION": "us", "full": 1}, {"size": 1}]


@pytest.mark.parametrize(
    ("dag", "target"), [("undeclared", "show"), ("one_index", "show[airflow_index=0]/show.task")]
)
def test_the_restart_of_a_task_can_set_conf(node: Node, dag: str, target: str) -> None:
    results(node, dag, instance := start(node, dag, size=1))
    conf = {"size": 2, "ids": [1, 2], "full": True}
    for passed in (conf, {"size": 3}):
        tutti(
            node,
            "restart",
            dag,
            instance,
            target,
            "-p",
            f"conf={json.dumps(passed)}",
            "-p",
            "batch-size=3",
        )
        assert finished(node, dag, instance)["tasks"][0]["xcom"] == {
            "return_value": passed | {"batch-size": 3}
        }


def test_an_earlier_date_has_the_state_and_tries_of_its_last_run(node: Node) -> None:
    for params in ({"fail": 1}, {}):
        finished(
            node,
            "looking_back",
            start(node, "looking_back", RUN_TS=milliseconds("2026-01-01"), **params),
        )
    tutti(node, "restart", "looking_back", 2, "--from-beginning")
    finished(node, "looking_back", 2)
    assert (
        list(
            results(
                node, "looking_back", start(node, "looking_back", RUN_TS=milliseconds("2026-01-02"))
            ).values()
        )
        == [[2, False, True]] * 2
    )


def test_a_failing_callback_does_not_hide_other_crashes(node: Node, shared: Path) -> None:
    finished(node, "alerts", start(node, "alerts"))
    eventually(lambda: len(list(shared.glob("alert*"))) == 2, 60)


def test_a_trigger_continues_after_its_event(node: Node, shared: Path) -> None:
    assert results(node, "receiving", start(node, "receiving")) == {"receive": "text"}
    assert (shared / "acknowledged").exists()


def test_a_task_outside_its_dates_fails_only_if_another_waits_for_it(node: Node) -> None:
    assert states(node, "gated", start(node, "gated")) == {
        "gate": "failed",
        "show": "upstream_failed",
    }
    assert '"show" waits' in errors(node, "gated")
    assert states(node, "retired", start(node, "retired")) == {
        "old": "skipped",
        "old__1": "skipped",
        "show": "success",
        "join": "success",
    }


def test_a_dag_cannot_be_triggered_with_invalid_conf(node: Node) -> None:
    assert states(node, "typing", start(node, "typing")) == {
        "missing": "failed",
        "invalid": "failed",
        "valid": "success",
    }
    assert results(node, "typed") == {"show": {"size": 1, "ids": [1], "other": 1}}


def test_a_dag_cannot_be_triggered_before_its_default_start_date(node: Node) -> None:
    assert states(node, "too_early", start(node, "too_early")) == {"a": "failed"}
    assert "start_date" in errors(node, "too_early")
    results(node, "in_time", start(node, "in_time"))
    assert results(node, "young") == {"show": "reload"}


def test_runs_without_a_logical_date_count_separately(node: Node) -> None:
    assert results(node, "fanning", start(node, "fanning"))["count"] == 2


def test_an_alias_cannot_give_an_asset_another_uri(node: Node) -> None:
    assert states(node, "relocating", start(node, "relocating")) == {"relocate": "failed"}
    assert "s3://lake/new" in errors(node, "relocating")
