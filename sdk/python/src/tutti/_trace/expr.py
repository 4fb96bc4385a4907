"""Expressions: values that are known only when the workflow runs. Equal expressions have equal values."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from typing import Any

from tutti._trace.graph import Node
from tutti._values.schema import ANY, BOOL, DATE, DATETIME, FLOAT, INT, TIMEDELTA, Schema, common_schema, list_of

COMPARISONS = frozenset({"eq", "ne", "lt", "le", "gt", "ge"})


@dataclass(frozen=True)
class Expr:
    @property
    def schema(self) -> Schema:
        raise NotImplementedError

    def walk(self) -> Iterator[Expr]:
        yield self

    def loops(self) -> frozenset[Node]:
        """The loops in whose iterations the expression has a value."""
        return frozenset()


@dataclass(frozen=True)
class Literal(Expr):
    text: str  # The encoded value.
    type: Schema
    value: Any = field(compare=False)

    @property
    def schema(self) -> Schema:
        return self.type


@dataclass(frozen=True)
class Builtin(Expr):
    """An expression of the engine that has the same value in all steps."""

    code: str
    type: Schema

    @property
    def schema(self) -> Schema:
        return self.type


@dataclass(frozen=True)
class Argument(Expr):
    """An argument of the workflow. If a trigger starts the run, it is the parameter of that name in the event of `signal`."""

    name: str
    type: Schema
    signal: str = ""

    @property
    def schema(self) -> Schema:
        return self.type


@dataclass(frozen=True)
class Output(Expr):
    """The result of a step or, with `type`, another of its outputs."""

    node: Node
    name: str = "value"
    type: Schema | None = None

    @property
    def schema(self) -> Schema:
        return self.type or self.node.schema

    def loops(self) -> frozenset[Node]:
        return frozenset(self.node.loops)


@dataclass(frozen=True)
class Item(Expr):
    """The current item of a foreach loop, or the state of a while loop."""

    loop: Node
    index: int

    @property
    def schema(self) -> Schema:
        return self.loop.items[self.index]

    def loops(self) -> frozenset[Node]:
        return frozenset([*self.loop.loops, self.loop])


@dataclass(frozen=True)
class Compound(Expr):
    parts: tuple[Expr, ...]

    def walk(self) -> Iterator[Expr]:
        yield self
        for part in self.parts:
            yield from part.walk()

    def loops(self) -> frozenset[Node]:
        return frozenset().union(*(part.loops() for part in self.parts))

    def map(self, function: Callable[[Expr], Expr]) -> Expr:
        return replace(self, parts=tuple(map(function, self.parts)))


@dataclass(frozen=True)
class Operation(Compound):
    """`name` is a function of the module `operator`, `is_none`, or `field` with the name of an attribute or key in `key`."""

    name: str
    key: str = ""

    @property
    def schema(self) -> Schema:
        if self.name in COMPARISONS or self.name in ("truth", "is_none"):
            return BOOL if self.name not in COMPARISONS or all(_is_plain(part.schema) for part in self.parts) else ANY
        schemas = [part.schema.args[0] if part.schema.kind == "optional" else part.schema for part in self.parts]
        if self.name == "field":
            is_date_part = schemas[0] in (DATE, DATETIME) and self.key in ("year", "month", "day", "hour", "minute", "second")
            return INT if is_date_part else schemas[0].fields.get(self.key, ANY)
        if self.name == "getitem":
            return _item_schema(schemas[0], self.parts[1])
        if all(schema in (INT, FLOAT) for schema in schemas):
            return FLOAT if FLOAT in schemas or self.name == "truediv" else ANY if self.name == "pow" else INT
        if schemas[0] in (DATE, DATETIME) and schemas[-1] == TIMEDELTA:
            return schemas[0]
        return schemas[0] if self.name == "add" and schemas[0] == schemas[1] and schemas[0].kind in ("str", "list") else ANY


@dataclass(frozen=True)
class Collection(Compound):
    """A list, a tuple, a dict (whose parts are tuples of key and value), or a record (whose parts are its fields)."""

    kind: str
    record: Schema | None = None

    @property
    def schema(self) -> Schema:
        if self.record:
            return self.record
        schemas = [part.schema.args[0] if isinstance(part, Gather) else part.schema for part in self.parts]
        if self.kind == "dict":
            return Schema("dict", tuple(common_schema([pair.args[side] for pair in schemas]) for side in (0, 1)))
        if self.kind == "tuple" and not any(isinstance(part, Gather) for part in self.parts):
            return Schema("tuple", tuple(schemas))
        return Schema("list" if self.kind == "list" else "vartuple", (common_schema(schemas),))


@dataclass(frozen=True)
class Gather(Compound):
    """Inside a list: the items that all iterations of a loop add to it. The only part is the list that one iteration adds."""

    loop: Node

    @property
    def schema(self) -> Schema:
        return self.parts[0].schema

    def loops(self) -> frozenset[Node]:
        return self.parts[0].loops() - {self.loop} | frozenset(self.loop.loops)


@dataclass(frozen=True)
class Select(Compound):
    """The parts are a condition, the value if it is true, and the value if it is false."""

    @property
    def schema(self) -> Schema:
        branches = [part for part in self.parts[1:] if part != EMPTY_LIST]
        schema = common_schema([part.schema for part in branches])
        return schema if len(branches) == 2 or schema.kind == "list" else common_schema([schema, list_of(ANY)])


def _is_plain(schema: Schema) -> bool:
    """Data frames, arrays and unknown classes may compare element by element."""
    return schema.kind not in ("any", "pickle", "pandas", "polars", "numpy", "arrow")


def _item_schema(container: Schema, key: Expr) -> Schema:
    if container.kind in ("list", "vartuple", "dict"):
        return container.args[-1]
    if container.kind in ("tuple", "namedtuple") and isinstance(key, Literal) and key.value in range(-len(container.args), len(container.args)):
        return container.args[int(key.value)]
    return container if container.kind == "str" else ANY


TRUE, FALSE = Literal("true", BOOL, True), Literal("false", BOOL, False)
EMPTY_LIST = Collection((), "list")
RUN_DATE = Builtin("(TARGET_RUN_DATE.substring(0, 4) + '-' + TARGET_RUN_DATE.substring(4, 6) + '-' + TARGET_RUN_DATE.substring(6, 8))", DATE)
RUN_TIME = Builtin("(new DateTime(RUN_TS).withZone(DateTimeZone.UTC).toString(\"yyyy-MM-dd'T'HH:mm:ss.SSSZZ\"))", DATETIME)
DATA_INTERVAL = (Builtin("DATA_INTERVAL_START", DATETIME), Builtin("DATA_INTERVAL_END", DATETIME))
