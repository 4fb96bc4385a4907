"""What backups and the blob store send to S3, and how they cope with its errors and dialects."""

import base64
import collections
import contextlib
import hashlib
import itertools
import re
import threading
import time
import types
import urllib.parse

import pytest
from backup_harness import back_up, backup_after, offline, restore
from blob_harness import Blobs, content, delete_workflow, metric, new_instance
from harness import Node, eventually
from minio_harness import Minio
from s3_harness import S3Proxy

VALUES = [content(3000, seed) for seed in range(40)]
KMS_KEY = "tutti-key"


@pytest.fixture(scope="module")
def minio(tmp_path_factory):
    started = Minio(
        tmp_path_factory.mktemp("minio"),
        MINIO_KMS_SECRET_KEY=f"{KMS_KEY}:{base64.b64encode(content(32)).decode()}",
    )
    started.make_bucket("tutti")
    yield started
    started.stop()


@pytest.fixture
def s3(minio):
    with S3Proxy(minio) as proxy:
        yield proxy


@pytest.fixture(scope="module")
def saved(minio, tmp_path_factory):
    """A backup in s3://tutti/saved of a node that has stopped, and its blob store in s3://tutti/live."""
    node = Node(tmp_path_factory.mktemp("node"), "--shards", 2, *minio.options("tutti/live"))
    try:
        scope = new_instance(node, "orders")
        names = [Blobs(node, scope).store(value) for value in VALUES]
        back_up(node, "s3://tutti/saved")
    finally:
        node.stop()
    return types.SimpleNamespace(scope=scope, names=names)


def start_with_values(start_node, *options, count=None):
    node = start_node("--shards", 1, *options)
    blobs = Blobs(node, new_instance(node, "orders"))
    for value in VALUES[:count]:
        blobs.store(value)
    return node


def blob_requests(requests):
    """Counts them by method."""
    names = {hashlib.sha256(value).hexdigest() for value in VALUES}
    return collections.Counter(
        request.method for request in requests if request.path.rpartition("/")[2] in names
    )


class Overlap:
    """A rule that holds the first blob requests of a method until `count` are open, and records the most that were."""

    def __init__(self, method, count):
        self.method, self.numbers, self.barrier = (
            method,
            itertools.count(),
            threading.Barrier(count),
        )
        self.open, self.most = [], 0

    def __call__(self, request):
        if blob_requests([request])[self.method]:
            self.open.append(request)
            self.most = max(self.most, len(self.open))
            if next(self.numbers) < self.barrier.parties:
                with contextlib.suppress(threading.BrokenBarrierError):
                    self.barrier.wait(20)
                time.sleep(0.2)
            self.open.pop()


def test_a_backup_copies_in_parallel_and_lists_what_it_has_after_a_restart(
    start_node, s3, tmp_path
):
    options = ("--blob-store", "s3://tutti/rate/live", "--backup-concurrency", 12, *s3.access)
    node = start_with_values(start_node, *options)
    s3.take()
    s3.rule = Overlap("PUT", 12)
    back_up(node, "s3://tutti/rate/saved")
    assert s3.rule.most == 12
    assert blob_requests(s3.take()) == {"GET": len(VALUES), "PUT": len(VALUES)}

    node.stop()
    s3.page_size = 2
    node = start_node(
        *options,
        "--backup-to",
        "s3://tutti/rate/saved",
        "--backup-interval",
        "1s",
        folder=node.folder,
    )
    backup_after(node, 0)
    assert not blob_requests(s3.take())
    Blobs(node, "/workflows/orders/instances/1").store(b"new")
    backup_after(node, time.time() * 1000)
    assert metric(node, "tutti_backup_pending_blobs") == 0
    assert (
        offline(tmp_path, "admin", "verify", "s3://tutti/rate/saved", *s3.access)["blobs"]
        == len(VALUES) + 1
    )


def test_a_restore_copies_in_parallel_and_only_the_blobs_that_the_store_lacks(
    saved, start_node, s3, minio, tmp_path
):
    flags = ("--blob-store", "s3://tutti/partial", "--concurrency", 9, *s3.access)
    s3.rule = Overlap("GET", 9)
    restore("s3://tutti/saved", tmp_path / "first", *flags)
    assert s3.rule.most == 9
    assert blob_requests(s3.take()) == {"GET": len(VALUES), "PUT": len(VALUES)}

    minio.request("DELETE", f"tutti/partial/orders/1/{saved.names[0]}")
    minio.request("PUT", f"tutti/partial/orders/1/{saved.names[1]}", "--data", "truncated")
    s3.page_size = 7
    restore("s3://tutti/saved", tmp_path / "second", *flags)
    assert blob_requests(s3.take()) == {"GET": 2, "PUT": 2}
    blobs = Blobs(
        start_node(*minio.options("tutti/partial"), folder=tmp_path / "second"), saved.scope
    )
    assert [blobs.read(name) for name in saved.names] == VALUES


