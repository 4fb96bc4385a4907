"""The requests of the copy form, by an analyst in a project: three members with authentication and S3, and an executor with sandboxes."""

import pytest
from executor_harness import executor_port
from files_harness import archive, reference, upload
from harness import PATIENCE, ROOT, Cluster, eventually
from login_harness import LoginNode, bearer
from platform_harness import running_executor
from test_mail import attachments, relay_with

UPLOAD = archive({"in.csv": "zip;total\n01067;1.234,50\n"})


@pytest.fixture
def company(tmp_path, minio):
    minio.make_bucket("forms")
    python = (ROOT / "build/data").resolve()
    with relay_with() as relay:
        members = Cluster(
            tmp_path,
            "--smtp-relay",
            relay.url,
            *minio.options("forms/blobs"),
            make_node=lambda folder, *options: LoginNode(folder, *options, *executor_port()),
        )
        try:
            with running_executor(
                tmp_path / "executor",
                members,
                "--python",
                python / "bin/python",
                "--sandbox-read",
                f"{python},{(python / 'bin/python').resolve().parents[1]}",
            ):
                yield members, relay
        finally:
            members.stop()


def test_an_upload_is_previewed_copied_and_mailed(company):
    members, relay = company
    members[0].tutti("project", "create", "sales")
    members[0].tutti("role", "grant", "edit", "user:bo", "--on", "project:sales")
    token = members[0].token("bo")
    node = members[1]
    eventually(lambda: node.whoami(bearer(token)).status == 200)

    def call(method, path, body=None):
        response = node.call(method, f"/workflows/{path}", body, bearer(token))
        response.require_success()
        return response.json

    upload(node, "sales.load", UPLOAD)
    probe = call(
        "POST",
        "sales.load/actions/preview",
        {"from": {"path": "in.csv"}, "bundle": reference(UPLOAD)},
    )
    path = f"{probe['workflow_id']}/instances/{probe['workflow_instance_id']}/test-result"
    eventually(lambda: call("GET", path)["finished"], PATIENCE)
    assert "01067" in str(call("GET", path).get("data")), call("GET", path)

    node.tutti(
        "run",
        node.file(f"""tutti: 2
workflow:
  id: sales.load
  jobs:
    - job: {{id: copy, bundle: "{reference(UPLOAD)}", copy: {{from: {{path: in.csv}}, to: {{path: out.csv}}}}}}
  on_success: {{mail: bo@example.com, attach: copy}}
"""),
        token=token,
    )
    assert [attachments(x[2]) for x in relay.mails] == [
        [("out.csv", b"zip,total\n01067,1234.50\n")]
    ]
