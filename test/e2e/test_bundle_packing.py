"""What `tutti push` packs for a `bundle` key."""

import http.server
import io
import json
import os
import random
import re
import subprocess
import threading
import zipfile

import pytest
from harness import ROOT, free_address
from isolation_harness import job
from login_harness import LoginNode, tutti_at
from packing_cases import (
    Packed,
    check_packing,
    each_packing_case,
    rejected_names,
    start_shared_node,
    stored_names,
)

NAMES = ["a", "b", "a.log", "b.log", "data", "x y", "#n"]
PATTERNS = [
    "a",
    "b/",
    "/a",
    "*.log",
    "!a.log",
    "!b",
    "data/*",
    "data/**",
    "**/b",
    "a/**/b.log",
    "[ab].l?g",
    "x y  ",
    "\\#n",
    "#n",
    "*/a",
    "!data/a",
    "/data/b/",
]


def definition(name, jobs, **keys):
    return "tutti: 2\nworkflow: " + json.dumps({"id": name, "jobs": jobs} | keys)


def git(directory, *arguments):
    options = ["user.name=a", "user.email=a@example.com", "protocol.file.allow=always"]
    words = [word for option in options for word in ("-c", option)]
    return subprocess.check_output(["git", *words, *arguments], cwd=directory, text=True)


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    started = start_shared_node(tmp_path_factory.mktemp("shared"))
    yield started
    started.stop()


def write(directory, files):
    for name, content in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_bytes(content.encode())


def push_project(node, root, bundle="./code", code=0):
    write(root, {"flow.yaml": definition("packed", [job("true", bundle=bundle)])})
    return node.tutti("push", root / "flow.yaml", code=code)


def stored_bundle(node):
    digest = re.search(
        r"blob:sha256:(\w+)", json.dumps(node.get("/workflows/packed/versions/latest"))
    )[1]
    return node.call("GET", f"/workflows/packed/blobs/{digest}").body


def packed_names(node, root):
    push_project(node, root)
    return set(zipfile.ZipFile(io.BytesIO(stored_bundle(node))).namelist())


@each_packing_case
def test_the_cli_follows_the_rule_of_all_packers(node, shared, tmp_path, case):
    def pack(root):
        write(root, {"flow.yaml": definition(tmp_path.name, [job("true")], bundle=".")})
        undecided = rejected_names(shared.tutti("push", root / "flow.yaml", code=None))
        assert (shared.call("GET", f"/workflows/{tmp_path.name}/overview").status == 404) == bool(
            undecided
        )
        messages = node.tutti("push", root / "flow.yaml").stderr
        return Packed(stored_names(node, tmp_path.name), undecided, messages)

    check_packing(case, tmp_path, pack)


@pytest.mark.parametrize("is_checkout", [False, True])
def test_the_files_that_a_definition_names_need_not_be_tracked(shared, tmp_path, is_checkout):
    jobs = [
        {"job": {"id": "a", "type": "shell", "script": {"file": "code/run.sh"}}},
        {"job": {"id": "b", "notebook": {"input_path": "./report.ipynb"}}},
    ]
    write(tmp_path, {"flow.yaml": definition("named", jobs, bundle="./code")})
    write(tmp_path / "code", {"run.sh": "true", "report.ipynb": "{}", ".gitignore": ""})
    if is_checkout:
        git(tmp_path, "init", "-q")
        git(tmp_path, "add", "code/.gitignore")
    assert "not track" not in shared.tutti("push", tmp_path / "flow.yaml").stderr
    assert stored_names(shared, "named") == {"run.sh", "report.ipynb", ".gitignore"}


