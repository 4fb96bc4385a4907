"""Source order, the fallback to a dynamic workflow, and steps inside steps."""

import textwrap

import pytest
from harness import PATIENCE

import tutti
from tutti._compile.definition import compile_workflow
from tutti._project.export import compile_all
from tutti.errors import DefinitionWarning, RunFailed

STEPS = """
import glob, random, time
from datetime import datetime
@tutti.step
def echo(value=0):
    return value
@tutti.step
def optional() -> int:
    raise tutti.Skip()
a, b, c = map(echo.named, "abc")
def main(n: int = 1):
"""


def source(body):
    return STEPS + textwrap.indent(body, "    ")


@pytest.mark.parametrize(
    ("body", "edges"),
    [
        ("c([a(), b()])", "ab bc"),
        ("optional.named('a')(); b()", "ab"),
        ("for x in tutti.each([1], name='a'):\n    c(x)\nreturn b()", "ab"),
    ],
)
def test_the_order_of_calls(project, body, edges):
    steps = [
        step
        for entry in project(source(body)).definition()["workflow"]["steps"]
        for step in entry.values()
    ]
    assert [
        step["id"] + name
        for step in steps
        for name in step.get("transition", {}).get("successors", ())
        if name != "result"
    ] == edges.split()


@pytest.mark.parametrize(
    "body",
    [
        "a.submit().result()",
        "while a(): b()",
        "try: a()\nexcept OSError: b()",
        "assert a()",
        "a(tutti.now())",
        "a().dropna()",
        "a(os.listdir(OUT))",
        "a(sorted(OUT.glob('*')))",
        "for path in OUT.iterdir(): a(path)",
        "a(glob.glob('*.csv'))",
        "a(datetime.now())",
        "a(time.time())",
        "a(random.random())",
        "a(os.urandom(9))",
        "(OUT / 'a').touch(); a()",
        "for x in tutti.each([1], skip_failed=True): a.submit(x)",
    ],
)
def test_a_function_that_cannot_be_traced_is_dynamic(project, body):
    assert (
        ".py:16: main runs as a dynamic workflow: "
        in compile_workflow(project(source(body))).notice
    )


@pytest.mark.parametrize(
    ("body", "reason"),
    [
        ("if not a(1): raise SystemExit(1)", "this line can end the run"),
        ("if not a(1): raise ValueError('empty')", "(without them, it raises ValueError: empty)"),
        ("a(1).to_csv()", "cannot call the method to_csv() of a value"),
    ],
)
def test_the_notice_says_why_a_function_is_dynamic(project, body, reason):
    steps = "@tutti.step\ndef a(value): return value\n"
    workflow = project(f"{steps}def main():\n    {body}")
    assert reason in compile_workflow(workflow).notice


@pytest.mark.parametrize(
    "value", ["time.strftime('%F')", "datetime.now()", "random.random()", "os.urandom(9)"]
)
def test_the_clock_and_random_numbers_make_it_dynamic(project, value):
    assert "runs as a dynamic workflow" in compile_workflow(project(source(f"a({value})"))).notice


def test_a_handler_does_not_get_the_errors_of_the_tracer(project, capsys):
    project(source("try: a()\nexcept Exception: print('failed')")).definition()
    assert not capsys.readouterr().out


@pytest.mark.parametrize(
    ("body", "problem"),
    [
        ("a(1, 2)", "too many"),
        ("if n: a(undefined)", "NameError"),
        ("for x in tutti.each([1], skip_failed=True): return a(x)", "need independent iterations"),
        ("while a(): tutti.approval('Go?')()", "cannot ask for an approval"),
    ],
)
def test_what_would_go_wrong_in_a_dynamic_workflow_is_still_rejected(project, body, problem):
    with pytest.raises(tutti.DefinitionError, match=problem):
        project(source(body)).definition()


