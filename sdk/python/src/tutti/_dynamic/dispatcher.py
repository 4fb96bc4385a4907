"""Implements the functions of the package `tutti` in the function of a dynamic workflow.

A dynamic workflow runs its function with real values, and the server runs each of its calls as a
step. If the process is lost, another one *replays* the function with the recorded outcomes.

This is the counterpart of `tutti._trace.recorder`. Each call of a step, a job or a signal ends in
`_start`, which computes its identity, passes it to the scheduler, and returns a future. A plain
call then waits for that future, and `.submit()` returns it.

The identity is the digest by which a replay or a restart recognizes the call. It covers the target,
the arguments, the options that act as arguments, and the globals and random state that travel with
the call. The code of an importable function is not part of it, so a restart after a fix keeps the
finished calls. The definition is compiled only if the server does not have the call yet. A call
whose arguments cannot be pickled goes to `local_calls` instead. In place, so does a sequential call
that would miss a change of this process.

The constructor also rewrites the loops over `tutti.each`, in place (see
`tutti._compile.loop_rewrite`).
"""

from __future__ import annotations

import functools
import inspect
import os
import sys
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator, KeysView, Mapping, ValuesView
from types import GeneratorType
from typing import Any

from tutti._api.clients import returns_client
from tutti._api.control import loop_items
from tutti._api.futures import Future, completed, with_results
from tutti._api.job import Job, ProjectFile
from tutti._api.plain import copied_arguments
from tutti._api.worker import Worker
from tutti._api.workflow import DeclaredWorkflow
from tutti._cache.files import file_inputs, is_on_node, paths_in
from tutti._compile.dynamic import APPROVAL_IN_SUBWORKFLOW
from tutti._compile.fingerprint import code_digest, files_digest
from tutti._compile.loop_rewrite import FAILURE_OPTIONS, with_parallel_loops
from tutti._dynamic.child_skips import outcome_of_subworkflow
from tutti._dynamic.closure import Closure
from tutti._dynamic.definitions import CallCompiler, CallerState
from tutti._dynamic.exits import reject, uncatchable
from tutti._dynamic.fibers import current_fiber, stack
from tutti._dynamic.futures import CallFuture, in_order_of_completion
from tutti._dynamic.generators import Generators
from tutti._dynamic.history import Event
from tutti._dynamic.identity import Identity, Unpicklable, unpicklable_name
from tutti._dynamic.local_attempts import Attempts, lost_options
from tutti._dynamic.local_calls import LocalCalls
from tutti._dynamic.results import Call
from tutti._dynamic.scheduler import Scheduler, Waiter
from tutti._dynamic.sites import Site, call_site, is_workflow_code, project_location
from tutti._dynamic.values import FILE_IN_OBJECT, ResultCodec
from tutti._dynamic.variables import Globals
from tutti._project.late_imports import names_of_call
from tutti._runtime.first_result import FirstResult
from tutti._runtime.in_place import is_in_place
from tutti._runtime.process_settings import ProcessSettings
from tutti._runtime.run_warnings import warn
from tutti._trace.digest import text_digest
from tutti._trace.graph import Kind, Node
from tutti._trace.heap import is_cache, objects_in, own_functions, walk
from tutti._trace.ownership import is_importable
from tutti._trace.recorder import outputs_schema
from tutti._trace.rereads import reread_arguments
from tutti._values.signature import result_schema
from tutti.errors import DefinitionError, EncodingError

_ANALYZED_CALLS_MAX = 8
# The reason that a sequential loop gets if the rewrite has not reported one for it.
_OTHER_OBSTACLES = (
    "it is not written directly in a `for`, adds to something other than a list, dict or set, or is in a coroutine, a "
    "notebook, a nested workflow function or a module that is imported late"
)
_signature = functools.lru_cache(maxsize=1024)(inspect.signature)
_code_digest = functools.lru_cache(maxsize=1024)(code_digest)


@functools.lru_cache(maxsize=1024)
def _files_digest(*paths: str) -> str:
    return files_digest(list(filter(os.path.exists, paths)))


