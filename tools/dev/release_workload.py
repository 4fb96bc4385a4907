"""The workload of record_release.py. A release that stores something new adds a function to FEATURES.

test/e2e/test_released_data.py relies on the IDs: a workflow named `open-*` has unfinished runs, and one named `daily-*` has a schedule.
No timer is due in the first hour after the recording.
"""

import hashlib
import http.client
import json
import pathlib
import subprocess
import time
from collections.abc import Callable
from typing import Any

Json = dict[str, Any]
TIMEOUT_SECONDS = 120
TIMER_SECONDS = 2 * 3600
LINK_PORT = 17700
REQUEST_ID = "00000000-0000-4000-8000-000000000001"


class Server:
    """A release's tuttid, and the reference that the workload collects."""

    def __init__(self, directory: pathlib.Path, release: tuple[int, ...], is_cluster: bool) -> None:
        self.directory = directory
        self.is_cluster = is_cluster
        self.processes: list[subprocess.Popen[str]] = []
        self.release = release
        self.headers = {"user": "ana"}
        self.paths: list[str] = []
        self.reference: Json = {}

    def launch(self, *options: str, data: str = "data") -> None:
        """Requests go to the first node that is launched."""
        process = subprocess.Popen(
            [
                "./tuttid",
                "--data",
                self.directory / data,
                "--http",
                "127.0.0.1:0",
                "--shards",
                "2",
                "--log-level",
                "error",
                "--process-slots",
                "8",
                "--http-step-hosts",
                "127.0.0.1",
                *options,
            ],
            cwd=self.directory,
            env={"PATH": "/usr/bin:/bin"},
            stdout=subprocess.PIPE,
            text=True,
        )
        assert process.stdout
        ready = process.stdout.readline()
        if not ready.startswith("ready http="):
            raise RuntimeError("tuttid did not start; see its errors above")
        if not self.processes:
            self.address = ready.split()[1].removeprefix("http=")
        self.processes.append(process)

    def stop(self) -> None:
        for process in self.processes:
            process.terminate()
        while self.processes:
            self.processes.pop().communicate(timeout=TIMEOUT_SECONDS)

    def call(self, method: str, path: str, body: Json | str | None = None) -> Any:
        connection = http.client.HTTPConnection(self.address, timeout=TIMEOUT_SECONDS)
        content_type = "application/yaml" if path.endswith("/yaml") else "application/json"
        connection.request(
            method,
            f"/api/v3{path}",
            json.dumps(body) if isinstance(body, dict) else body,
            self.headers | {"Content-Type": content_type},
        )
        response = connection.getresponse()
        text = response.read().decode()
        connection.close()
        if response.status >= 300:
            raise (LookupError if response.status == 404 else RuntimeError)(
                f"{method} {path}: {response.status} {text}"
            )
        return (
            json.loads(text)
            if text and response.headers.get_content_type() == "application/json"
            else text
        )

    def wait(self, path: str, condition: Callable[[Any], object]) -> None:
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while time.monotonic() < deadline:
            try:
                if condition(self.call("GET", path)):
                    return
            except LookupError:
                pass
            time.sleep(0.1)
        raise TimeoutError(f"GET {path} still returns {self.call('GET', path)}")

    def wait_for_run(self, instance: str, status: str = "SUCCEEDED") -> None:
        self.wait(instance, lambda run: run["status"] == status)

    def wait_for_step(self, instance: str, status: str) -> None:
        self.wait(f"{instance}/steps/work", lambda step: step["runtime_state"]["status"] == status)

    def keep(self, *paths: str) -> None:
        """The responses to these requests, at the end of the workload, become the reference."""
        self.paths += paths

    def push(self, name: str, *jobs: Json, **settings: Any) -> str:
        self.call(
            "POST",
            "/workflows/yaml",
            {
                "workflow": {"id": name, "owner": "ana", "dag": "sequential", "jobs": jobs}
                | settings
            },
        )
        return name

    def push_json(self, name: str, step: Json, **settings: Any) -> str:
        """For the settings that the YAML of 0.1.0 lacks."""
        steps = [{"step": {"id": "work", "type": "NoOp"} | step}]
        self.call(
            "POST",
            "/workflows",
            {"properties": {"owner": "ana"}, "workflow": {"id": name, "steps": steps} | settings},
        )
        return name

    def start(self, name: str, **fields: Any) -> str:
        """Returns the path of the instance."""
        started = self.call(
            "POST",
            f"/workflows/{name}/versions/active/actions/start",
            {"initiator": {"type": "MANUAL"}} | fields,
        )
        return f"/workflows/{name}/instances/{started['workflow_instance_id']}"

    def finish(self, name: str, status: str = "SUCCEEDED", **fields: Any) -> str:
        instance = self.start(name, **fields)
        self.wait_for_run(instance, status)
        return instance

    def signal(self, name: str, **params: Any) -> None:
        self.call("POST", "/signals", {"name": name, "params": params})
        self.keep(f"/signals?name={name}&first=10")


