"""Builds the zip archive with a workflow's code. The same files always give the same bytes, so an
unchanged workflow is not pushed again.

Each archive starts with this package, so a step runs with the version that compiled it. Then follow
the project's files and the generated ones in `.tutti`, sorted by name. The common start and the
compressed entries are shared between the bundles of a project, which can have hundreds. `export`
decides which files a bundle has.
"""

from __future__ import annotations

import contextlib
import functools
import importlib.util
import os
import pathlib
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass

from tutti._project.archive import ArchiveStart, Entry, compress, entry_name
from tutti._project.deflate_cache import deflate_all
from tutti._project.layout import ProjectFiles, list_files
from tutti._project.lock import LOCK_NAME
from tutti._values.portable_pickle import SPARE_CLOUDPICKLE
from tutti._values.project_directory import IN_PLACE_HINT
from tutti.errors import TuttiError

LIBRARY_DIRECTORY = ".tutti/lib"
_PACKAGE = os.path.dirname(os.path.dirname(__file__))
_BYTES_MAX = 64 << 20
_UNPACKED_BYTES_MAX = 256 << 20
_FILES_MAX = 20_000
_NAMED_MAX = 100
_PRECOMPRESSED_BYTES_MAX = 64 << 20
# The parts of this package that only data steps (SQL, Copy, dbt, Spark) need, about a third of it.
# Such a step runs the copy in its bundle if it has one.
_DATA_STEP_CODE = (
    "_data/copy/",
    "_data/dbt/",
    "_data/drivers/",
    "_data/spark/",
    "_data/pylock.toml",
)

# Compressed entries by name, content and executable bit. The content is part of the key, so an
# entry cannot be stale.
Precompressed = Mapping[tuple[str, bytes, bool], Entry]


@dataclass(frozen=True)
class Bundle:
    data: bytes
    sha256: str
    file_count: int
    left_out: list[str]  # As possible credentials.
    files: frozenset[str]  # Their paths on this machine.
    root: str
    undecided: list[str]  # The names of the files that a shared server must not get.

    def manifest_blob(self, archive: pathlib.Path) -> dict[str, object]:
        """Describes the bundle, which is stored in `archive`, for the `tutti` program."""
        return {
            "sha256": self.sha256,
            "size": len(self.data),
            "path": str(archive),
            "root": self.root,
            "undecided": self.undecided,
        }

    def summary(self) -> str:
        return f"Bundled {self.file_count} {'file' if self.file_count == 1 else 'files'} ({len(self.data) // 1024} KiB)"

    def notices(self, has_imported_env: bool = False) -> list[str]:
        notices = []
        if left_out := [
            name
            for name in self.left_out
            if not (has_imported_env and os.path.basename(name) == ".env")
        ]:
            notices.append(
                f"Left out as possible credentials, or by .git/info/exclude: {_listed(left_out)}. "
                "To include one, add the line !NAME to .tuttiignore"
            )
        return notices


def _listed(names: list[str]) -> str:
    more = len(names) - _NAMED_MAX
    return ", ".join(names[:_NAMED_MAX]) + (f" and {more} more" if more > 0 else "")


def _is_executable(path: str) -> bool:
    return bool(os.stat(path).st_mode & 0o100)


def precompress(files: Iterable[tuple[str, str]]) -> Precompressed:
    """Compresses the files that many bundles will have. Each is given as its project's root and its
    path.
    """
    entries, size = {}, 0
    for root, path in files:
        with contextlib.suppress(OSError, UnicodeError):  # Only a bundle that has the file fails.
            if (size := size + os.path.getsize(path)) > _PRECOMPRESSED_BYTES_MAX:
                break
            key = entry_name(path, root), pathlib.Path(path).read_bytes(), _is_executable(path)
            entries[key] = compress(*key)
    return entries


def cloudpickle_files() -> list[pathlib.Path]:
    """Empty if it is not installed, as is possible with the SDK that the `tutti` program embeds."""
    spec = importlib.util.find_spec("cloudpickle")
    return sorted(pathlib.Path(spec.origin).parent.glob("*.py")) if spec and spec.origin else []


