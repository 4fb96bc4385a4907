"""Bundles that are built with the path functions of Windows, on this machine's files."""

import io
import ntpath
import os
import pathlib
import types
import zipfile

import pytest

from tutti._api import location
from tutti._project import archive, bundle, layout
from tutti._project.loader import split_source
from tutti._project.workspace import Workspace
from tutti._values.codec import Codec
from tutti._values.schema import Schema


@pytest.fixture(params=["C:", r"\\host\share", r"\\?\C:"])
def windows_root(request, tmp_path, monkeypatch):
    """`tmp_path` as a Windows path."""

    def translated(function):
        return lambda *parts, **options: function(
            "/".join(parts).removeprefix(request.param).replace("\\", "/"), **options
        )

    path = types.SimpleNamespace(
        **vars(ntpath)
        | {
            name: translated(getattr(os.path, name))
            for name in ("exists", "isfile", "isdir", "getsize")
        }
    )
    system = types.SimpleNamespace(
        path=path, **{name: translated(getattr(os, name)) for name in ("listdir", "stat", "walk")}
    )
    for module in (archive, bundle, layout):
        monkeypatch.setattr(module, "os", system)
    for module in (bundle, layout):
        monkeypatch.setattr(module, "pathlib", types.SimpleNamespace(Path=translated(pathlib.Path)))
    for cached in ("package_archive", "_package_entries"):
        monkeypatch.setattr(bundle, cached, getattr(bundle, cached).__wrapped__)
    return request.param + ntpath.normpath(tmp_path)


def test_a_bundle_from_windows_has_slashes_and_no_ignored_or_private_files(tmp_path, windows_root):
    kept = {
        ".gitignore": "/data/raw/\n*.log",
        "src/.tuttiignore": "!ca.pem",
        "src/ca.pem": "",
        "src/flow.py": "",
        "src/secrets.toml": "",
    }
    private = [".env", "keys/B.PEM", "keys/a.pem", "notes.txt"]
    for name, text in (
        kept
        | dict.fromkeys([*private, "Data/raw/a.csv", "src/a.log"], "")
        | {".git/info/exclude": "# Für Notizen\nnotes.txt"}
    ).items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text, encoding="cp1252")
    built = bundle.build_bundle(windows_root, [], {}, whole_project=True)
    names = zipfile.ZipFile(io.BytesIO(built.data)).namelist()
    assert {name for name in names if not name.startswith(".tutti/")} == kept.keys()
    assert ".tutti/lib/tutti/_runtime/runner.py" in names
    assert built.left_out == private
    assert (
        Workspace(windows_root, [], []).bundled_name(windows_root + r"\lib\a.py")
        == ".tutti/workspace/lib/a.py"
    )


def test_a_backslash_is_part_of_a_name_on_linux(tmp_path):
    (tmp_path / r"a\.git").touch()
    assert (
        r"a\.git"
        in zipfile.ZipFile(
            io.BytesIO(bundle.build_bundle(str(tmp_path), [], {}, whole_project=True).data)
        ).namelist()
    )


def test_the_colon_of_a_drive_does_not_start_the_name_of_a_workflow():
    assert list(map(split_source, [r"C:\a.py", r"C:\a.py:main", r"C:\flows"])) == [
        (r"C:\a.py", ""),
        (r"C:\a.py", "main"),
        (r"C:\flows", ""),
    ]


def test_a_file_on_another_drive_has_a_location(monkeypatch):
    monkeypatch.setattr(location, "os", types.SimpleNamespace(path=ntpath))
    assert location.format_location(r"D:\flows\a.py", 3) == r"D:\flows\a.py:3"


def test_a_path_argument_reaches_the_node_with_slashes():
    assert Codec().encode(pathlib.PureWindowsPath("data/a.csv"), Schema("path")) == "data/a.csv"
