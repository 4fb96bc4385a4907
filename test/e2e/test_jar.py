"""The step type Jar. A script that records its arguments stands in for `java`, except in the last test."""

import json
import shutil
import subprocess

import pytest
from harness import eventually

FAKE_JAVA = """#!/usr/bin/env python3
import json, os, sys
json.dump({"argv": sys.argv[1:], "team": os.environ.get("TEAM", "")}, open(os.environ["TUTTI_OUTPUT"], "w"))
"""
# On SIGTERM the main process records whether its child was signalled too.
STOPPABLE_JAVA = """#!/usr/bin/env python3
import pathlib, signal, subprocess, sys
directory = pathlib.Path(sys.argv[-1])
child = subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
def stop(*_):
    (directory / "child").write_bytes(child.communicate(b"alive")[0])
    sys.exit(143)
signal.signal(signal.SIGTERM, stop)
(directory / "ready").touch()
while True:
    signal.pause()
"""
MAIN = """
import java.nio.file.*;
public class Main {
  public static void main(String[] args) throws Exception {
    Files.writeString(Path.of(System.getenv("TUTTI_OUTPUT")), "{\\"text\\": \\"" + System.getProperty("word") + args[0] + "\\"}");
  }
}
"""


def program(directory, text):
    path = directory / "java"
    path.write_text(text)
    path.chmod(0o755)
    return path


def workflow(name, job):
    return f"workflow:\n  id: {name}\n  owner: ana\n  params: {{day: '0105'}}\n  jobs:\n    - job: {{id: work, {job}}}\n"


def attempt(node, name):
    return node.get(f"/workflows/{name}/instances/latest/runs/1/steps/work/attempts/1")


def output(node, name, key):
    return attempt(node, name)["params"][key]["evaluated_result"]


@pytest.mark.parametrize(
    ("settings", "argv"),
    [
        ("path: app.jar", ["-jar", "app.jar"]),
        (
            "path: '@app.jar', memory: 2g, jvm_args: [-Da=b]",
            ["-Da=b", "-Xmx2g", "-jar", "./@app.jar"],
        ),
        (
            "path: a.jar, class: x.Main, classpath: [b.jar, lib/*]",
            ["-cp", "a.jar:b.jar:lib/*", "x.Main"],
        ),
        (
            "path: a.jar, args: [--day, $day, 010, 1.50, 'a b; $$HOME']",
            ["-jar", "a.jar", "--day", "0105", "010", "1.50", "a b; $HOME"],
        ),
        ("'!path': \"'a' + '.jar'\"", ["-jar", "a.jar"]),
    ],
)
def test_settings_become_the_command_line(node, tmp_path, settings, argv):
    node.run(
        workflow(
            "command",
            f"env: {{TEAM: 7}}, jar: {{java: {program(tmp_path, FAKE_JAVA)}, {settings}}}",
        )
    )
    assert output(node, "command", "argv") == argv
    assert output(node, "command", "team") == "7"


@pytest.mark.parametrize(
    ("settings", "named"),
    [
        ("class: x.Main", "jar.path"),
        ("path: a.jar, memory: 512", "jar.memory"),
        ("path: a.jar, classpath: [b.jar]", "jar.classpath"),
        ("path: a.jar, class: -version", "jar.class"),
    ],
)
def test_a_push_rejects_wrong_settings(node, settings, named):
    done = node.tutti("push", node.file(workflow("wrong", f"jar: {{{settings}}}")), code=None)
    assert done.returncode != 0
    assert named in done.stderr


def test_a_stop_signals_only_the_jvm(node, tmp_path):
    node.push(
        workflow(
            "stopped",
            f"jar: {{java: {program(tmp_path, STOPPABLE_JAVA)}, path: a.jar, args: [{tmp_path}]}}",
        )
    )
    node.tutti("run", "stopped", "--detach")
    eventually((tmp_path / "ready").exists)
    node.ok("PUT", "/workflows/stopped/instances/1/actions/stop")
    eventually(lambda: attempt(node, "stopped")["runtime_state"]["status"] == "STOPPED")
    assert (tmp_path / "child").read_text() == "alive"


def test_a_real_jar_runs(node, tmp_path):
    if not shutil.which("javac"):
        pytest.skip("no JDK is installed; run tools/dev/setup --tests")
    (tmp_path / "Main.java").write_text(MAIN)
    subprocess.run(["javac", "Main.java"], cwd=tmp_path, check=True)
    subprocess.run(["jar", "cfe", "app.jar", "Main", "Main.class"], cwd=tmp_path, check=True)
    settings = {
        "path": "app.jar",
        "java": shutil.which("java"),
        "memory": "64m",
        "jvm_args": ["-Dword=day"],
        "args": ["${day}"],
    }
    node.run(workflow("real", f"working_dir: {tmp_path}, jar: {json.dumps(settings)}"))
    assert output(node, "real", "text") == "day0105"
