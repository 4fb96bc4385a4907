"""Files between steps, and attachments."""

import hashlib
import json
import signal

import pytest
from files_harness import Run, archive, push, reference
from harness import ROOT, eventually
from isolation_harness import RULES, job, need_namespaces
from secret_harness import set_secret
from yaml_format import maestro_format

WRITE = job("echo rows > out.csv", "extract", output_files=["out.csv"])
READ = job("cat in.csv", "load", input_files={"in.csv": "extract/out.csv"})


def foreach(name, values, *jobs, **keys):
    return {
        "foreach": {
            "id": name,
            "loop_params": {"n": values},
            "dag": "sequential",
            "jobs": list(jobs),
        }
        | keys
    }


def test_a_step_reads_files_directories_and_patterns_of_an_upstream_step(node):
    script = """mkdir -p plots/deep; echo 1 > plots/a.png; echo 2 > plots/deep/b.png; echo 3 > 'part ü.txt'; : > empty
        printf '#!/bin/sh\\necho ran\\n' > tool; chmod +x tool; echo no > other; ln -s plots/a.png latest"""
    run = Run(
        node,
        job(script, output_files=["plots/", "part*", "./empty", "tool", "latest"]),
        job(
            "cat p/a.png p/deep/b.png x/y/part empty l; ./tool; echo more >> l; ls",
            "b",
            input_files={
                "p": "a/plots",
                "x/y/part": "a/part ü.txt",
                "empty": "a/empty",
                "tool": "a/tool",
                "l": "a/latest",
            },
        ),
    ).succeeded()
    assert run.log("b").split() == ["1", "2", "3", "1", "ran", "empty", "l", "p", "tool", "x"]
    assert list(run.files()) == [
        "a/empty",
        "a/latest",
        "a/part ü.txt",
        "a/plots/a.png",
        "a/plots/deep/b.png",
        "a/tool",
    ]
    listed = run.files()["a/part ü.txt"]
    assert (listed["kind"], listed["size"], listed["sha256"]) == (
        "output",
        2,
        hashlib.sha256(b"3\n").hexdigest(),
    )
    assert run.download("a/part ü.txt").body == b"3\n"
    assert node.get(run.path + "/steps/a/files?attempt=1") == node.get(run.path + "/files")
    assert node.call("GET", run.path + "/steps/a/files?attempt=2").status == 404
    assert node.call("GET", run.path + "/steps/nobody/files").status == 404


def test_files_enter_nested_loops_and_are_gathered_from_iterations(node):
    inner = job(
        "[ $n != 6 ] && echo $(cat in.csv) $n > r.txt",
        "fit",
        input_files={"in.csv": "extract/out.csv"},
        output_files=["r.txt"],
    )
    nested = Run(
        node,
        WRITE,
        {
            "foreach": {
                "id": "outer",
                "loop_params": {"m": [1]},
                "jobs": [foreach("each", [5], inner)],
            }
        },
        job("cat p/1/1/r.txt", input_files={"p": "outer/each/fit/r.txt"}),
    ).succeeded()
    assert nested.log() == "rows 5\n"
    run = Run(
        node,
        WRITE,
        foreach("each", [5, 6, 7], inner, max_failures="all", failure_mode="IGNORE_FAILURE"),
        job("grep -r . parts | sort", "sum", input_files={"parts": "each/fit/r.txt"}),
    ).succeeded()
    assert run.log("sum") == "parts/1/r.txt:rows 5\nparts/3/r.txt:rows 7\n"


def test_an_iteration_that_skips_the_producer_is_left_out(node):
    inner = job("echo $n > r.txt", "fit", output_files=["r.txt"], **{"if": "n != 6"})
    run = Run(
        node,
        foreach("each", [5, 6, 7], inner),
        job("grep -r . parts | sort", input_files={"parts": "each/fit/r.txt"}),
    ).succeeded()
    assert run.log() == "parts/1/r.txt:5\nparts/3/r.txt:7\n"


def test_a_step_reads_the_last_iteration_of_a_while_loop_and_a_subworkflow(node):
    assert push(node, "child", [WRITE]).status == 200
    count = job(
        'echo $i > i.txt; echo "{\\"i\\": $((i + 1))}" > "$TUTTI_OUTPUT"',
        "count",
        output_files=["i.txt"],
    )
    run = Run(
        node,
        {"while": {"id": "again", "loop_params": {"i": 0}, "condition": "i < 3", "jobs": [count]}},
        {"subworkflow": {"id": "sub", "workflow_id": "child", "version": "default"}},
        job("cat i c", input_files={"i": "again/count/i.txt", "c": "sub/extract/out.csv"}),
    ).succeeded()
    assert run.log() == "2\nrows\n"


