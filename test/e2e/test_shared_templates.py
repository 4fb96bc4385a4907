"""Templates with jobs between two projects, and the checks of templates in Maestro's form."""

import itertools
import json

import pytest
from harness import eventually
from login_harness import LoginNode
from role_harness import User, grant
from yaml_format import maestro_format

NUMBERS = itertools.count(1)
NO_RETRY = "retry: {errors: 0}"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("node"), "--shards", 2)
    yield started
    started.stop()


def document(kind, name, jobs, keys=""):
    return f"tutti: 2\n{kind}:\n  id: {name}\n  {keys}\n  jobs: [{jobs}]\n"


def text_of(done):
    return done.stdout + done.stderr


def push(node, text, *words, code=0, token=None):
    return text_of(
        node.tutti(*words, "push", node.file(text), "-o", "text", code=code, token=token)
    )


def run_log(node, name, *words):
    node.tutti("run", name, *words)
    return node.tutti("logs", name, "latest", "a", "-o", "text").stdout


class Team:
    """A project with its directory and its token."""

    def __init__(self, node):
        self.node, self.name = node, f"team{next(NUMBERS)}"
        self.directory = node.folder / self.name
        (self.directory / "code").mkdir(parents=True)
        (self.directory / "code/.tuttiignore").write_text("!purge.sh")
        (self.directory / "tutti.yaml").write_text(f"project: {{name: {self.name}}}")
        node.ok("POST", "/projects", {"name": self.name})
        self.token = User(node, f"{self.name}-ci", f"edit project:{self.name}").token

    def tutti(self, *words, code=0):
        return text_of(self.node.tutti(*words, "-o", "text", code=code, token=self.token))

    def deploy(self, files, *words, code=0):
        for path, text in files.items():
            (self.directory / path).write_text(text)
        return self.tutti("push", self.directory, *words, code=code)


def purge(name, param="keep_days"):
    return document(
        "template",
        name,
        "job: {id: a, type: shell, script: 'sh $TUTTI_BUNDLE/purge.sh'}",
        f"bundle: code\n  params: {{{param}: 30}}",
    )


def test_a_fix_reaches_another_project_and_a_breaking_change_names_it(node):
    sales, fin = Team(node), Team(node)
    name, own, trim = f"{sales.name}.purge", f"{sales.name}.own", f"{fin.name}.trim"
    sales.deploy(
        {
            "t.yaml": purge(name),
            "code/purge.sh": "echo one $keep_days",
            "outer.yaml": document("template", f"{name}_all", f"job: {{id: a, type: {name}}}"),
            "w.yaml": document("workflow", own, f"job: {{id: a, type: {name}_all}}"),
        }
    )
    user = document("workflow", trim, f"job: {{id: a, type: {name}, params: {{keep_days: 3650}}}}")
    assert "[keep_day] is not declared" in fin.deploy(
        {"w.yaml": user.replace("keep_days", "keep_day")}, code=4
    )
    assert "unknown step type or job template" in fin.deploy(
        {"w.yaml": user.replace(".purge", ".prge")}, code=4
    )
    fin.deploy({"w.yaml": user})
    assert "one 3650" in run_log(node, trim)
    sales.deploy({"code/purge.sh": "echo two $keep_days"})
    assert "two 3650" in run_log(node, trim)
    assert "two 30" in run_log(node, own)
    assert f"tutti deployment rollback {sales.name}" in sales.tutti(
        "template", "rollback", name, code=None
    )
    assert trim in sales.deploy({"t.yaml": purge(name, "days")}, code=4)
    sales.deploy({}, "--allow-breaking")
    assert "[keep_days] is not declared" in fin.tutti("run", trim, code=1)
    for file in ("t", "outer", "w"):
        (sales.directory / f"{file}.yaml").unlink()
    sales.deploy(
        {"other.yaml": document("workflow", f"{own}2", "job: {id: a, type: noop}")},
        "--prune",
        "--allow-breaking",
    )
    assert "was deleted" in fin.deploy({"w.yaml": user + "\n"}, code=4)
    sales.tutti("deployment", "rollback", sales.name, 1)
    assert "one 3650" in run_log(node, trim)


