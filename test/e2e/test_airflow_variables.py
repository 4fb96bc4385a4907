"""The server's part of Airflow's Variables and encrypted XComs. It needs no Airflow."""

import hashlib
import json
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import pytest
from login_harness import LoginNode, bearer
from role_harness import User, definition, grant
from secret_harness import Run, files_with, push_job, set_secret

ROUTES = "/secrets/airflow"


def variable(key, **query):
    return f"{ROUTES}/variable?{urllib.parse.urlencode({'key': key, **query})}"


class Step(User):
    """A running step with these prefixes of secrets."""

    def __init__(self, node, workflow, owner, *prefixes):
        push_job(
            node,
            workflow,
            owner,
            type="worker",
            sub_type="hold",
            secrets={
                f"S{n}": {"secret": f"{one}/*", "as": "file"} for n, one in enumerate(prefixes)
            },
        )
        Run(node, workflow)
        self.secrets = node.ok(
            "POST", "/workers/hold/poll", {"worker": workflow, "wait_ms": 60000, "lease_ms": 600000}
        )["jobs"][0]["secrets"]
        self.node, self.headers = node, bearer(self.secrets["TUTTI_TOKEN"])


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("node"), "--shards", 1)
    started.ok("POST", "/projects", {"name": "sales"})
    started.tutti("env", "set", "sales@pr-1")
    for name in ("airflow/variables/old", "airflow/connections/old", "sales.airflow/variables/old"):
        set_secret(started, name, "stored before")
    yield started
    started.stop()


def test_only_users_who_could_print_a_secret_in_a_step_can_read_it(node):
    cases = {
        ("run secret:airflow/*", "edit workflow:mine"): 200,
        ("admin secret:airflow/*", "run cluster"): 403,
        ("view secret:airflow/*", "edit cluster"): 403,
        ("run secret:airflow/*", "edit project:sales@pr-*"): 403,
    }
    for number, (rights, status) in enumerate(cases.items()):
        user = User(node, f"reader{number}", *rights)
        assert [
            user.call("GET", f"{ROUTES}/{kind}?key=old").status
            for kind in ("variable", "connection")
        ] == [status] * 2, rights
    User(node, "runner", "run project:sales").lacks(
        "run on secret:sales.airflow/variables/old", "GET", variable("old", project="sales")
    )
    assert User(node, "editor", "edit project:sales").get(variable("old", project="sales")) == {
        "value": "stored before"
    }
    assert User(node, "stranger").get(f"{ROUTES}/variables") == {"keys": []}
    audit = json.dumps(node.get("/audit?by=reader0"))
    assert "secret:airflow/connections/old" in audit
    assert "stored before" not in audit


def test_an_environment_has_its_own_variables_and_those_of_its_patterns(node):
    node.tutti(
        "--env",
        "sales@pr-*",
        "secret",
        "set",
        "sales.airflow/variables/shared",
        "--file",
        node.file("of all", "secret"),
    )
    branch = User(node, "branch", "edit project:sales@pr-*")
    branch.headers["Tutti-Environment"] = "pr-1"
    assert [branch.get(variable(key, project="sales")) for key in ("old", "shared")] == [
        {},
        {"value": "of all"},
    ]
    branch.ok("PUT", variable("old", project="sales"), {"value": "changed"})
    assert branch.get(f"{ROUTES}/variables?project=sales") == {"keys": ["old", "shared"]}
    assert branch.call("DELETE", variable("shared", project="sales")).status == 400
    assert node.get(variable("old", project="sales")) == {"value": "stored before"}


