"""Steps that share an interpreter, and exchange values that are stored as blobs."""

import os

import tutti

MODEL: bytes | None = None


@tutti.step
def grow(data: bytes) -> bytes:
    global MODEL  # noqa: PLW0603
    if MODEL is None:
        MODEL = os.urandom(1 << 20)
    return data + MODEL


@tutti.workflow(step_defaults={"reuse": True})
def growing() -> bytes:
    return grow(grow(grow(b"")))
