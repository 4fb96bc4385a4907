"""The credentials of a role. Every node and command here is given an endpoint on loopback, and never uses a real one."""

import os
import subprocess

import pytest
from backup_harness import back_up, offline
from blob_harness import Blobs, new_instance, problem
from harness import BIN, PATIENCE, eventually, free_address
from s3_harness import IdentityService, S3Proxy, error_document

KINDS = ("web-identity", "container", "instance")


@pytest.fixture(scope="module")
def bucket(minio):
    minio.make_bucket("tutti")
    return "s3://tutti"


@pytest.fixture
def s3(minio):
    with S3Proxy(minio) as proxy:
        yield proxy


@pytest.fixture
def service(minio, monkeypatch, tmp_path):
    """Sets the variables of all three platforms."""
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        monkeypatch.delenv(name)
    with IdentityService(minio) as started:
        started.token_file = tmp_path / "token"
        started.token_file.write_text(started.token + "\n")
        for name, value in {
            "AWS_ROLE_ARN": started.ROLE_ARN,
            "AWS_WEB_IDENTITY_TOKEN_FILE": started.token_file,
            "AWS_ENDPOINT_URL_STS": started.url,
            "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": started.token_file,
            "AWS_CONTAINER_CREDENTIALS_FULL_URI": started.url + started.CONTAINER_PATH,
            "AWS_EC2_METADATA_SERVICE_ENDPOINT": started.url + "/",
            "AWS_EC2_METADATA_DISABLED": "true",
        }.items():
            monkeypatch.setenv(name, str(value))
        yield started


def identity(service, kind):
    return (
        "--s3-identity",
        kind,
        "--s3-identity-endpoint",
        service.url + (service.CONTAINER_PATH if kind == "container" else ""),
    )


@pytest.fixture
def start_blobs(start_node, service, s3, bucket, tmp_path):
    def start(kind):
        node = start_node(
            "--shards",
            1,
            "--blob-store",
            f"{bucket}/{tmp_path.name}",
            *s3.endpoint,
            *identity(service, kind),
        )
        return Blobs(node, new_instance(node, "orders"))

    return start


@pytest.mark.parametrize("kind", KINDS)
def test_a_role_serves_blobs_backups_and_restores(start_blobs, service, s3, bucket, tmp_path, kind):
    blobs = start_blobs(kind)
    assert [blobs.read(blobs.store(value)) for value in (b"one", b"two")] == [b"one", b"two"]
    assert len(service.issued) == 1
    back_up(blobs.node, f"{bucket}/saved-{kind}")
    summary = offline(
        tmp_path,
        "admin",
        "restore",
        "--from",
        f"{bucket}/saved-{kind}",
        "--data",
        "data",
        *s3.endpoint,
        *identity(service, kind),
    )
    assert summary["blobs"] == 2
    assert {request.access_key for request in s3.requests} == {
        keys["AccessKeyId"] for keys in service.issued
    }


@pytest.mark.parametrize("kind", KINDS)
def test_the_variables_of_the_platform_name_the_endpoint(service, s3, bucket, tmp_path, kind):
    offline(
        tmp_path,
        "admin",
        "restore",
        "--from",
        f"{bucket}/none",
        "--list",
        *s3.endpoint,
        "--s3-identity",
        kind,
    )
    assert {request.access_key for request in s3.requests} == {service.issued[0]["AccessKeyId"]}


def test_a_role_is_not_used_unless_it_is_configured(service, s3, bucket, tmp_path):
    assert "s3-identity" in offline(
        tmp_path, "admin", "restore", "--from", f"{bucket}/none", "--list", *s3.endpoint, code=4
    )
    offline(tmp_path, "admin", "restore", "--from", f"{bucket}/none", "--list", *s3.access)
    assert not service.requests


def test_steps_do_not_get_the_variables_of_the_role(start_blobs):
    node = start_blobs("container").node
    node.run("workflow: {id: plain, owner: ana, jobs: [job: {id: a, type: shell, script: env}]}")
    variables = node.tutti("logs", "plain", 1, "a", "-o", "text").stdout
    assert ("TUTTI_SERVER=" in variables, "AWS_" in variables) == (True, False)


