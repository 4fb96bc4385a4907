"""Grants, owners, and the indirect ways to a workflow."""

import json
import signal
import urllib.parse

import pytest
from harness import eventually
from login_harness import LoginNode, bearer
from role_harness import MANUAL, NOOP, User, definition, grant, texts

AGAIN = {"restart_policy": "RESTART_FROM_BEGINNING"}
LOOP = {
    "foreach": {
        "id": "loop",
        "steps": [NOOP],
        "params": {
            "loop_params": {"type": "MAP", "value": {"i": {"type": "LONG_ARRAY", "value": [1, 2]}}}
        },
    }
}
CALL = {
    "subworkflow": {
        "id": "call",
        "params": texts(subworkflow_id="${child}", subworkflow_version="active"),
    }
}


def step(**members):
    return {"step": NOOP["step"] | members}


def restart(user, instance, **members):
    """The workflow hears of the end of a run a moment after its client."""
    eventually(
        lambda: user.call("POST", f"{instance}/actions/restart", AGAIN | members).status == 200
    )


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("node"), "--shards", 4)
    yield started
    started.stop()


@pytest.fixture(scope="module")
def olga(node):
    return User(node, "olga", "edit namespace:o.")


def test_access_control_is_stored_and_its_mistakes_are_named(node):
    yaml = """tutti: 2
workflow:
  id: sales.daily
  access_control: {run: ["group:support", bob], open_params: [note]}
  params: {note: none}
  jobs:
    - job: {id: report, type: noop}
"""
    node.tutti("role", "grant", "run", "bob", code=2)
    node.push(yaml)
    node.tutti("role", "check", "run", "bob", "--on", "workflow:sales.daily")
    assert "open_params" in json.dumps(node.get("/workflows/sales.daily/versions/1/yaml"))
    assert "runn" in node.tutti("push", node.file(yaml.replace("run:", "runn:")), code=4).stderr
    assert (
        "team:support"
        in node.tutti("push", node.file(yaml.replace("group:", "team:")), code=4).stderr
    )
    node.ok("DELETE", "/workflows/sales.daily")


@pytest.mark.parametrize(
    ("member", "value"),
    [
        ("role", "owner"),
        ("subject", "team:x"),
        ("subject", "a\tb"),
        ("scope", "namespace:"),
        ("scope", "workflow:a*"),
        ("scope", "secret:*a"),
        ("scope", "cluster:a"),
        ("scope", "etl"),
        ("until", "tomorrow"),
    ],
)
def test_a_bad_grant_names_its_member_and_changes_nothing(node, member, value):
    before = node.get("/grants")
    answer = node.call(
        "POST", "/grants", {"subject": "x", "role": "view", "scope": "cluster", member: value}
    )
    assert (answer.status, node.get("/grants")) == (400, before)
    assert member in answer.json["message"]


def test_an_admin_of_a_namespace_grants_and_sees_only_within_it(node):
    lead = User(node, "lead", "admin namespace:t.")
    grant(lead, "Group: team ", "RUN Namespace:t.a.")
    for scope in ("namespace:t", "cluster", "secret:t.key"):
        lead.lacks(
            f"admin on {scope}",
            "POST",
            "/grants",
            {"subject": "lead", "role": "view", "scope": scope},
        )
    first = lead.get("/grants?first=1")
    rest = lead.get("/grants?cursor=" + urllib.parse.quote(first["page_info"]["end_cursor"]))
    assert [x["subject"] for x in first["elements"] + rest["elements"]] == [
        "group:team",
        "user:lead",
    ]
    member = User(node, "member", groups=["team"])
    assert member.get("/grants/check?role=run&scope=workflow:t.a.x")["allowed"]
    assert "user:lead" in member.get("/grants/check?role=edit&scope=workflow:t.a.x")["message"]
    asked = ("group:team", "group:other", "everyone")
    assert [
        lead.get(f"/grants/check?role=run&scope=workflow:t.a.x&user={x}")["allowed"] for x in asked
    ] == [True, False, False]
    member.lacks("admin on cluster", "GET", "/grants/check?role=view&scope=cluster&user=lead")
    assert (
        lead.call("DELETE", "/grants?subject=group:team&scope=namespace:t.a.&role=edit").status
        == 409
    )


