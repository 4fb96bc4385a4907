"""Cached steps that use something outside their key."""

import json

import pytest
from harness import PATIENCE
from projects import BOTH_MODES
from test_project import cli, write

from tutti.errors import RunFailed


def test_a_package_of_the_node_needs_a_cache_version(node, tmp_path):
    def run(module, version, code):
        job = {
            "id": "load",
            "python": {"function": "flow:load"},
            "cache": {"ttl": "1h"} | ({"version": version} if version else {}),
        }
        write(
            tmp_path,
            {
                "flow.yaml": "tutti: 1\nworkflow: "
                + json.dumps({"id": "unlocked_yaml", "bundle": ".", "jobs": [{"job": job}]}),
                "flow.py": f"def load() -> None:\n    import {module}\n",
            },
        )
        return " ".join(cli(node, tmp_path, "run", "flow.yaml", code=code).split())

    run("multiprocessing, zoneinfo", None, 0)
    assert "cannot import iniconfig from the node" in run("iniconfig", None, 1)
    run("iniconfig", "1", 0)


@BOTH_MODES
def test_the_key_covers_the_packages_that_the_node_shares_with_the_push(
    node, project, monkeypatch, dynamic
):
    workflow = project(
        "@tutti.step(cache=True)\ndef load():\n    import iniconfig\ndef main():\n    load()",
        dynamic=dynamic,
    )
    node.start(workflow).result(PATIENCE)
    monkeypatch.setattr(
        "tutti._project.export.distributions_in", lambda _: {"iniconfig-0.1.dist-info"}
    )
    with pytest.raises(RunFailed, match="cannot import iniconfig from the node"):
        node.start(workflow).result(PATIENCE)
