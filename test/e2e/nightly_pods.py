"""Executor pods that are stopped, evicted, deleted and cut off, and nodes that fail while pods run."""

import pathlib
import signal
import time

import pytest
from files_harness import Run
from harness import PATIENCE, Cluster, Node, eventually, free_address
from kubernetes_harness import Namespace
from pod_harness import ONE_RETRY, attempt_of, pod_job, result_of, running_kubelet, running_platform, wait_for_log
from pod_images import SHELL_IMAGE
from skips import not_applicable
from test_kubernetes import OUTPUT, RESTRICTED, TEMPLATE

# It exits with 0 on SIGTERM, which must not count as a success. Only its first attempt waits.
WORK = """
trap 'echo "end $number" >> /shared/events; exit 0' TERM
echo "start $number" >> /shared/events
echo ready
until [ "$number" != 1 ] || [ -e /shared/continue ]; do sleep 0.1; done
echo finished
"""
NUMBER = {"!number<long>": "params.getFromStep('step_attempt_id')"}


@pytest.fixture(scope="module")
def platform(tmp_path_factory):
    with running_platform(tmp_path_factory.mktemp("kubernetes"), "tutti") as running:
        yield running


@pytest.fixture
def kubelet(platform):
    with running_kubelet(platform) as running:
        yield running


@pytest.fixture
def shared(tmp_path):
    (directory := tmp_path / "shared").mkdir()
    return directory


@pytest.fixture
def template(shared, tmp_path):
    """The options that mount `shared` in all pods."""
    (path := tmp_path / "template.yaml").write_text(
        f"spec: {{volumes: [{{name: shared, hostPath: {{path: {shared}}}}}], containers: [volumeMounts: [{{name: shared, mountPath: /shared}}]]}}")
    return ("--kubernetes-pod-template", path)


@pytest.fixture
def pod_node(start_node, kubelet, template):
    # The lease is longer than any test waits, unless the test sets another.
    return lambda *options, lease="1h": start_node(*kubelet.node_options(), *template, "--shards", 1, "--executor-lease", lease, *options)


def start_work(node):
    run = Run(node, pod_job(WORK, retry=ONE_RETRY, **NUMBER))
    wait_for_log(run, "ready")
    return run


def events(shared):
    return (shared / "events").read_text().splitlines()


def test_a_stop_signals_the_job_and_keeps_its_log(pod_node, kubelet, shared):
    run = start_work(node := pod_node())
    node.tutti("stop", run.name, 1)
    assert (run.wait(), events(shared)) == ("STOPPED", ["start 1", "end 1"])
    assert "ready" in run.log()
    kubelet.wait_until_empty()


def test_a_failure_and_a_timeout_are_those_of_the_step(pod_node, kubelet):
    node = pod_node()
    failed, slow = Run(node, pod_job("echo no input >&2; exit 3")), Run(node, pod_job("sleep 1000", timeout="1s"))
    assert failed.failure()[0] == "exit_code"
    assert "no input" in failed.failure()[1]
    assert result_of(slow)[0] == "TIMED_OUT"
    kubelet.wait_until_empty()


@pytest.mark.parametrize("how", ["eviction", "deletion"])
def test_a_terminated_pod_is_a_platform_failure(pod_node, kubelet, shared, how):
    run = start_work(pod_node())
    (pod,) = kubelet.pods
    if how == "eviction":
        kubelet.space.api.ok("POST", f"{pod.path}/eviction", {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod.pod_name}})
    else:
        kubelet.space.api.ok("DELETE", pod.path)
    run.succeeded()
    status, timeline = result_of(run)
    assert (status, pod.pod_name in timeline) == ("PLATFORM_FAILED", True), timeline
    assert events(shared) == ["start 1", "end 1", "start 2"]
    kubelet.wait_until_empty()


def test_a_pod_that_is_deleted_on_an_unreachable_machine_is_not_run_twice(pod_node, kubelet, shared):
    run = start_work(pod_node())
    kubelet.is_reachable = False
    kubelet.space.api.ok("DELETE", f"{kubelet.pods[0].path}?gracePeriodSeconds=0")
    eventually(lambda: "deleted externally" in run.why()["message"])
    (shared / "continue").touch()
    run.succeeded()
    assert (result_of(run)[0], events(shared)) == ("SUCCEEDED", ["start 1"])


