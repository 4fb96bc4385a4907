"""The parts of `tutti import airflow` that need no Airflow. nightly_airflow.py has the rest."""

import datetime as dt
import json
import random
import string
import subprocess
from types import SimpleNamespace

import pytest
from front_ends import TABLE
from harness import BIN

from tutti._airflow.commands import convert_command
from tutti._airflow.inputs import other_value
from tutti._airflow.loader import LoadedDag
from tutti._airflow.names import unique_ids
from tutti._airflow.tasks import convert_task
from tutti._airflow.templates import Reference
from tutti._airflow.workflow import convert_dag
from tutti._airflow.yaml_text import block

TEXTS = [
    "no",
    "010",
    "6h",
    "a: b # c",
    "echo ${x}",
    'say "hi"',
    'it\'s "x"',
    "a\n\n  b\n",
    "a\nb\n\n",
    "  a\nb",
    "a\tb\nc\r\n",
    "twö 🎻\u2028",
    "",
]


def tutti(*words):
    return subprocess.run([BIN / "tutti", *words], capture_output=True, text=True, check=False)


@pytest.mark.parametrize("text", TEXTS)
def test_a_text_is_read_back_unchanged(text, tmp_path):
    workflow = {
        "id": "texts",
        "owner": "ana",
        "params": {"x": 1, "text": text, "texts": [text]},
        "jobs": [{"job": {"id": "a", "type": "noop"}}],
    }
    (tmp_path / "texts.yaml").write_text(
        "\n".join(block({"tutti": 1, "workflow": workflow})) + "\n"
    )
    params = json.loads(tutti("workflow", "convert", tmp_path / "texts.yaml").stdout)["workflow"][
        "params"
    ]
    assert (params["text"]["value"], params["texts"]["value"]) == (text, [text])


# `@` stands for a template.
COMMANDS = [
    "echo @",
    "echo a@b '@' \"x @\"",
    "echo 'it'\\''s @' \"it's @\"",
    "echo $(echo '@') \"$(echo '@')\"",
    'echo "`echo @`"',
    "# it's\necho @",
    "cat <<'END'\n@ $x\nEND",
    "cat <<END\n'@'\nEND",
    "echo {1..@}",
    "echo $x@ ${x}@",
    "echo \\@",
    "echo $'\\'@'",
    "n=1",
    "for n in 1; do :; done",
    "bash -c 'echo @'",
    "echo --n=@ a#'@'",
    "echo \"${y:-'@'}\"",
    "cat <<< '@'",
    "echo '$x \\@' ''",
]


def bash(command, **variables):
    done = subprocess.run(
        ["bash", "-c", command],
        env={"PATH": "/usr/bin:/bin", "x": "X"} | variables,
        capture_output=True,
        text=True,
        check=False,
    )
    return done.stdout, done.returncode


def test_a_command_prints_what_it_does_with_pasted_values():
    generator, evaluated = random.Random(1), 0
    cases = [(command, "3") for command in COMMANDS]
    cases += [
        (
            "\n".join(generator.sample(COMMANDS, 2)),
            generator.choice(["3", "", "2026-01-09", "$x  b"]),
        )
        for _ in range(100)
    ]
    for text, value in cases:
        parts = [part for piece in text.split("@") for part in (Reference("n", value), piece)][1:]
        env = {}
        command = convert_command(parts, env)
        evaluated += bool(env)
        variables = {
            name: string.Template(written).substitute(n=value) for name, written in env.items()
        }
        assert bash(command, n=value, **variables) == bash(text.replace("@", value)), command
    assert len(cases) - evaluated > 10


def test_a_valid_name_keeps_its_id():
    assert unique_ids(["a__b", "a_b", "größe", "grüße"]) == {
        "a_b": "a_b",
        "a__b": "a_b-2",
        "größe": "gr--e",
        "grüße": "gr--e-2",
    }


