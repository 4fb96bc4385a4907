"""A push uploads only what the user has tracked, imported or named. The reference is `git ls-files`."""

import json
import os
import pathlib
import random
import subprocess
import sys
import zipfile
from collections.abc import Callable, Iterator
from typing import Any

import harness
import pytest
from harness import PATIENCE
from packing_cases import (
    Case,
    Packed,
    check_packing,
    each_packing_case,
    rejected_names,
    start_shared_node,
)
from test_project import write
from test_project_directory import flow

import tutti
from tutti._project import git_index
from tutti.errors import RunFailed, TuttiError
from tutti.testing import Node

UNTRACKED = [
    "credentials.json",
    "data/customers.csv",
    "dbt/profiles.yml",
    "gha-creds-0a1b.json",
    "keys/shop-4f2a.json",
    "kubeconfig",
    "local_settings.py",
    "prod.tfstate",
    "secrets/db_pw",
    "terraform.tfvars",
]
TRACKED = {"flow.py": flow("a"), "dbt/a.sql": "", "größe.csv": ""}


def git(directory: pathlib.Path, *arguments: object) -> str:
    options = ["user.name=a", "user.email=a@example.com", "core.quotePath=false"]
    return subprocess.check_output(
        ["git", *(word for option in options for word in ("-c", option)), *map(str, arguments)],
        cwd=directory,
        text=True,
    )


def checkout(root: pathlib.Path, files: dict[str, str]) -> pathlib.Path:
    """The files are staged, but not committed."""
    write(root, files)
    git(root, "init", "-q")
    git(root, "add", *files)
    return root


