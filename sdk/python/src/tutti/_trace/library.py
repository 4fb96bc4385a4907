"""Decides what happens to each call in a workflow function.

The function runs at the push, with a *placeholder* for each value that only a run knows. A real
list whose length only the run knows is *open*, and has a `Spread` entry. Both are *unknown*.

Library code is not rewritten, so it could test a placeholder with `is` or `type()`, and silently
return a result for the placeholder instead of the value. The tables here are therefore an
allowlist. `prepare` chooses among these outcomes:

- Steps and the user's own functions are called, and so are traced.
- Output, iterators and concurrency get replacements from `output`, `iterators`, `builtin_calls`
  and `concurrency`.
- A function that gets no placeholder is called at the push, while `reads` observes it. So is one
  that only stores, counts or rearranges its arguments (_STORING, _SHALLOW, _COUNTING, _CONTAINER_MODULES).
- A pure function (_PURE) becomes an expression. The step that needs the result makes the call.
- A Python function of a third-party package is rewritten and traced, if its source is available.
- Any other call with a placeholder is an error.

Add a function to _PURE only if it has no effect, and gives the same result in every process:
several steps may each evaluate the same expression.
"""

from __future__ import annotations

import enum
import functools
import inspect
import sys
from collections import deque
from collections.abc import Callable, Iterator
from types import (
    BuiltinMethodType,
    FunctionType,
    GeneratorType,
    MappingProxyType,
    MethodDescriptorType,
    MethodType,
    MethodWrapperType,
    ModuleType,
)
from typing import Any

from tutti._api.configurable import Configurable
from tutti._trace import builtin_calls, caches, concurrency, effects, reads
from tutti._trace.clock import check_clock
from tutti._trace.frames import error_here, is_package_file
from tutti._trace.heap import has_placeholders
from tutti._trace.iterators import iterator_call
from tutti._trace.loops import Each, Pending, check_iterator, collect
from tutti._trace.output import output_call
from tutti._trace.ownership import is_own_class, is_own_function
from tutti._trace.placeholder import UNKNOWN, Placeholder, Spread, is_open, is_tuple, is_unknown
from tutti._trace.result_types import PURE_METHODS
from tutti._trace.tracer import OTHER_THREAD, Tracer
from tutti._values.annotations import schema_of_type
from tutti._values.names import name_of

Call = Callable[[], Any]


def _names(module: str, names: str) -> set[str]:
    return {f"{module}:{name}" for name in names.split()}


# These functions never examine their arguments, or do so only through a placeholder's own methods.
_STORING = {
    "typing:cast",
    "functools:partial",
    "types:SimpleNamespace",
    "argparse:Namespace",
    "itertools:repeat",
    *_names("copy", "copy deepcopy"),
    *_names("contextlib", "nullcontext closing"),
    *_names("builtins", "slice super abs"),
}
# These look only at their first two arguments, and not at the items of those.
_SHALLOW = {
    "dataclasses:replace",
    *_names("builtins", "isinstance type id callable getattr setattr hasattr vars next"),
}
# These need the number of items in their arguments, and use the items only through operators.
_COUNTING = {
    "_functools:reduce",
    "math:prod",
    *_names("dataclasses", "asdict astuple"),
    *_names("collections", "OrderedDict defaultdict deque"),
    *_names("builtins", "len list tuple dict iter reversed sum min max sorted enumerate zip"),
}
# The functions and methods of these modules store or rearrange items, and use them only through operators.
_CONTAINER_MODULES = frozenset(
    {
        "collections",
        "heapq",
        "bisect",
        "queue",
        "asyncio.queues",
        "random",
        "contextlib",
        "contextvars",
        "concurrent.futures._base",
    }
)
# These look up keys in their arguments later.
_MAPPING_VIEWS = {
    "collections:ChainMap": "collections:ChainMap",
    "builtins:mappingproxy": "types:MappingProxyType",
}
# With an unknown argument, a call of these functions becomes an expression that the run evaluates.
_PURE = {
    *_names(
        "builtins",
        "len range str repr ascii format int float round divmod pow sum min max sorted reversed list tuple set frozenset "
        "dict zip enumerate isinstance type hasattr getattr chr ord hex bin oct",
    ),
    *_names(
        "itertools",
        "product pairwise combinations permutations zip_longest islice accumulate batched",
    ),
    *_names(
        "datetime",
        "date datetime timedelta date.fromisoformat datetime.fromisoformat datetime.strptime datetime.combine",
    ),
    *_names("posixpath", "join basename dirname splitext"),
    *_names("json", "dumps loads"),
    *_names("statistics", "mean fmean median stdev"),
    "decimal:Decimal",
    "pathlib:Path",
    "collections:Counter",
    "shlex:quote",
    "urllib.parse:quote",
    "urllib.parse:urlencode",
    *_names("heapq", "nlargest nsmallest"),
}
# These read an iterator to its end, so it can be collected into a list first. That lets a loop of
# the run produce the items. A name without a module is a method.
_CONSUMING = {
    *_names("builtins", "list tuple dict set frozenset sum min max sorted"),
    "_functools:reduce",
    "math:prod",
    "collections:Counter",
    *_names("statistics", "mean fmean median stdev"),
    *_names("heapq", "nlargest nsmallest"),
    "math:fsum",
    "join",
    "extend",
    "update",
}
_COMPARING = _names("builtins", "min max sorted")
# The pure methods of classes from these modules can become expressions, as in `", ".join(xs)`.
_PLAIN_MODULES = ("builtins", "datetime", "decimal", "collections")
# Passing a step to these packages would call it in another thread or process.
_POOL_MODULES = ("concurrent", "multiprocessing", "threading", "joblib")
_SORTED_ITEMS_MAX = 3  # Each comparison doubles the paths.


