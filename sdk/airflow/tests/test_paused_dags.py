"""DAGs that are paused at creation."""

from pathlib import Path

import pytest
from airflow_harness import make_folder, tutti
from harness import Node

DAGS = """
from airflow.sdk import Asset
for name, schedule in (("paused_daily", "0 0 1 1 *"), ("paused_asset", [Asset("input")])):
    with DAG(name, schedule=schedule, is_paused_upon_creation=True):
        task(lambda: None, task_id="work")()
"""


@pytest.mark.nightly
def test_a_push_warns_once_and_one_command_turns_them_on(node: Node, tmp_path: Path) -> None:
    warnings = tutti(node, "push", make_folder(tmp_path, paused=DAGS)).stderr
    assert warnings.count("is_paused_upon_creation") == 1
    assert "2 DAGs" in warnings
    assert "paused_asset is off" in tutti(node, "why", "paused_asset", "-o", "text").stdout
    off = "/workflows?status=off&id_prefix=paused_"
    assert len(node.get(off)["elements"]) == 2
    tutti(node, "workflow", "enable", "--id-prefix", "paused_")
    assert not node.get(off)["elements"]