def job(name: str = "work", kind: str = "noop", **settings: Any) -> Json:
    return {"job": {"id": name, "type": kind} | settings}


def shell_step(command: str, retries: int) -> Json:
    backoff = {
        "type": "FIXED_BACKOFF",
        "error_retry_backoff_in_secs": TIMER_SECONDS,
        "platform_retry_backoff_in_secs": 1,
    }
    return {
        "type": "Shell",
        "params": {"command": {"type": "STRING", "value": command}},
        "retry_policy": {"error_retry_limit": retries, "backoff": backoff},
    }


def finished_runs(server: Server) -> None:
    params: Json = {
        "city": "Zürich",
        "large": 2**53 + 1,
        "ratio": 0.1,
        "flag": True,
        "days": [1, 2],
        "labels": {"team": "data"},
        "!next<long>": "large + 1",
    }
    server.push("orders", job())
    server.push(
        "orders",
        job(
            "work", "shell", script="""echo loaded $city; echo '{"rows": 5}' > "$$TUTTI_OUTPUT" """
        ),
        job("report", total="${rows@work}"),
        description="The second version",
        **params,
    )
    server.call("POST", "/workflows/orders/properties/tag", {"name": "finance"})
    instance = server.finish("orders", request_id=REQUEST_ID)
    server.reference["request_id"] = REQUEST_ID
    server.keep("/workflows/orders/versions/1", f"{instance}/runs/1/steps/work/attempts/1/logs")

    server.push("child", job())
    instance = server.finish(
        server.push(
            "loops",
            {"foreach": {"id": "each", "loop_params": {"n": [1, 2, 3]}, "jobs": [job("item")]}},
            {
                "while": {
                    "id": "pages",
                    "loop_params": {"page": 1},
                    "condition": "page < 3",
                    "jobs": [job("fetch", job_params={"!page<long>": "page + 1"})],
                }
            },
            {"subworkflow": {"id": "child"}},
        )
    )
    if server.release >= (0, 2):
        server.keep(f"{instance}/runs/1/steps/each/iterations")

    server.push_json(
        "restarted",
        shell_step("exit $code", retries=0),
        params={"code": {"type": "LONG", "value": 1}},
    )
    instance = server.finish("restarted", "FAILED")
    server.wait("/instances", lambda page: not page["elements"])
    server.call(
        "POST", f"{instance}/actions/restart", {"restart_policy": "RESTART_FROM_INCOMPLETE"}
    )
    server.wait_for_run(f"{instance}/runs/2", "FAILED")

    server.call(
        "POST",
        "/job-templates",
        {
            "owner": "ana",
            "status": "stable",
            "support": "data",
            "definition": {
                "job_type": "export",
                "step_type": "NoOp",
                "version": "default",
                "params": {"format": {"type": "STRING", "value": "csv"}},
            },
        },
    )
    server.finish(server.push("templated", job(kind="export")))
    server.call("PUT", "/workflows/templated/actions/deactivate")
    server.keep("/job-templates/export")


