"""The files of a version, and the diff between two. The reference is Git, on the pushed directories."""

import contextlib
import hashlib
import http.client
import io
import json
import os
import pathlib
import random
import shutil
import subprocess
import sys
import zipfile
from collections.abc import Mapping
from typing import Any
from urllib.parse import urlencode

import pytest
from dev_server import run_on_terminal
from harness import BIN, ROOT, Node

Tree = dict[str, bytes]

FLOW = """import tutti
from helpers import RATE

@tutti.step
def rate() -> int:
    return RATE

@tutti.workflow(id="NAME")
def flow() -> int:
    return rate()
"""
GIT = ["git", "-c", "core.quotePath=false", "-c", "core.autocrlf=false"]


@pytest.fixture(autouse=True)
def python_with_sdk(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TUTTI_PYTHON", sys.executable)
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "sdk/python/src"))


def yaml_file(name: str, *jobs: str, head: str = "bundle: ., ") -> bytes:
    listed = ", ".join(f"job: {{type: shell, {job}}}" for job in jobs or ["id: a, script: ls"])
    return f"tutti: 2\nworkflow: {{id: {name}, owner: ana, {head}jobs: [{listed}]}}\n".encode()


def write(directory: pathlib.Path, tree: Mapping[str, bytes]) -> pathlib.Path:
    for path, content in tree.items():
        (directory / path).parent.mkdir(parents=True, exist_ok=True)
        (directory / path).write_bytes(content)
    return directory


def read(node: Node, name: str, route: str, version: int | str = "latest", **query: Any) -> Any:
    return node.get(f"/workflows/{name}/versions/{version}/{route}?{urlencode(query)}")


def paths(listing: Any) -> list[str]:
    return [file["path"] for file in listing["files"]]


def changed_lines(file: Any) -> list[str]:
    return [line for hunk in file["hunks"] for line in hunk["lines"] if line[0] in "+-"]


def push_archive(node: Node, name: str, content: Mapping[str, bytes] | bytes) -> None:
    """Pushes JSON with a bundle that no packer has filtered."""
    if not isinstance(content, bytes):
        with zipfile.ZipFile(buffer := io.BytesIO(), "w", zipfile.ZIP_DEFLATED) as archive:
            for path, data in content.items():
                archive.writestr(path, data)
        content = buffer.getvalue()
    digest = hashlib.sha256(content).hexdigest()
    with contextlib.closing(http.client.HTTPConnection(node.address)) as connection:
        connection.request("PUT", f"/api/v3/workflows/{name}/blobs/{digest}", content)
        assert connection.getresponse().status == 200
    values = {"command": "ls", "bundle": f"blob:sha256:{digest}"}
    params = {key: {"type": "STRING", "value": value} for key, value in values.items()}
    workflow = {"id": name, "steps": [{"step": {"id": "a", "type": "Shell", "params": params}}]}
    node.ok("POST", "/workflows", {"properties": {"owner": "ana"}, "workflow": workflow})


