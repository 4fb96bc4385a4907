"""Workflows share warm parents, and each still gets the result of a new interpreter."""

import os
import shutil

import pytest
from executor_harness import executor_port
from harness import ROOT, eventually
from platform_harness import running_executor
from python_harness import (  # noqa: F401
    MODES,
    NUMBERS,
    SECRETS,
    Run,
    bundle,
    call,
    code,
    is_running,
    metric,
    sandboxed,
    server,
)

# ruff: noqa: F811

LIBRARIES = {
    "base": "import os\nVALUE = [os.environ.get('MODE'), os.getenv('flavor')]\ntry:\n    import extra\n    VALUE.append(extra.VALUE)\n"
    "except ImportError:\n    pass\n",
    "patcher": "import base\nbase.VALUE.append('patched')\nVALUE = 1\n",
    "setter": "import os\nVALUE = os.environ['MODE'] = 'set'\n",
    "user": "import inner\nVALUE = inner.VALUE\n",
    "inner": "VALUE = 'installed'\n",
}
SHADOWS = [
    {"inner.py": "VALUE = 'own'"},
    {"src/extra/__init__.py": "VALUE = 'own'"},
    {"base.py": "VALUE = ['own']"},
    {"inner/data.txt": ""},
    {".tutti/import-paths": "lib\n", "lib/user.py": "VALUE = 'own'"},
]


def compare_with_cold(server, call, code, cases):
    """Returns the parents of the cases that have started warm."""
    for name, text in LIBRARIES.items():
        if not (code / f"{name}.py").exists():
            (code / f"{name}.py").write_text(text)
    parents = []
    for number, (libraries, files, params) in enumerate(cases):
        flow = f"import os, {', '.join(libraries)}\nVALUE = [{number}, os.getenv('MODE'), {', '.join(f'{name}.VALUE' for name in libraries)}]\n"
        keys = {"bundle": bundle(server, files | {"flow.py": flow}), **params}
        args = {"expression": "__import__('flow').VALUE"}
        run = Run(
            server,
            *(
                call("evaluate", args, {"preload": libraries, "warm": warm}, **keys)
                for warm in (True, False)
            ),
        ).wait()
        assert run.shown(0)["value"] == run.shown(1)["value"], (libraries, files, params)
        if run.shown(0)["is_warm"]:
            parents.append(tuple(run.shown(0)["parent"]))
        else:
            assert "starts a new interpreter, because" in run.log(0, "stderr")
    return parents


def test_the_libraries_of_one_workflow_do_not_change_the_result_of_another(node, call, code):
    lists = [
        ["base", "patcher"],
        ["base"],
        ["base", "setter"],
        ["setter", "base"],
        ["base", "user"],
    ]
    parents = compare_with_cold(node, call, code, [(libraries, {}, {}) for libraries in lists])
    assert (len(parents), len(set(parents))) == (5, 5)


def test_bundles_and_parameters_affect_imports_as_in_a_new_interpreter(node, call, code):
    cases = [(["user", "base"], files, {}) for files in SHADOWS] + [
        (["user", "base"], {}, {"params": {"flavor": "x"}})
    ]
    assert len(compare_with_cold(node, call, code, cases)) == 2


@MODES
def test_a_job_sees_only_its_own_bundle(server, call, mode):
    expression = "[sorted(os.listdir(top)), bool(os.statvfs(top).f_flag & os.ST_RDONLY)] if os.path.exists(top) else None"
    args = {
        "statements": "top = os.getenv('TUTTI_BUNDLE', '/step/bundle')",
        "expression": expression,
    }
    job = call("evaluate", args)
    job["env"] |= {
        "XDG_CACHE_HOME": "/nowhere"
    }  # Otherwise only the steps with a bundle get a cache directory.
    keys = [{"bundle": bundle(server, {"a": ""})}, {"bundle": bundle(server, {"b": ""})}, {}]
    shown = [Run(server, job | one).wait().shown() for one in keys]
    assert [one["value"] for one in shown] == [
        [["a"], mode == "sandboxed"],
        [["b"], mode == "sandboxed"],
        None,
    ]
    assert shown[0]["parent"] == shown[1]["parent"] == shown[2]["parent"]


