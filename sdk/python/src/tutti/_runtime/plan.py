"""Evaluates the plan of a step's arguments, which tutti._compile.plan writes. A plan is a list that
starts with its operation.

These are the operations. Upper-case words are plans, and `parts` is a list of plans.

    input name schema flags...          a parameter of the step
    item [loop, name] schema flags...   the item of the iteration that is being gathered
    output [loop, step, name] schema    an output of a step in that iteration
    exact LEAF table                    a leaf, with the table that restores its Python types
    field VALUE name                    an attribute or a key
    operator name parts                 an operator, such as "add" or "getitem"
    call function ARGS KWARGS           a call of a pure function
    select IF THEN ELSE                 a conditional value
    collection kind parts               a list, a tuple or a dict
    record schema parts                 a dataclass or a similar record
    pickle data parts, bundled path     a pickled constant, in the plan or in the bundle
    variable number                     the current item of the `map` with that number

Three more occur among the parts of a collection, and add any number of entries:

    splice LIST                         the items of a list
    map number BODY LIST                the items of BODY, for each item of LIST
    gather source BODY                  the items of BODY, for each iteration of a loop step

The leaves are inputs of the step, or the items and outputs of a loop's iterations, which `_gather`
fetches from the server. Evaluation is lazy: a value stays `_Encoded` until it is needed, so
`rows[0]` or `len(rows)` does not download the blobs of all items. Only a leaf with the flag
"trusted" may contain pickles.

A failed or skipped iteration has no results. It is left out of all lists of its loop, or becomes
None with `fill_failed`. Where leaving it out would shift a list against another one, as in `zip`,
the step fails instead. Plans are stored, so every operation of an earlier release must keep
working.
"""

from __future__ import annotations

import base64
import contextlib
import functools
import json
import os
import sys
from collections.abc import Callable
from typing import Any, NamedTuple

from tutti._api.context import current
from tutti._runtime import operations
from tutti._runtime.context import RUN_PARAM
from tutti._runtime.server import StepServer
from tutti._values.codec import TAG, Codec, build_record
from tutti._values.exact import EXACT, Table
from tutti._values.params import exact_tree
from tutti._values.project_paths import roots, with_bundle_paths
from tutti._values.schema import ANY, Schema
from tutti._values.trees import without_real_values
from tutti.errors import EncodingError

_USABLE_ITERATIONS = ("SUCCEEDED", "COMPLETED_WITH_ERROR")
_WITHOUT_RESULT = ("COMPLETED_WITH_ERROR", "SKIPPED")


def identity(value: Any) -> Any:
    """The function of the steps that only evaluate their argument."""
    return value


class _Encoded(NamedTuple):
    """A value that is not decoded yet, so that selecting one field downloads no blobs of the others."""

    tree: Any
    schema: Schema
    codec: Codec


class _NoOutput(Exception):
    """The step failed or was skipped in this iteration."""


class _SkippedOutput(EncodingError):
    """A step has skipped itself in this iteration. That is an error without `fill_failed`, because
    omitting the result would shift the later ones against the loop's items.
    """


class _FailedPair(NamedTuple):
    """An entry whose second part needs a step that failed. It is None in a list, and in a dict the key gets None."""

    key: Any


def is_input(plan: list[Any]) -> bool:
    return bool((plan[1] if plan[0] == "exact" else plan)[0] == "input")


def _decoded(value: Any) -> Any:
    if isinstance(value, _FailedPair):
        return None
    return value.codec.decode(value.tree, value.schema) if isinstance(value, _Encoded) else value


def _members(value: Any) -> list[Any] | dict[Any, Any] | None:
    """The items of an encoded list or dict, still encoded. None for any other value."""
    if not isinstance(value, _Encoded) or not value.codec.trust:
        return None
    tree, schema, codec = value
    if schema.kind == "optional":
        return _members(_Encoded(tree, schema.args[0], codec))
    if isinstance(tree, dict) and TAG in tree:
        return (
            _members(_Encoded(tree["value"], Schema.from_json(tree[TAG]), codec))
            if schema == ANY and tree.keys() == {TAG, "value"}
            else None
        )
    if isinstance(tree, list) and schema.kind in ("list", "vartuple", "tuple", "any"):
        schemas = schema.args if schema.kind == "tuple" else (schema.args or (ANY,)) * len(tree)
        return [_Encoded(item, part, codec) for item, part in zip(tree, schemas, strict=True)]
    if isinstance(tree, (list, dict)) and schema.kind in ("dict", "any"):
        keys, values = schema.args or (ANY, ANY)
        return {
            codec.decode(key, keys): _Encoded(item, values, codec)
            for key, item in (tree.items() if isinstance(tree, dict) else tree)
        }
    return None


def _has_results(iteration: dict[str, Any], source: dict[str, Any]) -> bool:
    """Whether the iteration counts. It is in all lists of its loop or in none, so that their items
    stay aligned.
    """
    statuses = (
        iteration["steps"].get(step, {}).get("status") for step in source.get("required", ())
    )
    return iteration["status"] in _USABLE_ITERATIONS and not any(
        status in _WITHOUT_RESULT for status in statuses
    )


