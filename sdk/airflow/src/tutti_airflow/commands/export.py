"""`export`: how `tutti push`, `run` and `validate` get the definitions and the bundle.

It compiles the folder and writes the bundle and `manifest.json` into a directory. The `tutti`
program reads those and does the rest. If any DAG has an error, nothing is written.
"""

from __future__ import annotations

import argparse
import json
import os
import sys
from pathlib import Path
from typing import TextIO

from tutti_airflow.errors import Rejected
from tutti_airflow.push import packages
from tutti_airflow.push.compiler import Compilation
from tutti_airflow.push.definition import state_workflow
from tutti_airflow.push.folder import Folder
from tutti_airflow.push.repeated_errors import RepeatedErrors


def _print_findings(compilation: Compilation) -> None:
    sources = [
        (str(compilation.folder.dags), None, compilation.findings),
        *((one.file, one.dag_id, one.findings) for one in compilation.parsed),
    ]
    repeated = RepeatedErrors()
    for file, dag_id, findings in sources:
        errors = repeated.shortened(file, findings.errors)
        subject = f'DAG "{dag_id}": ' if dag_id else ""
        for level, messages in (("warning", findings.warnings), ("error", errors)):
            for message in dict.fromkeys(messages):
                print(f"{os.path.relpath(file)}: {level}: {subject}{message}", file=sys.stderr)


def run(args: argparse.Namespace, output: TextIO) -> int:
    # The source is a path, or FILE:DAG_ID to select one DAG.
    source, dag_id = (
        (args.source, "")
        if os.path.exists(args.source) or ":" not in args.source
        else args.source.rsplit(":", 1)
    )
    request = json.loads(Path(args.request).read_bytes()) if args.request else {}
    path, out, prefix = (
        Path(os.path.abspath(source)),
        Path(args.out).absolute(),
        request.get("prefix", ""),
    )
    folder = Folder.around(path, request.get("files"))
    if (code := packages.restart_with_task_packages(folder, output)) is not None:
        return code
    compilation = Compilation(
        path,
        prefix,
        dag_id=dag_id,
        candidates=request.get("files"),
        omitted=request.get("definitions", ()),
    )
    _print_findings(compilation)
    if compilation.has_errors():
        if path.is_dir():
            print(
                "To push the other DAGs, list the DAG files with errors in .tuttiignore",
                file=sys.stderr,
            )
        return 2
    if not compilation.definitions and not path.is_dir():
        raise Rejected(f"{source} defines no DAG that can be pushed")
    bundle = compilation.bundle
    out.mkdir(parents=True, exist_ok=True)
    (archive := out / f"{bundle.sha256}.zip").write_bytes(bundle.data)
    blobs = [bundle.manifest_blob(archive)]
    # `tutti run FILE` starts the last workflow, which must be the file's only DAG with tasks.
    with_tasks = {one.dag_id for one in compilation.parsed if one.dag and one.dag.tasks}
    bodies = [
        (one.file, body)
        for one in sorted(compilation.parsed, key=lambda one: one.dag_id in with_tasks)
        if one.dag_id
        for body in compilation.definitions.get(one.dag_id, ())
    ]
    has_main = (len(with_tasks) or len(compilation.definitions)) == 1
    main = bodies[-1][1]["workflow"]["id"] if has_main else None
    if bodies and compilation.needs_state_workflow():
        bodies.insert(0, (bodies[0][0], state_workflow(prefix)))
    workflows = [
        {
            "id": body["workflow"]["id"],
            "file": file,
            "definition": body,
            "pins": [],
            "blobs": blobs if bundle.sha256 in json.dumps(body) else [],
        }
        for file, body in bodies
    ]
    manifest = {
        "format": 1,
        "main": main,
        "names": list(compilation.definitions),
        "workflows": workflows,
    }
    (out / "manifest.json").write_text(json.dumps(manifest), encoding="utf-8")
    print(
        bundle.summary(),
        *bundle.notices(bool(compilation.folder.settings["secrets"])),
        sep="\n",
        file=sys.stderr,
    )
    if others := sorted(compilation.contents.other_entries(bundle)):
        print(
            f"Also bundled from {compilation.folder.home}: {', '.join(others)}. To leave one out, list it in .tuttiignore",
            file=sys.stderr,
        )
    if compilation.contents.lock:
        print(f"Tasks run with the packages of {compilation.contents.lock.source}", file=sys.stderr)
    elif not (folder.runs_in_place or folder.has_image or "interpreter" in folder.settings):
        print(
            f"Tasks run with {sys.executable}, which every node needs. To ship Airflow with the DAGs, lock it with `uv lock`",
            file=sys.stderr,
        )
    return 0