def schedules(server: Server) -> None:
    """Each cron schedule fires once now, and then daily."""
    first = int(time.time()) + 10
    cron = time.strftime("%S %M %H * * ?", time.gmtime(first))
    names = [
        server.push_json(
            "daily-all", {}, time_triggers=[{"type": "CRON", "cron": cron, "timezone": "UTC"}]
        )
    ]
    if server.release >= (0, 3):
        names += [
            server.push(f"daily-{catchup}", job(), schedule=cron, catchup=catchup)
            for catchup in ("latest", "36h", "none")
        ]
    for name in names:
        server.wait_for_run(f"/workflows/{name}/instances/1")
    server.reference["first_scheduled_time"] = first


def access(server: Server) -> None:
    server.call("PUT", "/secrets?name=password", {"value": "correct horse"})
    server.finish(
        server.push(
            "secret",
            job(
                kind="shell",
                env={"VALUE": {"secret": "password"}},
                script='test "$$VALUE" = "correct horse"',
            ),
        )
    )
    server.call(
        "POST", "/grants", {"subject": "user:bob", "role": "run", "scope": "workflow:child"}
    )
    token = server.call("POST", "/tokens", {"user": "bob", "purpose": "recording"})["token"]
    server.reference["token"] = token
    # The audit log starts when authentication is enabled.
    server.stop()
    server.launch("--login", "required", "--sandbox", "off")
    server.headers = {"Authorization": f"Bearer {token}"}
    server.finish("child")
    server.stop()
    server.launch("--login", "none")
    server.headers = {"user": "ana"}
    server.keep("/secrets", "/grants", "/tokens", "/audit?by=bob")


def files_and_integrations(server: Server) -> None:
    bundle = "bundle\n" * 1000
    path = f"/workflows/orders/blobs/{hashlib.sha256(bundle.encode()).hexdigest()}"
    server.call("PUT", path, bundle)
    server.call(
        "PUT", "/workflows/restarted/instances/1/runs/2/note", {"text": "Needs a third run"}
    )
    server.call("PUT", "/workflows/restarted/instances/1/runs/2/actions/acknowledge")
    server.call(
        "POST",
        "/connections",
        {
            "connection": {
                "name": "warehouse",
                "url": "postgresql://etl@db.invalid/shop",
                "max_steps": 4,
                "password": {"secret": "password"},
            }
        },
    )
    server.call(
        "POST",
        "/sources",
        {"source": {"signal": "exports", "webhook": {"secret": "password", "verify": "bearer"}}},
    )
    # No workflow matches, so the sink sends nothing.
    server.call(
        "POST",
        "/sinks",
        {
            "sink": {
                "name": "lineage",
                "format": "openlineage",
                "url": f"http://{server.address}",
                "workflows": ["none.*"],
            }
        },
    )
    server.keep(
        path,
        "/connections",
        "/sources",
        "/sinks",
        "/workflows/restarted/instances/1/runs/2/summary",
        "/workflows/orders/versions/2/source",
    )


