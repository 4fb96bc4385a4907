"""Writes a project, and imports its workflow file."""

import importlib
import re
import sys

import pytest

BOTH_MODES = pytest.mark.parametrize("dynamic", [False, True], ids=["traced", "dynamic"])


@pytest.fixture(name="project")
def project_fixture(tmp_path, monkeypatch):
    """`main` in the source becomes the workflow. OUT is a directory outside the project."""
    root, name = tmp_path / "project", re.sub(r"\W", "_", tmp_path.name)
    (tmp_path / "out").mkdir()
    root.mkdir()
    monkeypatch.chdir(root)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)

    def project(source, files=(), **options):
        head = (
            f"import os, tutti\nfrom pathlib import Path\nOUT = Path({str(tmp_path / 'out')!r})\n"
        )
        source = re.sub(
            r"(?m)^(?=(async )?def main)", f"@tutti.workflow(id={name!r}, **{options!r})\n", source
        )
        texts = {f"{name}.py": head + source, **dict(files)}
        for file, text in texts.items():
            (root / file).parent.mkdir(parents=True, exist_ok=True)
            (root / file).write_text(text)
        monkeypatch.syspath_prepend(root)
        sys.modules.pop(name, None)
        return importlib.import_module(name).main

    yield project
    for key, module in list(sys.modules.items()):
        if str(getattr(module, "__dict__", {}).get("__file__")).startswith(str(tmp_path)):
            del sys.modules[key]
