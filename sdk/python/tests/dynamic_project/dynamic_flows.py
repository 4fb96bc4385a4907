"""Each case is the body of a dynamic workflow. It gets a directory for its journal, and for the files that make its steps wait or fail."""

import array
import asyncio
import concurrent.futures
import contextlib
import contextvars
import dataclasses
import datetime as dt
import decimal
import json
import os
import random
import signal
import sys
import threading
import time
from pathlib import Path
from typing import NamedTuple

import tutti

CASES = {}
SETTINGS = {"rate": 1}
SEEN = []
WEIGHTS = array.array("i", [0])
TENANT = contextvars.ContextVar("tenant", default="production")


def case(function):
    CASES[function.__name__] = function
    return function


@tutti.workflow(dynamic=True)
def cases(name: str, directory: Path):
    result = CASES[name](directory)
    return asyncio.run(result) if asyncio.iscoroutine(result) else result


def write(directory, text):
    with (directory / "journal").open("a") as file:
        file.write(f"{text}\n")


def crash(directory):
    """Kills the process of the workflow function, the first time."""
    if tutti.current().uuid and not (directory / "crashed").exists():
        (directory / "crashed").touch()
        os.kill(os.getpid(), signal.SIGKILL)


@tutti.step
def work(directory, name, after=None):
    while after and not (directory / after).exists():
        time.sleep(0.02)
    write(directory, name)
    (directory / str(name)).touch()
    if (directory / f"break-{name}").exists():
        raise OSError(f"{name} is broken")
    return name


@tutti.step
def echo(value):
    return value


@tutti.step
async def fetch(directory, name, after=None):
    return work(directory, name, after)


class QuotaError(LookupError):
    def __init__(self, user, *, limit):
        super().__init__(f"{user} is over {limit}")
        self.limit, self.lock = limit, threading.Lock()


class DiskError(OSError):
    def __init__(self, *, path):
        super().__init__(28, "full", path)


@tutti.step
def fail(kind):
    if kind == "group":
        raise (
            ExceptionGroup("disks", [DiskError(path="a")])  # noqa: F821
            if sys.version_info >= (3, 11)
            else DiskError(path="a")
        )
    if isinstance(kind, int):
        (bytes(kind) + b"\xff").decode()
    if kind == "quota":
        raise QuotaError("ana", limit=3)
    if kind == "skip":
        raise tutti.Skip
    return (
        json.loads("{")
        if kind == "json"
        else Path("/nonexistent").read_text()
        if kind == "file"
        else {}[1, 2]
    )


@case
def exceptions(directory):
    found = []
    for kind in ("quota", "json", "file", "key"):
        try:
            fail(kind)
        except (QuotaError, json.JSONDecodeError, FileNotFoundError, KeyError) as error:
            found.append(
                (
                    type(error).__name__,
                    str(error),
                    [getattr(error, name, None) for name in ("limit", "pos", "filename")],
                )
            )
    return found, type(fail.submit("skip").exception()).__name__


@case
def native_exceptions(directory):
    group, *large = (fail.submit(kind).exception() for kind in ("group", 12_000, 50_000))
    return [(error.errno, str(error)) for error in getattr(group, "exceptions", [group])], [
        (error.start, str(error)) for error in large
    ]


@case
def aliases(directory):
    rows, seen, last = [{"tags": set()}, {"tags": set()}], [], None

    class Stats:
        count = 0

    @tutti.step
    def mark(index, seen=seen):
        nonlocal last
        last = rows[index]
        last["tags"].add("marked")
        seen.append(index)
        Stats.count += 1

    for index, row in enumerate(rows):
        mark(index)
        row["is_last"] = row is last
    return rows, seen, Stats.count


@case
def change_not_awaited(directory):
    seen = []

    @tutti.step
    def note():
        seen.append(1)

    note.submit()  # fails: change_not_awaited
    return seen


@case
def rescheduled(directory):
    pages = []

    @tutti.step
    def poll():
        pages.append((tutti.current().state, random.random()))
        if tutti.current().call < 3:
            raise tutti.Reschedule(0, state=len(pages))

    random.seed(1)
    poll()
    return pages, random.random()


@tutti.step
def count_polls():
    SEEN.append(1)
    if tutti.current().call < 2:
        raise tutti.Reschedule(0)
    return len(SEEN)