def export(root: pathlib.Path, *files: str, **variables: str) -> Packed:
    """The project's files in all bundles. With `files`, it exports a project."""
    (out := root.with_name(f"{root.name}-out")).mkdir(exist_ok=True)
    paths = [str(root / name) for name in files]
    (out / "request.json").write_text(json.dumps({"files": paths, "definitions": paths}))
    source = [root, "--request", out / "request.json"] if files else ["flow.py"]
    done = subprocess.run(
        [sys.executable, "-m", "tutti", "export", *source, "--out", out],
        cwd=root,
        env=os.environ | variables,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    blobs = [workflow["blobs"][0] for workflow in json.loads(done.stdout)["workflows"]]
    names = {
        name
        for blob in blobs
        for name in zipfile.ZipFile(blob["path"]).namelist()
        if not name.startswith(".tutti/") or name.startswith(".tutti/local/")
    }
    return Packed(names, {name for blob in blobs for name in blob["undecided"]}, done.stderr)


def push(root: pathlib.Path, *files: str, **variables: str) -> tuple[set[str], str]:
    """The files, all of which a shared server may get, and the messages."""
    packed = export(root, *files, **variables)
    assert not packed.undecided
    return set(packed.files), packed.messages


@pytest.fixture(scope="module")
def shared(tmp_path_factory: pytest.TempPathFactory) -> Iterator[harness.Node]:
    started = start_shared_node(tmp_path_factory.mktemp("shared"))
    yield started
    started.stop()


@pytest.fixture
def root(tmp_path: pathlib.Path) -> pathlib.Path:
    write(checkout(tmp_path / "shop", TRACKED), dict.fromkeys(UNTRACKED, ""))
    return tmp_path / "shop"


@each_packing_case
@pytest.mark.parametrize("files", [(), ("flow.py",)], ids=["file", "project"])
def test_python_follows_the_rule_of_all_packers(
    case: Case, tmp_path: pathlib.Path, files: tuple[str, ...]
) -> None:
    def pack(root: pathlib.Path) -> Packed:
        write(
            root,
            {"flow.py": flow("a", "import late", "import early"), "early.py": "", "late.py": ""},
        )
        packed = export(root, *files)
        assert {"flow.py", "early.py", "late.py"} <= set(packed.files)
        return packed

    check_packing(case, tmp_path, pack)


@pytest.mark.parametrize("files", [(), ("flow.py", "other.py")])
def test_untracked_files_are_left_out_and_named_once(
    root: pathlib.Path, files: tuple[str, ...]
) -> None:
    checkout(root, {"tutti.yaml": "project: {name: p}", "other.py": flow("b")})
    packed, messages = push(root, *files)
    assert packed == set(git(root, "ls-files").splitlines())
    assert messages.count(f"Git does not track {', '.join(UNTRACKED)}, so") == 1


@pytest.mark.parametrize("files", [(), ("flow.py",)])
def test_new_modules_and_named_files_need_not_be_tracked(
    root: pathlib.Path, files: tuple[str, ...]
) -> None:
    head = "import early, os, sys\nsys.path.append(os.path.dirname(__file__) + '/lib')"
    new = {
        "flow.py": flow("a", "import late.rates, added", head),
        "early.py": "",
        "late/__init__.py": "",
        "late/rates.py": "from . import table\nimport secrets",
        "late/table.py": "",
        "lib/added.py": "",
        "pyproject.toml": "",
        ".tuttiignore": "!*/\n!data/\n!*.tfvars",
    }
    write(root, new | {"late/secrets.py": ""})
    assert push(root, *files)[0] == {*TRACKED, *new, "data/customers.csv", "terraform.tfvars"}


def test_a_named_directory_and_a_local_package_have_only_their_tracked_files(
    root: pathlib.Path,
) -> None:
    checkout(root.with_name("libs"), {"rates/__init__.py": "", "rates/a.csv": ""})
    write(root.with_name("libs"), {"rates/key.json": ""})
    source = (
        "import rates, tutti\n@tutti.step\ndef work(): pass\n"
        "@tutti.workflow\ndef main():\n"
        "    work()\n    tutti.dbt('dbt', connection='dwh')()"
    )
    write(root, {"flow.py": source})
    path = {"PYTHONPATH": f"{os.environ['PYTHONPATH']}:{root.with_name('libs')}"}
    packed, messages = push(root, **path)
    assert packed == {*TRACKED, ".tutti/local/rates/__init__.py", ".tutti/local/rates/a.csv"}
    assert "../libs/rates/key.json" in messages


def test_links_and_submodules_lead_only_to_tracked_files(root: pathlib.Path) -> None:
    git(module := checkout(root / "module", {"a.sql": ""}), "commit", "-qm", "a")
    write(module, {"key.json": ""})
    checkout(root / "clone", {"a.sql": ""})
    write(root.parent, {"outside/key.json": ""})
    links = {
        "models": "dbt",
        "a.sql": "dbt/a.sql",
        "config": "kubeconfig",
        "shared": "../outside",
        "key.json": "../outside/key.json",
    }
    for name, target in (links | {"new.sql": "dbt/a.sql"}).items():
        (root / name).symlink_to(target)
    git(root, "add", "--no-warn-embedded-repo", "module", *links)
    assert push(root)[0] == {*TRACKED, "models/a.sql", "a.sql", "module/a.sql"}


def test_a_project_below_the_top_of_a_worktree_can_be_pushed_by_a_hook(
    tmp_path: pathlib.Path,
) -> None:
    main = checkout(tmp_path / "main", {f"shop/{name}": text for name, text in TRACKED.items()})
    git(main, "commit", "-qm", "a")
    git(main, "worktree", "add", "-q", tmp_path / "tree")
    write(root := tmp_path / "tree/shop", {"kubeconfig": ""})
    assert push(root, GIT_DIR=".git", GIT_INDEX_FILE=".git/index")[0] == set(TRACKED)


WITHOUT_GIT = {"PATH": "/nonexistent"}
OTHER_OWNER = {
    "GIT_TEST_ASSUME_DIFFERENT_OWNER": "1",
    "GIT_CONFIG_NOSYSTEM": "1",
    "HOME": "/absent",
}


@pytest.mark.parametrize("variables", [WITHOUT_GIT, OTHER_OWNER])
def test_a_ci_container_in_which_git_cannot_run_packs_the_tracked_files(
    root: pathlib.Path, variables: dict[str, str]
) -> None:
    packed, messages = push(root, "flow.py", **variables)
    assert packed == set(TRACKED)
    assert "Git does not track" in messages


def test_if_the_index_is_unreadable_no_file_counts_as_tracked(root: pathlib.Path) -> None:
    write(root, {".tuttiignore": "!*.sql"})
    git(root, "update-index", "--split-index")
    assert export(root, "flow.py", **WITHOUT_GIT).undecided == {"größe.csv", *UNTRACKED}


@pytest.mark.parametrize("seed", range(12))
def test_the_index_reader_lists_what_git_lists(tmp_path: pathlib.Path, seed: int) -> None:
    dice = random.Random(seed)
    top = tmp_path / "main"
    git(tmp_path, "init", "-q", f"--object-format={dice.choice(['sha1', 'sha256'])}", top)
    parts = ["a", "b c", "größe", "x" * 200, "dags"]
    names = [
        "/".join([*dice.choices(parts, k=dice.randrange(4)), "f" * dice.randint(1, 9)])
        for _ in range(20)
    ]
    write(top, dict.fromkeys(names, ""))
    git(top, "add", ".")
    git(top, "commit", "-qm", "a")
    if seed % 2:
        git(top, "worktree", "add", "-q", top := tmp_path / "tree")
    if seed % 4 < 2:  # Such an entry has extended flags.
        write(top, {"announced": ""})
        git(top, "add", "--intent-to-add", "announced")
    git(top, "update-index", f"--index-version={2 + seed % 3}")

    assert git_index.tracked_names(str(top)) == git(top, "ls-files", "-z").split("\0")[:-1]


def test_outside_git_the_rules_of_the_project_decide_about_a_named_directory(
    tmp_path: pathlib.Path,
) -> None:
    source = "import tutti\n@tutti.workflow\ndef main():\n    tutti.dbt('dbt', connection='dwh')()"
    write(root := tmp_path / "shop", {"flow.py": source, "dbt/a.sql": "", "dbt/profiles.yml": ""})
    assert export(root).undecided == {"dbt/a.sql", "dbt/profiles.yml"}
    write(root, {".tuttiignore": "!dbt/\nprofiles.yml"})
    assert push(root)[0] == {"flow.py", "dbt/a.sql", ".tuttiignore"}


def test_outside_git_a_subworkflow_does_not_stop_at_the_files_of_its_caller(
    tmp_path: pathlib.Path,
) -> None:
    source = flow("a", head="import child, rates", call="child.main()")
    write(root := tmp_path / "shop", {"flow.py": source, "child.py": flow("b"), "rates.py": ""})
    assert push(root)[0] == {"flow.py", "child.py", "rates.py"}


def test_only_a_private_server_gets_undecided_files(
    node: Node, shared: harness.Node, project: Callable[..., Any]
) -> None:
    source = "@tutti.step\ndef load():\n    return Path('token.txt').read_text()\ndef main():\n    return load()"
    workflow = project(source, {"token.txt": "made up"})
    [file] = pathlib.Path.cwd().glob("*.py")
    assert rejected_names(shared.tutti("push", file, code=None)) == ["token.txt"]
    with tutti.Client(shared.url) as client:
        for upload in (client.push, client.plan_push, client.start, client.trial):
            with pytest.raises(TuttiError, match=r"does not track: token\.txt\."):
                upload(workflow)
    assert shared.get("/workflows")["elements"] == []
    with tutti.Client(node.url) as client:
        assert client.start(workflow).result(PATIENCE) == "made up"


def test_a_step_pushes_only_the_files_of_its_own_bundle_to_a_shared_server(
    tmp_path: pathlib.Path, project: Callable[..., Any]
) -> None:
    source = (
        "@tutti.step\ndef load():\n    return Path('a.csv').read_text()\n"
        "@tutti.workflow\ndef child():\n    return load()\n"
        "@tutti.step\ndef deploy(name):\n    name and Path(name).write_text('made up')\n"
        "    tutti.Client().push(child)\n"
        "def main(name: str = ''):\n    deploy(name)\n    return child()"
    )
    workflow = project(source, {"a.csv": "1"})
    checkout(pathlib.Path.cwd(), {"a.csv": "1"})
    server = start_shared_node(tmp_path)
    try:
        with tutti.Client(server.url) as client:
            assert client.start(workflow).result(PATIENCE) == "1"
            with pytest.raises(RunFailed, match=r"does not track: token\.txt\."):
                client.start(workflow, "token.txt").result(PATIENCE)
    finally:
        server.stop()


def test_tutti_dev_gets_all_files(root: pathlib.Path) -> None:
    assert push(root, "flow.py", TUTTI_DEV_PUSH=str(root))[0] == {*TRACKED, *UNTRACKED}


def test_a_step_that_misses_an_untracked_file_says_so(
    node: Node, project: Callable[..., Any]
) -> None:
    source = (
        "@tutti.step\ndef load(name):\n"
        "    return Path(name).read_text() if name else len(list(Path('data').glob('*')))\n"
        "def main(name: str = ''):\n    return load(name)"
    )
    workflow = project(source, {"data/new.csv": "1"})
    checkout(pathlib.Path.cwd(), {"data/old.csv": ""})
    assert node.start(workflow).result(PATIENCE) == 2
    with tutti.Client(node.url) as client:
        with pytest.raises(RunFailed, match=r"misses data/new\.csv"):
            client.start(workflow).result(PATIENCE)
        with pytest.raises(RunFailed, match="git add"):
            client.start(workflow, "data/new.csv").result(PATIENCE)


def test_untracked_requirements_are_not_named_because_the_lock_has_them(root: pathlib.Path) -> None:
    source = "import tutti\n@tutti.step\ndef work(): pass\n@tutti.workflow\ndef main(): work()"
    write(root, {"flow.py": source, "requirements.txt": "--no-index\n"})
    [notice] = [line for line in push(root)[1].splitlines() if "Git does not track" in line]
    assert "requirements.txt" not in notice
