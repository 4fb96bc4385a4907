"""The settings of a workflow's project, and the defaults that a definition states."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

import tutti
from tutti._project.layout import find_root
from tutti._project.loader import load_workflows
from tutti._project.project_file import read_project
from tutti.errors import DefinitionWarning

Project = Callable[..., Any]
SOURCE = "def main(): tutti.shell('true')()\n"
PLACES = ["decorator", "inline", "pyproject.toml", "tutti.yaml"]


def with_edition(project: Project, place: str, edition: int) -> Any:
    if place == "decorator":
        return project(SOURCE, edition=edition)
    if place == "inline":
        return project(f"# /// script\n# [tool.tutti]\n# edition = {edition}\n# ///\n{SOURCE}")
    texts = {
        "pyproject.toml": f"\ufeff[tool.tutti]\r\nedition = {edition}",
        "tutti.yaml": f"project: {{name: a, edition: {edition}}}",
    }
    return project(SOURCE, {place: texts[place]})


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("place", PLACES)
def test_edition_2_has_no_effect(project: Project, place: str) -> None:
    expected = project(SOURCE).definition()
    assert with_edition(project, place, 2).definition() == expected


@pytest.mark.parametrize("place", PLACES)
def test_edition_1_is_rejected_with_its_file_and_the_remedy(project: Project, place: str) -> None:
    file = place if "." in place else r"\.py(:\d+)?"
    with pytest.raises(
        tutti.DefinitionError, match=f"{file}: error: edition 1 .* Remove the setting"
    ):
        with_edition(project, place, 1).definition()


def test_a_lost_output_fails_its_step(project: Project) -> None:
    workflow = project("def main(): tutti.shell('true', params={'output_files': ['a']})()\n")
    assert "'strict_outputs': True" in str(workflow.definition())


def test_a_step_waits_for_its_past(project: Project) -> None:
    workflow = project("def main(): tutti.shell('true', depends_on_past=True)()\n")
    assert "'waits_for_past': True" in str(workflow.definition())


@pytest.mark.parametrize("setting", [".edition = 3", ".edition = '2'", ".edition = true", " = 2"])
def test_an_invalid_setting_is_reported_with_its_file(project: Project, setting: str) -> None:
    with pytest.raises(
        tutti.DefinitionError, match=r"pyproject\.toml: error: (edition|tool.tutti) "
    ):
        project(SOURCE, {"pyproject.toml": f"tool.tutti{setting}"}).definition()


def test_a_misspelled_key_gets_a_warning(project: Project) -> None:
    with pytest.warns(DefinitionWarning, match="editon"):
        project(SOURCE, {"pyproject.toml": "tool.tutti.editon = 2"}).definition()


@pytest.mark.parametrize(
    ("text", "edition"),
    [
        ("\ufeff---\r\nproject:\r\n  name: a\r\n  edition: 2 # new\r\n", 2),
        ('{"project":{"name":"a","edition": 2}}', 2),
        ('{"project":{"edition":2}}', 2),
        ("project:\n  # edition: 2\n  exclude: ['edition: 2']", None),
        (
            "project:\n  edition: 2\n  environments:\n    a:\n      params:\n        edition: 1",
            2,
        ),
        ("project: {environments: {a: {params: {edition: 2}}}}", None),
        ("project:\n  x: |\n    it's {\n  edition: 2 # '", 2),
    ],
)
def test_only_a_key_of_the_project_is_read(tmp_path: Path, text: str, edition: int | None) -> None:
    (path := tmp_path / "tutti.yaml").write_text(text)
    assert read_project(path).edition == edition


def test_the_spelling_of_a_table_is_ignored(project: Project) -> None:
    stored = "table:dwh/orders"
    name = "table:dwh/public.Orders"
    source = (
        f"def main(day: str = '1'):\n    tutti.wait_for({name!r})\n    tutti.announce({name!r})\n"
    )
    workflow = project(source, start_on={name: ["day"]}).definition()["workflow"]
    assert (
        list(workflow["start_on"][0]),
        str(workflow["steps"]).count(f"{{'name': {stored!r}"),
    ) == ([stored], 2)


@pytest.mark.parametrize(
    ("name", "text", "is_root"),
    [
        ("pyproject.toml", "[tool.tutti]", True),
        ("pyproject.toml", "tool.tutti.edition = 2", True),
        ("tutti.yaml", "# Ours\nproject:\n  name: a", True),
        ("pyproject.toml", "# [tool.tutti]\n[tool.tutti-frutti]", False),
        ("tutti.yaml", "workflow: {id: a}", False),
    ],
)
def test_a_directory_with_settings_is_not_a_package(
    tmp_path: Path, name: str, text: str, is_root: bool
) -> None:
    (tmp_path / "__init__.py").touch()
    (tmp_path / name).write_text(text)
    assert (find_root(str(tmp_path / "__init__.py")) == str(tmp_path)) == is_root


def test_a_sibling_import_in_a_package_is_explained(project: Project) -> None:
    project(SOURCE, {"jobs/__init__.py": "", "jobs/nearby.py": "", "jobs/flow.py": "import nearby"})
    with pytest.raises(tutti.TuttiError, match=r"cannot import nearby, because .*__init__\.py"):
        load_workflows("jobs/flow.py")
