"""Failures as users meet them: hooks, loops that go on, mistakes, and restarts after a repair."""

import json

import pytest
from harness import eventually
from yaml_format import maestro_format


def workflow(name, keys):
    return f"workflow:\n  id: {name}\n  owner: ana\n  dag: sequential\n{keys}"


def one_job(name, keys):
    return workflow(name, f"  jobs:\n    - job: {{id: a, type: shell, {keys}}}\n")


def ended(node, name, run=1):
    def probe():
        progress = node.get(f"/workflows/{name}/instances/1/runs/{run}/progress")
        return "end_time" in progress and progress

    return eventually(probe)


def printed(node, name, step):
    return node.tutti("logs", name, 1, step).stdout.strip()


@maestro_format()
def test_in_maestros_format_on_failure_can_quote_the_cause_in_json_and_in_a_shell(node):
    node.run(
        workflow(
            "hooked",
            r"""
  on_failure:
    job:
      type: shell
      script: |
        echo '{"step": "${failed_step}", "why": "${failure_message}"}'
        exit 3
  jobs:
    - job:
        id: a
        type: noop
        "!x<long>": |
          "it's \\ `id` $(id)".length()
          / 0
""",
        ),
        code=1,
    )
    said = json.loads(printed(node, "hooked", "on_failure"))
    assert said["step"] == "a"
    assert "(id)" in said["why"]
    steps = ended(node, "hooked")["steps"]
    assert [(x["status"], x["attempt"]) for x in steps] == [
        ("INTERNALLY_FAILED", 1),
        ("FATALLY_FAILED", 1),
    ]


def test_ignored_failures_are_counted_and_named_as_failures(node):
    node.run(
        workflow(
            "lenient",
            """
  jobs:
    - foreach:
        id: days
        loop_params: {day: [1, 2, 3]}
        jobs:
          - job: {id: a, type: shell, script: test $day != 2, retry: {errors: 0}, failure_mode: IGNORE_FAILURE}
""",
        )
    )
    assert ended(node, "lenient")["steps"][0]["foreach"]["counts"] == {"FAILED": 1, "SUCCEEDED": 2}
    assert "with IGNORE_FAILURE: 2" in node.tutti("why", "lenient", 1).stdout


def test_a_restart_names_the_newer_version_and_takes_it_when_asked(node):
    text = workflow(
        "typo",
        """
  params: {python: "3.9"}
  jobs:
    - job: {id: train, type: shell, script: echo $step_instance_uuid}
    - job: {id: report, type: shell, script: ehco $python, retry: {errors: 0}}
""",
    )
    node.run(text, code=1)
    trained = printed(node, "typo", "train")
    node.push(text.replace("ehco", "echo"))
    assert "runs version 1; version 2 is newer" in node.tutti("restart", "typo", 1).stderr
    assert ended(node, "typo", 2)["status"] == "FAILED"
    assert (
        "version_not_found"
        in node.tutti("restart", "typo", 1, "--version", 9, "-o", "json", code=None).stderr
    )
    node.tutti("restart", "typo", 1, "--version", "latest", "-p", "python=3.10", "--keep", "train")
    assert ended(node, "typo", 3)["status"] == "SUCCEEDED"
    assert printed(node, "typo", "report") == "3.10"
    assert printed(node, "typo", "train") == trained


@pytest.mark.parametrize(
    ("name", "keys", "cause"),
    [
        ("interpreter", "script: x, interpreter: /no/python", "No such file"),
        ("relative", "script: x, working_dir: here", "must be absolute"),
        ("missing", "script: x, working_dir: /no/folder", "working directory"),
        ("nan", """script: 'echo ''{"loss": NaN}'' > $TUTTI_OUTPUT'""", "NaN"),
        ("objects", """script: 'echo ''{"rows": [{"a": 1}]}'' > $TUTTI_OUTPUT'""", "JSON string"),
        (
            "branch",
            "script: x, params: {path: '${path@delta}'}",
            "params.getFromStep('delta', 'path')",
        ),
    ],
)
def test_a_mistake_that_cannot_heal_fails_in_the_first_attempt(node, name, keys, cause):
    node.run(one_job(name, keys), "-d")
    step = ended(node, name)["steps"][0]
    assert step["attempt"] == 1
    assert cause in step["message"]


