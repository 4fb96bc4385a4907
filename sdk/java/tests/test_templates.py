"""Job templates of both forms, called from Java."""

import re
import sqlite3
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from harness import ROOT, Node
from java_harness import SHORT_LIVED_JVM, run

PAGE = (ROOT / "docs/reference/templates.md").read_text()


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    """A node with the templates of the page, some in Maestro's form, and their connection."""
    node = Node(tmp_path_factory.mktemp("templates"), "--python", ROOT / "build/data/bin/python")
    try:
        url = f"sqlite:///{node.folder}/dwh.db"
        node.ok("POST", "/connections", {"connection": {"name": "dwh", "url": url}})
        [purge] = re.findall(r"^```yaml\n(tutti: 2\ntemplate:.*?)^```", PAGE, re.M | re.S)
        for file in [
            node.file(purge, "purge.yaml"),
            *ROOT.glob("examples/templates/*.yaml"),
            *ROOT.glob("test/fixtures/maestro_templates/*.yaml"),
        ]:
            node.tutti("template", "push", file)
        yield node
    finally:
        node.stop()


def run_program(jar: Path, node: Node, argument: str) -> str:
    program = ROOT / "sdk/java/tests/Templates.java"
    command = ["java", *SHORT_LIVED_JVM, "-cp", jar, program, argument]
    return run(*command, cwd=node.folder, TUTTI_SERVER=node.url)


def test_the_examples_of_the_page_run(jar: Path, server: Node) -> None:
    with closing(sqlite3.connect(server.folder / "dwh.db", isolation_level=None)) as database:
        database.executescript(
            "create table orders (id integer); insert into orders values (1), (2);"
            "create table events (day text); insert into events values ('2000-01-01'), ('2999-01-01')"
        )
        assert run_program(jar, server, "examples") == "published 2 rows\n[42, 42] orders-.csv\n"
        assert database.execute("select * from checked_orders").fetchall() == [(1,), (2,)]
        assert database.execute("select * from events").fetchall() == [("2999-01-01",)]


def test_the_json_of_a_call_runs(jar: Path, server: Node) -> None:
    file = server.file(run_program(jar, server, "json"), "purging.json")
    server.tutti("validate", file)
    server.tutti("run", file)


def retry_policies(owner: dict[str, Any]) -> dict[str, dict[str, Any]]:
    """The policy of each stored step, with the error limit that applies if it sets none."""
    policies = {}
    for entry in owner["steps"]:
        [step] = entry.values()
        if "steps" in step:
            policies |= retry_policies(step)
        else:
            policy = step.get("retry_policy", {})
            policies[step["id"]] = {
                "error_retry_limit": policy.get("total_retry_limit", 2)
            } | policy
    return policies


def test_a_template_changes_no_retry_policy(jar: Path, server: Node) -> None:
    for form in ("explicit", "default"):
        run_program(jar, server, form)
    for variant in range(4):
        expected, actual = (
            retry_policies(server.get(f"/workflows/{form}{variant}/versions/latest")["workflow"])
            for form in ("explicit", "default")
        )
        assert expected["call"]["error_retry_limit"] == 0
        assert {name: actual[name] for name in expected} == expected
