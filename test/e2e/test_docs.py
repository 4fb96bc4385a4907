"""The documentation: its JSON definitions are valid, its commands work, its links resolve and its site builds.

test/data/test_manual.py runs its YAML examples.

In the pages of WALKTHROUGHS, the test follows the reader:

- A YAML block whose first line is `# NAME.yaml` is saved under that name.
- In a `console` block, each line that starts with `$ ` is run. It must exit with 0, or as its comment
  `# exits with code N` says. Each line below it must occur in its output, where `…` matches anything.
"""

import json
import os
import re
import subprocess
import time
import urllib.parse

import jsonschema
import pytest
import skips
import yaml
from harness import BIN, PATIENCE, ROOT
from markdown_pages import all_pages, anchors, code_blocks, links

WALKTHROUGHS = ["README.md", "docs/guide/sql.md", "docs/guide/tutorial.md", "docs/guide/passing-data.md", "docs/migrate/rewrite-airflow.md",
                "docs/migrate/cron.md"]
SEARCHES = {"retry": "guide/retries", "concurrency": "guide/limits", "authentication": "operate/login",
            "high availability": "operate/cluster", "idempotent": "guide/retries", "backfill": "guide/backfills",
            "sensor": "guide/signals", "downstream": "concepts"}


def json_definitions():
    for page in all_pages():
        for line, language, text in code_blocks(page):
            if language == "json" and '"workflow": {' in text:
                yield pytest.param(text, id=f"{page}:{line}")


@pytest.mark.parametrize("text", list(json_definitions()))
def test_a_json_definition_is_valid(text, tmp_path):
    path = tmp_path / "example.json"
    path.write_text(text)
    environment = {name: value for name, value in os.environ.items() if not name.startswith("TUTTI_")}
    result = subprocess.run([BIN / "tutti", "validate", path, "-o", "text"], env=environment, capture_output=True,
                            text=True, check=False)
    assert (result.returncode, result.stderr) == (0, ""), text + result.stdout


def test_the_example_files_match_the_schema_of_the_strict_format():
    validator = jsonschema.Draft7Validator(json.loads(subprocess.check_output([BIN / "tutti", "schema", "--strict"])))
    documents = [yaml.safe_load(path.read_text()) for path in (ROOT / "examples").rglob("*.yaml")]
    workflows = [document for document in documents if "workflow" in document]
    assert workflows
    for workflow in workflows:
        validator.validate(workflow)


def missing_lines(expected, output):
    def pattern(line):
        return ".*".join(r"\s+".join(map(re.escape, part.split())) for part in line.split("…"))

    return [line for line in expected if not re.search(rf"^\s*{pattern(line)}\s*$", output, re.MULTILINE)]


def run_command(node, command, expected):
    """`tutti why` is repeated until it shows the expected lines, because a detached run needs time to get there."""
    code = re.search(r"# exits with code (\d+)", command)
    script = f'tutti() {{ "{BIN}/tutti" "$@" -o text; }}\n{command}'
    deadline = time.monotonic() + PATIENCE
    while True:
        result = subprocess.run(["bash", "-c", script], cwd=node.folder, env=os.environ | {"TUTTI_SERVER": node.url},
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=PATIENCE, check=False)
        missing = missing_lines(expected, result.stdout)
        if not missing or not command.startswith("tutti why") or time.monotonic() > deadline:
            break
        time.sleep(0.05)
    assert (result.returncode, missing) == (int(code[1]) if code else 0, []), f"$ {command}\n{result.stdout}"


@pytest.mark.parametrize("page", WALKTHROUGHS)
def test_the_commands_of_a_page_print_what_it_shows(page, start_node, tmp_path):
    node = start_node(folder=tmp_path)
    commands = 0
    for _, language, text in code_blocks(page):
        text = text.replace("/tmp/", f"{tmp_path}/")
        if language == "yaml" and (name := re.match(r"# (\S+\.yaml)\n", text)):
            node.file(text, name[1])
        for entry in re.split(r"^\$ ", text, flags=re.MULTILINE)[1:] if language == "console" else []:
            command, *expected = entry.splitlines()
            commands += 1
            # The test's own node, which has a free port, stands in for the reader's.
            if server := re.fullmatch(r"tuttid --data (\S+) &", command):
                os.symlink(node.data, server[1])
            elif command == "kill %1":
                node.stop()
            else:
                run_command(node, command, expected)
    assert commands > 0


def test_the_cli_reference_matches_the_help():
    page = subprocess.check_output([ROOT / "tools/dev/cli_page.py", BIN / "tutti"], text=True)
    assert page == (ROOT / "docs/reference/cli.md").read_text(), "regenerate it with tools/dev/cli_page.py"


def is_broken(page, link):
    url = urllib.parse.urlsplit(link)
    if url.scheme:
        return False
    target = ((ROOT / page).parent / urllib.parse.unquote(url.path)).resolve() if url.path else ROOT / page
    if not target.exists() or not target.is_relative_to(ROOT):
        return True
    return bool(url.fragment) and target.suffix == ".md" and url.fragment not in anchors(target)


def test_all_links_and_anchors_within_the_repository_resolve():
    assert [f"{page}: {link}" for page in all_pages() for link in links(page) if is_broken(page, link)] == []


def test_the_site_builds_and_common_search_terms_are_in_its_headings(tmp_path):
    result = subprocess.run([ROOT / "tools/docs", "build", "--site-dir", tmp_path], capture_output=True, text=True,
                            check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    sections = json.loads((tmp_path / "search/search_index.json").read_text())["docs"]
    for term, page in SEARCHES.items():
        assert any(term in section["title"].lower() for section in sections if section["location"].startswith(page)), term


def test_the_hosted_ci_workflow_passes_actionlint():
    actionlint = ROOT / "build/actionlint/bin/actionlint"
    if not actionlint.exists():
        skips.missing_from_conda("actionlint")
    result = subprocess.run([actionlint, *(ROOT / ".github/workflows").glob("*.yml")], capture_output=True, text=True,
                            check=False)
    assert result.returncode == 0, result.stdout + result.stderr
