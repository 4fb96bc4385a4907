"""The table registry, as the admin shell and the protocol page show it."""

import json
import re

from admin_shell import ask, refusal, rows, shell
from harness import ROOT


def documented_tables() -> list[tuple[str, ...]]:
    page = (ROOT / "docs/develop/protocol.md").read_text()
    section = page.split("\n## Shard tables\n")[1].split("\n#")[0]
    cells = [
        [cell.strip().replace("`", "") for cell in line.split("|")[1:-1]]
        for line in re.findall(r"^\| `.*", section, re.M)
    ]
    return [(id_, name, key, owner, purge) for id_, name, key, _, owner, purge in cells]


def test_the_protocol_page_lists_the_registry(node):
    registered = rows(node, "sql select id, name, key, owner, purge from shard_tables")
    assert sorted(documented_tables()) == sorted(
        (id_, name, key or "", owner, purge) for id_, name, key, owner, purge in registered
    )


def test_the_shell_estimates_the_size_of_each_table(start_node):
    first = start_node("--shards", 2)
    first.run("""workflow: {id: wide, owner: ana, jobs: [foreach: {id: each, ranges: {i: {from: 0, to: 2000}},
                 concurrency: 200, jobs: [job: {id: a, type: noop}]}]}""")
    first.stop()
    sizes = dict(
        rows(
            start_node("--shards", 2, folder=first.folder),
            "sql select name, bytes from shard_tables",
        )
    )
    assert sizes["attempts"] > 10 * sizes["signal_events"] >= 0


def test_sql_reads_each_table_of_the_registry_and_shows_no_credential(node):
    node.ok("PUT", "/secrets?name=db", {"value": "hunter2-hunter2"})
    node.push("connection: {name: db, url: 'postgresql://127.0.0.1/shop?application_name=hunter2'}")
    node.ok(
        "POST",
        "/workflows",
        {
            "properties": {"owner": "ana", "alerting": {"pagerduties": ["hunter2"]}},
            "workflow": {"id": "paged", "steps": [{"step": {"id": "a", "type": "NoOp"}}]},
        },
    )
    node.tutti("run", "paged")
    (node.folder / "shop").mkdir()
    node.file("project: {name: shop}", "shop/tutti.yaml")
    node.file(
        "tutti: 2\nworkflow: {id: shop.a, schedule: '0 0 1 1 *', jobs: [job: {id: a, type: noop}]}",
        "shop/a.yaml",
    )
    node.tutti("push", "shop")
    node.tutti("backfill", "shop.a", "--from", "2020-01-01", "--to", "2021-01-01", "--wait")
    node.tutti("limit", "set", "gpu", "3")

    catalog = node.get("/shell/help")["value"]
    names = [
        name
        for (listed,) in rows(node, "select sql_tables from shard_tables")
        for name in listed.split(" ")
    ]
    assert names == [name for name in catalog["stored_tables"] if name not in catalog["tables"]]
    shown = shell(node, script="\n".join(f"select * from {name}" for name in names)).stdout
    tables = dict(zip(names, map(json.loads, shown.splitlines()), strict=True))
    assert [name for name, found in tables.items() if "hunter2" in str(found)] == []
    assert {row["value"] for row in tables["records"] + tables["secrets"]} == {"***"}
    assert [row["state"] for row in tables["backfill_times"]] == ["succeeded"] * 2
    assert [row["name"] for row in tables["projects"]] == ["shop"]
    assert [(row["tag"], row["max_allowed"]) for row in tables["tag_limits"]] == [("gpu", 3)]
    assert [entry["number"] for entry in ask(node, "actor deployments:shop")["state"]] == [1]
    assert ask(node, "actor bulk")["state"] == []
    assert shell(node, "-e", "help sql inbox").stdout.split() == [
        "from_shard",
        "sequence",
        "shard",
        "value_bytes",
    ]
    columns = "workflow, instance, run, step, attempt"
    assert rows(
        node, f"select {columns}, state ->> 'status', state ->> 'end_time' from attempt_states"
    ) == rows(node, f"select {columns}, status, end_time from attempts")


def test_a_stored_table_is_read_by_key_as_by_a_scan_and_a_large_value_fails_only_its_use(node):
    for name, value in (("a", "1"), ("a", "2"), ("ab", "é 50%")):
        node.tutti("signal", "send", name, "-p", f"x={value}")
    for condition, count in (
        ("signal = 'a'", 2),
        ("signal = 'a' or signal = 'a' and param = 'x' or signal = 'ab'", 3),
        ("signal = 'ab' and param = 'x' and value = '#é 50%' and number = '1'", 1),
    ):
        for where in (condition, f"({condition}) + 0"):
            assert rows(node, f"select count(*) from signal_values where {where}") == [(count,)]
    node.run(
        f"workflow: {{id: large, owner: ana, jobs: [job: {{id: a, type: shell, script: ': {'x' * 40000}'}}]}}"
    )
    query = "select value{} from definition_copies where workflow = 'large'"
    assert re.fullmatch(r"\(\d+ bytes\)", rows(node, query.format(""))[0][0])
    assert "malformed JSON" in refusal(node, query.format(" ->> 'id'"))