def test_owners_share_no_parent(node, call):
    assert (
        Run(node, call("echo")).wait().shown()["parent"]
        != Run(node, call("echo"), owner="bo").wait().shown()["parent"]
    )


@pytest.mark.parametrize("change", ["edit", "upgrade", "install"])
def test_the_next_job_gets_a_library_that_has_changed(node, call, tmp_path, change):
    directory = tmp_path / ("code" if change == "edit" else "site-packages")
    (directory / "changing").mkdir(parents=True)
    (directory / "changing/__init__.py").write_text(
        "try:\n    from optional import VALUE\nexcept ImportError:\n    VALUE = 1\n"
    )
    job = call(
        "evaluate", {"expression": "__import__('changing').VALUE"}, {"preload": ["changing"]}
    )
    job["env"]["PYTHONPATH"] += f":{directory}"
    assert Run(node, job).wait().shown()["value"] == 1
    (directory / ("optional.py" if change == "install" else "changing/__init__.py")).write_text(
        "VALUE = 2"
    )
    if change == "upgrade":
        (directory / "changing-2.dist-info").mkdir()
    run = Run(node, job, job).wait()
    assert [(run.shown(index)["value"], run.shown(index)["is_warm"]) for index in (0, 1)] == [
        (2, False),
        (2, True),
    ]


@pytest.mark.parametrize("changed", ["linked.py", "linked.txt"])
def test_a_new_link_to_a_library_keeps_the_parent_but_a_link_in_its_place_does_not(
    node, call, tmp_path, changed
):
    (directory := tmp_path / "site-packages").mkdir()
    (directory / "linked.py").write_text("VALUE = 'a' + open(__file__[:-2] + 'txt').read()")
    (directory / "linked.txt").write_text("a")
    job = call("evaluate", {"expression": "__import__('linked').VALUE"}, {"preload": ["linked"]})
    job["env"]["PYTHONPATH"] += f":{directory}"

    def run():
        (directory / "unrelated").touch()  # Makes the parent check the installed files now.
        shown = Run(node, job).wait().shown()
        (directory / "unrelated").unlink()
        return shown["value"], shown["is_warm"]

    assert run() == ("aa", True)
    os.link(file := directory / changed, tmp_path / "in-another-environment")
    assert run() == ("aa", True)
    # Another version from an installer's cache, with the same size and modification time.
    (cached := tmp_path / "cached").write_text(file.read_text().replace("'a'", "'b'"))
    shutil.copystat(file, cached)
    file.unlink()
    os.link(cached, file)
    assert run()[1] is False


def test_a_module_that_one_job_imports_late_does_not_reach_the_next(node, call, tmp_path):
    (package := tmp_path / "site-packages/lazy").mkdir(parents=True)
    (package / "__init__.py").write_text("def use():\n    import lazy.part\n")
    (package / "part.py").touch()
    expression = "[hasattr(lazy := __import__('lazy'), 'part'), lazy.use()][0]"
    job = call("evaluate", {"expression": expression}, {"preload": ["lazy"]})
    job["env"]["PYTHONPATH"] += f":{package.parent}"
    run = Run(node, job, job, job).wait()
    assert [run.shown(index)["value"] for index in range(3)] == [False] * 3


@pytest.mark.parametrize(
    ("library", "repeats"),
    [
        (
            "import random, numpy.random as np\n"
            "ALL = [random, random.Random(), np, np.default_rng(), np.RandomState(), random.Random(1), np.default_rng(1)]",
            [False] * 5 + [True] * 2,
        ),
        ("import random\nrandom.seed(1)\nALL = [random]", [True]),
        ("import numpy.random as np\nnp.seed(1)\nALL = [np]", [True]),
    ],
    ids=["own", "global", "numpy"],
)
def test_only_generators_with_a_seed_repeat_their_numbers(node, call, code, library, repeats):
    name = f"generators{next(NUMBERS)}"
    (code / f"{name}.py").write_text(library)
    job = call(
        "evaluate",
        {"expression": f"[one.random() for one in __import__('{name}').ALL]"},
        {"preload": [name]},
        interpreter=str(ROOT / "build/python/bin/python"),
    )
    run = Run(node, job, job).wait()
    assert [
        a == b for a, b in zip(run.shown(0)["value"], run.shown(1)["value"], strict=True)
    ] == repeats
    assert run.shown(1)["is_warm"] == (len(repeats) > 1)


