"""What a caller with only `run` sets never chooses a program or a host, wherever the value ends up."""

import json

import pytest
from harness import eventually
from login_harness import LoginNode
from role_harness import MANUAL, User, grant, texts
from secret_harness import serving, set_secret
from yaml_format import is_maestro_format, maestro_format

AGAIN = {"restart_policy": "RESTART_FROM_BEGINNING"}
ONE_DAY = {"from": "2026-01-01", "to": "2026-01-01", "daily": True}
SETTINGS = {"params", "dag", "access_control", "on_failure", "announce", "signal_triggers"}
DENIED = "only the role run"
PANDAS = {"package": {"type": "STRING", "value": "pandas", "validator": "param.startsWith('pan')"}}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(
        tmp_path_factory.mktemp("node"),
        "--shards",
        2,
        "--sandbox",
        "off",
        "--http-step-hosts",
        "127.0.0.1",
    )
    yield started
    started.stop()


@pytest.fixture(scope="module")
def olga(node):
    return User(node, "olga", "edit namespace:s.", "run secret:key")


@pytest.fixture(scope="module")
def bob(node):
    return User(node, "bob", "run namespace:s.")


def with_params(keys):
    """Moves the keys that are no settings into `params`."""
    settings = {name: value for name, value in keys.items() if name in SETTINGS}
    params = {name: value for name, value in keys.items() if name not in SETTINGS}
    return settings | ({"params": params} if params else {})


def shell(script, name="a", **keys):
    job = {"id": name, "type": "shell", "script": script, "retry": {"errors": 0}}
    return {"job": job | with_params(keys)}


def call(child, **keys):
    return {"subworkflow": {"id": "a", "workflow_id": child} | keys}


def push(user, name, /, *jobs, **keys):
    keys = keys if is_maestro_format() else with_params(keys)
    text = "workflow: " + json.dumps({"id": name, **keys, "jobs": list(jobs)})
    return user.node.tutti("push", user.node.file(text), token=user.token)


def start_path(name, version="active"):
    return f"/workflows/{name}/versions/{version}/actions/start"


def failure(user, instance, step="a", run=1):
    assert user.wait(instance, run) == "FAILED"
    return json.dumps(user.get(f"{instance}/runs/{run}/steps/{step}/attempts/latest")["timeline"])


def succeeds(user, name, /, **params):
    return user.wait(user.start(name, **params)) == "SUCCEEDED"


def restart(user, instance, **members):
    """A workflow learns of the end of a run a moment after the client."""

    def answer():
        got = user.call("POST", f"{instance}/actions/restart", AGAIN | members)
        return b"has not finished" not in got.body and got

    return eventually(answer)


def test_a_validator_applies_to_starts_restarts_and_backfills(olga, bob):
    push(olga, "s.valid", shell("echo pip install $package"), params=PANDAS)
    instance = bob.start("s.valid", package="pandas2")
    assert bob.wait(instance) == "SUCCEEDED"
    other = {"run_params": texts(package="other")}
    for user in (bob, olga):
        for answer in (
            user.call("POST", start_path("s.valid"), MANUAL | other),
            restart(user, instance, **other),
            user.call("POST", "/workflows/s.valid/actions/backfill", ONE_DAY | other),
        ):
            assert (answer.status, b"[package] violates its validator" in answer.body) == (
                400,
                True,
            ), answer.body
    replaced = {"package": texts(package="other")["package"] | {"validator": "true"}}
    bob.lacks(
        "edit on workflow:s.valid", "POST", start_path("s.valid"), MANUAL | {"run_params": replaced}
    )


def test_validators_of_steps_children_and_derived_params_apply(olga, bob):
    derived = {"package": PANDAS["package"] | {"value": "${base}"}}
    push(olga, "s.derived", shell("echo $package"), params=texts(base="pandas") | derived)
    push(olga, "s.of-step", shell("echo $package", params=derived), params=texts(base="pandas"))
    push(olga, "s.checked", shell("echo $package"), params=PANDAS)
    push(
        olga,
        "s.unchecked",
        call("s.checked"),
        params={"package": PANDAS["package"] | {"validator": "true"}},
    )
    assert (
        bob.call(
            "POST", start_path("s.derived"), MANUAL | {"run_params": texts(base="other")}
        ).status
        == 400
    )
    assert "violates" in failure(bob, bob.start("s.of-step", base="other"))
    assert "violates" in failure(bob, bob.start("s.unchecked", package="other"))
    assert succeeds(bob, "s.unchecked", package="panel")


