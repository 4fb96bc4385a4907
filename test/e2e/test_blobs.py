"""The blob store on a single node: routes, bundles, faults, retention and snapshots."""

import concurrent.futures
import contextlib
import hashlib
import http.client
import json
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess

import pytest
from admin_shell import shell
from blob_harness import (
    MIB,
    PROBLEMS,
    Blobs,
    content,
    definition,
    delete_workflow,
    digest,
    metric,
    new_instance,
    problem,
    run_instance,
)
from harness import BIN, PATIENCE, ROOT, eventually, free_address


@pytest.fixture(scope="module")
def instance(node):
    return new_instance(node, "values")


@pytest.fixture(params=["instance", "workflow"])
def blobs(request, node, instance):
    """Values are files and bundles are rows, but their routes behave alike."""
    return Blobs(node, instance if request.param == "instance" else "/workflows/not-pushed")


def startup_error(folder, *options):
    done = subprocess.run(
        [BIN / "tuttid", "--data", folder / "data", "--http", "127.0.0.1:0", *options],
        env={},
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )
    assert done.returncode != 0
    return done.stderr


@pytest.mark.parametrize("size", [0, 1, 256 * 1024, MIB, MIB + 1, 9 * MIB + 17])
def test_a_blob_is_read_as_it_was_written(blobs, size):
    data = content(size)
    answer = blobs.upload(data)
    assert answer.status == 200
    assert answer.json.items() >= {"complete": True, "sha256": digest(data), "size": size}.items()
    assert blobs.read(digest(data)) == data
    assert blobs.call("HEAD", digest(data)).headers["Content-Length"] == str(size)
    assert blobs.piece(data, 0, "again").json["complete"]


def test_ranges_return_exactly_their_bytes(blobs):
    data = content(5 * MIB + 3, seed=1)
    name, size, dice = blobs.store(data), len(data), random.Random(2)
    bounds = [sorted((dice.randrange(size), dice.randrange(size))) for _ in range(10)] + [
        (0, 0),
        (size - 1, size - 1),
    ]
    cases = {f"{first}-{last}": (first, last) for first, last in bounds}
    cases |= {
        "7-": (7, size - 1),
        "-5": (size - 5, size - 1),
        f"3-{10**30}": (3, size - 1),
        f"-{size + 1}": (0, size - 1),
    }
    for text, (first, last) in cases.items():
        answer = blobs.get(name, Range=f"bytes={text}")
        assert (answer.status, answer.headers["Content-Range"]) == (
            206,
            f"bytes {first}-{last}/{size}",
        )
        assert answer.body == data[first : last + 1]
    assert [blobs.get(name, Range=f"bytes={text}").status for text in (f"{size}-", "-0")] == [
        416,
        416,
    ]
    assert {
        blobs.get(name, Range=text).status
        for text in ("bytes=5-2", "bytes=0-1,4-5", "rows=1-2", "bytes=", "-")
    } == {200}


def test_a_connection_serves_more_requests_after_a_download(node, blobs):
    data = content(9 * MIB, seed=3)
    name = blobs.store(data)
    with contextlib.closing(
        http.client.HTTPConnection(node.address, timeout=PATIENCE)
    ) as connection:
        for method, expected in (("GET", data), ("HEAD", b""), ("GET", data)):
            connection.request(method, blobs.path + name)
            assert connection.getresponse().read() == expected


def test_repeated_and_skipped_pieces_change_nothing(blobs):
    data = content(3 * MIB, seed=4)
    offsets = [blobs.piece(data, offset).json["offset"] for offset in (MIB, 0, 0, 2 * MIB, MIB, 0)]
    assert offsets == [0, MIB, MIB, MIB, 2 * MIB, 2 * MIB]
    assert problem(blobs.get(digest(data))) == (404, "blob_not_found")
    assert [blobs.piece(data, 2 * MIB).status for _ in range(2)] == [200, 200]
    assert blobs.read(digest(data)) == data


def test_concurrent_uploads_of_one_blob_all_succeed(blobs):
    data = content(2 * MIB + 5, seed=5)
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        assert set(pool.map(blobs.store, [data] * 6)) == {digest(data)}
    assert blobs.read(digest(data)) == data


@pytest.mark.parametrize("size", [10, 2 * MIB])
def test_a_truncated_or_changed_upload_stores_nothing(blobs, size):
    data = content(size, seed=6)
    for wrong in (data[:-1], b"!" + data[1:]):
        assert problem(blobs.upload(wrong, digest(data))) == (400, "blob_digest_mismatch")
        assert problem(blobs.get(digest(data))) == (404, "blob_not_found")
    blobs.store(data)
    assert problem(blobs.upload(data[:-1], digest(data))) == (400, "blob_digest_mismatch")
    assert blobs.read(digest(data)) == data


