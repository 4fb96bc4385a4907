"""As whom steps run, what they see, and what they may use."""

import functools
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import uuid

import harness
import pytest
from harness import BIN, Node, eventually
from isolation_harness import (
    RULES,
    Step,
    definition,
    job,
    need_cgroup,
    need_namespaces,
    processes_with,
)
from login_harness import LoginNode
from yaml_format import maestro_format

GREEDY = "dd if=/dev/zero of=/dev/null bs=200M count=1"


@pytest.fixture(scope="module")
def walled(tmp_path_factory):
    """Shares its whole folder, in which only hiding protects the data and the configuration."""
    need_namespaces()
    folder = tmp_path_factory.mktemp("walled")
    for name in ("", "drop", "own", "own/ana", "own/bob"):
        (folder / name).mkdir(exist_ok=True)
        (folder / name).chmod(0o777)
    for name, text in {
        "tutti.toml": "# private\n",
        "hidden": "private",
        "papermill": "#!/bin/sh\nid -u\n",
    }.items():
        (folder / name).write_text(text)
        (folder / name).chmod(0o755)
    (folder / "key").symlink_to("hidden")
    (folder / "linked").symlink_to(tmp_path_factory.mktemp("linked"))
    (folder / "linked").chmod(0o777)
    node = Node(
        folder,
        "--run-as",
        RULES,
        "--config",
        folder / "tutti.toml",
        "--sandbox-read",
        folder,
        "--shards",
        4,
        "--sandbox-write",
        f"{folder}/drop/, {folder}/linked, {folder}/own/{{owner}}",
        "--process-slots",
        4,
        "--sandbox-hide",
        folder / "key",
        "--papermill",
        folder / "papermill",
        "--podman",
        "none",
    )
    yield node
    node.stop()


@pytest.mark.parametrize(
    ("owner", "keys", "ids"),
    [
        ("ana", {}, "41001 41001"),
        ("ana", {"run_as": 41003}, "41003 41004"),
        ("bob", {}, "41002 41002"),
        ("root", {}, "65534 65534"),
        ("boss", {}, "41005 41005"),
        ("boss", {"run_as": "root"}, "0 0"),
    ],
)
def test_a_step_runs_as_an_account_of_its_owner_without_privileges(walled, owner, keys, ids):
    script = "echo $(id -u) $(id -G) $(grep -E 'CapEff|NoNewPrivs' /proc/self/status) > /dev/stdout"
    assert Step(walled, script, owner, **keys).output() == f"{ids} CapEff: {0:016} NoNewPrivs: 1\n"


@pytest.mark.parametrize("name", ["root", "0", "41002"])
def test_an_owner_cannot_name_the_account_of_another(walled, name):
    step = Step(walled, "true", run_as=name, retry={"platform": 3})
    assert step.status == "FATALLY_FAILED"
    assert f"the owner [ana] may not run as [{name}], only as [41001, 41003]" in step.end


def test_users_of_the_machine_are_found_by_name_but_an_owner_is_never_a_system_user(walled):
    assert (
        Step(walled, "echo $(id -un) $USER $HOME", "eve").output() == "daemon daemon /step/work\n"
    )
    assert Step(walled, "id -un", "nobody").output() == "nobody\n"
    assert "[bin] is a system user" in Step(walled, "true", "bin").end
    assert "no user [ghost]" in Step(walled, "true", "ghost").end


def test_loops_hooks_and_notebooks_follow_their_workflow_and_a_subworkflow_its_own_owner(walled):
    def touch(name):
        return job(f"touch {walled.folder}/drop/{name}", name)

    def loop(name, **keys):
        return {
            "foreach": {"id": f"all_{name}", "loop_params": {"i": [1]}, "jobs": [touch(name)]}
            | keys
        }

    walled.push(definition("child", [touch("child")], "bob"))
    jobs = [
        loop("body"),
        loop("other", run_as="41001"),
        {"subworkflow": {"id": "sub", "workflow_id": "child"}},
        {"job": {"id": "book", "type": "notebook", "notebook": {"input_path": "a.ipynb"}}},
    ]
    walled.run(
        definition("parent", jobs, run_as="41003", on_success=touch("hook")), "-p", "run_as=41001"
    )
    assert {
        x: (walled.folder / "drop" / x).stat().st_uid for x in ("body", "other", "hook", "child")
    } == {"body": 41003, "other": 41001, "hook": 41003, "child": 41002}
    assert walled.tutti("logs", "parent/1/book").stdout == "41003\n"


