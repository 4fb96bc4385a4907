"""Workflows of the project `store`, for environments."""

import tutti


@tutti.step
def announce(schema: str) -> str:
    """The result is too long for a parameter, so it is stored as a blob."""
    with tutti.Client() as client:
        client.signal("store.loaded", schema=schema)
    return schema * 20_000


@tutti.workflow(id="store.child")
def child(schema: str) -> str:
    return announce(schema)


@tutti.workflow(id="store.parent")
def parent(schema: str = "live") -> str:
    return child(schema)