@case
def rescheduled_global(directory):
    return count_polls()


@tutti.step
def draw_and_unseed():
    return random.random(), random.seed()


@case
def generator_states(directory):
    random.setstate(random.Random(3).getstate())
    return (first := draw_and_unseed()), first == draw_and_unseed()


class Model:
    def __init__(self):
        self.weights = [1]

    def __getstate__(self):
        """Like a tensor, it has another pickle in each process."""
        return {"weights": self.weights, "address": os.getpid()}


@tutti.step
def train() -> tuple[Model, Path]:
    os.mkdir("out")
    Path("out/a.txt").write_text("content")
    return Model(), Path("out")


@tutti.step
def inspect_model(model, folder, file):
    return model.weights, os.listdir(folder), file.read_text()


@case
def values(directory):
    items = [1]
    before = echo.submit(items)
    items.append(2)
    model, folder = train()
    found = [
        before.result(),
        echo(items),
        inspect_model(model, folder, folder / "a.txt"),
        len(echo("${x}" * 9000)),
        echo(2**70),
        echo("${x}"),
        echo([1, 1.0, True, -0.0, None, (dt.date(2020, 1, 2), b"x"), {1: {2}}]),
    ]
    crash(directory)
    model.weights.append(2)
    return repr([*found, echo(model).weights])


@tutti.step
def rate():
    return SETTINGS["rate"]


@case
def local_code(directory):
    @dataclasses.dataclass
    class Row:
        value: int

    class RejectedError(Exception):
        pass

    count, found = 0, []

    @tutti.step
    def scale(row, function):
        nonlocal count
        count += 1
        if factor == 3:
            raise RejectedError
        return Row(function(row.value) * factor)

    for factor in (1, 2, 3):
        SETTINGS["rate"] = 4 - factor
        try:
            found.append((rate(), scale(Row(2), lambda value: value + 1) == Row(3 * factor)))
        except RejectedError:
            found.append(echo("rejected"))
    crash(directory)
    return found, count


@tutti.workflow
def doubled(day: dt.date, numbers: list[int]) -> tuple[dt.date, list[int]]:
    return day, echo(numbers + numbers)


@tutti.workflow
def passed_on(text: str) -> str:
    return text


@tutti.workflow(dynamic=True)
async def factorial(n: int) -> int:
    return n * await factorial(echo(n - 1)) if n else 1


@case
async def subworkflows(directory):
    return await asyncio.gather(
        doubled.submit(dt.date(2020, 1, 2), [1]), passed_on.submit("${x}"), factorial(3)
    )


@tutti.workflow
def skipping() -> int:
    return fail("skip")


@tutti.workflow(dynamic=True)
def nothing_to_do() -> None:
    raise tutti.Skip


class NoRows(tutti.Skip):
    pass


@tutti.step
def load_rows(count: int = 0) -> None:
    if not count:
        raise NoRows(f"no rows for {random.random()}")


@tutti.workflow(on_success=load_rows)
def loading(count: int, batches: list[int], nested: bool) -> None:
    load_rows.options(on_success=load_rows)(count)
    for batch in tutti.each(batches):
        load_rows(batch)
    if nested:
        nothing_to_do()
    tutti.announce("dynamic/loaded")
    load_rows.options(trigger_rule="one_failed")(1)


@tutti.workflow
def without_annotation():
    nothing_to_do()


@case
def skipped_subworkflows(directory):
    futures = [
        skipping.submit(),
        nothing_to_do.submit(),
        without_annotation.submit(),
        *(
            loading.submit(*arguments)
            for arguments in [(1, [1], False), (0, [], False), (1, [1, 0], False), (1, [], True)]
        ),
    ]
    found = echo([isinstance(future.exception(), tutti.Skip) for future in futures])
    crash(directory)
    return found


@tutti.workflow
def counting(batches: list[int], filled: list[int], joined: list[int], nested: bool) -> int:
    for batch in tutti.each(joined):
        load_rows(batch)
        load_rows.options(trigger_rule="none_failed")(1)
    for batch in tutti.each(batches):
        load_rows(batch)
    for batch in tutti.each(filled, fill_failed=True):
        load_rows(batch)
    if nested:
        nothing_to_do()
    return 7


