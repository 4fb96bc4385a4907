"""The step of the workflow that evaluates an asset condition with `&`, once for each event. It does not import Airflow.

A DAG has this workflow if its condition has too many alternatives for `start_on`. It then keeps it, because events may be waiting in it.
"""

from __future__ import annotations

import json
import os
from collections.abc import Collection
from typing import Any

from tutti.errors import TuttiError
from tutti_airflow.run.stores import Store
from tutti_airflow.server import Server, is_outage


def signals_in(condition: Any) -> list[str]:
    """A condition is the name of a signal, or a list of "all" or "any" and conditions."""
    return (
        [condition]
        if isinstance(condition, str)
        else sorted({name for part in condition[1:] for name in signals_in(part)})
    )


def holds(condition: Any, signals: Collection[str]) -> bool:
    if isinstance(condition, str):
        return condition in signals
    return (all if condition[0] == "all" else any)(holds(part, signals) for part in condition[1:])


def _payload(server: Server, condition: Any, signal: str) -> dict[str, str] | None:
    """Records this instance's events, and returns the payload that starts the DAG if the waiting
    events now meet the condition. Otherwise it returns None.

    `seen` has the first and the last sequence number of each asset's events. The last event of
    `signal` records up to where they are `consumed`, so a retry neither loses nor repeats a run.
    """
    workflow_id, _, number = os.environ["TUTTI_BLOB_SCOPE"].partition("/")
    store = Store(server, workflow_id, "seen")
    seen = store.all()
    for event in server.elements("workflows", workflow_id, "instances", number, "signal-events"):
        # In an environment, the name of the event has a prefix.
        name = max(
            (name for name in signals_in(condition) if event["name"].endswith(name)), key=len
        )
        numbers = [event["seq_id"], *seen.get(name, ())]
        seen[name] = [min(numbers), max(numbers)]
        store.set(name, seen[name])
    previous = next(server.elements("signals", name=signal, first=1), None)
    consumed = json.loads(previous["payload"]["join"]["consumed"]) if previous else {}
    pending = {
        name: [max(first, consumed.get(name, 0) + 1), last]
        for name, (first, last) in seen.items()
        if last > consumed.get(name, 0) and name in signals_in(condition)
    }
    print(
        "Waiting events:",
        ", ".join(f"{name} ({last - first + 1})" for name, (first, last) in pending.items())
        or "none",
    )
    if not holds(condition, pending):
        return None
    return {
        "events": json.dumps(pending),
        "consumed": json.dumps(consumed | {name: last for name, (_, last) in pending.items()}),
    }


def evaluate(condition: str, signal: str) -> None:
    try:
        payload = _payload(Server(in_step=True), json.loads(condition), signal)
    except TuttiError as error:
        vars(error)["tutti_platform"] = is_outage(error)
        raise
    if payload:
        output = {
            "type": "MAP",
            "evaluated_result": {
                "name": signal,
                "event": os.environ["TUTTI_STEP_UUID"],
                "join": payload,
            },
        }
        with open(os.environ["TUTTI_OUTPUT"], "w", encoding="utf-8") as file:
            json.dump(
                {
                    "params": {},
                    "artifacts": {
                        "maestro_dynamic_output": {
                            "type": "DYNAMIC_OUTPUT",
                            "signal_outputs": [output],
                        }
                    },
                },
                file,
            )