def test_a_restore_outlasts_two_seconds_of_throttling(saved, s3, tmp_path):
    throttled = []

    def throttle(request):
        if blob_requests([request]):
            throttled.append(time.monotonic())
            return throttled[-1] < throttled[0] + 2 and (503, "SlowDown")

    s3.rule = throttle
    restore("s3://tutti/saved", tmp_path, *s3.access)
    assert {path.read_bytes() for path in tmp_path.glob("data/blobs/orders/1/*")} == set(VALUES)


@pytest.mark.parametrize(
    ("status", "code", "is_retried"),
    [
        (500, "InternalError", True),
        (502, "", True),
        (429, "", True),
        (400, "RequestTimeout", True),
        (400, "ThrottlingException", True),
        (200, "InternalError", True),
        (200, b'<?xml version="1.0"?><ListBucketResult><Name>', True),
        (403, "AccessDenied", False),
        (301, "PermanentRedirect", False),
        (400, "ExpiredToken", False),
    ],
)
def test_only_transient_errors_are_retried(saved, s3, tmp_path, status, code, is_retried):
    s3.rule = lambda _: len(s3.requests) == 1 and (status, code)
    output = offline(
        tmp_path,
        "admin",
        "restore",
        "--from",
        "s3://tutti/saved",
        "--list",
        *s3.access,
        code=0 if is_retried else 3,
    )
    listings = [request for request in s3.requests if "manifests" in request.target]
    assert len(listings) == (2 if is_retried else 1)
    if not is_retried:
        assert code in output
        assert "tuttid" not in output
        assert ("s3-region" in output) == (status == 301)


def test_an_upload_that_fails_after_status_200_is_repeated(start_node, s3):
    node = start_with_values(start_node, "--blob-store", "s3://tutti/late", *s3.access, count=1)
    failures = [(200, "InternalError")]
    s3.rule = lambda request: request.method == "PUT" and failures and failures.pop()
    blobs = Blobs(node, "/workflows/orders/instances/1")
    value = b"<Error><Code>SlowDown</Code></Error>"
    assert blobs.read(blobs.store(value)) == value


def test_a_restore_finds_the_newest_backup_after_empty_pages_of_a_listing(start_node, s3, tmp_path):
    def empty_page(request):
        """As for a range of keys that has only delete markers. MinIO's tokens are keys in Base64."""
        query = dict(urllib.parse.parse_qsl(request.target.partition("?")[2]))
        if "start-after" not in query or "continuation-token" in query:
            return None
        return 200, (
            b"<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>%s</NextContinuationToken></ListBucketResult>"
            % base64.b64encode(query["start-after"].encode())
        )

    node = start_with_values(
        start_node, "--blob-store", "s3://tutti/pages/live", *s3.access, count=1
    )
    names = [back_up(node, "s3://tutti/pages/saved")["name"] for _ in range(3)]
    s3.page_size, s3.rule = 1, empty_page
    assert (
        offline(
            tmp_path,
            "admin",
            "restore",
            "--from",
            "s3://tutti/pages/saved",
            "--data",
            "data",
            *s3.access,
        )["name"]
        == names[-1]
    )
    s3.rule = lambda _: (
        200,
        b"<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>",
    )
    assert "incomplete listing" in offline(
        tmp_path,
        "admin",
        "restore",
        "--from",
        "s3://tutti/pages/saved",
        "--list",
        *s3.access,
        code=3,
    )


def test_a_restore_reaches_s3_through_a_proxy(saved, s3, minio, tmp_path):
    (tmp_path / "login").write_text("ops:secret\n")
    # This name is on loopback too, but does not bypass the proxy.
    restore(
        "s3://tutti/saved",
        tmp_path,
        "--s3-endpoint",
        minio.url.replace("127.0.0.1", "s3.localhost"),
        "--s3-credentials-file",
        minio.credentials,
        "--outbound-proxy",
        s3.url,
        "--outbound-proxy-auth-file",
        "login",
    )
    assert {request.headers["Proxy-Authorization"] for request in s3.requests} == {
        "Basic " + base64.b64encode(b"ops:secret").decode()
    }


def test_a_failed_restore_leaves_nothing_and_can_be_repeated(saved, s3, tmp_path):
    s3.rule = lambda request: saved.names[5] in request.path and (403, "AccessDenied")
    assert saved.names[5] in offline(
        tmp_path,
        "admin",
        "restore",
        "--from",
        "s3://tutti/saved",
        "--data",
        "data",
        *s3.access,
        code=3,
    )
    assert not list((tmp_path / "data").iterdir())
    s3.rule = lambda _: None
    assert offline(
        tmp_path, "admin", "restore", "--from", "s3://tutti/saved", "--data", "data", *s3.access
    )["blobs"] == len(VALUES)


