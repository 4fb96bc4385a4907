"""`tutti.Run`: a handle with which a user follows one run, reads its results, and restarts or stops
it.

It keeps no state of the run, so each method asks the server. This module is the public interface
and its documentation. The logic is in `_runs.py`, which `AsyncRun` shares. A handle stays with its
run, and a restart returns a new handle.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Generic, Literal, TypeVar, cast

from tutti._http.connection import Connection
from tutti.client._display import live_display, progress_html
from tutti.client._runs import RunOperations
from tutti.client._step_values import load_arguments, load_result
from tutti.client.plans import ActionPlan
from tutti.client.responses import Reason, RunStatus, RunWarning, StepStatus, Summary

R = TypeVar("R")


class Run(Generic[R]):
    """One attempt of a run. `Client.start`, `submit` and `get_run` return it. A notebook displays it as a table of its steps.

    It has the attributes `workflow_id`, `instance_id` and `run_id`: for `orders/7.2`, they are "orders", 7 and 2.
    Each method raises `RunExpired` once retention has deleted the run.
    """

    def __init__(self, connection: Connection, operations: RunOperations) -> None:
        self._connection = connection
        self._operations = operations
        self.workflow_id = operations.workflow_id
        self.instance_id = operations.instance_id
        self.run_id = operations.run_id

    def status(self) -> RunStatus:
        """Returns the current status, such as "IN_PROGRESS", without waiting."""
        return cast(RunStatus, self._connection.run(self._operations.get("status"))["status"])

    def wait(self, timeout: float | None = None) -> RunStatus:
        """Waits until the run finishes, and returns its status: "SUCCEEDED", "FAILED", "STOPPED" or "TIMED_OUT".

        Args:
            timeout: Seconds to wait. Default: no limit.

        Raises:
            WaitTimeout: The run has not finished in time. It keeps running.
        """
        return self._connection.run(self._operations.wait(timeout))

    def result(self, timeout: float | None = None, *, trust: bool = False) -> R:
        """Waits until the run finishes, and returns what the workflow function returns. For a workflow that was named by its ID, records are dicts.

        Args:
            timeout: Seconds to wait. Default: no limit.
            trust: Also load pickles, and classes that the annotation does not name. That runs code which the workflow chooses. Default: False.

        Raises:
            RunFailed: The run did not succeed. Its `failures` has a message for each failed step.
            WaitTimeout: The run has not finished in time. It keeps running.
            UntrustedValue: The result needs `trust`.
        """
        raw, schema = self._connection.run(self._operations.raw_result(timeout))
        return cast(R, self._operations.decode(raw, schema, self._connection, trust))

    def watch(self) -> RunStatus:
        """Shows the progress until the run finishes, as lines of text or as a table in a notebook. Returns the final status."""
        return self._connection.run(self._operations.watch(live_display(self._connection.server)))

    def steps(self) -> dict[str, StepStatus]:
        """Returns the current status of each step, by its ID."""
        return {
            step["step_id"]: step["status"]
            for step in self._connection.run(self._operations.get("progress"))["steps"]
        }

    def summary(self, step: str = "", *, generated: bool = False) -> Summary:
        """Returns what the run or a step ran for and with, where its time went, and why it failed. See `tutti.Summary` for the keys.

        Args:
            step: A step, an iteration or a call, named as for `step_arguments`. Default: the run.
            generated: Also list the inputs and outputs that Tutti has added. Default: False.

        Raises:
            StepNotFound: The step does not exist.
        """
        return self._connection.run(self._operations.summary(step, generated))

    def warnings(self) -> list[RunWarning]:
        """Returns up to 20 distinct warnings of the run so far. `result` and `watch` print them to stderr."""
        return self._connection.run(self._operations.warnings())

    def outputs(self) -> dict[str, dict[str, Any]]:
        """Returns the outputs of each step, by step ID and name, as plain JSON values. A large value is a reference to a blob."""
        return dict(self._connection.run(self._operations.get("outputs"))["outputs"])

    def step_arguments(
        self, step: str, *, attempt: int | str = "latest", trust: bool = False
    ) -> dict[str, Any]:
        """Returns the arguments of a Python step as Python objects, by name. For other types, returns the evaluated parameters.

        Args:
            step: "STEP", "LOOP[NAME=VALUE]/STEP", "LOOP[NUMBER]/STEP", "SUBWORKFLOW/STEP", or "NAME#NUMBER" in a dynamic workflow.
            attempt: The number of an attempt, from 1. Default: "latest".
            trust: Import the workflow's classes, load pickles and compute arguments such as `n + 1`. That runs code which the workflow
                chooses. Default: False, and records are dicts.

        Raises:
            StepNotFound: The step does not exist, or has not started.
            UntrustedValue: An argument needs `trust`.
        """
        return load_arguments(self._operations.reader(self._connection), step, attempt, trust)

    def step_result(self, step: str, *, trust: bool = False) -> Any:
        """Returns what a Python step has returned, without waiting. For other types, returns the outputs by name.

        Args:
            step, trust: As for `step_arguments`.

        Raises:
            StepNotFound: The step does not exist, or has not started.
            TuttiError: The step has not succeeded.
            UntrustedValue: The result needs `trust`.
        """
        return load_result(self._operations.reader(self._connection), step, trust)

    def logs(
        self,
        step_id: str,
        stream: Literal["stdout", "stderr"] = "stdout",
        attempt: int | str = "latest",
    ) -> str:
        """Returns what a step has written so far.

        Args:
            step_id: A key of `steps()`.
            stream: "stdout" (the default), or "stderr", which has tracebacks, warnings and the records of `logging`.
            attempt: The number of an attempt, from 1. Default: "latest".

        Raises:
            StepNotFound: The step does not exist, or has not started.
        """
        return self._connection.run(self._operations.logs(step_id, stream, attempt))

    def why(self) -> list[Reason]:
        """Returns what the run is waiting for, or why it failed. See `tutti.Reason` for the keys of each entry."""
        return list(self._connection.run(self._operations.get("why"))["reasons"])

    def stop(self, *, plan_id: str | None = None) -> None:
        """Stops the run, which then finishes as "STOPPED". Its processes get SIGTERM and a grace period. Call `wait` to wait for them.

        Args:
            plan_id: From `plan_stop`. Default: the action is not compared with a plan.

        Raises:
            ApiError: The run has finished already.
            StateChanged: The plan is outdated.
        """
        self._connection.run(self._operations.end("stop", plan_id=plan_id))

    def kill(self, *, plan_id: str | None = None) -> None:
        """Like `stop`, but the run finishes as "FAILED".

        Args:
            plan_id: From `plan_kill`. Default: the action is not compared with a plan.

        Raises:
            ApiError: The run has finished already.
            StateChanged: The plan is outdated.
        """
        self._connection.run(self._operations.end("kill", plan_id=plan_id))

    def restart(
        self,
        *,
        from_beginning: bool = False,
        version: int | str | None = None,
        params: Mapping[str, Any] | None = None,
        keep: Sequence[str] = (),
        plan_id: str | None = None,
        expected_run_id: int | None = None,
    ) -> Run[R]:
        """Starts the next attempt of the run, and returns it. A finished step runs again if its arguments, code or files have changed.

        Args:
            from_beginning: Repeat all steps. Default: those that did not succeed or have changed.
            version: A version of the workflow, such as the result of `Client.push`, or "latest". Default: the version of this run.
            params: New values for arguments of the workflow. Default: all keep their values.
            keep: The IDs of finished steps that must not run again, although they have changed. Default: none.
            plan_id: From `plan_restart` with the same arguments. Default: the restart is not compared with a plan.
            expected_run_id: The attempt that must still be the latest, such as `run_id`. Default: the latest attempt is restarted.

        Raises:
            InvalidParameter: A value does not match its annotation.
            ApiError: The run is still in progress, or has nothing to repeat.
            StateChanged: The plan is outdated, or the run has a later attempt.
        """
        operation = self._operations.restart(
            from_beginning,
            version,
            params or {},
            keep,
            plan_id=plan_id,
            expected_run_id=expected_run_id,
        )
        return Run(self._connection, self._connection.run(operation))

    def restart_step(
        self, step_id: str, *, version: int | str | None = None, keep: Sequence[str] = ()
    ) -> Run[R]:
        """Repeats a step and its downstream steps. Returns this attempt if it is in progress, or else the next one.

        Args:
            step_id: A top-level step.
            version, keep: As for `restart`.

        Raises:
            ApiError: The run has no such step, or the restart would bypass an approval.
        """
        return Run(
            self._connection,
            self._connection.run(self._operations.act_on_step("restart", step_id, version, keep)),
        )

    def skip_step(self, step_id: str) -> Run[R]:
        """Skips a step, so that its downstream steps run. Returns this attempt if it is in progress, or else the next one.

        Args:
            step_id: A top-level step. If it has not started, it is skipped when the run reaches it.

        Raises:
            ApiError: The run has no such step, or the skip would bypass an approval.
        """
        return Run(
            self._connection, self._connection.run(self._operations.act_on_step("skip", step_id))
        )

    def plan_restart(
        self,
        *,
        from_beginning: bool = False,
        version: int | str | None = None,
        params: Mapping[str, Any] | None = None,
        keep: Sequence[str] = (),
    ) -> ActionPlan:
        """Returns what `restart` would do, or raises its errors. It changes nothing.

        Args:
            from_beginning, version, params, keep: As for `restart`.
        """
        return cast(
            ActionPlan,
            self._connection.run(
                self._operations.post_restart(
                    from_beginning, version, params or {}, keep, dry_run=True
                )
            ),
        )

    def plan_stop(self) -> ActionPlan:
        """Returns what `stop` would do, or raises its errors. It changes nothing."""
        return cast(ActionPlan, self._connection.run(self._operations.end("stop", dry_run=True)))

    def plan_kill(self) -> ActionPlan:
        """Returns what `kill` would do, or raises its errors. It changes nothing."""
        return cast(ActionPlan, self._connection.run(self._operations.end("kill", dry_run=True)))

    def __repr__(self) -> str:
        return f"<Run {self._operations}>"

    def _repr_html_(self) -> str:
        return progress_html(
            self._connection.run(self._operations.get("progress")), self._connection.server
        )
