#!/usr/bin/env python3
"""Calls each operation of the API on a real node, by the names in its OpenAPI document.

Run as a program, it records what it sent and got as the examples of that document."""

import dataclasses
import hashlib
import json
import pathlib
import signal
import tempfile
import urllib.parse
import urllib.request

from driver_harness import Driver, shell_call
from executor_harness import Executor
from harness import PATIENCE, ROOT, Node, eventually, free_address
from login_harness import LoginNode, bearer
from secret_harness import token_of_a_step
from sink_harness import LOOPBACK, Receiver
from yaml_format import maestro_format

DESCRIPTIONS = ROOT / "actors/api/openapi"
REQUEST_ID = "3f1c1c0e-8f0b-4c56-9d58-0a4c6f3b7a11"
MANUAL = {"initiator": {"type": "MANUAL"}}
USUAL = {
    "stepType": "enrich",
    "sinkName": "catalog",
    "workflowId": "orders",
    "workflowInstanceId": 1,
    "workflowRun": 1,
    "workflowRunId": 1,
    "stepId": "load",
    "stepAttempt": 1,
    "version": "latest",
    "snapshotId": "latest",
    "requestId": REQUEST_ID,
    "tag": "warehouse",
    "workflowTagName": "daily",
    "jobType": "report",
    "signalName": "orders_ready",
    "seq": 1,
    "iterationId": "1",
}

ORDERS = """tutti: 2
workflow:
  id: orders
  owner: ana
  jobs:
    - job:
        id: load
        type: shell
        script: |
          echo loaded 5 rows
          echo '# Loaded' > "$TUTTI_ATTACHMENTS/report.md"
          echo '{"rows": 5}' > "$TUTTI_OUTPUT"
        announce: {orders_ready: {day: 20260101}}
"""
SEARCH = """workflow:
  id: search
  owner: ana
  jobs:
    - foreach:
        id: fit
        ranges: {depth: {from: 1, to: 3}}
        jobs:
          - job: {id: train, type: shell, script: "test $depth = 1", retry: {errors: 0}}
"""
WAITING = """workflow:
  id: waiting
  owner: ana
  jobs:
    - job: {id: load, type: noop, wait_for: {orders_ready: {day: 20991231}}}
"""
RELEASE = """workflow:
  id: release
  owner: ana
  jobs:
    - job: {id: load, approval: {prompt: "Ship it?", approvers: [ana], timeout: 4h, inputs: {percent: {type: integer, default: 10}}}}
"""
FLAKY = "workflow: {id: flaky, owner: ana, jobs: [job: {id: load, type: shell, script: exit 1, retry: {errors: 1, backoff: 1h}}]}"
REPORT = {
    "properties": {"owner": "ana"},
    "workflow": {
        "id": "report",
        "time_triggers": [{"type": "CRON", "cron": "30 6 1 1 *", "timezone": "UTC"}],
        "signal_triggers": [{"definitions": {"orders_ready": {}}}],
        "steps": [{"step": {"id": "load", "type": "NoOp"}}],
    },
}
TEMPLATE = {
    "owner": "ana",
    "status": "stable",
    "support": "#data",
    "definition": {"job_type": "report", "step_type": "Shell", "version": "default"},
}
TEMPLATE_YAML = "owner: ana\nstatus: stable\nsupport: data\ndefinition:\n  job_type: report\n  step_type: Shell\n"


def operations(document):
    for path, methods in document.get("paths", {}).items():
        for method, operation in methods.items():
            yield path, method, operation


def start_cluster_of_one(folder):
    return Node(
        folder,
        "--listen",
        free_address(),
        "--executor-listen",
        free_address(),
        "--shards",
        4,
        *LOOPBACK,
        "--identity-issuer",
        "https://tutti.example.com",
    )


@dataclasses.dataclass
class Exchange:
    sent: object
    status: str
    media_type: str
    answer: object