def projects_and_state(server: Server) -> None:
    for description in ("first", "second"):
        text = json.dumps(
            {"workflow": {"id": "shop.report", "description": description, "jobs": [job()]}}
        )
        server.call(
            "POST",
            "/projects/shop/deployments",
            {
                "project_file": "project: {name: shop}",
                "documents": [{"path": "report.yaml", "format": "yaml", "text": text}],
            },
        )
    server.call("PUT", "/environments/shop@staging", {"params": {"schema": "staging"}})
    server.call("PUT", "/workflows/orders/state?key=cursor", {"value": 4711})
    server.call(
        "POST",
        "/signal-declarations",
        {"signal": {"name": "clicks", "partitions": {"day": "daily"}}},
    )
    server.call(
        "POST",
        "/workflows/yaml",
        {
            "tutti": 1,
            "workflow": {
                "id": "cached",
                "owner": "ana",
                "jobs": [
                    job(
                        kind="shell",
                        cache="7d",
                        script="""printf '{"by": "%s"}' "$(date +%s%N)" > "$TUTTI_OUTPUT" """,
                    )
                ],
            },
        },
    )
    server.finish("cached")
    server.finish(server.push_json("acknowledged", shell_step("false", retries=0)), "FAILED")
    failed = {"workflow_id": "acknowledged", "workflow_instance_id": 1, "workflow_run_id": 1}
    number = server.call("POST", "/bulk-actions", {"action": "ACKNOWLEDGE", "runs": [failed]})[
        "bulk_action_id"
    ]
    server.wait(f"/bulk-actions/{number}", lambda action: action["status"] == "COMPLETED")
    server.keep(
        "/projects/shop",
        "/projects/shop/deployments",
        "/projects/shop/deployments/1",
        "/environments",
        "/workflows/orders/state",
        "/signal-declarations",
        "/workflows/cached/cache",
        f"/bulk-actions/{number}",
    )


def deploy(server: Server, project: Json, *documents: Json) -> None:
    server.call(
        "POST",
        f"/projects/{project['name']}/deployments",
        {
            "project_file": json.dumps({"project": project}),
            "documents": [
                {
                    "path": f"{number}.yaml",
                    "format": "yaml",
                    "text": json.dumps({"tutti": 2} | document),
                }
                for number, document in enumerate(documents)
            ],
        },
    )


def edition_2(server: Server) -> None:
    """A template with two revisions, and a renamed workflow with a calendar and a keyed limit."""
    project = {"name": "bank", "edition": 2, "calendars": {"days": {"holidays": ["2027-01-01"]}}}
    jobs = [
        job("purge", "bank.purge", params={"days": 3}),
        job(limits={"name": "crm", "key": "region", "concurrency": 1}),
    ]
    for days, names in (
        (30, {"id": "bank.load"}),
        (60, {"id": "bank.ledger", "renamed_from": "bank.load"}),
    ):
        deploy(
            server,
            project,
            {"template": {"id": "bank.purge", "params": {"days": days}, "jobs": [job()]}},
            {"workflow": names | {"calendar": "days", "params": {"region": "eu"}, "jobs": jobs}},
        )
        server.finish("bank.load")
    server.keep(
        "/projects/bank/deployments",
        "/job-templates/bank.purge/revisions",
        "/usages?kind=template&name=bank.purge",
        "/workflows/bank.ledger/versions/latest",
    )


def long_list(server: Server) -> None:
    if server.is_cluster:  # It would need a blob store.
        return
    script = """{ printf '{"items": ['; for n in 1 2 3 4; do printf '"%0200000d",' "$n"; done; printf '"last"]}'; } > "$TUTTI_OUTPUT" """
    loop = {
        "foreach": {"id": "each", "loop_params": {"item": "${items@work}"}, "jobs": [job("use")]}
    }
    server.call(
        "POST",
        "/workflows/yaml",
        {
            "tutti": 2,
            "workflow": {
                "id": "long-list",
                "owner": "ana",
                "dag": "sequential",
                "jobs": [job(kind="shell", script=script), loop],
            },
        },
    )
    server.finish("long-list")


def form_cluster(server: Server, options: list[str]) -> None:
    """The members store their addresses, so the test listens there too. They use no certificates, which would expire."""
    options = [*options, "--insecure", "--raft-election-timeout", "5s", "--link-silence", "10s"]
    if server.release >= (0, 2):
        options += ["--secret-key-file", "data/secret.key"]
    network = f"127.{100 + server.release[0]}.{server.release[1]}"
    server.launch(*options, "--listen", f"{network}.1:{LINK_PORT}")
    for number in (2, 3):
        server.launch(
            *options,
            "--listen",
            f"{network}.{number}:{LINK_PORT}",
            "--join",
            f"{network}.1:{LINK_PORT}",
            data=f"node{number}/data",
        )
    server.wait(
        "/cluster",
        lambda cluster: (
            [node["replicas"] for node in cluster["nodes"]] == [2, 2, 2]
            and cluster["shards"]["whole"] == 2
            and not cluster["shards"]["moving"]
            and sorted(node["leads"] for node in cluster["nodes"]) == [0, 1, 1]
        ),
    )


