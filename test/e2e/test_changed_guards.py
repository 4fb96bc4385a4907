"""Restarts and stored backfills follow the guards that a workflow has now, not those of an earlier run."""

import pytest
from harness import eventually
from login_harness import LoginNode
from role_harness import User, texts
from test_restricted_params import DENIED, ONE_DAY, call, failure, push, restart, shell
from yaml_format import maestro_format

OPEN_NOTE = {"note": "none", "access_control": {"open_params": ["note"]}}
TWO_COMMANDS = "a; pwd"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("node"), "--shards", 2, "--sandbox", "off")
    yield started
    started.stop()


@pytest.fixture(scope="module")
def olga(node):
    return User(node, "olga", "edit namespace:s.")


@pytest.fixture(scope="module")
def bob(node):
    return User(node, "bob", "run namespace:s.")


def set_allowed(user, name, *params):
    user.ok(
        "POST",
        f"/workflows/{name}/properties",
        {"access_control": {"allowed_params": list(params)} if params else {}},
    )


@pytest.mark.parametrize("read", ["note", "derived"])
@maestro_format()
def test_a_restart_restricts_a_value_that_is_no_longer_open(olga, bob, read):
    name = f"s.closed-{read}"
    push(olga, name, shell('echo "$$note"'), derived="${note}", **OPEN_NOTE)
    instance = bob.start(name, note=TWO_COMMANDS)
    assert bob.wait(instance) == "SUCCEEDED"
    push(olga, name, shell(f"echo ${read}"), derived="${note}", note="none", access_control={})
    assert restart(bob, instance, version="active").status == 200
    assert DENIED in failure(bob, instance, run=2)


@maestro_format()
def test_a_restart_follows_params_that_are_added_to_the_list_or_removed(olga, bob):
    # The start cannot see this use, so the step decides.
    push(
        olga,
        "s.listed",
        {"job": shell("true", "first")["job"] | {"x": "$derived"}},
        shell("${x@first}"),
        tool="true",
        derived="${tool}",
        other="a",
        dag="sequential",
    )
    instance = bob.start("s.listed", tool="pwd")
    assert DENIED in failure(bob, instance)
    for run, allowed in ((2, ["tool"]), (3, ["tool", "other"])):
        set_allowed(olga, "s.listed", *allowed)
        assert restart(bob, instance).status == 200
        assert bob.wait(instance, run) == "SUCCEEDED"
    set_allowed(olga, "s.listed")
    assert restart(bob, instance, run_params=texts(tool="id")).status == 200
    assert DENIED in failure(bob, instance, run=4)


@maestro_format()
def test_a_resumed_backfill_restricts_a_value_that_is_no_longer_open(node, olga, bob):
    push(olga, "s.filled", shell('echo "$$note"'), **OPEN_NOTE)
    node.tutti("workflow", "pause", "s.filled")
    bob.ok(
        "POST",
        "/workflows/s.filled/actions/backfill",
        ONE_DAY | {"run_params": texts(note=TWO_COMMANDS)},
    )
    backfill = "/workflows/s.filled/backfills/1"
    bob.ok("POST", f"{backfill}/actions/stop")
    push(olga, "s.filled", shell("echo $note"), note="none", access_control={})
    node.tutti("workflow", "resume", "s.filled")
    bob.ok("POST", f"{backfill}/actions/resume")
    assert DENIED in failure(bob, "/workflows/s.filled/instances/2")

    def details():
        found = [x["detail"] for x in node.get("/audit")["elements"] if "/backfill" in x["path"]]
        return len(found) == 3 and found

    assert eventually(details) == ["backfill=1", "backfill=1", 'backfill=1 params=["note"]']


@pytest.mark.parametrize("in_loop", [False, True])
@pytest.mark.parametrize(
    ("guard", "error"),
    [({"validator": "param == 'pandas'"}, "violates"), ({"mode": "IMMUTABLE"}, "IMMUTABLE")],
)
def test_a_restarted_parent_does_not_pass_a_new_value_to_a_replaced_child(
    olga, bob, guard, error, in_loop
):
    child = f"s.child-{error}-{in_loop}"
    push(olga, child, shell("echo $package"), package="pandas")
    step = (
        {"foreach": {"id": "each", "loop_params": {"i": [1]}, "jobs": [call(child)]}}
        if in_loop
        else call(child)
    )
    push(olga, f"{child}-parent", step, package="pandas")
    instance = bob.start(f"{child}-parent", package="numpy")
    assert bob.wait(instance) == "SUCCEEDED"
    assert restart(bob, instance, run_params=texts(package="scipy")).status == 200
    assert bob.wait(instance, 2) == "SUCCEEDED"
    push(
        olga,
        child,
        shell("echo $package"),
        params={"package": texts(package="pandas")["package"] | guard},
    )
    assert restart(bob, instance).status == 200
    assert bob.wait(instance, 3) == "SUCCEEDED"
    # The second restart keeps the value of the first.
    for run, members in ((4, {"run_params": texts(package="other")}), (5, {})):
        assert restart(bob, instance, **members).status == 200
        assert bob.wait(instance, run) == "FAILED"
        assert error in str(bob.get(f"{instance}/runs/{run}/why"))
