"""Passes the content of a file or a directory.

A directory is a zip archive. For a link, it has what the link leads to, or an empty directory, so
that a reader of release 0.3.0 gets the same files as before. The comment of that entry names the
target.

Steps can run on different nodes, so a returned `Path` is uploaded, and the reader gets a local
copy. An archive can also be an argument of a start, so `_extract` does not trust it: nothing is
written through a link, no link may lead out of the directory, and its size is limited.
"""

from __future__ import annotations

import os
import shutil
import stat
import zipfile
import zlib
from collections.abc import Callable

from tutti._values import formats
from tutti._values.project_copy import ProjectCopy
from tutti._values.store import BlobRef, BlobStore, file_states
from tutti.errors import EncodingError

_LINK = b"link:"
_IN_BUNDLE = "tutti-bundle:"
# An archive that is not trusted may unpack to this size, or to this multiple of its own.
_UNPACKED_BYTES_MAX = 256 << 20
_EXPANSION_MAX = 100
_ENTRIES_MAX = 100_000


def portable_name(path: str, bundle_digest: str) -> str | None:
    """Returns a name for a path in the bundle that is valid on every node, or None for other paths.
    Each node unpacks the bundle into another directory.
    """
    bundle = os.environ.get("TUTTI_BUNDLE")
    for directory in (bundle, os.path.realpath(bundle)) if bundle else ():
        if os.path.join(path, "").startswith(os.path.join(directory, "")):
            return _IN_BUNDLE + bundle_digest + path.removeprefix(directory)
    return None


def local_name(name: str) -> str:
    """Reverses `portable_name`."""
    is_portable = name.startswith(_IN_BUNDLE) and "TUTTI_BUNDLE" in os.environ
    return os.path.join(os.environ["TUTTI_BUNDLE"], name.partition("/")[2]) if is_portable else name


def _is_inside(path: str, directory: str) -> bool:
    return os.path.join(os.path.realpath(path), "").startswith(
        os.path.join(os.path.realpath(directory), "")
    )


def _link_target(path: str, directory: str) -> str:
    """Returns the target to store for a link that ends inside the directory. If the link leaves the
    directory on its way, as an absolute one does, the result is the direct relative path.
    """
    target, parent = os.readlink(path), os.path.dirname(path)
    parts = target.split("/")
    stays_inside = not os.path.isabs(target) and all(
        _is_inside(os.path.join(parent, *parts[: end + 1]), directory) for end in range(len(parts))
    )
    return (
        target
        if stays_inside
        else os.path.relpath(os.path.realpath(path), os.path.realpath(parent))
    )


def _expands_too_much(entries: list[zipfile.ZipInfo], archive_bytes: int) -> bool:
    unpacked = sum(entry.file_size for entry in entries)
    return unpacked > max(_UNPACKED_BYTES_MAX, _EXPANSION_MAX * archive_bytes)


def _write_archive(
    directory: str,
    destination: str,
    report_loss: Callable[[str], None],
    compression: int = zipfile.ZIP_DEFLATED,
) -> None:
    with zipfile.ZipFile(destination, "w", compression, strict_timestamps=False) as archive:
        for parent, directories, files in os.walk(
            directory, onerror=lambda error: report_loss(f"a directory is left empty: {error}")
        ):
            directories.sort()
            for path in (os.path.join(parent, name) for name in (*directories, *sorted(files))):
                name = os.path.relpath(path, directory)
                if not os.path.isfile(path) and not os.path.isdir(path):
                    report_loss(
                        f"{name} in {directory} is left out, because it is a broken link or a special file"
                    )
                    continue
                archive.write(path, name)
                if os.path.islink(path) and _is_inside(path, directory):
                    archive.filelist[-1].comment = _LINK + os.fsencode(
                        _link_target(path, directory)
                    )
                elif os.path.islink(path) and os.path.isdir(path):
                    report_loss(
                        f"{name} in {directory} is left empty, because it is a link to a directory outside. Copy that directory"
                    )
    # A reader that does not trust the archive would reject it.
    if _expands_too_much(archive.filelist, os.path.getsize(destination)):
        _write_archive(directory, destination, lambda _: None, zipfile.ZIP_STORED)