def _identify(function: Any) -> tuple[str, tuple[Any, ...]]:
    """Returns the name by which the tables know a function, and a tuple with its receiver.

    A function is `module:name` and has no receiver. A method of an object has its plain name.
    """
    receiver, name = (
        getattr(function, "__self__", None),
        getattr(function, "__name__", type(function).__name__),
    )
    if isinstance(function, MethodWrapperType) and is_open(receiver):
        return name, (receiver,)
    if (
        not isinstance(function, (BuiltinMethodType, MethodType))
        or receiver is None
        or isinstance(receiver, ModuleType)
    ):
        return f"{getattr(function, '__module__', None) or ''}:{name}".replace(
            "pathlib._local", "pathlib"
        ), ()
    return (
        (f"{receiver.__module__}:{receiver.__name__}.{name}", ())
        if isinstance(receiver, type)
        else (name, (receiver,))
    )


def _own_target(function: Any) -> Any:
    """The user's function or class that a call runs."""
    target = function.__func__ if isinstance(function, MethodType) else function
    if isinstance(target, type):
        return target if is_own_class(target) else None
    if isinstance(target, FunctionType) and is_own_function(target):
        return target
    if is_own_class(type(target)):
        return type(target)
    wrapped = getattr(target, "__wrapped__", None)
    return wrapped and _own_target(wrapped)


def _guarded(
    tracer: Tracer, items: Iterator[Any], name: str, may_be_unknown: bool
) -> Iterator[Any]:
    """Yields the items of an iterator to a library function, and rejects the call if they come from
    a loop of the run.
    """
    depth = len(tracer.scopes)
    # If producing the item has opened a scope, the item stands for all iterations of a loop, but
    # the library would take it for a single one.
    for item in items:
        if len(tracer.scopes) > depth or (not may_be_unknown and has_placeholders(item)):
            raise _rejection(name)
        yield item
        depth = len(tracer.scopes)


def _rejection(name: str) -> Exception:
    shown = name.removeprefix("builtins:").replace(":", ".").strip(".")
    return error_here(
        f"cannot call {shown}() with this value: {UNKNOWN}. Pass the value to a step and make the call there"
    )


def _dispatched(function: FunctionType, value: Any) -> Any:
    """Returns the implementation that a functools.singledispatch function has for the value,
    instead of for the class Placeholder.
    """
    cls = (
        builtin_calls.EXACT_TYPES.get(value._expr.schema.kind)
        if isinstance(value, Placeholder)
        else type(value)
    )
    dispatch = vars(function).get("dispatch")
    if isinstance(value, Placeholder) and not (cls and dispatch):
        raise _rejection(function.__name__)
    return dispatch(cls) if dispatch else function


def _check_spread(function: Any, args: tuple[Any, ...]) -> None:
    """Rejects an unknown number of arguments, unless `*args` takes them."""
    if is_open(args) and Spread in map(
        type, inspect.signature(function).bind_partial(*args).arguments.values()
    ):
        raise error_here(
            f"cannot pass these items as separate arguments: {UNKNOWN}. Unpack them first, as in `a, b = items`"
        )


