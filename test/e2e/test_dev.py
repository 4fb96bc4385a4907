"""`tutti dev`: a server for a directory, and the commands that find it."""

import contextlib
import http.client
import json
import socket
import subprocess
import sys

import pytest
from dev_server import DevServer, is_alive, run_on_terminal, shell_workflow
from harness import ROOT, eventually, free_address


@pytest.fixture
def code(tmp_path):
    (directory := tmp_path / "my code").mkdir()
    return directory


@pytest.fixture
def start_dev(code, tmp_path):
    with contextlib.ExitStack() as stack:

        def start(*options: str, **variables: str) -> DevServer:
            server = DevServer(code, tmp_path, *options, **variables)
            stack.callback(server.stop)
            return server

        yield start


def test_a_command_sees_the_files_as_they_were_last_saved(code, start_dev):
    dev = start_dev("--port", "0")
    (code / "sub").mkdir()
    (file := code / "sub/a.yaml").write_text(shell_workflow("a", "echo one"))
    eventually(lambda: "pushed a version 1" in dev.log.read_text())
    file.rename(code / "sub/a.yaml~")
    file.write_text(shell_workflow("a", "echo two"))
    (code / ".#a.yaml").symlink_to("ana@laptop.1")
    dev.tutti("run", "a", directory="sub")
    assert dev.tutti("logs", "a", "1", "a") == "two\n"

    file.write_text("workflow: {id: a, jobs: [")
    (code / "b.yaml").write_text(shell_workflow("b", "echo"))
    (code / "copy.yaml").write_text(shell_workflow("b", "exit 1"))
    assert "could not push" not in dev.tutti("run", "b")
    assert "could not push copy.yaml, sub/a.yaml" in dev.log.read_text()
    assert "sub/a.yaml:1:" in dev.log.read_text()
    dev.tutti("run", "a", "--version", "active")

    file.unlink()
    (code / "copy.yaml").unlink()
    assert "could not push" not in dev.tutti("run", "a", "--version", "active", code=4)
    assert dev.log.read_text().count("pushed b") == 1
    assert sorted(path.name for path in code.iterdir()) == [".#a.yaml", "b.yaml", "sub"]


def test_only_a_server_that_the_cli_has_started_says_that_it_is_local(start_dev, node):
    address = start_dev("--port", "0").url.removeprefix("http://")
    with contextlib.closing(http.client.HTTPConnection(address)) as connection:
        connection.request("GET", "/api/v3/node")
        assert json.load(connection.getresponse())["local_server"] is True
    assert "local_server" not in node.get("/node")


def test_a_selected_server_is_never_replaced(code, start_dev, node, tmp_path):
    (code / "a.yaml").write_text(shell_workflow("local", "echo"))
    dev = start_dev("--port", "0", TUTTI_SERVER=node.url)
    dev.tutti("run", "local")
    assert f"other commands keep using {node.url}" in dev.log.read_text()
    dev.tutti("run", "local", "--server", node.url, code=4)
    dev.tutti("run", "local", code=4, TUTTI_SERVER=node.url)
    (tmp_path / ".config/tutti").mkdir(parents=True)
    (tmp_path / ".config/tutti/contexts.json").write_text(
        json.dumps({"current": "work", "contexts": {"work": {"server": node.url}}})
    )
    dev.tutti("run", "local", code=4)
    dev.tutti("run", "local", TUTTI_SERVER=dev.url)


def test_a_stop_ends_the_steps_and_the_next_start_keeps_the_runs_and_avoids_a_busy_port(
    code, start_dev, tmp_path
):
    (pid := tmp_path / "pid").touch()
    (code / "a.yaml").write_text(
        shell_workflow("a", f"test -s {pid} && exit; sleep 1000 & jobs -p > {pid}; wait")
    )
    dev = start_dev("--port", "0")
    dev.tutti("run", "a", "--detach")
    assert dev.url in dev.tutti("dev", "--port", "0", "--reset", code=4)
    step = eventually(pid.read_text)
    dev.stop()
    eventually(lambda: not is_alive(step))
    port = dev.url.rpartition(":")[2]
    with socket.create_server(("127.0.0.1", int(port))):
        assert "in use" in dev.tutti("dev", "--port", port, code=4)
        dev = start_dev()
        dev.tutti("get", "a", "1")
        assert dev.log.read_text() == f"tutti: port {port} is in use\n"
    dev.stop()
    start_dev("--port", "0", "--reset").tutti("get", "a", "1", code=4)