class Tour:
    def __init__(self, node):
        self.node = node
        self.document = node.get("/openapi.json")
        self.operations = {x[2].get("operationId"): x for x in operations(self.document)}
        self.exchanges = {}

    def __call__(self, name, body=None, extra_headers=None, /, **given):
        path, method, operation = self.operations[name]
        query = urllib.parse.urlencode(
            {key: x for key, x in given.items() if f"{{{key}}}" not in path}
        )
        target = f"{path.format(**USUAL | given)}?{query}"
        if name.startswith("stream_"):
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                self.node.url + target, timeout=PATIENCE
            ) as answer:
                content = b"".join(iter(answer.readline, b"\n")).decode() + "\n"
        else:
            headers = {"Content-Type": "application/yaml"} if isinstance(body, str) else {}
            bare = {"text/plain", "application/octet-stream"} & operation["responses"].get(
                "200", {}
            ).get("content", {}).keys()
            headers["Accept"] = min(bare, default="application/json")
            answer = self.node.call(
                method.upper(), target, body, headers | (extra_headers or {}), base=""
            )
            assert answer.status < 300, (name, answer.body)
            content = answer.body.decode() if bare else json.loads(answer.body or "null")
        self.exchanges.setdefault(name, []).append(
            Exchange(body, str(answer.status), answer.headers.get_content_type(), content)
        )
        return content

    def each(self, names, **given):
        for name in names.split():
            self(name, **given)

    def start(self, workflow, until=None):
        """Starts a run and waits for its end, or for this status of its first step."""
        number = self("start_run", MANUAL, workflowId=workflow)["workflow_instance_id"]
        run = {"workflowId": workflow, "workflowInstanceId": number}
        if until:
            eventually(lambda: self("get_progress", **run)["steps"][0]["status"] == until)
        else:
            self.wait(**run)
        return run

    def wait(self, **run):
        """Waits until the workflow, too, has heard of the end of the run."""
        self("get_run_status", workflowRun="latest", wait_ms=60000, **run)
        eventually(
            lambda: (
                not self.node.get(f"/instances?workflow={(USUAL | run)['workflowId']}")["elements"]
            )
        )


def visit_definitions(call):
    call("validate_workflow_yaml", ORDERS, details="true")
    call("validate_workflow", REPORT)
    call("get_capabilities")
    call("push_workflow", REPORT)
    for text in (ORDERS, SEARCH, WAITING):
        call("push_workflow_yaml", text)
    misspelled = ORDERS.replace("5", "6") + "        timout: 1h\n"
    call("validate_workflow_yaml", misspelled, details="true")
    with maestro_format():  # There it is valid, and has a hint.
        call("validate_workflow_yaml", misspelled.removeprefix("tutti: 2\n"), details="true")
    call("validate_workflow_yaml", "workflow: [", details="true")
    call("push_workflow_yaml", ORDERS.replace("5", "6"), dry_run="true")
    call("push_workflow", REPORT, dry_run="true")
    call(
        "update_properties",
        {"properties": {"step_concurrency": 5, "retention": {"max_age": "30d"}}},
    )
    call("add_tag", {"name": "daily"})
    call.each(
        "get_version get_version_yaml get_properties remove_tag deactivate_workflow activate_version "
        "pause_workflow get_overview resume_workflow get_timeline get_yaml_schema"
    )
    call("get_version", workflowId="report", enriched="true")
    call("list_versions", first=1)
    call.each("pause_workflows resume_workflows", q="orders")
    call("push_template", TEMPLATE)
    call("push_template_yaml", TEMPLATE_YAML)
    call("list_templates", first=1)
    call("upload_template_bundle", "code", sha256=hashlib.sha256(b"code").hexdigest())
    call("list_template_revisions")
    call("roll_back_template", revision=1)
    call.each("list_templates get_template remove_template")
    call("set_tag_permit", {"tag": "warehouse", "max_allowed": 4})
    call.each("list_tag_permits get_tag_permit remove_tag_permit")
    call("remove_tag_permit_by_query", tag="db/orders")


def visit_workers(call):
    call(
        "push_workflow_yaml",
        "workflow: {id: customers, owner: ana, jobs: [job: {id: load, type: worker, sub_type: enrich}]}",
    )
    run = call.start("customers", until="STARTING")
    job = call("poll_jobs", {"worker": "host-4711", "capacity": 20, "wait_ms": 60000})["jobs"][0]
    call("list_workers")
    result = {"job": job["job"], "fence": job["fence"], "status": "succeeded"}
    call("poll_jobs", {"worker": "host-4711", "reports": [result]})
    call.wait(**run)


