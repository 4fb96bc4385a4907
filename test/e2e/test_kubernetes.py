"""The Kubernetes step against a real API server."""

import json
import signal
import subprocess

import pytest
from backup_harness import back_up, restore
from harness import BIN, PATIENCE, eventually
from kubernetes_harness import Namespace, running_kubernetes
from secret_harness import set_secret
from yaml_format import maestro_format

OUTPUT = 'MAESTRO_OUTPUT_START_TOKEN{"rows": 5}MAESTRO_OUTPUT_END_TOKEN\n'
RESTRICTED = {"pod-security.kubernetes.io/enforce": "restricted"}
TEMPLATE = """
spec:
  securityContext: {runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}
  containers:
    - securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
"""


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with running_kubernetes(tmp_path_factory.mktemp("kubernetes")) as running:
        yield running


@pytest.fixture
def space(api):
    return Namespace(api)


def definition(entries=""):
    return f"""workflow:
  id: pod
  owner: ana
  jobs:
    - job:
        id: work
        type: kubernetes
        retry: {{errors: 1, platform: 1, backoff: 1s}}
        kubernetes: {{image: busybox, command: [work], {entries}}}
"""


def start(node, entries=""):
    node.push(definition(entries))
    node.tutti("run", "pod", "--detach")


def attempt(node, number=1):
    return node.call(
        "GET", f"/workflows/pod/instances/latest/runs/1/steps/work/attempts/{number}"
    ).json


def result(node, number=1):
    """Waits for the end of an attempt; returns its status and its timeline."""
    ended = eventually(
        lambda: (state := attempt(node, number)).get("runtime_state", {}).get("end_time") and state
    )
    return ended["runtime_state"]["status"], json.dumps(ended["timeline"])


def wait_for_reason(node, text):
    eventually(lambda: text in node.tutti("why", "pod").stdout)


def test_a_pod_reports_outputs_and_its_log(start_node, space):
    node = start_node(*space.options)
    start(node, "env: {PORT: 5, DEBUG: true, NAME: x}")
    pod = space.run_next()
    variables = {entry["name"]: entry["value"] for entry in pod["spec"]["containers"][0]["env"]}
    assert (variables["PORT"], variables["DEBUG"], variables["NAME"]) == ("5", "true", "x")
    space.finish(pod, log="hello\n" + OUTPUT)
    assert result(node)[0] == "SUCCEEDED"
    assert attempt(node)["params"]["rows"]["evaluated_result"] == 5
    assert "hello" in node.tutti("logs", "pod", "latest", "work", "-o", "text").stdout
    eventually(lambda: "tutti-step" not in space.pods()[0]["metadata"]["labels"])


def test_a_403_after_a_restart_does_not_run_the_job_twice(start_node, space):
    node = start_node(*space.options)
    start(node)
    pod = space.run_next()
    wait_for_reason(node, "] exists")
    node.stop(signal.SIGKILL)
    space.revoke_role()
    node = start_node(*space.options, folder=node.folder)
    wait_for_reason(node, "status 403")
    space.grant_role()
    space.finish(pod)
    assert result(node)[0] == "SUCCEEDED"
    assert len(space.pods()) == 1


def test_a_403_for_a_new_pod_is_retried_within_the_attempt(start_node, space):
    space.revoke_role()
    node = start_node(*space.options)
    start(node)
    wait_for_reason(node, "status 403")
    space.grant_role()
    space.finish(space.run_next())
    assert result(node)[0] == "SUCCEEDED"


@pytest.mark.parametrize("how", ["eviction", "deletion"])
def test_a_pod_that_exits_with_0_on_sigterm_is_retried(start_node, space, how):
    node = start_node(*space.options)
    start(node)
    pod = space.run_next()
    name = pod["metadata"]["name"]
    if how == "eviction":
        space.api.ok(
            "POST",
            f"{space.path}/pods/{name}/eviction",
            {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}},
        )
    else:
        space.api.ok("DELETE", f"{space.path}/pods/{name}")
    space.finish(pod)
    status, timeline = result(node)
    assert status == "PLATFORM_FAILED"
    assert ("EvictionByEvictionAPI" if how == "eviction" else "it was deleted") in timeline
    space.finish(space.run_next())
    assert result(node, 2)[0] == "SUCCEEDED"


