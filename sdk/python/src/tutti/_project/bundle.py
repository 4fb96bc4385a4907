"""Builds the zip archive with a workflow's code. The same files always give the same bytes, so an unchanged workflow is not pushed again."""

from __future__ import annotations

import functools
import hashlib
import io
import os
import pathlib
import zipfile
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass

import tutti
from tutti._project.layout import ProjectFiles, list_files
from tutti._project.lock import LOCK_NAME
from tutti.errors import TuttiError

LIBRARY_DIRECTORY = ".tutti/lib"
_BYTES_MAX = 16 << 20
_UNPACKED_BYTES_MAX = 256 << 20
_FILES_MAX = 20_000
_NAMED_MAX = 100
# A third of the package. Python steps never import it, but a data step with a bundle runs the copy in that bundle.
_DATA_STEP_CODE = ("_data/copy/", "_data/dbt/", "_data/drivers/", "_data/spark/", "_data/pylock.toml")


@dataclass(frozen=True)
class Bundle:
    data: bytes
    sha256: str
    file_count: int
    left_out: list[str]
    reported: list[str]

    def summary(self) -> str:
        return f"Bundled {self.file_count} {'file' if self.file_count == 1 else 'files'} ({len(self.data) // 1024} KiB)"

    def notices(self) -> list[str]:
        notices = []
        if self.left_out:
            notices.append(f"Left out as possible credentials, or by .git/info/exclude: {_listed(self.left_out)}. "
                           "To include one, add the line !NAME to .tuttiignore")
        if self.reported:
            notices.append(f"warning: packed although they may hold credentials: {_listed(self.reported)}. "
                           "Add NAME to .tuttiignore, or !NAME to keep one")
        return notices


def _listed(names: list[str]) -> str:
    more = len(names) - _NAMED_MAX
    return ", ".join(names[:_NAMED_MAX]) + (f" and {more} more" if more > 0 else "")


def _add_entry(archive: zipfile.ZipFile, name: str, content: bytes, is_executable: bool = False) -> None:
    entry = zipfile.ZipInfo(name)
    entry.create_system = 3
    entry.external_attr = (0o100755 if is_executable else 0o100644) << 16
    archive.writestr(entry, content, zipfile.ZIP_DEFLATED)


@functools.cache
def package_archive(for_data_steps: bool) -> bytes:
    """The start of every bundle. A step runs with the version of this package that traced it, and nodes need none installed."""
    package = os.path.dirname(tutti.__file__)
    paths = [os.path.join(directory, name) for directory, _, names in os.walk(package) for name in names if not name.endswith(".pyc")]
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        for path in sorted(paths):
            name = os.path.relpath(path, package)
            if for_data_steps or not name.startswith(_DATA_STEP_CODE):
                _add_entry(archive, f"{LIBRARY_DIRECTORY}/tutti/{name}", pathlib.Path(path).read_bytes())
    return buffer.getvalue()


def has_data_step_code() -> bool:
    """False in a step whose bundle was built without it."""
    return os.path.exists(os.path.join(os.path.dirname(tutti.__file__), _DATA_STEP_CODE[0]))


def _too_large(root: str, files: Mapping[str, str], problem: str) -> TuttiError:
    sizes: dict[str, int] = {}
    for name, path in files.items():
        top = name.partition("/")[0]
        sizes[top] = sizes.get(top, 0) + os.path.getsize(path)
    largest = ", ".join(f"{name} ({sizes[name] / 2**20:.1f} MiB)" for name in sorted(sizes, key=sizes.__getitem__, reverse=True)[:5])
    return TuttiError(f"the files in {root} {problem}. The largest entries are {largest}. List what steps do not need in .tuttiignore")


def build_bundle(root: str, required: Iterable[str], generated: Mapping[str, bytes], whole_project: bool,
                 outside: Mapping[str, str] | None = None, left_out: Iterable[str] = (), omitted: Collection[str] = (),
                 listed: ProjectFiles | None = None, for_data_steps: bool = True) -> Bundle:
    """`required` files are included even if they are ignored or `omitted`. `outside` are files from outside `root`, by their names in the bundle.

    `left_out` is what the caller's own listings have left out. `listed` is `list_files(root)`, if the caller has it."""
    listed = (listed or list_files(root)) if whole_project else ProjectFiles()
    included = [path for path in listed.included if path not in omitted]
    project = {os.path.relpath(path, root): path for path in (*included, *required)} | dict(outside or {})
    for name in (LOCK_NAME, "uv.lock"):  # Only the exported lock decides about the environment.
        project.pop(name, None)
    if len(project) > _FILES_MAX - 1000 or sum(map(os.path.getsize, project.values())) > _UNPACKED_BYTES_MAX:
        raise _too_large(root, project, f"exceed {_FILES_MAX - 1000} files or {_UNPACKED_BYTES_MAX >> 20} MiB")
    buffer = io.BytesIO(package_archive(for_data_steps))
    with zipfile.ZipFile(buffer, "a") as archive:
        for name in sorted({*project, *generated}.difference(archive.namelist())):
            content = generated[name] if name in generated else pathlib.Path(project[name]).read_bytes()
            _add_entry(archive, name, content, name in project and bool(os.stat(project[name]).st_mode & 0o100))
            if buffer.tell() > _BYTES_MAX:
                break
    data = buffer.getvalue()
    if len(data) > _BYTES_MAX:
        raise _too_large(root, project, f"exceed {_BYTES_MAX >> 20} MiB when compressed")
    missing = {*listed.left_out, *left_out} - {*project.values()}
    return Bundle(data, hashlib.sha256(data).hexdigest(), len(project), sorted(os.path.relpath(path, root) for path in missing),
                  [os.path.relpath(path, root) for path in listed.reported])
