"""Locations with their own settings, multipart uploads and parallel reads, against MinIO."""

import base64
import collections
import re
import signal
import threading

import pytest
from backup_harness import back_up, backup_after, offline, restore
from blob_harness import MIB, Blobs, content, digest, new_instance
from executor_harness import Executor, executor_port, make_token
from harness import PATIENCE, eventually
from minio_harness import Minio
from s3_harness import S3Proxy, error_document

LARGE = content(32 * MIB + 5)
NAME = digest(LARGE)


@pytest.fixture(scope="module")
def minio(tmp_path_factory):
    started = Minio(
        tmp_path_factory.mktemp("minio"),
        MINIO_DOMAIN="localhost",
        MINIO_KMS_SECRET_KEY=f"own:{base64.b64encode(content(32)).decode()}",
    )
    started.make_bucket("tutti")
    started.make_bucket("offsite")
    yield started
    started.stop()


@pytest.fixture
def s3(minio):
    with S3Proxy(minio) as proxy:
        yield proxy


def operation(request):
    if part := re.search(r"partNumber=(\d+)", request.target):
        return int(part[1])
    if "uploadId" in request.target:
        return "complete" if request.method == "POST" else "abort"
    return "create" if "?uploads" in request.target else None


def open_uploads(minio):
    return minio.request("GET", "tutti?uploads=").count(b"<UploadId>")


def signed_for(requests):
    return {
        (
            one.headers["Host"].split(":")[0],
            one.access_key,
            one.headers["Authorization"].split("/")[2],
        )
        for one in requests
    }


def test_the_blob_store_and_the_backups_have_their_own_settings(start_node, minio, s3, tmp_path):
    keys = minio.temporary_credentials()
    (tmp_path / "keys").write_text(
        "[default]\n[offsite]\naws_access_key_id={AccessKeyId}\naws_secret_access_key={SecretAccessKey}\n"
        "aws_session_token={SessionToken}\n".format(**keys)
    )
    with S3Proxy(minio) as other:
        offsite = (
            f"s3://offsite/saved?endpoint=http://localhost:{other.server_port}&addressing=virtual&region=eu-north-1"
            f"&credentials-file={tmp_path}/keys&profile=offsite&encryption=aws:kms&kms-key=own"
        )
        node = start_node(
            "--shards",
            1,
            "--blob-store",
            "s3://tutti/own?region=us-west-2",
            "--backup-to",
            offsite,
            "--backup-interval",
            "1h",
            *s3.access,
        )
        backup_after(node, 0)
        Blobs(node, new_instance(node, "orders")).store(LARGE)
        back_up(node, "s3://offsite/saved/")
        back_up(node, "s3://offsite/yearly")
        assert b"is the blob store" in node.call("POST", "/backups", {"to": "s3://tutti/own"}).body
        assert (
            b"cannot set identity-endpoint"
            in node.call(
                "POST",
                "/backups",
                {"to": f"s3://tutti/a?identity=container&identity-endpoint={s3.url}"},
            ).body
        )
        for setting in (
            f"endpoint={other.url}",
            f"credentials-file={tmp_path}/keys",
            f"ca-file={tmp_path}/keys",
        ):
            assert (
                "cannot set"
                in node.tutti("backup", "list", "--from", f"s3://tutti/a?{setting}", code=4).stderr
            )
        node.tutti("backup", "list", "--from", offsite.replace("saved", "yearly"))
        node.stop()
        restore(
            offsite,
            tmp_path,
            "--blob-store",
            "s3://tutti/restored",
            "--s3-region",
            "us-west-2",
            *s3.access,
        )
        assert "profile [typo]" in offline(
            tmp_path, "admin", "verify", offsite.replace("=offsite", "=typo"), code=4
        )
        assert signed_for(other.requests) == {
            ("offsite.localhost", keys["AccessKeyId"], "eu-north-1")
        }
        assert {
            operation(one) for one in other.requests if one.headers["x-amz-server-side-encryption"]
        } == {None, "create"}
    assert signed_for(s3.requests) == {("127.0.0.1", "testkey", "us-west-2")}
    assert digest(minio.request("GET", f"tutti/restored/orders/1/{NAME}")) == NAME


