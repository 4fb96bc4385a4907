"""Calls Airflow's task runner, and turns its last message into the result of the step.

`run_task` runs one try. Airflow's runner renders the templates, calls the operator and its
callbacks, and returns a state, which `_run` translates:

- Success and skipped become the step's result, with its XComs, asset events and skipped branches.
- A failure is raised. Airflow decides whether it is retried and when, with two limits: the delay is
  at most a day, and a try in which Tutti has rejected a request of the task raises that rejection.
- Deferred runs the trigger (`deferral.py`), and then the operator's next method.
- A wait that needs no process reschedules the step. The next call gets `Attempt.earlier_call`.

In Airflow, the scheduler does some work outside of tasks. Here other steps do it: `expand` counts
the items of a mapped task, `call_dag_callbacks` calls the callbacks of the DAG, and
`report_crashes` those of a task whose process has died. The output `outputs.STATE` records that a
try has reached its own callbacks, so that they are not called twice.
"""

from __future__ import annotations

import math
import os
import sys
import threading
import time
import types
from collections.abc import Callable
from typing import Any

from airflow.sdk.api.datamodels._generated import TaskInstanceState
from airflow.sdk.configuration import conf
from airflow.sdk.exceptions import AirflowException, AirflowTaskTerminated
from airflow.sdk.execution_time import task_runner
from airflow.sdk.listener import get_listener_manager

from tutti_airflow import names
from tutti_airflow.errors import Rejected
from tutti_airflow.internals import deferral, parsing, store_requests, task_dates, versions
from tutti_airflow.internals.session import Session, log
from tutti_airflow.internals.timetables import from_ms, to_ms
from tutti_airflow.run import outputs
from tutti_airflow.run.attempt import Attempt
from tutti_airflow.run.instance import TaskInstance as FinishedTask

_RETRY_SECONDS_MAX = 86_400


def run_task(attempt: Attempt) -> None:
    """The entry point of a task's step. It runs one try, or continues one that was rescheduled."""
    if task_dates.skip_if_outside(attempt):
        return
    attempt.start_try()
    _report_crashed_try(attempt)
    try:
        _check_count(session := Session(attempt))
        _run(session)
    except SystemExit as request:  # The launcher would take `sys.exit(0)` for a success.
        raise AirflowException(f"the task has called sys.exit({request.code!r})") from request
    finally:
        # Airflow does not wait for the threads that a task leaves behind.
        vars(threading)["_shutdown"] = lambda: None


def _report_crashed_try(attempt: Attempt) -> None:
    """Calls the retry callbacks of the previous try, if its own process could not. As in Airflow, their failure does not fail the task."""
    if (crashed := attempt.crashed_try()) is None:
        return
    sys.stdout.flush()
    if (child := os.fork()) == 0:  # A callback must not change or kill the process of this try.
        try:
            _call_retry_callbacks(attempt, crashed)
            sys.stdout.flush()
        finally:
            os._exit(0)
    if os.waitpid(child, 0)[1]:
        log.error("The retry callbacks of the previous try have crashed")
    attempt.checkpoint()  # A callback that pushes an XCom has replaced it.


def _call_retry_callbacks(attempt: Attempt, crashed: FinishedTask) -> None:
    try:
        ti = _finished_instance(session := Session(attempt), crashed)
        error = AirflowException("the process of the task has exited without a result")
        context = session.context(ti) | {"exception": error}
        _call_all(ti.task.on_retry_callback, context)
        if ti.task.email_on_retry and ti.task.email:
            task_runner._send_error_email_notification(ti.task, ti, context, error, log)
    except BaseException:  # Such as `SystemExit`.
        log.exception("The retry callbacks of the previous try have failed")


