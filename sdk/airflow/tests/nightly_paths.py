"""The files and environment variables of tasks. In Airflow's images, they run in a lasting `AIRFLOW_HOME` with the whole repository."""

import os
import sys
from pathlib import Path

from airflow_harness import (
    PYTHON,
    errors,
    finished,
    make_folder,
    results,
    start,
    track,
    tutti,
    write,
)
from harness import Node
from isolation_harness import need_namespaces
from login_harness import LoginNode

SOURCE = """
import glob

DATA = pathlib.Path("include") / "a.csv"

@task
def read(path):
    return pathlib.Path(path).read_text()

@task.sensor(mode="reschedule", poke_interval=0)
def scratch(task_reschedule_count=None):
    DATA.open("r+").close()
    DATA.with_suffix(".tmp").touch()
    DATA.with_suffix(".tmp").unlink()
    return task_reschedule_count == 1

with DAG("relative", template_searchpath="include"):
    scratch() >> read.expand(path=task(task_id="find")(lambda: glob.glob("include/*.csv"))())
    read.override(task_id="linked")("{{ params.path }}")
    for script in glob.glob("include/*.sh"):
        BashOperator(task_id="script", bash_command=os.path.basename(script))
    task(task_id="late_import")(lambda: __import__("lib.rates").rates.RATE)()

@task
def append():
    for root in (".", os.environ["AIRFLOW_HOME"], pathlib.Path(__file__).parents[1]):
        with open(root / DATA, "a") as file:
            file.write("+")

with DAG("passing"):
    BashOperator(task_id="download", bash_command="mkdir /tmp/rows && touch /tmp/rows/a.csv && mktemp -p /tmp")

with DAG("writing"):
    append() >> BashOperator(task_id="show", bash_command="cd $AIRFLOW_HOME; cat include/a.csv dbt/b")
"""
FILES = {
    "include/a.csv": "1",
    "include/a.sh": "echo {{ 1 + 1 }}",
    "dbt/b": "3",
    "lib/rates.py": "RATE = 5",
    "secrets.py": "raise SystemExit",
    "requirements.txt": "",
    "Icon\r": "",
}


def repository(root: Path, settings: str = "") -> Path:
    write(root / "repository", FILES)
    track(root / "repository", ".")
    return make_folder(root / "repository", main=SOURCE, settings=settings).parent


def run(node: Node, dag: str, **params: str) -> tuple[dict[str, object], str]:
    """The results and the warnings."""
    values = results(node, dag, instance := start(node, dag, **params))
    return values, str(
        node.get(f"/workflows/{dag}/instances/{instance}/runs/latest/progress").get("warnings")
        or ""
    )


def check_reads(node: Node) -> None:
    assert run(node, "relative", path="dbt/b") == (
        {
            "scratch": None,
            "find": ["include/a.csv"],
            "read": "1",
            "linked": "3",
            "script": "2",
            "late_import": 5,
        },
        "",
    )


def test_without_a_home_a_write_lasts_for_its_run_and_is_reported(
    node: Node, tmp_path: Path
) -> None:
    assert (
        "repository: dbt, lib, requirements.txt, secrets.py."
        in tutti(node, "push", repository(tmp_path)).stderr
    )
    check_reads(node)
    for _ in range(2):
        values, warnings = run(node, "writing")
        assert values["show"] == "1+++3"
        assert "has changed include/a.csv" in warnings
    log = tutti(node, "logs", "relative", 1, "linked")
    assert "new interpreter" not in log.stdout + log.stderr


def test_a_home_keeps_writes_across_pushes_rollbacks_and_environments(
    node: Node, tmp_path: Path
) -> None:
    write(
        root := repository(tmp_path, f'home = "{tmp_path}/home"'),
        {"tutti.yaml": "project: {name: kept}"},
    )
    tutti(node, "push", root)
    assert run(node, "kept.writing") == ({"append": None, "show": "1+++3"}, "")
    write(root, {"dbt/b": "4"})
    tutti(node, "push", root)
    assert run(node, "kept.writing")[0]["show"] == "1++++++4"
    tutti(node, "deployment", "rollback", "kept")
    tutti(node, "push", root, "--env", "test")
    tutti(node, "run", "kept.writing", "--env", "test")
    assert run(node, "kept.writing")[0]["show"] == "1+++++++++3"


def test_a_push_that_reads_the_home_instead_of_the_repository_warns(
    node: Node, tmp_path: Path
) -> None:
    write(tmp_path, {"home/include/table": "old", "repository/include/table": "new"})
    folder = make_folder(
        tmp_path / "repository",
        settings=f'home = "{tmp_path}/home"',
        literal=f"with DAG('literal'): EmptyOperator(task_id=open('{tmp_path}/home/include/table').read())",
    )
    assert (
        "include/table, which can be older than the repository"
        in tutti(node, "push", folder).stderr
    )


def test_a_sandbox_gets_a_copy_or_a_mounted_home(tmp_path: Path) -> None:
    need_namespaces()
    (home := tmp_path / "home").mkdir()
    home.chmod(0o777)
    node = LoginNode(
        tmp_path,
        "--process-slots",
        1,
        "--sandbox-read",
        f"{os.path.realpath(sys.prefix)},{sys.base_prefix}",
        "--sandbox-write",
        home,
    )
    try:
        tutti(node, "push", repository(tmp_path, settings := f'interpreter = "{PYTHON}"\n'))
        check_reads(node)
        assert "has left rows/a.csv in /tmp" in run(node, "passing")[1]
        tutti(node, "push", repository(tmp_path, f'{settings}home = "{home}-unmounted"'))
        finished(node, "writing", start(node, "writing"))
        assert "sandbox-write" in errors(node, "writing")
        tutti(node, "push", repository(tmp_path, f'{settings}home = "{home}"'))
        assert [run(node, "writing")[0]["show"] for _ in range(2)] == ["1+++3", "1++++++3"]
    finally:
        node.stop()


def test_tasks_get_secrets_as_variables_and_fail_on_missing_ones(
    node: Node, tmp_path: Path
) -> None:
    source = """
        with DAG("stage"):
            BashOperator(task_id=os.environ["REGION"], bash_command="echo $REGION $ALIAS " + os.getenv("STAGE", "dev"), queue="other")
    """
    write(tmp_path, {".env": "REGION=eu"})
    tutti(node, "secret", "import", tmp_path / ".env", "--prefix", "stage")
    folder = make_folder(
        tmp_path,
        main=source,
        settings="env.ALIAS = 'plain'\nqueues.other.env.ALIAS = {secret = 'stage/REGION', mask = false}",
    )
    tutti(node, "push", folder, STAGE="prod")
    finished(node, "stage", start(node, "stage"))
    assert "the step reads STAGE, which only the push had" in errors(node, "stage")
    tutti(node, "push", folder)
    assert run(node, "stage")[0] == {"eu": "eu eu dev"}