def write_path(source: str, store: BlobStore, report_loss: Callable[[str], None]) -> BlobRef:
    """Uploads a file, or a directory as an archive, and returns the reference."""
    name, path = os.path.basename(os.path.abspath(source)), store.new_path()
    if os.path.isdir(source):
        _write_archive(source, path, report_loss)
        return formats.write_file(path, store, format="directory", name=name)
    if not os.path.isfile(source):
        raise EncodingError(
            f"the file {source} does not exist. A Path passes the content of a file; to pass only its name, use str"
        )
    mode = {"executable": True} if os.stat(source).st_mode & stat.S_IXUSR else {}
    return formats.write_file(
        shutil.copyfile(source, path), store, format="file", name=name, **mode
    )


def _make_executable(path: str) -> None:
    mode = stat.S_IMODE(os.stat(path).st_mode)
    os.chmod(path, mode | (mode & 0o444) >> 2)


def _check_size(archive: zipfile.ZipFile) -> None:
    """`zipfile` extracts no more than an entry declares."""
    entries = archive.infolist()
    if len(entries) > _ENTRIES_MAX:
        raise EncodingError(
            f"the directory has {len(entries):,} entries, and at most {_ENTRIES_MAX:,} are unpacked. Pass an archive as a file instead"
        )
    if _expands_too_much(entries, os.path.getsize(archive.filename or "")):
        raise EncodingError(
            f"the directory would unpack to more than {_UNPACKED_BYTES_MAX >> 20} MiB and {_EXPANSION_MAX} times its packed size. "
            "Pass an archive as a file instead"
        )


def _extract(archive: zipfile.ZipFile, directory: str, is_trusted: bool = False) -> None:
    """The archive may be an argument of a start, so no entry is written through a link, and no link may lead outside."""
    if not is_trusted:
        _check_size(archive)
    extracted = {archive.extract(entry, directory): entry for entry in archive.infolist()}
    links = {
        path: os.fsdecode(entry.comment.removeprefix(_LINK))
        for path, entry in extracted.items()
        if entry.comment.startswith(_LINK)
    }
    for path, entry in extracted.items():
        # The upper 16 bits of `external_attr` are the Unix mode.
        if not entry.is_dir() and entry.external_attr >> 16 & stat.S_IXUSR:
            _make_executable(path)
    for path in links:
        if path == directory or any(
            other.startswith(os.path.join(path, ""))
            for other in extracted
            if extracted[path].is_dir()
        ):
            raise EncodingError(
                f"the link {extracted[path].filename} of the directory has content of its own"
            )
    # Links are created last, so nothing above was written through one.
    for path, target in links.items():
        (os.rmdir if extracted[path].is_dir() else os.remove)(path)
        os.symlink(target, path)
    if outside := [path for path in links if not _is_inside(path, directory)]:
        raise EncodingError(f"the link {extracted[outside[0]].filename} leads out of its directory")


def read_path(ref: BlobRef, store: BlobStore, is_trusted: bool = False) -> str:
    """Downloads a file or a directory to a temporary location, and returns its path."""
    name = os.path.basename(ref.get("name", "")).removeprefix("..") or "file"
    if ref.get("format") != "directory":
        path = formats.local_copy(ref, store, name)
        if ref.get("executable"):
            _make_executable(path)
        store.received[path] = file_states(path)
        return path
    path, directory = formats.local_copy(ref, store), store.new_path(name)
    os.mkdir(directory)
    try:
        with zipfile.ZipFile(path) as archive:
            _extract(archive, directory, is_trusted)
    except (zipfile.BadZipFile, zlib.error, EOFError, RuntimeError, ValueError, OSError) as error:
        raise EncodingError(f"cannot unpack the directory {name}: {error}") from None
    os.remove(path)
    store.received[directory] = file_states(directory)
    return directory


def receive_path(ref: BlobRef, store: BlobStore, is_trusted: bool) -> str:
    """Returns the local path for a received Path, at its original place in the project if possible.

    Only a trusted value is put there, because an argument of a start must not replace a project's
    file.
    """
    if ProjectCopy.current and (
        shared := ProjectCopy.current.shared_path(str(ref.get("origin", "")))
    ):
        return shared
    path = copy = read_path(ref, store, is_trusted)
    if (
        is_trusted
        and ProjectCopy.current
        and "origin" in ref
        and (path := ProjectCopy.current.restore(copy, ref["origin"])) != copy
    ):
        del store.received[copy]
    return path
