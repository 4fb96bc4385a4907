"""Changes to globals that a step reads indirectly."""

from pathlib import Path

import late_settings
from dynamic_flows import crash

import tutti

ROWS = [{"tags": []} for _ in range(2001)]
RULES = [{"limit": 0}, *[None] * 2000, lambda: "cannot be pickled"]
USERS = {number: {"quota": 0} for number in range(2001)}
ADMIN = USERS[0]
FACTOR = 0
STRATEGY = int


class Defaults:
    rate = 0


class Config(Defaults):
    pass


def factor():
    return FACTOR


@tutti.step
def read(setting):
    return ROWS[-1], RULES[0], USERS[0], Config.rate, STRATEGY(), getattr(late_settings, setting)


@tutti.workflow(dynamic=True)
def indirect(directory: Path):
    global FACTOR, STRATEGY
    read("TABLE")
    ROWS[-1]["tags"].append(1)
    RULES[0]["limit"] = 5
    ADMIN["quota"], Config.rate, FACTOR, STRATEGY, late_settings.TABLE = 2, 3, 4, factor, "other"
    found = read("TABLE")
    crash(directory)
    return found
