"""What a workflow function becomes, and which mistakes in it are reported. No server is involved."""

import datetime as dt
import itertools
import json
import random
import runpy
import subprocess
import textwrap

import control_flow
import pytest
from control_flow import add, numbers, trial
from harness import BIN

import tutti
from tutti._compile.durations import duration_text


@tutti.step
def publish(n: int = 0) -> None:
    pass


def steps_of(workflow):
    def walk(entries):
        for entry in entries:
            (step,) = entry.values()
            yield step["id"], step
            yield from walk(step.get("steps", []))

    return dict(walk(workflow.definition()["workflow"]["steps"]))


def edges_of(workflow):
    return {(name, target) for name, step in steps_of(workflow).items() for target in step.get("transition", {}).get("successors", {})}


def test_steps_are_ordered_by_data_and_by_calls_that_return_none():
    @tutti.workflow
    def flow():
        a, b = add(1), add(2)
        publish(a)
        c = add.named("third")(3)
        add.named("last").after(b)(c)

    assert edges_of(flow) == {("add", "publish"), ("publish", "third"), ("third", "last"), ("add_2", "last")}


def test_later_calls_wait_for_a_loop_with_side_effects_and_a_signal_for_everything():
    @tutti.workflow
    def flow():
        for n in tutti.each([1, 2]):
            publish(n)
        add(1)
        tutti.announce("done")

    assert edges_of(flow) == {("each_n", "add"), ("add", "announce_done")}


def test_loop_parameters_are_named_after_the_arguments_that_they_feed():
    assert list(steps_of(control_flow.sweep)["each_lr_depth"]["params"]["loop_params"]["value"]) == ["depth", "lr"]


def test_a_plain_loop_with_a_branch_keeps_one_step_for_each_item():
    @tutti.workflow
    def flow():
        for n in (1, 2, 3):
            if add(n) > 2:
                publish(n)

    publishing = [step for name, step in steps_of(flow).items() if name.startswith("publish")]
    assert [step["params"]["python"]["value"]["args"]["value"]["n"].get("value") for step in publishing] == [1, 2, 3]


def test_opposite_tests_are_one_decision():
    @tutti.workflow
    def flow(region: str = "eu"):
        if region == "eu":
            n = add(1)
        if region != "eu":
            n = add(2)
        publish(n)

    assert list(steps_of(flow)) == ["if_add", "add", "if_add_2", "add_2", "publish"]


def test_a_condition_on_a_field_needs_no_extra_process():
    @tutti.workflow
    def flow(goal: float = 1):
        if trial(0.1, 2).loss < goal and numbers(1):
            publish()

    assert [name for name, step in steps_of(flow).items() if step["type"] == "Python"] == ["trial", "numbers", "condition", "publish"]