def test_credentials_are_replaced_before_they_expire_with_the_current_token(
    start_blobs, service, s3
):
    service.lifetime_seconds = 4
    blobs = start_blobs("web-identity")
    name = blobs.store(b"data")
    service.token = "second"
    service.token_file.write_text("second")
    count = len(service.issued)
    eventually(lambda: blobs.read(name) and len(service.issued) > count)
    assert s3.requests[-1].access_key == service.issued[-1]["AccessKeyId"]


def test_valid_credentials_are_kept_while_the_service_fails(start_blobs, service):
    service.lifetime_seconds = 10
    blobs = start_blobs("instance")
    name = blobs.store(b"data")
    service.failure = (500, "")
    eventually(
        lambda: blobs.read(name) and "s3-credentials-not-refreshed" in blobs.node.log.read_text()
    )


def test_credentials_that_s3_rejects_are_replaced_early(start_blobs, service, s3):
    blobs = start_blobs("container")
    name = blobs.store(b"data")
    s3.rule = lambda request: (
        request.access_key == service.issued[0]["AccessKeyId"] and (400, "ExpiredToken")
    )
    eventually(lambda: blobs.get(name).status == 200)
    assert len(service.issued) == 2


def test_a_restore_outlasts_credentials_that_expire_while_it_is_throttled(
    service, s3, bucket, tmp_path
):
    def throttle_and_expire(request):
        if len(s3.requests) < 3:
            return 503, "SlowDown"
        return request.access_key == service.issued[0]["AccessKeyId"] and (400, "ExpiredToken")

    s3.rule = throttle_and_expire
    offline(
        tmp_path,
        "admin",
        "restore",
        "--from",
        f"{bucket}/none",
        "--list",
        *s3.endpoint,
        *identity(service, "container"),
    )
    assert len(service.issued) == 2


@pytest.mark.parametrize(
    ("kind", "failure", "cause"),
    [
        (
            "web-identity",
            (403, f"<ErrorResponse>{error_document('AccessDenied')}</ErrorResponse>"),
            "AccessDenied",
        ),
        ("container", (200, "<html>"), "no valid key"),
        ("instance", (404, ""), "status 404"),
    ],
)
def test_a_failure_names_its_cause_but_no_secret_and_needs_no_restart(
    start_blobs, service, kind, failure, cause
):
    service.failure = failure
    blobs = start_blobs(kind)
    response = blobs.upload(b"data")
    assert problem(response) == (503, "blob_store_unavailable")
    assert cause in response.json["detail"]
    service.failure = None
    eventually(lambda: blobs.upload(b"data").status == 200)
    visible = response.body.decode() + blobs.node.log.read_text()
    for secret in (
        service.token,
        service.CONTAINER_PATH,
        service.issued[0]["SecretAccessKey"],
        service.issued[0]["SessionToken"],
    ):
        assert secret not in visible


@pytest.mark.parametrize(
    ("options", "named"),
    [
        (("--s3-identity", "web-identity"), "AWS_ROLE_ARN"),
        (("--s3-identity", "keys"), "s3-identity-endpoint has no effect"),
        (
            ("--s3-identity", "instance", "--s3-credentials-file", "/dev/null"),
            "s3-credentials-file has no effect",
        ),
        (
            ("--s3-identity", "instance", "--s3-encryption", "AES256", "--s3-kms-key", "key"),
            "s3-kms-key has no effect",
        ),
        (("--s3-identity", "instance", "--s3-encryption", "kms"), "aws:kms"),
    ],
)
def test_settings_that_cannot_work_stop_the_start(tmp_path, options, named):
    endpoint = f"http://{free_address()}"
    done = subprocess.run(
        [
            BIN / "tuttid",
            "--data",
            tmp_path,
            "--http",
            "127.0.0.1:0",
            "--blob-store",
            "s3://bucket",
            "--s3-endpoint",
            endpoint,
            "--s3-identity-endpoint",
            endpoint,
            *options,
        ],
        env={},
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )
    assert done.returncode != 0
    assert named in done.stderr
