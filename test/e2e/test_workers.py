"""Steps whose jobs go to workers, over HTTP."""

import concurrent.futures
import contextlib
import http.client
import itertools
import json
import os
import signal
import subprocess
import sys

import pytest
from harness import ROOT, eventually, free_address
from login_harness import LoginNode, bearer

NUMBERS = itertools.count(1)
LONG_LEASE = 600_000


class Flow:
    """A workflow whose one step `a` has a type of its own."""

    def __init__(self, node, keys="", job="{job}"):
        self.node = node
        self.name = f"kind{next(NUMBERS)}"
        self.pushed = node.push(
            f"workflow:\n  id: {self.name}\n  owner: ana\n  run_strategy: PARALLEL\n  workflow_concurrency: 99\n  params: {{day: 7}}\n"
            "  step_concurrency: 99\n  jobs:\n    - "
            + job.replace("{job}", f"job: {{id: a, type: worker, sub_type: {self.name}, {keys}}}")
        )

    def start(self, count=1):
        for _ in range(count):
            self.node.ok(
                "POST",
                f"/workflows/{self.name}/versions/latest/actions/start",
                {"initiator": {"type": "MANUAL"}},
            )
        return self

    def get(self, path, instance=1):
        return self.node.call(
            "GET", f"/workflows/{self.name}/instances/{instance}/runs/1{path}"
        ).json

    def attempt(self, number="latest"):
        return self.get(f"/steps/a/attempts/{number}")

    def reaches(self, status, instance=1):
        eventually(lambda: self.get("/status", instance).get("status") == status)

    def says(self, text):
        eventually(lambda: text in str(self.get("/why")))


class Worker:
    def __init__(self, flow, node=None, **own):
        self.node = node or flow.node
        self.path = f"/workers/{flow.name}/poll"
        self.own = {"worker": f"w{next(NUMBERS)}", "lease_ms": LONG_LEASE} | own

    def poll(self, **request):
        return self.node.ok("POST", self.path, self.own | request)

    def take(self, count=1):
        jobs = []
        eventually(
            lambda: (
                jobs.extend(self.poll(wait_ms=5000, take=count - len(jobs))["jobs"])
                or len(jobs) == count
            )
        )
        return jobs if count > 1 else jobs[0]

    def report(self, job, status="running", **more):
        def verdict():
            return self.poll(take=0, reports=[ticket(job, status=status, **more)])["receipts"][0][
                "verdict"
            ]

        return eventually(lambda: (found := verdict()) != "retry" and found)


def ticket(job, **more):
    return {"job": job["job"], "fence": job["fence"]} | more


def counts(node, flow):
    return next((x for x in node.get("/workers")["step_types"] if x["type"] == flow.name), {})


def test_a_job_has_params_and_ends_with_outputs_and_artifacts(node):
    flow = Flow(node, "params: {who: 'ada ${day}'}").start()
    assert f"no worker for {flow.name} is connected" in flow.pushed.stderr
    worker = Worker(flow)
    job = worker.take()
    assert (job["params"]["who"], job["params"]["day"], job["fence"]) == ("ada 7", 7, 1)
    for rows in (12, 13):
        assert (
            worker.report(
                job, "succeeded", outputs={"rows": rows}, artifacts={"model": {"uri": "s3://m"}}
            )
            == "accepted"
        )
    assert worker.report(job, "user_failed") == "refused"
    flow.reaches("SUCCEEDED")
    assert flow.attempt()["params"]["rows"]["evaluated_result"] == 12
    assert flow.attempt()["artifacts"]["model"] == {"uri": "s3://m"}


def test_a_failed_job_keeps_its_outputs_and_sets_its_backoff(node):
    flow = Flow(node, "retry: {errors: 2, backoff: 1h}").start()
    worker = Worker(flow)
    job = worker.take()
    for status, outputs in (
        ("user_failed", {"rows": 3}),
        ("user_failed", {"tutti_outcome": {"after": 1}}),
        ("released", {"tutti_outcome": {}}),
    ):
        assert (
            node.call(
                "POST",
                worker.path,
                worker.own | {"reports": [ticket(job, status=status, outputs=outputs)]},
            ).status
            == 400
        )
    assert (
        worker.report(job, "user_failed", outputs={"tutti_outcome": {"retry_after": 0}})
        == "accepted"
    )
    assert (
        worker.report(
            worker.take(),
            "fatally_failed",
            outputs={"rows": 3, "tutti_outcome": {"keep_outputs": True}},
        )
        == "accepted"
    )
    assert flow.get("/steps/a/outputs")["outputs"] == {"rows": 3}


