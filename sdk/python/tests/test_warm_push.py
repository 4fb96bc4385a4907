"""The pushes of `tutti dev` keep libraries imported. The reference is a push without warm parents."""

import json
import os
import pathlib
import shutil
import subprocess
import sys

import pytest
from harness import eventually
from test_project import write

import tutti

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux shares imports")

LIBRARY = """import os
with open({log!r}, "a") as log:
    print(__name__, file=log)
VALUE = os.getenv("MODE", {value!r})
try:
    from optional import VALUE
except ImportError:
    pass
"""
FLOW = """{head}
import tutti

@tutti.step
def work(value: str) -> str:
    import ctypes, resource, socket  # Whether these are loaded shows in the definition.
    return value

@tutti.workflow
def main() -> str:
    return work({argument})
"""


class Directory:
    """A project with the installed libraries `first` and `second`, and this test in the role of `tutti dev`."""

    def __init__(self, top: pathlib.Path, in_place: bool) -> None:
        self.top, self.root, self.python = top, top / "project", sys.executable
        self.parents, self.log = top / "parents", top / "imports"
        self.parents.mkdir()
        os.mkfifo(self.parents / "alive")
        self.alive = os.fdopen(os.open(self.parents / "alive", os.O_RDWR), "wb")
        self.variables = {
            "PYTHONPATH": f"{top}/site-packages:{pathlib.Path(tutti.__file__).parents[1]}",
            "TUTTI_DEV_PUSH": str(self.root),
            "TUTTI_EXPORT_IN_PLACE": str(self.root) if in_place else "",
            "TUTTI_EXPORT_FAILURES": str(top / "failures"),
        }
        self.install("first", "one")
        self.install("second", "two")
        write(self.root, {"helper.py": "import first\nNAME = 'a'\ndef unused(): pass"})
        self.save("import helper, first, second")

    def install(self, name: str, value: str) -> None:
        source = LIBRARY.format(log=str(self.log), value=value)
        shutil.rmtree(self.top / "site-packages" / name, ignore_errors=True)
        write(self.top / "site-packages", {f"{name}/__init__.py": source})

    def save(self, head: str, argument: str = "helper.NAME + first.VALUE") -> None:
        write(self.root, {"flow.py": FLOW.format(head=head, argument=argument)})

    def export(self, parents: object) -> dict:
        out, files = self.top / "out", [str(self.root / "flow.py")]
        shutil.rmtree(out, ignore_errors=True)
        write(out, {"request": json.dumps({"files": files, "definitions": files})})
        self.log.write_text("")
        # A parent keeps the streams, so a pipe would not end.
        with (out / "output").open("w") as output:
            subprocess.run(
                [self.python, "-m", "tutti", "export", self.root, "--out", out]
                + ["--request", out / "request"],
                env=os.environ | self.variables | {"TUTTI_EXPORT_PARENTS": str(parents)},
                stdout=output,
                stderr=output,
                check=True,
            )
        reads = out / "reads-environment"
        return {
            "output": (out / "output").read_text(),  # The manifest, the notices and the errors.
            "failures": (self.top / "failures").read_text(),
            "reads_environment": reads.exists() and bool(reads.read_text()),
        }

    def push(self, expected: str) -> list[str]:
        """Returns the libraries that the warm push has imported."""
        warm, imported = self.export(self.parents), self.log.read_text().split()
        assert warm == self.export("")
        assert expected in warm["output"]
        return imported

    def processes(self) -> list[str]:
        found = []
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            try:
                if bytes(self.root) in (process / "cmdline").read_bytes():
                    found.append(process.name)
            except OSError:
                continue
        return found


@pytest.fixture
def directory(tmp_path, request):
    made = Directory(tmp_path, in_place=getattr(request, "param", True))
    yield made
    made.alive.close()
    eventually(lambda: not made.processes())


@pytest.mark.parametrize("directory", [True, False], indirect=True, ids=["in_place", "copy"])
@pytest.mark.sample(directory=[True])
def test_an_edit_of_the_project_imports_only_new_libraries(directory):
    directory.save("import helper, first")
    assert directory.push("aone") == ["first"]
    directory.save("import helper, first\nfirst.VALUE += '!'")
    assert directory.push("aone!") == []
    write(directory.root, {"helper.py": "import first, second\nNAME = second.VALUE"})
    assert directory.push("twoone!") == ["second"]
    directory.save("import helper, first\nraise ValueError('broken')")
    assert directory.push("ValueError: broken") == []


def test_a_change_of_what_libraries_depend_on_imports_them_again(directory):
    both = ["first", "second"]
    directory.save("import first, second", "first.VALUE + second.VALUE")
    assert directory.push("onetwo") == both
    directory.install("second", "upgraded")
    assert directory.push("oneupgraded") == ["second"]
    write(directory.root, {".env": "MODE=file"})
    assert directory.push("filefile") == both
    directory.variables["MODE"] = "shell"
    assert directory.push("shellshell") == both
    subprocess.run(
        [sys.executable, "-m", "venv", "--without-pip", directory.top / "venv"], check=True
    )
    directory.python = directory.top / "venv/bin/python"
    assert directory.push("shellshell") == both
    eventually(lambda: len(directory.processes()) == 3)  # The root and its two branches.


def test_no_library_is_imported_before_code_that_can_affect_it(directory):
    write(directory.root, {"helper.py": "import os\nos.environ['MODE'] = 'set'"})
    directory.save("import first, helper, second", "first.VALUE + second.VALUE")
    assert directory.push("oneset") == ["first", "second"]
    write(directory.root, {"optional.py": "VALUE = 'own'"})
    assert directory.push("ownown") == ["first", "second"]


def test_a_library_that_fails_is_reported_and_imported_once_it_is_fixed(directory):
    write(directory.top / "site-packages", {"second/__init__.py": "raise OSError('no driver')"})
    directory.push("OSError: no driver")
    directory.install("second", "two")
    assert directory.push("aone") == ["second"]


def test_a_read_of_the_selected_environment_is_reported_by_each_push(directory):
    directory.variables["TUTTI_ENV"] = "ana"
    assert not directory.export(directory.parents)["reads_environment"]
    directory.save("import helper, first, os\nos.getenv('TUTTI_ENV')")
    assert directory.export(directory.parents)["reads_environment"]
    write(directory.top / "site-packages", {"third.py": "import os\nos.getenv('TUTTI_ENV')"})
    directory.save("import helper, first, third")
    for _ in range(2):
        assert directory.export(directory.parents)["reads_environment"]


def test_the_number_of_parents_is_limited(directory):
    directory.variables["TUTTI_WARM_PROCESSES"] = "1"
    directory.export(directory.parents)
    assert directory.push("aone") == ["second"]
    eventually(lambda: len(directory.processes()) == 2)
