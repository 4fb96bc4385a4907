"""Restarts that change inputs, and references between steps, through the command line."""

import pytest
from harness import eventually


def workflow(name, jobs, keys=""):
    return f"workflow: {{id: {name}, owner: ana, {keys} jobs: [{jobs}]}}"


def restart(node, name, *args):
    """The workflow learns of the end of a run a moment after its client."""

    def probe():
        done = node.tutti("restart", name, 1, *args, code=None)
        return done.returncode == 0 and done

    return eventually(probe)


def status_at_end(node, name, run):
    def probe():
        progress = node.get(f"/workflows/{name}/instances/1/runs/{run}/progress")
        return "end_time" in progress and progress["status"]

    return eventually(probe)


def test_a_restart_repeats_the_steps_that_a_change_can_affect(node):
    code, log = node.folder / "code", node.folder / "ran"
    code.mkdir()

    def push(script):
        jobs = f"""
        job: {{id: prepare, type: shell, script: echo $path $(cat rows.txt) >> {log}}},
        job: {{id: load, type: shell, script: {script}, retry: {{errors: 0}}}}"""
        keys = "dag: sequential, bundle: ., params: {table: a, path: /data/$table},"
        node.tutti("push", node.file(workflow("stale", jobs, keys), "code/stale.yaml"))

    def notes(run, *options):
        said = restart(node, "stale", "--version", "latest", *options).stderr
        assert status_at_end(node, "stale", run) == "FAILED"
        return said

    (code / "rows.txt").write_text("old")
    push("exit 1")
    node.tutti("run", "stale", code=1)
    push("exit 2")
    assert "runs again" not in notes(2)
    assert "Step [prepare] runs again, because the params [" in notes(3, "-p", "table=b")
    (code / "rows.txt").write_text("new")
    push("exit 2")
    assert "the file [rows.txt] has changed" in notes(4)
    notes(5, "-p", "table=c", "--keep", "prepare")
    assert log.read_text().splitlines() == ["/data/a old", "/data/b old", "/data/b new"]


def test_an_iteration_with_a_new_value_shows_no_step_of_the_old_one(node):
    node.run(
        workflow(
            "moved",
            """
        foreach: {id: l, dag: sequential, loop_params: {'!x<array<string>>': "list.split(',')"}, jobs: [
            job: {id: a, type: shell, script: test $x != new, retry: {errors: 0}},
            job: {id: b, type: shell, script: echo ran $x; false, retry: {errors: 0}}]}""",
            "params: {list: old},",
        ),
        code=1,
    )
    restart(node, "moved", "-p", "list=new")
    assert status_at_end(node, "moved", 2) == "FAILED"
    assert "ran old" not in node.tutti("logs", "moved/1/l[x=new]/b", code=None).stdout


ECHO_LOOP = """foreach: {id: l, loop_params: {i: [0]}, jobs: [job: {id: a, type: shell, script: 'echo "$v $conf"'}]}"""


def test_params_for_an_iteration_reach_its_steps_or_give_a_cause(node):
    node.run(workflow("single", ECHO_LOOP, "params: {v: 1, conf: none},"))
    restart(node, "single", "l[i=0]", "--from-beginning", "-p", 'conf={"a":1}')
    assert status_at_end(node, "single", 2) == "SUCCEEDED"
    assert node.tutti("logs", "single/1/l[i=0]/a").stdout.strip() == '1 {"a":1}'
    restart(node, "single", "l[i=0]", "--from-beginning", "-p", "v=many")
    assert status_at_end(node, "single", 3) == "FAILED"
    assert "cannot be used" in node.tutti("run", "errors", "single", 1).stdout
    assert "cannot be used" in node.tutti("get", "single/1/l", "--failed").stdout


