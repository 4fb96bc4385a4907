"""Where the bytes of large values are kept."""

from __future__ import annotations

import os
from typing import Any

BlobRef = dict[str, Any]


class BlobStore:
    """Keeps blobs as files in a temporary directory, which is all that plain function calls need."""

    def __init__(self, parent: str | None = None) -> None:
        self._parent = parent
        self._directory: str | None = None

    def new_path(self, name: str = "blob") -> str:
        """A path in a new directory that is removed by `clear`, or when the process exits."""
        import tempfile

        if self._directory is None:
            import atexit

            self._directory = tempfile.mkdtemp(prefix=".tutti-values-", dir=self._parent)
            atexit.register(self.clear)
        return os.path.join(tempfile.mkdtemp(dir=self._directory), name)

    def clear(self) -> None:
        """Removes all local files."""
        if self._directory is not None:
            import atexit
            import shutil

            shutil.rmtree(self._directory, ignore_errors=True)
            atexit.unregister(self.clear)
            self._directory = None

    def put(self, path: str) -> BlobRef:
        """Stores the file at a path from `new_path`, and takes ownership of the file."""
        return {"path": path}

    def get(self, ref: BlobRef, name: str = "blob") -> str:
        """Returns the path of a copy that belongs to the caller."""
        import shutil

        return shutil.copyfile(ref["path"], self.new_path(name))
