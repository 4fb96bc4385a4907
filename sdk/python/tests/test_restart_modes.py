"""A fix can turn a traced workflow into a dynamic one, or the reverse. No restart may then repeat a finished call unasked."""

import pytest
from test_project import cli, write

SOURCE = """
import tutti

@tutti.step
def charge() -> int:
    with open({journal!r}, "a") as file:
        print("charged", file=file)
    return 7

@tutti.step(retries=0)
def notify(receipt: int) -> None:
    {notify}

@tutti.workflow({options})
def {name}() -> None:
    receipt = charge()
    {call}
"""
PLAIN = "notify(receipt)"
HANDLED = "try: notify(receipt)\n    except TimeoutError: pass"


@pytest.mark.parametrize(
    ("name", "before", "after"),
    [("adds_except", PLAIN, HANDLED), ("removes_except", HANDLED, PLAIN)],
    ids=["to_dynamic", "to_traced"],
)
def test_a_restart_in_the_other_mode_is_rejected(node, tmp_path, name, before, after):
    journal = tmp_path / "journal"

    def push(call, notify="pass", options=""):
        source = SOURCE.format(
            name=name, journal=str(journal), call=call, notify=notify, options=options
        )
        write(tmp_path / "project", {f"{name}.py": source})
        run("push", f"{name}.py")

    def run(*words, code=0):
        return cli(node, tmp_path / "project", *words, code=code)

    push(before, notify="raise ConnectionError('down')")
    run("run", name, code=1)
    push(after)
    restart = ("restart", name, "1", "--version", "latest")
    for options in ((), ("--dry-run",)):
        assert "--from-beginning" in run(*restart, *options, code=4)
    if after == PLAIN:
        push(after, options="dynamic=True")
    else:
        push(before)
    run(*restart)
    run("run", "watch", name, "1")
    assert journal.read_text() == "charged\n"