def test_params_that_no_step_would_get_are_rejected(node):
    node.push(workflow("done", ECHO_LOOP, "params: {v: 1, conf: none},"))
    node.run(workflow("caller", "subworkflow: {id: s, workflow_id: done}"))
    assert (
        "iteration has succeeded"
        in node.tutti("restart", "done/1/l[i=0]", "-p", "v=7", code=4).stderr
    )
    assert (
        "subworkflow has succeeded" in node.tutti("restart", "done/1", "-p", "v=7", code=4).stderr
    )
    assert (
        "--file does not apply"
        in node.tutti(
            "restart", "done/1/l[i=0]", "--from-beginning", "--file", f"conf={__file__}", code=2
        ).stderr
    )


def test_a_restart_of_iterations_says_that_others_are_outdated(node):
    loop = "foreach: {id: l, loop_params: {i: [0, 1]}, jobs: [job: {id: a, type: shell, script: test $i -lt LIMIT, retry: {errors: 0}}]}"
    node.run(workflow("edited", loop.replace("LIMIT", "1")), code=1)
    node.push(workflow("edited", loop.replace("LIMIT", "2")))
    assert (
        "its step [a] has changed"
        in restart(node, "edited", "l", "--failed", "--version", "latest").stderr
    )


def test_a_job_in_a_loop_reads_a_step_before_the_loop(node):
    text = workflow(
        "outer",
        """
        job: {id: extract, type: noop, params: {raw: /data/raw}},
        foreach: {id: l, loop_params: {t: [orders]}, jobs: [
            job: {id: one, type: shell, script: 'echo $t $extract__raw'}]}""",
        "dag: sequential,",
    )
    assert "it reads" not in node.tutti("validate", node.file(text)).stderr
    node.run(text)
    assert node.tutti("logs", "outer/1/l[1]/one").stdout.strip() == "orders /data/raw"


SOURCE = "job: {id: a, type: noop, params: {v: 1}}"
READER = "job: {id: b, type: noop, params: {w: '${v@a}'}}"
COLLECTOR = """job: {id: z, type: noop, params: {'!w<array<long>>': "params.getFromForeach('l', 'a', 'v')"}}"""
STATUS_READER = (
    """job: {id: b, type: noop, params: {'!w': "params.getFromStep('a', 'MAESTRO_STEP_STATUS')"}}"""
)


def loop_around(job, name="l"):
    return f"foreach: {{id: {name}, loop_params: {{i: [1]}}, jobs: [{job}]}}"


@pytest.mark.parametrize(
    ("jobs", "keys", "remedy"),
    [
        (f"{SOURCE}, {READER}", "dag: parallel,", "add a transition from [a] to [b]"),
        (f"{SOURCE}, {loop_around(READER)}", "dag: parallel,", "add a transition from [a] to [l]"),
        (f"{READER}, {SOURCE}", "dag: sequential,", "runs only after [b]"),
        (
            f"{loop_around(SOURCE)}, {READER}",
            "dag: sequential,",
            "params.getFromForeach('l', 'a', 'v')",
        ),
        (
            f"{loop_around(SOURCE)}, {COLLECTOR}",
            "dag: parallel,",
            "add a transition from [l] to [z]",
        ),
        (
            f"{loop_around(SOURCE)}, {loop_around(COLLECTOR, 'm')}",
            "dag: sequential,",
            "in a param of [m]",
        ),
        (f"{SOURCE}, {loop_around(STATUS_READER)}", "dag: sequential,", "in a param of [l]"),
        (
            f"{SOURCE}, while: {{id: l, loop_params: {{}}, condition: a__v > 1, jobs: [job: {{id: b, type: noop}}]}}",
            "dag: sequential,",
            "the condition of a while cannot read other steps",
        ),
    ],
)
def test_validate_names_the_remedy_for_a_step_that_cannot_be_read(node, jobs, keys, remedy):
    done = node.tutti("validate", node.file(workflow("unordered", jobs, keys)))
    assert remedy in done.stdout + done.stderr


def test_validate_accepts_collecting_from_an_upstream_loop(node):
    done = node.tutti(
        "validate",
        node.file(workflow("ordered", f"{loop_around(SOURCE)}, {COLLECTOR}", "dag: sequential,")),
    )
    assert "it reads" not in done.stdout + done.stderr