def random_trees(seed: int) -> tuple[Tree, Tree]:
    """Few different lines make many diffs possible, of which only the shortest are right."""
    chance = random.Random(seed)
    words = [b"", b"a", b"b", b"\tc", "ü<b>".encode(), b"-- d", b"++ e", b"\\ f", b"@@"]
    before: Tree = {}
    after: Tree = {}
    for number in range(80):
        stem = chance.choice(["a", "März", "with space", "日本", "deep/er/b", "50%&+"])
        path, end = f"{stem}{number}.txt", chance.choice([b"\n", b"\n", b"\r\n"])
        lines = [chance.choice(words) + end for _ in range(chance.choice([0, 2, 10, 60]))]
        lines.insert(chance.randint(0, len(lines)), b"file %d%s" % (number, end))
        old = b"".join(lines)
        for _ in range(chance.choice([1, 3, 12])):
            at = chance.randint(0, len(lines))
            lines[at : at + chance.randint(0, 2)] = [
                chance.choice(words) + end for _ in range(chance.randint(0, 2))
            ]
        new = b"".join(lines)
        old_files, new_files = chance.choice(
            [
                *[({path: old}, {path: new})] * 6,
                ({path: old}, {path: old}),
                ({}, {path: old}),
                ({path: old}, {}),
                ({path: old}, {f"moved/{path}": old}),
                ({path: old}, {path: b""}),
                ({path: old}, {path: new.removesuffix(end)}),
                ({path: old.removesuffix(end)}, {path: old}),
                ({path: old}, {path: old.replace(b"\n", b"\r\n")}),
                ({f"{path}.latin": old + b"caf\xe9\n"}, {f"{path}.latin": new + b"caf\xe8\n"}),
                ({f"{path}.bin": b"\0" + old}, {f"{path}.bin": b"\0\1" + old}),
            ]
        )
        before |= old_files
        after |= new_files
    return before, after


def changes_by_git(directory: pathlib.Path) -> set[tuple[str | None, str | None, int, int]]:
    """The old path, the new path, and the numbers of added and removed lines."""
    options = ["--no-index", "--numstat", "-z", "--minimal", "-M100%"]
    output = subprocess.run(
        [*GIT, "diff", *options, "old", "new"], cwd=directory, capture_output=True, check=False
    ).stdout.decode()
    fields = output.split("\0")[:-1]
    changes = set()
    for counts, *names in zip(fields[::3], fields[1::3], fields[2::3], strict=True):
        old, new = (None if name == "/dev/null" else name.partition("/")[2] for name in names)
        added, removed = (int(count.replace("-", "0")) for count in counts.split())
        changes.add((old, new, added, removed))
    return changes


@pytest.mark.parametrize("seed", range(4))
def test_a_diff_has_the_changes_that_git_finds(node: Node, tmp_path: pathlib.Path, seed: int):
    name = f"seeded-{seed}"
    before, after = (tree | {"flow.yaml": yaml_file(name)} for tree in random_trees(seed))
    for directory, tree in (("old", before), ("new", after)):
        node.tutti("push", write(tmp_path / directory, tree) / "flow.yaml")
    assert paths(read(node, name, "files")) == sorted(after)

    changes = set()
    for file in read(node, name, "diff")["files"]:
        signs = [line[0] for line in changed_lines(file)]
        new_path = None if file["change"] == "deleted" else file["path"]
        changes.add((file.get("old_path"), new_path, signs.count("+"), signs.count("-")))
    assert changes == changes_by_git(tmp_path)
    assert len(changes) > 50

    # A patch has no renames or binary files, and other encodings are escaped.
    patch = subprocess.check_output([BIN / "tutti", "workflow", "diff", name, "--server", node.url])
    assert b"-caf\\xE9\n" in patch
    patched = shutil.copytree(tmp_path / "old", tmp_path / "patched")
    subprocess.run([*GIT, "apply", "--exclude=*.latin"], input=patch, cwd=patched, check=True)
    for path, content in after.items():
        if path.endswith(".txt") and not path.startswith("moved/"):
            assert (patched / path).read_bytes() == content, path
            assert read(node, name, "file", path=path)["text"].encode() == content


