"""Translates the workflow option `start_on`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

Trigger = dict[str, dict[str, Any]]


def start_on_triggers(option: Any) -> list[Trigger]:
    """The form of YAML. A list of params, such as `["day"]`, is short for `{"day": "$day"}`."""
    triggers = []
    for signals in [option] if isinstance(option, Mapping) else option:
        if not isinstance(signals, Mapping):
            raise ValueError('start_on must map signals to their parameters, such as {"db/orders": {"day": "$day"}}')
        triggers.append({name: _signal_params(params) for name, params in signals.items()})
    return triggers


def _signal_params(params: Mapping[str, Any] | Sequence[str]) -> dict[str, Any]:
    if isinstance(params, Mapping):
        return dict(params)
    return {name: f"${name}" for name in ([params] if isinstance(params, str) else params)}


def key_arguments(triggers: list[Trigger]) -> set[str]:
    """The arguments of the workflow that the triggers set."""
    values = [value for signals in triggers for params in signals.values() for value in params.values()]
    values = [value.get("within") if isinstance(value, Mapping) else value for value in values]
    names = {value[1:].strip("{}") for value in values if isinstance(value, str) and value.startswith("$") and not value.startswith("$$")}
    return {name for name in names if not name.startswith(("RUN_", "TARGET_RUN_"))}
