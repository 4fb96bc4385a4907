"""The options cpus, gpus and packages, with real libraries and a package index on loopback."""

import functools
import http.server
import threading
import zipfile

import pytest
from control_flow import add
from test_project import SOURCES, cli, make_wheel, write
from test_project_environments import lock, project
from test_tracing import steps_of

import tutti
from tutti.testing import Node

POOLS = """
import os, numpy, polars, threadpoolctl, tutti

@tutti.step
def pools(before: list[list[int]]) -> list[list[int]]:
    assert (numpy.ones((300, 300)) @ numpy.ones((300, 300)))[0, 0] == polars.Series([100, 200]).sum()
    return [*before, [threadpoolctl.threadpool_info()[0]["num_threads"], polars.thread_pool_size(), os.getpid(), os.getppid()]]

@tutti.workflow
def sized() -> list[list[int]]:
    seen = pools([])
    for options in ({"cpus": 1}, {"cpus": 1}, {"cpus": 3, "reuse": True}, {"cpus": 0.5, "reuse": True}, {"cpus": 3, "reuse": True},
                    {"cpus": 3, "env": {"OMP_NUM_THREADS": "1"}}, {}):
        seen = pools.options(**options)(seen)
    return seen
"""
VERSIONS = """
import importlib.util, tutti

@tutti.step
def version() -> str:
    import {base}
    if importlib.util.find_spec("solver") is None:
        return "none"
    import solver
    return solver.VERSION

@tutti.workflow
def {base}_versions() -> list[str]:
    return [version.options(packages=["solver==1.0"])(), version.options(packages=["solver==2.0"])(), version()]
"""


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    index = tmp_path_factory.mktemp("index")
    (index / "solver").mkdir()
    for version in ("1.0", "2.0"):
        with zipfile.ZipFile(index / f"solver/solver-{version}-py3-none-any.whl", "w") as wheel:
            wheel.writestr("solver.py", f"VERSION = '{version}'")
            wheel.writestr(
                f"solver-{version}.dist-info/METADATA",
                f"Metadata-Version: 2.1\nName: solver\nVersion: {version}\n",
            )
            wheel.writestr(
                f"solver-{version}.dist-info/WHEEL",
                "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
            )
            wheel.writestr(f"solver-{version}.dist-info/RECORD", "")
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=index)
    with (
        http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server,
        pytest.MonkeyPatch.context() as patch,
    ):
        threading.Thread(target=server.serve_forever, daemon=True).start()
        patch.setenv("UV_DEFAULT_INDEX", f"http://127.0.0.1:{server.server_port}")
        patch.delenv("UV_INDEX", raising=False)
        patch.setenv("NO_PROXY", "127.0.0.1")
        with Node("--process-cpus", "3", "--shards", "1") as started:
            yield started
        server.shutdown()


def test_thread_pools_have_the_size_of_the_request_in_warm_and_reused_interpreters(node, tmp_path):
    write(tmp_path, {"flow.py": POOLS})
    cli(node, tmp_path, "run", "flow.py")
    blas, polars, process, parent = zip(*node.get_run("sized").result(), strict=True)
    three = min(3, blas[0])  # OpenBLAS starts no more threads than the machine has cores.
    assert blas[1:] == (1, 1, three, 1, three, 1, blas[0])
    assert polars[1:] == (1, 1, 3, 1, 3, 3, polars[0])
    assert parent[1] == parent[2] != parent[0]
    assert process[3] == process[5] != process[4]


@pytest.mark.parametrize("base", ["threadpoolctl", "tinydep"], ids=["node", "lock"])
@pytest.mark.sample(base=["tinydep"])
def test_steps_add_their_own_versions_to_the_packages_of_the_workflow(node, tmp_path, base):
    write(tmp_path, {"flow.py": VERSIONS.format(base=base)})
    if base == "tinydep":
        make_wheel(tmp_path / "wheels")
        write(tmp_path, {"pyproject.toml": project("p", base) + SOURCES})
        lock(tmp_path)
    assert "solver" not in cli(node, tmp_path, "run", "flow.py")
    assert node.get_run(f"{base}_versions").result() == ["1.0", "2.0", "none"]


@pytest.mark.parametrize(
    ("package", "code", "message"),
    [("solver==2.0", 0, "SUCCEEDED"), ("solver==9", 1, "no version of solver==9")],
)
def test_a_yaml_step_installs_packages_without_a_bundle(node, tmp_path, package, code, message):
    python = f"{{function: 'importlib.metadata:version', args: {{distribution_name: solver}}, packages: [{package}]}}"
    job = f"{{id: a, python: {python}, retry: {{errors: 0, platform: 0}}}}"
    write(tmp_path, {"flow.yaml": f"tutti: 1\nworkflow: {{id: unbundled, jobs: [job: {job}]}}"})
    assert message in " ".join(cli(node, tmp_path, "run", "flow.yaml", code=code).split())


@pytest.mark.parametrize(
    ("defaults", "own", "expected"),
    [
        ({}, {"memory_mb": 5}, {"job_memory_mb": 5}),
        (
            {"cpus": 2, "memory_mb": 5},
            {"cpus": 1, "gpus": 1},
            {"job_resources": {"cpus": 1, "memory_mb": 5, "gpus": 1}},
        ),
        (
            {"kubernetes": {"image": "a", "memory": "1Gi"}},
            {"memory_mb": 5},
            {"kubernetes": {"image": "a"}, "job_resources": {"memory_mb": 5}},
        ),
        (
            {"cpus": 2, "gpus": 1},
            {"kubernetes": {"image": "a", "cpu": 4}},
            {"kubernetes": {"image": "a", "cpu": "4"}, "job_resources": {"gpus": 1}},
        ),
    ],
)
def test_the_options_of_a_step_replace_the_defaults_for_the_same_resource(defaults, own, expected):
    @tutti.workflow(step_defaults=defaults)
    def flow():
        add.options(**own)(1)

    def plain(param):
        return (
            {name: plain(entry) for name, entry in param["value"].items()}
            if param["type"] == "MAP"
            else param["value"]
        )

    params = steps_of(flow)["add"]["params"]
    assert {
        name: plain(params[name])
        for name in params.keys() & {"job_memory_mb", "job_resources", "kubernetes"}
    } == expected


def test_dynamic_calls_compute_their_requests_and_are_cached_by_their_packages(node, tmp_path):
    write(
        tmp_path,
        {
            "flow.py": """
import os, tutti

@tutti.step(cache="1h")
def solve() -> str:
    import solver
    return f"{solver.VERSION} on {os.environ['TUTTI_CPUS']}"

@tutti.workflow(dynamic=True, step_defaults={"cpus": 3})
def sweep() -> list[str]:
    return [solve.options(cpus=cpus, packages=[f"solver=={version}.0"])() for cpus, version in enumerate((1, 2, 1), 1)]
"""
        },
    )
    cli(node, tmp_path, "run", "flow.py")
    assert node.get_run("sweep").result() == ["1.0 on 1", "2.0 on 2", "1.0 on 1"]
