"""The lineage of Dbt steps. The reference is `parent_map` of dbt's manifest, which the step does not read."""

import json
import random
import textwrap

import pytest
from harness import ROOT, eventually

from tutti._data import datasets
from tutti._data.dbt.lineage import lineage_of, unselected_count
from tutti._data.lineage import size_of
from tutti._data.report import OUTPUT_CHARACTERS_MAX

DBT = ROOT / "build/dbt/bin/dbt"
NAMING = datasets.naming("postgres", {"host": "db", "database": "shop"}, "dwh")
PROJECT = {
    "dbt_project.yml": "{name: shop, profile: shop}",
    "profiles.yml": """shop: {target: prod, outputs: {prod: {type: duckdb, path: "{{ env_var('DIRECTORY') }}/shop.duckdb"}}}""",
    "seeds/rates.csv": "id,rate\n1,2\n",
    "models/paid.sql": "{{ config(materialized='ephemeral') }} select * from {{ source('raw', 'orders') }}",
    "models/revenue.sql": "{{ config(alias='Revenue_EUR', schema='marts') }} select * from {{ ref('paid') }} join {{ ref('rates') }} using (id)",
    "models/people.sql": "select * from {{ source('raw', 'customers') }}",
    "snapshots/all.yml": """snapshots: [{name: history, relation: "ref('people')", config: {unique_key: id, strategy: check, check_cols: all}}]""",
    "models/schema.yml": textwrap.dedent("""
        sources:
          - name: raw
            schema: main
            tables:
              - {name: customers, description: One row for each customer}
              - name: orders
                identifier: Orders
                columns: [{name: id, data_tests: [{relationships: {arguments: {to: "source('raw', 'customers')", field: id}}}]}]
        models:
          - {name: revenue, description: Paid orders in euros, columns: [{name: id, data_tests: [unique]}]}"""),
}


def edges_in_manifest(manifest):
    nodes = manifest["nodes"] | manifest["sources"]
    names = {
        key: node["relation_name"].replace('"', "").lower()
        for key, node in nodes.items()
        if node["relation_name"]
    }

    def parents(key):
        return {
            name
            for parent in manifest["parent_map"][key]
            for name in ([names[parent]] if parent in names else parents(parent))
        }

    return {(parent, name) for key, name in names.items() for parent in parents(key)}


def edges_in_api(node, workflow):
    lineage = node.get(f"/lineage?focus=workflow:{workflow}&datasets=true")
    names = {entry["id"]: entry["name"] for entry in lineage["nodes"]}
    return {
        (names[edge["from"]], names[edge["to"]])
        for edge in lineage["edges"]
        if edge["kind"] == "feeds"
    }


def program_that_keeps_its_manifest(directory):
    program = directory / "dbt"
    program.write_text(
        f'#!/bin/sh\n{DBT} "$@"\ncode=$?\ncp "$DBT_TARGET_PATH/manifest.json" {directory}\nexit $code\n'
    )
    program.chmod(0o755)
    return str(program)