def test_the_hook_of_a_run_that_cannot_start_gets_no_invalid_value(node, olga, bob):
    push(
        olga,
        "s.hooked",
        shell("true"),
        params=PANDAS,
        on_failure=shell('echo "got=$package"', "hook"),
    )
    bob.ok(
        "POST",
        start_path("s.hooked"),
        MANUAL | {"run_params": texts(package="other"), "persist_failed_run": True},
    )
    assert bob.wait("/workflows/s.hooked/instances/1") == "FAILED"
    assert node.tutti("logs", "s.hooked", 1, "hook", "-o", "text").stdout == "got=\n"


def test_without_a_login_the_plain_route_skips_only_the_validators_of_maestros_format(
    start_node,
):
    free = start_node()
    text = (
        "workflow: {id: w, owner: ana, jobs: [job: {id: a, type: noop}], params: {"
        "n: {type: LONG, value: 5, validator: param > 3}, t: {type: STRING, value: x, validator: '@NotEmpty'},"
        "m: {type: LONG, value: 0, validator: '@Min(1)'}}}"
    )
    pushed = free.push(text)
    assert "[m]: the default violates" in pushed.stdout + pushed.stderr
    for param in ("n=1", "t=", "m=-1"):
        assert "violates its validator" in free.tutti("run", "w", "-p", param, code=4).stderr
    free.tutti("run", "w", "-p", "n=4", "-p", "m=1")
    assert (
        "violates its validator"
        in free.tutti("restart", "w", 1, "--from-beginning", "-p", "n=1", code=4).stderr
    )
    request = MANUAL | {"run_params": {"n": {"type": "LONG", "value": 1}}}
    assert free.call("POST", start_path("w"), request).status == 400
    with maestro_format():
        free.push(text)
    free.ok("POST", start_path("w"), request)


def test_a_parent_does_not_let_run_choose_the_host_of_its_child(node, olga, bob):
    set_secret(node, "key", "hunter2")
    seen = []
    with (
        serving(lambda *_: (200, "")) as usual,
        serving(lambda *_: seen.append(1) or (200, "")) as other,
    ):
        usual_host, other_host = (x.removeprefix("http://") for x in (usual, other))
        request = {
            "job": {
                "id": "a",
                "type": "http",
                "http": {
                    "url": "http://${host}/${table}",
                    "headers": {"Authorization": {"secret": "key"}},
                },
            }
        }
        push(olga, "s.call", request, host=usual_host, table="a")
        push(olga, "s.daily", call("s.call"), host=usual_host, table="a")
        push(
            olga,
            "s.opened",
            call("s.daily"),
            host=usual_host,
            access_control={"open_params": ["host"]},
        )
        bob.lacks(
            "edit on workflow:s.call",
            "POST",
            start_path("s.call"),
            MANUAL | {"run_params": texts(host=other_host)},
        )
        assert "[edit on workflow:s.call]" in failure(bob, bob.start("s.daily", host=other_host))
        assert not succeeds(bob, "s.opened", host=other_host)
        instance = bob.start("s.daily", table="b")
        assert bob.wait(instance) == "SUCCEEDED"
        assert restart(bob, instance, run_params=texts(host=other_host)).status == 200
        assert "[edit on workflow:s.call]" in failure(bob, instance, run=2)
        assert restart(olga, instance).status == 200
        assert "[edit on workflow:s.call]" in failure(bob, instance, run=3)
        assert seen == []
        assert succeeds(olga, "s.daily", host=other_host)
        push(
            olga,
            "s.call",
            request,
            host=usual_host,
            table="a",
            access_control={"allowed_params": ["host"]},
        )
        assert succeeds(bob, "s.daily", host=other_host)
        assert "allowed_params" in failure(bob, bob.start("s.daily", table="b"))
        assert seen == [1, 1]


def test_a_mail_hook_keeps_its_relay_but_may_mention_a_word(olga, bob):
    hook = {"mail": "team@example.com", "smtp": "smtp://$relay", "message": "failed for $to"}
    push(olga, "s.mail", shell("true"), relay="relay.invalid", to="eu", on_failure=hook)
    bob.lacks(
        "edit on workflow:s.mail",
        "POST",
        start_path("s.mail"),
        MANUAL | {"run_params": texts(relay="other.invalid")},
    )
    assert succeeds(bob, "s.mail", to="us")


