"""`tutti.current()` in the process of a step.

`StepContext` reads the run's facts from the job's parameters and variables, and reports masks,
attachments and the external ID through files that the node watches. A cached step cannot read
parameters or events outside its cache key, because a later hit would return a result that depends
on another run.
"""

from __future__ import annotations

import json
import os
import sys
import time
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from tutti._api.configurable import HARMLESS_OPTIONS, lost_options_text
from tutti._api.context import Context
from tutti._runtime.run_warnings import warn
from tutti._values.secrets import secrets_of_step
from tutti.errors import Fatal

if TYPE_CHECKING:
    from tutti._api.signal_event import SignalEvent
    from tutti._values.checkpoint import Checkpoints

# A job gets only the built-in parameters that its definition refers to, so each step has one parameter that joins these with slashes.
CONTEXT_PARAM = "tutti_context"
CONTEXT_FIELDS = ("step_id", "step_attempt_id", "RUN_TS", "TARGET_RUN_DATE")
# `WORKFLOW/INSTANCE/RUN` of the run or iteration that the step is in, for a step that reads the results of a loop.
RUN_PARAM = "tutti_run"
_FAILURE_OPTIONS = (
    "retries",
    "retry_on",
    "backoff",
    "backoff_factor",
    "backoff_max",
    "failure_mode",
    "on_failure",
)


def _outside_cache_key(what: str) -> Fatal:
    return Fatal(
        f"a cached step cannot read {what}, because its cache key would not cover it. Pass the value as an argument"
    )


class _CachedStepParams(dict[str, Any]):
    """The server withholds the parameters that are not in the key. A default must not take their place."""

    def __missing__(self, name: str) -> Any:
        raise _outside_cache_key(f"the parameter {name}")

    def get(self, name: str, default: Any = None) -> Any:
        return super().get(name, default) if name.startswith("tutti_") else self[name]


class StepContext(Context):
    def __init__(self, params: dict[str, Any]) -> None:
        super().__init__()
        if CONTEXT_PARAM in params:
            params = (
                dict(zip(CONTEXT_FIELDS, params[CONTEXT_PARAM].split("/"), strict=True)) | params
            )
        self.workflow_id, _, instance_id = os.environ.get("TUTTI_BLOB_SCOPE", "").partition("/")
        self.instance_id = int(instance_id or 0)
        self.step_id = params.get("step_id", "")
        self.attempt = int(params.get("step_attempt_id", 0))
        self.uuid = os.environ.get("TUTTI_STEP_UUID", "")
        self.params = _CachedStepParams(params) if "TUTTI_CACHE_KEY" in os.environ else params
        self._external_id = os.environ.get("TUTTI_EXTERNAL_ID", "")
        self.masked_values = secrets_of_step()
        self.step_options: Mapping[str, Any] = {}  # Those of its decorator.
        self._logged_calls: set[str] = set()
        if call := os.environ.get("TUTTI_CALL"):
            self._call = (
                int(call),
                json.loads(os.fsencode(os.environ.get("TUTTI_CALL_STATE", "null"))),
            )

    def mask(self, value: str) -> None:
        self.masked_values.add(value.encode())
        with open(os.environ["TUTTI_MASK_FILE"], "a", encoding="utf-8") as file:
            file.write(json.dumps(value) + "\n")

    def warn(self, message: str) -> None:
        warn("step_warning", str(message))

    def _note_nested_call(self, called: Any, options: dict[str, Any], has_failed: bool) -> None:
        if lost := [
            name
            for name, value in options.items()
            if (name in _FAILURE_OPTIONS) == has_failed and not self._is_in_effect(name, value)
        ]:
            required = [name for name in lost if name not in HARMLESS_OPTIONS]
            if required and not has_failed:
                raise Fatal(f"inside a step, {lost_options_text(called, required)}")
            if (text := lost_options_text(called, lost)) not in self._logged_calls:
                self._logged_calls.add(text)
                print(f"inside a step, {text}", file=sys.stderr)

    def _is_in_effect(self, option: str, value: Any) -> bool:
        if not value or option in ("description", "priority", "warm", "reuse", "platform_retries"):
            return True
        if option == "env":
            return all(os.environ.get(name) == str(text) for name, text in value.items())
        if option == "secrets" and all(name in os.environ for name in value):
            return True
        return bool(self.step_options.get(option) == value)

    def _attach(self, name: str, content: bytes) -> None:
        with open(os.path.join(os.environ["TUTTI_ATTACHMENTS"], name), "wb") as file:
            file.write(content)

    def _store_external_id(self, value: str) -> None:
        path = os.environ["TUTTI_EXTERNAL_ID_FILE"]
        with open(path, "w", encoding="utf-8") as file:
            file.write(value + "\n")
        while os.path.exists(path):  # The node removes the file when the ID is committed.
            time.sleep(0.02)

    def _open_checkpoints(self) -> Checkpoints:
        from tutti._runtime.checkpoints import ServerCheckpoints

        return ServerCheckpoints(self.uuid)

    def _read_events(self, signal: str | None) -> list[SignalEvent]:
        from tutti._runtime.server import StepServer

        if isinstance(self.params, _CachedStepParams):
            raise _outside_cache_key("the list of signal events")
        return StepServer().events(self.workflow_id, self.instance_id, signal)
