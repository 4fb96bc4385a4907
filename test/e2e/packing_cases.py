"""The cases of test/fixtures/packing.json, which the tests of every packer run."""

import dataclasses
import io
import json
import pathlib
import re
import subprocess
import zipfile
from collections.abc import Callable, Collection
from typing import Any

import pytest
from harness import ROOT, Node

Case = dict[str, Any]

_CASES = json.loads((ROOT / "test/fixtures/packing.json").read_text(encoding="utf-8"))["cases"]
each_packing_case = pytest.mark.parametrize("case", _CASES.values(), ids=_CASES)


@dataclasses.dataclass
class Packed:
    files: Collection[str]
    undecided: Collection[str]
    messages: str


def _files(case: Case, *lists: str) -> set[str]:
    return {name for kind in lists for name in case.get(kind, ())}


def check_packing(case: Case, parent: pathlib.Path, pack: Callable[[pathlib.Path], Packed]) -> None:
    """`pack` gets the directory, and may add its definition there."""
    root = parent / "code"
    files = _files(case, "packed", "ignored", "untracked", "undecided")
    root.mkdir(parents=True)
    for name, text in (dict.fromkeys(files, "") | case.get("rules", {})).items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    if "checkout" in case:
        subprocess.run(["git", "init", "-q", root / case["checkout"]], check=True)
    if "tracked" in case:
        subprocess.run(["git", "add", *case["tracked"]], cwd=root, check=True)

    packed = pack(root)

    assert files & set(packed.files) == _files(case, "packed", "undecided")
    assert set(packed.undecided) == _files(case, "undecided")
    notices = re.findall(r"Git does not track (.*), so the bundle", packed.messages)
    assert {name for one in notices for name in one.split(", ")} == _files(case, "untracked")


def stored_names(node: Node, workflow_id: str) -> set[str]:
    """The files in the bundle of the latest version."""
    stored = json.dumps(node.get(f"/workflows/{workflow_id}/versions/latest"))
    digest = re.findall(r"blob:sha256:(\w+)", stored)[0]
    archive = node.call("GET", f"/workflows/{workflow_id}/blobs/{digest}").body
    return set(zipfile.ZipFile(io.BytesIO(archive)).namelist())


def rejected_names(done: subprocess.CompletedProcess[str]) -> list[str]:
    """The files because of which a push to a shared server has stopped."""
    found = re.search(r"which Git does not track: (.*)\. Run `git add`", done.stderr)
    assert bool(found) == (done.returncode != 0), done.stdout + done.stderr
    return found[1].split(", ") if found else []


def start_shared_node(directory: pathlib.Path) -> Node:
    """A node that is set up for a reverse proxy. Unlike other shared ones, it needs no token."""
    return Node(directory, "--shards", 1, "--public-url", "https://tutti.example.com")