@pytest.mark.nightly
def test_a_project_with_its_own_profile_has_dbts_graph_and_joins_its_loaders(node, tmp_path):
    if not DBT.exists():
        pytest.skip("dbt is not installed; run tools/dev/setup --tests")
    for name, text in (PROJECT | {"in.csv": "id\n1\n"}).items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    namespace, loaded = f"duckdb://{tmp_path}/shop.duckdb", ("orders", "customers")
    node.ok("POST", "/connections", {"connection": {"name": "dwh", "url": namespace}})
    jobs = [
        {
            "id": name,
            "copy": {
                "from": {"path": f"{tmp_path}/in.csv"},
                "to": {"connection": "dwh", "table": name},
                "mode": "replace",
            },
        }
        for name in loaded
    ]
    jobs += [
        {
            "id": "models",
            "env": {"DIRECTORY": str(tmp_path)},
            "retry": {"errors": 0},
            "dbt": {"project": str(tmp_path), "program": program_that_keeps_its_manifest(tmp_path)},
        }
    ]
    workflow = {
        "id": "shop",
        "owner": "ana",
        "dag": "sequential",
        "jobs": [{"job": job} for job in jobs],
    }
    node.tutti("run", node.file("workflow: " + json.dumps(workflow)))

    expected = edges_in_manifest(json.loads((tmp_path / "manifest.json").read_text()))
    assert len(expected) == 4
    eventually(lambda: edges_in_api(node, "shop") >= expected)
    assert edges_in_api(node, "shop") == expected | {
        (f"{tmp_path}/in.csv", f"shop.main.{name}") for name in loaded
    }
    entries = [
        node.get(f"/catalog/entry?focus=dataset:{namespace}/shop.{name}")
        for name in ("main.customers", "main.orders", "main_marts.revenue_eur")
    ]
    assert [
        (entry.get("description"), len(entry["checks"]), entry["producers"][0]["step_ids"])
        for entry in entries
    ] == [
        ("One row for each customer", 0, ["customers"]),
        (None, 1, ["orders"]),
        ("Paid orders in euros", 1, ["models"]),
    ]


def generated_manifest(dice, size):
    manifest = {"nodes": {}, "sources": {}, "parent_map": {}}
    keys = []
    for number in range(size):
        kind = dice.choice(
            ["source", "seed"]
            + ["model", "model", "model", "ephemeral", "snapshot"] * 2 * (number > 3)
        )
        name, resource_type = f"customer_orders_{number}", kind.replace("ephemeral", "model")
        key = f"{resource_type}.shop.{name}"
        parents = manifest["parent_map"][key] = (
            [] if kind in ("source", "seed") else dice.sample(keys, dice.randint(1, 3))
        )
        manifest["sources" if kind == "source" else "nodes"][key] = {
            "resource_type": resource_type,
            "database": "shop",
            "schema": "marts",
            "name": name,
            "description": "words " * 30,
            "config": {"materialized": kind},
            "depends_on": {"nodes": parents},
            "relation_name": kind != "ephemeral" and f"shop.marts.{name}",
        }
        manifest["nodes"][f"test.shop.unique_{name}"] = {
            "resource_type": "test",
            "depends_on": {"nodes": [key]},
            "relation_name": None,
        }
        keys.append(key)
    return manifest


@pytest.mark.parametrize(
    ("size", "loss"),
    [(20, ""), (60, ""), (3000, ""), (5000, "the descriptions"), (14000, "written tables")],
)
@pytest.mark.sample(size=[20, 60, 5000])
def test_a_partial_or_failed_build_reports_the_parents_of_what_it_has_built(size, loss):
    dice = random.Random(size)
    manifest = generated_manifest(dice, size)
    statuses = {
        key: dice.choice(
            ["success"] * 20 + ["error", "skipped", "unselected"]
            if node["relation_name"]
            else ["pass"] * 50 + ["fail"]
        )
        for key, node in manifest["nodes"].items()
        if node["relation_name"] is not False
    }
    results = [
        {"unique_id": key, "status": status}
        for key, status in statuses.items()
        if status != "unselected"
    ]
    report, lost = lineage_of(manifest, results, NAMING).to_json(OUTPUT_CHARACTERS_MAX)
    assert unselected_count(manifest, results) == list(statuses.values()).count("unselected")
    assert size_of(report) <= OUTPUT_CHARACTERS_MAX
    assert loss in lost if loss else not lost
    assert all("namespace" in report | entry for entry in report["writes"] + report["reads"])
    if loss != "written tables":
        built = {
            manifest["nodes"][key]["relation_name"]
            for key, status in statuses.items()
            if status == "success"
        }
        listed = report["writes"] + report["reads"]
        assert {entry["name"] for entry in report["writes"]} == built
        assert {
            (listed[index]["name"], entry["name"])
            for entry in report["writes"]
            for index in entry["inputs"]
        } == {edge for edge in edges_in_manifest(manifest) if edge[1] in built}
        assert sum(check["status"] == "failed" for check in report["checks"]) == list(
            statuses.values()
        ).count("fail")
