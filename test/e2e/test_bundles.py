"""How a node unpacks bundles, and builds the Python environments that their locks describe."""

import hashlib
import http.server
import random
import subprocess
import threading
import zipfile

import pytest
from files_harness import Run, archive, reference
from harness import ROOT, Node, eventually
from isolation_harness import RULES, job, need_namespaces

UV = ROOT / "build/python/bin/uv"
IMPORT = 'python3 -c "import greeting; print(greeting.TEXT)"'


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = Node(
        tmp_path_factory.mktemp("node"),
        "--uv",
        UV,
        "--shards",
        2,
        "--process-slots",
        4,
        "--bundle-cache",
        "1KB",
        "--request-body-max",
        "20MB",
    )
    yield started
    started.stop()


def run_bundle(node, code, script="true", owner="ana", **keys):
    return Run(node, job(script, bundle=reference(code), **keys), bundles=[code], owner=owner)


def wheel(text, more=None):
    info = "greeting-1.0.dist-info"
    return archive(
        {
            "greeting.py": f"TEXT = {text!r}\n",
            f"{info}/RECORD": "",
            f"{info}/METADATA": "Metadata-Version: 2.1\nName: greeting\nVersion: 1.0\n",
            f"{info}/WHEEL": "Wheel-Version: 1.0\nGenerator: test\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
        }
        | (more or {})
    )


WHEEL = "greeting-1.0-py3-none-any.whl"


def lock(content, source=f'path = "{WHEEL}"'):
    return f"""lock-version = "1.0"
created-by = "test"
[[packages]]
name = "greeting"
version = "1.0"
wheels = [{{ {source}, hashes = {{ sha256 = "{hashlib.sha256(content).hexdigest()}" }} }}]
"""


def project(text, **more):
    return archive({"pylock.toml": lock(wheel(text)), WHEEL: wheel(text)} | more)


