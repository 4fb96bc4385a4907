"""definitions_0.3.0.jsonl has what release 0.3.0 made of some workflows in control_flow.py."""

import json
import pathlib

import control_flow
import pytest
from harness import PATIENCE

from tutti._project.export import export

LINES = pathlib.Path(__file__).with_name("definitions_0.3.0.jsonl").read_text().splitlines()
RELEASED = {json.loads(line)["workflow"]["id"]: line for line in LINES}


def steps_in(parent):
    for entry in parent.get("steps", []):
        (step,) = entry.values()
        yield step
        yield from steps_in(step)


@pytest.mark.parametrize("name", RELEASED)
def test_an_unchanged_workflow_keeps_its_step_ids(name):
    def functions(definition):
        return {
            step["id"]: step.get("params", {}).get("python", {}).get("value", {}).get("function")
            for step in steps_in(definition["workflow"])
            if step["id"]
            != "result"  # The engine or Python copies the value, depending on its type.
        }

    assert (
        functions(json.loads(RELEASED[name])).items()
        <= functions(getattr(control_flow, name).definition()).items()
    )


@pytest.mark.parametrize(
    ("name", "arguments"), [("sweep", {"depths": [2], "goal": 0}), ("loops", {"count": 2})]
)
def test_the_runtime_evaluates_released_plans(node, name, arguments):
    workflow, definition = getattr(control_flow, name), json.loads(RELEASED[name])
    bundle = export([workflow])[0].bundle
    for step in steps_in(definition["workflow"]):
        if step.get("type") == "Python":
            step["params"]["bundle"] = {"type": "STRING", "value": f"blob:sha256:{bundle.sha256}"}
    definition["workflow"]["id"] = f"released_{name}"
    node.push_definition(definition, bundle.data)
    assert node.start(f"released_{name}", **arguments).result(PATIENCE) == workflow(**arguments)
