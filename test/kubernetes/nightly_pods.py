"""Pods that cannot start, or are stopped, evicted, deleted and cut off, and nodes that fail while pods run."""

import re
import signal
import time

import pytest
from files_harness import Run, push
from harness import PATIENCE, Cluster, Node, eventually, free_address
from minio_harness import Minio
from pod_harness import (
    MACHINE,
    ONE_RETRY,
    SHELL_IMAGE,
    PodNamespace,
    attempt_of,
    containerd,
    pod_job,
    result_of,
    wait_for_log,
)
from test_kubernetes import OUTPUT, RESTRICTED, TEMPLATE

# It exits with 0 on SIGTERM, which must not count as a success. Only its first attempt waits.
WORK = """
trap 'echo "end $number" >> /shared/events; exit 0' TERM
echo "start $number" >> /shared/events
echo ready
until [ "$number" != 1 ] || [ -e /shared/continue ]; do sleep 0.5; done
echo finished
"""
NUMBER = {"!number<long>": "params.getFromStep('step_attempt_id')"}


@pytest.fixture
def shared(tmp_path):
    (directory := tmp_path / "shared").mkdir()
    return directory


@pytest.fixture
def template(shared, tmp_path):
    """The options that mount `shared` in all pods."""
    (path := tmp_path / "template.yaml").write_text(
        f"spec: {{volumes: [{{name: shared, hostPath: {{path: {shared}}}}}], containers: [volumeMounts: [{{name: shared, mountPath: /shared}}]]}}"
    )
    return ("--kubernetes-pod-template", path)


@pytest.fixture
def pod_node(start_node, space, template):
    # The lease is longer than any test waits, unless the test sets another.
    return lambda *options, lease="1h": start_node(
        *space.node_options(), *template, "--shards", 1, "--executor-lease", lease, *options
    )


def start_work(node):
    run = Run(node, pod_job(WORK, retry=ONE_RETRY, **NUMBER))
    wait_for_log(run, "ready")
    return run


def events(shared):
    return (shared / "events").read_text().splitlines()


def kill_container(pod):
    (status,) = (
        status
        for status in pod["status"]["containerStatuses"]
        if status["name"] == pod["spec"]["containers"][0]["name"]
    )
    containerd(
        "task", "kill", "--signal", "KILL", status["containerID"].removeprefix("containerd://")
    )
    return status


def end_container_as(run, space, reason, exit_code):
    """Reports an end that this cluster cannot cause: a reboot, or the kill of a whole container by cgroup v2."""
    pod = space.running_pod()
    with space.api.frozen_kubelet():
        kill_container(pod)["state"] = {"terminated": {"reason": reason, "exitCode": exit_code}}
        phase = "Running" if len(pod["spec"]["containers"]) > 1 else "Failed"
        space.api.ok(
            "PATCH", f"{space.path_of(pod)}/status", {"status": pod["status"] | {"phase": phase}}
        )
        result_of(run)


def test_a_stop_signals_the_job_and_keeps_its_log(pod_node, space, shared):
    run = start_work(node := pod_node())
    node.tutti("stop", run.name, 1)
    assert (run.wait(), events(shared)) == ("STOPPED", ["start 1", "end 1"])
    assert "ready" in run.log()
    space.wait_until_empty()


@pytest.mark.parametrize("how", ["eviction", "deletion"])
def test_a_terminated_pod_is_a_platform_failure(pod_node, space, shared, how):
    run = start_work(pod_node())
    pod = space.running_pod()
    name, path = pod["metadata"]["name"], space.path_of(pod)
    if how == "eviction":
        space.api.ok(
            "POST",
            f"{path}/eviction",
            {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}},
        )
    else:
        space.api.ok("DELETE", path)
    run.succeeded()
    status, timeline = result_of(run)
    assert (status, name in timeline) == ("PLATFORM_FAILED", True), timeline
    assert events(shared) == ["start 1", "end 1", "start 2"]
    space.wait_until_empty()


