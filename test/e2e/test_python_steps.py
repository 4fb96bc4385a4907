"""Python steps that are written in YAML, their failures, and warm starts with and without a sandbox."""

import datetime as dt
import functools
import gzip
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time
import zoneinfo

import harness
import pytest
from harness import BIN, ROOT, Node, eventually
from isolation_harness import definition, need_cgroup, need_namespaces
from python_harness import (  # noqa: F401
    MODES,
    NUMBERS,
    SECRETS,
    WORD,
    Run,
    bundle,
    call,
    code,
    is_running,
    sandboxed,
    server,
)

# ruff: noqa: F811


@MODES
def test_jobs_of_an_owner_share_a_parent_and_look_like_cold_jobs(server, call):
    args = {"n": 3, "names": ["a", "b"], "where": "${workflow_id}"}
    preload = {"preload": ["colorsys", "no_such_module"]}
    run = Run(
        server,
        call("echo", args, preload),
        call("echo", args, preload),
        call("echo", args, preload | {"warm": False}),
    ).wait()
    first, second, cold = map(run.shown, range(3))
    assert first["args"] == args | {"where": run.name}
    assert second == first | {"label": "s1", "step_id": "s1"}
    assert (first["is_warm"], first["preloaded"], first["home"]) == (True, True, True)
    assert cold == first | {
        "label": "s2",
        "step_id": "s2",
        "is_warm": False,
        "preloaded": False,
        "parent": cold["parent"],
    }
    assert Run(server, call("echo", args, preload)).wait().shown()["parent"] == first["parent"]


REMEMBERS = "import os\nDIRECTORY = os.getcwd()\nREAL_DIRECTORY = os.readlink('/proc/self/cwd')\nopen('litter', 'w').close()\n"


@MODES
def test_a_parent_does_not_import_in_the_directory_of_an_attempt(server, call, code):
    (code / "remembers.py").write_text(REMEMBERS)
    step = call("use_imported_directory", python={"preload": ["remembers"]})
    run = Run(server, step, step).wait()
    assert run.shown(0) == run.shown(1)
    assert (run.shown(0)["files"], run.shown(0)["imported_in_attempt"]) == (["file"], False)


def test_each_attempt_has_the_directories_that_an_import_has_created(node, call, code):
    (code / "prepares.py").write_text(
        "import os\nDIRECTORIES = ['logs/tool', os.path.expanduser('~/.tool')]\n"
        "for path in DIRECTORIES:\n    os.makedirs(path, 0o700)\n"
    )
    step = call("use_prepared_directories", python={"preload": ["prepares"]})
    run = Run(node, step, step).wait()
    assert run.shown(0)["modes"] == run.shown(1)["modes"] == [0o700, 0o700]


def test_a_parent_imports_in_the_directory_that_the_step_has_chosen(node, call, code, tmp_path):
    (code / "remembers.py").write_text(REMEMBERS)
    run = Run(
        node,
        call(
            "use_imported_directory", python={"preload": ["remembers"]}, working_dir=str(tmp_path)
        ),
    )
    assert (run.shown()["files"], run.shown()["imported_in_attempt"]) == (["file", "litter"], True)


def test_a_step_with_other_variables_gets_another_parent(node, call):
    changed = call("echo")
    changed["env"] |= {"OMP_NUM_THREADS": "1"}
    run = Run(node, call("echo"), changed, call("echo")).wait()
    assert run.shown(0)["parent"] == run.shown(2)["parent"] != run.shown(1)["parent"]


def check_that_nothing_is_inherited(server, call, is_sandboxed):
    leave = call("leave_traces", secrets=SECRETS)
    look = call("look", {"word": WORD[::-1], "file": "/step/secrets/FILE"})
    run = Run(server, leave, look, leave, look, look | {"secrets": SECRETS}).wait()
    shown = [run.shown(index) for index in range(5)]
    assert len({tuple(one["parent"]) for one in shown}) == 1
    assert len({one["random"][0] for one in shown}) == 5
    for index in (0, 2):
        left, found = shown[index], shown[index + 1]
        assert run.log(index, "stderr").startswith(
            "secrets: *** ***\nwarning: the step leaves trace in its working directory"
        )
        assert (len(left["files"]), left["has_file"]) == (4 if is_sandboxed else 1, True)
        assert [found[key] for key in ("files", "module", "has_file", "variables", "memory")] == [
            [],
            False,
            False,
            [],
            False,
        ]
        assert (found["params"], found["shared"], found["umask"] != 0o777) == (
            f"s{index + 1}",
            True,
            True,
        )
        assert not is_sandboxed or (left["processes"], found["processes"]) == (4, 3)
    assert shown[4]["memory"], "the search finds a secret that the job has"
    return shown


@MODES
def test_nothing_of_a_job_is_visible_to_the_next(server, call, mode):
    shown = check_that_nothing_is_inherited(server, call, mode == "sandboxed")
    assert {one["uid"] for one in shown} == {41001 if mode == "sandboxed" else os.getuid()}