def test_a_restart_reads_the_files_of_steps_that_it_does_not_repeat(node):
    flag = node.folder / "fixed"
    run = Run(
        node,
        WRITE,
        job(f"test -e {flag} && cat in.csv", "load", input_files={"in.csv": "extract/out.csv"}),
    )
    assert run.wait() == "FAILED"
    flag.touch()
    node.tutti("restart", run.name, 1)
    assert run.succeeded().log("load") == "rows\n"
    assert run.files()["extract/out.csv"]["workflow_run_id"] == 1


@pytest.mark.parametrize("reader", ["each", "again", "sub"])
def test_a_restart_reads_the_files_of_kept_and_repeated_work_below_a_step(node, reader):
    flag = node.folder / f"fixed-{reader}"
    keys = {"input_files": {"in.csv": "extract/out.csv"}, "output_files": ["r"]}
    script = f'test $n = 1 -o -e {flag} && echo $(cat in.csv) $n > r && echo "{{\\"n\\": $((n + 1))}}" > "$TUTTI_OUTPUT"'
    fit = job(script, "fit", **keys)
    assert push(node, f"child-{reader}", [WRITE, job(f"test -e {flag}")]).status == 200
    step, source, expected = {
        "each": (foreach("each", [1, 2], fit), "each/fit/r", "rows 1\nrows 2\n"),
        "again": (
            {
                "while": {
                    "id": "again",
                    "loop_params": {"n": 1},
                    "condition": "n < 3",
                    "jobs": [fit],
                }
            },
            "again/fit/r",
            "rows 2\n",
        ),
        "sub": (
            {"subworkflow": {"id": "sub", "workflow_id": "child-sub", "version": "default"}},
            "sub/extract/out.csv",
            "rows\n",
        ),
    }[reader]
    run = Run(node, WRITE, step, job("cat $(find in -type f | sort)", input_files={"in": source}))
    assert run.wait() == "FAILED"
    flag.touch()
    for restarted in ([], ["extract"], ["a"], [reader]):
        node.tutti("restart", run.name, 1, *restarted)
        assert run.succeeded().log() == expected, restarted


def test_a_missing_output_fails_its_step(node):
    forgetful = job("true", "extract", output_files=["out.csv"])
    assert Run(node, forgetful, READ).failure("extract")[0] == "missing_output_file"
    assert Run(node, forgetful).failure("extract")[0] == "missing_output_file"
    Run(node, job("true", output_files=["*.csv"])).succeeded()
    failed = job(
        "echo half > out.csv; false",
        "extract",
        output_files=["out.csv"],
        failure_mode="IGNORE_FAILURE",
    )
    run = Run(node, failed, READ)
    assert run.failure("load")[0] == "invalid_files"
    assert not run.files()


@pytest.mark.parametrize(
    "script",
    [
        "ln -s {outside} out",
        "ln -s ../params.json out",
        "mkfifo out",
        "mkdir out; ln -s {outside} out/x",
        "mkdir out; cd out; touch $(seq 501)",
    ],
)
def test_outputs_that_cannot_be_stored_fail_their_step(node, script):
    write = job(script.format(outside=node.file("private", "outside.txt")), output_files=["out"])
    run = Run(node, write, job("true", "reader", input_files={"in": "a/out"}))
    assert run.failure()[0] == "invalid_files"
    assert not run.files()
    unread = Run(node, write)
    assert unread.failure()[0] == "invalid_files"
    assert not unread.files()


@pytest.mark.parametrize(("count", "cause"), [(51, "at most 50"), (1001, "more than 1000 entries")])
def test_too_many_attachments_fail_their_step(node, count, cause):
    run = Run(node, job(f'cd "$TUTTI_ATTACHMENTS"; touch $(seq {count})'))
    assert run.failure()[0] == "invalid_files"
    assert cause in run.timeline()