def test_a_pod_that_is_deleted_on_an_unreachable_machine_is_not_run_twice(pod_node, space, shared):
    run = start_work(pod_node())
    pod = space.running_pod()
    with space.api.frozen_kubelet():
        space.api.ok("DELETE", f"{space.path_of(pod)}?gracePeriodSeconds=0")
        eventually(lambda: "deleted externally" in run.why()["message"])
        (shared / "continue").touch()
        run.succeeded()
    assert (result_of(run)[0], events(shared)) == ("SUCCEEDED", ["start 1"])


def test_a_restart_of_the_machine_is_retried_without_waiting_for_the_lease(pod_node, space, shared):
    run = start_work(pod_node())
    end_container_as(run, space, "Unknown", 255)
    run.succeeded()
    assert (result_of(run)[0], events(shared)) == ("PLATFORM_FAILED", ["start 1", "start 2"])
    space.wait_until_empty()


def test_a_machine_that_never_reports_again_is_given_up_after_the_lease(pod_node, space, shared):
    run = start_work(pod_node(lease="20s"))
    pod = space.running_pod()
    with space.api.frozen_kubelet():
        kill_container(pod)
        status, timeline = result_of(run)
    run.succeeded()
    assert (status, "unreachable" in timeline, events(shared)) == (
        "PLATFORM_FAILED",
        True,
        ["start 1", "start 2"],
    )


def test_an_image_that_must_not_run_as_root_is_not_retried(pod_node, template):
    template[1].write_text("spec: {securityContext: {runAsNonRoot: true}}")
    run = Run(pod_node(), pod_job("true", retry=ONE_RETRY))
    status, timeline = result_of(run)
    assert (status, "runAsNonRoot" in timeline) == ("FATALLY_FAILED", True)


@pytest.mark.parametrize(
    "sidecar", ["", ", {name: proxy, image: 'localhost/pause:1'}"], ids=["alone", "sidecar"]
)
def test_a_container_without_memory_fails_its_step(pod_node, space, template, sidecar):
    template[1].write_text(
        template[1].read_text().removesuffix("]}")
        + sidecar
        + "], terminationGracePeriodSeconds: 1}"
    )
    run = start_work(pod_node())
    end_container_as(run, space, "OOMKilled", 137)
    assert "raise kubernetes.memory" in run.failure()[1]
    space.wait_until_empty()


def test_failures_name_the_remedy_for_a_pod(pod_node):
    node = pod_node()
    assert "kubernetes.memory" in Run(node, pod_job("kill -9 $$")).failure()[1]
    notebook = {
        "id": "a",
        "notebook": {"input_path": "/a.ipynb"},
        "kubernetes": {"image": SHELL_IMAGE, "executor": True},
    }
    assert "image have papermill" in Run(node, {"job": notebook}).failure()[1]


def test_a_failed_pull_is_shown_and_retried_after_the_start_timeout(pod_node, space):
    image = f"{free_address()}/late:1"
    # The kubelet reports a failed pull only when it tries again.
    run = Run(
        pod_node("--kubernetes-start-timeout", "45s"),
        pod_job("true", pod={"image": image}, retry=ONE_RETRY | {"platform": 5}),
    )
    eventually(lambda: "ImagePull" in run.why()["message"], PATIENCE)
    assert run.why()["reason"] == "pod_pending"
    status, timeline = result_of(run)
    assert (status, image in timeline) == ("PLATFORM_FAILED", True)
    containerd("image", "tag", SHELL_IMAGE, image)
    run.succeeded()
    space.wait_until_empty()


def test_a_pod_that_waits_for_a_machine_has_no_timeout_and_can_be_stopped(pod_node, space):
    run = Run(
        node := pod_node("--kubernetes-start-timeout", "1s"),
        pod_job("true", pod={"memory": "512Ti"}, timeout="1s"),
    )
    eventually(lambda: "Insufficient memory" in run.why()["message"])
    assert node.get(f"{run.path}/status?wait_ms=3000")["status"] == "IN_PROGRESS"
    node.tutti("stop", run.name, 1)
    assert run.wait() == "STOPPED"
    space.wait_until_empty()


