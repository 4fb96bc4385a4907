"""Digests of the parts of a bundle that a cached step uses. Their labels appear in the reason of a cache miss."""

from __future__ import annotations

import contextlib
import functools
import hashlib
import importlib.metadata
import io
import pathlib
import re
import sys
import zipfile
from collections.abc import Mapping

from tutti._cache.reach import Reach, UnknownReach
from tutti._compile.code import CachedCall
from tutti._project.bundle import LIBRARY_DIRECTORY
from tutti._project.lock import LOCK_NAME
from tutti._trace.digest import text_digest
from tutti._trace.frozen import dumps
from tutti._values.names import PICKLED_MODULE, resolve

UNLOCKED_LABEL = "installed packages"
_LABELS_MAX = 24
_DOCUMENT = re.compile(r"(README|CHANGELOG|LICENSE)(\.(md|rst|txt))?|.*\.ipynb")
_LOCATES_FILES = re.compile(r"__file__|__path__|__spec__|__loader__|TUTTI_BUNDLE|co_filename|sys\.path|import.*(resources|inspect)|find_spec"
                            r"|[\"'/](README|CHANGELOG|LICENSE)|ipynb")
_SETTINGS_SUFFIXES = (".yaml", ".yml", ".json", ".toml", ".ini", ".cfg", ".conf", ".gin")
_SETTINGS_BYTES_MAX = 1 << 20


def _bounded(digests: dict[str, str], label: str) -> dict[str, str]:
    return digests if len(digests) <= _LABELS_MAX else {label: text_digest(sorted(digests.items()))}


def _statement_digests(reach: Reach) -> dict[str, str]:
    texts: dict[str, list[str]] = {}
    modules: dict[str, str] = {}
    for path, used in reach.used.items():
        statements = [statement for statement in reach.statements(path) if statement in used]
        for statement in statements:
            texts.setdefault(f"{statement.name or 'top-level code'} in {path}", []).append(statement.text)
        texts.setdefault("structure of the code", []).extend(f"{path} {statement.name}" for statement in statements)
        modules |= {path: text_digest([statement.text for statement in statements])} if statements else {}
    if len(texts) <= _LABELS_MAX:
        return {label: text_digest(parts) for label, parts in texts.items()}
    return _bounded(modules, "code") | {"structure of the code": text_digest(list(modules))}


class BundledCode:
    def __init__(self, files: Mapping[str, bytes], workflow_module: str) -> None:
        self._files = files
        self._workflow_module = workflow_module
        self._digests = {path: hashlib.sha256(content).hexdigest()[:32] for path, content in sorted(files.items())}
        project = [path for path in self._digests if not path.startswith(f"{LIBRARY_DIRECTORY}/") and path != LOCK_NAME]
        self._sources = {path: files[path] for path in project if path.endswith(".py")}
        self._data = [path for path in project if path not in self._sources]
        self._described: dict[CachedCall, dict[str, str]] = {}

    @classmethod
    def of_archive(cls, data: bytes, workflow_module: str) -> BundledCode:
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            return cls({name: archive.read(name) for name in archive.namelist()}, workflow_module)

    @classmethod
    def of_directory(cls, directory: str, workflow_module: str) -> BundledCode:
        paths = (path for path in pathlib.Path(directory).rglob("*") if path.parent.name != "__pycache__" and path.is_file())
        return cls({str(path.relative_to(directory)): path.read_bytes() for path in paths}, workflow_module)

    def describe(self, call: CachedCall) -> dict[str, str]:
        if call not in self._described:
            pickled = {f"pickled {name.partition(':')[2]}": text_digest(dumps(resolve(name)))
                       for name in call.names if name.startswith(f"{PICKLED_MODULE}:")}
            self._described[call] = dict(sorted((self._project(call, bool(pickled)) | _bounded(pickled, "pickled code")).items()))
        return self._described[call]

    def _project(self, call: CachedCall, is_pickled: bool) -> dict[str, str]:
        try:
            reach = None if is_pickled else self._reach(call)
        except (UnknownReach, SyntaxError, ValueError, RecursionError):
            reach = None
        if reach is None:
            return _bounded({path: self._digests[path] for path in (*self._sources, *self._data)}, "project files") | self._environment(True)
        data = {path: self._digests[path] for path in self._readable_files(reach)}
        # An import can change another library.
        imports = {"imported libraries": text_digest(sorted(reach.libraries))}
        return _statement_digests(reach) | _bounded(data, "data files") | imports | self._environment(bool(reach.libraries) or call.takes_objects)

    def _readable_files(self, reach: Reach) -> list[str]:
        """Code that can locate the project can get the name of any file from an argument or a pattern, and pass its path to the step."""
        imported = Reach(self._sources)
        with contextlib.suppress(UnknownReach, SyntaxError, ValueError, RecursionError):
            imported.import_module(self._workflow_module)
        if not any(_LOCATES_FILES.search(self._sources[path].decode(errors="replace")) for path in {*reach.used, *imported.used}):
            return [path for path in self._data if not _DOCUMENT.fullmatch(path)]
        return [*self._data, *(path for path in self._sources if path not in reach.used and path not in imported.used)]

    def _reach(self, call: CachedCall) -> Reach:
        reach, names = Reach(self._sources), [name.split(":") for name in sorted(call.names)]
        for module, name in names:
            reach.use(module, name.partition(".")[0])
        for path in self._data:
            if path.endswith(_SETTINGS_SUFFIXES) and path != "pyproject.toml":
                reach.use_mentions(self._files[path][:_SETTINGS_BYTES_MAX].decode(errors="replace"))
        reach.complete()
        if call.takes_objects:
            if not self._workflow_module:  # It is in a notebook.
                raise UnknownReach
            reach.use_passed_objects([self._workflow_module, *(module for module, _ in names)])
            reach.complete()
        return reach

    def _environment(self, uses_libraries: bool) -> dict[str, str]:
        shipped = [entry for entry in self._digests.items() if entry[0].startswith(f"{LIBRARY_DIRECTORY}/") and PICKLED_MODULE not in entry[0]]
        digests = {"tutti package or project metadata": text_digest(shipped)}
        if LOCK_NAME in self._digests:
            return digests | {"locked packages": self._digests[LOCK_NAME]}
        return digests | ({UNLOCKED_LABEL: self._installed_packages} if uses_libraries else {})

    @functools.cached_property
    def _installed_packages(self) -> str:
        return text_digest([sys.version_info[:2], sorted({f"{package.name} {package.version}" for package in importlib.metadata.distributions()})])