def test_env_takes_numbers_and_booleans(node):
    node.run(
        one_job(
            "ports", "script: echo $PORT $DEBUG $HOST, env: {PORT: 8080, DEBUG: true, HOST: db}"
        )
    )
    assert printed(node, "ports", "a") == "8080 true db"


def test_a_blank_in_a_url_is_named_and_can_be_encoded(start_node):
    node = start_node("--http-step-hosts", "127.0.0.1")
    node.run(
        workflow(
            "url",
            f"""
  jobs:
    - job: {{id: a, type: shell, params: {{"!q": "Util.urlEncode('é b&c')"}}, script: echo $q}}
    - job: {{id: b, type: http, http: {{url: "{node.url}/?q=a b"}}}}
""",
        ),
        code=1,
    )
    assert printed(node, "url", "a") == "%C3%A9%20b%26c"
    assert "is a space" in ended(node, "url")["steps"][1]["message"]


@pytest.mark.parametrize(
    ("step", "cause"),
    [
        (
            {
                "step": {
                    "id": "h",
                    "type": "NoOp",
                    "runs_on": "FAILURE",
                    "transition": {"successors": {"a": "true"}},
                }
            },
            "no transition",
        ),
        (
            {
                "foreach": {
                    "id": "f",
                    "max_failures": "120%",
                    "steps": [],
                    "params": {"loop_params": {"type": "MAP", "value": {}}},
                }
            },
            "a share such as 10%",
        ),
    ],
)
def test_a_push_refuses_unusable_failure_rules(node, step, cause):
    steps = [{"step": {"id": "a", "type": "NoOp"}}, step]
    answer = node.call(
        "POST",
        "/workflows",
        {"properties": {"owner": "ana"}, "workflow": {"id": "no", "steps": steps}},
    )
    assert answer.status == 400
    assert cause in answer.body.decode()


@pytest.mark.parametrize("name", ["direct", "queued"])
def test_on_failure_hears_of_params_that_cannot_be_evaluated(node, name):
    text = workflow(
        name,
        """
  params:
    parts: 1
    "!share<long>": 1 / parts
    channel: ops
  on_failure:
    job: {type: shell, script: 'echo "$channel ${run_message}"'}
  jobs:
    - job: {id: a, type: shell, script: echo $share}
""",
    )
    node.push(text)
    if name == "queued":
        node.tutti("workflow", "pause", name)
    node.ok(
        "POST",
        f"/workflows/{name}/versions/latest/actions/start",
        {
            "initiator": {"type": "MANUAL"},
            "persist_failed_run": True,
            "run_params": {"parts": {"type": "LONG", "value": 0}},
        },
    )
    if name == "queued":
        node.tutti("workflow", "resume", name)
    progress = ended(node, name)
    assert progress["status"] == "FAILED"
    assert [x["status"] for x in progress["steps"]] == ["NOT_CREATED", "SUCCEEDED"]
    said = printed(node, name, "on_failure")
    assert said.startswith(f"ops {name}/1 FAILED: ")
    assert "[1 / parts]" in said
    node.push(text.replace("1 / parts", "3 + parts"))
    node.tutti("restart", name, 1, "--version", "latest")
    assert ended(node, name, 2)["status"] == "SUCCEEDED"
    assert printed(node, name, "a") == "3"


def test_a_step_that_a_version_adds_is_a_gap_in_kept_iterations(node):
    text = workflow(
        "grown",
        """
  jobs:
    - foreach:
        id: f
        loop_params: {d: [1, 2, 3]}
        jobs:
          - job: {id: old, type: noop, params: {"!x<long>": 6 / (d - 3)}}
    - job:
        id: z
        type: shell
        params: {"!v<array<long>>": "params.getFromForeach('f', 'old', 'x')"}
        script: echo "$v"
""",
    )
    node.run(text, code=1)
    node.push(text.replace("old", "added").replace("d - 3", "d"))
    node.tutti("restart", "grown", 1, "--version", "latest", "--keep", "f")
    ended(node, "grown", 2)
    assert printed(node, "grown", "z") == "[2]"