# Each pass of the loop calls the operator once: first `execute`, and after each deferral the method
# that resumes it. The nested `reschedule` stores the latest value of `deferred`. The step is
# rescheduled in three cases:
#
# - `deferral.Wait` is raised, because a trigger can wait without a process. A trigger that does
#   need a process is rescheduled too, but without a delay. That only saves the deferral, and the
#   next process then runs the trigger.
# - A task that would sleep in its process has left it (`session.poking.state`). It keeps its XComs.
# - A sensor has `mode="reschedule"`. It loses its XComs between pokes.
def _run(session: Session) -> None:
    """Runs the operator until it finishes or has to wait, and reports the result.

    To *reschedule* is to end this process and let the engine call the step again later, within the
    same try. The state passed to `attempt.reschedule` comes back as `attempt.earlier_call`:
    `deferred` is the trigger that the task waits for, and `poking` is `Poking.state`.
    """
    attempt = session.attempt
    deferred = attempt.unpack(attempt.earlier_call.get("deferred", "null"))
    progress = {"start": session.start_ms, "pokes": attempt.earlier_call.get("pokes", 0)}

    def reschedule(wait: deferral.Wait) -> None:
        poking = session.poking.state
        reason = (
            poking["reason"]
            if poking
            else names.DEFERRAL_MARK + deferred["trigger"].rpartition(".")[2] + wait.cause
        )
        attempt.reschedule(
            wait.until_ms,
            reason,
            progress | {"deferred": attempt.pack(deferred), "poking": poking},
            keep_xcoms=True,
        )

    try:
        while True:
            state, message, error = _execute(session, deferred, reschedule)
            if state != "deferred":
                break
            deferred = deferral.describe(message)
            session.check_requests()
            if deferral.needs_process(deferred) and attempt.can_exit(deferred):
                # After the loss of a node, the next call repeats only the trigger, and not
                # `execute`.
                raise deferral.Wait(time.time())
            # Airflow resumes a deferred task in a new process. Parse the file again, so that the
            # task does not see what it has changed in its operator.
            session.dag = session.parse()
    except deferral.Wait as wait:
        reschedule(wait)
        return
    except AirflowTaskTerminated:
        session.check_requests()
        raise
    attempt.outputs[outputs.STATE] = state
    if session.supervisor.rejection or state in ("failed", "up_for_retry"):
        raise _failure(session, state, message, error)
    if state == "up_for_reschedule" and session.poking.state:
        reschedule(deferral.Wait(message.reschedule_date.timestamp()))
    elif state == "up_for_reschedule":
        progress["pokes"] += 1
        attempt.reschedule(
            to_ms(message.reschedule_date) + 1,
            "The retry policy has rescheduled the task"
            if error
            else "The sensor's condition is not met",
            progress,
            keep_xcoms=False,
        )
    elif state == "skipped":
        attempt.report({"status": "skipped", "reason": "The task has skipped itself"})
    else:
        store_requests.announce_outlets(attempt, message, session.run_fields)
        if conf.getboolean("state_store", "clear_on_success", fallback=False):
            store_requests.task_store(attempt).clear()
        attempt.report({"skip_downstream": steps} if (steps := _skipped_steps(session)) else None)


def _execute(
    session: Session, deferred: dict[str, Any] | None, reschedule: Callable[[deferral.Wait], None]
) -> tuple[str, Any, BaseException | None]:
    """Calls the operator once through Airflow's runner, followed by its callbacks. With `deferred`,
    it first waits for the trigger's event, and resumes the operator with that.

    Returns Airflow's state of the task, the runner's last message, and the task's exception.
    """
    resumption, event = (
        ({}, None)
        if deferred is None
        else deferral.await_event(
            deferred, session.task_instance(), session.supervisor, session.attempt, reschedule
        )
    )
    try:
        get_listener_manager().hook.on_starting(component=task_runner.TaskRunnerMarker())
    except Exception:
        log.exception("error calling listener")
    ti = session.task_instance(**resumption)
    context = session.context(ti)
    if hasattr(event, "task_instance_state"):
        state, message, error = _end_from_trigger(ti, context, event)
    else:
        state, message, error = task_runner.run(ti, context, log)
    context["exception"] = error
    # If a callback crashes, the next try must not call it again.
    if state == TaskInstanceState.UP_FOR_RETRY:
        session.attempt.outputs[outputs.STATE] = state.value
        session.attempt.checkpoint()
    try:
        task_runner.finalize(ti, state, context, log, error)
    except BaseException:  # Such as `SystemExit`. Airflow has recorded the state by now.
        log.exception("A callback has ended the task")
    return state.value, message, error


def _end_from_trigger(ti: Any, context: Any, event: Any) -> tuple[Any, Any, BaseException | None]:
    """Finishes the task as the trigger's event says, without calling the operator again."""
    state, message, error = TaskInstanceState(event.task_instance_state), None, None
    for key, value in (event.xcoms or {}).items():
        ti.xcom_push(key, value)
    if state == TaskInstanceState.SUCCESS:
        message, state = task_runner._handle_current_task_success(context, ti)
    elif state == TaskInstanceState.FAILED:
        message, state = versions.fail_task(ti, log)
        error = AirflowException("the trigger has failed the task")
    ti.state = state
    return state, message, error


