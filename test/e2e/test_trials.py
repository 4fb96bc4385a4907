"""`tutti run --trial` and `--only`, `tutti push DIR` and `tutti validate --strict`."""

import json

import pytest
from harness import BIN, eventually
from login_harness import LoginNode
from role_harness import User, definition
from yaml_format import in_default_format, maestro_format

ORDERS = """
workflow:
  id: orders
  owner: ana
  schedule: "0 0 1 1 *"
  run_strategy: LAST_ONLY
  params: {table: orders}
  on_success: {job: {id: hook, type: shell, script: echo hook}}
  dag: sequential
  jobs:
    - job:
        id: extract
        type: shell
        script: |
          mkdir data && echo "run $workflow_instance_id" > data/rows.csv && echo key > data/.env
          echo '{"rows": 7, "price": "$5"}' > "$TUTTI_OUTPUT"
        output_files: [data]
    - foreach:
        id: each
        ranges: {i: {to: 2}}
        jobs: [job: {id: square, type: noop, params: {"!n<long>": i * i}}]
    - job:
        id: load
        type: shell
        input_files: {in: extract/data}
        params:
          "!squares<array<long>>": params.getFromForeach('each', 'square', 'n')
        script: echo VERSION $table $RUN_DATE $extract__rows "$extract__price" "$squares" $(cat in/rows.csv in/.env)
        announce: {orders/loaded: {text: VERSION}}
    - job: {id: publish, type: shell, script: echo published}
"""
TRIAL = "orders.trial-ana"


@pytest.fixture(scope="module")
def orders(node):
    node.deploy_and_run(
        ORDERS.replace("VERSION", "old"), "-p", "table=returns", "-p", "RUN_TS=1767268800000"
    )
    return node.file(
        ORDERS.replace("VERSION", "new").replace("LAST_ONLY", "PARALLEL"), "edited.yaml"
    )


def run_trial(node, *words):
    """Returns the instance of the trial, and checks that it has left the workflow and its signal alone."""
    before = node.get("/workflows/orders/versions/latest")
    result = json.loads(node.tutti("run", *words).stdout)
    assert result["workflow_id"] == TRIAL
    after = node.get("/workflows/orders/versions/latest")
    assert [after[key] for key in ("metadata", "properties_snapshot", "is_active")] == [
        before["metadata"],
        before["properties_snapshot"],
        True,
    ]
    assert node.get(f"/workflows/{TRIAL}/versions/latest")["properties_snapshot"][
        "time_trigger_disabled"
    ]
    instance = result["workflow_instance_id"]
    load = eventually(lambda: node.get(f"/workflows/{TRIAL}/instances/{instance}/steps/load"))
    assert not load["signal_outputs"] and "No signals are sent" in json.dumps(load["timeline"])
    return instance


def step_ids(node, instance):
    return {step["step_id"] for step in node.get(f"/workflows/{TRIAL}/instances/{instance}/steps")}


def test_a_trial_runs_all_steps_but_no_hooks(node, orders):
    assert step_ids(node, run_trial(node, orders, "--trial")) == {
        "extract",
        "each",
        "load",
        "publish",
    }


def test_one_step_runs_with_the_params_outputs_and_files_of_an_earlier_run(node, orders):
    instance = run_trial(node, orders, "--only", "load", "--from", "1")
    assert step_ids(node, instance) == {"extract", "each", "load"}
    output = eventually(lambda: node.tutti("logs", TRIAL, instance, "load").stdout)
    assert output == "new returns 20260101 7 $5 [0,1] run 1 key\n"


def test_params_of_the_command_line_override_those_of_the_earlier_run(node, orders):
    instance = run_trial(node, orders, "--only", "load", "--from", "latest", "-p", "table=other")
    assert eventually(lambda: node.tutti("logs", TRIAL, instance, "load").stdout).startswith(
        "new other 20260101 "
    )


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["--only", "load"], "must be specified together"),
        (["--only", "square", "--from", "1"], "no top-level step [square]"),
        (["--only", "load", "--from", "99"], "99"),
        (["--trial", "--version", "1"], "cannot be combined with --version"),
    ],
)
def test_a_trial_that_cannot_run_is_rejected(node, orders, words, message):
    done = node.tutti("run", orders, *words, code=None)
    assert done.returncode > 1 and message in done.stderr


