"""What a workflow function becomes, and which mistakes in it are reported. No server is involved."""

import ast
import datetime as dt
import graphlib
import itertools
import json
import os
import pathlib
import pickle
import random
import re
import runpy
import subprocess
import textwrap

import control_flow
import pytest
from control_flow import add, numbers, trial
from harness import BIN

import tutti
from tutti._api import location
from tutti._api.control import LoopOptions
from tutti._api.options import StepOptions, WorkflowOptions
from tutti.errors import DefinitionWarning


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
    return {
        (name, target)
        for name, step in steps_of(workflow).items()
        for target in step.get("transition", {}).get("successors", {})
    }


def test_the_number_of_paths_is_limited(monkeypatch) -> None:
    @tutti.workflow(dynamic=False)
    def flow(n: int) -> None:
        for i in range(3):
            if n > i:
                add(i)

    monkeypatch.setattr("tutti._trace.paths.PATHS_MAX", 4)
    with pytest.raises(tutti.DefinitionError, match="more than 4 combinations of branches"):
        flow.definition()


def test_steps_run_in_source_order():
    @tutti.workflow
    def flow():
        publish(add(1) + add(2))
        c = add.named("third")(3)
        add.named("last").after(add(4))(c)

    assert edges_of(flow) == {
        ("add", "add_2"),
        ("add_2", "publish"),
        ("publish", "third"),
        ("third", "add_3"),
        ("add_3", "last"),
    }


def test_later_calls_wait_for_a_loop_with_side_effects_and_a_signal_for_everything():
    @tutti.workflow
    def flow():
        for n in tutti.each([1, 2]):
            publish(n)
        add(1)
        tutti.announce("done")

    assert edges_of(flow) == {("each_n", "add"), ("add", "announce_done")}


def test_loop_parameters_are_named_after_the_arguments_that_they_feed():
    assert list(
        steps_of(control_flow.sweep)["each_lr_depth"]["params"]["loop_params"]["value"]
    ) == ["depth", "lr"]


def test_a_plain_loop_with_a_branch_keeps_one_step_for_each_item():
    @tutti.workflow
    def flow():
        for n in (1, 2, 3):
            if add(n) > 2:
                publish(n)

    publishing = [step for name, step in steps_of(flow).items() if name.startswith("publish")]
    assert [
        step["params"]["python"]["value"]["args"]["value"]["n"].get("value") for step in publishing
    ] == [1, 2, 3]


def test_opposite_tests_are_one_decision():
    @tutti.workflow
    def flow(region: str = "eu"):
        if region == "eu":
            n = add(1)
        if region != "eu":
            n = add(2)
        publish(n)

    assert list(steps_of(flow)) == ["if_add", "add", "if_add_2", "add_2", "publish"]
    assert [name for name, step in steps_of(flow).items() if step.get("generated")] == [
        "if_add",
        "if_add_2",
    ]


def test_a_condition_on_a_field_of_a_remote_step_needs_no_extra_process():
    @tutti.workflow
    def flow(goal: float = 1):
        if trial.options(labels={"pool": "gpu"})(0.1, 2).loss < goal and numbers(1):
            publish()

    assert [name for name, step in steps_of(flow).items() if step["type"] == "Python"] == [
        "trial",
        "numbers",
        "condition",
        "publish",
        "project_files",
    ]


