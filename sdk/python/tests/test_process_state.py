"""State that a process keeps gets a warning exactly if the run differs from the code without decorators."""

import pathlib
import re
import sys

import pytest
import undecorated
from harness import PATIENCE
from projects import BOTH_MODES

# Each helper runs in two steps, with the arguments 2 and 3.
HELPERS = {
    "memo": "T = {}\ndef f(x):\n if x not in T: T[x] = x * x\n return T[x]",
    "lazy": "T = None\ndef f(x): return g()['a'] * x\ndef g():\n global T\n if T is None: T = {'a': 1}\n return T",
    "singleton": "class T:\n one = None\n @classmethod\n def g(cls):\n  cls.one = cls.one or [1]\n  return cls.one\ndef f(x): return T.g()",
    "cache": "@functools.cache\ndef f(x, y=1): return [x] + (f(x - y) if x else [])",
    "changed_cache": "@functools.cache\ndef g(): return []\ndef f(x): return g().append(x) or g()[:]",
    "filled_cache": "@functools.lru_cache\ndef g(): return []\ng()\ndef f(x): return g().append(x) or g()[:]",
    "changed_lazy": "T = None\ndef f(x): return g().append(x) or g()[:]\ndef g():\n global T\n if T is None: T = []\n return T",
    "growing": "T = None\ndef f(x):\n global T\n T = [x] if T is None else T + [x]\n return T",
    "numbering": "T = {}\ndef f(x):\n if x not in T: T[x] = len(T)\n return T[x]",
    "total": "T = {}\ndef f(x):\n if 0 not in T: T[0] = 0\n T[0] += x\n return T[0]",
    "seen": "T = {}\ndef f(x):\n if 0 in T: return False\n T[0] = True\n return True",
}


def test_only_state_that_another_call_needs_has_a_warning(node, project):
    source = "import functools\n"
    for name, text in HELPERS.items():
        source += re.sub(
            r"\b[Tfg]\b", rf"\g<0>_{name}", f"{text}\n@tutti.step\ndef {name}(x): return f(x)\n"
        )
    flow = project(
        source
        + "def main(): return dict("
        + ", ".join(f"{name}=[{name}(2), {name}(3)]" for name in HELPERS)
        + ")",
    )
    run, expected = (
        node.start(flow),
        undecorated.load(pathlib.Path(sys.modules[flow.__module__].__file__).read_text()).main(),
    )
    wrong = {name for name, value in run.result(2 * PATIENCE).items() if value != expected[name]}
    assert HELPERS.keys() - wrong == {"memo", "lazy", "singleton", "cache"}
    assert {warning["step_id"].removesuffix("_2") for warning in run.warnings()} == wrong


@BOTH_MODES
@pytest.mark.filterwarnings("ignore:the workflow function changes")
def test_changes_that_later_calls_miss(node, project, dynamic, monkeypatch):
    monkeypatch.setattr("netrc.key", None, raising=False)
    source = """
import functools, netrc, random, socket
netrc.key = None
@functools.cache
def settings(): return {}
@tutti.step
def set_up(): random.seed(1); socket.setdefaulttimeout(500)
@tutti.step
def read(): return settings(), netrc.key, socket.getdefaulttimeout()
@tutti.step
def draw(): return random.random()
@tutti.workflow
def child(): return draw()
def main():
    settings()["a"] = netrc.key = 1
    return set_up(), read(), child()
"""
    (run := node.start(project(source, dynamic=dynamic))).result(PATIENCE)
    for cause in (
        "cached result of settings",
        "netrc.key",
        "setdefaulttimeout()",
        "subworkflow child",
    ):
        assert cause in str(run.warnings())


def test_a_setting_that_no_step_uses_has_no_warning(node, project):
    source = "import netrc\nnetrc.key = 0\n@tutti.step\ndef one(): return 1\ndef main():\n netrc.key = 1\n return one()"
    assert node.start(project(source, dynamic=True, fail_on_warning=True)).result(PATIENCE) == 1


@pytest.mark.parametrize(("use", "warned"), [("pass", ["set_up"]), ("register()", [])])
def test_a_default_that_a_library_keeps_has_a_warning_if_another_step_lacks_it(
    node, project, use, warned
):
    source = f"""
import webbrowser
from webbrowser import register as add
webbrowser._tryorder = []
class Model(webbrowser.BaseBrowser): ...
def register(): add("default", None)
def save(): return Model().name
@tutti.step
def set_up(): register(); return 1
@tutti.step
def store(): {use}; save()
def main(): set_up(); store()
"""
    (run := node.start(project(source))).result(PATIENCE)
    assert [warning["step_id"] for warning in run.warnings()] == warned
