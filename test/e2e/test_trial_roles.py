"""Who can run trials and inactive versions, and what other users see of a trial."""

import json
import sqlite3

import pytest
from harness import eventually
from login_harness import LoginNode
from role_harness import MANUAL, NOOP, User, definition, grant
from secret_harness import set_secret


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("node"), "--shards", 2, "--sandbox", "off")
    yield started
    started.stop()


@pytest.fixture(scope="module")
def ana(node):
    return User(
        node,
        "ana",
        "edit namespace:sales.",
        "run secret:bank",
        "run connection:*",
        "run signal:dwh.*",
    )


def subworkflow(child, version="default"):
    params = {
        "subworkflow_id": {"type": "STRING", "value": child},
        "subworkflow_version": {"type": "STRING", "value": version},
    }
    return {"subworkflow": {"id": "call", "params": params}}


def push_trial(user, name, *steps):
    return user.ok("POST", "/trials", definition(name, *steps))["workflow_definition"]["metadata"][
        "workflow_id"
    ]


def run_yaml_trial(node, user, name, job, code=0):
    file = node.file(f"workflow: {{id: {name}, jobs: [job: {{id: a, {job}}}]}}")
    return node.tutti(
        "run",
        file,
        "--trial",
        *(["--detach"] if "approval" in job else []),
        token=user.token,
        code=code,
    )


def test_an_inactive_version_has_the_checks_of_a_push(node, ana):
    set_secret(node, "bank", "0123456789")
    pay = {
        "step": {
            "id": "pay",
            "type": "Shell",
            "secrets": {"KEY": {"secret": "bank"}},
            "params": {"script": {"type": "STRING", "value": "true"}},
        }
    }
    ana.push("sales.pay", pay)
    ana.push("sales.pay")
    nora = User(node, "nora", "edit workflow:sales.pay", "edit namespace:nora.")
    version = "/workflows/sales.pay/versions/1/actions"
    instance = nora.start("sales.pay")
    assert nora.wait(instance) == "SUCCEEDED"
    nora.lacks("run on secret:bank", "POST", f"{version}/start", MANUAL)
    nora.lacks("run on secret:bank", "PUT", f"{version}/activate")
    assert (
        "run on secret:bank"
        in node.tutti(
            "restart", "sales.pay", 1, "--from-beginning", "--version", 1, token=nora.token, code=4
        ).stderr
    )
    nora.push("nora.parent", subworkflow("sales.pay", "1"))
    parent = nora.start("nora.parent")
    eventually(
        lambda: "not the active one" in nora.call("GET", f"{parent}/steps/call").body.decode()
    )
    assert ana.call("GET", "/workflows/sales.pay/instances/2").status == 404
    grant(node, "nora", "run secret:bank")
    nora.ok("POST", f"{version}/start", MANUAL)
    nora.ok("PUT", f"{version}/activate")


def test_only_its_owner_reads_a_preview(node, ana, tmp_path):
    database = sqlite3.connect(tmp_path / "hr.db")
    database.executescript("create table salaries(pay int); insert into salaries values (1234567)")
    database.close()
    node.ok(
        "POST", "/connections", {"connection": {"name": "hr", "url": f"sqlite:///{tmp_path}/hr.db"}}
    )
    source = {"from": {"connection": "hr", "table": "salaries"}}
    preview = "/workflows/sales.new-preview.trial-ana/instances/1"
    ana.ok("POST", "/workflows/sales.new/actions/preview", source)
    for user in (User(node, "fin", "view cluster"), User(node, "lea", "admin namespace:sales.")):
        for path in ("/test-result", "/steps/preview"):
            user.lacks("admin on cluster", "GET", preview + path)
    ana.get(f"{preview}/test-result")
    ana.ok("PUT", f"{preview}/actions/stop")
    push_trial(ana, "sales.old-preview")
    assert ana.call("POST", "/workflows/sales.old/actions/preview", source).status == 409