def visit_services(call):
    made = call("make_client_token", name="billing")
    call("list_clients")
    call("revoke_client", client=made["id"])
    cursor = call.node.get("/changes?workflow=customers")["cursor"]
    call.start("customers", until="STARTING")
    call("get_changes", workflow="customers", cursor=cursor, wait_ms=60000)


def visit_executors(call):
    executor = Executor(
        call.node.folder / "gpu-7",
        [call.node],
        call("make_executor_token")["token"],
        "--labels",
        "gpu",
    )
    try:
        executor.wait_until_listed(call.node)
        call("list_executors")
        call.each("drain_executor uncordon_executor", executor="gpu-7")
    finally:
        executor.stop(signal.SIGTERM)


def visit_run(call):
    call("validate_start", MANUAL)
    for _ in range(2):
        call("start_run", MANUAL | {"request_id": REQUEST_ID}, existing_ids="true")
    call.wait()
    eventually(lambda: call.node.get("/signals?name=orders_ready&first=1")["elements"])
    call.each(
        "find_run_by_request get_run get_instance get_run_outputs get_step_outputs list_latest_steps "
        "get_latest_step list_steps get_attempt get_progress stream_progress get_grid get_run_actions "
        "get_step_actions get_signal_instance list_run_files list_project_files list_step_files get_step_values"
    )
    call.each("list_instances list_instance_runs", first=1)
    call("read_log", times="true")
    call("search_log", find="rows")
    call.each("get_run_tree get_node_summary read_tree_log read_run_log get_version_source")
    call("list_version_files")
    call("get_version_file", path="workflow.yaml")
    call("diff_versions", **{"from": 1})
    call(
        "upload_outputs",
        {"external_job_id": "pod-1", "params": {"rows": {"type": "LONG", "value": 5}}},
    )
    call("announce_signal", {"name": "orders_ready", "params": {"day": 20260102}})
    call("list_signal_instances", name="orders_ready", first=2)
    days = {"from": "2026-01-01", "to": "2026-01-02"}
    call("start_backfill", days, workflowId="report")
    call("get_calendar", workflowId="report", **days)
    call("get_backfill", workflowId="report", **days)
    call("list_backfills", workflowId="report")
    call.each("get_stored_backfill stop_backfill", workflowId="report", backfillId=1)
    call("resume_backfill", {"concurrency": 2}, workflowId="report", backfillId=1)
    call.each("get_signal_triggers explain_workflow", workflowId="report")
    result = {"status": "SUCCEEDED", "start_time": 1735713000000, "end_time": 1735713060000}
    call(
        "import_run",
        result | {"request_id": REQUEST_ID, "run_ts": 1735713000000, "steps": {"load": result}},
        workflowId="report",
    )


def visit_loop(call):
    run = call.start("search")
    call.each(
        "get_iteration_statuses get_iteration_durations stream_iterations list_loop_failures get_attempt",
        stepId="fit",
        **run,
    )
    call("list_iteration_outputs", stepId="fit", **run)
    call.each("get_progress get_instance", **run)
    inline = call("list_iterations", stepId="fit", **run)["elements"][0]["workflow_id"]
    outer, inner = call("get_inline_path", workflowId=inline)
    call("get_inline_workflow_id", [outer, inner | {"step_id": "train"}])
    call("get_run", workflowId=inline)
    call("list_step_iterations", stepId="train", first=2, **run)
    call("get_step_iteration", stepId="train", **run)
    call("summarize_step_iterations", stepId="train", statusCount="true", valueCount=2, **run)
    call("list_runs_by_time", workflowId="search")
    later = {"initiator": {"type": "manual"}, "request_id": REQUEST_ID}
    call("start_run_later", later, workflowId="search", start_time="2h")
    call.each("list_delayed_starts cancel_delayed_start", workflowId="search")
    call("set_state_entry", {"value": 4711}, workflowId="search", key="last_id")
    call.each("list_state_entries delete_state_entry", workflowId="search", key="last_id")
    call.each("list_cached_results clear_cache", workflowId="search")
    call("set_run_note", {"text": "Depth 2 needs more memory."}, **run)
    call("set_push_errors", {"errors": []})
    call.each("get_attention list_runs list_failure_causes")
    failed = {
        "workflow_id": "search",
        "workflow_instance_id": run["workflowInstanceId"],
        "workflow_run_id": 1,
    }
    number = call("create_bulk_action", {"action": "ACKNOWLEDGE", "runs": [failed]})[
        "bulk_action_id"
    ]
    call(
        "create_bulk_action",
        {"action": "RESTART", "runs": [failed], "version": "active"},
        dry_run="true",
    )
    eventually(lambda: call.node.get(f"/bulk-actions/{number}")["status"] == "COMPLETED")
    call("list_bulk_actions")
    call.each("get_bulk_action cancel_bulk_action", bulkActionId=number)
    call.each("acknowledge_run get_run_summary unacknowledge_run", **run)
    call.each("unblock_run unblock_instance", **run)
    call("unblock_workflow", workflowId="search")
    call("restart_iterations", {"where": "depth=2"}, stepId="fit", **run)
    call.wait(**run)
    call("restart_instance", {"restart_policy": "RESTART_FROM_INCOMPLETE", "version": 1}, **run)
    call.wait(**run)
    call("restart_step", {"restart_policy": "RESTART_FROM_BEGINNING"}, stepId="fit", **run)
    call.wait(**run)
    call("get_instance", **run)