def task(**settings):
    return SimpleNamespace(
        **{
            "task_id": "a",
            "operator_name": "Other",
            "trigger_rule": "all_success",
            "priority_weight": 1,
            "retries": 0,
            "pool": None,
            "execution_timeout": None,
            "depends_on_past": False,
            "downstream_task_ids": (),
            "get_closest_mapped_task_group": lambda: None,
        }
        | settings
    )


class CronTriggerTimetable(SimpleNamespace):
    pass


def imported(directory, cron, zone, catchup=False, timeout=dt.timedelta(hours=1.5)):
    dag = SimpleNamespace(
        timetable=CronTriggerTimetable(expression=cron, timezone=zone),
        catchup=catchup,
        start_date=None,
        end_date=None,
        description=None,
        tags=(),
        max_active_tasks=16,
        max_active_runs=1,
        dagrun_timeout=timeout,
        tasks=[task()],
    )
    (directory / "dag.yaml").write_text(convert_dag(LoadedDag(dag, dag, []), "dag", "ana").text)
    return json.loads(tutti("workflow", "convert", directory / "dag.yaml").stdout)


@pytest.mark.parametrize(
    "row",
    [row for row in TABLE["schedules"] if len(row["cron"].split()) <= 5],
    ids=lambda row: row["name"],
)
def test_a_schedule_means_what_it_does_in_every_front_end(row, tmp_path):
    assert imported(tmp_path, row["cron"], row["timezone"])["workflow"]["time_triggers"] == [
        row["stored"] | {"catchup": "latest"}
    ]


@pytest.mark.parametrize("row", TABLE["durations"], ids=lambda row: row["text"])
def test_a_duration_means_what_it_does_in_every_front_end(row, tmp_path):
    assert (
        imported(tmp_path, "@daily", "UTC", timeout=dt.timedelta(seconds=row["seconds"]))[
            "workflow"
        ]["timeout"]
        == row["stored"]
    )


@pytest.mark.parametrize(("catchup", "stored"), [(False, "latest"), (True, "all")])
def test_a_workflow_states_its_retries_catchup_and_concurrency(catchup, stored, tmp_path):
    definition = imported(tmp_path, "30 2 * * *", "Europe/Berlin", catchup=catchup)
    assert "\ntutti: 1\n" in "\n" + (tmp_path / "dag.yaml").read_text()
    properties, workflow = definition["properties"], definition["workflow"]
    assert (
        properties["run_strategy"]["rule"],
        properties["step_concurrency"],
        workflow["timeout"],
    ) == ("SEQUENTIAL", 16, "90min")
    assert workflow["time_triggers"] == [
        {
            "type": "CRON",
            "cron": "30 2 * * *",
            "timezone": "Europe/Berlin",
            "run_in_gap": True,
            "catchup": stored,
        }
    ]
    assert workflow["steps"][0]["step"]["retry_policy"] == {
        "error_retry_limit": 0,
        "platform_retry_limit": 0,
        "timeout_retry_limit": 0,
    }


@pytest.mark.parametrize(
    ("weight", "priority", "notes"), [(1, None, 0), (10, 9, 0), (0, -1, 0), (1000, 100, 1)]
)
def test_a_priority_weight_becomes_a_priority(weight, priority, notes):
    job = convert_task(task(priority_weight=weight), {"a": "a"}, None)
    assert (job.keys.get("priority"), len(job.notes)) == (priority, notes)


def test_a_range_that_wraps_around_is_listed(tmp_path):
    assert (
        imported(tmp_path, "0 22-2 * * 1-5", "UTC")["workflow"]["time_triggers"][0]["cron"]
        == "0 0,1,2,22,23 * * 1-5"
    )


@pytest.mark.parametrize(
    "value", ["hunter2", "db://me:hunter2@host/x", '{"keys": ["hunter2"]}', {"key": "hunter2"}]
)
def test_no_part_of_a_value_is_the_same_in_the_second_load(value):
    assert "hunter2" not in str(other_value(value))


def test_the_import_says_that_it_needs_airflow(tmp_path):
    done = tutti("import", "airflow", tmp_path)
    assert done.returncode == 2
    assert "Airflow is not installed" in done.stderr
