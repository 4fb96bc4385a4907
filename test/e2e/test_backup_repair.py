"""Continuous backup finds damage in its own files. The reference is what `tutti admin restore` can do."""

import time

from backup_harness import backup_after, offline, restore
from blob_harness import Blobs, content, metric, new_instance
from harness import eventually
from minio_harness import Minio
from s3_harness import S3Proxy


def state_of(node):
    return node.get("/backups/status")["continuous"]


def test_changed_files_are_replaced(start_node, tmp_path):
    place = tmp_path / "backups"
    node = start_node("--shards", 2, "--backup-to", place, "--backup-interval", "1s")
    backup_after(node, 0)
    name = Blobs(node, new_instance(node, "orders")).store(content(3000))
    backup_after(node, time.time() * 1000)
    for file in place.glob("sets/1/*/[0-9a-f]*"):
        file.write_bytes(file.read_bytes()[::-1])
    copy = place / "sets/1/blobs" / name
    eventually(
        lambda: (
            copy.exists()
            and copy.read_bytes() == content(3000)
            and state_of(node)["damage"]["repaired"]
        )
    )
    assert "Repaired damage" in node.tutti("backup", "status", "-o", "text").stdout
    assert (
        restore(place, tmp_path / "new") / "data/blobs/orders/1" / name
    ).read_bytes() == content(3000)
    assert "is intact" in offline(tmp_path, "admin", "verify", place, code=4)


def test_the_age_is_that_of_the_last_restorable_backup_until_the_repair(
    start_node, tmp_path, request
):
    minio = Minio(tmp_path)
    request.addfinalizer(minio.stop)
    minio.make_bucket("tutti")
    with S3Proxy(minio) as s3:
        node = start_node(
            "--shards", 1, "--backup-to", "s3://tutti", "--backup-interval", "1s", *s3.access
        )
        backup_after(node, 0)
        name = Blobs(node, new_instance(node, "orders")).store(b"value")
        backup_after(node, time.time() * 1000)
        s3.rule = lambda sent: sent.method == "PUT" and name in sent.path and (403, "AccessDenied")
        minio.request("DELETE", f"tutti/sets/1/blobs/{name}")
        eventually(lambda: "AccessDenied" in state_of(node).get("error", ""))
        assert f"{name} is missing" in str(node.get("/attention"))
        intact_time = state_of(node)["last_backup_time"]
        assert time.time() - intact_time / 1000 <= metric(node, "tutti_backup_age_seconds") + 0.01
        for backup in node.get("/backups")["elements"]:
            offline(
                tmp_path,
                "admin",
                "verify",
                "s3://tutti",
                "--at",
                backup["name"],
                *s3.access,
                code=0 if backup["time"] <= intact_time else 4,
            )

        s3.rule = lambda _: None
        eventually(lambda: "error" not in state_of(node))
        assert offline(tmp_path, "admin", "verify", "s3://tutti", *s3.access)["blobs"] == 1