@pytest.mark.parametrize(
    ("expression", "reads_date"),
    [
        ("datetime.date.today()", True),
        ("start()", True),
        ("time.strftime('%F')", True),
        ("time.gmtime().tm_mday", True),
        ("time.strftime('%F', time.gmtime(0))", False),
    ],
)
def test_a_library_that_reads_the_date_is_imported_again(
    node, call, code, tmp_path, expression, reads_date
):
    name = f"dated{next(NUMBERS)}"
    (code / f"{name}.py").write_text(
        "import datetime, os, time\nreal = time.time\nstart = lambda: datetime.datetime.now()\n"
        f"time.time = lambda: real() + 86400 * os.path.exists('{tmp_path}/tomorrow')\nDAY = {expression}\n"
    )
    job = call("echo", python={"preload": [name]})
    assert Run(node, job).wait().shown()["is_warm"]
    (tmp_path / "tomorrow").touch()
    assert Run(node, job).wait().shown()["is_warm"] != reads_date


@MODES
@pytest.mark.parametrize("opener", ["open", "pathlib.Path.open"])
@pytest.mark.sample(opener=["open"])
def test_a_library_is_imported_again_when_a_file_that_it_has_read_changes(
    server, call, code, opener
):
    name = f"configured{next(NUMBERS)}"
    (settings := code / f"{name}-settings").write_text("old")
    (code / f"{name}.py").write_text(
        f"import pathlib\nVALUE = {opener}(pathlib.Path('{settings}')).read()\nopen('own', 'w').close()\nopen('own')\n"
    )
    job = call("evaluate", {"expression": f"__import__('{name}').VALUE"}, {"preload": [name]})
    assert Run(server, job, job).wait().shown(1)["is_warm"]
    settings.write_text("new")
    assert (run := Run(server, job).wait()).shown()["value"] == "new"
    assert f"because {settings} has changed" in run.log(0, "stderr")


LOOKUPS = ["os.path.exists(PATH)", "pathlib.Path(PATH).is_file()", "can_open(PATH)"]


def library_that_looks_for(code, path, lookup):
    name = f"searching{next(NUMBERS)}"
    (code / f"{name}.py").write_text(
        "import os, pathlib\n"
        "def can_open(path):\n try: return bool(open(path))\n except OSError: return False\n"
        f"PATH = '{path}'\nVALUE = {lookup}\n"
    )
    return name


@pytest.mark.parametrize("lookup", LOOKUPS)
def test_a_library_is_imported_again_when_a_file_that_it_has_looked_for_appears(
    node, call, code, tmp_path, lookup
):
    name = library_that_looks_for(code, tmp_path / "settings", lookup)
    job = call("evaluate", {"expression": f"__import__('{name}').VALUE"}, {"preload": [name]})
    assert Run(node, job, job).wait().shown(1)["is_warm"]
    (tmp_path / "settings").touch()
    assert Run(node, job).wait().shown()["value"] is True


def test_a_directory_that_a_library_has_tried_to_open_can_change(node, call, code, tmp_path):
    (directory := tmp_path / "no-archive").mkdir()
    name = library_that_looks_for(code, directory, "can_open(PATH)")
    job = call("evaluate", {"expression": f"__import__('{name}').VALUE"}, {"preload": [name]})
    assert Run(node, job, job).wait().shown(1)["is_warm"]
    (directory / "other").touch()
    assert Run(node, job).wait().shown()["is_warm"]


