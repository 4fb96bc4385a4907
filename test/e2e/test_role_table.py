"""Each route with each role. A new route fails here until the table says who may use it."""

import collections
import contextlib
import http.client
import json

import pytest
from api_tour import USUAL, operations
from harness import PATIENCE
from login_harness import LoginNode, bearer
from role_harness import User, definition, grant

ROLES = ("view", "run", "edit", "admin")
SCOPES = {
    "cluster": "cluster",
    "namespace": "namespace:shop.",
    "group": "namespace:shop.",
    "workflow": "workflow:shop.orders",
    "signal": "signal:shop.*",
    "secret": "secret:shop.key",
    "type": "step-type:enrich",
    "metrics": "metrics",
    "connection": "connection:shop.key",
    "project": "project:team",
}
WORKFLOW = ("cluster", "namespace", "group", "workflow", "list")
SIGNAL = ("cluster", "namespace", "group", "signal")


def from_role(role, *places):
    return {f"{place}-{x}" for place in places for x in ROLES[ROLES.index(role) :]} | {
        "cluster-admin"
    }


USERS = from_role("view", *SCOPES, "list") | {"owner", "stranger", "neighbour"}

# The right that the document names, who gets through, and the operations.
TABLE = [
    (
        "none",
        USERS | {"anonymous", "step"},
        """check_liveness check_health check_readiness list_step_keys deliver_webhook
        get_login_methods start_oidc_login finish_oidc_login redeem_oidc_code""",
    ),
    (
        "login",
        USERS,
        """get_openapi get_openapi_at_root get_yaml_schema get_run_actions get_step_actions list_grants
        check_right list_own_roles list_templates get_template list_template_revisions
        get_caller begin_session end_session create_token list_tokens revoke_token
        renew_step_token get_capabilities""",
    ),
    (
        "view on each workflow",
        USERS,
        """list_workflows list_runs list_active_runs list_late_runs get_attention
        get_run_timeline list_workflow_groups
        list_catalog get_catalog_entry
        list_approvals list_planned_starts get_lineage list_usages
        list_stale_runs stream_events get_changes list_failure_causes list_all_breakpoints""",
    ),
    ("run on each workflow", USERS, "pause_workflows resume_workflows cancel_bulk_action"),
    ("view on each workflow", USERS, "list_bulk_actions get_bulk_action"),
    (
        "view on each signal",
        USERS,
        "list_partitions get_partition_grid list_signal_names list_sources list_signal_declarations",
    ),
    ("none", USERS | {"anonymous", "step"}, "get_identity_configuration list_identity_keys"),
    ("view on each project", USERS, "list_environments"),
    ("view on project", from_role("view", "project", "cluster"), "get_environment"),
    ("edit on project", from_role("edit", "project"), "set_environment delete_environment"),
    ("view on each project", USERS, "list_projects"),
    (
        "view on project",
        from_role("view", "project", "cluster"),
        "get_project get_project_usage list_project_dependents",
    ),
    ("edit on project", from_role("edit", "project"), "move_into_project"),
    ("view on project", from_role("view", "project", "cluster"), "list_deployments get_deployment"),
    (
        "edit on project",
        from_role("edit", "project"),
        "deploy_project roll_back_deployment promote_deployment upload_project_blob",
    ),
    ("admin on cluster", {"cluster-admin"}, "create_project update_project delete_project"),
    ("admin on cluster", {"cluster-admin"}, "set_push_errors"),
    ("view on workflow", from_role("view", *WORKFLOW) | {"owner"}, "get_checkpoint get_job_inputs"),
    ("edit on workflow", from_role("edit", *WORKFLOW) | {"owner"}, "save_checkpoint"),
    ("view on each secret", USERS, "list_secrets list_variable_secrets"),
    # test_airflow_variables.py has the further conditions of these.
    ("run on secret", {"cluster-admin"}, "get_variable_secret get_connection_secret"),
    ("edit on secret", {"cluster-admin"}, "set_variable_secret delete_variable_secret"),
    ("login", USERS, "get_xcom_key"),
    (
        "view on workflow",
        from_role("view", *WORKFLOW) | {"owner"},
        """validate_workflow validate_workflow_yaml get_version
        get_version_yaml list_versions get_overview get_timeline get_properties list_breakpoints list_paused_attempts
        list_latest_steps get_latest_step list_steps get_attempt get_step_outputs read_log search_log get_signal_triggers
        list_iterations get_iteration_statuses get_iteration_durations stream_iterations list_loop_failures
        get_run_summary get_run_tree get_node_summary read_tree_log read_run_log get_calendar get_version_source list_instance_events
        get_approval approve_step reject_step list_iteration_outputs list_run_files list_project_files list_step_files get_step_values
        list_step_iterations get_step_iteration summarize_step_iterations get_inline_path get_inline_workflow_id
        find_run_by_request get_run_status get_run_outputs get_run get_instance list_instance_runs list_instances
        list_backfills get_stored_backfill download_bundle download_blob list_version_files get_version_file diff_versions
        get_backfill get_progress stream_progress explain_run explain_step explain_workflow get_grid""",
    ),
    (
        "run on workflow",
        from_role("run", *WORKFLOW) | {"owner"},
        """pause_workflow resume_workflow add_breakpoint
        remove_breakpoint resume_attempt restart_step stop_step kill_step skip_step bypass_signals restart_iterations
        create_bulk_action set_run_note acknowledge_run unacknowledge_run retry_step start_run_later cancel_delayed_start
        start_run validate_start restart_instance stop_instance kill_instance stop_run kill_run stop_all_runs kill_all_runs
        unblock_instance unblock_run unblock_workflow start_backfill stop_backfill resume_backfill upload_blob upload_param_file""",
    ),
    (
        "edit on workflow",
        from_role("edit", *WORKFLOW) | {"owner"},
        """push_workflow push_workflow_yaml update_properties
        import_run add_tag remove_tag activate_version deactivate_workflow upload_outputs upload_bundle""",
    ),
    (
        "edit on workflow",
        from_role("edit", *WORKFLOW) | {"owner"},
        "start_trial_step preview_source set_state_entry delete_state_entry",
    ),
    # The ID of the neighbour's trial is in the neighbour's namespace.
    (
        "edit on workflow",
        from_role("edit", *WORKFLOW) | {"owner", "neighbour"},
        "push_trial push_trial_yaml",
    ),
    (
        "view on workflow",
        from_role("view", *WORKFLOW) | {"owner"},
        "get_test_result list_runs_by_time list_state_entries list_delayed_starts",
    ),
    ("view on workflow", from_role("view", *WORKFLOW) | {"owner"}, "list_cached_results"),
    ("run on workflow", from_role("run", *WORKFLOW) | {"owner"}, "clear_cache"),
    (
        "view on workflow",
        from_role("view", *WORKFLOW) | {"owner"},
        "list_calls list_call_completions",
    ),
    ("run on workflow", from_role("run", *WORKFLOW) | {"owner"}, "submit_calls"),
    ("run on connection", from_role("run", "connection"), "test_connection"),
    ("admin on workflow", from_role("admin", *WORKFLOW) | {"owner"}, "delete_workflow"),
    ("admin on scope", from_role("admin", *WORKFLOW) | {"owner"}, "grant_role revoke_role"),
    ("view on signal", from_role("view", *SIGNAL), "list_signal_instances get_signal_instance"),
    (
        "view on signal",
        from_role("view", *SIGNAL),
        "get_source list_source_messages get_signal_declaration",
    ),
    (
        "edit on signal",
        from_role("edit", *SIGNAL),
        """push_source test_source_document test_source delete_source seek_source
        decode_source_messages discard_source_messages push_signal_declaration delete_signal_declaration""",
    ),
    ("run on signal", from_role("run", *SIGNAL), "announce_signal withdraw_partition"),
    ("edit on secret", from_role("edit", "secret"), "set_secret delete_secret"),
    ("view on each connection", USERS, "list_connections"),
    ("edit on connection", from_role("edit", "connection"), "push_connection delete_connection"),
    ("run on step-type", from_role("run", "type"), "poll_source_checks poll_jobs"),
    ("view on metrics", from_role("view", "cluster", "metrics"), "get_metrics get_metric_history"),
    (
        "view on cluster",
        from_role("view", "cluster"),
        """get_node get_cluster get_backup_status list_tag_permits
        get_tag_permit list_workers list_executors ask_shell""",
    ),
    (
        "edit on cluster",
        from_role("edit", "cluster"),
        "set_tag_permit remove_tag_permit remove_tag_permit_by_query",
    ),
    (
        "admin on cluster",
        {"cluster-admin"},
        """check_cluster get_cluster_ca rotate_cluster_ca
        list_backups start_backup verify_replicas resume_cluster get_resume_plan
        change_cluster_settings create_join_token change_node push_template roll_back_template upload_template_bundle
        push_template_yaml remove_template act_in_shell make_client_token list_clients revoke_client reseal_secrets
        list_sinks push_sink test_sink delete_sink list_cluster_settings set_cluster_settings finalize_upgrade
        make_executor_token drain_executor uncordon_executor list_audit_entries""",
    ),
]
# What a step of another workflow may do, although its owner is an admin of the cluster.
OPEN_TO_STEPS = """get_capabilities get_caller start_run get_version find_run_by_request get_run_status get_progress stream_progress explain_run
    get_run get_run_summary get_step_outputs list_iteration_outputs get_overview submit_calls list_variable_secrets get_xcom_key
    list_runs_by_time list_state_entries get_checkpoint save_checkpoint set_state_entry delete_state_entry start_run_later
    renew_step_token upload_outputs announce_signal list_signal_instances get_signal_instance download_bundle download_blob"""
