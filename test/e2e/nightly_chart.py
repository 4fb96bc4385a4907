"""The Helm chart against a real kube-apiserver: its objects, and how its members create, restore and recover a cluster."""

import base64
import json
import re
import types

import pytest
import yaml
from backup_harness import back_up
from chart_harness import Release
from executor_harness import Executor
from kubernetes_harness import running_kubernetes
from minio_harness import Minio
from s3_harness import S3Proxy
from test_kubernetes import TEMPLATE

WORKFLOW = "tutti: 2\nworkflow: {id: hello, owner: ana, jobs: [job: {id: a, type: shell, script: 'seq 5000 | tee numbers', output_files: [numbers]}]}"


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with running_kubernetes(tmp_path_factory.mktemp("kubernetes")) as started:
        yield started


@pytest.fixture
def release(api, tmp_path):
    with Release(api, f"flows-{next(api.numbers)}", tmp_path) as created:
        yield created


def run_on_an_executor(release):
    """It joins with the token from the Secret."""
    members = [
        types.SimpleNamespace(options=("--executor-listen", pod.executor_port))
        for pod in release.pods
    ]
    executor = Executor(release.folder / "executor", members, release.secret()["executor-token"])
    try:
        (release.folder / "hello.yaml").write_text(WORKFLOW)
        release.pods[1].tutti("run", release.folder / "hello.yaml")
        release.wait_until(
            lambda: has_the_run(release) and len(list(release.folder.glob("blobs/hello/1/*"))) > 0
        )
    finally:
        executor.stop()


def has_the_run(release):
    return release.pods[0].tutti("logs", "hello", 1, "a", "-o", "text", code=None).stdout.split()[
        -1:
    ] == ["5000"]


@pytest.mark.parametrize(
    "settings",
    [
        ("bootstrap.enabled=false",),
        (
            "members.createPods=true",
            "executors.pools.gpu.serviceAccountAnnotations.role=trainer",
            "service.type=LoadBalancer",
        ),
    ],
)
def test_kubernetes_accepts_the_chart_and_its_pods_are_restricted(release, settings):
    release.install("secretKeySecret=key", "members.storageClassName=fast", *settings)
    for kind in ("statefulsets", "deployments"):
        for workload in release.get(kind, "/apis/apps/v1")["items"]:
            pod = workload["spec"]["template"]
            pod["metadata"]["name"] = workload["metadata"]["name"]
            for claim in workload["spec"].get("volumeClaimTemplates", []):
                name = claim["metadata"]["name"]
                pod["spec"]["volumes"].append(
                    {"name": name, "persistentVolumeClaim": {"claimName": name}}
                )
            release.api.ok(
                "POST", f"/api/v1/namespaces/{release.namespace}/pods?fieldValidation=Strict", pod
            )


def test_a_member_creates_the_pod_of_a_step_under_pod_security_and_a_quota(release):
    member, path = release.pods[0], f"/api/v1/namespaces/{release.namespace}/resourcequotas"
    hard = {"limits.cpu": "1", "limits.memory": "1Gi"}
    release.api.ok("POST", path, {"metadata": {"name": "all"}, "spec": {"hard": hard}})
    release.api.ok(
        "PATCH", f"{path}/all/status", {"status": {"hard": hard, "used": dict.fromkeys(hard, "0")}}
    )
    # The test has no /var/run/secrets.
    options = {
        "kubernetes-api": f"https://{release.api.address}",
        "kubernetes-namespace": release.namespace,
        "kubernetes-token-file": "/run/tutti-bootstrap/token",
        "kubernetes-ca-file": "/run/tutti-bootstrap/ca.crt",
    }
    release.install(
        {
            "imagePullSecrets": [{"name": "registry"}],
            "imagePullPolicy": "Never",
            "members": {
                "replicas": 1,
                "createPods": True,
                "stepPodTemplate": yaml.safe_load(TEMPLATE),
                "options": options,
            },
        }
    )
    member.start()
    release.wait_until(lambda: "admin-token" in release.secret())
    (release.folder / "hello.yaml").write_text(
        WORKFLOW.replace("shell,", "shell, kubernetes: {image: trainer, cpu: 1, memory: 1Gi},")
    )
    member.tutti("run", release.folder / "hello.yaml", "--detach")
    [pod] = release.wait_until(lambda: release.get("pods")["items"])
    assert (
        pod["spec"]["imagePullSecrets"],
        pod["spec"]["initContainers"][0]["imagePullPolicy"],
    ) == ([{"name": "registry"}], "Never")


