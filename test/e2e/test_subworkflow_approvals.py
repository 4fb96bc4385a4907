"""An approval in a subworkflow covers the steps after it. The rules are in test/scenario/actions/subworkflow_approval_test.cpp."""

import json

from harness import eventually


def push(node, name, *jobs):
    workflow = {"id": name, "params": {"amount": 100}, "dag": "sequential", "jobs": jobs}
    node.push("workflow: " + json.dumps(workflow))


def approve(node, amount):
    (request,) = eventually(lambda: node.get("/approvals?workflow=review")["elements"])
    assert request["prompt"] == f"Pay {amount}?"
    node.tutti("step", "approve", "review", request["workflow_instance_id"], "ok")


def wait_for(node, status):
    """The workflow learns of the end of a run a moment after its client."""
    eventually(
        lambda: (
            node.get("/workflows/payment/instances/1/runs/latest/status")["status"] == status
            and not node.get("/workflows/payment/overview")["nonterminal_instances"]["IN_PROGRESS"]
        )
    )


def test_each_payment_has_its_own_answer(node, tmp_path):
    ledger, broken = tmp_path / "paid", tmp_path / "broken"
    broken.touch()
    script = f"test ! -e {broken} && echo $amount >> {ledger}"
    push(node, "review", {"job": {"id": "ok", "approval": {"prompt": "Pay ${amount}?"}}})
    push(
        node,
        "payment",
        {"subworkflow": {"id": "gate", "workflow_id": "review"}},
        {"job": {"id": "pay", "type": "shell", "retry": {"errors": 0}, "script": script}},
    )
    node.tutti("run", "payment", "-d")
    approve(node, 100)
    wait_for(node, "FAILED")
    for options in ([], ["--dry-run"]):
        refused = node.tutti("restart", "payment", 1, "-p", "amount=999", *options, code=4)
        assert "approv" in refused.stderr
    broken.unlink()
    node.tutti("restart", "payment", 1, "pay")
    wait_for(node, "SUCCEEDED")
    node.tutti("restart", "payment", 1, "--from-beginning", "-p", "amount=7")
    approve(node, 7)
    wait_for(node, "SUCCEEDED")
    assert ledger.read_text().split() == ["100", "7"]
