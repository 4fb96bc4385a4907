"""The table registry, as the admin shell and the protocol page show it."""

import re

from admin_shell import rows
from harness import ROOT


def documented_tables() -> list[tuple[str, ...]]:
    page = (ROOT / "docs/develop/protocol.md").read_text()
    section = page.split("\n## Shard tables\n")[1].split("\n#")[0]
    cells = [[cell.strip().replace("`", "") for cell in line.split("|")[1:-1]] for line in re.findall(r"^\| `.*", section, re.M)]
    return [(id_, name, key, owner, purge) for id_, name, key, _, owner, purge in cells]


def test_the_protocol_page_lists_the_registry(node):
    registered = rows(node, "sql select id, name, key, owner, purge from shard_tables")
    assert sorted(documented_tables()) == sorted((id_, name, key or "", owner, purge) for id_, name, key, owner, purge in registered)


def test_the_shell_estimates_the_size_of_each_table(start_node):
    first = start_node("--shards", 2)
    first.run("""workflow: {id: wide, owner: ana, jobs: [foreach: {id: each, ranges: {i: {from: 0, to: 2000}},
                 concurrency: 200, jobs: [job: {id: a, type: noop}]}]}""")
    first.stop()
    sizes = dict(rows(start_node("--shards", 2, folder=first.folder), "sql select name, bytes from shard_tables"))
    assert sizes["attempts"] > 10 * sizes["signal_events"] >= 0