def _check_no_gap(iterations: list[dict[str, Any]], source: dict[str, Any]) -> None:
    """Fails if an iteration without results comes before one with results. Missing ones at the end
    shift nothing.
    """
    present = [_has_results(iteration, source) for iteration in iterations]
    if present != sorted(present, reverse=True):
        raise EncodingError(
            f"an iteration of loop {source['loop']} failed or was skipped, so zip() would pair the later results with the "
            "wrong items. Restart that iteration, or loop with tutti.each(..., fill_failed=True)"
        )


class Evaluator:
    def __init__(self, inputs: dict[str, Any], server: StepServer) -> None:
        self._inputs = inputs
        self._server = server
        # The current iteration of each loop that is being gathered.
        self._iterations: dict[str, dict[str, Any]] = {}
        self._variables: dict[int, Any] = {}  # The current item of each inline loop.
        self._fetched: dict[str, list[dict[str, Any]]] = {}
        self._read_inputs: dict[str, _Encoded] = {}

    @functools.cached_property
    def _parse_table(self) -> Callable[..., Table]:
        return functools.lru_cache(maxsize=8)(Table)

    def evaluate(self, plan: list[Any]) -> Any:
        return _decoded(self._lazy(plan))

    def _lazy(self, plan: list[Any]) -> Any:
        """Evaluates a plan. The result may still be `_Encoded`."""
        operation, *operands = plan
        source, table = operands if operation == "exact" else (plan, None)
        if source[0] == "input":
            if source[1] not in self._read_inputs:
                self._read_inputs[source[1]] = self._read(table, *source)
            return self._read_inputs[source[1]]
        if source[0] in ("item", "output"):
            return self._read(table, *source)
        if operation == "variable":
            return self._variables[operands[0]]
        if operation == "bundled":
            with open(os.path.join(os.environ["TUTTI_BUNDLE"], operands[0]), "rb") as file:
                return operations.unpickle(file.read(), [])
        if operation == "field":
            return self._field(*operands)
        if operation == "select":
            return self._lazy(operands[1] if self.evaluate(operands[0]) else operands[2])
        if operation == "call":
            return self._call(*operands)
        if plan[:2] == ["operator", "getitem"]:
            return self._item(*operands[1])
        if plan[:2] == ["collection", "dict"]:
            pairs = [item for part in operands[1] for item in self._entries(part)]
            return dict(
                (pair.key, None) if isinstance(pair, _FailedPair) else _decoded(pair)
                for pair in pairs
            )
        values = [_decoded(item) for part in operands[1] for item in self._entries(part)]
        if operation == "operator":
            return operations.operate(operands[0], values)
        if operation == "pickle":
            return operations.unpickle(base64.b64decode(operands[0]), values)
        if operation == "record":
            schema = Schema.from_json(operands[0])
            return build_record(
                schema, dict(zip(schema.names, values, strict=True)), validate=False
            )
        return tuple(values) if operands[0] == "tuple" else values

    def _entries(self, part: list[Any]) -> list[Any]:
        """What one part adds to a collection."""
        if part[0] == "gather":
            return self._gather(*part[1:])
        if part[0] == "map":
            return self._map(*part[1:])
        return self._items(part[1]) if part[0] == "splice" else [self._lazy(part)]

    def _container(self, plan: list[Any]) -> Any:
        """The value, but a list or a dict may have items that are not decoded yet."""
        if plan[:2] == ["collection", "list"]:
            return [item for part in plan[2] for item in self._entries(part)]
        if plan[0] == "select":
            return self._container(plan[2] if self.evaluate(plan[1]) else plan[3])
        value = self._lazy(plan)
        members = _members(value)
        return _decoded(value) if members is None else members

    def _items(self, plan: list[Any]) -> list[Any]:
        return list(operations.ordered(self._container(plan)))

    def _item(self, plan: list[Any], key_plan: list[Any]) -> Any:
        key = self.evaluate(key_plan)
        return self.evaluate(plan)[key] if isinstance(key, slice) else self._container(plan)[key]

    def _call(self, function: str, args: list[Any], kwargs: list[Any]) -> Any:
        # `len(x)` with one ordinary argument needs only the number of items, so it decodes none.
        if (
            function == "builtins:len"
            and args[0] == "collection"
            and len(args[2]) == 1
            and args[2][0][0] not in ("gather", "map", "splice")
        ):
            return len(self._container(args[2][0]))
        return operations.call(function, self.evaluate(args), self.evaluate(kwargs))

    def _map(self, variable: int, body: list[Any], source: list[Any]) -> list[Any]:
        items: list[Any] = []
        enclosing = self._variables.get(variable)
        for item in self._items(source):
            self._variables[variable] = item
            items += self._items(body)
        self._variables[variable] = enclosing
        return items

    def _read(
        self, table: list[Any] | None, source: str, key: Any, schema_json: Any, *flags: str
    ) -> _Encoded:
        """Returns the value of a leaf. The arguments after `table` are the elements of its plan."""
        if source == "input":
            raw = json.loads(self._inputs[key]) if "json" in flags else self._inputs[key]
        elif source == "item":
            raw = self._iterations[key[0]]["loop_params"][key[1]]
        else:
            raw = self._output(*key)
        schema, codec = Schema.from_json(schema_json), Codec(self._server, trust="trusted" in flags)
        text = (
            None
            if table is None
            else self._inputs[table[1]]
            if table[0] == "input"
            else self._output(table[1], table[2], EXACT)
        )
        tree, schema, codec = exact_tree(
            raw if roots else with_bundle_paths(raw), self._parse_table(text), schema, codec
        )
        return _Encoded(without_real_values(tree) if "converted" in flags else tree, schema, codec)

    def _output(self, loop: str, step_id: str, name: str) -> Any:
        step = self._iterations[loop]["steps"].get(step_id, {})
        if step.get("skipped"):
            raise _SkippedOutput(
                f"step {step_id} was skipped in an iteration, so it has no result there. Return None instead of skipping it, "
                "or loop with tutti.each(..., fill_failed=True)"
            )
        if step.get("status") == "UNSATISFIED":
            raise EncodingError(
                f"step {step_id} has no result in an iteration that took another branch under the old params. "
                f"Restart the loop {loop} from the beginning"
            )
        if step.get("status") != "SUCCEEDED":
            raise _NoOutput
        if name in step.get("masked", ()):
            raise EncodingError(
                f"the output {name} of step {step_id} contains a secret, which was replaced by ***"
            )
        if name not in step["outputs"] and name != EXACT:
            raise EncodingError(f"step {step_id} did not report the output {name}")
        return step["outputs"].get(name)

    def _field(self, plan: list[Any], name: str) -> Any:
        base = self._lazy(plan)
        if isinstance(base, _Encoded):
            if (
                base.codec.trust
                and name in base.schema.fields
                and TAG not in base.tree
                and name in base.tree
            ):
                return _Encoded(base.tree[name], base.schema.fields[name], base.codec)
            base = base.codec.decode(base.tree, base.schema)
        is_key = (
            isinstance(base, dict)
            and name in base
            and (type(base) is dict or not hasattr(base, name))
        )
        return base[name] if is_key else getattr(base, name)

    def _gather(self, source: dict[str, Any], body: list[Any]) -> list[Any]:
        """Fetches the iterations of a loop, and returns the entries that `body` gives for each.

        `source` has the ID of the `loop`, the `steps` and `outputs` to fetch, and the steps that
        are `required` for an iteration to count. `inside` names the gathered loop around it, if
        any. `fill` stands for `fill_failed`, and `zipped` says that `zip` pairs the result with
        another list.
        """
        if source["inside"]:
            run = [
                self._iterations[source["inside"]][name]
                for name in ("workflow_id", "workflow_instance_id", "workflow_run_id")
            ]
        else:
            run = current().params[RUN_PARAM].split("/")
        items: list[Any] = []
        loop = source["loop"]
        enclosing = self._iterations.get(loop, {})
        request = json.dumps([run, source])
        if request not in self._fetched:
            self._fetched[request] = list(
                self._server.iterations(run, loop, source["steps"], source["outputs"])
            )
            if source.get("zipped"):
                _check_no_gap(self._fetched[request], source)
            if not source.get("fill") and (
                missing := sum(
                    not _has_results(iteration, source) for iteration in self._fetched[request]
                )
            ):
                print(
                    f"warning: the results of loop {loop} omit {missing} of its iterations, which failed or were skipped. To keep them "
                    "aligned with the items, use tutti.each(..., fill_failed=True)",
                    file=sys.stderr,
                )
        for iteration in self._fetched[request]:
            self._iterations[loop] = iteration
            if source.get("fill"):
                items += self._filled(body)
            elif _has_results(iteration, source):
                with contextlib.suppress(_NoOutput):
                    items += self._items(body)
        self._iterations[loop] = enclosing
        return items

    def _filled(self, plan: list[Any]) -> list[Any]:
        """What an iteration adds to a list, with None for each entry that needs a step that failed.

        Each entry is evaluated separately, wrapped as ["entry", plan], so that one failure does not
        affect the others.
        """
        try:
            if plan[:2] == ["collection", "list"]:
                return [
                    item
                    for part in plan[2]
                    for item in self._filled(
                        part if part[0] in ("gather", "map", "splice") else ["entry", part]
                    )
                ]
            if plan[0] == "select":
                return self._filled(plan[2] if self.evaluate(plan[1]) else plan[3])
            return (
                [self._lazy(plan[1])]
                if plan[0] == "entry"
                else self._items(plan)
                if is_input(plan)
                else self._entries(plan)
            )
        except (_NoOutput, _SkippedOutput):
            # A pair may be the entry of a dict, so keep its key if that can be evaluated.
            if (
                plan[0] == "entry"
                and plan[1][:2] == ["collection", "tuple"]
                and len(plan[1][2]) == 2
            ):
                with contextlib.suppress(_NoOutput, _SkippedOutput):
                    return [
                        _FailedPair(_decoded(key)) for key in self._entries(plan[1][2][0])[:1]
                    ] or [None]
            return [None]
