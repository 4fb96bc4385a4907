"""What sinks send in each format, and the parent IDs that steps get."""

import collections
import json

import pytest
from harness import Node, eventually
from secret_harness import set_secret
from sink_harness import LOOPBACK, SIGNING_SECRET, Receiver, check_with_peer, push_sink, sink_status

ORDERS = {"namespace": "postgres://db:5432", "name": "shop.public.orders"}
REPORT = {"namespace": "s3://reports", "name": "orders.csv"}
PRINT_IDS = "env | grep -E '^(TRACEPARENT|OPENLINEAGE_)' || true"
CHILD = f"""workflow:
  id: sales.child
  owner: ana
  jobs:
    - job: {{id: inner, type: shell, script: "{PRINT_IDS}"}}
"""
DAILY = f"""workflow:
  id: sales.daily
  owner: ana
  dag: sequential
  jobs:
    - job:
        id: load
        type: shell
        script: |
          echo '{json.dumps({"params": {}, "artifacts": {"tutti_data": {"reads": [ORDERS], "writes": [REPORT]}}})}' > "$TUTTI_OUTPUT"
    - foreach:
        id: each
        ranges: {{n: {{from: 1, to: 2}}}}
        jobs:
          - subworkflow: {{id: call, workflow_id: sales.child, version: default}}
    - job: {{id: check, type: shell, script: echo ERROR no rows; exit 3, retry: {{errors: 1, backoff: 1s}}}}
"""
# The parent of each run and attempt of DAILY.
TREE = {
    "sales.daily": None,
    "sales.daily.load": "sales.daily",
    "sales.daily.each": "sales.daily",
    "sales.daily.check": "sales.daily",
    "sales.child": "sales.daily.each",
    "sales.child.inner": "sales.child",
}
TREE_WITH_ITERATIONS = TREE | {
    "sales.daily.each.iteration": "sales.daily.each",
    "sales.daily.each.call": "sales.daily.each.iteration",
    "sales.child": "sales.daily.each.call",
}
COMMON_FIELDS = {"workflow_id", "cluster_name", "sync_time", "send_time", "type"}
RUN_FIELDS = {"workflow_instance_id", "workflow_run_id", "workflow_uuid", "correlation_id"}
PUSH_FIELDS = {
    "workflow_name",
    "author",
    "version_id",
    "current_active_version_id",
    "previous_active_version_id",
    "event_time",
}
MAESTRO_FIELDS = {
    "STEP_INSTANCE_STATUS": RUN_FIELDS
    | {"step_id", "step_attempt_id", "step_uuid", "step_instance_id", "status_change_records"},
    "WORKFLOW_INSTANCE_STATUS": RUN_FIELDS
    | {"depth", "workflow_name", "tags", "old_status", "new_status", "event_time"},
    "WORKFLOW_DEFINITION": PUSH_FIELDS | {"snapshot_id"},
    "WORKFLOW_VERSION": PUSH_FIELDS,
    "WORKFLOW_PROPERTIES": {"author", "snapshot_id", "event_time"},
    "WORKFLOW_ACTIVATION": {
        "author",
        "current_active_version_id",
        "previous_active_version_id",
        "event_time",
    },
    "WORKFLOW_DEACTIVATION": {"author", "previous_active_version_id", "event_time"},
    "WORKFLOW_DELETION": {"internal_id", "author", "event_time"},
}


@pytest.fixture(scope="module")
def receiver():
    with Receiver() as server:
        yield server


@pytest.fixture(scope="module")
def node(tmp_path_factory, receiver):
    """A node with sinks of all formats, on which DAILY has run."""
    started = Node(
        tmp_path_factory.mktemp("node"), "--shards", 4, "--cluster-name", "prod", *LOOPBACK
    )
    try:
        set_secret(started, "signing", SIGNING_SECRET + "\n")
        set_secret(started, "token", "Bearer open-sesame")
        push_sink(started, "events", "maestro", receiver.url + "/events", secret="signing")
        push_sink(
            started,
            "catalog",
            "openlineage",
            receiver.url,
            workflows="sales.*",
            headers={"Authorization": {"secret": "token"}, "X-Team": "data"},
        )
        push_sink(
            started, "traces", "otlp", receiver.url + "/", workflows=["sales.daily", "sales.child"]
        )
        push_sink(
            started,
            "detail",
            "otlp",
            receiver.url + "/detail",
            workflows="sales.*",
            iterations=True,
        )
        started.push(CHILD)
        started.run(DAILY, code=1)
        yield started
    finally:
        started.stop()


