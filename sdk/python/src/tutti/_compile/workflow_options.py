"""Translates `WorkflowOptions` and the arguments of a workflow function into the JSON of a
definition.

The result has two parts: `workflow`, which is versioned, and `properties`, which apply to all
versions. Simple options are rows of _FIELDS and _PROPERTIES. The options `extra` and `properties`
are merged last, and can set any field.

Each argument of the function becomes a parameter. The engine has no required parameters, so an
argument without a default becomes an expression that throws unless the caller overrides it. An
argument whose type needs a pickle is rejected, because anyone who may start the workflow could run
code with it.
"""

from __future__ import annotations

import datetime as dt
import inspect
import math
from collections.abc import Callable, Mapping
from typing import Any

from tutti._api.calendar import calendar_json
from tutti._api.options import RunLimit, Trigger, WorkflowOptions, check_options
from tutti._compile.param_schema import param_schema
from tutti._compile.reads import SIGNALED_PARAM
from tutti._compile.sel import quote, zero
from tutti._compile.start_on import key_arguments, start_on_triggers
from tutti._compile.step_options import duration_json, tag_list, without_none
from tutti._values.params import argument_params, param_name
from tutti._values.schema import Schema
from tutti.errors import EncodingError

DEFAULT_CONCURRENCY = 20
_INITIATOR = "params.getFromInstance('INITIATOR_TYPE')"


def _quiet_period_json(period: Any) -> dict[str, Any]:
    return {
        name: duration_json(value)
        for name, value in (period if isinstance(period, Mapping) else {"duration": period}).items()
    }


def _run_limit_json(limit: Any) -> dict[str, Any]:
    key = limit.get("key") if isinstance(limit, Mapping) else None
    names = [key] if isinstance(key, str) else key
    if (
        not isinstance(names, (list, tuple))
        or not all(isinstance(name, str) for name in names)
        or limit.keys() - RunLimit.__annotations__.keys()
    ):
        raise ValueError(
            f'run_limit is a dict such as {{"key": "customer", "concurrency": 1}}, found {limit!r}'
        )
    return {**limit, "key": ",".join(map(param_name, names))}


# Options that become a field of `workflow`, and those that become a field of `properties`.
_FIELDS: dict[str, Callable[[Any], Any]] = {
    "name": str,
    "description": str,
    "tags": tag_list,
    "timeout": duration_json,
    "result_from": str.upper,
    "fail_on_warning": bool,
    "calendar": calendar_json,
    "quiet_period": _quiet_period_json,
    "hold_triggers": bool,
    "run_limit": _run_limit_json,
    "renamed_from": lambda ids: [ids] if isinstance(ids, str) else list(ids),
}
_PROPERTIES: dict[str, Callable[[Any], Any]] = {
    "owner": str,
    "due": str,
    "step_concurrency": int,
    "access_control": dict,
    "retention": lambda policy: {
        name: value if name.endswith("_runs") else _age_json(name, value)
        for name, value in policy.items()
    },
}


def _age_json(name: str, age: Any) -> Any:
    """Returns a retention age with a unit. A bare 7 could mean days, and would delete runs early."""
    if isinstance(age, dt.timedelta):
        age = duration_json(age)
    elif str(age).strip().replace(".", "", 1).isdigit() and float(age) != 0:
        raise ValueError(
            f"the retention {name} {age} has no unit; write '{age}d' for days, or use a timedelta"
        )
    return f"{int(age)}s" if str(age).strip().isdigit() else age


def one_or_many(value: Any) -> list[Any]:
    return list(value) if isinstance(value, (list, tuple)) else [value]


def _catchup(catchup: str | dt.timedelta | None) -> str | None:
    """Gives a timedelta the unit of seconds, because a plain number could be a count of runs."""
    return (
        f"{math.ceil(catchup.total_seconds())}s" if isinstance(catchup, dt.timedelta) else catchup
    )


def _schedule_date(date: str | dt.date | None) -> str | None:
    """Returns ISO 8601. The server reads a value without an offset in the schedule's time zone."""
    if isinstance(date, dt.datetime):
        return date.isoformat(timespec="seconds")
    return date.isoformat() if isinstance(date, dt.date) else date


