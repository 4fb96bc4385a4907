"""Names of the form `module:qualname` for classes and functions, and the way back from a name to
its object.

A definition and a stored value can only name code, and another process must find the same object.
`name_of` gives the importable name if that leads back to the object, also for a file that runs as
`__main__`. Anything else, such as a lambda or a function from a notebook, gets a name in
`PICKLED_MODULE`, and travels in the bundle as a pickle.
"""

from __future__ import annotations

import contextlib
import importlib
import os
import re
import sys
from collections.abc import Iterable
from typing import Any

from tutti._values import project_directory
from tutti.errors import EncodingError

# The module of objects that cannot be imported, such as those from notebook cells. The bundle has them as a pickle.
PICKLED_MODULE = "tutti_pickled"

_named: dict[str, Any] = {}


def _is_package(directory: str) -> bool:
    """A directory with a project file or `[tool.tutti]` is the root of a project, even with an
    `__init__.py`. So is the one in which steps run in place.
    """
    push = project_directory.push
    if not os.path.isfile(os.path.join(directory, "__init__.py")) or (
        push and push.directory == directory
    ):
        return False
    with (
        contextlib.suppress(OSError),
        open(os.path.join(directory, "pyproject.toml"), "rb") as file,
    ):
        if re.search(rb"\btool\.tutti[] .]", re.sub(rb"#.*", b"", file.read())):
            return False
    if os.path.isfile(os.path.join(directory, "tutti.yaml")):
        from tutti._project.project_file import has_project_file

        return not has_project_file(directory)
    return True


def module_of_file(path: str) -> tuple[str, str]:
    """The directory that must be on `sys.path` to import a file, and the name of its module."""
    directory, name = os.path.split(os.path.splitext(os.path.abspath(path))[0])
    while _is_package(directory):
        directory, package = os.path.split(directory)
        name = package if name == "__init__" else f"{package}.{name}"
    return directory, name


def _importable_module(target: Any) -> str | None:
    module = sys.modules.get(target.__module__)
    path = getattr(module, "__file__", None)
    if "<" in target.__qualname__ or not path or not os.path.isfile(path):
        return None
    found: Any = module
    for part in _attribute_name(target).split("."):
        found = getattr(found, part, None)
    if found is not target and getattr(found, "__wrapped__", None) is not target:
        return None
    return (
        module_of_file(path)[1]
        if target.__module__ in ("__main__", "__mp_main__")
        else str(target.__module__)
    )


def _attribute_name(target: Any) -> str:
    """A class may have another name in its module, as after `Output = NamedTuple("OP", ...)`."""
    name: str = target.__qualname__
    attributes = getattr(sys.modules.get(target.__module__), "__dict__", {})
    if isinstance(target, type) and "." not in name and name not in attributes:
        return next((key for key, value in attributes.items() if value is target), name)
    return name


def name_of(target: Any) -> str:
    module = _importable_module(target)
    if module is not None:
        name = f"{module}:{_attribute_name(target)}"
    else:
        base = name = f"{PICKLED_MODULE}:{target.__name__.strip('<>')}"
        count = 1
        while _named.get(name, target) is not target:
            count += 1
            name = f"{base}_{count}"
    _named[name] = target
    return name


def resolve(name: str) -> Any:
    if name in _named:
        return _named[name]
    module, _, qualname = name.partition(":")
    found: Any = importlib.import_module(module)
    for part in qualname.split("."):
        if not hasattr(found, part):
            raise EncodingError(f"the module {module} has no attribute {qualname}")
        found = getattr(found, part)
    return found


def register(objects: dict[str, Any]) -> dict[str, Any]:
    """Gives unpickled objects the names that they had when they were pickled."""
    _named.update({f"{PICKLED_MODULE}:{name}": target for name, target in objects.items()})
    return objects


def unregister(names: Iterable[str]) -> None:
    for name in names:
        del _named[name]