def test_kill_ends_a_step_whose_machine_is_down(start_node, space):
    node = start_node(*space.options)
    start(node, "pod: {spec: {terminationGracePeriodSeconds: 1}}")
    space.run_next()
    node.ok("PUT", "/workflows/pod/instances/1/actions/stop")
    wait_for_reason(node, "kill the step")
    node.ok("PUT", "/workflows/pod/instances/1/actions/kill")
    status, timeline = result(node)
    assert status == "FATALLY_FAILED"
    assert "may still be running" in timeline
    assert "deletionTimestamp" in space.pods()[0]["metadata"]


def test_a_restricted_namespace_takes_pods_with_the_operators_template(start_node, api, tmp_path):
    space = Namespace(api, RESTRICTED)
    plain = start_node(*space.options)
    start(plain)
    status, timeline = result(plain)
    assert (status, "violates PodSecurity" in timeline) == ("FATALLY_FAILED", True)

    (tmp_path / "pod.yaml").write_text(TEMPLATE)
    node = start_node(*space.options, "--kubernetes-pod-template", tmp_path / "pod.yaml")
    start(
        node,
        """pod: {spec: {nodeSelector: {kubernetes.io/arch: amd64}, imagePullSecrets: [{name: registry}],
          tolerations: [{key: gpu, operator: Exists}], volumes: [{name: scratch, emptyDir: {}}],
          containers: [{resources: {limits: {amd.com/gpu: 1}}, volumeMounts: [{name: scratch, mountPath: "/${workflow_id}"}]}]}}""",
    )
    spec = space.run_next()["spec"]
    assert spec["nodeSelector"] == {"kubernetes.io/arch": "amd64"}
    assert spec["imagePullSecrets"] == [{"name": "registry"}]
    assert spec["tolerations"][0] == {"key": "gpu", "operator": "Exists"}
    assert [container["volumeMounts"][0] for container in spec["containers"]] == [
        {"name": "scratch", "mountPath": "/pod"}
    ]


@pytest.mark.parametrize(
    "patch, message",
    [
        (
            "{spec: {volumes: [{name: root, hostPath: {path: /}}]}}",
            "may not set spec.volumes.hostPath",
        ),
        ("{spec: {serviceAccountName: admin}}", "may not set spec.serviceAccountName"),
        (
            "{spec: {containers: [{securityContext: {privileged: true}}]}}",
            "may not set spec.containers.securityContext.privileged",
        ),
        (
            "{spec: {securityContext: {runAsUser: 0}}}",
            "cannot change spec.securityContext.runAsUser",
        ),
        (
            "{spec: {containers: [{securityContext: {runAsUser: 0}}]}}",
            "cannot change spec.securityContext.runAsUser",
        ),
        ("{nodeSelector: {disk: ssd}}", "expected metadata or spec"),
        ("{spec: {tolerations: [{kee: gpu, operator: Exists}]}}", "unknown field"),
    ],
)
def test_a_patch_outside_the_rules_creates_no_pod(start_node, space, tmp_path, patch, message):
    (tmp_path / "pod.yaml").write_text(TEMPLATE)
    node = start_node(*space.options, "--kubernetes-pod-template", tmp_path / "pod.yaml")
    start(node, f"pod: {patch}")
    assert message in result(node)[1]
    eventually(lambda: node.get("/workflows/pod/instances/1")["status"] == "FAILED")
    assert space.pods() == []


def test_a_node_must_match_the_affinities_of_the_template_and_the_step(start_node, space, tmp_path):
    def affinity(*terms):
        selectors = [
            {"matchExpressions": [{"key": key, "operator": "Exists"} for key in term.split()]}
            for term in terms
        ]
        return {
            "nodeAffinity": {
                "requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": selectors}
            }
        }

    (tmp_path / "pod.yaml").write_text(
        json.dumps({"spec": {"affinity": affinity("batch", "spot")}})
    )
    node = start_node(*space.options, "--kubernetes-pod-template", tmp_path / "pod.yaml")
    start(node, "pod: " + json.dumps({"spec": {"affinity": affinity("a100", "h100")}}))
    assert space.run_next()["spec"]["affinity"] == affinity(
        "batch a100", "batch h100", "spot a100", "spot h100"
    )


def test_the_user_of_the_templates_container_does_not_override_run_as(start_node, space, tmp_path):
    (tmp_path / "pod.yaml").write_text(
        "spec: {containers: [securityContext: {runAsUser: 1000, runAsGroup: 1000}]}"
    )
    start(
        start_node(
            *space.options,
            "--kubernetes-pod-template",
            tmp_path / "pod.yaml",
            "--run-as",
            "ana=41001",
        )
    )
    spec = space.run_next()["spec"]
    effective = spec["securityContext"] | spec["containers"][0]["securityContext"]
    assert (effective["runAsUser"], effective["runAsGroup"]) == (41001, 41001)