EXPECTED = {name: (right, allowed) for right, allowed, names in TABLE for name in names.split()}

VALUES = USUAL | {
    "workflowId": "shop.orders",
    "signalName": "shop.key",
    "name": "shop.key",
    "stepType": "enrich",
    "project": "team",
    "environmentName": "team@pr-1",
    "bulkActionId": 999,
    "command": "shards",
    "subject": "guest",
    "role": "view",
    "scope": "workflow:shop.orders",
}
YAML = "tutti: 2\nworkflow: {id: shop.orders, jobs: [{job: {id: load, type: noop}}]}"
BODIES = {
    "create_bulk_action": {"action": "resume", "workflows": ["shop.orders"]},
    "push_workflow": definition("shop.orders"),
    "push_trial": definition("shop.orders"),
    "validate_workflow": definition("shop.orders"),
    "get_inline_workflow_id": [
        {"workflow_id": "shop.orders", "instance_id": 1, "run_id": 1, "step_id": "load"}
    ],
    "add_breakpoint": {"workflow_id": "shop.orders", "step_id": "load"},
    "upload_outputs": {"workflow_id": "shop.orders", "external_job_id": "pod"},
    "push_connection": {"connection": {"name": "shop.key", "url": "sqlite:///shop.db"}},
    "push_source": {"source": {"signal": "shop.key", "files": {"path": "/nonexistent"}}},
    "test_source_document": {"source": {"signal": "shop.key", "files": {"path": "/nonexistent"}}},
    "push_signal_declaration": {"signal": {"name": "shop.key", "freshness": "1d"}},
    "set_variable_secret": {"value": "1"},
    "announce_signal": {"name": "shop.key"},
    "withdraw_partition": {"signal": "shop.key", "params": {"day": 1}},
    "grant_role": {name: VALUES[name] for name in ("subject", "role", "scope")},
}


