"""Runs the worked cases of the reference, and compares their output with the page."""

import pathlib
import sys

import pytest
import walkthrough
from harness import ROOT, Node
from login_harness import LoginNode


def start_server(page: str, directory: pathlib.Path) -> Node:
    if page == "docs/operate/roles.md":
        return LoginNode(directory, "--shards", 1, "--restricted-step-types", "payroll, hr-*")
    if page.startswith("docs/reference/copy"):  # Otherwise the node would download the drivers.
        return Node(directory, "--shards", 1, "--python", sys.executable)
    return Node(directory, "--shards", 1)


@pytest.mark.parametrize("page", walkthrough.WORKED_CASES)
def test_the_commands_of_a_page_print_what_it_shows(
    page: str, tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("VIRTUAL_ENV", sys.prefix)
    monkeypatch.setenv("PATH", f"{sys.prefix}/bin:/usr/bin:/bin")
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "sdk/python/src"))
    node = start_server(page, tmp_path)
    # A push of a Python file packs its directory, which must not have the server's data.
    node.folder = tmp_path / "reader"
    node.folder.mkdir()
    try:
        if isinstance(node, LoginNode):
            monkeypatch.setenv("TUTTI_TOKEN", node.admin_token)
        walkthrough.follow(page, node)
    finally:
        node.stop()