def test_a_user_that_the_templates_container_would_override_is_rejected(
    start_node, space, tmp_path
):
    (tmp_path / "pod.yaml").write_text("spec: {containers: [securityContext: {runAsUser: 1000}]}")
    node = start_node(*space.options, "--kubernetes-pod-template", tmp_path / "pod.yaml")
    start(node, "pod: {spec: {securityContext: {runAsUser: 2000}}}")
    assert "cannot change spec.containers.securityContext.runAsUser" in result(node)[1]
    start(node, "pod: {spec: {securityContext: {runAsUser: 1000, fsGroup: 5}}}")
    assert space.run_next()["spec"]["securityContext"]["fsGroup"] == 5


def test_a_pod_that_finished_after_the_backup_runs_again(start_node, space, tmp_path):
    def finish(pod):
        node.call(
            "PUT",
            "/output-data",
            {"external_job_id": "load", "params": {"rows": {"type": "LONG", "value": 5}}},
        ).require_success()
        space.finish(pod)

    node = start_node(*space.options, "--shards", 1)
    start(node, "job_deduplication_key: load")
    first = space.run_next()
    back_up(node, tmp_path / "backups")
    finish(first)
    eventually(lambda: "tutti-step" not in space.pods()[0]["metadata"]["labels"])
    node.stop()
    node = start_node(*space.options, folder=restore(tmp_path / "backups", tmp_path / "restored"))
    node.tutti("cluster", "resume")
    assert result(node)[0] == "PLATFORM_FAILED", attempt(node)["params"].get("rows")
    finish(space.run_next())
    assert result(node, 2)[0] == "SUCCEEDED"
    assert attempt(node, 2)["params"]["rows"]["evaluated_result"] == 5


def test_the_pod_of_a_rescheduled_call_is_deleted(start_node, space):
    node = start_node(*space.options, "--shards", 1)
    start(node)
    space.finish(
        space.run_next(),
        log=OUTPUT.replace(
            '"rows": 5', '"tutti_outcome": {"status": "rescheduled", "after": "1h"}'
        ),
    )
    eventually(lambda: not space.pods())
    assert attempt(node)["runtime_state"]["status"] == "RUNNING"


def test_the_operator_can_allow_more_fields(start_node, space):
    node = start_node(*space.options, "--kubernetes-pod-fields", "default, metadata.labels")
    start(node, "pod: {metadata: {labels: {team: sales}}}")
    assert space.run_next()["metadata"]["labels"]["team"] == "sales"


def test_bad_pod_options_stop_the_server(tmp_path):
    (tmp_path / "pod.yaml").write_text("nodeSelector: {disk: ssd}")
    for option, message in (
        (("--kubernetes-pod-template", tmp_path / "pod.yaml"), "unknown key 'nodeSelector'"),
        (("--kubernetes-pod-template", tmp_path / "absent.yaml"), "cannot read"),
        (("--kubernetes-pod-fields", "volumes"), "'volumes' is neither"),
    ):
        done = subprocess.run(
            [BIN / "tuttid", "--data", tmp_path / "data", "--http", "127.0.0.1:0", *option],
            capture_output=True,
            text=True,
            timeout=PATIENCE,
            check=False,
        )
        assert done.returncode != 0
        assert message in done.stderr


@maestro_format()
def test_an_unknown_entry_is_reported_at_the_push(node):
    done = node.push(definition("node_selector: {disk: ssd}"))
    assert "unknown entry of kubernetes" in done.stdout + done.stderr


def test_an_invalid_pod_or_image_name_is_not_retried(start_node, space):
    node = start_node(*space.options)
    start(node, "memory: 2GB")
    status, timeline = result(node)
    assert (status, "quantities must match" in timeline) == ("FATALLY_FAILED", True)

    start(node)
    space.set_status(space.schedule_next(), "Pending", {"waiting": {"reason": "InvalidImageName"}})
    status, timeline = result(node)
    assert (status, "InvalidImageName" in timeline) == ("FATALLY_FAILED", True)
    eventually(lambda: "deletionTimestamp" in space.pods()[0]["metadata"])


