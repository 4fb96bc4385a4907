"""Backup, restore and verification of a single node."""

import json
import shutil
import subprocess
import time
import types

import pytest
from backup_harness import back_up, backup_after, final_status, offline, restore, start
from blob_harness import MANUAL, Blobs, content, metric, new_instance, run_instance
from harness import BIN, Node, eventually, free_address
from login_harness import LoginNode, tutti_at

SMALL = ("--shards", 4)
VALUE = content(1_500_000)
SLEEPER = (
    "workflow: {id: sleeper, owner: ana, jobs: [job: {id: work, type: shell, script: sleep 600}]}"
)


def now_ms():
    return time.time() * 1000


def files_in(directory):
    return sorted(path for path in directory.rglob("*") if path.is_file())


@pytest.fixture(scope="module")
def saved(tmp_path_factory):
    """A running node with one instance and its blob, and one backup of that."""
    node = Node(tmp_path_factory.mktemp("node"), *SMALL)
    place = tmp_path_factory.mktemp("backups") / "with space"
    scope = new_instance(node, "orders")
    blob = Blobs(node, scope).store(VALUE)
    yield types.SimpleNamespace(
        node=node, place=place, scope=scope, blob=blob, backup=back_up(node, place)
    )
    node.stop()


def test_a_restored_node_has_runs_and_blobs_and_works_after_it_is_resumed(
    saved, start_node, tmp_path
):
    node = start_node(folder=restore(saved.place, tmp_path))
    assert final_status(node, "orders", 1) == "SUCCEEDED"
    assert Blobs(node, saved.scope).read(saved.blob) == VALUE
    node.stop()
    node = start_node(folder=tmp_path)
    assert node.get("/backups/status") == {"paused": True}
    rejected = node.call("POST", "/workflows/orders/versions/active/actions/start", MANUAL)
    assert rejected.status == 412
    assert "tutti cluster resume" in rejected.json["message"]
    (item,) = node.get("/attention?workflow=orders")["elements"]
    assert (item["kind"], item["command"]) == ("cluster_paused", "tutti cluster resume")
    assert "next: tutti cluster resume" in " ".join(
        node.tutti("status", "-o", "text").stdout.split()
    )
    assert "paused (cluster)" in node.tutti("admin", "doctor", "-o", "text", code=1).stdout
    assert json.loads(node.tutti("cluster", "resume").stdout) == {"was_paused": True}
    assert node.get("/attention")["elements"] == []
    assert "paused" not in node.tutti("admin", "doctor", "-o", "text", code=None).stdout
    assert run_instance(node, "orders").endswith("/2")
    assert node.ok("POST", "/cluster/resume") == {"was_paused": False}


def test_a_later_backup_adds_only_new_data_and_at_selects_the_earlier_one(
    saved, start_node, tmp_path
):
    place = shutil.copytree(saved.place, tmp_path / "backups")
    new_instance(saved.node, "later")
    later = back_up(saved.node, place)
    assert later["written_bytes"] < len(VALUE) // 10 < saved.backup["written_bytes"]
    listed = json.loads(saved.node.tutti("backup", "list", "--from", place).stdout)["elements"]
    assert listed == [later, saved.backup]
    assert offline(tmp_path, "admin", "verify", place)["backups"] == 2
    assert (
        offline(tmp_path, "admin", "verify", place, "--at", saved.backup["name"])["name"]
        == saved.backup["name"]
    )
    assert saved.backup["name"] in offline(
        tmp_path, "admin", "verify", place, "--at", "2001-01-01", code=4
    )
    node = start_node(folder=restore(place, tmp_path / "node", "--at", later["time"] - 1))
    assert final_status(node, "orders", 1) == "SUCCEEDED"
    assert node.call("GET", "/workflows/later/versions/latest").status == 404


@pytest.mark.parametrize(
    ("at", "warns"), [("2099-01-01 03:00:07", True), ("2099-01-01 03:00:06", False)]
)
def test_at_warns_that_the_listed_time_of_a_backup_selects_the_one_before(
    saved, tmp_path, at, warns
):
    place, name = shutil.copytree(saved.place, tmp_path / "backups"), "20990101T030007.001Z-1"
    (place / "manifests" / name).touch()
    done = tutti_at(tmp_path, "admin", "verify", place, "--at", at)
    assert (json.loads(done.stdout)["name"], name in done.stderr) == (saved.backup["name"], warns)