def test_a_word_passes_through_utilities_and_pipes(node, olga, bob):
    script = 'mkdir -p out/$region\necho "$(basename /a/b) $region" | tr a-z A-Z > out/$region/r.txt\ncat out/$region/r.txt'
    push(olga, "s.piped", shell(script), region="eu")
    assert succeeds(bob, "s.piped", region="us")
    assert node.tutti("logs", "s.piped", 1, "a", "-o", "text").stdout == "B US\n"


def loop(*jobs, **loop_params):
    return {"foreach": {"id": "each", "loop_params": loop_params, "jobs": list(jobs)}}


def output(value):
    return f"""printf '{{"x": "%s"}}' "{value}" > $TUTTI_OUTPUT"""


# In each, `true` runs for the owner, and the program that a caller names in `tool` must not.
ROUTES = {
    "expression": [shell("$x", **{"!x": "tool.toLowerCase()"})],
    "params-map": [shell("$x", **{"!x": "params.get('to' + 'ol')"})],
    "upstream": [shell("true", "first", x="$tool"), shell("$first__x")],
    "output": [shell(output("$tool"), "first"), shell("$first__x")],
    "output-path": [shell(output("/usr/bin/$tool"), "first"), shell("$first__x")],
    "output-command": [shell(output("nice $tool"), "first"), shell("$first__x")],
    "loop-value": [loop(shell("$x"), **{"!x": "return new String[]{tool.toLowerCase()};"})],
    "outer-step": [shell("true", "first", x="$tool"), loop(shell("$first__x"), i=[1])],
    "from-loop": [
        loop(shell("true", "inner", x="$tool"), i=[1]),
        shell("$x", **{"!x": "params.getFromForeach('each', 'inner', 'x')[0]"}),
    ],
    "while": [
        {
            "while": {
                "id": "w",
                "condition": "i < 2",
                "loop_params": {"i": 0, "next": "true"},
                "jobs": [shell("$next"), shell("true", "b", next="$tool", **{"!i<long>": "i + 1"})],
            }
        }
    ],
    "from-child": [
        call("s.echo", id="first"),
        shell("$x", **{"!x": "params.getFromSubworkflow('first', 'a', 'x')"}),
    ],
    "child-variable": [call("s.variable")],
    "template": [{"job": {"id": "a", "type": "runner", "retry": {"errors": 0}}}],
}


@pytest.fixture(scope="module")
def building_blocks(node, olga):
    push(olga, "s.echo", shell("true", x="$tool"), tool="true")
    push(olga, "s.variable", shell('"$tool"'))
    node.ok(
        "POST",
        "/job-templates",
        {
            "owner": "ana",
            "status": "stable",
            "support": "data",
            "definition": {
                "job_type": "runner",
                "step_type": "Shell",
                "params": texts(tool="true", script="nice $tool"),
            },
        },
    )


@pytest.mark.usefixtures("building_blocks")
@pytest.mark.parametrize("route", ROUTES)
def test_the_restriction_follows_a_value(olga, bob, route):
    name = f"s.by-{route}"
    push(olga, name, *ROUTES[route], tool="true", dag="sequential")
    assert succeeds(olga, name, tool="pwd")
    assert succeeds(bob, name, tool="true")
    instance = bob.start(name, tool="pwd")
    assert bob.wait(instance) == "FAILED"
    assert DENIED in json.dumps(bob.get(f"{instance}/runs/1/why"))


@maestro_format()
def test_the_restriction_follows_a_value_that_is_pasted_into_scripts(olga, bob):
    first = shell("""echo '{"x": "/usr/bin/$tool"}' > $$TUTTI_OUTPUT""", "first")
    push(olga, "s.pasted", first, shell("${x@first}"), tool="true", dag="sequential")
    assert succeeds(olga, "s.pasted", tool="pwd")
    assert DENIED in failure(bob, bob.start("s.pasted", tool="pwd"))


def test_a_loop_value_is_restricted_only_by_its_own_inputs(olga, bob):
    push(
        olga,
        "s.mixed",
        loop(shell("$program"), shell("echo $region", "b"), program=["true"], region=["$where"]),
        where="eu",
    )
    assert succeeds(bob, "s.mixed", where="us")