@pytest.mark.parametrize(
    ("settings", "options", "schema"),
    [
        ("", [], "live"),
        ("environments: {trial-*: {params: {schema: '{env_id}'}}}", [], "trial_ana"),
        (
            "environments: {trial-*: {params: {schema: '{env_id}'}}}",
            ["--env", "production"],
            "live",
        ),
    ],
)
def test_a_project_runs_with_its_test_values_if_it_has_any(
    code, start_dev, settings, options, schema
):
    (code / "tutti.yaml").write_text(f"project:\n  name: shop\n  {settings}\n")
    (code / "a.yaml").write_text(
        "tutti: 2\nworkflow: {id: shop.a, params: {schema: live}, jobs: [job: {id: a, type: shell, script: echo $schema}]}"
    )
    dev = start_dev("--port", "0", *options)
    for instance, argument in (("1", "shop.a"), ("2", "a.yaml")):
        dev.tutti("run", argument)
        assert dev.tutti("logs", "shop.a", instance, "a") == schema + "\n"
    dev.tutti("push", ".", "--env", "production")
    assert "shop@production" not in dev.tutti("env", "list")


def test_the_personal_environment_needs_no_special_names(code, start_dev):
    (project := code / "tutti.yaml").write_text(
        "project: {name: shop, environments: {'*': {triggers: false}}}"
    )
    (code / "a.yaml").write_text(
        "tutti: 2\nworkflow: {id: shop.a, schedule: '0 6 * * *', jobs: [job: {id: a, type: noop}]}"
    )
    dev = start_dev("--port", "0")
    for words in (
        ["run", "shop.a"],
        ["runs", "--project", "shop"],
        ["workflow", "list"],
        ["workflow", "show", "shop.a"],
        ["why", "shop.a"],
        ["restart", "shop.a/1", "--from-beginning"],
        ["run", "watch", "shop.a"],
        ["backfill", "shop.a", "--from", "2026-01-01", "--to", "2026-01-01", "--dry-run"],
    ):
        shown = dev.tutti(*words)
        assert "shop.a" in shown and "env--" not in shown
    assert "env--" not in dev.tutti("get", "shop.a/9", code=4)
    assert 'workflow_id = "env--shop--trial-ana.shop.a"' in dev.tutti("get", "shop.a")
    assert "env--shop--trial-ana.shop.a/1" in dev.tutti(
        "runs", "--project", "shop", "--env", "trial-ana"
    )
    for words in (["upcoming"], ["list"], ["show", "shop.a"]):
        assert "triggers are off" in dev.tutti("workflow", *words)
    assert dev.tutti("workflow", "upcoming", "shop.a").count("06:00:00") == 3
    project.write_text(project.read_text().replace("false", "true"))
    eventually(lambda: "06:00" in dev.tutti("workflow", "upcoming"))
    assert "differ from production" not in dev.log.read_text()


def test_an_edit_is_shown_and_python_finds_the_server_while_it_runs(code, start_dev):
    def python_selects(**variables):
        script = "from tutti._http.settings import load_settings; found = load_settings(); print(*found.servers, found.env)"
        variables |= dev.variables | {"PYTHONPATH": str(ROOT / "sdk/python/src")}
        return subprocess.check_output(
            [sys.executable, "-c", script], cwd=code / "sub", env=variables, text=True
        ).split()

    (code / "sub").mkdir()
    (code / "tutti.yaml").write_text(
        "project: {name: shop, environments: {'*': {triggers: false}}}"
    )
    (file := code / "a.yaml").write_text(
        "tutti: 2\nworkflow: {id: shop.a, jobs: [job: {id: a, type: shell, script: echo one}]}"
    )
    dev = start_dev("--port", "0")
    assert "already pushed" in dev.tutti("push", ".", "--dry-run")
    file.write_text(file.read_text().replace("one", "two"))
    assert python_selects() == [dev.url, "shop@trial-ana"]
    assert "echo one -> echo two" in dev.log.read_text()
    assert python_selects(TUTTI_SERVER="http://127.0.0.1:1") == ["http://127.0.0.1:1"]
    dev.stop()
    assert python_selects() == ["http://127.0.0.1:8080"]


