"""The YAML blocks of the manual, their Python forms, and the workflow around a block that shows only a part of one."""

import collections
import dataclasses
import textwrap

import yaml
from harness import ROOT
from markdown_pages import all_pages, code_blocks, comment_before
from walkthrough import WORKED_CASES, file_name_of

MARKER = "not run: "
SAME_IN_YAML = "The same in YAML:"
# The root key that identifies each kind of document.
DOCUMENT_KINDS = {
    "by_type": "default_params",
    "template": "template",
    "connection": "connection",
    "source": "source",
    "sink": "sink",
    "signal": "signal",
    "workflow": "workflow",
    "project": "project",
}
# Prometheus, Kubernetes and the Helm chart.
FOREIGN_KEYS = {"scrape_configs", "rules", "spec", "bootstrap", "executors"}
PROGRAM = "/opt/example/work"


@dataclasses.dataclass(frozen=True)
class Block:
    key: str  # such as guide/loops:forecast
    place: str
    text: str
    reason_not_to_run: str
    python: str  # the same workflow in Python, if the page shows it

    @property
    def kind(self):
        value = yaml.safe_load(self.text)
        if isinstance(value, list):
            return "workflow"
        return (
            "foreign"
            if FOREIGN_KEYS & value.keys()
            else next((DOCUMENT_KINDS[key] for key in DOCUMENT_KINDS if key in value), "workflow")
        )


def name_of(value):
    """The ID of the workflow or of the first job, the name of another document, or else the first key."""
    if isinstance(value, list):
        return next(iter(value[0].values()))["id"]
    for key, field in (
        ("workflow", "id"),
        ("connection", "name"),
        ("source", "signal"),
        ("sink", "name"),
        ("signal", "name"),
        ("template", "id"),
    ):
        if field in value.get(key, ()):
            return value[key][field]
    return next(iter(value))


def python_form(page, line):
    if (ROOT / page).read_text().splitlines()[line - 3] != SAME_IN_YAML:
        return ""
    _, language, text = max(block for block in code_blocks(page) if block[0] < line)
    assert language == "python", f"{page}:{line}"
    return text


def all_blocks():
    """Blocks of one page with the same name get the suffixes #2, #3 and so on.

    The files of worked cases are left out, because test_worked_cases.py runs them."""
    blocks = []
    counts = collections.Counter()
    for page in all_pages():
        for line, language, text in code_blocks(page):
            if page in WORKED_CASES and file_name_of(text) and not comment_before(page, line):
                continue
            if language in ("yaml", "yml") and (value := yaml.safe_load(text)) is not None:
                name = name_of(value)
                if name == "example" and isinstance(
                    value, list
                ):  # Generated, one for each step type.
                    name = list(value[0]["job"])[1]
                key = f"{page.removeprefix('docs/').removesuffix('.md')}:{name}"
                counts[key] += 1
                comment = comment_before(page, line)
                blocks.append(
                    Block(
                        key + (f"#{counts[key]}" if counts[key] > 1 else ""),
                        f"{page}:{line}",
                        text,
                        comment.removeprefix(MARKER) if comment.startswith(MARKER) else "",
                        python_form(page, line),
                    )
                )
    return blocks


def complete_workflow(text, workflow_keys, context):
    """Puts jobs, keys of a workflow or keys of a job into a workflow, whose other keys and first jobs are in `context`."""
    value = yaml.safe_load(text)
    if isinstance(value, dict) and "workflow" in value:
        return text
    keys, _, jobs = textwrap.dedent(context).lstrip("\n").partition("jobs:\n")
    jobs = textwrap.dedent(jobs)
    if isinstance(value, list):
        jobs += text
    elif value.keys() <= workflow_keys and value.keys() != {"params"}:
        keys += text
        jobs = jobs or f"- job: {{id: work, type: shell, script: {PROGRAM}}}\n"
    else:
        jobs += f"- job:\n    id: work\n    type: shell\n    script: {PROGRAM}\n" + textwrap.indent(
            text, "    "
        )
    return "tutti: 2\nworkflow:\n" + textwrap.indent(
        f"id: example\nowner: ana\n{keys}jobs:\n" + textwrap.indent(jobs, "  "), "  "
    )
