"""Secrets: stored, given to each kind of step, masked, and sealed by a key that can change."""

import base64
import hashlib
import json
import os
import pty
import signal
import subprocess

import pytest
from harness import BIN, PATIENCE, Node, eventually
from secret_harness import Run, files_with, push_job, serving, set_secret
from yaml_format import maestro_format

VALUE = 'Zq8vK2mw"pä$x\\/end'
MARK = VALUE[:8]
PASSWORD = {"PW": {"secret": "db/password"}}
HASH = 'printf %s "$PW" | sha256sum'


def hashed(value):
    return (
        hashlib.sha256(value if isinstance(value, bytes) else value.encode()).hexdigest() + "  -\n"
    )


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("node")
    papermill = folder / "papermill"
    papermill.write_text(f'#!/bin/sh\n{HASH}; echo "$PW"\n')
    papermill.chmod(0o755)
    started = Node(
        folder, "--shards", 2, "--http-step-hosts", "127.0.0.1", "--papermill", papermill
    )
    set_secret(started, "db/password", VALUE)
    yield started
    started.stop()


def test_a_step_gets_variables_and_files_and_nothing_stores_them(node):
    lines = "first-line-of-key\nsecond-line-of-key\n"
    set_secret(node, "tls/key", lines)
    push_job(
        node,
        "leaky",
        env=PASSWORD | {"PLAIN": "visible-text"},
        secrets={"KEY": {"secret": "tls/key", "as": "file"}},
        script=f"""{HASH}; sha256sum < "$KEY"; echo "$PLAIN $PW"; tail -n1 "$KEY"; printf %s "$PW" | base64
                 printf %s "$PW" | head -c5; sleep 0.1; printf '%s\\n' "$PW" | tail -c+6
                 python3 -c 'import json, os; print(json.dumps(dict(url="u:" + os.environ["PW"])))' > "$TUTTI_OUTPUT"
             """,
    )
    run = Run(node, "leaky")
    assert run.log() == hashed(VALUE) + hashed(lines) + "visible-text ***\n***\n***\n***\n"
    assert run.attempt()["params"]["url"]["evaluated_result"] == "u:***"
    push_job(node, "failing", secrets=PASSWORD, script='echo "bad password $PW" >&2; exit 1')
    assert "bad password ***" in Run(node, "failing").failure()
    assert files_with(node, "visible-text")
    # The file that the step wrote itself goes a moment after its end.
    eventually(lambda: files_with(node, MARK) == files_with(node, "second-line") == [])


def test_a_secret_is_masked_as_programs_quote_it(node):
    set_secret(node, "quoted", f"{MARK}'s \\\"(~*)+" + "long" * 20)
    push_job(
        node,
        "quoting",
        interpreter="python3",
        secrets={"PW": {"secret": "quoted"}},
        script="""if True:
        import os, subprocess, urllib.parse
        pw = os.environ["PW"]
        print([pw], pw.replace("'", "''"), urllib.parse.quote(pw, safe="!*'()"))
        subprocess.run(["bash", "-c", 'exec 2>&1; echo "$PW" | base64 | tail -n1; set -x; : "$PW"'])
        escaped = "".join(f"\\\\u{ord(x):04X}" for x in pw)
        open(os.environ["TUTTI_OUTPUT"], "w").write('{"filed": "%s"}' % escaped)
        print(os.environ["MAESTRO_OUTPUT_START"], '{"printed": "%s"}' % escaped, os.environ["MAESTRO_OUTPUT_END"])""",
    )
    run = Run(node, "quoting")
    quoted, encoded, traced = run.log().splitlines()[:3]
    assert (quoted, encoded[:3], traced) == ("['***'] *** ***", "***", "+ : '***'")
    assert [run.attempt()["params"][x]["evaluated_result"] for x in ("filed", "printed")] == [
        "***",
        "***",
    ]
    push_job(node, "bare", secrets=PASSWORD, script="""printf '{"n": %s}' "$PW" > $TUTTI_OUTPUT""")
    assert "contains the secret [db/password]" in Run(node, "bare").failure()


def test_a_notebook_gets_secrets(node):
    push_job(
        node,
        "book",
        type="notebook",
        secrets=PASSWORD,
        notebook={"input_path": "in", "output_path": "out"},
    )
    assert Run(node, "book").log() == hashed(VALUE) + "***\n"


