"""Finds the datasets of a dbt invocation in its `manifest.json`."""

from __future__ import annotations

from typing import Any

from tutti._data import datasets
from tutti._data.datasets import Dataset


def lineage_of(manifest: dict[str, Any], succeeded: list[str], namespace: str | None) -> dict[str, Any]:
    """`reads` and `writes` of the nodes with these IDs. Without a `namespace`, that of the adapter has no host."""
    if not manifest:
        return {}
    nodes = manifest.get("nodes", {}) | manifest.get("sources", {})
    adapter = manifest.get("metadata", {}).get("adapter_type", "dbt")

    def dataset_of(node: dict[str, Any]) -> Dataset:
        name = ".".join(filter(None, [node.get("database"), node.get("schema"), node.get("identifier") or node.get("alias") or node["name"]]))
        return Dataset(namespace or adapter, name.lower() if adapter == "duckdb" else name)

    written = [key for key in succeeded if nodes.get(key, {}).get("resource_type") in ("model", "seed", "snapshot")]
    pending, seen = list(succeeded), set(succeeded)
    read: list[str] = []
    while pending:
        for key in nodes.get(pending.pop(), {}).get("depends_on", {}).get("nodes", []):
            if key in nodes and key not in seen:
                seen.add(key)
                # An ephemeral model is no table; what it reads counts instead.
                (pending if nodes[key].get("config", {}).get("materialized") == "ephemeral" else read).append(key)
    return {"reads": datasets.to_json(dataset_of(nodes[key]) for key in sorted(read)),
            "writes": datasets.to_json(dataset_of(nodes[key]) for key in written)}