def test_even_root_sees_nothing_of_the_server(walled, tmp_path):
    (walled.folder / "renewed").write_text("private")
    (walled.folder / "key").unlink()
    (walled.folder / "key").symlink_to("renewed")
    script = f"""set +e; cd {walled.folder} && ls -A data && cat tutti.toml hidden renewed && ls papermill
        for x in {tmp_path} /root /var/lib; do test -e $x && echo sees $x; done
        for x in . /etc /step/params.json /proc/sys/kernel/hostname; do test -w $x && echo writes $x; done
        cat /proc/1/environ && echo reads init
        env | grep PYTEST; echo /proc/[0-9]*; ls /proc/self/fd | xargs"""
    assert (
        Step(walled, script, "boss", run_as="root").output()
        == "papermill\n/proc/1 /proc/2\n0 1 2 3\n"
    )


def test_a_step_sees_nothing_of_one_beside_it_and_a_stop_reaches_all_its_processes(walled):
    look = "set +e; find /tmp /step /dev/shm -name mine | wc -l; ipcs -q | grep -c 0x; cat /proc/*/comm | grep -c sleep;"
    look += "grep -rls 'horse-batter[y]' /proc/[0-9]*/environ /step /dev/shm /tmp/mine | cut -d/ -f2 | uniq;"
    walled.ok("PUT", "/secrets?name=db", {"value": "horse-battery"})
    secrets = {"WORD": {"secret": "db"}, "FILE": {"secret": "db", "as": "file"}}
    first = Step(
        walled,
        f"""touch mine /tmp/mine /dev/shm/mine; ipcmk -Q >&2; sleep 600 &
        until grep -q sleep /proc/$!/comm; do :; done; {look}
        setsid sh -c 'trap "echo cleaned; exit" TERM; sleep 600 & echo ready; wait' & wait""",
        secrets=secrets,
    ).ready()
    for owner in ("bob", "ana"):
        assert Step(walled, look + "true", owner).output() == "0\n0\n0\n"
    first.stop()
    assert first.log() == "3\n1\n1\nproc\nstep\nready\ncleaned\n"


@pytest.mark.parametrize(
    ("owner", "writable"), [("ana", "own/ana\n"), ("bob", "own/bob\n"), ("..", "")]
)
def test_a_folder_by_owner_is_given_to_that_owner_only(walled, owner, writable):
    assert Step(walled, f"cd {walled.folder}; find own -writable", owner).output() == writable


def test_a_shared_path_may_be_a_link_within_another(walled):
    Step(walled, f"touch {walled.folder}/linked/made").output()
    assert (walled.folder / "linked/made").exists()


def test_without_network_a_step_has_only_a_loopback_of_its_own(walled):
    script = f"set +e; curl --noproxy '*' -so /dev/null {walled.url}/readyz; echo $?; grep -q 127.0.0.1 /proc/net/fib_trie"
    assert Step(walled, script).output() == "0\n"
    assert Step(walled, script, sandbox={"network": False}).output() == "7\n"


def test_params_outputs_and_ends_pass_through_the_sandbox(walled):
    step = Step(
        walled,
        """grep -q hello $TUTTI_PARAMS && echo '{"n": 7}' > $TUTTI_OUTPUT; sleep 600 &""",
        params={"word": "hello"},
    )
    assert json.loads(step.end)["params"]["n"]["evaluated_result"] == 7
    assert "exit code 3: why" in Step(walled, "echo why >&2; exit 3").end
    assert "killed by signal 10" in Step(walled, "kill -USR1 $$").end
    assert (
        "sees only a part of the host's files" in Step(walled, "true", working_dir="/var/lib").end
    )


@pytest.mark.parametrize(
    ("server", "script"),
    [
        ("walled", "ln -s {0}/output.json $TUTTI_OUTPUT"),
        ("walled", "mkfifo $TUTTI_OUTPUT"),
        ("node", "rmdir ../out; ln -s {0} ../out"),
    ],
)
def test_the_server_follows_no_link_that_a_step_leaves(request, tmp_path, server, script):
    node = request.getfixturevalue(server)
    (tmp_path / "output.json").write_text('{"leaked": 1}')
    step = Step(node, f"ln -s {tmp_path} away; " + script.format(tmp_path))
    assert "outputs cannot be used" in step.end
    assert "leaked" not in step.end
    eventually(
        lambda: (
            not any(map(os.path.islink, (x / "work/away" for x in (node.data / "runs").iterdir())))
        )
    )
    assert (tmp_path / "output.json").exists()