def test_only_a_local_run_gets_the_files_that_git_does_not_track(code, start_dev, node, tmp_path):
    subprocess.run(["git", "init", "-q", code], check=True)
    (code / "rows.csv").write_text("1")
    (code / "flow.py").write_text(
        "import tutti\n@tutti.step\ndef read() -> None:\n    open('rows.csv')\n"
        "@tutti.workflow\ndef untracked() -> None:\n    read()\n"
    )
    subprocess.run(["git", "add", "flow.py"], cwd=code, check=True)
    sdk = {"PYTHONPATH": str(ROOT / "sdk/python/src"), "TUTTI_PYTHON": sys.executable}
    dev = start_dev("--port", "0", "--no-in-place", **sdk)
    dev.tutti("run", "untracked")
    dev.tutti("run", "flow.py", **sdk)
    dev.tutti("run", "flow.py", "--data", str(tmp_path / "own"), "--no-in-place", **sdk)
    remote = dev.tutti("run", "flow.py", "--server", node.url, code=1, **sdk)
    assert "Git does not track rows.csv" in remote


PROJECT = "project: {name: shop, environments: {'*': {triggers: false}}}"
FLOW = """import tutti
print("imported")
@tutti.step
def say(word: str) -> None:
    print("said", word)
    open(word + ".txt", "w").close()
    assert word != "wrong"
@tutti.workflow(schedule="0 6 1 1 *")
def flow() -> None:
    say("one")
"""


@pytest.mark.parametrize("prefix", ["", "shop."])
@pytest.mark.sample(prefix=["shop."])
def test_a_file_that_cannot_be_pushed_is_listed_and_concerns_only_its_workflows(
    code, start_dev, prefix
):
    if prefix:
        (code / "tutti.yaml").write_text(PROJECT)
    (flow := code / "flow.py").write_text(FLOW)
    (other := code / "a.yaml").write_text(
        f"tutti: 2\nworkflow: {{id: {prefix}a, jobs: [job: {{id: a, type: shell, script: echo old}}]}}"
    )
    dev = start_dev("--port", "0")
    assert dev.web_url == dev.url + ("/@shop:trial-ana/" if prefix else "")
    assert "Nothing needs attention" in dev.tutti("status", TUTTI_SERVER=dev.web_url)

    flow.write_text(FLOW + "def broken(\n")
    other.write_text(other.read_text().replace("old", "new"))
    (code / "new.yaml").write_text(
        f"tutti: 2\nworkflow: {{id: {prefix}b, jobs: [job: {{id: a, type: shell}}]}}"
    )
    status = dev.tutti("status")
    assert "SyntaxError" in status and "new.yaml:2:" in status
    assert "SyntaxError" in dev.tutti("status", "flow")
    assert "Nothing needs attention" in dev.tutti("status", f"{prefix}a")
    shown = dev.on_terminal("run", f"{prefix}a")
    assert "[a] new" in shown and "could not push" not in shown
    assert "SyntaxError" in dev.on_terminal("run", "flow", code=4)
    assert "SyntaxError" in dev.tutti("run", "flow", code=4)
    for shown in (
        dev.on_terminal("run", "flow", "--version", "latest"),
        dev.tutti("run", "flow", "--version", "latest"),
    ):
        assert "not the saved code" in shown.partition("steps")[2]
    dev.on_terminal("restart", "flow", "1", "--from-beginning", code=4)

    flow.write_text(FLOW.replace('"one"', '"two"'))
    (code / "new.yaml").unlink()
    shown = dev.on_terminal("run", "flow")
    assert shown.count("] said two") == 1 and " two.txt\n" in shown
    assert "Nothing needs attention" in dev.tutti("status")
    if prefix:
        (code / "tutti.yaml").write_text(PROJECT.replace("environments", "enviroments"))
        assert "tutti.yaml:1:" in dev.on_terminal("run", "shop.a", code=4)


def test_saving_another_file_neither_enables_a_workflow_nor_repeats_a_notice(code, start_dev):
    (code / "flow.py").write_text(FLOW)
    (file := code / "a.yaml").write_text(shell_workflow("a", "echo one"))
    dev = start_dev("--port", "0", "--no-in-place")  # A push in place has no notice.
    for name in ("a", "flow"):
        dev.tutti("workflow", "disable", name)
    for name, text in {
        "other.py": "x = 1",
        "rows.json": '{"source": "web", "rows": [1]}',
        "lines.json": '{"source": "web"}\n{"source": "app"}\n',
        "nested.json": '{"source": {"signal": "wifi"}, "workflow": "etl"}',
        "config.yaml": "connection: {host: db}\ndebug: true",
    }.items():
        (code / name).write_text(text)
    assert "push_error" not in dev.tutti("status")
    assert dev.log.read_text().count("pushed a ") == 1
    file.write_text(shell_workflow("a", "echo two"))
    assert "[a] two" in dev.on_terminal("run", "a")
    for name in ("a", "flow"):
        dev.tutti("run", name, "--version", "active", code=4)
    assert dev.log.read_text().count("Steps run with") == 1
    (code / "source.yaml").write_text("source:\n  signal: s\nfiles: {path: /tmp}")
    assert "source.yaml:" in dev.tutti("status")