def test_rotation_needs_no_push_and_files_are_read_as_people_save_them(node):
    push_job(
        node,
        "rotated",
        secrets={"F": {"secret": "turn", "as": "file"}},
        script='sha256sum < "$F"',
        retry={"platform": 3},
    )
    largest = bytes(range(256)) * 128
    for saved, flags, value in (
        (b"\xef\xbb\xbfwindows\r\n", (), "windows"),
        (b"as is\n", ("--raw",), "as is\n"),
        (largest, (), largest),
    ):
        (node.folder / "value").write_bytes(saved)
        node.tutti("secret", "set", "turn", "--file", "value", *flags)
        assert Run(node, "rotated").log() == hashed(value)
    assert [
        x["version"] for x in json.loads(node.tutti("secret", "list", "tu").stdout)["elements"]
    ] == [3]
    push_job(node, "binary", secrets={"F": {"secret": "turn"}}, script="exit 0")
    assert "as: file" in Run(node, "binary").failure()
    node.tutti("secret", "delete", "turn")
    assert "unknown secret [turn]" in Run(node, "rotated").failure()


def test_a_value_comes_from_a_pipe_or_unseen_from_a_terminal(node):
    command = [BIN / "tutti", "-s", node.url, "secret", "set"]
    subprocess.run([*command, "piped"], input=b"from-pipe\n", check=True, timeout=PATIENCE)
    keyboard, terminal = pty.openpty()
    with subprocess.Popen([*command, "typed"], stdin=terminal, stdout=terminal, stderr=terminal):
        os.close(terminal)
        shown = os.read(keyboard, 1000)
        os.write(keyboard, b"from-keys\n")
        while b"Stored" not in shown:
            shown += os.read(keyboard, 1000)
    os.close(keyboard)
    assert b"from-keys" not in shown
    push_job(
        node,
        "both",
        env={"A": {"secret": "piped"}, "B": {"secret": "typed"}},
        script=f"PW=$A$B; {HASH}",
    )
    assert Run(node, "both").log() == hashed("from-pipefrom-keys")


def test_bad_values_and_names_are_refused_without_quoting_the_value(node):
    assert "standard input" in node.tutti("secret", "set", "bad", "in-argv", code=2).stderr
    for name, body, status in (
        ("bad", {"value": "abc"}, 400),
        ("bad", {"value": MARK * 4097}, 413),
        ("bad", MARK, 400),
        ("bad", {"valeu": MARK}, 400),
        ("bad/../x", {"value": MARK}, 400),
        ("bad*", {"value": MARK}, 400),
    ):
        answer = node.call("PUT", f"/secrets?name={name}", body)
        assert (answer.status, MARK.encode() in answer.body) == (status, False)
    assert node.get("/secrets?prefix=bad")["elements"] == []


def test_the_list_is_paged(node):
    for name in "abc":
        set_secret(node, f"page/{name}", "value")
    info = node.get("/secrets?prefix=page/&first=2")["page_info"]
    assert info == {"has_next_page": True, "end_cursor": "page/b"}
    assert [x["name"] for x in node.get("/secrets?prefix=page/&cursor=page/b")["elements"]] == [
        "page/c"
    ]


@pytest.mark.parametrize(
    ("keys", "complaint"),
    [
        ("secrets: {A: {secret: 'db/${x}'}}", "name of a secret"),
        ("secrets: {a-b: {secret: x}}", "name of a variable"),
        ("secrets: {TUTTI_TOKEN: {secret: x}}", "reserved"),
        ("env: {A: {secret: x, as: pipe}}", "pipe"),
        ("env: {A: {secret: x}}, secrets: {A: {secret: y}}", "twice"),
    ],
)
def test_a_wrong_reference_is_refused_at_the_push(node, keys, complaint):
    file = node.file(
        "workflow: {id: wrong, jobs: [job: {id: a, type: shell, script: ls, " + keys + "}]}"
    )
    assert complaint in node.tutti("push", file, code=4).stderr


@maestro_format()
def test_params_never_become_references(node):
    push_job(
        node,
        "plain",
        secret="db/password",
        secrets={"PW": "db/password"},
        script='set +u; echo "[$PW] $secret $given"',
    )
    reference = {"type": "STRING_MAP", "value": {"secret": "db/password"}}
    run = Run(
        node,
        "plain",
        run_params={"given": reference, "secrets": {"type": "MAP", "value": {"PW": reference}}},
    )
    assert run.log() == '[] db/password {"secret":"db/password"}\n'