@case
def skips_before_a_value(directory):
    futures = [
        counting.submit(*arguments)
        for arguments in [([0], [], [], False), ([], [], [], True), ([], [0], [0], False)]
    ]
    return [isinstance(future.exception(), tutti.Skip) or future.result() for future in futures]


@case
def skipped_step(directory):
    random.seed(1)
    return repr(load_rows.submit().exception()), random.random()


class Count(NamedTuple):
    letters: int


@tutti.worker
def shout(text: str) -> str:
    return text.upper()


@tutti.step
def record_failure(directory) -> None:
    write(directory, "hook")


@tutti.step(retries=1, backoff=1)
def second_attempt() -> int:
    assert tutti.current().attempt == 2
    return 2


@case
def other_steps(directory):
    retried = second_attempt.submit()
    count = tutti.shell('echo "{\\"letters\\": ${#word}}" > "$TUTTI_OUTPUT"', outputs=Count)(
        word="a$b"
    )
    error = tutti.shell("exit 3", on_failure=record_failure).submit().exception()
    tutti.announce("dynamic/ready", day=tutti.run_date())
    tutti.wait_for("dynamic/ready", day=tutti.run_date())
    return (
        count.letters,
        error.status,
        shout("a"),
        retried.result(),
        fail.options(failure_mode="IGNORE_FAILURE")("key"),
    )


@case
def recorded(directory):
    slow, fast = work.submit(directory, "slow", after="go"), work.submit(directory, "fast")
    seen = [
        next(tutti.as_completed([slow, fast])).result(),
        slow.done(),
        len(tutti.wait([slow], timeout=0.01)[0]),
    ]
    seen += [
        tutti.now(),
        tutti.random().random(),
        tutti.uuid(),
        list(set("abcdefgh")),
        work(directory, "go"),
        slow.result(),
        work(directory, "go"),
    ]
    first = echo(seen)
    crash(directory)
    return first == seen, seen[:3]


@case
async def races(directory):
    order = []
    for result in asyncio.as_completed(
        [fetch(directory, "c", "saw-b"), fetch(directory, "b", "saw-a"), fetch(directory, "a")]
    ):
        order.append(await fetch(directory, f"saw-{await result}"))
    try:
        await asyncio.wait_for(fetch(directory, "late", "never"), 0.2)
    except asyncio.TimeoutError:
        order.append("timeout")
    done, _ = await asyncio.wait(
        [asyncio.create_task(asyncio.sleep(0.01, number)) for number in range(20)]
    )
    await asyncio.to_thread(echo, [task.result() for task in done])
    crash(directory)
    return order


@case
def other_asyncio(directory):
    async def main():
        found, loop = [], asyncio.get_running_loop()
        for call in (
            fetch(directory, "late", "never"),
            asyncio.to_thread(work, directory, "late", after="never"),
        ):
            deadline = loop.time() + 0.1
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(call, 0.1)
            found.append(loop.time() >= deadline)
        done, _ = await asyncio.wait(
            [asyncio.gather(asyncio.sleep(0, number)) for number in range(20)]
        )
        return found, echo([gathering.result() for gathering in done])

    found, _ = (
        asyncio.get_event_loop().run_until_complete(main())
        if sys.version_info < (3, 14)
        else asyncio.run(main())
    )
    crash(directory)
    return found


@case
def own_event_loop(directory):
    async def main():
        await echo.submit(1)  # fails: own_event_loop

    asyncio.SelectorEventLoop().run_until_complete(main())


@case
def nested_after(directory):
    futures = {"key": fail.submit("key")}
    with contextlib.suppress(KeyError):
        work.after(futures.values())(directory, "publish")
    return futures["key"].exception() is not None


@case
async def after_task(directory):
    task = asyncio.create_task(fetch(directory, "load"))
    work.after(task)(directory, "publish")  # fails: after_task


@case
def long_wait(directory):
    write(directory, os.getpid())
    try:
        tutti.wait_for("dynamic/resume", directory=str(directory))
    except BaseException:
        write(directory, "except")
    finally:
        write(directory, "finally")


@case
def long_sleep(directory):
    write(directory, os.getpid())
    time.sleep(3600)


@case
def stopped(directory):
    try:
        work(directory, "late", "never")
    finally:
        work(directory, "cleanup")


@case
def diverging(directory):
    try:
        echo(time.time())  # fails: diverging
    except BaseException:
        return
    crash(directory)


