"""Which files and variables tasks get, and what happens to the files that they write."""

import json
import os
import random
import shutil

import pytest
from airflow_harness import HEADER, track, tutti, write
from packing_cases import (
    Packed,
    check_packing,
    each_packing_case,
    rejected_names,
    start_shared_node,
)
from tutti_airflow.errors import Rejected
from tutti_airflow.push.bundle import Contents
from tutti_airflow.push.folder import Folder
from tutti_airflow.run import home, work_directory
from tutti_airflow.run.home_owner import Owner
from tutti_airflow.spec import FolderSpec


def read(root):
    return {name: (root / name).read_text() for name, _ in work_directory.files_in(str(root))}


OWNER = Owner("", {"a": "dags/a.py"})


def packed(root):
    bundle = Contents(Folder.around(root), [], (), ()).pack(
        "3.3", FolderSpec("dags", {}, "", {}), warnings := []
    )
    return {os.path.relpath(file, root) for file in bundle.files}, warnings


@each_packing_case
def test_a_dag_folder_follows_the_rule_of_all_packers(case, tmp_path):
    def pack(root):
        write(root, {"a.py": "def task():\n    import late", "late.py": ""})
        bundle = Contents(Folder.around(root), [str(root / "a.py")], (), ()).pack(
            "3.3", FolderSpec("dags", {}, "", {}), warnings := []
        )
        files = {os.path.relpath(file, root) for file in bundle.files}
        assert {"a.py", "late.py"} <= files
        return Packed(files, bundle.undecided, "\n".join(warnings))

    check_packing(case, tmp_path, pack)


def test_outside_git_a_shared_server_gets_only_the_named_files_of_airflows_directories(tmp_path):
    source = f"{HEADER}with DAG('loose'): BashOperator(task_id='a', bash_command='true')"
    write(
        root := tmp_path / "root", {"dags/a.py": source, "dags/a.sql": "", "include/key.json": ""}
    )
    write(root, {"dags/tutti-airflow.toml": ""})
    node = start_shared_node(tmp_path)
    try:
        done = tutti(node, "push", root / "dags", code=None)
        assert rejected_names(done) == ["dags/a.sql", "include/key.json"]
        write(root, {".tuttiignore": "!dags/\nkey.json"})
        tutti(node, "push", root / "dags")
    finally:
        node.stop()


def test_the_bundle_has_the_repository_without_private_files(tmp_path):
    public = {
        "dags/a.py",
        "dags/variables.json",
        "dags/logs/a.sql",
        "dbt/a.sql",
        "rates.py",
        "config/generated",
        ".gitignore",
        "requirements.txt",
    }
    private = {".env", "connections.json", "logs/a", "airflow.db", "config/airflow.cfg", "target/a"}
    write(tmp_path, dict.fromkeys(public | private, "") | {".gitignore": "target\nconfig"})
    track(tmp_path, *public, *private)
    assert packed(tmp_path) == (public, [])


def test_an_ignored_python_version_is_packed(tmp_path):
    files = dict.fromkeys(["dags/a.py", ".python-version", "dbt/.python-version"], "")
    write(tmp_path, files | {".gitignore": ".python-version"})
    track(tmp_path, "dags", ".gitignore")
    assert packed(tmp_path) == ({*files, ".gitignore"}, [])


UNTRACKED = [
    "credentials.json",
    "dags/token.txt",
    "data/customers.csv",
    "dbt/profiles.yml",
    "gha-creds-0a1b.json",
    "include/key.json",
    "keys/shop-4f2a.json",
    "kubeconfig",
    "prod.tfstate",
    "secrets/db_pw",
]
OF_AIRFLOW = {"dags/a.py", "dags/a.sql", "plugins/b.py", "include/c", "config/d"}


@pytest.mark.parametrize("top", [".", ".."])
def test_in_and_beside_airflows_directories_only_tracked_files_are_packed(tmp_path, top):
    write(root := tmp_path / "root", dict.fromkeys([*OF_AIRFLOW, *UNTRACKED, "dbt/a.sql"], ""))
    (root / "link").symlink_to("kubeconfig")
    track(root / top, *(root / name for name in (*OF_AIRFLOW, "dbt/a.sql", "link")))
    files, [warning] = packed(root)
    assert files == {*OF_AIRFLOW, "dbt/a.sql"}
    assert f"Git does not track {', '.join(sorted([*UNTRACKED, 'link']))}, so" in warning


@pytest.mark.parametrize("marker", ["requirements.txt", "airflow.cfg", "tutti-airflow.toml"])
def test_without_a_checkout_only_tuttiignore_includes_other_files(tmp_path, marker):
    write(tmp_path, {"dags/a.py": "", ".env": "", "logs/a": ""})
    assert packed(tmp_path) == ({"dags/a.py"}, [])
    write(tmp_path, {marker: "", "taxes.pdf": "", "dbt/models/a.sql": ""})
    files, [warning] = packed(tmp_path)
    assert files == {"dags/a.py"}
    assert f"Git tracks no file in {tmp_path}, so the bundle lacks dbt" in warning
    write(tmp_path, {".tuttiignore": "!dbt/"})
    files, [warning] = packed(tmp_path)
    assert files == {"dags/a.py", "dbt/models/a.sql"}
    assert "taxes.pdf" in warning


