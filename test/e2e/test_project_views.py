"""What a client needs to work within one project or environment."""

import gzip
import json
import urllib.request

import pytest
from login_harness import LoginNode
from manifest_harness import Project, flow
from role_harness import User
from secret_harness import set_secret

FILES = {
    "a.yaml": flow("a", job="job: {id: a, type: PROJECT.say, announce: {PROJECT.ready: {n: 1}}}"),
    "b.yaml": flow(
        "b", "start_on: {for_PROJECT: {n: $n}}", "subworkflow: {id: a, workflow_id: PROJECT.a}"
    ),
    "db.yaml": "connection: {name: PROJECT/db, url: 'sqlite:///one.db'} # private",
    "say.yaml": "status: stable\nsupport: us\ndefinition: {job_type: PROJECT.say, step_type: NoOp}",
    "source.yaml": "source: {signal: PROJECT.tickets, type: tickets}",
}
STAGING = {"Tutti-Environment": "shop@staging"}
PLAIN = STAGING | {"Tutti-Names": "plain"}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("node"), "--shards", 2)
    try:
        for name in ("shop", "shop2"):
            Project(started, name).deploy(FILES)
            Project(started, name).deploy(FILES, environment="staging")
        yield started
    finally:
        started.stop()


def listed(node, path, field, headers=None):
    response = node.call("GET", path, None, headers or {})
    response.require_success()
    return [element[field] for element in response.json["elements"]]


def test_an_author_deletes_a_workflow_until_a_deployment_manages_it(node):
    node.ok("POST", "/projects", {"name": "lab"})
    author, other = (User(node, name, "edit project:lab") for name in ("bo", "cy"))
    for name in ("mine", "deployed", "left"):
        author.push(f"lab.{name}")
    other.push("lab.mine", description="edited")
    Project(node, "lab", author.headers).deploy({"a.yaml": flow("deployed")})
    other.lacks("admin on workflow:lab.mine", "DELETE", "/workflows/lab.mine")
    author.lacks("admin on workflow:lab.deployed", "DELETE", "/workflows/lab.deployed")
    author.ok("DELETE", "/workflows/lab.mine")
    User(node, "bo", "run project:lab").lacks(
        "admin on workflow:lab.left", "DELETE", "/workflows/lab.left"
    )


def test_lists_are_filtered_by_project(node):
    User(
        node,
        "di",
        "view project:shop",
        "edit project:shop@pr-*",
        "view project:shop2",
        "view namespace:shop.",
    )
    assert listed(node, "/grants?project=shop&subject=di", "scope") == [
        "project:shop",
        "project:shop@pr-*",
    ]
    assert listed(node, "/workflow-groups?project=shop", "prefix") == ["shop."]
    assert listed(node, "/sources?project=shop", "signal") == ["shop.tickets"]
    for search in ("", "&q=shop"):
        assert listed(node, f"/catalog?kind=signal&project=shop{search}", "name") == [
            "for_shop",
            "shop.ready",
        ]
    assert node.call("GET", "/sources?project=shop.").status == 400


def test_an_environment_lists_its_templates_and_limits(node):
    for headers, expected in (({}, "shop.say"), (STAGING, "env--shop--staging.shop.say")):
        assert [
            each["job_type"]
            for each in listed(node, "/job-templates?usable=true", "definition", headers)
        ] == [expected, "shop2.say"]
        node.call(
            "POST", "/tag-permits", {"tag": "shop.api", "max_allowed": 1 + len(headers)}, headers
        ).require_success()
    assert listed(node, "/tag-permits?project=shop@staging", "max_allowed") == [2]


def test_names_are_plain_only_on_request(node):
    assert listed(node, "/workflows", "workflow_id", STAGING) == [
        "env--shop--staging.shop.a",
        "env--shop--staging.shop.b",
    ]
    assert listed(node, "/workflows", "workflow_id", PLAIN) == ["shop.a", "shop.b"]
    assert node.call("GET", "/workflows", None, {"Tutti-Names": "short"}).status == 400
    Project(node, "shop").run("a", "staging")
    headers = PLAIN | User(node, "ed", "view cluster").headers | {"Accept-Encoding": "gzip"}
    with urllib.request.urlopen(
        urllib.request.Request(f"{node.url}/api/v3/runs/timeline", headers=headers)
    ) as response:
        assert b'"shop.a"' in gzip.decompress(response.read())


def test_the_dependents_of_a_project_are_the_users_outside_it(node):
    assert listed(node, "/projects/shop/dependents", "name") == []
    set_secret(node, "shop/Key", "hunter2")
    jobs = [
        {"job": {"id": "a", "type": "shop.say", "wait_for": {"shop.ready": {"n": 1}}}},
        {"subworkflow": {"id": "b", "workflow_id": "shop.a"}},
        {
            "job": {
                "id": "c",
                "sql": {"connection": "shop/db", "query": "select 1"},
                "env": {"KEY": {"secret": "shop/Key"}},
            }
        },
    ]
    node.push("tutti: 2\nworkflow: " + json.dumps({"id": "report", "jobs": jobs}))
    pages = [node.get("/projects/shop/dependents?first=1")]
    while cursor := pages[-1]["page_info"]["end_cursor"]:
        pages.append(node.get(f"/projects/shop/dependents?first=1&cursor={cursor}"))
    found = [
        (each["name"], user["workflow_id"])
        for page in pages
        for each in page["elements"]
        for user in each["usages"]["elements"]
    ]
    assert found == [
        (name, "report") for name in ("shop.say", "shop.a", "shop.ready", "shop/db", "shop/Key")
    ]
    hidden = listed(
        node, "/projects/shop/dependents", "usages", User(node, "flo", "view project:shop").headers
    )
    assert [(each["elements"], each["restricted_count"]) for each in hidden] == [([], 1)] * 5


def test_a_past_deployment_shows_its_changes_but_not_the_file_of_a_connection(node):
    project = Project(node, "shop2")
    project.deploy(FILES | {"b.yaml": flow("b"), "db.yaml": FILES["db.yaml"].replace("one", "two")})
    objects = {each["path"]: each for each in node.get(f"{project.path}/2?changes=true")["objects"]}
    assert objects["b.yaml"]["file"] == {
        "before": FILES["b.yaml"].replace("PROJECT", "shop2"),
        "after": flow("b").replace("PROJECT", "shop2"),
    }
    assert "two.db" in str(objects["db.yaml"])
    assert "private" not in str(objects)
    assert not any(
        "file" in each
        for query in ("2", "1?changes=true")
        for each in node.get(f"{project.path}/{query}")["objects"]
    )
