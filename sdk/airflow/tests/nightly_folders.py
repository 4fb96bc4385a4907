"""Which DAGs of a folder are pushed, with which settings, and what the ways to start them pass to their tasks."""

import json

import pytest
from airflow_harness import HEADER, load, make_folder, results, start, track, tutti, write

TEAM = "import sys; sys.path.insert(0, os.path.dirname(__file__)); import team\n"
RUNS = """
from airflow.providers.standard.operators.trigger_dagrun import TriggerDagRunOperator

@task
def show(dag_run=None):
    return [dag_run.conf, str(dag_run.logical_date.date()), dag_run.data_interval_end > dag_run.logical_date + datetime.timedelta(days=9)]

@task
def advance():
    Variable.set("mark", Variable.get("mark") + "+")
    return Variable.get("mark")

with DAG("configured", params={"count": 3, "other": 1}): show()
with DAG("intervals", schedule=CronDataIntervalTimetable("@daily", "UTC"), is_paused_upon_creation=True): show()
with DAG("dated", schedule="@daily", is_paused_upon_creation=True): EmptyOperator(task_id="a")
with DAG("triggering"): TriggerDagRunOperator(task_id="a", trigger_dag_id="intervals", logical_date="2025-03-10")
with DAG("reserved", params={"env": "dev", "REGION": "eu", "owner": "data"}): show()
with DAG("digits", params={"day": Param(type="string"), "ID": Param(None, type=["null", "string"]), "limit": None}): show()
with DAG("careful"): TriggerDagRunOperator(task_id="a", trigger_dag_id="dated", fail_when_dag_is_paused=True)
with DAG("marking"): advance()
"""


def dag(name, arguments="", before=""):
    return f"{HEADER}{before}\nwith DAG('{name}', {arguments}): EmptyOperator(task_id='a')\n"


def trigger(node, name):
    return node.get(f"/workflows/{name}/versions/latest")["workflow"]["time_triggers"][0]


def test_check_and_push_find_the_same_dags(node, tmp_path):
    write(
        tmp_path,
        {
            "tutti-airflow.toml": '[env]\nAIRFLOW__CORE__DAG_DISCOVERY_SAFE_MODE = "false"\nAIRFLOW__CORE__PARALLELISM = "2"',
            ".tuttiignore": "dags/old/\nstage",
            "dags/old/broken.py": "import airflow; DAG(",
            "dags/.tuttiignore": "stays.py",
            "dags/stays.py": dag("stays", before="TABLE = 1"),
            "dags/importing.py": dag("importing", before="from stays import TABLE"),
            "dags/.gitignore": "scratch.py",
            "dags/scratch.py": dag("scratch"),
            "dags/data-packages/a.py": dag("packages"),
            "shared/a.py": dag("linked"),
            "include/factory.py": dag("made"),
            "dags/made.py": "import include.factory",
            "stage": "prod",
            "dags/reading.py": dag(
                "reading", before="(pathlib.Path(__file__).parents[1] / 'stage').read_text()"
            ),
        },
    )
    (tmp_path / "dags/link").symlink_to("../shared")
    done = tutti(node, "push", tmp_path / "dags", AIRFLOW_VAR_LOCAL="1")
    checked = json.loads(tutti(node, "airflow", "check", tmp_path / "dags", code=4).stdout)["dags"]
    assert [one["dag_id"] for one in checked if not one["runs"]] == ["reading"]
    assert (
        {one["workflow_id"] for one in json.loads(done.stdout)}
        == {one["dag_id"] for one in checked}
        == {"importing", "packages", "linked", "made", "reading"}
    )
    for text in (
        "scratch.py is not searched",
        "stage, which tasks do not get",
        "PARALLELISM in",
        "AIRFLOW_VAR_LOCAL",
    ):
        assert text in done.stderr


def test_the_dag_folder_can_be_inside_a_package(node, tmp_path):
    write(
        tmp_path,
        {
            "tutti.yaml": "project: {name: library}",
            "books/__init__.py": "",
            "books/rates.py": "RATE = 5  # for an airflow DAG()",
            "books/plugins/greeting.py": "WORD = 'hello'",
            "books/tests/test_a.py": dag("tested"),
            "books/unused.py": "from airflow.sdk import DAG",
            "drafts/a.py": dag("draft"),
            "books/dags/a.py": f"{HEADER}import greeting\nfrom books import rates\n"
            "with DAG('nested'): task(task_id='a')(lambda: [greeting.WORD, rates.RATE])()",
        },
    )
    assert (
        'write dags = \\"books/dags\\"'
        in tutti(node, "airflow", "check", tmp_path / "books/dags", code=4).stdout
    )
    write(tmp_path, {"tutti-airflow.toml": 'dags = "books/dags"'})
    track(tmp_path, ".")
    [warning] = [
        line for line in tutti(node, "push", tmp_path).stderr.splitlines() if "warning" in line
    ]
    assert "warning: drafts/a.py is not searched" in warning
    assert results(node, "library.nested", start(node, "library.nested")) == {"a": ["hello", 5]}