def test_a_step_needs_the_reference_and_its_owner_the_role(node):
    grant(node, "bob", "run secret:airflow/*")
    task, other = (
        Step(node, "dag", "bob", "airflow/variables"),
        Step(node, "other", "bob", "airflow/connections"),
    )
    assert task.get(variable("old")) == {"value": "stored before"}
    task.lacks("edit on secret:airflow/variables/new", "PUT", variable("new"), {"value": "1"})
    grant(node, "bob", "edit workflow:airflow-state")
    with ThreadPoolExecutor(4) as pool:
        list(
            pool.map(
                lambda n: task.ok("PUT", variable("new"), {"value": f"written by task {n}"}),
                range(8),
            )
        )
    assert task.get(variable("new"))["value"].startswith("written by task")
    assert files_with(node, "written by task") == []
    for method in ("GET", "DELETE"):
        other.lacks("run on secret:airflow/variables/*", method, variable("new"))
    Step(node, "sales.dag", "project:sales", "sales.airflow/variables").ok(
        "PUT", variable("new", project="sales"), {"value": ""}
    )


def test_the_overrides_of_release_0_4_apply_until_the_next_write(node):
    node.ok("POST", "/workflows", definition("past.airflow-state"))
    for key, secret, replaced, value in (
        ("changed", "airflow-value:1", "airflow-value:1", "2"),
        ("added", "", "", "3"),
        ("deleted", "gone", "gone", None),
        ("a/b", "newer", "older", "4"),
    ):
        if secret:
            set_secret(node, f"past.airflow/variables/{key}", secret)
        change = {"value": value, "replaces": hashlib.sha256(replaced.encode()).hexdigest()[:16]}
        node.ok(
            "PUT",
            f"/workflows/past.airflow-state/state?key=variables/{key}",
            {"value": json.dumps(change)},
        )

    def values():
        return {
            key: node.get(variable(key, project="past"))["value"]
            for key in node.get(f"{ROUTES}/variables?project=past")["keys"]
        }

    assert values() == {"changed": "2", "added": "3", "a/b": "newer"}
    for key in ("changed", "a/b", ".é -/41"):
        node.ok("PUT", variable(key, project="past"), {"value": "1"})
    assert [node.ok("DELETE", variable("added", project="past"))["deleted"] for _ in range(2)] == [
        True,
        False,
    ]
    assert values() == {"changed": "1", "a/b": "1", ".é -/41": "1"}


def test_large_variables_are_bounded_and_do_not_displace_older_ones_from_the_file(node):
    node.ok("PUT", variable("small", project="big"), {"value": "1"})
    sizes = [(1 << 20) + 1, *[1 << 20] * 8]
    statuses = [
        node.call("PUT", variable(n, project="big"), {"value": "x" * size}).status
        for n, size in enumerate(sizes)
    ]
    assert statuses == [413, *[200] * 7, 413]
    grant(node, "bob", "run secret:big.*")
    task = Step(node, "large", "bob", "big.airflow/variables")
    assert json.loads(task.secrets["S0"]) == {"small": "airflow-value:1"}
    Step(node, "large-again", "bob", "big.airflow/variables")
    [logged] = [line for line in node.log.read_text().splitlines() if "variables-omitted" in line]
    assert "1, 2, 3, 4, 5, 6, 7" in logged
    assert len(task.get(variable(1, project="big"))["value"]) == 1 << 20


def test_the_xcom_key_requires_the_owner_and_the_secrets_of_its_scope(node):
    grant(node, "everyone", "run secret:keys/*")
    path = f"{ROUTES}/xcom-key"
    key = Step(node, "producer", "bob", "keys/a").ok("POST", path, {"scope": ""})
    request = {"scope": key["scope"]}
    for denied in (Step(node, "fewer", "bob", "keys/b"), Step(node, "foreign", "eve", "keys/a")):
        assert denied.call("POST", path, request).status == 403
        assert denied.ok("POST", path, {"scope": ""})["key"] != key["key"]
    assert User(node, "bob").call("POST", path, request).status == 403
    file, new = node.data / "secret.key", node.tutti("secret", "keygen").stdout
    file.write_text(new + file.read_text())
    while node.ok("POST", "/secrets/actions/reseal")["left"]:
        pass
    file.write_text(new)
    assert Step(node, "consumer", "bob", "keys/a", "keys/b").ok("POST", path, request) == key