def test_editing_changes_neither_the_owner_nor_access_control(node, olga):
    eddy = User(node, "eddy")
    olga.push("o.owned", properties={"access_control": {"edit": ["eddy"]}})
    assert eddy.push("o.owned")["workflow_definition"]["properties_snapshot"]["owner"] == "olga"
    eddy.push("o.owned", properties={"owner": "olga", "access_control": {"edit": ["eddy"]}})
    for right, change in (
        ("admin on workflow:o.owned", {"owner": "eddy"}),
        ("admin on cluster", {"owner": {"name": "ana"}}),
        ("admin on workflow:o.owned", {"access_control": {"admin": ["eddy"]}}),
    ):
        eddy.lacks(right, "POST", "/workflows", definition("o.owned", properties=change))
        eddy.lacks(right, "POST", "/workflows/o.owned/properties", change)
    reads = step(type="Shell", params=texts(script="true"), secrets={"KEY": {"secret": "key"}})
    eddy.lacks("run on secret:key", "POST", "/workflows", definition("o.owned", reads))
    olga.lacks(
        "admin on cluster", "POST", "/workflows", definition("o.new", properties={"owner": "ana"})
    )
    olga.ok("POST", "/workflows/o.owned/properties", {"access_control": {}})
    assert "its owner [olga]" in eddy.lacks(
        "view on workflow:o.owned", "GET", "/workflows/o.owned/overview"
    )


def test_a_new_owner_runs_no_new_code_as_the_former_one(node, olga):
    olga.push("o.moved")
    instance = olga.start("o.moved")
    olga.wait(instance)
    heir = User(node, "heir", "admin workflow:o.moved")
    heir.push("o.moved", properties={"owner": "heir"})
    eventually(
        lambda: (
            b"former owner"
            in heir.call("POST", f"{instance}/actions/restart", AGAIN | {"version": 2}).body
        )
    )
    heir.lacks(
        "admin on cluster",
        "POST",
        f"{instance}/actions/restart",
        AGAIN | {"run_params": texts(a="b")},
    )
    heir.ok("DELETE", "/workflows/o.moved")
    eventually(lambda: not heir.get("/grants")["elements"])


def test_run_sets_data_and_never_code(node, olga):
    olga.push(
        "o.params",
        step(params=texts(image="repo/${tag}")),
        params=texts(day="1", note="", tag="1"),
        properties={"access_control": {"run": ["rudi"], "open_params": ["note"]}},
    )
    rudi = User(node, "rudi")
    instance = rudi.start("o.params", day="2026-01-01", note="any text; really")
    assert rudi.wait(instance) == "SUCCEEDED"
    edit, start = "edit on workflow:o.params", "/workflows/o.params/versions/1/actions/start"
    for params in (
        texts(day="1; true"),
        texts(script="true"),
        texts(BASH_ENV="x"),
        texts(tag="2"),
        {"day": {"type": "STRING", "expression": "'a'"}},
    ):
        for path, body in (
            (start, MANUAL),
            (f"{instance}/actions/restart", AGAIN),
            ("/workflows/o.params/actions/backfill", {"from": "2026-01-01", "to": "2026-01-01"}),
        ):
            assert f"[{next(iter(params))}]" in rudi.lacks(
                edit, "POST", path, body | {"run_params": params}
            )
    rudi.lacks(
        edit,
        "POST",
        f"{instance}/steps/load/actions/restart",
        AGAIN | {"step_run_params": texts(image="x")},
    )
    rudi.lacks(
        edit,
        "POST",
        start,
        {"initiator": {"type": "TIME", "timezone": "UTC", "trigger_uuid": "a", "trigger_time": 1}},
    )
    restart(rudi, instance, run_params=texts(day="2"))
    olga.start("o.params", day="1; true", other="x")


def test_the_daily_commands_need_no_right_on_the_cluster(node, olga):
    file = node.file(
        "workflow: {id: o.cli, params: {day: 1}, access_control: {run: [carl]}, jobs: [job: {id: a, type: shell, script: echo $day}]}"
    )
    node.tutti("run", file, token=olga.token)
    token = User(node, "carl").token
    for line in ("run o.cli -p day=7", "runs --active", "get o.cli", "why o.cli", "status"):
        node.tutti(*line.split(), token=token)
    assert "7" in node.tutti("logs", "o.cli/2/a", token=token).stdout
    assert (
        "tutti role grant edit user:carl --on workflow:o.cli"
        in node.tutti("push", file, token=token, code=4).stderr
    )