def test_without_git_the_index_decides_and_without_both_nothing_is_tracked(tmp_path, monkeypatch):
    write(tmp_path, {"dags/a.py": "", "dbt/a.sql": "", "kubeconfig": ""})
    track(tmp_path, "dags", "dbt")
    monkeypatch.setenv("PATH", "/nonexistent")
    assert packed(tmp_path)[0] == {"dags/a.py", "dbt/a.sql"}
    (tmp_path / ".git/index").write_text("damaged")
    files, [warning] = packed(tmp_path)
    assert files == {"dags/a.py"}
    assert "lacks dbt, kubeconfig" in warning


def test_check_and_push_name_the_untracked_files_once(node, tmp_path):
    source = f"{HEADER}with DAG('untracked'): EmptyOperator(task_id='a')"
    write(tmp_path, {"dags/a.py": source, **dict.fromkeys(UNTRACKED, "")})
    track(tmp_path, "dags/a.py")
    [warning] = json.loads(tutti(node, "airflow", "check", tmp_path / "dags").stdout)["warnings"]
    assert ", ".join(UNTRACKED) in warning
    assert tutti(node, "push", tmp_path / "dags").stderr.count("credentials.json") == 1


@pytest.mark.parametrize("cause", ["has your personal files", "largest entries are dump"])
def test_only_airflows_directories_are_taken_from_a_personal_or_huge_directory(
    tmp_path, monkeypatch, cause
):
    write(tmp_path, {"dags/a.py": "", "include/b": "", "dump": ""})
    track(tmp_path, ".")
    if "dump" in cause:
        os.truncate(tmp_path / "dump", 1 << 30)
    else:
        monkeypatch.setenv("HOME", str(tmp_path))
    files, [warning] = packed(tmp_path)
    assert files == {"dags/a.py", "include/b"}
    assert cause in warning


@pytest.mark.parametrize("name", ["Icon\r", os.fsdecode(b"caf\xe9.txt")])
def test_a_name_that_a_bundle_cannot_have_is_left_out(tmp_path, name):
    write(tmp_path, {"dags/a.py": "", "docs/a": "", f"docs/{name}": ""})
    track(tmp_path, ".")
    assert packed(tmp_path) == ({"dags/a.py", "docs/a"}, [])


def test_outside_git_an_ignore_file_of_the_repository_keeps_the_files_of_dags(tmp_path):
    write(
        tmp_path,
        {
            "dags/dbt/target/manifest.json": "",
            "target/a": "",
            ".gitignore": "target",
            "tutti-airflow.toml": "",
        },
    )
    assert packed(tmp_path) == ({"dags/dbt/target/manifest.json"}, [])


def test_the_settings_override_the_secrets_of_the_project(tmp_path):
    write(
        tmp_path,
        {
            "tutti-env.toml": "A.secret = 'a'\nB.secret = 'b'",
            "dags/tutti-airflow.toml": "[env]\nB = '1'\nC = {secret = 'c'}",
        },
    )
    assert Folder.around(tmp_path).settings == {
        "env": {"B": "1"},
        "secrets": {"A": {"secret": "a"}, "C": {"secret": "c"}},
    }


def test_the_setting_dags_makes_its_directory_the_repository(tmp_path):
    write(
        tmp_path,
        {
            "pkg/dags/a.py": "",
            "pkg/plugins/b.py": "",
            "other/c.py": "",
            "tutti-airflow.toml": "home = '/srv'",
        },
    )
    assert Folder.around(tmp_path / "pkg/dags") == Folder(
        tmp_path / "pkg", tmp_path / "pkg/dags", {"secrets": {}}
    )
    write(tmp_path, {"tutti-airflow.toml": "dags = 'pkg/dags'"})
    for path in (".", "pkg", "pkg/dags", "pkg/dags/a.py"):
        folder = Folder.around(tmp_path / path)
        assert (folder.home, folder.directories()) == (
            tmp_path,
            [tmp_path / "pkg/dags", tmp_path / "pkg/plugins"],
        )
    with pytest.raises(Rejected, match="is outside"):
        Folder.around(tmp_path / "other/c.py")
    for setting in ("absent", "..", "", "/usr"):
        write(tmp_path, {"tutti-airflow.toml": f"dags = '{setting}'"})
        with pytest.raises(Rejected, match="dags must name a directory below"):
            Folder.around(tmp_path)


def test_a_file_in_a_package_named_dags_belongs_to_the_folder_with_the_settings(tmp_path):
    write(tmp_path, {"dags/pkg/dags/a.py": "", "tutti-airflow.toml": "home = '/srv'"})
    assert Folder.around(tmp_path / "dags/pkg/dags/a.py") == Folder.around(tmp_path / "dags")