def test_a_step_over_its_memory_is_killed_and_told_so(walled):
    parent = need_cgroup("memory")
    step = Step(walled, GREEDY + "; sleep 600", sandbox={"memory_mb": 32})
    assert "killed for memory: limit 32 MB, used 3" in step.end
    assert not list(parent.glob("*" + step.attempt()["step_uuid"]))
    assert "killed for memory" in Step(walled, GREEDY + "; exit 0", sandbox={"memory_mb": 32}).end
    assert Step(walled, GREEDY, sandbox={"memory_mb": 300}).status == "SUCCEEDED"


def test_a_step_over_its_share_of_the_processor_is_throttled(walled):
    group = f"{need_cgroup('cpu')}/tutti-$TUTTI_STEP_UUID"
    script = f"""until grep -q 'nr_throttled [1-9]' {group}/cpu.stat; do :; done
        cat {group}/cpu.max || cat {group}/cpu.cfs_quota_us"""
    assert Step(walled, script, sandbox={"cpu": 0.05}).output().split()[0] == "5000"


def test_the_limit_of_the_node_holds_for_each_step_and_cannot_be_raised(start_node):
    need_namespaces()
    need_cgroup("pids")
    node = start_node("--sandbox-pids", 8, "--podman", "none")
    script = "for i in $(seq 20); do sleep 600 & done"
    assert "out of processes: limit 8" in Step(node, script).end
    assert "out of processes: limit 5" in Step(node, script, sandbox={"pids": 5}).end
    assert (
        "the option sandbox-pids of the server allows 8"
        in Step(node, script, sandbox={"pids": 50}).end
    )


def test_a_sandbox_outlives_its_server_and_dies_with_its_supervisor(start_node):
    need_namespaces()
    parent, node, mark = need_cgroup("pids"), start_node(), uuid.uuid4().hex
    step = Step(
        node, f"env -i setsid sh -c 'echo ready; sleep 600; : {mark}' & wait", sandbox={"pids": 9}
    ).ready()
    node.stop(signal.SIGKILL)
    step.node = start_node(folder=node.folder)
    name = step.attempt()["step_uuid"]
    assert processes_with(mark)
    assert (parent / f"tutti-{name}").exists()
    [supervisor] = [
        x
        for x in processes_with(name)
        if pathlib.Path(f"/proc/{x}/ns/pid").samefile("/proc/self/ns/pid")
    ]
    os.kill(supervisor, signal.SIGKILL)
    assert "its supervisor is gone" in step.end
    eventually(lambda: not processes_with(mark))
    eventually(lambda: not (parent / f"tutti-{name}").exists())


@maestro_format()
def test_without_options_steps_run_as_before_and_the_new_names_stay_params(node):
    step = Step(
        node,
        f"test -d {node.data} && echo $$(id -u) $$sandbox $$container",
        sandbox="dev",
        container={"name": "x"},
    )
    assert step.output() == f'{os.geteuid()} dev {{"name":"x"}}\n'


def test_a_push_rejects_isolation_that_would_not_apply(node):
    def rejection(source):
        return node.tutti("push", node.file(source), code=4).stderr

    assert "cannot run as [etl]" in rejection(definition("own", [job("true", run_as="etl")]))
    assert "cannot run as [etl]" in rejection(definition("all", [job("true")], run_as="etl"))
    boxed = definition("boxed", [job("true")], params={"sandbox": {"network": False}})
    assert "do not apply as params of the workflow" in rejection(boxed)
    node.run(definition("same", [job("true", run_as=os.geteuid())], fail_on_warning=True))


def test_a_local_server_runs_a_workflow_for_another_account_as_its_user(start_node):
    step = job(f"test $(id -u) = {os.geteuid()}", run_as="etl")
    start_node("--local-server=true").run(definition("tried", [step], fail_on_warning=True))


@maestro_format()
def test_a_push_tells_of_wishes_that_isolate_nothing(node):
    hints = node.push(
        definition("wishes", [job("true", sandbox=True)], container={"image": "a"})
    ).stderr
    assert "in a sandbox, write" in hints
    assert "apply only when set on the job itself" in hints


def test_behind_a_login_steps_are_isolated_and_get_their_secrets(tmp_path):
    need_namespaces()
    node = LoginNode(tmp_path, "--podman", "none")
    try:
        node.ok("PUT", "/secrets?name=db", {"value": "correct-horse"})
        script = f"test -e {node.data} || echo $(id -u) $WORD $(wc -c < $FILE) $(stat -fc %T $FILE)"
        step = Step(
            node, script, secrets={"WORD": {"secret": "db"}, "FILE": {"secret": "db", "as": "file"}}
        )
        assert step.output() == "65534 *** 13 tmpfs\n"
    finally:
        node.stop()