@pytest.mark.parametrize(
    ("pod", "cause"),
    [({"memory": "512Ti"}, "Insufficient memory"), ({"gpu": 4}, "exceeded quota")],
    ids=["size", "quota"],
)
def test_a_pod_that_does_not_fit_needs_attention(pod_node, space, pod, cause):
    space.api.ok(
        "POST",
        f"{space.path}/resourcequotas",
        {"metadata": {"name": "gpus"}, "spec": {"hard": {"requests.nvidia.com/gpu": "2"}}},
    )
    eventually(lambda: space.api.ok("GET", f"{space.path}/resourcequotas/gpus")["status"])
    run = Run(
        node := pod_node("--kubernetes-start-timeout", "1s"), pod_job("true", pod=pod, timeout="1s")
    )
    eventually(lambda: cause in run.why()["message"])
    eventually(lambda: cause in str(node.get("/attention")))


def test_a_missing_config_map_is_named(pod_node, space):
    spec = {
        "volumes": [{"name": "settings", "configMap": {"name": "absent-settings"}}],
        "containers": [{"volumeMounts": [{"name": "settings", "mountPath": "/settings"}]}],
    }
    run = Run(pod_node(), pod_job("true", pod={"pod": {"spec": spec}}))
    eventually(
        lambda: space.api.ok("GET", f"{space.path}/events?fieldSelector=reason=FailedMount")[
            "items"
        ]
    )
    eventually(lambda: "absent-settings" in str(run.why()["message"]))


def test_a_role_without_events_loses_only_the_cause(pod_node, space):
    path = f"/apis/rbac.authorization.k8s.io/v1/namespaces/{space.name}/roles/tutti"
    role = space.api.ok("GET", path)
    space.api.ok(
        "PUT",
        path,
        role | {"rules": [rule for rule in role["rules"] if rule["resources"] != ["events"]]},
    )
    spec = {
        "volumes": [{"name": "settings", "configMap": {"name": "late"}}],
        "containers": [{"volumeMounts": [{"name": "settings", "mountPath": "/settings"}]}],
    }
    run = Run(node := pod_node(), pod_job("true", pod={"pod": {"spec": spec}}))
    eventually(lambda: "pod-events-forbidden" in node.log.read_text())
    assert run.why()["message"].endswith("is starting")
    space.api.ok("POST", f"{space.path}/configmaps", {"metadata": {"name": "late"}})
    run.succeeded()


def test_a_push_rejects_memory_in_millibytes(pod_node):
    response = push(pod_node(), "tiny", [pod_job("true", pod={"memory": "512m", "executor": True})])
    assert (response.status, b"512Mi" in response.body) == (400, True)


def test_a_disk_limit_below_the_size_of_the_executor_works_or_is_named(pod_node):
    run = Run(pod_node(), pod_job("sleep 60", pod={"disk": "20Mi"}))
    assert run.wait() == "SUCCEEDED" or re.search("(?i)disk|ephemeral", run.why()["message"]), (
        run.why()["message"]
    )


def test_a_step_gets_the_grace_period_of_its_pod(pod_node, space):
    script = "trap 'echo saving; sleep 15; echo saved; exit 1' TERM; echo ready; sleep 600 & wait"
    run = Run(
        pod_node(), pod_job(script, pod={"pod": {"spec": {"terminationGracePeriodSeconds": 120}}})
    )
    wait_for_log(run, "ready")
    space.api.ok("DELETE", space.path_of(space.running_pod()))
    result_of(run)
    assert "saving" in run.log()
    assert "saved" in run.log(), run.log()


def test_a_wrong_join_address_is_named(start_node, space):
    node = start_node(
        *space.node_options(join=free_address(MACHINE)), "--kubernetes-start-timeout", "20s"
    )
    assert "kubernetes-executor-join" in Run(node, pod_job("true")).failure()[1]
    space.wait_until_empty()


def test_an_invalid_pod_is_not_retried(pod_node, space):
    run = Run(pod_node(), pod_job("true", pod={"memory": "2GB"}, retry=ONE_RETRY))
    assert result_of(run)[0] == "FATALLY_FAILED"
    space.wait_until_empty()