def test_types_are_read_from_json_and_typos_are_refused(node):
    def push(**step):
        return node.call(
            "POST",
            "/workflows",
            {
                "properties": {"owner": "ana"},
                "workflow": {"id": "typed", "steps": [{"step": {"id": "a"} | step}]},
            },
        )

    step = push(type="enrich").json["workflow_definition"]["workflow"]["steps"][0]["step"]
    assert (step["type"], step["sub_type"]) == ("Worker", "enrich")
    assert push(type="Worker", sub_type="shel").status == 200
    assert [push(type=x).status for x in ("shel", "sehll", "Enrich", "Worker", "a/b")] == [400] * 5
    text = "workflow: {id: typed, owner: ana, jobs: [job: {id: a, type: %s}]}"
    assert 'did you mean "Shell"' in node.tutti("push", node.file(text % "shel"), code=None).stderr
    for name, expected in (
        ("Worker, sub_type: shel", ("Worker", "shel")),
        ("report", ("Shell", "report")),
    ):
        node.ok(
            "POST",
            "/job-templates",
            {
                "owner": "ana",
                "status": "stable",
                "support": "x",
                "definition": {"job_type": "report", "step_type": "Shell", "version": "default"},
            },
        )
        node.push(text % name)
        step = node.get("/workflows/typed/versions/latest")["workflow"]["steps"][0]["step"]
        assert (step["type"], step["sub_type"]) == expected


def test_capacity_and_labels_hold_jobs_back_and_why_says_so(node):
    flow = Flow(node, "worker_labels: {zone: eu}").start()
    flow.says(f"no worker for {flow.name} is connected")
    stranger = Worker(flow, labels=["zone=us"])
    eventually(
        lambda: not stranger.poll()["jobs"] and "has the labels [zone=eu]" in str(flow.get("/why"))
    )
    flow.start(9)
    eventually(lambda: counts(node, flow)["waiting"] == 10)
    worker = Worker(flow, capacity=3, labels=["zone=eu", "gpu"])
    jobs = worker.poll()["jobs"]
    assert (len(jobs), jobs[0]["workflow_instance_id"], worker.poll()["jobs"]) == (3, 1, [])
    waiting = max(set(range(1, 11)) - {x["workflow_instance_id"] for x in jobs})
    assert "all 3 slots are in use" in node.tutti("why", flow.name, waiting).stdout
    assert [worker.own["worker"], flow.name, "1", "3", "3", "gpu,zone=eu"] in map(
        str.split, node.tutti("admin", "workers", "-o", "text").stdout.splitlines()
    )
    assert len(worker.poll(reports=[ticket(x, status="succeeded") for x in jobs[:2]])["jobs"]) == 2


@pytest.mark.parametrize("labels", ["'zone=eu, gpu'", "[gpu, 'zone=eu']"])
def test_labels_are_a_list_or_a_text_with_commas(node, labels):
    flow = Flow(node, f"worker_labels: {labels}").start()
    assert Worker(flow, labels=["gpu", "zone=eu"]).take()["step_id"] == "a"


def test_progress_and_log_lines_are_shown_once(node):
    flow = Flow(node).start()
    worker = Worker(flow)
    job = worker.take()
    for _ in range(2):
        worker.report(job, seq=1, progress=0.25, message="page 1", log=["one", "twö"])
    flow.says("25 % done: page 1")
    worker.report(job, "succeeded", seq=2, log=["Error: three\n"], message="x" + "é" * 1000)
    assert flow.attempt()["worker"]["message"] == "x" + "é" * 999
    assert node.tutti("logs", flow.name, 1, "a").stdout == "one\ntwö\nError: three\n"
    assert flow.get("/steps/a/attempts/1/logs?offset=5&limit=6")["text"] == "wö\nEr"
    assert [
        x["offset"] for x in flow.get("/steps/a/attempts/1/logs/matches?errors=true")["matches"]
    ] == [9]


def test_a_log_is_bounded(node):
    flow = Flow(node).start()
    worker = Worker(flow)
    job = worker.take()
    for _ in range(6):
        worker.report(job, log=["x" * 900_000])
    assert (
        flow.get(f"/steps/a/attempts/1/logs?offset={4 << 20}")["text"]
        == "\n[The log is full; further lines are dropped.]\n"
    )


