"""`tutti.approval`."""

from __future__ import annotations

import dataclasses
import typing
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, TypeVar, overload

from tutti._api.job import Job, Reference
from tutti._api.options import StepOptions
from tutti._values.annotations import schema_of_type, type_hints
from tutti.steps._settings import is_literal, split_options

if TYPE_CHECKING:
    from typing_extensions import Unpack

    from tutti._api.options import Hooks

R = TypeVar("R")

_INPUT_TYPES = {"str": "string", "int": "integer", "float": "number", "bool": "boolean"}


class Approval(NamedTuple):
    """The result of `tutti.approval`: whether the request was `approved`, the name of the `approver`, and their `comment`."""

    approved: bool
    approver: str
    comment: str


class ApprovalOptions(StepOptions, total=False):
    approvers: Sequence[str]
    exclude_starter: bool
    on_timeout: Literal["reject", "approve"]
    notify: Hooks


def _defaults(record: type[Any]) -> dict[str, Any]:
    if dataclasses.is_dataclass(record):
        return {
            field.name: field.default
            for field in dataclasses.fields(record)
            if field.default is not dataclasses.MISSING
        }
    return dict(getattr(record, "_field_defaults", {}))


def _inputs(record: type[Any]) -> dict[str, Any]:
    defaults = _defaults(record)
    inputs = {}
    for name, annotation in type_hints(record).items():
        if name in Approval._fields:
            continue
        if (kind := schema_of_type(annotation).kind) not in _INPUT_TYPES:
            raise TypeError(
                f"the input {name} of an approval must be a str, an int, a float, a bool or a Literal"
            )
        entry: dict[str, Any] = {"type": _INPUT_TYPES[kind]}
        if name in defaults:
            entry["default"] = defaults[name]
        if typing.get_origin(annotation) is Literal:
            entry["choices"] = list(typing.get_args(annotation))
        inputs[name] = entry
    return inputs


@overload
def approval(prompt: str, **options: Unpack[ApprovalOptions]) -> Job[Approval]: ...
@overload
def approval(prompt: str, *, inputs: type[R], **options: Unpack[ApprovalOptions]) -> Job[R]: ...
def approval(
    prompt: str, *, inputs: type[Any] = Approval, **options: Unpack[ApprovalOptions]
) -> Job[Any]:
    """Describes a step that waits for a person. Call the result in a workflow. Later calls wait for it.

    Args:
        prompt: The question. It can refer to parameters as `${name}`.
        inputs: A record class whose fields are the values to ask for, except those that `Approval` has. The call returns an instance of it.
            Default: `Approval`.
        approvers: The users and groups that may respond, such as "group:finance". Default: everyone who can run the workflow.
        exclude_starter: Whether the user who started the run, or restarted it with changes, is barred from responding. Default: False.
        on_timeout: "reject" (the default) or "approve": what happens when the option `timeout` expires.
        notify: One or more messages, such as `tutti.mail(...)`, that are sent when the step starts to wait.
        options: Those of `tutti.step`, such as `retries` and `timeout`.

    Raises:
        TypeError: A field of `inputs` is not a str, an int, a float, a bool or a Literal.
    """
    settings, step_options = split_options(options, ApprovalOptions)
    notify = settings.pop("notify", ())
    if asked := _inputs(inputs):
        settings["inputs"] = asked
    settings["prompt"] = Reference(prompt) if is_literal(prompt, str) else prompt
    return Job(
        type="Approval",
        name="approval",
        params={"approval": settings},
        outputs=inputs,
        options=step_options,
        notify=notify if isinstance(notify, Sequence) else [notify],
    )