@pytest.mark.parametrize(
    ("body", "advice"),
    [
        ("mark = datetime.now(); a(); b(mark)", "Use tutti.now()"),
        ("start = time.time(); a(); took = time.time() - start; print(took)", ""),
        ("start = time.time(); end = start + 1; a(end)", "Use tutti.now()"),
        ("a(tutti.now())", ""),
        ("a(random.random())", "Use tutti.random(). Store the value only in a step"),
        ("random.seed(1); a(random.random())", ""),
        ("for x in tutti.each([1]): n = a(n)", "share the variable n"),
        ("for x in tutti.each([1]): n += a(x)", ""),
        ("out = []\nfor x in tutti.each([1]): out.append(a(len(out)))", "share the variable out"),
        ("for x in tutti.each([1]):\n    if a(x): n = x\n    b(n)", "share the variable n"),
        (
            "for x in tutti.each([1]):\n    try: n = a(x)\n    except OSError: continue\n    b(n)",
            "",
        ),
        ("f = lambda: a(x)\nfor x in tutti.each([1]): f()", "share the variable x"),
        ("for x in tutti.each([1]): break", "uses `break`"),
        ("for x in tutti.each('a'): os.environ['A'] = x", "share the variable os"),
    ],
)
def test_the_push_names_unrecorded_reads_and_sequential_loops(project, body, advice):
    notice = compile_workflow(project(source(body), dynamic=True)).notice
    assert advice in notice if advice else not notice


def test_a_run_lists_the_current_files(node, project, tmp_path, capsys):
    node.push(workflow := project(source("return a(os.listdir(OUT))")))
    assert "runs as a dynamic workflow: this lists a directory" in capsys.readouterr().err
    (tmp_path / "out/new.csv").touch()
    assert node.start(workflow.id).result(PATIENCE) == ["new.csv"]


@pytest.mark.filterwarnings("error")
def test_a_push_names_the_options_that_a_nested_step_loses(project):
    nested = "@tutti.step(env={'A': '1'}, retries=3)\ndef inner(): ...\n@tutti.step(retries=3)\ndef outer(): return inner()\ndef main(): outer()"
    with pytest.warns(DefinitionWarning, match=r"inside the step outer, inner .* options env\."):
        compile_all([project(nested)])
    compile_all([project(nested.replace("return inner", "return inner.function"))])


def test_a_nested_call_fails_without_an_option_that_it_needs(node, project):
    nested = "@tutti.step(env={'A': '1'}, retries=3, timeout=99)\ndef inner(): ...\n@tutti.step(timeout=99)\ndef outer(): globals()['inner']()\n"
    with pytest.raises(RunFailed, match=r"inner is a plain function without its options env\."):
        node.start(project(nested + "def main(): outer()")).result(PATIENCE)


NESTED_WORKFLOW = """
import asyncio, contextlib
@tutti.step(retries=3)
async def inner(): raise OSError
@tutti.workflow(timeout=99, step_defaults={"backoff": 1})
async def child():
    with contextlib.suppress(OSError):
        await inner()
@tutti.step
def outer(): asyncio.run(child())
def main(): outer()
"""


def test_a_workflow_inside_a_step_names_its_lost_options(node, project):
    with pytest.warns(DefinitionWarning) as pushed:
        run = node.start(project(NESTED_WORKFLOW))
    run.result(PATIENCE)
    assert not run.warnings()
    for text in (str([warning.message for warning in pushed]), run.logs("outer", stream="stderr")):
        assert "inner is a plain function without its options backoff, retries." in text
        assert "child is a plain function without its options timeout." in text


def test_a_traced_step_gets_the_result_of_a_returned_future(node, project):
    steps = (
        "@tutti.step\ndef text(x): return str(x)\n@tutti.step\ndef start(): return text.submit(1)\n"
    )
    assert (
        node.start(project(steps + "def main(): return text(start())", dynamic=False)).result(
            PATIENCE
        )
        == "1"
    )