@pytest.mark.parametrize("is_project", [False, True])
def test_a_changed_constant_in_a_helper_is_the_whole_diff(
    node: Node, tmp_path: pathlib.Path, is_project: bool
):
    name = "rates.daily" if is_project else "rates"
    tree = {"flows/flow.py": FLOW.replace("NAME", name).encode(), ".env": b"KEY=hunter2\n"}
    tree["pyproject.toml"] = b"[project]\nname = 'rates'\nversion = '1'\n"
    if is_project:
        node.tutti("project", "create", "rates")
        tree["tutti.yaml"] = b"project: {name: rates}\n"
    for rate in (b"RATE = 1\n", b"RATE = 2\n"):
        write(tmp_path, tree | {"flows/helpers.py": rate})
        node.tutti("push", tmp_path if is_project else tmp_path / "flows/flow.py")
    listing = read(node, name, "files")
    assert listing["main_path"] == "flows/flow.py"
    assert paths(listing) == ["flows/flow.py", "flows/helpers.py", "pyproject.toml"]
    assert node.tutti("workflow", "diff", name).stdout == (
        "modified: flows/helpers.py\n--- a/flows/helpers.py\t\n+++ b/flows/helpers.py\t\n"
        "@@ -1,1 +1,1 @@\n-RATE = 1\n+RATE = 2\n"
    )
    old_helper = node.tutti("workflow", "files", name, "flows/helpers.py", "--version", 1)
    assert old_helper.stdout == "RATE = 1\n"
    assert "blob:sha256:" in node.tutti("workflow", "diff", name, 1, 2, "--definitions").stdout


def test_each_of_several_bundles_is_named_after_its_step(node: Node, tmp_path: pathlib.Path):
    jobs = [f"id: {step}, script: ls, bundle: ./{step}_code" for step in ("load", "train")]
    tree = {"flow.yaml": yaml_file("several", *jobs, head=""), "load_code/run.sh": b"load\n"}
    for text in (b"one\n", b"two\n"):
        node.tutti("push", write(tmp_path, tree | {"train_code/run.sh": text}) / "flow.yaml")
    assert paths(read(node, "several", "files")) == ["flow.yaml", "load/run.sh", "train/run.sh"]
    assert paths(read(node, "several", "diff")) == ["train/run.sh"]


def test_a_script_file_outside_any_bundle_is_seen_in_the_definition(
    node: Node, tmp_path: pathlib.Path
):
    flow = yaml_file("scripted", "id: a, script: {file: load.sh}", head="bundle: ./code, ")
    for word in (b"one", b"two"):
        tree = {"flow.yaml": flow, "load.sh": b"echo " + word, "code/flow.yaml": word}
        node.tutti("push", write(tmp_path, tree) / "flow.yaml")
    assert read(node, "scripted", "file", path="./flow.yaml")["text"] == flow.decode()
    bundled, definition = read(node, "scripted", "diff")["files"]
    assert changed_lines(bundled) == ["-one", "+two"]
    assert [line.rpartition("echo ")[2][:3] for line in changed_lines(definition)] == ["one", "two"]


def test_the_main_file_is_compared_even_if_its_name_changes(node: Node, tmp_path: pathlib.Path):
    for head in ("", "bundle: ., "):
        node.tutti(
            "push", write(tmp_path, {"flow.yaml": yaml_file("grown", head=head)}) / "flow.yaml"
        )
    assert "has no bundle" in read(node, "grown", "files", 1)["notes"][0]
    (file,) = read(node, "grown", "diff")["files"]
    assert (file["old_path"], file["path"]) == ("workflow.yaml", "flow.yaml")
    assert len(changed_lines(file)) == 2


def test_likely_credentials_are_named_but_never_shown(node: Node):
    names = [".env", "conf/Secrets.toml", "home/.aws/config", "tls/server.key"]
    push_archive(node, "leaky", dict.fromkeys(names, b"hunter1\n"))
    push_archive(node, "leaky", dict.fromkeys([*names[1:], "prod.env"], b"hunter2\n"))
    diff = read(node, "leaky", "diff")
    assert paths(diff) == sorted([*names, "prod.env"])
    shown = [diff, *(read(node, "leaky", "file", 1, path=name) for name in names)]
    assert "hunter" not in json.dumps(shown)
    assert "credentials" in node.tutti("workflow", "files", "leaky", "prod.env", code=4).stderr