def test_the_members_create_one_cluster_and_never_a_second(release):
    first, second, third = release.pods
    assert "kubectl exec" not in re.sub(r"-n \S+ ", "", release.install())
    first.start()
    second.start()
    release.wait_until(lambda: "report an empty volume: 2" in first.log("bootstrap"))
    third.start()
    release.wait_until_whole()
    run_on_an_executor(release)

    tokens = release.secret()
    release.install("executors.replicas=3")
    assert release.secret() == tokens
    release.api.ok(
        "PATCH",
        f"/api/v1/namespaces/{release.namespace}/secrets/tutti-bootstrap",
        {"stringData": {"join-token-time": "1"}},
    )
    release.wait_until(lambda: release.secret()["join-token"] != tokens["join-token"])

    # The Secret is lost together with the volume of the member that creates clusters.
    release.uninstall()
    first.lose_volume()
    release.install()
    first.start()
    release.wait_until(lambda: "report an empty volume: 1, 2" in first.log("bootstrap"))
    second.start()
    third.start()
    release.wait_until(
        lambda: "join-waits" in first.log("tutti") and "admin-token" in release.secret()
    )
    assert "a cluster exists" in first.log("bootstrap")
    second.tutti("node", "remove", 1)
    release.wait_until_whole()
    assert has_the_run(release)


def test_a_release_restores_a_backup_into_empty_volumes(release):
    release.install()
    release.start()
    run_on_an_executor(release)
    backup = json.loads(
        release.pods[0].tutti("backup", "--to", release.folder / "backups", "-o", "json").stdout
    )["backup"]
    release.uninstall()
    for pod in release.pods:
        pod.lose_volume()

    # A restore that fails must not give an empty cluster.
    release.install(f"bootstrap.restoreFrom={release.folder}/mistyped")
    for pod in release.pods:
        pod.start()
    release.wait_until(release.pods[0].processes[0].poll)
    assert "has no complete backup" in release.pods[0].log("bootstrap")
    assert "initialized" not in release.secret()

    notes = release.install(
        f"bootstrap.restoreFrom={release.folder}/backups",
        f"bootstrap.restoreAt={backup['name']}",
        f"blobStore={release.folder}/new-blobs",
    )
    for pod in release.pods:
        pod.stop()
    release.start()
    assert has_the_run(release)
    assert "tutti cluster resume" in notes
    assert json.loads(release.pods[2].tutti("cluster", "resume").stdout)["was_paused"]

    # The values stay set, and a member that loses its volume now must not restore again.
    release.pods[0].lose_volume()
    release.pods[0].start()
    release.wait_until(lambda: "a cluster exists" in release.pods[0].log("bootstrap"))
    assert "restoring" not in release.pods[0].log("bootstrap")


def test_a_release_restores_through_the_proxy_of_its_members(release, start_node, tmp_path_factory):
    minio = Minio(tmp_path_factory.mktemp("minio"))
    release.callback(minio.stop)
    minio.make_bucket("tutti")
    old = start_node("--shards", 3, *minio.options("tutti/live"))
    old.run(WORKFLOW)
    back_up(old, "s3://tutti/saved")
    old.stop()

    member, proxy, login = (
        release.pods[0],
        release.enter_context(S3Proxy(minio)),
        release.folder / "login",
    )
    login.write_text("ops:secret\n")
    # This name is on loopback too, but does not bypass the proxy.
    options = {
        "s3-endpoint": minio.url.replace("127.0.0.1", "s3.localhost"),
        "s3-credentials-file": str(minio.credentials),
        "outbound-proxy": proxy.url,
        "outbound-proxy-auth-file": str(login),
    }
    release.install(
        {"members": {"replicas": 1, "options": options}},
        "blobStore=s3://tutti/new",
        "bootstrap.restoreFrom=s3://tutti/saved",
    )
    member.start()
    release.wait_until(lambda: "admin-token" in release.secret())
    assert "SUCCEEDED" in member.tutti("runs", "hello").stdout
    assert {
        request.headers["Proxy-Authorization"]
        for request in proxy.requests
        if "/tutti/saved/" in request.target
    } == {"Basic " + base64.b64encode(b"ops:secret").decode()}


def test_a_release_recovers_from_the_one_volume_that_is_left(release):
    release.install()
    release.start()
    run_on_an_executor(release)
    release.uninstall()
    for pod in release.pods[:2]:
        pod.lose_volume()
    release.install("bootstrap.recoverFrom=tutti-2")
    release.start()
    assert json.loads(release.pods[0].tutti("cluster", "resume").stdout)["was_paused"]
    survivor = release.pods[2]
    survivor.stop()
    survivor.start()
    release.wait_until_whole()
    release.wait_until(lambda: has_the_run(release))
    assert len(list(survivor.volume.glob("data.before-recovery-*"))) == 1