@pytest.mark.parametrize(
    "words",
    [
        ("push", "b.yaml"),
        ("push", "b.yaml", "--dry-run"),
        ("run", "b.yaml"),
        ("run", "b.yaml", "--trial"),
        ("push", "."),
        ("push", "project"),
        ("push", "project", "--env", "test"),
        ("template", "push", "template.yaml"),
    ],
    ids=" ".join,
)
def test_no_command_uploads_an_undecided_file_to_a_shared_server(shared, tmp_path, words):
    write(tmp_path, {"a.yaml": definition("stopped.a", [job("true")]), "code/token.txt": "x"})
    workflow = definition("stopped.b", [job("true")], bundle="./code")
    if "project" in words:
        files = {
            "tutti.yaml": "project: {name: stopped}",
            "b.yaml": workflow,
            "code/token.txt": "x",
        }
        write(tmp_path / "project", files)
    elif "template" in words:
        template = "{name: stopped, bundle: ./code, job: {type: shell, script: ls}}"
        write(tmp_path, {"template.yaml": f"tutti: 2\ntemplate: {template}"})
    else:
        write(tmp_path, {"b.yaml": workflow})
    done = tutti_at(tmp_path, *words, code=None, TUTTI_SERVER=shared.url, TUTTI_USER="ana")
    assert rejected_names(done) == ["token.txt"]
    assert "stopped" not in json.dumps([shared.get("/workflows"), shared.get("/job-templates")])


def test_the_definitions_of_a_project_name_files_for_each_other(shared, tmp_path):
    write(tmp_path, {"tutti.yaml": "project: {name: both}"})
    for name in "ab":
        jobs = [{"job": {"id": "a", "type": "shell", "script": {"file": f"{name}.sh"}}}]
        write(
            tmp_path,
            {f"{name}.yaml": definition(f"both.{name}", jobs, bundle="."), f"{name}.sh": "ls"},
        )
    shared.tutti("push", tmp_path)
    git(tmp_path, "init", "-q")
    git(tmp_path, "add", ".")
    write(tmp_path, {"new.csv": ""})
    assert shared.tutti("push", tmp_path).stderr.count("Git does not track new.csv,") == 1


@pytest.mark.parametrize(
    "options",
    [("--listen",), ("--executor-listen",), ("--http-allowed-hosts", "tutti.example.com")],
    ids=lambda options: options[0],
)
def test_a_server_for_other_machines_is_shared(start_node, tmp_path, options):
    server = start_node("--shards", 1, *options, *[free_address()] * (len(options) == 1))
    write(tmp_path, {"code/token.txt": "x"})
    assert rejected_names(push_project(server, tmp_path, code=None)) == ["token.txt"]


def test_a_server_with_authentication_is_shared(tmp_path):
    write(
        tmp_path,
        {"code/token.txt": "x", "flow.yaml": definition("a", [job("true")], bundle="./code")},
    )
    server = LoginNode(tmp_path, "--shards", 1)
    try:
        for token in (server.admin_token, server.token("bo")):
            done = tutti_at(
                tmp_path, "push", "flow.yaml", code=None, TUTTI_SERVER=server.url, TUTTI_TOKEN=token
            )
            assert rejected_names(done) == ["token.txt"]
    finally:
        server.stop()


