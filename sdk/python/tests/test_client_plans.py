"""Dry runs and preconditions from both clients."""

import asyncio

import control_flow
import pytest
from harness import PATIENCE
from old_server import OldServer

import tutti
from tutti import errors
from tutti.testing import Node

WAIT = {
    "step": {
        "id": "wait",
        "type": "Sleep",
        "params": {"sleep_seconds": {"type": "LONG", "value": 3600}},
    }
}
SLEEPER = {
    "workflow": {
        "id": "planned-sleep",
        "params": {"target": {"type": "STRING", "value": "prod"}},
        "steps": [WAIT],
    }
}


def test_actions_apply_their_plans_once(node):
    creation = node.plan_push_definition(SLEEPER)
    assert (
        node.push_definition(SLEEPER, plan_id=creation["plan_id"])
        == creation["workflow_version_id"]
        == 1
    )
    with pytest.raises(errors.StateChanged):
        node.push_definition(SLEEPER, expected_version=0)
    run = node.start("planned-sleep")
    while run.steps()["wait"] != "RUNNING":
        with pytest.raises(errors.WaitTimeout):
            run.wait(0.05)
    assert run.plan_kill()["action"] == "KILL"
    run.stop(plan_id=run.plan_stop()["plan_id"])
    assert run.wait(PATIENCE) == "STOPPED"
    plan = run.plan_restart(params={"target": "staging"})
    assert {param["name"]: param.get("value") for param in plan["run"]["params"]}[
        "target"
    ] == "staging"

    async def restart_as_bob():
        async with tutti.AsyncClient(node.url, user="bob") as client:
            same = await client.get_run("planned-sleep")
            own = await same.plan_restart(params={"target": "staging"})
            await (await same.restart(params={"target": "staging"}, plan_id=own["plan_id"])).kill()

    asyncio.run(restart_as_bob())
    for options in ({"plan_id": plan["plan_id"]}, {"expected_run_id": run.run_id}):
        with pytest.raises(errors.StateChanged) as conflict:
            run.restart(params={"target": "staging"}, **options)
        assert conflict.value.changed_by == "bob"


def test_steps_of_a_run_in_progress_are_restarted_and_skipped(node):
    first = {"step": WAIT["step"] | {"transition": {"successors": {"later": "true"}}}}
    later = {"step": WAIT["step"] | {"id": "later"}}
    node.push_definition({"workflow": {"id": "live", "steps": [first, later]}})
    run = node.start("live")
    while run.steps()["wait"] != "RUNNING":
        with pytest.raises(errors.WaitTimeout):
            run.wait(0.05)
    run.skip_step("later")
    fixed = {"step": first["step"] | {"params": {"sleep_seconds": {"type": "LONG", "value": 0}}}}
    version = node.push_definition({"workflow": {"id": "live", "steps": [fixed, later]}})
    assert run.restart_step("wait", version=version).run_id == 1
    assert run.wait(PATIENCE) == "SUCCEEDED"
    assert run.steps() == {"wait": "SUCCEEDED", "later": "SKIPPED"}


def test_a_workflow_and_its_subworkflows_are_pushed_together_or_not_at_all():
    with Node() as node:
        plans = node.plan_push(control_flow.parent)
        assert [(plan["workflow_id"], plan["workflow_version_id"]) for plan in plans] == [
            ("child", 1),
            ("parent", 1),
        ]
        with pytest.raises(errors.StateChanged):
            node.push(control_flow.parent, expected_version=3)
        with pytest.raises(ValueError, match="child, parent"):
            node.push(control_flow.parent, plans=plans[1:])
        assert node.get("/workflows?first=10")["elements"] == []
        assert node.push(control_flow.parent, plans=plans) == 1
        assert [plan["unchanged"] for plan in node.plan_push(control_flow.parent)] == [True, True]


@pytest.mark.parametrize("lists_capabilities", [False, True])
def test_an_old_server_gets_no_dry_run_and_no_precondition(lists_capabilities):
    with OldServer(lists_capabilities) as server, tutti.Client(server.url) as client:
        run = client.get_run("any")
        for call in (
            run.plan_restart,
            run.plan_stop,
            lambda: run.kill(plan_id="x"),
            lambda: run.restart(expected_run_id=1),
            lambda: client.plan_bulk_action("stop", [run]),
            lambda: client.plan_push_definition(SLEEPER),
            lambda: client.push_definition(SLEEPER, expected_version=0),
            lambda: client.request(
                "PUT", "/workflows/any/instances/1/steps/a/actions/skip?dry_run=true"
            ),
        ):
            with pytest.raises(errors.ServerTooOld):
                call()
        assert server.changes == []