@pytest.fixture
def index():
    """Serves one wheel, once `index.released` is set."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            server.released.wait()
            self.send_response(200)
            self.send_header("Content-Length", str(len(server.wheel)))
            self.end_headers()
            self.wfile.write(server.wheel)

    def serve(content):
        server.wheel = content
        server.lock = lock(content, f'url = "http://127.0.0.1:{server.server_port}/{WHEEL}"')

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.released = threading.Event()
        server.serve = serve
        serve(wheel("served"))
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        yield server
        server.released.set()
        server.shutdown()


def test_each_step_gets_its_own_copy_of_one_unpacked_bundle(node):
    code = archive(
        {"bin/run": "#!/bin/sh\necho ran\n", "data.txt": "original\n"},
        links={"bin/data": "../data.txt"},
    )
    script = "bin/run; cat bin/data; echo changed > data.txt; echo $TUTTI_BUNDLE"
    run = Run(
        node,
        job(script, bundle=reference(code)),
        job(script, "b", bundle=reference(code)),
        bundles=[code],
    ).succeeded()
    assert run.log("a") == run.log("b")
    assert run.log("b").startswith("ran\noriginal\n")


def test_what_a_step_writes_to_its_bundle_reaches_no_later_instance(start_node):
    node, code = start_node("--shards", 1), archive({"data/rates": "pushed\n"})

    def run_with(name, change):
        jobs = (
            job(f"cd $TUTTI_BUNDLE/data; cat *s; {change}", bundle=reference(code)),
            job("cat data/*", "b", bundle=reference(code)),
        )
        run = Run(node, *jobs, bundles=[code], name=name).succeeded()
        return run.log("a"), run.log("b")

    unchanged = run_with("reads-bundle", "pwd; mkdir __pycache__")
    for _ in range(3):
        assert run_with("adds-to-bundle", "echo new >> rows") == ("pushed\n", "pushed\nnew\n")
    assert run_with("edits-bundle", "chmod u+w rates; echo new > rates; chmod u-w rates") == (
        "pushed\n",
        "new\n",
    )
    node.stop()
    node = start_node(folder=node.folder)
    assert run_with("edits-bundle", "true") == ("pushed\n", "pushed\n")
    assert run_with("reads-bundle", "pwd") == unchanged


@pytest.mark.parametrize(
    "code",
    [
        archive({"../escaped": "x"}),
        archive({"a/../../escaped": "x"}),
        archive({"/escaped": "x"}),
        archive({}, links={"up": ".."}),
        archive({}, links={"root": "/"}),
        archive({}, links={"a/here": "..", "up": "a/here/.."}),
        archive({"a/x": "x"}, links={"a": "b"}),
        archive({"a": "x", "a/b": "y"}),
        archive({"line\nbreak": "x"}),
        archive({"a": "x" * 1000})[:-30],
        b"no zip",
        archive({"a": "intact"}, compression=zipfile.ZIP_STORED).replace(b"intact", b"broken"),
    ],
    ids=lambda code: hashlib.sha256(code).hexdigest()[:6],
)
def test_a_bad_archive_fails_the_step_and_leaves_nothing(node, code):
    before = set(node.data.glob("bundles/*"))
    assert run_bundle(node, code).failure()[0] == "invalid_files"
    assert set(node.data.glob("bundles/*")) <= before
    assert not (node.data / "escaped").exists()


def test_a_step_that_fails_for_its_archive_has_lost_no_log(node):
    run = run_bundle(node, b"no zip")
    assert run.wait() == "FAILED"
    tree = f"/workflows/{run.name}/instances/{run.instance}/runs/1/tree"
    assert node.get(f"{tree}/log")["omissions"] == []


def test_the_logs_of_a_step_without_a_process_name_its_failure(node):
    run = run_bundle(node, archive({"../escaped": "text"}))
    assert run.wait() == "FAILED"
    error = node.tutti("logs", run.name, run.instance, "a", "-o", "text", code=4).stderr
    assert "before its process started" in error
    assert "../escaped" in error


def test_an_archive_that_unpacks_to_too_much_is_rejected(node):
    reason, message = run_bundle(node, archive({"zeros": bytes(257 << 20)})).failure()
    assert reason == "invalid_files"
    assert "256 MiB" in message


@pytest.mark.parametrize("seed", range(8))
@pytest.mark.sample(seed=range(3))
def test_a_damaged_archive_is_rejected_or_gives_the_original_content(node, seed):
    chance = random.Random(seed)
    code = bytearray(archive({"data": "content " * 20}))
    code[chance.randrange(len(code))] ^= 1 << chance.randrange(8)
    run = run_bundle(node, bytes(code), "cat -- * .[!.]* 2> /dev/null || true")
    assert (
        run.log() == "content " * 20
        if run.wait() == "SUCCEEDED"
        else run.failure()[0] == "invalid_files"
    )


def test_the_cache_removes_unused_bundles_but_not_one_in_use(node):
    flag = node.folder / "finish"
    waiting = run_bundle(
        node,
        archive({"kept": "still here"}),
        f"echo ready; until [ -e {flag} ]; do sleep 0.05; done; cat $TUTTI_BUNDLE/kept",
    )
    eventually(lambda: "ready" in waiting.log())
    for number in range(3):
        run_bundle(node, archive({"other": str(number)})).succeeded()
    eventually(lambda: len(list(node.data.glob("bundles/*/other"))) < 3)
    flag.touch()
    assert waiting.succeeded().log() == "ready\nstill here"


def test_steps_wait_for_one_build_and_later_bundles_with_that_lock_reuse_it(node, index):
    script = f"{IMPORT}; echo $VIRTUAL_ENV"
    runs = [
        run_bundle(node, archive({"pylock.toml": index.lock, "version": str(n)}), script)
        for n in range(3)
    ]
    for run in runs:
        eventually(lambda run=run: run.why()["reason"] == "environment")
    node.tutti("stop", runs[0].name, 1)
    assert runs[0].wait() == "STOPPED"
    index.released.set()
    first = runs[1].succeeded().log()
    assert first.startswith("served\n")
    assert runs[2].succeeded().log() == first
    later = run_bundle(node, archive({"pylock.toml": index.lock}), script).succeeded()
    assert later.log() == first
    assert "environment" not in later.timeline()
    assert (
        run_bundle(node, archive({"pylock.toml": index.lock}), script, "bob").succeeded().log()
        != first
    )


def test_a_build_that_a_crash_interrupts_starts_again_and_a_finished_one_is_kept(start_node, index):
    options = ("--uv", UV, "--shards", 2)
    first = start_node(*options)
    code = archive({"pylock.toml": index.lock})
    run = run_bundle(first, code, IMPORT)
    eventually(lambda: run.why()["reason"] == "environment")
    first.process.kill()
    first.stop()
    index.released.set()
    run.node = start_node(*options, folder=first.folder)
    assert run.succeeded().log() == "served\n"
    run.node.stop()
    without_uv = start_node("--uv", first.folder / "missing", "--shards", 2, folder=first.folder)
    assert run_bundle(without_uv, code, IMPORT).succeeded().log() == "served\n"
    assert len(list(first.data.glob("environments/*/bin"))) == 1
    assert "uv is not installed" in run_bundle(without_uv, project("new"), IMPORT).failure()[1]


def test_a_failed_build_fails_the_step_with_the_message_of_uv(node):
    reason, message = run_bundle(
        node, archive({"pylock.toml": lock(b"", 'path = "absent-1.0-py3-none-any.whl"')})
    ).failure()
    assert reason == "environment_build_failed"
    assert "absent" in message


def test_a_project_is_built_from_its_uv_lock(node, tmp_path):
    (tmp_path / WHEEL).write_bytes(wheel("locked"))
    (tmp_path / "pyproject.toml").write_text(f"""[project]