def add_workflow(node, name):
    lists = {role: [f"list-{role}"] for role in ROLES}
    node.ok(
        "POST",
        "/workflows",
        definition(name, properties={"owner": "owner", "access_control": lists}),
    )
    for role in ROLES:
        grant(node, f"workflow-{role}", f"{role} workflow:{name}")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("node"), "--shards", 2)
    yield started
    started.stop()


@pytest.fixture(scope="module")
def callers(node):
    add_workflow(node, "shop.orders")
    node.ok("POST", "/projects", {"name": "team"})
    # A project that has a workflow is not deleted.
    node.ok("POST", "/workflows", definition("team.kept"))
    for place, scope in SCOPES.items():
        for role in ROLES:
            grant(
                node,
                f"group:of-group-{role}" if place == "group" else f"{place}-{role}",
                f"{role} {scope}",
            )
    for scope in (
        "namespace:shop.orders.",
        "workflow:shop.order",
        "signal:shop.orders",
        "secret:shop.ke",
        "step-type:en",
    ):
        grant(node, "neighbour", f"admin {scope}")
    users = {name: User(node, name, groups=[f"of-{name}"]) for name in USERS}
    users["cluster-admin"].push(
        "held", {"step": {"id": "work", "type": "Worker", "sub_type": "hold"}}
    )
    users["cluster-admin"].start("held")
    job = node.ok(
        "POST", "/workers/hold/poll", {"worker": "w", "wait_ms": 60000, "lease_ms": 600000}
    )["jobs"][0]
    others = {"anonymous": {"user": "owner"}, "step": bearer(job["secrets"]["TUTTI_TOKEN"])}
    return {name: x.headers for name, x in users.items()} | others