def test_references_survive_a_conversion(node):
    push_job(node, "converted", env=PASSWORD, script="ls")
    as_json = node.tutti("workflow", "convert", "workflow.yaml").stdout
    as_yaml = node.tutti("workflow", "convert", node.file(as_json, "w.json")).stdout
    with maestro_format():
        again = json.loads(node.tutti("workflow", "convert", node.file(as_yaml)).stdout)
    assert again["workflow"]["steps"][0]["step"]["secrets"] == PASSWORD


def test_an_http_step_sends_a_header_and_masks_the_answer(node):
    seen = []

    def echo(request, _):
        seen.append(request.headers["Authorization"])
        return 200, seen

    set_secret(node, "api/token", MARK)
    with serving(echo) as url:
        headers = {"Authorization": {"secret": "api/token", "prefix": "Bearer "}}
        push_job(node, "call", type="http", http={"url": url, "method": "GET", "headers": headers})
        assert (
            Run(node, "call").attempt()["params"]["response_body"]["evaluated_result"]
            == '["Bearer ***"]'
        )
        set_secret(node, "api/token", MARK + "\r\nOther: header")
        assert "Authorization" in Run(node, "call").failure()
        node.ok("DELETE", "/secrets?name=api/token")
        assert "unknown secret" in Run(node, "call").failure()
    assert seen == [f"Bearer {MARK}"]
    assert files_with(node, MARK) == []


class Kubernetes:
    """Keeps one pod and one Secret."""

    def __init__(self, log=f"it is {VALUE}\n", phase="Running"):
        self.objects = {}
        self.log = log
        self.phase = phase

    def __call__(self, request, body):
        kind, *name = request.path.split("?")[0].split("/")[5:]
        if request.command == "POST":
            body["metadata"] |= {"uid": "u1", "resourceVersion": "1"}
            return 409 if kind in self.objects else 201, self.objects.setdefault(
                kind, body | {"status": {"phase": self.phase}}
            )
        if not name:
            pods = [x for key, x in self.objects.copy().items() if key == "pods"]
            return 200, "" if "watch=1" in request.path else {
                "metadata": {"resourceVersion": "1"},
                "items": pods,
            }
        if name[-1] == "log":
            return 200, self.log
        if kind not in self.objects:
            return 404, {}
        if request.command == "PATCH":
            self.objects[kind]["metadata"] |= body["metadata"]
        return 200, self.objects.pop(kind) if request.command == "DELETE" else self.objects[kind]


def test_a_pod_gets_a_secret_that_is_masked_after_a_rotation_and_a_restart(start_node):
    kubernetes = Kubernetes()
    with serving(kubernetes) as url:
        node = start_node("--shards", 2, "--kubernetes-api", url)
        push_job(
            node,
            "pod",
            type="kubernetes",
            kubernetes={"image": "busybox", "env": PASSWORD},
            secrets={"F": {"secret": "db/password", "as": "file"}},
        )
        assert "unknown secret" in Run(node, "pod").failure()
        set_secret(node, "db/password", VALUE)
        run = Run(node, "pod")
        pod = eventually(lambda: kubernetes.objects.get("pods"))
        secret = kubernetes.objects["secrets"]
        name = secret["metadata"]["name"]
        assert secret["data"] == dict.fromkeys(
            ("PW", "F"), base64.b64encode(VALUE.encode()).decode()
        )
        variables = {x["name"]: x for x in pod["spec"]["containers"][0]["env"]}
        assert variables["PW"]["valueFrom"] == {
            "secretKeyRef": {"name": name, "key": "PW", "optional": False}
        }
        assert variables["TUTTI_TLS_SERVER_NAME"]["valueFrom"]["secretKeyRef"]["name"] == name
        assert (
            variables["F"]["value"]
            == pod["spec"]["containers"][0]["volumeMounts"][0]["mountPath"] + "/F"
        )
        assert pod["spec"]["volumes"][0]["secret"] == {
            "secretName": name,
            "items": [{"key": "F", "path": "F"}],
        }
        assert MARK not in json.dumps(pod)
        assert eventually(lambda: secret["metadata"].get("ownerReferences"))[0]["uid"] == "u1"
        set_secret(node, "db/password", "rotated")
        node.stop(signal.SIGKILL)
        pod["status"]["phase"] = "Succeeded"
        run.node = start_node(*node.options, folder=node.folder)
        assert "it is ***" in json.dumps(run.attempt()["artifacts"])
        eventually(lambda: "secrets" not in kubernetes.objects)
    assert files_with(node, MARK) == []