def flush(server: Server) -> None:
    """A restart moves the rows so far from RocksDB's log into its tables."""
    server.stop()
    options = ["--login", "none"] if server.release >= (0, 2) else []
    if server.is_cluster:
        form_cluster(server, options)
    else:
        server.launch(*options)


def unfinished_runs(server: Server) -> None:
    server.call("POST", "/tag-permits", {"tag": "gpu", "max_allowed": 1})
    server.wait_for_step(
        server.start(
            server.push("open-sleep", job(kind="sleep", sleep_seconds=TIMER_SECONDS, tags=["gpu"]))
        ),
        "RUNNING",
    )
    server.wait_for_step(
        server.start(server.push("open-permit", job(tags=["gpu"]))), "WAITING_FOR_PERMITS"
    )
    server.wait_for_step(
        server.start(
            server.push_json("open-retry", shell_step("test $step_attempt_id = 2", retries=1))
        ),
        "USER_FAILED",
    )

    # The first iteration waits in a subworkflow, the second has not started, and another run is queued.
    match = {"day": {"param": {"type": "LONG", "value": 20260105}, "operator": "="}}
    server.push_json(
        "open-signal", {"signal_dependencies": [{"name": "users", "match_params": match}]}
    )
    server.push(
        "open-loop",
        {
            "foreach": {
                "id": "work",
                "loop_params": {"n": [1, 2]},
                "concurrency": 1,
                "jobs": [{"subworkflow": {"id": "open-signal"}}],
            }
        },
    )
    server.start("open-loop")
    server.start("open-loop")
    server.wait_for_step("/workflows/open-signal/instances/1", "WAITING_FOR_SIGNALS")

    server.push("open-breakpoint", job())
    server.call(
        "POST",
        "/workflows/steps/breakpoints",
        {"workflow_id": "open-breakpoint", "step_id": "work"},
    )
    server.wait_for_step(server.start("open-breakpoint"), "PAUSED")

    server.push("open-paused", job())
    server.call("PUT", "/workflows/open-paused/actions/pause")
    server.start("open-paused")

    server.push_json(
        "open-join",
        {},
        signal_triggers=[
            {"definitions": {name: {"join_keys": ["day"]} for name in ("clicks", "users")}}
        ],
    )
    if server.release >= (0, 3):
        server.push(
            "open-start-on", job(), start_on={name: {"day": "$day"} for name in ("clicks", "users")}
        )
    server.signal("clicks", day=20260105)
    server.keep(
        "/tag-permits",
        "/workflows/open-join/signal-triggers",
        "/workflows/steps/breakpoints?workflowId=open-breakpoint&stepId=work",
    )


def unfinished_worker_job(server: Server) -> None:
    server.wait_for_step(server.start(server.push("open-worker", job(kind="enrich"))), "STARTING")


def unfinished_approval_and_backfill(server: Server) -> None:
    instance = server.start(
        server.push(
            "open-approval",
            job(
                "write",
                "shell",
                script='seq 2000 > rows; echo "# Rows" > "$$TUTTI_ATTACHMENTS/report.md"',
                output_files=["rows"],
            ),
            {"job": {"id": "work", "approval": {"prompt": "Publish?", "approvers": ["ana"]}}},
            job(
                "read", "shell", input_files={"rows": "write/rows"}, script="seq 2000 | cmp - rows"
            ),
        )
    )
    server.wait_for_step(instance, "RUNNING")
    server.push("open-backfill", job(wait_for={"users": {"day": 20260105}}))
    server.call(
        "POST",
        "/workflows/open-backfill/actions/backfill",
        {"from": "2026-01-01", "to": "2026-01-03", "concurrency": 1},
    )
    server.wait_for_step("/workflows/open-backfill/instances/1", "WAITING_FOR_SIGNALS")
    server.keep("/approvals", f"{instance}/runs/1/files", "/workflows/open-backfill/backfills/1")


