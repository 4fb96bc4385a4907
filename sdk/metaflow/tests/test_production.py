"""Flows on a node with authentication, whose steps run in sandboxes under other accounts. nightly_production.py has the long cases."""

import pytest
from metaflow_harness import AWS_SECRETS, BOB_UID, PYTHON, errors_of_run, give_to_bob, s3_variables
from role_harness import grant


@pytest.mark.nightly
def test_a_flow_for_kubernetes_runs_with_s3(secured, command, datastore, minio, monkeypatch):
    for name, value in (
        s3_variables(minio)
        | {"METAFLOW_NAMESPACED_EVENTS_PREFIX": "team", "METAFLOW_SERVICE_AUTH_KEY": "key"}
    ).items():
        monkeypatch.setenv(name, value)
    create = (
        "on_s3.py",
        "create",
        "--python",
        PYTHON,
        *(f"--secret={entry}" for entry in AWS_SECRETS),
    )
    assert "--ignore-attribute image" in command(*create, code=1).stderr
    assert (
        "lacks requests and boto3"
        in command("default_image.py", "--name", "OnS3", "create", "--pods", code=1).stderr
    )
    monkeypatch.setenv("METAFLOW_KUBERNETES_SECRETS", "team-keys")
    command(*create, "--pods")
    start = secured.get("/workflows/OnS3/versions/active")["workflow"]["steps"][1]["step"]["params"]
    assert (start["kubernetes"]["value"]["image"]["value"], "job_memory_mb" in start) == (
        "registry.invalid/train:1",
        False,
    )
    assert "team-keys" in str(start["kubernetes"])
    warnings = command(*create, "--ignore-attribute", "image").stderr
    assert "not in the image registry.invalid/train:1" in warnings
    assert "do not get your setting METAFLOW_SERVICE_AUTH_KEY" in warnings
    steps = [
        entry["step"]
        for entry in secured.get("/workflows/OnS3/versions/active")["workflow"]["steps"]
    ]
    assert [step["params"]["job_memory_mb"]["value"] for step in steps[1:]] == [64, 48]
    give_to_bob(datastore)
    grant(secured, "bob", "run signal:team.scores")
    assert errors_of_run(secured, "OnS3") == ""
    assert f"sum 66 True as {BOB_UID}" in secured.tutti("logs", "OnS3", "1", "end").stdout
    assert any(
        key.endswith("0.task_stdout.log")
        for key in minio.keys("flows", "metaflow/OnS3/")
        if "/end/" in key
    )
    assert secured.get("/signals/team.scores/instances/latest")["seq_id"] == 1
