"""`python -m tutti files`."""

from __future__ import annotations

import functools
import pathlib
import shutil
from argparse import Namespace

from tutti._cli.invocation import connect, show
from tutti._files import state
from tutti._files.changes import merged
from tutti._http.blobs import ServerStore
from tutti.client.sync_run import Run
from tutti.errors import TuttiError


def target_path(directory: str, name: str) -> pathlib.Path:
    """The name comes from a step, so it must not lead out of the directory, or into a repository's hooks."""
    root = pathlib.Path(directory).resolve()
    if root not in (target := (root / name).resolve()).parents or ".git" in map(str.lower, target.relative_to(root).parts):
        raise TuttiError(f"cannot save {name!r}, because it leads out of {directory} or into .git. Check the step that writes it, and the "
                         "links in that directory")
    return target


def main(options: Namespace) -> int:
    with connect(options) as client:
        run: Run[object] = client.get_run(options.workflow, options.instance, options.run)
        store = ServerStore(client._connection, client._api, run.workflow_id, run.instance_id)
        latest = functools.reduce(state.followed_by, (str(outputs.get(state.FILES, "")) for outputs in run.outputs().values()), "")
        blobs = {name: change.blob for name, change in sorted(merged(state.load(latest, store)).items()) if change.blob}
        targets = {name: target_path(options.download, name) for name in blobs} if options.download else {}
        for name, target in targets.items():
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(store.get(blobs[name]), target)
            store.clear()
    files = [{"name": name, "size": blob["size"], "sha256": blob["sha256"]} for name, blob in blobs.items()]
    lines = (name + (f" -> {targets[name]}" if targets else "") for name in blobs)
    show(options, {"files": files}, "\n".join(lines) or "The run has written no files in its copy of the project")
    return 0
