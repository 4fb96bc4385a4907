"""Pipelines after the examples of other orchestrators."""

import asyncio

import ported
import pytest
from harness import PATIENCE

import tutti
from tutti._compile.definition import compile_workflow


@pytest.mark.parametrize("function", ported.TRACEABLE + ported.ONLY_DYNAMIC)
def test_a_ported_pipeline_runs_like_its_plain_call(node, function):
    workflow = tutti.workflow(function)
    assert bool(compile_workflow(workflow).notice) == (function in ported.ONLY_DYNAMIC)
    expected = asyncio.run(workflow()) if function is ported.eager else workflow()
    assert node.start(workflow).result(PATIENCE) == expected


@pytest.mark.parametrize("function", [ported.concurrent_work, ported.shared_letters, ported.eager])
def test_a_refusal_names_the_option(function):
    with pytest.raises(tutti.DefinitionError, match=r"ported\.py:\d+: error: .*dynamic=True"):
        tutti.workflow(function, dynamic=False).definition()