def visit_waiting_runs(call):
    run = call.start("waiting", "WAITING_FOR_SIGNALS")
    call("start_run", MANUAL, workflowId="waiting")
    call.each("explain_run explain_step get_attempt", **run)
    call.each("list_active_runs list_workflows list_signal_names list_runs")
    eventually(lambda: call.node.get("/late")["elements"])
    call("list_late_runs")
    call("get_lineage", focus="orders_ready")
    call("list_usages", kind="signal", name="orders_ready")
    call(
        "push_signal_declaration",
        {"signal": {"name": "orders_ready", "partitions": {"day": "daily"}, "freshness": "6h"}},
    )
    call.each("list_signal_declarations")
    call("list_catalog", kind="signal", q="orders_ready")
    call("get_catalog_entry", focus="signal:orders_ready")
    call("get_partition_grid", signal="orders_ready", first=3)
    call("list_partitions", signal="orders_ready", first=3)
    call.node.ok("POST", "/signals", {"name": "orders_wrong", "params": {"day": "2026-01-05"}})
    call("withdraw_partition", {"signal": "orders_wrong", "params": {"day": "2026-01-05"}})
    call.each("get_signal_declaration delete_signal_declaration", signalName="orders_ready")
    call("list_stale_runs", focus="signal:orders_ready")
    call.each("stop_all_runs kill_all_runs", workflowId="waiting")
    for action in (
        "stop_instance",
        "kill_instance",
        "stop_run",
        "kill_run",
        "stop_step",
        "kill_step",
        "skip_step",
        "bypass_signals",
    ):
        call(action, **call.start("waiting", "WAITING_FOR_SIGNALS"))
    # The breakpoint would hold an earlier run, and the next one would wait behind it.
    eventually(lambda: not call.node.get("/instances?workflow=report")["elements"])
    call("add_breakpoint", {"workflow_id": "report", "step_id": "load"})
    run = call.start("report", "PAUSED")
    step = {"workflowId": "report", "stepId": "load"}
    eventually(lambda: call("list_paused_attempts", **step))
    call("resume_attempt", {}, **run)
    call("list_all_breakpoints")
    call.each("list_breakpoints remove_breakpoint", **step)
    call("push_workflow_yaml", FLAKY)
    run = call.start("flaky", "USER_FAILED")
    call("retry_step", **run)
    call.wait(**run)


def visit_approvals(call):
    call("push_workflow_yaml", RELEASE)
    for action, body in (
        ("approve_step", {"values": {"percent": 50}}),
        ("reject_step", {"comment": "error rate too high"}),
    ):
        run = call.start("release", "RUNNING")
        call.each("list_approvals get_attention")
        call("explain_run", **run)
        call("get_approval", **run)
        call(action, body, **run)
        call.wait(**run)


