"""The options that say where a step runs and what it reserves there."""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import Any

NODE_OPTIONS = frozenset({"image", "sandbox", "labels"})
# With the entries of the option `kubernetes` that set the same limits.
RESOURCE_OPTIONS = {"cpus": "cpu", "memory_mb": "memory", "gpus": "gpu"}


def _pod_entries(options: Mapping[str, Any]) -> dict[str, Any]:
    pod = options.get("kubernetes")
    return (
        {name: value for name, value in pod.items() if value is not None}
        if isinstance(pod, Mapping)
        else {}
    )


def resource_settings(options: Mapping[str, Any]) -> dict[str, Any]:
    """The step parameters for the resource options. Raises ValueError for an invalid amount."""
    request = {name: options[name] for name in RESOURCE_OPTIONS if name in options}
    if request.keys() == {"memory_mb"} and "kubernetes" not in options:
        return {"job_memory_mb": request["memory_mb"]}
    for name, amount in request.items():
        if (
            type(amount) not in ((int, float) if name == "cpus" else (int,))
            or not 0 <= amount < math.inf
        ):
            raise ValueError(
                f"the option {name} must be {'a number' if name == 'cpus' else 'an int'} of 0 or more, not {amount!r}"
            )
        if amount and RESOURCE_OPTIONS[name] in _pod_entries(options):
            raise ValueError(
                f"the option {name} and the entry {RESOURCE_OPTIONS[name]} of kubernetes set the same limit; remove one"
            )
    return {"job_resources": request} if request else {}


def package_list(options: Mapping[str, Any]) -> list[str]:
    """The server checks the form of each package."""
    packages = options.get("packages", ())
    if not isinstance(packages, list | tuple) or not all(
        isinstance(package, str) for package in packages
    ):
        raise ValueError(
            f'the option packages must be a list such as ["polars==1.9.0"], not {packages!r}'
        )
    if packages and "image" in options:
        raise ValueError(
            "the option packages does not apply to a step with an image; install the packages in the image"
        )
    return sorted(set(packages))


def compatible_defaults(defaults: Mapping[str, Any], own: Mapping[str, Any]) -> dict[str, Any]:
    """A step's own choice of a pod, a node or a limit replaces the defaults that would contradict it."""
    dropped = {"packages"} if "image" in own else set()
    if "kubernetes" in own:
        dropped |= {
            *NODE_OPTIONS,
            *(name for name, entry in RESOURCE_OPTIONS.items() if entry in _pod_entries(own)),
        }
    elif own.keys() & NODE_OPTIONS:
        dropped.add("kubernetes")
    kept = {name: value for name, value in defaults.items() if name not in dropped}
    if pod := _pod_entries(kept):
        replaced = {entry for name, entry in RESOURCE_OPTIONS.items() if name in own}
        kept["kubernetes"] = {name: value for name, value in pod.items() if name not in replaced}
    return kept