@pytest.mark.parametrize("seed", range(5))
def test_a_home_has_the_newest_push_and_all_writes(tmp_path, seed):
    chance, pushes, written = random.Random(seed), {}, {}
    for time in chance.sample(range(1, 99), 12):
        names = [
            *chance.sample(["a", "d/b", "d/e/c", "d/e/f"], 2),
            chance.choice(["either", "either/file"]),
        ]
        write(
            tmp_path / str(time),
            pushes.setdefault(time, {name: chance.choice("12") for name in names}),
        )
        home.install(
            tmp_path / "home", tmp_path / str(time), str(time), OWNER, lambda time=time: time
        )
        assert read(tmp_path / "home") == pushes[max(pushes)] | written
        written[chance.choice(["d/b", "d/own", "own"])] = f"written at {time}"
        write(tmp_path / "home", written)


def test_a_file_that_a_task_and_a_push_have_changed_is_reported_until_it_is_deleted(tmp_path):
    def install(version):
        return home.install(
            tmp_path / "home", tmp_path / str(version), str(version), OWNER, lambda: version
        )

    write(tmp_path, {"1/db": "seed", "2/db": "seed", "3/db": "new seed", "3/run": ""})
    (tmp_path / "3/run").chmod(0o555)
    install(1)
    write(tmp_path, {"home/db": "rows"})
    assert [install(2), install(3), install(3)] == [[], ["db"], ["db"]]
    (tmp_path / "home/db").unlink()
    assert (install(3), read(tmp_path / "home")) == ([], read(tmp_path / "3"))
    assert os.access(tmp_path / "home/run", os.X_OK)


def install_push(root, time, owner, files):
    write(root / str(time), files)
    home.install(root / "home", root / str(time), str(time), owner, lambda: time)


@pytest.mark.parametrize("time", [1, 3])
@pytest.mark.parametrize(
    ("project", "dags", "files", "is_same"),
    [
        ("", {"a": "dags/moved.py"}, {"dags/moved.py": "2", "config": "2"}, True),
        ("shop", {"b": "dags/b.py"}, {"dags/b.py": "2", "config": "2"}, True),
        ("", {"new": "dags/new.py"}, {"dags/a.py": "1", "dags/new.py": "2", "config": "2"}, True),
        ("", {"renamed": "dags/a.py"}, {"dags/a.py": "2", "config": "1"}, True),
        ("", {"b": "dags/b.py"}, {"dags/b.py": "2", "config": "2"}, False),
        ("", {"b": "dags/a.py"}, {"dags/a.py": "2", "config": "2"}, False),
        ("bank", {"a": "dags/a.py"}, {"dags/a.py": "1", "config": "2"}, False),
    ],
)
def test_a_shared_home_has_the_newest_push_and_warns(
    tmp_path, monkeypatch, time, project, dags, files, is_same
):
    warnings = []
    monkeypatch.setattr(home, "warn", lambda _, message: warnings.append(message))
    first = Owner("shop", OWNER.dags), {"dags/a.py": "1", "config": "1"}
    install_push(tmp_path, 2, *first)
    install_push(tmp_path, time, Owner(project, dags), files)
    assert ['shared with the project "shop"' in one for one in warnings] == [True] * (not is_same)
    install_push(tmp_path, 2, *first)
    assert read(tmp_path / "home") == (files if time > 2 else first[1])
    assert len(warnings) == (0 if is_same else 2 if time > 2 else 1)


def test_a_home_of_release_0_5_keeps_its_order_and_gets_an_owner(tmp_path, capsys):
    install_push(tmp_path, 2, OWNER, {"config": "2"})
    record = json.loads((file := tmp_path / "home/.tutti/installed.json").read_text())
    del record["owner"]
    file.write_text(json.dumps(record))
    install_push(tmp_path, 1, OWNER, {"config": "1"})
    assert read(tmp_path / "home") == {"config": "2"}
    install_push(tmp_path, 3, OWNER, {"config": "3"})
    assert capsys.readouterr().err == ""
    install_push(tmp_path, 4, Owner("", {"b": "dags/b.py"}), {"config": "4"})
    assert "the repository with the DAGs a." in capsys.readouterr().err


@pytest.mark.parametrize("is_owner", [True, False])
def test_only_changes_are_reported_as_lost(tmp_path, monkeypatch, is_owner):
    write(tmp_path, {"bundle/data/a": "1", "bundle/old/b": "2", "work/.cache/c": ""})
    bundle, warnings = str(tmp_path / "bundle"), []
    monkeypatch.chdir(tmp_path / "work")
    monkeypatch.setenv("TUTTI_WORK_DIR", os.getcwd())
    monkeypatch.setattr(work_directory, "warn", lambda _, message, **__: warnings.append(message))
    monkeypatch.setattr(os, "geteuid", lambda: os.getuid() + (not is_owner))
    work_directory.provide_repository(bundle)
    with work_directory.reporting_lost_writes(bundle, has_home=False):
        shutil.copy("data/a", ".cache/c")
    assert not warnings
    with work_directory.reporting_lost_writes(bundle, has_home=False):
        shutil.copy("data/a", "new")
        os.rename("old/b", "data/b")
    assert "changed data/b, new, old/b in" in warnings[0]
    assert os.path.exists(f"{bundle}/data/b") == is_owner
