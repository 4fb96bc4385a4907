"""A backfill with one step for each day, after the example in Netflix's article "Maestro: Netflix's Workflow Orchestrator".

Each step computes one day's partition of a table of daylight hours from the time zone database's list of cities, zone.tab. The last step
checks that no day is missing. Needs only the standard library and the system's time zones.

    tutti run examples/python/backfill.py --watch
    tutti run examples/python/backfill.py -p first=2021-06-01 -p last=2021-06-30
"""

import datetime as dt
import math
import pathlib
import re
from dataclasses import dataclass

import tutti


@dataclass
class Partition:
    day: dt.date
    polar_nights: int
    mean_hours: float


@tutti.step
def latitudes() -> dict[str, float]:
    table = pathlib.Path("/usr/share/zoneinfo/zone.tab").read_text(encoding="utf-8")
    rows = re.findall(r"^\w\w\t([+-])(\d\d)(\d\d)\S+\t(\S+)", table, re.MULTILINE)
    return {
        city: round(float(f"{sign}1") * (int(degrees) + int(minutes) / 60), 2)
        for sign, degrees, minutes, city in rows
    }


@tutti.step
def days(first: dt.date, last: dt.date) -> list[dt.date]:
    return [first + dt.timedelta(n) for n in range((last - first).days + 1)]


@tutti.step(retries=2, backoff="10s")
def fill(day: dt.date, cities: dict[str, float]) -> Partition:
    declination = math.radians(-23.44) * math.cos(
        2 * math.pi * (day.timetuple().tm_yday + 10) / 365
    )
    cosines = [
        -math.tan(math.radians(latitude)) * math.tan(declination) for latitude in cities.values()
    ]
    hours = [24 / math.pi * math.acos(max(-1, min(1, cosine))) for cosine in cosines]
    return Partition(day, hours.count(0), sum(hours) / len(hours))


@tutti.step
def check(partitions: list[Partition], expected: list[dt.date]) -> dt.date:
    if missing := set(expected) - {partition.day for partition in partitions}:
        raise tutti.Fatal(f"{len(missing)} days are missing")
    longest = max(partitions, key=lambda partition: partition.mean_hours)
    print(
        f"{len(partitions)} days; on average, {longest.day} is the longest, with {longest.mean_hours:.1f} hours"
    )
    return longest.day


@tutti.workflow(id="daylight")
def backfill(first: dt.date = dt.date(2021, 1, 1), last: dt.date = dt.date(2022, 1, 1)) -> dt.date:
    cities = latitudes()
    dates = days(first, last)
    return check([fill(day, cities) for day in tutti.each(dates, concurrency=20)], dates)
