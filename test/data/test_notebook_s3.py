"""Notebook steps that read from and write to a real S3 service through a connection."""

import json
import subprocess

import pytest
from harness import ROOT
from minio_harness import ACCESS_KEY, SECRET_KEY

ENVIRONMENT = ROOT / "build/notebooks/bin"
PUT = """import boto3, sys
boto3.client("s3").put_object(Bucket="notebooks", Key="in/report.ipynb", Body=sys.stdin.read())"""
CODE = """import boto3
boto3.client("s3").put_object(Bucket="notebooks", Key=f"out/{day}.txt", Body="")
print("result", 6 * 7 * 101)"""


@pytest.fixture
def notebook_node(start_node):
    return start_node("--papermill", ENVIRONMENT / "papermill", "--shards", 1)


def workflow(notebook, keys=""):
    job = f"id: a, {keys}notebook: {json.dumps(notebook)}"
    return f"workflow:\n  id: report\n  owner: ana\n  params: {{day: monday}}\n  jobs:\n    - job: {{{job}}}\n"


@pytest.mark.nightly
def test_a_notebook_is_read_from_and_written_to_s3(notebook_node, minio):
    cell = {
        "cell_type": "code",
        "id": "c",
        "metadata": {},
        "outputs": [],
        "execution_count": None,
        "source": CODE,
    }
    kernel = {"name": "python3", "display_name": "Python", "language": "python"}
    minio.make_bucket("notebooks")
    subprocess.run(
        [ENVIRONMENT / "python", "-c", PUT],
        text=True,
        check=True,
        input=json.dumps(
            {
                "nbformat": 4,
                "nbformat_minor": 5,
                "metadata": {"kernelspec": kernel},
                "cells": [cell],
            }
        ),
        env={
            "AWS_ENDPOINT_URL": minio.url,
            "AWS_ACCESS_KEY_ID": ACCESS_KEY,
            "AWS_SECRET_ACCESS_KEY": SECRET_KEY,
            "AWS_EC2_METADATA_DISABLED": "true",
        },
    )
    for name, value in (("access", ACCESS_KEY), ("secret", SECRET_KEY)):
        notebook_node.tutti("secret", "set", name, "--file", notebook_node.file(value, name))
    notebook_node.ok(
        "POST",
        "/connections",
        {
            "connection": {
                "name": "lake",
                "url": "s3://notebooks",
                "endpoint": minio.url,
                "access_key": {"secret": "access"},
                "secret_key": {"secret": "secret"},
            }
        },
    )
    notebook_node.run(
        workflow(
            {
                "connection": "lake",
                "input_path": "s3://notebooks/in/report.ipynb",
                "output_path": "s3://notebooks/out/${day}.ipynb",
            },
            "retry: {errors: 0}, ",
        )
    )
    assert minio.keys("notebooks", "out/") == ["out/monday.ipynb", "out/monday.txt"]
    assert b"result 4242" in minio.request("GET", "notebooks/out/monday.ipynb")


def test_an_unsuitable_connection_fails_the_step_without_a_retry(notebook_node):
    for connection, message in (
        ({"url": "sqlite://"}, "lake is not an s3 connection"),
        ({"url": "s3://notebooks"}, "needs access_key and secret_key"),
    ):
        notebook_node.ok("POST", "/connections", {"connection": {"name": "lake", **connection}})
        notebook_node.run(workflow({"connection": "lake", "input_path": "missing.ipynb"}), code=1)
        attempt = notebook_node.get(
            "/workflows/report/instances/latest/runs/1/steps/a/attempts/latest"
        )
        assert attempt["step_attempt_id"] == 1
        assert message in json.dumps(attempt["timeline"])


def test_a_job_template_cannot_select_the_connection_of_a_notebook(notebook_node):
    settings = {"type": "MAP", "value": {"connection": {"type": "STRING", "value": "lake"}}}
    notebook_node.ok(
        "POST",
        "/job-templates",
        {
            "owner": "ana",
            "status": "stable",
            "support": "ana",
            "definition": {
                "job_type": "shared",
                "step_type": "Notebook",
                "params": {"notebook": settings},
            },
        },
    )
    notebook_node.run(workflow({"input_path": "missing.ipynb"}, "type: shared, "), code=1)
    attempt = notebook_node.get("/workflows/report/instances/latest/runs/1/steps/a/attempts/latest")
    assert "must be written in the step itself" in json.dumps(attempt["timeline"])
