"""Output lists that exceed the limit of outputs. Their items are long, so that few iterations run."""

import json
import signal

import pytest
from harness import ROOT, eventually
from login_harness import LoginNode
from python_harness import bundle
from secret_harness import MANUAL, set_secret

ITEMS = [f'{n} "é$],' + "x" * 4000 for n in range(300)]
NOOP = {"job": {"id": "use", "type": "noop"}}


def produce(node, outputs, **keys):
    path = node.file(
        outputs if isinstance(outputs, str) else json.dumps(outputs, indent=1), "outputs.json"
    )
    return {
        "job": {
            "id": "list",
            "type": "shell",
            "retry": {"errors": 0},
            "script": f'cp {path} "$TUTTI_OUTPUT"',
            **keys,
        }
    }


def loop(body=NOOP, name="each", lists=None, **keys):
    return {
        "foreach": {
            "id": name,
            "loop_params": lists or {"item": "${items@list}"},
            "jobs": [body],
            **keys,
        }
    }


def workflow(name, *jobs):
    return "tutti: 2\nworkflow: " + json.dumps(
        {"id": name, "owner": "ana", "dag": "sequential", "jobs": jobs}
    )


def steps(name, instance=1):
    return f"/workflows/{name}/instances/{instance}/runs/latest/steps"


def seen(node, name, instance=1):
    page = node.get(f"{steps(name, instance)}/each/iterations/outputs?first=1000&names=seen")
    return [element["steps"]["use"]["outputs"]["seen"] for element in page["elements"]]


def echo(**params):
    return {"job": NOOP["job"] | {"params": {"seen": "${item}", **params}}}


def test_views_and_restarts(node):
    source = produce(node, {"count": 3, "items": [*ITEMS, "last"]})
    node.run(
        workflow("long", source, loop(echo(**{"!share<long>": "1 / (300 - loop_index)"}))), code=1
    )
    each = f"{steps('long')}/each"
    assert [
        (found["iteration"], found["status"])
        for found in node.get(f"{each}/iterations?where=item=last")["elements"]
    ] == [(301, "FAILED")]
    assert node.get(f"{each}/iterations/status")["loop_params"][0]["values"][1].startswith("7 ")
    assert "item=last" in node.tutti("run", "errors", "long", 1, "-o", "text", code=None).stdout
    plan = node.ok(
        "POST",
        "/workflows/long/instances/1/actions/restart?dry_run=true",
        {"restart_policy": "RESTART_FROM_INCOMPLETE"},
    )
    assert plan["run"]["steps"][1]["iterations"]["run_count"] == 1
    node.push(workflow("long", source, loop(echo())))
    node.tutti("restart", "long", 1, "each", "--failed", "--version", "latest")
    node.tutti("run", "watch", "long", 1)
    assert seen(node, "long") == [*ITEMS, "last"]


def test_an_inner_loop_reads_a_cached_list(node):
    node.run(
        workflow(
            "nested",
            produce(node, {"items": ITEMS}, cache="1h"),
            loop(loop(echo()), "outer", {"n": [1]}),
        )
    )
    (node.folder / "outputs.json").unlink()
    node.tutti("run", "nested")
    assert (
        seen(node, node.get(f"{steps('nested', 2)}/outer/iterations")["elements"][0]["workflow_id"])
        == ITEMS
    )


@pytest.mark.parametrize(
    ("outputs", "cause"),
    [
        ({"items": [*ITEMS, None]}, "[items][300] is not a string"),
        (json.dumps({"items": ITEMS})[:-2] + ",]}", "[items][300] is not JSON"),
        ({"text": "".join(ITEMS)}, "only lists"),
        ({"items": [*ITEMS, "hunter2"]}, "contains the secret"),
        ({"items": ITEMS}, "Only a foreach loop or a Python step"),
    ],
    ids=["null", "comma", "string", "secret", "script"],
)
def test_errors_name_their_cause(node, outputs, cause):
    set_secret(node, "key", "hunter2")
    reader = {"job": {"id": "read", "type": "shell", "script": 'echo "$list__items"'}}
    done = node.run(
        workflow("invalid", produce(node, outputs, env={"KEY": {"secret": "key"}}), reader),
        "-o",
        "text",
        code=1,
    )
    assert cause in " ".join(done.stdout.split())