def _without_bundle_path(value: Any) -> Any:
    """Makes the paths of project files relative, so that an identity is the same on every node."""
    if isinstance(value, ProjectFile):
        return os.path.relpath(value, os.environ["TUTTI_BUNDLE"])
    if type(value) is dict:
        return {name: _without_bundle_path(item) for name, item in value.items()}
    return list(map(_without_bundle_path, value)) if type(value) is list else value


class Dispatcher:
    """Implements `tutti._api.active.DynamicRun`."""

    def __init__(
        self,
        function: Callable[..., Any],
        built_ins: Mapping[str, Any],
        scheduler: Scheduler,
        compiler: CallCompiler,
        results: ResultCodec,
        step_concurrency: int,
    ) -> None:
        self.errors: list[DefinitionError] = []
        self.calls: list[Call] = []
        # The calls of async steps, with their locations.
        self.coroutines: list[tuple[Any, str]] = []
        # For each call that started in an `except` or `finally`: the exception, and the position of
        # the call in the log. `driver` uses it to find from where the function was failing.
        self.handled: list[tuple[BaseException, int]] = []
        # For each source location that has created a job: True until that job is called.
        self.uncalled_jobs: dict[str, bool] = {}
        # By the ID of the exception that a loop has raised: those of all its iterations.
        self.loop_errors: dict[int, list[BaseException]] = {}
        self.scheduler = scheduler
        self.step_concurrency = step_concurrency
        self._obstacles: dict[str, str] = {}  # Why the loops at these locations are sequential.
        functions = own_functions([function], into_steps=False)
        for found in functions:
            if found.__globals__ is not getattr(
                sys.modules.get(found.__module__), "__dict__", None
            ):
                continue  # It was pickled, so the file that its code names can be missing or edited.
            found.__code__, obstacles = with_parallel_loops(found)
            self._obstacles |= {
                project_location(found.__code__.co_filename, line): entry[0]
                for line, entry in obstacles.items()
            }
        self._function = function
        self._built_ins = built_ins
        self._compiler = compiler
        self._results = results
        self._process = ProcessSettings(functions)
        # A cached helper can change a setting of the process in its first call, so watch that.
        for cache in [value for _, value in walk([function]) if is_cache(value)]:
            FirstResult(cache, self._process.watch_result)
        self._globals = Globals(function)
        self._generators = Generators()
        self._local_calls = LocalCalls(scheduler, results, compiler.defaults)
        # For each call site: how many of its calls were analyzed, and the result so far.
        self._rereads: dict[Any, tuple[int, dict[str, str]]] = {}

    def call_function(self, called: Any, args: tuple[Any, ...], kwargs: Mapping[str, Any]) -> Any:
        # A recursive call of the workflow function runs in this process, and is no subworkflow.
        if called.function is self._function:
            args, kwargs = copied_arguments(args, kwargs)
            return self._function(*args, **kwargs)
        if not called._is_awaited():
            return self._start_function(called, args, kwargs, call_site()).result()

        async def call(site: Site) -> Any:
            return await self._start_function(called, args, kwargs, site)

        self.coroutines.append((coroutine := call(site := call_site()), site.location))
        return coroutine

    def submit(self, called: Any, args: tuple[Any, ...], kwargs: Mapping[str, Any]) -> Future[Any]:
        if isinstance(called, Job):
            future = self._start_job(called, kwargs)
        elif called.function is not self._function:
            future = self._start_function(called, args, kwargs, call_site(), is_submitted=True)
        elif inspect.iscoroutinefunction(self._function):
            reject(
                "an async workflow cannot submit itself. Call it in asyncio.gather or asyncio.create_task"
            )
        else:
            future = completed(lambda: self.call_function(called, args, kwargs))
        # Under asyncio, the event loop sends the calls once all its tasks wait.
        if not sys.modules["asyncio"]._get_running_loop():
            self.scheduler.send_soon()
        return future

    def call_job(self, job: Job[Any], inputs: Mapping[str, Any]) -> Any:
        return self._start_job(job, inputs).result()

    def call_signal(
        self, is_wait: bool, signal: str, params: Mapping[str, Any], options: Mapping[str, Any]
    ) -> None:
        node = Node(
            "wait_for" if is_wait else "announce",
            f"{'wait_for' if is_wait else 'announce'}_{signal}",
            target=signal,
            options=dict(options),
        )
        self._start(
            node,
            [signal, options["offsets"]] if "offsets" in options else signal,
            params,
            call_site(),
        ).result()

    def _start_function(
        self,
        called: Any,
        args: tuple[Any, ...],
        kwargs: Mapping[str, Any],
        site: Site,
        is_submitted: bool = False,
    ) -> Future[Any]:
        function, (args, kwargs) = called.function, with_results(args, kwargs)
        values = (bound := _signature(function).bind(*args, **kwargs)).arguments
        kind: Kind = (
            "workflow"
            if isinstance(called, DeclaredWorkflow)
            else "worker"
            if isinstance(called, Worker)
            else "python"
        )
        with uncatchable(f"call {called._name}"):
            schema = result_schema(function, is_hint := kind != "worker")
            node = Node(
                kind,
                called._name,
                schema=schema,
                target=called,
                function=function,
                options=dict(called._options),
                is_hint=is_hint,
            )
        if kind == "python":
            node.reread = self._reread_arguments(function, values)
            values = values | file_inputs(
                called,
                bound,
                lambda value: any(map(is_on_node, paths_in(value))),
            )
        return self._start(
            node,
            called.id if kind == "workflow" else called.step_type if kind == "worker" else None,
            values,
            site,
            bound if kind == "python" else None,
            is_submitted,
        )

    def _reread_arguments(self, function: Any, values: Mapping[str, Any]) -> dict[str, str]:
        """Returns the arguments that the workflow function reads again after this call. The step
        warns if it changes one of them, since it changes only a copy.

        The analysis is slow, so in a long loop, the first calls stand for the others.
        """
        frames = list(filter(is_workflow_code, stack()))
        count, found = self._rereads.get(
            key := (function.__qualname__, *((frame.f_code, frame.f_lasti) for frame in frames)),
            (0, {}),
        )
        if count < _ANALYZED_CALLS_MAX:
            self._rereads[key] = count + 1, (found := found | reread_arguments(values, frames))
        return found

    def _start_job(self, job: Job[Any], inputs: Mapping[str, Any]) -> Future[Any]:
        self.uncalled_jobs[job._created_at] = False
        if job.type == "Approval":
            reject(APPROVAL_IN_SUBWORKFLOW)
        with uncatchable(f"call {job._name}"):
            node = Node(
                "job",
                job._name,
                schema=outputs_schema(job, inputs),
                target=job,
                options=dict(job._options),
            )
        return self._start(node, (job.type, job.fields), {**job.params, **inputs}, call_site())

    def _start(
        self,
        node: Node,
        target: Any,
        values: Mapping[str, Any],
        site: Site,
        bound: inspect.BoundArguments | None = None,
        is_submitted: bool = False,
    ) -> Future[Any]:
        """Starts the call of `node` with the arguments `values`.

        `target` tells in plain data what is called, for the identity: a workflow ID, a step type or
        a signal. It is None for a Python step, whose function `_identify` adds itself. Only such a
        step has `bound` arguments, and can be a local call.
        """
        self.scheduler.check_thread()
        if unsupported := node.options.keys() & {"trigger_rule", "depends_on_past"}:
            reject(
                f"the option {min(unsupported)} of {node.name} needs a graph, so it does not apply in a dynamic workflow. Use `if` or `try`"
            )
        _wait_for_futures(getattr(node.target, "_after", ()), set())
        self.uncalled_jobs |= {
            hook._created_at: False for hook in objects_in(node.options) if isinstance(hook, Job)
        }
        if (handled := sys.exc_info()[1]) is not None:
            self.handled.append((handled, self.scheduler.history.position))
        node.location = site.location
        identified: tuple[str, CallerState] | None = None
        local_cause: Unpicklable | str | None = None
        missed: list[str] = []  # The warnings about changes that a separate process would miss.
        with uncatchable(f"call {node.name}"):
            try:
                is_local = bound and returns_client(node.function)
                identified = (
                    None if is_local else self._identify(node, target, values, missed.append)
                )
            except Unpicklable as error:
                if not bound:
                    raise EncodingError(
                        f"the argument {unpicklable_name(values)}: {error}"
                    ) from None
                local_cause = error
            if identified:
                missed += self._missed_settings(node, values)
        if missed and bound and not is_submitted and self._can_share_process(node):
            identified, local_cause = None, missed[0]
        if not identified:
            assert bound
            self.calls.append(local := self._local_calls.start(node, bound, site, local_cause))
            return CallFuture(local, None, self.scheduler)
        identity, state = identified
        with uncatchable(f"call {node.name}"):
            for message in missed:
                warn("global_changed", message)
            if variables := self._inherited_variables(node):
                own = node.options.get("env", self._compiler.defaults.get("env")) or {}
                node.options["env"] = {**variables, **own}
            # `code` is not part of the identity. It lets a restart repeat a call whose code or files
            # have changed since.
            code = _code_digest(node.function)[:8] if node.function and not state.closure else ""
            code = (
                _files_digest(
                    *(item for item in objects_in(values) if isinstance(item, ProjectFile))
                )[:8]
                if node.kind == "job"
                else code
            )
            event = Event(
                "call",
                identity=identity,
                name=node.name[:80],
                code=code,
                line=text_digest(site.text)[:8],
            )
            reads_uuid = node.kind == "workflow" and self._globals.reach(node.function).reads_uuid
            operation = self.scheduler.start_call(
                event, site, lambda: self._compiler.compile(node, values, state), reads_uuid
            )
            operation.waits_for_signal = node.kind == "wait_for"
            operation.finalize = (
                functools.partial(outcome_of_subworkflow, self._results.store, node.name)
                if node.kind == "workflow"
                else None
            )
            finish = functools.partial(self._generators.finish, state.call) if state.call else None
            self.calls.append(call := Call(node, operation, self._results, finish))
        return CallFuture(call, state.closure, self.scheduler)

    def _inherited_variables(self, node: Node) -> dict[str, str]:
        """As for a subprocess. The values are stored, which only a private server may do."""
        return self._process.assigned_values() if node.kind == "python" and is_in_place() else {}

    def _missed_settings(self, node: Node, values: Mapping[str, Any]) -> list[str]:
        """The warning, if any, about the settings of this process that the call does not inherit."""
        if node.kind not in ("python", "workflow", "job"):
            return []
        message = self._process.warning_for(
            {**getattr(node.target, "params", {}), **node.options},
            functools.partial(names_of_call, node.function, values.values()),
            self._inherited_variables(node),
        )
        return [message] if message else []

    def _can_share_process(self, node: Node) -> bool:
        """A call in `tutti.each` stays parallel, and one with an option such as `cache` keeps it."""
        is_parallel = current_fiber.get() is not None
        return is_in_place() and not is_parallel and not lost_options(node, self._compiler.defaults)

    def _identify(
        self, node: Node, target: Any, values: Mapping[str, Any], report: Callable[[str], None]
    ) -> tuple[str, CallerState]:
        """Returns the identity of the call, and the state that must be sent along with it.

        Each `identity.digest` also collects the functions and classes that its value refers to, and
        those decide which globals the step can read. `report` gets a warning for each change that
        cannot be sent.
        """
        identity, state = Identity(self._results.origins), CallerState()
        inputs = [node.kind, target, node.schema.to_json(), self._compiler.input_options(node)]
        digest = identity.digest(
            [inputs, _without_bundle_path(values) if node.kind == "job" else values]
        )
        if node.kind == "python":
            parameters = _signature(node.function).parameters
            self._globals.check_context(
                node.function,
                {name: parameters[name].default for name in parameters if name not in values},
                report,
            )
            # A Python step is rejected below only for files in its function or globals. Those in
            # its arguments are left to the codec.
            identity.has_local_files = False
            digest = identity.digest([digest, node.function])
            # A stored result is not loaded here, so it may hold an instance of any class that an
            # earlier step could return.
            state.changed_globals = self._globals.changed(
                identity.definitions
                | (self._globals.result_classes if identity.has_stored_values else {}),
                report,
            )
            self._globals.result_classes |= dict.fromkeys(
                self._globals.reach(node.function).classes
            )
            state.call = self._generators.start(node)
            if state.changed_globals or state.call.generators:
                digest = identity.digest(
                    [digest, state.changed_globals, repr(state.call.generators)]
                )
            state.closure = None if is_importable(node.function) else Closure.of(node.function)
            state.local_classes, state.has_local_code = (
                identity.local_classes,
                not all(map(is_importable, identity.definitions)),
            )
        elif node.kind == "workflow":
            self._generators.check_subworkflow(node)
            for _, name in self._globals.changed([node.function], report):
                warn(
                    "global_changed",
                    f"the workflow function has changed the global {name}, which the subworkflow {node.name} does not "
                    "see. Pass it as an argument",
                )
        if identity.has_local_files and node.kind not in ("workflow", "worker"):
            raise EncodingError(FILE_IN_OBJECT)
        return digest, state

    def completions(
        self, futures: list[Future[Any]], timeout: float | None
    ) -> Generator[Future[Any], None, None]:
        return in_order_of_completion(futures, timeout, self.scheduler)

    def sleep(self, seconds: float) -> None:
        self.scheduler.next_outcome(Waiter([self.scheduler.start_timer(seconds, is_sleep=True)]))

    def recorded(self, name: str, value: int) -> int:
        return self.scheduler.read(name, value)

    def savepoint(self) -> None:
        self.scheduler.savepoint()

    def each(self, lists: tuple[Iterable[Any], ...], options: Mapping[str, Any]) -> Iterator[Any]:
        """Runs `tutti.each` as a plain loop, with a warning. Only the loops that
        tutti._dynamic.loops does not run get here.
        """
        obstacle = self._obstacles.get(location := call_site().location, _OTHER_OBSTACLES)
        if unsupported := sorted(filter(options.get, FAILURE_OPTIONS)):
            reject(
                f"the option {unsupported[0]} needs a parallel loop, but this one is sequential, because {obstacle}. Use `try`"
            )
        if options.get("concurrency") != 1:
            warn(
                "loop_sequential",
                f"{location}: this tutti.each is sequential, because {obstacle}. Use a plain `for`, or .submit()",
            )
        return loop_items(lists, options)

    def built_in(self, name: str) -> Any:
        return self._built_ins[name]

    def note_created_job(self) -> str:
        self.uncalled_jobs.setdefault(location := call_site().location, True)
        return location

    def check_other_thread(self) -> None:
        if Attempts.running:  # As in any step, a step that it calls is a plain function.
            return
        self.scheduler.check_thread()
        reject(
            "a step is called outside the context of the workflow function, where it would not run as a step"
        )


def _wait_for_futures(values: Iterable[Any], searched: set[int]) -> None:
    """Waits for the futures in the arguments of `.after()`. Those can also be results, which need
    no wait.
    """
    for value in values:
        if isinstance(value, Future):
            value.result()
        elif sys.modules["asyncio"].isfuture(value) and not value.done():
            reject(".after() cannot wait for a task. Await the task before this call")
        elif (
            isinstance(
                value,
                (list, tuple, set, frozenset, deque, dict, KeysView, ValuesView, GeneratorType),
            )
            and id(value) not in searched
        ):
            _wait_for_futures(
                [*value, *value.values()] if isinstance(value, dict) else value,
                searched | {id(value)},
            )