def test_a_restore_expires_only_the_cursors_that_are_newer_than_the_backup(start_node, tmp_path):
    def cursor_after(*names):
        for name in names:
            node.tutti("signal", "send", name)
        return node.get("/changes?signals=true")["cursor"]

    def read(cursor):
        return node.call("GET", f"/changes?signals=true&cursor={cursor}")

    node = start_node("--shards", 1)
    before, at_backup = cursor_after(), cursor_after("kept")
    back_up(node, tmp_path / "backups")
    lost = [cursor_after("lost")]
    for folder in (tmp_path / "first", tmp_path / "second"):
        restore(tmp_path / "backups", folder)
        offline(folder, "admin", "verify", folder / "data")
        node = start_node(folder=folder)
        node.tutti("cluster", "resume")
        latest = cursor_after("a", "b")
        assert [read(cursor).status for cursor in lost] == [409] * len(lost)
        assert node.get(f"/changes?cursor={lost[0][1:]}")["missed"]
        for cursor, names in ((before, ["kept", "a", "b"]), (at_backup, ["a", "b"]), (latest, [])):
            page = read(cursor).json
            assert (
                [event["name"] for event in page["signals"]],
                page["changes"],
                page["cursor"],
            ) == (names, [], latest)
        lost.append(latest)


def flip_a_bit(path):
    """In the last byte, because some bits in the middle of compressed data have no effect."""
    data = bytearray(path.read_bytes())
    data[-1] ^= 1
    path.write_bytes(data)


DAMAGE = {
    "flipped": flip_a_bit,
    "truncated": lambda path: path.write_bytes(path.read_bytes()[:-1]),
    "emptied": lambda path: path.write_bytes(b""),
    "extended": lambda path: path.write_bytes(path.read_bytes() + b"\n"),
    "deleted": lambda path: path.unlink(),
}


@pytest.mark.parametrize("damage", DAMAGE)
@pytest.mark.parametrize("directory", ["manifests", "sets/1/rows", "sets/1/blobs"])
def test_a_damaged_backup_is_rejected_with_the_name_of_the_file(saved, tmp_path, directory, damage):
    place = shutil.copytree(saved.place, tmp_path / "backups")
    victim = files_in(place / directory)[-1]
    DAMAGE[damage](victim)
    named = victim.parent if (directory, damage) == ("manifests", "deleted") else victim
    assert str(named) in offline(tmp_path, "admin", "verify", place, code=4)
    assert str(named) in offline(
        tmp_path, "admin", "restore", "--from", place, "--data", "data", code=4
    )
    assert not files_in(tmp_path / "data")


def test_backups_are_listed_without_a_server_even_if_one_is_damaged(saved, tmp_path):
    manifests = shutil.copytree(saved.place / "manifests", tmp_path / "copy/manifests")
    (manifests / saved.backup["name"]).write_text("")
    listed = offline(tmp_path, "admin", "restore", "--from", "copy", "--list")["elements"]
    assert [backup["name"] for backup in listed] == [
        path.name for path in reversed(files_in(manifests))
    ]
    assert "takes no --data" in offline(
        tmp_path, "admin", "restore", "--from", "copy", "--list", "--data", "data", code=2
    )


def test_a_new_backup_does_not_reuse_a_damaged_file(saved, tmp_path):
    place = shutil.copytree(saved.place, tmp_path / "backups")
    for path in files_in(place / "sets/1/rows"):
        flip_a_bit(path)
    name = back_up(saved.node, place)["name"]
    assert offline(tmp_path, "admin", "verify", place, "--at", name)["blobs"] == 1


def test_a_restore_does_not_touch_a_directory_with_files(saved, tmp_path):
    (tmp_path / "notes").write_text("keep")
    assert "not empty" in offline(
        tmp_path, "admin", "restore", "--from", saved.place, "--data", tmp_path, code=4
    )
    assert [path.name for path in tmp_path.iterdir()] == ["notes"]


