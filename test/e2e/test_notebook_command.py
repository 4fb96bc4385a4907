"""How a notebook step calls papermill. A program that prints the parameters takes its place."""

import json

import pytest


def run(node, name, init_command, code=0, **params):
    directory = node.folder / name
    directory.mkdir()
    (directory / "papermill").write_text('#!/bin/sh\ncat "$TUTTI_PARAMS"\n')
    (directory / "papermill").chmod(0o755)
    job = {
        "id": "a",
        "params": params,
        "retry": {"errors": 0},
        "notebook": {
            "input_path": "a.ipynb",
            "init_command": f"PATH={directory}:$PATH; {init_command}",
        },
    }
    node.run(
        "tutti: 2\nworkflow: " + json.dumps({"id": name, "owner": "ana", "jobs": [{"job": job}]}),
        code=code,
    )
    log = node.tutti("logs", name, "latest", "a", "-o", "text").stdout
    return {"error": log} if log.startswith("error: ") else json.loads(log or "{}")


@pytest.mark.parametrize(
    ("name", "command", "code"),
    [
        ("comment", "true  # why", 0),
        ("semicolon", "true  # why;", 0),
        ("here-document", "cat > settings <<EOF\na\nEOF\n", 0),
        ("joined", "true\ntrue &&", 0),
        ("failed", "false  # why", 1),
        ("errexit", "set -e\nfalse\ntrue", 1),
        ("unterminated", "cat > settings <<EOF\na\n  EOF\n", 1),
    ],
)
def test_the_notebook_runs_after_its_init_command_or_the_step_fails(node, name, command, code):
    assert ("day" in run(node, f"notebook-init-{name}", command, code, day=5)) == (code == 0)


def test_no_built_in_value_hides_a_parameter(node):
    params = {"owner": "acme", "attempt_number": 7, "region": ""}
    assert params.items() <= run(node, "notebook-own-params", "true", **params).items()


@pytest.mark.parametrize(
    ("name", "tags", "params", "failure"),
    [
        ("untagged", [], {"region": "eu"}, "overwrites the parameters region"),
        ("equal", [], {"region": "all", "limit": 3, "day": 5}, None),
        ("owned", ["parameters"], {"region": "eu"}, "would replace the default"),
        ("given", ["parameters"], {"owner": "acme"}, None),
    ],
)
def test_a_notebook_that_would_replace_a_value_does_not_run(node, name, tags, params, failure):
    source = ["region = 'all'\n", "limit = 3\n", "owner = 'finance'"]
    cell = {"cell_type": "code", "metadata": {"tags": tags}, "source": source}
    notebook = node.file(json.dumps({"cells": [cell]}), "input.ipynb")
    log = run(node, name, f"cp {notebook} a.ipynb", 1 if failure else 0, **params)
    assert failure in log["error"] if failure else params.items() <= log.items()