@functools.cache
def _package_entries() -> dict[str, Entry]:
    paths = {
        path[len(_PACKAGE) + 1 :].replace(os.path.sep, "/"): path
        for directory, _, files in os.walk(_PACKAGE)
        if os.path.basename(directory) != "__pycache__"
        for file in files
        if not (path := os.path.join(directory, file)).endswith(".pyc")
    }
    paths |= {f"{SPARE_CLOUDPICKLE}/{path.name}": str(path) for path in cloudpickle_files()}
    contents = {name: pathlib.Path(paths[name]).read_bytes() for name in sorted(paths)}
    return {
        name: compress(f"{LIBRARY_DIRECTORY}/tutti/{name}", contents[name], deflated=data)
        for name, data in zip(contents, deflate_all(list(contents.values())), strict=True)
    }


@functools.cache
def package_archive(for_data_steps: bool) -> ArchiveStart:
    """The start of every bundle. A step runs with the version of this package that traced it, and nodes need none installed."""
    return ArchiveStart(
        [
            entry
            for name, entry in _package_entries().items()
            if for_data_steps or not name.startswith(_DATA_STEP_CODE)
        ]
    )


def has_data_step_code() -> bool:
    """False in a step whose bundle was built without it."""
    return os.path.exists(os.path.join(_PACKAGE, _DATA_STEP_CODE[0]))


def _too_large(root: str, files: Mapping[str, str], problem: str) -> TuttiError:
    sizes: dict[str, int] = {}
    for name, path in files.items():
        # A large file is reported by itself, and the others are summed by their top directory.
        top = name if os.path.getsize(path) > _BYTES_MAX // 32 else name.partition("/")[0]
        sizes[top] = sizes.get(top, 0) + os.path.getsize(path)
    largest = ", ".join(
        f"{name} ({sizes[name] / 2**20:.1f} MiB)"
        for name in sorted(sizes, key=sizes.__getitem__, reverse=True)[:5]
    )
    return TuttiError(
        f"the files in {root} {problem}. The largest entries are {largest}. List what steps do not need in .tuttiignore. "
        f"Read large data from object storage, or from an absolute path on the nodes. {IN_PLACE_HINT}"
    )


def build_bundle(
    root: str,
    required: Collection[str],
    generated: Mapping[str, bytes],
    whole_project: bool,
    outside: Mapping[str, str] | None = None,
    left_out: Iterable[str] = (),
    omitted: Collection[str] = (),
    listed: ProjectFiles | None = None,
    for_data_steps: bool = True,
    precompressed: Precompressed | None = None,
    undecided: Iterable[str] = (),
) -> Bundle:
    """Builds the archive of the project in `root`.

    - `required` files are included even if they are ignored or `omitted`.
    - `generated` has the contents of further files, and `outside` has the paths of files from
      outside `root`, both by their names in the bundle.
    - `whole_project` adds all files that `list_files(root)` includes. `listed` is that result, if
      the caller has it.
    - `left_out` is what the caller's own listings have left out, for the notice, and `undecided`
      are their undecided files.
    """
    listed = (listed or list_files(root)) if whole_project else ProjectFiles()
    included = [path for path in listed.included if path not in omitted]
    project = {entry_name(path, root): path for path in (*included, *required)} | dict(
        outside or {}
    )
    for name in (LOCK_NAME, "uv.lock"):  # Only the exported lock decides about the environment.
        project.pop(name, None)
    if (
        len(project) > _FILES_MAX - 1000
        or len(generated) > _FILES_MAX
        or sum(map(os.path.getsize, project.values())) > _UNPACKED_BYTES_MAX
    ):
        raise _too_large(
            root, project, f"exceed {_FILES_MAX - 1000} files or {_UNPACKED_BYTES_MAX >> 20} MiB"
        )
    start = package_archive(for_data_steps)
    entries, size = [], 0
    for name in sorted({*project, *generated} - start.names):
        content = generated[name] if name in generated else pathlib.Path(project[name]).read_bytes()
        key = name, content, name in project and _is_executable(project[name])
        entries.append((precompressed or {}).get(key) or compress(*key))
        if (size := size + len(entries[-1].record)) > _BYTES_MAX:
            break
    data, sha256 = start.completed(entries)
    if len(data) > _BYTES_MAX:
        raise _too_large(root, project, f"exceed {_BYTES_MAX >> 20} MiB when compressed")
    missing = {*listed.left_out, *left_out} - {*project.values()}
    packed = frozenset(project.values())
    undecided = packed & {*undecided, *set(listed.undecided).difference(required)}
    return Bundle(
        data,
        sha256,
        len(project),
        sorted(entry_name(path, root) for path in missing),
        packed,
        root,
        sorted(entry_name(path, root) for path in undecided),
    )
