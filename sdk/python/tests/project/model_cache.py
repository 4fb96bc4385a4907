"""A step that keeps a file in its cache directory. It needs no library, so it also runs in a sandbox."""

import os
from pathlib import Path

import tutti


@tutti.step
def download(size: int) -> bool:
    """Whether the model was in the cache."""
    model = Path(os.environ["XDG_CACHE_HOME"], "model")
    was_cached = model.exists()
    model.write_bytes(os.urandom(size))
    return was_cached


@tutti.workflow
def cached(size: int = 10) -> bool:
    return download(size)