def test_iterations_have_the_rights_of_their_workflow(node, olga):
    olga.push("o.loop", LOOP)
    instance = olga.start("o.loop")
    olga.wait(instance)
    inline = olga.get(f"{instance}/runs/1/steps/loop/iterations")["elements"][0]["workflow_id"]
    path = f"/workflows/{inline}/instances/2"
    ines = User(node, "ines", "admin namespace:m")
    ines.lacks("view on workflow:o.loop", "GET", path)
    grant(olga, "ines", "run workflow:o.loop")
    assert ines.get(path)["status"] == "SUCCEEDED"
    ines.lacks(
        "edit on workflow:o.loop",
        "POST",
        f"{path}/actions/restart",
        AGAIN | {"run_params": texts(i="3")},
    )


def test_a_subworkflow_is_started_with_the_rights_of_the_parents_owner(node, olga):
    olga.push("o.child", params=texts(day="1"))
    paul = User(node, "paul", "edit namespace:p.", groups=["callers"])
    paul.push("p.parent", CALL, params=texts(child="none", day="2", BASH_ENV="x"))

    def failure(instance, run=1):
        assert paul.wait(instance, run) == "FAILED"
        return json.dumps(paul.get(f"{instance}/runs/{run}/steps/call/attempts/1")["timeline"])

    assert "[run on workflow:o.child]" in failure(paul.start("p.parent", child="o.child"))
    grant(olga, "group:callers", "run workflow:o.child")
    assert "[edit on workflow:o.child]" in failure(
        paul.start("p.parent", child="o.child", day="a b")
    )
    instance, child = paul.start("p.parent", child="o.child"), "/workflows/o.child/instances/1"
    assert paul.wait(instance) == "SUCCEEDED"
    restart(paul, instance)
    assert paul.wait(instance, 2) == "SUCCEEDED"
    olga.lacks("run on workflow:p.parent", "POST", f"{child}/actions/restart", AGAIN)
    restart(paul, instance, run_params=texts(day="a b"))
    assert "[edit on workflow:o.child]" in failure(instance, 3)
    restart(paul, instance, run_params=texts(day="3"))
    assert paul.wait(instance, 4) == "SUCCEEDED"
    for run, day in (("1/runs/1", "2"), ("1/runs/2", "2"), ("2/runs/1", "3")):
        found = olga.get(f"/workflows/o.child/instances/{run}")["params"]
        params = {name: x["evaluated_result"] for name, x in found.items()}
        assert (params["day"], params["owner"], params.get("BASH_ENV")) == (day, "olga", None)
    olga.ok("DELETE", "/grants?subject=group:callers&scope=workflow:o.child")
    restart(paul, instance)
    assert "[run on workflow:o.child]" in failure(instance, 5)


@pytest.mark.parametrize(
    ("name", "power"), [("gil", {"groups": ["callers"]}), ("ada", {"admin": True})]
)
def test_workflows_lose_what_only_revoked_tokens_gave_their_owner(node, olga, name, power):
    olga.push("o.called")
    grant(node, "group:callers", "run workflow:o.called")
    owner = User(node, name, f"edit workflow:{name}")
    tokens = [
        node.ok("POST", "/tokens", {"user": name, "purpose": "test"} | power) for _ in range(2)
    ]
    body = definition(name, CALL, params=texts(child="o.called"))
    assert node.call("POST", "/workflows", body, bearer(tokens[0]["token"])).status == 200
    for token, status in zip(tokens, ("SUCCEEDED", "FAILED"), strict=True):
        node.ok("DELETE", f"/tokens/{token['id']}")
        assert owner.wait(owner.start(name)) == status


def test_workflows_get_the_groups_of_a_new_token_but_no_admin_rights_without_a_push(node, olga):
    olga.push("o.wanted")
    grant(node, "group:wanting", "run workflow:o.wanted")
    node.ok(
        "POST",
        "/workflows",
        definition("o.for-ida", CALL, properties={"owner": "ida"}, params=texts(child="o.wanted")),
    )
    assert (
        node.call(
            "POST", "/tokens", {"purpose": "any change"}, bearer(node.token("ida", admin=True))
        ).status
        == 200
    )
    assert olga.wait(olga.start("o.for-ida")) == "FAILED"
    node.token("ida", groups=["wanting"])
    assert olga.wait(olga.start("o.for-ida")) == "SUCCEEDED"


