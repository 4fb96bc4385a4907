"""Paths that a traced function computes from `__file__`."""

import shutil

import pytest
from harness import PATIENCE

from tutti._project.export import export
from tutti._project.relocation import ProjectPaths

HEAD = """
HERE = Path(__file__).parent
@tutti.step
def read(paths) -> str:
    return "".join(Path(path).read_text() for path in paths)
"""
FILES = {"my data/a.txt": "a", "b.txt": "b"}


def test_steps_find_the_files_without_the_pushed_directory(node, project, tmp_path):
    workflow = project(
        HEAD
        + """
def main(default: Path = HERE / "b.txt", name: str = "a.txt"):
    first = read([HERE / "my data/a.txt", os.path.join(HERE, "b.txt"), default, f"{HERE}/my data/{name}"])
    return [first, [read([path]) for path in tutti.each([HERE / "b.txt"])]]
""",
        FILES,
        dynamic=False,
    )
    assert "of this machine" not in str(export([workflow])[0].notices)
    node.push(workflow)
    shutil.rmtree(tmp_path / "project")
    assert node.start(workflow.id).result(PATIENCE) == ["abba", ["b"]]


@pytest.mark.parametrize(
    ("argument", "warns"),
    [
        ("HERE / 'absent'", True),
        ("Holder()", True),
        ("'ROOT/b.txt'", False),
    ],
)
def test_other_paths_are_unchanged(project, tmp_path, argument, warns):
    source = f"{HEAD}class Holder:\n    def __init__(self): self.path = HERE / 'b.txt'\ndef main(): read([{argument}])"
    (exported,) = export([project(source.replace("ROOT", str(tmp_path / "project")), FILES)])
    assert ".tutti-project" not in str(exported.compiled.definition)
    assert ("of this machine" in str(exported.notices)) == warns


@pytest.mark.parametrize(
    ("root", "text", "expected"),
    [
        ("/p", "sqlite:////p/d/a.db?mode=ro", "sqlite:///@/d/a.db?mode=ro"),
        ("/p", "from '/p/d/a*.db'", "from '@/d/a*.db'"),
        ("/p", "/p/d/../d", "@/d/../d"),
        ("/p", "/p/..", None),
        ("/p", "/p2/d", None),
        ("/p", "/x/p/d", None),
        ("/p", "/p/d/a.db2", None),
        ("/p", "/p/d copy", None),
        ("C:\\p", r"C:\p\d\a.db", "@/d/a.db"),
        ("C:\\p", r'["C:\\p\\d","C:/p"]', '["@/d","@"]'),
    ],
)
def test_only_bundled_paths_are_replaced(root, text, expected):
    assert ProjectPaths([root], ["d/a.db"]).relocated(text) == (expected or text).replace(
        "@", "/.tutti-project"
    )