def test_options_give_a_valid_definition(tmp_path):
    hooks = [tutti.mail("data@example.com"), tutti.chat(secret="chat/url"), tutti.webhook("https://example.com/hook"), publish]

    @tutti.workflow(owner="ana", schedule=["0 3 * * *", "@weekly", dt.timedelta(hours=6)], timezone="Europe/Berlin", on_failure=hooks,
                    timeout="1.5h", due="11:00", tags=["sales"], retention={"max_age": dt.timedelta(days=200)}, step_defaults={"retries": 1})
    def flow():
        """Loads the sales."""
        tuned = add.options(retries=3, backoff="30s", backoff_max="10min", timeout=90, memory_mb=100, env={"A": "$b"}, labels=["gpu"],
                            tags=["training"], secrets={"URL": "db/url"}, warm=False, sandbox={"memory_mb": 200})
        response = tutti.http("https://example.com", headers={"Accept": "text/plain"})()
        tutti.job("enrich", labels=["eu"])(n=tuned(response.status_code))
        tutti.job("Sleep")(sleep_seconds=1)

    definition = flow.definition()
    (tmp_path / "flow.json").write_text(json.dumps(definition))
    done = subprocess.run([BIN / "tutti", "convert", tmp_path / "flow.json"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert "MAIL_TO" in json.dumps(definition)
    assert (definition["workflow"]["timeout"], definition["workflow"]["description"]) == ("90min", "Loads the sales.")
    assert definition["properties"]["run_strategy"] == {"rule": "SEQUENTIAL"}
    steps = steps_of(flow)
    assert [steps[name]["retry_policy"]["error_retry_limit"] for name in ("add", "http")] == [3, 1]
    assert steps["add"]["retry_policy"]["backoff"]["error_retry_limit_in_secs"] == 600


def test_a_mail_hook_has_the_script_by_which_the_engine_recognizes_it(tmp_path):
    @tutti.workflow(on_failure=tutti.mail("data@example.com"))
    def flow():
        publish()

    (tmp_path / "flow.yaml").write_text("workflow: {id: a, on_failure: {mail: data@example.com}, jobs: [{job: {id: a, type: noop}}]}")
    from_yaml = json.loads(subprocess.check_output([BIN / "tutti", "convert", tmp_path / "flow.yaml"]))
    assert steps_of(flow)["mail"]["params"] == from_yaml["workflow"]["steps"][1]["step"]["params"]


@pytest.mark.parametrize(("duration", "text"), [("1.5h", "90min"), ("1h30m", "90min"), ("2 days", "2d"), (0.25, "250ms"), ("90", "90s")])
def test_durations(duration, text):
    assert duration_text(duration) == text


# The body of a workflow with the arguments `n: int` and `xs: list[int]`, and a part of the remedy. `# !` marks the line to report.
MISTAKES = [
    ("add(len(xs))  # !", "Count in a step"),
    ("for x in xs:  # !\n    add(x)", "tutti.each"),
    ("for i in range(n):  # !\n    add(i)", "tutti.each"),
    ("for i, x in enumerate(tutti.each(xs)):\n    add(x, i)  # !", "put the index into the items"),
    ("for x in tutti.each(xs):\n    n = add(x, n)  # !", "tutti.repeat"),
    ("for x in tutti.each(xs):  # !\n    add(x)\n    break\nadd(1)", "left early"),
    ("for x in tutti.each(xs):  # !\n    if x > 1:\n        return", "left early"),
    ("for x, y in zip(tutti.each(xs), tutti.each(xs)):  # !\n    add(x, y)", "left early"),
    ("for x in tutti.each(xs):\n    y = add(x)\nadd(y)  # !", "Collect the values in a list"),
    ("for x in tutti.each(xs):\n    y = add(x)\ntotal([y, y])  # !", "Collect the values in a list"),
    ("ys = [add(x) for x in tutti.each(xs)]\nadd(sum(ys))  # !", "pass the whole list"),
    ("ys = [add(x) for x in tutti.each(xs)]\ntotal(list(reversed(ys)))  # !", "pass the whole list"),
    ("ys = [add(x) for x in tutti.each(xs)]\ntotal(ys[:10])  # !", "slice it there"),
    ("ys = [add(x) for x in tutti.each(xs)]\nif ys:  # !\n    total(ys)", "pass the whole list"),
    ("ys = [add(x) for x in tutti.each(xs)]\nadd(len(ys))  # !", "len()"),
    ("found = False\nfor x in tutti.each(xs):\n    if x > 1:\n        found = True\nif found:\n    add(1)  # !", "decide in a step"),
    ("total(add(x) for x in tutti.each(xs))  # !", "Pass a list"),
    ("while add(n) < 3:  # !\n    n = add(n)", "tutti.repeat"),
    ("echo(f'n={n}')  # !", "build the string there"),
    ("echo(dt.date.today())  # !", "tutti.run_date()"),
    ("echo(random.random())  # !", "random numbers"),
    ("y = add(n)\nif y is None:  # !\n    add(1)", "tutti.is_none"),
    ("if trial(1, 2).parent is not None:  # !\n    add(1)", "tutti.is_none"),
    ("try:\n    add(n)  # !\nexcept ValueError:\n    add(1)", "retries="),
    ("try:\n    add(n)  # !\nexcept Exception:\n    add(1)", "retries="),
    ("try:\n    n = hash(n)  # !\nexcept BaseException:\n    n = 0\nadd(n)", "dict key"),
    ("if n in {1, 2}:  # !\n    add(1)", "with a list"),
    ("if n < 0:\n    raise ValueError('negative')  # !\nadd(n)", "raise the exception in a step"),
    ("echo(trial(1, 2).los)  # !", "its fields are loss"),
    ("echo(trial(1, 2).name.upper())  # !", "call the method there"),
    ("add(1, 2, 3)  # !", "too many positional arguments"),
    ("echo(random.Random())  # !", "Create the value in a step"),
    ("add(1)\ntutti.shell('true')  # !", "Call it"),
    ("add.options(retires=1)(1)  # !", "did you mean retries"),
    ("add.options(timeout='soon')(1)  # !", "not a duration"),
    ("tutti.http('http://a', memory_mb=1)()  # !", "does not apply"),
    ("tutti.wait_for('a', ratio=0.5)  # !", "must be an int"),
    ("for i in range(9):\n    if n > i:  # !\n        add(i)", "combinations of branches"),
]


@pytest.mark.parametrize(("body", "remedy"), MISTAKES, ids=[body.replace("\n", ";") for body, _ in MISTAKES])
def test_a_mistake_is_reported_with_its_line_and_a_remedy(body, remedy, tmp_path):
    source = ("import datetime as dt, random, tutti\nfrom control_flow import add, echo, total, trial\n"
              f"@tutti.workflow\ndef flow(n: int, xs: list[int]) -> None:\n{textwrap.indent(body, '    ')}\n")
    (tmp_path / "flow.py").write_text(source)
    with pytest.raises(tutti.DefinitionError) as raised:
        runpy.run_path(str(tmp_path / "flow.py"))["flow"].definition()
    line = next(number for number, text in enumerate(source.splitlines(), 1) if text.endswith("# !"))
    assert remedy in raised.value.message
    assert raised.value.location.endswith(f"flow.py:{line}")


def test_is_and_try_are_allowed_on_ordinary_values():
    def helper(n, extra=None):
        try:
            extra = int("x") if extra is None else extra
        except ValueError:
            extra = 5
        return add(n, extra)

    @tutti.workflow
    def flow(n: int = 1):
        helper(n)

    assert list(steps_of(flow)) == ["add"]


def test_an_argument_that_would_be_a_pickle_is_rejected():
    @tutti.workflow
    def flow(generator: random.Random):
        publish()

    with pytest.raises(tutti.DefinitionError, match="pickle"):
        flow.definition()


def test_a_plain_call_iterates_like_itertools_product():
    assert list(tutti.each("ab", [1, 2], concurrency=1)) == list(itertools.product("ab", [1, 2]))


@pytest.mark.parametrize("name", ["params", "scheduler", "owner", "step_id", "loop_params", "größe"])
def test_an_argument_that_cannot_be_a_parameter_is_rejected(name, tmp_path):
    source = f"import tutti\nfrom control_flow import add\n@tutti.workflow\ndef flow({name}: int = 1):\n    add({name})\n"
    (tmp_path / "flow.py").write_text(source)
    with pytest.raises(tutti.DefinitionError, match=rf"flow.py:3: .*the argument {name} .*Rename it"):
        runpy.run_path(str(tmp_path / "flow.py"))["flow"].definition()
