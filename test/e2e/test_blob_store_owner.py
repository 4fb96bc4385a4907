"""A blob store belongs to one node or cluster."""

import re
import shlex
import shutil

from backup_harness import back_up, offline, restore
from blob_harness import Blobs, delete_workflow, digest, metric, new_instance, problem
from executor_harness import Executor, executor_port, make_token, port_of
from harness import eventually, free_address
from secret_harness import set_secret


def readiness(node):
    return node.call("GET", "/readyz", base="")


def test_a_node_does_not_change_the_store_of_another(start_node, tmp_path):
    store = tmp_path / "store"
    owner = start_node("--shards", 1, "--blob-store", store)
    kept = Blobs(owner, new_instance(owner, "orders"))
    name = kept.store(b"kept")
    stranger = start_node("--shards", 1, "--blob-store", store)
    response = Blobs(stranger, new_instance(stranger, "orders")).upload(b"other")
    assert problem(response) == (503, "blob_store_unavailable")
    assert "belongs to another node or cluster" in response.json["detail"]
    assert (readiness(stranger).status, metric(stranger, "tutti_blob_store_rejected")) == (503, 1)
    assert (readiness(owner).status, metric(owner, "tutti_blob_store_rejected")) == (200, 0)
    assert kept.read(name) == b"kept"

    owner.stop()
    (store / ".cluster").unlink()
    Blobs(stranger, "/workflows/orders/instances/1").store(b"other")
    assert readiness(stranger).status == 200


def test_deletions_wait_while_the_store_is_that_of_another(start_node, tmp_path):
    nodes = [
        start_node("--shards", 1, "--blob-store", tmp_path / name) for name in ("mine", "theirs")
    ]
    for node in nodes:
        Blobs(node, new_instance(node, "orders")).store(b"data")
        node.stop()
    node = start_node("--blob-store", tmp_path / "theirs", folder=nodes[0].folder)
    delete_workflow(node, "orders")
    eventually(lambda: "blob-deletion-failed" in node.log.read_text())
    assert (tmp_path / "theirs/orders/1" / digest(b"data")).exists()


def test_a_member_with_a_mistyped_store_is_not_ready_and_its_backups_fail(start_cluster, tmp_path):
    cluster = start_cluster("--shards", 1, size=0)
    scope = new_instance(cluster.add("--blob-store", tmp_path / "prod"), "orders")
    name = Blobs(cluster[0], scope).store(b"data")
    wrong = cluster.add("--blob-store", tmp_path / "prd")
    eventually(lambda: f"set up at {tmp_path / 'prod'}".encode() in readiness(wrong).body)
    assert readiness(wrong).status == 503
    assert problem(Blobs(wrong, scope).request("GET", name)) == (503, "blob_store_unavailable")
    assert "lacks 1 blob" in wrong.tutti("backup", "--to", tmp_path / "backups", code=4).stderr
    assert f"orders/1/{name}" in offline(tmp_path, "admin", "verify", "backups", code=4)

    # The same store can have another path on each member.
    shutil.rmtree(tmp_path / "prd")
    (tmp_path / "prd").symlink_to("prod")
    eventually(lambda: readiness(wrong).status == 200)
    assert back_up(wrong, tmp_path / "backups")["lost_blobs"] == 0


def test_a_cluster_with_blobs_but_no_marker_does_not_mark_a_mistyped_store(start_node, tmp_path):
    # The default directory has no marker, like any store of release 0.3.0.
    node = start_node("--shards", 2)
    for workflow in ("first", "second", "third"):
        Blobs(node, new_instance(node, workflow)).store(b"data")
    node.stop()
    shutil.move(node.data / "blobs", tmp_path / "prod")
    shutil.move(tmp_path / "prod/first", tmp_path / "prd/first")
    link = free_address()
    wrong = start_node("--listen", link, "--blob-store", tmp_path / "prd", folder=node.folder)
    Blobs(wrong, "/workflows/first/instances/1").store(b"more")
    assert not (tmp_path / "prd/.cluster").exists()
    eventually(lambda: "only 1 of 3" in wrong.log.read_text())
    token = wrong.ok("POST", "/cluster/tokens")["token"]
    start_node(
        "--listen",
        free_address(),
        "--join",
        link,
        "--token",
        token,
        "--blob-store",
        tmp_path / "prod",
    )
    eventually(lambda: metric(wrong, "tutti_blob_store_rejected"))
    assert [path.parent.name for path in tmp_path.glob("*/.cluster")] == ["prod"]


