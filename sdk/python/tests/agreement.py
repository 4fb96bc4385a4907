"""Compares runs of generated workflows with the same code without decorators."""

import copy
import importlib
import itertools
import json
import sys
from collections import Counter
from dataclasses import replace
from unittest import mock

import programs
import undecorated
from harness import PATIENCE

import tutti
from tutti._compile.code import CodeReferences
from tutti._compile.definition import compile_workflow
from tutti._project.export import Bundler

_PARALLEL_RUNS = 4


def plain_call(module, program):
    """The result, or the exception, and the calls of steps with the iterations that they were in."""

    def each(items, *more, rows=False, **_):
        loop, items = (
            object(),
            zip(items, *more, strict=True)
            if rows
            else itertools.product(items, *more)
            if more
            else items,
        )
        for index, item in enumerate(items):
            module.iterations.append((loop, index))
            try:
                yield item
            finally:
                module.iterations[:] = [
                    entry for entry in module.iterations if entry[0] is not loop
                ]

    module.events.clear()
    module.iterations.clear()
    module.plain.append(True)
    with mock.patch.object(module.tutti, "each", each):
        try:
            outcome = getattr(module, program.name)(**copy.deepcopy(program.arguments))
        except Exception as error:
            outcome = error
    module.plain.clear()
    return outcome, list(module.events)


def order_problem(program, expected, found):
    """An effect, and any direct call, keeps its place among all calls, except those of other iterations of a tutti.each."""
    # The order of a set of strings differs between processes.
    orders_all = not any(text in program.source for text in (".submit", "in {'a', 'bb'"))
    counts = Counter(event for event, _ in expected)
    unique = [
        (event, loops)
        for event, loops in expected
        if counts[event] == 1 and found.count(event) == 1
    ]
    for (first, first_loops), (second, second_loops) in itertools.combinations(unique, 2):
        are_parallel = any(
            dict(first_loops).get(loop, index) != index for loop, index in second_loops
        )
        if (
            (orders_all or "effect" in (first[0], second[0]))
            and not are_parallel
            and found.index(first) > found.index(second)
        ):
            return f"{second} ran before {first}"
    return None


def disagreement(program, outcome, expected, run, journal):
    status = run.wait(PATIENCE)
    found = (
        [tuple(json.loads(line)[:3]) for line in journal.read_text().splitlines()]
        if journal.exists()
        else []
    )
    is_dynamic = "dynamic=True" in program.source
    is_parallel = "tutti.each" in program.source
    if is_dynamic and not is_parallel:
        expected = [(event, ()) for event, _ in expected]
    if isinstance(outcome, Exception) and is_dynamic and status == "FAILED":
        missing = Counter(event for event, _ in expected) - Counter(found)
        if (
            f"\n{type(outcome).__name__}" not in (log := run.logs("result", "stderr"))
            or missing
            or (len(found) > len(expected) and not is_parallel)
        ):
            return f"the call raised {outcome!r} after {expected}, and the run failed after {found}:\n{log}"
        return order_problem(program, expected, found)
    if isinstance(outcome, Exception):
        if status != "FAILED":
            return f"the call raised {outcome!r}, but the run is {status}"
        effects = Counter(event for event in found if event[0] == "effect")
        required = Counter(event for event, loops in expected if event[0] == "effect" and not loops)
        if required - effects or (effects - required and "tutti.each" not in program.source):
            return f"before the failure, the call had the effects {required}, and the run {effects}"
        return order_problem(program, expected, found)
    try:
        result = run.result()
    except tutti.RunFailed as error:
        return f"the call returned {outcome!r}, but {error}"
    if repr(result) != repr(outcome):
        return f"the call returned {outcome!r}, and the run {result!r}"
    if Counter(found) != Counter(event for event, _ in expected):
        return f"the call ran {[event for event, _ in expected]}, and the run {found}"
    return order_problem(program, expected, found)


def shared_bundle(compiled):
    """The programs are versions of one workflow with one bundle, so that they share a warm parent process."""
    codes = [entry.code for entry in compiled]
    code = CodeReferences(
        bundled_params=[params for code in codes for params in code.bundled_params],
        python_settings=[settings for code in codes for settings in code.python_settings],
        names={name for code in codes for name in code.names},
        driver_module=codes[0].driver_module,
    )
    return Bundler().link(replace(compiled[0], code=code)).bundle.data


def compare(node, seeds, directory):
    return compare_programs(node, [programs.program(seed) for seed in seeds], directory)


def compare_programs(node, written, directory, disturb=lambda runs: None):
    """Returns the problems, and how many programs were refused, failed like their call, or returned what it returns.

    A program whose step changes shared state may differ, if its run warns about that.
    `disturb` gets each group of runs, with their journals, after their start."""
    project, journals, name = (
        directory / "project",
        directory / "journals",
        f"generated_{written[0].name}",
    )
    project.mkdir()
    journals.mkdir()
    # Steps import only the small module.
    (project / f"{name}_steps.py").write_text(f"JOURNALS = {str(journals)!r}\n{programs.STEPS}")
    (project / f"{name}.py").write_text(
        "\n".join([f"from {name}_steps import *", *(entry.source for entry in written)])
    )
    with mock.patch.object(sys, "path", [str(project), *sys.path]):
        module = importlib.import_module(name)
    reference = undecorated.load("\n".join([programs.STEPS, *(entry.source for entry in written)]))
    problems, counts, accepted = [], Counter(), []

    def report(program, problem):
        problems.append(f"{program.source}with {program.arguments}: {problem}")

    for program in written:
        try:
            accepted.append((program, compile_workflow(getattr(module, program.name))))
        except tutti.DefinitionError as error:
            counts["refused"] += 1
            if program.supported or name not in error.location:
                report(program, f"refused: {error}")
    bundle = shared_bundle([compiled for _, compiled in accepted])
    for start in range(0, len(accepted), _PARALLEL_RUNS):
        runs = []
        for program, compiled in accepted[start : start + _PARALLEL_RUNS]:
            compiled.definition["workflow"]["id"] = name
            version = node.push_definition(
                compiled.definition, None if counts["pushed"] else bundle
            )
            counts["pushed"] += 1
            workflow = copy.copy(getattr(module, program.name))
            workflow.id = name
            runs.append((program, node.submit(workflow, program.arguments, version=version)))
        disturb([(run, journals / program.name) for program, run in runs])
        for program, run in runs:
            outcome, expected = plain_call(reference, program)
            if repr(called := plain_call(module, program)[0]) != repr(outcome):
                report(program, f"a plain call gives {called!r} instead of {outcome!r}")
            counts["failed" if isinstance(outcome, Exception) else "returned"] += 1
            if problem := disagreement(program, outcome, expected, run, journals / program.name):
                if not program.supported and any(
                    warning["reason"] == "global_changed" for warning in run.warnings()
                ):
                    counts["warned"] += 1
                else:
                    report(program, problem)
    return problems, counts
