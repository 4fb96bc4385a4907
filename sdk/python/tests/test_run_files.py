"""What a step changes in its copy of the project reaches the steps after it."""

import glob
import os
import subprocess
import sys
from pathlib import Path

import pytest
from file_programs import compare, download
from harness import BIN, PATIENCE, eventually
from projects import BOTH_MODES

from tutti._cli.files import target_path
from tutti._cli.main import main
from tutti._compile.definition import compile_workflow
from tutti._files import changes
from tutti._files.changes import Change
from tutti._files.searches import Searches
from tutti._project.export import Bundler, export
from tutti.errors import RunFailed, TuttiError

STEPS = """
@tutti.step
def write(name: str, text: str = "x", mode: str = "w"):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    with open(name, mode) as file:
        file.write(text)
@tutti.step
def read(*names) -> str:
    return " ".join(Path(name).read_text() if os.path.exists(name) else "-" for name in names)
def is_first(name):
    return not (OUT / name).exists() and not (OUT / name).touch()
"""


def warnings_of(run):
    return "\n".join(f"{warning['reason']}: {warning['message']}" for warning in run.warnings())


@pytest.mark.parametrize(("seed", "dynamic"), [(14, False), (34, True)])
@pytest.mark.sample(seed=[14])
def test_generated_files(node, project, tmp_path, seed, dynamic):
    compare(node, project, tmp_path, seed, dynamic)


@BOTH_MODES
def test_only_state_and_lost_files_have_warnings(node, project, tmp_path, dynamic):
    source = (
        STEPS
        + """
@tutti.step
def misc():
    import logging, sqlite3
    logging.root.addHandler(logging.FileHandler("journal"))
    sqlite3.connect("sales.db").execute("create table t(x)")
    os.system("cat native")
    sqlite3.unclosed = open("raw", "a")
    sqlite3.unclosed.write("y")
    os.symlink("raw", "link")
    write.function(os.path.expanduser("~/.library/state"))
    tutti.current().mask(token := "hunter" * 2)
    write.function("token", token)
def main():
    for name in ("raw", "native", "report", "server.key", ".aws/config"):
        write(name)
    write("history", "", "a")
    write.options(output_files=["declared"])("declared")
    misc()
    found = read("link", "history", "server.key", ".aws/config", ".library/state", "token")
    for text in tutti.each(["a", "b"]):
        write("other", text)
        write("same", "x")
    read("same", "other")
    return found
"""
    )
    assert (run := node.start(project(source, dynamic=dynamic))).result(PATIENCE) == "xy  - - - -"
    for text in (
        "run has changed history, sales.db only",
        "each changed other,",
        "get server.key,",
        "get .aws/config,",
        "get token,",
    ):
        assert text in warnings_of(run)
    assert len(run.warnings()) == 5
    assert set(download(node, run, tmp_path / "saved")) == {
        "declared",
        "history",
        "journal",
        "native",
        "other",
        "raw",
        "report",
        "sales.db",
        "same",
    }


@BOTH_MODES
def test_repeated_work_changes_a_file_once(node, project, tmp_path, dynamic):
    source = (
        STEPS
        + f"""
@tutti.step(retries=1, backoff=1)
def flaky(name: str):
    write.function("f", name, "a")
    if name == "r" and is_first(name):
        raise OSError
    if name == "s" and is_first(name):
        raise tutti.Reschedule(0.01)
    if name == "!" and is_first(name):
        raise tutti.Fatal("restart")
    write.function(str(OUT / "finished"), name, "a")
@tutti.workflow(id="child_{dynamic}")
def child(names: list[str]):
    for name in names:
        flaky(name)
def main():
    child(["r", "s"])
    if {dynamic} and is_first("crash"):
        os.kill(os.getpid(), 9)
    write("f", "-", "a")
    child(["a", "!", "b"])
    return read("f")
"""
    )
    run = node.start(project(source, dynamic=dynamic))
    assert run.wait(PATIENCE) == "FAILED"
    assert download(node, run, tmp_path / "saved") == ["f"]
    run = run.restart()
    assert run.result(PATIENCE) == "rss-a!b"
    assert dynamic or (tmp_path / "out/finished").read_text() == "rsa!b"
    assert run.restart(from_beginning=True).result(PATIENCE) == "rs-a!b"