@pytest.mark.parametrize(
    ("jobs", "cause"),
    [
        ([READ, WRITE], "not upstream"),
        ([WRITE, job("true", input_files={"in": "extract/other.csv"})], "other.csv"),
        ([WRITE, job("true", input_files={"../in": "extract/out.csv"})], "../in"),
        (
            [WRITE, job("true", input_files={"in": "extract/out.csv", "b": "extrct/out.csv"})],
            "extrct",
        ),
        (
            [WRITE, {"job": {"id": "a", "type": "noop", "input_files": {"in": "extract/out.csv"}}}],
            "has no setting",
        ),
        (
            [
                {
                    "job": {
                        "id": "a",
                        "type": "kubernetes",
                        "kubernetes": {"image": "x"},
                        "bundle": reference(b""),
                    }
                }
            ],
            "has no setting",
        ),
    ],
)
def test_a_push_rejects_files_that_cannot_be_provided(node, jobs, cause):
    response = push(node, "rejected", jobs)
    assert response.status == 400
    assert cause in response.body.decode()


@maestro_format()
def test_params_with_these_names_keep_their_meaning(node):
    keys = {
        "bundle": "premium",
        "input_files": {"orders": "data/orders.csv"},
        "output_files": ["s3://b/x", "y"],
    }
    run = Run(node, job("echo $$bundle $$input_files $$output_files; ls", **keys)).succeeded()
    assert run.log() == 'premium {"orders":"data/orders.csv"} ["s3://b/x","y"]\n'
    hints = node.tutti(
        "validate", node.file("workflow: " + json.dumps({"id": "w", "jobs": [job("true", **keys)]}))
    )
    assert all(f"[{key}]" in hints.stdout + hints.stderr for key in keys)


def test_attachments_are_kept_after_a_failure_masked_and_never_served_as_pages(node):
    set_secret(node, "report-key", "hunter2-hunter2")
    script = """cd "$TUTTI_ATTACHMENTS"; echo "# Key $KEY" > report.md; echo png > plot.PNG; echo '<svg/>' > chart.svg
        echo '<script>1</script>' > page.html; echo https://example.com/d?a=1 > 'My board.url'
        echo 'javascript:alert(1)' > bad.url; echo $KEY > .raw; ln -s .raw linked.md; echo {} > "$TUTTI_OUTPUT"; false"""
    run = Run(node, job(script, secrets={"KEY": {"secret": "report-key"}}))
    assert run.failure()[0] == "exit_code"
    files = run.files()
    assert {name: file["kind"] for name, file in files.items()} == {
        "a/My board": "link",
        "a/chart.svg": "image",
        "a/page.html": "file",
        "a/plot.PNG": "image",
        "a/report.md": "markdown",
    }
    assert files["a/My board"]["link"] == "https://example.com/d?a=1"
    assert "bad.url" in run.timeline()
    assert run.download("a/report.md").body == b"# Key ***\n"
    for name in ("a/page.html", "a/chart.svg"):
        headers = run.download(name).headers
        assert (headers["Content-Type"], headers["X-Content-Type-Options"]) == (
            "application/octet-stream",
            "nosniff",
        )
        assert headers["Content-Disposition"].startswith("attachment")
        assert "image_url" not in files[name]
    assert (
        node.call("GET", files["a/plot.PNG"]["image_url"], base="").headers["Content-Type"]
        == "image/png"
    )


def test_the_names_of_attachments_are_masked(node):
    set_secret(node, "name-key", "hunter2-hunter2")
    script = """cd "$TUTTI_ATTACHMENTS"; echo "a $KEY" > "$KEY.md"; echo b > '***.md'; echo c > "$KEY.png"; mkdir "dir-$KEY" """
    run = Run(node, job(script, secrets={"KEY": {"secret": "name-key"}}))
    assert run.failure()[0] == "invalid_files"
    assert sorted(run.files()) == ["a/***.md", "a/***.png", "a/2-***.md"]
    assert run.download("a/2-***.md").body == b"a ***\n"
    assert "hunter2" not in run.timeline()


def test_a_stopped_step_keeps_its_attachments(node):
    run = Run(node, job('echo early > "$TUTTI_ATTACHMENTS/note.md"; echo ready; sleep 600'))
    eventually(lambda: "ready" in run.log())
    node.tutti("stop", run.name, 1)
    assert run.wait() == "STOPPED"
    assert run.download("a/note.md").body == b"early\n"


