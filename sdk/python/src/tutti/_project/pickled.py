"""Ships functions and classes that cannot be imported, such as those from notebook cells."""

from __future__ import annotations

import sys
from collections.abc import Iterable
from typing import Any

from tutti._project.bundle import cloudpickle_files
from tutti._trace.frozen import dumps
from tutti._values.names import PICKLED_MODULE, resolve
from tutti.errors import TuttiError

_MODULE = """\
import os, pickle, sys
import cloudpickle
from tutti._values.names import register
from tutti.errors import EncodingError

if sys.version_info[:2] != {version}:
    raise EncodingError("this step was pickled with Python %d.%d, but the node runs %d.%d. Use the same version, or move the step into a file"
                        % (*{version}, *sys.version_info[:2]))
with open(os.path.splitext(__file__)[0] + ".pickle", "rb") as file:
    globals().update(register(pickle.load(file)))
"""


def pickled_objects(names: Iterable[str]) -> dict[str, Any]:
    return {
        name.partition(":")[2]: resolve(name)
        for name in sorted(names)
        if name.startswith(f"{PICKLED_MODULE}:")
    }


def pickled_files(objects: dict[str, Any]) -> dict[str, bytes]:
    """A module that has the objects as attributes, and the copy of cloudpickle that it needs."""
    if not cloudpickle_files():
        raise TuttiError(
            f"{next(iter(objects))} cannot be imported, because it is defined in a notebook or inside a function. Move it to "
            "the top level of a file, or run `pip install cloudpickle`"
        )
    try:
        files = {f"{PICKLED_MODULE}.pickle": dumps(objects)}
    except Exception as error:
        raise TuttiError(
            f"cannot pickle {', '.join(objects)} with the variables that they use: {error}"
        ) from None
    files[f"{PICKLED_MODULE}.py"] = _MODULE.format(version=sys.version_info[:2]).encode()
    return files | {f"cloudpickle/{path.name}": path.read_bytes() for path in cloudpickle_files()}
