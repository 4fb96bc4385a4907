"""Datasets and sources in lineage."""

import json

from harness import eventually
from partition_harness import DAY, push, send, start, wait_for_runs


def reporting(reads=(), writes=(), namespace="postgres://db:5432"):
    data = {
        key: [{"namespace": namespace, "name": name} for name in names]
        for key, names in (("reads", reads), ("writes", writes))
    }
    output = json.dumps({"params": {}, "artifacts": {"tutti_data": data}})
    return {"type": "shell", "script": f"cat > $TUTTI_OUTPUT <<END\n{output}\nEND\n"}


def datasets(node, name):
    return {
        entry["name"]
        for entry in node.get(f"/lineage?focus=workflow:{name}&datasets=true")["nodes"]
        if entry["kind"] == "dataset"
    }


def test_a_late_table_affects_its_readers_and_everything_after_them(node):
    push(node, "load", reporting(writes=["shop.public.orders"]))
    push(
        node,
        "model",
        reporting(["shop.public.orders"], ["shop.public.revenue"]) | {"announce": {"revenue": DAY}},
        params={"day": "1"},
        owner="bob",
    )
    push(node, "mail", start_on={"revenue": DAY}, owner="cleo", due="09:00")
    for name in ("load", "model"):
        start(node, name)
    eventually(lambda: datasets(node, "load") and datasets(node, "model"))
    lineage = node.get("/lineage?focus=shop.public.orders&affected=true&hops=1")
    table = "dataset:postgres://db:5432/shop.public.orders"
    assert lineage["focus"] == node.get(f"/lineage?focus={table}")["focus"] == table
    assert {("workflow:load", "writes", "s1", table), (table, "reads", "s1", "workflow:model")} <= {
        (edge["from"], edge["kind"], edge.get("step_id"), edge["to"]) for edge in lineage["edges"]
    }
    assert [(entry["name"], entry["owner"]) for entry in lineage["affected"]] == [
        ("model", "bob"),
        ("mail", "cleo"),
    ]
    assert "cleo" in node.tutti("signal", "lineage", "shop.public.orders", "-o", "text").stdout
    assert {entry["kind"] for entry in node.get("/lineage?focus=model")["nodes"]} == {
        "workflow",
        "signal",
    }


def test_a_table_that_a_workflow_loads_and_checks_is_downstream_of_it(node):
    push(node, "loader", reporting(writes=["stock"]), reporting(["stock"]))
    push(node, "corrector", reporting(writes=["stock"]))
    push(node, "reader", reporting(["stock"]))
    for name in ("loader", "corrector", "reader"):
        start(node, name)
        wait_for_runs(node, name, 1)

    def depths():
        nodes = node.get("/lineage?focus=workflow:loader&datasets=true")["nodes"]
        return {entry["name"]: entry["depth"] for entry in nodes if entry["kind"] != "signal"}

    eventually(lambda: depths() == {"corrector": -2, "loader": 0, "stock": 1, "reader": 2})


def test_links_follow_the_latest_run_the_definition_and_a_deletion(node):
    push(
        node,
        "files",
        reporting(writes=["/out/$day.csv"], namespace="file"),
        reporting(["rates"]),
        params={"day": "0"},
    )
    for day in ("1", "2"):
        start(node, "files", day=day)
        eventually(lambda day=day: datasets(node, "files") == {f"/out/{day}.csv", "rates"})
    wait_for_runs(node, "files", 2)
    assert node.get("/lineage?focus=dataset:file//out/2.csv")["focus"] == "dataset:file//out/2.csv"
    push(node, "files")
    eventually(lambda: datasets(node, "files") == {"/out/2.csv"})
    node.ok("DELETE", "/workflows/files")
    eventually(lambda: node.call("GET", "/lineage?focus=/out/2.csv").status == 404)


def test_a_name_in_two_namespaces_is_ambiguous(node):
    push(
        node,
        "twins",
        reporting(["twin"], namespace="one"),
        reporting(["twin"], namespace="two"),
        reporting([5, ""]),
    )
    start(node, "twins")
    wait_for_runs(node, "twins", 1)
    eventually(lambda: node.call("GET", "/lineage?focus=twin").status == 400)
    assert "dataset:two/twin" in node.call("GET", "/lineage?focus=twin").json["message"]
    assert datasets(node, "twins") == {"twin"}


def test_a_source_joins_its_dataset_and_its_signal(node, tmp_path):
    push(node, "ingest", start_on={"landed": DAY}, owner="bob")
    source = {
        "signal": "landed",
        "owner": "ana",
        "every": "1s",
        "files": {"path": str(tmp_path), "pattern": "{day}/*.csv"},
    }
    node.push("source: " + json.dumps(source))
    send(node, "landed", day=1)
    dataset = eventually(lambda: datasets(node, "ingest")).pop()
    lineage = node.get(f"/lineage?focus=dataset:{dataset}&affected=true")
    assert [entry["kind"] for entry in lineage["nodes"]] == [
        "dataset",
        "source",
        "signal",
        "workflow",
    ]
    assert [entry["owner"] for entry in lineage["affected"]] == ["bob"]
    push(node, "export", reporting(writes=[f"{dataset}/1/a.csv"], namespace="file"))
    start(node, "export")
    eventually(
        lambda: (
            [entry["name"] for entry in node.get("/lineage?focus=export&affected=true")["affected"]]
            == ["ingest"]
        )
    )
    assert "workflow:export" in [
        entry["id"] for entry in node.get("/lineage?focus=ingest&datasets=true")["nodes"]
    ]


def test_a_caller_is_linked_to_its_subworkflow(node):
    push(
        node,
        "shared",
        {"wait_for": {"prices": DAY}, "announce": {"totals": DAY}},
        params={"day": "1"},
    )
    push(node, "report", start_on={"totals": DAY})
    call = {"subworkflow": {"id": "call", "workflow_id": "shared", "version": "default"}}
    for name in ("nightly", "weekly"):
        node.push("workflow: " + json.dumps({"id": name, "owner": "ana", "jobs": [call]}))

    def affected(focus):
        return {
            entry["name"] for entry in node.get(f"/lineage?focus={focus}&affected=true")["affected"]
        }

    def calls(focus):
        edges = node.get(f"/lineage?focus={focus}&datasets=true")["edges"]
        return {
            (edge["from"], edge["step_id"], edge["to"]) for edge in edges if edge["kind"] == "calls"
        }

    assert calls("shared") == {
        (f"workflow:{name}", "call", "workflow:shared") for name in ("nightly", "weekly")
    }
    assert (affected("nightly"), affected("prices")) == (
        {"shared", "report"},
        {"shared", "report", "nightly", "weekly"},
    )
    push(node, "weekly")
    assert calls("shared") == {("workflow:nightly", "call", "workflow:shared")}


def test_why_names_the_signals_of_a_workflow_that_has_never_run(node):
    push(node, "unstarted", start_on={"never/sent": DAY})
    assert "never/sent" in node.tutti("why", "unstarted", "-o", "text").stdout