@pytest.mark.parametrize("owner", ["{uid}@another-machine", "1{uid}@{boot_id}"])
def test_the_server_of_another_machine_or_account_is_shared_on_loopback(node, tmp_path, owner):
    uid, boot_id = (status := node.get("/node"))["private_to"].split("@")
    body = json.dumps(status | {"private_to": owner.format(uid=uid, boot_id=boot_id)}).encode()

    class Tunnel(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    write(
        tmp_path,
        {"code/token.txt": "x", "flow.yaml": definition("a", [job("true")], bundle="./code")},
    )
    with http.server.HTTPServer(("127.0.0.1", 0), Tunnel) as tunnel:
        threading.Thread(target=tunnel.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{tunnel.server_port}"
        done = tutti_at(tmp_path, "push", "flow.yaml", code=None, TUTTI_SERVER=url)
        tunnel.shutdown()
    assert rejected_names(done) == ["token.txt"]


@pytest.mark.parametrize("flag", ["--in-place", "--no-in-place"])
def test_a_local_server_also_runs_with_untracked_files(tmp_path, flag):
    write(tmp_path / "code", {"a.yaml": definition("a", [job("test -f new.csv")], bundle=".")})
    git(tmp_path / "code", "init", "-q")
    git(tmp_path / "code", "add", ".")
    write(tmp_path / "code", {"new.csv": ""})
    words = ("run", "a.yaml", flag, "--data", tmp_path / "data")
    done = tutti_at(tmp_path / "code", *words, TUTTI_SHARDS=1, XDG_STATE_HOME=tmp_path)
    assert "not track" not in done.stderr


@pytest.mark.parametrize("seed", range(6))
def test_a_bundle_has_the_files_in_any_form_of_index(shared, tmp_path, seed):
    chance, top, module = random.Random(seed), tmp_path / "main", tmp_path / "module"
    parts = ["a", "b c", "größe", "x" * 200]
    names = [
        "/".join([*chance.choices(parts, k=chance.randrange(4)), "f" * chance.randint(1, 9)])
        for _ in range(20)
    ]
    for directory, files in ((module, ["a.sql"]), (top, names)):
        write(directory / "code", dict.fromkeys(files, ""))
        git(directory, "init", "-q", f"--object-format={['sha1', 'sha256'][seed // 3]}")
        git(directory, "add", ".")
        git(directory, "commit", "-qm", "a")
    if seed % 2:
        git(top, "worktree", "add", "-q", top := tmp_path / "tree")
    git(top, "submodule", "add", "-q", module, "code/module")
    write(top / "code", {"announced": "", "token.txt": "", "module/code/token.txt": ""})
    if seed % 3:  # Such an entry has extended flags.
        git(top, "add", "--intent-to-add", "code/announced")
    git(top, "update-index", f"--index-version={2 + seed % 3}")
    listed = git(top / "code", "ls-files", "-z", "--recurse-submodules")
    assert packed_names(shared, top) == set(listed.split("\0")[:-1])
    git(top, "update-index", "--split-index")
    assert "token.txt" in rejected_names(push_project(shared, top, code=None))


def test_a_bundle_depends_only_on_names_contents_and_executable_bits(node, tmp_path):
    files = {"code/b.py": "b", "code/lib/a.py": "a", "code/ü.txt": ""}
    bundles = []
    for root, order in (
        (tmp_path / "one", files),
        (tmp_path / "two", dict(reversed(files.items()))),
    ):
        write(root, order)
        os.utime(root / "code/b.py", (len(bundles) * 10**9,) * 2)
        (root / "code/b.py").chmod(0o600 if bundles else 0o664)
        push_project(node, root)
        bundles.append(stored_bundle(node))
    assert bundles[0] == bundles[1]
    (root / "code/b.py").chmod(0o700)
    push_project(node, root)
    assert stored_bundle(node) != bundles[0]


def test_credentials_and_caches_stay_out_unless_tuttiignore_includes_them(node, tmp_path):
    left_out = [
        ".env",
        "conf/.env.prod",
        "tls.key",
        ".ssh/config",
        "env/pyvenv.cfg",
        "env/x.py",
        "__pycache__/a.pyc",
        "big.csv",
    ]
    write(
        tmp_path / "code",
        dict.fromkeys([*left_out, "main.py", "ca.pem"], "x")
        | {".tuttiignore": "\ufeff*.csv\r\n!ca.pem\r\n", ".gitignore": "!.env\n"},
    )
    assert packed_names(node, tmp_path) == {"main.py", "ca.pem", ".tuttiignore", ".gitignore"}
    (tmp_path / "code/.tuttiignore").write_text("*.csv\r\n", encoding="utf-16")
    assert "save it as UTF-8" in push_project(node, tmp_path, code=None).stderr


def test_each_entry_of_the_shared_exclusion_list_is_left_out(node, tmp_path):
    lists = json.loads((ROOT / "config/bundle_exclusions.json").read_text())

    def samples(patterns):
        return [
            "lib/" + pattern.lstrip("!").replace("*", "x").replace("/", "/file")
            for pattern in patterns
        ]

    patterns = lists["generated"] + lists["credentials"]
    kept = [
        "main.py",
        "store/format",
        *samples(lists["generated_in_python_projects"]),
        *samples(x for x in patterns if x.startswith("!")),
    ]
    installations = [
        f"{names[0]}-directory/{name}" for names in lists["installation_markers"] for name in names
    ]
    write(tmp_path / "code", dict.fromkeys([*kept, *samples(patterns), *installations], "x"))
    assert packed_names(node, tmp_path) == set(kept)


def test_a_push_names_what_it_leaves_out_and_how_to_include_it(node, tmp_path):
    left_out = [".gnupg/a", ".kube/config", "conda/conda-meta/history"]
    write(tmp_path / "code", dict.fromkeys([*left_out, "main.py"], "x"))
    assert (
        ": .gnupg, .kube, conda. To include one, add the line !NAME to .tuttiignore"
        in push_project(node, tmp_path).stderr
    )
    write(
        tmp_path / "code",
        {".tuttiignore": "".join(f"!{name.partition('/')[0]}\n" for name in left_out)},
    )
    assert packed_names(node, tmp_path) == {*left_out, "main.py", ".tuttiignore"}


@pytest.mark.parametrize("seed", range(25))
@pytest.mark.sample(seed=range(8))
def test_a_bundle_has_the_files_that_git_does_not_ignore(node, tmp_path, seed):
    chance = random.Random(seed)
    paths = {"/".join(["code", *chance.choices(NAMES, k=chance.randint(1, 3))]) for _ in range(40)}
    files = {
        path: "x" for path in paths if not any(other.startswith(path + "/") for other in paths)
    } | {"code/main.py": "x"}
    directories = ["", "code/", chance.choice(sorted(files)).rpartition("/")[0] + "/"]
    write(
        tmp_path,
        files
        | {f"{where}.gitignore": "\n".join(chance.sample(PATTERNS, 3)) for where in directories},
    )
    git = ["git", "-c", "core.excludesFile=/dev/null"]
    subprocess.run([*git, "init", "-q", "--template=", tmp_path], check=True)
    listed = subprocess.run(
        [*git, "ls-files", "-zo", "--exclude-standard"],
        cwd=tmp_path / "code",
        check=True,
        capture_output=True,
        text=True,
    ).stdout
    assert packed_names(node, tmp_path) == set(listed.split("\0")[:-1])


def test_a_link_that_leads_outside_and_a_missing_directory_are_errors(node, tmp_path):
    write(tmp_path, {"code/main.py": "x"})
    (tmp_path / "code/shared").symlink_to("../flow.yaml")
    for bundle, cause in (("./code", "shared"), ({"dir": "absent"}, "absent")):
        done = push_project(node, tmp_path, bundle, code=None)
        assert done.returncode != 0
        assert cause in done.stdout + done.stderr


def test_the_bundle_of_a_workflow_goes_to_its_process_steps_also_in_loops(node, tmp_path):
    loop = {
        "foreach": {
            "id": "each",
            "loop_params": {"n": [1]},
            "jobs": [job("test -f main.py", "inner")],
        }
    }
    jobs = [
        job("test -f main.py"),
        {"job": {"id": "idle", "type": "noop"}},
        loop,
        job("test -f own.py -a ! -f main.py", "own", bundle={"dir": "other"}),
    ]
    write(
        tmp_path,
        {"main.py": "x", "other/own.py": "x", "flow.yaml": definition("shared", jobs, bundle=".")},
    )
    node.tutti("run", tmp_path / "flow.yaml")


def test_a_file_in_maestros_format_that_reads_its_param_bundle_keeps_the_value(node, tmp_path):
    text = definition("kept", [job('test "$bundle" = ./code', bundle="./code")], owner="ana")
    write(tmp_path, {"code/main.py": "x", "flow.yaml": text.removeprefix("tutti: 2\n")})
    node.tutti("run", tmp_path / "flow.yaml")