def _schedule_entry(
    schedule: str | dt.timedelta | Trigger, schemas: Mapping[str, Schema]
) -> dict[str, Any]:
    own: Trigger = (
        {"cron": schedule}
        if isinstance(schedule, str)
        else {"every": schedule}
        if isinstance(schedule, dt.timedelta)
        else schedule
    )
    check_options(own, Trigger)
    trigger = without_none(
        cron=own.get("cron"),
        every=duration_json(own["every"]) if "every" in own else None,
        timezone=own.get("timezone"),
        catchup=_catchup(own.get("catchup")),
        on_holiday=own.get("on_holiday"),
        business_day=own.get("business_day"),
        start=_schedule_date(own.get("start")),
        end=_schedule_date(own.get("end")),
    )
    if params := own.get("params"):
        if unknown := params.keys() - schemas.keys():
            raise ValueError(
                f"a trigger sets the parameter {min(unknown)}, but the workflow has no such argument"
            )
        trigger["params"] = {
            key: param
            for name, value in params.items()
            for key, param in argument_params(param_name(name), value, schemas[name]).items()
        }
    return trigger


def _schedule_fields(options: WorkflowOptions, schemas: Mapping[str, Schema]) -> dict[str, Any]:
    entries = [
        _schedule_entry(schedule, schemas) for schedule in one_or_many(options.get("schedule", []))
    ]
    # Write no schedule for an empty list, or if `extra` has its own triggers. Without any schedule,
    # `due` still needs the time zone.
    if "schedule" in options and (not entries or "time_triggers" in options.get("extra", {})):
        return (
            without_none(timezone=options.get("timezone"))
            if "due" in options and not entries
            else {}
        )
    timezone = options.get("timezone")
    # `due` has the time zone of the first entry, which the workflow's `timezone` would override.
    if timezone and entries and "timezone" in entries[0]:
        entries, timezone = [{"timezone": timezone} | entry for entry in entries], None
    return without_none(
        schedule=entries or None, timezone=timezone, catchup=_catchup(options.get("catchup"))
    )


def _signals(options: WorkflowOptions) -> dict[str, list[str]]:
    """For each signal of the trigger, its parameters that become arguments."""
    signals = options.get("on_signal", {})
    if isinstance(signals, Mapping):
        return {name: one_or_many(keys) for name, keys in signals.items()}
    return {name: [] for name in one_or_many(signals)}


def signal_sources(options: WorkflowOptions) -> dict[str, str]:
    """The signal that each argument comes from, in a run that the trigger starts."""
    return {key: signal for signal, keys in _signals(options).items() for key in keys}


def _signal_trigger(signals: dict[str, list[str]]) -> dict[str, Any]:
    """Returns the trigger for `on_signal`. The events of several signals are joined on the
    parameters that all of them list.
    """
    shared = [
        key for key in next(iter(signals.values())) if all(key in keys for keys in signals.values())
    ]
    return {
        "definitions": {
            name: {"join_keys": shared} if shared and len(signals) > 1 else {} for name in signals
        }
    }


def _run_strategy(options: WorkflowOptions) -> dict[str, Any]:
    is_sequential = "schedule" in options and not options.keys() & {"concurrency", "run_limit"}
    rule = options.get("run_strategy", "SEQUENTIAL" if is_sequential else "PARALLEL").upper()
    if rule != "PARALLEL" and "concurrency" in options:
        raise ValueError("the option concurrency needs the run strategy PARALLEL")
    return (
        {"rule": rule, "workflow_concurrency": options.get("concurrency", DEFAULT_CONCURRENCY)}
        if rule == "PARALLEL"
        else {"rule": rule}
    )


def _argument_param(name: str, schema: Schema, default: Any, from_signal: bool) -> dict[str, Any]:
    """Returns the parameters for one argument: its default, or an expression that makes it
    required.
    """
    if from_signal and schema.kind not in ("int", "str", "date", "datetime"):
        raise ValueError(
            f"the argument {name} comes from a signal, so it must be an int, a str or a date"
        )
    if default is not inspect.Parameter.empty:
        return argument_params(name, default, schema)
    # A start is rejected if an expression fails, so this one throws. It gives a dummy value in the
    # two cases where no caller supplies one: when a push validates it, and when the argument comes
    # from the signal event.
    is_missing = " && ".join(
        f"{_INITIATOR} != '{initiator}'"
        for initiator in ["VALIDATION", *(["SIGNAL"] if from_signal else [])]
    )
    message = quote(f"the argument {name} is required")
    return {
        name: {
            "type": schema.param_type,
            "expression": f"if ({is_missing}) {{ throw {message}; }} return {zero(schema.param_type)};",
        }
    }