def test_a_connection_that_breaks_in_the_body_stores_nothing(node, blobs):
    data = content(5000, seed=7)
    host, port = node.address.split(":")
    with socket.create_connection((host, int(port))) as connection:
        connection.sendall(
            f"PUT {blobs.path}{digest(data)} HTTP/1.1\r\nHost: {host}\r\nContent-Length: 5000\r\n\r\n".encode()
            + data[:4000]
        )
        connection.shutdown(socket.SHUT_WR)
        assert b" 200 " not in connection.recv(100)
    assert blobs.get(digest(data)).status == 404


@pytest.mark.parametrize(
    "target",
    [
        "abc",
        "A" * 64,
        "{}?size=9",
        "{}?offset=0",
        "{}?size=2",
        "{}?size=-1",
        "{}?size=x",
        "{}?size=9&upload=a%2Fb",
        "{}?size=9&upload=a&offset=7",
        "{}?size=9&upload=a&offset=-1",
    ],
)
def test_a_malformed_upload_is_rejected(blobs, target):
    assert blobs.call("PUT", target.format(digest(b"abc")), b"abc").status == 400
    assert blobs.get(digest(b"abc")).status == 404


def test_blobs_stay_in_their_scope(node, instance):
    name = Blobs(node, instance).store(b"mine")
    for scope in (run_instance(node, "values"), "/workflows/values"):
        assert problem(Blobs(node, scope).get(name)) == (404, "blob_not_found")
    assert problem(Blobs(node, "/workflows/values/instances/99").upload(b"x")) == (
        404,
        "instance_not_found",
    )
    for scope in (
        "/workflows/values/instances/0",
        "/workflows/a%20b",
        "/workflows/maestro_foreach_x/instances/1",
    ):
        assert Blobs(node, scope).upload(b"x").status == 400


def test_the_first_piece_of_an_oversized_blob_is_rejected(node, instance):
    for scope, limit in ((instance, 100 << 30), ("/workflows/values", 64 * MIB)):
        answer = Blobs(node, scope).piece(b"x", 0, size=limit + 1)
        assert (*problem(answer), answer.json["fields"]["limit"]) == (413, "blob_too_large", limit)


def test_a_browser_never_renders_a_blob_as_a_page(blobs):
    name = blobs.store(b"<html>")
    headers = blobs.get(f"{name}?filename=out/a%22%0D%0Ab.csv").headers
    assert (headers["Content-Type"], headers["X-Content-Type-Options"]) == (
        "application/octet-stream",
        "nosniff",
    )
    assert headers["Content-Disposition"] == "attachment; filename*=UTF-8''a%22%0D%0Ab.csv"
    assert blobs.get(f"{name}?type=image/png").headers["Content-Type"] == "image/png"
    assert {
        blobs.get(f"{name}?type={kind}").status for kind in ("text/html", "image/svg%2Bxml")
    } == {400}


def test_memory_does_not_grow_with_the_size_of_a_blob(start_node, monkeypatch):
    # The address sanitizer holds back 256 MB of freed memory by default.
    monkeypatch.setenv("ASAN_OPTIONS", "quarantine_size_mb=16", prepend=":")
    node = start_node("--shards", 1)
    blobs, piece, count = Blobs(node, new_instance(node, "large")), content(MIB), 200

    def peak_mib():
        return (
            int(
                re.search(
                    r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
                )[1]
            )
            / 1024
        )

    before, expected, received = peak_mib(), hashlib.sha256(), hashlib.sha256()
    for _ in range(count):
        expected.update(piece)
    for index in range(count):
        answer = blobs.call(
            "PUT", f"{expected.hexdigest()}?size={count * MIB}&offset={index * MIB}&upload=u", piece
        )
    assert answer.status == 200
    with contextlib.closing(
        http.client.HTTPConnection(node.address, timeout=PATIENCE)
    ) as connection:
        connection.request("GET", blobs.path + expected.hexdigest())
        response = connection.getresponse()
        while part := response.read(MIB):
            received.update(part)
    assert received.digest() == expected.digest()
    assert peak_mib() - before < 150
    shutil.rmtree(node.data / "blobs")


def test_a_push_needs_its_bundle_in_its_own_workflow(node):
    data = content(300_000, seed=8)
    Blobs(node, "/workflows/other").store(data)
    flat = definition("coded", digest(data))
    loop = {
        "foreach": {
            "id": "each",
            "params": {
                "loop_params": {"type": "MAP", "value": {"i": {"type": "LONG_ARRAY", "value": [1]}}}
            },
            "steps": flat["workflow"]["steps"],
        }
    }
    nested = flat | {"workflow": {"id": "coded", "steps": [loop]}}
    for body in (flat, nested):
        assert problem(node.call("POST", "/workflows", body, PROBLEMS)) == (400, "bundle_not_found")
    assert node.call("GET", "/workflows/coded/versions/latest").status == 404
    Blobs(node, "/workflows/coded").store(data)
    node.ok("POST", "/workflows", nested)