def test_a_server_that_is_not_root_says_so_and_isolates_steps_of_its_own_user(monkeypatch):
    user = {"user": 41009, "group": 41009, "extra_groups": []}
    need_namespaces("-Ur", **user)
    with tempfile.TemporaryDirectory() as name:
        os.chown(name, 41009, 41009)
        with monkeypatch.context() as patch:
            if not all(x.stat().st_mode & 1 for x in (BIN, *BIN.parents)):
                for program in ("tuttid", "tutti-step"):
                    shutil.copy(BIN / program, name)
                patch.setattr(harness, "BIN", pathlib.Path(name))
            patch.setattr(
                subprocess, "Popen", functools.partial(subprocess.Popen, cwd=name, **user)
            )
            node = Node(
                pathlib.Path(name), "--run-as", RULES, "--sandbox-read", name, "--podman", "none"
            )
        try:
            assert (
                "the server is not root, so all steps run as its own user" in node.log.read_text()
            )
            script = f"set +e; id -u; ls -A {node.data}; cat /proc/1/maps; echo /proc/[0-9]*"
            assert Step(node, script).output() == "41009\n/proc/1 /proc/2\n"
            assert (
                "no node supports memory limits"
                in Step(node, "true", sandbox={"memory_mb": 64}).end
            )
        finally:
            node.stop()


def test_a_job_goes_to_the_node_that_can_isolate_it(start_cluster, tmp_path):
    need_namespaces()
    need_cgroup("pids")
    cluster = start_cluster("--run-as", RULES, "--podman", "none", size=1)
    cluster.add("--sandbox-cgroup", tmp_path, "--labels", "weak")
    cluster.wait_until_whole()
    for keys in ({"sandbox": {"pids": 9}}, {"node_labels": ["weak"]}):
        steps = [
            Step(cluster[1], "test $(id -u) = 41003", run_as="41003", **keys) for _ in range(6)
        ]
        assert {x.status for x in steps} == {"SUCCEEDED"}
    assert (
        "no node has all" in Step(cluster[0], "true", sandbox={"pids": 9}, node_labels=["weak"]).end
    )


@pytest.mark.parametrize(
    ("keys", "words"),
    [
        ({"sandbox": {"memory": "1G"}}, "; expected network, memory_mb, cpu or pids"),
        ({"sandbox": {"cpu": 0}}, "sandbox.cpu is [0]"),
        ({"sandbox": {"network": "none"}}, "true or false"),
        ({"container": {"image": "dir:a"}}, "; expected a name"),
        ({"container": {"image": "--help"}}, "; expected a name"),
        ({"container": {"image": "a", "user": "b"}}, "; expected only image"),
    ],
)
@maestro_format()
def test_a_push_refuses_what_cannot_be_obeyed(node, keys, words):
    pushed = node.call(
        "POST",
        "/workflows/yaml",
        definition("bad", [job("true", **keys)]),
        {"Content-Type": "application/yaml"},
    )
    assert pushed.status == 400
    assert words in pushed.body.decode()


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ("--run-as *=root", "gives root to '*'"),
        ("--run-as ana=no-such-user", "no user [no-such-user]"),
        ("--sandbox-read {}/data/runs", "hidden from steps"),
        ("--sandbox-write here", "an absolute path that exists"),
        ("--sandbox off --sandbox-pids 9", "sandbox is off"),
        ("--sandbox-write /usr/share/{{owner}}", "those of all owners"),
        (
            "--sandbox-memory 1GB --sandbox-cgroup {}",
            "memory limits, which this machine does not allow",
        ),
    ],
)
def test_a_node_does_not_start_with_options_that_it_cannot_obey(tmp_path, options, words):
    ended = subprocess.run(
        [
            BIN / "tuttid",
            "--data",
            tmp_path / "data",
            "--http",
            "127.0.0.1:0",
            "--podman",
            "none",
            *options.format(tmp_path).split(),
        ],
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    assert ended.returncode != 0
    assert words in ended.stderr


def test_an_image_runs_without_podman_only_if_an_option_says_so(start_node):
    strict = start_node("--podman", "/bin/false")
    assert "container images: a trial has failed" in strict.log.read_text()
    assert (
        "no node supports container images"
        in Step(strict, "true", container={"image": "localhost/a"}).end
    )
    lenient = start_node("--podman", "none", "--container-ignore-image")
    assert Step(lenient, "echo bare", container={"image": "localhost/a"}).output() == "bare\n"