@case
def returning_early(directory):
    if not (directory / "crashed").exists():
        echo(1)  # fails: returning_early
    crash(directory)


@case
def threads(directory):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(lambda: work(directory, "thread"))  # fails: threads


@case
async def not_awaited(directory):
    fetch(directory, "a")  # fails: not_awaited


@case
def future_as_argument(directory):
    echo([[echo.submit(1)]])  # fails: future_as_argument


@tutti.step
def remember() -> None:
    SEEN.append(1)


@case
def global_of_step(directory):
    remember()
    return len(SEEN)


@tutti.step
def target():
    return os.environ.get("TARGET", "production")


@case
def environment(directory):
    os.environ["TARGET"] = "scratch"
    return target()


@case
def environment_of_program(directory):
    os.environ["PGDATABASE"] = "scratch"
    tutti.shell("true", env={"PGDATABASE": "scratch"})()
    tutti.shell("true")()


@case
def working_directory(directory):
    os.chdir(directory)
    work(Path(), "load")


@tutti.step
def tenant():
    return TENANT.get()


@case
def context_variable(directory):
    tenant()
    TENANT.set("scratch")
    tenant()


@case
def output_directory(directory):
    os.mkdir("out")
    with contextlib.suppress(Exception):
        work(Path("out"), "load")


@case
def precision(directory):
    with decimal.localcontext() as context:
        context.prec = 3
    echo(decimal.Decimal(1) / 3)
    decimal.getcontext().prec = 3
    passed_on("a")


@case
async def gather_not_awaited(directory):
    asyncio.gather(fetch(directory, "load", "never"))  # fails: gather_not_awaited


@case
async def ignored_gather(directory):
    await asyncio.wait([asyncio.gather(fetch(directory, "load"))])


@tutti.step
def shared_state():
    from late_settings import TABLE

    return TABLE, WEIGHTS[0]


@case
def changed_globals(directory):
    found = [shared_state()]
    import late_settings

    for number in (1, 2):
        late_settings.TABLE, WEIGHTS[0] = f"scratch{number}", number
        found.append(shared_state())
        crash(directory)
    return found


@case
def secret_argument(directory):
    tutti.current().mask("hunter2-token")
    echo(["x" * 20_000, b"hunter2-token"])  # fails: secret_argument


@tutti.step
def log_in():
    tutti.current().mask(token := "hunter2" + "-token")
    raise PermissionError(f"{token} has expired")


@case
def secret_exception(directory):
    return repr(log_in.submit().exception())


@case
def ignored_future(directory):
    work.submit(directory, "load", after="publish")
    work(directory, "publish")


@case
async def ignored_task(directory):
    await asyncio.wait([asyncio.create_task(fetch(directory, "load"))])


@case
def chain(directory):
    echo(tutti.uuid())
    try:
        work(directory, "optional")
    except OSError:
        work(directory, "fallback")
    work(directory, "load")
    work(directory, "publish")


@case
def fan_out(directory):
    for future in [
        work.submit(directory, "a"),
        work.submit(directory, "load", "saw-a"),
        work.submit(directory, "b", "load"),
    ]:
        work(directory, f"saw-{future.result()}")


@case
def staging(directory):
    work(directory, "create")
    try:
        work(directory, "load")
    finally:
        work(directory, "drop")


@tutti.step(cache="1h")
def drawn(size: int) -> str:
    return os.urandom(size * SETTINGS["rate"]).hex()


@tutti.step(retries=1, backoff=1, cpus=1, secrets={"WORD": "word"})
def resumed(name: str) -> list[str]:
    if (saved := tutti.current().load_checkpoint(default=None)) is None:
        tutti.current().save_checkpoint(name)
        raise OSError("interrupted")
    return [saved, os.environ["OMP_NUM_THREADS"], os.environ["WORD"][:2]]


@tutti.workflow(dynamic=True)
def step_features(factor: int):
    SETTINGS["rate"] = factor
    futures = (
        [resumed.submit("a"), resumed.submit("b"), passed_on.submit("c")] if factor > 1 else []
    )
    return drawn(9000), [future.result() for future in futures]


@tutti.workflow
def guarded(directory: Path) -> None:
    tutti.approval("Ship?")()
    work(directory, "ship")


@tutti.workflow(dynamic=True)
def approving(directory: Path) -> None:
    guarded(directory)
    work(directory, "load")
