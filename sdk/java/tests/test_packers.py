"""The CLI, Python and Java pack the same files. Jupyter and Airflow use Python's packer, and Metaflow ships its own code package."""

import io
import random
import re
import subprocess
import zipfile

import pytest
from front_ends import stored_steps
from harness import ROOT
from java_harness import ENVIRONMENT, SHORT_LIVED_JVM, run
from packing_cases import Packed, check_packing, each_packing_case, start_shared_node

from tutti._project.bundle import build_bundle

KEPT = [
    "main.sh",
    "größe ü.txt",
    "keep.log",
    "sub/top",
    "sub/b.log",
    "ca.pem",
    "small.csv",
    "keys.txt",
    "format/a",
    "env/settings",
    "logs/x",
]
KEPT_HIDDEN = [".env.example", ".editorconfig", ".gitignore", ".tuttiignore", "sub/.gitignore"]
LEFT_OUT = [
    "id_rsa",
    "sub/id_ed25519.bak",
    "server.key",
    "prod.env",
    ".env",
    ".env.local",
    "sub/key.pem",
    "store.jks",
    ".ssh/config",
    ".aws/config",
    "__pycache__/a.pyc",
    ".mypy_cache/a",
    "venv/pyvenv.cfg",
    "venv/bin/python",
    "conda/conda-meta/history",
    "node/format",
    "node/store/a",
    "node/runs/a",
    "a.log",
    "top",
    "build/a",
    "sub/own",
    "big.csv",
    "notes.md",
    "outer.tmp",
    "excluded",
    "logs/1",
]
IGNORE_FILES = {
    ".gitignore": "\ufeff*.log\r\n!keep.log\r\n/top\r\nbuild/ \r\n!prod.env\r\n*.csv\r\nlogs/[[:digit:]]",
    "sub/.gitignore": "own\n!b.log",
    ".tuttiignore": "!ca.pem\n!small.csv\n*.md\n",
    "../.gitignore": "*.tmp\n",
    "../.git/info/exclude": "excluded\n",
}
NAMES = ["a", "b", "ab", "a.b", "1", "a b", "#a", "!b", "[a]", "a+", "é"]
GLOBS = [
    "a",
    "b",
    "a*",
    "*b",
    "*",
    "**",
    "a?",
    "[ab]",
    "[!a1]*",
    "[0-9]",
    "[[:digit:]]",
    "a.b",
    "a b",
    "\\#a",
    "\\!b",
    "\\[a]",
    "a+",
    "é",
]


def write(root, files):
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def names_in(archive):
    return {
        name
        for name in zipfile.ZipFile(io.BytesIO(archive)).namelist()
        if not name.startswith(".tutti/lib/")
    }


def stored_files(node, workflow_id):
    digest = stored_steps(node, workflow_id)["list"]["params"]["bundle"]["value"].removeprefix(
        "blob:sha256:"
    )
    response = node.call("GET", f"/workflows/{workflow_id}/blobs/{digest}")
    response.require_success()
    return names_in(response.body)


def check_packers(jar, node, expected):
    """`expected` has the files of each directory. Java also leaves out hidden files."""
    run(
        "java",
        *SHORT_LIVED_JVM,
        "-cp",
        jar,
        ROOT / "sdk/java/tests/Packed.java",
        *expected,
        cwd=node.folder,
        TUTTI_SERVER=node.url,
        LC_ALL="C.UTF-8",
    )
    for root, files in expected.items():
        job = "{job: {id: list, type: shell, script: 'true'}}"
        definition = root.with_suffix(".yaml")
        definition.write_text(
            f"tutti: 2\nworkflow: {{id: cli-{root.name}, bundle: ./{root.name}, jobs: [{job}]}}"
        )
        node.tutti("push", definition)
        rules = (root / ".gitignore").read_text()
        assert stored_files(node, f"cli-{root.name}") == files, rules
        assert names_in(build_bundle(str(root), [], {}, whole_project=True).data) == files, rules
        assert stored_files(node, f"java-{root.name}") == {
            f"{root.name}/{name}" for name in files if "/." not in f"/{name}"
        }, rules