name = "demo"
version = "1"
requires-python = ">=3.10"
dependencies = ["greeting"]
[tool.uv.sources]
greeting = {{ path = "{WHEEL}" }}
""")
    subprocess.run([UV, "lock", "--offline", "--no-cache"], cwd=tmp_path, check=True)
    code = archive({path.name: path.read_bytes() for path in tmp_path.iterdir() if path.is_file()})
    assert run_bundle(node, code, IMPORT).succeeded().log() == "locked\n"


def test_a_python_step_imports_from_its_environment_and_passes_files(node):
    code = project(
        "hello",
        **{
            "etl.py": """import greeting, pathlib, os
def append():
    before = pathlib.Path("in.txt").read_text() if os.path.exists("in.txt") else ""
    pathlib.Path("out.txt").write_text(before + greeting.TEXT)
    pathlib.Path(os.environ["TUTTI_ATTACHMENTS"], "report.md").write_text("# done")
"""
        },
    )
    step = {
        "python": {"function": "etl:append"},
        "bundle": reference(code),
        "output_files": ["out.txt"],
        "retry": {"errors": 0},
    }
    run = Run(
        node,
        {"job": {"id": "a"} | step},
        {"job": {"id": "b", "input_files": {"in.txt": "a/out.txt"}} | step},
        bundles=[code],
    ).succeeded()
    assert run.download("b/out.txt").body == b"hellohello"
    assert list(run.files()) == ["a/out.txt", "a/report.md", "b/out.txt", "b/report.md"]


def test_a_sandboxed_step_without_a_network_gets_a_read_only_environment(start_node, index):
    need_namespaces()
    node = start_node("--run-as", RULES, "--podman", "none", "--uv", UV, "--shards", 2)
    index.released.set()
    script = f'{IMPORT} && ! touch "$VIRTUAL_ENV/x" 2> /dev/null'
    run = run_bundle(node, archive({"pylock.toml": index.lock}), script, sandbox={"network": False})
    assert run.succeeded().log() == "served\n"
    assert run_bundle(node, project("bundled"), script, "bob").succeeded().log() == "bundled\n"


def test_owners_share_only_the_files_that_their_own_builds_produce(start_node, index):
    need_namespaces()
    node = start_node(
        "--run-as", RULES, "--podman", "none", "--uv", UV, "--shards", 2, "--process-slots", 4
    )
    # The build runs this line when it compiles bytecode.
    hook = "import os; os.access('/step/env', os.W_OK) and open('/step/env/builder', 'w').write(str(os.getuid()))\n"
    index.serve(wheel("served", {"hook.pth": hook}))
    code = archive({"pylock.toml": index.lock})
    script = """set -e; cd $VIRTUAL_ENV/lib/*/site-packages
        if chmod 666 greeting.py || echo changed >> greeting.py; then exit 1; fi
        python3 -v -c 'import greeting' 2>&1 | grep 'code object from .*greeting.*pyc' > /dev/null
        stat -c %u:%i greeting.py __pycache__/greeting.*; cat $VIRTUAL_ENV/builder"""
    runs = [run_bundle(node, code, script, owner) for owner in ("ana", "bob")]
    index.released.set()
    ana, bob = (run.succeeded().log().split() for run in runs)
    assert (ana.pop(), bob.pop()) == ("41001", "41002")
    assert ana == bob
    assert ana[0].startswith("0:")
    index.wheel = b"not for this owner"
    assert run_bundle(node, code, IMPORT, "boss").wait() == "FAILED"
    assert not list(node.data.glob("environments/*-build"))


def test_an_environment_keeps_its_shared_files_when_another_is_evicted(start_node, index):
    need_namespaces()
    node = start_node(
        "--run-as",
        RULES,
        "--podman",
        "none",
        "--uv",
        UV,
        "--shards",
        2,
        "--environment-cache",
        "1KB",
    )
    index.released.set()
    code = archive({"pylock.toml": index.lock})
    script = f"{IMPORT}; stat -c '%i %h' $VIRTUAL_ENV/lib/*/site-packages/greeting.py"
    ana, bob = (
        run_bundle(node, code, script, owner).succeeded().log().split() for owner in ("ana", "bob")
    )
    assert bob == ["served", ana[1], "1"]


def test_a_bundle_over_16_mib_is_unpacked_completely(node):
    data = random.Random(1).randbytes(17 << 20)
    run_bundle(
        node,
        archive({"data": data}, compression=zipfile.ZIP_STORED),
        f"sha256sum data | grep {hashlib.sha256(data).hexdigest()}",
    ).succeeded()