@pytest.mark.parametrize("is_nested", [False, True])
def test_growth_that_takes_a_caller_over_the_step_limit_is_a_breaking_change(node, is_nested):
    def jobs(count, kind):
        return ", ".join(f"job: {{id: j{number}, type: {kind}}}" for number in range(count))

    library, app = Team(node), Team(node)
    inner, outer, user = f"{library.name}.inner", f"{library.name}.outer", f"{app.name}.user"
    library.deploy(
        {
            "inner.yaml": document("template", inner, jobs(1, "noop")),
            "outer.yaml": document("template", outer, jobs(1, inner)),
        }
    )
    app.deploy({"w.yaml": document("workflow", user, jobs(20, outer if is_nested else inner))})
    library.deploy({"inner.yaml": document("template", inner, jobs(2, "noop"))})

    rejection = library.deploy(
        {"inner.yaml": document("template", inner, jobs(50, "noop"))}, code=4
    )
    assert user in rejection
    assert "steps-max" in rejection
    app.tutti("run", user)

    library.deploy({}, "--allow-breaking")
    assert "the limit is 1000 (option steps-max)" in app.tutti("run", user, code=1)


def test_a_template_outside_projects_has_files_and_a_history(node):
    (node.folder / "code").mkdir()
    node.file("!purge.sh", "code/.tuttiignore")
    for word in ("one", "two"):
        node.file(f"echo {word} $keep_days", "code/purge.sh")
        push(node, purge("purge"))
    push(node, document("workflow", "trim", "job: {id: a, type: purge, params: {keep_days: 7}}"))
    assert "breaks the workflow [trim] of [ana]" in push(node, purge("purge", "days"), code=4)
    node.tutti("template", "rollback", "purge")
    assert "one 7" in run_log(node, "trim")
    assert "3 (current)" in node.tutti("template", "history", "purge", "-o", "text").stdout
    node.tutti("template", "delete", "purge", "--force")
    node.tutti("template", "rollback", "purge", "--to", 2)
    assert "two 7" in run_log(node, "trim")


def test_files_outputs_loops_subworkflows_and_hooks(node):
    push(
        node,
        document(
            "workflow",
            "child",
            "job: {id: a, type: shell, script: echo child $word}",
            "params: {word: none}",
        ),
    )
    push(
        node,
        document(
            "template", "notify", "subworkflow: {id: child}", "param_schema: {word: {type: string}}"
        ),
    )
    push(
        node,
        document(
            "template",
            "twice",
            "job: {id: a, type: shell, script: cat in in > out, input_files: {in: $source}, output_files: [out], "
            "params: {n: 2}}",
            "param_schema: {source: {type: string}}\n  outputs: {factor: '${n@a}'}",
        ),
    )
    push(
        node,
        document(
            "workflow",
            "whole",
            """
      job: {id: make, type: shell, script: printf x > f, output_files: [f]},
      job: {id: first, type: twice, params: {source: make/f}},
      job: {id: second, type: twice, params: {source: first/a/out}},
      foreach: {id: each, loop_params: {w: [p]}, jobs: [job: {id: n, type: notify, params: {word: $w$loop_index}}]},
      job: {id: a, type: shell, script: echo $(cat f) $second__factor, input_files: {f: second/a/out}}""",
            "dag: sequential\n  on_success: {job: {type: notify, params: {word: $run_status}}}",
        ),
    )
    assert "xxxx 2" in run_log(node, "whole")
    assert [node.tutti("logs", "child", n, "a", "-o", "text").stdout for n in (1, 2)] == [
        "child p0\n",
        "child SUCCEEDED\n",
    ]