def test_a_restart_of_the_machine_is_retried_without_waiting_for_the_lease(pod_node, kubelet, shared):
    run = start_work(pod_node())
    kubelet.pods[0].kill("Unknown", 255)
    run.succeeded()
    assert (result_of(run)[0], events(shared)) == ("PLATFORM_FAILED", ["start 1", "start 2"])
    kubelet.wait_until_empty()


def test_a_machine_that_never_reports_again_is_given_up_after_the_lease(pod_node, kubelet, shared):
    run = start_work(pod_node(lease="20s"))
    kubelet.pods[0].lose_machine()
    run.succeeded()
    status, timeline = result_of(run)
    assert (status, "unreachable" in timeline, events(shared)) == ("PLATFORM_FAILED", True, ["start 1", "start 2"])


def test_an_image_that_must_not_run_as_root_is_not_retried(pod_node, kubelet):
    kubelet.schedules = False
    run = Run(pod_node(), pod_job("true", retry=ONE_RETRY))
    waiting = {"reason": "CreateContainerConfigError", "message": "container has runAsNonRoot and image will run as root"}
    kubelet.space.set_status(kubelet.space.schedule_next(), "Pending", {"waiting": waiting})
    status, timeline = result_of(run)
    assert (status, "runAsNonRoot" in timeline) == ("FATALLY_FAILED", True)


@pytest.mark.parametrize("sidecar", ["", ", {name: proxy, image: mesh}"])
def test_a_container_without_memory_fails_its_step(pod_node, kubelet, template, sidecar):
    template[1].write_text(template[1].read_text().removesuffix("]}") + sidecar + "]}")
    run = start_work(pod_node())
    kubelet.pods[0].kill("OOMKilled", 137)
    assert "raise kubernetes.memory" in run.failure()[1]
    kubelet.wait_until_empty()


def test_a_pipeline_that_loses_a_process_for_memory_fails(pod_node):
    if pathlib.Path("/sys/fs/cgroup/cgroup.controllers").exists():
        not_applicable("needs cgroup v1, where the kernel kills only one process")
    run = Run(pod_node(), pod_job("rows=$(seq 100000000) | cat", pod={"memory": "256Mi"}))
    assert "killed for memory" in run.failure()[1]


def test_failures_name_the_remedy_for_a_pod(pod_node):
    node = pod_node()
    assert "kubernetes.memory" in Run(node, pod_job("kill -9 $$")).failure()[1]
    notebook = {"id": "a", "notebook": {"input_path": "/a.ipynb"}, "kubernetes": {"image": SHELL_IMAGE, "executor": True}}
    assert "image have papermill" in Run(node, {"job": notebook}).failure()[1]


def test_a_failed_pull_is_shown_and_retried_after_the_start_timeout(pod_node, kubelet):
    run = Run(pod_node("--kubernetes-start-timeout", "20s"), pod_job("true", pod={"image": "localhost/late"}, retry=ONE_RETRY | {"platform": 5}))
    eventually(lambda: "ImagePullBackOff" in run.why()["message"], PATIENCE)
    assert run.why()["reason"] == "pod_pending"
    status, timeline = result_of(run)
    assert (status, "localhost/late" in timeline) == ("PLATFORM_FAILED", True)
    kubelet.images.make_with_shell("localhost/late", [])
    run.succeeded()
    kubelet.wait_until_empty()


def test_a_pod_that_waits_for_a_machine_has_no_timeout_and_can_be_stopped(pod_node, kubelet):
    kubelet.schedules = False
    run = Run(node := pod_node("--kubernetes-start-timeout", "1s"), pod_job("true", timeout="1s"))
    eventually(lambda: "is not scheduled yet" in run.why()["message"])
    assert node.get(f"{run.path}/status?wait_ms=3000")["status"] == "IN_PROGRESS"
    node.tutti("stop", run.name, 1)
    assert run.wait() == "STOPPED"
    kubelet.wait_until_empty()


def test_a_wrong_join_address_is_named(start_node, kubelet):
    node = start_node(*kubelet.node_options(join=free_address()), "--kubernetes-start-timeout", "20s")
    assert "kubernetes-executor-join" in Run(node, pod_job("true")).failure()[1]
    kubelet.wait_until_empty()


