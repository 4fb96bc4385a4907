"""Cached steps that use something outside their key."""

import json

import pytest
from harness import PATIENCE
from test_project import cli, write

from tutti.errors import RunFailed


@pytest.mark.parametrize("kind", ["traced", "dynamic", "yaml"])
def test_a_package_of_the_node_needs_a_cache_version(node, tmp_path, kind):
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
                "flow.py": f"""
import tutti

@tutti.step(cache="1h", {f"cache_version={version!r}" if version else ""})
def load() -> None:
    import {module}

@tutti.workflow(dynamic={kind == "dynamic"})
def unlocked_{kind}() -> None:
    load()
""",
            },
        )
        return " ".join(
            cli(
                node, tmp_path, "run", "flow.yaml" if kind == "yaml" else "flow.py", code=code
            ).split()
        )

    run("multiprocessing, zoneinfo", None, 0)
    assert "cannot import iniconfig from the node" in run("iniconfig", None, 1)
    run("iniconfig", "1", 0)


def test_the_key_covers_the_packages_that_the_node_shares_with_the_push(node, project, monkeypatch):
    workflow = project(
        "@tutti.step(cache=True)\ndef load():\n    import iniconfig\ndef main():\n    load()",
    )
    node.start(workflow).result(PATIENCE)
    monkeypatch.setattr(
        "tutti._project.export.distributions_in", lambda _: {"iniconfig-0.1.dist-info"}
    )
    with pytest.raises(RunFailed, match="cannot import iniconfig from the node"):
        node.start(workflow).result(PATIENCE)