def test_a_server_that_is_not_root_also_reuses_a_sandbox(monkeypatch, call, code):
    user = {"user": 41009, "group": 41009, "extra_groups": []}
    need_namespaces("-Ur", **user)
    with tempfile.TemporaryDirectory() as name:
        os.chown(name, 41009, 41009)
        with monkeypatch.context() as patch:
            if not all(path.stat().st_mode & 1 for path in (BIN, *BIN.parents)):
                for program in ("tuttid", "tutti-step"):
                    shutil.copy(BIN / program, name)
                patch.setattr(harness, "BIN", pathlib.Path(name))
            patch.setattr(
                subprocess, "Popen", functools.partial(subprocess.Popen, cwd=name, **user)
            )
            node = Node(
                pathlib.Path(name), "--sandbox", "on", "--sandbox-read", code, "--podman", "none"
            )
        try:
            check_that_nothing_is_inherited(node, call, is_sandboxed=True)
            jobs = [
                call(
                    "evaluate",
                    {"expression": "os.listdir('/step/bundle')"},
                    bundle=bundle(node, {file: "", ".tuttiignore": f"!{file}\n.tuttiignore\n"}),
                )
                for file in "ab"
            ]
            first, second = map(Run(node, *jobs).wait().shown, (0, 1))
            assert (first["value"], second["value"], first["parent"]) == (
                ["a"],
                ["b"],
                second["parent"],
            )
        finally:
            node.stop()


def test_numpy_is_reseeded(node, call):
    job = call(
        "look",
        {"word": "", "file": "x"},
        {"preload": ["numpy.random"]},
        interpreter=str(ROOT / "build/python/bin/python"),
    )
    run = Run(node, job, job).wait()
    assert run.shown(0)["parent"] == run.shown(1)["parent"]
    assert run.shown(0)["random"][1] != run.shown(1)["random"][1]


@pytest.mark.parametrize("kind", ["shm", "queue"])
def test_a_sandbox_with_leftover_ipc_objects_is_not_reused(sandboxed, call, kind):
    run = Run(sandboxed, call("leave_ipc", {"kind": kind}), call("echo")).wait()
    assert run.shown(0)["parent"] != run.shown(1)["parent"]


def test_a_warm_job_shuts_down_like_an_interpreter(node, call, tmp_path):
    run = Run(node, call("finish_late", {"directory": str(tmp_path)})).wait()
    assert run.shown()["is_warm"]
    assert run.log(0, "stderr") == "thread\natexit\n"
    assert (tmp_path / "plain").read_text() == "buffered"
    assert gzip.decompress((tmp_path / "zipped").read_bytes()) == b"buffered"


@pytest.mark.parametrize("warm", [True, False])
def test_a_failure_has_the_traceback_without_our_frames_and_secrets(node, call, warm):
    run = Run(node, call("fail", python={"warm": warm}, secrets=SECRETS)).wait()
    traceback = run.attempt()["traceback"]
    assert traceback == run.log(0, "stderr")
    assert "JSONDecodeError" in traceback
    assert traceback.endswith("RuntimeError: boom ***\n")
    assert "/tutti/" not in traceback
    assert "RuntimeError: boom *** (warm_jobs.py:" in run.timeline()
    assert "raise RuntimeError(" in node.tutti("run", "errors", run.name).stdout


def test_a_long_error_is_shortened_and_keeps_its_location(node, call):
    run = Run(node, call("fail", {"text": "é\n" * 10_000})).wait()
    assert len(run.attempt()["traceback"].encode()) < 9000
    assert "... (warm_jobs.py:" in run.timeline()


def test_tutti_errors_shows_the_traceback_of_a_loop(node, call):
    job = {"id": "a", **call("fail"), "failure_mode": "FAIL_AFTER_RUNNING"}
    node.run(
        definition(
            "looped",
            [{"foreach": {"id": "all", "loop_params": {"i": [1, 2]}, "jobs": [{"job": job}]}}],
        ),
        code=1,
    )
    assert node.tutti("run", "errors", "looped").stdout.count("raise RuntimeError(") == 1


def test_errors_that_cannot_be_retried(node, call):
    retry = {"retry": {"errors": 3, "platform": 3}}
    run = Run(
        node,
        call("fail_fatally", **retry),
        call("missing", **retry),
        call("echo", interpreter="/no/python", **retry),
    ).wait()
    assert [(run.status(index), run.attempt(index)["step_attempt_id"]) for index in range(3)] == [
        ("COMPLETED_WITH_ERROR", 1)
    ] * 3
    assert "missing" in run.timeline(1)
    assert "/no/python" in run.timeline(2)


@pytest.mark.parametrize("function", ["load", "etl.py:load", "etl/orders:load", "etl:", "a..b:c"])
def test_a_malformed_function_is_rejected_by_the_push(node, function):
    response = node.call(
        "POST",
        "/workflows/yaml",
        definition("malformed", [{"job": {"id": "a", "python": {"function": function}}}]),
        {"Content-Type": "application/yaml"},
    )
    assert response.status == 400
    assert b"MODULE:FUNCTION" in response.body


