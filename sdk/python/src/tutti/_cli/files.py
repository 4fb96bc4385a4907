"""`python -m tutti files`."""

from __future__ import annotations

import functools
import os
import pathlib
import shutil
from argparse import Namespace

from tutti._cli.invocation import connect, show
from tutti._files import state
from tutti._files.changes import Changes, merged
from tutti._http.blobs import ServerStore
from tutti._project.layout import root_above
from tutti._project.surroundings import start_directory
from tutti._values.names import module_of_file
from tutti.client.sync_run import Run
from tutti.errors import TuttiError


def target_path(directory: str, name: str) -> pathlib.Path:
    """The name comes from a step, so it must not lead out of the directory, or into a repository's hooks."""
    root = pathlib.Path(directory).resolve()
    if root not in (target := (root / name).resolve()).parents or ".git" in map(str.lower, target.relative_to(root).parts):
        raise TuttiError(f"cannot save {name!r}, because it leads out of {directory} or into .git. Check the step that writes it, and the "
                         "links in that directory")
    return target


def download_root(directory: str, changes: Changes) -> str:
    """The project's root stands for the current directory, if the run has started or written in that subdirectory."""
    here = start_directory(root := root_above(module_of_file(os.path.abspath("module.py"))[0]))
    is_of_run = any(change.start_directory == here or name.startswith(f"{here}/") for name, change in changes.items() if change.blob)
    return root if here and is_of_run and os.path.realpath(directory) == os.path.realpath(".") else directory


def main(options: Namespace) -> int:
    with connect(options) as client:
        run: Run[object] = client.get_run(options.workflow, options.instance, options.run)
        store = ServerStore(client._connection, client._api, run.workflow_id, run.instance_id)
        latest = functools.reduce(state.followed_by, (str(outputs.get(state.FILES, "")) for outputs in run.outputs().values()), "")
        changes = merged(state.load(latest, store))
        blobs = {name: change.blob for name, change in sorted(changes.items()) if change.blob}
        root = options.download and download_root(options.download, changes)
        targets = {name: target_path(root, name) for name in blobs} if root else {}
        for name, target in targets.items():
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(store.get(blobs[name]), target)
            store.clear()
    files = [{"name": name, "size": blob["size"], "sha256": blob["sha256"]} for name, blob in blobs.items()]
    lines = (name + (f" -> {targets[name]}" if targets else "") for name in blobs)
    show(options, {"files": files}, "\n".join(lines) or "The run has written no files in its copy of the project")
    return 0