def visit_blobs(call):
    content = "day,rows\n20260101,5\n"
    digest = hashlib.sha256(content.encode()).hexdigest()
    for kind in ("bundle", "blob"):
        call(f"upload_{kind}", content, sha256=digest)
        call(f"download_{kind}", sha256=digest)
    call("upload_param_file", content, sha256=digest)


def visit_checkpoints(call):
    call.node.push(
        "workflow: {id: train, owner: ana, jobs: [job: {id: load, type: shell, script: sleep 600}]}"
    )
    call.node.ok("POST", "/workflows/train/versions/latest/actions/start", MANUAL)
    instance = "/workflows/train/instances/1"
    eventually(
        lambda: call.node.get(f"{instance}/steps/load")["runtime_state"]["status"] == "RUNNING"
    )
    content = "epoch 3\n" + call.node.get(f"{instance}/runs/1/steps/load/checkpoint")["next_suffix"]
    digest = hashlib.sha256(content.encode()).hexdigest()
    call.node.ok("PUT", f"{instance}/blobs/{digest}", content)
    step_uuid = call.node.get(f"{instance}/steps/load")["step_uuid"]
    call(
        "save_checkpoint",
        {"step_uuid": step_uuid, "sequence": 1, "sha256": digest, "format": "file"},
        workflowId="train",
    )
    call.each("get_checkpoint get_job_inputs", workflowId="train")
    call.node.ok("PUT", f"{instance}/actions/stop")
    call.node.get(f"{instance}/runs/1/status?wait_ms=60000")


def visit_environments(call):
    call.node.ok("POST", "/projects", {"name": "stock"})
    call(
        "set_environment",
        {"ttl": "7d", "params": {"schema": "pr_42"}},
        environmentName="stock@pr-42",
    )
    call("list_environments")
    call.each("get_environment delete_environment", environmentName="stock@pr-42")


def visit_trials(call):
    call(
        "push_trial",
        {"workflow": {"id": "draft", "steps": [{"step": {"id": "load", "type": "NoOp"}}]}},
    )
    trial = call("push_trial_yaml", ORDERS)["workflow_definition"]["metadata"]["workflow_id"]
    call("start_trial_step", MANUAL, workflowId=trial, step_id="load", instance_id=1)
    call.wait(workflowId=trial)
    # There is no such connection, so no driver is installed.
    call.wait(
        workflowId=call("preview_source", {"from": {"connection": "crm", "table": "orders"}})[
            "workflow_id"
        ]
    )
    test = call("test_connection", name="crm")["workflow_id"]
    call.wait(workflowId=test)
    call("get_test_result", workflowId=test)


def visit_roles(call):
    grant = {"subject": "group:sales", "role": "run", "scope": "namespace:sales."}
    call("grant_role", grant)
    call("list_grants")
    call("list_own_roles", scope="workflow:orders")
    call("check_right", role="run", scope="workflow:orders", user="bob")
    call("revoke_role", **grant)


def visit_projects(call):
    call("create_project", {"name": "finance", "description": "Closing the books", "max_slots": 20})
    call(
        "update_project",
        {"weight": 2, "max_priority": 50, "max_stored_bytes": 1 << 30},
        project="finance",
    )
    call.node.push("workflow: {id: ledger, owner: ana, jobs: [job: {id: load, type: noop}]}")
    call("move_into_project", {"workflow_id": "ledger"}, project="finance")
    call("get_project", project="finance")
    call("get_project_usage", project="finance")
    call("list_project_dependents", project="finance")
    call.each("list_projects get_identity_configuration list_identity_keys")
    call("create_project", {"name": "scratch"})
    call("delete_project", project="scratch")


def visit_deployments(call):
    call("upload_project_blob", "code", project="depot", sha256=hashlib.sha256(b"code").hexdigest())
    for hour, target in ((6, {}), (7, {"environment": "pr-42"})):
        text = f"workflow: {{id: depot.yearly, schedule: '0 {hour} 1 1 *', jobs: [job: {{id: load, type: noop}}]}}"
        manifest = {
            "project_file": "project: {name: depot}",
            "git": {"branch": "main", "sha": f"9fceb0{hour}"},
            "documents": [{"path": "yearly.yaml", "format": "yaml", "text": text}],
        }
        call("deploy_project", manifest, project="depot", **target)
    call("promote_deployment", project="depot", **{"from": "pr-42"})
    call.each("roll_back_deployment list_deployments", project="depot")
    call("get_deployment", project="depot", number=1)
    call("get_version", workflowId="depot.yearly")