def test_cleanups_hooks_and_steps_after_a_skip_have_the_files(node, project, tmp_path):
    source = (
        STEPS
        + """
@tutti.step
def fail():
    write.function("f", "!", "a")
    raise OSError
@tutti.step
def note(name: str = "hook"):
    (OUT / name).write_text(read.function("f"))
def main():
    write("f")
    fail.options(on_failure=note)()
    try:
        fail()
        write("f")
    finally:
        note("cleanup")
"""
    )
    run = node.start(project(source, dynamic=False))
    assert run.wait(PATIENCE) == "FAILED"
    assert (tmp_path / "out/hook").read_text() == "x!"
    subprocess.run(
        [BIN / "tutti", "step", "skip", run.workflow_id, "1", "fail", "-s", node.url], check=True
    )
    assert node.get_run(run.workflow_id, 1).wait(PATIENCE) == "FAILED"
    assert (tmp_path / "out/cleanup").read_text() == "x!"


@BOTH_MODES
def test_a_cache_key_has_the_files_and_a_hit_restores_its_own(node, project, tmp_path, dynamic):
    source = (
        STEPS
        + """
@tutti.step(cache=True)
def double():
    write.function("out", read.function("in") * 2)
    write.function(str(OUT / "computed"), read.function("in"), "a")
def main(text: str):
    for name in tutti.each(["in"]):
        write(name, text)
    double()
    return read("out")
"""
    )
    workflow = project(source, dynamic=dynamic, fail_on_warning=True)
    assert [node.start(workflow, text=text).result(PATIENCE) for text in "aba"] == [
        "aa",
        "bb",
        "aa",
    ]
    assert (tmp_path / "out/computed").read_text() == "ab"


@BOTH_MODES
def test_absolute_paths_lead_into_the_copy_of_each_step(node, project, dynamic):
    source = (
        STEPS
        + f"""
HERE = Path(__file__).resolve().parent
class Config:
    def __init__(self):
        self.paths = [HERE / "f", str(HERE / "f")]
@tutti.step
def locate():
    write.function("f", "old")
    return [os.path.expanduser("~/f"), HERE / "f", Path("f")], Config()
@tutti.step
def use(paths, config, here):
    return read.function(*paths, *config.paths, here / "f")
def main():
    paths, config = locate()
    write("f", "new")
    found = use(paths, config, HERE)
    if {dynamic} and is_first("crash"):
        os.kill(os.getpid(), 9)
    return found
"""
    )
    assert (
        node.start(project(source, dynamic=dynamic, fail_on_warning=True)).result(PATIENCE).split()
        == ["new"] * 6
    )


def test_the_commands_have_the_files(node, project, tmp_path):
    workflow = project(STEPS + "def main():\n    write('f')\n    return read('f')")
    file, name = sys.modules[workflow.__module__].__file__, workflow.id

    def tutti(*arguments):
        return subprocess.check_output(
            [BIN / "tutti", *arguments, "-s", node.url], stderr=subprocess.STDOUT, text=True
        )

    assert f"tutti run files {name} 1 --download ." in tutti("run", file, "-o", "text")
    assert main(["files", name, "1", "--download", str(tmp_path / "saved"), "-s", node.url]) == 0
    assert (tmp_path / "saved/f").read_text() == "x"
    assert "returned 'x'" in tutti("debug", name, "1", "read")
    assert "SUCCEEDED" in tutti("run", file, "--only", "read", "--from", "1")


