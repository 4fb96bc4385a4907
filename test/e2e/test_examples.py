"""The examples run as their README says. nightly_examples.py has those that take long."""

import re

import pytest
from example_commands import COMMANDS, README, SCRIPTS, run_as_new_user
from harness import ROOT, eventually


def test_the_readme_covers_every_file():
    examples = ROOT / "examples"
    named = {*re.findall(r"examples/([\w./-]+)", README), *re.findall(r"\]\((\w[^)]*)\)", README)}
    files = [
        path
        for path in examples.rglob("*")
        if path.is_file() and path.suffix not in (".md", ".pyc")
    ]
    assert [
        str(path)
        for path in files
        if not any(examples / name in (path, *path.parents) for name in named)
    ] == []
    assert len(COMMANDS) > 15 and len(SCRIPTS) > 5


def test_only_the_examples_that_show_maestros_format_are_in_it():
    examples = ROOT / "examples"
    in_maestros_format = {
        str(path.relative_to(examples))
        for path in (*examples.rglob("*.yaml"), *examples.rglob("*.json"))
        if not re.search(r"^(tutti: 2|connection:|source:)", path.read_text(), re.MULTILINE)
    }
    section = README.partition("## Examples in Maestro's format")[2].partition("\n## ")[0]
    assert in_maestros_format == set(re.findall(r"^\| \[(\S+)\]", section, re.MULTILINE))


@pytest.mark.parametrize(
    "command",
    [
        *(command for command in COMMANDS if "pipelines/" in command),
        "tutti run examples/python/backfill.py -p first=2021-06-20 -p last=2021-06-22",
    ],
)
def test_a_command_needs_neither_a_server_nor_the_python_package(command, tmp_path):
    assert '"status":"SUCCEEDED"' in run_as_new_user(command, tmp_path)


@pytest.mark.parametrize("section", SCRIPTS)
def test_a_script_gives_each_of_its_workflows_a_successful_run(section, start_node, tmp_path):
    options = ["--http-step-hosts", "localhost", "--shards", "2"]
    if section == "Partitions":  # A test must not download the libraries of Copy steps.
        if not (python := ROOT / "build/data/bin/python").exists():
            pytest.skip("the database drivers are not installed; run tools/dev/setup --tests")
        options += ["--python", str(python)]
    node = start_node(*options)
    script = SCRIPTS[section].replace(":8080", ":" + node.url.rpartition(":")[2])
    run_as_new_user(script, tmp_path, TUTTI_SERVER=node.url)

    def workflows_in(path):
        return {element["workflow_id"] for element in node.get(path)["elements"]}

    pushed = workflows_in("/workflows?first=50")
    eventually(lambda: workflows_in("/runs?status=SUCCEEDED") >= pushed)
    assert pushed or "template" in script