def test_the_suggested_restart_runs_the_saved_code(code, start_dev):
    (flow := code / "flow.py").write_text(FLOW.replace('"one"', '"wrong"'))
    dev = start_dev("--port", "0")
    assert "tutti restart flow 1 --version latest" in dev.tutti("run", "flow", code=1)
    flow.write_text(FLOW)
    dev.on_terminal("restart", "flow", "1")
    dev.tutti("run", "watch", "flow", "1")


def test_the_server_of_one_run_shows_nested_output_and_prints_a_notice_once(code, tmp_path):
    (code / "flow.py").write_text(
        FLOW
        + "@tutti.workflow(dynamic=True)\ndef calls() -> None:\n    say('called')\n"
        + "@tutti.workflow\ndef loop() -> None:\n"
        + "    for word in tutti.each(['x', 'y']):\n        say(word)\n"
    )
    variables = {"HOME": str(tmp_path), "PATH": "/usr/bin:/bin", "TUTTI_SHARDS": "2"}
    shown = run_on_terminal(["run", "flow.py:calls"], code, variables)
    assert shown.count("] said called") == 1 and " called.txt\n" in shown
    first, second = (
        run_on_terminal(["run", "flow.py:loop", "--no-in-place"], code, variables) for _ in range(2)
    )
    assert first.count("] said x") == first.count("] said y") == 1
    assert "Steps run with" in first and "Steps run with" not in second
    assert second.startswith("imported")


SUMMARY = """import glob, tutti
@tutti.step
def count() -> None:
    open("summary.txt", "w").write(str(len(glob.glob("*.csv"))))
@tutti.workflow
def summary() -> None:
    count()
"""


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("flow.py", SUMMARY),
        ("a.yaml", shell_workflow("summary", "ls | awk /csv/ | wc -l > summary.txt")),
    ],
    ids=["python", "yaml"],
)
def test_steps_run_in_place_unless_a_copy_is_requested(code, start_dev, tmp_path, name, text):
    def take_summary() -> str:
        count = summary.read_text().strip()
        summary.unlink()
        return count

    summary = code / "summary.txt"
    for file in ("a.csv", "b.csv"):
        (code / file).touch()
    (code / name).write_text(text)
    dev = start_dev("--port", "0")
    dev.tutti("run", "summary")
    assert take_summary() == "2"
    assert "started a node" not in dev.tutti("run", name)
    assert take_summary() == "2"
    assert "started a node" in dev.tutti("run", name, "--no-in-place", TUTTI_SHARDS="1")
    assert not summary.exists()
    assert "--no-in-place" in dev.tutti("run", "summary", "--no-in-place", code=2)
    dev.tutti("run", name, "--data", str(tmp_path / "own"), TUTTI_SHARDS="1")
    assert take_summary() == "2"


def test_a_server_that_cannot_run_in_place_uses_a_copy_unless_the_flag_requires_it(code, tmp_path):
    (code / "a.yaml").write_text(shell_workflow("a", "touch seen"))
    variables = {"HOME": str(tmp_path), "PATH": "/usr/bin:/bin", "TUTTI_SHARDS": "1"}
    variables["TUTTI_LISTEN"] = free_address()
    words = ["run", "a.yaml", "--data", str(tmp_path / "data")]
    assert "single server" in run_on_terminal([*words, "--in-place"], code, variables, code=4)
    assert "steps run in a copy" in run_on_terminal(words, code, variables)
    assert not (code / "seen").exists()


def test_a_failed_run_names_the_command_that_starts_its_server_in_place_again(code, tmp_path):
    (code / "flow.py").write_text(FLOW.replace('"one"', '"wrong"'))
    variables = {"HOME": str(tmp_path), "PATH": "/usr/bin:/bin", "TUTTI_SHARDS": "1"}
    shown = run_on_terminal(["run", "flow.py", "--data", str(tmp_path / "d")], code, variables, 1)
    assert f'tuttid --data {tmp_path}/d --in-place "{code}"' in shown


