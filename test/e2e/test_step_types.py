"""How a job gets its type, and what is derived from the step type descriptors. Jar is the example."""

import json
import subprocess

import pytest
from harness import BIN, ROOT, eventually
from login_harness import LoginNode
from role_harness import MANUAL, User, texts
from yaml_format import maestro_format

ECHO = "java: /bin/echo"


def workflow(name, *jobs, keys=""):
    return f"workflow:\n  id: {name}\n  owner: ana\n  {keys}\n  jobs:\n" + "".join(
        f"    - job: {{{job}}}\n" for job in jobs
    )


def stored_step(node, name):
    return node.get(f"/workflows/{name}/versions/latest")["workflow"]["steps"][0]["step"]


def log(node, name):
    return node.tutti("logs", name, "latest", "a", "-o", "text").stdout.strip()


def push_template(node, name, step_type, params):
    node.ok(
        "POST",
        "/job-templates",
        {
            "owner": "ana",
            "status": "ACTIVE",
            "support": "ana",
            "definition": {
                "job_type": name,
                "step_type": step_type,
                "version": "default",
                "params": params,
            },
        },
    )


@pytest.mark.parametrize(
    ("keys", "step_type", "sub_type"),
    [
        ("jar: {path: a.jar}", "Jar", None),
        ("type: Jar, jar: {path: a.jar}", "Jar", None),
        ("jar: {path: a.jar}, kubernetes: {image: temurin}", "Jar", None),
        ("http: {url: 'http://127.0.0.1/'}", "Http", None),
        ("kubernetes: {image: busybox}", "Kubernetes", None),
        ("notebook: {input_path: a.ipynb}, kubernetes: {image: jupyter}", "Notebook", None),
        ("type: jar", "Worker", "jar"),
        ("type: tar", "Worker", "tar"),
        ("type: shell, script: 'true', jar: {anything: 1}", "Shell", None),
    ],
)
@maestro_format()
def test_type_resolution(node, keys, step_type, sub_type):
    node.push(workflow("resolved", f"id: a, {keys}"))
    step = stored_step(node, "resolved")
    assert (step["type"], step.get("sub_type")) == (step_type, sub_type)


@pytest.mark.parametrize(
    ("keys", "named"),
    [
        ("jar: {path: a.jar}, http: {url: 'http://127.0.0.1/'}", "ambiguous"),
        ("type: JAR, jar: {path: a.jar}", "Jar"),
        ("type: Jar", "map jar"),
        ("type: Jar, jar: a.jar", "expected a map"),
        ("jar: {path: a.jar, clas: x.Main}", '"clas"'),
        ("jar: {path: a.jar, args: --day 5}", "jar.args"),
        ("jar: {path: [a.jar]}", "expected a single value"),
        ("jar: {path: ''}", "jar.path"),
        ("jar: {path: a.jar}, script: ls", "script"),
        ("jar: {path: a.jar}, sandbox: {memory: 5}", '"memory"'),
    ],
)
def test_a_push_rejects_what_the_descriptor_does_not_allow(node, keys, named):
    done = node.tutti("push", node.file(workflow("rejected", f"id: a, {keys}")), code=None)
    assert done.returncode != 0
    assert named in done.stderr


@maestro_format()
def test_a_lowercase_type_with_the_map_gets_a_hint(node):
    text = workflow("lowercase", "id: a, type: jar, jar: {path: a.jar}")
    for done in (node.tutti("validate", node.file(text)), node.push(text)):
        assert "type: Jar" in done.stdout + done.stderr
    node.tutti("run", "lowercase", "--detach")
    eventually(lambda: "type: Jar" in node.tutti("why", "lowercase", code=None).stdout)


def test_json_uses_the_exact_name_and_may_use_a_map_of_strings(node):
    settings = {"type": "STRING_MAP", "value": {"path": "a.jar", "java": "/bin/echo"}}
    node.ok(
        "POST",
        "/workflows",
        {
            "properties": {"owner": "ana"},
            "workflow": {
                "id": "json",
                "steps": [{"step": {"id": "a", "type": "Jar", "params": {"jar": settings}}}],
            },
        },
    )
    node.tutti("run", "json")
    assert log(node, "json") == "-jar a.jar"


def test_a_reference_supplies_a_list(node):
    node.run(
        workflow(
            "listed",
            f"id: a, jar: {{{ECHO}, path: a.jar, args: $days}}",
            keys="params: {days: [1, 2]}",
        )
    )
    assert log(node, "listed") == "-jar a.jar 1 2"


def test_a_wrong_evaluated_setting_fails_without_a_retry(node):
    node.run(
        workflow(
            "late",
            f"id: a, jar: {{{ECHO}, path: a.jar, memory: $size}}",
            keys="params: {size: lots}",
        ),
        code=1,
    )
    attempt = node.get("/workflows/late/instances/1/runs/1/steps/a/attempts/latest")
    assert attempt["step_attempt_id"] == 1
    assert "jar.memory" in json.dumps(attempt["timeline"])


def test_settings_merge_with_those_of_a_job_template(node):
    entries = {
        "path": {"type": "STRING", "value": "shared.jar"},
        "java": {"type": "STRING", "value": "/bin/echo"},
    }
    push_template(node, "report", "Jar", {"jar": {"type": "MAP", "value": entries}})
    node.run(workflow("templated", "id: a, type: report, jar: {memory: 1g}"))
    assert log(node, "templated") == "-Xmx1g -jar shared.jar"
    node.run(workflow("templated", "id: a, type: report, jar: {args: [--top, 5]}"))
    assert log(node, "templated") == "-jar shared.jar --top 5"


def test_a_job_template_keeps_the_name_of_a_new_type(start_node):
    node = start_node("--shards", 1)
    push_template(node, "Jar", "Shell", {"script": {"type": "STRING", "value": "true"}})
    node.push(workflow("shadowed", "id: a, type: Jar"))
    assert stored_step(node, "shadowed")["type"] == "Shell"
    node.push(workflow("shadowed", "id: a, jar: {path: a.jar}"))
    assert stored_step(node, "shadowed")["type"] == "Jar"


def test_the_run_role_supplies_only_settings_that_are_data(tmp_path):
    node = LoginNode(tmp_path, "--shards", 1, "--sandbox", "off")
    try:
        author, caller = (
            User(node, "olga", "edit namespace:s."),
            User(node, "bob", "run namespace:s."),
        )
        for name, settings in {
            "s.data": "path: a.jar, args: [$word]",
            "s.program": "path: $word",
        }.items():
            text = workflow(
                name, f"id: a, jar: {{{ECHO}, {settings}}}", keys="params: {word: a}"
            ).replace("  owner: ana\n", "")
            node.tutti("push", node.file(text), token=author.token)
        assert caller.wait(caller.start("s.data", word="b")) == "SUCCEEDED"
        denied = caller.call(
            "POST",
            "/workflows/s.program/versions/active/actions/start",
            MANUAL | {"run_params": texts(word="b")},
        )
        assert denied.status == 403, denied.body
    finally:
        node.stop()


def test_the_reference_page_is_up_to_date():
    page = subprocess.run(
        [ROOT / "tools/dev/step_types_page.py", BIN / "tutti", "--print"],
        capture_output=True,
        text=True,
        check=True,
    )
    assert page.stdout == (ROOT / "docs/reference/step-types.md").read_text(), (
        "run tools/dev/step_types_page.py"
    )