def test_a_directory_in_which_a_member_has_waited_to_join_takes_a_restore(
    saved, start_node, tmp_path
):
    address = free_address()
    with subprocess.Popen(
        [
            BIN / "tuttid",
            "--data",
            tmp_path / "data",
            "--http",
            "127.0.0.1:0",
            "--login",
            "required",
            "--listen",
            address,
            "--join",
            address,
            "--join-timeout",
            "0s",
            "--token-file",
            tmp_path / "token",
        ],
        stderr=subprocess.PIPE,
        text=True,
    ) as waiting:
        assert any("join-waits" in line for line in waiting.stderr)
        waiting.kill()
    assert (
        final_status(start_node(folder=restore(saved.place, tmp_path)), "orders", 1) == "SUCCEEDED"
    )


def test_unusable_locations_are_rejected(saved, tmp_path):
    node = saved.node
    for query, hint in [
        ("", "backup-to"),
        ("to=relative", "absolute"),
        ("to=gs://bucket/x", "s3://"),
        (f"to={node.data}/inner", "data directory"),
        (f"to={tmp_path}&retention=7", "30d"),
        (f"too={tmp_path}", "too"),
    ]:
        response = node.call("POST", f"/backups?{query}")
        assert (response.status, hint in response.json["message"]) == (400, True), response.body
    (tmp_path / "file").touch()
    assert str(tmp_path / "file") in node.tutti("backup", "--to", tmp_path / "file", code=4).stderr


def test_a_node_warns_of_settings_that_endanger_backups(start_node, tmp_path, monkeypatch):
    for name in ("BACKUPS_TO", "SERVICE_PORT", "ENV"):
        monkeypatch.setenv(f"TUTTI_{name}", "")
    node = start_node("--shards", 1, "--blob-store", f"{tmp_path}/store/")
    assert [
        name
        for name in ("BACKUPS_TO", "SERVICE_PORT", "ENV")
        if f"variable=TUTTI_{name} " in node.log.read_text()
    ] == ["BACKUPS_TO"]
    monkeypatch.delenv("TUTTI_ENV")
    for name, warns in [("store-backups", False), ("store", True)]:
        back_up(node, tmp_path / name)
        assert ("backup-inside-blob-store" in node.log.read_text()) == warns


def test_verify_finds_damage_in_a_data_directory(saved, tmp_path):
    assert "stop the node" in offline(tmp_path, "admin", "verify", saved.node.data, code=4)
    data = restore(saved.place, tmp_path) / "data"
    assert offline(tmp_path, "admin", "verify", data)["rows"] > 0
    for pattern in (f"blobs/*/*/{saved.blob}", "store/*.sst"):
        victim = max(data.glob(pattern), key=lambda path: path.stat().st_size)
        intact = victim.read_bytes()
        victim.write_bytes(intact[:100] + bytes(64) + intact[164:])
        assert victim.name in offline(tmp_path, "admin", "verify", data, code=4)
        victim.write_bytes(intact)


def test_a_job_that_ran_during_the_backup_is_lost_after_the_restore(start_node, tmp_path):
    attempt = "/workflows/sleeper/instances/1/runs/1/steps/work/attempts/1"
    node = start_node(*SMALL, "--orphan-grace", "0s")
    node.push(SLEEPER)
    start(node, "sleeper")
    eventually(lambda: node.get(attempt)["runtime_state"]["status"] == "RUNNING")
    back_up(node, tmp_path / "backups")
    node.stop()
    node = start_node(folder=restore(tmp_path / "backups", tmp_path / "node"))
    assert node.get(attempt)["runtime_state"]["status"] == "RUNNING"
    node.tutti("cluster", "resume")
    eventually(lambda: node.get(attempt)["runtime_state"]["status"] == "PLATFORM_FAILED")


def test_authentication_and_secrets_survive_but_the_key_is_not_in_the_backup(tmp_path):
    original = LoginNode(tmp_path, *SMALL)
    try:
        original.ok("PUT", "/secrets?name=password", {"value": "hunter2-hunter2"})
        back_up(original, tmp_path / "backups")
        token = original.admin_token
    finally:
        original.stop()
    folder = tmp_path / "restored"
    summary = offline(tmp_path, "admin", "restore", "--from", "backups", "--data", folder / "data")
    assert summary["needs_secret_key"]
    assert not (folder / "data/secret.key").exists()
    node = Node(folder)
    try:
        assert node.call("GET", "/backups/status").status == 401
        assert node.call(
            "GET", "/backups/status", headers={"user": "", "Authorization": f"Bearer {token}"}
        ).json["paused"]
    finally:
        node.stop()


