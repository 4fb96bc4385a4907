"""Keeps the number of blobs of a value bounded, however many frames, arrays and objects it contains."""

from __future__ import annotations

import os

from tutti._values.store import BlobRef, BlobStore

_SEPARATE_BLOBS_MAX = 8
# The largest blob that every cluster accepts.
_PACK_BYTES_MAX = 4 << 20


class Packer(BlobStore):
    """Stores the first parts of a value and its large parts as blobs, and joins the others into shared blobs.

    The reference to a joined part has `part`, with its offset and size. It is complete only after `flush`. Without `joins`, each
    part is a blob."""

    def __init__(self, store: BlobStore, joins: bool = True) -> None:
        super().__init__()
        self._joins = joins
        self.joined_count = 0
        self._store = store
        self._count = 0
        self._pack = bytearray()
        self._pending: list[BlobRef] = []

    def new_path(self, name: str = "blob") -> str:
        return self._store.new_path(name)

    def put(self, path: str) -> BlobRef:
        self._count += 1
        size = os.path.getsize(path)
        if not self._joins or self._count <= _SEPARATE_BLOBS_MAX or size > _PACK_BYTES_MAX // 2:
            return self._store.put(path)
        if len(self._pack) + size > _PACK_BYTES_MAX:
            self.flush()
        self._pending.append({"part": [len(self._pack), size]})
        with open(path, "rb") as file:
            self._pack += file.read()
        os.remove(path)
        self.joined_count += 1
        return self._pending[-1]

    def flush(self) -> None:
        if not self._pending:
            return
        with open(path := self.new_path(), "wb") as file:
            file.write(self._pack)
        pack = self._store.put(path)
        for ref in self._pending:
            ref.update(pack)
        self._pack, self._pending = bytearray(), []