def prepare(tracer: Tracer, function: Any, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Call:
    """Returns a function without arguments that the user's frame calls in place of this call."""
    # Normalize the call, so that the tables recognize it: unwrap partials, and turn `str.upper(s)`
    # into `s.upper()`.
    while type(function) is functools.partial:
        function, args, kwargs = function.func, (*function.args, *args), function.keywords | kwargs
    if isinstance(function, MethodDescriptorType) and args:
        function, args = getattr(args[0], function.__name__), args[1:]
    call = functools.partial(function, *args, **kwargs)
    if (
        isinstance(function, (Placeholder, Configurable))
        or str(getattr(function, "__module__", "")).partition(".")[0] == "tutti"
    ):
        return call
    if target := _own_target(function):
        if isinstance(function, FunctionType) and "register" in vars(function) and args:
            function = _dispatched(function, args[0])
            target, call = (
                _own_target(function) or target,
                functools.partial(function, *args, **kwargs),
            )
        tracer.shared.program.adopt(target)
        _check_spread(function, args)
        # An enum or a Pydantic model checks its arguments, so only the run can construct it.
        is_validating = isinstance(function, type) and (
            issubclass(function, enum.Enum) or hasattr(function, "__pydantic_fields__")
        )
        if is_validating and has_placeholders((args, kwargs)):
            return functools.partial(
                tracer.invoke, name_of(function), args, kwargs, schema_of_type(function)
            )
        return caches.checked_call(tracer, function, call)
    name, receiver = _identify(function)
    check_clock(tracer, function, name, args)
    if receiver and args and name in ("execute", "executemany", "executescript"):
        effects.check_statement(receiver[0])
    reads.note_call(tracer, function, args, kwargs)
    if name == "joblib.parallel:Parallel" and not isinstance(function, type) and len(args) == 1:
        return functools.partial(concurrency.joblib_call, tracer, function, args[0], prepare)
    if name == "joblib.parallel:delayed":
        return call
    if special := (
        output_call(tracer, function, name, args, kwargs)
        or iterator_call(tracer, function, name, args, kwargs)
        or builtin_calls.special(tracer, name, args, kwargs, prepare)
        or concurrency.asyncio_call(tracer, name, args, kwargs, prepare)
    ):
        return special
    if name in _MAPPING_VIEWS:
        return (
            functools.partial(tracer.invoke, _MAPPING_VIEWS[name], args, kwargs)
            if any(map(is_unknown, args))
            else call
        )
    if name in _STORING or (
        name in _SHALLOW
        and not any(
            isinstance(arg, Placeholder) for arg in args[: 1 if name == "builtins:next" else 2]
        )
    ):
        if name == "builtins:next" and args:
            check_iterator(tracer, args[0])
        return call
    if (
        receiver
        and name in ("append", "add", "appendleft")
        and isinstance(receiver[0], (list, set, deque))
    ):
        return call
    if name == "builtins:len" and not any(map(is_unknown, args)):
        return call
    if (
        name == "builtins:dict.fromkeys"
        and args
        and not isinstance(args[0], Iterator)
        and not has_placeholders(args[0])
    ):
        return call
    return _library_call(tracer, function, name, receiver, args, kwargs)


def _library_call(
    tracer: Tracer,
    function: Any,
    name: str,
    receiver: tuple[Any, ...],
    args: tuple[Any, ...],
    kwargs: dict[str, Any],
) -> Call:
    """The part of `prepare` for a library function that may look at its arguments."""
    module = str(getattr(function, "__module__", "")).partition(".")[0]
    if module in _POOL_MODULES and any(
        isinstance(arg, Configurable) for arg in (*args, *kwargs.values())
    ):
        raise error_here(OTHER_THREAD, is_final=True)
    for value in (*receiver, *args):
        check_iterator(tracer, value)
    # A counting function needs the number of items, but the items themselves may be placeholders.
    is_counting = name in _COUNTING or module == "itertools"

    def argument(value: Any) -> Any:
        if isinstance(value, (GeneratorType, Each, Pending)) or (
            isinstance(value, Iterator) and type(value).__module__ in ("builtins", "itertools")
        ):
            return (
                collect(tracer, value)
                if name in _CONSUMING
                else _guarded(tracer, value, name, is_counting)
            )
        if name in _CONSUMING and len(args) == 1 and builtin_calls.is_own_iterable(value):
            return collect(tracer, value)
        return tuple(value) if is_counting and is_tuple(value) else value

    args = tuple(map(argument, args))
    call = functools.partial(function, *args, **kwargs)
    # The library calls the key function, so send that call through `prepare` too.
    if (key := kwargs.get("key")) is not None and (
        name in _COMPARING or (receiver and name == "sort")
    ):
        call = functools.partial(
            call, key=lambda item: builtin_calls.lift(prepare(tracer, key, (item,), {})())
        )
    is_container = receiver and isinstance(
        receiver[0], (list, dict, tuple, deque, MappingProxyType)
    )
    if is_container and (method := builtin_calls.container_method(tracer, call, receiver[0], name)):
        return method
    # Without placeholders, any function can run at the push. With them, only the cases below can.
    if not has_placeholders((receiver, args, kwargs)):
        return call
    if special := builtin_calls.on_unknown(tracer, name, args, kwargs, prepare):
        return special
    if (is_counting and _can_count(name, args, kwargs)) or _only_rearranges(
        function, name, receiver, args, kwargs
    ):
        return call
    if name in _PURE or module == "math":
        return functools.partial(tracer.invoke, name, args, kwargs)
    if receiver and name in PURE_METHODS and type(receiver[0]).__module__ in _PLAIN_MODULES:
        return functools.partial(tracer.invoke, name, (*receiver, *args), kwargs)
    # The constructors of exceptions and dataclasses are taken to only store their arguments.
    if isinstance(function, type) and (
        issubclass(function, BaseException) or hasattr(function, "__dataclass_fields__")
    ):
        return call
    if module in ("operator", "_operator") and not name.startswith("_operator:is_"):
        return functools.partial(function, *(builtin_calls.lift(arg) for arg in args))
    python = function.__func__ if isinstance(function, MethodType) else function
    if (
        isinstance(python, FunctionType)
        and module not in sys.stdlib_module_names
        and not is_package_file(python.__code__.co_filename)
        and tracer.shared.program.rewrite(python)
    ):
        return call
    raise _rejection(name)


def _only_rearranges(
    function: Any,
    name: str,
    receiver: tuple[Any, ...],
    args: tuple[Any, ...],
    kwargs: dict[str, Any],
) -> bool:
    """Whether this is a call of a container module that is safe at the push, although the items are
    placeholders.

    A placeholder that is used as a container raises its own error. An open list would silently show
    the wrong length, so it is excluded here.
    """
    owner = type(receiver[0]) if receiver else function
    if owner is inspect.Signature and name in ("bind", "bind_partial"):
        return not is_open(args)
    if str(getattr(owner, "__module__", "")).lstrip(
        "_"
    ) not in _CONTAINER_MODULES or builtin_calls.has_open_parts((receiver, args, kwargs)):
        return False
    # nlargest and nsmallest compare items. As for sorted(), that needs a key or few items.
    if name.startswith("heapq:n"):
        return not any(map(is_unknown, args)) and (
            kwargs.get("key") is not None or len(args) > 2 or len(args[1]) <= _SORTED_ITEMS_MAX
        )
    return name not in _PURE and not (name in PURE_METHODS and any(map(has_placeholders, args[:1])))


def _can_count(name: str, args: tuple[Any, ...], kwargs: dict[str, Any]) -> bool:
    """Whether a function of _COUNTING or itertools can run at the push, because the number of items
    is known.
    """
    if name in _COMPARING:
        items = args[0] if len(args) == 1 else args
        has_key = kwargs.get("key") is not None
        return not is_unknown(items) and (
            has_key or (len(items) <= _SORTED_ITEMS_MAX and not builtin_calls.has_open_parts(items))
        )
    if name.startswith("itertools:") and name not in _PURE and builtin_calls.has_open_parts(args):
        return False  # It may test or compare the items, and would see the wrong length of a list.
    if name in ("builtins:list", "builtins:tuple") and args and isinstance(args[0], (list, tuple)):
        return True
    # The arguments that the function iterates over: not the start value of sum() or reduce().
    counted = (
        args[:1] if name == "builtins:sum" else args[1:2] if name == "_functools:reduce" else args
    )
    is_copy = (
        name == "builtins:dict" and len(args) == 1 and isinstance(args[0], dict) and not kwargs
    )
    return is_copy or not (
        any(map(is_unknown, counted)) or (is_open(args) and Spread in map(type, args))
    )
