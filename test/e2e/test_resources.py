"""Steps reserve CPUs, memory and GPUs. The GPUs are only numbers: no test needs a real one."""

import json
import signal

import pytest
from executor_harness import Executor, connected, executor_port, make_token
from harness import Node, eventually
from isolation_harness import Step, StrictStep, definition, job, need_namespaces
from python_harness import metric
from yaml_format import maestro_format

CAPACITY = ("--process-cpus", 4, "--gpu-devices", "5,1,2", "--process-slots", 8)
SHOW = 'echo "[${CUDA_VISIBLE_DEVICES-unset}]"'


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = Node(tmp_path_factory.mktemp("node"), "--shards", 1, *CAPACITY)
    yield started
    started.stop()


def hold(node, **request):
    return StrictStep(node, f"{SHOW} ready; exec sleep 120", job_resources=request)


def gpus_of(step):
    return step.ready().log().split()[0]


def waits(step, text):
    eventually(lambda: text in str(step.node.get(step.run + "/why")))
    assert step.attempt()["runtime_state"]["status"] == "STARTING"
    return step


def test_a_step_waits_for_cpus_and_a_step_without_a_request_does_not(node):
    first = hold(node, cpus=2.5).ready()
    second = waits(
        StrictStep(node, "echo $OMP_NUM_THREADS", job_resources={"cpus": 2}), "needs 2 CPUs"
    )
    waits(second, "steps have reserved 2.5 CPUs, out of 4 CPUs")
    assert StrictStep(node, f"{SHOW} ${{OMP_NUM_THREADS-unset}}").output() == "[] unset\n"
    assert metric(node, 'tutti_process_resources_used{resource="cpus"}') == 2.5
    assert metric(node, 'tutti_process_resources{resource="gpus"}') == 3
    first.stop()
    assert second.output() == "2\n"


def test_a_restarted_node_knows_the_gpus_of_the_steps_that_it_adopts(start_node):
    node = start_node("--shards", 1, *CAPACITY)
    first, kept = hold(node, gpus=1).ready(), hold(node, gpus=1)
    assert (gpus_of(first), gpus_of(kept)) == ("[1]", "[2]")
    first.stop()
    node.stop(signal.SIGKILL)
    kept.node = node = start_node(*node.options, folder=node.folder)
    assert StrictStep(node, SHOW, job_resources={"gpus": 2}).output() == "[1,5]\n"
    large = waits(StrictStep(node, SHOW, job_resources={"gpus": 3}), "needs 3 GPUs")
    kept.stop()
    assert large.output() == "[1,2,5]\n"


def test_an_executor_counts_its_gpus_across_a_restart(start_node, tmp_path, request):
    member = start_node("--shards", 1, *executor_port())
    assert metric(member, 'tutti_executor_queue_resources{resource="gpus"}') == 0
    kept = waits(hold(member, gpus=1, cpus=0.5), "no executor is connected")
    executor = Executor(tmp_path, [member], make_token(member), *CAPACITY)
    request.addfinalizer(executor.stop)
    assert gpus_of(kept) == "[1]"
    executor.stop()
    executor = Executor(tmp_path, *executor.arguments).wait_until_ready()
    request.addfinalizer(executor.stop)
    assert StrictStep(member, SHOW, job_resources={"gpus": 2}).output() == "[2,5]\n"
    assert (
        connected(member)[executor.name].items()
        >= {"cpus": 4, "cpus_used": 0.5, "gpus": 3, "gpus_used": 1}.items()
    )
    assert "1 of 3 GPUs in use" in member.tutti("executor", "list", "-o", "text").stdout
    waits(hold(member, gpus=4), "no node offers jobs more than 3 GPUs")
    large = waits(StrictStep(member, SHOW, job_resources={"gpus": 3}), "; the step needs 3 GPUs")
    eventually(lambda: metric(member, 'tutti_executor_queue_resources{resource="gpus"}') == 7)
    kept.stop()
    assert large.output() == "[1,2,5]\n"


def test_a_step_goes_to_the_member_that_has_a_gpu(start_cluster):
    cluster = start_cluster("--shards", 1, size=1)
    cluster.add("--gpu-devices", 7)
    cluster.wait_until_whole()
    assert StrictStep(cluster[0], SHOW, job_resources={"gpus": 1}).output() == "[7]\n"
    assert StrictStep(cluster[0], SHOW).output() == "[unset]\n"


def test_only_a_sandbox_with_gpus_has_the_devices(tmp_path):
    need_namespaces()
    # The node gets a private /dev, in which /dev/zero stands in for the driver.
    script = f"""mkdir {tmp_path}/dev; cd {tmp_path}/dev
        for name in null zero full random urandom tty; do touch $name; mount --bind /dev/$name $name; done
        for name in nvidiactl nvidia1; do touch $name; mount --bind /dev/zero $name; done
        mount --rbind . /dev; exec "$@" """
    node = Node(
        tmp_path,
        "--shards",
        1,
        "--sandbox",
        "on",
        "--podman",
        "none",
        *CAPACITY,
        prefix=("unshare", "-m", "sh", "-ec", script, "sh"),
    )
    try:
        with_gpu = StrictStep(
            node, f"echo > /dev/nvidiactl && {SHOW} /dev/nvidia*", job_resources={"gpus": 1}
        )
        assert with_gpu.output() == "[1] /dev/nvidia1 /dev/nvidiactl\n"
        assert StrictStep(node, f"{SHOW} /dev/nvidia*").output() == "[] /dev/nvidia*\n"
    finally:
        node.stop()


