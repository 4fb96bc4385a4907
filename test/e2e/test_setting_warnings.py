"""A push warns about a setting that another setting overrides."""

import json

import pytest

NOOP = {"job": {"id": "a", "type": "noop"}}


def approval(wait, **keys):
    return {
        "job": {"id": "gate", "approval": {"prompt": "Ship?"} | ({"timeout": wait} if wait else {})}
        | keys
    }


def loop(job=NOOP, **keys):
    return {"foreach": {"id": "each", "loop_params": {"i": [1]}, "jobs": [job]} | keys}


@pytest.mark.parametrize(
    ("keys", "warning"),
    [
        ({"jobs": [approval("30d")]}, "because the run times out after 10d"),
        ({"jobs": [approval(None, timeout="30d")]}, "because the run times out after 10d"),
        ({"jobs": [approval("2h", timeout="1h")]}, "because [gate] times out after 1h"),
        ({"jobs": [loop(approval("2h"), timeout="1h")]}, "because [each] times out after 1h"),
        ({"jobs": [approval("30d")], "timeout": "31d", "defaults": {"timeout": "1s"}}, None),
        ({"jobs": [loop(concurrency=21)]}, "at most 20 iterations"),
        ({"jobs": [loop(concurrency=50)], "step_concurrency": 50}, None),
        (
            {
                "jobs": [loop(concurrency=50)],
                "step_concurrency": 50,
                "instance_step_concurrency": 5,
            },
            "instance_step_concurrency is 5",
        ),
    ],
)
def test_a_push_warns_about_an_overridden_setting(node, keys, warning):
    assert_warning(node, keys, warning)


def assert_warning(node, keys, warning):
    printed = node.push("workflow: " + json.dumps({"id": "warned", "owner": "ana"} | keys)).stderr
    found = [
        line for line in printed.splitlines() if "warning" in line and "this push drops" not in line
    ]
    assert [warning in line for line in found] == ([True] if warning else []), printed


def test_a_json_push_names_the_default_cap_of_a_loop(node):
    steps = [
        {
            "foreach": {
                "id": "each",
                "concurrency": 100,
                "steps": [{"step": {"id": "a", "type": "NoOp"}}],
                "params": {
                    "loop_params": {
                        "type": "MAP",
                        "value": {"i": {"type": "LONG_ARRAY", "value": [1]}},
                    }
                },
            }
        }
    ]
    pushed = node.ok(
        "POST",
        "/workflows",
        {"properties": {"owner": "ana"}, "workflow": {"id": "capped", "steps": steps}},
    )
    assert "set step_concurrency to 100" in json.dumps(pushed["hints"])


def test_a_default_timeout_cannot_approve(node):
    text = "workflow: {id: gated, owner: ana, defaults: {timeout: 2s}, jobs: [job: {id: gate, approval: {prompt: Ship, on_timeout: approve}}]}"
    assert (
        "on_timeout requires approval.timeout" in node.tutti("push", node.file(text), code=4).stderr
    )
