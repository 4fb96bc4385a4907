"""`@tutti.step(cache=...)`."""

import datetime as dt
import pathlib
import uuid

import pytest
from cache_model import UNUSED, USED, Project, check_random_edits

import tutti
from tutti._cache.code import BundledCode
from tutti._compile.code import CachedCall
from tutti._compile.definition import compile_workflow
from tutti.errors import DefinitionError, TuttiError


@pytest.mark.parametrize("seed", [1, 2], ids=["traced", "dynamic"])
def test_random_edits_never_give_a_stale_hit(node, tmp_path, seed):
    check_random_edits(node.url, tmp_path, seed, rounds=3, is_dynamic=seed == 2)


def test_the_key_covers_exactly_the_code_that_the_step_uses(tmp_path):
    project = Project(tmp_path)
    keys = [project.code_key()]
    project.digits |= dict.fromkeys(UNUSED, 1)
    assert project.code_key() == keys[0]
    for name in (name for name in USED if name not in ("size", "upstream")):
        project.digits[name] = 1
        keys.append(project.code_key())
        assert keys[-1] != keys[-2], name


@pytest.mark.parametrize(
    "source",
    [
        "def load(name): return globals()[name]()\ndef a(): return EDIT",
        "import sys\ndef load(name): return getattr(sys.modules[__name__], name)\na = EDIT",
        "from sys import modules as m\ndef load(name): return getattr(m[__name__], name)\na = EDIT",
        "import other\ndef load(name): return getattr(other, name)()",
        "from other import *\ndef load(): return hidden()",
        "import pkg.inner\ndef load(): return pkg.inner.hidden()",
        "from pkg import inner\ndef load(): return inner.hidden()",
        "from importlib import import_module as get\ndef load(name): return get(name)",
        "from subprocess import run\ndef load(command): run(command)",
        "import hydra\ndef load(): return hydra.call('other.hidden')",
        "from hydra.utils import instantiate\ndef load(target): return instantiate({'_target_': target})",
        "import joblib\ndef load(path): return joblib.load(path)",
        "import numpy\ndef load(path): return numpy.load(path, allow_pickle=True)",
        "LIMIT = EDIT\ndef load(frame): return frame.query('x > @LIMIT')",
        "LIMIT = EDIT\ndef load(frame, condition): return frame.query(condition)",
        "from statsmodels.formula.api import ols\ndef scale(x): return EDIT\ndef load(frame, terms): return ols(terms, frame)",
        "import other\nfrom importlib.util import find_spec\ndef load(name, module): find_spec(name).loader.exec_module(module)",
        "import other\ndef load(path): return path.read_text()\ndef f(): load(Path(other.__file__))",
        "import other\ndef load(path): return path.read_text()\ndef f(): load(Path(__file__).with_name('other.py'))",
        "class Base: pass\nclass Sub(Base): x = EDIT\ndef load(): return Base.__subclasses__()",
        "def setup():\n global X\n X = EDIT\nsetup()\ndef load(): return X",
        "X = []\ndef unused(a=X.append(EDIT)): pass\ndef load(): return X",
        "X = EDIT\nclass C: X = X\ndef load(): return C.X",
        "try:\n from other import hidden\nexcept ImportError:\n pass\ndef load(): return [hidden() for _ in 'a']",
        "'EDIT'\ndef load(): return __doc__",
        "def load(): a newer syntax EDIT",
    ],
)
def test_indirect_uses_are_in_the_key(source):
    files = {
        "flow.py": source,
        "other.py": "def hidden(): return EDIT",
        "src/pkg/inner.py": "from other import hidden",
    }
    if "EDIT" in source:
        del files["other.py"]
    first, second = (
        BundledCode(
            {"pylock.toml": b""}
            | {name: text.replace("EDIT", digit).encode() for name, text in files.items()},
            "flow",
        ).describe(CachedCall(frozenset({"flow:load"}), takes_objects=False))
        for digit in "12"
    )
    assert first != second


@pytest.mark.parametrize(
    "path", ["README.md", "CODEOWNERS", "notes/report.ipynb", "configs/small.py"]
)
@pytest.mark.parametrize(
    "body",
    [
        "(Path(__file__).parent / name).read_text()",
        "name.read_text()\ndef f(name): load(Path(__file__).parent / name)",
        "name",
    ],
)
def test_documents_and_scripts_count_if_the_step_can_locate_them(path, body):
    files = {"flow.py": f"from pathlib import Path\ndef load(name): return {body}".encode()}
    first, second = (
        BundledCode(files | {path: content}, "flow").describe(
            CachedCall(frozenset({"flow:load"}), takes_objects=False)
        )
        for content in (b"1", b"2")
    )
    assert (first == second) == (body == "name")