def test_the_strict_format_has_defaults_and_computed_requests(node):
    node.run("""
        tutti: 1
        workflow:
          id: computed
          params: {size: 1}
          defaults: {job_resources: {cpus: 3}}
          jobs:
            - job: {id: a, type: shell, script: 'echo $TUTTI_CPUS'}
            - job: {id: b, type: shell, script: 'echo $TUTTI_CPUS $TUTTI_GPUS', job_resources: {cpus: '${size}', '!gpus<long>': size + 1}}
        """)
    assert [node.tutti("logs", f"computed/1/{name}").stdout for name in "ab"] == ["3\n", "1 1,2\n"]


@pytest.mark.parametrize(
    ("setting", "entry"),
    [("job_resources", "gpus"), ("sandbox", "memory_mb"), ("container", "image")],
)
def test_the_only_entry_of_a_setting_can_be_an_expression(node, setting, entry):
    text = "tutti: 1\n" + definition("only", [job(":", **{setting: {f"!{entry}": "'8'"}})])
    stored = json.loads(node.tutti("workflow", "convert", node.file(text)).stdout)["workflow"][
        "steps"
    ][0]["step"]["params"][setting]
    assert stored["value"][entry]["expression"] == "'8'"


def test_no_interpreter_outlives_a_step_with_gpus(node):
    steps = [
        {
            "job": {
                "id": name,
                "python": {"function": "os:getpid", "reuse": True},
                "job_resources": {"gpus": 3},
            }
        }
        for name in "ab"
    ]
    node.run("tutti: 1\n" + definition("cold", steps))
    attempts = [
        node.get(f"/workflows/cold/instances/1/runs/1/steps/{name}/attempts/1") for name in "ab"
    ]
    assert len({attempt["params"]["value"]["evaluated_result"] for attempt in attempts}) == 2
    assert "python.reuse has no effect" in str(attempts[0]["timeline"])


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        (
            {"job_resources": {"cpus": 5, "gpus": 1}},
            "needs 5 CPUs and 1 GPU, and no node offers jobs more than 4 CPUs",
        ),
        (
            {"job_resources": {"gpus": "${n}"}, "params": {"n": "many"}},
            "job_resources.gpus is [many]",
        ),
        (
            {"job_resources": {"gpus": 1}, "env": {"CUDA_VISIBLE_DEVICES": "0"}},
            "the node chooses the GPUs",
        ),
    ],
)
def test_why_explains_a_request_that_cannot_be_met(node, keys, message):
    step = StrictStep(node, ":", **keys)
    assert step.status != "SUCCEEDED"
    assert message in str(node.get(step.run + "/why"))


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        *(
            ({"job_resources": {"cpus": amount}}, "expected a number from 0 to 10000")
            for amount in (-1, "500m", "nan", "", 10_001)
        ),
        ({"job_resources": {"gpus": 0.5}}, "expected an integer"),
        *(
            ({"python": {"function": "a:b", "packages": [name]}}, "an exact version")
            for name in ("numpy", "numpy>=2", "numpy==2.*", "-e ==1")
        ),
        (
            {
                "python": {"function": "a:b", "packages": ["a[b,c]==1+cpu"]},
                "interpreter": "python3",
            },
            "has its own Python environment",
        ),
    ],
)
def test_a_push_rejects_an_invalid_request(node, keys, message):
    text = "tutti: 1\n" + definition(
        "invalid", [{"job": {"id": "a", "python": {"function": "a:b"}} | keys}]
    )
    response = node.call("POST", "/workflows/yaml", text, {"Content-Type": "application/yaml"})
    assert (response.status, message in response.body.decode()) == (400, True), response.body


@pytest.mark.parametrize(
    "value", [{"cpus": 64, "partition": "large"}, {"cpus": 64, "gpus": 8}, {"gpus": "a100:2"}]
)
@maestro_format()
def test_the_setting_stays_a_parameter_outside_the_strict_format(node, value):
    step = Step(node, "echo $$job_resources $${OMP_NUM_THREADS:-}", job_resources=value)
    assert json.loads(step.output()) == value
    assert "reserves nothing" in step.end


def test_a_step_whose_script_is_in_a_template_reserves_resources(node):
    script = {"script": {"type": "STRING", "value": "printenv TUTTI_CPUS"}}
    metadata = {"owner": "ana", "status": "stable", "support": "ana"}
    node.ok(
        "POST",
        "/job-templates",
        metadata | {"definition": {"job_type": "threads", "step_type": "Shell", "params": script}},
    )
    node.run(
        "tutti: 1\n"
        + definition(
            "templated", [{"job": {"id": "a", "type": "threads", "job_resources": {"cpus": 3}}}]
        )
    )
    assert node.tutti("logs", "templated/1/a").stdout == "3\n"


def test_the_strict_format_rejects_an_unknown_resource(node):
    value = {"cpus": 64, "partition": "large"}
    strict = node.tutti(
        "push",
        node.file("tutti: 1\n" + definition("strict", [job(":", job_resources=value)])),
        code=None,
    )
    assert strict.returncode != 0
    assert "partition" in strict.stderr


@pytest.mark.parametrize("devices", ["all", "0,0", "0-3"])
def test_a_node_rejects_invalid_gpu_numbers(start_node, devices):
    with pytest.raises(AssertionError, match="gpu-devices has"):
        start_node("--gpu-devices", devices)
