"""Compares the manual's table of defaults with what a node applies to a workflow that sets nothing."""

import json
import re

import pytest
from harness import ROOT

import tutti

FORMS = ["Python", "YAML", "JSON"]
UNITS = {"d": 86400, "h": 3600, "min": 60}
# No response shows these. They are rules of the engine, so the test only checks that no form overrides them.
ENGINE_RULES = {
    "Other branches after a failure": "failure_mode",
    "Failed iterations after which no more start": "max_failures",
    "Time zone of a schedule": "timezone",
    "Missed times that start a run": "catchup",
}


def documented(form):
    rows = [
        line[2:].replace("**", "").split(" | ")
        for line in (ROOT / "docs/reference/defaults.md").read_text().splitlines()
        if line[:1] == "|"
    ]
    return {row[0]: row[rows[0].index(form)] for row in rows[2:]}


def in_file(path, pattern):
    return re.search(pattern, (ROOT / path).read_text())[1]


def option(name):
    """test/e2e/test_node.py compares this page with the server."""
    return in_file("docs/reference/options.md", rf"\| `{name}` \| (\w+) ")


def duration(seconds):
    return next(
        f"{seconds // length}{unit}" for unit, length in UNITS.items() if seconds % length == 0
    )


def push(node, form, workflow_id, **keys):
    """Pushes a shell step and a loop, and returns the stored definition."""

    def body() -> None:
        tutti.shell("true").named("work")()
        for n in tutti.each([1]):
            tutti.shell("true")(n=n)

    if form == "Python":
        with tutti.Client(node.url, user="ana") as client:
            client.push(tutti.workflow(id=workflow_id, **keys)(body))
    elif form == "YAML":
        jobs = [
            {"job": {"id": "work", "type": "shell", "script": "true"}},
            {
                "foreach": {
                    "id": "each",
                    "loop_params": {"n": [1]},
                    "jobs": [{"job": {"id": "inner", "type": "noop"}}],
                }
            },
        ]
        node.tutti(
            "push",
            node.file(
                f"tutti: 2\nworkflow: {json.dumps({'id': workflow_id, 'jobs': jobs, **keys})}",
                "defaults.yaml",
            ),
        )
    else:
        items = {
            "loop_params": {"type": "MAP", "value": {"n": {"type": "LONG_ARRAY", "value": [1]}}}
        }
        steps = [
            {
                "step": {
                    "id": "work",
                    "type": "Shell",
                    "params": {"script": {"type": "STRING", "value": "true"}},
                }
            },
            {
                "foreach": {
                    "id": "each",
                    "params": items,
                    "steps": [{"step": {"id": "inner", "type": "NoOp"}}],
                }
            },
        ]
        node.ok(
            "POST",
            "/workflows",
            {
                "properties": {"owner": "ana"},
                "workflow": {"id": workflow_id, "steps": steps, **keys},
            },
        )
    return node.get(f"/workflows/{workflow_id}/versions/active")


def concurrent_runs(stored):
    strategy = stored["properties_snapshot"].get("run_strategy")
    if strategy is None:
        assert (
            in_file("runtime/model/definition.hpp", r"run_rule rule = run_rule::(\w+)")
            == "sequential"
        )
    return strategy["workflow_concurrency"] if strategy else 1


@pytest.mark.parametrize("form", FORMS)
def test_the_table_of_defaults_matches_the_server(node, form):
    plain = push(node, form, f"defaults-{form}")
    scheduled = push(node, form, f"defaults-{form}-scheduled", schedule="0 0 29 2 *")
    node.tutti("run", f"defaults-{form}")
    retry = node.get(f"/workflows/defaults-{form}/instances/1/runs/1/steps/work/attempts/1")[
        "step_retry"
    ]
    steps = plain["properties_snapshot"].get("step_concurrency") or int(option("step-concurrency"))

    def backoff(field, kinds=("error", "platform", "timeout")):
        (value,) = {retry["backoff"][f"{kind}_retry_{field}"] for kind in kinds}
        return value

    actual = {
        "Retries after an error": retry["error_retry_limit"],
        "Retries after a platform failure": retry["platform_retry_limit"],
        "Retries after a timeout": retry["timeout_retry_limit"],
        "First backoff": duration(backoff("backoff_in_secs")),
        "Backoff factor": backoff("exponent"),
        "Longest backoff after an error": duration(backoff("limit_in_secs", ["error"])),
        "Longest backoff after other failures": duration(
            backoff("limit_in_secs", ["platform", "timeout"])
        ),
        "Timeout of a step, and of a run": in_file(
            "runtime/base/limits.hpp", r"default_timeout_ms = (\d+)LL \* 86'400'000"
        )
        + "d",
        "Concurrent runs with a schedule": concurrent_runs(scheduled),
        "Concurrent runs without a schedule": concurrent_runs(plain),
        "Concurrent steps of a workflow": steps or "No limit",
        "Concurrent iterations of a loop": steps
        or in_file("runtime/engine/messages/outcome.hpp", r"default_concurrency = (\d+)"),
        "Retention of runs": option("run-retention").replace("0s", "No limit"),
        "Retention of step logs on a node": option("step-log-retention").replace("0s", "No limit"),
        "Retention of signal events": option("signal-retention").replace("0s", "No limit"),
    }
    assert {row: value for row, value in documented(form).items() if row not in ENGINE_RULES} == {
        row: str(value) for row, value in actual.items()
    }
    assert [
        key
        for key in [*ENGINE_RULES.values(), "timeout", "concurrency", "retention"]
        if f'"{key}":' in json.dumps(scheduled)
    ] == []