def test_a_multipart_upload_is_aborted_after_a_failure_and_retried_by_part(start_node, minio, s3):
    node = start_node("--shards", 1, "--blob-store", "s3://tutti/parts", *s3.access)
    blobs = Blobs(node, new_instance(node, "orders"))
    for offset in range(0, 32 * MIB, MIB):
        blobs.piece(LARGE, offset, name=NAME)

    def finish(rule):
        s3.take()
        s3.rule = rule
        answer = blobs.request(
            "PUT", f"{NAME}?size={len(LARGE)}&offset={32 * MIB}&upload=one", LARGE[32 * MIB :]
        )
        return answer, collections.Counter(filter(None, map(operation, s3.take())))

    for failing, response in (
        (2, (403, "InvalidPart")),
        ("complete", (200, b" \n " + error_document("InvalidPart").encode())),
    ):
        answer, sent = finish(
            lambda request, failures={failing: response, "PUT": (403, "InvalidPart")}: failures.get(
                operation(request) or request.method
            )
        )
        assert (answer.status, b"InvalidPart" in answer.body, sent["abort"]) == (503, True, 1)
        assert (open_uploads(minio), minio.keys("tutti", "parts/orders")) == (0, [])

    seen = collections.Counter()

    def disturb(request):
        seen[kind := operation(request)] += 1
        if (kind, seen[kind]) == (3, 1):
            request.body = request.body[::-1]
        if (kind, seen[kind]) == ("complete", 2):
            assert open_uploads(minio) == 1
            s3.forward(request)
        return {
            (2, 1): (503, "SlowDown"),
            ("complete", 1): (200, b"  "),
            ("complete", 2): (504, b""),
        }.get((kind, seen[kind]))

    answer, sent = finish(disturb)
    assert (answer.status, sent) == (200, {"create": 1, 1: 1, 2: 2, 3: 2, "complete": 3})
    assert digest(minio.request("GET", f"tutti/parts/orders/1/{NAME}")) == NAME


def test_an_upload_whose_parts_are_denied_is_signed_and_sent_whole(start_node, minio, s3):
    node = start_node("--shards", 1, "--blob-store", "s3://tutti/whole", *s3.access)
    s3.rule = lambda request: operation(request) in {1, 2, 3} and (403, "AccessDenied")
    Blobs(node, new_instance(node, "orders")).store(LARGE)
    back_up(node, "s3://offsite/whole")
    uploads = [one for one in s3.take() if one.method == "PUT" and NAME in one.path]
    assert all(one.headers["x-amz-content-sha256"] == digest(one.body) for one in uploads)
    assert (sum(one.body == LARGE for one in uploads), open_uploads(minio)) == (2, 0)


def test_a_node_that_stops_aborts_its_upload(start_node, minio, s3):
    node = start_node("--shards", 1, "--blob-store", "s3://tutti/stopped", *s3.access)
    s3.rule = lambda request: operation(request) == "create" and (501, "NotImplemented")
    Blobs(node, new_instance(node, "orders")).store(LARGE)
    is_uploading = threading.Event()
    s3.rule = lambda request: operation(request) == 3 and (is_uploading.set() or (503, "SlowDown"))
    assert node.call("POST", "/backups", {"to": "s3://tutti/interrupted"}).status == 202
    assert is_uploading.wait(PATIENCE) and open_uploads(minio) == 1
    node.process.send_signal(signal.SIGTERM)
    node.process.wait(PATIENCE)
    assert open_uploads(minio) == 0


