"""JSON forms of the types that contain no other values. A wrong value raises TypeError or
ValueError.

`ATOMS` has a function for each direction, by the kind of a schema. Encoding checks the value and
does not coerce it: a datetime is no date, and an integer that a float would round is rejected.
Decoding also accepts some forms that the engine or a user writes, such as 20260131 for a date.
"""

from __future__ import annotations

import datetime as dt
import importlib
import math
import numbers
import operator
from collections.abc import Callable
from typing import Any

from tutti._values.times import LossyValue, check_precision, decode_datetime, decode_time


def _instance(value: Any, cls: type | tuple[type, ...]) -> Any:
    if not isinstance(value, cls):
        raise TypeError
    return value


def _encode_float(value: Any) -> float | str:
    if isinstance(value, (str, bytes)):
        raise TypeError
    if isinstance(value, numbers.Complex) and not isinstance(value, numbers.Real) and value.imag:
        raise TypeError
    if isinstance(value, numbers.Integral) and float(value) != int(value):
        raise LossyValue(
            f"a float would round the integer {value}. Annotate it as int, or convert it with float()"
        )
    return float(value) if math.isfinite(value) else str(float(value))


def is_rounded_as_float(value: Any) -> bool:
    """For a Decimal, a Fraction or a long double. A Decimal counts as kept if the float prints as the same number."""
    if not isinstance(value, numbers.Number) or isinstance(value, (int, float)) or value != value:
        return False
    number: Any = value
    return bool(
        number != float(number)
        and not (hasattr(number, "as_tuple") and number == type(number)(repr(float(number))))
    )


def differs_only_in_type(value: Any, converted: Any) -> bool:
    """True for 70 as a `float`, True as an `int`, or a string enum as a `str`.

    False for values that cannot take the place of their conversion, on which a step may rely: a
    Decimal does not mix with floats, and `json` rejects most NumPy scalars.
    """
    is_scalar = isinstance(value, (int, float, str)) and type(value).__module__ != "numpy"
    return is_scalar and type(value) is not type(converted) and bool(value == converted)


def _encode_bool(value: Any) -> bool:
    return bool(value if type(value).__name__ in ("bool", "bool_") else _instance(value, bool))


def _encode_str(value: Any) -> str:
    str.encode(value)  # Rejects other types, and lone surrogates, which JSON cannot carry.
    return str.__str__(value)


def _encode_date(value: Any) -> str:
    if isinstance(value, dt.datetime):
        raise TypeError
    return dt.date.isoformat(value)


def _decode_date(text: Any) -> dt.date:
    """Also accepts 20260131, the form of the built-in dates."""
    text = str(_instance(text, (str, int)))
    return dt.date.fromisoformat(
        f"{text[:4]}-{text[4:6]}-{text[6:]}" if len(text) == 8 and text.isdigit() else text
    )


def _encode_datetime(value: Any) -> str:
    check_precision(_instance(value, dt.datetime))
    return dt.datetime.isoformat(value)


def _encode_timedelta(value: Any) -> int | float | list[int]:
    check_precision(_instance(value, dt.timedelta))
    seconds: float = value.total_seconds()
    return (
        seconds
        if dt.timedelta(seconds=seconds) == value
        else [value.days, value.seconds, value.microseconds]
    )


def _text_form(module: str, name: str) -> tuple[Callable[[Any], Any], Callable[[Any], Any]]:
    def cls() -> Any:
        return getattr(importlib.import_module(module), name)

    return lambda value: str(_instance(value, cls())), lambda text: cls()(str(text))


# For each kind: how to encode, and how to decode.
ATOMS: dict[str, tuple[Callable[[Any], Any], Callable[[Any], Any]]] = {
    "none": (lambda value: _instance(value, type(None)), lambda _: None),
    "int": (
        lambda value: int(operator.index(value)),
        lambda value: int(_instance(value, (int, str))),
    ),
    "float": (_encode_float, float),
    "bool": (_encode_bool, lambda value: _instance(value, bool)),
    "str": (_encode_str, lambda value: _instance(value, str)),
    "date": (_encode_date, _decode_date),
    "datetime": (_encode_datetime, decode_datetime),
    "time": (dt.time.isoformat, decode_time),
    "timedelta": (
        _encode_timedelta,
        lambda value: (
            dt.timedelta(*value) if isinstance(value, list) else dt.timedelta(seconds=value)
        ),
    ),
    "range": (
        lambda value: [_instance(value, range).start, value.stop, value.step],
        lambda value: range(*value),
    ),
    "decimal": _text_form("decimal", "Decimal"),
    "uuid": _text_form("uuid", "UUID"),
}