def test_an_output_that_the_earlier_run_lacks_is_named(node, orders):
    edited = node.file(
        orders.read_text().replace("extract__rows", "extract__lines"), "lacking.yaml"
    )
    assert (
        "step [extract] has no output [lines] in run 1"
        in node.tutti("run", edited, "--only", "load", "--from", "1", code=None).stderr
    )


def test_the_subworkflows_of_a_trial_send_no_signals(node):
    node.push(
        "workflow: {id: sender, owner: ana, jobs: [job: {id: send, type: noop, announce: {child/done: {n: 1}}}]}"
    )
    node.run("workflow: {id: caller, owner: ana, jobs: [subworkflow: {id: sender}]}", "--trial")
    assert "No signals are sent" in json.dumps(
        eventually(lambda: node.get("/workflows/sender.trial-ana/instances/1/steps/send"))[
            "timeline"
        ]
    )
    assert node.call("GET", "/workflows/sender/instances/1").status == 404


def test_what_a_step_of_a_trial_sends_and_starts_is_a_trial(node):
    node.push(noop("started"))
    script = f"{BIN}/tutti signal send from/trial -p n=1 && {BIN}/tutti run started"
    node.run(
        f"workflow: {{id: starter, jobs: [job: {{id: a, type: shell, script: '{script}', retry: {{errors: 0}}}}]}}",
        "--trial",
    )
    assert node.get("/signals?name=from/trial&first=5")["elements"] == []
    assert node.get("/workflows/started.trial-ana/instances/1")["status"] == "SUCCEEDED"
    assert node.call("GET", "/workflows/started/instances/1").status == 404


def test_a_trial_and_its_subworkflow_find_their_bundles(node, tmp_path):
    (tmp_path / "code").mkdir()
    job = "job: {id: a, type: shell, bundle: ./code, script: cat name.txt, retry: {errors: 0}}"
    for name, more, command in (
        ("shipped", "", ["push"]),
        ("shipping", ", subworkflow: {id: shipped}", ["run", "--trial"]),
    ):
        (tmp_path / "code/name.txt").write_text(name)
        (tmp_path / "w.yaml").write_text(
            f"tutti: 2\nworkflow: {{id: {name}, owner: ana, jobs: [{job}{more}]}}"
        )
        node.tutti(*command, tmp_path / "w.yaml")
    for name in ("shipped", "shipping"):
        assert (
            eventually(
                lambda name=name: node.tutti("logs", f"{name}.trial-ana", 1, "a").stdout
            ).strip()
            == name
        )


def test_a_trial_belongs_to_the_user_who_is_logged_in(tmp_path):
    node = LoginNode(tmp_path, "--shards", 2, "--sandbox", "off")
    try:
        ana, carl = (User(node, name, "edit namespace:sales.") for name in ("ana", "carl"))
        bob = User(node, "bob", "run connection:dwh")
        job = "job: {id: a, type: shell, script: 'env -u TUTTI_TRIAL tutti signal send sales.done -p n=1', retry: {errors: 0}}"
        loop = f"foreach: {{id: each, ranges: {{i: {{to: 1}}}}, jobs: [{job.replace('id: a', 'id: b')}]}}"
        file = node.file(f"workflow: {{id: sales.daily, owner: carl, jobs: [{job}, {loop}]}}")
        assert (
            json.loads(node.tutti("run", file, "--trial", token=ana.token).stdout)["workflow_id"]
            == "sales.daily.trial-ana"
        )
        assert ana.get("/signals?name=sales.done&first=5")["elements"] == []
        trial = "/workflows/sales.daily.trial-ana"
        assert carl.get(f"{trial}/versions/latest")["properties_snapshot"]["owner"] == "ana"
        assert carl.call("POST", f"{trial}/instances/1/actions/restart", {}).status == 403
        assert carl.call("POST", "/workflows", definition("sales.daily.trial-ana")).status == 403
        assert (
            "dwh"
            in json.loads(node.tutti("connection", "test", "dwh", token=bob.token, code=1).stdout)[
                "message"
            ]
        )
        assert bob.call("POST", "/workflows", definition("connection-test.trial-bob")).status == 403
        ana.ok("DELETE", trial)
    finally:
        node.stop()