def test_commands_name_a_job_as_call_and_job(node):
    jobs = (
        "job: {id: write, type: shell, script: printf rows > f, output_files: [f]}, "
        f"job: {{id: audit, type: shell, script: echo checked; exit 3, {NO_RETRY}}}"
    )
    push(node, document("template", "audited", jobs, "dag: sequential"))
    push(node, document("workflow", "load", "job: {id: call, type: audited}"))

    def text(*words, code=0):
        output = text_of(node.tutti(*words, "-o", "text", code=code))
        assert "iteration" not in output
        assert "call[1]" not in output
        return output

    text("run", "load", code=1)
    assert "load/1/call/audit: FATALLY_FAILED" in text("run", "errors", "load")
    assert "call/audit: The process ended" in text("why", "load", 1)
    assert text("logs", "load", 1, "call/audit") == "checked\n"
    assert text("logs", "load", 1, "call") == "[call/audit] checked\n"
    assert "call/write" in text("run", "files", "load", 1)
    push(node, document("template", "audited", jobs.replace("exit 3", "true"), "dag: sequential"))
    assert "keeps its revision" in text("restart", "load", 1, "--dry-run")
    restart = ("restart", "load", 1, "call/audit", "--version", "latest")
    plan = json.loads(node.tutti(*restart, "--dry-run").stdout)
    assert [step["effect"] for step in plan["run"]["steps"][0]["child_run"]["steps"]] == [
        "KEEP",
        "RUN",
    ]
    text(*restart, "--plan", plan["plan_id"])
    text("run", "watch", "load", 1)


def test_a_project_names_its_own_signal_and_validates_without_a_server(node):
    team = Team(node)
    push(
        node,
        document(
            "template",
            "sender",
            "job: {id: a, type: shell, script: touch f, output_files: [f], announce: {$signal: {day: 1}}}",
            "param_schema: {signal: {type: string}}",
        ),
    )
    jobs = (
        f"job: {{id: call, type: sender, params: {{signal: {team.name}/orders}}}}, "
        "job: {id: read, type: shell, script: cat f, input_files: {f: call/a/f}}"
    )
    team.deploy({"w.yaml": document("workflow", f"{team.name}.load", jobs, "dag: sequential")})
    assert "call/a" in team.tutti("signal", "usages", f"{team.name}/orders")
    team.tutti("validate", "--strict", team.directory)


def test_the_jobs_of_a_template_need_the_roles_of_jobs_in_place(node):
    push(
        node,
        document(
            "template",
            "reader",
            "job: {id: a, type: shell, script: echo ok, env: {K: {secret: $key}}}",
            "params: {key: hr/key}",
        ),
    )
    push(node, document("workflow", "guarded", "job: {id: a, type: noop}"))
    editor = User(node, "eve", "edit workflow:guarded")
    user = document("workflow", "guarded", "job: {id: a, type: reader}")
    assert "run on secret:hr/key" in push(node, user, code=None, token=editor.token)
    grant(node, "eve", "run secret:hr/key")
    push(node, user, token=editor.token)
    stored = node.get("/workflows/guarded/versions/latest")["workflow"]
    edited = json.loads(
        json.dumps(stored).replace("maestro_templates", "other").replace("echo ok", "echo no")
    )
    assert (
        editor.ok("POST", "/workflows", {"workflow": edited})["workflow_definition"]["workflow"]
        == stored
    )


def test_a_value_of_the_run_role_stays_restricted_in_a_template(node):
    push(
        node,
        document(
            "template",
            "runner",
            f"job: {{id: a, type: shell, script: $line, {NO_RETRY}}}",
            "params: {program: id, line: $program}",
        ),
    )
    push(
        node,
        document(
            "workflow",
            "open",
            "job: {id: a, type: runner, params: {program: $word}}",
            "params: {word: date}",
        ),
    )
    token = User(node, "bob", "run workflow:open").token
    node.tutti("run", "open", token=token)
    assert "only the role run" in text_of(
        node.tutti("run", "open", "-p", "word=pwd", "-o", "text", code=1, token=token)
    )