@MODES
def test_exit_codes_signals_and_the_death_of_a_parent(server, call):
    run = Run(
        server, *(call("end", {"how": how}) for how in ("exit", "signal", "parent")), call("echo")
    ).wait()
    assert "exit code 3" in run.timeline(0)
    assert "signal 9" in run.timeline(1)
    assert "warm parent" in run.timeline(2)
    assert run.shown(0)["parent"] == run.shown(2)["parent"] != run.shown(3)["parent"]
    assert run.status(3) == "SUCCEEDED"


@MODES
def test_a_stop_gives_the_job_its_grace_period(server, call):
    run = Run(server, call("echo"), call("wait"))
    assert run.shown(1)["parent"] == run.shown(0)["parent"]
    server.tutti("stop", run.name, 1)
    assert (run.wait().status(1), run.log(1, "stderr")) == ("STOPPED", "cleaned\n")


def test_a_timeout_ends_a_job_whose_parent_is_still_importing(node, call, code):
    (code / "slow_import.py").write_text("import time\ntime.sleep(600)\n")
    assert (
        Run(node, call("echo", python={"preload": ["slow_import"]}, timeout="1s")).wait().status()
        == "TIMED_OUT"
    )


def test_a_process_that_has_left_the_session_ends_with_its_job(node, call, tmp_path):
    run = Run(node, call("wait", {"until": "/", "stray": str(tmp_path / "pid")})).wait()
    assert run.status() == "SUCCEEDED"
    assert not is_running(int((tmp_path / "pid").read_text()))


def test_the_processes_of_a_job_end_when_its_supervisor_is_killed(node, call, tmp_path):
    run = Run(node, call("echo"), call("wait", {"stray": str(tmp_path / "pid")}))
    parent = run.shown(1)["parent"][0]
    os.kill(
        int(pathlib.Path(f"/proc/{parent}/stat").read_text().rsplit(")", 1)[1].split()[1]),
        signal.SIGKILL,
    )
    assert run.wait().status(1) == "COMPLETED_WITH_ERROR"
    processes = (parent, run.shown(1)["pid"], int((tmp_path / "pid").read_text()))
    eventually(lambda: not any(map(is_running, processes)))


def test_a_memory_limit_applies_to_each_job(sandboxed, call):
    cgroups = need_cgroup("memory")
    run = Run(
        sandboxed,
        *(
            call("allocate", {"megabytes": size}, sandbox={"memory_mb": 100})
            for size in (50, 50, 200, 50)
        ),
    ).wait()
    assert run.shown(0)["parent"] == run.shown(1)["parent"]
    assert "killed for memory: limit 100 MB" in run.timeline(2)
    assert run.status(3) == "SUCCEEDED"
    assert not list(cgroups.glob(f"tutti-warm-*-{run.attempt(0)['step_uuid']}"))


def test_a_job_outlives_the_server_and_idle_parents_do_not(start_node, call, tmp_path):
    node = start_node()
    idle = Run(node, call("echo"), owner="bo").wait().shown()["parent"][0]
    run = Run(node, call("echo"), call("wait", {"until": str(tmp_path / "go")}))
    busy = run.shown(1)["parent"][0]
    node.stop(signal.SIGKILL)
    eventually(lambda: not is_running(idle))
    shutil.rmtree(next((node.data / "python").iterdir()) / "tutti" / "_runtime")
    run.node = start_node(folder=node.folder)
    (tmp_path / "go").touch()
    assert (run.wait().status(1), run.attempt(1)["step_attempt_id"]) == ("SUCCEEDED", 1)
    eventually(lambda: not is_running(busy))
    assert Run(run.node, call("echo")).wait().status() == "SUCCEEDED", "the package is repaired"


def test_idle_parents_are_bounded_in_number_and_time(start_node, call):
    node = start_node("--warm-processes", 1)
    first, second = (
        Run(node, call("echo"), owner=owner).wait().shown()["parent"][0] for owner in ("ana", "bo")
    )
    eventually(lambda: not is_running(first))
    assert is_running(second)
    parent = Run(start_node("--warm-idle-timeout", "1s"), call("echo")).wait().shown()["parent"][0]
    eventually(lambda: not is_running(parent))
    assert not Run(start_node("--warm-processes", 0), call("echo")).shown()["is_warm"]


@pytest.mark.parametrize("zone", ["Pacific/Kiritimati", "Pacific/Pago_Pago"])
def test_a_job_knows_the_date_of_a_manual_run_in_the_zone_of_its_schedule(node, call, zone):
    name = f"p{next(NUMBERS)}"
    loop = {
        "foreach": {
            "id": "each",
            "loop_params": {"i": [1]},
            "jobs": [{"job": {"id": "a", **call("dates")}}],
        }
    }
    before = time.time()
    node.deploy_and_run(
        definition(name, [loop], schedule=[{"cron": "0 0 29 2 *", "timezone": zone}])
    )
    shown = json.loads(node.tutti("logs", f"{name}/1/each[1]/a", "-o", "text").stdout)
    assert before - 1 <= shown["time"] <= time.time()
    assert (shown["attempt"], shown["day"]) == (
        1,
        str(dt.datetime.fromtimestamp(shown["time"], zoneinfo.ZoneInfo(zone)).date()),
    )