def test_a_file_does_not_change_the_next_one(node, tmp_path):
    for hour in (1, 2):
        write(
            tmp_path / f"dags/team{hour}",
            {
                "team.py": f"import enum\nCRON = '0 {hour} * * *'\nclass Tag(str, enum.Enum): OWN = 'own'",
                "a.py": dag(f"team{hour}", "schedule=team.CRON, tags=[team.Tag.OWN]", TEAM),
            },
        )
    tutti(node, "push", tmp_path / "dags")
    assert [trigger(node, name)["cron"] for name in ("team1", "team2")] == [
        "0 1 * * *",
        "0 2 * * *",
    ]
    write(tmp_path, {"dags/twin.py": dag("team1")})
    assert (
        "also defines this DAG" in tutti(node, "airflow", "check", tmp_path / "dags", code=4).stdout
    )


def test_a_moving_start_date_does_not_postpone_the_next_run(node, tmp_path):
    starts = []
    for day in (1, 2):
        write(
            tmp_path,
            {
                "dags/a.py": dag(
                    "weekly",
                    f"schedule=datetime.timedelta(weeks=1), start_date=datetime.datetime(2025, 1, {day})",
                )
            },
        )
        assert "counts from Wednesday 2025-01-01" in tutti(node, "push", tmp_path / "dags").stderr
        starts.append(trigger(node, "weekly")["start"])
    assert starts[0] == starts[1]


@pytest.fixture(scope="module")
def runs(node, tmp_path_factory):
    tutti(node, "push", make_folder(tmp_path_factory.mktemp("runs"), runs=RUNS))
    return node


def test_conf_has_all_parameters_of_the_start(runs):
    assert results(runs, "configured", start(runs, "configured", count=3, region="north"))["show"][
        0
    ] == {"count": 3, "region": "north"}
    assert results(runs, "configured", start(runs, "configured"))["show"][0] == {}
    runs.run(
        "tutti: 2\nworkflow: {id: configuring, owner: ana, jobs: [{subworkflow: {id: configured, params: {region: south}}}]}"
    )
    assert results(runs, "configured", 3)["show"][0] == {"region": "south"}


def test_conf_has_parameters_with_reserved_names(runs):
    conf = {"env": "prod", "REGION": "us", "UNDECLARED": 1}
    assert (
        results(runs, "reserved", start(runs, "reserved", RUN_TS=1000, **conf))["show"][0] == conf
    )
    runs.run(
        "tutti: 2\nworkflow: {id: reserving, owner: ana, jobs: [{subworkflow: {id: reserved, params: {REGION: us}}}]}"
    )
    assert results(runs, "reserved", 2)["show"][0] == {"REGION": "us"}
    assert "keeps its own value" not in tutti(runs, "run", "reserved", "-p", "env=prod").stderr


def test_a_string_param_without_a_default_accepts_digits(runs):
    tutti(runs, "run", "digits", "-p", "day=20260105", "-p", "ID=7", "-p", "limit=5")
    assert results(runs, "digits")["show"][0] == {"day": "20260105", "ID": "7", "limit": 5}


def test_a_dag_with_a_disabled_schedule_counts_as_paused_except_in_an_environment(runs, tmp_path):
    assert "is paused" in tutti(runs, "run", "careful", "-o", "text", code=1).stdout
    write(make_folder(tmp_path, runs=RUNS).parent, {"tutti.yaml": "project: {name: pauses}"})
    tutti(runs, "push", tmp_path, "--env", "test")
    tutti(runs, "run", "pauses.careful", "--env", "test")


def test_the_interval_of_a_triggered_run_follows_run_after(runs):
    results(runs, "triggering", start(runs, "triggering"))
    assert results(runs, "intervals")["show"][1:] == ["2025-03-10", True]


def test_run_date_does_not_complete_a_logical_date(runs):
    results(runs, "dated", start(runs, "dated", RUN_DATE=20250310))
    assert (
        "1 missing"
        in tutti(
            runs,
            "backfill",
            "dated",
            "--from",
            "2025-03-10",
            "--to",
            "2025-03-10",
            "--dry-run",
            "-o",
            "text",
        ).stdout
    )


def test_loading_a_variable_again_replaces_the_value_of_a_task(runs):
    for _ in range(2):
        load(runs, variables={"mark": "start"})
        assert results(runs, "marking", start(runs, "marking"))["advance"] == "start+"


def test_a_file_that_is_pushed_alone_can_refer_to_an_asset_by_name(node, tmp_path):
    source = """
        SENT, READ = {}, {}
        with DAG("{name}_sender"): task(task_id="send", outlets=[SENT])(lambda: None)()
        with DAG("{name}_reader", schedule=[READ]):
            task(task_id="read")(lambda triggering_asset_events=None: [one.asset.uri for one in triggering_asset_events[READ]])()
    """
    folder = make_folder(
        tmp_path,
        defining=source.format(
            "Asset('out', 's3://lake/out')", "Asset('in', 's3://lake/in')", name="defining"
        ),
        referring=source.format("Asset.ref(name='in')", "Asset.ref(name='out')", name="referring"),
    )
    for name in ("defining", "referring"):
        tutti(node, "push", folder / f"{name}.py")
    for sender, reader, uri in (
        ("defining", "referring", "s3://lake/out"),
        ("referring", "defining", "s3://lake/in"),
    ):
        results(node, f"{sender}_sender", start(node, f"{sender}_sender"))
        assert results(node, f"{reader}_reader") == {"read": [uri]}
    trial = tutti(
        node,
        "run",
        f"{folder}/defining.py:defining_reader",
        "--only",
        "read",
        "--from",
        1,
        "-o",
        "text",
        code=1,
    )
    assert "the trial lacks its events" in trial.stdout
