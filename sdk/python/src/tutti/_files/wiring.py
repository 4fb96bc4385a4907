"""Passes the state of the run's files along the steps of a definition. tutti._files.state describes
its form.

Each step has its own copy of the project. A *state* is a string that refers to what the earlier
steps have changed in theirs. A *writer* is a step that can change files, and a *reader* is a
process of another type, which only gets them. A loop counts as both if its body has them.

Each step gets an expression of the engine for its state. In the simple case, that reads the output
of the latest upstream Python step, which has all earlier changes. If that step may not have run,
the expression falls back to earlier ones.

An expression cannot collect the changes of a loop or a subworkflow. It then contains a *question*,
which the step answers by asking the server (see `lookup`). Where a question is not acceptable, as
in a cache key, a generated step `project_files` answers it first. `_mark_last` chooses the step
that sees all changes of the run, and which warns that the next run will not have them.
"""

from __future__ import annotations

import heapq
from typing import Any

from tutti._api.step import Step
from tutti._api.worker import Worker
from tutti._cache.files import placement_of
from tutti._files.state import FILES, OUTERMOST, START_PARAM
from tutti._trace.capture import literal
from tutti._trace.graph import Node
from tutti._trace.heap import walk
from tutti._values import project_directory

_PROCESS_TYPES = ("Shell", "Sql", "Copy", "Dbt", "Notebook", "Jar", "Spark", "Python")
_SOURCES_MAX = 8  # Of one expression.
# The start of the expression for a question, `?WORKFLOW/INSTANCE/STEP;`. Its last string is still
# open: each use appends the step ID, if any, and `;'`.
_ADDRESS = "'?' + params.getFromInstance('workflow_id') + '/' + params.getFromInstance('workflow_instance_id') + '/"


def _is_hook(node: Node) -> bool:
    return "runs_on" in node.options.get("extra", ())


def _question(node: Node) -> str:
    """Returns the expression that asks for the changes before the step."""
    question = f"{_ADDRESS}{node.id};'"
    if node.options.get("extra", {}).get("runs_on") != "LATE":
        return question
    # The hook also reports a run that has not started. Its instance is then 0, which has no files.
    return f"(workflow_instance_id == 0 ? '' : {question})"


def _is_cached(node: Node) -> bool:
    return node.kind == "python" and bool(node.options.get("cache"))


def _is_sequential(loop: Node | None) -> bool:
    return loop is not None and (loop.kind == "while" or loop.options.get("concurrency") == 1)


def _placements(node: Node) -> list[dict[str, Any]]:
    """Returns the placement options of the functions that can change files for this step. Empty if
    there are none, so a nonempty result also marks a writer.
    """
    if node.kind == "workflow":
        steps = [
            found
            for _, found in walk([node.target.function], into_steps=True)
            if isinstance(found, Step)
        ]
        defaults = node.target.settings.get("step_defaults", {})
        only_workers = steps and all(isinstance(step, Worker) for step in steps)
        return (
            []
            if only_workers
            else [
                placement_of({**defaults, **step._options})
                for step in steps
                if not isinstance(step, Worker)
            ]
            or [{}]
        )
    return [placement_of(node.options)] if node.kind == "python" and not _is_hook(node) else []


def _is_reader(node: Node) -> bool:
    """Whether it is a process of another type. Its node gives it the run's files as input files."""
    return node.kind == "job" and node.target.type in _PROCESS_TYPES


def _in_run_order(nodes: list[Node]) -> list[Node]:
    """Moves a step only if a branch has listed it before one that it waits for. The steps of a cycle come last."""
    waits = {node: node.after.intersection(nodes) for node in nodes}
    ready, ordered = [position for position, node in enumerate(nodes) if not waits[node]], []
    while ready:
        ordered.append(done := nodes[heapq.heappop(ready)])
        for position, node in enumerate(nodes):
            if done in waits[node]:
                waits[node].remove(done)
                if not waits[node]:
                    heapq.heappush(ready, position)
    return ordered + [node for node in nodes if waits[node]]


