"""The settings of process steps in pods. test/kubernetes runs such steps."""

import json
import subprocess

import pytest
from files_harness import Run, push
from harness import BIN, PATIENCE, free_address
from isolation_harness import job
from pod_harness import pod_job
from yaml_format import maestro_format

LISTEN = free_address()


@pytest.mark.parametrize(
    "keys",
    [
        {"type": "shell", "script": "true", "kubernetes": {"image": "trainer", "executor": True}},
        {"python": {"function": "os:getpid"}},
        {"dbt": {"project": "/p"}},
    ],
)
def test_a_step_with_an_image_never_runs_on_the_node(node, keys):
    reason = Run(
        node, {"job": {"id": "a", "kubernetes": {"image": "trainer", "gpu": "1"}} | keys}
    ).failure()[1]
    assert "kubernetes-executor-image" in reason


@maestro_format()
def test_only_the_strict_format_requires_a_pod_for_a_shell_step(node):
    run = Run(
        node,
        job(
            'echo "$$kubernetes"',
            kubernetes={"image": "web:3", "app.kubernetes.io/name": "web", "args": "-v"},
            job_memory_mb=1,
        ),
    )
    assert json.loads(run.succeeded().log()) == {
        "image": "web:3",
        "app.kubernetes.io/name": "web",
        "args": "-v",
    }
    assert "kubernetes.image is ignored" in run.timeline()
    text = "tutti: 1\nworkflow: {id: required, owner: ana, jobs: [job: {id: a, type: shell, command: 'true', kubernetes: {image: web}}]}"
    assert "needs a pod" in node.push(text).stderr
    node.tutti("run", "required", code=None)
    assert node.get("/workflows/required/instances/1")["status"] == "FAILED"


@pytest.mark.parametrize(
    ("pod", "keys", "named"),
    [
        ({"command": ["work"]}, {}, "kubernetes.command does not apply"),
        ({"env": {"KEY": {"a": "b"}}}, {}, "kubernetes.env.KEY.a: unknown key"),
        ({}, {"container": {"image": "other"}}, "container does not apply to a pod"),
        ({}, {"job_memory_mb": 100}, "job_memory_mb does not apply to a pod"),
        ({}, {"node_labels": ["gpu"]}, "node_labels does not apply to a pod"),
    ],
)
def test_a_push_rejects_what_a_pod_would_ignore(node, pod, keys, named):
    response = push(node, "wrong", [pod_job("true", pod=pod | {"executor": True}, **keys)])
    assert (response.status, named in response.body.decode()) == (400, True), response.body


@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("jobs: [job: {id: a, type: shell, command: x, kubernetes: {gpu: 1}}]", "it has no image"),
        (
            "jobs: [job: {id: a, type: shell, command: x, kubernetes: {image: i, memroy: 1Gi}}]",
            "memroy",
        ),
        (
            "jobs: [job: {id: a, type: shell, command: x, kubernetes: {image: i}}]",
            "kubernetes.image is ignored",
        ),
        (
            "jobs: [job: {id: a, type: noop}], on_failure: {job: {type: shell, command: x, kubernetes: {image: i}}}",
            "kubernetes-executor-image",
        ),
    ],
)
@maestro_format()
def test_a_push_warns(node, text, named):
    assert named in node.push(f"workflow: {{id: warned, owner: ana, {text}}}").stderr


@pytest.mark.parametrize(
    "pod", ["{memory: 1Gi}", "{pod: {spec: {tolerations: [{key: gpu, operator: Exists}]}}}"]
)
def test_a_job_adds_to_the_pod_of_its_template(node, pod):
    params = "{command: {type: STRING, value: work}, kubernetes: {type: MAP, value: {image: {type: STRING, value: trainer}}}}"
    node.tutti(
        "template",
        "push",
        node.file(
            f"owner: ana\nstatus: stable\nsupport: ana\ndefinition: {{job_type: train, step_type: Shell, params: {params}}}",
            "train.yaml",
        ),
    )
    node.push(
        f"tutti: 1\nworkflow: {{id: templated, owner: ana, jobs: [job: {{id: a, type: train, kubernetes: {pod}}}]}}"
    )


def test_the_command_line_reads_a_definition_with_a_pod_affinity(node):
    term = {
        "weight": 1,
        "podAffinityTerm": {
            "labelSelector": {
                "matchExpressions": [{"key": "app", "operator": "In", "values": ["trainer"]}]
            }
        },
    }
    pod = {
        "pod": {
            "spec": {
                "affinity": {
                    "podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [term]}
                }
            }
        }
    }
    loop = {
        "foreach": {"id": "each", "loop_params": {"n": [1]}, "jobs": [pod_job("true", pod=pod)]}
    }
    push(node, "spread", [loop]).require_success()
    assert "spread" in node.tutti("workflow", "show", "spread", "-o", "text").stdout


def test_the_strict_format_requires_the_image(node):
    text = "tutti: 1\nworkflow: {id: strict, owner: ana, jobs: [job: {id: a, type: shell, command: x, kubernetes: {gpu: 1}}]}"
    assert "a pod needs an image" in node.tutti("push", node.file(text), code=None).stderr


@pytest.mark.parametrize(
    ("options", "named"),
    [
        ([], "kubernetes-executor-join"),
        (["--step-variables", "TUTTI_TOKEN"], "step-variables has 'TUTTI_TOKEN'"),
        (["--kubernetes-executor-join", "127.0.0.1"], "expected HOST:PORT"),
        (["--kubernetes-executor-join", LISTEN], "requires executor-listen"),
        (
            ["--kubernetes-executor-join", LISTEN, "--executor-listen", LISTEN],
            "not connected to Kubernetes",
        ),
    ],
)
def test_a_node_rejects_incomplete_options(tmp_path, options, named):
    done = subprocess.run(
        [
            BIN / "tuttid",
            "--data",
            tmp_path / "data",
            "--http",
            "127.0.0.1:0",
            "--kubernetes-api",
            "none",
            "--kubernetes-executor-image",
            "tutti",
            *options,
        ],
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )
    assert (done.returncode != 0, named in done.stderr) == (True, True), done.stderr
