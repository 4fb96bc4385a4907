"""State that a plain call shares between the workflow function and its steps. `AGREEING` cases return the same in a run; `WARNING` ones warn."""

import contextlib
import itertools
import os
import queue
import random
from pathlib import Path

import late_settings
import state_steps

import tutti

AGREEING, WARNING = {}, {}
OPTIONAL = 1
GENERATOR = random.Random(1)
NUMBERS = itertools.count()
JOBS = queue.Queue()
NESTED = {"rows": []}
MEMO = {}
LOG = []
state_steps.REGION = "configured"


def agrees(function):
    AGREEING[function.__name__] = function


def warns(problem):
    return lambda function: WARNING.update({function.__name__: (function, problem)})


@tutti.step
def optional():
    with contextlib.suppress(NameError):
        return OPTIONAL


@tutti.step
def number():
    return repr(NUMBERS)


@agrees
def variables():
    global OPTIONAL  # noqa: PLW0603
    found = [state_steps.lookup("REGION")]
    del OPTIONAL
    state_steps.REGION, state_steps.ADDED = "changed", next(NUMBERS)
    return found, optional(), state_steps.lookup("REGION"), state_steps.lookup("ADDED"), number()


@tutti.step
def draw(seed=None, raises=False):
    if seed:
        random.seed(seed)
    value = random.random()
    if raises:
        raise ValueError(value)
    return value


@agrees
def seeds():
    found = [draw(7), draw()]
    random.seed(1)
    found += [draw(), random.random(), str(draw.submit(raises=True).exception()), draw()]
    found += [future.result() for future in reversed([draw.submit(2), draw.submit(3)])] + [draw()]
    return found + [
        future.result() for future in [random.seed(seed) or draw.submit() for seed in (4, 5)]
    ]


@warns("draw the same numbers")
def parallel_draws():
    random.seed(1)
    draw.submit()
    draw.submit()


@warns("draw the same numbers")
def draw_during_call():
    random.seed(1)
    return [draw.submit(), random.random()][1]


@tutti.step
def sample():
    return GENERATOR.random()


@warns("sample has changed GENERATOR")
def global_generator():
    return [future.result() for future in reversed([sample.submit(), sample.submit()])]


@tutti.step
def add_row():
    for rows in NESTED.values():
        rows.append(1)


@warns("add_row has changed NESTED")
def change_through_alias():
    add_row()
    return NESTED


def square(n, known={}):  # noqa: B006
    if n not in known:
        known[n] = n * n
    return known[n]


@tutti.step
def cached(key):
    LOG.append(key)
    if key not in MEMO:
        MEMO[key] = square(key)
    return MEMO[key]


@agrees
def caches():
    return square(1), cached(2), cached(3)


@tutti.step
def scaled(settings=NESTED):
    return settings


@warns("the default value of the argument settings")
def default_value():
    NESTED["factor"] = 2
    return scaled()


@tutti.step
def backlog():
    return JOBS.qsize()


@warns("the global JOBS")
def object_without_pickle():
    JOBS.put(1)
    return backlog()


@tutti.step
def table() -> str:
    return late_settings.TABLE


@tutti.workflow
def child() -> str:
    return table()


@warns("the global TABLE, which the subworkflow child")
def global_of_subworkflow():
    late_settings.TABLE = "scratch"
    return child()


@tutti.step
def set_up():
    os.environ["STAGE"] = "test"


@tutti.step
def stage():
    return os.environ.get("STAGE")


@warns("set_up has changed the environment variable STAGE")
def environment_of_step():
    return set_up(), stage()


@tutti.step
def download(scratch) -> Path:
    if not os.path.exists("data"):
        os.mkdir("data")
    Path("data/raw").write_text("rows")
    Path("scratch").write_text(scratch)
    return Path("scratch")


@tutti.step
def index(path: Path):
    path.with_suffix(".index").write_text(path.read_text())


@tutti.step
def has_index(path: Path):
    return path.with_suffix(".index").exists()


@agrees
def scratch_files():
    return index(download("a")), download("b").read_text()


@agrees
def file_next_to_argument():
    index(path := download("a"))
    return has_index(path)


@tutti.step
def epoch(name="weights"):
    weights = Path(name).read_text() if os.path.exists(name) else ""
    return Path(name).write_text(weights + "+")


@agrees
def file_of_function():
    Path("weights").write_text("+")
    return epoch()


@tutti.workflow
def traced() -> str:
    return state_steps.region()