def old_form(param, step_type="Shell"):
    return (
        f"owner: ana\nstatus: stable\nsupport: ana\ndefinition: {{job_type: old, step_type: {step_type}, params: "
        f"{{{param}: {{type: LONG, value: 30}}, script: {{type: STRING, value: 'echo ${{{param}}}'}}}}}}"
    )


def test_a_mismatch_with_maestros_form_fails_the_push(node):
    def user(name, job, argument):
        if name == "e2":
            return document("workflow", name, f"job: {{id: a, {job}, params: {{{argument}}}}}")
        return f"workflow: {{id: {name}, owner: ana, jobs: [job: {{id: a, {job}, {argument}}}]}}"

    assert "cannot reach a step" in push(node, old_form("days", "Subworkflow"), "template")
    push(node, old_form("keep_days"), "template")
    missing = "type: Shell, sub_type: old, sub_type_version: v9, script: date"
    with maestro_format():
        for name in ("e1", "e2"):
            for job, argument, message in (
                ("type: old", "keep_day: 1", "[keep_day] is not declared"),
                (missing, "", "[v9]: it does not exist"),
            ):
                assert message in push(node, user(name, job, argument), code=4)
            assert "warning" not in push(node, user(name, "type: old", "keep_days: 1"))
    assert "breaks the workflow [e1]" in push(node, old_form("days"), "template")
    node.tutti("run", "e1")
    assert "[keep_days] is not declared" in text_of(node.tutti("run", "e2", "-o", "text", code=1))
    push(
        node,
        document("workflow", "e2", "job: {id: a, type: old, params: {days: $n}}", "params: {n: 5}"),
    )
    assert run_log(node, "e2") == "5\n"
    node.tutti("template", "delete", "old", "--force")
    node.tutti("run", "e1", code=1)
    assert "check the job template [old]" in node.tutti("run", "errors", "e1", "-o", "text").stdout
    with maestro_format():
        assert "was deleted" in push(node, user("e1", "type: old", ""), code=4)


def test_a_template_that_no_workflow_uses_is_a_user_of_those_that_it_calls(node):
    push(node, document("template", "inner", "job: {id: a, type: noop}"))
    push(node, document("template", "outer", "job: {id: a, type: inner}"))
    assert "template outer" in node.tutti("template", "usages", "inner", "-o", "text").stdout
    assert "outer" not in node.tutti("template", "usages", "inner", "v2").stdout
    assert "used by the template outer" in node.tutti("template", "delete", "inner", code=4).stderr
    for name in ("outer", "inner"):
        node.tutti("template", "delete", name)


def test_a_running_call_waits_for_its_template(node):
    push(
        node,
        document("template", "waiting", "job: {id: a, type: noop, wait_for: {never: {day: 1}}}"),
    )
    push(node, document("workflow", "waits", "job: {id: call, type: waiting}"))
    node.tutti("run", "waits", "--detach")
    eventually(lambda: "never" in node.tutti("why", "waits", 1).stdout)
    assert "iteration" not in node.tutti("why", "waits", 1, "-o", "text").stdout
    assert "waits/1/call/a" in node.tutti("why", "waits/1/call/a", "-o", "text").stdout
    node.tutti("get", "waits/1/call")
    for verb in ("get", "why", "logs", "restart", "stop"):
        assert "maestro_while" not in text_of(
            node.tutti(verb, "waits", 1, "call/a", "-o", "text", code=None)
        )