def test_a_bucket_with_object_lock_takes_blobs_and_backups(start_node, s3, minio, tmp_path):
    minio.request("PUT", "locked", "-H", "x-amz-bucket-object-lock-enabled: true")
    rule = (
        "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>GOVERNANCE</Mode>"
        "<Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>"
    )
    minio.request("PUT", "locked?object-lock=", "--data", rule)
    node = start_with_values(start_node, "--blob-store", "s3://locked/live", *s3.access, count=2)
    back_up(node, "s3://locked/saved")
    assert offline(tmp_path, "admin", "verify", "s3://locked/saved", *s3.access)["blobs"] == 2
    # Amazon S3 requires the header there; MinIO only checks it.
    assert {
        request.headers["Content-MD5"]
        == base64.b64encode(hashlib.md5(request.body).digest()).decode()
        for request in s3.requests
        if request.method == "PUT"
    } == {True}


def back_up_until(node, place, is_done):
    """Each call starts a new set once the newest is a second old."""
    eventually(lambda: is_done(node.tutti("backup", "--to", place, "--retention", "1s", code=None)))


def test_a_service_without_batch_deletion_gets_single_deletions(start_node, s3, minio):
    s3.rule = lambda request: request.method == "POST" and (400, "NotImplemented")
    node = start_with_values(
        start_node, "--blob-store", "s3://tutti/single/live", *s3.access, count=3
    )
    back_up(node, "s3://tutti/single/saved")
    delete_workflow(node, "orders")
    back_up_until(
        node, "s3://tutti/single/saved", lambda _: not minio.keys("tutti", "single/saved/sets/1/")
    )
    eventually(lambda: minio.keys("tutti", "single/live/") == ["single/live/.cluster"])


def test_keys_that_a_batch_deletion_fails_for_are_retried(start_node, s3, minio):
    def fail_each_key(request):
        errors = b"".join(
            b"<Error>%s<Code>InternalError</Code></Error>" % key
            for key in re.findall(rb"<Key>.*?</Key>", request.body)
        )
        return request.method == "POST" and (200, b"<DeleteResult>%s</DeleteResult>" % errors)

    def has_deleted_the_first_set(done):
        assert done.returncode == 0, done.stderr
        return not minio.keys("tutti", "keys/saved/sets/1/")

    s3.rule = fail_each_key
    node = start_with_values(
        start_node, "--blob-store", "s3://tutti/keys/live", *s3.access, count=2
    )
    back_up_until(node, "s3://tutti/keys/saved", has_deleted_the_first_set)


def test_a_backup_that_cannot_delete_expired_sets_fails_and_says_that_it_was_written(
    start_node, s3, tmp_path
):
    s3.rule = lambda request: request.method in ("POST", "DELETE") and (403, "AccessDenied")
    node = start_with_values(
        start_node, "--blob-store", "s3://tutti/kept/live", *s3.access, count=1
    )
    back_up_until(
        node,
        "s3://tutti/kept/saved",
        lambda done: done.returncode == 4 and "was written, but expired" in done.stderr,
    )
    assert offline(tmp_path, "admin", "verify", "s3://tutti/kept/saved", *s3.access)["blobs"] == 1


@pytest.mark.parametrize("encryption", ["default", "AES256", "aws:kms"])
def test_all_objects_have_the_configured_encryption(start_node, s3, minio, tmp_path, encryption):
    prefix = encryption.replace(":", "-")
    options = (
        "--s3-encryption",
        encryption,
        *(("--s3-kms-key", KMS_KEY) if encryption == "aws:kms" else ()),
        *s3.access,
    )
    node = start_with_values(
        start_node, "--blob-store", f"s3://tutti/{prefix}/live", *options, count=1
    )
    back_up(node, f"s3://tutti/{prefix}/saved")
    restore(
        f"s3://tutti/{prefix}/saved",
        tmp_path,
        "--blob-store",
        f"s3://tutti/{prefix}/restored",
        *options,
    )
    keys = minio.keys("tutti", f"{prefix}/")
    assert {key.split("/")[1] for key in keys} == {"live", "saved", "restored"}
    for key in keys:
        headers = minio.request("HEAD", f"tutti/{key}", "--head").decode()
        assert (
            f"X-Amz-Server-Side-Encryption: {encryption}\r" if encryption != "default" else ""
        ) in headers
        assert ("Server-Side-Encryption" in headers, KMS_KEY in headers) == (
            encryption != "default",
            encryption == "aws:kms",
        )