def test_an_executor_leaves_a_member_with_a_mistyped_store(start_cluster, tmp_path):
    cluster = start_cluster("--shards", 1, size=0)
    right = cluster.add("--blob-store", tmp_path / "prod", *executor_port())
    eventually((tmp_path / "prod/.cluster").exists)
    wrong = cluster.add("--blob-store", tmp_path / "prd", *executor_port())
    eventually(lambda: metric(wrong, "tutti_blob_store_rejected"))
    # Each starts at a random member.
    executors = [
        Executor(tmp_path / f"executor{number}", cluster, make_token(right)) for number in range(4)
    ]
    try:
        eventually(
            lambda: all(
                re.findall(r"member-connected member=(\S+)", executor.log.read_text())[-1:]
                == [port_of(right)]
                for executor in executors
            )
        )
    finally:
        for executor in executors:
            executor.stop()


def test_a_restore_marks_a_new_store_and_rejects_that_of_another(start_node, tmp_path):
    nodes = [
        start_node("--shards", 1, "--blob-store", tmp_path / name) for name in ("mine", "theirs")
    ]
    for node, workflow in zip(nodes, ("orders", "other"), strict=True):
        Blobs(node, new_instance(node, workflow)).store(b"data")
    back_up(nodes[0], tmp_path / "backups")
    assert "belongs to another" in offline(
        tmp_path,
        "admin",
        "restore",
        "--from",
        "backups",
        "--data",
        "data",
        "--blob-store",
        "theirs",
        code=4,
    )
    assert not (tmp_path / "theirs/orders").exists()
    restore(tmp_path / "backups", tmp_path / "restored", "--blob-store", tmp_path / "new")
    member = start_node(
        "--listen", free_address(), "--blob-store", tmp_path / "new", folder=tmp_path / "restored"
    )
    member.tutti("cluster", "resume")
    Blobs(member, "/workflows/orders/instances/1").store(b"more")
    assert (tmp_path / "new/.cluster").read_text() == (tmp_path / "mine/.cluster").read_text()


def test_the_join_command_has_what_a_member_does_not_adopt(start_node, tmp_path):
    shared = [
        "--run-retention",
        "999d",
        "--sandbox-network=false",
        "--blob-store",
        str(tmp_path / "the  $store"),
    ]
    alone = start_node("--shards", 1, *shared)
    set_secret(alone, "password", "creates the key")
    alone.stop()
    first = start_node("--shards", 1, "--listen", free_address(), *shared, folder=alone.folder)
    printed = eventually(lambda: first.tutti("node", "join", "-o", "text", code=None).stdout)
    token, arguments = re.search(r"TUTTI_JOIN_TOKEN=(\S+) .* (--join .*)", printed).groups()
    key = first.data / "secret.key"
    assert shlex.split(arguments)[2:] == ["--secret-key-file", str(key), "--sandbox-network=false"]
    assert f"Mount the shared directory {shared[-1]}" in printed
    assert f"Copy the file {key}" in printed
    second = start_node("--listen", free_address(), "--token", token, *shlex.split(arguments))
    eventually(lambda: readiness(second).status == 200)
    adopted = {
        one["name"]: one["members"][1]["value"]
        for one in second.get("/cluster/settings")["elements"]
        if one["customized"]
    }
    assert adopted == {"run-retention": "999d", "blob-store": shared[-1]}