@BOTH_MODES
def test_steps_and_downloads_follow_the_current_directory(node, project, tmp_path, dynamic):
    source = (
        STEPS
        + """
@tutti.step(output_files=["*.txt"])
def make() -> Path:
    Path("made.txt").write_text("made")
    write.function("/proc/self/cwd/.library/cache")
    return Path("made.txt")
@tutti.step
def show(path: Path) -> str:
    return f"{path} {read.function(path, 'near', '../top.txt', '../data/new')}"
def main():
    write("../data/new")
    return show(make())
"""
    )
    workflow = project(
        source,
        {"tutti.yaml": "project: {name: p}", "sub/near": "near", "top.txt": "top"},
        dynamic=dynamic,
    )
    os.chdir("sub")
    assert (run := node.start(workflow)).result(PATIENCE) == "made.txt made near top x"
    assert not run.warnings()
    for command in (main, lambda words: subprocess.call([BIN / "tutti", "run", *words])):
        for directory, root in ((".", ".."), ("saved", "saved")):
            assert (
                command(["files", workflow.id, "1", "--download", directory, "-s", node.url]) == 0
            )
            Path(root, "data/new").unlink()
            Path(root, "sub/made.txt").unlink()
    assert dynamic or os.listdir("make") == ["made.txt"]
    assert workflow() == run.result()


def test_a_deployment_ignores_the_current_directory_and_unrelated_files(project):
    workflow = project(
        STEPS + "import glob\ndef main():\n    read()",
        {"sub/near": "", ".gitignore": "notes"},
    )

    def digest():
        (bundler := Bundler()).prepare([sys.modules[workflow.__module__].__file__], ())
        return bundler.link(compile_workflow(workflow)).bundle.sha256

    before = digest()
    os.chdir("sub")
    Path("notes").touch()
    assert digest() == before


@pytest.mark.parametrize(
    ("search", "missed"),
    [
        (lambda: glob.glob("data/*.csv"), ["data/a.csv"]),
        (lambda: glob.glob("data/*.json"), []),
        (lambda: glob.glob("raw/*/*"), ["raw/"]),
        (lambda: Path("data").glob("*.json"), []),
        (lambda: Path("data").resolve().rglob("*.csv"), ["data/a.csv"]),
        (lambda: Path("data").iterdir(), ["data/a.csv"]),
        (lambda: os.walk("raw"), ["raw/"]),
        (lambda: glob.glob("*.csv"), []),
        (lambda: [os.listdir("data"), Path("data/a.csv").touch()], []),
    ],
)
def test_which_ignored_files_a_search_misses(tmp_path, monkeypatch, search, missed):
    monkeypatch.chdir(tmp_path)
    os.mkdir("data")
    searches = Searches(str(tmp_path), ["data/a.csv", "raw/"])
    list(search())
    assert searches.finish() == missed


def test_a_glob_over_ignored_data_fails(node, project):
    source = (
        STEPS
        + """
@tutti.step
def count() -> int:
    return len([*Path("data").glob("*.csv"), *Path("out").glob("*")])
def main():
    write("out/new")
    return count()
"""
    )
    workflow = project(
        source,
        {".gitignore": "*.csv\nout/", "data/a.csv": "", "b.csv": "", "out/old": ""},
    )
    with pytest.raises(RunFailed, match=r"a search for files misses data/a\.csv, because"):
        node.start(workflow).result(PATIENCE)


@pytest.mark.parametrize("name", ["../f", "/f", "", "link/f", ".git/hooks/pre-commit"])
def test_a_download_stays_in_its_directory(tmp_path, name):
    (tmp_path / "link").symlink_to("..")
    with pytest.raises(TuttiError, match="cannot save"):
        target_path(str(tmp_path), name)