def later_starts(server: Server) -> None:
    """Runs that wait for a time, for the end of another run, and for their `run_limit`."""
    server.push("open-delayed", job())
    server.call(
        "POST",
        f"/workflows/open-delayed/versions/active/actions/start-later?start_time={TIMER_SECONDS}s",
        {"initiator": {"type": "MANUAL"}},
    )
    server.push("open-follower", job(), start_on={"workflow:open-delayed": {"day": "$day"}})
    server.push(
        "open-run-limit",
        job(wait_for={"users": {"day": 20260105}}),
        params={"customer": "acme"},
        run_strategy="parallel",
        run_limit={"key": "customer", "concurrency": 1},
    )
    server.wait_for_step(server.start("open-run-limit"), "WAITING_FOR_SIGNALS")
    server.start("open-run-limit")
    server.keep("/workflows/open-delayed/delayed-starts")


def secret_quota(server: Server) -> None:
    server.call("PUT", "/projects/bank", {"max_secret_bytes": 4096})
    server.keep("/projects/bank")


def keep_workflows(server: Server) -> None:
    """Keeps every definition, run and attempt so far."""
    for workflow in server.call("GET", "/workflows?first=100")["elements"]:
        path = f"/workflows/{workflow['workflow_id']}"
        server.keep(
            f"{path}/versions/latest",
            f"{path}/overview",
            f"{path}/timeline",
            f"{path}/instances?first=100",
        )
        for instance in server.call("GET", f"{path}/instances?first=100")["elements"]:
            for number in range(1, instance["workflow_run_id"] + 1):
                run_path = f"{path}/instances/{instance['workflow_instance_id']}/runs/{number}"
                steps = (
                    []
                    if instance["status"] == "CREATED"
                    else server.call("GET", f"{run_path}/steps")
                )
                server.keep(
                    run_path,
                    *(
                        f"{run_path}/steps/{step['step_id']}/attempts/{step['step_attempt_id']}"
                        for step in steps
                    ),
                )


def unfinished_process(server: Server) -> None:
    """Has no reference, because the next server finds the process lost and retries the step immediately."""
    server.wait_for_step(
        server.start(
            server.push_json(
                "open-process", shell_step("test $step_attempt_id = 2 || sleep 600", retries=0)
            )
        ),
        "RUNNING",
    )


def backup(server: Server) -> None:
    server.call("POST", f"/backups?to={server.directory}/backup")
    server.wait("/backups/status", lambda status: status["task"]["state"] != "running")


# In the order of execution, with the first release that supports each.
FEATURES: list[tuple[tuple[int, int], Callable[[Server], None]]] = [
    ((0, 1), finished_runs),
    ((0, 1), schedules),
    ((0, 2), access),
    ((0, 3), files_and_integrations),
    ((0, 4), projects_and_state),
    ((0, 5), edition_2),
    ((0, 5), long_list),
    ((0, 6), secret_quota),
    ((0, 1), flush),
    ((0, 1), unfinished_runs),
    ((0, 2), unfinished_worker_job),
    ((0, 3), unfinished_approval_and_backfill),
    ((0, 6), later_starts),
    ((0, 1), keep_workflows),
    ((0, 1), unfinished_process),
    ((0, 3), backup),
]


def run(directory: pathlib.Path, release: tuple[int, ...], is_cluster: bool) -> Json:
    """Runs the programs in `directory`, leaves the data directories and `backup` there, and returns the reference."""
    server = Server(directory, release, is_cluster)
    server.launch()
    for since, feature in FEATURES:
        if release >= since:
            feature(server)
    responses = {path: server.call("GET", path) for path in server.paths}
    server.stop()
    return server.reference | {"time": int(time.time()), "responses": responses}