# The steps of this module need a version, because it imports pytest from the node.
@tutti.step(cache="1h", cache_version="1")
def stamp(item: int) -> str:
    return f"{item}:{uuid.uuid4()}"


@tutti.step(cache=dt.timedelta(hours=1), cache_version="1")
def join(stamps: list[str], day: dt.date) -> list[str]:
    return [*stamps, str(uuid.uuid4()) * 10_000]


@tutti.workflow
def stamp_all(items: list[int]) -> list[str]:
    return join([stamp(item) for item in tutti.each(items)], tutti.run_date())


def test_iterations_results_of_loops_and_dates_count_by_value(node):
    version = node.push(stamp_all)

    def run(items, day=1, **options):
        return node.submit(
            stamp_all,
            {"items": items},
            version=version,
            run_time=dt.datetime(2026, 1, day, 12),
            **options,
        ).result(120)

    first = run([1, 2])
    assert run([1, 2]) == first
    assert run([2, 1])[:2] == [first[1], first[0]]
    later = run([1, 2], day=2)
    assert later[:2] == first[:2] and later != first
    assert not set(run([1, 2], bypass_cache=True)) & set(first)


@tutti.step(cache="1h", cache_version="1")
def read_context(what: str) -> str:
    readers = {"date": tutti.run_date, "interval": tutti.data_interval, "events": tutti.events}
    return str(readers[what]() if what in readers else tutti.current().params.get("other"))


@tutti.workflow
def cached_context(what: str, other: int = 1) -> str:
    return read_context(what)


@pytest.mark.parametrize("what", ["date", "interval", "events", "param"])
def test_a_cached_step_cannot_read_what_its_key_lacks(node, what):
    with pytest.raises(TuttiError, match="as an argument"):
        node.start(cached_context, what).result(120)


def test_the_variables_of_a_closure_are_in_the_key(node):
    def run(table):
        step = tutti.step(lambda: table + str(uuid.uuid4()), cache="1h", cache_version="1").named(
            "read"
        )
        return node.start(tutti.workflow(lambda: step(), id="cached_closure")).result(120)  # noqa: PLW0108

    first = run("a")
    assert run("b").startswith("b")
    assert run("a") == first


def test_cache_needs_a_duration():
    with pytest.raises(DefinitionError, match="or a duration"):
        compile_workflow(tutti.workflow(lambda: stamp.options(cache=[])(1), id="wrong"))


@tutti.step(cache="1h")
def read_model(model: pathlib.Path) -> None: ...


@tutti.workflow
def cached_file(model: pathlib.Path) -> None:
    read_model(model)


def test_the_classes_of_the_workflow_count_for_a_file_that_a_library_may_unpickle():
    ((_, call),) = compile_workflow(cached_file).code.cached
    files = {
        "flow.py": "from fastai import load_learner\ndef load(path): return load_learner(path)\nclass Scaler: factor = EDIT",
        "pylock.toml": "",
    }
    first, second = (
        BundledCode(
            {name: text.replace("EDIT", digit).encode() for name, text in files.items()}, "flow"
        ).describe(CachedCall(frozenset({"flow:load"}), call.takes_objects))
        for digit in "12"
    )
    assert first != second


@tutti.step(cache="1h", cache_version="1")
def read_rows(path: str) -> str:
    return pathlib.Path(path).read_text()


@pytest.mark.parametrize(
    ("is_dynamic", "ignored", "expected"),
    [(False, [], "corrected"), (True, [], "corrected"), (False, ["signal:rows"], "first")],
    ids=["traced", "dynamic", "ignored"],
)
@pytest.mark.sample(is_dynamic=[False])
def test_a_correction_reaches_a_cached_step_after_a_wait(
    node, tmp_path, is_dynamic, ignored, expected
):
    def total(path: str) -> str:
        tutti.wait_for("rows", path=path)
        return read_rows.options(cache_ignore=ignored)(path)

    flow = tutti.workflow(total, id=f"total_{is_dynamic}_{len(ignored)}", dynamic=is_dynamic)
    file = tmp_path / "rows"

    def announce(content: str) -> None:
        file.write_text(content)
        event = {"name": "rows", "params": {"path": str(file)}, "request_id": flow.id + content}
        node.request("POST", "/signals", event)

    announce("first")
    assert node.start(flow, str(file)).result(120) == "first"
    announce("corrected")
    assert node.start(flow, str(file)).result(120) == expected
    file.write_text("not announced")
    assert node.start(flow, str(file)).result(120) == expected
