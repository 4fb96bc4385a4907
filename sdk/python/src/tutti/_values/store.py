"""Where the bytes of large values are kept.

A value that is too large for a parameter becomes a blob, and the parameter has a reference to it.
`BlobStore` is the interface that the codec uses, and its implementation without a server.
Subclasses replace `put`, `get` and `read_range` with requests. Small values can share one blob,
from which `read_part` reads a range.
"""

from __future__ import annotations

import os
from typing import Any

BlobRef = dict[str, Any]
DIRECTORY_PREFIX = ".tutti-values-"
# For less data, a temporary file costs more than decoding the value.
_SMALL_BYTES_MAX = 1 << 20

# A reader that needs more parts of a blob than this probably needs all of them.
_RANGE_READS_MAX = 4
# The results of a loop alternate between a table, its large entries, and their parts.
_CACHED_PACKS_MAX = 4


def is_small(ref: BlobRef) -> bool:
    """Whether the content is known to be small enough to read it in memory."""
    size = ref["part"][1] if "part" in ref else ref.get("size")
    return isinstance(size, int) and size <= _SMALL_BYTES_MAX


def file_states(path: str) -> dict[str, tuple[int, int]]:
    """The size and modification time of a file, or of each file in a directory."""
    paths = (
        [path]
        if os.path.isfile(path)
        else [os.path.join(parent, name) for parent, _, names in os.walk(path) for name in names]
    )
    return {
        name: (status.st_size, status.st_mtime_ns)
        for name, status in zip(paths, map(os.lstat, paths), strict=True)
    }


class BlobStore:
    """Keeps blobs as files in a temporary directory, which is all that plain function calls need.

    `received` has the `file_states` of the copies that were made for `Path` values."""

    def __init__(self, parent: str | None = None) -> None:
        self.received: dict[str, dict[str, tuple[int, int]]] = {}
        self._parent = parent
        self._directory: str | None = None
        self._path_count = 0
        self._range_reads: dict[str, int] = {}
        self._packs: dict[str, bytes] = {}

    def new_path(self, name: str = "blob") -> str:
        """A path in a new directory that is removed by `clear`, or when the process exits."""
        import tempfile

        if self._directory is None:
            import atexit

            self._directory = tempfile.mkdtemp(prefix=DIRECTORY_PREFIX, dir=self._parent)
            atexit.register(self.clear)
        # Paths sort by their names, and then in the order of their arrival. Readers of tables would take `key=value` for a partition.
        label = os.fsencode(os.path.basename(name).replace("=", "_"))[:200].decode(errors="ignore")
        self._path_count += 1
        return os.path.join(
            tempfile.mkdtemp(prefix=f"{label}-{self._path_count:08}-", dir=self._directory), name
        )

    def clear(self) -> None:
        """Removes all local files."""
        if self._directory is not None:
            import atexit
            import shutil

            shutil.rmtree(self._directory, ignore_errors=True)
            atexit.unregister(self.clear)
            self._directory = None
            self.received.clear()

    def put(self, path: str) -> BlobRef:
        """Stores the file at a path from `new_path`, and takes ownership of the file."""
        return {"path": path}

    def put_bytes(self, data: bytes) -> BlobRef:
        with open(path := self.new_path(), "wb") as file:
            file.write(data)
        return self.put(path)

    def get(self, ref: BlobRef, name: str = "blob") -> str:
        """Returns the path of a copy that belongs to the caller."""
        import shutil

        return shutil.copyfile(ref["path"], self.new_path(name))

    def read(self, ref: BlobRef) -> bytes:
        """Returns the content of a blob."""
        with open(path := self.get(ref), "rb") as file:
            data = file.read()
        os.remove(path)
        return data

    def read_range(self, ref: BlobRef, offset: int, size: int) -> bytes:
        return self.read(ref)[offset : offset + size]

    def read_part(self, ref: BlobRef) -> bytes:
        """Returns a part that a `Packer` has joined with others. A wrong checksum makes it read the whole blob, whose digest is verified."""
        import binascii

        (offset, size), checksum, ref = ref["part"], ref.get("crc"), ref["pack"]
        if size == 0:
            return b""
        key = ref.get("sha256") or ref["path"]
        self._range_reads[key] = self._range_reads.get(key, 0) + 1
        if self._range_reads[key] <= _RANGE_READS_MAX:
            part = self.read_range(ref, offset, size)
            if checksum in (None, binascii.crc32(part)):
                return part
        pack = self._packs.pop(key, None) or self.read(ref)
        self._packs = dict([*self._packs.items(), (key, pack)][-_CACHED_PACKS_MAX:])
        return pack[offset : offset + size]