def variables_of(node, *step):
    text = eventually(lambda: node.tutti("logs", *step, "-o", "text").stdout)
    return dict(line.split("=", 1) for line in text.splitlines())


def lineage_events(receiver):
    return eventually(
        lambda: len(events := receiver.events("/api/v1/lineage")) == 2 * (len(TREE) + 1) and events
    )


def received_spans(receiver, path, tree):
    eventually(lambda: len(receiver.spans(path)) == len(tree) + 1)
    return check_with_peer("otlp", receiver.events(path))


def test_maestro_events_describe_runs_and_attempts_in_order(node, receiver):
    def events_of_run():
        return [
            event
            for event in receiver.events("/events")
            if event["workflow_id"] == "sales.daily" and "workflow_run_id" in event
        ]

    events = eventually(
        lambda: (found := events_of_run()) and found[-1].get("new_status") == "FAILED" and found
    )
    assert [(event["old_status"], event["new_status"]) for event in (events[0], events[-1])] == [
        ("CREATED", "IN_PROGRESS"),
        ("IN_PROGRESS", "FAILED"),
    ]
    run = node.get("/workflows/sales.daily/instances/1/runs/1")
    assert {
        (event["workflow_uuid"], event["correlation_id"], event["cluster_name"]) for event in events
    } == {(run["workflow_uuid"], run["correlation_id"], "prod")}
    histories = collections.defaultdict(lambda: ["NOT_CREATED"])
    for event in events[1:-1]:
        history = histories[event["step_id"], event["step_attempt_id"]]
        for record in event["status_change_records"]:
            assert record["old_status"] == history[-1]
            history.append(record["new_status"])
    assert histories["load", 1] == [
        "NOT_CREATED",
        "CREATED",
        "INITIALIZED",
        "WAITING_FOR_SIGNALS",
        "EVALUATING_PARAMS",
        "WAITING_FOR_PERMITS",
        "STARTING",
        "RUNNING",
        "FINISHING",
        "SUCCEEDED",
    ]
    assert [(*attempt, history[-1]) for attempt, history in histories.items()] == [
        ("load", 1, "SUCCEEDED"),
        ("each", 1, "SUCCEEDED"),
        ("check", 1, "USER_FAILED"),
        ("check", 2, "FATALLY_FAILED"),
    ]


def test_all_eight_maestro_events_have_their_fields_and_a_valid_signature(node, receiver):
    steps = [{"step": {"id": "only", "type": "NoOp"}}]
    node.ok(
        "POST",
        "/workflows",
        {
            "properties": {"owner": "ana"},
            "workflow": {"id": "life", "name": "Life", "steps": steps},
        },
    )
    node.ok(
        "POST",
        "/workflows",
        {"workflow": {"id": "life", "tags": [{"name": "daily"}], "steps": steps}},
    )
    node.tutti("run", "life")
    node.ok("POST", "/workflows/life/properties", {"properties": {"step_concurrency": 2}})
    node.ok("PUT", "/workflows/life/versions/1/actions/activate")
    node.ok("PUT", "/workflows/life/actions/deactivate")
    eventually(lambda: node.call("DELETE", "/workflows/life").status == 200)

    def deliveries():
        return [
            delivery
            for delivery in receiver.accepted("/events")
            if delivery.json["workflow_id"] == "life"
        ]

    eventually(lambda: len(deliveries()) == len(MAESTRO_FIELDS) + 1)
    events = check_with_peer(
        "signatures",
        {"secret": SIGNING_SECRET, "requests": [(one.headers, one.text) for one in deliveries()]},
    )
    by_type = {event["type"].removesuffix("_CHANGE_EVENT"): event for event in events}
    assert {name: event.keys() - COMMON_FIELDS for name, event in by_type.items()} == MAESTRO_FIELDS
    assert all(event.keys() > COMMON_FIELDS for event in events)
    assert [
        (
            name,
            event.get("previous_active_version_id"),
            event.get("current_active_version_id"),
            event["author"],
        )
        for name, event in by_type.items()
        if "author" in event
    ] == [
        ("WORKFLOW_DEFINITION", 0, 1, "ana"),
        ("WORKFLOW_VERSION", 1, 2, "ana"),
        ("WORKFLOW_PROPERTIES", None, None, "ana"),
        ("WORKFLOW_ACTIVATION", 2, 1, "ana"),
        ("WORKFLOW_DEACTIVATION", 1, None, "ana"),
        ("WORKFLOW_DELETION", None, None, "ana"),
    ]
    assert (
        by_type["WORKFLOW_DEFINITION"]["workflow_name"],
        by_type["WORKFLOW_INSTANCE_STATUS"]["tags"],
    ) == ("Life", [{"name": "daily"}])


