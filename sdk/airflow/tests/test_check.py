"""`tutti airflow check`, and the readers of settings and export files."""

import json
import os

import pytest
from airflow_harness import load, make_folder, tutti, write
from tutti_airflow import exports
from tutti_airflow.errors import Rejected
from tutti_airflow.model import Findings, Parsed
from tutti_airflow.push.definition import _tag_name
from tutti_airflow.push.folder import read_settings
from tutti_airflow.push.import_errors import failure_of
from tutti_airflow.push.isolation import Parser

GROUP = "g = task_group(group_id='g')(lambda x: (f(x), f(x))[0]).expand(x=[1]); "
# The arguments of the DAG, its body, and a part of the error.
REJECTED = [
    ("schedule='@continuous', max_active_runs=1", "f(1)", "ContinuousTimetable"),
    ("schedule=datetime.timedelta(seconds=5)", "f(1)", "at least one minute"),
    (
        "schedule=MultipleCronTriggerTimetable('0 0 1 * *', '0 0 1 1 *', timezone='UTC')",
        "f(1)",
        "times in common",
    ),
    ("schedule=Asset.ref(uri='s3://lake/a')", "f(1)", "by its name"),
    ("fail_fast=True", "f(1) >> f(2).as_teardown()", "fail_fast"),
    ("", "f.expand(x=[1]); EmptyOperator(task_id='f.expand')", "Rename the task"),
    ("", GROUP + "f.override(trigger_rule='one_failed')(g)", "exactly the last tasks"),
    ("", "import absent_module", "absent_module"),
    ("", "open('/usr/local/airflow/dbt/absent.yml')", "is not in /usr/local/airflow. Build"),
    ("schedule_interval=None", "f(1)", "set airflow2 = true"),
    ("", "import airflow.utils.dates; airflow.utils.dates.days_ago(1)", "set airflow2 = true"),
    ("", "from airflow.utils.dates import days_ago", "set airflow2 = true"),
    ("", "import airflow.providers.absent", "apache-airflow-providers-absent"),
    ("", "import airflow.providers.http.operators.dropped", "set airflow2 = true"),
    (
        "",
        "import sys; sys.path.append('/opt/airflow/scripts'); import extract",
        'set home = "/opt/airflow"',
    ),
    ("", "Variable.get('absent')", "store the Variable with"),
    ("", "os._exit(0)", "exited with code 0"),
]
WARNED = (
    "schedule='@once', max_consecutive_failed_dag_runs=2, dagrun_timeout=datetime.timedelta(days=200), access_control={'a': {'can_read'}}, "
    "allowed_run_types=['scheduled'], deadline=DeadlineAlert(DeadlineReference.DAGRUN_QUEUED_AT, datetime.timedelta(1), AsyncCallback('a.b'))",
    "Variable.set('a', Variable.get('stored')); "
    "f.override(pool=Variable.get('a'), retries=100, executor='CeleryExecutor', executor_config={'a': 1})"
    "([os.getenv('STAGE'), os.environ.get('UNSET'), os.environ['AIRFLOW_HOME'], len({**os.environ}), len(os.environ.copy())])",
    [
        "@once",
        "tutti limit set unloaded",
        "max_consecutive",
        "120 days",
        "99 retries",
        "executor_config",
        "deadline",
        "reads STAGE, which",
    ],
)


@pytest.mark.parametrize(
    ("module", "is_old"), [("airflow.adk", False), ("airflow.contrib", True), ("airflow", True)]
)
def test_only_a_module_of_airflow_2_gets_advice_on_migrating(module, is_old):
    assert failure_of(ModuleNotFoundError(name=module)).may_be_airflow_2 == is_old


def test_a_tag_loses_only_its_accents():
    tags = ["exemplo prático", "a_b [c-d]", "数据", "a!"]
    assert list(map(_tag_name, tags)) == ["exemplo pratico", "a_b [c-d]", "", ""]


