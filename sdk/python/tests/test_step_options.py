"""`retry_on`, `cache_files` and `cache_ignore`."""

import pytest
from harness import PATIENCE
from projects import BOTH_MODES

import tutti
from tutti._project.export import compile_all
from tutti.errors import DefinitionWarning

FLAKY = """
@tutti.step(retries=5, backoff=1)
def flaky() -> None:
    (OUT / str(attempt := tutti.current().attempt)).touch()
    raise ConnectionResetError() if attempt == 1 else KeyError()
def main():
    flaky()
main.settings["step_defaults"] = {"retry_on": (ConnectionError, TimeoutError)}
"""
CACHED = """
@tutti.step(cache="1h")
def named(directory: Path) -> str:
    return os.urandom(8).hex()
@tutti.step(cache="1h", cache_files=[OUT / "*.csv"])
def listed() -> str:
    return os.urandom(8).hex()
def main(directory: Path = OUT) -> list[str]:
    return [named(directory), listed()]
"""


@BOTH_MODES
def test_only_the_listed_exceptions_are_retried(node, project, tmp_path, dynamic):
    with pytest.raises(tutti.RunFailed, match="KeyError"):
        node.start(project(FLAKY, dynamic=dynamic)).result(PATIENCE)
    assert sorted(path.name for path in (tmp_path / "out").iterdir()) == ["1", "2"]


@BOTH_MODES
def test_a_changed_file_is_a_cache_miss(node, project, tmp_path, dynamic):
    node.push(workflow := project(CACHED, dynamic=dynamic))
    results = []
    for name in ("a.csv", None, "b.txt", "a.csv"):
        if name:
            (tmp_path / "out" / name).write_text(str(len(results)))
        results.append(node.start(workflow.id).result(PATIENCE))
    assert [[column.index(value) for value in column] for column in zip(*results, strict=True)] == [
        [0, 0, 2, 3],
        [0, 0, 0, 3],
    ]


def test_a_push_warns_about_a_default_that_reads_the_clock(project):
    source = "import datetime\n@tutti.step(cache='1h')\ndef fetch(until=datetime.datetime.now()): ...\ndef main(): fetch()"
    with pytest.warns(DefinitionWarning, match="reads the clock"):
        compile_all([project(source)])


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        ("retry_on=OSError", "with retries"),
        ("retries=1, retry_on='OSError'", "takes exception classes"),
        ("cache_files=['/a']", "without cache"),
        ("cache_ignore=['n']", "without cache"),
        ("cache=9, cache_ignore=['n']", "not an argument"),
        ("cache=9, cache_files=['a.csv']", "absolute paths"),
        ("cache=9, cache_files=['/a'], trigger_rule='always'", "no trigger_rule"),
    ],
)
def test_an_option_without_effect_is_rejected(project, options, problem):
    with pytest.raises(tutti.DefinitionError, match=problem):
        project(f"@tutti.step({options})\ndef load(): ...\ndef main(): load()").definition()


@BOTH_MODES
def test_ignored_arguments_and_retry_on_are_not_in_the_key(node, project, dynamic):
    source = """
@tutti.step(cache="1h", cache_ignore=["log"])
def load(log=None, rows: int = 0) -> str:
    return f"{log} {rows}"
def main(a: int = 1, b: int = 2) -> list[str]:
    retried = load.options(retries=1, retry_on=OSError)
    return [load(a, a), load(b, b), load(["x", b], a), retried(rows=b), load.options(cache_ignore=[])(rows=b)]
"""
    assert node.start(project(source, dynamic=dynamic)).result(PATIENCE) == [
        "1 1",
        "2 2",
        "1 1",
        "2 2",
        "None 2",
    ]
