"""Where a file is stored: on the node or in S3. Publishing replaces it in one step."""

from __future__ import annotations

import contextlib
import fcntl
import os
import shutil
import tempfile
from collections.abc import Iterator
from typing import Any

from tutti._data import connection, database_file, s3, stop
from tutti._data.copy.settings import Location
from tutti._data.datasets import Dataset
from tutti._data.errors import DataError

_PART_BYTES = 16 << 20
_PARTS_MAX = 10_000


def scratch_path() -> str:
    return os.path.join(tempfile.mkdtemp(), "file")


class LocalFile:
    def __init__(self, location: Location) -> None:
        if "://" in location.path:
            raise DataError(f"copy.{location.side}.path is a URL. For s3://, set copy.{location.side}.connection; other URLs are not supported")
        self.name = location.path
        self._path = os.path.realpath(location.path)
        self.dataset = Dataset("file", self._path if os.path.isabs(location.path) else location.path)
        database_file.check_persistent(self._path, f"copy.{location.side}.path")
        if os.path.exists(self._path) and not os.path.isfile(self._path):
            raise DataError(f"{self.name} is not a regular file")

    def fetch(self, prefix_bytes: int | None = None) -> str | None:
        """A local path with the content, or None if there is no such file."""
        return self._path if os.path.exists(self._path) else None

    @contextlib.contextmanager
    def locked(self) -> Iterator[None]:
        """Keeps two steps that rewrite the file from losing each other's rows. The file itself is replaced, so its directory is locked."""
        os.makedirs(os.path.dirname(self._path), exist_ok=True)
        directory = os.open(os.path.dirname(self._path), os.O_RDONLY)
        try:
            with contextlib.suppress(OSError):  # NFS cannot lock a directory.
                fcntl.flock(directory, fcntl.LOCK_EX)
            yield
        finally:
            os.close(directory)

    def publish(self, path: str) -> None:
        directory = os.path.dirname(self._path)
        os.makedirs(directory, exist_ok=True)
        staged = os.path.join(directory, f".tutti-{os.urandom(8).hex()}.tmp")
        try:
            shutil.copyfile(path, staged)
            _sync(staged)
            if os.path.exists(self._path):
                shutil.copymode(self._path, staged)
            os.replace(staged, self._path)
        finally:
            with contextlib.suppress(FileNotFoundError):
                os.remove(staged)
        _sync(directory)


def _sync(path: str) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


class S3File:
    def __init__(self, location: Location) -> None:
        self._connection = connection.load(location.connection_variable)
        self._client = s3.client(self._connection)
        bucket, key = s3.locate(self._connection, location.path)
        self._address = {"Bucket": bucket, "Key": key}
        self._condition: dict[str, str] = {}
        self.name = f"s3://{bucket}/{key}"
        self.dataset = Dataset(f"s3://{bucket}", key)

    def fetch(self, prefix_bytes: int | None = None) -> str | None:
        """With `prefix_bytes`, a long text file is cut after a line. A later `publish` fails if the object has changed since."""
        path = scratch_path()
        with s3.translated_errors(self._connection, f"read {self.name}"):
            try:
                response = self._client.get_object(**self._address)
            except self._client.exceptions.NoSuchKey:
                self._condition = {"IfNoneMatch": "*"}
                return None
            self._condition = {"IfMatch": response["ETag"]}
            with open(path, "wb") as file, contextlib.closing(response["Body"]) as body:
                for block in body.iter_chunks(1 << 20):
                    # A NUL shows compressed or UTF-16 data, which cannot be cut at a newline byte.
                    if prefix_bytes and file.tell() >= prefix_bytes and b"\n" in block and b"\0" not in block:
                        file.write(block[:block.index(b"\n") + 1])
                        break
                    file.write(block)
        return path

    def locked(self) -> contextlib.AbstractContextManager[None]:
        return contextlib.nullcontext()

    def publish(self, path: str) -> None:
        size = os.path.getsize(path)
        with s3.translated_errors(self._connection, f"write {self.name}"), open(path, "rb") as file:
            if size <= _PART_BYTES:
                self._client.put_object(Body=file, **self._address, **self._condition)
                return
            upload = {"UploadId": self._client.create_multipart_upload(**self._address)["UploadId"], **self._address}
            try:
                parts: list[dict[str, Any]] = []
                while part := file.read(max(_PART_BYTES, size // _PARTS_MAX + 1)):
                    stop.check()
                    number = len(parts) + 1
                    parts.append({"PartNumber": number, "ETag": self._client.upload_part(Body=part, PartNumber=number, **upload)["ETag"]})
                self._client.complete_multipart_upload(MultipartUpload={"Parts": parts}, **upload, **self._condition)
            except BaseException:
                with contextlib.suppress(Exception):  # The first error is the one to report.
                    self._client.abort_multipart_upload(**upload)
                raise


def open_file(location: Location) -> LocalFile | S3File:
    return S3File(location) if location.connection else LocalFile(location)