def test_check_names_what_cannot_run(node, tmp_path):
    cases = [*REJECTED, WARNED, ("", "pass", "")]
    folder = make_folder(
        tmp_path,
        ignored="DAG(",
        **{
            f"case_{number:02}": f"@task\ndef f(x): pass\nwith DAG('case_{number}', {arguments}): {body}\n"
            for number, (arguments, body, _) in enumerate(cases)
        },
    )
    (folder / ".airflowignore").write_text("ignored.py\n")
    write(
        tmp_path,
        {
            "plugins/menu.py": "import absent_ui",
            "scripts/extract.py": "",
            ".env": "REGION=eu\n_AIRFLOW_WWW_USER_PASSWORD=a\nAIRFLOW__CORE__LOAD_EXAMPLES=false",
            "config/airflow_local_settings.py": "def task_instance_mutation_hook(task_instance): pass",
        },
    )
    load(node, variables={"stored": "unloaded"})
    report = json.loads(
        tutti(
            node,
            "airflow",
            "check",
            folder,
            code=4,
            STAGE="prod",
            AIRFLOW__CORE__DEFAULT_TIMEZONE="Asia/Tokyo",
        ).stdout
    )
    *rejected, accepted, empty = report["dags"]
    for (_, _, message), dag in zip(REJECTED, rejected, strict=True):
        assert message in " ".join(dag["errors"])
        assert not dag["runs"]
    assert accepted["runs"]
    assert [text for text in WARNED[2] if text not in str(accepted["warnings"])] == []
    assert (empty["errors"], empty["warnings"]) == (
        [],
        ["the DAG has no tasks, so its runs do nothing"],
    )
    assert [
        text
        for text in ("DEFAULT_TIMEZONE", "absent_ui", "mutation_hook", "get REGION from .env")
        if text not in str(report["warnings"])
    ] == []
    assert report["unset_variables"] == ["STAGE", "UNSET"]


def test_long_output_of_a_file_is_shown_only_if_the_file_fails(capsys):
    def parse(file):
        os.write(1, f"{file} ".encode() * (1 if file == "short" else 1000))
        return [Parsed(file, None, Findings(["an error"] if file == "failed" else []))]

    Parser(parse, (), lambda _: False).dags_in(["short", "long", "failed"])
    assert set(capsys.readouterr().err.split()) == {"short", "failed"}


@pytest.mark.parametrize(
    ("read", "content", "message"),
    [
        (exports.read_variables, b"a=s3cret", "not valid JSON"),
        (exports.read_variables, b'{"a": "s3cret\xe9"}', "Unicode"),
        (exports.read_variables, b'{"a": 1, "a": "s3cret"}', "same key twice"),
        (exports.read_connections, b'["s3cret"]', "JSON object"),
        (
            exports.read_connections,
            b'{"a": {"conn_type": "http", "pasword": "s3cret"}}',
            '"pasword"',
        ),
        (exports.read_pools, b'{"a": {"slots": "4"}}', "an integer"),
        (read_settings, b"python = 's3cret'", "python is not a setting"),
        (read_settings, b"home = 'data'", "absolute path"),
        (read_settings, b"env.A = {value = 's3cret'}", "write A = {secret"),
        (read_settings, b"[queues.gpu.env]\nA = 1", "queues.gpu.env must"),
    ],
)
def test_a_bad_file_is_rejected_without_showing_values(tmp_path, read, content, message):
    (path := tmp_path / "file").write_bytes(content)
    with pytest.raises(Rejected, match=message) as caught:
        read(path)
    assert "s3cret" not in str(caught.value)


def test_a_variable_keeps_its_fields_and_characters(tmp_path, capsys):
    limit = {"value": 1, "unit": "€"}
    (path := tmp_path / "file").write_text(
        json.dumps(
            {"bare": limit, "wrapped": {"value": limit, "description": None}, "version": 3.10}
        )
    )
    values = exports.read_variables(path)
    assert values["bare"] == values["wrapped"] == '{\n  "value": 1,\n  "unit": "€"\n}'
    assert '"version" is exported as a number' in capsys.readouterr().err


def test_load_writes_nothing_if_a_file_is_bad(node):
    tutti(
        node,
        "airflow",
        "load",
        "--variables",
        node.file('{"unwritten": 1}', "v.json"),
        "--pools",
        node.file("[]", "p.json"),
        code=2,
    )
    load(node, "--dry-run", variables={"unwritten": 1})
    assert "unwritten" not in json.dumps(node.get("/secrets?first=100"))