def test_who_pushes_a_file_with_another_owner_is_told_the_way_out(olga):
    body = definition("o.copied", properties={"owner": "examples"})
    assert "leave [owner] out" in olga.lacks("admin on cluster", "POST", "/workflows", body)


def test_a_definition_uses_only_the_signals_of_who_adds_them(node, olga):
    for right, body in (
        ("run on signal:db/x", definition("o.s", step(signal_outputs=[{"name": "db/x"}]))),
        ("run on signal:o*", definition("o.s", step(signal_outputs=[{"name": "o${step_id}"}]))),
        ("view on signal:db/x", definition("o.s", step(signal_dependencies=[{"name": "db/x"}]))),
        ("view on signal:db/y", definition("o.s", signal_triggers=[{"definitions": {"db/y": {}}}])),
    ):
        olga.lacks(right, "POST", "/workflows", body)
        node.ok("POST", "/workflows", body | {"properties": {"owner": "olga"}})
        olga.ok("POST", "/workflows", body)


def test_a_job_announces_only_the_signals_of_its_owner(node, olga):
    signals = [{"type": "MAP", "evaluated_result": {"name": "${wanted}"}}]
    outputs = {
        "params": {},
        "artifacts": {
            "maestro_dynamic_output": {"type": "DYNAMIC_OUTPUT", "signal_outputs": signals}
        },
    }
    script = texts(script=f"echo '{json.dumps(outputs)}' > $$TUTTI_OUTPUT")
    olga.push("o.dynamic", step(type="Shell", params=script), params=texts(wanted=""))
    assert olga.wait(olga.start("o.dynamic", wanted="o.own")) == "SUCCEEDED"
    instance = olga.start("o.dynamic", wanted="foreign")
    assert olga.wait(instance) == "FAILED"
    assert "[run on signal:foreign]" in json.dumps(
        olga.get(f"{instance}/runs/1/steps/load/attempts/1")["timeline"]
    )
    assert [
        len(node.get(f"/signals?name={x}&first=1")["elements"]) for x in ("o.own", "foreign")
    ] == [1, 0]


def test_lists_and_streams_show_what_the_caller_may_view(node, olga):
    vera = User(node, "vera", "view namespace:o.shown", "view signal:o.both")
    yearly = [{"type": "CRON", "cron": "0 0 1 1 *", "timezone": "UTC"}]
    with vera.stream("/events") as events:
        for name in ("o.hidden", "o.z-hidden", "o.shown"):
            olga.push(
                name,
                step(signal_outputs=[{"name": "o.both"}, {"name": name}]),
                time_triggers=yearly,
            )
            olga.wait(olga.start(name))
            olga.ok("PUT", f"/workflows/{name}/actions/pause")
            olga.start(name)
        while b'"signals":["o.' not in (line := next(events)) or b'"o.shown"' not in line:
            assert b"hidden" not in line
        assert b"hidden" not in line
    for path in (
        "/workflows",
        "/workflows?q=o.",
        "/runs",
        "/instances",
        "/attention",
        "/starts?until=366d",
    ):
        assert "hidden" in json.dumps(olga.get(path)), path
        seen = json.dumps(vera.get(path))
        assert ("o.shown" in seen, "hidden" in seen) == (True, False), (path, seen)
    assert [one["name"] for one in vera.get("/signal-names")["elements"]] == ["o.both", "o.shown"]
    producers = {one["name"]: one for one in vera.get("/lineage?focus=o.both")["nodes"]}
    assert producers["o.hidden"].keys() == {"id", "kind", "name", "depth", "owner", "restricted"}
    assert vera.call("GET", "/lineage?focus=o.hidden").status == 404
    refused = vera.ok("PUT", "/workflows/actions/resume?q=o.")
    assert (refused["changed"], [x["workflow_id"] for x in refused["failed"]]) == ([], ["o.shown"])
    grant(olga, "vera", "run workflow:o.shown")
    assert vera.ok("PUT", "/workflows/actions/resume?q=o.")["changed"] == ["o.shown"]