def test_large_and_many_files_are_bounded(node: Node):
    def numbered(count: int, word: str) -> bytes:
        return "".join(f"{word} {number}\n" for number in range(count)).encode()

    for word in ("old", "new"):
        tree = {f"many/{number:04}": numbered(10, word) for number in range(1100)}
        tree |= {"a_large": word.encode() * 400_000, "a_long": numbered(6000, word)}
        push_archive(node, "huge", tree | {"a_rewritten": numbered(3000, word)})
    listing = read(node, "huge", "files")
    assert (len(listing["files"]), listing["total"]) == (1000, 1104)
    assert paths(read(node, "huge", "files", q="/1099")) == ["many/1099"]
    assert "text" not in read(node, "huge", "file", path="a_large")
    diff = read(node, "huge", "diff")
    assert (len(diff["files"]), diff["total"]) == (1000, 1103)
    large, long, rewritten, *_, last = diff["files"]
    assert "1 MiB" in large["notes"][0]
    assert "10,000 lines" in long["notes"][0]
    assert len(changed_lines(rewritten)) == 6000
    assert (last["deferred"], last["hunks"]) == (True, [])
    assert len(changed_lines(read(node, "huge", "diff", path=last["path"])["files"][0])) == 20


def test_the_files_of_an_unreadable_bundle_do_not_count_as_deleted(node: Node):
    for content in ({"run.sh": b"ls\n"}, b"not a zip archive", {"../run.sh": b"ls\n"}):
        push_archive(node, "damaged", content)
    for version, cause in ((2, "not a valid zip archive"), (3, "leads outside")):
        diff = read(node, "damaged", "diff", version, **{"from": 1})
        assert diff["files"] == []
        assert cause in diff["notes"][1]


def test_a_trial_says_that_it_lacks_the_bundle(node: Node, tmp_path: pathlib.Path):
    node.tutti("push", write(tmp_path, {"flow.yaml": yaml_file("copied")}) / "flow.yaml")
    start = "/workflows/copied/versions/latest/actions/start"
    body = {"initiator": {"type": "MANUAL"}}
    node.call("POST", start, body, {"Tutti-Trial": "ana"}).require_success()
    listing = read(node, "copied.trial-ana", "files")
    assert paths(listing) == ["stored-definition.yaml"]
    assert "not stored with this trial" in listing["notes"][0]


def test_a_changed_definition_is_reported_if_no_file_shows_it(node: Node):
    for generated in (b"1", b"2"):
        push_archive(
            node, "compiled", {"dag.py": b"pass\n", ".tutti/lib/tutti_pickled.pickle": generated}
        )
    assert paths(read(node, "compiled", "files")) == ["dag.py"]
    diff = read(node, "compiled", "diff")
    assert diff["files"] == []
    assert "stored definitions differ" in diff["notes"][0]
    assert "notebook" in diff["notes"][1]


def test_a_file_cannot_steer_the_terminal(node: Node, tmp_path: pathlib.Path):
    for end in (b"\n", b"\r\n"):
        push_archive(node, "steering", {"a.txt": b"\x1b]0;title\x07\xc2\x9b\tb" + end})
    variables = os.environ | {"TUTTI_SERVER": node.url}
    for words in (["files", "steering", "a.txt"], ["diff", "steering"]):
        shown = run_on_terminal(["workflow", *words], tmp_path, variables)
        assert "\\x1B]0;title\\x07\\xC2\\x9B\tb\\x0D\n" in shown


def test_wrong_requests_name_their_cause(node: Node):
    push_archive(node, "single", {"run.sh": b"ls\n"})
    for route, status, cause in (
        ("1/diff", 400, "no earlier version"),
        ("1/diff?from=7", 404, "7"),
        ("1/diff?from=1&path=gone", 404, "gone"),
        ("1/file", 400, "path"),
        ("1/file?path=../run.sh", 404, "has no file"),
    ):
        response = node.call("GET", f"/workflows/single/versions/{route}")
        assert (response.status, cause in json.dumps(response.json)) == (status, True), route