def test_continuous_backup_continues_in_the_same_location_after_a_restore(start_node, tmp_path):
    place = tmp_path / "backups"
    options = (*SMALL, "--backup-to", place, "--backup-interval", "1s")
    node = start_node(*options)
    new_instance(node, "kept")
    backup_after(node, now_ms())
    Blobs(node, "/workflows/kept/instances/1").store(VALUE)
    backup_after(node, now_ms())
    earlier = node.get("/backups?first=1")["elements"][0]
    assert earlier["incremental"]
    assert metric(node, "tutti_backup_age_seconds") >= 0
    new_instance(node, "dropped")
    backup_after(node, now_ms())
    node.stop()

    stranger = start_node(*options)
    eventually(
        lambda: "another node" in stranger.get("/backups/status")["continuous"].get("error", "")
    )
    assert metric(stranger, "tutti_backup_failures_total") >= 1
    stranger.stop()

    node = start_node(*options, folder=restore(place, tmp_path / "second", "--at", earlier["name"]))
    eventually(
        lambda: "cluster resume" in node.get("/backups/status")["continuous"].get("error", "")
    )
    node.tutti("cluster", "resume")
    run_instance(node, "kept")
    backup_after(node, now_ms())
    node.stop()

    assert offline(tmp_path, "admin", "verify", place)["blobs"] == 1
    node = start_node(folder=restore(place, tmp_path / "third"))
    assert final_status(node, "kept", 2) == "SUCCEEDED"
    assert node.call("GET", "/workflows/dropped/versions/latest").status == 404

    parent = files_in(place / "manifests")[0]
    parent.unlink()
    assert str(parent) in offline(tmp_path, "admin", "verify", place, code=4)


def test_retention_deletes_old_sets_and_keeps_a_complete_backup(start_node, tmp_path):
    node = start_node(
        *SMALL, "--backup-to", tmp_path, "--backup-interval", "1s", "--backup-retention", "1s"
    )
    Blobs(node, new_instance(node, "orders")).store(VALUE)
    backup_after(node, now_ms())
    newest = max(int(path.name) for path in (tmp_path / "sets").iterdir())
    eventually(lambda: min(int(path.name) for path in (tmp_path / "sets").iterdir()) > newest)
    node.stop()
    assert offline(tmp_path, "admin", "verify", tmp_path)["blobs"] == 1


def test_backups_and_blobs_in_s3(minio, start_node, tmp_path):
    minio.make_bucket("tutti")
    access = ("--s3-endpoint", minio.url, "--s3-credentials-file", minio.credentials)
    node = start_node(*SMALL, *minio.options("tutti/live"))
    scope = new_instance(node, "orders")
    blob = Blobs(node, scope).store(VALUE)
    assert "NoSuchBucket" in node.tutti("backup", "--to", "s3://absent/x", code=4).stderr

    def first_set_is_deleted():
        back_up(node, "s3://tutti/saved", "--retention", "1s")
        return not minio.keys("tutti", "saved/sets/1/")

    eventually(first_set_is_deleted)
    restore("s3://tutti/saved", tmp_path, "--blob-store", "s3://tutti/restored", *access)
    assert (
        Blobs(start_node(*minio.options("tutti/restored"), folder=tmp_path), scope).read(blob)
        == VALUE
    )
    victim = [key for key in minio.keys("tutti", "saved/sets/") if "/rows/" in key][-1]
    minio.request("DELETE", f"tutti/{victim}")
    assert victim in offline(tmp_path, "admin", "verify", "s3://tutti/saved", *access, code=4)


def test_the_preview_of_a_resume_lists_a_step_in_its_backoff(start_node, tmp_path):
    node = start_node("--shards", 1)
    node.push(
        "workflow: {id: flaky, owner: ana, jobs: [job: {id: work, type: shell, script: exit 1, retry: {errors: 1, backoff: 30m}}]}"
    )
    start(node, "flaky")
    eventually(
        lambda: (
            node.get("/workflows/flaky/instances/1/steps/work")["runtime_state"]["status"]
            == "USER_FAILED"
        )
    )
    back_up(node, tmp_path / "backups")
    restored = start_node(folder=restore(tmp_path / "backups", tmp_path / "restored"))
    (item,) = restored.get("/cluster/resume-plan")["elements"]
    assert (item["kind"], item["message"].endswith("min after the resume")) == ("retry", True)