def test_a_whole_reference_keeps_its_type(node):
    values = {
        "n": 5,
        "rate": 0.5,
        "new": False,
        "ids": [1, 2],
        "names": {"a": "b"},
        "mixed": {"a": 1},
        "word": "7",
    }
    passed = (
        ", ".join(f"{name}_2: ${name}" for name in values)
        + ", 'forced<string>': $n, joined: $n$n, output: '${k@first}', escaped: $$n"
    )
    expected = {f"{name}_2": value for name, value in values.items()} | {
        "forced": "5",
        "joined": "55",
        "output": 3,
        "escaped": "$n",
    }
    (node.folder / "shown").mkdir()
    node.file("!show.py", "shown/.tuttiignore")
    node.file("import json\ndef main(**args): print(json.dumps(args))", "shown/show.py")
    name = "typed"
    reads = ", ".join(f"got_{key}: ${key}" for key in expected)
    push(
        node,
        document("workflow", f"{name}_child", f"job: {{id: a, type: noop, params: {{{reads}}}}}"),
    )
    push(
        node,
        document(
            "workflow",
            name,
            f"""job: {{id: first, type: noop, params: {{k: 3}}}},
      subworkflow: {{id: {name}_child, params: {{{passed}}}}},
      foreach: {{id: each, params: {{m: $n}}, loop_params: {{i: $ids}}, jobs: [job: {{id: b, type: noop, params: {{j: $i, m: $m}}}}]}},
      job: {{id: a, {NO_RETRY}, python: {{function: 'show:main', args: {{{passed}}}}}, bundle: shown}}""",
            f"dag: sequential\n  params: {json.dumps(values)}",
        ),
    )
    assert json.loads(run_log(node, name)) == expected
    received = node.get(f"/workflows/{name}_child/instances/1/runs/1")["params"]
    assert {key: received[key]["evaluated_result"] for key in expected} == expected


def test_a_restart_overrides_a_whole_reference_with_the_same_type(node):
    job = f"job: {{id: a, type: shell, script: test $sum$word = 807, {NO_RETRY}, params: {{m: $n, word: $w, '!sum': m + 1}}}}"
    push(node, document("workflow", "overridden", job, "params: {n: 5, w: x}"))
    node.tutti("run", "overridden", code=1)
    node.tutti("restart", "overridden", 1, "a", "-p", "m=7", "-p", "word=07")
    node.tutti("run", "watch", "overridden", 1)


@pytest.mark.parametrize(
    ("keys", "job", "message"),
    [
        ("schedule: '@daily'", "type: noop", ':4:3: error: unknown key "schedule"'),
        ("param_schema: {n: {minimum: 1}}", "type: noop", "needs a type"),
        ("outputs: {n: '${n@b}'}", "type: noop", "a job of the template"),
        ("", "sql: {connection: $db, query: select 1}", "no param of the template"),
        ("", "type: noop, on_failure: {job: {type: noop}}", "has no hooks"),
    ],
)
def test_validation_rejects_a_template_that_could_not_run(node, keys, job, message):
    file = node.file(document("template", "bad", f"job: {{id: a, {job}}}", keys))
    assert message in text_of(node.tutti("validate", file, "-o", "text", code=4))


@pytest.mark.parametrize("suffix", ["yaml", "json"])
@pytest.mark.parametrize(
    ("change", "code", "message"),
    [({}, 0, "valid"), ({"step_type": "Teleport"}, 4, "Teleport"), ({"job_type": ""}, 4, "job")],
)
def test_validation_of_maestros_form_predicts_its_push(
    node, tmp_path, suffix, change, code, message
):
    definition = {"job_type": f"checked{next(NUMBERS)}", "step_type": "NoOp", "params": {}} | change
    template = {"owner": "ana", "status": "stable", "support": "ana", "definition": definition}
    file = tmp_path / f"template.{suffix}"
    lines = [f"{key}: {json.dumps(value)}\n" for key, value in template.items()]
    file.write_text(json.dumps(template) if suffix == "json" else "".join(lines))
    assert message in text_of(node.tutti("validate", file, "-o", "text", code=code))
    assert f"tutti template push {file}" in text_of(node.tutti("push", file, "-o", "text", code=4))
    assert "tutti template push" in text_of(node.tutti("push", tmp_path, "-o", "text", code=4))
    node.tutti("template", "push", file, code=code)