def visit_sinks(call):
    with Receiver() as receiver:
        call(
            "push_sink",
            {
                "sink": {
                    "name": "catalog",
                    "format": "openlineage",
                    "url": receiver.url,
                    "workflows": ["sales.*"],
                }
            },
        )
        call.each("test_sink list_sinks delete_sink")


def visit_sources(call):
    webhook = {
        "source": {
            "signal": "exports.done",
            "webhook": {"secret": "db/password", "verify": "bearer"},
        }
    }
    call.node.push(
        "workflow: {id: export, owner: ana, start_on: {exports.done: {}}, jobs: [job: {id: load, type: noop}]}"
    )
    call("push_source", webhook)
    call("test_source_document", webhook)
    call("deliver_webhook", {"day": "20260105"}, bearer("correct horse"), signalName="exports.done")
    call("deliver_webhook", [7], bearer("correct horse"), signalName="exports.done")
    call("list_sources")
    call.each(
        "get_source test_source list_source_messages decode_source_messages discard_source_messages delete_source",
        signalName="exports.done",
    )
    eventually(
        lambda: (
            call.node.get("/workflows/export/instances/1/runs/1/status")["status"] == "SUCCEEDED"
        )
    )
    call("list_instance_events", workflowId="export")
    eventually(lambda: call.node.call("DELETE", "/workflows/export").status == 200)
    call(
        "push_source",
        {"source": {"signal": "tickets.opened", "type": "tickets", "tickets": {"project": "DATA"}}},
    )
    (check,) = call("poll_source_checks", {"take": 1}, stepType="tickets")["checks"]
    call(
        "poll_source_checks",
        {
            "take": 0,
            "reports": [
                {"check": check["check"], "cursor": 7, "events": [{"params": {"number": 7}}]}
            ],
        },
        stepType="tickets",
    )
    call("seek_source", {"to": "5", "replay": True}, signalName="tickets.opened")
    call.each("get_source delete_source", signalName="tickets.opened")


def visit_security(call):
    (call.node.data / "secret.key").write_text(call.node.tutti("secret", "keygen").stdout)
    call("set_secret", {"value": "correct horse"}, name="db/password")
    call.each("list_secrets reseal_secrets")
    call("set_variable_secret", {"value": "north"}, key="region")
    call("list_variable_secrets")
    call.each("get_variable_secret get_connection_secret delete_variable_secret", key="region")
    call("get_xcom_key", {"scope": ""})["key"] = "KEY"
    call(
        "push_connection",
        {
            "connection": {
                "name": "dwh",
                "url": "postgresql://etl@db.example.com/shop",
                "max_steps": 4,
                "password": {"secret": "db/password"},
            }
        },
    )
    call("list_connections")
    call("delete_connection", name="dwh")
    visit_sources(call)
    call("delete_secret", name="db/password")
    # Steps have tokens only behind a login.
    folder = call.node.folder / "closed"
    folder.mkdir()
    closed = LoginNode(folder, "--shards", 1, "--sandbox", "off")
    try:
        inside = Tour(closed)
        renewed = closed.call("POST", "/step-token", headers=bearer(token_of_a_step(closed)[0]))
        inside("list_step_keys")
        inside("list_audit_entries", first=1)
    finally:
        closed.stop()
    call.exchanges |= inside.exchanges
    call.exchanges["renew_step_token"] = [
        Exchange(None, str(renewed.status), "application/json", renewed.json | {"token": "JWT"})
    ]


def visit_node(call):
    call("get_run_timeline", runs=2)
    call("list_workflow_groups")
    call("list_planned_starts", until="366d", first=1)
    for name in ("steps", "start_delay", "waiting_steps"):
        call("get_metric_history", name=name)
    call.each(
        "stream_events get_node get_metrics check_liveness check_health check_readiness get_openapi get_openapi_at_root "
        "get_cluster create_join_token delete_workflow"
    )
    call("change_cluster_settings", replicas=3)
    call("set_cluster_settings", {"values": {"run-retention": "365d"}, "allow_deletion": True})
    call("list_cluster_settings")
    call("change_node", node=1, action="uncordon")
    call("ask_shell", command="shards")
    call("act_in_shell", command="log-level", word="info")


