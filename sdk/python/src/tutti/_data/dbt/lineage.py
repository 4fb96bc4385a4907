"""Finds the datasets of a dbt invocation in its `manifest.json`."""

from __future__ import annotations

from typing import Any

from tutti._data import datasets
from tutti._data.datasets import Dataset
from tutti._data.dbt import run_results

# The server keeps no more.
_CHECKS_MAX = 200
_CHECK_STATUSES = {"fail": "failed", "error": "failed", "runtime error": "failed", "warn": "warned", "pass": "passed"}


def lineage_of(manifest: dict[str, Any], succeeded: list[str], namespace: str | None) -> dict[str, Any]:
    """`reads` and `writes` of the nodes with these IDs. Without a `namespace`, that of the adapter has no host."""
    if not manifest:
        return {}
    nodes = manifest.get("nodes", {}) | manifest.get("sources", {})
    written = [key for key in succeeded if nodes.get(key, {}).get("resource_type") in ("model", "seed", "snapshot")]
    pending, seen = list(succeeded), set(succeeded)
    read: list[str] = []
    while pending:
        for key in nodes.get(pending.pop(), {}).get("depends_on", {}).get("nodes", []):
            if key in nodes and key not in seen:
                seen.add(key)
                # An ephemeral model is no table; what it reads counts instead.
                (pending if nodes[key].get("config", {}).get("materialized") == "ephemeral" else read).append(key)
    return {"reads": datasets.to_json(_dataset_of(nodes[key], manifest, namespace) for key in sorted(read)),
            "writes": datasets.to_json(_dataset_of(nodes[key], manifest, namespace) for key in written)}


def checks_of(manifest: dict[str, Any], results: list[dict[str, Any]], namespace: str | None) -> list[dict[str, Any]]:
    """The results of data tests and of source freshness, the worst first."""
    nodes = manifest.get("nodes", {}) | manifest.get("sources", {})
    checks: list[dict[str, Any]] = []
    for result in results:
        [outcome] = run_results.nodes_of([result])
        node = nodes.get(result["unique_id"])
        if not node or outcome.type not in ("test", "source") or outcome.status not in _CHECK_STATUSES:
            continue
        own = result["unique_id"] if outcome.type == "source" else node.get("attached_node")
        keys = [own] if own else node.get("depends_on", {}).get("nodes", [])
        checks.append({"name": outcome.name, "status": _CHECK_STATUSES[outcome.status], "message": outcome.message,
                       "datasets": datasets.to_json(_dataset_of(nodes[key], manifest, namespace) for key in keys if key in nodes)})
    return sorted(checks, key=lambda check: ("failed", "warned", "passed").index(check["status"]))[:_CHECKS_MAX]


def _dataset_of(node: dict[str, Any], manifest: dict[str, Any], namespace: str | None) -> Dataset:
    adapter = manifest.get("metadata", {}).get("adapter_type", "dbt")
    name = ".".join(filter(None, [node.get("database"), node.get("schema"), node.get("identifier") or node.get("alias") or node["name"]]))
    return Dataset(namespace or adapter, name.lower() if adapter == "duckdb" else name)