def test_the_executed_notebook_is_kept_after_a_failure(start_node):
    node = start_node("--papermill", ROOT / "build/notebooks/bin/papermill", "--shards", 2)
    cell = {
        "cell_type": "code",
        "id": "c",
        "metadata": {},
        "outputs": [],
        "execution_count": None,
        "source": "print(6 * 7 * 101); raise KeyError('boom')",
    }
    kernel = {"name": "python3", "display_name": "Python", "language": "python"}
    code = archive(
        {
            "fill.ipynb": json.dumps(
                {
                    "nbformat": 4,
                    "nbformat_minor": 5,
                    "metadata": {"kernelspec": kernel},
                    "cells": [cell],
                }
            )
        }
    )
    run = Run(
        node,
        {
            "job": {
                "id": "a",
                "type": "notebook",
                "bundle": reference(code),
                "retry": {"errors": 0},
                "notebook": {"input_path": "fill.ipynb", "output_path": "done.ipynb"},
            }
        },
        bundles=[code],
    )
    assert run.failure()[0] == "exit_code"
    assert run.files()["a/notebook.ipynb"]["kind"] == "notebook"
    assert b"4242" in run.download("a/notebook.ipynb").body


def test_a_server_stores_the_files_of_a_step_that_an_earlier_server_started(start_node):
    first = start_node("--shards", 2)
    flag = first.folder / "go"
    run = Run(
        first,
        job(
            f"echo ready; until [ -e {flag} ]; do sleep 0.05; done; echo rows > out.csv",
            "extract",
            output_files=["out.csv"],
        ),
        READ,
    )
    eventually(lambda: "ready" in run.log("extract"))
    first.stop(signal.SIGKILL)
    flag.touch()
    run.node = start_node("--shards", 2, folder=first.folder)
    assert run.succeeded().log("load") == "rows\n"
    assert run.files()["extract/out.csv"]["step_attempt_id"] == 1


def test_files_and_bundles_pass_between_sandboxes_of_other_users_without_a_network(start_node):
    need_namespaces()
    node = start_node("--run-as", RULES, "--podman", "none", "--shards", 2)
    code = archive({"lib/run.sh": "#!/bin/sh\necho code\n"})
    closed = {"sandbox": {"network": False}, "bundle": reference(code)}
    script = 'echo more >> in.csv; echo >> lib/run.sh; cat in.csv; "$TUTTI_BUNDLE/lib/run.sh"; ! touch "$TUTTI_BUNDLE/x"'
    run = Run(
        node,
        job("lib/run.sh > out.csv", "extract", output_files=["out.csv"], **closed),
        job("set -e; " + script, input_files={"in.csv": "extract/out.csv"}, run_as=41003, **closed),
        bundles=[code],
    ).succeeded()
    assert run.log().startswith("code\nmore\ncode\n")


def test_files_and_bundles_reach_other_nodes(start_cluster):
    cluster = start_cluster(size=1)
    cluster.add("--labels", "second")
    cluster.add("--labels", "third")
    cluster.wait_until_whole()
    code = archive({"run.sh": "#!/bin/sh\necho rows $n\n"})
    run = Run(
        cluster[0],
        job(
            "./run.sh > out.csv",
            "extract",
            output_files=["out.csv"],
            bundle=reference(code),
            node_labels=["second"],
        ),
        foreach(
            "each",
            [1, 2],
            job(
                "{ cat in; ./run.sh; } > r",
                "fit",
                input_files={"in": "extract/out.csv"},
                output_files=["r"],
                bundle=reference(code),
                node_labels=["third"],
            ),
        ),
        job("cat all/*/r", input_files={"all": "each/fit/r"}, node_labels=["second"]),
        bundles=[code],
    ).succeeded()
    assert run.log() == "rows\nrows 1\nrows\nrows 2\n"
    assert run.download("extract/out.csv").body == b"rows\n"


@pytest.mark.parametrize(
    ("path", "warns"),
    [
        ("all.csv", True),
        ("${RUN_DATE}.csv", True),
        ("/srv/all.csv", False),
        ("$base/all.csv", False),
    ],
)
def test_appending_to_a_file_of_the_run_gets_a_warning(node, path, warns):
    copy = f'{{from: {{path: /srv/in.csv}}, to: {{path: "{path}"}}, mode: append}}'
    pushed = node.push(
        f"workflow: {{id: appending, owner: ana, params: {{base: /srv}}, jobs: [job: {{id: a, copy: {copy}}}]}}"
    )
    assert ("keeps no rows of earlier runs" in pushed.stderr) == warns