def _failure(
    session: Session, state: str, message: Any, error: BaseException | None
) -> BaseException:
    """Reports a failed try with the delay of its retry, and returns the exception to raise. The
    launcher reads from that exception's `tutti_` attributes whether the step is retried.
    """
    attempt, rejection = session.attempt, session.supervisor.rejection
    outcome: dict[str, Any] = {"keep_outputs": True}
    if is_retried := state == "up_for_retry" and not rejection:
        # Airflow computes the backoff from a task instance's row. With an end date of 0, the time
        # of the next retry is the delay in seconds.
        row = types.SimpleNamespace(
            task=session.dag.task_dict[attempt.task_id],
            dag_id=attempt.spec.dag_id,
            task_id=attempt.task_id,
            logical_date=session.run_fields["logical_date"],
            try_number=attempt.try_number,
            end_date=from_ms(0),
            retry_delay_override=versions.retry_delay_of(message),
            log=log,
        )
        outcome["retry_after"] = min(
            math.ceil(versions.time_of_retry(row).timestamp()), _RETRY_SECONDS_MAX
        )
    attempt.report(outcome)
    # The launcher would take `sys.exit(0)` for a success.
    if error is None or isinstance(error, SystemExit):
        error = AirflowException(
            "the task has failed; see its log"
            if error is None
            else f"the task has called sys.exit({error.code!r})"
        )
    vars(error).update(tutti_retryable=is_retried, tutti_platform=False)
    return rejection or error


def _skipped_steps(session: Session) -> list[str]:
    """Returns the steps for the tasks that this task has skipped, as a branch operator does. A
    mapped task or group is skipped through its `expand` step.
    """
    attempt, steps = session.attempt, set()
    own = session.dag.task_dict[attempt.task_id]
    if versions.SKIPS_IN_MAPPED_GROUPS and own.get_closest_mapped_task_group():
        return _skipped_in_group(attempt, own)
    for task_id in attempt.skipped_tasks:
        if (mapped := parsing.expansion_of(task := session.dag.task_dict[task_id])) is None:
            steps.add(names.step_id(task_id))
        # Airflow expands literal values when it creates the run, and XCom arguments, which have
        # `resolve`, only later.
        elif (
            versions.SKIPS_EXPANDED_TASKS
            or task_id in own.downstream_task_ids
            or any(hasattr(argument, "resolve") for argument in _mapped_arguments(task))
        ):
            if not {root.task_id for root in mapped.roots} <= attempt.skipped_tasks:
                raise Rejected(
                    f'skipping only a part of the mapped task group "{mapped.node_id}" is not supported'
                )
            steps.add(names.expand_step_id(mapped.node_id))
    return sorted(steps)


def _skipped_in_group(attempt: Attempt, task: Any) -> list[str]:
    """Returns the steps of its own iteration that a task of a mapped group has skipped. Such a task
    sends no request, and leaves its decision in an XCom for Airflow's scheduler.
    """
    decision = attempt.xcoms.get("skipmixin_key", {}) if task.inherits_from_skipmixin else {}
    skipped = (
        task.downstream_task_ids - set(decision["followed"])
        if "followed" in decision
        else decision.get("skipped", ())
    )
    return sorted(map(names.step_id, filter(attempt.shares_iteration_with, skipped)))


def expand(attempt: Attempt) -> None:
    """Counts the instances of a mapped task or group."""
    if task_dates.skip_if_outside(attempt):
        return
    count = attempt.outputs[outputs.COUNT] = _count(Session(attempt))
    attempt.report(
        None if count else {"status": "skipped", "reason": "There are no items to map over"}
    )


def _mapped_arguments(task: Any) -> list[Any]:
    """Returns the arguments of the `expand` call of a task or its group. Each is a literal list or
    an XCom reference, which has a `resolve` method.
    """
    if (mapped := parsing.expansion_of(task)) is None:
        return []
    arguments = (
        mapped._get_specified_expand_input() if task.is_mapped else mapped._expand_input
    ).value
    return list(arguments.values()) if isinstance(arguments, dict) else [arguments]


def _count(session: Session) -> int:
    """Returns the number of instances, which is the product of the lengths of the mapped
    arguments.
    """
    context = session.context(ti := session.task_instance())
    values = [
        argument.resolve(context) if hasattr(argument, "resolve") else argument
        for argument in _mapped_arguments(ti.task)
    ]
    if any(value is None for value in values):
        raise Rejected(
            f'cannot expand "{parsing.expansion_of(ti.task).node_id}": an upstream task has pushed no XCom to map over'
        )
    return math.prod(map(len, values))


def _check_count(session: Session) -> None:
    """Fails if a mapped task's list no longer has the length that the `expand` step has counted.

    A list in the DAG file can change with a new version or a Variable, while a restart keeps the
    count. XComs cannot change so, and are not checked.
    """
    instance, task_id = session.attempt.instance, session.attempt.task_id
    if all(
        hasattr(argument, "resolve")
        for argument in _mapped_arguments(session.dag.task_dict[task_id])
    ):
        return
    if (count := _count(session)) != (counted := instance.params[outputs.COUNT]):
        loop = instance.spec.loops[task_id]
        raise Rejected(
            f'"{loop}" now maps over {count} items, but the run has expanded it to {counted}. To expand it again, run: '
            f"tutti restart {instance.workflow_id} {instance.number} {names.expand_step_id(loop)}"
        )


