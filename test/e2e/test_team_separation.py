"""One team neither sees nor changes another team's runs, workers and uploads."""

import collections
import json
import uuid

import jwt
import pytest
from api_tour import operations
from harness import eventually
from login_harness import LoginNode, bearer
from role_harness import User, definition, grant, texts
from secret_harness import serving
from test_secrets import Kubernetes

MARKER = "zz9marker"


class WatchedKubernetes(Kubernetes):
    """Each watch reports the pod as it is."""

    def __call__(self, request, body):
        if "watch=1" in request.path and (pod := self.objects.get("pods")):
            return 200, json.dumps({"type": "MODIFIED", "object": pod}) + "\n"
        return super().__call__(request, body)


@pytest.fixture(scope="module")
def kubernetes():
    return WatchedKubernetes()


@pytest.fixture(scope="module")
def node(tmp_path_factory, kubernetes):
    with serving(kubernetes) as url:
        started = LoginNode(
            tmp_path_factory.mktemp("node"),
            "--shards",
            2,
            "--sandbox",
            "off",
            "--kubernetes-api",
            url,
            "--restricted-step-types",
            "payroll, hr-*",
        )
        yield started
        started.stop()


@pytest.fixture(scope="module")
def hilda(node):
    return User(node, "hilda", "edit namespace:hr.")


@pytest.fixture(scope="module")
def sam(node):
    return User(node, "sam", "edit namespace:sales.")


def worker_step(name, kind, **members):
    return {"step": {"id": name, "type": "Worker", "sub_type": kind} | members}


def in_loop(name, step):
    values = {
        "type": "MAP",
        "value": {name.replace("-", "_"): {"type": "LONG_ARRAY", "value": [1]}},
    }
    return {"foreach": {"id": name, "steps": [step], "params": {"loop_params": values}}}


def take_job(node, kind):
    poll = {"worker": str(uuid.uuid4()), "wait_ms": 60000, "lease_ms": 600000}
    return node.ok("POST", f"/workers/{kind}/poll", poll)["jobs"][0]


def read_all(node, user, workflow, step):
    """The response of each GET route that is no stream, with the user's own workflow in its path."""
    values = collections.defaultdict(
        lambda: 1, workflowId=workflow, stepId=step, tag="gpu", name="sales.x"
    )
    for path, method, operation in operations(node.get("/openapi.json")):
        if (
            method == "get"
            and path.startswith("/api/v3/")
            and "text/event-stream" not in json.dumps(operation)
        ):
            for query in ("", "?first=100"):
                target = path.removeprefix("/api/v3").format_map(values) + query
                yield target, user.call("GET", target).body.decode()


def test_no_response_contains_another_teams_data(node, hilda, sam):
    node.tutti("limit", "set", "gpu", 1)
    gpu = {"tags": [{"name": "gpu"}]}
    secret = {"params": texts(salary=MARKER), "description": MARKER}
    hilda.push(f"hr.{MARKER}", worker_step(MARKER, "holder", **gpu), **secret)
    hilda.push(
        f"hr.{MARKER}-loop",
        in_loop(f"{MARKER}-each", worker_step(f"{MARKER}-inner", "waiter", **gpu)),
        **secret,
    )
    hilda.push(
        f"hr.{MARKER}-failed",
        {"step": {"id": MARKER, "type": "NoOp", "params": texts(x=f"${MARKER}")}},
    )
    hilda.start(f"hr.{MARKER}")
    take_job(node, "holder")
    hilda.start(f"hr.{MARKER}-loop")
    hilda.wait(hilda.start(f"hr.{MARKER}-failed"))
    eventually(lambda: node.get("/tag-permits")["elements"][0]["waiting"] == 1)
    # The parent shows the name and the status of its child, but not what the child waits behind.
    hilda.push(
        "hr.shared",
        worker_step("work", "waiter", **gpu),
        properties={"access_control": {"run": ["sam"]}},
    )
    sam.push("sales.daily", worker_step("wait", "waiter", **gpu))
    sam.push("sales.looping", in_loop("wait", worker_step("inner", "waiter", **gpu)))
    sam.push(
        "sales.parent",
        {
            "subworkflow": {
                "id": "wait",
                "params": texts(subworkflow_id="hr.shared", subworkflow_version="active"),
            }
        },
    )
    grant(node, "hilda", "run signal:sales.x")
    # A consumer learns the ID and the owner of a producer, and no more.
    hilda.push(
        "hr.producer",
        worker_step(MARKER, "waiter", signal_outputs=[{"name": "sales.x"}]),
        **secret,
    )
    hilda.push(f"hr.{MARKER}-consumer", signal_triggers=[{"definitions": {"sales.x": {}}}])
    hilda.start("hr.producer")
    sam.push(
        "sales.consumer", worker_step("wait", "waiter", signal_dependencies=[{"name": "sales.x"}])
    )
    own = ("sales.daily", "sales.looping", "sales.parent", "sales.consumer")
    for name in own:
        sam.start(name)
    eventually(lambda: node.get("/tag-permits")["elements"][0]["waiting"] == 4)
    why = "/workflows/sales.daily/instances/1/runs/1/why"
    assert MARKER in json.dumps(node.get(why))
    assert sam.get(why)["reasons"][0]["position"] == node.get(why)["reasons"][0]["position"]
    for name in own:
        responses = dict(read_all(node, sam, name, "wait"))
        assert name in responses["/runs"]
        assert [path for path, body in responses.items() if MARKER in body] == []


