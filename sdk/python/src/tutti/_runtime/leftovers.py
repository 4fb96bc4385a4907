"""Finds the files that a step has written to its working directory or to a `Path` that it received, and that are deleted with it."""

from __future__ import annotations

import itertools
import os
from collections.abc import Collection, Iterator

from tutti._values.store import BlobStore, file_states

_SHOWN_MAX = 5


def work_entries() -> set[str]:
    try:
        return set(os.listdir(os.environ["TUTTI_WORK_DIR"]))
    except (KeyError, OSError):
        return set()


def _files(path: str, kept: Collection[str], visible: Collection[str] = ()) -> Iterator[str]:
    """The directory is also the home directory, so hidden files belong to libraries, unless their names are in `visible`."""
    if ((base := os.path.basename(path)).startswith((".", "__pycache__")) and base not in visible) or path in kept:
        return
    if os.path.islink(path) or not os.path.isdir(path):
        yield path
    elif os.access(path, os.R_OK):
        for name in sorted(os.listdir(path)):
            yield from _files(os.path.join(path, name), kept, visible)


def _kept(directory: str, returned: Collection[str], output_patterns: Collection[str]) -> set[str]:
    import glob

    outputs = [os.path.join(directory, path) for pattern in output_patterns for path in glob.glob(pattern, root_dir=directory, recursive=True)]
    return set(map(os.path.realpath, [*returned, *outputs]))


def lost_write(named: Collection[str], before: set[str], returned: Collection[str], output_patterns: Collection[str]) -> str | None:
    """Describes a leftover file at or below one of the `named` paths."""
    if not named or not (created := sorted(work_entries() - before)):
        return None
    from pathlib import PurePath

    directory = os.path.realpath(os.environ["TUTTI_WORK_DIR"])
    kept, targets = _kept(directory, returned, output_patterns), {PurePath(os.path.normpath(name)) for name in named}
    visible = {part for target in targets for part in target.parts}
    for path in itertools.chain.from_iterable(_files(os.path.join(directory, name), kept, visible) for name in created):
        if (file := PurePath(path).relative_to(directory)) in targets or not targets.isdisjoint(file.parents):
            return (f"the step writes {file} at a relative Path from its arguments, but its working directory is deleted. Return the Path "
                    "and continue with the returned one, or pass an absolute path")
    return None


def leftover_warning(before: set[str], returned: Collection[str], output_patterns: Collection[str]) -> str | None:
    """`before` are the entries that the step found, and `returned` the paths in its result."""
    created = sorted(work_entries() - before)
    if not created:
        return None
    directory = os.path.realpath(os.environ["TUTTI_WORK_DIR"])
    kept = _kept(directory, returned, output_patterns)
    found = itertools.chain.from_iterable(_files(os.path.join(directory, name), kept) for name in created)
    names = [os.path.relpath(path, directory) for path in itertools.islice(found, _SHOWN_MAX + 1)]
    if not names:
        return None
    listed = ", ".join(names[:_SHOWN_MAX]) + (" and more" if len(names) > _SHOWN_MAX else "")
    return (f"the step leaves {listed} in its working directory, which later steps do not see and which is deleted. To keep a file, "
            "return its Path, list it in the parameter output_files, or write it to an absolute path or to object storage")


def changed_copy_warning(store: BlobStore, returned: Collection[str]) -> str | None:
    """`returned` are the paths in the step's result."""
    kept = tuple(os.path.join(path, "") for path in returned)
    for copy, before in store.received.items():
        for path, state in file_states(copy).items():
            if state != before.get(path) and not os.path.join(path, "").startswith(kept) and "__pycache__" not in path:
                return (f"the step writes {os.path.relpath(path, os.path.dirname(copy))} in its own copy of a Path, which later steps do "
                        "not see. Return the Path, or pass the name of a shared location as a str")
    return None