def _argument_params(
    function: Callable[..., Any], schemas: Mapping[str, Schema], sources: Mapping[str, str]
) -> dict[str, Any]:
    if unknown := sources.keys() - schemas.keys():
        raise ValueError(
            f"on_signal names the parameter {min(unknown)}, but the workflow has no such argument"
        )
    params: dict[str, Any] = {}
    for name, parameter in inspect.signature(function).parameters.items():
        if name not in schemas:
            raise ValueError(f"a workflow cannot take *{name}; declare each argument")
        if any(part.kind == "pickle" for part in schemas[name].walk()):
            raise ValueError(
                f"the argument {name} would be a pickle, and anyone who can start the workflow could run code with it. "
                "Pass plain data, or remove @tutti.workflow so that the function is inlined where it is called"
            )
        if param_name(name) in params:
            raise ValueError(
                f"the argument {name} has the same parameter as another one, {param_name(name)}. Rename it"
            )
        try:
            params |= _argument_param(
                param_name(name), schemas[name], parameter.default, name in sources
            )
        except EncodingError as error:
            raise ValueError(f"the default of the argument {name}: {error}") from None
    return params


def _add_start_on(workflow: dict[str, Any], option: Any, schemas: Mapping[str, Schema]) -> None:
    workflow["start_on"] = start_on_triggers(option, schemas)
    for name in sorted(key_arguments(workflow["start_on"])):
        if name not in schemas:
            raise ValueError(f"start_on sets ${name}, but the workflow has no such argument")
        if name != param_name(name):
            raise ValueError(
                f"start_on cannot set ${name}, whose name is reserved. Rename the argument"
            )
        if schemas[name].kind not in ("int", "str", "date", "datetime"):
            raise ValueError(
                f"the argument {name} comes from a signal, so it must be an int, a str or a date"
            )
        # A date without a default is that of the run, so the workflow can be backfilled.
        # Such an argument has the expression from `_argument_param`.
        if schemas[name].kind == "date" and "expression" in workflow["params"][name]:
            workflow["params"][name] = {"type": "STRING", "value": "${TARGET_RUN_DATE_ISO}"}


def workflow_json(
    function: Callable[..., Any], options: WorkflowOptions, schemas: Mapping[str, Schema]
) -> tuple[dict[str, Any], dict[str, Any]]:
    """The properties, and the workflow without its ID and steps. Raises ValueError for an invalid option."""
    values: dict[str, Any] = dict(options)
    if description := inspect.getdoc(function):
        values.setdefault("description", description)
    properties: dict[str, Any] = {
        "run_strategy": _run_strategy(options),
        "step_concurrency": DEFAULT_CONCURRENCY,
    }
    properties |= {
        name: convert(values[name]) for name, convert in _PROPERTIES.items() if name in values
    }
    workflow = {name: convert(values[name]) for name, convert in _FIELDS.items() if name in values}
    workflow |= _schedule_fields(options, schemas)
    if "shell" in options:
        workflow["defaults"] = {"shell": options["shell"]}
    signals = _signals(options)
    sources = signal_sources(options)
    workflow["params"] = _argument_params(function, schemas, sources)
    if "priority" in options:
        if "priority" in workflow["params"]:
            raise ValueError(
                "the argument priority already sets the priority of a run; remove the option"
            )
        workflow["priority"] = options["priority"]
    if "on_late" in options and "due" not in options:
        raise ValueError("the option on_late needs due")
    if sources:
        workflow["params"][SIGNALED_PARAM] = {
            "type": "BOOLEAN",
            "expression": f"{_INITIATOR} == 'SIGNAL'",
        }
    if signals:
        workflow["signal_triggers"] = [_signal_trigger(signals)]
    if "start_on" in options:
        _add_start_on(workflow, options["start_on"], schemas)
    # The arguments that get a schema. Those from `on_signal` hold a dummy value in a run that the
    # trigger starts, and `extra` may replace all parameters.
    typed = {
        name: schema
        for name, schema in schemas.items()
        if name not in sources and "params" not in options.get("extra", {})
    }
    if options.get("dynamic") and options.get("import_in_steps") is False:
        raise ValueError(
            "import_in_steps=False needs a traced workflow: a dynamic one imports its module in each replay and each step"
        )
    if options.get("validate_parameters") is not False and (
        rules := param_schema(function, typed, workflow["params"])
    ):
        workflow["param_schema"] = rules
    return properties | dict(options.get("properties", {})), workflow | dict(
        options.get("extra", {})
    )
