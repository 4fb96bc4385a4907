"""Masking finds what real programs print, and never changes a value that is used."""

import json
import random
import shutil
import string

import pytest
import skips
from harness import Node, eventually
from secret_harness import Run, files_with, push_job, serving, set_secret

USER = {"U": {"secret": "db/user"}}
FOLDER = '{"folder": "exports/analytics", "rate": 0.10, "plain": "a***b"}'
NAMED = "contains the secret [db/user]"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("node")
    papermill = folder / "papermill"
    papermill.write_text(f"#!/bin/sh\necho '{FOLDER}' > \"$TUTTI_OUTPUT\"\n")
    papermill.chmod(0o755)
    started = Node(
        folder, "--shards", 2, "--http-step-hosts", "127.0.0.1", "--papermill", papermill
    )
    set_secret(started, "db/user", "analytics")
    yield started
    started.stop()


def export(outputs=FOLDER, **keys):
    return {
        "job": {
            "id": "export",
            "type": "shell",
            "secrets": USER,
            "script": f"echo '{outputs}' > $TUTTI_OUTPUT",
        }
        | keys
    }


def use(script="echo $export__folder", **keys):
    return {"job": {"id": "use", "type": "shell", "script": script} | keys}


def workflow(name, *jobs):
    return "workflow: " + json.dumps(
        {"id": name, "owner": "ana", "dag": "sequential", "jobs": jobs}
    )


def failure(node, name, *jobs):
    node.run(workflow(name, *jobs), code=1)
    return node.tutti("why", f"{name}/latest", "-o", "json").stdout


def loop(*jobs):
    return {"foreach": {"id": "each", "loop_params": {"i": [1]}, "jobs": jobs}}


PRINTED = f"echo $MAESTRO_OUTPUT_START '{FOLDER}' $MAESTRO_OUTPUT_END"
NOTEBOOK = {
    "job": {
        "id": "export",
        "type": "notebook",
        "secrets": USER,
        "notebook": {"input_path": "in", "output_path": "out"},
    }
}
USES = {
    "reference": (export(), use()),
    "printed": (export(script=PRINTED), use()),
    "typed": (export('{"params": {"folder": {"type": "STRING", "value": "analytics"}}}'), use()),
    "nested": (export('{"folder": {"a": ["x", "analytics"]}}'), use()),
    "encoded": (export('{"folder": "YW5hbHl0aWNz"}'), use()),
    "notebook": (NOTEBOOK, use()),
    "function": (export(), use("echo $x", params={"!x": "params.getFromStep('export', 'folder')"})),
    "in-loop": (export(), loop(use())),
    "from-loop": (
        loop(export()),
        use(
            "echo $x",
            params={"!x<array<string>>": "params.getFromForeach('each', 'export', 'folder')"},
        ),
    ),
    "condition": (
        export(params={"folder": ""}, transition=["IF folder != 'x' THEN use"]),
        use("echo"),
    ),
    "signal": (export(params={"folder": ""}, announce={"exported": {"to": "$folder"}}),),
    "while": (
        {
            "while": {
                "id": "w",
                "loop_params": {"folder": "start"},
                "condition": "folder == 'start'",
                "jobs": [export(params={"folder": ""})],
            }
        },
    ),
    "dynamic": (
        export(
            '{"params": {}, "artifacts": {"maestro_dynamic_output": {"type": "DYNAMIC_OUTPUT", "signal_outputs": '
            '[{"type": "MAP", "value": {"name": {"type": "STRING", "value": "analytics"}}}]}}}'
        ),
    ),
    "name": (export('{"analytics_rows": 1}'),),
}


@pytest.mark.parametrize("name", USES)
def test_using_a_masked_output_fails_and_names_the_secret(node, name):
    text = workflow(name, *USES[name])
    node.run(text.replace('"dag": "sequential", ', "") if name == "condition" else text, code=1)
    assert NAMED in node.tutti("why", f"{name}/1").stdout


def test_a_parent_cannot_use_a_masked_output_of_its_subworkflow(node):
    node.push(workflow("child", export()))
    read = {"!x": "params.getFromSubworkflow('child', 'export', 'folder')"}
    assert NAMED in failure(
        node, "parent", {"subworkflow": {"id": "child"}}, use("echo $x", params=read)
    )


def test_other_outputs_stay_usable_and_the_masked_one_is_marked(node):
    node.run(workflow("others", export(), use('echo "$export__rate $export__plain"')))
    assert node.tutti("logs", "others", 1, "use").stdout == "0.1 a***b\n"
    attempt = node.get("/workflows/others/instances/1/runs/1/steps/export/attempts/1")
    assert (
        attempt["params"]["folder"].items()
        >= {"evaluated_result": "exports/***", "masked_secret": "db/user"}.items()
    )
    assert NAMED in json.dumps(attempt["timeline"])