@pytest.mark.parametrize("place", ["member", "executor"])
def test_a_file_is_read_in_parallel_and_checked(start_node, minio, s3, tmp_path, request, place):
    node = start_node(
        "--shards",
        1,
        "--blob-store",
        f"s3://tutti/{place}",
        *s3.access,
        *(executor_port() if place == "executor" else ()),
    )
    if place == "executor":
        request.addfinalizer(
            Executor(tmp_path / "executor", [node], make_token(node)).wait_until_ready().stop
        )
    data = LARGE[: 9 * MIB]
    (tmp_path / "data").write_bytes(data)
    both = threading.Barrier(2)

    def join_later_ranges(sent):
        if not sent.headers.get("Range", "bytes=0-").startswith("bytes=0-"):
            both.wait(PATIENCE)

    s3.rule = join_later_ranges
    node.run(f"""workflow: {{id: files, owner: ana, jobs: [
        job: {{id: a, type: shell, script: cp {tmp_path}/data data, output_files: [data], transition: [b]}},
        job: {{id: b, type: shell, script: cmp {tmp_path}/data data, input_files: {{data: a/data}}, retry: {{errors: 0, platform: 0}}}}]}}""")
    assert digest(Blobs(node, "/workflows/files/instances/1").read(digest(data))) == digest(data)
    assert sum(sent.method == "GET" and digest(data) in sent.path for sent in s3.take()) == 6

    s3.rule = lambda sent: (
        sent.headers.get("Range", "").startswith("bytes=0-") and (206, s3.forward(sent)[2][::-1])
    )
    failed = node.tutti("run", "--", "files", code=1)
    assert "digest" in failed.stdout + failed.stderr


def test_the_doctor_reports_a_missing_bucket_before_a_step_needs_it(start_node, minio, s3):
    def failures():
        return {
            one["subject"]: "NoSuchBucket" in one["message"]
            for one in node.get("/cluster/doctor")["findings"]
            if one["check"] == "storage"
        }

    node = start_node(
        "--shards",
        1,
        "--blob-store",
        "s3://late/live",
        "--backup-to",
        "s3://late/saved",
        "--backup-interval",
        "1s",
        *s3.access,
    )
    eventually(lambda: failures() == {"node 1": True, "continuous backup": True})
    minio.make_bucket("late")
    eventually(lambda: not failures())


def test_objects_stay_in_a_prefix_that_includes_the_settings(start_node, minio, s3, tmp_path):
    """Release 0.4.0 stored them there, as a final question mark does."""
    store, saved = "s3://tutti/early?region=us-east-1", "s3://offsite/early/?region=us-east-1"
    node = start_node("--shards", 1, "--blob-store", f"{store}?", *s3.access)
    kept = Blobs(node, new_instance(node, "orders")).store(b"kept")
    backups = [back_up(node, f"{saved}?")["name"]]
    node.stop()

    s3.rule = lambda _: (403, "InvalidAccessKeyId")
    node = start_node("--blob-store", store, *s3.access, folder=node.folder)
    blobs = Blobs(node, "/workflows/orders/instances/1")
    assert "InvalidAccessKeyId" in blobs.upload(b"new").json["detail"]
    s3.rule = lambda _: None
    assert blobs.read(kept) == b"kept"
    assert (
        minio.request("GET", f"tutti/early%3Fregion%3Dus-east-1/orders/1/{blobs.store(b'new')}")
        == b"new"
    )
    backups.append(back_up(node, saved)["name"])
    for name in backups:
        assert name in str(
            offline(tmp_path, "admin", "restore", "--from", saved, "--list", *s3.access)
        )


@pytest.mark.parametrize("case", ["denied", "relative", "long"])
def test_settings_work_if_s3_rejects_them_as_a_prefix(start_node, minio, s3, case):
    s3.rule = lambda sent: "denied%3F" in sent.target and (403, "AccessDenied")
    path = {"denied": "", "relative": "/usr/..", "long": "%2F" * 400}[case] + str(minio.credentials)
    node = start_node(
        "--shards", 1, "--blob-store", f"s3://tutti/{case}?credentials-file={path}", *s3.endpoint
    )
    name = Blobs(node, new_instance(node, "orders")).store(b"new")
    assert minio.request("GET", f"tutti/{case}/orders/1/{name}") == b"new"