def test_failures_say_whose_they_are_and_the_external_id_is_found_again(node):
    flow = Flow(node, "retry: {errors: 5, platform: 5, backoff: 1s}").start()
    worker = Worker(flow)
    for number, status in enumerate(("user_failed", "platform_failed", "fatally_failed"), 1):
        job = worker.take()
        assert (job["step_attempt_id"], job["fence"], job.get("external_id")) == (
            number,
            number,
            "spark-1" if number > 1 else None,
        )
        worker.report(
            job, status, message="no luck", external_id="spark-1" if number == 1 else None
        )
        assert flow.attempt(number)["runtime_state"]["status"] == status.upper()
    flow.reaches("FAILED")
    flow.says("no luck")
    eventually(lambda: node.tutti("restart", flow.name, 1, code=None).returncode == 0)
    assert worker.take()["external_id"] == "spark-1"


def test_a_silent_worker_loses_its_job_and_its_late_answer_is_refused(node):
    flow = Flow(node).start()
    silent, other = Worker(flow, lease_ms=500), Worker(flow)
    first = silent.take()
    second = other.take()
    assert (second["job"], second["fence"], second["step_attempt_id"]) == (first["job"], 2, 1)
    assert silent.report(first, "succeeded") == "refused"
    assert other.report(second, "released", external_id="training-9") == "accepted"
    assert other.take()["external_id"] == "training-9"


def test_a_job_that_silences_all_its_workers_fails(node):
    flow = Flow(node, "retry: {platform: 0}").start()
    assert [Worker(flow, lease_ms=500).take()["fence"] for _ in range(5)] == [1, 2, 3, 4, 5]
    flow.says("The lease of its worker expired 5 times")


def test_a_heartbeat_moves_the_end_of_the_lease(node):
    flow = Flow(node).start()
    worker = Worker(flow)
    job = worker.take()
    flow.says("is running the job")
    before = flow.get("/steps/a/why")["reasons"][0]["until"]
    assert worker.report(job) == "accepted"
    assert flow.get("/steps/a/why")["reasons"][0]["until"] > before


def check_stop(flow, worker, job):
    instance = job["workflow_instance_id"]
    assert worker.report(job) == "accepted"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(worker.poll, take=0, wait_ms=60000)
        flow.node.ok("PUT", f"/workflows/{flow.name}/instances/{instance}/actions/stop")
        assert waiting.result()["stop"] == [ticket(job)]
    assert worker.report(job) == "stop"
    assert worker.report(job, "released") == "accepted"
    flow.reaches("STOPPED", instance)


def test_a_stop_reaches_the_worker_and_the_queue(node):
    flow = Flow(node).start()
    worker = Worker(flow)
    check_stop(flow, worker, worker.take())
    flow.start()
    eventually(lambda: counts(node, flow).get("waiting"))
    node.tutti("stop", flow.name, 2)
    flow.reaches("STOPPED", 2)
    eventually(lambda: not counts(node, flow).get("waiting"))
    assert worker.poll()["jobs"] == []


def test_a_stop_that_no_worker_confirms_names_what_may_still_run(node):
    for status, lease_ms in (("released", LONG_LEASE), ("running", 1500)):
        flow = Flow(node).start()
        worker = Worker(flow)
        job = worker.take()
        worker.own["lease_ms"] = lease_ms
        worker.report(job, status, external_id="spark-7")
        node.tutti("stop", flow.name, 1)
        flow.reaches("STOPPED")
        assert "[spark-7] may still be running" in str(flow.attempt()["timeline"])


def test_a_result_after_the_timeout_does_not_count(node):
    flow = Flow(node, "timeout: 1s").start()
    worker = Worker(flow)
    job = worker.take()
    assert worker.poll(wait_ms=60000)["stop"] == [ticket(job)]
    assert worker.report(job, "succeeded") == "refused"
    assert flow.attempt()["runtime_state"]["status"] == "TIMED_OUT"


def test_iterations_of_a_loop_go_out_in_batches(node):
    flow = Flow(
        node,
        job="foreach: {id: f, concurrency: 70, ranges: {i: {from: 0, to: 70}}, jobs: [{{job}}]}",
    ).start()
    worker = Worker(flow, capacity=70)
    jobs = worker.take(70)
    assert sorted(x["params"]["i"] for x in jobs) == list(range(70))
    worker.poll(reports=[ticket(x, status="succeeded") for x in jobs])
    flow.reaches("SUCCEEDED")