@BOTH_MODES
def test_other_step_types_get_the_files(node, project, tmp_path, dynamic):
    source = (
        STEPS
        + f"""
def cat(names):
    return tutti.shell(f"echo $(cat {{names}}) >> {{OUT}}/seen", retries=0)
@tutti.step
def note():
    write.function(str(OUT / "hook"), read.function("f"))
@tutti.workflow(id="reader_{dynamic}", dynamic=False)
def child():
    for _ in tutti.each([1]):
        cat("f d/*")()
def main(names: list[str]):
    write.options(on_success=[note, tutti.shell(f"cat f > {{OUT}}/shell_hook")])("f", "1")
    cat("f")()
    for name in names:
        cat("f")()
        write("f", name)
    for name in tutti.each(names):
        write(f"d/{{name}}", name)
    child()
    tutti.shell("echo made > out", output_files=["out"]).named("make")()
    cat("f d/a")(input_files={{"f": "make/out"}})
    return read.options(params={{"input_files": {{"in": "make/out"}}}})("in")
"""
    )
    run = node.start(project(source, dynamic=dynamic, fail_on_warning=True), names=["a", "b"])
    assert run.result(PATIENCE) == "made\n"
    assert (tmp_path / "out/seen").read_text().splitlines() == ["1", "1", "a", "bab", "made a"]
    assert all(
        (tmp_path / "out" / name).read_text() in ("1", "a", "b") for name in ("hook", "shell_hook")
    )


def test_a_hook_and_the_list_have_the_files_of_a_failed_loop(node, project, tmp_path):
    source = (
        STEPS
        + """
@tutti.workflow(on_failure=tutti.shell(f"cat a b > {OUT}/new; mv {OUT}/new {OUT}/seen"))
def failing():
    for name in tutti.each(["a", "b"]):
        write(name, name)
        write(f"{name}/below_a_file")
def main():
    failing()
"""
    )
    assert (run := node.start(project(source))).wait(PATIENCE) == "FAILED"
    assert download(node, run, tmp_path / "saved") == ["a", "b"]
    eventually((tmp_path / "out/seen").exists)
    assert (tmp_path / "out/seen").read_text() == "ab"


@BOTH_MODES
def test_the_key_of_a_cached_shell_step_has_the_content_of_the_files(
    node, project, tmp_path, dynamic
):
    source = (
        STEPS
        + """
def main():
    write.options(output_files=["f"])("f", read(str(OUT / "text")))
    write("g", read("f"))
    tutti.shell(f"cat g in >> {OUT}/computed", cache=True)(input_files={"in": "write/f"})
"""
    )
    workflow = project(source, dynamic=dynamic)
    for text in "aba":
        (tmp_path / "out/text").write_text(text)
        node.start(workflow).result(PATIENCE)
    assert (tmp_path / "out/computed").read_text() == "aabb"


def test_an_upload_arrives_after_a_step_has_looked_for_a_file(node, project, tmp_path) -> None:
    source = """
@tutti.step
def look(): Path("absent").exists()
@tutti.step
def load(path: Path): return path.read_text()
def main(data: Path):
    look()
    return load(data)
"""
    node.push(workflow := project(source))
    (path := tmp_path / "data.csv").write_text("rows")
    run = node.start(workflow.id, data=node.upload_file(workflow.id, path))
    assert run.result(PATIENCE) == "rows"


def test_a_step_gets_no_files_of_an_unrelated_run(node, project):
    (
        other := node.start(
            project(STEPS + "def main():\n    write.options(output_files=['f'])('f')")
        )
    ).result(PATIENCE)
    params = {
        "script": {"type": "STRING", "value": "cat f"},
        "tutti_files": {"type": "STRING", "value": "${state}"},
        "input_files": {"type": "STRING_MAP", "value": {"f": "${source}"}},
    }
    node.push_definition(
        {
            "workflow": {
                "id": "unrelated",
                "params": {name: {"type": "STRING", "value": ""} for name in ("state", "source")},
                "steps": [
                    {
                        "step": {
                            "id": "a",
                            "type": "Shell",
                            "params": params,
                            "retry_policy": {"error_retry_limit": 0},
                        }
                    }
                ],
            }
        }
    )
    for state, source, problem in (
        (other.outputs()["write"]["tutti_files"], "", "not part of this run"),
        ("x {};", "", "invalid tutti_files"),
        (f"?{other.workflow_id}/1/end;", "", "not part of this run"),
        ("", f"tutti-call:{other.workflow_id}/1/1/write/f", "no call of this run"),
    ):
        with pytest.raises(RunFailed, match=problem):
            node.start("unrelated", state=state, source=source).result(PATIENCE)