def test_the_restriction_follows_a_signal(node, olga, bob):
    push(olga, "s.producer", shell("true", announce={"s.ready": {"tool": "$tool"}}), tool="true")
    consumer = shell("$x", **{"!x": "params.getFromSignal('s.ready', 'tool')"})
    trigger = {"signal_triggers": [{"definitions": {"s.ready": {}}}]}
    push(olga, "s.consumer", consumer, **trigger)

    def consumed(number):
        instance = f"/workflows/s.consumer/instances/{number}"
        eventually(lambda: olga.call("GET", instance).status == 200)
        return instance

    assert succeeds(bob, "s.producer", tool="id")
    assert DENIED in failure(olga, consumed(1))
    bob.ok("POST", "/signals", {"name": "s.ready", "params": {"tool": "pwd"}})
    assert olga.wait(consumed(2)) == "SUCCEEDED"
    olga.ok("POST", "/workflows/s.consumer/properties", {"access_control": {"allowed_params": []}})
    bob.ok("POST", "/signals", {"name": "s.ready", "params": {"tool": "date"}})
    assert DENIED in failure(olga, consumed(3))
    assert succeeds(olga, "s.producer", tool="uname")
    assert olga.wait(consumed(4)) == "SUCCEEDED"
    assert "origin" not in json.dumps(
        [node.get("/signals?name=s.ready&first=9"), node.get("/workflows/s.producer/instances/1")]
    )


def test_allowed_params_survives_a_round_trip_and_is_checked(node, olga, bob):
    push(
        olga,
        "s.listed",
        shell("timeout 60 $tool"),
        tool="true",
        other="a",
        access_control={"allowed_params": ["tool"]},
    )
    assert "allowed_params" in json.dumps(olga.get("/workflows/s.listed/versions/1/yaml"))
    assert succeeds(bob, "s.listed", tool="pwd", RUN_DATE="20260101")
    for params in (texts(other="b"), texts(tool="pwd; id")):
        bob.lacks(
            "edit on workflow:s.listed",
            "POST",
            start_path("s.listed"),
            MANUAL | {"run_params": params},
        )
    assert (
        node.call(
            "POST",
            "/workflows/s.listed/properties",
            {"access_control": {"allowed_params": ["a b"]}},
        ).status
        == 400
    )


@pytest.mark.parametrize("mode", ["immutable", "constant"])
def test_a_parent_does_not_let_run_change_a_fixed_param(node, olga, bob, mode):
    name = f"s.{mode}"
    push(olga, name, shell("echo $package $note"), note="a", **{f"package({mode})": "pandas"})
    push(olga, f"{name}-parent", call(name), package="pandas")
    hilda = User(node, "hilda", "edit namespace:hr.", "run namespace:s.")
    push(hilda, "hr.wrap", call(name), package="pandas", note="a")
    assert succeeds(hilda, "hr.wrap", note="b")
    assert mode.upper() in failure(hilda, hilda.start("hr.wrap", package="other"))
    assert mode.upper() in failure(bob, bob.start(f"{name}-parent", package="other"))


def test_run_cannot_use_a_replaced_version(node, olga, bob):
    push(olga, "s.pinned", shell("echo $package $note"), package="pandas", note="a")
    instance = bob.start("s.pinned", package="other")
    assert bob.wait(instance) == "SUCCEEDED"
    push(
        olga, "s.pinned", shell("echo $package $note"), note="a", **{"package(immutable)": "pandas"}
    )
    edit = "edit on workflow:s.pinned"
    bob.lacks(edit, "POST", start_path("s.pinned", 1), MANUAL)
    bob.lacks(
        edit, "POST", f"{instance}/actions/restart", AGAIN | {"run_params": texts(package="third")}
    )
    bob.lacks(edit, "POST", f"{instance}/actions/restart", AGAIN | {"version": 1})
    bob.lacks(edit, "POST", f"{instance}/steps/a/actions/restart", AGAIN | {"version": 1})
    assert b"IMMUTABLE" in restart(bob, instance, version="active").body
    assert restart(bob, instance, run_params=texts(note="b")).status == 200
    for version in (2, "latest", "default"):
        bob.ok("POST", start_path("s.pinned", version), MANUAL)
    ida = User(node, "ida", "edit namespace:i.", "run workflow:s.pinned")
    push(ida, "i.old", call("s.pinned", version=1))
    assert f"[{edit}]" in failure(ida, ida.start("i.old"))
    grant(node, "ida", edit.replace(" on ", " "))
    assert succeeds(ida, "i.old")
    olga.ok("PUT", "/workflows/s.pinned/actions/deactivate")
    for version in (2, "latest", "default"):
        bob.lacks(edit, "POST", start_path("s.pinned", version), MANUAL)
    bob.lacks(edit, "POST", "/workflows/s.pinned/actions/backfill", ONE_DAY)
    olga.ok("POST", start_path("s.pinned", 1), MANUAL)
