"""A run shows what its steps or their cache keys lack, because whoever starts it has not seen the push."""

import pytest
from harness import PATIENCE
from projects import BOTH_MODES

from tutti.errors import DefinitionError, RunFailed

CACHED = """
import datetime
@tutti.step(cache="1h")
def fetch(directory: Path, until=datetime.datetime.now()): return os.urandom(8).hex()
@tutti.step(cache="1h")
def dated(until=datetime.datetime.now(), *, limit=1): ...
def main(directory: Path = OUT):
    dated("2026-01-01")
    return fetch(directory)
"""
RETURNED = """
@tutti.step
def write() -> Path:
    for name in ("returned.pem", "left.pem"):
        Path(name).write_text("x")
    return Path("returned.pem")
@tutti.step
def key(path: Path): return str(path)
def main(): return key(write())
"""


@BOTH_MODES
def test_a_step_that_reads_a_variable_of_the_env_file_fails(node, project, dynamic):
    source = """
@tutti.step(env={"OWN": "1"})
def own(): return os.environ["OWN"]
@tutti.step
def read(before):
    try:
        return os.getenv("TARGET", "dev")
    except Exception:
        return "caught"
def main(reads: bool = True): return read(own()) if reads else own()
"""
    workflow = project(source, {".env": "TARGET=prod\nOWN=2"}, dynamic=dynamic)
    with pytest.raises(RunFailed, match="reads TARGET, which it does not get from"):
        node.start(workflow).result(PATIENCE)
    assert (run := node.start(workflow, reads=False)).result(PATIENCE) == "1"
    assert not run.warnings()


@BOTH_MODES
@pytest.mark.filterwarnings("ignore::tutti.errors.DefinitionWarning")
def test_a_cache_hit_names_what_its_key_lacks(node, project, dynamic):
    first = node.start(workflow := project(CACHED, dynamic=dynamic)).result(PATIENCE)
    assert (run := node.start(workflow.id)).result(PATIENCE) == first
    assert [warning["reason"] for warning in run.warnings()] == ["cache_incomplete"]


@BOTH_MODES
def test_a_returned_file_is_not_lost(node, project, dynamic):
    """Files with these names are not passed on."""
    run = node.start(project(RETURNED, dynamic=dynamic))
    assert run.result(PATIENCE) == "returned.pem"
    assert ["left.pem" in str(run.warnings()), "returned.pem" in str(run.warnings())] == [
        True,
        False,
    ]


def test_a_cached_step_with_a_trigger_rule_cannot_ignore_its_files(project) -> None:
    step = "@tutti.step(cache=True, trigger_rule='all_done', {})\ndef read(path: Path): ...\n"
    source = step + "def main():\n    tutti.shell('true')()\n    read(OUT)"
    with pytest.raises(DefinitionError, match="cannot cover the files at its argument path"):
        project(source.format("")).definition()
    project(source.format("cache_files=[]")).definition()
