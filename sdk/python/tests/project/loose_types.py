"""Ordinary code whose values do not have exactly the types of their annotations."""

import enum
import typing
from pathlib import Path

import pydantic

import tutti


class Trained(typing.NamedTuple):
    model: Path
    count: int


class Mode(enum.Enum):
    FULL = "full"
    DELTA = "delta"


class Load(pydantic.BaseModel, use_enum_values=True):
    mode: Mode = Mode.FULL
    others: list[Mode] = []


@tutti.step
def show(value, day: str = None) -> str:  # noqa: RUF013
    return repr((value, day))


@tutti.step
def train(name: Path) -> Trained:
    Path(name).write_text("weights")
    return name, 3


@tutti.step
def read(model: Path) -> str:
    return model.read_text()


@tutti.workflow
def training(name: Path = "model.txt") -> tuple[int, str, str]:
    trained = train(name)
    return trained.count + 1, read(trained.model), show(name)


@tutti.worker("loose_types")
def remote(since: str = None, day: str = "sun") -> str:  # noqa: RUF013
    return repr((since, day))


@tutti.workflow
def shadowing(since: str = "mon") -> str:
    return remote()


@tutti.workflow
def each_day() -> list[tuple[str, str]]:
    return [(remote(day=day), remote()) for day in tutti.each(["tue"])]


@tutti.workflow
def daily(day: str = None) -> str:  # noqa: RUF013
    return show("all" if day is None else day, day)


@tutti.workflow
def nested_days(day: str = None) -> list[str]:  # noqa: RUF013
    return [daily(day), daily(None), remote(None), remote("mon")]


@tutti.step
def plan() -> Load:
    return Load(others=[Mode.DELTA])


@tutti.workflow
def loading(given: Load) -> list[str]:
    planned = plan()
    return [
        show([given, planned, planned.mode, Load(mode="delta")]),
        *[show(mode) for mode in tutti.each(planned.others)],
    ]