def test_a_job_outlives_a_crash_of_its_node(pod_node, start_node, space, shared):
    run = start_work(node := pod_node())
    node.stop(signal.SIGKILL)
    (shared / "continue").touch()
    run.node = start_node(*node.options, folder=node.folder)
    assert run.succeeded().log() == "ready\nfinished\n"
    assert (events(shared), len(space.created_pods())) == (["start 1"], 1)
    space.wait_until_empty()


def test_a_pod_outlives_rotations_of_the_ca_before_and_after_its_start(
    pod_node, start_node, space, template, shared
):
    template[1].write_text(
        template[1]
        .read_text()
        .replace("spec: {", "spec: {schedulingGates: [name: example.com/wait], ")
    )
    node = pod_node()
    run = Run(node, pod_job(WORK, **NUMBER))
    (pod,) = eventually(space.pods)
    node.tutti("cluster", "rotate-ca")
    space.api.ok("PATCH", space.path_of(pod), {"spec": {"schedulingGates": None}})
    wait_for_log(run, "ready")
    node.tutti("cluster", "rotate-ca", "--overlap", "0s")
    eventually(lambda: node.log.read_text().count("executors-welcome") == 3)
    node.stop(signal.SIGKILL)
    run.node = start_node(*node.options, folder=node.folder)
    (shared / "continue").touch()
    run.succeeded()
    assert (events(shared), len(space.created_pods())) == (["start 1"], 1)


def test_jobs_outlive_the_loss_of_any_member(tmp_path, space, template, shared, request):
    request.addfinalizer((minio := Minio(tmp_path)).stop)
    minio.make_bucket("pods")
    addresses = [free_address(MACHINE) for _ in range(3)]

    def member(folder, *options):
        own = space.node_options(addresses[int(folder.name[-1]) - 1], ",".join(addresses))
        return Node(folder, *options, *(() if own[0] in options else own))

    cluster = Cluster(
        tmp_path,
        *template,
        *minio.options("pods/blobs"),
        "--executor-lease",
        "5m",
        make_node=member,
    )
    try:
        runs = [
            Run(
                cluster[0],
                pod_job(WORK + "seq 200000 > out.txt", output_files=["out.txt"], **NUMBER),
            )
            for _ in range(3)
        ]
        for run in runs:
            wait_for_log(run, "ready")
        for index in range(2):
            cluster.restart(index)
            cluster.wait_until_whole()
        cluster[2].stop(signal.SIGKILL)
        (shared / "continue").touch()
        for run in runs:
            run.node = cluster[0]
            assert run.succeeded().download("a/out.txt").body.endswith(b"\n200000\n")
        assert (events(shared), len(space.created_pods())) == (["start 1"] * 3, 3)
        space.wait_until_empty()
    finally:
        cluster.stop()


def test_another_pod_cancels_the_external_work_of_a_stopped_step(pod_node, space, shared):
    script = """
if [ -n "${TUTTI_CANCEL:-}" ]; then echo "cancel $TUTTI_EXTERNAL_ID" >> /shared/events; exit; fi
echo query-7 > "$TUTTI_EXTERNAL_ID_FILE"
while [ -e "$TUTTI_EXTERNAL_ID_FILE" ]; do sleep 0.1; done
echo ready
sleep 1000"""
    run = Run(node := pod_node(), pod_job(script))
    wait_for_log(run, "ready")
    node.tutti("stop", run.name, 1, code=None)
    assert (run.wait(), events(shared), len(space.created_pods())) == (
        "STOPPED",
        ["cancel query-7"],
        2,
    )
    space.wait_until_empty()


def test_a_pod_meets_restricted_pod_security_and_calls_the_api(start_node, tmp_path):
    (tmp_path / "restricted.yaml").write_text(TEMPLATE)
    read_only = {
        "pod": {"spec": {"containers": [{"securityContext": {"readOnlyRootFilesystem": True}}]}}
    }
    with PodNamespace(RESTRICTED) as space:
        node = start_node(
            *space.node_options(),
            "--kubernetes-pod-template",
            tmp_path / "restricted.yaml",
            "--step-server",
            f"http://{free_address()}",
        )
        run = Run(
            node,
            pod_job(
                "id -u > /tmp/user; cat /tmp/user; tutti signal send from.pod > /dev/null",
                pod=read_only,
            ),
        ).succeeded()
        assert run.log() == "1000\n"
        assert node.get("/signals/from.pod/instances/latest")["seq_id"] == 1


