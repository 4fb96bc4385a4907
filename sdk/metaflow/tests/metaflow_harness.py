"""The setup that the guide describes for production: authentication with sandboxes, and an S3 datastore."""

import os
import sys

from isolation_harness import need_namespaces
from login_harness import LoginNode
from minio_harness import ACCESS_KEY, SECRET_KEY

# Steps get these as secrets, and "true" would be masked in their JSON outputs.
AWS = {
    "AWS_ACCESS_KEY_ID": ACCESS_KEY,
    "AWS_SECRET_ACCESS_KEY": SECRET_KEY,
    "AWS_EC2_METADATA_DISABLED": "TRUE",
}
AWS_SECRETS = [f"{name}=aws/{name}" for name in AWS]
BOB_UID = 41002
PYTHON = os.path.join(os.path.realpath(sys.prefix), "bin", "python")


def sandboxing_node(folder, *options):
    need_namespaces()
    node = LoginNode(
        folder, "--sandbox-read", f"{os.path.realpath(sys.prefix)},{sys.base_prefix}", *options
    )
    for name, value in AWS.items():
        node.ok("PUT", f"/secrets?name=aws/{name}", {"value": value})
    return node


def s3_variables(minio):
    minio.make_bucket("flows")
    return AWS | {
        "METAFLOW_DEFAULT_DATASTORE": "s3",
        "METAFLOW_DATASTORE_SYSROOT_S3": "s3://flows/metaflow",
        "METAFLOW_S3_ENDPOINT_URL": minio.url,
    }


def give_to_bob(directory):
    for path in (directory, *directory.rglob("*")):
        os.chown(path, BOB_UID, BOB_UID)


def errors_of_run(node, workflow):
    done = node.tutti("run", workflow, code=None)
    return (
        node.tutti("run", "errors", workflow, "latest", "-o", "text", code=None).stdout
        if done.returncode
        else ""
    )
