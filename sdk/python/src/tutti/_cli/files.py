"""`python -m tutti files`."""

from __future__ import annotations

import os
import pathlib
import shutil
from argparse import Namespace
from typing import Any
from urllib.parse import unquote

from tutti._cli.invocation import connect, show
from tutti._http.blobs import ServerStore
from tutti._project.layout import root_above
from tutti._project.surroundings import start_directory
from tutti._values.names import module_of_file
from tutti.client.sync_run import Run
from tutti.errors import TuttiError


def target_path(directory: str, name: str) -> pathlib.Path:
    """The name comes from a step, so it must not lead out of the directory, or into a repository's hooks."""
    root = pathlib.Path(directory).resolve()
    if root not in (target := (root / name).resolve()).parents or ".git" in map(
        str.lower, target.relative_to(root).parts
    ):
        raise TuttiError(
            f"cannot save {name!r}, because it leads out of {directory} or into .git. Check the step that writes it, and the "
            "links in that directory"
        )
    return target


def download_root(directory: str, files: list[dict[str, Any]]) -> str:
    """The project's root stands for the current directory, if the run has started or written in that subdirectory."""
    here = start_directory(root := root_above(module_of_file(os.path.abspath("module.py"))[0]))
    is_of_run = any(
        file["start_directory"] == here or file["name"].startswith(f"{here}/") for file in files
    )
    return (
        root
        if here and is_of_run and os.path.realpath(directory) == os.path.realpath(".")
        else directory
    )


def project_files(run: Run[Any]) -> list[dict[str, Any]]:
    return list(run._connection.run(run._operations.get("project-files"))["files"])


def _blob_of(file: dict[str, Any]) -> dict[str, Any]:
    """Its URL ends with WORKFLOW/instances/INSTANCE/blobs/DIGEST."""
    workflow_id, _, instance_id = file["url"].split("/")[-5:-2]
    return {
        "workflow_id": unquote(workflow_id),
        "instance_id": int(instance_id),
        "sha256": file["sha256"],
        "size": file["size"],
    }


def main(options: Namespace) -> int:
    with connect(options) as client:
        files = project_files(client.get_run(options.workflow, options.instance, options.run))
        root = options.download and download_root(options.download, files)
        targets = {file["name"]: target_path(root, file["name"]) for file in files} if root else {}
        store = ServerStore(client._connection, client._api, options.workflow, 0)
        for file in files if root else ():
            (target := targets[file["name"]]).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(store.get(_blob_of(file)), target)
            store.clear()
    lines = (file["name"] + (f" -> {targets[file['name']]}" if targets else "") for file in files)
    show(
        options,
        {"files": files},
        "\n".join(lines) or "The run has written no files in its copy of the project",
    )
    return 0