def test_the_scripts_of_a_trial_get_values_as_variables(node):
    file = node.file("""
workflow:
  id: strict
  params: {table: orders}
  dag: sequential
  jobs:
    - job: {id: count, type: shell, script: 'echo "{\\"rows\\": 7}" > "$TUTTI_OUTPUT"'}
    - job: {id: show, type: shell, retry: {errors: 0}, script: 'own=x; echo "$table $count__rows ${own}"'}
""")
    node.tutti("run", file, "--trial")
    node.tutti("run", file)
    node.tutti("run", file, "--only", "show", "--from", 1, "-p", "table=$a")
    for instance, output in [(1, "orders 7 x\n"), (2, "$a 7 x\n")]:
        assert (
            eventually(
                lambda instance=instance: (
                    node.tutti("logs", "strict.trial-ana", instance, "show").stdout
                )
            )
            == output
        )


def test_a_script_can_push_a_trial_itself(node):
    job = {"step": {"id": "a", "type": "NoOp"}}
    for name in ("own.trial-ana", "own-name"):
        node.ok(
            "POST",
            "/workflows",
            {
                "properties": {"owner": "ana"},
                "workflow": {"id": name, "trial": True, "steps": [job]},
            },
        )
        node.tutti("run", name)
        assert node.get(f"/workflows/{name}/versions/latest")["workflow"]["trial"]
    assert (
        json.loads(node.tutti("run", node.file(noop("own")), "--trial").stdout)[
            "workflow_instance_id"
        ]
        == 2
    )


def noop(workflow_id, keys=""):
    return in_default_format(
        f"workflow: {{id: {workflow_id}, owner: ana, {keys} jobs: [job: {{id: a, type: noop}}]}}\n"
    )


def test_a_directory_is_pushed_whole_or_not_at_all(node, tmp_path):
    (tmp_path / "team").mkdir()
    (tmp_path / "a.yaml").write_text(noop("dir-a"))
    second = tmp_path / "team/b.yaml"
    for text, message in (
        (noop("dir-b", "timeout: -5s,"), "b.yaml:1:"),
        (noop("dir-a"), "also has the workflow id"),
    ):
        second.write_text(text)
        assert message in node.tutti("push", tmp_path, code=4).stderr
        assert node.call("GET", "/workflows/dir-a/versions/latest").status == 404
    second.write_text(noop("dir-b"))
    node.tutti("push", tmp_path)
    second.write_text(noop("dir-b", "name: changed,"))
    pushed = json.loads(node.tutti("push", tmp_path).stdout)
    assert [(x["workflow_id"], x["workflow_version_id"], x["unchanged"]) for x in pushed] == [
        ("dir-a", 1, True),
        ("dir-b", 2, False),
    ]


@maestro_format()
def test_strict_validation_fails_on_a_warning(node):
    file = node.file(noop("misspelled", "timout: 5,"))
    assert "warning" in node.tutti("validate", file).stderr
    assert (
        'error: unknown key is treated as a param; did you mean "timeout"'
        in node.tutti("validate", "--strict", file, code=4).stderr
    )


def test_a_trial_notifies_nobody_of_an_approval_in_a_loop(node):
    node.tutti(
        "run",
        "--trial",
        "--detach",
        node.file("""
workflow:
  id: rollout
  owner: ana
  jobs:
    - foreach:
        id: each
        ranges: {i: {to: 1}}
        jobs: [job: {id: ship, approval: {prompt: Ship, notify: {job: {type: noop}}}}]
"""),
    )
    (loop,) = node.get("/workflows/rollout.trial-ana/versions/latest")["workflow"]["steps"]
    assert [inner["step"]["id"] for inner in loop["foreach"]["steps"]] == ["ship"]
