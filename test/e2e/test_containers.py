"""Steps in an image, which is made of this machine's programs and kept in a store of its own."""

import json
import pathlib
import re
import shutil
import subprocess
import tarfile
import tempfile

import pytest
from harness import BIN, Node
from isolation_harness import RULES, Step, definition, job, need_cgroup, need_namespaces
from skips import not_applicable
from yaml_format import maestro_format

IMAGE = {"image": "localhost/tiny"}


@pytest.fixture(scope="module")
def podman():
    need_namespaces()
    cache = BIN.parent / "CMakeCache.txt"
    if cache.exists() and "TUTTI_SANITIZE:STRING=\n" not in cache.read_text():
        not_applicable("containers need a static tutti-step, which the sanitizers do not allow")
    if not all(map(shutil.which, ("podman", "runc"))):
        pytest.skip("podman or runc is not installed; run tools/dev/setup --tests")
    # Podman wants a short path.
    with tempfile.TemporaryDirectory() as name, pytest.MonkeyPatch.context() as patch:
        folder = pathlib.Path(name)
        for variable, text in {
            "CONTAINERS_STORAGE_CONF": f'[storage]\ndriver="vfs"\ngraphroot="{name}/store"\nrunroot="{name}/run"\n',
            "CONTAINERS_REGISTRIES_CONF": '[[registry]]\nlocation="localhost"\nblocked=true\n',
        }.items():
            (folder / variable).write_text(text)
            patch.setenv(variable, str(folder / variable))
        programs = [f"/bin/{x}" for x in ("sh", "id", "sleep", "dd", "cat")]
        with tarfile.open(folder / "image.tar", "w", dereference=True) as image:
            for path in set(
                re.findall(r"/[^\s:]+", subprocess.check_output(["ldd", *programs], text=True))
            ):
                image.add(path)
        subprocess.run(
            ["podman", "import", "-q", "-c", "ENV=MADE=here", folder / "image.tar", IMAGE["image"]],
            check=True,
        )
        subprocess.run(
            [
                "podman",
                "import",
                "-q",
                "-c",
                "ENV=TZ=Asia/Tokyo",
                "-c",
                "ENV=LANG=ja_JP",
                "-c",
                "ENV=HOME=/opt/app",
                folder / "image.tar",
                "localhost/settled",
            ],
            check=True,
        )
        yield folder


@pytest.fixture(scope="module")
def boxed(podman, tmp_path_factory):
    folder = tmp_path_factory.mktemp("boxed")
    folder.chmod(0o755)
    node = Node(folder, "--run-as", RULES, "--shards", 2, "--sandbox-read", folder)
    yield node
    node.stop()
    assert subprocess.check_output(["podman", "ps", "-aq"]) == b""


def test_a_step_runs_in_its_image_as_its_user(boxed):
    with maestro_format():
        pushed = boxed.push(definition("hints", [job(":", container=IMAGE)]))
    assert "treated as a param" not in pushed.stderr
    script = f"""echo $(id -u) $MADE $word /bin/*; cd {boxed.folder}; echo data/* l*; test -r $TUTTI_PARAMS &&
        echo '{{"n": 7}}' > $TUTTI_OUTPUT"""
    step = Step(
        boxed,
        script,
        "boss",
        run_as="root",
        container=IMAGE,
        params={"word": "hi"},
        sandbox={"network": False},
    )
    assert step.output() == "0 here hi /bin/cat /bin/dd /bin/id /bin/sh /bin/sleep\ndata/* log\n"
    assert json.loads(step.end)["params"]["n"]["evaluated_result"] == 7
    assert (
        "exit code 125: 41001" in Step(boxed, "id -u > /dev/stderr; exit 125", container=IMAGE).end
    )


def test_secrets_go_past_podman_and_a_stop_reaches_the_step(boxed, podman):
    boxed.ok("PUT", "/secrets?name=db", {"value": "correct-horse"})
    step = Step(
        boxed,
        "trap 'echo cleaned; exit' TERM; sleep 600 & echo $WORD $(cat $FILE) ready; wait",
        container=IMAGE,
        secrets={"WORD": {"secret": "db"}, "FILE": {"secret": "db", "as": "file"}},
    ).ready()
    assert (
        subprocess.run(["grep", "-rl", "correct-horse", podman, boxed.data], check=False).returncode
        == 1
    )
    step.stop()
    assert step.log() == "*** *** ready\ncleaned\n"


def test_the_variables_of_an_image_come_between_defaults_and_those_of_the_step(boxed):
    script = "echo $TZ $LANG $HOME"
    assert Step(boxed, script, container=IMAGE).output() == "UTC C.UTF-8 /step/work\n"
    step = Step(boxed, script, container={"image": "localhost/settled"}, env={"LANG": "de_DE"})
    assert step.output() == "Asia/Tokyo de_DE /opt/app\n"


def test_shared_memory_and_the_visible_cgroup_follow_the_memory_limit(boxed):
    parent = need_cgroup("memory")
    fill = "dd if=/dev/zero of=/dev/shm/data bs=1M count=100 status=none"
    assert Step(boxed, fill, container=IMAGE).status == "SUCCEEDED"
    script = f"""{fill} && cd {parent}/tutti-$TUTTI_STEP_UUID && set -- ../* && echo $#
        cat memory.max memory.limit_in_bytes 2> /dev/null || true; test -w cgroup.procs || echo read-only"""
    step = Step(boxed, script, "boss", run_as="root", container=IMAGE, sandbox={"memory_mb": 200})
    assert step.output().split() == ["1", str(200 << 20), "read-only"]


def test_limits_hold_in_a_container(boxed):
    need_cgroup("memory")
    step = Step(
        boxed,
        "dd if=/dev/zero of=/dev/null bs=200M count=1",
        container=IMAGE,
        sandbox={"memory_mb": 32},
    )
    assert "killed for memory: limit 32 MB" in step.end


def test_a_missing_image_is_a_failure_to_start(boxed):
    assert (
        "cannot start the container"
        in Step(boxed, ":", container={"image": "localhost/missing"}).end
    )


def test_a_container_gets_only_its_gpus_and_counts_them_from_zero(podman, tmp_path):
    """The node has a private /run with a device specification, in which a variable stands in for each GPU."""
    devices = [{"name": name, "containerEdits": {"env": [f"GPU_{name}=yes"]}} for name in "45"]
    (tmp_path / "gpus.json").write_text(
        json.dumps({"cdiVersion": "0.5.0", "kind": "nvidia.com/gpu", "devices": devices})
    )
    script = (
        f'mount -t tmpfs tmpfs /run; mkdir /run/cdi; cp {tmp_path}/gpus.json /run/cdi; exec "$@"'
    )
    node = Node(
        tmp_path,
        "--shards",
        1,
        "--gpu-devices",
        "4,5",
        prefix=("unshare", "-m", "sh", "-ec", script, "sh"),
    )
    try:
        step = Step(
            node,
            "echo $CUDA_VISIBLE_DEVICES $TUTTI_GPUS $GPU_4 ${GPU_5-no}",
            container=IMAGE,
            job_resources={"gpus": 1},
        )
        assert step.output() == "0 4 yes no\n"
    finally:
        node.stop()