def test_deleting_a_workflow_deletes_its_blobs(start_node):
    node = start_node("--shards", 2)
    gone, kept = (Blobs(node, new_instance(node, name)) for name in ("doomed", "doomed2"))
    bundles = Blobs(node, "/workflows/doomed")
    (name,) = {scope.store(b"data") for scope in (gone, kept, bundles)}
    delete_workflow(node, "doomed")
    eventually(
        lambda: (
            not (node.data / "blobs/doomed").exists()
            and metric(node, "tutti_blob_pending_deletions") == 0
        )
    )
    eventually(lambda: bundles.get(name).status == 404)
    assert problem(gone.upload(b"late")) == (404, "instance_not_found")
    assert kept.read(name) == b"data"
    eventually(
        lambda: (
            (metric(node, "tutti_blobs"), metric(node, 'tutti_blob_bytes{location="store"}'))
            == (1, 4)
        )
    )


def test_retention_deletes_the_blobs_of_expired_instances_only(start_node):
    node = start_node("--shards", 2, "--runs-kept-max", 1)
    old = Blobs(node, new_instance(node, "aging"))
    name = old.store(b"data")
    (node.data / "blobs/aging/1" / digest(b"left by a crash")).write_bytes(b"left by a crash")
    new = Blobs(node, run_instance(node, "aging"))
    new.store(b"data")
    eventually(lambda: not (node.data / "blobs/aging/1").exists())
    assert problem(old.get(name)) == (404, "run_expired")
    assert new.read(name) == b"data"


def test_blobs_survive_a_kill_and_are_in_snapshots_and_disk_usage(start_node, tmp_path):
    node = start_node("--shards", 2)
    scopes, data, unfinished = (
        (new_instance(node, "kept"), "/workflows/kept"),
        content(3 * MIB),
        content(2 * MIB, seed=9),
    )
    for scope in scopes:
        Blobs(node, scope).store(data)
    assert Blobs(node, scopes[0]).piece(unfinished, 0).status == 202
    node.stop(signal.SIGKILL)
    node = start_node(folder=node.folder)
    assert not [path for path in (node.data / "blobs/.uploads").rglob("*") if path.is_file()]
    assert eventually(lambda: Blobs(node, scopes[0]).piece(unfinished, MIB).json.get("offset") == 0)
    # The node cuts short a measurement that takes long, and keeps its result for a while.
    disk = eventually(
        lambda: (found := node.get("/node")["disk"])["largest_workflows"] and found, PATIENCE
    )
    assert 3 * MIB <= disk["blobs_bytes"] < 4 * MIB
    assert disk["largest_workflows"][0]["workflow_id"] == "kept"
    assert disk["largest_workflows"][0]["bytes"] >= 3 * MIB
    shell(node, "-e", "snapshot one --yes")
    shutil.move(node.data / "snapshots/one", tmp_path / "data")
    shutil.rmtree(node.data / "blobs")
    restored = start_node(folder=tmp_path)
    assert [Blobs(restored, scope).read(digest(data)) for scope in scopes] == [data, data]


def test_a_blob_never_takes_the_reserve_of_the_disk(start_node, tmp_path):
    node = start_node(
        "--shards",
        1,
        "--reserve-disk-bytes",
        f"{max(0, shutil.disk_usage(tmp_path).free - (2500 << 20))}B",
    )
    blobs = Blobs(node, new_instance(node, "full"))
    name = blobs.store(b"small")
    answer = blobs.piece(b"x", 0, size=5 << 30)
    assert (*problem(answer), answer.json["retryable"]) == (503, "disk_full", True)
    assert (
        metric(node, 'tutti_blob_failures_total{reason="disk_full"}'),
        metric(node, "tutti_blob_uploads"),
    ) == (1, 0)
    assert blobs.read(name) == b"small"


def test_an_upload_continues_after_its_disk_was_full(start_node, tmp_path):
    uploads = tmp_path / "store/.uploads"
    node = start_node("--shards", 1, "--blob-store", tmp_path / "store")
    blobs, data = Blobs(node, new_instance(node, "full")), content(2 * MIB)
    assert blobs.piece(data, 0).status == 202
    (staged,) = uploads.glob("*/*")
    staged.rename(tmp_path / "aside")
    staged.symlink_to("/dev/full")
    assert problem(blobs.piece(data, MIB)) == (503, "disk_full")
    (tmp_path / "aside").rename(staged)
    assert blobs.piece(data, MIB).status == 200
    assert blobs.read(digest(data)) == data


