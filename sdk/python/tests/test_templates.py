"""`tutti.template`."""

import subprocess
from typing import NamedTuple

import pytest

import tutti

TEMPLATE = """
tutti: 2
template:
  id: scale
  version: v2
  param_schema: {items: {type: array, items: {type: integer}}, unit: {type: string}}
  outputs: {total: "${sum@add}", label: "${text@add}"}
  jobs: [job: {id: add, type: noop, params: {"!sum<long>": "items[0] + items[1]", text: in $unit}}]
"""


class Scaled(NamedTuple):
    total: int
    label: str


scale = tutti.template("scale", version="v2", outputs=Scaled)


@tutti.step
def numbers() -> list[int]:
    return [20, 22]


@tutti.workflow(step_defaults={"retries": 1})
def traced_call() -> str:
    scaled = scale(items=numbers(), unit="$US")
    return f"{scaled.total} {scaled.label}"


@tutti.workflow(dynamic=True)
def dynamic_call() -> str:
    scaled = scale(items=numbers(), unit="$US")
    return f"{scaled.total} {scaled.label}"


@pytest.mark.parametrize("workflow", [traced_call, dynamic_call])
def test_a_template_takes_results_and_returns_outputs(node, workflow):
    from harness import BIN, PATIENCE  # Steps import this module, and do not have the harness.

    subprocess.run(
        [BIN / "tutti", "push", "-", "--server", node.url],
        input=TEMPLATE,
        text=True,
        timeout=PATIENCE,
        check=True,
    )
    node.push(workflow)
    assert node.start(workflow).result(PATIENCE) == "42 in $US"


@tutti.workflow
def missing_template() -> None:
    tutti.job("Shell", template="missing")(script="true")


def test_a_missing_template_is_rejected(node):
    with pytest.raises(tutti.TuttiError, match="does not exist"):
        node.push(missing_template)