def visit_login(call):
    made = call("create_token", {"purpose": "CI pushes"})
    call.each("get_login_methods get_caller list_tokens end_session")
    call("revoke_token", tokenId=made["id"])


def visit_dynamic_calls(call):
    driver = Driver(call.node).start("dynamic")
    step = {"workflowId": "dynamic", "stepId": "main"}
    calls = [
        shell_call("load", "true"),
        shell_call("fit", "exit 3"),
        {"key": "clock", "value": 1767225600},
    ]
    call("submit_calls", {"driver_uuid": driver.uuid, "calls": calls}, **step)
    driver.run(*calls)
    call.each("list_calls list_call_completions", **step)
    call.each("get_progress explain_run", workflowId="dynamic")
    driver.finish()


def visit_backups(call):
    def wait_for_task():
        eventually(lambda: call.node.get("/backups/status")["task"]["state"] != "running")
        call("get_backup_status")

    place = call.node.folder / "backups"
    call("start_backup", to=place)
    wait_for_task()
    call("list_backups", **{"from": place})
    call("verify_replicas")
    wait_for_task()
    call("get_resume_plan")
    call("resume_cluster")
    call("finalize_upgrade")
    call("check_cluster")
    call("get_cluster_ca")
    call("rotate_cluster_ca")


def take_tour(node):
    tour = Tour(node)
    for visit in (
        visit_definitions,
        visit_run,
        visit_loop,
        visit_login,
        visit_roles,
        visit_waiting_runs,
        visit_workers,
        visit_services,
        visit_executors,
        visit_approvals,
        visit_blobs,
        visit_trials,
        visit_security,
        visit_sinks,
        visit_backups,
        visit_checkpoints,
        visit_dynamic_calls,
        visit_environments,
        visit_projects,
        visit_deployments,
        visit_node,
    ):
        visit(tour)
    return tour


def shortened(value, name=""):
    """Keeps two of the many params that the system adds to each run and step."""
    if isinstance(value, list):
        return [shortened(x) for x in value]
    if isinstance(value, dict):
        items = list(value.items())
        return {
            key: shortened(x, key) for key, x in (items[-2:] if name.endswith("params") else items)
        }
    return value


def example_of(name, operation, exchange):
    answer = shortened(exchange.answer)
    if name.startswith("get_openapi") or name == "get_yaml_schema":
        answer = {key: x for key, x in answer.items() if isinstance(x, str)}
    elif name == "get_metrics":
        answer = "".join(answer.splitlines(keepends=True)[:6])
    elif name in ("create_join_token", "create_token"):
        answer["token"] = "TOKEN"
    if name in ("make_client_token", "make_executor_token"):
        answer["token"] = "TOKEN"
    example = {}
    if media_types := list(operation.get("requestBody", {}).get("content", ())):
        fitting = [x for x in media_types if ("json" in x) != isinstance(exchange.sent, str)]
        media_type = (fitting or media_types)[-1]
        example["requestBody"] = {"content": {media_type: {"example": exchange.sent}}}
    if answer is not None:
        example["responses"] = {
            exchange.status: {"content": {exchange.media_type: {"example": answer}}}
        }
    return example


def record_examples():
    with tempfile.TemporaryDirectory() as folder:
        node = start_cluster_of_one(pathlib.Path(folder))
        try:
            tour = take_tour(node)
        finally:
            node.stop()
    paths = {}
    for name, exchanges in tour.exchanges.items():
        path, method, operation = tour.operations[name]
        paths.setdefault(path, {})[method] = example_of(name, operation, exchanges[0])
    lines = ",\n".join(f"{json.dumps(path)}: {json.dumps(x)}" for path, x in sorted(paths.items()))
    (DESCRIPTIONS / "examples.json").write_text(
        '{"paths": {\n' + lines.replace(folder, "/var/lib/tutti") + "\n}}\n"
    )


if __name__ == "__main__":
    record_examples()
