"""The examples of the page about job templates, called from Python."""

import re
import sqlite3
from contextlib import closing

import pytest
from harness import ROOT, Node

PAGE = (ROOT / "docs/reference/templates.md").read_text()
PROGRAM = """
from typing import NamedTuple

import tutti


class Published(NamedTuple):
    rows: int


class Purged(NamedTuple):
    deleted: int


@tutti.workflow
def examples(keep_days: int = 7) -> str:
    publish = tutti.template("write_audit_publish", outputs=Published)
    published = publish(connection="dwh", source="orders", table="checked_orders")
    tutti.template("delete_old_rows")(connection="dwh", table="events", keep_days=keep_days)
    tutti.job("Copy", template="copy_table")(
        copy={"from": {"connection": "dwh"}}, table="orders", format="csv"
    )
    purged = tutti.template("purge", outputs=Purged)(table="events", ARGUMENTS)
    return f"published {published.rows} rows, deleted {purged.deleted}"
"""


@pytest.mark.usefixtures("python_sdk")
def test_the_examples_of_the_page_run(node: Node) -> None:
    path = node.folder / "dwh.db"
    node.ok("POST", "/connections", {"connection": {"name": "dwh", "url": f"sqlite:///{path}"}})
    [purge] = re.findall(r"^```yaml\n(tutti: 2\ntemplate:.*?)^```", PAGE, re.M | re.S)
    for file in [
        node.file(purge, "purge.yaml"),
        *ROOT.glob("examples/templates/*.yaml"),
        ROOT / "test/fixtures/maestro_templates/copy_table.yaml",
    ]:
        node.tutti("template", "push", file)
    (node.folder / "code").mkdir()
    program = node.folder / "code/examples.py"
    program.write_text(PROGRAM.replace("ARGUMENTS", ""))
    assert "[keep_days] gets the template's default" in node.tutti("push", program, code=4).stderr
    program.write_text(PROGRAM.replace("ARGUMENTS", 'tutti_defaults=["keep_days"]'))
    node.tutti("push", program)
    with closing(sqlite3.connect(path, isolation_level=None)) as database:
        database.executescript(
            "create table orders (id integer); insert into orders values (1), (2);"
            "create table events (day text); insert into events values ('2000-01-01'), ('2999-01-01')"
        )
        assert "published 2 rows, deleted 42" in node.tutti("run", "examples", "-o", "text").stdout
        assert database.execute("select * from checked_orders").fetchall() == [(1,), (2,)]
        assert database.execute("select * from events").fetchall() == [("2999-01-01",)]
    assert re.search(r"orders-\d+\.csv", node.tutti("run", "files", "examples", "latest").stdout)
