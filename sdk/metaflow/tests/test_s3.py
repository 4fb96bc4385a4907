"""A flow whose datastore is a real MinIO."""

import pytest
from minio_harness import ACCESS_KEY, SECRET_KEY, Minio


@pytest.fixture
def minio(tmp_path):
    started = Minio(tmp_path)
    yield started
    started.stop()


def test_a_flow_keeps_its_artifacts_in_s3(node, command, minio, monkeypatch):
    minio.make_bucket("flows")
    aws = {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY, "AWS_EC2_METADATA_DISABLED": "true"}
    settings = {"METAFLOW_DEFAULT_DATASTORE": "s3", "METAFLOW_DATASTORE_SYSROOT_S3": "s3://flows/metaflow", "METAFLOW_S3_ENDPOINT_URL": minio.url}
    for name, value in (aws | settings).items():
        monkeypatch.setenv(name, value)
    for name, value in aws.items():
        node.ok("PUT", f"/secrets?name=aws/{name}", {"value": value})
    command("on_s3.py", "create", *(f"--secret={name}=aws/{name}" for name in aws))
    done = node.tutti("run", "OnS3", code=None)
    assert done.returncode == 0, node.tutti("errors", "OnS3", "1", "-o", "text", code=None).stdout
    assert "sum 66 True" in node.tutti("logs", "OnS3", "1", "end").stdout
    assert any("/end/" in key for key in minio.keys("flows", "metaflow/OnS3/"))
