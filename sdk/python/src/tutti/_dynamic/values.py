"""Encodes the arguments of calls, and decodes their results.

These are the ordinary codecs of `tutti._values` with two additions. An unchanged result is passed
on as the blob that it came from, instead of being uploaded again (see `identity.Origins`). And each
new blob is searched for the driver's secrets, because arguments are stored.
"""

from __future__ import annotations

import os
import pathlib
import sys
from collections.abc import Iterable
from typing import Any

from tutti._dynamic.identity import Identity, Origins, is_local_file, name_in_bundle
from tutti._runtime.server import StepServer
from tutti._values.codec import Codec
from tutti._values.encoder import Encoder
from tutti._values.packing import Packer
from tutti._values.project_paths import portable_text
from tutti._values.schema import Schema
from tutti._values.secrets import Secrets
from tutti._values.store import BlobRef, BlobStore
from tutti._values.stored import Stored
from tutti._values.trees import TAG
from tutti.errors import EncodingError

SECRET_IN_ARGUMENT = "an argument contains a secret, and arguments are stored. Give the step the secret with secrets="
FILE_IN_OBJECT = (
    "a Path in the working directory of the workflow function can only be passed to a Python step or a subworkflow, as an "
    "argument or in a list, a dict or a record"
)


class _CheckedStore(BlobStore):
    def __init__(self, store: BlobStore, secrets: Secrets) -> None:
        super().__init__()
        self._store = store
        self._secrets = secrets

    def new_path(self, name: str = "blob") -> str:
        return self._store.new_path(name)

    def put(self, path: str) -> BlobRef:
        if os.path.getsize(path) and self._secrets.occur_in_file(path):
            raise EncodingError(SECRET_IN_ARGUMENT)
        return self._store.put(path)


class _ArgumentEncoder(Encoder):
    origins: Origins

    def _encode_any(self, value: Any) -> Any:
        if isinstance(value, Stored) and value._encoded:
            return {TAG: value._encoded[0].to_json(), "value": value._encoded[1]}
        return super()._encode_any(value)

    def _encode_stored(self, value: Stored[Any], schema: Schema) -> Any:
        """A replay encodes nothing, so the function's own object must stay unloaded."""
        return super()._encode_stored(
            Stored._deferred(value._loader, value._encoded) if value._loader else value, schema
        )

    def _encode_blob(self, value: Any, schema: Schema) -> Any:
        if isinstance(value, getattr(sys.modules.get("torch.optim"), "Optimizer", ())):
            raise EncodingError(
                "the copy of an optimizer would not update the copy of its model. Create it in the step, and pass its state_dict()"
            )
        if ref := self.origins.find(value):
            return ref
        if (
            schema.kind == "path"
            and isinstance(value, (str, os.PathLike))
            and not is_local_file(pathlib.Path(value), self._for_steps)
        ):
            return (self._for_steps and name_in_bundle(os.fspath(value))) or portable_text(
                os.fspath(value)
            )
        if schema.kind == "pickle":
            (identity := Identity(None)).digest(value)
            if identity.has_local_files:
                raise EncodingError(FILE_IN_OBJECT)
        return super()._encode_blob(value, schema)


class ArgumentCodec(Codec):
    def __init__(
        self,
        store: BlobStore,
        origins: Origins,
        secrets: Secrets,
        for_steps: bool,
    ) -> None:
        super().__init__(
            _CheckedStore(store, secrets),
            for_steps=for_steps,
            keeps_types=True,
            secrets=secrets,
        )
        self._origins = origins

    def encode_all(self, values: Iterable[Any], schema: Schema) -> list[Any]:
        encoder = _ArgumentEncoder(
            packer := Packer(self.store, self.joins),
            self._for_steps,
            self.secrets,
            self.keeps_types,
        )
        encoder.origins = self._origins
        trees = [encoder.encode(value, schema) for value in values]
        packer.flush()
        if encoder.losses and self._for_steps:
            raise EncodingError(encoder.losses[0])
        return trees


class ResultCodec(Codec):
    """For the results of Python steps."""

    store: StepServer

    def __init__(self, store: StepServer, origins: Origins, secrets: Secrets) -> None:
        super().__init__(store, trust=True, secrets=secrets)
        self.origins = origins

    def _decode_blob(self, tree: Any, schema: Schema) -> Any:
        self.origins.add(value := super()._decode_blob(tree, schema), tree)
        return value
