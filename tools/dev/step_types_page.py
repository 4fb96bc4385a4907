#!/usr/bin/env python3
"""Updates the generated tables of docs/reference/step-types.md from the step type descriptors.

Usage: step_types_page.py PATH_OF_TUTTI [--print]
"""

import json
import pathlib
import re
import subprocess
import sys
from typing import Any

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/reference/step-types.md"
BLOCK = re.compile(r"(<!-- generated: (\w+) -->\n).*?(<!-- end -->)", re.DOTALL)
TYPE_NAMES = {
    "STRING": "string",
    "LONG": "integer",
    "DOUBLE": "number",
    "BOOLEAN": "boolean",
    "MAP": "map",
    "STRING_MAP": "map of strings",
    "STRING_ARRAY": "list of strings",
}
POD_KINDS = {
    "none": "No",
    "plain": "Plain pod",
    "executor": "Executor pod",
    "optional_executor": "Plain or executor pod",
}

Spec = dict[str, Any]


def row(name: str, spec: Spec) -> str:
    meaning: str = ("Required. " if spec["required"] else "") + spec["help"]
    if spec["choices"]:
        meaning += ". One of " + ", ".join(f"`{choice}`" for choice in spec["choices"])
    if "default" in spec:
        default = spec["default"]
        meaning += f". Default: `{default if isinstance(default, str) else json.dumps(default)}`"
    kind: str = TYPE_NAMES.get(spec["type"], "list") if "type" in spec else "several"
    return f"| `{name}` | {kind} | " + meaning.replace("|", "\\|") + " |\n"


def entry_rows(path: str, spec: Spec) -> str:
    entries = {f"{path}.{entry['name']}": entry for entry in spec.get("entries") or []}
    return "".join(row(name, entry) + entry_rows(name, entry) for name, entry in entries.items())


def table(specs: list[Spec], settings_map: str = "") -> str:
    text = "| Setting | Type | Meaning |\n| --- | --- | --- |\n"
    for spec in specs:
        if spec["name"] == settings_map:
            text += entry_rows(settings_map, spec)
        else:
            text += row(spec["name"], spec)
    return text


def index(types: list[Spec], page: str) -> str:
    text = "| Type | Purpose | [In a pod](../integrations/kubernetes.md) |\n| --- | --- | --- |\n"
    for step_type in types:
        name = step_type["name"]
        has_section = f"\n## {name.lower()}\n" in page.lower()
        label = f"[`{name}`](#{name.lower()})" if has_section else f"`{name}`"
        text += f"| {label} | {step_type['summary']} | {POD_KINDS[step_type['pod']]} |\n"
    return text


def section(step_type: Spec) -> str:
    example = "".join(f"    {line}\n" for line in step_type["example"].splitlines())
    head = f"```yaml\n- job:\n    id: example\n{example}```\n\n" if example else ""
    return head + table(step_type["params"], step_type["map"])


def updated_page(tutti: str) -> str:
    schema = json.loads(
        subprocess.run([tutti, "workflow", "schema"], capture_output=True, check=True).stdout
    )
    catalog = schema["definitions"]["stepTypes"]["const"]
    page = PAGE.read_text()
    blocks = {step_type["name"]: section(step_type) for step_type in catalog["types"]}
    blocks |= {
        "types": index(catalog["types"], page),
        "process_params": table(catalog["process_params"]),
    }
    for step_type in catalog["types"]:
        if step_type["map"] and f"<!-- generated: {step_type['name']} -->" not in page:
            page += f"\n## {step_type['name']}\n\n{step_type['summary']}.\n\n<!-- generated: {step_type['name']} -->\n<!-- end -->\n"
            blocks["types"] = index(catalog["types"], page)
    return BLOCK.sub(lambda match: f"{match[1]}\n{blocks[match[2]]}\n{match[3]}", page)


if __name__ == "__main__":
    if sys.argv[2:] == ["--print"]:
        print(updated_page(sys.argv[1]), end="")
    else:
        PAGE.write_text(updated_page(sys.argv[1]))
