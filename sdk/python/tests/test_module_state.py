"""Projects whose modules configure each other, or whose code a library finds by name. The reference is the plain call."""

import importlib
import subprocess
import sys
import warnings

import pytest
from cache_model import in_child
from harness import PATIENCE
from test_project import write

import tutti
from tutti._project.loader import load_workflows

PROJECT = {
    "cfg.py": "X = 0\nHOOKS = []\nclass Price:\n    gross = property(lambda self: X)\n",
    "extension.py": "import cfg\n@cfg.HOOKS.append\ndef hook(): return EDIT\n",
    "readers.py": """
import os, cfg, tutti
@tutti.step
def read() -> str: return str([cfg.X, [hook() for hook in cfg.HOOKS], os.environ.get("STAGE")])
@tutti.step
def price() -> cfg.Price: return cfg.Price()
@tutti.step
def constant() -> int: return 1
def create(**options): return tutti.workflow(lambda: read(), **options)
@tutti.workflow
def configured_child() -> str: return read()
""",
}
HEAD = "import os, random, cfg, tutti\nfrom readers import *\n"
BOTH_MODES = pytest.mark.parametrize("is_dynamic", [False, True], ids=["traced", "dynamic"])


def _run(url, path, calls):
    importlib.invalidate_caches()
    flow, client, outcomes = load_workflows(f"{path}:flow")["flow"], tutti.Client(url), []
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        version = client.push(flow)
    for arguments in calls:
        try:
            outcomes.append(
                (
                    client.submit(flow, arguments, version=version).result(PATIENCE),
                    flow(**arguments),
                )
            )
        except tutti.RunFailed as error:
            outcomes.append((str(error), None))
    return outcomes or [str(warning.message) for warning in caught]


@pytest.fixture
def run(node, tmp_path):
    """Returns the result or error of each run with the result of the plain call. Without calls, returns the warnings."""

    def run(source, is_dynamic=False, edit="1", files=PROJECT, calls=({},)):
        source = source.replace("OPTIONS", f"id={tmp_path.name!r}, dynamic={is_dynamic}")
        write(
            tmp_path,
            {
                name: text.replace("EDIT", edit)
                for name, text in (files | {"entry.py": source}).items()
            },
        )
        return in_child(_run, node.url, tmp_path / "entry.py", calls)

    return run


def flow_of(expression, options=""):
    return f"\n@tutti.workflow(OPTIONS, {options})\ndef flow(name: str = ''): return {expression}\n"


@BOTH_MODES
def test_steps_see_the_top_level_of_the_workflow(run, is_dynamic):
    source = (
        HEAD
        + "import extension\ncfg.X = EDIT\nos.environ.update(STAGE='EDIT')"
        + flow_of(
            "[read(), read.options(cache='1h', cache_version='1')(), price().gross]",
        )
    )
    for edit in "12":
        ((result, expected),) = run(source, is_dynamic, edit)
        assert result == expected


@BOTH_MODES
def test_steps_see_the_module_that_calls_a_factory(run, is_dynamic):
    assert run(HEAD + "cfg.X = 1\nflow = create(OPTIONS)", is_dynamic) == [("[1, [], None]",) * 2]


def test_a_step_does_not_run_without_the_requested_import(run):
    source = (
        HEAD
        + "assert 'TUTTI_BUNDLE' not in os.environ\nos.environ['STAGE'] = 'a'"
        + flow_of("read()")
    )
    assert "importing entry failed: AssertionError" in run(source)[0][0]


def test_a_missing_module_fails_only_a_step_that_needs_the_import(run):
    source = HEAD + "if 'TUTTI_BUNDLE' in os.environ: import absent\ncfg.X = 1"
    source += flow_of("read() if name else str(constant())")
    unaffected, (error, _) = run(source, calls=[{}, {"name": "read"}])
    assert unaffected == ("1", "1")
    assert "reads cfg, which an import of entry changes" in error


def test_the_push_warns_if_a_subworkflow_misses_a_change(run):
    assert "read reads cfg, but" in "".join(
        run(HEAD + "cfg.X = 1" + flow_of("configured_child()"), calls=[])
    )


def test_the_push_warns_about_top_level_code_that_a_subworkflow_omits(run):
    call = "configured_child()"
    assert "do not run this line" in "".join(
        run(HEAD + "os.environ.update(STAGE='a')" + flow_of(call), calls=[])
    )
    assert not run(HEAD + "print()\nT = {}\nT[1] = 2" + flow_of(call), calls=[])


def test_the_run_warns_about_a_global_that_differs_in_each_import(run, node, tmp_path):
    run(
        HEAD
        + "import uuid\nA = uuid.uuid4()\nB = str(A)\n@tutti.step\ndef b(): return B"
        + flow_of("b()")
    )
    assert "another value of B" in node.get_run(tmp_path.name, 1).warnings()[0]["message"]


