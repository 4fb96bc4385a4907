"""Backups whose blobs are lost, and not just expired."""

import json
import time

import pytest
from backup_harness import back_up, backup_after, offline, restore
from blob_harness import Blobs, content, delete_workflow, metric, new_instance
from harness import eventually

VALUE = content(100_000)


def store_blob(node, workflow):
    """Returns the file in the blob store."""
    scope = new_instance(node, workflow)
    return next(node.data.glob(f"blobs/{workflow}/*/{Blobs(node, scope).store(VALUE)}"))


@pytest.mark.parametrize("damage", ["deleted", "changed"])
def test_a_backup_without_a_blob_fails_but_can_be_restored(start_node, tmp_path, damage):
    node = start_node("--shards", 1)
    file = store_blob(node, "orders")
    file.unlink()
    if damage == "changed":
        file.write_bytes(bytes(len(VALUE)))
    place = tmp_path / "backups"
    assert "lacks 1 blob" in node.tutti("backup", "--to", place, code=4).stderr
    assert "lacks 1 blob" in node.tutti("backup", "status", "-o", "text").stdout
    assert "lacks 1 blob" in node.tutti("backup", "list", "--from", place, "-o", "text").stdout
    assert f"orders/1/{file.name}" in offline(tmp_path, "admin", "verify", place, code=4)
    assert (
        offline(tmp_path, "admin", "restore", "--from", place, "--data", "data")["lost_blobs"] == 1
    )
    file.write_bytes(VALUE)
    assert back_up(node, place)["lost_blobs"] == 0
    assert offline(tmp_path, "admin", "verify", place)["blobs"] == 1


def test_retention_keeps_the_last_copy_of_a_lost_blob(start_node, tmp_path):
    node = start_node("--shards", 1)
    file = store_blob(node, "orders")
    place = tmp_path / "backups"
    complete = back_up(node, place)["name"]
    file.unlink()
    time.sleep(1.1)
    node.tutti("backup", "--to", place, "--retention", "1s", code=4)
    assert (
        next(
            restore(place, tmp_path / "node", "--at", complete).glob("data/blobs/orders/1/*")
        ).read_bytes()
        == VALUE
    )


def test_continuous_backup_fails_until_the_blobs_are_restored_or_deleted(start_node, tmp_path):
    node = start_node("--shards", 1)
    files = [store_blob(node, "restored"), store_blob(node, "deleted")]
    node.stop()
    for file in files:
        file.unlink()
    node = start_node(
        "--shards",
        1,
        "--backup-to",
        tmp_path / "backups",
        "--backup-interval",
        "1s",
        folder=node.folder,
    )
    backup_after(node, 0)
    new_instance(node, "later")
    state = backup_after(node, time.time() * 1000)
    assert (state["lost_blobs"], "lacks 2 blobs" in state["error"]) == (2, True)
    assert metric(node, "tutti_backup_lost_blobs") == 2
    assert metric(node, "tutti_backup_failures_total") >= 2
    assert json.loads(node.tutti("backup", "list").stdout)["elements"][0]["lost_blobs"] == 2
    assert "lacks 2 blobs" in offline(tmp_path, "admin", "verify", "backups", code=4)
    files[0].write_bytes(VALUE)
    delete_workflow(node, "deleted")
    eventually(lambda: "error" not in node.get("/backups/status")["continuous"], 120)
    assert metric(node, "tutti_backup_lost_blobs") == 0
    summary = offline(tmp_path, "admin", "verify", "backups")
    assert (summary["blobs"], summary["missing_blobs"]) == (1, 0)


def test_a_backup_has_the_step_logs_or_says_that_it_lacks_them(start_node, tmp_path):
    for store in ((), ("--blob-store", tmp_path / "store")):
        node = start_node("--shards", 1, *store)
        node.run(
            "workflow: {id: hi, owner: ana, jobs: [job: {id: a, type: shell, script: echo hello}]}"
        )
        place = tmp_path / f"backups{len(store)}"
        assert (
            "lacks the step logs" in node.tutti("backup", "--to", place, "-o", "text").stdout
        ) == (not store)
    node.stop()
    node = start_node(*store, folder=restore(place, tmp_path / "restored", *store))
    assert "hello" in node.tutti("logs", "hi", 1, "a").stdout
