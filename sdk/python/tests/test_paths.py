"""Generated directories arrive unchanged, and damaged archives are rejected."""

import os
import pathlib
import random
import zipfile

import pytest

from tutti._runtime.leftovers import Leftovers
from tutti._values.paths import read_path, write_path
from tutti._values.store import BlobStore
from tutti.errors import EncodingError

NAMES = [
    "a",
    "A",
    "b.txt",
    ".hidden",
    "two words",
    "größe",
    "数据",
    "c:d",
    "back\\slash",
    "..dots",
    "end.",
    "line\nbreak",
    "link:",
]


def generate(root, rng):
    root.mkdir()
    directories, entries = [root], [root]
    for _ in range(rng.randrange(12)):
        path, kind = rng.choice(directories) / rng.choice(NAMES), rng.randrange(4)
        if os.path.lexists(path):
            continue
        if kind == 0:
            path.mkdir()
            directories.append(path)
        elif kind == 1:
            path.symlink_to(os.path.relpath(rng.choice(entries), path.parent))
        else:
            path.write_bytes(rng.randbytes(rng.choice([0, 1, 300])))
            path.chmod(rng.choice([0o644, 0o755]))
        entries.append(path)
    return root


def describe(path):
    if path.is_symlink():
        return os.readlink(path)
    return (
        {entry.name: describe(entry) for entry in path.iterdir()}
        if path.is_dir()
        else (path.read_bytes(), os.access(path, os.X_OK))
    )


def test_generated_directories_arrive_unchanged(tmp_path):
    store = BlobStore(str(tmp_path))
    for seed in range(150):
        source = generate(tmp_path / str(seed), random.Random(seed))
        assert describe(
            pathlib.Path(read_path(write_path(str(source), store, pytest.fail), store))
        ) == describe(source), seed


def test_a_damaged_archive_is_rejected_with_its_name(tmp_path):
    store, messages = BlobStore(str(tmp_path)), []
    for seed in range(150):
        rng = random.Random(seed)
        ref = write_path(str(generate(tmp_path / str(seed), rng)), store, pytest.fail)
        data = bytearray(pathlib.Path(ref["path"]).read_bytes())
        data[rng.randrange(len(data))] ^= 1 << rng.randrange(8)
        pathlib.Path(ref["path"]).write_bytes(data[: rng.choice([None, None, len(data) // 2])])
        try:
            read_path(ref, store)
        except EncodingError as error:
            messages.append(str(error))
    assert sum(message.startswith("cannot unpack the directory") for message in messages) > 50


def test_an_untrusted_archive_cannot_expand_without_limit(tmp_path, monkeypatch):
    monkeypatch.setattr("tutti._values.paths._UNPACKED_BYTES_MAX", 1000)
    store, zeros = BlobStore(str(tmp_path)), bytes(1 << 20)
    (tmp_path / "out").mkdir()
    (tmp_path / "out/zeros").write_bytes(zeros)
    ref = write_path(str(tmp_path / "out"), store, pytest.fail)
    assert pathlib.Path(read_path(ref, store), "zeros").read_bytes() == zeros
    with zipfile.ZipFile(ref["path"], "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("zeros", zeros)
    with pytest.raises(EncodingError, match="would unpack to more than"):
        read_path(ref, store)


def test_a_change_of_a_received_copy_warns_unless_it_is_returned(tmp_path, monkeypatch):
    monkeypatch.setenv("TUTTI_WORK_DIR", str(tmp_path))
    monkeypatch.setattr(
        "tutti._runtime.leftovers.warn", lambda _, message: warnings.append(message)
    )
    store, warnings = BlobStore(str(tmp_path)), []
    (tmp_path / "out").mkdir()
    (tmp_path / "out/old.csv").write_text("1")
    copy = read_path(write_path(str(tmp_path / "out"), store, pytest.fail), store)
    (leftovers := Leftovers()).report(store, [], [])
    pathlib.Path(copy, "new.csv").write_text("2")
    leftovers.report(store, [copy], [])
    assert not warnings
    leftovers.report(store, [], [])
    assert "leaves out/new.csv in" in warnings[0]


def test_copies_sort_by_their_names_and_then_by_their_arrival(tmp_path):
    store, names, copies = (
        BlobStore(),
        ["part-2.csv", "part-10.csv", "a=1", "part-1.csv", *["same"] * 12],
        [],
    )
    for name in names:
        (tmp_path / name).touch()
        copies.append(
            pathlib.Path(read_path(write_path(str(tmp_path / name), store, pytest.fail), store))
        )
    assert sorted(copies) == sorted(copies, key=str) == sorted(copies, key=lambda copy: copy.name)
    store.clear()