def test_options_give_a_valid_definition(tmp_path):
    hooks = [
        tutti.mail("data@example.com"),
        tutti.chat(secret="chat/url"),
        tutti.webhook("https://example.com/hook"),
        publish,
    ]

    @tutti.workflow(
        owner="ana",
        schedule=["0 3 * * *", "@weekly", dt.timedelta(hours=6)],
        timezone="Europe/Berlin",
        on_failure=hooks,
        timeout="1.5h",
        due="11:00",
        tags=["sales"],
        retention={"max_age": dt.timedelta(days=200)},
        step_defaults={"retries": 1},
    )
    def flow():
        """Loads the sales."""
        tuned = add.options(
            retries=3,
            backoff="30s",
            backoff_max="10min",
            timeout=90,
            memory_mb=100,
            env={"A": "$b"},
            labels=["gpu"],
            tags=["training"],
            secrets={"URL": "db/url"},
            warm=False,
            sandbox={"memory_mb": 200},
        )
        response = tutti.http("https://example.com", headers={"Accept": "text/plain"})()
        tutti.job("enrich", labels=["eu"])(n=tuned(response.status_code))
        tutti.job("Sleep")(sleep_seconds=1)

    definition = flow.definition()
    (tmp_path / "flow.json").write_text(json.dumps(definition))
    done = subprocess.run(
        [BIN / "tutti", "workflow", "convert", tmp_path / "flow.json"],
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    assert "MAIL_TO" in json.dumps(definition)
    assert (definition["workflow"]["timeout"], definition["workflow"]["description"]) == (
        "1.5h",
        "Loads the sales.",
    )
    assert definition["properties"]["run_strategy"] == {"rule": "SEQUENTIAL"}
    steps = steps_of(flow)
    assert [steps[name]["retry"]["errors"] for name in ("add", "http")] == [3, 1]
    assert steps["add"]["retry"]["backoff"] == {"first": "30s", "most": "10min"}


def test_a_mail_hook_has_the_script_by_which_the_engine_recognizes_it(tmp_path):
    @tutti.workflow(on_failure=tutti.mail("data@example.com"))
    def flow():
        publish()

    (tmp_path / "flow.yaml").write_text(
        "tutti: 2\nworkflow: {id: a, on_failure: {mail: data@example.com}, jobs: [{job: {id: a, type: noop}}]}"
    )
    from_yaml = json.loads(
        subprocess.check_output([BIN / "tutti", "workflow", "convert", tmp_path / "flow.yaml"])
    )
    params = steps_of(flow)["mail"]["params"]
    del params["tutti_files"]
    assert params == from_yaml["workflow"]["steps"][1]["step"]["params"]


# The body of a workflow with the arguments `n: int` and `xs: list[int]`, and a part of the remedy. `# !` marks the line to report.
MISTAKES = [
    ("for x in tutti.each(xs):\n    n = add(x, n)  # !", "tutti.repeat"),
    ("i = 0\nfor x in xs:\n    i += 1\n    add(x, i)  # !", "enumerate()"),
    ("for x in tutti.each(xs):  # !\n    add(x)\n    break\nadd(1)", "left early"),
    ("for x in tutti.each(xs):  # !\n    if x > 1:\n        return", "left early"),
    ("for x in tutti.each(xs):\n    y = add(x)\nadd(y)  # !", "Collect the values in a list"),
    (
        "for x in tutti.each(xs):\n    y = add(x)\ntotal([y, y])  # !",
        "Collect the values in a list",
    ),
    (
        "found = False\nfor x in tutti.each(xs):\n    if x > 1:\n        found = True\nif found:  # !\n    add(1)",
        "found changes in the loop",
    ),
    (
        "count = 0\nfor x in tutti.each(xs):\n    count += 1\nif count > 5:  # !\n    add(1)",
        "count changes in the loop",
    ),
    (
        "seen = []\nfor x in xs:\n    if x not in seen:  # !\n        seen.append(add(x))",
        "seen changes in the loop",
    ),
    (
        "flags = bytearray(1)\nfor x in xs:\n    flags[0] = 1  # !\nadd(flags[0])",
        "older than the loop",
    ),
    (
        "def f(): pass\nf.calls = 0\nfor x in xs:\n    f.calls += 1\nadd(f.calls)  # !",
        "changes in the loop",
    ),
    (
        "flags = bytearray()\nfor x in xs:  # !\n    flags.append(1)\necho(bool(flags))",
        "changes the bytearray in flags",
    ),
    (
        "rng = random.Random(4)\nfor x in xs:  # !\n    if rng.random() < 0.3:\n        add(x)",
        "changes the Random in rng",
    ),
    ("for row in [[x] for x in xs]:\n    row += [1]  # !", "a = a + b"),
    ("rows = echo({'a': [1]})\nrow = rows.get('a')\nrow += [2]\necho(rows)  # !", "a = a + b"),
    ("def second(a=1, b=2): return b\necho(second(*xs))  # !", "Unpack them first"),
    (
        "ys = [add.options(failure_mode='IGNORE_FAILURE')(x) for x in tutti.each(xs)]\necho(dict(zip(xs, ys)))  # !",
        "fill_failed",
    ),
    (
        "ys = [add(x) for x in tutti.each(xs, skip_failed=True)]\necho(list(zip(range(n), ys)))  # !",
        "fill_failed",
    ),
    ("names = iter('abc')\nfor x in xs:\n    echo(next(names))  # !", "older than the loop"),
    ("if any(add(x) > 1 for x in xs):  # !\n    add(1)", "in a list first"),
    (
        "ys = [add(x) for x in tutti.each(xs, skip_failed=True)]\necho(dict(zip(xs, ys)))  # !",
        "fill_failed",
    ),
    ("total(add(x) for x in tutti.each(xs))  # !", "Pass a list"),
    ("xs.append(1)  # !", "call the method there"),
    ("while add(n) < 3:  # !\n    n = add(n)", "tutti.repeat"),
    ("echo(dt.date.today())  # !", "tutti.run_date()"),
    ("echo(time.strftime('%F'))  # !", "tutti.run_date()"),
    ("if random.random() < 2:  # !\n    add(1)", "random numbers"),
    ("echo(os.urandom(9))  # !", "differs between two traces"),
    ("echo(os.path.exists(f'{n}.csv'))  # !", "make the call there"),
    ("match add(n):  # !\n    case int():\n        add(1)", "isinstance()"),
    ("try:\n    add(n)  # !\nexcept ValueError:\n    add(1)", "retries="),
    ("try:\n    add(n)  # !\nexcept Exception:\n    add(1)", "retries="),
    ("try:\n    n = hash(n)  # !\nexcept BaseException:\n    n = 0\nadd(n)", "make the call there"),
    ("try:\n    n = xs[0]  # !\nexcept IndexError:\n    n = 0\nadd(n)", "inside a step"),
    ("with contextlib.suppress(ValueError):  # !\n    add(n)", "retries="),
    ("if n < 0:\n    raise ValueError('negative')  # !\nadd(n)", "raise the exception in a step"),
    (
        "if n < 0:\n    return\nos.makedirs(os.path.dirname(__file__), exist_ok=True)  # !\nadd(n)",
        "this changes files",
    ),
    ("@tutti.step\ndef inner() -> int:\n    return n\ninner()  # !", "Pass it as an argument"),
    (
        "with ThreadPoolExecutor(1) as pool:\n    pool.submit(lambda: add(1)).result()  # !",
        "Call it directly",
    ),
    ("echo(trial(1, 2).los)  # !", "its fields are loss"),
    ("os.environ['UNRELATED'] = '1'  # !", "changes an environment variable"),
    ("add(1, 2, 3)  # !", "too many positional arguments"),
    ("echo(threading.Lock())  # !", "Create the value in a step"),
    ("add(1)\ntutti.shell('true')  # !", "Call it"),
    ("add.options(retires=1)(1)  # !", "did you mean retries"),
    ("tutti.http('http://a', memory_mb=1)()  # !", "does not apply"),
    ("add.options(kubernetes={'memory': '1Gi'})(1)  # !", "needs an image"),
    ("add.options(kubernetes={'image': 'a', 'gpus': 1})(1)  # !", "unknown entry gpus"),
    (
        "add.options(kubernetes={'image': 'a', 'env': {'KEY': {'secret': 'key'}}})(1)  # !",
        "pass secrets with the option secrets",
    ),
    ("add.options(kubernetes={'image': 'a', 'env': ['KEY']})(1)  # !", "must be a dict"),
    (
        "add.options(kubernetes={'image': 'a'}, labels=['a'])(1)  # !",
        "does not apply to a step in a pod",
    ),
    ("add.options(kubernetes={'image': 'a', 'gpu': 1}, gpus=2)(1)  # !", "set the same limit"),
    ("add.options(gpus=0.5)(1)  # !", "must be an int of 0 or more"),
    ("add.options(cpus=float('nan'))(1)  # !", "must be a number of 0 or more"),
    ("add.options(gpus=1, reuse=True)(1)  # !", "does not apply to a step with gpus"),
    ("add.options(packages='polars==1.9.0')(1)  # !", "must be a list"),
    (
        "add.options(packages=['polars==1.9.0'], image='a')(1)  # !",
        "install the packages in the image",
    ),
    ("tutti.wait_for('a', ratio=0.5)  # !", "must be an int"),
]


@pytest.mark.parametrize(
    ("body", "remedy"), MISTAKES, ids=[body.replace("\n", ";") for body, _ in MISTAKES]
)
def test_a_mistake_is_reported_with_its_line_and_a_remedy(body, remedy, tmp_path):
    source = (
        "import contextlib, datetime as dt, os, random, threading, time, tutti\nfrom concurrent.futures import ThreadPoolExecutor\n"
        "from control_flow import add, echo, total, trial\n"
        f"@tutti.workflow(dynamic=False)\ndef flow(n: int, xs: list[int]) -> None:\n{textwrap.indent(body, '    ')}\n"
    )
    (tmp_path / "flow.py").write_text(source)
    with pytest.raises(tutti.DefinitionError) as raised:
        runpy.run_path(str(tmp_path / "flow.py"))["flow"].definition()
    line = next(
        number for number, text in enumerate(source.splitlines(), 1) if text.endswith("# !")
    )
    assert remedy in raised.value.message
    assert raised.value.location.endswith(f"flow.py:{line}")


def load(tmp_path, source):
    (tmp_path / "flow.py").write_text(
        "import datetime as dt, os, tutti\nfrom control_flow import add, echo, numbers, total\n"
        + source
    )
    return runpy.run_path(str(tmp_path / "flow.py"))


@pytest.mark.parametrize(
    ("body", "warning"),
    [
        ("SEEN.append(1)", "changes SEEN"),
        ("echo(TODAY)", "the date of the push"),
        ("tutti.shell(f'echo {n}')()", "runs any command"),
        (
            "xs = numbers(n); echo(xs, [add(x) for x in tutti.each(xs, skip_failed=True)])",
            "fill_failed",
        ),
    ],
)
def test_a_side_effect_at_the_push_gets_a_warning(body, warning, tmp_path):
    module = load(
        tmp_path,
        f"SEEN, TODAY = [], dt.date.today()\n@tutti.workflow\ndef flow(n: int):\n    {body}\n    add(1)\n",
    )
    with pytest.warns(DefinitionWarning, match=warning):
        module["flow"].definition()


@pytest.mark.filterwarnings("error")
def test_files_and_variables_can_be_read_at_the_push(project, capsys):
    flow = project(
        """
from control_flow import add
def main():
    print("reading", os.environ.get("NO_SUCH_VARIABLE", "sizes"))
    with open(os.path.join(os.path.dirname(__file__), "sizes.txt")) as file:
        for line in file:
            add(int(line))
""",
        {"sizes.txt": "1\n2\n"},
    )
    code = flow.function.__code__
    assert list(steps_of(flow)) == ["add", "add_2"]
    assert capsys.readouterr().out == "reading sizes\n"
    assert flow.function.__code__ is code


def test_a_function_whose_file_has_changed_is_traced_as_it_was_loaded(tmp_path):
    source = (
        "@tutti.workflow\ndef flow(n: int):\n"
        "    echo([[add(x, y) for y in tutti.each([1])] for x in tutti.each(numbers(n)) if x > 1])\n"
    )
    flow = load(tmp_path, source)["flow"]
    expected = flow.definition()
    load(tmp_path, source.replace("x > 1", "x < 1 "))
    with pytest.warns(DefinitionWarning, match="source of this function"):
        assert flow.definition() == expected


@pytest.mark.parametrize(
    ("test", "is_refused"),
    [
        ("found is None", True),
        ("echo(n) is not None", True),
        ("{'a': found}.get('a') is None", True),
        ("len(ys) == 0", True),
        ("not ys", True),
        ("tutti.is_none(found)", False),
        ("n is None", False),
        ("os.environ.get('A') is None", False),
        ("found", False),
    ],
)
def test_a_function_without_source_cannot_decide_by_a_value_of_the_run(test, is_refused):
    namespace = {"tutti": tutti, "os": os, "echo": control_flow.echo}
    exec(
        "@tutti.workflow(dynamic=False)\ndef flow(n: int):\n    found = echo(n)\n    ys = [echo(x) for x in tutti.each(found)]\n"
        f"    if {test}:\n        echo(1)\n",
        namespace,
    )
    with (
        pytest.raises(tutti.DefinitionError, match=r":5: .*decided at the push")
        if is_refused
        else pytest.warns(DefinitionWarning)
    ):
        namespace["flow"].definition()


def test_a_decorator_of_a_library_cannot_catch_the_failure_of_a_step(tmp_path, monkeypatch):
    (tmp_path / "lib").mkdir()
    (tmp_path / "lib/retrying.py").write_text(
        "def call(f):\n    try:\n        f()\n    except OSError:\n        f()\n"
        "def logged(f):\n    try:\n        f()\n    except OSError:\n        raise\n"
    )
    monkeypatch.setattr(location, "_LIBRARIES", (*location._LIBRARIES, str(tmp_path / "lib")))
    monkeypatch.syspath_prepend(tmp_path / "lib")
    source = "import retrying\n@tutti.workflow(dynamic=False)\ndef flow():\n    retrying.call(lambda: add(1))\n"
    with pytest.raises(tutti.DefinitionError, match=r"retrying cannot catch .* retries="):
        load(tmp_path, source)["flow"].definition()
    assert list(steps_of(load(tmp_path, source.replace(".call", ".logged"))["flow"])) == ["add"]


@pytest.mark.parametrize(
    "choice",
    ["make(lambda x: x + 1) if n else make(lambda x: x * 5)", "child(1) if n else child(2)"],
)
def test_branches_that_choose_among_the_products_of_a_factory_get_a_step_each(choice, tmp_path):
    flow = load(
        tmp_path,
        f"""
def make(function):
    return tutti.step(lambda x: function(x)).named("run")
def child(k):
    def run(x: int) -> int:
        return add(x, k)
    return tutti.workflow(id=f"child_{{k}}")(run)
@tutti.workflow
def flow(n: int):
    ({choice})(3)
""",
    )["flow"]
    assert {"run", "run_2"} <= steps_of(flow).keys()


@pytest.mark.parametrize(
    ("before", "after", "is_same"),
    [
        ("add.options(env={'TABLE': 'a'})(1)", "add.options(env={'TABLE': 'b'})(1)", False),
        ("add.options(retries=1)(1)", "add.options(retries=2)(1)", True),
        ("tutti.shell('use a')(); add(1)", "tutti.shell('use b')(); add(1)", False),
        ("add.after(echo('a'))(1)", "add.after(echo('b'))(1)", False),
        ("total([echo('a'), add(1)])", "total([echo('b'), add(1)])", False),
        ("tutti.shell('use a')(); add(1)", "tutti.shell('use a')(); time.sleep(1); add(1)", True),
        ("add(functools.partial(lambda k: k, 1))", "add(functools.partial(lambda k: k, 2))", False),
        (
            "f = lambda: 1; tutti.step(lambda: f()).named('add')()",
            "f = lambda: 2; tutti.step(lambda: f()).named('add')()",
            False,
        ),
        (
            "tutti.notebook('a/n.ipynb').named('add')()",
            "tutti.notebook('b/n.ipynb').named('add')()",
            False,
        ),
    ],
)
def test_a_fingerprint_tells_calls_apart(before, after, is_same, tmp_path):
    def call(body):
        flow = load(
            tmp_path, f"import functools, time\n@tutti.workflow\ndef flow():\n    {body}\n"
        )["flow"]
        return steps_of(flow)["add"]["params"]["tutti_fingerprint"]["value"].partition(":")[0]

    for folder in "ab":
        (tmp_path / folder).mkdir()
        (tmp_path / folder / "n.ipynb").write_text("{}")
    assert (call(before) == call(after + " ")) == is_same


def test_results_without_the_failed_iterations_can_be_paired_with_what_is_computed_from_them():
    @tutti.workflow
    def flow(xs: list[int]):
        ys = [add(x) for x in tutti.each(xs, skip_failed=True)]
        return list(zip(ys, [add(y) for y in tutti.each(ys)], control_flow.echo(ys), strict=True))

    assert "result" in steps_of(flow)


def test_a_loop_without_steps_adds_no_step():
    @tutti.workflow
    def flow(xs: list[int]):
        publish(sum(x * x for x in xs if x % 2))

    assert list(steps_of(flow)) == ["publish"]


def test_steps_that_tracing_adds_leave_the_other_ids_alone():
    @tutti.workflow
    def flow(n: int, xs: list[int]):
        print(xs)
        if n + 1 > 2 and xs:
            publish.named("print")()

    steps = steps_of(flow)
    assert steps["print"]["params"]["python"]["value"]["function"]["value"].endswith(":publish")
    assert '"truth"' in steps["condition"]["params"]["python"]["value"]["runner"]["value"]
    assert {"print_2", "condition_2"} <= steps.keys()


def test_a_step_can_be_sent_to_another_process():
    assert pickle.loads(pickle.dumps(add)) is add


def test_the_package_has_no_import_cycle():
    root = pathlib.Path(tutti.__file__).parent
    imports = {}
    for path in (path for path in root.rglob("*.py") if not path.is_relative_to(root / "_data")):
        text = path.read_text()
        nodes = [
            node
            for node in ast.walk(ast.parse(text))
            if isinstance(node, (ast.Import, ast.ImportFrom))
        ]
        modules = [
            (getattr(node, "module", ""), alias.name) for node in nodes for alias in node.names
        ]
        used = {
            name for module, member in modules for name in (module, member, f"{module}.{member}")
        }
        imports[".".join(path.relative_to(root.parent).with_suffix("").parts)] = used | {
            *re.findall(r'import_module\("([\w.]+)"', text)
        }
    graphlib.TopologicalSorter(imports).prepare()
    for lower, upper in (
        ("tutti._api", "tutti._trace"),
        ("tutti._api", "tutti._compile"),
        ("tutti._trace", "tutti._compile"),
    ):
        assert not [
            name
            for name, used in imports.items()
            if name.startswith(lower) and any(other.startswith(upper) for other in used)
        ]


@pytest.mark.parametrize(
    ("function", "options"),
    [(tutti.step, StepOptions), (tutti.workflow, WorkflowOptions), (tutti.each, LoopOptions)],
)
def test_a_docstring_names_all_options(function, options):
    documented = {
        name
        for names in re.findall(r"^ +([\w, ]+): ", function.__doc__, re.MULTILINE)
        for name in names.split(", ")
    }
    assert options.__annotations__.keys() <= documented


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


def test_an_unknown_option_does_not_suggest_a_dynamic_workflow():
    with pytest.raises(tutti.DefinitionError, match=r"did you mean retries\?$"):
        tutti.workflow(lambda: add.options(retrys=1)(1), id="flow").definition()


def test_recursion_needs_an_end_that_is_known_at_the_push():
    def fibonacci(n):
        return n if n < 2 else add(fibonacci(n - 1), fibonacci(n - 2))

    def chain(n, remaining):
        return chain(add(n), remaining) if remaining.pop() else n

    @tutti.workflow(dynamic=False)
    def unbounded(n: int = 1):
        fibonacci(n)

    @tutti.workflow
    def bounded(n: int = 1):
        chain(n, list(range(13)))

    assert len(steps_of(bounded)) == 12
    with pytest.raises(tutti.DefinitionError, match=r"recursion of fibonacci .*dynamic=True"):
        unbounded.definition()


def test_a_mail_has_its_attachments_as_yaml_stores_them():
    @tutti.workflow(
        on_success=tutti.mail("data@example.com", attach=["add", "add/${RUN_DATE}.csv"])
    )
    def flow():
        add(1)

    assert json.dumps("add\nadd/${RUN_DATE}.csv") in json.dumps(flow.definition())
