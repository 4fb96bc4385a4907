"""Restarts generated workflows in both modes. The engine's restart of the traced one is the reference."""

import itertools
import random
import re
import textwrap

from harness import PATIENCE

STEP = """
@tutti.step
def do(name: str) -> None:
    with open(OUT / "journal", "a") as file:
        file.write(name + " ")
    assert not (OUT / name).exists()
def main():
"""


def _block(rng, numbers, depth, suffix=""):
    def call():
        return f"do(f's{next(numbers)}{suffix}')"

    def inner(more=""):
        return textwrap.indent(_block(rng, numbers, depth - 1, suffix + more), "    ")

    if depth == 0:
        return f"{call()}\n{call()}"
    if rng.random() < 0.5:
        return f"{call()}\ntry:\n{inner()}\nfinally:\n    {call()}\n{call()}"
    return f"{call()}\nfor x{depth} in tutti.each([0, 1], max_failures='all', concurrency={rng.randint(1, 2)}):\n{inner(f'_{{x{depth}}}')}\n{call()}"


def restarted_calls(node, workflow, out, broken):
    """The calls of a run in which the `broken` ones fail, and those of its restart."""
    for name in broken:
        (out / name).touch()
    run = node.start(workflow)
    assert run.wait(PATIENCE) == "FAILED"
    first = (out / "journal").read_text().split()
    for path in out.iterdir():
        path.unlink()
    plan = run.plan_restart()
    run.restart().result(PATIENCE)
    second = (out / "journal").read_text().split()
    (out / "journal").unlink()
    if workflow.settings["dynamic"]:
        effects = [call["effect"] for call in plan["run"]["steps"][0]["calls"]["latest"]]
        assert effects.count("RUN") == len(set(first) & set(second)), effects
    return sorted(first), sorted(second)


def compare_restarts(node, project, out, seed):
    rng = random.Random(seed)
    body = _block(rng, itertools.count(), depth=2)
    broken = [
        re.sub("{x.}", lambda _: rng.choice("01"), name)
        for name in rng.sample(re.findall("f'(.*?)'", body)[2:], 2)
    ]
    traced, dynamic = (
        restarted_calls(
            node,
            project(STEP + textwrap.indent(body, "    "), dynamic=mode),
            out,
            broken,
        )
        for mode in (False, True)
    )
    assert dynamic == traced, f"{broken} fail in\n{body}"