def test_an_unknown_call_and_a_missing_repository_are_explained(node, project):
    source = "def main():\n    tutti.shell('true')(input_files={'f': 'nobody/f'})\n    raise OSError('fatal: not a git repository')"
    (run := node.start(project(source, dynamic=True))).wait(PATIENCE)
    assert "shell does not get nobody/f from input_files" in warnings_of(run)
    assert "has no .git" in run.logs("result", stream="stderr")


@BOTH_MODES
def test_a_file_is_state_if_the_run_looks_for_it_before_it_writes_it(
    node, project, tmp_path, dynamic
):
    source = (
        STEPS
        + """
@tutti.step
def look():
    os.system("cat native")
    return os.listdir("out"), read.function("mark"), Path("new[1]").exists()
@tutti.step
def finish() -> Path:
    for name in ("mark", "native", "new[1]", "out/listed", "replaced"):
        write.function(name)
    os.system("echo > returned")
    read.function(*os.listdir("out"), "replaced", "returned")
    return Path("returned")
def main():
    found = look()
    finish()
    return found
"""
    )
    files = {"mark": "old", "native": "old", "replaced": "x"}  # The last one keeps its content.
    workflow = project(source, files, dynamic=dynamic)
    (tmp_path / "project/out/empty").mkdir(parents=True)
    assert (run := node.start(workflow)).result(PATIENCE) == (["empty"], "old", False)
    assert "run has changed mark, native, new[1], out/listed only" in warnings_of(run)


OVERWRITE = f"""{STEPS}
def main():
    write("model.pkl", "new")
    write("same.txt", "old")
    write.options(output_files=["report.md"])("report.md", "new")
    read()
"""
COMMITTED = dict.fromkeys(("model.pkl", "same.txt", "report.md"), "old")


@BOTH_MODES
def test_an_overwritten_pushed_file_has_a_warning(node, project, dynamic):
    (run := node.start(project(OVERWRITE, COMMITTED, dynamic=dynamic))).result(PATIENCE)
    assert "files_overwritten: the run has changed model.pkl only" in warnings_of(run)


@pytest.mark.parametrize(
    ("name", "cause"),
    [("data/a.csv", "leaves out ignored files"), ("b.csv", "starts in the root.*tutti dev")],
)
def test_a_missing_file_is_explained(node, project, name, cause):
    files = {
        ".gitignore": "data/\nnotes",
        "notes": "",
        "data/a.csv": "",
        "readers/b.csv": "",
        "readers/__init__.py": f"import tutti\n@tutti.step\ndef load(unused='data'):\n    open({name!r})",
    }
    workflow = project("from readers import load\ndef main():\n    load()", files)
    assert "Left out by .gitignore: data, notes." in " ".join(export([workflow])[0].notices)
    with pytest.raises(RunFailed, match=cause):
        node.start(workflow).result(PATIENCE)


def test_a_future_as_an_argument_brings_its_result_and_its_files(node, project):
    source = (
        STEPS
        + """
@tutti.step
def after(one, many):
    return [one, many, read.function("f")]
def main():
    return after.submit(write.submit("f"), many=[read.submit("g")]).result()
"""
    )
    assert (
        node.start(workflow := project(source)).result(PATIENCE) == [None, ["-"], "x"] == workflow()
    )