def test_a_token_in_nested_loops_reads_its_own_instance(node, sam):
    sam.push(
        "sales.loop",
        in_loop("outer", in_loop("inner", worker_step("read", "looped"))),
        properties={"run_strategy": {"rule": "PARALLEL", "workflow_concurrency": 2}},
    )
    for _ in range(2):
        sam.start("sales.loop")
        job = take_job(node, "looped")
    assert (job["owner"], job["defining_workflow_id"], job["defining_instance_id"]) == (
        "sam",
        "sales.loop",
        2,
    )
    assert job["workflow_instance_id"] == 1
    issued = job["secrets"]["TUTTI_TOKEN"]
    for token in (issued, node.call("POST", "/step-token", None, bearer(issued)).json["token"]):
        claims = jwt.decode(token, options={"verify_signature": False})
        assert (
            claims["workflow_id"],
            claims["workflow_instance_id"],
            claims["loop_iteration"],
        ) == ("sales.loop", 2, 1)
        assert [
            node.call(
                "GET", f"/workflows/sales.loop/instances/{n}/steps", headers=bearer(token)
            ).status
            for n in (1, 2)
        ] == [403, 200]
    assert node.call("POST", "/signals", {"name": "sales.done"}, bearer(issued)).status == 200
    entry = eventually(
        lambda: [x for x in node.get("/audit")["elements"] if x["path"].endswith("/signals")]
    )[0]
    assert entry["via"] == "sales.loop/2/read"


def test_a_restricted_worker_type_takes_a_right_at_the_push_and_at_each_attempt(node, sam):
    for kind in ("payroll", "hr-export"):
        body = definition("sales.pay", in_loop("each", worker_step("pay", kind)))
        sam.lacks(f"view on step-type:{kind}", "POST", "/workflows", body)
    grant(node, "sam", "view step-type:payroll")
    sam.push(
        "sales.pay",
        worker_step("pay", "payroll"),
        properties={"run_strategy": {"rule": "PARALLEL", "workflow_concurrency": 2}},
    )
    sam.start("sales.pay")
    assert take_job(node, "payroll")["owner"] == "sam"
    sam.lacks("run on step-type:payroll", "POST", "/workers/payroll/poll", {"worker": "w"})
    node.ok("DELETE", "/grants?subject=sam&scope=step-type:payroll")
    instance = sam.start("sales.pay")
    assert sam.wait(instance) == "FAILED"
    assert "[view on step-type:payroll]" in json.dumps(
        sam.get(f"{instance}/runs/1/steps/pay/attempts/1")["timeline"]
    )


def test_an_upload_for_another_workflow_does_not_replace_that_of_a_job(kubernetes, hilda, sam):
    hilda.push(
        "hr.pod",
        {
            "step": {
                "id": "pod",
                "type": "Kubernetes",
                "params": {"kubernetes": {"type": "MAP", "value": texts(image="busybox")}},
            }
        },
    )
    sam.push("sales.other")
    instance = hilda.start("hr.pod")
    pod = eventually(lambda: kubernetes.objects.get("pods"))
    for user, workflow in ((hilda, "hr.pod"), (sam, "sales.other")):
        user.ok(
            "PUT",
            "/output-data",
            {
                "workflow_id": workflow,
                "external_job_id": pod["metadata"]["name"],
                "params": texts(by=workflow),
            },
        )
    pod["status"]["phase"] = "Succeeded"
    assert hilda.wait(instance) == "SUCCEEDED"
    assert (
        hilda.get(f"{instance}/runs/1/steps/pod/attempts/1")["params"]["by"]["evaluated_result"]
        == "hr.pod"
    )