def report_gate(attempt: Attempt, task_ids: list[str], rule: str) -> None:
    """Ends the step with the one state that means the same, to a task with this trigger rule, as the
    states of all instances of these tasks.
    """
    found = attempt.instance.with_final_states(task_ids, [outputs.STATE])
    if failed := next((one for one in found if one.state not in ("success", "skipped")), None):
        raise Rejected(f'the task "{failed.task_id}" has not succeeded')
    is_skipped = (any if rule == "all_success" else all)(one.state == "skipped" for one in found)
    attempt.report({"status": "skipped", "reason": "Its tasks are skipped"} if is_skipped else None)


def report_crashes(attempt: Attempt) -> None:
    """Calls the failure callbacks of task instances whose own process could not."""
    loop = attempt.spec.loops.get(attempt.task_id)
    task_ids = [task_id for task_id, other in attempt.spec.loops.items() if other == loop] or [
        attempt.task_id
    ]
    crashed = [
        one
        for task_id in task_ids
        for one in attempt.instance.task_instances(task_id)
        if one.state == "failed" and one.outputs.values.get(outputs.STATE) != "failed"
    ]
    if not crashed:
        return
    session, errors = Session(attempt), []
    for one in crashed:
        ti, error = (
            _finished_instance(session, one),
            AirflowException(attempt.instance.params["failure_message"]),
        )
        context = session.context(ti) | {"exception": error}
        errors += _call_all(ti.task.on_failure_callback, context)
        if ti.task.email_on_failure:
            task_runner._send_error_email_notification(ti.task, ti, context, error, log)
    if errors:
        raise errors[0]


def call_dag_callbacks(attempt: Attempt) -> None:
    """Calls the DAG's success or failure callbacks, as a hook of the workflow.

    Callbacks get the context of a task instance. It is the last task whose state is the run's
    result, or else the task of the step that ended the run, or else `attempt.task_id`. For these
    hooks, the push sets that to a leaf of the DAG (`push/steps.py`).
    """
    session, params = Session(attempt), attempt.instance.params
    has_succeeded = params["run_status"] == "SUCCEEDED"
    session.run_fields.update(
        state="success" if has_succeeded else "failed", end_date=from_ms(session.start_ms)
    )
    failed = [
        task_id
        for task_id in session.dag.task_dict
        if names.step_id(attempt.spec.loops.get(task_id, task_id)) == params["failed_step"]
    ]
    last = attempt.instance.last_with_state(
        [task.task_id for task in session.dag.topological_sort()], session.run_fields["state"]
    )
    candidates = (
        [last]
        if last
        else [
            one
            for task_id in failed or [attempt.task_id]
            for one in attempt.instance.task_instances(task_id)
        ]
    )
    ti = _finished_instance(
        session, next((one for one in candidates if one.state == "failed"), candidates[-1])
    )
    reason = (
        "success"
        if has_succeeded
        else "timed_out"
        if params["run_status"] == "TIMED_OUT"
        else "task_failure"
    )
    if errors := _call_all(
        session.dag.on_success_callback if has_succeeded else session.dag.on_failure_callback,
        session.context(ti) | {"reason": reason},
    ):
        raise errors[0]


def _finished_instance(session: Session, finished: FinishedTask) -> Any:
    """Returns Airflow's task instance for a task that has finished, as the context for its
    callbacks. An instance of a mapped task gets the times of its loop.
    """
    attempt = session.attempt
    attempt.act_as(finished)
    step = attempt.instance.steps().get(
        names.step_id(attempt.spec.loops.get(finished.task_id, finished.task_id)), {}
    )
    ti = session.task_instance()
    ti.state = TaskInstanceState(finished.state or "upstream_failed")
    ti.start_date, ti.end_date = (
        from_ms(step.get(name) or session.start_ms) for name in ("start_time", "end_time")
    )
    return ti


def _call_all(callbacks: Any, context: Any) -> list[Exception]:
    """Calls one callback or a list of them, and logs and returns their errors. A failed callback
    does not prevent the others.
    """
    errors = []
    for callback in (
        callbacks if isinstance(callbacks, (list, tuple)) else filter(None, [callbacks])
    ):
        try:
            callback(context)
        except Exception as error:
            log.exception("Callback failed")
            errors.append(error)
    return errors
