"""The workloads of python.py, as source code for each system."""

TUTTI = """
import pandas
import tutti

@tutti.step
def add(number: int) -> int:
    return number + 1

@tutti.step
def numbers(size: int) -> list[int]:
    return list(range(size))

@tutti.step
def total(results: list[int]) -> int:
    return sum(results)

@tutti.workflow
def chain() -> int:
    number = 0
    for _ in range(20):
        number = add(number)
    return number

@tutti.workflow
def fan_out(size: int = 200) -> int:
    return total([add(number) for number in tutti.each(numbers(size))])
"""

# One caller serves all rounds, so Prefect's import time counts only once.
PREFECT = """
import sys
from prefect import flow, task
from prefect.task_runners import ThreadPoolTaskRunner

@task
def add(number: int) -> int:
    return number + 1

@task
def numbers(size: int) -> list[int]:
    return list(range(size))

@task
def total(results: list[int]) -> int:
    return sum(results)

@flow
def chain(size: int) -> int:
    number = 0
    for _ in range(size):
        number = add(number)
    return number

@flow(task_runner=ThreadPoolTaskRunner(max_workers=4))
def fan_out(size: int) -> int:
    return total(add.map(numbers(size)).result())

for line in sys.stdin:
    name, size = line.split()
    print(globals()[name](int(size)), flush=True)
"""


def metaflow_flow(name: str, size: int) -> str:
    """Metaflow requires a method for each step, of which the first is `start` and the last is `end`."""
    if name == "chain":
        names = ["start", *(f"add_{index}" for index in range(size - 2)), "end"]
        steps = [(f"{step}(self)", f"self.number = getattr(self, 'number', 0) + 1\n        self.next(self.{following})")
                 for step, following in zip(names, names[1:], strict=False)]  # noqa: RUF007
        steps.append(("end(self)", "pathlib.Path('result').write_text(str(self.number + 1))"))
    else:
        steps = [("start(self)", f"self.numbers = list(range({size}))\n        self.next(self.add, foreach='numbers')"),
                 ("add(self)", "self.number = self.input + 1\n        self.next(self.total)"),
                 ("total(self, inputs)", "self.number = sum(one.number for one in inputs)\n        self.next(self.end)"),
                 ("end(self)", "pathlib.Path('result').write_text(str(self.number))")]
    methods = "".join(f"    @step\n    def {signature}:\n        {body}\n\n" for signature, body in steps)
    return f"import pathlib\nfrom metaflow import FlowSpec, step\n\nclass Bench(FlowSpec):\n{methods}Bench()\n"
