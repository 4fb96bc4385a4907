"""The `iterations/outputs` route, on a cluster and with step tokens. The rules are in test/scenario/loop_results_test.cpp."""

import json

from login_harness import LoginNode, bearer
from secret_harness import MANUAL, set_secret


def noop(step_id, **params):
    return {"job": {"id": step_id, "type": "noop", "params": params}}


def shell(step_id, script, **keys):
    return {
        "job": {"id": step_id, "type": "shell", "retry": {"errors": 0}, "script": script, **keys}
    }


def foreach(loop_id, values, *jobs, **keys):
    return {
        "foreach": {
            "id": loop_id,
            "loop_params": {f"{loop_id}_i": values},
            "jobs": list(jobs),
            **keys,
        }
    }


def counting(loop_id, limit, *jobs, **keys):
    return {
        "while": {
            "id": loop_id,
            "loop_params": {"n": 0, "label": "start"},
            "condition": f"n < {limit}",
            "dag": "sequential",
            "jobs": [*jobs, noop(f"{loop_id}_next", **{"!n<long>": "n + 1"})],
            **keys,
        }
    }


def workflow(name, *jobs, owner="ana"):
    return "workflow: " + json.dumps(
        {"id": name, "owner": owner, "dag": "sequential", "jobs": list(jobs)}
    )


def route(name, loop, instance=1, run="latest"):
    return f"/workflows/{name}/instances/{instance}/runs/{run}/steps/{loop}/iterations/outputs"


def nested_route(element, loop):
    return route(
        element["workflow_id"], loop, element["workflow_instance_id"], element["workflow_run_id"]
    )


def all_pages(node, path):
    elements, cursor = [], 0
    while True:
        page = node.get(f"{path}&cursor={cursor}")
        elements += page["elements"]
        if not page["page_info"]["has_next_page"]:
            assert len(elements) == page["total_count"]
            return elements
        cursor = page["page_info"]["end_cursor"]


def values_of(elements, step, name):
    return [element["steps"].get(step, {}).get("outputs", {}).get(name) for element in elements]


def params_of(node, name, step):
    params = node.get(f"/workflows/{name}/instances/1/steps/{step}")["params"]
    return {key: param["evaluated_result"] for key, param in params.items()}


def test_bad_queries_are_rejected(cluster):
    cluster[0].run(workflow("queries", foreach("each", [1], noop("a"))))
    for query in ("step=typo", "first=0", "cursor=x", "name=v"):
        assert cluster[0].call("GET", f"{route('queries', 'each')}?{query}").status == 400, query


def test_every_node_pages_through_nested_and_long_loops(cluster):
    inner = foreach("inner", [1, 2], noop("a", **{"!v<long>": "10 * outer_i + inner_i"}))
    long = {
        "foreach": {
            "id": "long",
            "ranges": {"i": {"from": 0, "to": 300}},
            "jobs": [noop("b", **{"!v<long>": "i * i"})],
        }
    }
    reader = noop("z", **{"!last<long>": "params.getFromWhile('count', 'n')"})
    cluster[0].run(
        workflow(
            "spread",
            foreach("outer", [1, 2], inner, counting("repeat", "outer_i")),
            long,
            counting("count", 70),
            reader,
        )
    )
    assert params_of(cluster[1], "spread", "z")["last"] == 70
    for node in cluster:
        assert values_of(
            all_pages(node, route("spread", "long") + "?names=v&first=77"), "b", "v"
        ) == [i * i for i in range(300)]
        outer = node.get(route("spread", "outer"))["elements"]
        assert [element["steps"]["repeat"]["loop_values"]["n"] for element in outer] == [1, 2]
        nested = [all_pages(node, nested_route(element, "inner") + "?names=v") for element in outer]
        assert [values_of(elements, "a", "v") for elements in nested] == [[11, 12], [21, 22]]


def test_a_step_token_reads_only_the_loops_that_its_owner_may_view(tmp_path):
    node = LoginNode(tmp_path, "--shards", 2, "--sandbox", "off")
    try:
        node.ok("POST", "/grants", {"subject": "bob", "role": "edit", "scope": "secret:key"})
        set_secret(node, "key", "hunter2")
        leak = shell(
            "a",
            'echo "{\\"v\\": $inner_i, \\"leak\\": \\"x$KEY\\"}" > "$TUTTI_OUTPUT"',
            secrets={"KEY": {"secret": "key"}},
        )
        place = {
            f"!own_{field}": f"'' + params.getFromInstance('workflow_{field}')"
            for field in ("id", "instance_id", "run_id")
        }
        hold = {"job": {"id": "hold", "type": "worker", "sub_type": "hold", "params": place}}
        steps = (
            foreach("before", [1], noop("b")),
            foreach("outer", [1], foreach("inner", [1, 2], leak), hold, dag="sequential"),
        )
        node.push(workflow("own", *steps, owner="bob"))
        node.push(workflow("foreign", *steps))
        node.ok(
            "POST",
            "/workflows/own/properties",
            {"properties": {"run_strategy": {"rule": "PARALLEL", "workflow_concurrency": 2}}},
        )
        jobs = []
        for worker, workflow_id in (("first", "own"), ("second", "own"), ("third", "foreign")):
            node.ok("POST", f"/workflows/{workflow_id}/versions/active/actions/start", MANUAL)
            jobs += node.ok(
                "POST",
                "/workers/hold/poll",
                {"worker": worker, "wait_ms": 60000, "lease_ms": 600000},
            )["jobs"]
        token = bearer(jobs[0]["secrets"]["TUTTI_TOKEN"])
        own, other, foreign = (
            route(
                job["params"]["own_id"],
                "inner",
                job["params"]["own_instance_id"],
                job["params"]["own_run_id"],
            )
            for job in jobs
        )
        elements = node.call("GET", own, headers=token).json["elements"]
        assert [element["steps"]["a"] for element in elements] == [
            {"status": "SUCCEEDED", "outputs": {"v": i, "leak": "x***"}, "masked": ["leak"]}
            for i in (1, 2)
        ]
        statuses = [
            node.call("GET", path, headers=token).status
            for path in (
                route("own", "before"),
                route("own", "before", 2),
                other,
                route("foreign", "before"),
                foreign,
            )
        ]
        assert statuses == [200, 200, 200, 403, 403]
        running = node.call("GET", route("own", "outer"), headers=token).json["elements"]
        assert [(element["status"], element["steps"]) for element in running] == [
            ("IN_PROGRESS", {})
        ]
    finally:
        node.stop()
