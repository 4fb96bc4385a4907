"""Values that leave a run for a client or a worker."""

import datetime as dt
import decimal
import fractions
from zoneinfo import ZoneInfo

import numpy as np
import pandas as pd
import pydantic

import tutti

START = dt.datetime(2026, 3, 29, tzinfo=ZoneInfo("Europe/Berlin"))


class Report(pydantic.BaseModel, arbitrary_types_allowed=True):
    at: dt.datetime
    note: str | None = None
    arrays: list[np.ndarray]
    prices: pd.DataFrame


def summary(report):
    return [
        report.at.isoformat(),
        report.note,
        [int(array[0]) for array in report.arrays],
        [float(price) for price in report.prices.price],
    ]


@tutti.step
def make(at: dt.datetime) -> Report:
    prices = pd.DataFrame({"price": [decimal.Decimal("1.5"), decimal.Decimal("2.25")]})
    return Report(at=at, arrays=[np.full(2, number) for number in range(12)], prices=prices)


@tutti.step
def third() -> fractions.Fraction:
    return fractions.Fraction(1, 3)


@tutti.step
def details(report: Report) -> str:
    return f"{report.at.tzinfo} {sorted(report.model_fields_set)} {report.prices.price[0]}"


@tutti.worker("boundaries")
def receive(report: Report, since: dt.datetime) -> list[str]:
    return [
        str(summary(report)),
        since.isoformat(),
        f"{report.at.tzinfo} {since.tzinfo} {'note' in report.model_fields_set}",
    ]


@tutti.workflow
def reporting(at: dt.datetime) -> Report:
    return make(at)


@tutti.workflow
def pickling() -> fractions.Fraction:
    return third()


@tutti.workflow
def calling() -> str:
    return details(reporting(START))


@tutti.workflow
def delegating() -> list[str]:
    return receive(make(START), START)