def test_a_pod_waits_for_a_full_quota(start_node, space):
    def set_used(count):
        space.api.ok(
            "PATCH",
            f"{space.path}/resourcequotas/pods/status",
            {"status": {"hard": {"pods": "1"}, "used": {"pods": count}}},
        )

    space.api.ok(
        "POST",
        f"{space.path}/resourcequotas",
        {"metadata": {"name": "pods"}, "spec": {"hard": {"pods": "1"}}},
    )
    set_used("1")
    node = start_node(*space.options)
    start(node)
    wait_for_reason(node, "exceeded quota")
    set_used("0")
    space.finish(space.run_next())
    assert result(node)[0] == "SUCCEEDED"


def test_a_retry_replaces_the_failed_pod_of_its_deduplication_key(start_node, space):
    node = start_node(*space.options)
    start(node, "job_deduplication_key: nightly")
    first = space.run_next()
    space.finish(first, exit_code=1)
    assert result(node)[0] == "USER_FAILED"
    second = space.run_next()
    assert (second["metadata"]["name"], second["metadata"]["uid"] != first["metadata"]["uid"]) == (
        "nightly",
        True,
    )
    space.finish(second)
    assert result(node, 2)[0] == "SUCCEEDED"


def test_a_process_type_runs_in_a_pod(start_node, space):
    node = start_node(*space.options)
    node.push(
        definition()
        .replace(
            "type: kubernetes", "jar: {path: /app.jar, args: [$$x]}\n        env: {TEAM: data}"
        )
        .replace("command: [work],", "")
    )
    node.tutti("run", "pod", "--detach")
    pod = space.run_next()
    container = pod["spec"]["containers"][0]
    # The kubelet makes $x of it.
    assert container["command"] == ["java", "-jar", "/app.jar", "$$x"]
    assert {"name": "TEAM", "value": "data"} in container["env"]
    space.finish(pod, log=OUTPUT)
    assert result(node)[0] == "SUCCEEDED"


@pytest.mark.parametrize("has_secrets", [False, True])
def test_a_deleted_pod_keeps_its_followed_log_unless_it_has_secrets(start_node, space, has_secrets):
    node = start_node(*space.options)
    set_secret(node, "db", "hunter2")
    keys = "secrets: {WORD: {secret: db}}" if has_secrets else ""
    node.push(definition().replace("type: kubernetes", f"type: kubernetes\n        {keys}"))
    node.tutti("run", "pod", "--detach")
    name, kubelet = space.run_next()["metadata"]["name"], space.api.kubelet
    kubelet.logs[name] = log = "".join(f"{name} {number}\n" for number in range(5000))
    # The second request shows that the node has read the first response.
    eventually(lambda: kubelet.followed.count(log) > 1)
    space.api.ok("DELETE", f"{space.path}/pods/{name}?gracePeriodSeconds=0")
    assert result(node)[0] == "PLATFORM_FAILED"
    shown = node.tutti("logs", "pod", 1, "work", "--attempt", 1, "-o", "text", code=None)
    assert shown.stdout == ("" if has_secrets else log)
    assert (
        "no log was stored" if has_secrets else "Its last output may be missing"
    ) in shown.stderr


@pytest.mark.parametrize("lost", [False, True])
def test_the_next_pod_gets_the_external_id(start_node, space, lost):
    node = start_node(*space.options)
    start(node)
    first = space.run_next()
    uploaded = node.call(
        "PUT",
        "/output-data",
        {
            "external_job_type": "Kubernetes",
            "external_job_id": first["metadata"]["name"],
            "workflow_id": "pod",
            "params": {"tutti_external_id": {"type": "STRING", "value": "job-1"}},
        },
    )
    assert uploaded.status < 300, uploaded.body
    if lost:
        space.api.ok(
            "DELETE", f"{space.path}/pods/{first['metadata']['name']}?gracePeriodSeconds=0"
        )
    else:
        space.finish(first, exit_code=1)
    assert {"name": "TUTTI_EXTERNAL_ID", "value": "job-1"} in space.run_next()["spec"][
        "containers"
    ][0]["env"]


def test_the_blob_store_gets_the_whole_log_of_a_pod(start_node, space, tmp_path):
    node = start_node(*space.options, "--blob-store", tmp_path)
    start(node)
    log = OUTPUT + "".join(f"{number}\n" for number in range(300_000))
    space.finish(space.run_next(), log=log)
    assert result(node)[0] == "SUCCEEDED"
    assert attempt(node)["params"]["rows"]["evaluated_result"] == 5
    assert node.tutti("logs", "pod", "latest", "work", "-o", "text").stdout.split() == log.split()