@pytest.mark.parametrize("env", [{}, PASSWORD], ids=["without-secrets", "with-secrets"])
def test_a_pod_finds_the_server_and_its_blob_scope_without_authentication(start_node, env):
    kubernetes = Kubernetes()
    with serving(kubernetes) as url:
        node = start_node(
            "--shards", 1, "--kubernetes-api", url, "--step-server", "http://tutti.example:8080"
        )
        set_secret(node, "db/password", VALUE)
        push_job(
            node, "pod", type="kubernetes", kubernetes={"image": "busybox", "env": env | {"A": "b"}}
        )
        Run(node, "pod")
        variables = eventually(lambda: kubernetes.objects.get("pods"))["spec"]["containers"][0][
            "env"
        ]
    # The kubelet skips an optional reference to a key that the Secret does not have.
    keys = kubernetes.objects.get("secrets", {}).get("data", {})
    server = [
        entry
        for entry in variables
        if entry["name"] == "TUTTI_SERVER"
        and (
            "TUTTI_SERVER" in keys
            or not entry.get("valueFrom", {}).get("secretKeyRef", {}).get("optional")
        )
    ]
    assert server == [{"name": "TUTTI_SERVER", "value": "http://tutti.example:8080"}]
    assert {"name": "TUTTI_BLOB_SCOPE", "value": "pod/1"} in variables


def test_a_masked_output_of_a_pod_is_marked(start_node):
    kubernetes = Kubernetes(
        f"MAESTRO_OUTPUT_START_TOKEN {json.dumps({'url': 'db:' + VALUE})} MAESTRO_OUTPUT_END_TOKEN",
        "Succeeded",
    )
    with serving(kubernetes) as url:
        node = start_node("--shards", 2, "--kubernetes-api", url)
        set_secret(node, "db/password", VALUE)
        push_job(node, "pod", type="kubernetes", kubernetes={"image": "busybox", "env": PASSWORD})
        output = Run(node, "pod").attempt()["params"]["url"]
    assert output.items() >= {"evaluated_result": "db:***", "masked_secret": "db/password"}.items()


def test_a_process_keeps_its_secret_while_the_server_restarts(
    node, start_node, tmp_path, monkeypatch
):
    (tmp_path / "secret-key").write_text(node.tutti("secret", "keygen").stdout)
    monkeypatch.setenv("CREDENTIALS_DIRECTORY", str(tmp_path))
    first = start_node("--shards", 2)
    set_secret(first, "db/password", VALUE)
    assert not (first.data / "secret.key").exists()
    push_job(
        first,
        "long",
        secrets=PASSWORD | {"F": {"secret": "db/password", "as": "file"}},
        script=f'cd {tmp_path}; touch begun; until [ -e go ]; do sleep 0.05; done; echo "$PW" $(cat "$F")',
    )
    run = Run(first, "long")
    eventually((tmp_path / "begun").exists)
    first.ok("DELETE", "/secrets?name=db/password")
    first.stop(signal.SIGKILL)
    leaks = [x for x in files_with(first, MARK) if x.resolve().is_relative_to(first.folder)]
    run.node = start_node(folder=first.folder)
    (tmp_path / "go").touch()
    assert (run.log(), leaks) == ("*** ***\n", [])


def test_a_node_does_not_start_with_a_bad_key_file(tmp_path):
    (tmp_path / "key").write_text("# comment\nmy-passphrase\n")
    done = subprocess.run(
        [BIN / "tuttid", "--data", "data", "--http", "127.0.0.1:0", "--secret-key-file", "key"],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )
    assert done.returncode > 0
    assert "line 2" in done.stderr
    assert "my-passphrase" not in done.stderr


def test_the_key_changes_while_the_node_runs(start_node):
    node = start_node("--shards", 2)
    for name in ("db/password", *range(100)):
        set_secret(node, name, VALUE)
    push_job(node, "reader", secrets=PASSWORD, script=HASH)
    file = node.data / "secret.key"
    assert file.stat().st_mode & 0o077 == 0
    old, new = file.read_text(), node.tutti("secret", "keygen").stdout
    file.write_text(new)
    assert "which node 1 does not have" in Run(node, "reader").failure()
    assert "not on this node" in node.tutti("secret", "-o", "text").stdout
    assert node.call("PUT", "/secrets?name=other", {"value": "value"}).status == 412
    file.write_text(f"\ufeff{new}\n# old\n{old}".replace("\n", "\r\n"))
    assert Run(node, "reader").log() == hashed(VALUE)
    assert json.loads(node.tutti("secret", "reseal").stdout)["resealed"] == 101
    file.write_text(new.strip())
    assert Run(node, "reader").log() == hashed(VALUE)
