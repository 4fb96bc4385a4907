"""Writes exported workflows to a directory, and describes them for the CLI."""

from __future__ import annotations

import json
import pathlib
import sys
from collections.abc import Mapping
from typing import Any

from tutti._api.workflow import DeclaredWorkflow
from tutti._project.export import Exported

FORMAT = 1


def manifest_entry(exported: Exported, out: pathlib.Path) -> dict[str, Any]:
    compiled, bundle = exported.compiled, exported.bundle
    blobs = []
    if bundle:
        archive = out / f"{bundle.sha256}.zip"
        if not archive.exists():
            archive.write_bytes(bundle.data)
        blobs.append(bundle.manifest_blob(archive))
    warnings = [
        *compiled.warnings,
        *(
            line.removeprefix("warning: ")
            for line in exported.notices
            if line.startswith("warning: ")
        ),
    ]
    return {
        "id": compiled.workflow.id,
        "definition": compiled.definition,
        "blobs": blobs,
        "strict_warnings": warnings,
        "pins": [
            {"pointer": pointer, "workflow": child}
            for pointer, child in compiled.version_pointers()
        ],
    }


def _entry_with_file(exported: Exported, path: pathlib.Path) -> dict[str, Any]:
    path.write_text(json.dumps(exported.compiled.definition, indent=2), encoding="utf-8")
    return manifest_entry(exported, path.parent) | {"definition_file": str(path)}


def main_workflow(exported: list[Exported], named: Mapping[str, DeclaredWorkflow]) -> str | None:
    """The ID of the workflow that no other one calls, or None if there are several."""
    called = {child.id for entry in exported for child in entry.compiled.subworkflows}
    top_level = {workflow.id for workflow in named.values()} - called
    return top_level.pop() if len(top_level) == 1 else None


def write_manifest(
    exported: list[Exported], named: Mapping[str, DeclaredWorkflow], directory: str
) -> dict[str, Any]:
    out = pathlib.Path(directory)
    out.mkdir(parents=True, exist_ok=True)
    manifest = {
        "format": FORMAT,
        "main": main_workflow(exported, named),
        "names": list(named),
        "workflows": [
            _entry_with_file(entry, out / f"workflow-{index}.json")
            for index, entry in enumerate(exported)
        ],
    }
    for bundle in {
        entry.bundle.sha256: entry.bundle for entry in exported if entry.bundle
    }.values():
        print(bundle.summary(), file=sys.stderr)
    for notice in dict.fromkeys(notice for entry in exported for notice in entry.notices):
        print(notice, file=sys.stderr)
    (out / "manifest.json").write_text(json.dumps(manifest), encoding="utf-8")
    return manifest
