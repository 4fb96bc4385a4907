"""A signal with 20,000 consumers."""

import concurrent.futures
import json

from role_harness import definition


def test_usages_and_lineage_list_all_consumers(node):
    names = [f"consumer{number:05}" for number in range(20_000)]

    def push(name):
        node.ok(
            "POST",
            "/workflows",
            definition(
                name, properties={"owner": "ana"}, signal_triggers=[{"definitions": {"orders": {}}}]
            ),
        )

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(push, names))
    node.push(
        "workflow: {id: producer, owner: ana, jobs: [job: {id: a, type: noop, announce: {orders: {day: 1}}}]}"
    )
    usages = json.loads(node.tutti("signal", "usages", "orders").stdout)
    assert ([usage["workflow_id"] for usage in usages["elements"]], usages["incomplete"]) == (
        [*names, "producer"],
        False,
    )
    assert "--all" in node.tutti("signal", "lineage", "orders", "-o", "text").stdout
    for focus, depth in (("orders", 1), ("producer", 2)):
        lineage = json.loads(node.tutti("signal", "lineage", focus, "--all").stdout)
        assert sorted((one["name"], one["depth"]) for one in lineage["affected"]) == [
            (name, depth) for name in names
        ]
        assert (len(lineage["edges"]), lineage["incomplete"]) == (len(names) + 1, False)