def test_openlineage_events_form_a_tree_with_datasets_and_errors(node, receiver):
    events = lineage_events(receiver)
    assert check_with_peer("openlineage", events) == len(events)
    runs = collections.defaultdict(list)
    for event in events:
        runs[event["run"]["runId"]].append(event)
    assert all(
        start["eventType"] == "START" and start["eventTime"] <= end["eventTime"]
        for start, end in runs.values()
    )
    ends = {end["job"]["name"]: end for _, end in runs.values()}
    parents = {name: end["run"]["facets"].get("parent") for name, end in ends.items()}
    assert {
        name: parent and runs[parent["run"]["runId"]][0]["job"]["name"]
        for name, parent in parents.items()
    } == TREE
    assert {parent["root"]["run"]["runId"] for parent in parents.values() if parent} == {
        ends["sales.daily"]["run"]["runId"]
    }
    assert {name for name, end in ends.items() if end["eventType"] == "FAIL"} == {
        "sales.daily",
        "sales.daily.check",
    }
    assert "3" in ends["sales.daily.check"]["run"]["facets"]["errorMessage"]["message"]
    assert (
        ends["sales.daily.check"]["run"]["facets"]["errorMessage"]["stackTrace"] == "ERROR no rows"
    )
    assert (ends["sales.daily.load"]["inputs"], ends["sales.daily.load"]["outputs"]) == (
        [ORDERS],
        [REPORT],
    )
    headers = receiver.accepted("/api/v1/lineage")[0].headers
    assert (headers["authorization"], headers["x-team"], headers["content-type"]) == (
        "Bearer open-sesame",
        "data",
        "application/json",
    )
    eventually(lambda: sink_status(node, "catalog")["delivered_count"] == len(events))


@pytest.mark.parametrize(
    ("path", "tree"), [("/v1/traces", TREE), ("/detail", TREE_WITH_ITERATIONS)]
)
def test_a_run_is_one_trace_with_its_loops_and_subworkflows(node, receiver, path, tree):
    spans = received_spans(receiver, path, tree)
    names = {span["id"]: span["name"] for span in spans} | {"": None}
    assert {span["name"]: names[span["parent"]] for span in spans} == tree
    assert len({(span["trace"], span["service"]) for span in spans}) == 1
    assert [
        (span["name"], span["attributes"]["tutti.status"]) for span in spans if span["code"] == 2
    ] == [
        ("sales.daily.check", "USER_FAILED"),
        ("sales.daily.check", "FATALLY_FAILED"),
        ("sales.daily", "FAILED"),
    ]
    assert {span["attributes"]["tutti.error.excerpt"] for span in spans if span["code"] == 2} == {
        "ERROR no rows"
    }
    run = node.get("/workflows/sales.daily/instances/1/runs/1")
    (root,) = (span for span in spans if not span["parent"])
    assert (root["start"], root["end"], root["service"]) == (
        run["start_time"] * 10**6,
        run["end_time"] * 10**6,
        "prod",
    )


def test_a_step_gets_the_ids_that_its_sinks_report(node, receiver):
    variables = variables_of(node, "sales.child", 1, "inner")
    span = next(
        span
        for span in received_spans(receiver, "/v1/traces", TREE)
        if span["name"] == "sales.child.inner"
    )
    assert variables["TRACEPARENT"] == f"00-{span['trace']}-{span['id']}-01"
    ids = {event["job"]["name"]: event["run"]["runId"] for event in lineage_events(receiver)}
    environments = [
        {name: variables[name] for name in names}
        for names in (
            ["OPENLINEAGE_CONTEXT"],
            ["OPENLINEAGE_PARENT_ID", "OPENLINEAGE_ROOT_PARENT_ID"],
        )
    ]
    assert check_with_peer("dbt_parents", environments) == 2 * [
        ["prod", "sales.child.inner", ids["sales.child.inner"], ids["sales.daily"]]
    ]


def test_a_step_gets_no_ids_from_sinks_that_do_not_select_its_workflow(node):
    node.run(CHILD.replace("sales.child", "other").replace(PRINT_IDS, f"echo done=1; {PRINT_IDS}"))
    assert variables_of(node, "other", 1, "inner") == {"done": "1"}
