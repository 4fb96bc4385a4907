"""Dynamic workflows: replays, waits, failures and restarts."""

import importlib
import inspect
import os
import re
import subprocess
import sys

import dynamic_flows as flows
import dynamic_globals
import pytest
from dynamic_runs import calls
from harness import BIN, PATIENCE, ROOT, eventually
from isolation_harness import need_namespaces
from login_harness import LoginNode

import tutti
from tutti.testing import Node


@pytest.fixture(scope="module")
def version(node):
    return node.push(flows.cases)


@pytest.fixture
def start(node, version, tmp_path):
    return lambda name: node.submit(flows.cases, {"name": name, "directory": tmp_path}, version=version)


@pytest.fixture
def journal(tmp_path):
    (tmp_path / "journal").touch()
    with (tmp_path / "journal").open() as file:
        yield lambda: " ".join(file.read().split())


def failure(run):
    with pytest.raises(tutti.RunFailed) as raised:
        run.result(PATIENCE)
    return str(raised.value)


@pytest.mark.parametrize("name", ["exceptions", "values", "local_code", "changed_globals", "subworkflows"])
def test_a_run_returns_what_the_plain_call_returns(start, name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert start(name).result(PATIENCE) == flows.cases(name, tmp_path)


def test_a_step_sees_changes_to_globals_that_it_reads_indirectly(node, tmp_path, monkeypatch):
    monkeypatch.setattr("late_settings.TABLE", "restored after the test")
    assert node.start(dynamic_globals.indirect, tmp_path).result(PATIENCE) == dynamic_globals.indirect(tmp_path)


def test_calls_can_be_of_any_type_and_have_their_own_options(node, start, journal):
    with node.serving(flows.shout):
        assert start("other_steps").result(PATIENCE) == (3, "FATALLY_FAILED", "A", 2, None)
    assert journal() == "hook"


def test_a_replay_sees_the_same_order_time_and_random_numbers(start, journal):
    assert start("recorded").result(PATIENCE) == (True, ["fast", False, 0])
    assert journal() == "fast go slow go"


def test_a_replay_runs_asyncio_tasks_in_the_same_order(start, journal):
    assert start("races").result(PATIENCE) == ["saw-a", "saw-b", "saw-c", "timeout"]
    assert journal() == "a saw-a b saw-b c saw-c"


def test_a_waiting_function_has_no_process_and_runs_no_handler(node, start, journal, tmp_path):
    run, pid = start("long_wait"), eventually(journal)
    eventually(lambda: not os.path.exists(f"/proc/{pid}"))
    node.signal("dynamic/resume", directory=str(tmp_path))
    run.result(PATIENCE)
    assert [word for word in journal().split() if not word.isdigit()] == ["finally"]


def test_a_sleeping_function_has_no_process(start, journal):
    run, pid = start("long_sleep"), eventually(journal)
    eventually(lambda: "sleeps at dynamic_flows.py" in str(run.why()))
    assert not os.path.exists(f"/proc/{pid}")
    run.stop()


def test_a_stop_reaches_the_calls_and_a_restart_continues(node, start, journal, tmp_path):
    run = start("stopped")
    eventually(lambda: run.steps().get("result") == "RUNNING" and calls(node, run))
    run.stop()
    assert run.wait(PATIENCE) == "STOPPED"
    assert [call["status"] for call in calls(node, run)] == ["STOPPED"]
    (tmp_path / "never").touch()
    run.restart().result(PATIENCE)
    assert journal() == "late cleanup"


@pytest.mark.parametrize(("name", "problem"), [
    ("diverging", "earlier it had other arguments"), ("returning_early", "it reaches its end"), ("threads", "Use .submit()"),
    ("not_awaited", "nothing awaits it"), ("future_as_argument", ".result()"), ("global_of_step", "reads SEEN"), ("environment", "TARGET"),
    ("secret_argument", "contains a secret"), ("environment_of_program", "PGDATABASE"), ("working_directory", "working_dir="),
    ("context_variable", "variable tenant"), ("output_directory", "Return the Path"), ("gather_not_awaited", "Add `await`"),
    ("output_file", "writes .rows"), ("current_directory", "writes journal"), ("seeded", "seed of random"), ("precision", "decimal context"),
    ("library_setter", "setfirstweekday()"), ("library_variable", "mdays")])
def test_what_would_differ_from_the_plain_call_fails_with_its_line(start, journal, name, problem):
    line = next(number for number, text in enumerate(inspect.getsourcelines(flows)[0], 1) if text.endswith(f"# fails: {name}\n"))
    message = failure(start(name))
    assert f"dynamic_flows.py:{line}: error: " in message and problem in message, message
    assert not journal()


def test_an_exception_arrives_without_the_secret_in_it(start):
    assert start("secret_exception").result(PATIENCE) == "PermissionError('*** has expired')"


def test_an_ignored_failure_also_fails_the_plain_call():
    with pytest.raises(KeyError):
        tutti.workflow(lambda: bool(flows.fail.submit("key")), dynamic=True)()


@pytest.mark.parametrize(("name", "broken", "first", "second"), [
    ("chain", "optional load", "optional fallback load", "load publish"),
    ("fan_out", "load", "a saw-a load b", "load saw-load saw-b"),
    ("ignored_future", "load", "publish load", "load"),
    ("ignored_gather", "load", "load", "load"),
    ("ignored_task", "load", "load", "load"),
    ("staging", "load", "create load drop", "create load drop"),
    ("staging", "drop", "create load drop", "drop"),
    ("staging_with_flag", "load", "extract create load drop", "create load drop")])
def test_a_restart_repeats_what_failed_or_was_undone(start, journal, tmp_path, name, broken, first, second):
    for step in broken.split():
        (tmp_path / f"break-{step}").touch()
    message = failure(run := start(name))
    assert "is broken" in message or "the load has failed" in message, message
    assert journal() == first
    for path in tmp_path.glob("break-*"):
        path.unlink()
    run.restart().result(PATIENCE)
    assert journal() == second


@pytest.mark.parametrize("versions", [
    [("do('a'); do('b'); do('c'); 1 / 0", "a b c"), ("1 / 0", ""), ("do('a'); do('x'); do('c'); 1 / 0", "x c"), ("do('a'); do('c'); do('x')", "x")],
    [("do('create')\n    try: do('load')\n    finally: do('drop')\n    1 / 0", "create load drop"),
     ("do('create')\n    try: do('load'); do('check')\n    finally: do('drop')", "create load check drop")]], ids=["edits", "cleanup"])
def test_a_restart_with_new_code_keeps_only_calls_with_the_same_arguments_and_order(node, journal, tmp_path, monkeypatch, versions):
    (project := tmp_path / "project").mkdir()
    monkeypatch.syspath_prepend(project)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    run = None
    for body, expected in versions:
        (project / "edited_dynamic.py").write_text(f"import tutti\n@tutti.step\ndef do(name):\n    with open('{tmp_path}/journal', 'a') as file:\n"
                                                   f"        print(name, file=file)\n@tutti.workflow(dynamic=True)\ndef edited_dynamic() -> None:\n"
                                                   f"    {body}\n")
        sys.modules.pop("edited_dynamic", None)
        workflow = importlib.import_module("edited_dynamic").edited_dynamic
        run = run.restart(version=node.push(workflow)) if run else node.start(workflow)
        assert "ZeroDivisionError" in failure(run) if "1 / 0" in body else run.result(PATIENCE) is None
        assert journal() == expected


def test_the_push_lists_what_the_calls_use():
    @tutti.workflow(dynamic=True, uses=["secret:computed"])
    def flow():
        tutti.sql("select 1", connection="warehouse")()
        tutti.shell("true", secrets={"URL": "db/url"})()
        flows.shout("a")

    uses = flow.definition()["workflow"]["steps"][0]["step"]["params"]["python"]["value"]["uses"]["value"]
    assert uses == ["connection:warehouse", "secret:computed", "secret:db/url", "step_type:shout"]


def test_the_push_rejects_an_approval():
    with pytest.raises(tutti.DefinitionError, match="into a traced workflow"):
        tutti.workflow(lambda: tutti.approval("Ship?")().approved, id="asks", dynamic=True).definition()


def test_the_guide_runs_with_one_slot(tmp_path):
    (tmp_path / "tuning.py").write_text(re.search(r"# tuning.py\n(.*?)```", (ROOT / "docs/guide/dynamic.md").read_text(), re.DOTALL)[1])
    with Node("--process-slots", "1") as small:
        subprocess.run([BIN / "tutti", "push", "tuning.py"], cwd=tmp_path, env=os.environ | {"TUTTI_SERVER": small.url}, check=True)
        assert small.start("tune").result(PATIENCE) == 0.25


def test_calls_have_caches_checkpoints_resources_and_secrets_with_authentication(tmp_path):
    need_namespaces()
    server = LoginNode(tmp_path, "--shards", 2, "--python", f"{sys.base_prefix}/bin/python3", "--sandbox-read", sys.base_prefix)
    try:
        server.ok("PUT", "/secrets?name=word", {"value": "swordfish"})
        with tutti.Client(server.url, token=server.admin_token) as client:
            first, hit, other = (client.start(flows.step_features, factor).result(PATIENCE) for factor in (1, 1, 2))
            assert first == hit and len(other[0]) == 2 * len(first[0])
            assert other[1] == [["a", "1", "sw"], ["b", "1", "sw"], "c"]
    finally:
        server.stop()