def test_bad_reports_change_nothing(node):
    flow = Flow(node).start()
    worker = Worker(flow)
    job = worker.take()
    for name, value in {
        "status": "done",
        "progress": 2,
        "fence": "1",
        "job": "x",
        "log": "text",
        "output": {},
        "outputs": {"a": 1},
        "artifacts": [],
        "external_id": "x" * 1001,
    }.items():
        answer = node.call(
            "POST",
            worker.path,
            worker.own
            | {"reports": [ticket(job, status="succeeded"), ticket(job) | {name: value}]},
        )
        assert (answer.status, f"reports[1].{name}:" in answer.json["message"]) == (400, True)
    for body in ([], {}, {"worker": "w", "capacity": 0}, {"worker": "w", "labels": [1]}):
        assert node.call("POST", worker.path, body).status == 400
    for name in (
        "nope/1/1/a",
        f"{flow.name}/1/1/nope",
        f"{flow.name}/9/1/a",
        "maestro_foreach/1/1/a",
    ) * 2:
        assert worker.report({"job": name, "fence": 1}, "succeeded") == "refused"
    assert node.call("POST", worker.path, '\ufeff{"worker": "saved"}\r\n').status == 200
    assert Worker(Flow(node)).report(job, "succeeded") == "refused"
    assert worker.report(job) == "accepted"


def test_a_poll_whose_client_has_gone_keeps_no_job(node):
    flow = Flow(node)
    gone = Worker(flow)
    connection = http.client.HTTPConnection(node.address)
    connection.request(
        "POST",
        "/api/v3" + gone.path,
        json.dumps(gone.own | {"wait_ms": 60000}),
        {"Content-Type": "application/json"},
    )
    eventually(lambda: counts(node, flow))
    connection.close()
    assert Worker(flow.start()).take()["step_id"] == "a"


def test_a_right_that_ends_during_the_wait_gets_no_job(tmp_path, request):
    node = LoginNode(tmp_path, "--shards", 4)
    request.addfinalizer(node.stop)
    flow = Flow(node)
    worker = Worker(flow)
    poll = ("POST", worker.path, worker.own | {"wait_ms": 60000}, bearer(node.token("bob")))
    grant = ("run", "user:bob", "--on", f"step-type:{flow.name}")
    assert node.call(*poll).status == 403
    node.tutti("role", "grant", *grant)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(node.call, *poll)
        eventually(lambda: counts(node, flow))
        node.tutti("role", "revoke", *grant)
        flow.start()
        assert waiting.result().status == 403
    assert "TUTTI_TOKEN" in worker.take()["secrets"]


def test_jobs_leases_and_masks_outlast_a_restart(start_node):
    node = start_node("--shards", 4)
    node.ok("PUT", "/secrets?name=db/password", {"value": "hunter-two"})
    flow = Flow(node, "secrets: {PASSWORD: {secret: db/password}}").start(2)
    worker = Worker(flow)
    job = worker.take()
    instance = job["workflow_instance_id"]
    assert job["secrets"] == {"PASSWORD": "hunter-two"}
    worker.report(job, log=["before hunter-two"])
    node.stop(signal.SIGKILL)
    flow.node = worker.node = start_node(folder=node.folder)
    assert Worker(flow).take()["job"] != job["job"]
    flow.node.ok("DELETE", "/secrets?name=db/password")
    assert worker.report(job, progress=0.5) == "accepted"
    flow.node.ok("PUT", "/secrets?name=db/password", {"value": "hunter-two"})
    assert (
        worker.report(job, "succeeded", log=["after hunter-two"], outputs={"url": "db:hunter-two"})
        == "accepted"
    )
    assert flow.get("/steps/a/attempts/1/logs", instance)["text"] == "before ***\nafter ***\n"
    assert (
        flow.get("/steps/a/attempts/1", instance)["params"]["url"]["evaluated_result"] == "db:***"
    )


