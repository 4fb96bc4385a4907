#!/usr/bin/env python3
"""Updates the generated parts of docs/reference/python.md from the package's signatures and docstrings.

A part starts with `<!-- generated: NAMES -->` and ends with `<!-- end -->`. The names are relative to
the package, as in `step`, `Step.named` or `testing.Node`. The name `errors` lists all exceptions.

Usage: python_page.py [--print]
"""

import dataclasses
import inspect
import pathlib
import pkgutil
import re
import sys
import textwrap
import typing
from collections.abc import Callable

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = ROOT / "docs/reference/python.md"
PART = re.compile(r"(<!-- generated: ([^>]+) -->)\n.*?(<!-- end -->)", re.DOTALL)
# A title such as "Args:", and the indented lines below it.
SECTION = re.compile(r"([A-Z][\w ]+):\n((?: {4}.*\n?)+)")
COLUMNS = {
    "Args": ("Argument", "Meaning"),
    "Attributes": ("Attribute", "Meaning"),
    "Raises": ("Raises", "If"),
}
# Users create these classes themselves. All others come from a decorator or a function.
CONSTRUCTED = {"AsyncClient", "Client", "Node", "Reschedule", "Skip", "Stored"}
# Their methods repeat those of `Client` and `Run`.
WITHOUT_METHODS = {"AsyncClient", "AsyncRun"}
CODE_WIDTH = 100


def markdown(text: str) -> str:
    """Joins the lines, and formats quoted strings as code, because Markdown could interpret them."""
    return re.sub(
        r'`[^`]*`|("[^"`]*")',
        lambda found: f"`{found[1]}`" if found[1] else found[0],
        " ".join(text.split()),
    )


def table(columns: tuple[str, ...], rows: list[tuple[str, ...]]) -> str:
    return "\n".join(
        "| " + " | ".join(cell.replace("|", r"\|") for cell in row) + " |"
        for row in (columns, ("---",) * len(columns), *rows)
    )


def section_table(title: str, body: str) -> str:
    """An entry is `name, name: description`, and continues on lines that are indented further."""
    rows: list[tuple[str, ...]] = []
    for entry in re.split(r"\n(?=\S)", textwrap.dedent(body)):
        names, description = entry.split(": ", 1)
        rows.append((", ".join(f"`{name}`" for name in names.split(", ")), markdown(description)))
    return table(COLUMNS.get(title, (title, "Meaning")), rows)


def docstring_blocks(target: object) -> list[str]:
    return [
        section_table(*section.groups())
        if (section := SECTION.fullmatch(paragraph))
        else markdown(paragraph)
        for paragraph in inspect.cleandoc(target.__doc__ or "").split("\n\n")
    ]


class SourceText(str):
    """Appears in a signature without quotes."""

    def __repr__(self) -> str:
        return str(self)


def signature_block(name: str, function: Callable[..., object]) -> str:
    signature = inspect.signature(function)
    parameters = [
        parameter.replace(
            annotation=SourceText(parameter.annotation),
            default=SourceText(parameter.default.__name__)
            if inspect.isclass(parameter.default) and parameter.default is not parameter.empty
            else parameter.default,
        )
        for parameter in signature.parameters.values()
        if parameter.name != "self"
    ]
    arguments = str(inspect.Signature(parameters))
    # Overloads give the real type of `Any`, and the docstring describes it.
    returned = signature.return_annotation
    result = "" if returned in ("Any", "None") else f" -> {returned}"
    if len(name + arguments + result) > CODE_WIDTH:
        # Breaks at the commas before a parameter, `*` or `/`.
        lines = re.split(r", (?=\w+: |[*/])", arguments[1:-1])
        arguments = "(\n" + "".join(f"    {line},\n" for line in lines) + ")"
    return f"```python\n{name}{arguments}{result}\n```"


def class_blocks(name: str, cls: type) -> list[str]:
    blocks = []
    if cls.__name__ in CONSTRUCTED:
        blocks.append(signature_block(name, vars(cls)["__init__"]))
    elif dataclasses.is_dataclass(cls):
        fields = "".join(f"\n    {field.name}: {field.type}" for field in dataclasses.fields(cls))
        blocks.append(f"```python\nclass {cls.__name__}:{fields}\n```")
    blocks += docstring_blocks(cls)
    if cls.__name__ not in WITHOUT_METHODS:
        for member, value in vars(cls).items():
            is_public = not member.startswith("_")
            if is_public and (inspect.isfunction(value) or isinstance(value, property)):
                blocks += entry_blocks(f"{cls.__name__}.{member}", value, "####")
    return blocks


def entry_blocks(name: str, target: object, level: str) -> list[str]:
    heading = f"{level} `{name}`"
    if typing.get_origin(target) is typing.Literal:
        values = ", ".join(f"`{value}`" for value in typing.get_args(target))
        return [heading, f"One of the strings {values}."]
    if inspect.isclass(target):
        return [heading, *class_blocks(name, target)]
    if inspect.isfunction(target):
        return [heading, signature_block(name, target), *docstring_blocks(target)]
    return [heading, *docstring_blocks(target)]


def exceptions_table(module: object) -> str:
    rows: list[tuple[str, ...]] = []
    for name, cls in vars(module).items():
        if inspect.isclass(cls) and issubclass(cls, Exception):
            bases = ", ".join(f"`{base.__name__}`" for base in cls.__bases__)
            rows.append((f"`{name}`", bases, markdown(cls.__doc__ or "")))
    return table(("Class", "Base", "Meaning"), rows)


def generated_part(names: list[str]) -> str:
    blocks = []
    for name in names:
        target = pkgutil.resolve_name(f"tutti.{name}")
        if name == "errors":
            blocks.append(exceptions_table(target))
        elif name[0].isupper() and "." in name:
            blocks += entry_blocks(name, target, "####")
        else:
            blocks += entry_blocks(f"tutti.{name}", target, "###")
    return "\n\n".join(blocks)


def main() -> None:
    if sys.argv[1:] not in ([], ["--print"]):
        sys.exit(__doc__)
    sys.path.insert(0, str(ROOT / "sdk/python/src"))
    page = PART.sub(
        lambda part: f"{part[1]}\n\n{generated_part(part[2].split())}\n\n{part[3]}",
        PAGE.read_text(),
    )
    if sys.argv[1:]:
        print(page, end="")
    else:
        PAGE.write_text(page)


if __name__ == "__main__":
    main()