def test_edit_on_a_workflow_permits_only_isolated_trials_of_it(node, ana):
    ana.push("sales.one")
    eve = User(node, "eve", "edit workflow:sales.one")
    trial = "sales.one.trial-eve"
    right = f"edit on workflow:{trial}"
    for _ in range(2):  # before and after the trial exists
        eve.lacks(right, "POST", "/workflows", definition(trial))
        eve.lacks(right, "POST", "/workflows", definition(trial, trial=True))
        eve.lacks(
            right,
            "POST",
            "/grants",
            {"subject": "eve", "role": "edit", "scope": f"workflow:{trial}"},
        )
        assert push_trial(eve, "sales.one") == trial
    eve.lacks(right, "POST", f"/workflows/{trial}/properties", {"time_trigger_disabled": False})
    assert eve.call("POST", "/trials", definition(trial)).status == 403


def test_a_trial_cannot_be_run_after_a_revocation(node, ana):
    ana.push("sales.gone")
    ana.push("sales.child")
    max_ = User(node, "max", "edit workflow:sales.gone", "run workflow:sales.child")
    trial = push_trial(max_, "sales.gone", subworkflow("sales.child"))
    instance = max_.start(trial)
    assert max_.wait(instance) == "SUCCEEDED"
    grant(node, "max", "run workflow:sales.gone")
    max_.lacks(
        "edit on workflow:sales.gone",
        "POST",
        f"/workflows/{trial}/versions/active/actions/start",
        MANUAL,
    )
    max_.lacks("edit on workflow:sales.gone", "POST", f"{instance}/actions/restart", {})
    assert max_.get(instance)["status"] == "SUCCEEDED"
    assert max_.wait(max_.start("sales.child.trial-max")) == "SUCCEEDED"


def test_a_user_whose_trial_id_is_taken_gets_another(node, ana):
    ana.push("sales.inner")
    ana.push("sales.shared")
    assert ana.wait(ana.start("sales.shared")) == "SUCCEEDED"
    trials = []
    for name in ("jo.li@x.com", "jo-li@x.com"):
        user = User(node, name, "edit workflow:sales.shared", "run workflow:sales.inner")
        trial = push_trial(user, "sales.shared", NOOP, subworkflow("sales.inner"))
        assert user.wait(user.start(trial)) == "SUCCEEDED"
        child = user.get(f"/workflows/{trial.replace('shared', 'inner')}/versions/latest")
        assert child["properties_snapshot"]["owner"] == name
        assert push_trial(user, "sales.shared") == trial
        user.ok(
            "POST",
            f"/workflows/{trial}/versions/latest/actions/start-step?step_id=load&instance_id=1",
            MANUAL,
        )
        trials.append(trial)
    assert trials[0] == "sales.shared.trial-jo_li_x_com"
    assert trials[1].startswith(trials[0] + "_")
    User(node, "carl", "edit namespace:sales.").push("sales.shared.trial-ana")
    assert push_trial(ana, "sales.shared").startswith("sales.shared.trial-ana_")


def test_failures_and_approvals_of_a_trial_are_listed_only_by_its_id(node, ana):
    def listed(*words):
        return [
            entry["workflow_id"]
            for entry in json.loads(node.tutti(*words, token=ana.token).stdout)["elements"]
        ]

    def failed_runs():
        lines = node.call("GET", "/metrics", base="").body.decode().splitlines()
        return [line for line in lines if line.startswith('tutti_runs_ended_total{status="failed"')]

    before = failed_runs()
    run_yaml_trial(
        node, ana, "sales.fails", "type: shell, script: 'false', retry: {errors: 0}", code=1
    )
    run_yaml_trial(node, ana, "sales.asks", "approval: {prompt: Go}")
    for *command, trial in (
        ("runs", "--failed", "sales.fails.trial-ana"),
        ("step", "approvals", "sales.asks.trial-ana"),
    ):
        eventually(lambda command=command, trial=trial: listed(*command, trial) == [trial])
        assert trial not in listed(*command)
    assert "sales.fails.trial-ana" in listed("runs")
    assert before and failed_runs() == before


def test_a_trial_needs_no_role_on_the_signals_that_it_withholds(node):
    ida = User(node, "ida", "edit namespace:sales.")
    run_yaml_trial(node, ida, "sales.sends", "type: noop, announce: {dwh.ready: {n: 1}}")
    (step,) = ida.get("/workflows/sales.sends.trial-ida/versions/latest")["workflow"]["steps"]
    ida.push("sales.sends", step, trial=True)
    ida.lacks("run on signal:dwh.ready", "POST", "/workflows", definition("sales.sends", step))