def test_a_secret_that_is_not_confidential_passes_unchanged(node):
    node.run(workflow("open", export(secrets={"U": USER["U"] | {"mask": False}}), use()))
    assert node.tutti("logs", "open", 1, "use").stdout == "exports/analytics\n"


def test_a_secret_within_the_output_markers_does_not_lose_the_outputs(node):
    set_secret(node, "marker", "TOKEN")
    node.run(workflow("marker", export(script=PRINTED, secrets={"U": {"secret": "marker"}}), use()))
    assert node.tutti("logs", "marker", 1, "use").stdout == "exports/analytics\n"


def test_a_keyword_in_a_secret_file_does_not_spoil_the_outputs(node):
    set_secret(
        node, "settings", json.dumps({"flags": [True], "ok": True, "key": "hunter22"}, indent=2)
    )
    node.run(
        workflow(
            "keyword",
            export('{"ok": true, "all": [true]}', secrets={"U": {"secret": "settings"}}),
            use("echo $export__ok"),
        )
    )
    assert node.tutti("logs", "keyword", 1, "use").stdout == "true\n"


def test_a_masked_response_fails_only_where_it_is_used(node):
    with serving(lambda *_: (200, {"folder": "analytics"})) as url:
        call = {
            "id": "export",
            "type": "http",
            "secrets": USER,
            "http": {"url": url, "method": "GET"},
        }
        node.run(workflow("unused", {"job": call}))
        assert NAMED in failure(node, "body", {"job": call}, use("echo $export__response_body"))
        rule = {"state_expr": "response_body.contains('lytic') ? 'FATAL_ERROR' : 'DONE'"}
        assert NAMED in failure(node, "rule", {"job": call | rule})


def test_masked_reports_of_a_worker_are_not_used(node):
    def work(name, **report):
        node.push(
            workflow(
                name,
                {
                    "job": {
                        "id": "export",
                        "type": "worker",
                        "sub_type": name,
                        "secrets": USER,
                        "retry": {"errors": 1, "backoff": 1},
                    }
                },
                use(),
            )
        )
        node.tutti("run", name, "-d")
        poll = {"worker": "w", "wait_ms": 60000, "lease_ms": 600000}
        job = node.ok("POST", f"/workers/{name}/poll", poll)["jobs"][0]
        node.ok(
            "POST",
            f"/workers/{name}/poll",
            poll | {"wait_ms": 0, "reports": [{"job": job["job"], "fence": job["fence"]} | report]},
        )
        eventually(
            lambda: node.get(f"/workflows/{name}/instances/1/runs/1/status")["status"] == "FAILED"
        )
        return node.tutti("why", f"{name}/1").stdout

    assert NAMED in work("outputs", status="succeeded", outputs={"folder": "exports/analytics"})
    assert "[db/user] was replaced" in work(
        "resumed", status="user_failed", external_id="analytics-7"
    )


PRINTERS = r"""#!/bin/sh
export -p | grep '^export PW='
set | grep '^PW='
bash -c 'export | grep " PW="; set | grep ^PW=; printf "%q\n" "$PW"; echo "${PW@Q}"; exec 2>&1; set -x; : "$PW"'
LC_ALL=C.UTF-8 bash -c 'printf "%q\n" "$PW" "$(printf %q "$PW")"'
curl -s -G --data-urlencode "p=$PW" -o /dev/null -w '%{url_effective}\n' "$url"
python3 -c '
import html, json, os, shlex, urllib.parse
x = os.environ["PW"]
print(ascii(x), repr(os.fsencode(x)), shlex.quote(x), json.dumps(json.dumps(x)), html.escape(x), urllib.parse.quote(x), sep="\n")'
"""


@pytest.mark.skipif(
    not (shutil.which("curl") and shutil.which("bash")), reason=skips.FORCED + "needs curl and bash"
)
@pytest.mark.parametrize("seed", range(8))
@pytest.mark.sample(seed=range(3))
def test_a_secret_is_masked_as_shells_and_curl_print_it(node, seed):
    middle = "".join(random.Random(seed).choices(string.punctuation + "'\"\\ \täß€😀ab7", k=24))
    value = "Zq8v" + ['$9"pq+Lm/', "it's-a''", middle][min(seed, 2)] + "K2mw"
    set_secret(node, "generated", value)
    with serving(lambda *_: (200, "")) as url:
        push_job(
            node,
            "printing",
            secrets={"PW": {"secret": "generated"}},
            script=PRINTERS,
            params={"url": url},
        )
        lines = Run(node, "printing").log().splitlines()
    assert len(lines) == 16
    assert [x for x in lines if "***" not in x or "Zq8v" in x or "K2mw" in x] == [], value
    assert files_with(node, "Zq8v") == []