class Wiring:
    """Computes the state's expression for each step. `complete` then writes it.

    `nodes` afterwards includes the generated steps. `start` is the state for a call of a dynamic
    workflow. A Python step has roles: it `gets` the files, `reports` the next state, is `cached`,
    or is the `last` one of its workflow.
    """

    def __init__(self, nodes: list[Node], start: str = "") -> None:
        self.nodes = nodes
        self._start = start
        self._roles: dict[Node, list[str]] = {}
        # For each step: the steps whose outputs make up its state (see `_link`), and all steps
        # upstream of it.
        self._sources: dict[Node, list[Node | None]] = {}
        self._upstream: dict[Node, set[Node]] = {}
        placements = {} if project_directory.push else {node: _placements(node) for node in nodes}
        self._writers = {
            step for node in placements if placements[node] for step in (node, *node.loops)
        }
        self._readers = {
            step for node in placements if _is_reader(node) for step in (node, *node.loops)
        }
        if (
            not self._writers
            and not self._readers
            and not any(node.kind == "python" for node in placements)
        ):
            return
        # A generated step must run where Python is available, so it takes the placement of the
        # least restricted function.
        self._placement = min(
            (options for found in placements.values() for options in found), key=len, default={}
        )
        self.nodes = []
        for node in _in_run_order([node for node in nodes if not _is_hook(node)]):
            self._add(node)
        if not start:
            self._mark_last()
        for hook in filter(_is_hook, nodes):
            self.nodes.append(hook)
            self._sources[hook] = [None] if self._writers else []
            if hook.kind == "python":
                self._roles[hook] = ["gets"]

    def _add(self, node: Node) -> None:
        """Appends the node, after a generated step that answers its question if it cannot
        have one.
        """
        self._link(node)
        # In a cached step, a question would spoil the key. In a loop, each iteration would ask
        # again.
        needs_answer = node in self._writers and (
            _is_cached(node) or node.kind not in ("python", "evaluate")
        )
        # The server answers the question of a reader, but only a Python step can collect a loop of any size.
        needs_answer |= node in self._readers and any(
            step.kind != "python" for step in self._upstream[node] & self._writers
        )
        if needs_answer and not node.has_rule and self._has_question(node):
            node.after = node.after | {
                self._add_lookup(
                    Node(
                        "evaluate",
                        "",
                        node.parent,
                        node.location,
                        condition=node.condition,
                        after=node.after,
                    )
                )
            }
            self._link(node)
        if node.kind == "python":
            self._roles[node] = ["gets", "reports", *["cached"] * _is_cached(node)]
        self.nodes.append(node)

    def _add_lookup(self, node: Node) -> Node:
        """Adds the node as a `project_files` step, which only reports its state without
        questions.
        """
        node.name, node.is_named_last, node.args = "project_files", True, {"value": literal(None)}
        node.options = {
            name: value
            for name, value in self._placement.items()
            if name in ("labels", "image", "kubernetes")
        }
        self._writers.add(node)
        self._roles[node] = ["reports"]
        self._add(node)
        return node

    def _link(self, node: Node) -> None:
        """Finds the steps whose outputs make up the state, the latest first. None stands for a
        question.

        The search goes back until a source that certainly has the whole state. A question stays as
        the last resort. A step with a trigger rule can run whatever has succeeded, so it always
        asks.
        """
        upstream = self._upstream[node] = {
            step for direct in node.after for step in (direct, *self._upstream.get(direct, ()))
        }
        sources = self._sources[node] = [None] if node.has_rule else list[Node | None]()
        for step in () if node.has_rule else reversed(self.nodes):
            if (
                step in upstream
                and step.parent is node.parent
                and (step in self._writers or step.has_rule)
            ):
                is_readable = step in self._roles and len(sources) < _SOURCES_MAX
                sources += [step] if is_readable else []
                if not is_readable or step.has_rule or self._is_complete(step, node):
                    sources.append(None)  # Also if an operator has skipped that step.
                    break

    @staticmethod
    def _is_complete(source: Node | None, reader: Node) -> bool:
        """Whether the source runs whenever the reader does, and reports the whole state. A cached
        step reports only its own changes.
        """
        return (
            source is not None
            and not _is_cached(source)
            and source.condition in (None, reader.condition)
        )

    def _has_question(self, node: Node) -> bool:
        sources = self._sources[node]
        return (None in sources or _is_sequential(node.parent)) and not any(
            self._is_complete(source, node) for source in sources
        )

    def _mark_last(self) -> None:
        """Gives the role `last` to a step that always runs and follows all writers, and adds one if
        needed.

        A final step with a trigger rule may be skipped in a successful run, so both it and the last
        writer before it get the role.
        """
        steps = [node for node in self.nodes if node.parent is None]
        while writers := [node for node in steps if node in self._writers]:
            if "trigger_rule" not in (last := writers[-1]).options:
                break
            self._roles.get(last, []).append("last")
            del steps[steps.index(last) :]
        else:
            return
        candidates = (
            node
            for node in steps[steps.index(last) :]
            if node.kind in ("python", "evaluate")
            and node.condition is None
            and not _is_cached(node)
            and self._upstream[node] | {node} >= set(writers)
        )
        last = next(candidates, None) or self._add_lookup(
            Node("evaluate", "", location=last.location, after=set(writers))
        )
        self._roles.setdefault(last, ["reports"]).append("last")

    def _code(self, node: Node) -> str:
        """Returns the engine's expression for the state at the start of the step.

        It starts from the state of the scope, which is a parameter of the workflow or the loop.
        Each source then wraps it, the latest outermost: "the output of this step, or else the state
        so far". Questions and the outputs of cached steps are appended instead. `text * flag` adds
        the text only if the flag is true.
        """
        if self._start:
            return f"'{self._start}'" + f" + {_ADDRESS}{node.id};'" * (None in self._sources[node])
        code = f"(params.containsKey('{START_PARAM}') ? params['{START_PARAM}'] : '{OUTERMOST}|')"
        if node.parent:
            code = f"params['{START_PARAM}_{len(node.loops)}']" + f" + {_ADDRESS};'" * (
                _is_sequential(node.parent) and node.parent in self._writers
            )
        for source in reversed(self._sources[node]):
            if source is None:
                code += f" + {_question(node)}"
            elif _is_cached(source):
                code += f" + params.getFromStepOrDefault('{source.id}', '{FILES}', '')"
            else:
                code = f"params.getFromStepOrDefault('{source.id}', '{FILES}', {code})"
        return code

    def complete(self, node: Node, step: dict[str, Any], plan: dict[str, Any]) -> None:
        """Adds the state to the JSON of a step."""
        if node in self._roles:
            plan["files"], code = self._roles[node], self._code(node)
            inputs = step["params"]["python"]["value"].setdefault(
                "args", {"type": "MAP", "value": {}}
            )["value"]
            inputs[FILES] = {"type": "STRING", "expression": code}
            # The key must not cover the state itself, but only the digests in it. The answer to a
            # question can differ in each run, so a question is replaced by the run's ID.
            if "cache" in step:
                step["cache"]["ignore"] = [*step["cache"].get("ignore", ()), FILES]
                key = f"({code}).replaceAll(' [^;]*|[!;|]', '').replace('?', '' + params.getFromInstance('workflow_run_id'))"
                inputs[f"{FILES}_of_earlier_steps"] = {"type": "STRING", "expression": key}
        elif node.kind == "job" and node in self._readers:
            step["params"][FILES] = {"type": "STRING", "expression": self._code(node)}
        elif node in self._writers or node in self._readers:
            # A loop or a subworkflow starts an inner scope. This is `state.entered` as an
            # expression.
            name = (
                START_PARAM if node.kind == "workflow" else f"{START_PARAM}_{len(node.loops) + 1}"
            )
            step["params"][name] = {
                "type": "STRING",
                "expression": f"({self._code(node)}).replaceAll('{OUTERMOST}|[|]', '') + '|'",
            }