def test_streams_end_with_the_right(node, olga):
    waits = step(signal_dependencies=[{"name": "o.never"}])
    olga.push("o.long", {"foreach": LOOP["foreach"] | {"steps": [waits]}})
    run = olga.start("o.long") + "/runs/1"
    eventually(lambda: olga.call("GET", f"{run}/steps/loop/iterations").json.get("elements"))
    sam = User(node, "sam", "view workflow:o.long")
    streams = [
        sam.stream(x)
        for x in (
            "/events?workflow=o.long",
            f"{run}/progress/stream",
            f"{run}/steps/loop/iterations/stream",
        )
    ]
    olga.ok("DELETE", "/grants?subject=sam&scope=workflow:o.long")
    for stream in streams:
        with stream:
            # A stream that goes on sends a ping every 15 seconds.
            pings = (line for line in stream if b"ping" in line)
            assert None in [next(pings, None) for _ in range(3)]


def test_without_a_login_nothing_is_checked_and_grants_wait_for_one(start_node):
    free = start_node()
    free.ok(
        "POST",
        "/workflows",
        definition("a", properties={"owner": "olga", "access_control": {"view": ["bob"]}}),
    )
    free.ok(
        "POST",
        "/workflows/a/versions/1/actions/start",
        MANUAL | {"run_params": texts(script="a; b")},
    )
    grant(free, "bob", "run workflow:a")
    grant(free, "group:data", "run secret:key")
    free.ok("POST", "/tokens", {"user": "olga", "groups": ["data"], "purpose": "test"})
    free.ok("POST", "/workflows", definition("gone", properties={"owner": "olga"}))
    grant(free, "bob", "run workflow:gone")
    free.ok("DELETE", "/workflows/gone")
    eventually(lambda: not free.get("/grants?scope=workflow:gone")["elements"])
    free.stop(signal.SIGKILL)
    closed = LoginNode(free.folder)
    try:
        bob = User(closed, "bob")
        bob.start("a")
        bob.lacks("admin on workflow:a", "DELETE", "/workflows/a")
        assert closed.get("/grants/check?role=run&scope=secret:key&user=olga")["allowed"]
    finally:
        closed.stop()


def test_a_grant_holds_on_all_nodes_once_it_is_answered(start_cluster):
    nodes = start_cluster(size=4, make_node=LoginNode)
    nodes[0].ok("POST", "/workflows", definition("a"))
    bob = User(nodes[0], "bob", "edit workflow:b")

    def answers(asked):
        return {x.call("GET", "/workflows/a/overview", headers=bob.headers).status for x in asked}

    # With three replicas, one of the four nodes has no copy of the grants.
    for one in nodes:
        grant(one, "bob", "view workflow:a")
        assert answers(nodes) - {503} == {200}
        one.ok("DELETE", "/grants?subject=bob&scope=workflow:a")
        assert answers(nodes) - {503} == {403}
    bob.push("b", CALL, params=texts(child="a"))
    assert bob.wait(bob.start("b")) == "FAILED"
    grant(nodes[1], "bob", "run workflow:a")
    assert bob.wait(bob.start("b")) == "SUCCEEDED"
    nodes[0].stop(signal.SIGKILL)
    eventually(lambda: answers(nodes[1:]) == {200})
    eventually(
        lambda: nodes[1].call("DELETE", "/grants?subject=bob&scope=workflow:a").status in (200, 404)
    )
    eventually(lambda: answers(nodes[1:]) == {403})


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("source", "source: {signal: theirs, files: {path: /absent, pattern: '*'}}"),
        ("connection", "connection: {name: theirs, url: 'sqlite:////absent.db'}"),
        (
            "caller",
            "workflow: {id: theirs.a, jobs: [subworkflow: {id: a, workflow_id: pushed.child}]}",
        ),
        ("workflow", "workflow: {id: theirs.a, jobs: [job: {id: a, type: noop}]}"),
    ],
    ids=lambda text: text[:6],
)
def test_a_directory_with_a_forbidden_file_pushes_nothing(node, tmp_path, name, text):
    user = User(
        node,
        f"pusher-{name}",
        "edit namespace:pushed.",
        "view namespace:theirs.",
        "edit signal:pushed",
    )
    (tmp_path / "a.yaml").write_text("workflow: {id: pushed.a, jobs: [job: {id: a, type: noop}]}")
    (tmp_path / "b.yaml").write_text("signal: {name: pushed, partitions: {day: daily}}")
    (tmp_path / "c.yaml").write_text(text)
    assert "c.yaml: " in node.tutti("push", tmp_path, token=user.token, code=4).stderr
    assert [
        node.call("GET", path).status
        for path in ("/workflows/pushed.a/versions/latest", "/signal-declarations/pushed")
    ] == [404, 404]