def test_a_duckdb_file_that_the_function_keeps_open_has_a_warning(node, project):
    source = (
        STEPS
        + """
def main():
    write("db", "checksumDUCK")
    with open("db"):
        write("db.wal")
    read("db.wal")
"""
    )
    (run := node.start(project(source, dynamic=True))).result(PATIENCE)
    assert "changed db while the workflow function has it open" in warnings_of(run)
    assert "run has changed db, db.wal only" in warnings_of(run)


def test_top_level_code_that_resets_a_file_is_an_error_on_request(node, project):
    workflow = project(
        STEPS + "open('f', 'w').close()\ndef main():\n    write('f')\n    read('f')",
        fail_on_warning=True,
    )
    assert (run := node.start(workflow)).wait(PATIENCE) == "FAILED"
    assert "has reset f of an earlier step" in warnings_of(run)


@pytest.mark.parametrize(
    ("body", "is_dynamic"),
    [
        ("write('f'); write('g', open('f').read())", True),
        ("write('f'); write('g', str(Path('g').exists()))", True),
        ("write('g', Path('f').read_text())", False),
        ("write('f'); tutti.sql('q.sql', connection='db')()", False),
    ],
)
def test_a_function_that_reads_the_files_of_its_steps_is_dynamic(project, body, is_dynamic):
    workflow = project(f"{STEPS}def main():\n    {body}", {"f": "stale", "q.sql": "select 1"})
    assert ("an earlier step can change" in compile_workflow(workflow).notice) == is_dynamic


@pytest.mark.parametrize(
    ("excess", "limit"),
    [
        ({f"out/{number}": Change("file") for number in range(changes.FILES_MAX)}, "10,000 files"),
        ({"out/large": Change("file", size=changes.BYTES_MAX)}, "1 GiB"),
    ],
    ids=["count", "size"],
)
def test_changes_over_a_limit_fail_unless_they_travel_another_way(excess, limit):
    found = excess | {"small": Change("file", size=1)}
    with pytest.raises(TuttiError, match=f"later steps cannot get out/.*limited to {limit}"):
        changes.enforce_limits({}, dict(found))
    changes.enforce_limits({}, found, lambda name: name.startswith("out/"))
    assert {name: change.kind for name, change in found.items()} == {
        "out/*": "lost",
        "small": "file",
    }


def test_a_fallback_for_an_ignored_file_fails(node, project):
    source = """
import contextlib, sqlite3
@tutti.step
def load() -> list[bool]:
    with contextlib.suppress(FileNotFoundError):
        open("raw/a")
    with contextlib.suppress(sqlite3.Error):
        sqlite3.connect("db/a.db")
    return [os.path.exists(name) for name in ("local.ini", "out", "empty/inner")]
def main():
    return load()
"""
    files = dict.fromkeys(["raw/a", "db/a.db", "local.ini", "out/old", "empty/inner/.gitkeep"], "")
    run = node.start(project(source, files | {".gitignore": "*.ini\n*/"}))
    with pytest.raises(RunFailed, match=r"misses db/, local\.ini, raw/, because"):
        run.result(PATIENCE)


def test_a_late_subworkflow_follows_the_paths_in_a_text_file(node, project):
    child = """
import pathlib, tutti
@tutti.step
def follow():
    return pathlib.Path(pathlib.Path("manifest").read_text()).read_text()
@tutti.step
def start():
    return follow.submit()
@tutti.workflow(dynamic=True)
def late_child():
    return start().result()
"""
    source = (
        STEPS
        + """
def main():
    from late import late_child
    write("f")
    write("manifest", os.path.abspath("f"))
    return late_child()
"""
    )
    run = node.start(project(source, {"late.py": child}, dynamic=True))
    assert run.result(PATIENCE) == "x"
    assert "files_rewritten: the absolute paths in manifest" in warnings_of(run)
