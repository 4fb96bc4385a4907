"""What steps of all kinds have in common."""

from __future__ import annotations

import copy
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from tutti._api.options import StepOptions, check_options

if TYPE_CHECKING:
    from typing_extensions import Self, Unpack


# Without these, a call takes longer or fails, but cannot return another result.
HARMLESS_OPTIONS = frozenset(
    {"retries", "retry_on", "backoff", "backoff_factor", "backoff_max", "timeout", "wait_timeout"}
    | {"timeout_retries", "platform_retries", "failure_mode", "description", "priority"}
    | {"warm", "reuse", "project_secrets", "cpus", "memory_mb"}
    | {"cache", "cache_version", "cache_ignore", "cache_files"}
)


def lost_options_text(called: Any, names: Iterable[str]) -> str:
    """For a step or a workflow that a step calls."""
    return (
        f"{called._name} is a plain function without its options {', '.join(names)}. Call it from a workflow that no step calls, or call "
        f"{called.function.__name__}.function if that is intended"
    )


class Configurable:
    """Each method returns a copy, so a change applies only to the calls of that copy."""

    def __init__(self, name: str, options: StepOptions) -> None:
        check_options(options, StepOptions)
        self._name = name
        self._options = options
        self._after: tuple[Any, ...] = ()

    def named(self, step_id: str) -> Self:
        """Makes `step_id` the ID of the step. Characters that an ID cannot have become `_`, and an ID that is taken gets a number."""
        changed = copy.copy(self)
        changed._name = step_id
        return changed

    def after(self, *results: object) -> Self:
        """Makes the step wait for the steps that produce these results."""
        changed = copy.copy(self)
        changed._after = self._after + results
        return changed

    def options(self, **options: Unpack[StepOptions]) -> Self:
        """Overrides options of `tutti.step`. Raises DefinitionError for an unknown one."""
        check_options(options, StepOptions)
        changed = copy.copy(self)
        changed._options = self._options | options
        return changed