@pytest.mark.parametrize("lookup", LOOKUPS)
@MODES
@pytest.mark.sample(lookup=LOOKUPS[:1])
def test_a_library_finds_its_settings_in_the_copy_of_the_project(server, call, code, lookup):
    name = library_that_looks_for(code, "settings", lookup)
    args = {"expression": f"__import__('{name}').VALUE"}
    for file in ["other", "settings", "other"]:
        files = bundle(server, {file: ""})
        job = call("evaluate", args, {"preload": [name], "copy_bundle": True}, bundle=files)
        shown = Run(server, job).wait().shown()
        assert (shown["value"], shown["is_warm"]) == (file == "settings", file != "settings")


def test_a_class_can_keep_the_built_in_functions_that_a_parent_observes(node, call, code):
    (code / "accessor.py").write_text(
        "import os, time\nclass Accessor:\n    getcwd, open, gmtime = os.getcwd, open, time.gmtime\n"
    )
    args = {
        "statements": "import accessor, pickle; kept = accessor.Accessor()",
        "expression": "[kept.getcwd() == os.getcwd(), kept.open(os.devnull).read(), pickle.loads(pickle.dumps(kept.gmtime))(0).tm_year]",
    }
    assert Run(node, call("evaluate", args, {"preload": ["accessor"]})).wait().shown()["value"] == [
        True,
        "",
        1970,
    ]


def test_a_job_does_not_wait_at_exit_for_a_thread_of_its_parent(node, call, code):
    (code / "cleaner.py").write_text(
        "import _thread, atexit, queue\nrequests, replies = queue.SimpleQueue(), queue.SimpleQueue()\n"
        "_thread.start_new_thread(lambda: replies.put(requests.get()), ())\n"
        "atexit.register(replies.get)\natexit.register(requests.put, 1)\n"
    )
    assert Run(node, call("echo", python={"preload": ["cleaner"]})).wait().shown()["is_warm"]


def test_idle_parents_stay_within_their_memory(start_node, call, code):
    (code / "large.py").write_text("DATA = b'x' * (60 << 20)")
    node = start_node("--warm-memory", "140MB")
    first, second = (
        Run(node, call("echo", python={"preload": ["large"]}), owner=owner)
        .wait()
        .shown()["parent"][0]
        for owner in ("ana", "bo")
    )
    eventually(lambda: not is_running(first))
    assert is_running(second)
    eventually(lambda: 60 << 20 < metric(node, "tutti_warm_memory_bytes") < 140 << 20)


def test_a_member_reports_the_parents_of_its_executors(start_node, call, tmp_path):
    member = start_node("--shards", 1, *executor_port())
    with running_executor(tmp_path / "executor", [member]):
        assert Run(member, call("echo")).wait().shown()["is_warm"]
        eventually(lambda: metric(member, "tutti_executor_warm_interpreters") == 1)
        assert metric(member, "tutti_executor_warm_memory_bytes") > 1 << 20
    eventually(lambda: metric(member, "tutti_executor_warm_interpreters") == 0)


@MODES
@pytest.mark.sample(mode=["sandboxed"])
def test_a_restarted_node_starts_its_parents_before_their_jobs(server, start_node, call, code):
    (code / "loud.py").write_text("import sys\nprint('imported', file=sys.stderr)")
    node = start_node(*server.options)
    job = call(
        "echo",
        python={"preload": ["absent", "loud"]},
        bundle=bundle(node, {"a": ""}),
        secrets=SECRETS,
        params={"color": "crimson", "label": "s0"},
    )
    assert Run(node, job).wait().log(0, "stderr") == "imported\n"
    node.stop()
    (recipe,) = (node.data / "warm").iterdir()
    assert not any(word in recipe.read_text() for word in ("crimson", "horse"))
    recipe.with_name("damaged").write_text(recipe.read_text()[:-9])
    node = start_node(*server.options, folder=node.folder)
    eventually(lambda: metric(node, "tutti_warm_interpreters") == 1)
    run = Run(node, job).wait()
    assert (run.shown()["is_warm"], run.shown()["home"], run.log(0, "stderr")) == (True, True, "")
    node.stop()
    start_node(*server.options, "--sandbox-hide", code / "loud.py", folder=node.folder)
    assert not list((node.data / "warm").iterdir())