def test_a_directory_that_is_not_mounted_is_unavailable_and_not_empty(start_node, tmp_path):
    store = tmp_path / "store"
    node = start_node("--shards", 1, "--blob-store", store)
    blobs = Blobs(node, new_instance(node, "shared"))
    name = blobs.store(b"data")
    store.rename(tmp_path / "elsewhere")
    store.mkdir()
    assert {problem(blobs.get(name)), problem(blobs.upload(b"more"))} == {
        (503, "blob_store_unavailable")
    }
    store.rmdir()
    (tmp_path / "elsewhere").rename(store)
    assert blobs.read(name) == b"data"
    blobs.store(b"more")


@pytest.mark.parametrize(
    "damage",
    [pathlib.Path.unlink, lambda path: path.write_bytes(b"lo")],
    ids=["deleted", "truncated"],
)
def test_a_lost_blob_is_reported_and_an_upload_repairs_it(node, instance, damage):
    blobs = Blobs(node, instance)
    name = blobs.store(b"lost")
    damage(node.data / "blobs/values/1" / name)
    assert problem(blobs.get(name)) == (500, "blob_data_lost")
    assert blobs.read(blobs.store(b"lost")) == b"lost"


def test_a_damaged_blob_of_the_right_size_cannot_be_downloaded(start_node):
    node = start_node("--shards", 1)
    blobs = Blobs(node, new_instance(node, "damaged"))
    small, large = blobs.store(b"100"), blobs.store(b"1" * 5 * MIB)
    for name in (small, large):
        with (node.data / "blobs/damaged/1" / name).open("r+b") as file:
            file.write(b"9")
    with pytest.raises((http.client.IncompleteRead, ConnectionResetError)):
        blobs.get(large)
    assert problem(blobs.get(small)) == (500, "blob_data_lost")
    assert metric(node, 'tutti_blob_failures_total{reason="blob_data_lost"}') == 2


def test_local_blobs_must_move_before_the_node_uses_another_store(start_node, tmp_path):
    node = start_node("--shards", 2)
    scope = new_instance(node, "moving")
    name = Blobs(node, scope).store(b"data")
    node.stop()
    cluster, shared = ("--listen", free_address()), ("--blob-store", tmp_path)
    for options in (cluster, shared):
        assert str(node.data / "blobs") in startup_error(node.folder, *options)
    assert not (node.data / "cluster").exists()
    shutil.move(node.data / "blobs/moving", tmp_path)
    assert Blobs(start_node(*cluster, *shared, folder=node.folder), scope).read(name) == b"data"


@pytest.mark.parametrize(
    ("options", "named"),
    [
        (("--blob-store", "gs://bucket"), "blob-store"),
        (("--blob-store", "s3://"), "blob-store"),
        (("--s3-region", "eu-west-1"), "s3-region"),
        (("--blob-store", "/dev/null/store"), "blob-store"),
        (("--blob-store", "s3://bucket", "--s3-endpoint", "127.0.0.1:9"), "s3-endpoint"),
        (
            ("--blob-store", "s3://bucket", "--s3-endpoint", "http://127.0.0.1:9"),
            "AWS_ACCESS_KEY_ID",
        ),
    ],
)
def test_a_store_that_cannot_work_stops_the_start(tmp_path, options, named):
    assert named in startup_error(tmp_path, *options)


def test_the_example_of_the_manual_works_in_nested_loops(node):
    page = (ROOT / "docs/operate/blob-store.md").read_text()
    script = re.search(r"```sh\n(echo.*?)```", page, re.DOTALL)[1]
    job = {"job": {"id": "write", "type": "shell", "script": script, "retry": {"errors": 0}}}
    for name in ("inner", "outer"):
        job = {
            "foreach": {
                "id": name,
                "ranges": {f"{name}_index": {"from": 0, "to": 2}},
                "jobs": [job],
            }
        }
    node.run("workflow: " + json.dumps({"id": "looped", "owner": "ana", "jobs": [job]}))
    assert Blobs(node, "/workflows/looped/instances/1").read(digest(b"hello\n")) == b"hello\n"


def test_a_step_can_set_its_own_server(node):
    node.run("""workflow: {id: own, owner: ana, jobs: [job: {id: a, type: shell, retry: {errors: 0},
        env: {TUTTI_SERVER: elsewhere}, script: 'test "$TUTTI_SERVER $TUTTI_BLOB_SCOPE" = "elsewhere own/1"'}]}""")