@pytest.mark.parametrize(
    "directory", ["sdk/python/src/tutti/_project", "sdk/java/src/main/resources/tutti"]
)
def test_each_package_has_a_copy_of_the_exclusions(directory):
    original = "config/bundle_exclusions.json"
    assert (ROOT / directory / "bundle_exclusions.json").read_bytes() == (
        ROOT / original
    ).read_bytes(), f"cp {original} {directory}"


def test_all_packers_leave_out_the_same_files(jar, node, tmp_path):
    write(tmp_path / "project", dict.fromkeys(KEPT + KEPT_HIDDEN + LEFT_OUT, "") | IGNORE_FILES)
    check_packers(jar, node, {tmp_path / "project": {*KEPT, *KEPT_HIDDEN}})


def test_a_wildcard_includes_no_excluded_directory(jar, node, tmp_path):
    files = [
        "a.py",
        "sub/b.py",
        "venv/pyvenv.cfg",
        "venv/c.py",
        ".ssh/d.py",
        "__pycache__/e.py",
        "named/pyvenv.cfg",
        "named/f.py",
        ".gitignore",
    ]
    write(
        tmp_path / "only", dict.fromkeys(files, "") | {".tuttiignore": "*\n!*/\n!*.py\n!named/\n"}
    )
    check_packers(jar, node, {tmp_path / "only": {"a.py", "sub/b.py", "named/f.py"}})


def push_with_java(jar, node, root):
    return subprocess.run(
        ["java", *SHORT_LIVED_JVM, "-cp", jar, ROOT / "sdk/java/tests/Packed.java", root],
        capture_output=True,
        text=True,
        env=ENVIRONMENT | {"TUTTI_SERVER": node.url, "LC_ALL": "C.UTF-8"},
        check=False,
    )


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    started = start_shared_node(tmp_path_factory.mktemp("shared"))
    yield started
    started.stop()


@each_packing_case
def test_java_follows_the_rule_of_all_packers(jar, node, shared, tmp_path, case):
    def pack(root):
        done = push_with_java(jar, server := shared, root)
        undecided = (
            re.findall(rf"{root}/(.*?)(?:, |\. Run)", done.stderr) if done.returncode else []
        )
        if undecided:
            done = push_with_java(jar, server := node, root)
        assert done.returncode == 0, done.stderr
        files = [name.removeprefix("code/") for name in stored_files(server, "java-code")]
        return Packed(files, undecided, done.stderr)

    check_packing(case, tmp_path, pack)


def test_java_packs_the_whole_output_of_a_build(jar, node, tmp_path):
    write(
        tmp_path,
        {
            ".git/HEAD": "",
            ".gitignore": "*.jar\nbuild/\n",
            "build/install/app/lib/app.jar": "",
            "build/install/app/run": "",
        },
    )
    assert "left out" not in push_with_java(jar, node, tmp_path / "build/install/app").stderr
    assert stored_files(node, "java-app") == {"app/lib/app.jar", "app/run"}


def random_tree(generator):
    def pattern():
        glob = "/".join(generator.choices(GLOBS, k=generator.choice([1, 1, 2, 3])))
        return (
            generator.choice(["", "", "!"])
            + generator.choice(["", "", "/"])
            + glob
            + generator.choice(["", "", "/", " "])
        )

    paths = {"/".join(generator.choices(NAMES, k=generator.randint(1, 4))) for _ in range(60)}
    files = [
        path for path in sorted(paths) if not any(other.startswith(f"{path}/") for other in paths)
    ]
    return dict.fromkeys([*files, "kept"], "") | {
        ".gitignore": "\n".join([*(pattern() for _ in range(5)), "!/kept"])
    }


def test_all_packers_read_gitignore_as_git_does(jar, node, tmp_path):
    subprocess.run(["git", "init", "-q", tmp_path], check=True)
    expected = {}
    for seed in range(12):
        root = tmp_path / f"seed{seed}"
        write(root, random_tree(random.Random(seed)))
        listed = subprocess.check_output(
            ["git", "ls-files", "-z", "--others", "--exclude-per-directory=.gitignore"],
            cwd=root,
            text=True,
        )
        expected[root] = set(listed.split("\0")[:-1])
    check_packers(jar, node, expected)