@pytest.mark.parametrize(("exit_code", "status"), [(0, "SUCCEEDED"), (3, "USER_FAILED")])
def test_a_plain_pod_keeps_its_result_if_its_timeout_expires_while_the_node_is_down(
    start_node, space, template, shared, exit_code, status
):
    timeout_seconds = 20
    node = start_node(*space.options, *template, "--shards", 1)
    script = f"until [ -e /shared/continue ]; do sleep 0.5; done; echo '{OUTPUT.strip()}'; exit {exit_code}"
    run = Run(
        node,
        {
            "job": {
                "id": "a",
                "type": "kubernetes",
                "timeout": timeout_seconds,
                "kubernetes": {"image": SHELL_IMAGE, "entrypoint": script},
            }
        },
    )
    space.running_pod()
    node.stop(signal.SIGKILL)
    (shared / "continue").touch()
    time.sleep(timeout_seconds)
    run.node = start_node(*node.options, folder=node.folder)
    assert result_of(run)[0] == status
    assert OUTPUT in run.log()
    if exit_code == 0:
        assert attempt_of(run)["params"]["rows"]["evaluated_result"] == 5


def test_a_plain_pod_keeps_an_output_from_a_rotated_log_and_stores_its_log(
    start_node, space, template, shared, tmp_path
):
    (tmp_path / "store").mkdir()
    node = start_node(*space.options, *template, "--shards", 1, "--blob-store", tmp_path / "store")
    script = (
        f"echo '{OUTPUT.strip()}'; sleep 5; yes {'x' * 999} | head -n 11000; touch /shared/printed; "
        "until [ -e /shared/continue ]; do sleep 0.5; done; seq 5000"
    )
    run = Run(
        node,
        {
            "job": {
                "id": "a",
                "type": "kubernetes",
                "kubernetes": {"image": SHELL_IMAGE, "entrypoint": script},
            }
        },
    )
    name = space.running_pod()["metadata"]["name"]
    eventually(
        lambda: (
            (shared / "printed").exists()
            and list(space.api.folder.glob(f"log/pods/*{name}*/*/0.log.*"))
        )
    )
    (shared / "continue").touch()
    assert attempt_of(run.succeeded())["params"]["rows"]["evaluated_result"] == 5
    (newest,) = space.api.folder.glob(f"log/pods/*{name}*/*/0.log")
    assert run.log().split() == [line.split()[-1] for line in newest.read_text().splitlines()]


def test_a_plain_pod_fails_only_if_its_log_is_rotated_while_no_node_follows_it(
    start_node, space, template, shared
):
    node = start_node(*space.options, *template, "--shards", 1)
    (shared / "output").write_text(OUTPUT)
    wait = "touch /shared/`hostname`.up; until [ -e /shared/down ]; do sleep 0.5; done"
    scripts = (
        f"echo begun; sleep 10; {wait}; cat /shared/output; yes {'x' * 999} | head -n 11000",
        f"sleep 4; echo begun; sleep 15; {wait}",
    )
    end = "; until [ -e /shared/continue ]; do sleep 0.5; done; echo done"
    runs = [
        Run(
            node,
            {
                "job": {
                    "id": "a",
                    "type": "kubernetes",
                    "rows": 0,
                    "kubernetes": {"image": SHELL_IMAGE, "entrypoint": script + end},
                }
            },
        )
        for script in scripts
    ]
    eventually(lambda: len(list(shared.glob("*.up"))) == len(runs))
    node.stop(signal.SIGKILL)
    (shared / "down").touch()
    eventually(
        lambda: any(
            list(space.api.folder.glob(f"log/pods/*{pod.stem}*/*/0.log.*"))
            for pod in shared.glob("*.up")
        )
    )
    runs[0].node = runs[1].node = node = start_node(*node.options, folder=node.folder)
    (shared / "continue").touch()
    assert runs[0].wait() == "FAILED"
    assert "no longer serves the start" in runs[0].timeline()
    runs[1].succeeded()
