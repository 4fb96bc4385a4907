"""The documentation: its JSON definitions are valid, its commands work and its links resolve.

test/data/test_manual.py runs its examples, and test/data/test_tutorial.py its tutorial.
"""

import json
import os
import re
import subprocess
import urllib.parse

import jsonschema
import pytest
import walkthrough
import yaml
from harness import BIN, ROOT
from markdown_pages import all_pages, anchors, code_blocks, links

WALKTHROUGHS = [
    "README.md",
    "docs/guide/passing-data.md",
    "docs/migrate/rewrite-airflow.md",
    "docs/migrate/cron.md",
]


def json_definitions():
    for page in all_pages():
        for line, language, text in code_blocks(page):
            if language == "json" and '"workflow": {' in text:
                yield pytest.param(text, id=f"{page}:{line}")


@pytest.mark.parametrize("text", list(json_definitions()))
def test_a_json_definition_is_valid(text, tmp_path):
    path = tmp_path / "example.json"
    path.write_text(text)
    environment = {
        name: value for name, value in os.environ.items() if not name.startswith("TUTTI_")
    }
    result = subprocess.run(
        [BIN / "tutti", "validate", path, "-o", "text"],
        env=environment,
        capture_output=True,
        text=True,
        check=False,
    )
    assert (result.returncode, result.stderr) == (0, ""), text + result.stdout


def test_the_example_files_match_the_schema_of_the_strict_format():
    validator = jsonschema.Draft7Validator(
        json.loads(subprocess.check_output([BIN / "tutti", "workflow", "schema", "--strict"]))
    )
    documents = [yaml.safe_load(path.read_text()) for path in (ROOT / "examples").rglob("*.yaml")]
    workflows = [document for document in documents if "workflow" in document]
    assert workflows
    for workflow in workflows:
        validator.validate(workflow)


@pytest.mark.parametrize("page", WALKTHROUGHS)
def test_the_commands_of_a_page_print_what_it_shows(page, start_node, tmp_path):
    walkthrough.follow(page, start_node(folder=tmp_path))


def test_guides_examples_and_starters_teach_only_the_local_date():
    files = [
        ROOT / "README.md",
        *(ROOT / "docs/guide").glob("*.md"),
        *(ROOT / "tools/ctl/project/starter").rglob("*.in"),
        *(file for kind in ("yaml", "py", "sql") for file in ROOT.glob(f"examples/**/*.{kind}")),
    ]
    assert [file for file in files if re.search(r"\bRUN_DATE", file.read_text())] == []


def test_the_cli_reference_matches_the_help():
    page = subprocess.check_output([ROOT / "tools/dev/cli_page.py", BIN / "tutti"], text=True)
    assert page == (ROOT / "docs/reference/cli.md").read_text(), (
        "regenerate it with tools/dev/cli_page.py"
    )


def is_broken(page, link):
    url = urllib.parse.urlsplit(link)
    if url.scheme:
        return False
    target = (
        ((ROOT / page).parent / urllib.parse.unquote(url.path)).resolve()
        if url.path
        else ROOT / page
    )
    if not target.exists() or not target.is_relative_to(ROOT):
        return True
    return bool(url.fragment) and target.suffix == ".md" and url.fragment not in anchors(target)


def test_all_links_and_anchors_within_the_repository_resolve():
    assert [
        f"{page}: {link}" for page in all_pages() for link in links(page) if is_broken(page, link)
    ] == []