def test_an_expression_builds_more_items_than_maestro_allows(node):
    items = "String[] x = new String[26000]; for (i = 0; i < 26000; i += 1) x[i] = 'a string of thirty characters ' + i; return x;"
    node.run(
        workflow("built", loop(lists={"!item<array<string>>": items, "none<array<long>>": []}))
    )


def test_python_functions_return_and_read_long_lists(node, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "sdk/python/src"))
    node.file(
        """
import tutti

@tutti.step
def make() -> list[str]:
    return [f"{n}$" + "é" * 100_000 for n in range(8)]

@tutti.step
def first(item: str) -> str:
    return item[:3]

@tutti.step
def compare(items: list[str], starts: list[str]) -> None:
    assert [item[:3] for item in items] == starts == [f"{n}$é" for n in range(8)]

@tutti.workflow
def traced() -> None:
    if items := make():
        compare(items, [first(item) for item in tutti.each(items)])
""",
        "long_flow.py",
    )
    node.tutti("run", "long_flow.py")


@pytest.mark.parametrize(("result", "output"), [("items", "value"), ("{'items': items}", "items")])
def test_yaml_loops_over_the_stored_result_of_a_function(node, result, output):
    files = {
        "lists.py": f"items = [str(n) * 9000 for n in range(3)]\ndef make(): return {result}\ndef check(got): assert got == items"
    }
    call, reference = (
        {"type": "Python", "bundle": bundle(node, files), "retry": {"errors": 0}},
        f"${{{output}@list}}",
    )
    node.run(
        workflow(
            output,
            {"job": call | {"id": "list", "python": {"function": "lists:make"}}},
            loop(echo(), lists={"item": reference}),
            {
                "job": call
                | {"id": "check", "python": {"function": "lists:check", "args": {"got": reference}}}
            },
        )
    )
    assert seen(node, output) == [str(n) * 9000 for n in range(3)]


def test_a_long_entry_of_a_result_does_not_replace_a_scalar_param(node):
    code = bundle(node, {"rows.py": "def make(): return {'rows': ['x' * 9000] * 3}"})
    node.run(
        workflow(
            "rows",
            {
                "job": {
                    "id": "list",
                    "type": "Python",
                    "bundle": code,
                    "python": {"function": "rows:make"},
                    "params": {"rows": 3},
                }
            },
        )
    )


@pytest.mark.nightly
def test_a_loop_continues_after_a_failover_without_a_blob_store(start_cluster):
    cluster = start_cluster()
    items = [item * 4 for item in ITEMS]
    cluster[0].push(
        workflow("moved", produce(cluster[0], {"items": items}), loop(echo(), concurrency=2))
    )
    cluster[0].tutti("run", "moved", "-d")
    eventually(lambda: cluster[1].get(f"{steps('moved')}/each/iterations?first=1")["total_count"])
    cluster[0].stop(signal.SIGKILL)
    eventually(
        lambda: cluster[1].get("/workflows/moved/instances/1/runs/1")["status"] == "SUCCEEDED"
    )
    page = cluster[2].get(f"{steps('moved')}/each/iterations/outputs?cursor=299&names=seen")
    assert page["elements"][0]["steps"]["use"]["outputs"] == {"seen": items[-1]}


def test_a_reference_gives_no_access_to_the_list_of_another_workflow(tmp_path):
    def finish(name, *jobs):
        node.push(workflow(name, *jobs))
        node.ok("POST", f"/workflows/{name}/versions/active/actions/start", MANUAL)
        node.tutti("run", "watch", name, 1, code=None)
        return node.get(f"/workflows/{name}/instances/1/runs/1/steps/each/attempts/latest")

    node = LoginNode(tmp_path, "--shards", 2, "--sandbox", "off")
    try:
        own = finish("own", produce(node, {"items": ITEMS}), loop())
        assert own["runtime_state"]["status"] == "SUCCEEDED"
        reference = own["params"]["loop_params"]["evaluated_result"]["item"]
        other = finish(
            "other", {"job": {"id": "list", "type": "noop", "params": {"items": reference}}}, loop()
        )
        assert "cannot read the values of instance 1" in json.dumps(other["timeline"])
    finally:
        node.stop()