def test_a_file_of_a_project_has_its_env_file_in_every_directory(code, tmp_path):
    (code / "tutti.yaml").write_text("project: {name: shop}")
    (code / ".env").write_text("COLOR=red")
    (below := code / "workflows").mkdir()
    (below / "a.yaml").write_text(shell_workflow("shop.a", "printenv COLOR"))
    variables = {"HOME": str(tmp_path), "PATH": "/usr/bin:/bin", "TUTTI_SHARDS": "1"}
    words = ["run", "a.yaml", "--data", str(tmp_path / "data")]
    assert "[a] red" in run_on_terminal(words, below, variables)


def test_a_restart_in_place_repeats_the_steps_after_a_corrected_input_file(code, start_dev):
    def save_workflow(last_script: str) -> None:
        (code / "a.yaml").write_text(
            f"""{{tutti: 2, workflow: {{id: a, dag: sequential, jobs: [
            job: {{id: read, type: shell, script: cp input.txt copy.txt}},
            job: {{id: check, type: shell, script: {last_script}, retry: {{errors: 0}}}}]}}}}"""
        )

    def restart(*words: str) -> str:
        shown = dev.tutti("restart", "a", "1", *words)
        dev.tutti("run", "watch", "a", "1", code=1)
        return shown

    (code / "input.txt").write_text("old")
    save_workflow("exit 1")
    dev = start_dev("--port", "0")
    dev.tutti("run", "a", code=1)
    save_workflow("exit 2")
    assert "outdated" not in restart()
    (code / "input.txt").write_text("new")
    assert "the file [input.txt] has changed" in restart()
    assert (code / "copy.txt").read_text() == "new"
    (code / "input.txt").write_text("newer")
    restart("--keep", "read")
    assert (code / "copy.txt").read_text() == "new"


def test_a_run_in_place_lists_the_files_that_have_changed(code, tmp_path):
    (code / "input.csv").write_text("1")
    script = "mkdir -p out store __pycache__; cp -p input.csv out/copy.csv; touch __pycache__/x; cd store; touch 1 2 3 4"
    (code / "a.yaml").write_text(shell_workflow("a", script))
    variables = {"HOME": str(tmp_path), "PATH": "/usr/bin:/bin", "TUTTI_SHARDS": "2"}
    shown = run_on_terminal(["run", "a.yaml"], code, variables)
    _, _, listed = shown.partition(f"5 changed during the run, in {code}\n")
    assert listed.split() == ["out/copy.csv", "store/", "(4", "files)"], shown


def test_the_server_of_one_run_has_the_test_connections_of_a_new_project(tmp_path):
    (project := tmp_path / "shop").mkdir()
    variables = {"HOME": str(tmp_path), "PATH": "/usr/bin:/bin", "TUTTI_SHARDS": "2"}
    run_on_terminal(["init"], project, variables)
    (project / "connections/db.yaml").unlink()
    (project / "z.yaml").write_text("connection: {name: shop/db, url: 'sqlite:////absent/live.db'}")
    assert "[totals] " in run_on_terminal(["run", "workflows/report.yaml"], project, variables)


def test_output_appears_while_its_step_runs_and_is_bounded(code, start_dev):
    (code / "a.yaml").write_text(
        shell_workflow(
            "a", f"echo early; until test -e {code.parent}/seen; do sleep 0.1; done; seq 50000"
        )
    )
    dev = start_dev("--port", "0")

    def release(shown):
        if b"[a] early" in shown:
            (code.parent / "seen").touch()

    shown = run_on_terminal(["run", "a"], code, dev.variables, on_output=release)
    assert "[a] 50000" in shown and "lines are omitted here" in shown
    assert shown.count("[a] ") < 12_000


def test_a_workflow_calls_the_saved_code_of_its_subworkflow(code, start_dev):
    parent = "@tutti.workflow\ndef parent() -> None:\n    flow()\n"
    (file := code / "flow.py").write_text(FLOW + parent)
    dev = start_dev("--port", "0")
    assert "] said one" in dev.on_terminal("run", "parent")
    file.write_text(FLOW.replace('"one"', '"two"') + parent)
    assert "] said two" in dev.on_terminal("run", "parent")