@pytest.mark.parametrize(("body", "count"), [("value", 0), ("A.hex", 1)])
def test_a_dynamic_workflow_can_pass_on_such_a_global(run, node, tmp_path, body, count):
    step = f"import uuid\nA = uuid.uuid4()\n@tutti.step\ndef b(value): return {body}"
    run(HEAD + step + flow_of("b(A.hex)"), is_dynamic=True)
    assert len(node.get_run(tmp_path.name, 1).warnings()) == count


def test_a_seeding_helper_can_set_the_hash_seed(run):
    assert run(
        HEAD + flow_of("os.environ.update(PYTHONHASHSEED='42') or constant()"), is_dynamic=True
    ) == [(1, 1)]


def test_a_dynamic_workflow_cannot_omit_the_import():
    with pytest.raises(tutti.DefinitionError, match="needs a traced workflow"):
        tutti.workflow(flow_of, dynamic=True, import_in_steps=False).definition()


def test_the_import_can_be_turned_off(run):
    source = HEAD + "cfg.X = 1" + flow_of("read()", "import_in_steps=False")
    assert run(source, calls=[]) == []
    assert run(source) == [("[0, [], None]", "[1, [], None]")]


@pytest.mark.parametrize(
    ("guard", "call", "imports"),
    [("if __name__ == '__main__': ", "read()", 2), ("", "constant()", 1)],
)
def test_a_script_is_imported_unless_it_would_push_again(node, tmp_path, guard, call, imports):
    source = (
        f"{HEAD}cfg.X = 1\nprint(file=open({str(tmp_path / 'imports')!r}, 'a'), flush=True){flow_of(call)}"
        f"{guard}assert tutti.Client({node.url!r}).start(flow).result({PATIENCE}) == flow()"
    )
    write(tmp_path, PROJECT | {"entry.py": source.replace("OPTIONS", "id='configuring_script'")})
    subprocess.run([sys.executable, tmp_path / "entry.py"], check=True)
    assert (tmp_path / "imports").read_text() == "\n" * imports


# The standard library stands for any library that finds code by name.
LOOKUPS = {
    "tools.py": "SIZE = EDIT\ndef hidden(): return EDIT\ndef named(): return EDIT\n",
    "addon.py": "SIZE = EDIT\n",
    "lookups.py": """
import logging.config, typing, warnings, tutti
from tools import SIZE, hidden, named
def local(): return "int"
@tutti.step(cache="1h", cache_version="1", reuse=True)
def find(name: str) -> int:
    warnings.warn("this reads the source")
    resolve = logging.config.BaseConfigurator({}).resolve
    def annotated(x: name): pass
    try:
        if "(" in name:
            return len(typing.get_type_hints(annotated))
        return len(open(resolve(name)).read()) if "file" in name else resolve(name) if name else named()
    except Exception:
        return 0
@tutti.step(reuse=True)
def later(size: int) -> int: return size + hidden() + len(local())
""",
}
UNCOVERED = {
    "tools.SIZE": "uses SIZE in tools.py",
    "lookups.SIZE": "uses SIZE in lookups.py",
    "addon.SIZE": "uses the code in addon.py",
    "local()": "uses local in lookups.py",
    "tools.__file__": "reads the file tools.py",
}
LOOKUP_FLOW = "import tutti\nfrom lookups import find, later" + flow_of("later(find(name))")


@BOTH_MODES
def test_a_cached_step_cannot_use_code_outside_its_key(run, is_dynamic):
    covered, *others = run(
        LOOKUP_FLOW, is_dynamic, files=LOOKUPS, calls=[{"name": name} for name in ("", *UNCOVERED)]
    )
    assert covered == (5, 5)
    for (error, _), cause in zip(others, UNCOVERED.values(), strict=True):
        assert cause in str(error)


def test_a_dynamic_workflow_cannot_handle_that_failure(run):
    source = LOOKUP_FLOW.replace(
        " return later(find(name))",
        "\n try: return find('addon.SIZE')\n except Exception: return 0",
    )
    assert "uses the code in addon.py" in str(run(source, is_dynamic=True, files=LOOKUPS))


@pytest.mark.parametrize("remedy", ["import addon", "globals()"])
def test_the_remedies_put_the_code_into_the_key(run, remedy):
    files = {
        name: text.replace("EDIT", "1").replace("    try:", f"    {remedy}\n    try:")
        for name, text in LOOKUPS.items()
    }
    for edit in "12":
        ((result, expected),) = run(
            LOOKUP_FLOW,
            edit=edit,
            files=files | {"addon.py": "SIZE = EDIT"},
            calls=[{"name": "addon.SIZE"}],
        )
        assert result == expected