def test_jobs_from_before_a_restart_count_against_the_capacity(start_node):
    node = start_node("--shards", 1)
    flow = Flow(node).start(4)
    worker = Worker(flow, capacity=2)
    held = worker.take(2)
    for job in held:
        assert worker.report(job) == "accepted"
    node.stop(signal.SIGKILL)
    worker.node = start_node(folder=node.folder)
    eventually(lambda: counts(worker.node, flow).get("waiting") == 2)
    assert worker.poll()["jobs"] == []
    assert len(worker.poll(reports=[ticket(held[0], status="succeeded")])["jobs"]) == 1


def test_a_node_that_cannot_open_the_secrets_of_a_job_fails_the_attempt_and_says_why(start_node):
    node = start_node("--shards", 2)
    node.ok("PUT", "/secrets?name=db/password", {"value": "hunter-two"})
    node.stop()
    (node.data / "secret.key").unlink()
    flow = Flow(
        start_node(folder=node.folder),
        "secrets: {PASSWORD: {secret: db/password}}, retry: {platform: 1, backoff: 1h}",
    )
    worker = Worker(flow.start())
    eventually(
        lambda: not worker.poll()["jobs"] and "no encryption key for secrets" in str(flow.attempt())
    )
    assert flow.attempt()["runtime_state"]["status"] == "PLATFORM_FAILED"


def test_a_stream_at_each_node_tells_of_iterations_in_other_shards(cluster):
    loop = "foreach: {id: each, concurrency: 200, ranges: {i: {from: 0, to: 130}}, jobs: [{job}]}"
    flow = Flow(cluster[0], job=loop).start()
    worker = Worker(flow, capacity=200)

    def await_line(text):
        for stream in streams:
            assert any(text in line for line in stream)

    with contextlib.ExitStack() as stack:
        streams = []
        for node in cluster:
            connection = stack.enter_context(
                contextlib.closing(http.client.HTTPConnection(node.address, timeout=60))
            )
            connection.request(
                "GET", f"/api/v3/workflows/{flow.name}/instances/1/runs/1/progress/stream"
            )
            streams.append(connection.getresponse())
        for count, text in ((70, b'"SUCCEEDED":70'), (60, b"event: end")):
            for _ in range(count // 10):
                worker.poll(
                    take=0,
                    reports=[
                        {"job": x["job"], "fence": x["fence"], "status": "succeeded"}
                        for x in worker.take(10)
                    ],
                )
            await_line(text)


def test_a_worker_at_any_node_serves_all_shards_and_outlasts_its_node(cluster):
    flow = Flow(cluster[1])
    for number, node in enumerate(cluster):
        worker = Worker(flow, node, capacity=12)
        flow.start(12)
        jobs = worker.take(12)
        assert len({x["job"] for x in jobs}) == 12
        eventually(lambda other=cluster[number - 1]: counts(other, flow).get("running") == 12)
        check_stop(flow, worker, jobs.pop())
        assert {worker.report(x, "succeeded") for x in jobs} == {"accepted"}
    worker = Worker(flow.start(16), cluster[0], capacity=16)
    held = worker.take(8)
    assert {worker.report(x, log=["kept"]) for x in held} == {"accepted"}
    cluster[0].stop(signal.SIGKILL)
    cluster.wait_until_balanced()
    worker.node = cluster[2]
    jobs = held + worker.take(8)
    assert {worker.report(x, "succeeded") for x in jobs} == {"accepted"}
    for instance in range(37, 53):
        flow.reaches("SUCCEEDED", instance)
    assert flow.get("/steps/a/attempts/1/logs", held[0]["workflow_instance_id"])["text"] == "kept\n"


@pytest.fixture
def example_worker(node):
    with subprocess.Popen(
        [sys.executable, ROOT / "examples/enrich_worker.py", free_address(), node.url],
        env=os.environ | {"no_proxy": "*"},
    ) as process:
        yield
        process.kill()


@pytest.mark.usefixtures("example_worker")
def test_the_example_worker_passes_over_a_dead_node_succeeds_fails_and_stops(node):
    node.tutti("run", ROOT / "examples/enrich.yaml")
    assert node.tutti("logs", "enrich-customer", 1, "report").stdout == "found Ada\n"
    Flow(node, job="job: {id: a, type: worker, sub_type: enrich}").start().says("KeyError")
    flow = Flow(
        node,
        job="job: {id: a, type: worker, sub_type: enrich, params: {customer: bo, seconds: 900}}",
    ).start()
    flow.says("is running the job")
    node.tutti("stop", flow.name, 1)
    flow.reaches("STOPPED")
    assert "expired" not in str(flow.attempt()["timeline"])
