"""The option `reuse`, and the copy of the SDK that bundles share."""

import pytest
import reusing
from harness import PATIENCE

import tutti
from tutti._project.bundle import build_bundle
from tutti.errors import DefinitionError


def test_steps_keep_their_globals_within_one_run(node):
    first, second = (node.start(reusing.growing).result(PATIENCE) for _ in range(2))
    assert (first == first[: 1 << 20] * 3, second == second[: 1 << 20] * 3, first == second) == (
        True,
        True,
        False,
    )


@pytest.mark.parametrize(
    "options", [{"warm": False}, {"image": "python"}, {"kubernetes": {"image": "python"}}]
)
def test_a_step_that_needs_a_new_interpreter_skips_the_default_and_rejects_the_option(options):
    def definition(**own):
        def flow():
            reusing.grow.options(**options, **own)(b"")

        return tutti.workflow(flow, step_defaults={"reuse": True}).definition()

    assert "'reuse'" not in str(definition())
    with pytest.raises(DefinitionError, match="reuse does not apply"):
        definition(reuse=True)


def run_with_sdk(node, directory, name, files):
    flow = b"import os, tutti.variant\ndef show():\n    print(tutti.variant.NAME, os.getppid())\n"
    bundle = build_bundle(
        str(directory), [], {"flow.py": flow, name: b"", **files}, whole_project=False
    )
    params = {
        "python": {"type": "STRING_MAP", "value": {"function": "flow:show"}},
        "bundle": {"type": "STRING", "value": f"blob:sha256:{bundle.sha256}"},
    }
    node.push_definition(
        {
            "workflow": {
                "id": name,
                "steps": [{"step": {"id": "show", "type": "Python", "params": params}}],
            }
        },
        bundle.data,
    )
    run = node.start(name)
    run.result(PATIENCE)
    return run.logs("show").split()


def test_only_bundles_with_the_same_sdk_share_a_parent(node, tmp_path):
    shown = [
        run_with_sdk(
            node,
            tmp_path,
            f"variant{index}",
            {".tutti/lib/tutti/variant.py": f"NAME = '{name}'".encode()},
        )
        for index, name in enumerate("aba")
    ]
    assert [name for name, _ in shown] == ["a", "b", "a"]
    assert shown[0] == shown[2]
    with pytest.raises(tutti.errors.TuttiError, match="is reserved"):
        run_with_sdk(node, tmp_path, "own_digest", {".tutti/sdk-digest": b"0"})