def test_an_invalid_pod_is_not_retried(pod_node, kubelet):
    run = Run(pod_node(), pod_job("true", pod={"memory": "2GB"}, retry=ONE_RETRY))
    assert result_of(run)[0] == "FATALLY_FAILED"
    kubelet.wait_until_empty()


def test_a_job_outlives_a_crash_of_its_node(pod_node, start_node, kubelet, shared):
    run = start_work(node := pod_node())
    node.stop(signal.SIGKILL)
    (shared / "continue").touch()
    run.node = start_node(*node.options, folder=node.folder)
    assert run.succeeded().log() == "ready\nfinished\n"
    assert (events(shared), len(kubelet.pods)) == (["start 1"], 1)
    kubelet.wait_until_empty()


def test_jobs_outlive_the_loss_of_any_member(tmp_path, kubelet, template, shared, minio):
    minio.make_bucket("pods")
    addresses = [free_address() for _ in range(3)]

    def member(folder, *options):
        own = kubelet.node_options(addresses[int(folder.name[-1]) - 1], ",".join(addresses))
        return Node(folder, *options, *(() if own[0] in options else own))

    cluster = Cluster(tmp_path, *template, *minio.options("pods/blobs"), "--executor-lease", "5m", make_node=member)
    try:
        runs = [Run(cluster[0], pod_job(WORK + "seq 200000 > out.txt", output_files=["out.txt"], **NUMBER)) for _ in range(3)]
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
        assert (events(shared), len(kubelet.pods)) == (["start 1"] * 3, 3)
        kubelet.wait_until_empty()
    finally:
        cluster.stop()


def test_another_pod_cancels_the_external_work_of_a_stopped_step(pod_node, kubelet, shared):
    script = """
if [ -n "${TUTTI_CANCEL:-}" ]; then echo "cancel $TUTTI_EXTERNAL_ID" >> /shared/events; exit; fi
echo query-7 > "$TUTTI_EXTERNAL_ID_FILE"
while [ -e "$TUTTI_EXTERNAL_ID_FILE" ]; do sleep 0.1; done
echo ready
sleep 1000"""
    run = Run(node := pod_node(), pod_job(script))
    wait_for_log(run, "ready")
    node.tutti("stop", run.name, 1, code=None)
    assert (run.wait(), events(shared), len(kubelet.pods)) == ("STOPPED", ["cancel query-7"], 2)
    kubelet.wait_until_empty()


def test_a_pod_meets_restricted_pod_security_and_calls_the_api(platform, start_node, tmp_path):
    (tmp_path / "restricted.yaml").write_text(TEMPLATE)
    read_only = {"pod": {"spec": {"containers": [{"securityContext": {"readOnlyRootFilesystem": True}}]}}}
    with running_kubelet(platform, RESTRICTED) as kubelet:
        node = start_node(*kubelet.node_options(), "--kubernetes-pod-template", tmp_path / "restricted.yaml",
                          "--step-server", f"http://{free_address()}")
        run = Run(node, pod_job("id -u > /tmp/user; cat /tmp/user; tutti signal from.pod > /dev/null", pod=read_only)).succeeded()
        assert run.log() == "1000\n"
        assert node.get("/signals/from.pod/instances/latest")["seq_id"] == 1


@pytest.mark.parametrize(("exit_code", "status"), [(0, "SUCCEEDED"), (3, "USER_FAILED")])
def test_a_plain_pod_keeps_its_result_if_its_timeout_expires_while_the_node_is_down(start_node, platform, exit_code, status):
    space, timeout_seconds = Namespace(platform[0]), 15
    node = start_node(*space.options, "--shards", 1)
    run = Run(node, {"job": {"id": "a", "type": "kubernetes", "timeout": timeout_seconds, "kubernetes": {"image": "busybox"}}})
    pod = space.run_next()
    node.stop(signal.SIGKILL)
    space.finish(pod, exit_code, OUTPUT)
    time.sleep(timeout_seconds)
    run.node = start_node(*node.options, folder=node.folder)
    assert result_of(run)[0] == status
    assert OUTPUT in run.log()
    if exit_code == 0:
        assert attempt_of(run)["params"]["rows"]["evaluated_result"] == 5
