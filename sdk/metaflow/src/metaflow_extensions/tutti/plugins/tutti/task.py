"""Runs Metaflow's `init` and `step` commands inside a Tutti step."""

from __future__ import annotations

import hashlib
import json
import os
import runpy
import sys
import time
from typing import Any

from metaflow import Task
from metaflow.mflog import TASK_LOG_SOURCE, mflog
from metaflow.plugins.cards.card_client import get_cards
from metaflow.plugins.cards.exception import CardNotPresentException
from metaflow.plugins.exit_hook import exit_hook_script

import tutti

from .decorator import STATE

_LOG_BYTES_MAX = 1 << 20


class _CopiedStream:
    """Keeps a copy of the first lines that a task prints, for `Task.stdout` and `Task.stderr` in Metaflow's client."""

    def __init__(self, stream: Any) -> None:
        self._stream = stream
        self._line = b""
        self._copy = bytearray()

    def write(self, text: str) -> Any:
        written = self._stream.write(text)
        if len(self._copy) + len(self._line) < _LOG_BYTES_MAX and isinstance(text, str):
            *lines, self._line = (self._line + text[:_LOG_BYTES_MAX].encode(errors="replace")).split(b"\n")
            self._copy += b"".join(mflog.decorate(TASK_LOG_SOURCE, line + b"\n") for line in lines)
        return written

    def copy(self) -> bytes:
        return bytes(self._copy + (mflog.decorate(TASK_LOG_SOURCE, self._line + b"\n") if self._line else b""))

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)


def _task_id(*identity: object) -> str:
    """The identity includes the task's inputs, so everything downstream of a restarted task also gets a new ID."""
    return "t-" + hashlib.sha256(json.dumps(identity).encode()).hexdigest()[:12]


def _attach_cards(pathspec: str) -> None:
    try:
        cards = get_cards(Task(pathspec, _namespace_check=False))
    except CardNotPresentException:  # Metaflow has logged why. A card never fails its task.
        return
    for number, card in enumerate(cards, start=1):
        name = "".join(character for character in str(card.id or card.type) if character.isalnum() or character == "_")
        with open(os.path.join(os.environ["TUTTI_ATTACHMENTS"], f"card-{number}-{name}.html"), "w", encoding="utf-8") as file:
            file.write(card.get())


class BundledFlow:
    """`settings` is written by `bundle.py`. The arguments of the methods are written by `steps.py`."""

    def __init__(self, bundle: str, settings: dict[str, Any]) -> None:
        self._bundle = bundle
        self._settings = settings
        self._flow_file = os.path.join(bundle, settings["flow_file"])

    def start_run(self, run_number: int, initiator: str, values: dict[str, str], events: dict[str, dict[str, str]]) -> dict[str, str]:
        """Creates the run's `_parameters` task. `events` has the payload of each signal that may have started the run."""
        run_id, triggers = self._run_id(), []
        for trigger in self._settings["triggers"] if initiator == "SIGNAL" else []:
            payload = events[trigger["name"]]
            values |= {name: payload[key] for name, key in trigger["parameters"].items() if payload[key]}
            triggers.append({"name": trigger["name"], "type": trigger["type"], "id": payload["id"] or run_id, "timestamp": int(time.time())})
        task_id = _task_id(run_number, tutti.current().attempt)
        os.environ.update({f"METAFLOW_INIT_{name.upper().replace('-', '_')}": value for name, value in values.items() if value})
        # Click ignores an empty variable. If the default is None, an empty string means that there is no value.
        empty = [f"--{name}=" for name, value in values.items() if not value and name in self._settings["parameters_with_default"]]
        self._call("init", f"--run-id={run_id}", f"--task-id={task_id}", *self._settings["tag_options"], *empty)
        return {"mf_task": f"_parameters/{task_id}", "mf_run": json.dumps({"id": run_id, "events": triggers})}

    def run_task(self, step: str, run: str, run_number: int, inputs: str | list[str], split_index: int | None = None) -> dict[str, Any]:
        settings, context, run_info = self._settings["steps"][step], tutti.current(), json.loads(run)
        paths = [path for path in (inputs.split(",") if isinstance(inputs, str) else inputs) if path]
        if not paths:
            raise tutti.Fatal(f"the step {step} has no input task. A Metaflow step cannot run after a step that was skipped")
        # Restarts and platform retries can exceed the attempts of a task. They continue in a new task.
        generation, retry_count = divmod(context.attempt - 1, settings["attempts"])
        task_id = _task_id(step, paths, split_index, run_number, generation)
        with open(inputs_file := os.path.abspath(".metaflow-inputs"), "w", encoding="utf-8") as file:
            file.write(",".join(f"{run_info['id']}/{path}" for path in paths))
        is_split = split_index is not None and paths[0].partition("/")[0] == settings["foreach_step"]
        STATE.events = run_info["events"]
        STATE.metadata = {"tutti-workflow": self._settings["workflow_id"], "tutti-attempt": context.uuid}
        streams = {"stdout": _CopiedStream(sys.stdout), "stderr": _CopiedStream(sys.stderr)}
        sys.stdout, sys.stderr = streams.values()
        try:
            self._call(*settings["options"], "--with=tutti_internal", "step", step, f"--run-id={run_info['id']}", f"--task-id={task_id}",
                       f"--retry-count={retry_count}", f"--max-user-code-retries={settings['user_retries']}",
                       f"--input-paths-filename={inputs_file}", *([f"--split-index={split_index}"] if is_split else []),
                       *self._settings["tag_options"], f"--namespace={self._settings['namespace']}")
        finally:
            logs = {name: copy for name, stream in streams.items() if (copy := stream.copy())}
            if logs and STATE.datastore:
                STATE.datastore.get_task_datastore(run_info["id"], step, task_id, retry_count, mode="w").save_logs(TASK_LOG_SOURCE, logs)
        pathspec = f"{self._settings['flow_name']}/{run_info['id']}/{step}/{task_id}"
        if settings["has_cards"]:
            _attach_cards(pathspec)
        return {"mf_task": f"{step}/{task_id}", "mf_pathspec": pathspec, "mf_next": STATE.next_step, "mf_splits": STATE.splits}

    def run_hook(self, function: str) -> None:
        self._link_files()
        exit_hook_script.main(self._flow_file, function, f"{self._settings['flow_name']}/{self._run_id()}")

    def _run_id(self) -> str:
        return f"{self._settings['run_prefix']}{tutti.current().instance_id}"

    def _link_files(self) -> None:
        """Flows open their packaged files relative to the working directory, and Metaflow looks there for the local card store."""
        if local_root := os.environ.get("METAFLOW_DATASTORE_SYSROOT_LOCAL"):
            os.symlink(os.path.join(local_root, ".metaflow"), ".metaflow")
        for name in os.listdir(self._bundle):
            if not name.startswith(".") and not os.path.lexists(name):
                os.symlink(os.path.join(self._bundle, name), name)

    def _call(self, *arguments: str) -> None:
        self._link_files()
        sys.argv = [self._flow_file, *self._settings["options"], *arguments]
        # On import, Metaflow adds classes to `__main__`, where pickle looks for them.
        classes = {name: value for name, value in vars(sys.modules["__main__"]).items() if isinstance(value, type)}
        try:
            runpy.run_path(self._flow_file, classes, run_name="__main__")
        except SystemExit as request:
            if request.code:
                # The launcher reports an exception with its type and line.
                raise STATE.exception or request from None