@pytest.fixture(scope="module")
def document(node):
    return node.get("/openapi.json")


def send(node, document, name, headers, **given):
    """Gives the status, and the body of a refusal."""
    path, method, operation = next(
        x for x in operations(document) if x[2].get("operationId") == name
    )
    values = collections.defaultdict(lambda: 1, VALUES | given)
    shared = document["components"]["parameters"]
    parameters = [
        shared[x["$ref"].split("/")[-1]] if "$ref" in x else x for x in operation["parameters"]
    ]
    query = "&".join(
        f"{x['name']}={values[x['name']]}"
        for x in parameters
        if x["in"] == "query" and x.get("required")
    )
    media_type = next(iter(operation.get("requestBody", {}).get("content", ())), None)
    body = media_type and (
        YAML if "yaml" in media_type and name not in BODIES else json.dumps(BODIES.get(name, {}))
    )
    with contextlib.closing(
        http.client.HTTPConnection(node.address, timeout=PATIENCE)
    ) as connection:
        connection.request(
            method.upper(),
            f"{path.format_map(values)}?{query}",
            body,
            headers | {"Content-Type": media_type or "application/json"},
        )
        with connection.getresponse() as answer:
            return answer.status, json.load(answer) if answer.status in (401, 403) else None


def test_the_document_names_the_right_of_each_route(document):
    named = {
        x.get("operationId", f"{method} {path}"): x["x-right"]
        for path, method, x in operations(document)
    }
    assert named == {name: right for name, (right, _) in EXPECTED.items()}


@pytest.mark.parametrize("name", EXPECTED)
def test_exactly_the_listed_roles_get_through(node, document, callers, name):
    right, allowed = EXPECTED[name]
    for caller, headers in callers.items():
        given = {}
        if name == "delete_workflow" and caller in allowed:
            given["workflowId"] = f"shop.deleted-by-{caller}"
            add_workflow(node, given["workflowId"])
        status, refusal = send(node, document, name, headers, **given)
        if "oidc" in name:
            # The handler is reached, and has no issuer.
            assert "no oidc-issuer" in refusal["message"]
        elif caller in allowed or (caller == "step" and name in OPEN_TO_STEPS.split()):
            assert status < 500, caller
            assert status not in (401, 403, 405, 406, 415), (caller, refusal)
        elif caller == "anonymous":
            assert (status, refusal and refusal["status"]) == (401, "UNAUTHORIZED")
        else:
            assert (status, refusal and refusal["status"]) == (403, "FORBIDDEN"), caller
            assert right == "login" or f"[{right.removesuffix('scope')}" in refusal["message"]
