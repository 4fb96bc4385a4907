"""Steps that reschedule or skip themselves."""

import datetime as dt

import tutti

STATE = {"text": "${x} $(y) 'ä😀'\n\0", "numbers": [2**70, 0.1, 1e300, -0.0, 1.0], "none": None}


def poll(calls):
    context = tutti.current()
    if context.call < calls:
        when = (
            {"after": dt.timedelta(milliseconds=1)}
            if context.call == 1
            else {"at": dt.datetime.now(dt.timezone.utc)}
        )
        raise tutti.Reschedule(**when, state=[context.state, STATE])
    return f"attempt {context.attempt}: {context.state!r}"


@tutti.step
def sensor(calls: int, before: str = "") -> str:
    return before + poll(calls)


@tutti.worker("remote_sensor")
async def remote_sensor(calls: int) -> str:
    return poll(calls)


@tutti.workflow
def sensing() -> str:
    return sensor(1, sensor(3))


@tutti.workflow(step_defaults={"reuse": True})
def sensing_in_one_process() -> str:
    return sensor(1, sensor(3))


@tutti.workflow
def sensing_remotely() -> str:
    return remote_sensor(3)


@tutti.step
def choose(mode: str) -> int:
    if mode == "self":
        raise tutti.Skip("a holiday")
    tutti.current().mask(mode * 2)
    print(mode * 2)
    tutti.current().skip_downstream("left")
    return 1


@tutti.workflow
def skipping(mode: str) -> None:
    calls = choose(mode)
    sensor.named("right")(calls)
    sensor.named("left")(calls)


@tutti.step
def unless_zero(n: int) -> int:
    if n == 0:
        raise tutti.Skip
    return n


@tutti.workflow
def skipped_result() -> int:
    return unless_zero(0)


@tutti.workflow
def collecting(numbers: list[int]) -> list[int]:
    return [unless_zero(n) for n in numbers]


@tutti.workflow
def filling(numbers: list[int]) -> list[int | None]:
    return [unless_zero(n) for n in tutti.each(numbers, fill_failed=True)]


@tutti.workflow
def repeating() -> int:
    return tutti.repeat(unless_zero, 0, until=lambda n: n > 0)
